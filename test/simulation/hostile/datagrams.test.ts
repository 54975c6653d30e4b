// Feeds random and mutated datagrams to an endpoint, and checks that each datagram changes only the state that a valid
// packet of its kind is allowed to change.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES, defaultStrategy } from '../../../src/core/dissemination/built-in-strategies.js';
import { toHex } from '../../../src/core/hashing/hash.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import { COURSE_MODE, type NodeMode, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { isRumor, privateMessage } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { validatePacket } from '../../../src/core/protocol/validation.js';
import { decode, encode, isPathPacket, type WirePacket } from '../../../src/wire/codec.js';
import { Endpoint } from '../../../src/wire/endpoint.js';
import { withEnvelope } from '../../../src/wire/envelope.js';
import { PacketCounters } from '../../../src/wire/packet-counters.js';
import { auditor } from '../../support/auditor.js';
import { entryAt } from '../../support/messages.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { mutate } from '../../wire/support/mutate.js';
import { datagrams } from '../../wire/support/vectors.js';

const COUNT = 10_000;
const [SEED = 1] = seeds(1);

/** The node state that a datagram is allowed to change. The test determines this independently of the endpoint. */
type AllowedChange = 'nothing' | 'peers' | 'peers and rumors' | 'peers and log';

const NAME = 'A';

function allowedChangeOf(packet: WirePacket | string): AllowedChange {
  if (typeof packet === 'string' || isPathPacket(packet)) return 'nothing';
  if (packet.kind === 'bundle')
    return packet.rumors.some((rumor) => validatePacket(rumor) === undefined) ? 'peers and rumors' : 'nothing';
  if (validatePacket(packet) !== undefined) return 'nothing';
  // A node without membership drops member records before it adds their sender.
  if (packet.kind === 'members') return 'nothing';
  if (packet.kind === 'private' && packet.destination === NAME) return 'peers and log';
  return isRumor(packet) ? 'peers and rumors' : 'peers';
}

/** The node under test, which starts with three rumors. Each datagram is sent to it from a new source address. */
class Target {
  readonly counters = new PacketCounters();
  readonly tally: Record<AllowedChange, number> = { nothing: 0, peers: 0, 'peers and rumors': 0, 'peers and log': 0 };
  private sent = 0;
  private sources = 0;
  private readonly endpoint: Endpoint;

  constructor(private readonly mode: NodeMode) {
    this.endpoint = new Endpoint({
      mode,
      strategy: BUILT_IN_STRATEGIES[defaultStrategy(mode)],
      name: NAME,
      settings: settings({ antiEntropy: 0, idRecoveryTimeout: 0 }),
      random: new Random(SEED),
      secureRandom: 'seeded',
      auditor,
      simple: false,
      address: '10.0.0.1:5000',
      peers: [],
      isSelf: () => false,
      now: 0,
      counters: this.counters,
      wants: () => true,
      emit: () => {},
      host: { send: () => void this.sent++, wakeAt: () => {} },
    });
    for (const text of ['one', 'two', 'three']) this.endpoint.execute(0, (node) => node.publish(text));
  }

  /**
   * Delivers a datagram to the node, in the envelope of its mode. If the datagram changes more state than allowed, throws an error that shows the
   * datagram's bytes.
   */
  deliver(payload: Uint8Array): void {
    const bytes = withEnvelope(payload, this.mode);
    const packet = decode(bytes, 'course');
    const allowed = allowedChangeOf(packet);
    const isEmpty = typeof packet !== 'string' && packet.kind === 'bundle' && packet.rumors.length === 0;
    const copy = Buffer.from(bytes);
    const before = this.state();
    const from: Peer = { host: '10.0.0.2', port: ++this.sources };
    this.endpoint.onDatagram(bytes, from, 0);
    this.endpoint.flush();
    const after = this.state();
    const problem =
      this.findProblem(allowed, before, after, from, isEmpty) ??
      (copy.equals(bytes) ? undefined : 'the input buffer was modified');
    if (problem !== undefined)
      throw new Error(`${problem} (allowed to change: ${allowed}): ${toHex(copy)} (${replayHint(SEED)})`);
    this.tally[allowed]++;
    this.endpoint.execute(0, (node) => node.removePeer(from));
  }

  private findProblem(
    allowed: AllowedChange,
    before: State,
    after: State,
    from: Peer,
    isEmpty: boolean,
  ): string | undefined {
    const { node } = this.endpoint;
    if (node.neighbors.indexOf(from) >= 0 !== (allowed !== 'nothing')) return 'the peer list is incorrect';
    if (allowed === 'nothing' && after.sent !== before.sent) return 'the node replied to an invalid datagram';
    if (allowed === 'nothing' && after.dropped === before.dropped && !isEmpty) return 'the drop was not counted';
    if (allowed !== 'peers and rumors' && after.vector !== before.vector) return 'the version vector changed';
    if (allowed !== 'peers and rumors' && allowed !== 'peers and log' && after.log !== before.log)
      return 'the log changed';
    return undefined;
  }

  private state(): State {
    const { node } = this.endpoint;
    const dropped = Object.values(this.counters.drops).reduce((sum, count) => sum + count, 0);
    return { vector: node.vectorVersion, log: node.log.end, sent: this.sent, dropped };
  }

  /** The texts of the first three log entries, which no datagram may change. */
  get ownTexts(): readonly string[] {
    return [0, 1, 2].map((position) => entryAt(this.endpoint.node.log, position).text);
  }
}

interface State {
  readonly vector: number;
  readonly log: number;
  readonly sent: number;
  readonly dropped: number;
}

describe.each([PLAIN_MODE, COURSE_MODE])(
  `an endpoint in the $kind mode that receives ${COUNT.toLocaleString('en')} malformed datagrams`,
  (mode) => {
    test("random bytes do not change a node's state unless they form a valid packet", { tags: ['slow'] }, () => {
      const random = new Random(SEED);
      const target = new Target(mode);
      for (let i = 0; i < COUNT; i++)
        target.deliver(Uint8Array.from({ length: random.below(80) }, () => random.below(256)));
      expect(target.tally.nothing).toBeGreaterThan(COUNT * 0.9);
      expect(target.ownTexts).toEqual(['one', 'two', 'three']);
    });

    test('a randomly mutated packet changes only the node state that a valid packet of the same kind may change', {
      tags: ['slow'],
    }, () => {
      const random = new Random(SEED).fork('mutations');
      const target = new Target(mode);
      // The test vectors include a private message, but it is addressed to another node.
      const valid = [...datagrams, encode(privateMessage('Ann', 0, 'for you', NAME, 10), 'course')];
      for (let i = 0; i < COUNT; i++) target.deliver(mutate(valid[random.below(valid.length)] as Uint8Array, random));
      const { 'peers and log': addressed, ...often } = target.tally;
      expect(addressed).toBeGreaterThan(10);
      for (const count of Object.values(often)) expect(count).toBeGreaterThan(COUNT / 100);
      expect(target.ownTexts).toEqual(['one', 'two', 'three']);
    });
  },
);

// Feeds random and mutated datagrams to an endpoint, and checks that each datagram changes only the state that a valid
// packet of its kind is allowed to change.

import { describe, expect, test } from 'vitest';
import { toHex } from '../../../src/core/hashing/hash.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import { type Packet, privateMessage } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { validatePacket } from '../../../src/core/protocol/validation.js';
import { type Bundle, decode, encode } from '../../../src/wire/codec.js';
import { Endpoint } from '../../../src/wire/endpoint.js';
import { PacketCounters } from '../../../src/wire/packet-counters.js';
import { replay, seeds } from '../../support/seeds.js';
import { mutate } from '../../wire/support/mutate.js';
import { datagrams } from '../../wire/support/vectors.js';

const COUNT = 10_000;
const [SEED = 1] = seeds(1);

/** The node state that a datagram is allowed to change. The test determines this independently of the endpoint. */
type Right = 'nothing' | 'peers' | 'peers and rumors' | 'peers and log';

const NAME = 'A';

function rightOf(packet: Packet | Bundle | string): Right {
  if (typeof packet === 'string') return 'nothing';
  if (packet.kind === 'bundle')
    return packet.rumors.some((rumor) => validatePacket(rumor) === undefined) ? 'peers and rumors' : 'nothing';
  if (validatePacket(packet) !== undefined) return 'nothing';
  if (packet.kind === 'private' && packet.destination === NAME) return 'peers and log';
  return packet.kind === 'rumor' ? 'peers and rumors' : 'peers';
}

/** A node with three rumors that receives each datagram from a new source address. */
class Target {
  readonly counters = new PacketCounters();
  readonly tally: Record<Right, number> = { nothing: 0, peers: 0, 'peers and rumors': 0, 'peers and log': 0 };
  private sent = 0;
  private sources = 0;
  private readonly endpoint: Endpoint;

  constructor() {
    this.endpoint = new Endpoint({
      name: NAME,
      settings: settings({ antiEntropy: 0, idRecoveryTimeout: 0 }),
      random: new Random(SEED),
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

  /** Delivers a datagram, and throws an error that includes its bytes if it changes more state than allowed. */
  show(bytes: Uint8Array): void {
    const packet = decode(bytes, 'course');
    const right = rightOf(packet);
    const isEmpty = typeof packet !== 'string' && packet.kind === 'bundle' && packet.rumors.length === 0;
    const copy = Buffer.from(bytes);
    const before = this.state();
    const from: Peer = { host: '10.0.0.2', port: ++this.sources };
    this.endpoint.onDatagram(bytes, from, 0);
    this.endpoint.flush();
    const after = this.state();
    const wrong =
      this.findWrong(right, before, after, from, isEmpty) ??
      (copy.equals(bytes) ? undefined : 'the input buffer was modified');
    if (wrong !== undefined)
      throw new Error(`${wrong} (allowed to change: ${right}): ${toHex(copy)} (${replay(SEED)})`);
    this.tally[right]++;
    this.endpoint.execute(0, (node) => node.removePeer(from));
  }

  private findWrong(right: Right, before: State, after: State, from: Peer, isEmpty: boolean): string | undefined {
    const { node } = this.endpoint;
    if (node.neighbors.indexOf(from) >= 0 !== (right !== 'nothing')) return 'the peer list is incorrect';
    if (right === 'nothing' && after.sent !== before.sent) return 'the node replied to an invalid datagram';
    if (right === 'nothing' && after.dropped === before.dropped && !isEmpty) return 'the drop was not counted';
    if (right !== 'peers and rumors' && after.vector !== before.vector) return 'the version vector changed';
    if (right !== 'peers and rumors' && right !== 'peers and log' && after.log !== before.log) return 'the log changed';
    return undefined;
  }

  private state(): State {
    const { node } = this.endpoint;
    const dropped = Object.values(this.counters.drops).reduce((sum, count) => sum + count, 0);
    return { vector: node.vectorVersion, log: node.log.end, sent: this.sent, dropped };
  }

  /** The texts of the first three log entries, which no datagram may change. */
  get ownTexts(): readonly string[] {
    return [0, 1, 2].map((position) => this.endpoint.node.log.at(position).text);
  }
}

interface State {
  readonly vector: number;
  readonly log: number;
  readonly sent: number;
  readonly dropped: number;
}

describe(`an endpoint that receives ${COUNT.toLocaleString('en')} malformed datagrams`, () => {
  test("random bytes do not change a node's state unless they form a valid packet", () => {
    const random = new Random(SEED);
    const target = new Target();
    for (let i = 0; i < COUNT; i++) target.show(Uint8Array.from({ length: random.below(80) }, () => random.below(256)));
    expect(target.tally.nothing).toBeGreaterThan(COUNT * 0.9);
    expect(target.ownTexts).toEqual(['one', 'two', 'three']);
  });

  test('a mutated packet changes only the state that a valid packet of its kind may change', () => {
    const random = new Random(SEED).fork('mutations');
    const target = new Target();
    // The test vectors include a private message, but it is addressed to another node.
    const valid = [...datagrams, encode(privateMessage('Ann', 0, 'for you', NAME, 10), 'course')];
    for (let i = 0; i < COUNT; i++) target.show(mutate(valid[random.below(valid.length)] as Uint8Array, random));
    const { 'peers and log': addressed, ...often } = target.tally;
    expect(addressed).toBeGreaterThan(10);
    for (const count of Object.values(often)) expect(count).toBeGreaterThan(COUNT / 100);
    expect(target.ownTexts).toEqual(['one', 'two', 'three']);
  });
});

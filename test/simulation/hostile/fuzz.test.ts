import { expect, test } from 'vitest';
import { fromHex } from '../../../src/core/hashing/hash.js';
import { IP_UDP_HEADER_BYTES } from '../../../src/core/protocol/limits.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { withEnvelope } from '../../../src/wire/envelope.js';
import type { MemoryNode } from '../../support/memory-network.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { AttackScenario } from './attack-scenario.js';
import { PACKET_KINDS, PacketFuzzer, respondToChallenge, UNVALIDATED_PEER_KINDS } from './packet-fuzzer.js';

/**
 * There are many senders so that most of them send only about one datagram. Otherwise, the amplification budget earned
 * by one datagram could mask excessive replies to another. The first `VALIDATED_SENDERS` senders answer address
 * challenges.
 */
const [SENDERS, VALIDATED_SENDERS, DATAGRAMS] = [600, 4, 1_200];

const MODES = { plain: PLAIN_MODE, course: COURSE_MODE, cluster: clusterMode('red'), membership: clusterMode('red') };
const SETUPS = Object.keys(MODES) as (keyof typeof MODES)[];

test.each(seeds(1).flatMap((seed) => SETUPS.map((setup) => [seed, setup] as const)))(
  'fuzzed packets of every kind do not corrupt honest messages or make nodes exceed the anti-amplification limit (seed %d, %s)',
  { tags: ['slow'] },
  (seed, setup) => {
    const mode = MODES[setup];
    const hasMembership = setup === 'membership';
    const scenario = new AttackScenario({ seed, size: 3, mode, hasMembership });
    const { network, nodes } = scenario;
    const drops = new Set<string>();
    for (const node of nodes) node.onEvent = (event) => void (event.kind === 'dropped' && drops.add(event.reason));
    scenario.run(1_000);
    const block = fromHex((nodes[0] as MemoryNode).share('shared', new Uint8Array(9_000))) as Uint8Array;
    const names = nodes.map(({ node }) => node.name);
    const fuzzer = new PacketFuzzer(seed, [...new Set([...names, ...scenario.origins])], block);
    const senders = Array.from({ length: SENDERS }, (_, at) => {
      const sender = {
        address: network.peer(scenario.attackerIndex(at)),
        isValidated: at < VALIDATED_SENDERS,
        sent: 0,
        received: 0,
      };
      network.attach(sender.address, (bytes, from) => {
        sender.received += bytes.length + IP_UDP_HEADER_BYTES;
        const response = sender.isValidated ? respondToChallenge(bytes) : undefined;
        if (response !== undefined) network.send(withEnvelope(response, mode), sender.address, from);
      });
      return sender;
    });
    scenario.runWhile(DATAGRAMS, 2_000, (time) => {
      const sender = fuzzer.pick(
        time % 2 === 0 ? senders.slice(0, VALIDATED_SENDERS) : senders.slice(VALIDATED_SENDERS),
      );
      const packet = fuzzer.next(
        fuzzer.pick(sender.isValidated ? PACKET_KINDS : UNVALIDATED_PEER_KINDS),
        !sender.isValidated,
      );
      const bytes = fuzzer.wrap(packet, mode);
      sender.sent += bytes.length + IP_UDP_HEADER_BYTES;
      network.send(bytes, sender.address, fuzzer.pick(nodes).address);
    });
    scenario.expectAllDelivered();
    scenario.expectBounded();
    for (const { node } of hasMembership ? nodes : [])
      expect(node.membership?.list(), replayHint(seed)).toMatchObject(names.map((name) => ({ name, state: 'alive' })));
    const reasons = ['bad-fragment', 'bad-status', ...(mode.kind === 'course' ? [] : ['bad-epoch'])];
    expect([...drops], replayHint(seed)).toEqual(expect.arrayContaining(reasons));
    for (const { sent, received } of senders.slice(VALIDATED_SENDERS))
      expect(received, replayHint(seed)).toBeLessThanOrEqual(3 * sent);
  },
);

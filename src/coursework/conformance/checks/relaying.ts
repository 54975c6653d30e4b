// Conformance checks for relaying data requests, data replies and search replies, which are routed like private
// messages (M2 and M3 in docs/reference/protocol.md). Without relaying, downloads and searches work only between direct
// neighbors.
//
// The checks report F3 and Q2 instead of M2 and M3, because a node for an earlier assignment meets M2 and M3 without
// supporting these packets.
import {
  type DataReply,
  type DataRequest,
  dataReply,
  dataRequest,
  privateMessage,
  rumor,
  type SearchReply,
  searchReply,
  searchResult,
} from '../../../core/protocol/packet.js';
import { encode } from '../../../wire/codec.js';
import { bytesEqual, UNALIGNED_FILE } from '../fixtures.js';
import { type Check, type Harness, SETTLE_TIME_MS } from '../harness/harness.js';
import { type Requirement, ViolationError } from '../requirement.js';
import { announceAnn } from './files.js';

type RelayedPacket = DataRequest | DataReply | SearchReply;

const PACKET_NAMES = { dataRequest: 'DataRequest', dataReply: 'DataReply', searchReply: 'SearchReply' } as const;

/** Hop limit with which the packets arrive at the node. */
const HOP_LIMIT = 7;

/**
 * Creates a check that sends `packets` from Bob to Ann through the node. The packets are valid and both ends have a
 * route, because some nodes verify what they relay.
 */
function createRelayCheck(requirement: Requirement, statement: string, packets: readonly RelayedPacket[]): Check {
  return {
    requirements: { [requirement]: statement },
    needsSockets: true,
    async run(harness) {
      await announceAnn(harness);
      await harness.announceRoute(harness.peer(1), rumor('Bob', 1, 'hello from Bob'));
      for (const packet of packets) await expectRelayed(harness, requirement, packet);
      for (const packet of packets) await expectDropped(harness, requirement, packet);
    },
  };
}

/** Verifies that the node relays a packet to Ann, and changes nothing but the hop limit. */
async function expectRelayed(harness: Harness, requirement: Requirement, packet: RelayedPacket): Promise<void> {
  const name = PACKET_NAMES[packet.kind];
  const onward = { ...packet, hopLimit: HOP_LIMIT - 1 };
  harness.peer(1).send(packet);
  const relayed = await harness.expect(
    requirement,
    [`Bob's ${name} relayed to the next hop toward Ann`, onward],
    () => harness.peer(0).packetsOf(packet.kind)[0],
  );
  if (!bytesEqual(encode({ ...relayed, hopLimit: HOP_LIMIT }, 'course'), encode(packet, 'course')))
    throw new ViolationError(requirement, [`the ${name} relayed with only its hop limit changed`, onward]);
  if (relayed.hopLimit !== onward.hopLimit && !(await hasSameFault(harness, HOP_LIMIT, relayed.hopLimit)))
    throw new ViolationError(
      requirement,
      [`the hop limit of the ${name} decremented from ${HOP_LIMIT} to ${onward.hopLimit}`, onward],
      `hop limit ${relayed.hopLimit}`,
    );
}

/** Verifies that the node drops a packet with hop limit 0. */
async function expectDropped(harness: Harness, requirement: Requirement, packet: RelayedPacket): Promise<void> {
  const findFrom = (origin: string) =>
    harness
      .peer(0)
      .packetsOf(packet.kind)
      .find((each) => each.origin === origin);
  // The second packet shows that a slow node has got to the first packet. The origins identify the packets.
  harness.peer(1).send({ ...packet, origin: 'Zoe', hopLimit: 0 });
  harness.peer(1).send({ ...packet, origin: 'Cat' });
  await harness.waitFor(() => findFrom('Cat'));
  const relayed = await harness.waitFor(() => findFrom('Zoe'), SETTLE_TIME_MS);
  if (relayed !== undefined && !(await hasSameFault(harness, 0, relayed.hopLimit)))
    throw new ViolationError(requirement, `the node not to relay a ${PACKET_NAMES[packet.kind]} with hop limit 0`);
}

/**
 * Returns whether the node also changes the hop limit of a private message from `received` to `sent`. The checks of M2
 * and M3 report that fault, and a single fault must not cost the points of several requirements.
 */
async function hasSameFault(harness: Harness, received: number, sent: number): Promise<boolean> {
  const text = `hop limit ${received}`;
  harness.peer(1).send(privateMessage('Bob', 0, text, 'Ann', received));
  const ann = harness.peer(0);
  return (await harness.waitFor(() => ann.packetsOf('private').find((each) => each.text === text)))?.hopLimit === sent;
}

const { metahash, hashes, chunks } = UNALIGNED_FILE;

export const RELAYING_CHECKS: readonly Check[] = [
  createRelayCheck('F3', 'A node must relay data requests and replies for other nodes like private messages.', [
    dataRequest('Bob', 'Ann', HOP_LIMIT, metahash),
    dataReply('Bob', 'Ann', HOP_LIMIT, hashes[0] as Uint8Array, chunks[0] as Uint8Array),
  ]),
  createRelayCheck('Q2', 'A node must relay search replies for other nodes like private messages.', [
    searchReply('Bob', 'Ann', HOP_LIMIT, [searchResult('reading-list.txt', metahash, [1, 2, 3], 3)]),
  ]),
];

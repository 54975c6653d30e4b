// Conformance checks for relaying data requests, data replies and search replies, which are routed like private
// messages (docs/reference/protocol.md): each node decrements the hop limit (M2), and drops a packet for another node
// if the limit is 0 (M3). Without relaying, downloads and searches work only between direct neighbors.
//
// Separate requirements apply these two rules to data packets (F19) and to search replies (Q23). A node for an earlier
// assignment handles the hop limits of private messages without supporting these packets, and a wrong hop limit must
// not cost the points for serving or searching.

import { bytesEqual } from '../../../core/hashing/hash.js';
import {
  type DataReply,
  type DataRequest,
  dataReply,
  dataRequest,
  rumor,
  type SearchReply,
  searchReply,
  searchResult,
} from '../../../core/protocol/packet.js';
import { encode } from '../../../wire/codec.js';
import { UNALIGNED_FILE } from '../fixtures.js';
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
 *
 * @param relaying The requirement to relay the packets.
 * @param hopLimits The requirement to decrement the packets' hop limit (M2) and to drop them at 0 (M3).
 */
function createRelayCheck(relaying: Requirement, hopLimits: Requirement, packets: readonly RelayedPacket[]): Check {
  const subject = packets.map(({ kind }) => `a ${PACKET_NAMES[kind]}`).join(' or ');
  return {
    requirements: {
      [relaying]: `A node must relay ${subject} for another node to the next hop.`,
      [hopLimits]: `A node must decrement the hop limit of ${subject} that it relays, and drop the packet if the limit is 0.`,
    },
    needsSockets: true,
    async run(harness) {
      await announceAnn(harness);
      await harness.announceRoute(harness.peer(1), rumor('Bob', 1, 'hello from Bob'));
      const relayed: RelayedPacket[] = [];
      for (const packet of packets) relayed.push(await expectRelayed(harness, relaying, packet));
      harness.markPassed(relaying);
      const wrong = relayed.find(({ hopLimit }) => hopLimit !== HOP_LIMIT - 1);
      if (wrong !== undefined)
        throw new ViolationError(
          hopLimits,
          [`the hop limit decremented from ${HOP_LIMIT} to ${HOP_LIMIT - 1}`, { ...wrong, hopLimit: HOP_LIMIT - 1 }],
          `hop limit ${wrong.hopLimit}`,
        );
      for (const packet of packets) await expectDropped(harness, hopLimits, packet);
    },
  };
}

/** Verifies that the node relays a packet to Ann and changes nothing but the hop limit. Returns the relayed packet. */
async function expectRelayed(
  harness: Harness,
  requirement: Requirement,
  packet: RelayedPacket,
): Promise<RelayedPacket> {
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
  return relayed;
}

/** Verifies that the node drops a packet with hop limit 0. */
async function expectDropped(harness: Harness, requirement: Requirement, packet: RelayedPacket): Promise<void> {
  const findFrom = (origin: string) =>
    harness
      .peer(0)
      .packetsOf(packet.kind)
      .find((each) => each.origin === origin);
  // A slow node might not have relayed Zoe's packet yet, and would pass by mistake. Once Cat's later packet has been
  // relayed, the node has processed Zoe's packet too.
  harness.peer(1).send({ ...packet, origin: 'Zoe', hopLimit: 0 });
  harness.peer(1).send({ ...packet, origin: 'Cat' });
  await harness.waitFor(() => findFrom('Cat'));
  if (await harness.waitFor(() => findFrom('Zoe'), SETTLE_TIME_MS))
    throw new ViolationError(requirement, `the node not to relay a ${PACKET_NAMES[packet.kind]} with hop limit 0`);
}

const { metahash, hashes, chunks } = UNALIGNED_FILE;

export const RELAYING_CHECKS: readonly Check[] = [
  createRelayCheck('F3', 'F19', [
    dataRequest('Bob', 'Ann', HOP_LIMIT, metahash),
    dataReply('Bob', 'Ann', HOP_LIMIT, hashes[0] as Uint8Array, chunks[0] as Uint8Array),
  ]),
  createRelayCheck('Q2', 'Q23', [
    searchReply('Bob', 'Ann', HOP_LIMIT, [searchResult('reading-list.txt', metahash, [1, 2, 3], 3)]),
  ]),
];

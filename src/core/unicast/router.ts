// Sends unicast packets (private messages, data requests, data replies and search replies) to a given next hop. The
// router enforces the hop limit and removes the extensions that the next hop does not support.

import type { PacketQueues, Peer, QueuedPacket } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import {
  Capability,
  dataRequest,
  isBestEffort,
  privateMessage,
  splitReply,
  type UnicastPacket,
} from '../protocol/packet.js';

/** The packet's entry in the queue of its `Sender`, or the reason why the packet was dropped. */
type SendResult = QueuedPacket | Extract<DropReason, 'hop-limit' | 'no-route' | 'busy'>;

export function dropReasonOf(result: SendResult): DropReason | undefined {
  return typeof result === 'string' ? result : undefined;
}

interface PeerCapabilities {
  hasCapability(peer: Peer, capability: number): boolean;
  areCapabilitiesKnown(peer: Peer): boolean;
}

/**
 * Forwards packets to the next hop. Every node decrements the hop limit, including the origin
 * (docs/reference/protocol.md, M2), so a direct neighbor receives 9 if the initial limit is 10.
 */
export class Router {
  constructor(
    private readonly queues: PacketQueues,
    private readonly peers: PeerCapabilities,
    /**
     * Cap on the hop limit of forwarded packets. Without it, a packet could make four billion hops in a forged routing
     * loop.
     */
    private readonly maxHops: number,
  ) {}

  /**
   * Passes a packet to the sender for its next hop. `ackId` and `path` are the fields of the packet's `RouteHeader`,
   * which is omitted if both are 0.
   */
  send(packet: UnicastPacket, nextHop: Peer | undefined, ackId = 0, path = 0): SendResult {
    if (packet.hopLimit <= 0) return 'hop-limit';
    if (nextHop === undefined) return 'no-route';
    const hopLimit = Math.min(packet.hopLimit, this.maxHops) - 1;
    const hasHeader = (ackId !== 0 || path !== 0) && this.peers.hasCapability(nextHop, Capability.routes);
    const copy = { ...withoutHopFields(packet), hopLimit, ...(hasHeader && { route: { ackId, path } }) };
    // The course format has no best-effort flag. If a Peerster node that has not announced its capabilities yet got a
    // best-effort message in that format, the node would log it as an ordinary private message.
    const mayBePeerster = isBestEffort(packet) && !this.peers.areCapabilitiesKnown(nextHop);
    const parts =
      mayBePeerster || this.peers.hasCapability(nextHop, Capability.bundles) ? [copy] : toCoursePackets(copy);
    return parts.map((part) => this.queues.enqueue(part, nextHop) ?? 'busy')[0] ?? 'no-route';
  }
}

/** Removes the fields that applied only to the hop on which a packet arrived. */
function withoutHopFields({
  route: _route,
  sequence: _sequence,
  ...packet
}: UnicastPacket & { readonly sequence?: number }): UnicastPacket {
  return packet;
}

/**
 * Returns the packets that a course node receives instead of a packet. They have one block each, no private message ID
 * or best-effort flag, and no search results for files larger than 2 MiB. Blocks beyond the protocol limit are discarded.
 */
function toCoursePackets(packet: UnicastPacket): readonly UnicastPacket[] {
  const { origin, destination, hopLimit } = packet;
  switch (packet.kind) {
    case 'private':
      return [privateMessage(origin, 0, packet.data ?? packet.text, destination, hopLimit)];
    case 'dataRequest':
      return [packet.hashValue, ...packet.more.slice(0, LIMITS.blocksPerRequest - 1)].map((hash) =>
        dataRequest(origin, destination, hopLimit, hash),
      );
    case 'dataReply':
      return splitReply(packet);
    case 'searchReply':
      return packet.results.length === 0 && packet.trees.length > 0 ? [] : [{ ...packet, trees: [] }];
  }
}

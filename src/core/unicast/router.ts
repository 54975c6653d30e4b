// Sends unicast packets (private messages, data requests, data replies and search replies) to a given next hop. The
// router enforces the hop limit and removes the extensions that the next hop does not support.

import type { PacketQueues, Peer, QueuedPacket } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import {
  Capability,
  type DataReply,
  type DataRequest,
  dataReply,
  dataRequest,
  privateMessage,
  searchReply,
  splitReply,
  type UnicastPacket,
} from '../protocol/packet.js';

/** The packet in the care of its link, or the reason why the packet was dropped. */
export type SendResult = QueuedPacket | Extract<DropReason, 'hop-limit' | 'no-route' | 'busy'>;

interface PeerCapabilities {
  hasCapability(peer: Peer, capability: number): boolean;
}

/**
 * Forwards packets to the next hop. Every sender decrements the hop limit, including the origin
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
   * Passes a packet to the link to its next hop. `ackId` and `path` are the fields of the packet's `RouteHeader`, which
   * is omitted if both are 0.
   */
  send(packet: UnicastPacket, nextHop: Peer | undefined, ackId = 0, path = 0): SendResult {
    if (packet.hopLimit <= 0) return 'hop-limit';
    if (nextHop === undefined) return 'no-route';
    if (hasMore(packet) && !this.peers.hasCapability(nextHop, Capability.bundles))
      return this.sendOneByOne(packet, nextHop);
    const copy = this.forwardedPacket(packet, Math.min(packet.hopLimit, this.maxHops) - 1, nextHop);
    if (isEmptied(packet, copy)) return 'no-route';
    const hasHeader = (ackId !== 0 || path !== 0) && this.peers.hasCapability(nextHop, Capability.routes);
    return this.queues.enqueue(hasHeader ? { ...copy, route: { ackId, path } } : copy, nextHop) ?? 'busy';
  }

  /**
   * Sends one packet per block, for a next hop that does not support multi-block packets. Blocks beyond the protocol
   * limit are discarded.
   */
  private sendOneByOne(packet: DataRequest | DataReply, nextHop: Peer): SendResult {
    const { origin, destination, hopLimit, hashValue } = packet;
    if (packet.kind === 'dataRequest') {
      const result = this.send(dataRequest(origin, destination, hopLimit, hashValue), nextHop);
      for (const each of packet.more.slice(0, LIMITS.blocksPerRequest - 1))
        this.send(dataRequest(origin, destination, hopLimit, each), nextHop);
      return result;
    }
    return splitReply(packet).map((part) => this.send(part, nextHop))[0] as SendResult;
  }

  /**
   * Returns the copy of a packet to send to the next hop. Private message IDs, batched replies and search results for
   * files larger than 2 MiB are removed if the next hop does not support extensions.
   */
  private forwardedPacket(packet: UnicastPacket, hopLimit: number, to: Peer): UnicastPacket {
    const { origin, destination } = packet;
    const supportsExtensions = this.peers.hasCapability(to, Capability.bundles);
    switch (packet.kind) {
      case 'private':
        return privateMessage(origin, supportsExtensions ? packet.id : 0, packet.text, destination, hopLimit);
      case 'dataRequest':
        return dataRequest(
          origin,
          destination,
          hopLimit,
          packet.hashValue,
          packet.more,
          supportsExtensions ? packet.blocksPerReply : 1,
        );
      case 'dataReply':
        return dataReply(origin, destination, hopLimit, packet.hashValue, packet.data, packet.more);
      case 'searchReply':
        return searchReply(origin, destination, hopLimit, packet.results, supportsExtensions ? packet.trees : []);
    }
  }
}

function hasMore(packet: UnicastPacket): packet is DataRequest | DataReply {
  return (packet.kind === 'dataRequest' || packet.kind === 'dataReply') && packet.more.length > 0;
}

/** Returns whether removing unsupported results has left a search reply empty. */
function isEmptied(before: UnicastPacket, after: UnicastPacket): boolean {
  if (before.kind !== 'searchReply' || after.kind !== 'searchReply') return false;
  return before.trees.length > 0 && after.trees.length === 0 && after.results.length === 0;
}

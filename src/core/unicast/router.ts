import type { Context, Peer } from '../protocol/context.js';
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
  type UnicastPacket,
} from '../protocol/packet.js';

interface NextHops {
  nextHop(destination: string): Peer | undefined;
}

interface PeerCapabilities {
  can(peer: Peer, capability: number): boolean;
}

/**
 * Forwards packets to the next hop. Every node that sends a packet takes 1 off its hop limit, the origin included
 * (docs/protocol.md, M2): a direct neighbor of the origin sees 9 of 10.
 */
export class Router {
  constructor(
    private readonly context: Context,
    private readonly nextHops: NextHops,
    private readonly peers: PeerCapabilities,
    /** That a packet goes on from here at most, whatever it says: in a loop of forged routes it would go round four billion times. */
    private readonly mostHops: number,
  ) {}

  hasRoute(destination: string): boolean {
    return this.nextHops.nextHop(destination) !== undefined;
  }

  /** Returns the neighbor that it was sent to, or why it was not sent. */
  send(packet: UnicastPacket): Peer | Extract<DropReason, 'hop-limit' | 'no-route' | 'busy'> {
    if (packet.hopLimit <= 0) return 'hop-limit';
    const nextHop = this.nextHops.nextHop(packet.destination);
    if (nextHop === undefined) return 'no-route';
    if (hasMore(packet) && !this.peers.can(nextHop, Capability.bundles)) return this.sendOneByOne(packet);
    const copy = this.forwardedPacket(packet, Math.min(packet.hopLimit, this.mostHops) - 1, nextHop);
    if (isEmptied(packet, copy)) return 'no-route';
    return this.context.outbox.send(copy, nextHop) ? nextHop : 'busy';
  }

  /** Splits a request or reply with several blocks for a neighbor that would read the first one only. Of more than there may be the rest is left out. */
  private sendOneByOne(packet: DataRequest | DataReply): ReturnType<Router['send']> {
    const { origin, destination, hopLimit, hashValue } = packet;
    if (packet.kind === 'dataRequest') {
      const hopOrReason = this.send(dataRequest(origin, destination, hopLimit, hashValue));
      for (const each of packet.more.slice(0, LIMITS.blocksPerRequest - 1))
        this.send(dataRequest(origin, destination, hopLimit, each));
      return hopOrReason;
    }
    const hopOrReason = this.send(dataReply(origin, destination, hopLimit, hashValue, packet.data));
    for (const block of packet.more.slice(0, LIMITS.blocksPerReply - 1))
      this.send(dataReply(origin, destination, hopLimit, block.hashValue, block.data));
    return hopOrReason;
  }

  /** The packet as it goes to the next hop. Only nodes of this program are shown ids of private messages, and files above 2 MiB. */
  private forwardedPacket(packet: UnicastPacket, hopLimit: number, to: Peer): UnicastPacket {
    const { origin, destination } = packet;
    const knowsExtensions = this.peers.can(to, Capability.bundles);
    switch (packet.kind) {
      case 'private':
        return privateMessage(origin, knowsExtensions ? packet.id : 0, packet.text, destination, hopLimit);
      case 'dataRequest':
        return dataRequest(
          origin,
          destination,
          hopLimit,
          packet.hashValue,
          packet.more,
          knowsExtensions ? packet.blocksPerReply : 1,
        );
      case 'dataReply':
        return dataReply(origin, destination, hopLimit, packet.hashValue, packet.data, packet.more);
      case 'searchReply':
        return searchReply(origin, destination, hopLimit, packet.results, knowsExtensions ? packet.trees : []);
    }
  }
}

function hasMore(packet: UnicastPacket): packet is DataRequest | DataReply {
  return (packet.kind === 'dataRequest' || packet.kind === 'dataReply') && packet.more.length > 0;
}

/** Nothing is left of an answer that the next hop could read. */
function isEmptied(before: UnicastPacket, after: UnicastPacket): boolean {
  if (before.kind !== 'searchReply' || after.kind !== 'searchReply') return false;
  return before.trees.length > 0 && after.trees.length === 0 && after.results.length === 0;
}

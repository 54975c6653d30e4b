// The record that a node keeps for each neighbor.
//
// The record is created at the first exchange. A neighbor pays for further state only while it uses it: a `Sender` in
// the `NeighborSenders` while rumors or acknowledgments are outstanding, and the `TreePeer` once the neighbor has
// joined a broadcast tree. State per neighbor and origin is stored in arrays of plain values that are indexed by
// `Origin.slot`.

import type { Dialect } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Progress } from './progress.js';
import type { ReceivedPackets } from './received-packets.js';
import type { RoundTripTime } from './round-trip-time.js';

/** The yes-or-no properties of a `Neighbor`. They share one number, to save memory in large simulations. */
export const NeighborFlag = {
  /** The peer's version vector has never been compared with this node's. */
  new: 1,
  /** The peer has come back after a long silence, and its version vector has not been compared since. */
  returned: 2,
  /** This node has announced its capabilities to the peer. */
  greeted: 4,
  /** The peer's last packet was a rumor, a Status or a tree packet. */
  gossiping: 8,
  /** The peer is waiting for this node's name. */
  wantsName: 16,
  /** The peer is the other end of a member link. */
  memberLink: 32,
  /** The peer's last Status announced the end of its stop. */
  stopped: 64,
} as const;

/**
 * Round-trip time above which a neighbor gets announcements and requests at most once per round trip, in milliseconds.
 */
export const LONG_ROUND_TRIP_MS = 250;

/** What a node knows about one neighbor. Times are monotonic milliseconds. */
export class Neighbor {
  /** The name that the peer has stated. Only Peerster nodes state their names, which are not authenticated. */
  name: string | undefined;
  /** The peer's packet dialect, or undefined until the peer has sent a Status. */
  dialect: Dialect | undefined;
  /** The `Capability` bits that the peer has announced. */
  capabilities = 0;
  /** Time of the peer's last packet, or undefined if there was none. */
  heardAt: number | undefined;
  /** Time of the first rumor or ignored progress query that was sent to the peer since its last packet, if any. */
  awaitedSince: number | undefined;
  /** Time at which the peer last responded to a rumor, or 0 if it never has. */
  respondedAt = 0;
  /** Rate of the peer's unsolicited Statuses, in the encoding of reachability.ts. */
  statusRate = 0;
  /** The round-trip estimate of a sender that has queued traffic. A member's estimate outlives its `Sender`. */
  rtt: RoundTripTime | undefined;
  /** The probe timeout and the time of the peer's last checkpoint. */
  stream: { readonly probeTimeout: number; readonly at: number } | undefined;
  tree: TreePeer | undefined;
  /** Exists once this node tracks the peer's progress. */
  progress: Progress | undefined;
  /** Exists once the peer has sent a numbered packet. */
  received: ReceivedPackets | undefined;
  private flags = 0;

  constructor(readonly peer: Peer) {}

  /**
   * The round-trip time to a neighbor that is known to respond slowly, and otherwise 0. Packets that bypass the window are
   * at least this far apart, so that they slow down when queues grow.
   */
  get lag(): number {
    const ms = this.rtt?.latest ?? 0;
    return ms > LONG_ROUND_TRIP_MS ? Math.ceil(ms) : 0;
  }

  /** Returns whether the peer has announced a capability. */
  supports(capability: number): boolean {
    return (this.capabilities & capability) !== 0;
  }

  /** Returns whether any of the given `NeighborFlag` bits is set. */
  is(flags: number): boolean {
    return (this.flags & flags) !== 0;
  }

  set(flags: number, isSet: boolean): void {
    this.flags = isSet ? this.flags | flags : this.flags & ~flags;
  }
}

/** A neighbor's part in this node's broadcast trees (see dissemination/tree.ts). */
export class TreePeer {
  /**
   * For each origin slot, whether the neighbor wants this node to push the origin's rumors to it. Undefined if the
   * neighbor has stated no preference. The array starts with one slot (see `append` in collections.ts).
   */
  subscriptions: (boolean | undefined)[] = [undefined];
  /**
   * Whether the neighbor is known to receive some origin's rumors by another path. If not, this node may be its only
   * link to the network.
   */
  isServedElsewhere = false;
  /** The origins to announce in the next batch, by name. The value is true if the neighbor is waiting for the entry. */
  batch: Map<string, boolean> | undefined;
  /** Time at which the batch must be sent, or undefined if it is not scheduled. */
  dueAt: number | undefined;
  /** Time at which the previous batch was sent. */
  sentAt = 0;
  /** Time at which the neighbor's previous batch arrived. */
  receivedAt = 0;

  constructor(readonly peer: Peer) {}
}

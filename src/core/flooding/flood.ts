// The state that a node keeps for each flood. See ../flooding.ts for the protocol and its terms. Times are monotonic
// milliseconds.

import type { Mode } from '../mode.js';
import type { Peers } from '../peers/peers.js';
import type { Context, Peer } from '../protocol/context.js';
import type { FloodRequest } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { LocalVersionVector } from '../rumors/version-vector.js';

/** The components of a node that flooding and route repair depend on. */
export interface RoutingComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly vector: LocalVersionVector;
  readonly mode: Pick<Mode, 'confirmsFloods'>;
}

/** Receives the outcome of this node's own flood. */
export interface FloodListener {
  /** The neighbors that do not get the request. */
  readonly omitted?: ReadonlySet<Peer> | undefined;
  /** Called at most once, when a RouteReply arrives. */
  onFound?(nextHop: Peer): void;
  /**
   * Called when a confirmed flood has ended without a RouteReply. `resultCount` is the number of search results that
   * nodes have reported as sent.
   */
  onDone?(resultCount: number): void;
}

/** This node's part in one flood. */
export interface Flood {
  /** The request, with the number of hops that it may travel from this node. */
  request: FloodRequest;
  readonly startedAt: number;
  /** The neighbor that delivered the request, or undefined if this node is the origin. */
  upstream: Peer | undefined;
  readonly listener: FloodListener | undefined;
  /** The neighbor that delivered the RouteReply, or undefined until the reply arrives. */
  downstream: Peer | undefined;
  /** Number of search results that this node has sent, plus the numbers that its neighbors have reported. */
  resultCount: number;
  /** The neighbors that are not done yet, or undefined unless the flood is open. `Echo` maintains this field. */
  waits: Map<Peer, Wait> | undefined;
}

/** The state of an open flood's wait for one neighbor. */
export interface Wait {
  /**
   * Time from which the neighbor's silence counts, normally that of the first request or query that it has not
   * answered. Undefined while the neighbor owes no response.
   */
  silentSince: number | undefined;
  /** Time at which the next query is due. */
  queryAt: number;
  /** Whether the flood takes one of the neighbor's query slots, from a timed query until the neighbor's response. */
  hasQuerySlot: boolean;
  /** Whether the neighbor's last response was `pending`, which means that it is waiting for further nodes. */
  isPending: boolean;
}

/** Returns whether a request is a RouteRequest for this destination. */
export function isRequestFor(request: FloodRequest, destination: string | undefined): boolean {
  return request.kind === 'routeRequest' && request.destination === destination;
}

// The rumors that a node has accepted from one origin. The messages themselves are in the log.
//
// Route rumors are stored implicitly, because they would otherwise fill the memory of an idle network. Any ID from
// `firstRetainedId` up to `nextId` that has no stored message is a route rumor. As an exception, a route rumor with an
// original encoding or with cluster fields is kept while it is the origin's last
// rumor.
//
// After log corruption or a restore from an old backup, an ID without a message may belong to a lost message. Such IDs
// are in `lostRange` until peers have sent the rumors again (docs/design/storage.md).
//
// Invariants:
// 1. `nextId` never decreases.
// 2. Every accepted message whose ID is at least `firstRetainedId` is in the log.

import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import {
  type IdRange,
  type MessageRumor,
  type RouteRumor,
  type Rumor,
  routeRumor,
  type Want,
  want,
} from '../protocol/packet.js';
import type { MessageLog } from './log.js';
import { NOT_LOGGED, type ReadMode } from './log-segments.js';
import { MessageIndex } from './message-index.js';

/** The gap-free sequence of rumors from one origin, together with the route to that origin. */
export class Origin {
  nextId = 1;
  /** The lowest ID that can still be sent to peers. */
  firstRetainedId = 1;
  /** The ID after the origin's last message. */
  nextMessageId = 1;
  /** The neighbor that delivered the newest rumor. `RoutingTable` maintains this field and `freshness`. */
  nextHop: Peer | undefined;
  freshness = 0;
  /**
   * Total size of this origin's out-of-order rumors that are still buffered but have already been passed to the
   * strategy, in bytes.
   */
  earlyBytes = 0;
  /**
   * The range of IDs whose messages may have been lost and must be requested from peers. It starts at the first lost
   * ID.
   */
  lostRange: IdRange | undefined;
  /**
   * Whether this node sends empty rumors in place of its own messages that were lost from the log. This starts once the
   * node has published messages with higher IDs. Peers accept rumors in ID order, so a peer that is missing a lost
   * message could otherwise never accept the later ones.
   */
  sendsPlaceholders = false;
  /** Whether the newest rumor is older than `originExpiry` (see origin-expiry.ts). */
  isSilent = false;
  /** Undefined if the log has segments, which index the messages. */
  private messages: MessageIndex | undefined;
  /** The newest rumor, if it is a route rumor with fields that `routeRumor` could not recreate. */
  private lastRoute: RouteRumor | undefined;
  private cachedWant: Want | undefined;

  constructor(
    readonly name: string,
    /** The peer that delivered the origin's first rumor, or undefined if the origin is this node. */
    readonly introducedBy: Peer | undefined,
    /**
     * Index of this origin in the arrays in which other components keep per-origin state. The slot is reused after the
     * origin has been removed.
     */
    readonly slot: number,
    private readonly log: MessageLog,
  ) {}

  /** Whether the origin appears in the full version vector. */
  get isAdvertised(): boolean {
    return this.nextId > 1;
  }

  /** Whether the log contains a message of this origin. */
  get hasMessages(): boolean {
    return this.nextMessageId > this.firstRetainedId;
  }

  /** This origin's version vector entry. The same object is returned until `nextId` changes. */
  get want(): Want {
    if (this.cachedWant === undefined || this.cachedWant.nextId !== this.nextId)
      this.cachedWant = want(this.name, this.nextId);
    return this.cachedWant;
  }

  /**
   * Returns the rumor with this ID, or undefined if the rumor has not been received or is no longer retained. A rumor
   * that is only on disk is loaded in the background, and the result is undefined until the load has finished.
   */
  get(id: number, mode: ReadMode = 'peer'): Rumor | undefined {
    if (id >= this.nextId || id < this.firstRetainedId) return undefined;
    const position = this.locate(id, mode);
    if (position === undefined) return undefined;
    if (position < this.log.oldest) return this.lastRoute?.id === id ? this.lastRoute : routeRumor(this.name, id);
    const entry = this.log.read(position, mode);
    return entry?.kind === 'gap' ? undefined : (entry?.message as MessageRumor | undefined);
  }

  /** Advances past a rumor, whose ID must equal `nextId`. A message must also be passed to `index`. */
  advance(next: Rumor): void {
    const isWorthKeeping =
      next.raw === undefined ? next.cluster !== undefined : next.raw.length <= LIMITS.routeRumorBytes;
    this.lastRoute = next.kind === 'routeRumor' && isWorthKeeping ? next : undefined;
    this.nextId = next.id + 1;
  }

  /** Records where the log stores a message. The message may take the place of a route rumor with the same ID. */
  index(id: number, position: number): void {
    this.nextMessageId = Math.max(this.nextMessageId, id + 1);
    if (this.log.segments === undefined) (this.messages ??= new MessageIndex()).add(id, position);
  }

  /** Returns the end (exclusive) of the IDs from `from` on that can be sent to a peer. It stops at lost messages. */
  sendableEnd(from: number): number {
    const { lostRange, nextId: end } = this;
    if (lostRange === undefined || from >= lostRange.to || this.sendsPlaceholders) return end;
    const first = Math.max(from, lostRange.from);
    return Math.min(end, this.firstLost(first, Math.min(lostRange.to, first + MAX_SCANNED_IDS)));
  }

  /** Marks all IDs in the given range that have no message as possibly lost. */
  markLost(from = this.firstRetainedId, to = this.nextId): void {
    const first = this.firstLost(from, to);
    this.lostRange = first < to ? { from: first, to } : undefined;
  }

  /** Returns the first ID in the range whose message may have been lost, or at least `to` if there is none. */
  private firstLost(from: number, to: number): number {
    let first = from;
    while (first < to && this.hasPayload(first)) first++;
    return first;
  }

  /** Returns whether a received rumor has the ID of a message that this node may have lost. */
  isLost({ id }: Rumor): boolean {
    return this.lostRange !== undefined && id >= this.lostRange.from && id < this.lostRange.to && !this.hasPayload(id);
  }

  /** Shrinks `lostRange` after a peer has sent a rumor for which `isLost` returned true. */
  onRecovered(found: Rumor): void {
    // Appending the rumor to a full log may have evicted the whole range.
    if (this.lostRange === undefined) return;
    const { from, to } = this.lostRange;
    if (found.id === from) this.markLost(from + 1, to);
    // Keep treating these IDs as lost. This node sent empty rumors in place of its lost messages, and the peer may only
    // have returned those.
    if (this.lostRange === undefined && this.sendsPlaceholders) this.markLost(this.firstRetainedId, to);
  }

  /**
   * Continues the origin at `nextId`, after a gap or after messages that were evicted before a restart. The history
   * that a node offers is contiguous, so no lower ID is ever sent to peers again.
   */
  skipTo(nextId: number): void {
    this.nextId = nextId;
    this.firstRetainedId = nextId;
    this.nextMessageId = 1;
    this.messages = undefined;
    this.lastRoute = this.lostRange = undefined;
  }

  /** Restores the messages from before a restart, and the route that the newest message established. */
  restore(lastId: number, nextHop: Peer | undefined): void {
    this.nextMessageId = lastId + 1;
    this.nextId = Math.max(this.nextId, lastId + 1);
    this.restoreRoute(nextHop, 2 * lastId);
  }

  /** Restores the persisted next ID and route. IDs below `nextId` that have no message are route rumors. */
  continueAt(nextId: number, nextHop: Peer | undefined): void {
    this.nextId = Math.max(this.nextId, nextId);
    this.restoreRoute(nextHop, Math.max(1, 2 * (nextId - 1)));
  }

  private restoreRoute(nextHop: Peer | undefined, freshness: number): void {
    if (nextHop === undefined || freshness < this.freshness) return;
    this.nextHop = nextHop;
    this.freshness = freshness;
  }

  /**
   * Returns the log position of the first retained message whose ID is at least `id`, or Infinity if there is none. If
   * the index is not in memory, returns an earlier position in the same segment.
   */
  positionFrom(id: number): number {
    const firstId = Math.max(id, this.firstRetainedId);
    return (
      this.log.segments?.positionFrom(this.name, firstId) ??
      this.messages?.findFrom(firstId) ??
      Number.POSITIVE_INFINITY
    );
  }

  /** Removes all messages up to and including `id` from the index, because the log has evicted them. */
  evictThrough(id: number): void {
    this.firstRetainedId = Math.max(this.firstRetainedId, id + 1);
    if (this.lostRange !== undefined && this.lostRange.from < this.firstRetainedId) {
      this.markLost(this.firstRetainedId, this.lostRange.to);
    }
    this.messages?.evictThrough(id);
  }

  /**
   * Returns the number of retained messages whose IDs are at least `id`. If the index is not in memory, some route rumors
   * may count too.
   */
  countMessagesFrom(id: number): number {
    const firstId = Math.max(id, this.firstRetainedId);
    return this.log.segments?.countFrom(this.name, firstId) ?? this.messages?.countFrom(firstId) ?? 0;
  }

  /** Returns false if the ID is known to have no message. Deleted IDs count as having a payload. */
  private hasPayload(id: number): boolean {
    return id < this.firstRetainedId || this.locate(id, 'cached') !== NOT_LOGGED;
  }

  private locate(id: number, mode: ReadMode): number | undefined {
    const { segments } = this.log;
    return segments === undefined ? (this.messages?.find(id) ?? NOT_LOGGED) : segments.locate(this.name, id, mode);
  }
}

/** Maximum number of IDs that one call scans for lost messages. The peer's next Status triggers the next scan. */
const MAX_SCANNED_IDS = 256;

// The rumors that a node has accepted from one origin. The messages themselves are in the log.
//
// Route rumors are stored implicitly, because they would otherwise fill the memory of an idle network. Any ID from
// `firstRetainedId` up to `nextId` that has no stored message is a route rumor. As an exception, a route rumor with an
// original encoding or with cluster fields is kept while it is the origin's last
// rumor.
//
// The other exception is `holes`, the IDs whose rumors the node has skipped or can no longer read.
//
// Invariants:
// 1. `nextId` never decreases.
// 2. Every accepted message whose ID is at least `firstRetainedId` is in the log.

import { lowerBound } from '../collections.js';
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
import { type HoleKind, Holes } from './holes.js';
import type { MessageLog } from './log.js';
import { NOT_LOGGED, type ReadMode } from './log-segments.js';
import { MessageIndex } from './message-index.js';

/** The sequence of rumors from one origin, together with the route to that origin. */
export class Origin {
  nextId = 1;
  /** The lowest ID that can still be sent to peers. */
  firstRetainedId = 1;
  /** The ID after the origin's last message. */
  nextMessageId = 1;
  /** The neighbor that delivered the newest rumor. `RoutingTable` maintains this field and `freshness`. */
  nextHop: Peer | undefined;
  freshness = 0;
  /** Undefined if there are none. The field is only declared, so that it takes no space. */
  declare holes?: Holes | undefined;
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

  /** The lowest ID that this node offers to peers. While the disk is unreadable, only the log's tail is on offer. */
  get firstOfferedId(): number {
    if (this.log.segments?.isUnreadable !== true) return this.firstRetainedId;
    return lowerBound(this.firstRetainedId, this.nextId, (id) => this.positionFrom(id) < this.log.tailStart);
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
    if (id >= this.nextId || id < this.firstRetainedId || this.isMissing(id)) return undefined;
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

  /** See `Holes.set`. */
  setHole(range: IdRange, kind: HoleKind | undefined): void {
    (this.holes ??= new Holes()).set(range, kind);
    if (this.holes.list.length === 0) this.holes = undefined;
  }

  private isMissing(id: number): boolean {
    const hole = this.holes?.find(id);
    return hole !== undefined && !(hole.kind === 'lost' && this.sendsPlaceholders);
  }

  /** Continues the origin at `nextId`, after a gap or after messages that were deleted before a restart. */
  skipTo(nextId: number): void {
    if (this.hasMessages) this.setHole({ from: this.nextId, to: nextId }, 'skipped');
    else this.evictThrough(nextId - 1);
    this.nextId = nextId;
    this.lastRoute = undefined;
  }

  /** Restores the messages from before a restart, and the route that the newest message established. */
  restore(lastId: number, nextHop: Peer | undefined): void {
    this.nextMessageId = lastId + 1;
    this.continueAt(lastId + 1, nextHop);
  }

  /** Restores the persisted next ID and route. IDs below `nextId` that have no message are route rumors. */
  continueAt(nextId: number, nextHop: Peer | undefined): void {
    this.nextId = Math.max(this.nextId, nextId);
    const freshness = Math.max(1, 2 * (nextId - 1));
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
    if (this.holes !== undefined) this.setHole({ from: 1, to: this.firstRetainedId }, undefined);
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

  private locate(id: number, mode: ReadMode): number | undefined {
    const { segments } = this.log;
    return segments === undefined ? (this.messages?.find(id) ?? NOT_LOGGED) : segments.locate(this.name, id, mode);
  }
}

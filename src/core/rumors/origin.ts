// The rumors that a node has accepted from one origin. The messages themselves are in the log.
//
// Each ID from `firstRetainedId` up to `nextId` is a message, a recorded route rumor or a hole. Route rumors are recorded
// as ranges of IDs, because they would otherwise fill the memory of an idle network. The log entry of a message counts
// the route rumors directly before it. The origin keeps the ranges that no message follows. An ID without any record
// becomes a hole when it is first read, because it may have been a message.
//
// Invariants:
// 1. `nextId` never decreases.
// 2. Every accepted message whose ID is at least `firstRetainedId` is in the log or in `unsent`.

import { lowerBound } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { invariant } from '../protocol/invariant.js';
import { LIMITS } from '../protocol/limits.js';
import {
  detachRumor,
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
import { summarize } from './log-entry.js';
import { NOT_LOGGED, type ReadMode } from './log-segments.js';
import { MessageIndex } from './message-index.js';

/** Maximum length of `Origin.earlierRoutes`. Older ranges become holes, unless a message has recorded them. */
const MAX_EARLIER_ROUTE_RANGES = 64;

/** A message of this node that a log without a disk has evicted before any neighbor had it. */
interface UnsentMessage {
  readonly message: MessageRumor;
  /** The first ID of the route rumors that directly precede the message, or else the ID of the message. */
  readonly rangeStart: number;
}

/** The sequence of rumors from one origin, together with the route to that origin. */
export class Origin {
  nextId = 1;
  /** The ID after the last one that was passed to `evictThrough`. */
  private evictedEnd = 1;
  /** The ID after the origin's last message. */
  nextMessageId = 1;
  /** Number of consecutive route rumors directly before `nextId`. */
  routeCount = 0;
  /** The neighbor that delivered the newest rumor. `RoutingTable` maintains this field and `freshness`. */
  nextHop: Peer | undefined;
  freshness = 0;
  /** Like `holes`, but may still include deleted IDs. */
  private knownHoles: Holes | undefined;
  /**
   * Whether this node sends empty rumors in place of its own messages that were lost from the log. This starts once the
   * node has published messages with higher IDs. Peers accept rumors in ID order, so a peer that is missing a lost
   * message could otherwise never accept the later ones.
   */
  sendsPlaceholders = false;
  /** Whether the newest rumor is older than `originExpiry` (see origin-expiry.ts). */
  isSilent = false;
  /** The ranges of route rumors that end at a hole or were restored. */
  private earlierRoutes: readonly IdRange[] | undefined;
  /** Undefined if the log has segments, which index the messages. */
  private messages: MessageIndex | undefined;
  /** The newest rumor, if it is a route rumor with fields that `routeRumor` could not recreate. */
  private lastRoute: RouteRumor | undefined;
  private cachedWant: Want | undefined;
  /** The unsent messages in ID order, or undefined if there are none. They precede the origin's messages in the log. */
  private unsent: UnsentMessage[] | undefined;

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

  /** The lowest ID that can still be sent to peers. Only the storage tracks what retention has deleted from a disk. */
  get firstRetainedId(): number {
    return Math.max(this.evictedEnd, this.log.durable?.segments.firstIds.get(this.name) ?? 1);
  }

  /** The holes among the retained IDs, or undefined if there are none. */
  get holes(): Holes | undefined {
    const first = this.knownHoles?.list[0];
    if (first !== undefined) this.setHole({ from: first.from, to: this.firstRetainedId }, undefined);
    return this.knownHoles;
  }

  /** Whether the origin appears in the full version vector. */
  get isAdvertised(): boolean {
    return this.nextId > 1;
  }

  /** Whether this node retains a message of this origin. */
  get hasMessages(): boolean {
    return this.nextMessageId > this.firstRetainedId;
  }

  /** Whether this node keeps messages that its log has evicted (see delivery/backlog.ts). */
  get hasUnsent(): boolean {
    return this.unsent !== undefined;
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
    const unsent = this.findUnsentFrom(id)?.message;
    if (unsent?.id === id) return unsent;
    const position = this.locate(id, mode);
    if (position === undefined) return undefined;
    if (position < this.log.oldest) return this.getRouteRumor(id, mode);
    const entry = this.log.read(position, mode);
    return entry?.kind === 'gap' ? undefined : (entry?.message as MessageRumor | undefined);
  }

  /** Returns whether the log has a message with this ID, or undefined until an index has been loaded. */
  isLogged(id: number): boolean | undefined {
    const position = this.locate(id, 'peer');
    return position === undefined ? undefined : position >= this.log.oldest;
  }

  /** Handles an ID that has no message in the log. Opens a hole if no route rumor is recorded for the ID either. */
  private getRouteRumor(id: number, mode: ReadMode): RouteRumor | undefined {
    // This node has lost its own message, so an empty placeholder takes its ID (see `sendsPlaceholders`).
    if (this.holes?.find(id)?.kind === 'lost') return routeRumor(this.name, id);
    const start = this.findRangeStart(id, mode);
    if (start === undefined) return undefined;
    if (start <= id) return this.lastRoute?.id === id ? this.lastRoute : routeRumor(this.name, id);
    const to = Math.min(start, this.holes?.list.find(({ from }) => from > id)?.from ?? start);
    if (mode !== 'inspection') this.setHole({ from: id, to }, 'unknown');
    return undefined;
  }

  /**
   * Returns the start of the range of route rumors that includes `id`. If there is no such range, returns the next ID
   * that has a record, or `nextId`. Returns undefined until an index has been loaded.
   */
  private findRangeStart(id: number, mode: ReadMode): number | undefined {
    let start = this.nextId - this.routeCount;
    for (const { from, to } of this.earlierRoutes ?? []) if (to > id) start = Math.min(start, from);
    if (start <= id) return start;
    const logged = this.findLoggedRangeStart(id, mode);
    return logged === undefined ? undefined : Math.min(start, logged);
  }

  /** See `LogSegments.findRangeStart`. */
  private findLoggedRangeStart(id: number, mode: ReadMode): number | undefined {
    const unsent = this.findUnsentFrom(id + 1);
    if (unsent !== undefined) return unsent.rangeStart;
    if (this.log.segments !== undefined) return this.log.segments.findRangeStart(this.name, id, mode);
    const position = this.messages?.findFrom(id + 1);
    if (position === undefined) return Number.POSITIVE_INFINITY;
    const next = summarize(this.log.at(position));
    return next.id - (next.routeCount ?? 0);
  }

  /** Returns the number of route rumors directly before a message that replaces a route rumor or a lost ID. */
  countRoutesBefore(id: number): number {
    const start = this.earlierRoutes?.find(({ to }) => to === id)?.from ?? this.findRangeStart(id, 'cached') ?? id;
    return Math.max(0, id - start);
  }

  /** Returns the retained ranges of route rumors that no message follows. */
  listRoutes(): readonly IdRange[] {
    const ranges = [...(this.earlierRoutes ?? []), { from: this.nextId - this.routeCount, to: this.nextId }];
    return ranges.filter(({ from, to }) => to > Math.max(from, this.firstRetainedId));
  }

  /** Records that a range of IDs below `nextId` belongs to route rumors. */
  addRoutes({ from, to }: IdRange): void {
    const range = { from, to };
    const others: IdRange[] = [];
    for (const other of this.listRoutes())
      if (other.to < from || other.from > to) others.push(other);
      else [range.from, range.to] = [Math.min(range.from, other.from), Math.max(range.to, other.to)];
    if (range.to === this.nextId) this.routeCount = range.to - Math.max(range.from, this.nextMessageId);
    this.earlierRoutes = [...others, range].filter((each) => each.to < this.nextId).slice(-MAX_EARLIER_ROUTE_RANGES);
  }

  /** Advances past a rumor, whose ID must equal `nextId`. A message must also be passed to `index`. */
  advance(next: Rumor): void {
    const isWorthKeeping =
      next.raw === undefined ? next.cluster !== undefined : next.raw.length <= LIMITS.routeRumorBytes;
    this.lastRoute = next.kind === 'routeRumor' && isWorthKeeping ? next : undefined;
    this.nextId = next.id + 1;
    this.routeCount = next.kind === 'routeRumor' ? this.routeCount + 1 : 0;
  }

  /** Records where the log stores a message. The message may take the place of a route rumor with the same ID. */
  index(id: number, position: number): void {
    this.nextMessageId = Math.max(this.nextMessageId, id + 1);
    this.routeCount = Math.min(this.routeCount, this.nextId - this.nextMessageId);
    if (this.log.segments === undefined) (this.messages ??= new MessageIndex()).add(id, position);
  }

  /** See `Holes.set`. */
  setHole(range: IdRange, kind: HoleKind | undefined): void {
    (this.knownHoles ??= new Holes()).set(range, kind);
    if (this.knownHoles.list.length === 0) this.knownHoles = undefined;
  }

  private isMissing(id: number): boolean {
    const hole = this.holes?.find(id);
    return hole !== undefined && !(hole.kind === 'lost' && this.sendsPlaceholders);
  }

  /** Continues the origin at `nextId`, after a gap or a tombstone. */
  skipTo(nextId: number): void {
    if (this.hasMessages) this.setHole({ from: this.nextId, to: nextId }, 'skipped');
    else this.evictThrough(nextId - 1);
    this.jumpTo(nextId);
  }

  /** Raises `nextId` without recording anything about the IDs in between. */
  private jumpTo(nextId: number): void {
    const { nextId: to, routeCount } = this;
    if (nextId <= to) return;
    this.nextId = nextId;
    this.routeCount = 0;
    this.lastRoute = undefined;
    if (routeCount > 0) this.addRoutes({ from: to - routeCount, to });
  }

  /** Restores the messages from before a restart, and the route that the newest message established. */
  restore(lastId: number, nextHop: Peer | undefined): void {
    this.nextMessageId = lastId + 1;
    this.continueAt(lastId + 1, nextHop);
  }

  /** Restores the persisted next ID and route. */
  continueAt(nextId: number, nextHop: Peer | undefined): void {
    this.jumpTo(nextId);
    const freshness = Math.max(1, 2 * (nextId - 1));
    if (nextHop === undefined || freshness < this.freshness) return;
    this.nextHop = nextHop;
    this.freshness = freshness;
  }

  /**
   * Returns the log position of the first retained message whose ID is at least `id`, or Infinity if there is none. If
   * the index is not in memory, returns an earlier position in the same segment.
   * For an unsent message, returns the position of the log's oldest entry.
   */
  positionFrom(id: number): number {
    if (this.findUnsentFrom(id) !== undefined) return this.log.oldest;
    const firstId = Math.max(id, this.firstRetainedId);
    return (
      this.log.segments?.positionFrom(this.name, firstId) ??
      this.messages?.findFrom(firstId) ??
      Number.POSITIVE_INFINITY
    );
  }

  /** Gives up the IDs through `id`, because the node has skipped them or a log without a disk has evicted them. */
  evictThrough(id: number): void {
    this.evictedEnd = Math.max(this.evictedEnd, id + 1);
    if (this.knownHoles !== undefined) this.setHole({ from: 1, to: this.evictedEnd }, undefined);
    this.messages?.evictThrough(id);
    this.unsent?.splice(0, this.countUnsentBelow(id + 1));
    if (this.unsent?.length === 0) this.unsent = undefined;
  }

  /** Keeps a message that the log is about to evict, until `releaseUnsent` or `evictThrough` covers its ID. */
  keepUnsent(id: number): void {
    const message = detachRumor(this.get(id) as MessageRumor);
    const rangeStart = this.findLoggedRangeStart(id - 1, 'cached') as number;
    (this.unsent ??= []).splice(this.countUnsentBelow(id), 0, { message, rangeStart });
  }

  /** Discards the unsent messages whose IDs are below `endId`. */
  releaseUnsent(endId: number): void {
    const last = this.unsent?.[this.countUnsentBelow(endId) - 1];
    if (last !== undefined) this.evictThrough(last.message.id);
  }

  private findUnsentFrom(id: number): UnsentMessage | undefined {
    return this.unsent?.[this.countUnsentBelow(id)];
  }

  private countUnsentBelow(id: number): number {
    const { unsent = [] } = this;
    return lowerBound(0, unsent.length, (at) => (unsent[at] as UnsentMessage).message.id < id);
  }

  /**
   * Returns the number of retained messages whose IDs are at least `id`. If the index is not in memory, some route rumors
   * may count too.
   */
  countMessagesFrom(id: number): number {
    const { unsent } = this;
    const unsentCount = unsent === undefined ? 0 : unsent.length - this.countUnsentBelow(id);
    const firstId = Math.max(id, this.firstRetainedId, (unsent?.at(-1)?.message.id ?? 0) + 1);
    return unsentCount + (this.log.segments?.countFrom(this.name, firstId) ?? this.messages?.countFrom(firstId) ?? 0);
  }

  private locate(id: number, mode: ReadMode): number | undefined {
    const { segments } = this.log;
    return segments === undefined ? (this.messages?.find(id) ?? NOT_LOGGED) : segments.locate(this.name, id, mode);
  }

  /** Returns whether all IDs of a range have been accepted and none has been deleted, skipped or damaged. */
  retains(range: IdRange): boolean {
    return range.from >= this.firstRetainedId && range.to <= this.nextId && this.knownHoles?.overlaps(range) !== true;
  }

  checkInvariants(): void {
    const { name: origin, nextId, nextMessageId, firstRetainedId, routeCount } = this;
    const advertisedId = this.cachedWant?.nextId ?? 1;
    invariant(nextId >= advertisedId, 'the next ID of an origin never decreases', { origin, nextId, advertisedId });
    invariant(
      firstRetainedId <= nextId && nextMessageId + routeCount <= nextId,
      'the records of an origin end at its next ID',
      { origin, nextId, nextMessageId, firstRetainedId, routeCount },
    );
    // Skip the remaining checks for a log on disk. Their lookup could change the log's cache, and checking invariants
    // must not change how the node behaves.
    if (this.log.durable !== undefined || !this.hasMessages) return;
    const id = nextMessageId - 1;
    invariant(Number.isFinite(this.positionFrom(id)), 'a retained message is in the log or unsent', { origin, id });
    const unsentId = this.unsent?.[0]?.message.id ?? firstRetainedId;
    invariant(unsentId >= firstRetainedId, 'an unsent message is retained', { origin, unsentId, firstRetainedId });
  }
}

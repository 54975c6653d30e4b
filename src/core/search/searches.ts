import { HASH_BYTES, toHex } from '../hashing/hash.js';
import type { Context } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import type { DropReason, Match, SearchEndReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type SearchReply, type SearchResult, searchRequest } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import { utf8Length } from '../protocol/utf8.js';
import { isSoughtBy, type SearchFlood } from './search-requests.js';

/** The searches of this node (docs/protocol.md, Q): rounds of requests, and what becomes of the replies. */
export class Searches implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** The oldest first; those that are over stay for the replies that come late. */
  private searches: readonly Search[] = [];
  private lastId = 0;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly flood: SearchFlood,
    private readonly matchIndex: MatchIndex,
  ) {}

  /** `budget` 0: the search widens by itself. Throws INVALID_REQUEST, TOO_MANY_SEARCHES. */
  start(keywords: readonly string[], budget: number): Search {
    const nonEmpty = keywords.filter((keyword) => keyword !== '');
    checkQuery(nonEmpty, budget);
    this.makeRoom();
    const search = new Search(
      ++this.lastId,
      nonEmpty,
      budget === 0 ? undefined : budget,
      this.settings.initialSearchBudget,
    );
    this.searches = [...this.searches, search];
    this.sendRound(search);
    this.rearm();
    return search;
  }

  /** Searches for a file by its metahash, unless that goes on or there are too many searches. An answer shows the way to its sender too. */
  seek(metahash: string): void {
    const running = this.searches.filter(({ endReason }) => endReason === undefined);
    if (running.length < LIMITS.searches && !running.some(({ keywords }) => keywords.includes(metahash)))
      this.start([metahash], 0);
  }

  find(id: number): Search | undefined {
    return this.searches.find((search) => search.id === id);
  }

  /** Ends a search: nothing is asked any more, and nothing told of it. Returns whether it was still going on. */
  cancel(id: number): boolean {
    const search = this.find(id);
    if (search === undefined || search.endReason !== undefined) return false;
    this.end(search, 'canceled');
    this.rearm();
    return true;
  }

  /** Returns why the reply changes nothing, if so. */
  receive({ origin, results, trees }: SearchReply): DropReason | undefined {
    if (this.searches.length === 0) return 'unsolicited';
    const changed = new Set<Search>();
    for (const result of trees.length === 0 ? results : [...results, ...trees]) {
      const match = readMatch(result, origin);
      if (match !== undefined && origin !== this.context.name) this.addMatch(match, changed);
    }
    for (const search of changed) this.checkFinished(search);
    this.rearm();
    return undefined;
  }

  fire(now: number): void {
    for (const search of this.searches) {
      if (search.endReason !== undefined || search.dueAt > now) continue;
      if (search.nextBudget > 0) this.sendRound(search);
      else this.end(search, 'exhausted');
    }
    this.rearm();
  }

  /** One round. The last one is given more time: what it finds is farthest away. */
  private sendRound(search: Search): void {
    const { searchInterval, maxSearchBudget, searchTimeout } = this.settings;
    const budget = search.nextBudget;
    const isLast = search.budget !== undefined || budget >= maxSearchBudget;
    search.nextBudget = isLast ? 0 : Math.min(2 * budget, maxSearchBudget);
    search.dueAt = this.context.now + (isLast ? searchTimeout : searchInterval);
    this.flood.send(searchRequest(this.context.name, budget, search.keywords), undefined);
  }

  private addMatch(match: Match, changed: Set<Search>): void {
    this.matchIndex.put(match);
    let isNews = false;
    for (const search of this.searchesFor(match)) {
      if (!this.hasRoomForMatches() || !search.add(match)) continue;
      isNews = true;
      changed.add(search);
    }
    if (isNews && this.context.outbox.wants('found')) this.context.outbox.emit({ kind: 'found', match });
  }

  /**
   * A reply does not say what it answers: it is of every search that goes on and whose keywords match. A late one is of the last search that
   * matches; and of the last one of all where none does, for others may match by rules of their own.
   */
  private searchesFor({ fileName, metahash }: Match): readonly Search[] {
    const notCanceled = this.searches.filter(({ endReason }) => endReason !== 'canceled');
    const matching = notCanceled.filter(({ keywords }) => isSoughtBy(keywords, fileName, metahash));
    const running = matching.filter(({ endReason }) => endReason === undefined);
    return running.length > 0 ? running : (matching.length > 0 ? matching : notCanceled).slice(-1);
  }

  /** Told once, when there are enough full matches: also when the search is over by then. */
  private checkFinished(search: Search): void {
    if (search.isFinished || search.fullMatchCount < this.settings.searchMatchThreshold) return;
    search.isFinished = true;
    if (this.context.outbox.wants('search-finished'))
      this.context.outbox.emit({ kind: 'search-finished', search: search.id });
    if (search.endReason === undefined) this.end(search, 'found');
  }

  private end(search: Search, endReason: SearchEndReason): void {
    search.endReason = endReason;
    search.dueAt = Number.POSITIVE_INFINITY;
    if (this.context.outbox.wants('search-ended'))
      this.context.outbox.emit({ kind: 'search-ended', search: search.id, reason: endReason });
  }

  private rearm(): void {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { dueAt } of this.searches) if (dueAt < earliest) earliest = dueAt;
    if (!this.isArmed || earliest !== this.deadline) this.context.timers.arm(this, earliest);
  }

  private makeRoom(): void {
    if (this.searches.length >= LIMITS.searches && !this.forgetOldest())
      throw new PeersterError(
        'TOO_MANY_SEARCHES',
        `too many concurrent searches (limit: ${LIMITS.searches}); wait for a search to finish, or cancel one`,
      );
  }

  /** All searches together may keep twice as much as one. */
  private hasRoomForMatches(): boolean {
    while (this.searches.reduce((sum, { weight }) => sum + weight, 0) >= 2 * LIMITS.searchResultChunks)
      if (!this.forgetOldest()) return false;
    return true;
  }

  /** Forgets the oldest search that is over. Returns false where there is none. */
  private forgetOldest(): boolean {
    const oldest = this.searches.find(({ endReason }) => endReason !== undefined);
    if (oldest !== undefined) this.searches = this.searches.filter((search) => search !== oldest);
    return oldest !== undefined;
  }
}

function checkQuery(keywords: readonly string[], budget: number): void {
  if (keywords.length === 0)
    throw new PeersterError('INVALID_REQUEST', 'a search requires at least one keyword; use "*" to match every file');
  if (keywords.reduce((sum, keyword) => sum + utf8Length(keyword), 0) > LIMITS.searchKeywordBytes)
    throw new PeersterError(
      'INVALID_REQUEST',
      `the keywords exceed ${LIMITS.searchKeywordBytes} bytes in total; use fewer keywords`,
    );
  if (!Number.isSafeInteger(budget) || budget < 0)
    throw new PeersterError(
      'INVALID_REQUEST',
      `invalid budget ${budget}: must be an integer between 0 (expand the search automatically) and 2^53 - 1`,
    );
}

/** A search of this node, with its matches so far. */
export class Search {
  /** Undefined while it goes on. */
  endReason: SearchEndReason | undefined = undefined;
  /** Enough full matches have been told of, be it after the search was over. */
  isFinished = false;
  /** Of the next round; 0 when there is none. */
  nextBudget: number;
  /** Ms of the next round, or of the end. */
  dueAt = Number.POSITIVE_INFINITY;
  /** What was found, in order; a file whose chunks changed again. */
  readonly matches: Match[] = [];
  private readonly newest = new Map<string, Match>();
  private readonly fullMatchCounter = new FullMatchCounter();
  /** Of all matches: see `weightOf`. */
  weight = 0;

  constructor(
    /** From 1, and never the same twice in one incarnation of a node. */
    readonly id: number,
    readonly keywords: readonly string[],
    /** Undefined: the search widens by itself. */
    readonly budget: number | undefined,
    firstBudget: number,
  ) {
    this.nextBudget = budget ?? firstBudget;
  }

  get fullMatchCount(): number {
    return this.fullMatchCounter.count;
  }

  /** Returns whether the match is news: of a file at a node that is not known here, or with other chunks. */
  add(match: Match): boolean {
    const key = `${match.metahash} ${match.fileName.length} ${match.fileName} ${match.node}`;
    const known = this.newest.get(key);
    if (known !== undefined && hasSameChunks(known, match)) return false;
    if (this.matches.length >= LIMITS.searchMatches || this.weight >= LIMITS.searchResultChunks) return false;
    this.weight += weightOf(match);
    this.newest.set(key, match);
    this.matches.push(match);
    this.fullMatchCounter.add(match);
    return true;
  }
}

/** Undefined for a result that nobody can use. A map that holds 0 counts from 0, as reference nodes do. */
function readMatch({ fileName, metafileHash, chunkMap, chunkCount }: SearchResult, node: string): Match | undefined {
  if (metafileHash.length !== HASH_BYTES || chunkMap.length > LIMITS.chunkMapEntries) return undefined;
  if (fileName === '' || utf8Length(fileName) > LIMITS.nameBytes) return undefined;
  const offset = chunkMap.includes(0) ? 1 : 0;
  const chunks = new Set(chunkMap.map((chunk) => chunk + offset).filter((chunk) => chunk <= chunkCount));
  if (chunks.size === 0) return undefined;
  return { fileName, metahash: toHex(metafileHash), node, chunks: [...chunks].sort((a, b) => a - b), chunkCount };
}

/** How much memory a match takes, in chunk numbers: its own, and those that its names and the entries for it are worth. */
function weightOf({ chunks }: Match): number {
  return chunks.length + MATCH_WEIGHT;
}

const MATCH_WEIGHT = 64;

function isFullMatch({ chunks, chunkCount }: Match): boolean {
  return chunks.length === chunkCount;
}

function hasSameChunks(a: Match, b: Match): boolean {
  if (a.chunkCount !== b.chunkCount || a.chunks.length !== b.chunks.length) return false;
  return a.chunks.every((chunk, at) => chunk === b.chunks[at]);
}

/**
 * Counts full matches: pairs of a metahash and a node that has every chunk of it. A file that is complete only over several nodes counts
 * as one.
 */
class FullMatchCounter {
  /** Newest match by node, by metahash. */
  private readonly files = new Map<string, Map<string, Match>>();

  add(match: Match): void {
    const holders = this.files.get(match.metahash) ?? new Map<string, Match>();
    this.files.set(match.metahash, holders.set(match.node, match));
  }

  get count(): number {
    let count = 0;
    for (const holders of this.files.values()) count += countOf([...holders.values()]);
    return count;
  }
}

function countOf(holders: readonly Match[]): number {
  const complete = holders.filter(isFullMatch).length;
  return complete > 0 ? complete : isCompleteTogether(holders) ? 1 : 0;
}

function isCompleteTogether(holders: readonly Match[]): boolean {
  const chunkCount = Math.max(...holders.map((match) => match.chunkCount));
  return new Set(holders.flatMap(({ chunks }) => chunks)).size >= chunkCount;
}

/** The matches of all searches, for downloads: by metahash, the newest of each node. The file without news for longest is evicted first. */
export class MatchIndex {
  private readonly files = new Map<string, Map<string, Match>>();
  private weight = 0;

  /** `metahash`: 64 hex digits, lower case. */
  holders(metahash: string): readonly Match[] {
    return [...(this.files.get(metahash)?.values() ?? [])];
  }

  put(match: Match): void {
    const holders = this.files.get(match.metahash) ?? new Map<string, Match>();
    const replaced = holders.get(match.node);
    this.weight += weightOf(match) - (replaced === undefined ? 0 : weightOf(replaced));
    this.files.delete(match.metahash);
    this.files.set(match.metahash, holders.set(match.node, match));
    while (this.weight > LIMITS.searchResultChunks) this.forgetOldest();
  }

  private forgetOldest(): void {
    const [metahash, holders] = this.files.entries().next().value as [string, Map<string, Match>];
    this.files.delete(metahash);
    for (const match of holders.values()) this.weight -= weightOf(match);
  }
}

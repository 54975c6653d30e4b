// The searches that this node starts (docs/reference/protocol.md, Q). A search with a budget has a single round. Any
// other search is an expanding-ring search, which ends early if it has enough full matches.
//
// - In the course mode, the budget doubles each round until `MAX_SEARCH_BUDGET` is reached.
// - In the default mode, the rounds are confirmed floods (flooding.ts). The first round reaches the nearby nodes,
//   and the second round all nodes. The last round also avoids one-way links, and covers the nodes that have connected
//   in the meantime. The search ends when that flood has ended and the results that it has counted have arrived.
//
// `SearchManager` sends the rounds and assigns replies to searches. `Search` stores the matches of one search.
// `MatchIndex` stores the matches of all searches, so that downloads can find sources.

import { type Flooding, NEARBY_HOPS, NEARBY_TIMEOUTS } from '../flooding.js';
import { MAX_METAFILE_CHUNKS } from '../hashing/blocks.js';
import { MAX_RESPONSE_DELAY_MS } from '../peers/round-trip-time.js';
import type { Context } from '../protocol/context.js';
import { invalidRequest, limitError } from '../protocol/errors.js';
import type { DropReason, Match, SearchEndReason } from '../protocol/events.js';
import { LIMITS, type LimitName } from '../protocol/limits.js';
import { type SearchReply, searchRequest } from '../protocol/packet.js';
import type { SecureRandom } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import { inChunks, type MatchIndex, readMatch, type StoredMatch, weightOf } from './matches.js';
import { type BudgetSplitter, keywordBytes, matchesSearch } from './search-requests.js';

// The EPFL course (CS-438) specifies the following four values (Q4).

/** Number of nodes that the first round of an expanding-ring search queries. */
export const INITIAL_SEARCH_BUDGET = 2;
/** Number of nodes that the last round of an expanding-ring search queries. */
export const MAX_SEARCH_BUDGET = 32;
/** Interval between rounds. It must exceed `SEARCH_DEDUP_WINDOW_MS`, or other nodes would drop the next round. */
const SEARCH_INTERVAL_MS = 1_000;
/** Number of full matches (files whose chunks have all been located) after which a search ends. */
export const FULL_MATCH_THRESHOLD = 2;

/**
 * Runs the searches that this node starts. It sends each request, repeats it with a larger budget if necessary, and
 * collects the replies.
 */
export class SearchManager implements Timer {
  /** The searches, oldest first. Ended searches are retained to collect late replies. */
  private searches: readonly Search[] = [];
  private lastId = 0;
  private random: SecureRandom | undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly splitter: BudgetSplitter,
    private readonly flooding: Flooding,
    private readonly matchIndex: MatchIndex,
  ) {}

  /**
   * Starts a search and sends its first request.
   *
   * @param budget Number of nodes to query with a single request, or 0 to widen the search automatically.
   * @throws PeersterError with code INVALID_REQUEST or TOO_MANY_SEARCHES.
   */
  start(keywords: readonly string[], budget: number): Search {
    const nonEmpty = keywords.filter((keyword) => keyword !== '');
    checkQuery(nonEmpty, budget);
    this.ensureCapacity();
    const search = new Search(++this.lastId, nonEmpty, budget === 0 ? undefined : budget);
    this.searches = [...this.searches, search];
    this.sendRound(search);
    this.rearm();
    return search;
  }

  /**
   * Starts a search for a metahash, unless such a search is running or there are too many searches. Each reply also
   * establishes a route to its sender.
   */
  searchByMetahash(metahash: string): void {
    const running = this.searches.filter(({ endReason }) => endReason === undefined);
    if (running.length < LIMITS.searches && !running.some(({ keywords }) => keywords.includes(metahash)))
      this.start([metahash], 0);
  }

  find(id: number): Search | undefined {
    return this.searches.find((search) => search.id === id);
  }

  /**
   * Cancels a search, which then sends no requests and collects no matches. Returns false if the search was not
   * running.
   */
  cancel(id: number): boolean {
    const search = this.find(id);
    if (search === undefined || search.endReason !== undefined) return false;
    this.end(search, 'canceled');
    this.rearm();
    return true;
  }

  /** Handles a search reply. Returns the drop reason if the reply was dropped. */
  receive({ origin, results, trees }: SearchReply): DropReason | undefined {
    if (this.searches.length === 0) return 'unsolicited';
    const changed = new Set<Search>();
    const matches = [
      ...results.map((each) => readMatch(each, origin, 1)),
      ...trees.map((each) => readMatch(each, origin, MAX_METAFILE_CHUNKS)),
    ];
    for (const match of matches) if (match !== undefined && origin !== this.context.name) this.addMatch(match, changed);
    for (const search of changed) {
      this.checkFinished(search);
      this.checkExhausted(search);
    }
    this.rearm();
    return undefined;
  }

  fire(now: number): void {
    for (const search of this.searches) {
      if (search.endReason !== undefined || search.dueAt > now) continue;
      if (search.hasNextRound) this.sendRound(search);
      else this.end(search, 'exhausted');
    }
    this.rearm();
  }

  private sendRound(search: Search): void {
    const round = search.roundCount++;
    if (search.budget === undefined && this.flooding.isConfirmed) this.flood(search, round);
    else this.sendWithBudget(search, search.budget ?? INITIAL_SEARCH_BUDGET * 2 ** round);
  }

  /** After the last request, the search waits for `searchTimeout`, because those replies travel the farthest. */
  private sendWithBudget(search: Search, budget: number): void {
    search.hasNextRound = search.budget === undefined && budget < MAX_SEARCH_BUDGET;
    search.dueAt = this.context.now + (search.hasNextRound ? SEARCH_INTERVAL_MS : this.settings.searchTimeout);
    const request = searchRequest(this.context.name, budget, search.keywords);
    this.splitter.send(this.flooding.isConfirmed ? { ...request, id: this.newRequestId() } : request, undefined);
  }

  private flood(search: Search, round: number): void {
    const { ackTimeout, hopLimit, searchTimeout } = this.settings;
    const request = { ...searchRequest(this.context.name, 0, search.keywords), id: this.newRequestId(), hopLimit };
    if (round === 0) {
      search.dueAt = this.context.now + Math.ceil(NEARBY_TIMEOUTS * ackTimeout);
      this.flooding.start({ ...request, hopLimit: Math.min(NEARBY_HOPS, hopLimit) }, {});
    } else if (round === 1) {
      search.dueAt = this.context.now + searchTimeout;
      this.flooding.start(request, {});
    } else {
      search.hasNextRound = false;
      search.dueAt = Number.POSITIVE_INFINITY;
      this.flooding.start(
        { ...request, requiresTwoWayLinks: true },
        { onDone: (count) => this.awaitResults(search, count) },
      );
    }
  }

  /** Waits for the results that nodes have sent. They travel apart from the flood, and may need a route repair. */
  private awaitResults(search: Search, resultCount: number): void {
    if (search.endReason !== undefined) return;
    search.expectedCount = resultCount;
    search.dueAt = this.context.now + MAX_RESPONSE_DELAY_MS;
    this.checkExhausted(search);
    this.rearm();
  }

  private checkExhausted(search: Search): void {
    if (search.endReason === undefined && search.matches.length >= search.expectedCount) this.end(search, 'exhausted');
  }

  private newRequestId(): number {
    this.random ??= this.context.secureRandom('searches');
    return 1 + this.random.below(2 ** 32 - 1);
  }

  private addMatch(match: StoredMatch, changed: Set<Search>): void {
    this.matchIndex.put(match);
    let added: Match | undefined;
    for (const search of this.searchesFor(match)) {
      const exceeded = this.ensureMatchCapacity() ? search.exceededLimit : 'searchResultChunks';
      if (exceeded !== undefined) this.context.outbox.onLimit?.(exceeded);
      if (exceeded !== undefined || !search.add(match)) continue;
      added = search.matches.at(-1);
      changed.add(search);
    }
    if (added !== undefined && this.context.outbox.wants('found'))
      this.context.outbox.emit({ kind: 'found', match: added });
  }

  /**
   * Returns the searches that a match belongs to. Replies do not identify their request, so a match goes to every
   * running search with matching keywords, or else to the newest ended search that matches. If no search matches, the
   * match goes to the newest search, because other implementations may use different matching rules. A canceled search
   * gets no matches.
   */
  private searchesFor({ fileName, metahash }: Match): readonly Search[] {
    const matching = this.searches.filter(({ keywords }) => matchesSearch(keywords, fileName, metahash));
    const running = matching.filter(({ endReason }) => endReason === undefined);
    if (running.length > 0) return running;
    return (matching.length > 0 ? matching : this.searches)
      .filter(({ endReason }) => endReason !== 'canceled')
      .slice(-1);
  }

  /**
   * Emits `search-finished` the first time that a search reaches `FULL_MATCH_THRESHOLD`, even if the search has already
   * ended.
   */
  private checkFinished(search: Search): void {
    if (search.isFinished || search.fullMatchCount < FULL_MATCH_THRESHOLD) return;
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
    this.context.timers.arm(this, earliest);
  }

  private ensureCapacity(): void {
    if (this.searches.length >= LIMITS.searches && !this.evictOldest())
      throw limitError(
        'TOO_MANY_SEARCHES',
        'searches',
        `too many concurrent searches (limit: ${LIMITS.searches}); wait for a search to finish, or cancel one`,
      );
  }

  /**
   * Evicts ended searches until the total size of all stored matches is less than twice the limit for one search.
   * Returns false if too few searches have ended.
   */
  private ensureMatchCapacity(): boolean {
    while (this.searches.reduce((sum, { weight }) => sum + weight, 0) >= 2 * LIMITS.searchResultChunks)
      if (!this.evictOldest()) return false;
    return true;
  }

  /** Evicts the oldest ended search. Returns false if all searches are still running. */
  private evictOldest(): boolean {
    const oldest = this.searches.find(({ endReason }) => endReason !== undefined);
    if (oldest !== undefined) this.searches = this.searches.filter((search) => search !== oldest);
    return oldest !== undefined;
  }
}

function checkQuery(keywords: readonly string[], budget: number): void {
  if (keywords.length === 0)
    throw invalidRequest('a search requires at least one keyword; use "*" to match every file');
  if (keywords.length > LIMITS.searchKeywords)
    throw limitError(
      'INVALID_REQUEST',
      'searchKeywords',
      `too many keywords: ${keywords.length} (limit: ${LIMITS.searchKeywords}); split them among several searches`,
    );
  if (keywordBytes(keywords) > LIMITS.searchKeywordBytes)
    throw limitError(
      'INVALID_REQUEST',
      'searchKeywordBytes',
      `the keywords exceed ${LIMITS.searchKeywordBytes} bytes in total; use fewer keywords`,
    );
  if (!Number.isSafeInteger(budget) || budget < 0)
    throw invalidRequest(
      `invalid budget ${budget}: must be an integer between 0 (expand the search automatically) and 2^53 - 1`,
    );
}

/** A search that this node started, with the matches found so far. */
export class Search {
  /** Why the search ended, or undefined while the search is running. */
  endReason: SearchEndReason | undefined;
  /**
   * Whether the search has found enough complete files (`FULL_MATCH_THRESHOLD`). Late replies can make this true after
   * the search has ended.
   */
  isFinished = false;
  /** Number of rounds that the search has started. */
  roundCount = 0;
  hasNextRound = true;
  /** Number of results that nodes have sent in the last round, or Infinity unless a flood has counted them. */
  expectedCount = Number.POSITIVE_INFINITY;
  /**
   * Time at which the search sends its next request or, after the last request, times out, in monotonic milliseconds.
   * It is Infinity while the search waits for the end of its last flood.
   */
  dueAt = Number.POSITIVE_INFINITY;
  /**
   * The search results in order of arrival. Each result describes one file at one node. If that node later reports
   * different chunks, a new result is appended and the old one is kept.
   */
  readonly matches: Match[] = [];
  private readonly newest = new Map<string, Match>();
  /** The newest match of each node for a file, keyed by metahash and then by node name. */
  private readonly files = new Map<string, Map<string, Match>>();
  /** Approximate memory use of the matches, measured in chunk map entries (see `weightOf`). */
  weight = 0;

  constructor(
    /** ID of the search. IDs start at 1 and are unique until the node restarts. */
    readonly id: number,
    readonly keywords: readonly string[],
    /** Number of nodes to query, as specified by the user, or undefined if the search widens automatically. */
    readonly budget: number | undefined,
  ) {}

  get fullMatchCount(): number {
    let count = 0;
    for (const providers of this.files.values()) count += countFullMatches([...providers.values()]);
    return count;
  }

  /** The limit that prevents the search from storing more matches, if any. */
  get exceededLimit(): LimitName | undefined {
    if (this.matches.length >= LIMITS.searchMatches) return 'searchMatches';
    return this.weight >= LIMITS.searchResultChunks ? 'searchResultChunks' : undefined;
  }

  /** Adds a match. Returns false if the match is identical to the previous one for the same file and node. */
  add(match: StoredMatch): boolean {
    const key = `${match.metahash} ${match.fileName.length} ${match.fileName} ${match.node}`;
    const known = this.newest.get(key);
    if (known !== undefined && hasSameChunks(known, match)) return false;
    const listed = inChunks(match);
    this.weight += weightOf(listed);
    this.newest.set(key, match);
    this.matches.push(listed);
    const providers = this.files.get(match.metahash) ?? new Map<string, Match>();
    this.files.set(match.metahash, providers.set(match.node, match));
    return true;
  }
}

function hasSameChunks(a: Match, b: Match): boolean {
  if (a.chunkCount !== b.chunkCount || a.chunks.length !== b.chunks.length) return false;
  return a.chunks.every((chunk, at) => chunk === b.chunks[at]);
}

/**
 * Counts the full matches of one file. Each node that has all chunks counts once. If no node has the whole file but
 * several nodes together do, the file counts once.
 */
function countFullMatches(providers: readonly Match[]): number {
  const complete = providers.filter(({ chunks, chunkCount }) => chunks.length === chunkCount).length;
  if (complete > 0) return complete;
  const chunkCount = Math.max(...providers.map((match) => match.chunkCount));
  return new Set(providers.flatMap(({ chunks }) => chunks)).size >= chunkCount ? 1 : 0;
}

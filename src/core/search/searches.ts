// The searches that this node starts (section Q of docs/reference/protocol.md). Asking every node is expensive, so a
// search asks the nearby nodes first, and widens in rounds until it has enough full matches.
//
// A match is one file at one provider. `countFullMatches` defines a full match. A request either is flooded
// (../flooding.ts) or has a budget, which is the number of nodes that it may reach, including this node
// (search-requests.ts).
//
//   Kind of search           Rounds                                       End, if too few full matches arrive
//   with the user's budget   One request with that budget.                `searchTimeout` after the request
//   without, course mode     The budget doubles up to a maximum.          `searchTimeout` after the last request
//   without, default mode    Three floods (see `sendFloodRound`).         When the last flood's results have arrived,
//                                                                         or a timeout after that flood's end
//
// A node with extensions turned off uses the rounds of the course mode. A search is running until it ends as `found`,
// `exhausted` or `canceled`. Unless it was canceled, it still collects late replies afterward.
//
// `SearchManager` sends the rounds and assigns replies to searches. Read its `start`, `fire` and `receive` first.
// `Search` stores the matches of one search. matches.ts validates the results, and indexes them for downloads.

import { type Flooding, NEARBY_HOPS, NEARBY_TIMEOUTS } from '../flooding.js';
import type { Mode } from '../mode.js';
import { MAX_RESPONSE_DELAY_MS } from '../peers/round-trip-time.js';
import type { Context } from '../protocol/context.js';
import { invalidRequest, limitError } from '../protocol/errors.js';
import type { DropReason, Match, SearchEndReason } from '../protocol/events.js';
import { LIMITS, type LimitName } from '../protocol/limits.js';
import { type SearchReply, searchRequest } from '../protocol/packet.js';
import type { SecureRandom } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import { inChunks, type MatchIndex, readMatch, readTreeMatch, type StoredMatch, weightOf } from './matches.js';
import { type BudgetSplitter, keywordBytes, matchesSearch } from './search-requests.js';

// The EPFL course (CS-438) specifies the following four values (Q4 in docs/reference/protocol.md).

/** Budget of the first round of a search that widens by doubling its budget. */
export const INITIAL_SEARCH_BUDGET = 2;
/** Budget of the last such round. */
export const MAX_SEARCH_BUDGET = 32;
/** Interval between such rounds. Within `SEARCH_DEDUP_WINDOW_MS`, nodes would drop the next round as a duplicate. */
const SEARCH_INTERVAL_MS = 1_000;
/** Number of full matches after which a search ends. */
export const FULL_MATCH_THRESHOLD = 2;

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
    private readonly mode: Pick<Mode, 'ignoresCase'>,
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
    this.makeRoomForSearch();
    const search = new Search(++this.lastId, nonEmpty, budget === 0 ? undefined : budget);
    this.searches = [...this.searches, search];
    this.sendRound(search);
    this.rearm();
    return search;
  }

  /**
   * Starts a search for a metahash, unless such a search is running or there are too many searches. A download uses
   * this to reach a source without a route, because each reply establishes a route to its sender.
   */
  searchByMetahash(metahash: string): void {
    const running = this.searches.filter(({ isRunning }) => isRunning);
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
    if (search === undefined || !search.isRunning) return false;
    this.end(search, 'canceled');
    this.rearm();
    return true;
  }

  /** Sends the rounds that are due, and ends the searches whose wait after the last round is over. */
  fire(now: number): void {
    for (const search of this.searches) {
      if (!search.isRunning || search.dueAt > now) continue;
      if (search.hasNextRound) this.sendRound(search);
      else this.end(search, 'exhausted');
    }
    this.rearm();
  }

  private sendRound(search: Search): void {
    const round = search.roundCount++;
    if (search.budget === undefined && this.flooding.isConfirmed) this.sendFloodRound(search, round);
    else this.sendBudgetRound(search, search.budget ?? INITIAL_SEARCH_BUDGET * 2 ** round);
  }

  /** After the last request, the search waits for `searchTimeout`, because those replies travel the farthest. */
  private sendBudgetRound(search: Search, budget: number): void {
    search.hasNextRound = search.budget === undefined && budget < MAX_SEARCH_BUDGET;
    search.dueAt = this.context.now + (search.hasNextRound ? SEARCH_INTERVAL_MS : this.settings.searchTimeout);
    const request = searchRequest(this.context.name, budget, search.keywords);
    // Without an ID, other nodes drop a search as a duplicate if the user repeats it at once. The course's packet has
    // no ID, so only a node that confirms floods (in the default mode) adds one.
    this.splitter.send(this.flooding.isConfirmed ? { ...request, id: this.newRequestId() } : request, undefined);
  }

  /**
   * Floods round 0 to the nearby nodes and round 1 to all nodes. Round 2 goes to all nodes again, but avoids one-way
   * links, over which a provider could not reply. It also covers the nodes that have connected in the meantime.
   */
  private sendFloodRound(search: Search, round: number): void {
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
      // A fixed timeout would miss the far end of a long and slow line. The flood reports its own end instead.
      search.dueAt = Number.POSITIVE_INFINITY;
      this.flooding.start(
        { ...request, requiresTwoWayLinks: true },
        { onDone: (count) => this.awaitResults(search, count) },
      );
    }
  }

  private newRequestId(): number {
    this.random ??= this.context.secureRandom('searches');
    return 1 + this.random.below(2 ** 32 - 1);
  }

  /**
   * Waits for the results that the last flood has counted. They travel as unicast packets, so they can arrive well
   * after the end of the flood, for example if their route needs a repair.
   */
  private awaitResults(search: Search, resultCount: number): void {
    if (!search.isRunning) return;
    search.expectedMatchCount = resultCount;
    search.dueAt = this.context.now + MAX_RESPONSE_DELAY_MS;
    this.endIfAllResultsArrived(search);
    this.rearm();
  }

  /** Assigns the results of a reply to searches. Returns the drop reason if the node has no searches. */
  receive({ origin, results, trees }: SearchReply): DropReason | undefined {
    if (this.searches.length === 0) return 'unsolicited';
    const changed = new Set<Search>();
    const matches = [
      ...results.map((result) => readMatch(result, origin)),
      ...trees.map((result) => readTreeMatch(result, origin)),
    ];
    // A node's own files do not count as matches (Q9), so a reply in this node's name adds nothing.
    for (const match of matches) if (match !== undefined && origin !== this.context.name) this.addMatch(match, changed);
    for (const search of changed) {
      this.finishIfEnoughFullMatches(search);
      this.endIfAllResultsArrived(search);
    }
    this.rearm();
    return undefined;
  }

  /** Adds a match to its searches, and those searches to `changed`. Emits one event, however many searches get it. */
  private addMatch(match: StoredMatch, changed: Set<Search>): void {
    // The index comes first, so that a download can use the provider even if no search has room for the match.
    this.matchIndex.put(match);
    let added: Match | undefined;
    for (const search of this.searchesFor(match)) {
      while (this.hasTooManyMatches && this.hasEndedSearch) this.evictOldestEnded();
      const exceeded = this.hasTooManyMatches ? 'searchResultChunks' : search.exceededLimit;
      if (exceeded !== undefined) this.context.outbox.onLimit?.(exceeded);
      else if (!search.has(match)) {
        added = search.add(match);
        changed.add(search);
      }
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
    const matching = this.searches.filter(({ keywords }) =>
      matchesSearch(keywords, fileName, metahash, this.mode.ignoresCase),
    );
    const running = matching.filter(({ isRunning }) => isRunning);
    if (running.length > 0) return running;
    // Canceled searches are excluded last. Otherwise, a late result of a canceled search for "a" would seem to match no
    // search, go to a newer search for "b", and might end that search as found.
    const candidates = matching.length > 0 ? matching : this.searches;
    return candidates.filter(({ endReason }) => endReason !== 'canceled').slice(-1);
  }

  /** Emits `search-finished` the first time that a search reaches `FULL_MATCH_THRESHOLD`. */
  private finishIfEnoughFullMatches(search: Search): void {
    if (search.isFinished || search.fullMatchCount < FULL_MATCH_THRESHOLD) return;
    search.isFinished = true;
    if (this.context.outbox.wants('search-finished'))
      this.context.outbox.emit({ kind: 'search-finished', search: search.id });
    if (search.isRunning) this.end(search, 'found');
  }

  /**
   * Replies do not identify their round, so the matches of all rounds are compared with the last round's count. The two
   * normally agree, because providers repeat their results in each round, and a repeated result adds no match. An
   * outdated match can end the search too early, and the missing result is then collected as a late reply.
   */
  private endIfAllResultsArrived(search: Search): void {
    if (search.isRunning && search.matches.length >= search.expectedMatchCount) this.end(search, 'exhausted');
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

  private makeRoomForSearch(): void {
    if (this.searches.length < LIMITS.searches) return;
    if (!this.hasEndedSearch)
      throw limitError(
        'TOO_MANY_SEARCHES',
        'searches',
        `too many concurrent searches (limit: ${LIMITS.searches}); wait for a search to finish, or cancel one`,
      );
    this.evictOldestEnded();
  }

  /** Whether the matches of all searches together have reached twice the limit for one search. */
  private get hasTooManyMatches(): boolean {
    return this.searches.reduce((sum, { weight }) => sum + weight, 0) >= 2 * LIMITS.searchResultChunks;
  }

  private get hasEndedSearch(): boolean {
    return this.searches.some(({ isRunning }) => !isRunning);
  }

  private evictOldestEnded(): void {
    const oldest = this.searches.find(({ isRunning }) => !isRunning);
    this.searches = this.searches.filter((search) => search !== oldest);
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
   * Whether the search has enough full matches, which the course's output calls "SEARCH FINISHED". A search can end
   * without finishing, and late replies can finish a search that has ended.
   */
  isFinished = false;
  /** Number of rounds that the search has started. */
  roundCount = 0;
  /** Whether another round follows at `dueAt`. If not, the search ends at that time. */
  hasNextRound = true;
  /** Number of results that nodes have sent in the last round, or Infinity unless a flood has counted them. */
  expectedMatchCount = Number.POSITIVE_INFINITY;
  /**
   * Time of the next round or of the timeout, in monotonic milliseconds. It is Infinity while the search waits for the
   * end of its last flood, and after the search has ended.
   */
  dueAt = Number.POSITIVE_INFINITY;
  /**
   * The matches for clients, in order of arrival. If a provider later reports different chunks, a new match is appended
   * and the old one is kept.
   */
  readonly matches: Match[] = [];
  /** The newest match for each `keyOf`, which detects the repeated replies of later rounds. */
  private readonly newest = new Map<string, Match>();
  /** The newest matches by metahash and then by provider. A file with two names at one provider thus counts once. */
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

  get isRunning(): boolean {
    return this.endReason === undefined;
  }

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

  /** Returns whether a match is identical to the previous match for the same file, name and provider. */
  has(match: StoredMatch): boolean {
    const known = this.newest.get(keyOf(match));
    return known !== undefined && hasSameChunks(known, match);
  }

  /** Adds a match, and returns it in the form that clients see. */
  add(match: StoredMatch): Match {
    const listed = inChunks(match);
    // The expanded match counts, because each entry of a small reply for a large file turns into many chunk numbers.
    this.weight += weightOf(listed);
    this.newest.set(keyOf(match), match);
    this.matches.push(listed);
    const providers = this.files.get(match.metahash) ?? new Map<string, Match>();
    this.files.set(match.metahash, providers.set(match.node, match));
    return listed;
  }
}

/**
 * Identifies a file name at a provider. The length keeps the key unambiguous, because both names may contain spaces.
 */
function keyOf({ metahash, fileName, node }: Match): string {
  return `${metahash} ${fileName.length} ${fileName} ${node}`;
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

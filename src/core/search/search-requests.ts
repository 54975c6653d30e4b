import { fingerprint } from '../hashing/fingerprint.js';
import { fromHex } from '../hashing/hash.js';
import type { Peers } from '../peers/peers.js';
import { RateLimiter } from '../peers/rate-limiter.js';
import { QUESTION_BYTES } from '../peers/strangers.js';
import type { Context, PacketRouter, Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type SearchRequest, type SearchResult, searchReply, searchRequest, searchResult } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import { utf8Length } from '../protocol/utf8.js';

/** Handles search requests of other nodes: answers with this node's files, and forwards the request in any case. */
export class SearchRequestHandler {
  private readonly recentRequests: RecentRequests;
  private readonly rateLimiter: RateLimiter;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly router: PacketRouter,
    private readonly flood: SearchFlood,
    private readonly files: SearchableFiles,
    private readonly peers: Pick<Peers, 'isStranger' | 'roomFor'>,
  ) {
    this.recentRequests = new RecentRequests(settings.searchDedupWindow);
    this.rateLimiter = new RateLimiter(settings.searchRate, settings.searchRate);
  }

  /** Returns why the request changes nothing, or why the answer was not sent. */
  receive(request: SearchRequest, from: Peer): DropReason | undefined {
    const { name, now } = this.context;
    if (request.origin === name) return 'duplicate';
    // Before it is noted as taken: the same request may come by a neighbor that asks less.
    if (keywordBytes(request) > LIMITS.searchKeywordBytes || !this.rateLimiter.tryAcquire(from, now)) return 'busy';
    if (this.recentRequests.isRepeated(request, now)) return 'duplicate';
    this.flood.send(
      limitBudget(request, this.peers.isStranger(from) ? LIMITS.unvalidatedSearchBudget : LIMITS.searchBudget),
      from,
    );
    return this.answer(request, from);
  }

  private answer({ origin, keywords }: SearchRequest, from: Peer): DropReason | undefined {
    const { hopLimit, maxSearchReplyBytes } = this.settings;
    const bytes = Math.min(maxSearchReplyBytes, this.peers.roomFor(from) / 2); // the names of both nodes take room too
    let count = 0;
    for (const { results, trees } of collectResults(this.files, keywords.slice(0, LIMITS.searchKeywords), bytes)) {
      count += results.length + trees.length;
      if (count > LIMITS.searchMatches) return 'busy';
      const hopOrReason = this.router.send(searchReply(this.context.name, origin, hopLimit, results, trees));
      if (typeof hopOrReason === 'string') return hopOrReason;
    }
    return undefined;
  }
}

function limitBudget({ origin, budget, keywords }: SearchRequest, most: number): SearchRequest {
  return searchRequest(origin, Math.min(budget, most), keywords);
}

function keywordBytes({ keywords }: SearchRequest): number {
  return keywords.reduce((sum, keyword) => sum + utf8Length(keyword), 0);
}

/** What a node has to show of its own files. */
interface SearchableFiles {
  readonly own: Iterable<SearchableFile>;
}

interface SearchableFile {
  readonly name: string;
  /** 64 hex digits. */
  readonly metahash: string;
  /** Chunks that are there, from 1, ascending. */
  readonly chunkMap: readonly number[];
  /** Entries of a full map. */
  readonly fullMapLength: number;
  /** Above 2 MiB. */
  readonly isTree: boolean;
}

/** What fits one SearchReply. */
interface ResultBatch {
  readonly results: SearchResult[];
  readonly trees: SearchResult[];
}

/** The results for the files that match, in lists of about `bytes` at the most: what does not fit one SearchReply goes in several. */
export function* collectResults(
  { own }: SearchableFiles,
  keywords: readonly string[],
  bytes: number,
): Generator<ResultBatch> {
  let batch: ResultBatch | undefined;
  let bytesLeft = bytes;
  for (const file of own) {
    const { name, metahash, fullMapLength, isTree } = file;
    const chunkMap = isSoughtBy(keywords, name, metahash) ? file.chunkMap : []; // it is made each time
    if (chunkMap.length === 0) continue;
    const size = RESULT_OVERHEAD + utf8Length(name) + chunkMap.length * (fullMapLength < 128 ? 1 : 2);
    if (batch !== undefined && size > bytesLeft) {
      yield batch;
      batch = undefined;
      bytesLeft = bytes;
    }
    batch ??= { results: [], trees: [] };
    (isTree ? batch.trees : batch.results).push(
      searchResult(name, fromHex(metahash) as Uint8Array, chunkMap, fullMapLength),
    );
    bytesLeft -= size;
  }
  if (batch !== undefined) yield batch;
}

/** Bytes of a result without its name and its map: hash, count, tags and lengths. */
const RESULT_OVERHEAD = 56;

/** Whether a search is for this file: by its name, or by its metahash (64 hex digits, lower case). */
export function isSoughtBy(keywords: readonly string[], name: string, metahash: string): boolean {
  return matchesKeywords(name, keywords) || keywords.includes(metahash);
}

/** Whether a file's name contains one of the keywords, case-sensitive; `*` stands for any characters. How a letter is encoded does not matter. */
export function matchesKeywords(name: string, keywords: readonly string[]): boolean {
  if (lastSought.keywords !== keywords)
    lastSought = { keywords, normalized: keywords.map((keyword) => keyword.normalize()) };
  const letters = name.normalize();
  return lastSought.normalized.some((keyword) => contains(letters, keyword));
}

/** The keywords of the last question: the same ones are looked for in the names of all files. */
let lastSought: Readonly<Record<'keywords' | 'normalized', readonly string[]>> = { keywords: [], normalized: [] };

/** Piece by piece from the left, the earliest place of each: if that leads nowhere, no other place does. */
function contains(name: string, keyword: string): boolean {
  if (!keyword.includes('*')) return name.includes(keyword);
  let at = 0;
  for (const piece of keyword.split('*')) {
    at = name.indexOf(piece, at);
    if (at < 0) return false;
    at += piece.length;
  }
  return true;
}

/** Sends search requests on to the neighbors, each with its share of the budget. Strangers that may be sent next to nothing now get none: anybody can invent any number of them. */
export class SearchFlood {
  private random: Random | undefined = undefined;

  constructor(
    private readonly context: Context,
    private readonly neighbors: Pick<Peers, 'all' | 'roomFor'>,
  ) {}

  /** `except`: whom the request came from. */
  send({ origin, budget, keywords }: SearchRequest, except: Peer | undefined): void {
    const others = [...this.neighbors.all].filter(
      (peer) => peer !== except && this.neighbors.roomFor(peer) >= QUESTION_BYTES,
    );
    this.random ??= this.context.random.fork('search');
    splitBudget(budget, others.length, this.random).forEach((share, at) => {
      if (share > 0) this.context.outbox.send(searchRequest(origin, share, keywords), others[at] as Peer);
    });
  }
}

/**
 * How a search budget goes on from a node: it takes 1 for itself and splits the rest as evenly as possible, the remainder to random ones.
 * Returns the share of each of so many neighbors, in order; their sum is at most `budget` − 1, so that a budget of B makes fewer than B
 * packets.
 */
export function splitBudget(budget: number, neighbors: number, random: Random): readonly number[] {
  const rest = Math.max(0, budget - 1);
  if (neighbors === 0) return [];
  const remainder = rest % neighbors;
  const shares = new Array<number>(neighbors).fill((rest - remainder) / neighbors);
  for (let left = remainder, at = 0; left > 0; at++) {
    // Each neighbor that is left gets one of the units that are left with the same chance (Knuth, selection sampling).
    if (random.below(neighbors - at) >= left) continue;
    shares[at] = (shares[at] as number) + 1;
    left--;
  }
  return shares;
}

/** Recognizes repeated search requests: the same one comes by several ways. */
class RecentRequests {
  /** Ms at which each was taken, in that order. */
  private readonly takenAt = new Map<number, number>();

  /** `window`: ms for which the same origin and keywords are the same request. */
  constructor(private readonly window: number) {}

  /** Whether the request is a repetition; if not, it is taken now. A repetition does not make the window longer. */
  isRepeated({ origin, keywords }: SearchRequest, now: number): boolean {
    const key = fingerprint([origin, ...keywords].join('\0'));
    const before = this.takenAt.get(key);
    if (before !== undefined && now - before < this.window) return true;
    this.takenAt.delete(key);
    this.takenAt.set(key, now);
    for (const [oldest, at] of this.takenAt) {
      if (now - at < this.window && this.takenAt.size <= LIMITS.recentSearchRequests) break;
      this.takenAt.delete(oldest);
    }
    return false;
  }
}

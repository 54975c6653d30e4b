// Answers and forwards search requests. Each node replies with its matching files. A request with a budget spreads as
// the EPFL course (CS-438) specifies: each node subtracts 1 from the budget, and splits the rest among its neighbors.
// A request with a hop limit is flooded (flooding.ts).
//
// searches.ts implements the node that starts a search.

import type { NodeComponents } from '../delivery/components.js';
import type { Flooding } from '../flooding.js';
import { fingerprint } from '../hashing/fingerprint.js';
import { fromHex } from '../hashing/hash.js';
import { MAX_STATUS_PING_BYTES } from '../peers/amplification-limiter.js';
import { RateLimiter } from '../peers/rate-limiter.js';
import type { PacketRouter, Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { foldText } from '../protocol/fold-text.js';
import { LIMITS, type LimitName } from '../protocol/limits.js';
import {
  type FloodRequest,
  type SearchRequest,
  type SearchResult,
  searchReply,
  searchRequest,
  searchResult,
} from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import { utf8Length } from '../protocol/utf8.js';

/** Time during which a request with the same origin, keywords and ID is a duplicate (Q6). */
export const SEARCH_DEDUP_WINDOW_MS = 500;
/** Size at which results are split across several replies, because large datagrams are more likely to be lost. */
export const MAX_SEARCH_REPLY_BYTES = 8_000;

/**
 * Replies to search requests with this node's matching files, and forwards the requests whether or not a file matches.
 */
export class SearchRequestHandler {
  private readonly recentRequests = new RecentRequests();
  private readonly rateLimiter: RateLimiter;

  constructor(
    private readonly parts: NodeComponents,
    private readonly router: PacketRouter,
    private readonly splitter: BudgetSplitter,
    private readonly flooding: Flooding,
    private readonly files: SearchableFiles,
  ) {
    this.rateLimiter = new RateLimiter(parts.settings.searchRate, parts.settings.searchRate);
  }

  /** Handles a search request. Returns the drop reason if the request was dropped or a reply could not be sent. */
  receive(request: SearchRequest, from: Peer): DropReason | void {
    const { name, now } = this.parts.context;
    const { id, hopLimit } = request;
    if (this.flooding.isConfirmed && id !== undefined && hopLimit !== undefined)
      return this.receiveFlooded({ ...request, id, hopLimit }, from);
    if (request.origin === name) return 'duplicate';
    if (keywordBytes(request.keywords) > LIMITS.searchKeywordBytes) return this.refuse('searchKeywordBytes');
    // Apply the rate limit before recording the request, so that a copy from a less busy neighbor is still accepted.
    if (!this.rateLimiter.tryAcquire(from, now)) return 'busy';
    if (this.recentRequests.isDuplicate(request, now)) return 'duplicate';
    const maxBudget = this.parts.peers.isUnvalidated(from) ? LIMITS.unvalidatedSearchBudget : LIMITS.searchBudget;
    // The ID is an extension of the default mode. Any other node strips it, because its neighbors may be course nodes.
    const forwarded = this.flooding.isConfirmed ? request : searchRequest(request.origin, 0, request.keywords);
    this.splitter.send({ ...forwarded, budget: Math.min(request.budget, maxBudget) }, from);
    return this.reply(request, from).dropReason;
  }

  private receiveFlooded(request: SearchRequest & FloodRequest, from: Peer): DropReason | void {
    const { context, peers } = this.parts;
    const { id, origin } = request;
    // One packet from a spoofed address must not start a flood of the whole network. A real neighbor answers this
    // node's challenge, learns from its next query that the request is missing here, and sends the request again.
    if (peers.isUnvalidated(from)) return 'busy';
    if (keywordBytes(request.keywords) > LIMITS.searchKeywordBytes) return this.refuse('searchKeywordBytes');
    if (!this.flooding.has(id) && !this.rateLimiter.tryAcquire(from, context.now)) return 'busy';
    // `Flooding` stores the request. Nodes ignore the keywords beyond the limit, so those would only waste memory.
    const keywords = request.keywords.slice(0, LIMITS.searchKeywords);
    // The amplification limit exempts requests in this node's name, so a forged one must not be forwarded. With hop
    // limit 0, the sender still gets the response that it is waiting for.
    if (origin === context.name) return this.flooding.onRequest({ ...request, keywords, hopLimit: 0 }, from);
    return this.flooding.onRequest({ ...request, keywords }, from, () => this.reply(request, from).sentCount);
  }

  private refuse(limit: LimitName): DropReason {
    this.parts.context.outbox.onLimit?.(limit);
    return 'busy';
  }

  /** Sends the matching files to a request's origin. Returns the number of results sent, and why others were not. */
  private reply({ origin, keywords }: SearchRequest, from: Peer): { sentCount: number; dropReason?: DropReason } {
    const { hopLimit } = this.parts.settings;
    // The amplification limit may cap the reply size. Use only half of the allowance for results, because the reply
    // also contains the names of both nodes.
    const bytes = Math.min(MAX_SEARCH_REPLY_BYTES, this.parts.peers.sendBudgetFor(from) / 2);
    if (keywords.length > LIMITS.searchKeywords) this.parts.context.outbox.onLimit?.('searchKeywords');
    let sentCount = 0;
    for (const { results, trees } of collectResults(
      this.files,
      keywords.slice(0, LIMITS.searchKeywords),
      bytes,
      this.parts.mode.ignoresCase,
    )) {
      const count = sentCount + results.length + trees.length;
      if (count > LIMITS.searchMatches) return { sentCount, dropReason: this.refuse('searchMatches') };
      const dropReason = this.router.send(searchReply(this.parts.context.name, origin, hopLimit, results, trees));
      if (dropReason === undefined) sentCount = count;
      // Files above 2 MiB are listed in an extension field (F16), so a reply with only such files cannot be sent to a
      // course node. That failure must not stop the later replies, which may list small files.
      else if (results.length > 0) return { sentCount, dropReason };
    }
    return { sentCount };
  }
}

export function keywordBytes(keywords: readonly string[]): number {
  return keywords.reduce((sum, keyword) => sum + utf8Length(keyword), 0);
}

/** Provides the local files that search requests are matched against. */
interface SearchableFiles {
  readonly localFiles: Iterable<SearchableFile>;
}

interface SearchableFile {
  readonly name: string;
  /** The file's metahash, as 64 hex digits. */
  readonly metahash: string;
  readonly chunkCount: number;
  readonly isComplete: boolean;
  /** One-based numbers of the stored chunks, in ascending order. */
  readonly chunkMap: readonly number[];
  /** Number of entries in the chunk map of the complete file. */
  readonly fullMapLength: number;
  /** Whether the file is larger than 2 MiB and therefore uses tree blocks. */
  readonly isTree: boolean;
}

/** The results that fit in one SearchReply. */
interface ResultBatch {
  readonly results: SearchResult[];
  readonly trees: SearchResult[];
}

/**
 * Yields the results for all matching files, in batches of up to about `bytes` bytes. Each batch fills one SearchReply.
 */
export function* collectResults(
  { localFiles }: SearchableFiles,
  keywords: readonly string[],
  bytes: number,
  ignoresCase = false,
): Generator<ResultBatch> {
  let batch: ResultBatch | undefined;
  let bytesLeft = bytes;
  const files = [...localFiles];
  const complete = new Map(files.filter((file) => file.isComplete).map((file) => [file.metahash, file]));
  for (const file of files) {
    const { name, metahash, fullMapLength, isTree } = file;
    if (!matchesSearch(keywords, name, metahash, ignoresCase)) continue;
    // Suppose that this node has the complete file "a" and a canceled download "b" of the same content. The searching
    // node keeps one chunk map per metahash and provider, so the partial map of "b" would replace the complete map.
    const { chunkMap } = file.isComplete ? file : (complete.get(metahash) ?? file);
    if (chunkMap.length === 0) continue;
    // Chunk numbers are varints, which take one byte below 128.
    const size = RESULT_OVERHEAD_BYTES + utf8Length(name) + chunkMap.length * (fullMapLength < 128 ? 1 : 2);
    if (batch !== undefined && size > bytesLeft) {
      yield batch;
      batch = undefined;
      bytesLeft = bytes;
    }
    batch ??= { results: [], trees: [] };
    const result = searchResult(name, fromHex(metahash) as Uint8Array, chunkMap, fullMapLength);
    if (isTree) batch.trees.push({ ...result, treeChunkCount: file.chunkCount });
    else batch.results.push(result);
    bytesLeft -= size;
  }
  if (batch !== undefined) yield batch;
}

/**
 * Encoded size of a search result without its name and chunk map, in bytes. It covers the hash, count, tags and
 * lengths.
 */
const RESULT_OVERHEAD_BYTES = 56;

/** Returns whether any keyword matches a file's name or equals its metahash (64 lowercase hex digits). */
export function matchesSearch(
  keywords: readonly string[],
  name: string,
  metahash: string,
  ignoresCase: boolean,
): boolean {
  return matchesKeywords(name, keywords, ignoresCase) || keywords.includes(metahash);
}

/**
 * Returns whether a file name contains any of the keywords. `*` matches any sequence of characters, and both sides are
 * Unicode-normalized first.
 */
export function matchesKeywords(name: string, keywords: readonly string[], ignoresCase = false): boolean {
  const normalize = (text: string): string => (ignoresCase ? foldText(text) : text.normalize());
  if (keywordCache?.keywords !== keywords || keywordCache.ignoresCase !== ignoresCase)
    keywordCache = { keywords, ignoresCase, normalized: keywords.map(normalize) };
  const normalizedName = normalize(name);
  return keywordCache.normalized.some((keyword) => contains(normalizedName, keyword));
}

/** The most recently normalized keywords, cached because the same keywords are matched against every file name. */
let keywordCache: { keywords: readonly string[]; ignoresCase: boolean; normalized: readonly string[] } | undefined;

/**
 * Returns whether `name` contains the keyword, in which `*` matches any text. The substrings between wildcards are
 * matched at their earliest positions, so no backtracking is needed.
 */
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

/**
 * Forwards search requests and divides the search budget (the number of nodes to reach) among the neighbors.
 * Unvalidated peers that have nearly reached their amplification limit are skipped. Otherwise, an attacker could waste
 * the search budget by spoofing many such peers.
 */
export class BudgetSplitter {
  private random: Random | undefined;

  constructor(private readonly parts: NodeComponents) {}

  /** Sends a request to the eligible neighbors other than `except`, which is the peer that the request came from. */
  send(request: SearchRequest, except: Peer | undefined): void {
    const { peers } = this.parts;
    peers.departures?.onMissed();
    const others = [...peers.all].filter(
      (peer) => peer !== except && peers.sendBudgetFor(peer) >= MAX_STATUS_PING_BYTES,
    );
    this.random ??= this.parts.context.random.fork('search');
    splitBudget(request.budget, others.length, this.random).forEach((share, at) => {
      if (share > 0) this.parts.context.outbox.send({ ...request, budget: share }, others[at] as Peer);
    });
  }
}

/**
 * Splits a search budget among neighbors. The node consumes 1 and divides the rest evenly, giving the remainder to
 * random neighbors.
 *
 * @returns The budget of each neighbor. The sum is at most `budget - 1`, so a budget of B causes fewer than B requests.
 */
export function splitBudget(budget: number, neighbors: number, random: Random): readonly number[] {
  const rest = Math.max(0, budget - 1);
  if (neighbors === 0) return [];
  const remainder = rest % neighbors;
  const shares = new Array<number>(neighbors).fill((rest - remainder) / neighbors);
  for (let left = remainder, at = 0; left > 0; at++) {
    // Give each remaining neighbor the same chance of receiving an extra unit (Knuth's selection sampling).
    if (random.below(neighbors - at) >= left) continue;
    shares[at] = (shares[at] as number) + 1;
    left--;
  }
  return shares;
}

/** Detects duplicate search requests, which occur when a request arrives over several paths. */
class RecentRequests {
  /** Time at which each request was accepted, in milliseconds, keyed by fingerprint. The oldest request comes first. */
  private readonly acceptedAt = new Map<number, number>();

  /**
   * Returns whether a request is a duplicate, and records the request if it is not. Duplicates do not extend the
   * window.
   */
  isDuplicate({ id = 0, origin, keywords }: SearchRequest, now: number): boolean {
    const key = fingerprint([id, origin, ...keywords].join('\0'));
    const before = this.acceptedAt.get(key);
    if (before !== undefined && now - before < SEARCH_DEDUP_WINDOW_MS) return true;
    this.acceptedAt.delete(key);
    this.acceptedAt.set(key, now);
    for (const [oldest, at] of this.acceptedAt) {
      if (now - at < SEARCH_DEDUP_WINDOW_MS && this.acceptedAt.size <= LIMITS.recentSearchRequests) break;
      this.acceptedAt.delete(oldest);
    }
    return false;
  }
}

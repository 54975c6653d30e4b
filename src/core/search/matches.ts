// Validates the search results of other nodes, and indexes the resulting matches so that downloads can find providers.
//
// A result has a chunk map, which lists what the provider has by one-based numbers. The map of a file of up to 2 MiB
// lists chunks. A larger file is called a tree, and its map lists 2 MiB parts, so that the result stays small.

import { CHUNK_BYTES, MAX_METAFILE_CHUNKS } from '../hashing/blocks.js';
import { HASH_BYTES, toHex } from '../hashing/hash.js';
import type { Match } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import type { SearchResult } from '../protocol/packet.js';
import { utf8Length } from '../protocol/utf8.js';

/** A match in the units of its chunk map. For a tree, `chunks` and `chunkCount` refer to parts. */
export interface StoredMatch extends Match {
  /** Number of chunks in a tree, or undefined for a smaller file. */
  readonly treeChunkCount?: number;
}

/** Converts a result from a provider to a match, or returns undefined if the result is invalid. */
export function readMatch(result: SearchResult, node: string): Match | undefined {
  const { fileName, metafileHash, chunkMap, chunkCount } = result;
  if (metafileHash.length !== HASH_BYTES || chunkMap.length > LIMITS.chunkMapEntries) return undefined;
  if (fileName === '' || utf8Length(fileName) > LIMITS.nameBytes) return undefined;
  if (chunkCount * CHUNK_BYTES > LIMITS.fileBytes) return undefined;
  // The course's reference implementation numbers chunks from 0, so a map that contains 0 is taken as zero-based.
  const offset = chunkMap.includes(0) ? 1 : 0;
  const chunks = [...new Set(chunkMap.map((chunk) => chunk + offset).filter((chunk) => chunk <= chunkCount))];
  if (chunks.length === 0) return undefined;
  return { fileName, metahash: toHex(metafileHash), node, chunks: chunks.sort((a, b) => a - b), chunkCount };
}

/** Like `readMatch`, but for the result for a tree. */
export function readTreeMatch(result: SearchResult, node: string): StoredMatch | undefined {
  const { chunkCount: partCount, treeChunkCount = 0 } = result;
  const maxChunkCount = partCount * MAX_METAFILE_CHUNKS;
  const match = maxChunkCount * CHUNK_BYTES > LIMITS.fileBytes ? undefined : readMatch(result, node);
  if (match === undefined) return undefined;
  // If the number of chunks is absent or contradicts the number of parts, the last part counts as full.
  const isConsistent = Math.ceil(treeChunkCount / MAX_METAFILE_CHUNKS) === partCount;
  return { ...match, treeChunkCount: isConsistent ? treeChunkCount : maxChunkCount };
}

/** Converts a match for clients, which count in chunks, by replacing each part of a tree with its chunks. */
export function inChunks({ treeChunkCount, ...match }: StoredMatch): Match {
  if (treeChunkCount === undefined) return match;
  const chunks: number[] = [];
  for (const part of match.chunks) {
    const last = Math.min(part * MAX_METAFILE_CHUNKS, treeChunkCount);
    for (let chunk = (part - 1) * MAX_METAFILE_CHUNKS + 1; chunk <= last; chunk++) chunks.push(chunk);
  }
  return { ...match, chunks, chunkCount: treeChunkCount };
}

/** Memory use of a match without its chunk map, measured in chunk map entries. */
const MATCH_WEIGHT = 64;

/** Estimates the memory use of a match as a number of chunk map entries. */
export function weightOf({ chunks }: Match): number {
  return chunks.length + MATCH_WEIGHT;
}

/**
 * Stores the newest match for each file and node across all searches, so that downloads can find sources. The least
 * recently updated file is evicted first.
 */
export class MatchIndex {
  /** The matches by metahash and then by provider. */
  private readonly files = new Map<string, Map<string, Match>>();
  private weight = 0;

  /** Returns the newest match from each node that has the file. `metahash` must be 64 lowercase hex digits. */
  providers(metahash: string): readonly Match[] {
    return [...(this.files.get(metahash)?.values() ?? [])];
  }

  put(match: Match): void {
    const providers = this.files.get(match.metahash) ?? new Map<string, Match>();
    const replaced = providers.get(match.node);
    this.weight += weightOf(match) - (replaced === undefined ? 0 : weightOf(replaced));
    // Deleting the key first moves the file to the end of the map, so that it is evicted last.
    this.files.delete(match.metahash);
    this.files.set(match.metahash, providers.set(match.node, match));
    while (this.weight > LIMITS.searchResultChunks) this.evictOldest();
  }

  private evictOldest(): void {
    const [metahash, providers] = this.files.entries().next().value as [string, Map<string, Match>];
    this.files.delete(metahash);
    for (const match of providers.values()) this.weight -= weightOf(match);
  }
}

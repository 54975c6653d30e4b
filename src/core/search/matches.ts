import { CHUNK_BYTES, MAX_METAFILE_CHUNKS } from '../hashing/blocks.js';
import { HASH_BYTES, toHex } from '../hashing/hash.js';
import type { Match } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import type { SearchResult } from '../protocol/packet.js';
import { utf8Length } from '../protocol/utf8.js';

/**
 * Converts a search result to a match, or returns undefined if the result is invalid. A chunk map that contains 0 is
 * treated as zero-based, which is the convention of reference nodes.
 *
 * @param unitChunks Number of chunks that one entry of the chunk map stands for.
 */
export function readMatch(result: SearchResult, node: string, unitChunks: number): StoredMatch | undefined {
  const { fileName, metafileHash, chunkMap, chunkCount, treeChunkCount = 0 } = result;
  if (metafileHash.length !== HASH_BYTES || chunkMap.length > LIMITS.chunkMapEntries) return undefined;
  if (fileName === '' || utf8Length(fileName) > LIMITS.nameBytes) return undefined;
  if (chunkCount * unitChunks * CHUNK_BYTES > LIMITS.fileBytes) return undefined;
  const offset = chunkMap.includes(0) ? 1 : 0;
  const chunks = [...new Set(chunkMap.map((chunk) => chunk + offset).filter((chunk) => chunk <= chunkCount))];
  if (chunks.length === 0) return undefined;
  const match = { fileName, metahash: toHex(metafileHash), node, chunks: chunks.sort((a, b) => a - b), chunkCount };
  if (unitChunks === 1) return match;
  // Without a valid number of chunks, the last part counts as full.
  const isValid = Math.ceil(treeChunkCount / unitChunks) === chunkCount;
  return { ...match, treeChunkCount: isValid ? treeChunkCount : chunkCount * unitChunks };
}

/** A match in the units of its chunk map, which are 2 MiB parts if `treeChunkCount` is set. */
export interface StoredMatch extends Match {
  /** Number of chunks in a file that is larger than 2 MiB. */
  readonly treeChunkCount?: number;
}

/** Converts a match for clients, which count in chunks. */
export function inChunks({ treeChunkCount, ...match }: StoredMatch): Match {
  if (treeChunkCount === undefined) return match;
  const chunks: number[] = [];
  for (const part of match.chunks) {
    const last = Math.min(part * MAX_METAFILE_CHUNKS, treeChunkCount);
    for (let chunk = (part - 1) * MAX_METAFILE_CHUNKS + 1; chunk <= last; chunk++) chunks.push(chunk);
  }
  return { ...match, chunks, chunkCount: treeChunkCount };
}

/** Estimates the memory use of a match as a number of chunk map entries, including a fixed overhead. */
export function weightOf({ chunks }: Match): number {
  return chunks.length + MATCH_WEIGHT;
}

const MATCH_WEIGHT = 64;

/**
 * Stores the newest match for each file and node across all searches, so that downloads can find sources. The least
 * recently updated file is evicted first.
 */
export class MatchIndex {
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

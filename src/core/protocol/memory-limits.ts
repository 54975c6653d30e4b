import { LIMITS } from './limits.js';

/** The bounds of what a node keeps of rumors. They are lower where there is little memory. */
export type MemoryLimits = Readonly<Record<'logEntries' | 'logBytes' | 'bufferedRumorBytes' | 'origins', number>>;

const FULL: MemoryLimits = LIMITS;

/**
 * `memory`: bytes that the node may take; undefined where it need not care. The log may take a quarter of them, the origins an eighth: the rest
 * is for the datagrams in work, for the API's callers and for the program itself.
 */
export function memoryLimits(memory: number | undefined): MemoryLimits {
  if (memory === undefined) return FULL;
  return {
    logEntries: Math.min(FULL.logEntries, Math.ceil(memory / 8 / ENTRY_BYTES)),
    logBytes: Math.min(FULL.logBytes, memory / 8),
    bufferedRumorBytes: Math.min(FULL.bufferedRumorBytes, memory / 32),
    origins: Math.min(FULL.origins, Math.ceil(memory / 8 / ORIGIN_BYTES)),
  };
}

/** Of an entry of the log beside its text, with the rumor that it is of. */
const ENTRY_BYTES = 256;

/** Of an origin with a long name and a signed rumor without a text, its places in vector, trees and chains included. */
const ORIGIN_BYTES = 1_600;

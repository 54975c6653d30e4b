import { LIMITS } from './limits.js';
import type { Settings } from './settings.js';

/** The limits on stored rumors and origins that scale with the available memory. */
export type MemoryLimits = Readonly<Record<'logEntries' | 'logBytes' | 'bufferedRumorBytes' | 'origins', number>>;

const DEFAULT_LIMITS: MemoryLimits = LIMITS;

/**
 * Returns the limits for a node with the given amount of memory. The log may use a quarter of the memory, and the
 * origins an eighth. The rest is left for buffered rumors, datagrams in transit, API calls and the program itself.
 *
 * @param memory - Memory available to the node, in bytes. If undefined, the values of `LIMITS` apply unchanged.
 * @param settings - The node's settings, which can lower the limits of the log further.
 */
export function memoryLimits(
  memory = Number.POSITIVE_INFINITY,
  { maxLogEntries = LIMITS.logEntries, maxLogBytes = LIMITS.logBytes }: Partial<Settings> = {},
): MemoryLimits {
  if (memory === Number.POSITIVE_INFINITY && maxLogEntries === LIMITS.logEntries && maxLogBytes === LIMITS.logBytes)
    return DEFAULT_LIMITS;
  return {
    logEntries: Math.min(maxLogEntries, Math.ceil(memory / 8 / ENTRY_BYTES)),
    logBytes: Math.min(maxLogBytes, memory / 8),
    bufferedRumorBytes: Math.min(DEFAULT_LIMITS.bufferedRumorBytes, memory / 32),
    origins: Math.min(DEFAULT_LIMITS.origins, Math.ceil(memory / 8 / ORIGIN_BYTES)),
  };
}

/** Approximate memory use of a log entry and its rumor, excluding the payload, in bytes. */
const ENTRY_BYTES = 256;

/**
 * Approximate memory use of an origin, in bytes. The estimate includes a long name, a route rumor with its
 * original encoding, and the origin's state for the version vector and the broadcast tree.
 */
const ORIGIN_BYTES = 1_600;

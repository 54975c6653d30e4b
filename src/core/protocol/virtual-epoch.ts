// The timestamps of emulated networks, and how clients distinguish them from real timestamps.

/**
 * Start time of every emulated network (2000-01-01), in Unix milliseconds. A fixed epoch makes timestamps reproducible.
 */
export const VIRTUAL_EPOCH_MS = 946_684_800_000;
/** Timestamps before this Unix time (2015-01-01), in milliseconds, are assumed to be virtual. */
const VIRTUAL_TIME_END_MS = 1_420_070_400_000;

/** Converts a virtual Unix timestamp to network time, both in milliseconds. Returns undefined for a real timestamp. */
export function toNetworkTime(unixMs: number): number | undefined {
  return unixMs < VIRTUAL_TIME_END_MS ? unixMs - VIRTUAL_EPOCH_MS : undefined;
}

// Distinguishes the timestamps of emulated networks from real timestamps, so that clients can show network time.

import { VIRTUAL_EPOCH_MS } from '../core/protocol/virtual-epoch.js';

/** Timestamps before this Unix time (2015-01-01), in milliseconds, are assumed to be virtual. */
const VIRTUAL_TIME_END_MS = 1_420_070_400_000;

/** Converts a virtual Unix timestamp to network time, both in milliseconds. Returns undefined for a real timestamp. */
export function toNetworkTime(unixMs: number): number | undefined {
  return unixMs < VIRTUAL_TIME_END_MS ? unixMs - VIRTUAL_EPOCH_MS : undefined;
}

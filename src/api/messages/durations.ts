import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';

/** 1,000 years. Whoever asks for more means for ever, and no moment in the answers can be after the year 9999. */
const MOST_MS = 31_557_600_000_000;

/** Milliseconds: of a network's time, which may be more than a timer of this machine can wait. Throws INVALID_REQUEST where it is negative or no Duration. */
export function toMilliseconds(duration: Duration, field: string): number {
  const { seconds, nanos } = duration;
  if (seconds < 0n || nanos < 0 || nanos > 999_999_999) {
    throw invalidRequest(`${field} must not be negative, and its nanos field must be between 0 and 999,999,999`);
  }
  return Math.min(MOST_MS, fromDuration(duration));
}

import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';

/** Upper limit for durations: 1,000 years. The limit keeps timestamps within the protobuf range (year 9999). */
const MAX_DURATION_MS = 31_557_600_000_000;

/**
 * Converts a protobuf Duration to milliseconds. The result can exceed the maximum delay of a Node.js timer, because
 * durations may refer to virtual time. Throws INVALID_REQUEST if the duration is negative or malformed.
 */
export function toMilliseconds(duration: Duration, field: string): number {
  const { seconds, nanos } = duration;
  if (seconds < 0n || nanos < 0 || nanos > 999_999_999) {
    throw invalidRequest(`${field} must not be negative, and its nanos field must be between 0 and 999,999,999`);
  }
  return Math.min(MAX_DURATION_MS, fromDuration(duration));
}

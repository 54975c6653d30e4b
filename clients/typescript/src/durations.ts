// Converts between milliseconds and the protobuf types Duration and Timestamp. The server and the web UI use this
// module too. Keep it free of run-time imports so that it adds nothing else to their bundles.
import type { Duration } from '../../../src/gen/google/protobuf/duration.js';
import type { Timestamp } from '../../../src/gen/google/protobuf/timestamp.js';

/** Longest duration that protobuf allows: 10,000 years. */
const MAX_DURATION_MS = 315_576_000_000_000;

/** Converts milliseconds to a Duration, rounded to nanoseconds. Values above 10,000 years are clamped. */
export function toDuration(ms: number): Duration {
  const clamped = Math.min(ms, MAX_DURATION_MS);
  const seconds = Math.floor(clamped / 1_000);
  const nanos = Math.round((clamped - seconds * 1_000) * 1e6);
  return nanos < 1e9 ? { seconds: BigInt(seconds), nanos } : { seconds: BigInt(seconds + 1), nanos: 0 };
}

/** Converts a Duration to milliseconds. An unset Duration is 0. */
export function fromDuration(duration: Duration | undefined): number {
  return duration === undefined ? 0 : Number(duration.seconds) * 1_000 + duration.nanos / 1e6;
}

/** Converts milliseconds since the Unix epoch to a Timestamp. */
export const toTimestamp: (ms: number) => Timestamp = toDuration;

/** Converts a Timestamp to milliseconds since the Unix epoch. An unset Timestamp is 0. */
export const fromTimestamp: (time: Timestamp | undefined) => number = fromDuration;

// Tracks the age of each segment's last entry, which the age limit of retention applies to.
//
// A timestamp alone does not give the age. If the wall clock is set forward by a month, every message looks a month
// old, and retention would delete the log. A running node therefore measures ages with the monotonic clock. That clock
// does not survive a restart, so the wall clock must still measure the time for which the node was down.
//
// For that, the log stores a correction for each segment whose timestamp disagrees with the current wall clock. Suppose
// that an entry has the timestamp 12:00, and that the clock is then set forward by an hour. The node stores the
// correction "+1 hour". If it restarts at 13:10, the entry is 10 minutes old instead of 70.
//
// `encodeCorrections` computes the corrections, and `correctTimestamp` applies them at the next start. The clock may
// have been wrong when a correction was stored, so doubtful cases keep messages longer. The remaining errors are:
//
// - The time for which the machine sleeps may not count.
// - A step forward during the downtime counts as downtime, so messages expire early.
// - If the clock is behind at the start, that part of the downtime does not count, even after the clock is set.
// - After a restart, a message whose timestamp is in the past never counts as older than that timestamp. An unset clock
//   therefore does not expire earlier messages, and a clock that was ahead can delay a deletion by its error.
// - An unset clock can still expire messages whose timestamps are wrong by decades, for example because they were also
//   written before the clock was set. If the node stops before the clock is set, its next start can count the step as
//   downtime.

import type { StoredSegment } from './index-file.js';

/** Metadata key of the corrections, as JSON. Absent if all timestamps agree with the wall clock. */
export const CORRECTIONS_KEY = 'log/time-corrections';

/**
 * Smallest difference that is worth a correction. It exceeds the interval between two calls to `update`, by which the
 * monotonic time of an entry can be late.
 */
const MIN_CORRECTION_MS = 2_000;
/** Maximum number of corrections. They are metadata, which every segment repeats in its snapshot. */
const MAX_CORRECTIONS = 256;

/**
 * The time to add to the timestamps of consecutive segments. It covers the segments that end at or before the log
 * position `end`, and that no earlier correction covers.
 */
type Correction = [end: number, ms: number];

/** One moment on both clocks, in milliseconds. */
export interface Instant {
  readonly wall: number;
  readonly monotonic: number;
}

export class SegmentAges {
  /**
   * Monotonic time of each segment's last entry. A segment without entries has a time between those of its neighbors.
   */
  private readonly appendedAt = new WeakMap<StoredSegment, number>();
  /** The end of the log at the last call to `update`. */
  private end: number;

  /**
   * @param segments The catalog's list, which changes as the log grows.
   * @param stored The last result of `encodeCorrections` before the restart.
   */
  constructor(
    private readonly segments: readonly StoredSegment[],
    stored: string | undefined,
    { wall, monotonic }: Instant,
  ) {
    const corrections = JSON.parse(stored ?? '[]') as Correction[];
    const timeOf = (segment: StoredSegment): number => correctTimestamp(segment, corrections, wall);
    const nonEmpty = segments.filter(({ count }) => count > 0);
    const latest = nonEmpty.reduce((max, segment) => Math.max(max, timeOf(segment)), wall);
    // An empty segment has no timestamp, and takes the age of the previous segment.
    let age = Number.POSITIVE_INFINITY;
    for (const segment of segments) {
      const time = timeOf(segment);
      // A time in the future means that the clock was set back during the downtime. With negative ages, such segments
      // would stay until the clock has caught up. Instead, the latest one gets the age 0, and the others keep their
      // distance.
      if (segment.count > 0) age = (time > wall ? latest : wall) - time;
      this.appendedAt.set(segment, monotonic - age);
    }
    this.end = segments.at(-1)?.end ?? 0;
  }

  /** Dates the entries that were appended since the last call. This saves reading the clock for each entry. */
  update(monotonic: number): void {
    const { segments } = this;
    const lastUnchanged = segments.findLastIndex((segment) => segment.end <= this.end && this.appendedAt.has(segment));
    for (const segment of segments.slice(lastUnchanged + 1)) this.appendedAt.set(segment, monotonic);
    this.end = segments.at(-1)?.end ?? 0;
  }

  /** Returns the age of a segment in milliseconds. */
  ageOf(segment: StoredSegment, monotonic: number): number {
    return monotonic - (this.appendedAt.get(segment) ?? monotonic);
  }

  /** Returns the value to store under `CORRECTIONS_KEY`. */
  encodeCorrections({ wall, monotonic }: Instant): string | undefined {
    this.update(monotonic);
    const corrections: Correction[] = [];
    for (const segment of this.segments) {
      if (segment.count === 0) continue;
      const errorMs = wall - this.ageOf(segment, monotonic) - segment.lastAt;
      // Rounding keeps the value stable. Each change would write a metadata record.
      const ms = Math.abs(errorMs) < MIN_CORRECTION_MS ? 0 : Math.round(errorMs / 1_000) * 1_000;
      const last = corrections.at(-1);
      // Consecutive segments with about the same error share one correction.
      if (last !== undefined && Math.abs(ms - last[1]) < MIN_CORRECTION_MS) last[0] = segment.end;
      else corrections.push([segment.end, ms]);
    }
    // Segments without a correction count as correct. A final correction of 0 would be rewritten whenever the log
    // grows.
    if (corrections.at(-1)?.[1] === 0) corrections.pop();
    // Beyond the limit, the newest segments go without a correction. Even if they then look too old, retention deletes
    // them only after the older segments.
    return corrections.length === 0 ? undefined : JSON.stringify(corrections.slice(0, MAX_CORRECTIONS));
  }
}

/** Returns the time of a segment's last entry on the current wall clock, whose time is `wall`. */
function correctTimestamp(segment: StoredSegment, corrections: readonly Correction[], wall: number): number {
  const { lastAt, position, end } = segment;
  const ms = corrections.find(([correctionEnd]) => end <= correctionEnd)?.[1] ?? 0;
  // A timestamp in the past is plausible, and is never moved back. If a node starts once with a clock that shows 1970,
  // it stores a correction of minus several decades. With the right time at the next start, that would expire the whole
  // log.
  if (lastAt <= wall) return lastAt + Math.max(0, ms);
  // Suppose that segments 1 and 2 have the timestamp 12:00, and get the correction "-1 hour" after a restart at 11:00.
  // Segment 2 then grows beyond the end of that correction, but `lastAt` never decreases. The node crashes before it
  // stores new corrections. After a restart at 10:00, the segments would have the times 11:00 and 12:00. The latest
  // time gets the age 0, so segment 1 would count as an hour old.
  const hasOutgrownCorrection = corrections.some(([correctionEnd]) => position < correctionEnd && correctionEnd < end);
  if (hasOutgrownCorrection && ms === 0) return wall;
  // A timestamp that is an hour ahead can also have a correction from a start in 1970. If the corrected time is further
  // in the past than the timestamp is in the future, the correction is the less plausible of the two.
  const corrected = lastAt + ms;
  return wall - corrected > lastAt - wall ? wall : corrected;
}

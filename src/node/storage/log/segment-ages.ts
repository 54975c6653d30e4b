// The age of each segment's newest entry, which the age limit applies to.
//
// Ages advance with the monotonic clock, so a step of the wall clock changes none of them. The wall clock only measures
// the time for which the node was down. For that, the log stores by how much the timestamps of its segments differ from
// the current wall clock.

import type { StoredSegment } from './index-file.js';

/** Metadata key of the corrections, as JSON. Absent if all timestamps agree with the wall clock. */
export const CORRECTIONS_KEY = 'log/time-corrections';

/** Smallest difference that is worth a correction. It exceeds the interval between two calls to `update`. */
const MIN_CORRECTION_MS = 2_000;
/** Maximum number of corrections, which every segment repeats in its snapshot. */
const MAX_CORRECTIONS = 256;

/** The time to add to the timestamps of the segments that end at or before a position and after the previous one. */
type Correction = [end: number, ms: number];

/** One moment on both clocks, in milliseconds. */
export interface Instant {
  readonly wall: number;
  readonly monotonic: number;
}

export class SegmentAges {
  /** Monotonic time of each segment's last entry. A segment without entries has a time between those of its neighbors. */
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
    const timeOf = ({ lastAt, end, count }: StoredSegment): number => {
      const ms = corrections.find(([position]) => end <= position)?.[1] ?? 0;
      // The clock may have been behind before the restart, so a plausible timestamp is never moved back.
      if (lastAt <= wall) return lastAt + Math.max(0, ms);
      // A segment that has grown since its correction can still have the timestamp from before the clock was set back.
      // Compared with that timestamp, the corrected segments would look older by the size of the step.
      if (corrections.some(([position]) => end - count < position && position < end) && ms === 0) return wall;
      // Because the clock may have been behind, a future timestamp counts as the present if its correction is
      // further from the wall clock.
      return wall - (lastAt + ms) > lastAt - wall ? wall : lastAt + ms;
    };
    const used = segments.filter(({ count }) => count > 0);
    const latest = used.reduce((max, segment) => Math.max(max, timeOf(segment)), wall);
    let age = Number.POSITIVE_INFINITY;
    for (const segment of segments) {
      const time = timeOf(segment);
      // The clock has gone back if a time is in the future. Such segments keep their ages relative to the latest one.
      if (segment.count > 0) age = (time > wall ? latest : wall) - time;
      this.appendedAt.set(segment, monotonic - age);
    }
    this.end = segments.at(-1)?.end ?? 0;
  }

  /** Dates the entries that were appended since the last call. This saves reading the clock for each entry. */
  update(monotonic: number): void {
    const { segments } = this;
    const first = segments.findLastIndex((segment) => segment.end <= this.end && this.appendedAt.has(segment)) + 1;
    for (const segment of segments.slice(first)) this.appendedAt.set(segment, monotonic);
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
      const error = wall - this.ageOf(segment, monotonic) - segment.lastAt;
      const ms = Math.abs(error) < MIN_CORRECTION_MS ? 0 : Math.round(error / 1_000) * 1_000;
      const last = corrections.at(-1);
      if (last !== undefined && Math.abs(ms - last[1]) < MIN_CORRECTION_MS) last[0] = segment.end;
      else corrections.push([segment.end, ms]);
    }
    if (corrections.at(-1)?.[1] === 0) corrections.pop();
    // Segments are deleted in order, so the corrections of the oldest segments also protect the others.
    return corrections.length === 0 ? undefined : JSON.stringify(corrections.slice(0, MAX_CORRECTIONS));
  }
}

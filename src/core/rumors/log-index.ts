// An index of the message log, with which a reader finds private messages or the messages of one topic without scanning
// the other entries.
//
// Remote nodes choose the topics, so topics are hashed into a fixed number of buckets. The index then needs one number
// per entry, however many topics there are. A reader must check the topic of each entry that the index returns.

import { lowerBound } from '../collections.js';
import { fingerprint } from '../hashing/fingerprint.js';
import type { EntrySummary } from './log-entry.js';

/** Number of buckets for topics. With 100 busy topics, about 2% of the other topics share a bucket with one of them. */
const TOPIC_BUCKETS = 4_096;
const PRIVATE_KEY = -1;
const GAP_KEY = -2;

/** Returns the key under which a log entry is indexed, or undefined if the entry is not indexed. */
export function indexKey({ kind, topic }: EntrySummary): number | undefined {
  if (topic !== '') return bucketOf(topic);
  return kind === 'private' ? PRIVATE_KEY : kind === 'gap' ? GAP_KEY : undefined;
}

function bucketOf(topic: string): number {
  return fingerprint(topic) % TOPIC_BUCKETS;
}

/** The positions of the indexed entries. A query finds a topic and all gaps or, without a topic, private messages. */
export class LogIndex {
  private readonly lists = new Map<number, PositionList>();

  /** Adds a position, which must be greater than all previously added positions. */
  add(key: number, position: number): void {
    let list = this.lists.get(key);
    if (list === undefined) this.lists.set(key, (list = new PositionList()));
    list.add(position);
  }

  /** Records that the oldest entry with this key has been evicted. */
  evict(key: number, position: number): void {
    this.lists.get(key)?.evict(position);
  }

  /**
   * Returns the first position at or after `position`, or Infinity if there is none. Returns `position` itself if such
   * a position has been evicted.
   */
  from(position: number, topic: string | undefined): number {
    const find = (key: number): number => this.lists.get(key)?.from(position) ?? Number.POSITIVE_INFINITY;
    return topic === undefined ? find(PRIVATE_KEY) : Math.min(find(bucketOf(topic)), find(GAP_KEY));
  }

  /** Returns the last position at or before `position`, or -1 if there is none. The position may have been evicted. */
  upTo(position: number, topic: string | undefined): number {
    const find = (key: number): number => this.lists.get(key)?.upTo(position) ?? -1;
    return topic === undefined ? find(PRIVATE_KEY) : Math.max(find(bucketOf(topic)), find(GAP_KEY));
  }
}

/** The sorted positions of the entries with one key. */
class PositionList {
  private positions: number[] = [];
  private lastEvicted = -1;

  add(position: number): void {
    this.positions.push(position);
  }

  from(position: number): number {
    if (position <= this.lastEvicted) return position;
    return this.positions[this.indexOf(position)] ?? Number.POSITIVE_INFINITY;
  }

  upTo(position: number): number {
    return this.positions[this.indexOf(position + 1) - 1] ?? -1;
  }

  /** To keep the amortized cost constant, the array is trimmed only when more than half of it is obsolete. */
  evict(position: number): void {
    this.lastEvicted = position;
    const evictedCount = this.indexOf(position + 1);
    if (evictedCount * 2 > this.positions.length) this.positions = this.positions.slice(evictedCount);
  }

  private indexOf(position: number): number {
    return lowerBound(0, this.positions.length, (index) => (this.positions[index] as number) < position);
  }
}

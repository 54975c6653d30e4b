// Finds one origin's messages in a log that has no segments.

import { lowerBound } from '../collections.js';

/** The log positions of one origin's messages, sorted by rumor ID. */
export class MessageIndex {
  /** Pairs of an ID and a position. One array is smaller than two, and a simulation has millions of indexes. */
  private pairs: number[] = [];
  /** Number of evicted pairs at the front of `pairs`. They are removed once they exceed half of the array. */
  private evictedCount = 0;
  /** The highest ID that was ever added, or 0. */
  private lastId = 0;

  /** Adds a message. IDs arrive out of order if a message replaces a route rumor. */
  add(id: number, position: number): void {
    if (this.pairs.length === 0) this.pairs = [id, position];
    else if (id > this.lastId) this.pairs.push(id, position);
    else this.pairs.splice(2 * this.indexFrom(id), 0, id, position);
    this.lastId = Math.max(this.lastId, id);
  }

  /** Returns the position of the message with this ID, or undefined if there is no such message. */
  find(id: number): number | undefined {
    const at = 2 * this.indexFrom(id);
    return this.pairs[at] === id ? this.pairs[at + 1] : undefined;
  }

  /** Returns the position of the first message whose ID is at least `id`, or undefined if there is none. */
  findFrom(id: number): number | undefined {
    return this.pairs[2 * this.indexFrom(id) + 1];
  }

  /** Returns the number of messages whose IDs are at least `id`. */
  countFrom(id: number): number {
    return this.pairs.length / 2 - this.indexFrom(id);
  }

  /** Removes the messages up to and including `id`. */
  evictThrough(id: number): void {
    this.evictedCount = this.indexFrom(id + 1);
    if (4 * this.evictedCount <= this.pairs.length) return;
    this.pairs = this.pairs.slice(2 * this.evictedCount);
    this.evictedCount = 0;
  }

  /** Returns the index of the first pair whose ID is at least `id`. The search is skipped if the IDs are consecutive. */
  private indexFrom(id: number): number {
    const { pairs, evictedCount } = this;
    const count = pairs.length / 2;
    const guess = count - 1 - (this.lastId - id);
    if (guess >= evictedCount && guess < count && pairs[2 * guess] === id) return guess;
    return lowerBound(evictedCount, count, (index) => (pairs[2 * index] as number) < id);
  }
}

import { describe, expect, test } from 'vitest';
import { MIN_WINDOW_BYTES, QueueLimit } from '../../../src/core/peers/queue-limit.js';
import { Random } from '../../../src/core/protocol/random.js';

/** The most that the sender's congestion window would allow. */
const MAX_BYTES = 1_000_000;

/** A sender that always has data, and that takes one sample per round trip. */
class Sender {
  private readonly limit = new QueueLimit();
  private now = 0;
  private bytes = 12_000;

  /** Returns the bytes in flight in each of `rounds` round trips. `delayOf` maps these bytes to a round-trip time. */
  run(rounds: number, delayOf: (bytes: number) => number): number[] {
    return Array.from({ length: rounds }, () => {
      const { bytes, limit } = this;
      const sentAt = ++this.now;
      this.now += delayOf(bytes);
      limit.addSample({ sentAt, dataSentAt: sentAt, bytes, window: bytes }, this.now);
      if (limit.maxBytes < MAX_BYTES) limit.onLimited(this.now);
      this.bytes = Math.min(MAX_BYTES, limit.maxBytes);
      return bytes;
    });
  }
}

describe('QueueLimit', () => {
  test('settles at about 100 ms of queue behind a bottleneck', () => {
    const [bytesPerMs, baseMs] = [100, 200];
    const flights = new Sender().run(200, (bytes) => Math.max(baseMs, bytes / bytesPerMs)).slice(20);
    const queueMs = flights.map((bytes) => bytes / bytesPerMs - baseMs).sort((a, b) => a - b);
    expect(queueMs[flights.length / 2]).toBeCloseTo(100, -1);
    expect(flights.filter((bytes) => bytes === MIN_WINDOW_BYTES).length).toBeLessThan(flights.length / 10);
  });

  test.each([75, 150, 10_000])('opens again after the path has become %i ms longer', (addedMs) => {
    const sender = new Sender();
    sender.run(3, () => 1);
    expect(sender.run(30, () => 1 + addedMs).at(-1)).toBe(MAX_BYTES);
  });

  test('does not take jitter for a queue', () => {
    const random = new Random(1);
    const flights = new Sender().run(200, () => 100 + random.below(250) + random.below(250)).slice(20);
    expect(flights.filter((bytes) => bytes === MAX_BYTES).length).toBeGreaterThan(0.9 * flights.length);
  });

  test('drains the initial window of a slow path instead of taking its delay for the base delay', () => {
    expect(Math.max(...new Sender().run(20, (bytes) => 100 + bytes / 1.2))).toBe(12_000);
  });
});

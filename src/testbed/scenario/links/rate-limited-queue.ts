// Leaky-bucket queues that model link bandwidth and the processing rate of slow nodes.

import { IP_UDP_HEADER_BYTES } from '../../../core/protocol/limits.js';
import { DROP, type LinkRule, roundToMicroseconds } from './link-rule.js';
import { PairTable } from './pair-table.js';

/**
 * A bounded queue that drains at a constant rate (a leaky bucket), with separate state for each ordered pair of nodes.
 * The backlog is stored in thousandths of a unit, so a rate in units per second equals thousandths per millisecond.
 */
export class RateLimitedQueue {
  /** For each pair, the backlog in thousandths of a unit and the time at which the backlog was last updated. */
  private readonly table = new PairTable(2);

  /**
   * @param rate Drain rate, in units per second.
   * @param limit Maximum backlog in units, including the remainder of the item that is being served.
   */
  constructor(
    private readonly rate: number,
    private readonly limit: number,
  ) {}

  /**
   * Adds `units` to the queue of a pair at time `now`. Returns the number of milliseconds until those units have been
   * served, or `DROP` if they do not fit. An empty queue accepts a datagram of any size.
   */
  enqueue(from: number, to: number, units: number, now: number): number {
    const offset = this.table.offsetOf(from, to);
    const { values } = this.table;
    const lastTime = values[offset + 1] as number;
    const time = now > lastTime ? now : lastTime;
    const remaining = (values[offset] as number) - (time - lastTime) * this.rate;
    const waiting = remaining > 0 ? remaining : 0;
    if (waiting > 0 && waiting + 1_000 * units > 1_000 * this.limit) return DROP;
    values[offset] = waiting + 1_000 * units;
    values[offset + 1] = time;
    return roundToMicroseconds(time - now + (waiting + 1_000 * units) / this.rate);
  }
}

/**
 * Returns a rule that limits the bandwidth of each directed link. A datagram first waits for earlier datagrams. Its own
 * transmission time is its size, including the IP and UDP headers, divided by the rate. A datagram that would make the
 * backlog exceed `queueBytes` is dropped (tail drop).
 */
export function bandwidth(bytesPerSecond: number, queueBytes: number): LinkRule {
  const queue = new RateLimitedQueue(bytesPerSecond, queueBytes);
  return (from, to, bytes, now) => queue.enqueue(from, to, bytes + IP_UDP_HEADER_BYTES, now);
}

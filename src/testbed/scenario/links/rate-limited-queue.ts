import { IP_UDP_HEADER_BYTES } from '../../../core/protocol/limits.js';
import { DROP, exactMs, type LinkRule } from './link-rule.js';
import { PairTable } from './pair-table.js';

/**
 * A queue that is served at a constant rate, with a limit for what waits: a leaky bucket for each directed pair
 * of nodes. What waits is counted in thousandths of a unit, so that the rate is units per second and thousandths per ms.
 */
export class RateLimitedQueue {
  /** What waits, in thousandths, and the ms at which that was so. */
  private readonly table = new PairTable(2);

  /** `rate`: units per second. `limit`: units that wait at the most, those not yet served of the one in service included. */
  constructor(
    private readonly rate: number,
    private readonly limit: number,
  ) {}

  /**
   * So many units come for a pair at `now`. Returns the ms until all of them have been served; DROP where they find no room.
   * Into an empty queue a datagram of any size is accepted.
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
    return exactMs(time - now + (waiting + 1_000 * units) / this.rate);
  }
}

/**
 * A limited bandwidth of each directed link with a queue before it: a datagram takes bytes / rate, after those before it. `queueBytes`
 * is what may wait; beyond it the newest is lost (tail drop). The headers of IP and UDP count.
 */
export function bandwidth(bytesPerSecond: number, queueBytes: number): LinkRule {
  const queue = new RateLimitedQueue(bytesPerSecond, queueBytes);
  return (from, to, bytes, now) => queue.enqueue(from, to, bytes + IP_UDP_HEADER_BYTES, now);
}

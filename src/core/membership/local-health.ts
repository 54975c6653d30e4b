// Measures the stalls of this node, after Lifeguard's local health (arXiv:1707.00788).
//
// A timer that fires late shows that the node did not run. A node that stalls is a poor judge of other members: it has
// not yet read the datagrams that arrived meanwhile, and on an overloaded machine its neighbors stall too. The node
// therefore waits longer before it reports a failure. The margin is the longest recent stall, and shrinks over time.

/** Amount by which the margin shrinks in each millisecond that the node runs, in milliseconds. */
const RECOVERY_RATE = 0.1;

/** The recent stalls of one node. */
export class LocalHealth {
  /** Time to add to `failureDelay`, in milliseconds. Zero on a node whose timers are punctual. */
  margin = 0;
  /** The time up to which stalls have been counted, in milliseconds. */
  private measuredAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly maxMargin: number) {}

  /** Records that a timer for `dueAt` has fired. Returns the lost time that no other timer has reported yet. */
  measure(dueAt: number, now: number): number {
    const stalledAt = Math.min(now, Math.max(dueAt, this.measuredAt));
    const remaining = Math.max(0, this.margin - RECOVERY_RATE * (stalledAt - this.measuredAt));
    this.margin = Math.min(this.maxMargin, Math.max(remaining, now - stalledAt));
    this.measuredAt = now;
    return now - stalledAt;
  }
}

// Rate-limits the log entries that remote nodes can cause.

const THROTTLE_INTERVAL_MS = 60_000;

/**
 * Allows one log entry per key per minute. The number of keys is limited too, because a remote node can make up any
 * number of origins and source addresses.
 */
export class LogThrottle {
  /** Time of the last entry for each key, oldest first. */
  private readonly loggedAt = new Map<string, number>();

  /**
   * @param maxKeys Maximum number of log entries per minute.
   * @param now Returns the monotonic time, in milliseconds.
   */
  constructor(
    private readonly maxKeys: number,
    private readonly now: () => number,
  ) {}

  /** Returns whether an entry may be logged now, and counts the entry if so. */
  allows(key: string): boolean {
    const now = this.now();
    for (const [oldest, at] of this.loggedAt) {
      if (now - at < THROTTLE_INTERVAL_MS) break;
      this.loggedAt.delete(oldest);
    }
    if (this.loggedAt.size >= this.maxKeys || this.loggedAt.has(key)) return false;
    this.loggedAt.set(key, now);
    return true;
  }
}

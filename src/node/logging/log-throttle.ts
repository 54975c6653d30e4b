// Rate-limits log entries that can recur without bound, such as the entries that remote nodes can cause.

const DEFAULT_INTERVAL_MS = 60_000;

/**
 * Allows one log entry per key per interval. The number of keys is limited too, because a remote node can make up any
 * number of origins and source addresses.
 */
export class LogThrottle {
  /** Time of the last entry for each key, oldest first. */
  private readonly loggedAt = new Map<string, number>();
  /** The latest entry that `logOrDefer` has deferred for each key. */
  private readonly deferred = new Map<string, () => void>();

  /**
   * @param maxKeys Maximum number of log entries per interval.
   * @param now Returns the monotonic time, in milliseconds.
   * @param intervalMs Length of the interval. Defaults to one minute.
   */
  constructor(
    private readonly maxKeys: number,
    private readonly now: () => number,
    private readonly intervalMs = DEFAULT_INTERVAL_MS,
  ) {}

  /** Returns whether an entry may be logged now, and counts the entry if so. */
  allows(key: string): boolean {
    const now = this.now();
    for (const [oldest, at] of this.loggedAt) {
      if (now - at < this.intervalMs) break;
      this.loggedAt.delete(oldest);
    }
    if (this.loggedAt.size >= this.maxKeys || this.loggedAt.has(key)) return false;
    this.loggedAt.set(key, now);
    return true;
  }

  /**
   * Calls `log` now if the key is allowed, and otherwise when its interval ends. Only the latest deferred entry of each
   * key is kept. Use this method only with a fixed set of keys, because `maxKeys` does not limit the deferred entries.
   */
  logOrDefer(key: string, log: () => void): void {
    if (this.deferred.has(key)) return void this.deferred.set(key, log);
    if (this.allows(key)) return log();
    this.deferred.set(key, log);
    const elapsedMs = this.now() - (this.loggedAt.get(key) ?? this.now());
    setTimeout(() => {
      const latest = this.deferred.get(key) as () => void;
      this.deferred.delete(key);
      this.logOrDefer(key, latest);
    }, this.intervalMs - elapsedMs).unref();
  }
}

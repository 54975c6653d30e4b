// Limits on what remote input can make the reference node store, send or compute. The embedded core enforces its own
// limits on rumors, origins and peers. docs/guides/epfl-course-2021.md lists what the limits do not cover.

import { LIMITS } from '../../core/protocol/limits.js';
import { LogThrottle } from '../../node/logging/log-throttle.js';
import type { DiagnosticReporter } from '../../node/logging/logger.js';

export const COURSE_LIMITS = {
  /**
   * Maximum nesting depth of a JSON value. A private message inside a rumor has a depth of 9. A deeper packet is
   * dropped as `malformed`.
   */
  jsonDepth: 64,
  /**
   * Maximum length of an ID, an address, a key or a file name from another node, in UTF-16 code units. The packet or
   * search result is dropped otherwise.
   */
  fieldLength: 255,
  /**
   * Maximum memory use of each list of packets or messages, in bytes. Small heaps have a lower limit. The lists are
   * /socket/ins, /socket/outs and /registry/messages, and each gets at most 1/16 of the heap. A full list discards its
   * older half.
   */
  historyBytes: 268_435_456,
  /**
   * Maximum number of received rumor packets that await the Status with which the node acknowledges them. Beyond it,
   * the oldest packets are not acknowledged.
   */
  pendingAcks: 4_096,
  /**
   * Maximum total size of the version vectors that the node sends per second, in bytes of the core's encoding. Further
   * Statuses and acknowledgments are dropped.
   */
  statusBytesPerSecond: 1_048_576,
  /** Maximum number of bytes sent to an unvalidated address per byte received in its name (RFC 9000, section 8). */
  amplification: 3,
  /**
   * Maximum memory use of the packets that wait for an address to be validated, in bytes. A packet waits for up to 2
   * seconds, and is then dropped.
   */
  heldBytes: 1_048_576,
  /**
   * Maximum number of addresses that are tracked for validation, not counting configured addresses. Beyond it, an idle
   * address loses its budget.
   */
  trackedAddresses: LIMITS.discoveredPeers,
  /**
   * Maximum size of the file-sharing replies per second that exceed `amplification`, in bytes, for all addresses. Only
   * addresses from which a datagram has arrived share this budget.
   */
  unvalidatedReplyBytesPerSecond: 524_288,
  /**
   * Maximum number of IDs in each table of recently relayed packets or recently received requests. The tables cover 5
   * seconds and 500 ms. If a table is full, the packet is not relayed or the request counts as a duplicate.
   */
  recentIds: 32_768,
  /**
   * Maximum number of times that the node relays the same packet. More than one allows for duplicated datagrams.
   * Further copies within 5 seconds are dropped, which ends a routing loop.
   */
  relaysPerPacket: 8,
  /**
   * Maximum number of file-sharing requests per second that arrive inside rumors. One datagram can hold hundreds.
   * Further requests are ignored, but their rumors still spread.
   */
  rumorRequestsPerSecond: 16,
  /** Maximum length of a search pattern, in UTF-16 code units. A request with a longer pattern is dropped. */
  patternLength: 256,
  /**
   * Maximum estimated size of a search pattern after its counted repetitions are expanded. A larger pattern matches no
   * files.
   */
  patternSize: 4_096,
  /**
   * Maximum CPU time spent on the search requests of other nodes, in milliseconds per second. Beyond it, the reply is
   * partial or the request is dropped.
   */
  searchMsPerSecond: 250,
  /** Maximum budget with which the node forwards a search request. */
  searchBudget: LIMITS.searchBudget,
  /**
   * Maximum total size of the files listed in response to one search request, in characters of JSON. Beyond it, the
   * reply is partial.
   */
  searchResponseChars: 1_048_576,
  /** Number of the node's latest searches that accept replies. Replies to other request IDs are dropped. */
  searches: 1_024,
  /** Maximum number of files that the node accepts from the replies to one search. */
  searchMatches: LIMITS.searchMatches,
  /** Number of stored file names at which the node stops learning names from search replies. */
  names: 16_384,
  /** Maximum number of pairs of a key and a node in the catalog. The oldest key is evicted first. */
  catalogEntries: 65_536,
  /**
   * Maximum size of an upload over HTTP, in bytes. The largest file at the largest chunk size fits. A larger upload
   * fails with status 400.
   */
  uploadBytes: 33_554_432,
  /** Maximum size of any other HTTP request body, in bytes. A larger request fails with status 400. */
  requestBytes: 1_048_576,
  /** Maximum number of open HTTP connections. Further connections are closed. */
  httpConnections: 256,
  /**
   * Maximum size of the packets that are queued for a slow client of /registry/pktnotify, in bytes. Beyond it, the
   * client is disconnected.
   */
  queuedNotificationBytes: 4_194_304,
} as const;

/** The name of a limit, or the reason for which the core dropped a packet. */
type LimitName = keyof typeof COURSE_LIMITS | 'malformed' | 'origins-full' | 'out-of-window';

/** Counts how often each limit is reached, and logs a rate-limited warning for each limit. */
export class LimitReporter {
  private readonly counts = new Map<LimitName, number>();
  private readonly throttle = new LogThrottle(Number.POSITIVE_INFINITY, () => performance.now());

  constructor(private readonly report: DiagnosticReporter) {}

  /** Records that a limit was reached. `effect` describes what the node did and must not quote unchecked input. */
  reached(name: LimitName, effect: string): void {
    const count = (this.counts.get(name) ?? 0) + 1;
    this.counts.set(name, count);
    if (this.throttle.allows(name)) this.report('warn', `${effect} (${name}, ${count} so far)`);
  }
}

/** Returns whether a value from another node is a string that is short enough to store. */
export function isShortString(value: unknown): value is string {
  return typeof value === 'string' && value.length <= COURSE_LIMITS.fieldLength;
}

/**
 * A token bucket for work whose cost varies or is known only afterward. The balance may become negative, in which case
 * further work is refused until the debt is repaid.
 */
export class WorkBudget {
  private balance: number;
  private updatedAt = performance.now();

  constructor(
    private readonly perSecond: number,
    private readonly burst = perSecond,
  ) {
    this.balance = burst;
  }

  get available(): number {
    const now = performance.now();
    this.balance = Math.min(this.burst, this.balance + ((now - this.updatedAt) * this.perSecond) / 1_000);
    this.updatedAt = now;
    return this.balance;
  }

  spend(cost: number): void {
    this.balance = this.available - cost;
  }

  /** Spends `cost` and returns true if the balance covers the cost. */
  trySpend(cost: number): boolean {
    if (this.available < cost) return false;
    this.balance -= cost;
    return true;
  }
}

/** Counts the occurrences of each ID during the `windowMs` milliseconds after its first occurrence. */
export class RecentIds {
  private readonly counts = new Map<string, number>();

  constructor(private readonly windowMs: number) {}

  /**
   * Records an occurrence and returns the number of occurrences so far, or undefined if the table is full. IDs are
   * never evicted early, because enough looping packets would then evict each other and circulate forever.
   */
  add(id: string): number | undefined {
    const count = (this.counts.get(id) ?? 0) + 1;
    if (count === 1 && this.counts.size >= COURSE_LIMITS.recentIds) return undefined;
    if (count === 1) setTimeout(() => this.counts.delete(id), this.windowMs).unref();
    this.counts.set(id, count);
    return count;
  }
}

// Keeps a sender from filling a deep queue, in which keepalives and new messages would wait for seconds.
//
// The limit follows the path model of BBR (Cardwell et al. 2016, "BBR: Congestion-based congestion control"). The bytes
// in flight may not exceed the bottleneck rate times the base delay, plus a short queue. BBR's filters and
// states keep other delay from counting as this sender's queue:
//
// - The rate is the maximum of the recent samples, so one quick report outweighs several slow reports.
// - While there is no queue, the window may double in each round trip (Startup).
// - If the limit holds the sender back, the sender drains its queue and measures the base delay again (ProbeRTT). The
//   delay that remains belongs to the path.
//
// Unlike in BBR, only the average of the recent samples lowers the base delay between two ProbeRTT phases, and a single
// sample does not. On a path with jitter, the lowest sample is far below the time for which data usually stays in
// flight.
//
// Times are monotonic milliseconds, and sizes are bytes.

/** Number of bytes that may always be in flight: four datagrams. */
export const MIN_WINDOW_BYTES = 4_800;
/** Queuing delay that a sender may cause, unless its path is very long. */
const MIN_TARGET_DELAY_MS = 100;
/** Number of samples in the filters. There are about four per round trip. */
const FILTER_SAMPLES = 8;
/** Number of round trips between two measurements of the base delay, each of which leaves the path idle for one. */
const PROBE_RTT_INTERVAL_ROUND_TRIPS = 16;
/** Upper bound of an unknown base delay. A longer first sample may be the initial window on a slow path. */
const MAX_INITIAL_BASE_MS = 1_000;

/** The state of the sender when it sent a checkpoint right behind its data. */
export interface SendSnapshot {
  /** The times at which the checkpoint and the last data were sent. */
  readonly sentAt: number;
  readonly dataSentAt: number;
  /** Number of bytes in flight, and the number that was allowed. */
  readonly bytes: number;
  readonly window: number;
}

interface Sample extends SendSnapshot {
  /** The round-trip time of the checkpoint. */
  delay: number;
}

/** The limit on the bytes in flight to one neighbor. */
export class QueueLimit {
  maxBytes = Number.POSITIVE_INFINITY;
  /** The round-trip time without this sender's queue. */
  baseDelay: number;
  private readonly samples: Sample[] = [];
  /** Time since which the queue is being drained, or Infinity. */
  private probeRttSince = Number.POSITIVE_INFINITY;
  private nextProbeRttAt = Number.NEGATIVE_INFINITY;

  /** @param knownDelay The round-trip time that was measured while the link was idle, or 0. */
  constructor(knownDelay = 0) {
    this.baseDelay = Math.max(MAX_INITIAL_BASE_MS, knownDelay);
  }

  /** Whether the recent samples have exceeded the base delay by a quarter on average. */
  get hasQueue(): boolean {
    return this.averageDelay > 1.25 * this.baseDelay;
  }

  private get averageDelay(): number {
    return this.samples.reduce((sum, { delay }) => sum + delay, 0) / Math.max(1, this.samples.length);
  }

  /** On a very long path, the transmission time of one burst must not count as a queue. */
  private get targetDelay(): number {
    return Math.max(MIN_TARGET_DELAY_MS, this.baseDelay / 8);
  }

  private get queuingDelay(): number {
    return Math.min(...this.samples.map(({ delay }) => delay)) - this.baseDelay;
  }

  /** Records that data is waiting because of the limit, and starts ProbeRTT if it is due. */
  onLimited(now: number): void {
    if (now < this.nextProbeRttAt || this.queuingDelay < this.targetDelay / 2) return;
    this.probeRttSince = now;
    this.nextProbeRttAt = Number.POSITIVE_INFINITY;
    this.maxBytes = MIN_WINDOW_BYTES;
  }

  /** Updates the limit when the report for a checkpoint arrives. */
  addSample(snapshot: SendSnapshot, now: number): void {
    const { samples } = this;
    const delay = now - snapshot.sentAt;
    if (samples.push({ ...snapshot, delay }) > FILTER_SAMPLES) samples.shift();
    // ProbeRTT shrinks the limit so far that new data is sent only after the queue has drained. The first sample for
    // data sent since then therefore measures the path alone, and becomes the new base delay.
    if (snapshot.dataSentAt > this.probeRttSince) this.endProbeRtt(delay, now);
    if (Number.isFinite(this.probeRttSince)) return;
    this.baseDelay = Math.min(this.baseDelay, this.averageDelay);
    this.maxBytes = Math.max(MIN_WINDOW_BYTES, ...samples.map((sample) => this.limitOf(sample)));
  }

  private endProbeRtt(delay: number, now: number): void {
    this.baseDelay = delay;
    // If the path has become longer, the stored samples still have the old, short delay. Raise them, because
    // `addSample` would otherwise lower the new base delay to their average at once.
    for (const sample of this.samples) sample.delay = Math.max(sample.delay, delay);
    this.probeRttSince = Number.POSITIVE_INFINITY;
    this.nextProbeRttAt = now + PROBE_RTT_INTERVAL_ROUND_TRIPS * (delay + this.targetDelay);
  }

  private limitOf({ bytes, window, delay }: Sample): number {
    if (delay - this.baseDelay < this.targetDelay / 2) return 2 * window;
    return (bytes / delay) * (this.baseDelay + this.targetDelay);
  }
}

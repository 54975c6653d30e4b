// Detects handlers that keep each other busy without virtual time advancing, so that no timeout can expire.
//
// The number of events at one instant does not identify a livelock, because a restarted application receives its whole
// log at once. The backlog of ready events does: a batch causes a few further events per entry and ends, whereas a
// livelock keeps refilling the backlog, or keeps multiplying it.

/** Number of events at one instant that needs no batch to explain it. Also limits how often a handler repeats a read. */
const ALLOWED_EVENTS = 5_000;
/** Number of events that each entry of a batch of any size may cause at one instant. */
const ALLOWED_STAGES = 10;
/** Number of times that the backlog may grow by a factor of two or more. */
const ALLOWED_GROWTH_STEPS = 3;
/** Number of actions that is allowed even if the backlog keeps growing. */
const ALLOWED_CAUSES = 1_000;
/** Smallest backlog that counts as growth. */
const MIN_GROWTH_BACKLOG = 8;
/** Number of waits during which one run of a handler counts as the producer of a batch. */
const ALLOWED_WAITS = 10_000;

/** The activity of an event loop at one instant of virtual time. */
export class LivelockDetector {
  private eventCount = 0;
  private causeCount = 0;
  private largestBacklog = 0;
  private largestWaitCount = 0;
  /** The backlog that counts as the next growth step. */
  private growthThreshold = MIN_GROWTH_BACKLOG;
  private growthSteps = 0;
  /** Number of repetitions of each read since the network could last have changed. */
  private readonly reads = new Map<string, number>();
  /** Number of actions that can cause further events, by the description of the handler. */
  private readonly causes = new Map<string, number>();

  /** @param at The instant, in milliseconds of network time. */
  constructor(readonly at: number) {}

  recordEvents(count: number): void {
    this.eventCount += count;
    if (count > 0) this.reads.clear();
  }

  /** Records a call that changes the network, or a timer without a delay. */
  recordCause(handler: string): void {
    this.causeCount++;
    this.causes.set(handler, (this.causes.get(handler) ?? 0) + 1);
    this.reads.clear();
  }

  /** Records a read-only call. Returns a description of the livelock if the handler is polling. */
  recordRead(handler: string, request: string): string | undefined {
    const count = (this.reads.get(request) ?? 0) + 1;
    this.reads.set(request, count);
    if (count <= ALLOWED_EVENTS) return undefined;
    return `${handler} has repeated the same read ${ALLOWED_EVENTS} times, but nothing changes while a handler runs; use a timer instead of polling`;
  }

  recordBacklog(size: number): void {
    this.largestBacklog = Math.max(this.largestBacklog, size);
    if (size < this.growthThreshold) return;
    this.growthSteps++;
    this.growthThreshold = 2 * size;
  }

  /**
   * Records that one run of a handler has waited `count` times. On links without latency, a handler that awaits each
   * message of a batch produces the batch gradually at one instant, so counting starts when the longest run ends.
   */
  recordWait(count: number): void {
    if (count <= this.largestWaitCount || count > ALLOWED_WAITS) return;
    this.largestWaitCount = count;
    this.eventCount = this.causeCount = this.growthSteps = 0;
  }

  /** Returns a description of the livelock if there is one. */
  check(): string | undefined {
    const isEndless = this.eventCount > ALLOWED_EVENTS + ALLOWED_STAGES * this.largestBacklog;
    const isGrowing = this.growthSteps > ALLOWED_GROWTH_STEPS && this.causeCount > ALLOWED_CAUSES;
    if (!isEndless && !isGrowing) return undefined;
    const [handler = 'a handler'] = [...this.causes].sort(([, a], [, b]) => b - a)[0] ?? [];
    return `${handler} keeps causing events, and virtual time has not advanced for ${this.eventCount} events; check whether it replies to its own messages or repeats without a delay`;
  }
}

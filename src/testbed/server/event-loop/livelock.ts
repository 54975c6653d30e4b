// Detects handlers that keep each other busy while virtual time stands still, so that no timeout can expire.
//
// The number of events at one instant does not identify a livelock, because a restarted application receives its whole
// log at once. The shape of the rounds does: a batch passes through a few rounds of similar size and ends, whereas a
// livelock needs ever more rounds, or ever larger ones.

/** Number of events at one instant that is never a livelock. Also limits how often a handler repeats a read. */
const ALLOWED_EVENTS = 5_000;
/** Number of rounds through which a batch of any size may pass at one instant. */
const ALLOWED_STAGES = 10;
/** Number of consecutive times that a round may be larger than the previous round. */
const ALLOWED_GROWTH_STEPS = 3;
/** Number of actions that is allowed even if the rounds keep growing. */
const ALLOWED_CAUSES = 1_000;

/** The activity of an event loop at one instant of virtual time. */
export class LivelockDetector {
  private eventCount = 0;
  private causeCount = 0;
  private currentRound = 0;
  private previousRound = 0;
  private largestRound = 0;
  private growthSteps = 0;
  /** Number of repetitions of each read since the network could last have changed. */
  private readonly reads = new Map<string, number>();
  /** Number of actions that can cause further events, by the description of the handler. */
  private readonly causes = new Map<string, number>();

  /** @param at The instant, in milliseconds of network time. */
  constructor(readonly at: number) {}

  recordEvents(count: number): void {
    this.currentRound += count;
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

  endRound(): void {
    const size = this.currentRound;
    if (size === 0) return;
    this.growthSteps = size > this.previousRound && this.previousRound > 0 ? this.growthSteps + 1 : 0;
    this.eventCount += size;
    this.largestRound = Math.max(this.largestRound, size);
    [this.previousRound, this.currentRound] = [size, 0];
  }

  /** Returns a description of the livelock if there is one. */
  check(): string | undefined {
    const isEndless = this.eventCount > ALLOWED_EVENTS + ALLOWED_STAGES * this.largestRound;
    const isGrowing = this.growthSteps > ALLOWED_GROWTH_STEPS && this.causeCount > ALLOWED_CAUSES;
    if (!isEndless && !isGrowing) return undefined;
    const [handler = 'a handler'] = [...this.causes].sort(([, a], [, b]) => b - a)[0] ?? [];
    return `${handler} keeps causing events, and virtual time has stood still for ${this.eventCount} events; check whether it replies to its own messages or repeats without a delay`;
  }
}

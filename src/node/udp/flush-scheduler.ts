import { MAX_TIMER_DELAY_MS } from '../../system/system-clock.js';

/**
 * Schedules a node's flushes and wake-ups. Runs at most one flush per event-loop iteration, regardless of how many
 * datagrams arrived, and keeps a single timer for the node's next deadline.
 */
export class FlushScheduler {
  private scheduledFlush: NodeJS.Immediate | undefined;
  private timer: NodeJS.Timeout | undefined;
  private armedFor = Number.POSITIVE_INFINITY;
  private isWakeDue = false;
  private stopped = false;

  constructor(
    private readonly flush: () => void,
    private readonly wake: () => void,
  ) {}

  /** Schedules a flush for the end of the current event-loop iteration. */
  requestFlush(): void {
    if (this.scheduledFlush === undefined && !this.stopped) this.scheduledFlush = setImmediate(this.onImmediate);
  }

  /**
   * Schedules a wake-up no later than `deadline`, in monotonic milliseconds. If an earlier wake-up is already
   * scheduled, it is left in place. Waking early is harmless because the node then schedules its deadline again.
   */
  wakeAt(deadline: number): void {
    if (deadline >= this.armedFor || this.stopped) return;
    clearTimeout(this.timer);
    this.armedFor = deadline;
    const wait = Math.ceil(deadline - performance.now());
    this.timer = setTimeout(this.onTimer, Math.min(Math.max(wait, 1), MAX_TIMER_DELAY_MS));
  }

  /** Cancels the pending flush and wake-up, and ignores new requests until `start` is called. */
  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
    clearImmediate(this.scheduledFlush);
    this.scheduledFlush = undefined;
    this.armedFor = Number.POSITIVE_INFINITY;
    this.isWakeDue = false;
  }

  /** Resumes scheduling after `stop` and requests a flush, which also schedules the next wake-up. */
  start(): void {
    this.stopped = false;
    this.requestFlush();
  }

  private readonly onImmediate = (): void => {
    this.scheduledFlush = undefined;
    if (this.isWakeDue) this.wake();
    this.isWakeDue = false;
    this.flush();
  };

  /**
   * Defers the wake-up to the end of the event-loop iteration. Node.js runs timers before it polls sockets, so a
   * process that was suspended would otherwise treat the datagrams that are waiting in its socket as lost.
   */
  private readonly onTimer = (): void => {
    this.armedFor = Number.POSITIVE_INFINITY;
    this.isWakeDue = true;
    this.requestFlush();
  };
}

// Link emulation in real time. Datagrams are dropped, delayed, duplicated and corrupted by the same `LinkBehavior` that
// the simulator uses. Delays use a timer that is more precise than `setTimeout`.
import { MAX_TIMER_DELAY_MS } from '../../../../system/system-clock.js';
import { DROP, type LinkBehavior } from '../../../scenario/links/link-rule.js';
import { TimeQueue } from '../../time-queue.js';

interface LinkEmulatorOptions<Link> {
  /** Decides the fate of each datagram when it is sent. */
  readonly behavior: LinkBehavior;
  /** Returns the current time in milliseconds, which is passed to `behavior` as `now`. */
  readonly clock: () => number;
  /**
   * Called once for every datagram, before any copy is delivered. `delay` is the transit time of the fastest copy in
   * milliseconds, or DROP if every copy is lost.
   */
  readonly onSent: (now: number, link: Link, bytes: Uint8Array, delay: number) => void;
  /**
   * Called to deliver a copy of a datagram. `arriving` and `sent` are the same object unless a fault corrupted the copy.
   * The send time `sentAt` is set only for the fastest copy.
   */
  readonly deliver: (link: Link, arriving: Uint8Array, sent: Uint8Array, sentAt: number | undefined) => void;
}

/** A datagram that is waiting for its delay to elapse. */
interface DelayedDatagram<Link> {
  readonly arriving: Uint8Array;
  readonly sent: Uint8Array;
  readonly link: Link;
  readonly sentAt: number | undefined;
}

/** Applies packet loss, delay, duplication and corruption to datagrams in real time. */
export class LinkEmulator<Link> {
  private readonly delayed = new TimeQueue<DelayedDatagram<Link>>();
  private readonly timer: PreciseTimer;

  constructor(private readonly options: LinkEmulatorOptions<Link>) {
    this.timer = new PreciseTimer(() => this.deliverDue(), options.clock);
  }

  /** Sends a datagram from node `from` to node `to`. `link` is passed through to `onSent` and `deliver`. */
  send(from: number, to: number, bytes: Uint8Array, link: Link): void {
    const { behavior, clock, onSent, deliver } = this.options;
    const now = clock();
    const copies: { readonly delay: number; readonly arriving: Uint8Array }[] = [];
    for (let count = 1 + behavior.extraCopies(from, to, now); count > 0; count--) {
      const delay = behavior.transitTime(from, to, bytes.length, now);
      if (delay !== DROP) copies.push({ delay, arriving: behavior.changeOf(from, to, now)?.(bytes) ?? bytes });
    }
    const [fastest] = copies.sort((a, b) => a.delay - b.delay);
    onSent(now, link, bytes, fastest?.delay ?? DROP);
    for (const copy of copies) {
      const { delay, arriving } = copy;
      const sentAt = copy === fastest ? now : undefined;
      if (delay <= 0) deliver(link, arriving, bytes, sentAt);
      else {
        this.delayed.put(now + delay, { arriving, sent: bytes, link, sentAt });
        this.timer.set(this.delayed.next);
      }
    }
  }

  /** Stops delivery. Datagrams in flight are lost. */
  stop(): void {
    this.timer.stop();
  }

  private deliverDue(): void {
    const now = this.options.clock();
    for (let next = this.delayed.take(now); next !== undefined; next = this.delayed.take(now))
      this.options.deliver(next.link, next.arriving, next.sent, next.sentAt);
    if (this.delayed.size > 0) this.timer.set(this.delayed.next);
  }
}

/**
 * Maximum duration of one blocking wait, in milliseconds. The value is short compared with link delays, but long
 * compared with an event-loop iteration.
 */
const POLL_WAIT_MS = 0.1;

/** A value that never changes, so that `Atomics.wait` on it acts as a sleep. */
const SLEEP_CELL = new Int32Array(new SharedArrayBuffer(4));

/**
 * A one-shot timer with sub-millisecond precision, provided that the process is not busy. The timer fires at the
 * earliest time that was set, and never early. Node.js timers can be up to 1 ms late, so the last millisecond is polled
 * with a short blocking wait in each event-loop iteration.
 */
class PreciseTimer {
  private due = Number.POSITIVE_INFINITY;
  private timer: NodeJS.Timeout | undefined;
  private immediate: NodeJS.Immediate | undefined;

  /** @param clock Returns the current time in milliseconds. */
  constructor(
    private readonly onDue: () => void,
    private readonly clock: () => number,
  ) {}

  set(due: number): void {
    if (due >= this.due) return;
    this.due = due;
    if (this.immediate === undefined) this.arm(due - this.clock());
  }

  stop(): void {
    clearTimeout(this.timer);
    clearImmediate(this.immediate);
    this.immediate = undefined;
    this.due = Number.POSITIVE_INFINITY;
  }

  private arm(remainingMs: number): void {
    clearTimeout(this.timer);
    if (remainingMs >= 2)
      this.timer = setTimeout(this.check, Math.min(Math.floor(remainingMs - 1), MAX_TIMER_DELAY_MS));
    else this.immediate = setImmediate(this.poll);
  }

  private readonly poll = (): void => {
    const remainingMs = this.due - this.clock();
    if (remainingMs > 0) Atomics.wait(SLEEP_CELL, 0, 0, Math.min(remainingMs, POLL_WAIT_MS));
    this.check();
  };

  private readonly check = (): void => {
    this.immediate = undefined;
    const remainingMs = this.due - this.clock();
    if (remainingMs > 0) return this.arm(remainingMs);
    this.due = Number.POSITIVE_INFINITY;
    this.onDue();
  };
}

// Plays a link between two real sockets: loses, delays, repeats and changes datagrams by the same faults as the simulator, on a timer that is more
// precise than that of Node.js.
import { LONGEST_TIMER } from '../../../../node/udp/system-clock.js';
import { DROP, type LinkBehavior } from '../../../scenario/links/link-rule.js';
import { TimeQueue } from '../../time-queue.js';

interface LinkPlayerOptions<Link> {
  /** Decides what happens to each datagram when it is put on a link. */
  readonly behavior: LinkBehavior;
  /** ms, the `now` of `behavior`. */
  readonly clock: () => number;
  /** Called for every datagram, lost or not, before anything of it arrives. `delay`: the ms of its way, or DROP. */
  readonly onSent: (now: number, link: Link, bytes: Uint8Array, delay: number) => void;
  /** Called with what arrives. `sent`: as it left, the same object unless a fault has made other bytes of it. */
  readonly deliver: (link: Link, arriving: Uint8Array, sent: Uint8Array) => void;
}

/** A datagram on its way. */
interface DelayedDatagram<Link> {
  readonly arriving: Uint8Array;
  readonly sent: Uint8Array;
  readonly link: Link;
}

/** Plays what links do to datagrams in real time: it loses, delays, copies and corrupts them. */
export class LinkPlayer<Link> {
  private readonly delayed = new TimeQueue<DelayedDatagram<Link>>();
  private readonly timer: PreciseTimer;

  constructor(private readonly options: LinkPlayerOptions<Link>) {
    this.timer = new PreciseTimer(() => this.deliverDue(), options.clock);
  }

  /** Node `from` puts a datagram on its link to node `to`. `link`: what `onSent` and `deliver` get. */
  send(from: number, to: number, bytes: Uint8Array, link: Link): void {
    const { behavior, clock, onSent } = this.options;
    const now = clock();
    let more = behavior.extraCopies(from, to, now);
    const delay = behavior.transitTime(from, to, bytes.length, now);
    onSent(now, link, bytes, delay);
    this.forward(from, to, bytes, link, now, delay);
    for (; more > 0; more--)
      this.forward(from, to, bytes, link, now, behavior.transitTime(from, to, bytes.length, now));
  }

  /** What is on its way is lost. */
  stop(): void {
    this.timer.stop();
  }

  private forward(from: number, to: number, sent: Uint8Array, link: Link, now: number, delay: number): void {
    if (delay === DROP) return;
    const { behavior, deliver } = this.options;
    const arriving = behavior.changeOf(from, to, now)?.(sent) ?? sent;
    if (delay <= 0) return deliver(link, arriving, sent);
    this.delayed.put(now + delay, { arriving, sent, link });
    this.timer.set(this.delayed.next);
  }

  private deliverDue(): void {
    const now = this.options.clock();
    for (let next = this.delayed.take(now); next !== undefined; next = this.delayed.take(now))
      this.options.deliver(next.link, next.arriving, next.sent);
    if (this.delayed.size > 0) this.timer.set(this.delayed.next);
  }
}

/** Length of one blocking wait, ms: short beside the delays of links, long beside a turn of the event loop. */
const POLL_WAIT = 0.1;

/** Never changes: to wait for it is to sleep. */
const NEVER = new Int32Array(new SharedArrayBuffer(4));

/**
 * A timer that fires once at the earliest time that was set: never before, and within a fraction of a ms where the process is not busy.
 * Node's timers count whole ms and fire up to one late, so the last ms is polled in turns of the event loop, with a short wait in each.
 */
class PreciseTimer {
  private due = Number.POSITIVE_INFINITY;
  private timer: NodeJS.Timeout | undefined;
  private turn: NodeJS.Immediate | undefined;

  /** `clock`: ms. */
  constructor(
    private readonly onDue: () => void,
    private readonly clock: () => number,
  ) {}

  set(due: number): void {
    if (due >= this.due) return;
    this.due = due;
    if (this.turn === undefined) this.arm(due - this.clock());
  }

  stop(): void {
    clearTimeout(this.timer);
    clearImmediate(this.turn);
    this.turn = undefined;
    this.due = Number.POSITIVE_INFINITY;
  }

  private arm(left: number): void {
    clearTimeout(this.timer);
    if (left >= 2) this.timer = setTimeout(this.check, Math.min(Math.floor(left - 1), LONGEST_TIMER));
    else this.turn = setImmediate(this.poll);
  }

  private readonly poll = (): void => {
    const left = this.due - this.clock();
    if (left > 0) Atomics.wait(NEVER, 0, 0, Math.min(left, POLL_WAIT));
    this.check();
  };

  private readonly check = (): void => {
    this.turn = undefined;
    const left = this.due - this.clock();
    if (left > 0) return this.arm(left);
    this.due = Number.POSITIVE_INFINITY;
    this.onDue();
  };
}

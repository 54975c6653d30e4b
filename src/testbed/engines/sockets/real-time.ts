import { PeersterError } from '../../../core/protocol/errors.js';
import { Waiter } from '../../../node/control/change-notifier.js';
import { SYSTEM_CLOCK } from '../../../node/udp/system-clock.js';
import type { NetworkObservers } from '../network-observer.js';
import type { Time } from '../time.js';

/** The time of the machine, from the moment at which this was made. */
export class RealTime implements Time {
  readonly isVirtual = false;
  readonly speed = 1;
  readonly rounds = 0;
  /** Monotonic ms at which it began. */
  private readonly startedAt = SYSTEM_CLOCK.now();
  private readonly closing = new AbortController();
  /** What calls off each timer. */
  private readonly timers = new Set<() => void>();

  constructor(private readonly observers: NetworkObservers) {}

  get now(): number {
    return this.fromMonotonic(SYSTEM_CLOCK.now());
  }

  wall(at: number): number {
    return SYSTEM_CLOCK.toWall(this.startedAt + at);
  }

  /** The time of this network at a ms of the wall clock. */
  fromWall(wall: number): number {
    return this.fromMonotonic(SYSTEM_CLOCK.fromWall(wall));
  }

  /** The time of this network at a ms of the monotonic clock. */
  fromMonotonic(at: number): number {
    return at - this.startedAt;
  }

  /** Throws CLOSED once the network is closing, and the signal's reason. */
  async until(condition: () => boolean, limit: number, signal?: AbortSignal): Promise<boolean> {
    const sleeper = new Waiter();
    const wake = (): void => sleeper.wake();
    const end = this.now + limit;
    const stops = [
      this.observers.afterEach(wake),
      this.at(end, wake),
      listen(this.closing.signal, wake),
      listen(signal, wake),
    ];
    const poll = setInterval(wake, 1_000); // an action that a program refuses is no event
    try {
      for (;;) {
        this.closing.signal.throwIfAborted();
        signal?.throwIfAborted();
        if (condition()) return true;
        if (this.now >= end) return false;
        await sleeper.wait();
      }
    } finally {
      for (const stop of stops) stop();
      clearInterval(poll);
    }
  }

  setSpeed(): never {
    throw new PeersterError('UNSUPPORTED', 'cannot change the speed of a real-time network; use the "emulated" engine');
  }

  /** Nobody knows what is still to happen. */
  settle(): void {}

  at(at: number, act: () => void): () => void {
    let callOff: () => void;
    const look = (): void => {
      if (this.now < at) return wait();
      this.timers.delete(stop);
      act();
    };
    const wait = (): void => void (callOff = SYSTEM_CLOCK.after(Math.max(Math.ceil(at - this.now), 1), look));
    const stop = (): void => {
      callOff();
      this.timers.delete(stop);
    };
    wait();
    this.timers.add(stop);
    return stop;
  }

  /** Nothing is waited for any more. */
  close(): void {
    for (const stop of this.timers) stop();
    this.closing.abort(new PeersterError('CLOSED', 'the network is closing'));
  }
}

function listen(signal: AbortSignal | undefined, act: () => void): () => void {
  signal?.addEventListener('abort', act, { once: true });
  return () => signal?.removeEventListener('abort', act);
}

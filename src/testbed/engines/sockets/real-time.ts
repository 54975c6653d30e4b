// The `Time` implementation of the socket engines, based on the system's monotonic clock.

import { PeersterError } from '../../../core/protocol/errors.js';
import { Waiter } from '../../../node/control/change-notifier.js';
import { SYSTEM_CLOCK } from '../../../system/system-clock.js';
import type { NetworkObservers } from '../network-observer.js';
import type { Time } from '../time.js';
import { TimeQueue } from '../time-queue.js';

/** Maximum number of scheduled actions that run before the event loop handles I/O and signals again. */
const MAX_ACTIONS_PER_SLICE = 20;

/** Real time, measured in milliseconds since this object was created. */
export class RealTime implements Time {
  readonly isVirtual = false;
  readonly speed = 1;
  readonly rounds = 0;
  /** Monotonic clock reading at network time 0, in milliseconds. */
  private readonly startedAt = SYSTEM_CLOCK.now();
  private readonly closing = new AbortController();
  /** The cancel functions of all pending timers. */
  private readonly timers = new Set<() => void>();
  /** The scheduled actions. A canceled action has no `act`. */
  private readonly actions = new TimeQueue<{ act: (() => void) | undefined }>();
  /** Whether the remaining due actions are waiting for the next event-loop iteration. */
  private isYielding = false;
  /** For each pending wait, a function that makes the wait check its condition again. */
  private readonly waits = new Set<() => void>();

  constructor(private readonly observers: NetworkObservers) {}

  get now(): number {
    return this.fromMonotonic(SYSTEM_CLOCK.now());
  }

  toWall(at: number): number {
    return SYSTEM_CLOCK.toWall(this.startedAt + at);
  }

  /** Converts milliseconds since the Unix epoch to network time. */
  fromWall(wall: number): number {
    return this.fromMonotonic(SYSTEM_CLOCK.fromWall(wall));
  }

  /** Converts a monotonic clock reading to network time. */
  fromMonotonic(at: number): number {
    return at - this.startedAt;
  }

  /**
   * Waits until the condition is true or the timeout expires. Throws CLOSED if the network closes, and the abort reason
   * if the signal aborts.
   */
  async until(condition: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    const sleeper = new Waiter();
    const wake = (): void => sleeper.wake();
    const end = this.now + timeoutMs;
    const stops = [
      this.observers.afterEach(wake),
      this.setTimer(end, wake),
      listen(this.closing.signal, wake),
      listen(signal, wake),
    ];
    // Poll as well, because some changes do not notify the observers. For example, a program can reject an action.
    const poll = setInterval(wake, 1_000);
    this.waits.add(wake);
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
      this.waits.delete(wake);
    }
  }

  /** Makes the pending waits check their conditions, after a change that the observers are not notified of. */
  wakeWaits(): void {
    for (const wake of this.waits) wake();
  }

  setSpeed(): never {
    throw new PeersterError('UNSUPPORTED', 'cannot change the speed of a real-time network; use the "emulated" engine');
  }

  /** Does nothing, because there is no way to tell in real time whether an action's effects are complete. */
  settle(): void {}

  at(at: number, act: () => void): () => void {
    const action = { act: act as (() => void) | undefined };
    this.actions.put(at, action);
    // System timers for the same or nearby times can fire in any order, so the queue determines which action runs.
    const cancelTimer = this.setTimer(at, () => {
      if (!this.isYielding) this.runDueActions();
    });
    return () => {
      action.act = undefined;
      cancelTimer();
    };
  }

  /** Cancels all timers and rejects all waits with CLOSED. */
  close(): void {
    for (const stop of this.timers) stop();
    this.closing.abort(new PeersterError('CLOSED', 'the network is closing'));
  }

  /**
   * Runs the due actions in order, in slices. Each message of a burst schedules the next message for the same time, so
   * a single loop would keep the process from reading responses and handling SIGTERM until the burst ends.
   */
  private runDueActions(): void {
    const { actions, now } = this;
    const isDue = (): boolean => actions.next <= now && !this.closing.signal.aborted;
    for (let count = 0; count < MAX_ACTIONS_PER_SLICE && isDue(); count++) actions.take(now)?.act?.();
    this.isYielding = isDue();
    if (this.isYielding) setImmediate(() => this.runDueActions());
  }

  /** Calls `act` at network time `at`, and never earlier. Returns a function that cancels the call. */
  private setTimer(at: number, act: () => void): () => void {
    let cancel: () => void;
    const check = (): void => {
      if (this.now < at) return wait();
      this.timers.delete(stop);
      act();
    };
    const wait = (): void => void (cancel = SYSTEM_CLOCK.after(Math.max(Math.ceil(at - this.now), 1), check));
    const stop = (): void => {
      cancel();
      this.timers.delete(stop);
    };
    wait();
    this.timers.add(stop);
    return stop;
  }
}

function listen(signal: AbortSignal | undefined, act: () => void): () => void {
  signal?.addEventListener('abort', act, { once: true });
  return () => signal?.removeEventListener('abort', act);
}

// The clock of an emulated network, which decides when the simulator runs.
//
// The simulator runs in slices of a fixed number of events, so that the process stays responsive. Slicing affects only
// how long a run takes in real time, never the order of events. This file also holds the queues for scheduled actions
// and for the conditions that callers wait for.

import { PeersterError } from '../../../core/protocol/errors.js';
import { VIRTUAL_EPOCH_MS } from '../../../core/protocol/virtual-epoch.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import type { Time } from '../time.js';
import { TimeQueue } from '../time-queue.js';
import type { EventLoop } from '../time-slicing.js';

/** The part of the simulator that the clock drives. */
interface Simulation {
  readonly now: number;
  /** Number of events so far, weighted by their approximate cost. */
  readonly work: number;
  readonly isIdle: boolean;
  readonly isDue: boolean;
  /** Whether the last `runUntil` stopped before all events at the current time were processed. */
  readonly isInterrupted: boolean;
  /** Whether the network has stdio nodes. */
  readonly hasPrograms: boolean;
  runUntil(condition: () => boolean, timeoutMs: number, maxEvents: number): boolean;
}

/** Number of events per slice. A slice takes a few tens of milliseconds of real time. */
const EVENTS_PER_SLICE = 2_000;
/**
 * Number of events per slice in networks with stdio nodes, where one event can take 10 ms. Slices are limited by event
 * count and not by real time, so that they end at the same point in every run.
 */
const STDIO_EVENTS_PER_SLICE = 100;
/**
 * Number of scheduled actions per slice, where each command that an action issues also counts. A burst can have a
 * million actions at the same time, and one action can restart every node.
 */
const ACTIONS_PER_SLICE = 1_000;
/**
 * Factor by which a slice may exceed its normal size to finish the current virtual millisecond. In a large network, one
 * millisecond can contain many events. For example, every node has an event at time 0.
 */
const MAX_SLICE_MULTIPLE = 2;
/** Maximum speed, in virtual milliseconds per real millisecond. */
const MAX_SPEED = 1_000_000;
/** Minimum sleep between slices when a speed is set, in milliseconds. */
const MIN_SLEEP_MS = 4;
/** Maximum sleep between slices, in milliseconds. A change of the speed takes effect only after the sleep. */
const MAX_SLEEP_MS = 100;

/**
 * The clock of an emulated network. Time advances while a call is waiting, or continuously if a speed is set. Time
 * stops as soon as a wait may be satisfied, so that the caller's next command runs at exactly that time.
 *
 * Replays depend on the order of work at one point in time:
 *
 * 1. Node events.
 * 2. Messages that were waiting for those events.
 * 3. Actions from the network file, and the expiry of faults that were validated when they became due.
 * 4. Commands that callers have scheduled, and the expiry of their other faults.
 * 5. Commands that callers issue directly.
 *
 * Work that an action unblocks runs before the next action.
 */
export class VirtualTime implements Time {
  readonly isVirtual = true;
  rounds = 0;
  /** Whether a wait that starts now belongs to a scheduled action rather than to a caller. */
  isScheduledWait = false;
  private readonly actions = new ActionQueue();
  private readonly conditions = new PendingConditions();
  /** Numbers of calls to `keepRunning`, `hold` and `drive` that have not been released. */
  private readonly claims = { wait: 0, hold: 0, drive: 0 };
  private isPauseRequested = false;
  /** Whether due actions were deferred. They run before any further event. */
  private hasDeferredActions = false;
  /** Number of actions that have run since the clock last yielded to the event loop. */
  private actionCount = 0;
  /** Number of calls to `scheduleSlice`, which approximates the number of commands. */
  private commandCount = 0;
  /** Whether a slice is scheduled or in progress. */
  private isRunning = false;
  private end: { readonly reason: Error } | undefined;
  private pace: { readonly speed: number; readonly since: number; readonly from: number } | undefined;

  /** @param onError Called if an event or an action throws. The clock then stops permanently. */
  constructor(
    private readonly simulation: Simulation,
    private readonly loop: EventLoop,
    private readonly onError: (error: unknown) => void,
  ) {}

  get now(): number {
    return this.simulation.now;
  }

  get isDue(): boolean {
    return this.simulation.isDue;
  }

  get isInterrupted(): boolean {
    return this.simulation.isInterrupted || (this.hasDeferredActions && this.actionCount === 0);
  }

  toWall(at: number): number {
    return VIRTUAL_EPOCH_MS + at;
  }

  /** Returns a variant of `toWall` for a node whose clock is ahead by `offsetOf(node)` milliseconds. */
  offsetWallClock(offsetOf: (node: number) => number, node: number): (at: number) => number {
    return (at) => this.toWall(at) + offsetOf(node);
  }

  get speed(): number {
    return this.pace?.speed ?? 0;
  }

  setSpeed(speed: number): void {
    if (!(speed >= 0 && speed <= MAX_SPEED)) {
      throw new PeersterError(
        'INVALID_SETTING',
        `invalid speed ${speed}: must be a multiple of real time between 0 and ${MAX_SPEED}`,
      );
    }
    this.pace = speed === 0 ? undefined : { speed, since: this.loop.now(), from: this.now };
    this.scheduleSlice();
  }

  until(condition: () => boolean, timeoutMs: number, signal?: AbortSignal, isPassive = false): Promise<boolean> {
    if (this.end !== undefined) return Promise.reject(this.end.reason);
    const holds = this.conditions.add(condition, roundToMicroseconds(this.now + timeoutMs), signal, isPassive);
    this.scheduleSlice();
    return holds;
  }

  at(at: number, act: () => void, exactly?: 'before commands' | 'as command'): () => void {
    if (at === Number.POSITIVE_INFINITY) return () => {};
    const cancel = this.actions.add(
      exactly === undefined ? Math.ceil(at) : roundToMicroseconds(at),
      act,
      exactly === 'as command',
    );
    this.scheduleSlice(); // Keep the clock running, because a pending wait may depend on this action.
    return cancel;
  }

  settle(): void {
    this.actions.pause();
  }

  /** Keeps time advancing until the returned function is called. */
  keepRunning(): () => void {
    return this.isScheduledWait ? () => {} : this.claim('wait');
  }

  hold(): () => void {
    return this.claim('hold');
  }

  drive(): () => void {
    return this.claim('drive');
  }

  private claim(kind: keyof VirtualTime['claims']): () => void {
    let isReleased = false;
    this.claims[kind]++;
    this.scheduleSlice();
    return () => {
      if (isReleased) return;
      isReleased = true;
      this.claims[kind]--;
      if (kind === 'hold') this.scheduleSlice();
    };
  }

  /**
   * Calls `begin` and marks the wait that it starts as belonging to a scheduled action. Such a wait does not advance
   * virtual time by itself. It completes only if time is advancing for another reason.
   */
  asScheduledWait<T>(begin: () => T): T {
    this.isScheduledWait = true;
    try {
      return begin();
    } finally {
      this.isScheduledWait = false;
    }
  }

  /** Pauses after the events at the current time, so that waiting calls can observe the new state. */
  requestPause(): void {
    this.isPauseRequested = true;
  }

  /**
   * Schedules the next slice if time should advance. Call this method after every command, because the command may
   * queue an event that ends a wait.
   */
  scheduleSlice(): void {
    this.commandCount++;
    if (this.isRunning || !this.shouldAdvance) return;
    this.isRunning = true;
    this.loop.soon(this.runSlice);
  }

  /** Stops the clock permanently and rejects all waits with `reason`. */
  stop(reason: Error): void {
    this.end ??= { reason };
    this.conditions.failAll(reason);
  }

  private get shouldAdvance(): boolean {
    const { wait, hold, drive } = this.claims;
    const isAwaited = (this.conditions.isAnyActive || wait > 0) && (hold === 0 || drive > 0);
    return this.end === undefined && (isAwaited || this.hasDeferredActions || this.pace !== undefined);
  }

  private readonly runSlice = (): void => {
    try {
      // `isRunning` stays true during the slice. Otherwise, each action that issues a command would schedule a further
      // chain of slices, and one iteration of the event loop would take ever longer.
      this.isRunning = this.shouldAdvance && this.advance();
    } catch (error) {
      this.stop(error as Error);
      this.onError(error);
      return;
    }
    if (!this.isRunning) return;
    const sleep = this.pace === undefined ? 0 : Math.min(MAX_SLEEP_MS, (this.now + 1 - this.target) / this.pace.speed);
    if (this.hasDeferredActions && this.actionCount <= ACTIONS_PER_SLICE) return this.loop.afterPromises(this.runSlice);
    this.actionCount = 0;
    if (sleep > 0 && !this.hasDeferredActions) this.loop.later(Math.max(MIN_SLEEP_MS, sleep), this.runSlice);
    else this.loop.soon(this.runSlice);
  };

  /** Runs one slice. Returns false if nothing can happen until the next command. */
  private advance(): boolean {
    const { simulation, actions } = this;
    // Keep a requested pause until all events at the current time have been processed.
    if (!simulation.isInterrupted) this.isPauseRequested = false;
    if (!this.hasDeferredActions && !this.processEvents()) return false;
    if (simulation.isInterrupted) return true;
    // If a caller was waiting for an event at this time, let that caller resume before the next action runs. This gives
    // the same order as if the action were a direct command.
    let counted = this.commandCount;
    const end = actions.run(simulation.now, () => {
      this.actionCount += 1 + this.commandCount - counted;
      counted = this.commandCount;
      return this.actionCount > ACTIONS_PER_SLICE || this.isPauseRequested;
    });
    this.hasDeferredActions = end === 'deferred';
    if (end === 'done') this.conditions.settle(simulation.now);
    return true;
  }

  /**
   * Processes events up to the next action or the end of a wait. Returns false if there is no event, action or
   * deadline.
   */
  private processEvents(): boolean {
    const { simulation } = this;
    const sliceEvents = simulation.hasPrograms ? STDIO_EVENTS_PER_SLICE : EVENTS_PER_SLICE;
    const end = Math.min(this.actions.next, this.conditions.deadline, this.target);
    if (end === Number.POSITIVE_INFINITY && simulation.isIdle) return false;
    const lastEvent = simulation.work + sliceEvents;
    const start = simulation.now;
    // Count the simulator's first run as a round even if no event is due. The round count then shows whether a command
    // at time 0 was issued before or after the actions scheduled for time 0.
    const isFirst = start === 0 && this.rounds === 0;
    const isNewRound = (simulation.isDue || isFirst) && !simulation.isInterrupted;
    simulation.runUntil(
      () => this.isPauseRequested || simulation.work >= lastEvent || this.conditions.isAnyMet(),
      Math.max(0, end - simulation.now),
      MAX_SLICE_MULTIPLE * sliceEvents,
    );
    if (simulation.now > start) this.rounds = 0;
    else if (isNewRound) this.rounds++;
    return true;
  }

  /** Latest virtual time that the clock may have reached at the configured speed, or Infinity if no speed is set. */
  private get target(): number {
    const { pace } = this;
    if (pace === undefined) return Number.POSITIVE_INFINITY;
    return pace.from + Math.floor((this.loop.now() - pace.since) * pace.speed);
  }
}

interface ScheduledAction {
  readonly act: () => void;
  isCanceled: boolean;
}

/**
 * A queue of actions scheduled from outside the simulator, ordered by time. At equal times, commands run after other
 * actions, and each group runs in insertion order.
 */
export class ActionQueue {
  private readonly plans = new TimeQueue<ScheduledAction>();
  private readonly commands = new TimeQueue<ScheduledAction>();
  private isPaused = false;

  /** Time of the next action, or Infinity if there is none. */
  get next(): number {
    return this.first.next;
  }

  /** The queue that contains the next action. Canceled actions are discarded first. */
  private get first(): TimeQueue<ScheduledAction> {
    const { plans, commands } = this;
    for (const queue of [plans, commands]) while (queue.peek()?.isCanceled) queue.take(queue.next);
    return plans.next <= commands.next ? plans : commands;
  }

  /** Schedules an action. Returns a function that cancels the action. */
  add(at: number, act: () => void, isCommand = false): () => void {
    const action = { act, isCanceled: false };
    (isCommand ? this.commands : this.plans).put(at, action);
    return () => {
      action.isCanceled = true;
    };
  }

  /** Called from within an action to defer the remaining actions to the next `run`. */
  pause(): void {
    this.isPaused = true;
  }

  /**
   * Runs the actions that are due at `now`, including actions that they add.
   *
   * @returns `paused` if an action called `pause`, `deferred` if `mustWait` returned true, and `done` otherwise.
   */
  run(now: number, mustWait = (): boolean => false): 'done' | 'paused' | 'deferred' {
    this.isPaused = false;
    while (!this.isPaused && this.next <= now) {
      if (mustWait()) return 'deferred';
      this.first.take(now)?.act();
    }
    return this.isPaused ? 'paused' : 'done';
  }
}

interface PendingCondition {
  readonly condition: () => boolean;
  /** Virtual time at which the wait times out, in milliseconds. */
  readonly deadline: number;
  readonly isPassive: boolean;
  readonly resolve: (holds: boolean) => void;
  readonly reject: (reason: Error) => void;
}

/** The conditions that callers are waiting for in virtual time. */
class PendingConditions {
  private readonly list = new Set<PendingCondition>();

  /** Whether any wait needs time to advance. */
  get isAnyActive(): boolean {
    for (const { isPassive } of this.list) if (!isPassive) return true;
    return false;
  }

  /** Earliest deadline in virtual milliseconds, or Infinity if there is none. */
  get deadline(): number {
    let first = Number.POSITIVE_INFINITY;
    for (const { deadline } of this.list) if (deadline < first) first = deadline;
    return first;
  }

  /**
   * Resolves with whether the condition becomes true by the deadline. Rejects if the condition throws or the signal
   * aborts.
   */
  add(
    condition: () => boolean,
    deadline: number,
    signal: AbortSignal | undefined,
    isPassive: boolean,
  ): Promise<boolean> {
    return new Promise<boolean>((resolve, reject) => {
      const stop = (): void => {
        this.list.delete(wait);
        reject(signal?.reason as Error);
      };
      const end = (act: () => void): void => {
        signal?.removeEventListener('abort', stop);
        act();
      };
      const wait: PendingCondition = {
        condition,
        deadline,
        isPassive,
        resolve: (holds) => end(() => resolve(holds)),
        reject: (reason) => end(() => reject(reason)),
      };
      signal?.addEventListener('abort', stop, { once: true });
      this.list.add(wait);
      if (signal?.aborted === true) stop();
    });
  }

  isAnyMet(): boolean {
    for (const wait of this.list) if (this.evaluate(wait)) return true;
    return false;
  }

  /** Resolves the waits whose condition is true or whose deadline has passed. */
  settle(now: number): void {
    for (const wait of this.list) {
      const holds = this.evaluate(wait);
      if (!holds && now < wait.deadline) continue;
      this.list.delete(wait);
      wait.resolve(holds);
    }
  }

  failAll(reason: unknown): void {
    for (const wait of this.list) wait.reject(reason as Error);
    this.list.clear();
  }

  /** Evaluates a wait's condition. If the condition throws, only that wait is rejected. */
  private evaluate(wait: PendingCondition): boolean {
    try {
      return wait.condition();
    } catch (error) {
      this.list.delete(wait);
      wait.reject(error as Error);
      return false;
    }
  }
}

// The clock of an emulated network, which decides when the simulator runs.
//
// The simulator runs in slices of a fixed number of events, so that the process stays responsive. Slicing affects only
// how long a run takes in real time, never the order of events. This file also holds the queues for scheduled actions
// and for the conditions that callers wait for.

import { PeersterError } from '../../../core/protocol/errors.js';
import { exactMs } from '../../scenario/links/link-rule.js';
import type { Time } from '../time.js';
import { TimeQueue } from '../time-queue.js';
import type { EventLoop } from '../time-slicing.js';

/** The part of the simulator that the clock drives. */
interface Simulation {
  readonly now: number;
  readonly events: number;
  readonly isQuiet: boolean;
  readonly isDue: boolean;
  /** Whether the last `runUntil` stopped before all events at the current time were processed. */
  readonly isInterrupted: boolean;
  /** Whether the network has stdio nodes. */
  readonly hasPrograms: boolean;
  runUntil(condition: () => boolean, limit: number, mostEvents: number): boolean;
}

/** Number of events per slice. A slice takes a few tens of milliseconds of real time. */
const SLICE_EVENTS = 2_000;
/**
 * Number of events per slice in networks with stdio nodes, where one event can take 10 ms. The limit is a count rather
 * than a duration, so that the next command always follows the same event.
 */
const SLICE_PROGRAM_EVENTS = 100;
/**
 * Maximum multiple of the slice size to process without yielding. A single virtual millisecond of a large network has
 * many events; the first has one per node.
 */
const MOST_SLICES = 2;
/**
 * Start time of every emulated network (2000-01-01), in Unix milliseconds. A fixed epoch makes timestamps reproducible.
 */
const EPOCH = 946_684_800_000;
/** Maximum speed, in virtual milliseconds per real millisecond. */
const FASTEST = 1_000_000;
/** Minimum sleep between slices when a speed is set, in milliseconds. */
const LEAST_SLEEP = 4;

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
  isForPlan = false;
  private readonly actions = new ActionQueue();
  private readonly conditions = new PendingConditions();
  /** Number of `keepRunning` calls that have not been released. */
  private waiters = 0;
  private isPauseRequested = false;
  /** Whether due actions were deferred. They run before any further event. */
  private holdsActions = false;
  private isRunning = false;
  private end: { readonly reason: Error } | undefined;
  private pace: { readonly speed: number; readonly since: number; readonly from: number } | undefined;

  /** @param onError Called if an event or an action throws. The clock then stops permanently. */
  constructor(
    private readonly simulation: Simulation,
    private readonly loop: EventLoop,
    private readonly onFault: (error: unknown) => void,
  ) {}

  get now(): number {
    return this.simulation.now;
  }

  get isMidway(): boolean {
    return this.simulation.isInterrupted;
  }

  wall(at: number): number {
    return EPOCH + at;
  }

  get speed(): number {
    return this.pace?.speed ?? 0;
  }

  setSpeed(speed: number): void {
    if (!(speed >= 0 && speed <= FASTEST)) {
      throw new PeersterError(
        'INVALID_SETTING',
        `invalid speed ${speed}: must be a multiple of real time between 0 and ${FASTEST}`,
      );
    }
    this.pace = speed === 0 ? undefined : { speed, since: this.loop.now(), from: this.now };
    this.go();
  }

  until(condition: () => boolean, limit: number, signal?: AbortSignal): Promise<boolean> {
    if (this.end !== undefined) return Promise.reject(this.end.reason);
    const holds = this.conditions.add(condition, exactMs(this.now + limit), signal);
    this.go();
    return holds;
  }

  at(at: number, act: () => void, exactly?: 'before commands' | 'as command'): () => void {
    if (at === Number.POSITIVE_INFINITY) return () => {};
    const callOff = this.actions.add(
      exactly === undefined ? Math.ceil(at) : exactMs(at),
      act,
      exactly === 'as command',
    );
    this.go(); // This action may be the only thing that can end a pending wait.
    return callOff;
  }

  settle(): void {
    this.actions.pause();
  }

  /** Keeps time advancing until the returned function is called. */
  keepRunning(): () => void {
    if (this.isForPlan) return () => {};
    let isOver = false;
    this.waiters++;
    this.go();
    return () => {
      if (!isOver) this.waiters--;
      isOver = true;
    };
  }

  /**
   * Calls `begin`, which starts a wait for a scheduled action. Such a wait does not keep time advancing, so it
   * completes only while something else does.
   */
  forPlan<T>(begin: () => T): T {
    this.isForPlan = true;
    try {
      return begin();
    } finally {
      this.isForPlan = false;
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
  go(): void {
    if (this.isRunning || !this.hasReason) return;
    this.isRunning = true;
    this.loop.soon(this.runSlice);
  }

  /** Stops the clock permanently and rejects all waits with `reason`. */
  stop(reason: Error): void {
    this.end ??= { reason };
    this.conditions.failAll(reason);
  }

  private get hasReason(): boolean {
    return (
      this.end === undefined &&
      (this.conditions.size > 0 || this.waiters > 0 || this.holdsActions || this.pace !== undefined)
    );
  }

  private readonly runSlice = (): void => {
    this.isRunning = false;
    if (!this.hasReason) return;
    try {
      if (!this.advance()) return;
    } catch (error) {
      this.stop(error as Error);
      this.onFault(error);
      return;
    }
    this.isRunning = true;
    const sleep = this.pace === undefined ? 0 : (this.now + 1 - this.target) / this.pace.speed;
    if (this.holdsActions) this.loop.afterPromises(this.runSlice);
    else if (sleep > 0) this.loop.later(Math.max(LEAST_SLEEP, sleep), this.runSlice);
    else this.loop.soon(this.runSlice);
  };

  /** Runs one slice. Returns false if nothing can happen until the next command. */
  private advance(): boolean {
    const { simulation, actions } = this;
    // Keep a requested pause until all events at the current time have been processed.
    if (!simulation.isInterrupted) this.isPauseRequested = false;
    if (!this.holdsActions && !this.playEvents()) return false;
    if (simulation.isInterrupted) return true;
    // Callers that waited for an event at this time resume before the next action, as they would before a direct
    // command.
    const end = actions.run(simulation.now, () => this.isPauseRequested);
    this.holdsActions = end === 'held';
    if (end === 'done') this.conditions.settle(simulation.now);
    return true;
  }

  /**
   * Processes events up to the next action or the end of a wait. Returns false if there is no event, action or
   * deadline.
   */
  private playEvents(): boolean {
    const { simulation } = this;
    const sliceEvents = simulation.hasPrograms ? SLICE_PROGRAM_EVENTS : SLICE_EVENTS;
    const end = Math.min(this.actions.next, this.conditions.deadline, this.target);
    if (end === Number.POSITIVE_INFINITY && simulation.isQuiet) return false;
    const lastEvent = simulation.events + sliceEvents;
    const start = simulation.now;
    // Count the first run as a round, because commands issued before it precede the actions scheduled for time 0.
    const isFirst = start === 0 && this.rounds === 0;
    const isNewRound = (simulation.isDue || isFirst) && !simulation.isInterrupted;
    simulation.runUntil(
      () => this.isPauseRequested || simulation.events >= lastEvent || this.conditions.anyHolds(),
      Math.max(0, end - simulation.now),
      MOST_SLICES * sliceEvents,
    );
    if (simulation.now > start) this.rounds = 0;
    else if (isNewRound) this.rounds++;
    return true;
  }

  /** Latest virtual time that the speed allows, or Infinity if no speed is set. */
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
  run(now: number, mustWait = (): boolean => false): 'done' | 'paused' | 'held' {
    this.isPaused = false;
    while (!this.isPaused && this.next <= now) {
      if (mustWait()) return 'held';
      this.first.take(now)?.act();
    }
    return this.isPaused ? 'paused' : 'done';
  }
}

interface PendingCondition {
  readonly condition: () => boolean;
  /** Virtual time at which the wait times out, in milliseconds. */
  readonly deadline: number;
  readonly resolve: (holds: boolean) => void;
  readonly reject: (reason: Error) => void;
}

/** The conditions that callers are waiting for in virtual time. */
class PendingConditions {
  private readonly list = new Set<PendingCondition>();

  get size(): number {
    return this.list.size;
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
  add(condition: () => boolean, deadline: number, signal: AbortSignal | undefined): Promise<boolean> {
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
        resolve: (holds) => end(() => resolve(holds)),
        reject: (reason) => end(() => reject(reason)),
      };
      signal?.addEventListener('abort', stop, { once: true });
      this.list.add(wait);
      if (signal?.aborted === true) stop();
    });
  }

  anyHolds(): boolean {
    for (const wait of this.list) if (this.holds(wait)) return true;
    return false;
  }

  /** Resolves the waits whose condition is true or whose deadline has passed. */
  settle(now: number): void {
    for (const wait of this.list) {
      const holds = this.holds(wait);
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
  private holds(wait: PendingCondition): boolean {
    try {
      return wait.condition();
    } catch (error) {
      this.list.delete(wait);
      wait.reject(error as Error);
      return false;
    }
  }
}

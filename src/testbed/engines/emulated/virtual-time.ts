import { PeersterError } from '../../../core/protocol/errors.js';
import { exactMs } from '../../scenario/links/link-rule.js';
import type { Time } from '../time.js';
import { TimeQueue } from '../time-queue.js';
import type { EventLoop } from '../time-slicing.js';

/** The part of a simulator that its clock needs. */
interface Simulation {
  readonly now: number;
  readonly events: number;
  readonly isQuiet: boolean;
  readonly isDue: boolean;
  /** The last run ended before everything of this ms had happened. */
  readonly isInterrupted: boolean;
  /** External programs take part. */
  readonly hasPrograms: boolean;
  runUntil(condition: () => boolean, limit: number, mostEvents: number): boolean;
}

/** Events between two turns of the event loop: some ten ms. */
const SLICE_EVENTS = 2_000;
/** The same where programs take part, which may take 10 ms for one. A number and no time: the next command comes at the same event each time. */
const SLICE_PROGRAM_EVENTS = 100;
/** Slices that a virtual ms may take at once: in a large network it has many events, the first one as many as there are nodes. */
const MOST_SLICES = 2;
/** Beginning of every emulated network, ms since 1970: 2000-01-01. It is fixed, so that a repeated run shows the same times. */
const EPOCH = 946_684_800_000;
/** Highest speed, virtual ms per real ms. */
const FASTEST = 1_000_000;
/** Shortest sleep at a speed, ms. */
const LEAST_SLEEP = 4;

/**
 * The clock of an emulated network. Time passes while a call waits, or steadily if there is a speed. It stops as soon as the condition of a
 * wait may hold, so that the next command of the caller happens at that very time.
 *
 * The order at one time, on which replays rest: events of nodes; texts that have waited for these; what the network's file plans, and the ends of
 * faults that were checked when due; commands that callers have scheduled, with the ends of their other faults; commands that they give. After each action, what it has let go on comes before the next one.
 */
export class VirtualTime implements Time {
  readonly isVirtual = true;
  rounds = 0;
  /** Whether a wait that begins now is that of a plan. */
  isForPlan = false;
  private readonly actions = new ActionQueue();
  private readonly conditions = new PendingConditions();
  /** Number of calls of `keepRunning` that are not over. */
  private waiters = 0;
  private isPauseRequested = false;
  /** Actions are due, and come before any further event. */
  private holdsActions = false;
  private isRunning = false;
  private end: { readonly reason: Error } | undefined;
  private pace: { readonly speed: number; readonly since: number; readonly from: number } | undefined;

  /** `onFault`: called with an error that is thrown while time passes. Time stops then. */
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
    this.go(); // a wait that nothing else could end may wait for this
    return callOff;
  }

  settle(): void {
    this.actions.pause();
  }

  /** Lets time pass until the returned function is called. */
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

  /** Begins a wait of a plan, for which no time passes: it ends only while a caller waits. */
  forPlan<T>(begin: () => T): T {
    this.isForPlan = true;
    try {
      return begin();
    } finally {
      this.isForPlan = false;
    }
  }

  /** Stops time at the end of this ms, so that waiting calls can check what has happened. */
  requestPause(): void {
    this.isPauseRequested = true;
  }

  /** Lets time go on if a call waits. To be called after each command: it may cause the first event that a wait can end with. */
  go(): void {
    if (this.isRunning || !this.hasReason) return;
    this.isRunning = true;
    this.loop.soon(this.runSlice);
  }

  /** Rejects all waits with the reason. */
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

  /** Runs a slice. Returns false where nothing can happen without a command. */
  private advance(): boolean {
    const { simulation, actions } = this;
    if (!simulation.isInterrupted) this.isPauseRequested = false; // one that was asked for comes at the end of its ms
    if (!this.holdsActions && !this.playEvents()) return false;
    if (simulation.isInterrupted) return true;
    // What waited for something of this ms goes on before the next action, as it does before a caller's next command.
    const end = actions.run(simulation.now, () => this.isPauseRequested);
    this.holdsActions = end === 'held';
    if (end === 'done') this.conditions.settle(simulation.now);
    return true;
  }

  /** Plays events up to the next action or the end of a wait. Returns false where there is neither, and no event. */
  private playEvents(): boolean {
    const { simulation } = this;
    const sliceEvents = simulation.hasPrograms ? SLICE_PROGRAM_EVENTS : SLICE_EVENTS;
    const end = Math.min(this.actions.next, this.conditions.deadline, this.target);
    if (end === Number.POSITIVE_INFINITY && simulation.isQuiet) return false;
    const lastEvent = simulation.events + sliceEvents;
    const start = simulation.now;
    const isFirst = start === 0 && this.rounds === 0; // commands before it come before what is planned for the first ms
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

  /** The time up to which the speed allows to go. */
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

/** Scheduled actions from outside the simulator, by time, commands after the others, and then in the order in which they were added. */
export class ActionQueue {
  private readonly plans = new TimeQueue<ScheduledAction>();
  private readonly commands = new TimeQueue<ScheduledAction>();
  private isPaused = false;

  /** Time of the next action; Infinity: there is none. */
  get next(): number {
    return this.first.next;
  }

  /** The queue with the next action. */
  private get first(): TimeQueue<ScheduledAction> {
    const { plans, commands } = this;
    for (const queue of [plans, commands]) while (queue.peek()?.isCanceled) queue.take(queue.next);
    return plans.next <= commands.next ? plans : commands;
  }

  /** Returns a function that cancels the action. */
  add(at: number, act: () => void, isCommand = false): () => void {
    const action = { act, isCanceled: false };
    (isCommand ? this.commands : this.plans).put(at, action);
    return () => {
      action.isCanceled = true;
    };
  }

  /** For an action: the next ones wait for another run. */
  pause(): void {
    this.isPaused = true;
  }

  /** Runs the actions due by now, also those that they add: to their end, until one makes a pause, or until the next one `mustWait`. */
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
  /** Virtual ms. */
  readonly deadline: number;
  readonly resolve: (holds: boolean) => void;
  readonly reject: (reason: Error) => void;
}

/** The conditions for which calls wait in virtual time. */
class PendingConditions {
  private readonly list = new Set<PendingCondition>();

  get size(): number {
    return this.list.size;
  }

  /** The earliest deadline in virtual ms; Infinity: none. */
  get deadline(): number {
    let first = Number.POSITIVE_INFINITY;
    for (const { deadline } of this.list) if (deadline < first) first = deadline;
    return first;
  }

  /** Resolves with whether the condition holds in time. Rejects with what the condition throws, or the reason of the signal. */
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

  /** Resolves the waits whose condition holds or whose deadline is over. */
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

  /** A condition that throws rejects its own wait only. */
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

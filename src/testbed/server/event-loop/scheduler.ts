// The order of the events of one event loop. See docs/design/event-loop.md.
//
// Every event waits in the inbox of its task until the client reports that it has consumed the event. Tasks take turns
// in rounds. A round fixes the order of everything that is ready when it begins: first the inbox and the feed of each
// task, and then the timers that are due. Starts and stops precede all turns.
//
// Invariant: `offer` does not change the order. A run is therefore the same for any size of batch, and regardless of
// how often the client discards a batch.

import { invalidRequest } from '../../../core/protocol/errors.js';
import type { CallResult, LoopEvent } from '../../../gen/peerster/v1alpha/network.js';
import type { Time } from '../../engines/time.js';
import { TimeQueue } from '../../engines/time-queue.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import type { ApplicationFeed, EventPayload } from './application-feeds.js';

/** The source of an application's messages and member changes. */
export type Feed = Pick<ApplicationFeed, 'isReady' | 'take'>;

/** Maximum number of events in a batch, excluding starts and stops. Messages then fit in gRPC's default size limit. */
const MAX_BATCH_EVENTS = 64;
/** In real time, the maximum number of feed events in an inbox, so that a backlog cannot delay the timers for long. */
const MAX_REAL_TIME_FEED_EVENTS = 16;

/** A sequence of handlers that never overlap: one instance of an application, or one timer of the loop itself. */
export class LoopTask {
  readonly inbox: EventPayload[] = [];
  /** Whether a handler waits for the result of a call. */
  isSuspended = false;
  /** Number of times that the current handler has been suspended. */
  waitCount = 0;
  isPaused = false;
  isStopped = false;
  /** Cancels the call in progress. */
  call: AbortController | undefined;

  constructor(
    readonly id: number,
    /** Index of the application's node. */
    readonly node?: number,
    readonly feed?: Feed,
  ) {}

  get isRunnable(): boolean {
    return !this.isSuspended && !this.isPaused && !this.isStopped;
  }
}

interface TimerOptions {
  readonly id: number;
  /** The ID of the application's task, or 0 for a timer of the loop. */
  readonly taskId: number;
  /** Network time of the first event, in milliseconds. */
  readonly dueAt: number;
  readonly intervalMs: number | undefined;
}

interface Timer extends TimerOptions {
  readonly task: LoopTask;
}

/** The right of a task to handle the next `count` events of its inbox. */
interface Turn {
  readonly task: LoopTask;
  count: number;
}

interface LifecycleEvent {
  readonly task: LoopTask;
  readonly payload: EventPayload;
}

export class Scheduler {
  /** The running applications, and the timers of the loop that have work in progress, by task ID. */
  private readonly tasks = new Map<number, LoopTask>();
  private readonly timers = new Map<number, Timer>();
  /** May contain timers that are no longer in `timers`. */
  private readonly timerQueue = new TimeQueue<Timer>();
  private readonly lifecycleEvents = new Set<LifecycleEvent>();
  /** The remaining turns of the current round. */
  private readonly turns = new Set<Turn>();
  /** The source of each event in the client's batch. */
  private offered: (Turn | LifecycleEvent)[] = [];
  private offeredAt = 0;
  private lastTaskId = 0;

  constructor(private readonly time: Time) {}

  /** Creates the task of an application, whose first event is `started`. */
  start(node: number, feed: Feed, started: EventPayload): LoopTask {
    const task = new LoopTask(++this.lastTaskId, node, feed);
    this.tasks.set(task.id, task);
    this.lifecycleEvents.add({ task, payload: started });
    return task;
  }

  stop(task: LoopTask): void {
    task.isStopped = true;
    task.call?.abort();
    this.endTurns(task);
    this.tasks.delete(task.id);
    for (const event of this.lifecycleEvents) if (event.task === task) this.lifecycleEvents.delete(event);
    for (const timer of this.timers.values()) if (timer.task === task) this.timers.delete(timer.id);
    this.lifecycleEvents.add({ task, payload: { $case: 'stopped', value: true } });
  }

  setPaused(task: LoopTask, isPaused: boolean): void {
    task.isPaused = isPaused;
    if (isPaused) this.endTurns(task);
  }

  suspend(task: LoopTask): void {
    task.isSuspended = true;
    task.waitCount++;
    this.endTurns(task);
  }

  /** Lets a suspended handler continue in the next round. */
  resume(task: LoopTask, result: CallResult): void {
    task.isSuspended = false;
    task.inbox.unshift({ $case: 'resumed', value: result });
  }

  /** Returns undefined if the task has stopped. */
  findTask(id: number): LoopTask | undefined {
    return this.tasks.get(id);
  }

  /** Has no effect if the timer's application has stopped. */
  addTimer(options: TimerOptions): void {
    const task = options.taskId === 0 ? new LoopTask(++this.lastTaskId) : this.tasks.get(options.taskId);
    if (task !== undefined) this.arm({ ...options, task });
  }

  cancelTimer(id: number): void {
    this.timers.delete(id);
  }

  /** Returns the network time at which the next timer is due, or Infinity. */
  nextTimerAt(): number {
    const queue = this.timerQueue;
    while (queue.size > 0 && !this.isArmed(queue.peek() as Timer)) queue.take(queue.next);
    return queue.next;
  }

  /** Reports whether a new round would contain an event other than a timer that has become due. */
  hasReadyTask(): boolean {
    for (const { isRunnable, inbox, feed } of this.tasks.values())
      if (isRunnable && (inbox.length > 0 || feed?.isReady() === true)) return true;
    return false;
  }

  /** Begins a round with the timers that are due at the given time. Call this method only if `offer` has no events. */
  beginRound(at: number): void {
    for (const task of this.tasks.values()) {
      // A suspended task also collects its messages, so that they stay ahead of the timers that become due later.
      if (!task.isPaused) this.readFeed(task);
      if (!task.isRunnable) continue;
      if (task.inbox.length > 0) this.turns.add({ task, count: task.inbox.length });
      else if (task.node === undefined) this.tasks.delete(task.id);
    }
    const due: Timer[] = [];
    while (this.nextTimerAt() <= at) due.push(this.timerQueue.take(at) as Timer);
    for (const { id, task } of due.sort((a, b) => a.dueAt - b.dueAt || a.id - b.id)) {
      task.inbox.push({ $case: 'timerId', value: id });
      this.tasks.set(task.id, task);
      if (task.isRunnable) this.turns.add({ task, count: 1 });
    }
  }

  /** Returns the number of events that remain in the current round, including starts and stops. */
  countBacklog(): number {
    let size = this.lifecycleEvents.size;
    for (const { count } of this.turns) size += count;
    return size;
  }

  /** Returns the next events without removing them. They replace the client's batch. */
  offer(): LoopEvent[] {
    const lifecycleEvents = [...this.lifecycleEvents].filter(({ task }) => task.isStopped || !task.isPaused);
    const events = lifecycleEvents.map(({ task, payload }): LoopEvent => ({ taskId: task.id, payload }));
    const limit = events.length + MAX_BATCH_EVENTS;
    const offsets = new Map<LoopTask, number>();
    this.offered = lifecycleEvents;
    this.offeredAt = this.time.now;
    for (const turn of this.turns) {
      const { task, count } = turn;
      const offset = offsets.get(task) ?? 0;
      offsets.set(task, offset + count);
      for (const payload of task.inbox.slice(offset, offset + Math.min(count, limit - events.length))) {
        events.push({ taskId: task.id, payload });
        this.offered.push(turn);
        // End the batch after a large result, because one result can already fill the maximum size of a response.
        if (payload.$case === 'resumed' && isLarge(payload.value)) return events;
      }
      if (events.length === limit) break;
    }
    return events;
  }

  /** Removes the first `count` events of the client's batch. Throws INVALID_REQUEST if the batch is shorter. */
  consume(count: number, onConsumed: (task: LoopTask, payload: EventPayload) => void): void {
    if (count > this.offered.length)
      throw invalidRequest(`invalid consumed_event_count ${count}: the batch has ${this.offered.length} events`);
    for (const source of this.offered.splice(0, count)) {
      if ('payload' in source) {
        this.lifecycleEvents.delete(source);
        onConsumed(source.task, source.payload);
        continue;
      }
      if (--source.count === 0) this.turns.delete(source);
      const payload = source.task.inbox.shift();
      if (payload !== undefined) onConsumed(source.task, payload);
      if (payload?.$case !== 'resumed') source.task.waitCount = 0;
      if (payload?.$case === 'timerId') this.rearm(payload.value);
    }
  }

  /** Cancels all calls in progress. */
  close(): void {
    for (const task of this.tasks.values()) task.call?.abort();
  }

  private endTurns(task: LoopTask): void {
    for (const turn of this.turns) if (turn.task === task) this.turns.delete(turn);
  }

  private readFeed({ inbox, feed }: LoopTask): void {
    let capacity = this.time.isVirtual
      ? Number.POSITIVE_INFINITY
      : MAX_REAL_TIME_FEED_EVENTS - inbox.filter(({ $case }) => $case !== 'timerId').length;
    while (capacity-- > 0 && feed?.isReady() === true) inbox.push(feed.take());
  }

  private arm(timer: Timer): void {
    this.timers.set(timer.id, timer);
    this.timerQueue.put(timer.dueAt, timer);
  }

  private isArmed(timer: Timer): boolean {
    return this.timers.get(timer.id) === timer;
  }

  /** Schedules the next event of a timer that has fired, and skips the events that the timer has missed. */
  private rearm(id: number): void {
    const timer = this.timers.get(id);
    if (timer?.intervalMs === undefined) return this.cancelTimer(id);
    const [lateMicros, intervalMicros] = [toMicros(this.offeredAt - timer.dueAt), toMicros(timer.intervalMs)];
    const periods = Math.floor(lateMicros / intervalMicros) + 1;
    this.arm({ ...timer, dueAt: roundToMicroseconds(timer.dueAt + periods * timer.intervalMs) });
  }
}

function toMicros(ms: number): number {
  return Math.round(ms * 1_000);
}

/** Size above which the result of a call ends its batch. */
const LARGE_RESULT_BYTES = 8_192;

function isLarge({ responses }: CallResult): boolean {
  return responses.reduce((bytes, { length }) => bytes + length, 0) > LARGE_RESULT_BYTES;
}

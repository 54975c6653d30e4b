// The server side of one RunEventLoop stream: handles the client's requests, and runs the network between them.

import { type CallContext, Metadata } from 'nice-grpc-common';
import { toDuration, toTimestamp } from '../../../../clients/typescript/src/durations.js';
import { getRequiredScope } from '../../../api/access/method-scopes.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import type { RpcMethod } from '../../../api/rpc-method.js';
import { invalidRequest } from '../../../core/protocol/errors.js';
import type { Duration } from '../../../gen/google/protobuf/duration.js';
import type * as api from '../../../gen/peerster/v1alpha/network.js';
import { Waiter } from '../../../node/control/change-notifier.js';
import type { Time } from '../../engines/time.js';
import { EVENT_LOOP } from '../../engines/time-slicing.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import type { HostedNetwork } from '../hosted-network.js';
import { Applications } from './applications.js';
import { HandlerCalls, toCallError } from './handler-calls.js';
import { LivelockDetector } from './livelock.js';
import { LoopTracer } from './loop-tracer.js';
import { ReplyDetector } from './reply-detector.js';
import { Scheduler } from './scheduler.js';

/** Maximum network time between two checks of a condition that can change without an event. */
const CONDITION_INTERVAL_MS = 100;
/** The resolution of network time. */
const MIN_INTERVAL_MS = 0.001;

type Reply = Partial<Pick<api.RunEventLoopResponse, 'batch' | 'outcome'>>;

export class LoopSession {
  private readonly time: Time;
  private readonly scheduler: Scheduler;
  private readonly applications: Applications;
  private readonly calls: HandlerCalls;
  private readonly tracer: LoopTracer;
  private readonly replies: ReplyDetector;
  private readonly waiter = new Waiter();
  private readonly stopObserving: () => void;
  private detector = new LivelockDetector(0);
  private isInterrupted = false;
  /** Network time at which the latest round of the current run began. */
  private lastRoundAt = -1;
  /** The network's `lastCallAt` when the previous response was sent. */
  private respondedAt = 0;

  constructor(
    private readonly hosted: HostedNetwork,
    { clockSkew }: api.OpenLoop,
    methods: ReadonlyMap<string, RpcMethod>,
    private readonly stream: CallContext,
  ) {
    this.time = hosted.engine.time;
    this.scheduler = new Scheduler(this.time);
    const maxClockOffsetMs = readTime(clockSkew, 'clock_skew') ?? 0;
    this.applications = new Applications(hosted, this.scheduler, maxClockOffsetMs, () => this.waiter.wake());
    this.calls = new HandlerCalls(hosted, methods, stream);
    this.tracer = new LoopTracer(hosted.trace, this.time);
    this.replies = new ReplyDetector(hosted);
    this.stopObserving = hosted.engine.observe({
      onNodeChange: (_at, node, change) => {
        this.applications.onNodeChange(node, change);
        this.waiter.wake();
      },
    });
  }

  /** Returns the response to the `open` action. */
  describe(socketAddress = ''): api.RunEventLoopResponse {
    const virtualStartTime = this.time.isVirtual ? toTimestamp(this.time.toWall(0)) : undefined;
    const value = { seed: BigInt(this.hosted.engine.seed), virtualStartTime, socketAddress };
    return this.respond({ outcome: { $case: 'opened', value } });
  }

  /** Handles a request. Never rejects, because the response contains the error. */
  async handle(request: api.RunEventLoopRequest): Promise<api.RunEventLoopResponse> {
    try {
      const error = await this.applyProgress(request);
      for (const timer of request.newTimers) this.addTimer(timer);
      for (const id of request.canceledTimerIds) this.scheduler.cancelTimer(id);
      return this.respond(error ? { outcome: { $case: 'error', value: error } } : await this.perform(request));
    } catch (error) {
      const value = toCallError(error, { ...this.stream, trailer: Metadata() });
      return this.respond({ outcome: { $case: 'error', value } });
    }
  }

  /** Ends the current wait for events, or the next one if none is in progress. */
  interrupt(): void {
    this.isInterrupted = true;
    this.waiter.wake();
    // An idle emulator checks its pending conditions only when it has something to do.
    if (this.time.isVirtual) this.time.at(this.time.now, () => {}, 'as command');
  }

  close(): void {
    this.stopObserving();
    this.applications.close();
    this.scheduler.close();
  }

  private respond({ batch, outcome }: Reply): api.RunEventLoopResponse {
    this.respondedAt = this.hosted.lastCallAt = performance.now();
    this.tracer.onResponse();
    return { state: describeState(this.hosted), batch, outcome };
  }

  /** The detector for the current instant. Real time passes by itself, so it needs none. */
  private get livelock(): LivelockDetector | undefined {
    if (!this.time.isVirtual) return undefined;
    if (this.detector.at !== this.time.now) this.detector = new LivelockDetector(this.time.now);
    return this.detector;
  }

  private reportLivelock(description: string): Reply {
    const value = `livelock at ${(this.time.now / 1_000).toFixed(3)} s: ${description}`;
    return { outcome: { $case: 'livelock', value } };
  }

  /**
   * Consumes the events and applies the outputs in the order of the client. Returns the error of the first send that
   * has failed. The rest still takes effect, because the client does not repeat it.
   */
  private async applyProgress(request: api.RunEventLoopRequest): Promise<api.CallError | undefined> {
    const { consumedEventCount, outputs } = request;
    checkOutputs(request);
    this.tracer.onRequest();
    let consumed = 0;
    let firstError: api.CallError | undefined;
    for (const { taskId, consumedEventCount: count, output } of outputs) {
      this.consume(count - consumed);
      consumed = count;
      const task = this.scheduler.findTask(taskId);
      if (output?.$case === 'log') this.tracer.onLog(task ?? taskId, output.value);
      if (output?.$case === 'error') this.tracer.onError(task ?? taskId, output.value);
      if (output?.$case !== 'send' || task === undefined) continue;
      this.tracer.endBackdating();
      this.replies.onSend(task, output.value.destination);
      const error = await this.calls.send(task, output.value);
      this.livelock?.recordCause(`a handler of ${this.hosted.engine.names[task.node ?? -1] ?? 'the loop'}`);
      firstError ??= error;
    }
    this.consume(consumedEventCount - consumed);
    return firstError;
  }

  private consume(count: number): void {
    this.scheduler.consume(count, (task, payload) => {
      this.tracer.onConsumed(task, payload);
      this.replies.onConsumed(task, payload);
    });
    this.livelock?.recordEvents(count);
  }

  private addTimer({ id, taskId, dueTime, interval, handler }: api.LoopTimer): void {
    const dueAt = readTime(dueTime, 'due_time') ?? 0;
    const intervalMs = interval && Math.max(MIN_INTERVAL_MS, readTime(interval, 'interval') as number);
    this.scheduler.addTimer({ id, taskId, dueAt, intervalMs });
    if (dueAt <= this.time.now) this.livelock?.recordCause(handler);
  }

  private perform({ action }: api.RunEventLoopRequest): Reply | Promise<Reply> {
    if (action?.$case === 'open') throw invalidRequest('the event loop is already open');
    if (action?.$case === 'next') return this.nextBatch(action.value);
    if (action?.$case === 'call') return this.call(action.value);
    if (action?.$case === 'start') this.applications.assign(action.value);
    return {};
  }

  /** Returns the events that are already scheduled, including the starts of the nodes that have just come up. */
  private async offer(): Promise<api.LoopEventBatch> {
    const { applications } = this;
    for (applications.update(); applications.isConnecting; applications.update()) await this.waiter.wait();
    return this.createBatch();
  }

  private createBatch(): api.LoopEventBatch {
    this.livelock?.recordBacklog(this.scheduler.countBacklog());
    return { events: this.scheduler.offer() };
  }

  private async nextBatch(next: api.NextEvents): Promise<Reply> {
    for (const id of next.canceledCallTaskIds) this.scheduler.findTask(id)?.call?.abort();
    if (next.canceledCallTaskIds.length > 0) await drainPromises(); // The calls must end before the clock advances.
    return next.wait ? this.awaitBatch(next) : this.refreshBatch();
  }

  private async refreshBatch(): Promise<Reply> {
    // Start livelock detection again. A test may send a message and run the loop any number of times at one instant,
    // and those rounds together would look like a livelock.
    this.detector = new LivelockDetector(this.time.now);
    this.lastRoundAt = -1;
    return { batch: await this.offer() };
  }

  private async awaitBatch(next: api.NextEvents): Promise<Reply> {
    const { time, scheduler } = this;
    const deadline = readTime(next.deadline, 'deadline') ?? Number.POSITIVE_INFINITY;
    const wakeAt = this.mustPoll(next) ? roundToMicroseconds(time.now + CONDITION_INTERVAL_MS) : deadline;
    const end: Reply = { batch: { events: [] }, outcome: { $case: 'deadlineReached', value: true } };
    let batch = await this.offer();
    if (batch.events.length > 0) return { batch };
    // Real time passes while handlers run, so a steady flow of events must not extend the run.
    if (this.lastRoundAt > deadline) return end;
    const livelock = this.livelock?.check();
    if (livelock !== undefined) return this.reportLivelock(livelock);
    this.replies.onRoundEnd();
    do {
      await this.runNetwork(Math.min(wakeAt, deadline, scheduler.nextTimerAt()));
      batch = await this.offer();
      if (batch.events.length > 0) break;
      this.lastRoundAt = roundToMicroseconds(time.now);
      scheduler.beginRound(Math.min(this.lastRoundAt, deadline));
      batch = this.createBatch();
      if (batch.events.length === 0 && this.lastRoundAt >= deadline) return end;
    } while (batch.events.length === 0 && this.lastRoundAt < wakeAt && !this.isInterrupted);
    this.isInterrupted = false;
    return { batch };
  }

  /** Reports whether the run's condition can change without an event. */
  private mustPoll({ hasCondition, conditionReadClock }: api.NextEvents): boolean {
    const mayHaveReadNetwork = this.hosted.lastCallAt !== this.respondedAt;
    return hasCondition && (!this.time.isVirtual || conditionReadClock || mayHaveReadNetwork);
  }

  /** Runs the network until the loop may have an event, or until the network time `end`. */
  private async runNetwork(end: number): Promise<void> {
    const { time, waiter } = this;
    const isReady = (): boolean => this.isInterrupted || this.applications.hasChanged || this.scheduler.hasReadyTask();
    if (!time.isVirtual) {
      if (isReady() || end <= time.now) return;
      const cancelTimer = time.at(end, () => waiter.wake());
      return waiter.wait().finally(cancelTimer);
    }
    // Wait even if an event is ready, so that everything else that is due at this instant happens first.
    const release = time.drive?.();
    await time.until(isReady, Math.max(0, end - time.now)).finally(release);
    await drainPromises();
  }

  private async call(call: api.HandlerCall): Promise<Reply> {
    const { scheduler, applications, calls } = this;
    const isRead = getRequiredScope(call.method) === 'read';
    if (!isRead) this.livelock?.recordCause(call.handler);
    const livelock = isRead
      ? this.livelock?.recordRead(call.handler, `${call.method} ${call.node} ${call.request.join()}`)
      : this.livelock?.check();
    if (livelock !== undefined) return this.reportLivelock(livelock);
    let isBatchStale = applications.hasChanged;
    applications.update();
    const task = scheduler.findTask(call.taskId);
    if (task === undefined) return { batch: await this.offer() };
    if (task.isSuspended) throw invalidRequest(`task ${task.id} is suspended; wait for its "resumed" event`);
    this.replies.onCall(task, call);

    // Whether a call suspends its task must not depend on the speed of the machine. A call that can wait for virtual
    // time therefore counts as waiting if it needs more than the pending promise callbacks.
    const pending = calls.run(task, call);
    const result = await (task.isPaused || calls.canSuspend(call) ? Promise.race([pending, drainPromises()]) : pending);
    isBatchStale ||= applications.hasChanged;
    applications.update();
    if (result !== undefined && task.isRunnable)
      return { outcome: { $case: 'result', value: result }, batch: isBatchStale ? await this.offer() : undefined };
    scheduler.suspend(task);
    this.tracer.onSuspended(task, call);
    this.livelock?.recordWait(task.waitCount);
    void pending.then((value) => {
      scheduler.resume(task, value);
      this.waiter.wake();
    });
    return { batch: await this.offer() };
  }
}

export function describeState({ incarnation, engine, nodeChangeCount }: HostedNetwork): api.NetworkState {
  return { networkId: incarnation, time: toDuration(roundToMicroseconds(engine.time.now)), nodeChangeCount };
}

/** Throws INVALID_REQUEST if an output is empty, or if its position among the consumed events is impossible. */
function checkOutputs({ outputs, consumedEventCount: max }: api.RunEventLoopRequest): void {
  let min = 0;
  for (const [index, { consumedEventCount: count, output }] of outputs.entries()) {
    if (output === undefined) throw invalidRequest(`outputs[${index}] is empty; set "send", "log" or "error"`);
    if (count < min || count > max)
      throw invalidRequest(
        `invalid outputs[${index}].consumed_event_count ${count}: must be between ${min} and ${max}`,
      );
    min = count;
  }
}

/** Converts an optional duration to milliseconds, with the resolution of network time. */
function readTime(duration: Duration | undefined, field: string): number | undefined {
  return duration && roundToMicroseconds(toMilliseconds(duration, field));
}

function drainPromises(): Promise<undefined> {
  return new Promise((resolve) => EVENT_LOOP.afterPromises(() => resolve(undefined)));
}

// An event loop that runs a user's application on the nodes of a network, or on a standalone node. The source decides
// the order of all events and timers, and the loop only runs their handlers (docs/design/event-loop.md).
//
// Invariant: the server has all outputs of handlers and all consumed events before a run ends, and before a handler or a
// condition makes a call outside the loop's stream.

import { createHash, randomUUID } from 'node:crypto';
import { Status } from 'nice-grpc-common';
import {
  MessageKind,
  type NodeMessage,
  type SendMessageRequest,
  type SendMessageResponse,
} from '../../../src/gen/peerster/v1/node.js';
import * as api from '../../../src/gen/peerster/v1alpha/network.js';
import { fromDuration, fromTimestamp, toDuration } from './durations.js';
import { ArgumentTypeError, invalidRequestError, invalidStateError, PeersterError } from './errors.js';
import { isStartOrStop, loopClosedError, NetworkSource, NodeSource } from './event-sources.js';
import { fromCallError, handlerContext, Invocation, runningLoops, type Send, stateListeners } from './handler-calls.js';
import { createConsole, toBestEffortSend, toTraceText, UnsentChanges } from './handler-outputs.js';
import type { MemberUpdate } from './member-watch.js';
import { Network } from './network.js';
import type { Node } from './node.js';
import { type CallOptions, requireDuration, requireTimeout, type WaitOptions } from './options.js';
import { type NodeSelector, requireNodes } from './selection.js';

const DEFAULT_TIMEOUT_MS = 60_000;
/** Requests a new batch without letting time pass. */
const REFRESH = { $case: 'next', value: api.NextEvents.fromPartial({}) } as const;

/** A function that the loop calls. If it returns a promise, the application's next handler waits for the promise. */
export type Handler<Arguments extends unknown[] = []> = (...args: Arguments) => unknown;

/** A scheduled call. */
export interface Timer {
  /** Prevents all further calls. */
  cancel(): void;
}

/** One instance of an application. When its node stops, its timers end, and a waiting handler never continues. */
export interface Application {
  readonly node: Node;
  /** The name of the node. */
  readonly name: string;
  /**
   * The application's logger. In a network, its lines go to the trace with the node and the network time, and never
   * affect the run. On a standalone node, this is the global `console`.
   */
  readonly console: Console;
  /** Returns the Unix time in milliseconds: the machine's clock, or on the emulator, a fixed date plus virtual time. */
  time(): number;
  /** Returns a number in [0, 1). The sequence depends on the network's seed, the node and its number of starts. */
  random(): number;
  /**
   * Adds a handler for every entry of the node's log from its beginning, including own messages and gaps. `topic`
   * selects the messages with that topic, and gaps, which may hide such messages. If retention has deleted the
   * beginning of the log, the first entry has the kind `MESSAGE_KIND_TRUNCATED`, whatever the topic.
   */
  onMessage(handler: Handler<[message: NodeMessage]>, options?: { readonly topic?: string }): void;
  /**
   * Adds a handler that runs once, after the node's log and what the node was missing from its reachable neighbors.
   * Timers do not wait for the log, so start the timers that need current state from this handler.
   */
  onCaughtUp(handler: Handler): void;
  /** Adds a handler for a snapshot of the members, and then each change. Throws `INVALID_STATE` without membership. */
  onMemberChange(handler: Handler<[update: MemberUpdate]>): void;
  /** Calls the handler once, after `delay` milliseconds of network time. */
  callLater(delay: number, handler: Handler): Timer;
  /** Calls the handler every `interval` milliseconds of network time. Missed calls are combined into one call. */
  callEvery(interval: number, handler: Handler): Timer;
}

type Payload = NonNullable<api.LoopEvent['payload']>;
type Factory = { readonly create: Handler<[Application]>; readonly instances: Map<string, unknown> };
type Subscription = { readonly role: string; readonly handler: Handler<[never]>; readonly topic?: string | undefined };

/** The loop's state for one instance of an application. */
interface Task extends Factory {
  readonly id: number;
  readonly name: string;
  readonly subscriptions: Subscription[];
  /** The handlers that have yet to receive the current event. */
  remaining: Subscription[];
  /** The responses to earlier best-effort sends, by kind of payload and destination. */
  readonly acceptedSends: Map<string, SendMessageResponse>;
}

/**
 * Runs an application on each node of a network, or on a standalone node. Handlers run one at a time, and only during
 * `start`, `runFor` and `runUntil`. In a network, a call that waits, such as a send with `minReplicas`, suspends only
 * the handler's own application. This class is experimental.
 *
 * In virtual time, the network's `advance`, `awaitConverged` and `runUntil` would skip the applications. From `start`
 * until `close`, they therefore fail with `INVALID_STATE`, unless a handler calls them.
 *
 * In an emulated network, the same seed reproduces the same run. At one instant, starts and stops come first, then
 * messages and member changes, then timers. `setTimeout`, `Date.now` and `Math.random` are not deterministic.
 *
 * @example
 * ```ts
 * await using loop = new EventLoop(network);
 * const inboxes = await loop.start((app) => {
 *   const texts: string[] = [];
 *   app.onMessage(({ text }) => texts.push(text));
 *   app.callLater(1_000 * app.random(), () => app.node.send(`hello from ${app.name}`));
 *   return texts;
 * });
 * await loop.runUntil(() => network.nodes.every(({ name }) => inboxes.get(name)?.length === network.nodes.length));
 * ```
 */
export class EventLoop implements AsyncDisposable {
  private readonly network: Network | undefined;
  private readonly source: NetworkSource | NodeSource;
  private readonly factories: Factory[] = [];
  private readonly tasks = new Map<number, Task>();
  /** IDs of the tasks whose start function has not returned. */
  private readonly starting = new Set<number>();
  /** The running handler and the suspended handlers, by task ID. */
  private readonly invocations = new Map<number, Invocation>();
  private readonly timers = new Map<number, api.LoopTimer & { readonly callback: Handler }>();
  private lastTimerId = 0;
  private readonly unsent = new UnsentChanges();
  private isExchanging = false;
  private flushing: Promise<void> | undefined;
  private batch = { events: [] as api.LoopEvent[], nodeChangeCount: 0, isStale: false };
  private opening: Promise<void> | undefined;
  private networkId: string | undefined;
  /** Unix time at network time 0. Undefined in real time. */
  private virtualStart: number | undefined;
  private readonly clock = { time: 0, receivedAt: 0, wasRead: false };
  private state: 'idle' | 'running' | 'waiting' = 'idle';
  private closing: Promise<void> | undefined;

  /**
   * @param target - A network, or a standalone node, whose application starts again after each lost connection.
   * @param options - `clockSkew` is the maximum offset of each node's {@link Application.time} from the true time, in
   *   milliseconds and in either direction. The offsets are drawn from the network's seed. Default: 0.
   * @throws {PeersterError} `INVALID_REQUEST` for a node of a network, or for `clockSkew` with a standalone node.
   */
  constructor(
    private readonly target: Network | Node,
    private readonly options: { readonly clockSkew?: number } = {},
  ) {
    if (target instanceof Network) this.network = target;
    else if (target.isInNetwork)
      throw invalidRequestError(
        `${target.name} is a node of a network: pass the network, and select the node in start`,
      );
    if (requireDuration('clockSkew', options.clockSkew ?? 0) > 0 && this.network === undefined)
      throw invalidRequestError('clockSkew requires a network, because the offsets are drawn from its seed');
    this.source = target instanceof Network ? new NetworkSource(target.rpc) : new NodeSource(target);
  }

  /**
   * Starts an application on nodes, and runs until `create` has returned. In a handler, the start follows that handler.
   *
   * @param create - Called at every start of a node. It adds handlers and timers, and returns the application's state.
   * @param nodes - Nodes, names, ranges or patterns. Default: `*`. Patterns include the nodes that are added later.
   * @returns A live map from node name to the result of `create`. It contains only running and paused nodes.
   * @throws {PeersterError} `UNKNOWN_NODE`, `HANDLER_FAILED`, or `INVALID_STATE` if a node already has an application.
   */
  async start<T>(create: (app: Application) => T, ...nodes: NodeSelector[]): Promise<ReadonlyMap<string, Awaited<T>>> {
    if (typeof create !== 'function') throw new TypeError(`create must be a function, but got ${typeof create}`);
    if (this.state !== 'idle' && handlerContext.getStore() === undefined)
      throw invalidStateError('the event loop is already running: call start from a handler, or between runs');
    const instances = new Map<string, Awaited<T>>();
    const selection = api.NodeSelection.fromPartial(nodes.length === 0 ? { all: true } : requireNodes(...nodes));
    const factoryId = this.factories.push({ create, instances }) - 1;
    this.batch.isStale = true;
    await this.exchange({ $case: 'start', value: { factoryId, nodes: selection } });
    if (this.virtualStart !== undefined && this.closing === undefined) this.network?.loopsWithApplications.add(this);
    if (this.state === 'idle') await this.runUntil(() => this.starting.size === 0);
    return instances;
  }

  /** Returns the Unix time in milliseconds, like {@link Application.time} but without skew. */
  async time(): Promise<number> {
    if (this.state === 'idle' || this.networkId === undefined) await this.exchange(undefined);
    return this.unixTime();
  }

  /** Like {@link Application.callLater}, but independent of any node. On an unused loop, the delay starts at first use. */
  callLater(delay: number, handler: Handler): Timer {
    return this.schedule('delay', delay, handler);
  }

  /** Like {@link Application.callEvery}, but independent of any node. */
  callEvery(interval: number, handler: Handler): Timer {
    return this.schedule('interval', interval, handler);
  }

  /**
   * Runs the applications for `ms` milliseconds of network time. Default: until the signal is aborted. Neither the
   * signal nor {@link EventLoop.close} interrupts a running handler, so the run ends only after that handler.
   *
   * @throws {PeersterError} `HANDLER_FAILED` for a livelock, or if a handler throws an error, which is the `cause`.
   */
  async runFor(ms = Number.POSITIVE_INFINITY, { signal }: CallOptions = {}): Promise<void> {
    await this.run(requireTimeout('duration', ms), undefined, signal);
  }

  /**
   * Runs the applications, if any, until the condition is true. The loop checks the condition after every handler. If
   * the condition reads the clock or the network, the loop also checks it every 100 ms of network time.
   *
   * The map from `start` omits nodes that are down, so `every` over its values ignores those nodes, and is true if all
   * nodes are down. Iterate over `network.nodes` instead.
   *
   * @throws {TypeError} If the condition returns a function, a generator or a collection, which is always truthy.
   * @throws {PeersterError} `TIMED_OUT` after `timeout` (default: 60,000 ms), or `HANDLER_FAILED`.
   */
  async runUntil(condition: () => boolean | Promise<boolean>, options: WaitOptions = {}): Promise<void> {
    const { timeout = DEFAULT_TIMEOUT_MS } = options;
    if (await this.run(requireTimeout('timeout', timeout), condition, options.signal)) return;
    const limit = `${timeout / 1_000} s of ${this.virtualStart === undefined ? 'real' : 'virtual'} time`;
    let message = `the condition was still false after ${limit}`;
    for (const each of [...this.invocations.values()].slice(0, 3))
      message += `; ${each.description} is waiting for a call`;
    const explanation = await this.network?.explain();
    if (explanation?.converged === false) message += `: ${explanation.description}`;
    throw new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
  }

  /** Ends all applications and timers. A run in progress fails with `CLIENT_CLOSED`. The nodes keep running. */
  async close(): Promise<void> {
    if (this.hasUnsentEvents) await this.flush().catch(() => {}); // The network may be gone, and the loop with it.
    this.network?.loopsWithApplications.delete(this);
    await (this.closing ??= this.source.close());
  }

  /** Calls {@link EventLoop.close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns true as soon as the condition holds, or false after `ms` milliseconds. */
  private async run(ms: number, condition: Handler | undefined, signal: AbortSignal | undefined): Promise<boolean> {
    if (this.state !== 'idle')
      throw invalidStateError('the event loop is already running: in a handler, use callLater instead of waiting');
    this.state = 'running';
    signal?.addEventListener('abort', this.wake);
    // Like a condition that reads the clock, a condition that reads a watch can change without an event.
    const onWatchRead = (): void => void (this.clock.wasRead = true);
    const entry = { networks: this.network?.rpc, flush: () => this.flush(), onWatchRead };
    runningLoops.add(entry);
    try {
      const isMet = await this.runHandlers(ms, condition, signal);
      await this.flush();
      return isMet;
    } catch (error) {
      await this.flush().catch(() => {}); // The first error is more useful.
      throw error;
    } finally {
      runningLoops.delete(entry);
      signal?.removeEventListener('abort', this.wake);
      this.state = 'idle';
    }
  }

  private async runHandlers(ms: number, condition?: Handler, signal?: AbortSignal): Promise<boolean> {
    await this.exchange(REFRESH);
    const deadline = Number.isFinite(ms) ? toDuration(this.clock.time + ms) : undefined;
    let hasEnded = false;
    for (;;) {
      const isCurrent = !this.batch.isStale && this.starting.size === 0 && !isStartOrStop(this.batch.events[0]);
      this.clock.wasRead = false;
      if ((hasEnded || isCurrent) && isConditionMet(await condition?.())) return true;
      if (hasEnded) return false;
      signal?.throwIfAborted();
      hasEnded = await this.step({ deadline, hasCondition: condition !== undefined });
      // Real time passes during the next handler.
      if (this.virtualStart === undefined && this.unsent.hasOutputs) await this.flush();
    }
  }

  /** Runs at most one handler, or fetches a batch. Returns whether the run has reached its deadline. */
  private async step(run: Pick<api.NextEvents, 'deadline' | 'hasCondition'>): Promise<boolean> {
    const [event] = this.batch.events;
    if (this.batch.isStale || this.closing !== undefined) await this.exchange(REFRESH);
    else if (event !== undefined) await this.dispatch(event.taskId, event.payload as Payload);
    else {
      this.state = 'waiting';
      const canceledCallTaskIds = [...this.invocations].flatMap(([id, each]) => (each.isCallCanceled ? id : []));
      const value = { ...run, wait: true, conditionReadClock: this.clock.wasRead, canceledCallTaskIds };
      const { outcome } = await this.exchange({ $case: 'next', value });
      this.state = 'running';
      return outcome?.$case === 'deadlineReached';
    }
    return false;
  }

  /** Runs at most one handler for the batch's first event. The event is consumed when its last handler begins. */
  private async dispatch(id: number, payload: Payload): Promise<void> {
    const task = this.tasks.get(id);
    const [role, argument] = toDelivery(payload);
    if (task !== undefined && role !== undefined) {
      if (task.remaining.length === 0)
        task.remaining = task.subscriptions.filter((each) => each.role === role && matchesTopic(each, payload));
      const handler = task.remaining.shift()?.handler;
      if (task.remaining.length === 0) this.consume();
      if (handler !== undefined) await this.invoke(id, describe(role, handler, task), () => handler(argument as never));
      return;
    }
    this.consume();
    if (payload.$case === 'started') await this.startTask(id, payload.value);
    if (payload.$case === 'stopped') this.stopTask(id);
    if (payload.$case === 'resumed') await this.serve(id, payload.value);
    if (payload.$case === 'timerId') await this.fireTimer(id, payload.value);
  }

  private async fireTimer(taskId: number, timerId: number): Promise<void> {
    const timer = this.timers.get(timerId);
    if (timer === undefined) return;
    if (timer.interval === undefined) this.timers.delete(timerId);
    await this.invoke(taskId, timer.handler, timer.callback);
  }

  private consume(): void {
    this.batch.events.shift();
    this.unsent.current.consumedEventCount++;
  }

  private startTask(id: number, { node: name, factoryId, ...started }: api.ApplicationStarted): Promise<void> {
    const factory = this.factories[factoryId] as Factory;
    const task: Task = { ...factory, id, name, subscriptions: [], remaining: [], acceptedSends: new Map() };
    const log = (value: api.LogLine): void => {
      if (this.tasks.has(id) && this.closing === undefined) this.unsent.addOutput(id, { $case: 'log', value });
    };
    let appConsole = this.network === undefined ? console : undefined;
    const app: Application = {
      node: this.target instanceof Network ? this.target.node(name) : this.target,
      name,
      get console() {
        return (appConsole ??= createConsole(log));
      },
      time: () => this.unixTime() + Number(started.clockOffsetMicros) / 1_000,
      random: createRandom(started.randomSeed || randomUUID()),
      onMessage: (handler, { topic } = {}) => void task.subscriptions.push({ role: 'message handler', handler, topic }),
      onCaughtUp: (handler) => void task.subscriptions.push({ role: 'catch-up handler', handler }),
      onMemberChange: (handler) => {
        if (!started.hasMembership)
          throw invalidStateError(`${name} runs without membership: start it with the join or membership option`);
        task.subscriptions.push({ role: 'member handler', handler });
      },
      callLater: (delay, handler) => this.schedule('delay', delay, handler, task),
      callEvery: (interval, handler) => this.schedule('interval', interval, handler, task),
    };
    this.tasks.set(id, task);
    this.starting.add(id);
    return this.invoke(id, describe('start function', task.create, task), async () => {
      const instance = await task.create(app);
      if (this.starting.delete(id)) task.instances.set(name, instance);
    });
  }

  private stopTask(id: number): void {
    const task = this.tasks.get(id);
    task?.instances.delete(task.name);
    for (const each of [this.tasks, this.starting, this.invocations]) each.delete(id);
    for (const timer of this.timers.values()) if (timer.taskId === id) this.cancel(timer.id);
  }

  private invoke(taskId: number, description: string, handler: Handler): Promise<void> {
    const send: Send = (node, request, call) => {
      const task = this.tasks.get(taskId);
      return task?.name === node && this.virtualStart !== undefined
        ? this.send(task, invocation, request, call)
        : call();
    };
    const invocation = new Invocation(description, send, this.wake);
    this.invocations.set(taskId, invocation);
    // Code that outlives its handler, for example by awaiting a timer, becomes part of the handler that wakes it.
    const current = () => (invocation.hasEnded ? this.invocations.get(taskId) : invocation);
    const find = (networks: object) => (networks === this.network?.rpc ? current() : undefined);
    void handlerContext.run(find, () => invocation.start(handler));
    return this.serve(taskId, undefined);
  }

  /**
   * Turns a best-effort send into an output if the send cannot fail. Only the node can tell whether it accepts a
   * destination and a kind of payload, so the first such send is a call.
   */
  private async send(
    task: Task,
    invocation: Invocation,
    request: SendMessageRequest,
    call: () => Promise<SendMessageResponse>,
  ): Promise<SendMessageResponse> {
    const value = toBestEffortSend(request);
    if (value === undefined) return call();
    const kind = `${value.payload?.$case} ${value.destination}`;
    let response = task.acceptedSends.get(kind);
    const isReady = this.invocations.get(task.id) === invocation && !invocation.isCalling && this.closing === undefined;
    if (response !== undefined && isReady && this.unsent.fullRequests.length === 0)
      this.unsent.addOutput(task.id, { $case: 'send', value });
    else {
      response = { ...(await call()), resumeToken: '' }; // The log position would be outdated for later sends.
      task.acceptedSends.set(kind, response);
    }
    return { ...response };
  }

  /** Serves the calls of a handler until the handler ends or the server suspends it. */
  private async serve(taskId: number, result: api.CallResult | undefined): Promise<void> {
    const invocation = this.invocations.get(taskId);
    if (invocation === undefined) return;
    const handler = invocation.description;
    try {
      do {
        const call = await invocation.advance(result).catch((cause) => this.fail(taskId, handler, cause));
        if (!call) return void this.invocations.delete(taskId);
        const value = { ...call, taskId, handler, timeout: undefined };
        const { outcome } = await this.exchange({ $case: 'call', value });
        result = outcome?.$case === 'result' ? outcome.value : undefined;
      } while (result !== undefined);
    } catch (error) {
      this.invocations.delete(taskId);
      if (this.starting.has(taskId)) this.stopTask(taskId);
      throw error;
    }
  }

  /** Throws HANDLER_FAILED, unless the application has crashed together with its node. */
  private async fail(id: number, handler: string, cause: unknown): Promise<void> {
    const message = `${handler} failed at ${(this.now / 1_000).toFixed(3)} s: ${String(cause)}`;
    const response = cause instanceof PeersterError ? await this.exchange(REFRESH) : undefined;
    if (response?.batch?.events.some(({ taskId, payload }) => taskId === id && payload?.$case === 'stopped')) return;
    if (this.network !== undefined)
      this.unsent.addOutput(id, { $case: 'error', value: toTraceText(String(cause).replace(/\n.*/s, '')) });
    throw new PeersterError(Status.ABORTED, 'HANDLER_FAILED', message, {}, cause);
  }

  private schedule(kind: 'delay' | 'interval', ms: number, callback: Handler, task?: Task): Timer {
    if (kind === 'interval' && ms === 0) throw invalidRequestError('invalid interval 0: must be positive');
    const id = ++this.lastTimerId;
    const dueTime = toDuration(this.now + requireDuration(kind, ms));
    const interval = kind === 'interval' ? toDuration(ms) : undefined;
    const timer = { id, taskId: task?.id ?? 0, dueTime, interval, handler: describe('timer', callback, task) };
    if (task === undefined || this.tasks.has(task.id)) {
      this.timers.set(id, { ...timer, callback });
      this.unsent.current.newTimers.push(timer);
      this.wake();
    }
    return { cancel: () => this.cancel(id) };
  }

  private cancel(id: number): void {
    if (this.timers.delete(id)) this.unsent.current.canceledTimerIds.push(id);
  }

  private readonly wake = (): void => {
    if (this.state === 'waiting' && this.closing === undefined) this.source.interrupt();
  };

  private async open(): Promise<void> {
    const value = { network: this.network?.name ?? '', clockSkew: toDuration(this.options.clockSkew ?? 0) };
    const request = api.RunEventLoopRequest.fromPartial({ action: { $case: 'open', value } });
    const { state, outcome } = await this.source.exchange(request);
    const start = outcome?.$case === 'opened' ? outcome.value.virtualStartTime : undefined;
    this.networkId = state?.networkId;
    this.virtualStart = start && fromTimestamp(start);
    this.observe(state);
    stateListeners.add(new WeakRef(this.observe));
    // Timers that were created before the clock was known count from time 0.
    for (const timer of this.unsent.current.newTimers)
      timer.dueTime = toDuration(this.now + fromDuration(timer.dueTime));
  }

  /** Consumed events count too, so that the trace is the same with and without log lines. */
  private get hasUnsentEvents(): boolean {
    return this.network !== undefined && (this.unsent.hasOutputs || this.unsent.current.consumedEventCount > 0);
  }

  /** Sends the outputs, unless a request with an action is in progress, which has already taken them. */
  private async flush(): Promise<void> {
    while (this.flushing !== undefined) await this.flushing;
    if (this.isExchanging || this.closing !== undefined || !this.hasUnsentEvents) return;
    const sent = this.sendChanges(undefined);
    const end = (): void => void (this.flushing = undefined);
    this.flushing = sent.then(end, end);
    await sent;
  }

  /** Sends an action together with everything that has happened since the previous request. */
  private async exchange(action: api.RunEventLoopRequest['action']): Promise<api.RunEventLoopResponse> {
    if (this.networkId === undefined && this.closing === undefined) await (this.opening ??= this.open());
    while (this.flushing !== undefined) await this.flushing;
    if (this.closing !== undefined) throw loopClosedError();
    this.isExchanging = true;
    try {
      return await this.sendChanges(action);
    } finally {
      this.isExchanging = false;
    }
  }

  private async sendChanges(action: api.RunEventLoopRequest['action']): Promise<api.RunEventLoopResponse> {
    const { fullRequests } = this.unsent;
    for (let full = fullRequests.shift(); full !== undefined; full = fullRequests.shift()) await this.request(full);
    return this.request(this.unsent.take(action));
  }

  private async request(request: api.RunEventLoopRequest): Promise<api.RunEventLoopResponse> {
    const { state, batch, outcome } = await this.source.exchange(request);
    if (batch !== undefined) this.batch = { ...batch, nodeChangeCount: state?.nodeChangeCount ?? 0, isStale: false };
    this.observe(state);
    if (outcome?.$case === 'livelock') throw new PeersterError(Status.ABORTED, 'HANDLER_FAILED', outcome.value);
    if (outcome?.$case === 'error') throw await fromCallError(outcome.value);
    return { state, batch, outcome };
  }

  private readonly observe = (state: api.NetworkState | undefined): void => {
    if (state === undefined || state.networkId !== this.networkId) return;
    this.clock.time = Math.max(this.clock.time, fromDuration(state.time));
    this.clock.receivedAt = performance.now();
    this.batch.isStale ||= state.nodeChangeCount > this.batch.nodeChangeCount;
  };

  /** The network time in milliseconds, or 0 until the loop is open. */
  private get now(): number {
    const isReal = this.networkId !== undefined && this.virtualStart === undefined;
    return this.clock.time + (isReal ? performance.now() - this.clock.receivedAt : 0);
  }

  private unixTime(): number {
    this.clock.wasRead = true;
    return this.virtualStart === undefined ? Date.now() : this.virtualStart + this.now;
  }
}

/** Returns the role of the handlers that receive an event, and their argument. */
function toDelivery({ $case, value }: Payload): [role?: string, argument?: unknown] {
  if ($case === 'message') return ['message handler', value];
  if ($case === 'memberSnapshot') return ['member handler', { kind: 'snapshot', ...value }];
  if ($case === 'memberChange') return ['member handler', { kind: 'change', ...value }];
  return $case === 'caughtUp' ? ['catch-up handler'] : [];
}

function matchesTopic({ topic }: Subscription, { $case, value }: Payload): boolean {
  if (topic === undefined || $case !== 'message') return true;
  return value.topic === topic || value.gap !== undefined || value.kind === MessageKind.MESSAGE_KIND_TRUNCATED;
}

/** Names a handler for error messages. */
function describe(role: string, { name }: Handler<[never]>, task: Task | undefined): string {
  return `the ${role}${name && ` ${name}`} of ${task?.name ?? 'the event loop'}`;
}

/** Returns a generator of numbers in [0, 1) that hashes the key and a counter. */
function createRandom(key: string): () => number {
  let count = 0;
  return () => createHash('sha256').update(`${key}/${count++}`).digest().readUIntBE(0, 6) / 2 ** 48;
}

/** Converts a condition's result to a boolean. The result can have any type, because test runners do not check types. */
function isConditionMet(result: unknown): boolean {
  if (!result) return false;
  const isIterable = typeof result === 'object' && (Symbol.iterator in result || Symbol.asyncIterator in result);
  if (!isIterable && typeof result !== 'function') return true;
  throw new ArgumentTypeError(
    `the condition returned ${Object.prototype.toString.call(result)}, which is always truthy: return a boolean, ` +
      'for example network.nodes.every(({ name }) => counters.get(name)?.value === 9)',
  );
}

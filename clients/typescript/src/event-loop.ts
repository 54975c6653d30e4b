// An event loop that runs a user's application on the nodes of a network, or on a standalone node.
//
// The loop polls its source once before every handler and timer. A node that was killed in one handler therefore runs
// no further handler, and virtual time only advances while no handler runs.

import { createHash, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Status } from 'nice-grpc-common';
import type { Member, NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { type ApplicationEvent, ApplicationLifecycle } from '../../../src/gen/peerster/v1alpha/network.js';
import { CLIENT_CLOSED, invalidRequestError, invalidStateError, PeersterError } from './errors.js';
import { type EventSource, NetworkSource, NodeSource, PAST } from './event-sources.js';
import type { MemberUpdate } from './member-watch.js';
import { Network } from './network.js';
import type { Node } from './node.js';
import type { CallOptions, WaitOptions } from './options.js';
import { type NodeSelector, nameOf } from './selection.js';

const DEFAULT_TIMEOUT_MS = 60_000;
/** Maximum network time between two checks of a condition, in milliseconds. */
const CHECK_INTERVAL_MS = 100;
/** On real sockets, a call can fail before the stop of its node is noticed. The loop waits this long for the stop. */
const STOP_NOTICE = { attempts: 50, intervalMs: 20 };

/** A function that the loop calls. If it returns a promise, the loop awaits the promise before it does anything else. */
export type Handler<Arguments extends unknown[] = []> = (...args: Arguments) => unknown;

/** A scheduled call. */
export interface Timer {
  /** Prevents all further calls. */
  cancel(): void;
}

/** One run of an application on one node. Its handlers and timers end when the node stops. */
export interface Application {
  readonly node: Node;
  /** The name of the node. */
  readonly name: string;
  /** Returns the network time, in milliseconds. */
  time(): number;
  /** Returns a number in [0, 1). The sequence depends on the network's seed, the node and its number of starts. */
  random(): number;
  /**
   * Adds a handler for every entry of the node's log from its beginning, including own messages and gaps.
   *
   * Timers do not wait for the log. After a restart, a timer can fire before the node has caught up from its peers,
   * and even before its stored log is delivered. Make the work of timers idempotent.
   */
  onMessage(handler: Handler<[message: NodeMessage]>): void;
  /**
   * Adds a handler that receives a snapshot of the members, and then each change.
   *
   * @throws {PeersterError} `INVALID_STATE` if the node runs without membership.
   */
  onMemberChange(handler: Handler<[update: MemberUpdate]>): void;
  /** Calls the handler once, after `delay` milliseconds of network time. */
  callLater(delay: number, handler: Handler): Timer;
  /** Calls the handler every `interval` milliseconds of network time. Missed calls are skipped. */
  callEvery(interval: number, handler: Handler): Timer;
}

/** A node that has an application. */
interface Slot {
  readonly node: Node;
  readonly create: (app: Application) => unknown;
  readonly instances: Map<string, unknown>;
  startCount: number;
  run: Run | undefined;
}

/** The state of an application between a start and a stop of its node. */
interface Run {
  readonly name: string;
  readonly messageHandlers: Handler<[NodeMessage]>[];
  readonly memberHandlers: Handler<[MemberUpdate]>[];
  state: 'running' | 'paused' | 'stopped';
  /** Whether the function that creates the application has returned. */
  hasStarted: boolean;
  pauseCount: number;
}

interface ScheduledCall {
  readonly handler: Handler;
  /** The application that owns the timer, or undefined for a timer of the loop. */
  readonly run: Run | undefined;
  readonly interval: number | undefined;
  /** Due time in milliseconds. If the timer was created between runs, the value is relative to the next run. */
  due: number;
  isRelative: boolean;
}

/**
 * Runs an application on each node of a network, or on a standalone node. Handlers and timers run one at a time, and
 * only during {@link EventLoop.runFor} and {@link EventLoop.runUntil}.
 *
 * In an emulated network, the same seed reproduces the same run. At one instant, starts and stops come first, then
 * messages and member changes, then timers. The clock is paused while a handler runs, unless the handler makes a
 * call that waits, such as a send with `minReplicas`. Promises that a handler does not await, `setTimeout`, `Date.now`,
 * `Math.random` and real sockets are not deterministic.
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
 * await loop.runUntil(() => [...inboxes.values()].every((texts) => texts.length === network.nodes.length));
 * ```
 */
export class EventLoop implements AsyncDisposable {
  private readonly source: EventSource;
  private readonly slots = new Map<string, Slot>();
  /** Pending timers, in the order in which they were created. */
  private readonly timers = new Set<ScheduledCall>();
  private readonly closeController = new AbortController();
  private isActive = false;

  /** @throws {PeersterError} `INVALID_REQUEST` if the target is a node of a network. */
  constructor(target: Network | Node) {
    if (!(target instanceof Network) && target.isInNetwork)
      throw invalidRequestError(
        `${target.name} belongs to a network; pass the network to EventLoop, and the node to start`,
      );
    this.source = target instanceof Network ? new NetworkSource(target) : new NodeSource(target);
  }

  /**
   * Runs an application on nodes. The applications of the nodes that are up have started when the call resolves.
   *
   * @param create - Called at every start of a node. It adds handlers and timers, and returns the application's state.
   * @param nodes - Nodes, names, ranges or patterns. Default: all nodes.
   * @returns A live map from node name to the result of `create`. It contains only running and paused nodes.
   * @throws {PeersterError} `UNKNOWN_NODE`, `HANDLER_FAILED`, or `INVALID_STATE` if a node already has an application.
   */
  async start<T>(create: (app: Application) => T, ...nodes: NodeSelector[]): Promise<ReadonlyMap<string, Awaited<T>>> {
    const instances = new Map<string, Awaited<T>>();
    const add = async (signal: AbortSignal): Promise<void> => {
      const selected = await this.source.select(nodes.length === 0 ? ['*'] : nodes.flat().map(nameOf));
      if (selected.length === 0)
        throw invalidRequestError('no nodes are selected; pass at least one node, or omit the argument for all nodes');
      const taken = selected.find(({ name }) => this.slots.has(name));
      if (taken !== undefined) throw invalidStateError(`${taken.name} already has an application; select other nodes`);
      for (const node of selected)
        this.slots.set(node.name, { node, create, instances, startCount: 0, run: undefined });
      await this.source.add(selected);
      await this.applyStateChanges(signal);
    };
    await (this.isActive ? add(this.closeController.signal) : this.activate(add));
    return instances;
  }

  /** Fetches the network time, in milliseconds. For a standalone node, time starts when the loop is created. */
  async time(): Promise<number> {
    await this.source.refresh();
    return this.source.now();
  }

  /** Calls the handler once, after `delay` milliseconds. Between runs, the delay counts from the start of the next run. */
  callLater(delay: number, handler: Handler): Timer {
    return this.schedule(delay, false, handler);
  }

  /** Calls the handler every `interval` milliseconds of network time. Missed calls are skipped. */
  callEvery(interval: number, handler: Handler): Timer {
    return this.schedule(interval, true, handler);
  }

  /**
   * Runs the applications for `ms` milliseconds of network time. Default: until the signal is aborted.
   *
   * @throws {PeersterError} `HANDLER_FAILED` if a handler throws. The handler's error is the `cause`.
   */
  async runFor(ms = Number.POSITIVE_INFINITY, options: CallOptions = {}): Promise<void> {
    await this.activate((signal) => this.run(ms, undefined, signal), options);
  }

  /**
   * Runs the applications until the condition is true. The loop checks it after every handler, and at least every
   * 100 ms of network time, so this method is also a general wait in a loop without applications.
   *
   * @throws {PeersterError} `TIMED_OUT` after `timeout` (default: 60,000 ms), or `HANDLER_FAILED`.
   */
  async runUntil(condition: () => boolean | Promise<boolean>, options: WaitOptions = {}): Promise<void> {
    const { timeout = DEFAULT_TIMEOUT_MS } = options;
    if (await this.activate((signal) => this.run(timeout, condition, signal), options)) return;
    const explanation = await this.source.explain();
    const limit = `${timeout} ms${this.source.isVirtual ? ' of virtual time' : ''}${this.describeSeed()}`;
    const message = `the condition did not become true within ${limit}${explanation && `; ${explanation}`}`;
    throw new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
  }

  /** Ends all applications and timers. A run in progress fails with `CLIENT_CLOSED`. The nodes keep running. */
  async close(): Promise<void> {
    this.closeController.abort(
      new PeersterError(Status.CANCELLED, CLIENT_CLOSED, 'the event loop is closed; create a new EventLoop'),
    );
    await this.source.close();
  }

  /** Calls {@link EventLoop.close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs an operation that may call handlers, after updating the time. */
  private async activate<T>(act: (signal: AbortSignal) => Promise<T>, options: CallOptions = {}): Promise<T> {
    const closing = this.closeController.signal;
    closing.throwIfAborted();
    if (this.isActive)
      throw invalidStateError('the event loop is already running; in a handler, use callLater instead of waiting');
    this.isActive = true;
    try {
      const now = await this.time();
      for (const timer of this.timers) if (timer.isRelative) [timer.due, timer.isRelative] = [now + timer.due, false];
      return await act(options.signal === undefined ? closing : AbortSignal.any([closing, options.signal]));
    } catch (error) {
      closing.throwIfAborted();
      throw error;
    } finally {
      this.isActive = false;
    }
  }

  /** Dispatches events and timers. Returns whether the condition became true within `ms` milliseconds. */
  private async run(ms: number, condition: Handler | undefined, signal: AbortSignal): Promise<boolean> {
    if (!(ms >= 0)) throw invalidRequestError(`invalid duration ${ms}: must be at least 0 ms`);
    const { source } = this;
    const end = source.now() + ms;
    for (let hasEnded = false; ; ) {
      if (condition !== undefined) {
        await this.applyStateChanges(signal);
        if (await condition()) return true;
      }
      if (hasEnded) return false;
      const timer = this.nextTimer();
      // In real time, wake up regularly, because code outside the loop may have added a timer.
      const nextCheck = condition === undefined && source.isVirtual ? end : source.now() + CHECK_INTERVAL_MS;
      const deadline = Math.min(timer?.due ?? end, nextCheck, end);
      const event = await source.poll(deadline, signal);
      if (event !== undefined) await this.dispatch(event, signal);
      else if (timer !== undefined && timer.due <= deadline) await this.fire(timer, signal);
      else hasEnded = deadline === end;
    }
  }

  /** Dispatches all pending starts, stops and pauses, without advancing the clock. */
  private async applyStateChanges(signal: AbortSignal): Promise<void> {
    for (let event = await this.source.poll(PAST, signal); event; event = await this.source.poll(PAST, signal))
      await this.dispatch(event, signal);
  }

  private async dispatch({ node, payload, hasMembership }: ApplicationEvent, signal: AbortSignal): Promise<void> {
    const slot = this.slots.get(node) as Slot;
    const { run } = slot;
    if (payload?.$case === 'lifecycle' && payload.value === ApplicationLifecycle.APPLICATION_LIFECYCLE_STARTED)
      return this.startRun(slot, hasMembership, signal);
    if (run === undefined || payload === undefined) return;
    const notify = async <T>(handlers: readonly Handler<[T]>[], value: T): Promise<void> => {
      for (const [at, handler] of handlers.slice().entries()) {
        if (at > 0) await this.applyStateChanges(signal);
        if (run.state !== 'stopped') await this.invoke(run, () => handler(value), signal);
      }
    };
    switch (payload.$case) {
      case 'lifecycle':
        return this.changeState(slot, run, payload.value);
      case 'message':
        return notify(run.messageHandlers, payload.value);
      case 'memberSnapshot':
        return notify(run.memberHandlers, { kind: 'snapshot', ...payload.value });
      case 'memberChange':
        return notify(run.memberHandlers, { kind: 'change', ...payload.value, member: payload.value.member as Member });
    }
  }

  private changeState(slot: Slot, run: Run, lifecycle: ApplicationLifecycle): void {
    if (lifecycle === ApplicationLifecycle.APPLICATION_LIFECYCLE_RESUMED) run.state = 'running';
    if (lifecycle === ApplicationLifecycle.APPLICATION_LIFECYCLE_PAUSED) {
      run.state = 'paused';
      run.pauseCount++;
    }
    if (lifecycle !== ApplicationLifecycle.APPLICATION_LIFECYCLE_STOPPED) return;
    run.state = 'stopped';
    slot.run = undefined;
    slot.instances.delete(run.name);
  }

  private async startRun(slot: Slot, hasMembership: boolean, signal: AbortSignal): Promise<void> {
    const { node } = slot;
    const { name } = node;
    const run: Run = {
      name,
      messageHandlers: [],
      memberHandlers: [],
      state: 'running',
      hasStarted: false,
      pauseCount: 0,
    };
    slot.run = run;
    const app: Application = {
      node,
      name,
      time: () => this.source.now(),
      random: createRandom(`${this.source.seed ?? randomUUID()}/${name}/${slot.startCount++}`),
      onMessage: (handler) => void run.messageHandlers.push(handler),
      onMemberChange: (handler) => {
        if (!hasMembership)
          throw invalidStateError(`${name} runs without membership; start it with the join or membership option`);
        run.memberHandlers.push(handler);
      },
      callLater: (delay, handler) => this.schedule(delay, false, handler, run),
      callEvery: (interval, handler) => this.schedule(interval, true, handler, run),
    };
    const create = async (): Promise<void> => {
      const instance = await slot.create(app);
      run.hasStarted = true;
      if (slot.run === run) slot.instances.set(name, instance);
    };
    try {
      await this.invoke(run, create, signal);
    } catch (error) {
      run.state = 'stopped'; // Discard the handlers and timers that the failed start has added.
      throw error;
    }
  }

  private schedule(ms: number, isPeriodic: boolean, handler: Handler, run?: Run): Timer {
    if (isPeriodic && !(ms > 0)) throw invalidRequestError(`invalid interval ${ms}: must be more than 0 ms`);
    if (!(ms >= 0)) throw invalidRequestError(`invalid delay ${ms}: must be at least 0 ms`);
    const isRelative = !this.isActive;
    const due = isRelative ? ms : this.source.now() + ms;
    const timer = { handler, run, interval: isPeriodic ? ms : undefined, due, isRelative };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
  }

  private nextTimer(): ScheduledCall | undefined {
    let next: ScheduledCall | undefined;
    for (const timer of this.timers) {
      if (timer.run?.state === 'stopped') this.timers.delete(timer);
      else if (timer.run?.state !== 'paused' && (next === undefined || timer.due < next.due)) next = timer;
    }
    return next;
  }

  private async fire(timer: ScheduledCall, signal: AbortSignal): Promise<void> {
    const { interval, run, handler } = timer;
    // Code outside the loop may have canceled the timer during the poll.
    if (!this.timers.has(timer)) return;
    if (interval === undefined) this.timers.delete(timer);
    else timer.due += interval;
    await this.invoke(run, handler, signal);
    if (interval === undefined) return;
    // Poll for the time, which the handler may have advanced. A timer that is always overdue would block all messages.
    await this.applyStateChanges(signal);
    timer.due += interval * Math.max(0, Math.ceil((this.source.now() - timer.due) / interval));
  }

  /** Calls a handler. Throws HANDLER_FAILED, unless the handler failed because its own node stopped or was paused. */
  private async invoke(run: Run | undefined, handler: Handler, signal: AbortSignal): Promise<void> {
    const [time, pauseCount] = [this.source.now(), run?.pauseCount];
    try {
      await handler();
    } catch (cause) {
      const owner = run === undefined ? 'a timer of the loop' : `the application on ${run.name}`;
      const message = `${owner} failed at ${Number(time.toFixed(3))} ms${this.describeSeed()}: ${String(cause)}`;
      if (run !== undefined && cause instanceof PeersterError && cause.reason !== 'HANDLER_FAILED') {
        const attempts = cause.isTransient && !this.source.isVirtual ? STOP_NOTICE.attempts : 1;
        for (let attempt = 0; attempt < attempts; attempt++) {
          if (attempt > 0) await sleep(STOP_NOTICE.intervalMs);
          await this.applyStateChanges(signal);
          if (run.state === 'stopped') return;
          // A start that a pause has interrupted cannot be skipped, because the node would have no instance.
          if (run.hasStarted && cause.isTransient && run.pauseCount !== pauseCount) {
            console.warn(`peerster: ${message}; the node was paused, so the rest of the handler was skipped`);
            return;
          }
        }
      }
      throw Object.assign(new PeersterError(Status.ABORTED, 'HANDLER_FAILED', message), { cause });
    }
  }

  private describeSeed(): string {
    return this.source.seed === undefined ? '' : ` (seed ${this.source.seed})`;
  }
}

/** Returns a generator of numbers in [0, 1) that hashes the key and a counter. */
function createRandom(key: string): () => number {
  let count = 0;
  return () => createHash('sha256').update(`${key}/${count++}`).digest().readUIntBE(0, 6) / 2 ** 48;
}

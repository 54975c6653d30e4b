// The two sources of events for `EventLoop`. Both respond to the requests of NetworkService.RunEventLoop.

import { EventEmitter, once } from 'node:events';
import { Readable } from 'node:stream';
import { Status } from 'nice-grpc-common';
import type { WatchMembersResponse, WatchRumorsResponse } from '../../../src/gen/peerster/v1/node.js';
import type * as api from '../../../src/gen/peerster/v1alpha/network.js';
import { fromDuration, fromTimestamp, toDuration } from './durations.js';
import { asTransientError, CLIENT_CLOSED, invalidRequestError, invalidStateError, PeersterError } from './errors.js';
import type { Node } from './node.js';
import { MAX_TIMER_MS } from './timeouts.js';

/** For a standalone node, the maximum time between two checks of a condition, or two attempts to reconnect. */
const CHECK_INTERVAL_MS = 100;
/** Number of events at which a standalone node's watches pause, so that a backlog cannot delay the timers for long. */
const MAX_QUEUED_EVENTS = 16;

export function loopClosedError(): PeersterError {
  return new PeersterError(Status.CANCELLED, CLIENT_CLOSED, 'the event loop is closed');
}

export function isStartOrStop(event: api.LoopEvent | undefined): boolean {
  return event?.payload?.$case === 'started' || event?.payload?.$case === 'stopped';
}

/** The stream to a network server, which orders all events. */
export class NetworkSource {
  private readonly requests = new Readable({ objectMode: true, read: () => {} });
  private readonly responses: AsyncIterator<api.RunEventLoopResponse, undefined>;

  constructor(rpc: api.NetworkServiceClient) {
    this.responses = rpc.runEventLoop(this.requests)[Symbol.asyncIterator]();
  }

  async exchange(request: api.RunEventLoopRequest): Promise<api.RunEventLoopResponse> {
    this.requests.push(request);
    return (await this.responses.next()).value ?? Promise.reject(loopClosedError());
  }

  interrupt(): void {
    this.requests.push({ action: { $case: 'interrupt', value: true } });
  }

  async close(): Promise<void> {
    this.requests.push(null);
    await this.responses.next().catch(() => {}); // The network may be gone, and the loop with it.
  }
}

/** The watches of a standalone node, and timers. Each connection to the node starts the application again. */
export class NodeSource {
  private readonly events: api.LoopEvent[] = [];
  /** Emits `ready` to end a wait for events, and `consumed` when the queue shrinks. */
  private readonly changes = new EventEmitter();
  private readonly timers = new Map<number, api.LoopTimer & { readonly timeout: NodeJS.Timeout }>();
  private readonly createdAt = performance.now();
  private connection: { readonly controller: AbortController; readonly startTime: number } | undefined;
  private failure: Error | undefined;
  private factoryId = 0;
  private taskId = 0;
  private lastBatchAt = 0;

  constructor(private readonly node: Node) {}

  async exchange({ action, ...request }: api.RunEventLoopRequest): Promise<api.RunEventLoopResponse> {
    for (const { payload } of this.events.splice(0, request.consumedEventCount))
      if (payload?.$case === 'timerId') this.rearm(payload.value);
    this.changes.emit('consumed');
    for (const timer of request.newTimers) this.arm(timer);
    for (const id of request.canceledTimerIds) this.disarm(id);
    if (action?.$case === 'start') await this.start(action.value);
    const reply = action?.$case === 'next' ? await this.next(action.value) : {};
    const state = { networkId: '', time: toDuration(this.now), nodeChangeCount: 0 };
    return { state, batch: undefined, outcome: undefined, ...reply };
  }

  interrupt(): void {
    this.changes.emit('ready');
  }

  async close(): Promise<void> {
    this.disconnect(loopClosedError());
    for (const id of this.timers.keys()) this.disarm(id);
  }

  private get now(): number {
    return performance.now() - this.createdAt;
  }

  private async start({ factoryId, nodes }: api.StartApplications): Promise<void> {
    const { name } = await this.node.info();
    if (this.taskId > 0) throw invalidStateError(`${name} already has an application: use another EventLoop`);
    if (nodes?.names.some((each) => each !== name))
      throw invalidRequestError(`invalid nodes ${nodes.names.join(', ')}: the loop has only the node ${name}`);
    this.factoryId = factoryId;
    await this.connect();
  }

  private async next({ wait, deadline }: api.NextEvents): Promise<Partial<api.RunEventLoopResponse>> {
    const end = deadline === undefined ? Number.POSITIVE_INFINITY : fromDuration(deadline);
    if (this.lastBatchAt > end) return { outcome: { $case: 'deadlineReached', value: true } };
    if (wait) {
      const timeout = setTimeout(() => this.interrupt(), Math.max(0, Math.min(end - this.now, CHECK_INTERVAL_MS)));
      if (this.events.length === 0) await once(this.changes, 'ready');
      clearTimeout(timeout);
      await new Promise((resolve) => setImmediate(resolve)); // A backlog must not starve timers and sockets.
      this.lastBatchAt = this.now;
    }
    // The watches report a lost connection only after their buffered messages, so check it at the start of a run too.
    if (this.taskId > 0 && !(wait && this.connection)) await this.connect().catch((error) => this.disconnect(error));
    if (this.failure !== undefined) throw this.failure;
    return { batch: { events: [...this.events.sort((a, b) => Number(isStartOrStop(b)) - Number(isStartOrStop(a)))] } };
  }

  /** Starts the application, unless it is already connected to the node's current process. */
  private async connect(): Promise<void> {
    const { name: node, membership, startTime } = await this.node.info();
    if (this.failure !== undefined || this.connection?.startTime === fromTimestamp(startTime)) return;
    this.disconnect();
    this.connection = { controller: new AbortController(), startTime: fromTimestamp(startTime) };
    const [{ rpc }, { signal }, hasMembership] = [this.node, this.connection.controller, membership !== undefined];
    const value = { node, factoryId: this.factoryId, hasMembership, randomSeed: '', clockOffsetMicros: 0n };
    this.push({ $case: 'started', value }, ++this.taskId);
    // The first member snapshot precedes all messages.
    if (hasMembership)
      await new Promise<void>((done) => void this.read(rpc.watchMembers({}, { signal }), signal, done));
    void this.read(rpc.watchRumors({ fromBeginning: true, reportCaughtUp: true }, { signal }), signal);
  }

  private async read(watch: Watch, signal: AbortSignal, onProgress?: () => void): Promise<void> {
    try {
      for await (const { event } of watch) {
        onProgress?.();
        signal.throwIfAborted();
        if (event?.$case === 'snapshot') this.push({ $case: 'memberSnapshot', value: event.value });
        if (event?.$case === 'change') this.push({ $case: 'memberChange', value: event.value });
        if (event?.$case === 'caughtUp') this.push(event);
        for (const value of event?.$case === 'batch' ? event.value.messages : []) {
          if (this.events.length >= MAX_QUEUED_EVENTS) await once(this.changes, 'consumed', { signal });
          this.push({ $case: 'message', value });
        }
      }
      if (!signal.aborted) this.disconnect();
    } catch (error) {
      if (!signal.aborted) this.disconnect(error);
    }
    onProgress?.();
  }

  /** Stops the application. An error that a reconnection cannot fix also ends the run. */
  private disconnect(error?: unknown): void {
    if (asTransientError(error) === undefined) this.failure ??= error as Error | undefined;
    if (this.connection !== undefined) this.push({ $case: 'stopped', value: true });
    this.connection?.controller.abort();
    this.connection = undefined;
  }

  private push(payload: api.LoopEvent['payload'], taskId = this.taskId): void {
    this.events.push({ taskId, payload });
    this.interrupt();
  }

  private arm(timer: api.LoopTimer): void {
    const delay = Math.max(0, Math.ceil(fromDuration(timer.dueTime) - this.now));
    const fire = () =>
      delay > MAX_TIMER_MS ? this.arm(timer) : this.push({ $case: 'timerId', value: timer.id }, timer.taskId);
    this.timers.set(timer.id, { ...timer, timeout: setTimeout(fire, Math.min(delay, MAX_TIMER_MS)) });
  }

  private disarm(id: number): void {
    clearTimeout(this.timers.get(id)?.timeout);
    this.timers.delete(id);
  }

  /** Schedules the next call of a timer that has fired, and skips the calls that the timer has missed. */
  private rearm(id: number): void {
    const timer = this.timers.get(id);
    if (timer?.interval === undefined) return this.disarm(id);
    const [due, interval] = [fromDuration(timer.dueTime), fromDuration(timer.interval)];
    this.arm({ ...timer, dueTime: toDuration(due + interval * Math.max(1, Math.ceil((this.now - due) / interval))) });
  }
}

type Watch = AsyncIterable<WatchRumorsResponse | WatchMembersResponse>;

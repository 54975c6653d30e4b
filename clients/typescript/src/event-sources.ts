// The two sources of events for `EventLoop`. Both respond to the requests of NetworkService.RunEventLoop.

import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { Status } from 'nice-grpc-common';
import type { WatchMembersResponse, WatchRumorsResponse } from '../../../src/gen/peerster/v1/node.js';
import * as api from '../../../src/gen/peerster/v1alpha/network.js';
import { createNotices } from './deduplicator.js';
import { fromDuration, fromTimestamp, toDuration } from './durations.js';
import { asTransientError, CLIENT_CLOSED, invalidStateError, PeersterError } from './errors.js';
import { SOCKET_KEY_BYTES, splitFrames, toFrame } from './loop-frames.js';
import type { Node } from './node.js';
import type { CallOptions } from './options.js';
import { MAX_TIMER_MS } from './timeouts.js';

/** For a standalone node, the maximum time between two checks of a condition, or two attempts to reconnect. */
const CHECK_INTERVAL_MS = 100;
/** Time that a standalone node gets to respond to a connection check, even if the run has less time left. */
const MIN_CONNECT_TIMEOUT_MS = 500;
const MAX_CONNECT_TIMEOUT_MS = 10_000;
/** Number of events at which a standalone node's watches pause, so that a backlog cannot delay the timers for long. */
const MAX_QUEUED_EVENTS = 16;

export function loopClosedError(): PeersterError {
  return new PeersterError(Status.CANCELLED, CLIENT_CLOSED, 'the event loop is closed');
}

export function isStartOrStop(event: api.LoopEvent | undefined): boolean {
  return event?.payload?.$case === 'started' || event?.payload?.$case === 'stopped';
}

/** The stream to a network server, which orders all events, and the local socket that the server may offer. */
export class NetworkSource {
  private readonly requests = new Readable({ objectMode: true, read: () => {} });
  private readonly responses: AsyncIterator<api.RunEventLoopResponse, undefined>;
  /** `end` settles when the stream ends. The stream reports why a loop has ended, so errors of the socket are ignored. */
  private local: { readonly socket: Socket; readonly end: Promise<unknown> } | undefined;
  /** The requests on the socket that await their responses, oldest first. */
  private readonly pending: PromiseWithResolvers<api.RunEventLoopResponse>[] = [];

  constructor(rpc: api.NetworkServiceClient) {
    this.responses = rpc.runEventLoop(this.requests)[Symbol.asyncIterator]();
  }

  async exchange(request: api.RunEventLoopRequest): Promise<api.RunEventLoopResponse> {
    if (this.local?.socket.writable) {
      const response = Promise.withResolvers<api.RunEventLoopResponse>();
      this.pending.push(response);
      this.local.socket.write(toFrame(api.RunEventLoopRequest.encode(request).finish()));
      return response.promise;
    }
    if (this.local !== undefined) return this.local.end.then(() => Promise.reject(loopClosedError()));
    const open = request.action?.$case === 'open' ? request.action.value : undefined;
    if (open !== undefined) open.socketKey = randomBytes(SOCKET_KEY_BYTES);
    this.requests.push(request);
    const response = await this.read();
    if (response === undefined) throw loopClosedError();
    const address = response.outcome?.$case === 'opened' ? response.outcome.value.socketAddress : '';
    if (open !== undefined && address !== '') await this.connect(address, open.socketKey);
    return response;
  }

  interrupt(): void {
    this.requests.push({ action: { $case: 'interrupt', value: true } });
  }

  async close(): Promise<void> {
    this.requests.push(null);
    await (this.local?.end ?? this.read()).catch(() => {}); // The network may be gone, and the loop with it.
  }

  /** Switches to the server's socket. Has no effect if that fails, for example because the server is on another machine. */
  private async connect(address: string, key: Uint8Array): Promise<void> {
    const socket = connect({ path: address }).on('error', () => {});
    socket.write(key.subarray(0, SOCKET_KEY_BYTES / 2));
    const proof = await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
    if (!Buffer.isBuffer(proof) || !proof.equals(key.subarray(SOCKET_KEY_BYTES / 2))) return void socket.destroy();
    socket.on(
      'data',
      splitFrames((bytes) => this.pending.shift()?.resolve(api.RunEventLoopResponse.decode(bytes))),
    );
    const abort = (error: unknown): void => {
      socket.destroy();
      for (const { reject } of this.pending.splice(0)) reject(error);
    };
    this.local = { socket, end: this.read() };
    this.local.end.then(() => abort(loopClosedError()), abort);
  }

  /**
   * Returns the next reply, or undefined at the end of the stream. Skips heartbeats and unknown kinds of response, which
   * have no state. The outcome does not identify a reply, because some replies have none.
   */
  private async read(): Promise<api.RunEventLoopResponse | undefined> {
    for (;;) {
      const { value } = await this.responses.next();
      if (value === undefined || value.state !== undefined) return value;
    }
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
    const unknown = nodes?.names.find((each) => each !== name);
    if (unknown !== undefined)
      throw new PeersterError(Status.NOT_FOUND, 'UNKNOWN_NODE', `unknown node ${unknown}: the loop has only ${name}`);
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
      if (this.connection === undefined && !this.events.some(isStartOrStop)) await this.checkConnection(end - this.now);
      this.lastBatchAt = this.now;
    } else {
      await this.checkConnection(0); // The watches report a lost connection only after their buffered messages.
    }
    if (this.failure !== undefined) throw this.failure;
    this.events.sort((a, b) => Number(isStartOrStop(b)) - Number(isStartOrStop(a)));
    return { batch: { events: [...this.events] } };
  }

  /** Stops or restarts the application if the node's process has changed. A slow node keeps its application. */
  private async checkConnection(remainingMs: number): Promise<void> {
    if (this.taskId === 0) return;
    const timeout = Math.min(Math.max(Math.ceil(remainingMs), MIN_CONNECT_TIMEOUT_MS), MAX_CONNECT_TIMEOUT_MS);
    const signal = AbortSignal.timeout(timeout);
    await this.connect({ signal }).catch((error) => {
      if (!signal.aborted) this.disconnect(error);
    });
  }

  /** Starts the application, unless it is already connected to the node's current process. */
  private async connect(options: CallOptions = {}): Promise<void> {
    const { name: node, membership, startTime } = await this.node.info(options);
    if (this.failure !== undefined || this.connection?.startTime === fromTimestamp(startTime)) return;
    this.disconnect();
    this.connection = { controller: new AbortController(), startTime: fromTimestamp(startTime) };
    const { signal } = this.connection.controller;
    const hasMembership = membership !== undefined;
    const value = { node, factoryId: this.factoryId, hasMembership, randomSeed: '', clockOffsetMicros: 0n };
    this.push({ $case: 'started', value }, ++this.taskId);
    const { rpc } = this.node;
    const readLog = () =>
      this.read(
        rpc.watchRumors({ fromBeginning: true, reportCaughtUp: true, ignoreFullDisk: true }, { signal }),
        signal,
      );
    // The first member snapshot precedes all messages.
    void (hasMembership ? this.read(rpc.watchMembers({}, { signal }), signal, readLog) : readLog());
  }

  /** Queues the events of a watch until the connection ends. */
  private async read(watch: Watch, signal: AbortSignal, onFirstResponse?: () => unknown): Promise<void> {
    try {
      for await (const { event } of watch) {
        onFirstResponse?.();
        onFirstResponse = undefined;
        signal.throwIfAborted();
        if (event?.$case === 'snapshot') this.push({ $case: 'memberSnapshot', value: event.value });
        if (event?.$case === 'change') this.push({ $case: 'memberChange', value: event.value });
        if (event?.$case === 'caughtUp') this.push(event);
        const notices = event?.$case === 'subscribed' ? createNotices(event.value) : [];
        for (const value of event?.$case === 'batch' ? event.value.messages : notices) {
          if (this.events.length >= MAX_QUEUED_EVENTS) await once(this.changes, 'consumed', { signal });
          this.push({ $case: 'message', value });
        }
      }
      if (!signal.aborted) this.disconnect();
    } catch (error) {
      if (!signal.aborted) this.disconnect(error);
    }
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
    const due = fromDuration(timer.dueTime);
    const interval = fromDuration(timer.interval);
    const periods = Math.max(1, Math.ceil((this.now - due) / interval));
    this.arm({ ...timer, dueTime: toDuration(due + periods * interval) });
  }
}

type Watch = AsyncIterable<WatchRumorsResponse | WatchMembersResponse>;

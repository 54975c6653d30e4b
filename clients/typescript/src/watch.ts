// Resumable watches on top of the WatchRumors RPC.
//
// A watch delivers each message exactly once, in log order. After a lost connection it reconnects with the last resume
// token. If the token belongs to a different log, the node replays its log from the beginning. The watch then yields a
// reset entry, and `Deduplicator` drops the rumors that the watch has already delivered.
//
// In real time, a watch reads only its stream, and `Subscription` enforces the timeout with a local timer.
//
// In an emulated network, time must advance only while the reader waits for a message, or runs would not be
// deterministic. The stream itself therefore never advances time; a blocking ListMessages call does, and only
// during a foreground wait. See "Watches and virtual time" in clients/README.md.

import { type CallOptions, Metadata, Status } from 'nice-grpc-common';
import type {
  MessageFilter,
  NodeMessage,
  WatchRumorsRequest,
  WatchRumorsResponse,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { createNotices, Deduplicator } from './deduplicator.js';
import { fromDuration, toDuration } from './durations.js';
import { asTransientError, PeersterError } from './errors.js';
import { withMessageInspect } from './inspect.js';
import {
  EXPLAIN_TIMEOUT_MS,
  MAX_BACKOFF_MS,
  MAX_TIMER_MS,
  MIN_BACKOFF_MS,
  RESPONSE_TIMEOUT_MS,
  RESUBSCRIBE_TIMEOUT_MS,
  STALL_TIMEOUT_MS,
} from './timeouts.js';
import { WATCH_METADATA_KEY, WATCH_READY_TRAILER_KEY } from './watch-metadata.js';

/** Time after a loop has timed out at which its stream is closed, unless another read has started. */
const IDLE_LOOP_TIMEOUT_MS = 1_000;

/** Options for `Node.watch` and `Network.watch`. */
export interface WatchOptions {
  /** Whether to start with the next new message or with the oldest message in the log. Default: `now`. */
  readonly from?: 'now' | 'beginning' | undefined;
  /** Starts after the message with this token, which comes from a message, `send` or `info`. Overrides `from`. */
  readonly resumeToken?: string | undefined;
  /** Restricts the messages by origin, kind or conversation. Default: all messages. */
  readonly filter?: Partial<MessageFilter> | undefined;
  /** Aborting this signal ends the watch without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum wait for each message, in milliseconds, after which the read fails with `TIMED_OUT` and the watch remains
   * usable. `next()` measures network time. A loop, or any read while the node is down, measures real time. Default:
   * 60,000 for `next()` in an emulated network, otherwise none.
   */
  readonly timeout?: number | undefined;
  /**
   * Whether reads advance an emulated network. By default, `next()` does and a `for await` loop does not, and a loop
   * fails with `TIMED_OUT` after about 20 seconds in which a message is on its way but no call advances virtual time.
   */
  readonly advanceTime?: boolean | undefined;
  /** Called when the watch is established, and again after each reconnection. */
  readonly onSubscribed?: ((isReconnect: boolean) => void) | undefined;
  /** Called after each lost connection or failed reconnection attempt, before the next attempt. */
  readonly onDisconnected?: ((error: PeersterError) => void) | undefined;
}

/** The read that is in progress. A `Subscription` updates this state, and its streams consult it before they wait. */
export interface Reader {
  /** Resolves when the caller first asks for an item. An emulated network does not advance before that. */
  readonly started: Promise<void>;
  /** Whether the read is a foreground wait, which advances an emulated network. */
  isForeground: boolean;
  /** Start of the read, from `performance.now()`. */
  startedAt: number;
}

export interface InternalWatchOptions extends WatchOptions {
  /** Default: every read is a foreground wait. */
  readonly reader?: Reader | undefined;
  /** Default: `STALL_TIMEOUT_MS`. */
  readonly stallTimeout?: number | undefined;
}

const HEARTBEATS_PER_STALL_TIMEOUT = 4;
const FOREGROUND_HINT =
  'A loop over a watch does not advance virtual time. To advance it, call watch.next() or set advanceTime: true';
/** Virtual time for which an emulated network runs during a foreground wait without a timeout. */
export const DEFAULT_VIRTUAL_TIMEOUT_MS = 60_000;

/**
 * Yields a node's messages. Another call with the same `state` continues after the last message. For a timeout in real
 * time, use `watchMessages`.
 */
export function watch(
  connection: Connection,
  options: InternalWatchOptions = {},
  state = new WatchState(options),
): AsyncGenerator<NodeMessage, void> {
  return withReconnection(() => readStream(connection, state, options), state, options, timeoutError);
}

/** Implements `Node.watch`. */
export function watchMessages(
  connection: Connection,
  options: InternalWatchOptions,
  isInNetwork = false,
): Subscription<NodeMessage> {
  const state = new WatchState(options);
  return new Subscription(
    (streamOptions) => watch(connection, streamOptions, state),
    options,
    state,
    async (timeout) => timeoutError(timeout, isInNetwork ? await fetchExplanation(connection, state, options) : ''),
  );
}

/** Asks a network server why matching private messages have not arrived. Returns an empty string if the call fails. */
function fetchExplanation(connection: Connection, { start }: WatchState, { filter }: WatchOptions): Promise<string> {
  const request = { pageToken: start.resumeToken, pageSize: 1, filter, waitTimeout: toDuration(0) };
  return connection.node.listMessages(request, { signal: AbortSignal.timeout(EXPLAIN_TIMEOUT_MS) }).then(
    (page) => page.explanation,
    () => '',
  );
}

/** The part of a watch's state that determines how the watch reconnects. */
export interface StreamState {
  hasSubscribed: boolean;
  /** Whether the node is in an emulated network. */
  isVirtual: boolean;
}

/**
 * Yields the items of one stream after another. Retries transient errors once the first subscription has succeeded, and
 * throws the result of `createTimeoutError` if an emulated node is unavailable for longer than `options.timeout`.
 */
export async function* withReconnection<Item>(
  openNextStream: () => AsyncIterable<Item>,
  state: StreamState,
  options: Pick<WatchOptions, 'signal' | 'timeout' | 'onDisconnected'>,
  createTimeoutError: (timeout: number) => PeersterError,
): AsyncGenerator<Item, void> {
  let disconnectedAt = 0;
  for (let backoff = MIN_BACKOFF_MS; ; backoff = Math.min(2 * backoff, MAX_BACKOFF_MS)) {
    try {
      for await (const item of openNextStream()) {
        backoff = MIN_BACKOFF_MS;
        disconnectedAt = 0;
        yield item;
      }
    } catch (error) {
      if (options.signal?.aborted) return;
      const transientError = asTransientError(error);
      if (!state.hasSubscribed || transientError === undefined) throw error;
      disconnectedAt ||= Date.now();
      if (state.isVirtual && options.timeout !== undefined && Date.now() - disconnectedAt > options.timeout)
        throw createTimeoutError(options.timeout);
      options.onDisconnected?.(transientError);
    }
    await sleep(backoff, options.signal);
    if (options.signal?.aborted) return;
  }
}

/** Cancels the calls of one stream with an error if the server does not respond in time. */
export class StreamDeadline {
  /** Options for the stream and its auxiliary calls. */
  readonly callOptions: CallOptions;
  private readonly controller = new AbortController();
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** Starts the timer for the stream's first response, which fails with UNAVAILABLE. */
  constructor(
    { hasSubscribed }: StreamState,
    private readonly options: Pick<WatchOptions, 'signal' | 'timeout'>,
  ) {
    const { signal } = options;
    const own = this.controller.signal;
    this.callOptions = { signal: signal === undefined ? own : AbortSignal.any([signal, own]) };
    const ms = hasSubscribed ? RESUBSCRIBE_TIMEOUT_MS : RESPONSE_TIMEOUT_MS;
    this.failAfter(ms, new PeersterError(Status.UNAVAILABLE, '', `the server did not respond within ${ms} ms`));
  }

  private failAfter(ms: number, error: PeersterError): void {
    this.timer = setTimeout(() => this.controller.abort(error), Math.min(ms, MAX_TIMER_MS));
  }

  /** Applies the watch's timeout, if any, to a background read from an emulated network, in real time. */
  limitBackgroundRead(
    { startedAt }: Reader,
    createError: (timeout: number, explanation: string) => PeersterError,
  ): void {
    const { timeout } = this.options;
    if (timeout !== undefined)
      this.failAfter(Math.max(0, startedAt + timeout - performance.now()), createError(timeout, FOREGROUND_HINT));
  }

  clear(): void {
    clearTimeout(this.timer);
  }

  /** Throws the deadline's error, if any. A canceled in-process stream ends without an error of its own. */
  throwIfExpired(): void {
    this.controller.signal.throwIfAborted();
  }

  /** Returns the deadline's error if the deadline caused `error`, and otherwise `error` itself. */
  explain(error: unknown): unknown {
    const { signal } = this.controller;
    return signal.aborted && !this.options.signal?.aborted ? signal.reason : error;
  }
}

/** The state of a watch that survives reconnections. */
class WatchState implements StreamState {
  /** Position at which the next stream starts. */
  start: Pick<WatchRumorsRequest, 'resumeToken' | 'fromBeginning'>;
  hasSubscribed = false;
  isVirtual = false;
  /** Identifies the current stream and its read best-effort messages, so that a long poll can wait for the next one. */
  stream = { watchId: '', bestEffortCount: 0 };
  private readonly deduplicator: Deduplicator;

  constructor({ from, resumeToken = '' }: WatchOptions) {
    this.start = { resumeToken, fromBeginning: resumeToken === '' && from === 'beginning' };
    this.deduplicator = new Deduplicator(this.start.fromBeginning);
  }

  /** Records the response's resume token and returns its new messages, or its notices. */
  read(response: WatchRumorsResponse): readonly NodeMessage[] {
    const { event } = response;
    let messages = event?.$case === 'batch' ? event.value.messages : [];
    if (event?.$case === 'subscribed') {
      // The rumors that precede the watch would otherwise look new in a later log.
      this.deduplicator.markSeen(event.value.versionVector);
      messages = createNotices(event.value, response.resumeToken);
    }
    for (const { bestEffort } of messages) if (bestEffort) this.stream.bestEffortCount++;
    const newMessages = messages.filter((message) => this.deduplicator.add(message));
    this.start = { resumeToken: response.resumeToken, fromBeginning: false };
    return newMessages;
  }
}

/** Yields the new messages of one WatchRumors stream. */
async function* readStream(
  connection: Connection,
  state: WatchState,
  options: InternalWatchOptions,
): AsyncGenerator<NodeMessage> {
  for await (const response of openStream(connection, state, options)) {
    if (response.event?.$case === 'subscribed') {
      options.onSubscribed?.(state.hasSubscribed);
      state.hasSubscribed = true;
      state.isVirtual = response.event.value.virtualTime;
    }
    yield* state.read(response).map(withMessageInspect);
    await options.reader?.started;
  }
}

/**
 * Opens a stream and yields its responses. Guards against a hung server: throws UNAVAILABLE if the stream does not
 * start, and `TIMED_OUT` if `timeout` expires in an emulated network.
 */
async function* openStream(
  connection: Connection,
  state: WatchState,
  options: InternalWatchOptions,
): AsyncGenerator<WatchRumorsResponse> {
  const { filter, reader, stallTimeout = STALL_TIMEOUT_MS } = options;
  const progressInterval = toDuration(stallTimeout / HEARTBEATS_PER_STALL_TIMEOUT);
  const deadline = new StreamDeadline(state, options);
  const { callOptions } = deadline;
  const watchId = crypto.randomUUID();
  state.stream = { watchId, bestEffortCount: 0 };
  let isOpen = false;
  try {
    for await (const response of connection.node.watchRumors(
      { ...state.start, filter, progressInterval },
      { ...callOptions, metadata: Metadata({ [WATCH_METADATA_KEY]: watchId }) },
    )) {
      deadline.clear();
      isOpen = true;
      checkStall(response, options);
      yield response;
      if (!state.isVirtual) continue;
      // A foreground wait has no real-time deadline, because the simulation may take arbitrarily long.
      if (reader?.isForeground === false) deadline.limitBackgroundRead(reader, timeoutError);
      else await awaitNextMessage(connection, state, options, callOptions);
    }
    deadline.throwIfExpired();
  } catch (error) {
    deadline.clear();
    // If the node is down, only the long poll can advance virtual time to its restart.
    if (!isOpen && state.isVirtual && reader?.isForeground !== false && asTransientError(error) !== undefined)
      await awaitNextMessage(connection, state, options, callOptions);
    throw deadline.explain(error);
  } finally {
    deadline.clear();
  }
}

/** Throws `TIMED_OUT` if a heartbeat shows that a background reader is waiting for a clock that no call advances. */
function checkStall(
  { event }: WatchRumorsResponse,
  { reader, advanceTime, stallTimeout = STALL_TIMEOUT_MS }: InternalWatchOptions,
): void {
  if (event?.$case !== 'progress' || reader?.isForeground !== false || advanceTime === false) return;
  // A heartbeat that was queued before this read began may describe a stall that has ended.
  if (Math.min(fromDuration(event.value.stallDuration), performance.now() - reader.startedAt) < stallTimeout) return;
  const message = `virtual time has not advanced for ${stallTimeout} ms although ${event.value.pendingMessage}. ${FOREGROUND_HINT}. To keep waiting for other calls to advance it, set advanceTime: false`;
  throw new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
}

/** Waits until the stream has another matching message, advancing virtual time if necessary. Throws `TIMED_OUT`. */
async function awaitNextMessage(
  connection: Connection,
  state: WatchState,
  { filter, timeout = DEFAULT_VIRTUAL_TIMEOUT_MS }: WatchOptions,
  options: CallOptions,
): Promise<void> {
  const request = {
    pageToken: state.start.resumeToken,
    pageSize: 1,
    filter,
    waitTimeout: toDuration(timeout),
  };
  const metadata = Metadata({ [WATCH_METADATA_KEY]: `${state.stream.watchId}:${state.stream.bestEffortCount}` });
  let isReady = false;
  const onTrailer = (trailer: Metadata): void => {
    isReady = trailer.has(WATCH_READY_TRAILER_KEY);
  };
  const page = await connection.node
    .listMessages(request, { ...options, metadata, onTrailer })
    .catch((error: unknown) => {
      // The node may have restarted with a new log. The stream reports that case.
      if (error instanceof PeersterError && error.reason === 'RESUME_TOKEN_EXPIRED') return undefined;
      throw error;
    });
  if (isReady || page === undefined || page.messages.length > 0 || page.nextPageToken !== '' || options.signal?.aborted)
    return;
  throw virtualTimeoutError('no message arrived', timeout, page.explanation);
}

/** Returns the error for a foreground wait that has timed out in an emulated network. */
export function virtualTimeoutError(summary: string, timeout: number, explanation = ''): PeersterError {
  const message = `${summary} within ${timeout} ms of virtual time${explanation && `: ${explanation}`}\nTo read in the background without advancing virtual time, use a for await loop or set advanceTime: false`;
  return new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
}

function timeoutError(timeout: number, explanation = ''): PeersterError {
  const message = `no message arrived within ${timeout} ms${explanation && `: ${explanation}`}`;
  return new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
}

/** Waits for `ms` milliseconds or until the signal aborts. */
function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const timer = setTimeout(finish, ms);
    signal?.addEventListener('abort', finish);
    if (signal?.aborted) finish();
  });
}

/** A watch of messages or members. It ends when the caller leaves a loop, calls `return`, or aborts the signal. */
export interface Watch<Item> extends AsyncIterableIterator<Item, void> {
  /** Waits for the next item in the foreground. An emulated network runs until the item arrives. */
  next(): Promise<IteratorResult<Item, void>>;
  /** Ends the watch. */
  return(): Promise<IteratorResult<Item, void>>;
  /** Reads in the background. A `for await` loop never advances an emulated network and has no default timeout. */
  [Symbol.asyncIterator](): AsyncIterableIterator<Item, void>;
}

/** A watch that is being established. Await it to be sure that it is subscribed, or read from it directly. */
export type StartingWatch<Item> = Watch<Item> & PromiseLike<Watch<Item>>;

/** Implements `Watch` on top of a generator, and distinguishes foreground waits from background reads. */
export class Subscription<Item> implements Watch<Item> {
  /** Resolves when the watch is subscribed. Rejects if the first attempt fails. */
  readonly established: Promise<unknown>;
  private readonly controller = new AbortController();
  private readonly reader: Reader;
  private readonly open: () => AsyncGenerator<Item | PeersterError, void>;
  /** Yields an error to fail one read without ending the current stream. */
  private items: AsyncGenerator<Item | PeersterError, void>;
  /** Ends `items` without ending the watch. */
  private itemsController = new AbortController();
  /**
   * Requested results that no read is waiting for, oldest first. A read that times out leaves its result here. The
   * first result is requested in advance, because a generator does not run until it is read.
   */
  private readonly pending: {
    readonly index: number;
    readonly next: Promise<IteratorResult<Item | PeersterError, void>>;
  }[];
  private requestCount = 1;
  private idleTimer: NodeJS.Timeout | undefined;
  /** Resolves `reader.started`. */
  private startReading: () => void = () => {};

  constructor(
    open: (options: InternalWatchOptions) => AsyncGenerator<Item | PeersterError, void>,
    private readonly options: InternalWatchOptions,
    private readonly state: StreamState,
    private readonly createTimeoutError: (timeout: number) => PeersterError | Promise<PeersterError>,
  ) {
    const own = this.controller.signal;
    const signal = options.signal === undefined ? own : AbortSignal.any([options.signal, own]);
    let markEstablished = (): void => {};
    const subscribed = new Promise<void>((resolve) => (markEstablished = resolve));
    const onSubscribed = (isReconnect: boolean): void => {
      options.onSubscribed?.(isReconnect);
      markEstablished();
    };
    const started = new Promise<void>((resolve) => (this.startReading = resolve));
    const reader = (this.reader = { started, isForeground: true, startedAt: 0 });
    this.open = () => {
      this.itemsController = new AbortController();
      return open({ ...options, signal: AbortSignal.any([signal, this.itemsController.signal]), onSubscribed, reader });
    };
    this.items = this.open();
    const next = this.items.next();
    this.pending = [{ index: 0, next }];
    this.established = Promise.race([subscribed, next]);
    this.established.catch(() => {}); // The first read also reports the error.
  }

  next(): Promise<IteratorResult<Item, void>> {
    return this.read(true);
  }

  async return(): Promise<IteratorResult<Item, void>> {
    this.controller.abort();
    this.startReading();
    await Promise.all(this.pending.splice(0).map(({ next }) => next)).catch((error: unknown) => {
      if (!this.state.hasSubscribed) throw error;
    });
    await this.items.return();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Item, void> {
    const loop = { next: () => this.read(false), return: () => this.return(), [Symbol.asyncIterator]: () => loop };
    return loop;
  }

  private async read(isForeground: boolean): Promise<IteratorResult<Item, void>> {
    clearTimeout(this.idleTimer);
    this.reader.isForeground = this.options.advanceTime ?? isForeground;
    this.reader.startedAt = performance.now();
    this.startReading();
    const { index, next } = this.pending.shift() ?? { index: this.requestCount++, next: this.items.next() };
    const { timeout } = this.options;
    if (timeout !== undefined && (await this.timesOutInRealTime(next, timeout))) {
      this.pending.push({ index, next });
      this.pending.sort((a, b) => a.index - b.index);
      const error = await this.createTimeoutError(timeout);
      // A loop that fails does not call `return`, so its stream would stay open and keep the process alive.
      if (!isForeground) this.idleTimer = setTimeout(() => this.itemsController.abort(), IDLE_LOOP_TIMEOUT_MS).unref();
      throw error;
    }
    const result = await next.catch((error: unknown) => {
      // A thrown error ends a generator, but a watch remains usable after a timeout.
      if (error instanceof PeersterError && error.reason === 'TIMED_OUT') this.items = this.open();
      throw error;
    });
    if (result.done && this.itemsController.signal.aborted) {
      this.items = this.open();
      return this.read(isForeground);
    }
    if (result.value instanceof PeersterError) throw result.value;
    return result as IteratorResult<Item, void>;
  }

  /** Returns whether `next` is still pending after `timeout`. The streams of an emulated network time out themselves. */
  private async timesOutInRealTime(next: Promise<unknown>, timeout: number): Promise<boolean> {
    if (!this.state.hasSubscribed) await this.established.catch(() => {});
    if (this.state.isVirtual) return false;
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(true), Math.min(timeout, MAX_TIMER_MS));
      const cancel = (): void => {
        clearTimeout(timer);
        resolve(false);
      };
      next.then(cancel, cancel);
    });
  }
}

/** Makes a subscription awaitable. `decorate` is applied to both the result and the awaited watch. */
export function toStartingWatch<Item>(
  subscription: Subscription<Item>,
  decorate: <Value extends object>(value: Value) => Value,
): StartingWatch<Item> {
  const established = (): Promise<Watch<Item>> => subscription.established.then(() => decorate(subscription));
  return decorate<StartingWatch<Item>>({
    next: () => subscription.next(),
    return: () => subscription.return(),
    [Symbol.asyncIterator]: () => subscription[Symbol.asyncIterator](),
    // biome-ignore lint/suspicious/noThenProperty: awaiting a watch waits for its subscription.
    then: (onFulfilled, onRejected) => established().then(onFulfilled, onRejected), // oxlint-disable-line no-thenable
  });
}

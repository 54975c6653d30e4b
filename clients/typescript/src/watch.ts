// Resumable watches on top of the WatchRumors RPC.
//
// A watch delivers each message exactly once, in log order. After a lost connection it reconnects with the last resume
// token. If the node has restarted with a new log, the node replays that log from the beginning, and `Deduplicator`
// drops the rumors that the watch has already delivered.
//
// In an emulated network, time must advance only while the reader waits for a message, or runs would not be
// deterministic. The stream itself therefore never advances time; a blocking ListMessages call does.

import { type CallOptions, Status } from 'nice-grpc-common';
import {
  type Gap,
  type MessageFilter,
  MessageKind,
  type NodeMessage,
  type VersionVectorEntry,
  type WatchRumorsRequest,
  type WatchRumorsResponse,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { toDuration } from './durations.js';
import { asTransientError, PeersterError } from './errors.js';
import { withMessageInspect } from './inspect.js';
import { MAX_BACKOFF_MS, MIN_BACKOFF_MS, RESPONSE_TIMEOUT_MS, RESUBSCRIBE_TIMEOUT_MS } from './timeouts.js';

/** Options for `Node.watch`, `Node.subscribe` and `Network.watch`. */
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
   * Maximum wait for each message, in milliseconds of network time, after which the watch fails with `TIMED_OUT`.
   * While the node is down, the wait is measured in real time. Default: 60,000 in an emulated network, otherwise none.
   */
  readonly timeout?: number | undefined;
  /**
   * Whether an emulated network advances while the watch waits. If false, the network advances only during other calls
   * and `timeout` does not apply to it. Default: true.
   */
  readonly advanceTime?: boolean | undefined;
  /** Called when the watch is established, and again after each reconnection. */
  readonly onSubscribed?: ((isReconnect: boolean) => void) | undefined;
  /** Called after each lost connection or failed reconnection attempt, before the next attempt. */
  readonly onDisconnected?: ((error: PeersterError) => void) | undefined;
}

interface InternalWatchOptions extends WatchOptions {
  /** Resolves when the caller first asks for a message. An emulated network does not advance before that. */
  readonly readStarted?: Promise<void> | undefined;
}

/** Longest delay that `setTimeout` supports. */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** Virtual time for which an emulated network runs while a watch without a timeout waits. */
export const DEFAULT_VIRTUAL_TIMEOUT_MS = 60_000;

/** Implements `Node.watch`. */
export function watch(connection: Connection, options: InternalWatchOptions = {}): AsyncGenerator<NodeMessage, void> {
  const state = new WatchState(options);
  return withReconnection(() => readStream(connection, state, options), state, options, timeoutError);
}

/** The part of a watch's state that determines how the watch reconnects. */
export interface StreamState {
  hasSubscribed: boolean;
  /** Whether the node is in an emulated network. */
  isVirtual: boolean;
}

/**
 * Yields the items of one stream after another. Retries transient errors once the first subscription has succeeded, and
 * throws the result of `createTimeoutError` if the node is unavailable for longer than `options.timeout`.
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
      if (options.timeout !== undefined && Date.now() - disconnectedAt > options.timeout)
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
    { hasSubscribed, isVirtual }: StreamState,
    private readonly options: Pick<WatchOptions, 'signal' | 'timeout'>,
  ) {
    const { signal, timeout = RESUBSCRIBE_TIMEOUT_MS } = options;
    const own = this.controller.signal;
    this.callOptions = { signal: signal === undefined ? own : AbortSignal.any([signal, own]) };
    const resubscribeMs = isVirtual ? RESUBSCRIBE_TIMEOUT_MS : Math.min(timeout, RESUBSCRIBE_TIMEOUT_MS);
    const ms = hasSubscribed ? resubscribeMs : RESPONSE_TIMEOUT_MS;
    this.failAfter(ms, new PeersterError(Status.UNAVAILABLE, '', `the server did not respond within ${ms} ms`));
  }

  failAfter(ms: number, error: PeersterError): void {
    this.timer = setTimeout(() => this.controller.abort(error), Math.min(ms, MAX_TIMER_MS));
  }

  clear(): void {
    clearTimeout(this.timer);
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
  readonly deduplicator = new Deduplicator();

  constructor({ from, resumeToken = '' }: WatchOptions) {
    this.start = { resumeToken, fromBeginning: resumeToken === '' && from === 'beginning' };
  }

  /** Records the response's resume token and returns its new messages. */
  read(response: WatchRumorsResponse): readonly NodeMessage[] {
    const messages = response.event?.$case === 'batch' ? response.event.value.messages : [];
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
    await options.readStarted;
  }
}

/**
 * Opens a stream and yields its responses. Guards against a hung server: throws UNAVAILABLE if the stream does not
 * start, and `TIMED_OUT` if `timeout` expires without any response.
 */
async function* openStream(
  connection: Connection,
  state: WatchState,
  options: WatchOptions,
): AsyncGenerator<WatchRumorsResponse> {
  const { filter, timeout, advanceTime } = options;
  const deadline = new StreamDeadline(state, options);
  const { callOptions } = deadline;
  try {
    for await (const response of connection.node.watchRumors({ ...state.start, filter }, callOptions)) {
      if (response.event?.$case === 'subscribed')
        await prepareDeduplicator(connection, state, response.event.value.logReset, callOptions);
      deadline.clear();
      yield response;
      // An emulated network has no real-time deadline, because the simulation may take arbitrarily long.
      if (!state.isVirtual && timeout !== undefined)
        deadline.failAfter(timeout + RESUBSCRIBE_TIMEOUT_MS, timeoutError(timeout));
      if (state.isVirtual ? advanceTime !== false : timeout !== undefined)
        await awaitNextMessage(connection, state, options, callOptions);
    }
  } catch (error) {
    throw deadline.explain(error);
  } finally {
    deadline.clear();
  }
}

/** Waits until the log has another matching message, advancing virtual time if necessary. Throws `TIMED_OUT`. */
async function awaitNextMessage(
  connection: Connection,
  state: WatchState,
  { filter, timeout = DEFAULT_VIRTUAL_TIMEOUT_MS }: WatchOptions,
  options: CallOptions,
): Promise<void> {
  const request = { pageToken: state.start.resumeToken, pageSize: 1, filter, waitTimeout: toDuration(timeout) };
  const page = await connection.node.listMessages(request, options).catch((error: unknown) => {
    // The node may have restarted with a new log. The stream reports that case.
    if (error instanceof PeersterError && error.reason === 'RESUME_TOKEN_EXPIRED') return undefined;
    throw error;
  });
  if (page === undefined || page.messages.length > 0 || page.nextPageToken !== '' || options.signal?.aborted) return;
  throw timeoutError(timeout, page.explanation);
}

function timeoutError(timeout: number, explanation = ''): PeersterError {
  const message = `no message arrived within ${timeout} ms${explanation && `: ${explanation}`}`;
  return new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
}

/**
 * Updates the deduplicator at the start of a stream. If the watch starts with `from: 'now'`, the node's existing rumors
 * are marked as seen. Otherwise, they would look new when the node receives them again after a restart.
 */
async function prepareDeduplicator(
  connection: Connection,
  state: WatchState,
  logReset: boolean,
  options: CallOptions,
): Promise<void> {
  if (logReset) state.deduplicator.startNewLog();
  if (state.hasSubscribed || state.start.fromBeginning || state.start.resumeToken !== '') return;
  const { versionVector } = await connection.node.getVersionVector({}, options);
  state.deduplicator.markSeen(versionVector);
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

/** An established watch. It ends when the caller leaves the `for await` loop, calls `return`, or aborts the signal. */
export class Subscription implements AsyncIterableIterator<NodeMessage> {
  private readonly controller = new AbortController();
  private readonly messages: AsyncGenerator<NodeMessage, void>;
  /** The first result, requested in advance because a generator does not run until it is read. */
  private first: Promise<IteratorResult<NodeMessage, void>> | undefined;
  private readonly established: Promise<void>;
  /** Resolves `readStarted`. */
  private startReading: () => void = () => {};

  private constructor(connection: Connection, options: WatchOptions) {
    const { signal } = options;
    signal?.addEventListener('abort', () => this.controller.abort(), { once: true });
    if (signal?.aborted) this.controller.abort();
    let markEstablished = (): void => {};
    this.established = new Promise((resolve) => (markEstablished = resolve));
    const onSubscribed = (isReconnect: boolean): void => {
      options.onSubscribed?.(isReconnect);
      markEstablished();
    };
    const readStarted = new Promise<void>((resolve) => (this.startReading = resolve));
    this.messages = watch(connection, { ...options, signal: this.controller.signal, onSubscribed, readStarted });
    this.first = this.messages.next();
  }

  /** Starts a watch and waits until it is established. Rejects if the first attempt fails. */
  static async open(connection: Connection, options: WatchOptions): Promise<Subscription> {
    const subscription = new Subscription(connection, options);
    await Promise.race([subscription.established, subscription.first]);
    return subscription;
  }

  next(): Promise<IteratorResult<NodeMessage, void>> {
    this.startReading();
    const next = this.first ?? this.messages.next();
    this.first = undefined;
    return next;
  }

  async return(): Promise<IteratorResult<NodeMessage, void>> {
    this.controller.abort();
    this.startReading();
    await this.first;
    return this.messages.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/**
 * Recognizes rumors that a node delivers again after it restarts with a new log. A single log has no duplicates, so
 * each rumor is compared only with the rumors of earlier logs. Messages without an ID (private and simple messages)
 * cannot be recognized and always count as new.
 */
export class Deduplicator {
  /** Highest rumor ID seen in each ID sequence. The keys come from `keyOf`. */
  private readonly highestIds = new Map<string, number>();
  /** Snapshot of `highestIds` from the start of the current log. */
  private earlierIds = new Map<string, number>();
  /** First rumor seen in each ID sequence. The keys come from `keyOf`. */
  private readonly firstRumors = new Map<string, NodeMessage>();

  /** Records that the node has started a new log. */
  startNewLog(): void {
    this.earlierIds = new Map(this.highestIds);
  }

  /** Marks every rumor that a version vector covers as seen. */
  markSeen(vector: readonly VersionVectorEntry[]): void {
    for (const { origin, epoch, lastId } of vector) this.recordId(keyOf({ node: '', epoch, origin }), lastId);
  }

  /** Records a message and returns whether it is new. */
  add(message: NodeMessage): boolean {
    if (message.gap !== undefined) return this.addGap(keyOf(message), message.gap);
    if (message.kind !== MessageKind.MESSAGE_KIND_RUMOR) return true;
    const key = keyOf(message);
    // A rumor that the node itself published after a restart is new, even if the node reused an ID.
    const isOwn = message.receivedFrom === '';
    if (!isOwn) this.detectIdReuse(key, message);
    const isNew = isOwn || message.id > (this.earlierIds.get(key) ?? 0);
    this.recordId(key, message.id);
    return isNew;
  }

  /** Removes the IDs that earlier logs have covered from a gap, and returns whether any ID remains. */
  private addGap(key: string, gap: Gap): boolean {
    gap.firstId = Math.max(gap.firstId, (this.earlierIds.get(key) ?? 0) + 1);
    this.recordId(key, gap.lastId);
    return gap.firstId <= gap.lastId;
  }

  /**
   * Resets the state for an origin if the ID of its first rumor reappears with a different text. This happens when the
   * origin and every other node that had the rumor have lost their state, so the origin numbers its rumors from 1
   * again.
   */
  private detectIdReuse(key: string, message: NodeMessage): void {
    const first = this.firstRumors.get(key);
    if (first !== undefined && (first.id !== message.id || first.text === message.text)) return;
    this.firstRumors.set(key, message);
    if (first === undefined) return;
    this.highestIds.delete(key);
    this.earlierIds.delete(key);
  }

  private recordId(key: string, id: number): void {
    if (id > (this.highestIds.get(key) ?? 0)) this.highestIds.set(key, id);
  }
}

/** Identifies a sequence of IDs. IDs are tracked per origin, per epoch and, in a network-wide watch, per node. */
function keyOf({ node, epoch, origin }: Pick<NodeMessage, 'node' | 'epoch' | 'origin'>): string {
  return `${node}\n${epoch ?? ''}\n${origin}`;
}

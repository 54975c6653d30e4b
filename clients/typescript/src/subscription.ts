// The reading half of a watch. A read takes the next item from the buffer of the watch's `Receiver`, or waits for one.
// A timeout ends only that read.
//
// In virtual time, the read drives both the clock and the receiver, so that real time does not decide what the watch
// sees. Whenever the buffer is empty, the read acts on the receiver's status and then waits for the receiver's next
// event. The Python and Go clients follow the same rules.
//
// How a read works
//
// The receiver owns the stream and fills a buffer in the background. A read returns the next buffered item. If there is
// none, the read takes the first of these steps that applies, waits until the receiver gets a response or its stream
// fails, and starts over. A poll is a ListMessages or ListMembers call with `wait_timeout`.
//
// 1. If the read does not advance virtual time, or the server is unreachable, let the receiver subscribe after its
//    backoff, if it has no stream. The read's timeout limits the wait in real time.
// 2. If the receiver has no stream, let it subscribe at once, unless the server has reported the node as unavailable
//    since this read asked for a stream. The attempt has its own time limit.
// 3. If the receiver has a stream, or the node is unavailable, poll, which runs the network. If the node was
//    unavailable, then let the receiver subscribe at once. The wait has no limit, or 250 ms if the poll has failed.
//
// Only the receiver decides that the server is unreachable. It does so when two streams or attempts in a row fail
// without a report that the node is unavailable, and the second was never healthy. A stream is healthy once it has
// lasted a second or has delivered an item after its first response. A healthy stream also resets the backoff.
//
// Further rules, in addition to "Watches" and "Watches and virtual time" in clients/README.md
//
// - A negative or NaN timeout is refused when the watch is created. With a timeout of zero, a foreground wait returns
//   whatever the node has already streamed, and does not advance the clock.
// - After a timeout on real sockets, the client waits up to 1 s more for a network server to explain which private
//   messages are missing.
// - A watch resumes with backoff, however short its timeout is. A `restart` by the same client ends the backoff, but
//   may return a moment before the watch has subscribed again.
// - If the node is down, paused or removed, a watch first yields what the node had already accepted, without advancing
//   virtual time. A foreground wait then keeps advancing virtual time until the node is back or the timeout expires, or
//   fails with UNKNOWN_NODE if the node was removed. After a restart, the timeout starts over.
// - A watch of a whole network keeps its stream when a node stops, restarts or is removed, so its timeout does not
//   start over.
// - A background reader fails because of a stalled clock only if a message is on its way and no fault blocks that
//   message. An idle reader never fails, and member watches have no such check.

import { Status } from 'nice-grpc-common';
import type { Connection } from './connect.js';
import { asTransientError, PeersterError } from './errors.js';
import { runningLoops } from './handler-calls.js';
import { requireTimeout } from './options.js';
import { Receiver, type StreamSource } from './receiver.js';
import { Turns } from './turns.js';

/** Time after a loop has failed at which its stream is closed, unless another read has started. */
const IDLE_LOOP_TIMEOUT_MS = 1_000;
/** Default timeout of a foreground wait in an emulated network. */
const DEFAULT_VIRTUAL_TIMEOUT_MS = 60_000;
/** Time after which a failed poll is repeated. The failure usually ends the stream sooner. */
const POLL_RETRY_INTERVAL_MS = 250;

export const FOREGROUND_HINT =
  'A loop over a watch does not advance virtual time. To advance it, call watch.next() or set advanceTime: true';
const BACKGROUND_HINT =
  'To read in the background without advancing virtual time, use a for await loop or set advanceTime: false';

/** Options that watches of messages and watches of members have in common. */
export interface CommonWatchOptions {
  /** Aborting this signal ends the watch without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum wait of each read, in milliseconds, after which the read fails with `TIMED_OUT`. The watch stays subscribed.
   * Zero returns only what has already arrived, and `Infinity` means no limit. `next()` measures network time, unless
   * the server is unreachable. A loop measures real time. Default: 60,000 for `next()` in an emulated network, otherwise
   * none.
   */
  readonly timeout?: number | undefined;
  /**
   * Whether reads advance an emulated network. By default, `next()` does and a `for await` loop does not, and a loop
   * fails with `TIMED_OUT` after about 20 seconds in which a message is on its way but no call advances virtual time.
   * For a client from `Node.fromEnv`, the default is false.
   */
  readonly advanceTime?: boolean | undefined;
  /** Called when the watch is established, and again after each reconnection. */
  readonly onSubscribed?: ((isReconnect: boolean) => void) | undefined;
  /** Called after each lost connection or failed reconnection attempt, before the next attempt. */
  readonly onDisconnected?: ((error: PeersterError) => void) | undefined;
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

/** What distinguishes a watch of messages from a watch of members. */
export interface WatchSource<Item, Response> extends StreamSource<Item, Response> {
  /** The start of the error message for a timeout, for example "no message arrived". */
  readonly timeoutSummary: string;
  /** Runs an emulated network for up to `timeout` milliseconds, until the stream has a response after the position. */
  poll(streamId: string, timeout: number, signal: AbortSignal): Promise<{ isReady: boolean; explanation?: string }>;
  /** Asks the server why nothing has arrived in real time. Never rejects. */
  explain?(): Promise<string>;
  /** Throws `TIMED_OUT` if a background read that began at `startedAt` waits for a clock that no call advances. */
  checkStall?(startedAt: number): void;
}

export class Subscription<Item> implements Watch<Item> {
  private readonly closing = new AbortController();
  /** Aborts when the watch or its client is closed. */
  private readonly signal: AbortSignal;
  private readonly receiver: Receiver<Item>;
  /** Resolves when the first attempt to subscribe has ended. */
  private readonly started: Promise<unknown>;
  /** Concurrent reads take turns, so that they receive the items in order. */
  private readonly reads = new Turns();

  constructor(
    private readonly connection: Connection,
    private readonly source: WatchSource<Item, unknown>,
    private readonly options: CommonWatchOptions,
  ) {
    if (options.timeout !== undefined) requireTimeout('timeout', options.timeout);
    this.signal = AbortSignal.any([this.closing.signal, options.signal ?? [], connection.closed ?? []].flat());
    this.receiver = new Receiver(source, this.signal, options);
    const skipBackoff = (): void => this.receiver.skipBackoff();
    connection.restartListeners?.add(skipBackoff);
    void this.receiver.finished.then(() => connection.restartListeners?.delete(skipBackoff));
    this.started = this.receiver.until(() => this.receiver.hasSubscribed);
  }

  /** Waits until the watch is subscribed. Rejects if the first attempt fails. */
  async established(): Promise<void> {
    await this.started;
    if (!this.receiver.hasSubscribed && !this.isClosed) this.throwIfFailed();
  }

  next(): Promise<IteratorResult<Item, void>> {
    return this.read(false);
  }

  async return(): Promise<IteratorResult<Item, void>> {
    this.closing.abort();
    await this.receiver.finished;
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Item, void> {
    const loop = { next: () => this.read(true), return: () => this.return(), [Symbol.asyncIterator]: () => loop };
    return loop;
  }

  private get isClosed(): boolean {
    return this.closing.signal.aborted || this.options.signal?.aborted === true;
  }

  private get hasItem(): boolean {
    return this.receiver.hasItem && !this.signal.aborted;
  }

  private get advanceTime(): boolean | undefined {
    return this.options.advanceTime ?? this.connection.advanceTime;
  }

  private throwIfFailed(): void {
    this.connection.closed?.throwIfAborted();
    if (this.receiver.failure !== undefined) throw this.receiver.failure.error;
  }

  private async read(isLoop: boolean): Promise<IteratorResult<Item, void>> {
    const isForeground = this.advanceTime ?? !isLoop;
    if (!isForeground && this.connection.realTime !== undefined) this.connection.realTime.isUsed = true;
    await this.started; // Only the first response reveals which clock the timeout refers to.
    // Taking a turn costs more than decoding a message, so a read that does not have to wait skips it.
    if (this.reads.isIdle && this.hasItem) {
      this.beginRead();
      return { done: false, value: this.receiver.take() };
    }
    const startedAt = performance.now();
    return this.reads.take(() =>
      this.awaitItem(isForeground, startedAt).catch((error: unknown) => {
        // A loop that fails does not call `return`, so its stream would stay open and keep the process alive.
        if (isLoop) this.receiver.releaseAfter(IDLE_LOOP_TIMEOUT_MS);
        throw error;
      }),
    );
  }

  private beginRead(): void {
    this.receiver.retain();
    for (const loop of runningLoops) loop.onWatchRead();
  }

  private async awaitItem(isForeground: boolean, startedAt: number): Promise<IteratorResult<Item, void>> {
    const { receiver, source } = this;
    const advancesTime = isForeground && source.isVirtual;
    const defaultTimeout = advancesTime ? DEFAULT_VIRTUAL_TIMEOUT_MS : Number.POSITIVE_INFINITY;
    const { timeout = defaultTimeout } = this.options;
    this.beginRead();
    let hasRetried = false;
    while (!this.isClosed) {
      if (this.hasItem) return { done: false, value: receiver.take() };
      this.throwIfFailed();
      const { status, eventCount } = receiver;
      if (status !== 'subscribed') this.connection.monitor?.().throwIfCrashed();
      let limit = Number.POSITIVE_INFINITY;
      if (!advancesTime || status === 'unreachable') {
        if (!isForeground && this.advanceTime === undefined) source.checkStall?.(startedAt);
        receiver.resubscribe('after backoff');
        limit = Math.max(0, startedAt + timeout - performance.now());
      } else if (status === 'disconnected' || (status === 'refused' && !hasRetried)) {
        // A refusal from before this read may be outdated. Running the network without a stream would then lose messages.
        receiver.resubscribe('now');
        hasRetried = true;
      } else if (!(await this.advance(timeout))) limit = POLL_RETRY_INTERVAL_MS;
      else if (receiver.eventCount === eventCount) receiver.resubscribe('now'); // If the node was unavailable, it is back.
      // Even a read with a timeout of zero waits once, so that a loop of such reads lets the receiver run.
      const hasEvent = await receiver.until(() => receiver.eventCount > eventCount, limit);
      if (!hasEvent && performance.now() >= startedAt + timeout)
        throw await this.realTimeoutError(timeout, isForeground);
    }
    return { done: true, value: undefined };
  }

  /**
   * Runs the network until the stream has a new response, or until an unavailable node is back. Returns false after a
   * transient error. There is no limit in real time, because simulating the timeout can take arbitrarily long.
   */
  private async advance(timeout: number): Promise<boolean> {
    const poll = await this.source.poll(this.receiver.streamId, timeout, this.signal).catch((error: unknown) => {
      if (!this.signal.aborted && asTransientError(error) === undefined) throw error;
    });
    if (poll?.isReady === false) {
      const explanation = poll.explanation || this.receiver.refusal;
      throw this.timeoutError(`${timeout} ms of virtual time`, explanation, `\n${BACKGROUND_HINT}`);
    }
    return poll !== undefined;
  }

  private async realTimeoutError(timeout: number, isForeground: boolean): Promise<PeersterError> {
    const { receiver, source } = this;
    if (source.isVirtual && receiver.refusal === undefined)
      return this.timeoutError(`${timeout} ms`, isForeground ? 'the network server is unreachable' : FOREGROUND_HINT);
    if (receiver.status !== 'subscribed') {
      const cause = this.connection.monitor?.().describe() ?? receiver.refusal ?? 'the watch is reconnecting';
      return this.timeoutError(`${timeout} ms`, cause);
    }
    return this.timeoutError(`${timeout} ms`, timeout > 0 ? await source.explain?.() : '');
  }

  private timeoutError(limit: string, explanation = '', advice = ''): PeersterError {
    const message = `${this.source.timeoutSummary} within ${limit}${explanation && `: ${explanation}`}${advice}`;
    return new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
  }
}

/** Makes a subscription awaitable. `decorate` is applied to both the result and the awaited watch. */
export function toStartingWatch<Item>(
  subscription: Subscription<Item>,
  decorate: <Value extends object>(value: Value) => Value,
): StartingWatch<Item> {
  const established = (): Promise<Watch<Item>> => subscription.established().then(() => decorate(subscription));
  return decorate<StartingWatch<Item>>({
    next: () => subscription.next(),
    return: () => subscription.return(),
    [Symbol.asyncIterator]: () => subscription[Symbol.asyncIterator](),
    // biome-ignore lint/suspicious/noThenProperty: awaiting a watch waits for its subscription.
    then: (onFulfilled, onRejected) => established().then(onFulfilled, onRejected), // oxlint-disable-line no-thenable
  });
}

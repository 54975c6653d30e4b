// The background half of a watch: it subscribes, moves the stream's items into a buffer, and resubscribes after a
// transient error. Reads (subscription.ts) only take items and wait, so their timeouts never affect the stream.
//
// A receiver alternates between two states until its watch or its client is closed, or a permanent error occurs:
//
// - It has a stream, and moves responses into the buffer. While the buffer is full, flow control pauses the stream.
// - It has no stream, and waits for the backoff. In virtual time, it also waits until a read asks for a stream, because
//   real time would otherwise decide which best-effort messages and log resets the watch sees.

import { type CallOptions, Metadata, Status } from 'nice-grpc-common';
import { asTransientError, PeersterError } from './errors.js';
import {
  MAX_BACKOFF_MS,
  MAX_TIMER_MS,
  MIN_BACKOFF_MS,
  RESPONSE_TIMEOUT_MS,
  RESUBSCRIBE_TIMEOUT_MS,
} from './timeouts.js';
import { WATCH_METADATA_KEY } from './watch-metadata.js';

/** Approximate memory of the unread items at which a receiver stops reading its stream. */
const MAX_BUFFERED_BYTES = 4 << 20;

/** The stream of one kind of watch, and the watch's position in that stream. */
export interface StreamSource<Item, Response> {
  /** Whether the node is in an emulated network. Known after the first response. */
  readonly isVirtual: boolean;
  /** Opens a stream that continues after the last accepted response. */
  open(options: CallOptions): AsyncIterable<Response>;
  /** Moves the position past a response, and returns the response's items. */
  accept(response: Response): readonly Item[];
  /** Estimates the memory of an item, in bytes. */
  sizeOf(item: Item): number;
}

interface ReceiverCallbacks {
  readonly onSubscribed?: ((isReconnect: boolean) => void) | undefined;
  readonly onDisconnected?: ((error: PeersterError) => void) | undefined;
}

/**
 * The state of the latest stream, or the way in which that stream or the attempt to open it has failed.
 *
 * - `refused`: The server has reported that the node is unavailable.
 * - `disconnected`: The stream has ended in any other way.
 * - `unreachable`: Its replacement has also ended in such a way, before it was healthy.
 */
type StreamStatus = 'subscribed' | 'refused' | 'disconnected' | 'unreachable';

export class Receiver<Item> {
  status: StreamStatus = 'disconnected';
  /** The server's message, such as "n2 is down", while the status is `refused`. */
  refusal: string | undefined;
  hasSubscribed = false;
  /** Identifies the latest stream in a poll. */
  streamId = '';
  /** Number of responses and stream ends so far. */
  eventCount = 0;
  /** The permanent error that has ended the receiver, if any. */
  failure: { readonly error: unknown } | undefined;
  /** Resolves when the receiver has ended. Never rejects. */
  readonly finished: Promise<void>;
  private readonly buffer: Item[] = [];
  private bufferedBytes = 0;
  private stream = new AbortController();
  private backoff = MIN_BACKOFF_MS;
  /** Number of consecutive streams that have ended as `disconnected` or `unreachable`. A healthy stream resets it. */
  private lossCount = 0;
  /** Time from which the latest stream counts as healthy, from `performance.now()`. */
  private healthyAt = Number.POSITIVE_INFINITY;
  /** When a read wants the next attempt to begin. Undefined if no read has asked since the last stream ended. */
  private request: 'now' | 'after backoff' | undefined;
  private skipsBackoff = false;
  private hasEnded = false;
  private isReleased = false;
  private releaseTimer: NodeJS.Timeout | undefined;
  private readonly waiters = new Set<() => void>();

  /** Starts the receiver. Aborting `signal` ends it. */
  constructor(
    private readonly source: StreamSource<Item, unknown>,
    private readonly signal: AbortSignal,
    private readonly callbacks: ReceiverCallbacks,
  ) {
    this.finished = this.run();
  }

  get hasItem(): boolean {
    return this.buffer.length > 0;
  }

  /** Removes the oldest item from the buffer, which must not be empty. */
  take(): Item {
    const item = this.buffer.shift() as Item;
    this.bufferedBytes -= this.source.sizeOf(item);
    this.notify();
    return item;
  }

  /** Asks for one attempt to subscribe. Has no effect during a stream or an attempt. The attempt outlives the read. */
  resubscribe(when: 'now' | 'after backoff'): void {
    this.request = when;
    this.notify();
  }

  /** Ends the current backoff, or else the next one. */
  skipBackoff(): void {
    this.skipsBackoff = true;
    this.notify();
  }

  /** Closes the stream after `ms` milliseconds, and opens no other stream until `retain` is called. */
  releaseAfter(ms: number): void {
    if (this.hasEnded) return;
    this.releaseTimer = setTimeout(() => {
      this.isReleased = true;
      // Nothing has failed, so the next read must neither wait nor find the server unreachable.
      this.healthyAt = 0;
      this.stream.abort();
      this.skipBackoff();
    }, ms).unref();
  }

  /** Cancels or reverts `releaseAfter`. */
  retain(): void {
    clearTimeout(this.releaseTimer);
    this.isReleased = false;
    this.notify();
  }

  /**
   * Waits until the condition holds or the receiver ends. Returns false if `ms` milliseconds pass first. Only a wait with
   * `ms` and `keepsAlive` keeps the process alive.
   */
  until(condition: () => boolean, ms?: number, keepsAlive = true): Promise<boolean> {
    return new Promise((resolve) => {
      const finish = (isMet: boolean): void => {
        clearTimeout(timer);
        this.waiters.delete(check);
        resolve(isMet);
      };
      const check = (): void => {
        if (this.signal.aborted || this.hasEnded || condition()) finish(true);
      };
      const timer = ms === undefined ? undefined : setTimeout(finish, Math.min(ms, MAX_TIMER_MS), false);
      if (!keepsAlive) timer?.unref();
      this.waiters.add(check);
      check();
    });
  }

  private readonly notify = (): void => {
    for (const check of this.waiters) check();
  };

  private async run(): Promise<void> {
    this.signal.addEventListener('abort', this.notify);
    try {
      while (!this.signal.aborted) {
        this.recordEnd(await this.receive().catch((error: unknown) => this.handleError(error)));
        await this.until(() => this.request === 'now' || this.skipsBackoff, this.backoff, false);
        await this.until(() => this.request !== undefined || !(this.source.isVirtual || this.isReleased));
        this.skipsBackoff = false;
        this.backoff = Math.min(2 * this.backoff, MAX_BACKOFF_MS);
      }
    } catch (error) {
      this.failure = { error };
    }
    this.signal.removeEventListener('abort', this.notify);
    this.hasEnded = true;
    this.retain();
  }

  /** Subscribes, and fills the buffer until the stream ends. */
  private async receive(): Promise<undefined> {
    this.healthyAt = Number.POSITIVE_INFINITY;
    this.streamId = crypto.randomUUID();
    const stream = (this.stream = new AbortController());
    const signal = AbortSignal.any([this.signal, stream.signal]);
    const metadata = Metadata({ [WATCH_METADATA_KEY]: this.streamId });
    const limit = this.hasSubscribed ? RESUBSCRIBE_TIMEOUT_MS : RESPONSE_TIMEOUT_MS;
    const noResponse = new PeersterError(Status.UNAVAILABLE, '', `the server did not respond within ${limit} ms`);
    const timer = setTimeout(() => stream.abort(noResponse), limit);
    try {
      for await (const response of this.source.open({ signal, metadata })) {
        if (signal.aborted) break;
        clearTimeout(timer);
        this.store(response);
        await this.until(() => this.bufferedBytes < MAX_BUFFERED_BYTES || signal.aborted);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
    }
    if (stream.signal.reason === noResponse) throw noResponse;
    if (!signal.aborted) throw new PeersterError(Status.UNAVAILABLE, 'CLOSED', 'the node has stopped');
  }

  /** Updates the source's position and the buffer in one step, so that a poll never starts behind an unread item. */
  private store(response: unknown): void {
    const items = this.source.accept(response);
    for (const item of items) {
      this.buffer.push(item);
      this.bufferedBytes += this.source.sizeOf(item);
    }
    if (this.status !== 'subscribed') {
      this.healthyAt = performance.now() + MAX_BACKOFF_MS; // A flapping server may confirm every subscription.
      this.callbacks.onSubscribed?.(this.hasSubscribed);
    } else if (items.length > 0) this.healthyAt = 0;
    this.status = 'subscribed';
    this.refusal = undefined;
    this.hasSubscribed = true;
    this.eventCount++;
    this.notify();
  }

  private recordEnd(error: PeersterError | undefined): void {
    if (performance.now() >= this.healthyAt) [this.backoff, this.lossCount] = [MIN_BACKOFF_MS, 0];
    const isRefused = error?.code === Status.UNAVAILABLE && error.reason !== '';
    this.lossCount = isRefused ? 0 : this.lossCount + 1;
    this.status = isRefused ? 'refused' : this.lossCount > 1 ? 'unreachable' : 'disconnected';
    this.refusal = isRefused ? error.message : undefined;
    this.request = undefined;
    this.eventCount++;
    this.notify();
  }

  /** Reports and returns a transient error. Throws any other error, and any error of the first attempt. */
  private handleError(error: unknown): PeersterError {
    const transient = asTransientError(error);
    if (transient === undefined || !this.hasSubscribed) throw error;
    this.callbacks.onDisconnected?.(transient);
    return transient;
  }
}

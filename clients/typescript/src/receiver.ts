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

export class Receiver<Item> {
  state: 'subscribing' | 'subscribed' | 'disconnected' | 'ended' = 'subscribing';
  hasSubscribed = false;
  /** Whether the latest attempt to subscribe, or a later call, has failed without a response from the server. */
  isUnreachable = false;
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
  /** When a read wants the next attempt to begin. Undefined if no read has asked since the last attempt. */
  private request: 'now' | 'after backoff' | undefined;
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

  /** Asks for one attempt to subscribe if the receiver has no stream. The attempt outlives the read that has asked. */
  resubscribe(when: 'now' | 'after backoff'): void {
    if (this.state === 'disconnected') this.request = when;
    this.notify();
  }

  /** Closes the stream after `ms` milliseconds, and opens no other stream until `retain` is called. */
  releaseAfter(ms: number): void {
    if (this.state === 'ended') return;
    this.releaseTimer = setTimeout(() => {
      this.isReleased = true;
      this.stream.abort();
      this.notify();
    }, ms).unref();
  }

  /** Cancels or reverts `releaseAfter`. */
  retain(): void {
    clearTimeout(this.releaseTimer);
    this.isReleased = false;
    this.notify();
  }

  /**
   * Waits until the condition holds or the receiver ends, but for at most `ms` milliseconds. Only a wait with `ms` and
   * `keepsAlive` keeps the process alive.
   */
  until(condition: () => boolean, ms?: number, keepsAlive = true): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        clearTimeout(timer);
        this.waiters.delete(check);
        resolve();
      };
      const check = (): void => {
        if (this.signal.aborted || this.state === 'ended' || condition()) finish();
      };
      const timer = ms === undefined ? undefined : setTimeout(finish, Math.min(ms, MAX_TIMER_MS));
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
        await this.receive().catch((error: unknown) => this.handleError(error));
        this.state = 'disconnected';
        this.eventCount++;
        this.notify();
        await this.until(() => this.request === 'now', this.backoff, false);
        await this.until(() => this.request !== undefined || !(this.source.isVirtual || this.isReleased));
        this.backoff = Math.min(2 * this.backoff, MAX_BACKOFF_MS);
      }
    } catch (error) {
      this.failure = { error };
    }
    this.signal.removeEventListener('abort', this.notify);
    this.state = 'ended';
    this.retain();
  }

  /** Subscribes, and fills the buffer until the stream ends. */
  private async receive(): Promise<void> {
    this.state = 'subscribing';
    this.request = undefined;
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
  }

  /** Updates the source's position and the buffer in one step, so that a poll never starts behind an unread item. */
  private store(response: unknown): void {
    for (const item of this.source.accept(response)) {
      this.buffer.push(item);
      this.bufferedBytes += this.source.sizeOf(item);
    }
    // The first response does not reset the backoff, because a flapping server may confirm every subscription.
    if (this.state === 'subscribed') this.backoff = MIN_BACKOFF_MS;
    else this.callbacks.onSubscribed?.(this.hasSubscribed);
    this.state = 'subscribed';
    this.hasSubscribed = true;
    this.isUnreachable = false;
    this.eventCount++;
    this.notify();
  }

  /** Reports a transient error. Throws any other error, and any error of the first attempt. */
  private handleError(error: unknown): void {
    const transient = asTransientError(error);
    if (transient === undefined || !this.hasSubscribed) throw error;
    if (this.state === 'subscribing') this.isUnreachable = transient.reason === '';
    this.callbacks.onDisconnected?.(transient);
  }
}

// Watches of messages on top of the WatchRumors RPC. subscription.ts implements their reads.
//
// A watch delivers each message exactly once, in log order. After a lost connection it reconnects with the last resume
// token. If the token belongs to a different log, the node replays its log from the beginning. The watch then yields a
// reset entry, and `Deduplicator` drops the rumors that the watch has already delivered.

import { type CallOptions, Metadata, Status } from 'nice-grpc-common';
import type {
  MessageFilter,
  NodeMessage,
  NodeServiceClient,
  WatchRumorsResponse,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { createNotices, Deduplicator } from './deduplicator.js';
import { fromDuration, toDuration } from './durations.js';
import { invalidRequestError, PeersterError } from './errors.js';
import { withMessageInspect } from './inspect.js';
import { requireWellFormed } from './options.js';
import { type CommonWatchOptions, FOREGROUND_HINT, Subscription, type WatchSource } from './subscription.js';
import { EXPLAIN_TIMEOUT_MS, STALL_TIMEOUT_MS } from './timeouts.js';
import { WATCH_METADATA_KEY, WATCH_READY_TRAILER_KEY } from './watch-metadata.js';

const HEARTBEATS_PER_STALL_TIMEOUT = 4;
/** Approximate memory of a message without its payload and its resume token, in bytes. */
const MESSAGE_BYTES = 512;

/** Options for `Node.watch` and `Network.watch`. */
export interface WatchOptions extends CommonWatchOptions {
  /** Whether to start with the next new message or with the oldest message in the log. Default: `now`. */
  readonly from?: 'now' | 'beginning' | undefined;
  /** Starts after the message with this token, which comes from a message, `send` or `info`. Overrides `from`. */
  readonly resumeToken?: string | undefined;
  /** Selects the messages. See MessageFilter in docs/reference/api.md. Default: all messages. */
  readonly filter?: Partial<MessageFilter> | undefined;
}

export interface InternalWatchOptions extends WatchOptions {
  /** Default: `STALL_TIMEOUT_MS`. */
  readonly stallTimeout?: number | undefined;
}

/** Implements `Node.watch`. */
export function watchMessages(
  connection: Connection,
  options: InternalWatchOptions = {},
  isInNetwork = false,
): Subscription<NodeMessage> {
  if (!['now', 'beginning', undefined].includes(options.from))
    throw invalidRequestError(`invalid from "${options.from}": must be "now" or "beginning"`);
  requireWellFormed(options.filter, 'filter');
  return new Subscription(connection, new MessageSource(connection.node, options, isInNetwork), options);
}

class MessageSource implements WatchSource<NodeMessage, WatchRumorsResponse> {
  readonly timeoutSummary = 'no message arrived';
  isVirtual = false;
  private resumeToken: string;
  /** Number of best-effort messages from the current stream. They are in no log, so the token does not cover them. */
  private bestEffortCount = 0;
  /** The latest heartbeat that reported a long stall, and its arrival time from `performance.now()`. */
  private stall: { readonly pendingMessage: string; readonly at: number } | undefined;
  private readonly stallTimeout: number;
  private readonly deduplicator: Deduplicator;

  constructor(
    private readonly rpc: NodeServiceClient,
    private readonly options: InternalWatchOptions,
    private readonly isInNetwork: boolean,
  ) {
    this.resumeToken = options.resumeToken ?? '';
    this.stallTimeout = options.stallTimeout ?? STALL_TIMEOUT_MS;
    this.deduplicator = new Deduplicator(this.fromBeginning);
  }

  private get fromBeginning(): boolean {
    return this.resumeToken === '' && this.options.from === 'beginning';
  }

  open(options: CallOptions): AsyncIterable<WatchRumorsResponse> {
    this.bestEffortCount = 0;
    const { resumeToken, fromBeginning } = this;
    const progressInterval = toDuration(this.stallTimeout / HEARTBEATS_PER_STALL_TIMEOUT);
    return this.rpc.watchRumors({ resumeToken, fromBeginning, filter: this.options.filter, progressInterval }, options);
  }

  accept({ event, resumeToken }: WatchRumorsResponse): readonly NodeMessage[] {
    this.resumeToken = resumeToken;
    let messages = event?.$case === 'batch' ? event.value.messages : [];
    if (event?.$case === 'subscribed') {
      this.isVirtual = event.value.virtualTime;
      // The rumors that precede the watch would otherwise look new in a later log.
      this.deduplicator.markSeen(event.value.versionVector);
      messages = createNotices(event.value, resumeToken);
    }
    if (event?.$case === 'progress' && fromDuration(event.value.stallDuration) >= this.stallTimeout)
      this.stall = { pendingMessage: event.value.pendingMessage, at: performance.now() };
    for (const { bestEffort } of messages) if (bestEffort) this.bestEffortCount++;
    return messages.filter((message) => this.deduplicator.add(message)).map(withMessageInspect);
  }

  sizeOf({ text, data, resumeToken }: NodeMessage): number {
    return MESSAGE_BYTES + text.length + (data?.length ?? 0) + resumeToken.length;
  }

  async poll(streamId: string, timeout: number, signal: AbortSignal) {
    const metadata = Metadata({ [WATCH_METADATA_KEY]: `${streamId}:${this.bestEffortCount}` });
    let hasReadyTrailer = false;
    const onTrailer = (trailer: Metadata): void => void (hasReadyTrailer = trailer.has(WATCH_READY_TRAILER_KEY));
    try {
      const { messages, nextPageToken, explanation } = await this.listNext(timeout, { signal, metadata, onTrailer });
      return { isReady: hasReadyTrailer || messages.length > 0 || nextPageToken !== '', explanation };
    } catch (error) {
      // The node may have restarted with a new log. The stream reports that case.
      if (error instanceof PeersterError && error.reason === 'RESUME_TOKEN_EXPIRED') return { isReady: true };
      throw error;
    }
  }

  /** Only a network server can explain why private messages have not arrived. */
  async explain(): Promise<string> {
    if (!this.isInNetwork) return '';
    const options = { signal: AbortSignal.timeout(EXPLAIN_TIMEOUT_MS) };
    return (await this.listNext(0, options).catch(() => undefined))?.explanation ?? '';
  }

  checkStall(startedAt: number): void {
    const { stall, stallTimeout } = this;
    if (stall === undefined || stall.at - startedAt < stallTimeout) return;
    const message = `virtual time has not advanced for ${stallTimeout} ms although ${stall.pendingMessage}. ${FOREGROUND_HINT}. To keep waiting for other calls to advance it, set advanceTime: false`;
    throw new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', message);
  }

  private listNext(timeout: number, options: CallOptions) {
    const request = { pageToken: this.resumeToken, pageSize: 1, filter: this.options.filter };
    return this.rpc.listMessages({ ...request, waitTimeout: toDuration(timeout) }, options);
  }
}

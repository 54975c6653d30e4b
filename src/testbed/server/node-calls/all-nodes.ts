// The pseudo-node `peerster-node: *`, which merges the messages that all nodes of a network accept into one stream.
//
// The watch opens one WatchRumors stream per node, reopens it after a crash or restart, and includes nodes that join
// later. If a node has lost its log, the watch delivers a reset entry for that node and, in the default mode, drops the
// rumors that the node delivers again. The resume token combines the tokens of all nodes, so a client can resume after
// its own restart.

import { setTimeout } from 'node:timers/promises';
import type { CallContext } from 'nice-grpc-common';
import { createNotices, Deduplicator } from '../../../../clients/typescript/src/deduplicator.js';
import { fromTimestamp } from '../../../../clients/typescript/src/durations.js';
import { WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import { BestEffortCounter, readWatchPosition } from '../../../api/best-effort-counter.js';
import type { InterceptedRoute } from '../../../api/intercept.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import { toVersionVectorEntry } from '../../../api/messages/event-messages.js';
import { toEntryFilter } from '../../../api/messages/log-messages.js';
import { bindService, type RpcMethod, type ServiceHandlers } from '../../../api/rpc-method.js';
import { GRPC_STATUS_CODES } from '../../../api/status-codes.js';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import * as api from '../../../gen/peerster/v1/node.js';
import { Waiter } from '../../../node/control/change-notifier.js';
import { SYSTEM_CLOCK } from '../../../system/system-clock.js';
import type { Engine } from '../../engines/engine.js';
import { createPacer } from '../../engines/time-slicing.js';
import { INITIAL_TOKEN, ResumeTokens, START_KEY, TokenCheckpoints } from './combined-tokens.js';
import { foreignTokenError } from './resume-token-guard.js';
import type { StreamedPositions } from './streamed-positions.js';
import { UnreadScanner } from './unread-scanner.js';
import { WatchStarts } from './watch-starts.js';

const { fullName, methods } = api.NodeServiceDefinition;
const { watchRumors, listMessages } = methods;
const SERVICE = { fullName, methods: { watchRumors, listMessages } };

/** Delay before reopening the stream of a node that is still up, in milliseconds. */
const RETRY_DELAY_MS = 50;
/** Maximum time to wait for all nodes before confirming a watch, in milliseconds. A node's process may hang. */
const START_TIMEOUT_MS = 1_000;
/** Maximum total size of the resume tokens in one response, in bytes. Every message has its own token. */
const MAX_TOKEN_BYTES_PER_RESPONSE = 1_000_000;

/** Number of per-node streams to open between yields to the event loop. */
const STREAMS_PER_STEP = 64;

/** The parts of a `HostedNetwork` that the merged watch uses. */
interface WatchedNetwork {
  readonly engine: Engine;
  readonly streamedPositions: StreamedPositions;
  readonly nodeRoutes: { to(node: number): InterceptedRoute; endOfLog(node: number): string | undefined };
  /** Signal that is aborted when the network starts to close. */
  readonly closing: AbortSignal;
  /** Throws CLOSED if the network is closing. */
  checkOpen(): void;
}

/** What the watches and the polls of one network share. */
interface AllNodes {
  readonly network: WatchedNetwork;
  readonly starts: WatchStarts;
  readonly checkpoints: TokenCheckpoints;
  /** The open watches that have a watch ID, by that ID. */
  readonly watches: Map<string, AllNodesWatch>;
}

/**
 * Creates the methods of the pseudo-node `*`, which represents all nodes. Its ListMessages method only waits until
 * messages are available and does not return them.
 */
export function createAllNodesMethods(network: WatchedNetwork): RpcMethod[] {
  const all: AllNodes = { network, starts: new WatchStarts(), checkpoints: new TokenCheckpoints(), watches: new Map() };
  const handlers: ServiceHandlers<typeof SERVICE> = {
    watchRumors: (request, call) => {
      if (request.reportCaughtUp)
        throw invalidRequest('report_caught_up requires a single node; specify a node name instead of "*"');
      return new AllNodesWatch(all, request, call).responses();
    },
    listMessages: (request, call) => awaitMessage(all, request, call),
  };
  return bindService(SERVICE, handlers);
}

/** Throws INVALID_REQUEST if the method at `path` requires a single node. */
export function checkAllNodesMethod(path: string): void {
  const names: readonly string[] = Object.values(SERVICE.methods).map(({ name }) => name);
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (!names.includes(name))
    throw invalidRequest(`${name} requires a single node; specify a node name (only ${watchRumors.name} accepts "*")`);
}

/**
 * Parses a combined resume token. Throws INVALID_REQUEST if the token is malformed, and RESUME_TOKEN_EXPIRED if it is
 * too old or names a node that has never been in this network.
 */
function parseResumeTokens(text: string, { network, checkpoints }: AllNodes): ResumeTokens {
  const tokens = new ResumeTokens(text, checkpoints);
  if (tokens.nodes.some((name) => network.engine.find(name) === undefined)) throw foreignTokenError();
  return tokens;
}

/** A response from one node, queued for the merged stream. */
interface QueuedResponse {
  readonly node: string;
  readonly response: api.WatchRumorsResponse;
  /** Signals that the response has been consumed, which lets the node's stream continue. */
  readonly onConsumed: () => void;
}

class AllNodesWatch {
  private readonly hosted: WatchedNetwork;
  private readonly tokens: ResumeTokens;
  private readonly seen = new Map<string, Deduplicator>();
  /** The rumors that precede a watch of new messages, by node name. Filled until the subscription is confirmed. */
  private readonly start = new Map<string, readonly api.VersionVectorEntry[]>();
  private readonly followed = new Set<number>();
  /** Nodes that have changed their state since their latest stream was opened. */
  private readonly changed = new Set<number>();
  private readonly queue: QueuedResponse[] = [];
  private readonly waiter = new Waiter();
  /** The error that terminates the watch, if any. */
  private failure: Error | undefined;
  /** Whether to read a node's log from the beginning if there is no resume token for that node. */
  private isFromBeginning: boolean;
  /**
   * Controllers that end the per-node streams when the merged stream ends. Each stream has its own controller because
   * adding a listener to a shared signal takes time proportional to the number of listeners.
   */
  private readonly streamControllers = new Set<AbortController>();
  private hasEnded = false;
  /** Nodes whose first response must arrive before the subscription is confirmed. */
  private readonly starting = new Set<number>();
  /** The resume token of the latest response. */
  private sentToken: string | undefined;
  /** Number of batches that have been taken from the nodes' streams. */
  private batchCount = 0;
  /** The scanner that this watch's polls share, so that a poll does not begin by examining every node. */
  private scanner: UnreadScanner | undefined;

  constructor(
    private readonly all: AllNodes,
    private readonly request: api.WatchRumorsRequest,
    private readonly call: CallContext,
  ) {
    this.hosted = all.network;
    this.tokens = parseResumeTokens(request.resumeToken, all);
    this.isFromBeginning = request.fromBeginning || request.resumeToken !== '';
    for (const [name, vector] of all.starts.get(this.tokens.get(START_KEY) ?? '')) this.markOld(name, vector);
  }

  /**
   * Returns a predicate that reports whether the client has something to read. Returns undefined unless the poll has this
   * watch's filter and latest token.
   */
  makeUnreadCheck({ pageToken, filter }: api.ListMessagesRequest): (() => boolean) | undefined {
    if (pageToken !== this.sentToken || JSON.stringify(filter) !== JSON.stringify(this.request.filter))
      return undefined;
    const scanner = (this.scanner ??= createScanner(this.hosted, this.tokens, filter));
    const { batchCount } = this;
    // The stream can send a message, and advance the tokens past it, before the predicate runs again.
    return () => this.batchCount > batchCount || this.hasEnded || scanner.hasUnread();
  }

  async *responses(): AsyncGenerator<api.WatchRumorsResponse> {
    const { signal } = this.call;
    const { engine, closing } = this.hosted;
    const wake = (): void => this.waiter.wake();
    // The nodes' streams count this watch's best-effort messages in a shared counter, which is discarded when its last
    // user closes it. Keep the counter open here, so that the count survives while all nodes are down.
    const position = readWatchPosition(this.call);
    const counter = BestEffortCounter.open(position);
    const { watches } = this.all;
    if (position.watchId !== '') watches.set(position.watchId, this);
    for (const each of [signal, closing]) each.addEventListener('abort', wake, { once: true });
    const stop = engine.observe({
      onNodeChange: (_, node) => {
        this.changed.add(node);
        this.follow(node);
      },
    });
    try {
      const pace = createPacer({ signal: closing });
      for (let node = 0; node < engine.names.length && !signal.aborted; node++) {
        this.follow(node, true);
        if ((node + 1) % STREAMS_PER_STEP === 0) await pace();
      }
      engine.names.forEach(
        (_, node) => !this.followed.has(node) && engine.state(node) !== 'removed' && this.markAbsent(node),
      );
      await this.awaitStart();
      this.checkFailure(); // Report an invalid request before confirming the subscription.
      if (!this.isFromBeginning && this.start.size > 0)
        this.tokens.set(START_KEY, this.all.starts.add(this.tokens.toText(), this.start));
      this.isFromBeginning = true;
      yield this.respond({
        $case: 'subscribed',
        value: { logReset: false, virtualTime: engine.time.isVirtual, versionVector: [] },
      });
      for (; !signal.aborted; await this.waiter.wait()) {
        this.hosted.checkOpen();
        this.checkFailure();
        for (let arrival = this.queue.shift(); arrival !== undefined; arrival = this.queue.shift()) {
          yield* this.read(arrival);
          arrival.onConsumed();
        }
      }
    } finally {
      stop();
      this.hasEnded = true;
      counter.close();
      this.scanner?.close();
      if (watches.get(position.watchId) === this) watches.delete(position.watchId);
      for (const controller of this.streamControllers) controller.abort();
      for (const each of [signal, closing]) each.removeEventListener('abort', wake);
      for (const { onConsumed: taken } of this.queue.splice(0)) taken();
    }
  }

  /**
   * Waits until every running node has responded, or until the timeout. A watch that resumes or starts from the
   * beginning proceeds as soon as any response is queued.
   */
  private async awaitStart(): Promise<void> {
    let hasTimedOut = false;
    const cancelTimer = SYSTEM_CLOCK.after(START_TIMEOUT_MS, () => {
      hasTimedOut = true;
      this.waiter.wake();
    });
    const isReady = (): boolean => this.starting.size === 0 || (this.isFromBeginning && this.queue.length > 0);
    while (!isReady() && !hasTimedOut && !this.call.signal.aborted) await this.waiter.wait();
    cancelTimer();
    for (const node of this.starting) this.markAbsent(node);
  }

  private respond(event: api.WatchRumorsResponse['event']): api.WatchRumorsResponse {
    return { event, resumeToken: (this.sentToken = this.tokens.toText()) };
  }

  private checkFailure(): void {
    if (this.failure !== undefined) throw this.failure;
  }

  /** Converts a node's response to merged responses, in which every message carries the combined resume token. */
  private *read({ node, response: { event, resumeToken } }: QueuedResponse): Generator<api.WatchRumorsResponse> {
    const messages = event?.$case === 'batch' ? event.value.messages : [];
    if (messages.length > 0) this.batchCount++;
    const fresh = messages.filter((message) => this.isNewAt(node, message) && this.deduplicatorFor(node).add(message));
    const size = Math.max(1, Math.floor(MAX_TOKEN_BYTES_PER_RESPONSE / this.tokens.toText().length));
    for (let at = 0; at < fresh.length; at += size) {
      const part = fresh.slice(at, at + size).map((message) => {
        this.tokens.set(node, message.resumeToken);
        return { ...message, node, resumeToken: this.tokens.toText() };
      });
      yield this.respond({ $case: 'batch', value: { messages: part } });
    }
    this.tokens.set(node, resumeToken);
    // Send a progress response if messages were skipped, so that the client gets a new resume token. With the old
    // token, its next wait would return immediately, and virtual time would never advance.
    if (event?.$case === 'progress' || fresh.length < messages.length)
      yield this.respond({ $case: 'progress', value: api.WatchProgress.create() });
  }

  /**
   * Reports whether a message is new, meaning that the node accepted it after the watch found the node unavailable.
   * Always true if the node was never unavailable.
   */
  private isNewAt(node: string, { acceptTime, kind, bestEffort }: api.NodeMessage): boolean {
    if (bestEffort) return true;
    return kind === api.MessageKind.MESSAGE_KIND_RESET || this.tokens.ageOf(node, fromTimestamp(acceptTime)) >= 0;
  }

  /** Records the start of a watch of new messages for a node that has not confirmed its stream. */
  private markAbsent(node: number): void {
    if (this.isFromBeginning) return;
    const { engine } = this.hosted;
    const name = engine.names[node] as string;
    this.tokens.markAbsent(name, engine.time.toWall(engine.time.now));
    // Old and new messages can have the same virtual time, so only a position in the log separates them.
    const token = this.hosted.nodeRoutes.endOfLog(node);
    if (token !== undefined) this.tokens.set(name, token);
    this.markOld(name, engine.vector(node).map(toVersionVectorEntry));
  }

  /** Drops the rumors that precede the watch if the node accepts them again, even if no reset entry comes first. */
  private markOld(node: string, vector: readonly api.VersionVectorEntry[]): void {
    if (vector.length === 0) return;
    if (!this.isFromBeginning) this.start.set(node, vector);
    const seen = this.deduplicatorFor(node);
    seen.markSeen(vector);
    seen.startNewLog();
  }

  private deduplicatorFor(node: string): Deduplicator {
    const seen = this.seen.get(node) ?? new Deduplicator(this.request.resumeToken === '' && this.request.fromBeginning);
    this.seen.set(node, seen);
    return seen;
  }

  /** Starts reading a node's stream if the node is up, and reopens the stream whenever it ends. */
  private follow(node: number, isStarting = false): void {
    const { engine } = this.hosted;
    if (!this.followed.has(node) && engine.state(node) === 'removed') this.forget(engine.names[node] as string);
    if (this.followed.has(node) || engine.state(node) !== 'up') return;
    this.followed.add(node);
    this.changed.delete(node);
    if (isStarting) this.starting.add(node);
    const controller = new AbortController();
    this.streamControllers.add(controller);
    void this.readNode(node, controller.signal)
      .catch((error: unknown) => {
        if (!isNodeStopped(error)) this.failure = error as Error;
      })
      .then(async () => {
        this.streamControllers.delete(controller);
        this.starting.delete(node);
        this.waiter.wake();
        // Delay only a retry on a node whose state has not changed. The delay is in real time, so after a restart the
        // speed of the machine would decide which best-effort messages the watch misses.
        const isRetry = engine.state(node) === 'up' && !this.changed.has(node);
        if (isRetry && !this.hasEnded) await setTimeout(RETRY_DELAY_MS);
        this.followed.delete(node);
        if (!this.hasEnded && !this.hosted.closing.aborted && this.failure === undefined) this.follow(node);
      });
  }

  private forget(name: string): void {
    this.tokens.remove(name);
    this.seen.delete(name);
  }

  private async readNode(node: number, signal: AbortSignal): Promise<void> {
    const { engine, nodeRoutes } = this.hosted;
    const name = engine.names[node] as string;
    const token = this.tokens.get(name) ?? '';
    const start = { resumeToken: token, fromBeginning: token === '' && this.isFromBeginning };
    const request = { ...this.request, ...start, ignoreFullDisk: true };
    for await (const response of nodeRoutes.to(node).invoke('watchRumors', request, { ...this.call, signal })) {
      const hasJoinedLate = this.isFromBeginning && !start.fromBeginning && this.tokens.get(name) === undefined;
      // If the stream subscribed too late, it would skip messages that the node has accepted since the watch started.
      // Return so that the stream is reopened.
      if (signal.aborted || hasJoinedLate) return;
      await this.enqueue(node, name, response);
    }
  }

  /**
   * Queues a node's response for the merged stream, and resolves once the response has been consumed. For a
   * subscription confirmation without notices, resolves immediately.
   */
  private async enqueue(node: number, name: string, response: api.WatchRumorsResponse): Promise<void> {
    const messages =
      response.event?.$case === 'subscribed' ? createNotices(response.event.value, response.resumeToken) : [];
    if (messages.length > 0) {
      // If the node's log was reset or truncated, deliver the notices as a batch, which also carries the node's new
      // token. If the token were stored first, a client could resume from it and never receive the notices.
      this.starting.delete(node);
      return this.enqueue(node, name, { ...response, event: { $case: 'batch', value: { messages } } });
    }
    if (response.event?.$case === 'subscribed') {
      this.markOld(name, response.event.value.versionVector);
      this.tokens.set(name, response.resumeToken);
      // Send a progress response, so that the client's resume token includes this node's position.
      const progress = {
        event: { $case: 'progress', value: api.WatchProgress.create() },
        resumeToken: response.resumeToken,
      } as const;
      if (!this.starting.delete(node)) this.queue.push({ node: name, response: progress, onConsumed: () => {} });
      return this.waiter.wake();
    }
    await new Promise<void>((taken) => {
      this.queue.push({ node: name, response, onConsumed: taken });
      this.waiter.wake();
    });
  }
}

/** Reports whether a stream failed because its node stopped. */
function isNodeStopped(error: unknown): boolean {
  const code =
    error instanceof PeersterError ? GRPC_STATUS_CODES[error.code] : (error as { readonly code?: unknown }).code;
  return code === GRPC_STATUS_CODES.CLOSED || (error instanceof PeersterError && error.code === 'INVALID_STATE');
}

/**
 * Waits until some node has a message after `page_token`, and signals this with the `peerster-watch-ready` trailer.
 * An emulated network advances only up to that message.
 */
async function awaitMessage(
  all: AllNodes,
  request: api.ListMessagesRequest,
  call: CallContext,
): Promise<api.ListMessagesResponse> {
  const { engine } = all.network;
  if (request.waitTimeout === undefined)
    throw invalidRequest('cannot list the messages of all nodes; watch them from the beginning instead');
  const limit = toMilliseconds(request.waitTimeout, 'wait_timeout');
  const hasMessage = engine.time.isVirtual
    ? await awaitUnread(all, request, call, limit)
    : await awaitBatch(all, request, call, limit);
  const resumeToken = request.pageToken === '' ? INITIAL_TOKEN : request.pageToken;
  if (hasMessage) call.trailer.set(WATCH_READY_TRAILER_KEY, 'true');
  return { messages: [], nextPageToken: '', resumeToken, explanation: '' };
}

/** Runs an emulated network until the client has a message to read. Returns false after `limit` milliseconds. */
async function awaitUnread(
  all: AllNodes,
  poll: api.ListMessagesRequest,
  call: CallContext,
  limit: number,
): Promise<boolean> {
  const { engine, streamedPositions, closing } = all.network;
  // The log of a stopped node cannot be scanned, but the client may still have unread messages from that node.
  if (streamedPositions.hasUnread(poll.pageToken, call)) return true;
  const position = readWatchPosition(call);
  const wait = async (hasMore: () => boolean): Promise<boolean> => {
    // Remember a positive result, because the message can disappear from its log.
    let hasMessage = false;
    const hasUnread = (): boolean => (hasMessage ||= BestEffortCounter.hasUnread(position) || hasMore());
    // Check before waiting, because even a wait that ends at once processes the events of the current instant. A client
    // skips this poll if its stream has already delivered the message, so the run would then depend on real time.
    return hasUnread() || engine.time.until(hasUnread, limit, AbortSignal.any([call.signal, closing]));
  };
  const check = all.watches.get(position.watchId)?.makeUnreadCheck(poll);
  if (check !== undefined) return wait(check);
  const scanner = createScanner(all.network, parseResumeTokens(poll.pageToken, all), poll.filter);
  return wait(() => scanner.hasUnread()).finally(() => scanner.close());
}

function createScanner({ engine }: WatchedNetwork, tokens: ResumeTokens, filter?: api.MessageFilter): UnreadScanner {
  // Allow a topic in every mode. In the course mode, the client's WatchRumors call already rejects the topic.
  return new UnreadScanner(engine, tokens, toEntryFilter(filter, true));
}

async function awaitBatch(
  all: AllNodes,
  poll: api.ListMessagesRequest,
  call: CallContext,
  limit: number,
): Promise<boolean> {
  const { pageToken, filter } = poll;
  const controller = new AbortController();
  const cancelTimer = SYSTEM_CLOCK.after(limit, () => controller.abort());
  const signal = AbortSignal.any([call.signal, controller.signal]);
  const request = api.WatchRumorsRequest.fromPartial({
    resumeToken: pageToken,
    fromBeginning: pageToken === '',
    filter,
  });
  try {
    for await (const { event } of new AllNodesWatch(all, request, { ...call, signal }).responses())
      if (event?.$case === 'batch') return true;
    return false;
  } finally {
    cancelTimer();
  }
}

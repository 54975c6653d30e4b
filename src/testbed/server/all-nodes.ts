// The pseudo-node `peerster-node: *`, which merges the messages that all nodes of a network accept into one stream.
//
// The watch opens one WatchRumors stream per node, reopens it after a crash or restart, and includes nodes that join
// later. Messages that a restarted node delivers again are deduplicated. The resume token combines the tokens of all
// nodes, so a client can resume after its own restart.
import { setTimeout } from 'node:timers/promises';
import type { CallContext } from 'nice-grpc-common';
import { fromTimestamp } from '../../../clients/typescript/src/durations.js';
import { Deduplicator } from '../../../clients/typescript/src/watch.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import { toVersionVectorEntry } from '../../api/messages/event-messages.js';
import { matchesFilter, toEntryFilter } from '../../api/messages/log-messages.js';
import { decodeResumeToken } from '../../api/messages/resume-token.js';
import { clientOf, type Handlers, type Method, methodsOf } from '../../api/method.js';
import type { NodeRoute } from '../../api/node-route.js';
import { STATUS } from '../../api/status-codes.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import * as api from '../../gen/peerster/v1/node.js';
import { Waiter } from '../../node/control/change-notifier.js';
import { SYSTEM_CLOCK } from '../../node/udp/system-clock.js';
import type { Engine } from '../engines/engine.js';
import type { Epochs } from './epochs.js';

const { fullName, methods } = api.NodeServiceDefinition;
const { watchRumors, listMessages, getVersionVector } = methods;
const SERVICE = { fullName, methods: { watchRumors, listMessages, getVersionVector } };

/** Delay before reopening the stream of a node that is still up, in milliseconds. */
const PAUSE = 50;
/** Maximum time to wait for all nodes before confirming a watch, in milliseconds. A node's process may hang. */
const PATIENCE = 1_000;
/** Budget for resume tokens per response, in bytes. Every message has a token, which grows with the number of nodes. */
const NEXT_BYTES = 1_000_000;

/** The parts of a `HostedNetwork` that the merged watch uses. */
interface NodesOfNetwork {
  readonly engine: Engine;
  readonly nodeRoutes: { to(node: number): NodeRoute };
  readonly epochs: Epochs;
  /** Signal that is aborted when the network starts to close. */
  readonly closing: AbortSignal;
  /** Throws CLOSED if the network is closing. */
  checkOpen(): void;
}

/** Creates the methods of the pseudo-node. ListMessages returns no messages; it only waits until there are some. */
export function allNodesMethods(served: NodesOfNetwork): Method[] {
  const handlers: Handlers<typeof SERVICE> = {
    watchRumors: (request, call) => new AllNodesWatch(served, request, call).responses(),
    listMessages: (request, call) => awaitMessage(served, request, call),
    // Clients need no version vector, because the merged watch already removes duplicates after a restart.
    getVersionVector: () => ({ versionVector: [] }),
  };
  return methodsOf(SERVICE, handlers);
}

/** Throws INVALID_REQUEST if the method at `path` requires a single node. */
export function checkAllNodesMethod(path: string): void {
  const names: readonly string[] = Object.values(SERVICE.methods).map(({ name }) => name);
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (!names.includes(name))
    throw invalidRequest(`${name} requires a single node; specify a node name (only ${watchRumors.name} accepts "*")`);
}

/** The combined resume token of a client that has not read anything yet. */
const BEGINNING = '*{}';

/**
 * The resume tokens of all nodes, by node name. The combined token is `*` followed by a JSON object.
 *
 * If a node was unavailable when a watch of new messages started, its entry has the form `TOKEN@TIME`, with the time in
 * milliseconds since the Unix epoch. Messages that the node accepted before that time are not new.
 */
class ResumeTokens {
  private readonly byNode = new Map<string, string>();
  /** Cached JSON fragment of each node. Every message needs all fragments, but only one changes per message. */
  private readonly parts = new Map<string, string>();
  private written: string | undefined;

  constructor(entries: readonly (readonly [node: string, text: string])[] = []) {
    for (const [node, text] of entries) this.write(node, text);
  }

  get text(): string {
    return (this.written ??= `*{${[...this.parts.values()].join()}}`);
  }

  /** Returns the resume token of a node, or undefined if there is none yet. */
  get(node: string): string | undefined {
    return this.byNode.get(node)?.split('@')[0] || undefined;
  }

  /**
   * Returns how long after the node was marked absent a message was accepted, in milliseconds, or Infinity if the node
   * was never absent. A negative result means that the message is old. Zero is ambiguous, because virtual time may not
   * have advanced.
   */
  ageOf(node: string, acceptedAt: number): number {
    return acceptedAt - Number(this.absentAt(node) ?? Number.NEGATIVE_INFINITY);
  }

  noteAbsent(node: string, at: number): void {
    this.write(node, `${this.get(node) ?? ''}@${at}`);
  }

  set(node: string, next: string): void {
    const absentAt = this.absentAt(node);
    this.write(node, absentAt === undefined ? next : `${next}@${absentAt}`);
  }

  /** Deletes the entry of a removed node, so that the token does not grow without bound. */
  remove(node: string): void {
    this.byNode.delete(node);
    this.parts.delete(node);
    this.written = undefined;
  }

  private absentAt(node: string): string | undefined {
    return this.byNode.get(node)?.split('@')[1];
  }

  private write(node: string, text: string): void {
    if (this.byNode.get(node) === text) return;
    this.byNode.set(node, text);
    this.parts.set(node, `${JSON.stringify(node)}:"${text}"`);
    this.written = undefined;
  }
}

/** Matches the entry of one node: an optional resume token, followed by an optional `@TIME`. */
const ONE_TOKEN = /^([\w~]{17})?(@\d{1,15}(\.\d+)?)?$/;

/** Parses a combined resume token, and drops the entries of nodes for which `isKnown` returns false. */
function readNexts(text: string, isKnown: (node: string) => boolean): ResumeTokens {
  if (text === '') return new ResumeTokens();
  try {
    const entries = text.startsWith('*{')
      ? Object.entries(JSON.parse(text.slice(1)) as Record<string, string>)
      : undefined;
    if (entries?.every(([, next]) => ONE_TOKEN.test(next)) === true)
      return new ResumeTokens(entries.filter(([name]) => isKnown(name)));
  } catch {
    // Malformed JSON is reported below.
  }
  throw invalidRequest(
    'invalid resume_token: the token was not returned by a watch of all nodes. Omit it to watch new messages, or set from_beginning to start at the oldest message',
  );
}

/** A response from one node, queued for the merged stream. */
interface Arrival {
  readonly node: string;
  readonly response: api.WatchRumorsResponse;
  /** Signals that the response has been consumed, which lets the node's stream continue. */
  readonly taken: () => void;
}

class AllNodesWatch {
  private readonly tokens: ResumeTokens;
  private readonly seen = new Map<string, Deduplicator>();
  /** Version vectors of the nodes that were unavailable when the watch started, by node name. */
  private readonly absentVectors = new Map<string, ReadonlyMap<string, number>>();
  /** Whether some node no longer has the log that the resume token refers to, so that its messages may repeat. */
  private hasRestarted = false;
  private readonly followed = new Set<number>();
  private readonly arrivals: Arrival[] = [];
  private readonly waiter = new Waiter();
  /** The error that terminates the watch, if any. */
  private failure: Error | undefined;
  /** Whether new streams start at the beginning of the log for nodes without a resume token. */
  private isFromBeginning: boolean;
  /**
   * Controllers that end the per-node streams when the merged stream ends. Each stream has its own controller because
   * adding a listener to a shared signal takes time proportional to the number of listeners.
   */
  private readonly endings = new Set<AbortController>();
  private hasEnded = false;
  /** Nodes whose first response must arrive before the subscription is confirmed. */
  private readonly starting = new Set<number>();

  constructor(
    private readonly served: NodesOfNetwork,
    private readonly request: api.WatchRumorsRequest,
    private readonly call: CallContext,
  ) {
    this.tokens = readNexts(request.resumeToken, (name) => served.engine.find(name) !== undefined);
    this.isFromBeginning = request.fromBeginning || request.resumeToken !== '';
  }

  async *responses(): AsyncGenerator<api.WatchRumorsResponse> {
    const { signal } = this.call;
    const { engine, closing } = this.served;
    const wake = (): void => this.waiter.wake();
    for (const each of [signal, closing]) each.addEventListener('abort', wake, { once: true });
    const stop = engine.observe({ onNodeChange: (_, node) => this.follow(node) });
    try {
      engine.names.forEach((_, node) => this.follow(node, true));
      engine.names.forEach(
        (_, node) => !this.followed.has(node) && engine.state(node) !== 'removed' && this.noteAbsent(node),
      );
      await this.awaitStart();
      this.checkFailure(); // Report an invalid request before confirming the subscription.
      this.isFromBeginning = true;
      yield {
        event: { $case: 'subscribed', value: { logReset: this.hasRestarted, virtualTime: engine.time.isVirtual } },
        resumeToken: this.tokens.text,
      };
      for (; !signal.aborted; await this.waiter.wait()) {
        this.served.checkOpen();
        this.checkFailure();
        for (let arrival = this.arrivals.shift(); arrival !== undefined; arrival = this.arrivals.shift()) {
          yield* this.read(arrival);
          arrival.taken();
        }
      }
    } finally {
      stop();
      this.hasEnded = true;
      for (const ending of this.endings) ending.abort();
      for (const each of [signal, closing]) each.removeEventListener('abort', wake);
      for (const { taken } of this.arrivals.splice(0)) taken();
    }
  }

  /**
   * Waits until every running node has responded, or until the timeout. A watch that resumes or starts from the
   * beginning proceeds as soon as any response is queued.
   */
  private async awaitStart(): Promise<void> {
    let isOver = false;
    const callOff = SYSTEM_CLOCK.after(PATIENCE, () => {
      isOver = true;
      this.waiter.wake();
    });
    const isReady = (): boolean => this.starting.size === 0 || (this.isFromBeginning && this.arrivals.length > 0);
    while (!isReady() && !isOver && !this.call.signal.aborted) await this.waiter.wait();
    callOff();
    for (const node of this.starting) this.noteAbsent(node);
  }

  private checkFailure(): void {
    if (this.failure !== undefined) throw this.failure;
  }

  /** Converts a node's response to merged responses, in which every message carries the combined resume token. */
  private *read({ node, response: { event, resumeToken } }: Arrival): Generator<api.WatchRumorsResponse> {
    const messages = event?.$case === 'batch' ? event.value.messages : [];
    const fresh = messages.filter((message) => this.isNewAt(node, message) && this.seenOf(node).add(message));
    const size = Math.max(1, Math.floor(NEXT_BYTES / this.tokens.text.length));
    for (let at = 0; at < fresh.length; at += size) {
      const part = fresh.slice(at, at + size).map((message) => {
        this.tokens.set(node, message.resumeToken);
        return { ...message, node, resumeToken: this.tokens.text };
      });
      yield { event: { $case: 'batch', value: { messages: part } }, resumeToken: this.tokens.text };
    }
    this.tokens.set(node, resumeToken);
    // Report progress past skipped messages. Otherwise, a client that waits with the old token would keep an emulated
    // network from advancing.
    if (event?.$case === 'progress' || fresh.length < messages.length)
      yield { event: { $case: 'progress', value: {} }, resumeToken: this.tokens.text };
  }

  /** Reports whether a node accepted a message after the watch marked it absent. Always true if it was never absent. */
  private isNewAt(node: string, { acceptTime, origin, id }: api.NodeMessage): boolean {
    const age = this.tokens.ageOf(node, fromTimestamp(acceptTime));
    return age === 0 ? id === 0 || id > (this.absentVectors.get(node)?.get(origin) ?? 0) : age > 0;
  }

  /** Returns a node's version vector, with epochs. */
  private statusOf(node: number): api.VersionVectorEntry[] {
    const { engine, epochs } = this.served;
    const origins = engine.vector(node).map(toVersionVectorEntry);
    return origins.map((each) => ({ ...each, epoch: epochs.of(each.origin, each.lastId) }));
  }

  private noteAbsent(node: number): void {
    const { engine } = this.served;
    const name = engine.names[node] as string;
    if (!this.isFromBeginning) this.tokens.noteAbsent(name, engine.time.toWall(engine.time.now));
    // The client either has a token for this node, or must still receive what the node accepted since the watch
    // started.
    else if (this.tokens.get(name) !== undefined || !this.hasBeenDown(node)) return;
    const held = this.statusOf(node);
    this.absentVectors.set(name, new Map(held.map(({ origin, lastId }) => [origin, lastId])));
    const seen = this.seenOf(name);
    seen.markSeen(held);
    seen.startNewLog(); // The node may restart without its state and receive every rumor again.
  }

  /** Reports whether a node is down and has been down since the watch originally started. */
  private hasBeenDown(node: number): boolean {
    const { engine, epochs } = this.served;
    const name = engine.names[node] as string;
    return engine.state(node) === 'down' && this.tokens.ageOf(name, engine.time.toWall(epochs.downSince(name))) <= 0;
  }

  private seenOf(node: string): Deduplicator {
    const seen = this.seen.get(node) ?? new Deduplicator();
    this.seen.set(node, seen);
    return seen;
  }

  /** Starts reading a node's stream if the node is up, and reopens the stream whenever it ends. */
  private follow(node: number, isStarting = false): void {
    const { engine } = this.served;
    if (!this.followed.has(node) && engine.state(node) === 'removed') this.forget(engine.names[node] as string);
    if (this.followed.has(node) || engine.state(node) !== 'up') return;
    this.followed.add(node);
    if (isStarting) this.starting.add(node);
    const ending = new AbortController();
    this.endings.add(ending);
    void this.readNode(node, ending.signal)
      .catch((error: unknown) => {
        if (!isCut(error)) this.failure = error as Error;
      })
      .then(async () => {
        this.endings.delete(ending);
        this.starting.delete(node);
        this.waiter.wake();
        if (engine.state(node) === 'up' && !this.hasEnded) await setTimeout(PAUSE);
        this.followed.delete(node);
        if (!this.hasEnded && !this.served.closing.aborted && this.failure === undefined) this.follow(node);
      });
  }

  private forget(name: string): void {
    this.tokens.remove(name);
    this.seen.delete(name);
    this.absentVectors.delete(name);
  }

  private async readNode(node: number, signal: AbortSignal): Promise<void> {
    const { engine, nodeRoutes } = this.served;
    const name = engine.names[node] as string;
    const next = this.tokens.get(name) ?? '';
    const start = { resumeToken: next, fromBeginning: next === '' && this.isFromBeginning };
    if (!start.fromBeginning && next === '') this.seenOf(name).markSeen(this.statusOf(node));
    const callNode: Parameters<typeof clientOf>[1] = (path, bytes) =>
      nodeRoutes.to(node).call(path, bytes, { ...this.call, signal });
    const client = clientOf(SERVICE, callNode) as api.NodeServiceClient;
    for await (const response of client.watchRumors({ ...this.request, ...start })) {
      const isLate = this.isFromBeginning && !start.fromBeginning && this.tokens.get(name) === undefined;
      // A stream that subscribed late would skip messages accepted since the watch started, so return and reopen it.
      if (signal.aborted || isLate) return;
      await this.note(node, name, response);
    }
  }

  /** Queues a node's response for the merged stream. Except for a subscription, resolves once it has been consumed. */
  private async note(node: number, name: string, response: api.WatchRumorsResponse): Promise<void> {
    if (response.event?.$case === 'subscribed') {
      if (response.event.value.logReset) this.seenOf(name).startNewLog();
      this.hasRestarted ||= response.event.value.logReset;
      this.tokens.set(name, response.resumeToken);
      // Send progress, so that a client that waits with a token from the node's previous log receives the new token.
      const progress = { event: { $case: 'progress', value: {} }, resumeToken: response.resumeToken } as const;
      if (!this.starting.delete(node)) this.arrivals.push({ node: name, response: progress, taken: () => {} });
      return this.waiter.wake();
    }
    await new Promise<void>((taken) => {
      this.arrivals.push({ node: name, response, taken });
      this.waiter.wake();
    });
  }
}

/** Reports whether a stream failed because its node stopped. */
function isCut(error: unknown): boolean {
  const code = error instanceof PeersterError ? STATUS[error.code] : (error as { readonly code?: unknown }).code;
  return code === STATUS.CLOSED || (error instanceof PeersterError && error.code === 'INVALID_STATE');
}

/**
 * Waits until some node has a message after `page_token`, and signals this with a nonempty `next_page_token`. An
 * emulated network advances only up to that message.
 */
async function awaitMessage(
  served: NodesOfNetwork,
  request: api.ListMessagesRequest,
  call: CallContext,
): Promise<api.ListMessagesResponse> {
  const { engine } = served;
  if (request.waitTimeout === undefined)
    throw invalidRequest('cannot list the messages of all nodes; watch them from the beginning instead');
  const limit = toMilliseconds(request.waitTimeout, 'wait_timeout');
  const isThere = engine.time.isVirtual
    ? await engine.time.until(makeCheck(engine, request), limit, AbortSignal.any([call.signal, served.closing]))
    : await hasArrival(served, request, call, limit);
  const resumeToken = request.pageToken === '' ? BEGINNING : request.pageToken;
  return { messages: [], nextPageToken: isThere ? resumeToken : '', resumeToken };
}

/**
 * Returns a predicate that reports whether an in-process node has a message that the client has not read. Each
 * evaluation scans only the entries that were added since the previous one.
 */
function makeCheck(engine: Engine, { pageToken, filter }: api.ListMessagesRequest): () => boolean {
  const tokens = readNexts(pageToken, (name) => engine.find(name) !== undefined);
  const wanted = toEntryFilter(filter);
  const looked: number[] = [];
  const hasMore = (): boolean =>
    engine.names.some((name, node) => {
      const control = engine.state(node) === 'up' ? engine.control(node) : undefined;
      const log = engine.externalNode?.(node)?.record.log ?? control?.query((core) => core.log);
      if (log === undefined || looked[node] === log.end) return false;
      const next = tokens.get(name);
      const incarnation = control?.info.incarnation ?? engine.externalNode?.(node)?.incarnationId ?? '';
      const start =
        next === undefined ? { number: log.oldest, logReset: false } : decodeResumeToken(next, log, incarnation);
      // The stream has either messages from the previous log or a new token to deliver.
      if (start.logReset) return true;
      const from = looked[node] ?? start.number;
      looked[node] = log.end;
      for (let position = Math.max(from, log.oldest); position < log.end; position++)
        if (matchesFilter(log.at(position), wanted) && tokens.ageOf(name, engine.time.toWall(log.at(position).at)) >= 0)
          return true;
      return false;
    });
  let isThere = false;
  // Remember a positive result, because later evaluations skip the entries that were already scanned.
  return () => (isThere ||= hasMore());
}

async function hasArrival(
  served: NodesOfNetwork,
  { pageToken, filter }: api.ListMessagesRequest,
  call: CallContext,
  limit: number,
): Promise<boolean> {
  const ending = new AbortController();
  const callOff = SYSTEM_CLOCK.after(limit, () => ending.abort());
  const signal = AbortSignal.any([call.signal, ending.signal]);
  const request = api.WatchRumorsRequest.fromPartial({
    resumeToken: pageToken,
    fromBeginning: pageToken === '',
    filter,
  });
  try {
    for await (const { event } of new AllNodesWatch(served, request, { ...call, signal }).responses())
      if (event?.$case === 'batch') return true;
    return false;
  } finally {
    callOff();
  }
}

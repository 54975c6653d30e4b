// All nodes of a network as one, `peerster-node: *`: whatever any of them accepts comes in one stream. It follows the nodes across their crashes and restarts,
// takes in those that join, and its `resume_token` has that of every node, so that a reader goes on after a restart of its own.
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

/** ms until a node that is up but ended its stream is asked again. */
const PAUSE = 50;
/** ms after which a watch begins without the nodes that have not answered: their processes may hang. */
const PATIENCE = 1_000;
/** Bytes of `resume_token` in one response: it grows with the number of nodes, and each message has one. */
const NEXT_BYTES = 1_000_000;

/** A network as far as this needs it. */
interface NodesOfNetwork {
  readonly engine: Engine;
  readonly nodeRoutes: { to(node: number): NodeRoute };
  readonly epochs: Epochs;
  /** Aborted when it begins to close. */
  readonly closing: AbortSignal;
  /** Throws CLOSED then. */
  checkOpen(): void;
}

/** The methods that all nodes have together. ListMessages only waits for what the stream will bring. */
export function allNodesMethods(served: NodesOfNetwork): Method[] {
  const handlers: Handlers<typeof SERVICE> = {
    watchRumors: (request, call) => new AllNodesWatch(served, request, call).responses(),
    listMessages: (request, call) => awaitMessage(served, request, call),
    getVersionVector: () => ({ versionVector: [] }), // the stream leaves out by itself what a restarted node tells again
  };
  return methodsOf(SERVICE, handlers);
}

/** Throws INVALID_REQUEST for a method that only one node has. */
export function checkAllNodesMethod(path: string): void {
  const names: readonly string[] = Object.values(SERVICE.methods).map(({ name }) => name);
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (!names.includes(name))
    throw invalidRequest(`${name} requires a single node; specify a node name (only ${watchRumors.name} accepts "*")`);
}

/** For a reader that has nothing yet. */
const BEGINNING = '*{}';

/**
 * The `resume_token` of each node, by its name, and all of them as one text: their JSON. Of a node that was not up when a watch from now on began it has the time, too,
 * as `next@ms`, since 1970: what the node had accepted until then is not new.
 */
class ResumeTokens {
  private readonly byNode = new Map<string, string>();
  /** The part of each node in the JSON. Every message has all of them, and only one has changed since the message before. */
  private readonly parts = new Map<string, string>();
  private written: string | undefined;

  constructor(entries: readonly (readonly [node: string, text: string])[] = []) {
    for (const [node, text] of entries) this.write(node, text);
  }

  get text(): string {
    return (this.written ??= `*{${[...this.parts.values()].join()}}`);
  }

  /** Undefined for a node that is to be read from its beginning. */
  get(node: string): string | undefined {
    return this.byNode.get(node)?.split('@')[0] || undefined;
  }

  /** Negative for what is old; 0 where virtual time has stood still since, and it may be either. */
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

  /** For a node that is gone: else this would grow with all that there ever were. */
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

/** What `ResumeTokens` has of a node. */
const ONE_TOKEN = /^([\w~]{17})?(@\d{1,15}(\.\d+)?)?$/;

/** `isKnown`: whether there is a node of this name. */
function readNexts(text: string, isKnown: (node: string) => boolean): ResumeTokens {
  if (text === '') return new ResumeTokens();
  try {
    const entries = text.startsWith('*{')
      ? Object.entries(JSON.parse(text.slice(1)) as Record<string, string>)
      : undefined;
    if (entries?.every(([, next]) => ONE_TOKEN.test(next)) === true)
      return new ResumeTokens(entries.filter(([name]) => isKnown(name)));
  } catch {
    // refused below
  }
  throw invalidRequest(
    'invalid resume_token: the token was not returned by a watch of all nodes. Omit it to watch new messages, or set from_beginning to start at the oldest message',
  );
}

/** A response of a node that waits for its turn. */
interface Arrival {
  readonly node: string;
  readonly response: api.WatchRumorsResponse;
  /** Lets the node's stream go on. */
  readonly taken: () => void;
}

class AllNodesWatch {
  private readonly tokens: ResumeTokens;
  private readonly seen = new Map<string, Deduplicator>();
  /** Last ids by origin, of the nodes that were down when the watch began. */
  private readonly absentVectors = new Map<string, ReadonlyMap<string, number>>();
  /** Whether a node has lost the log that `resume_token` is of: its messages come again. */
  private hasRestarted = false;
  private readonly followed = new Set<number>();
  private readonly arrivals: Arrival[] = [];
  private readonly waiter = new Waiter();
  /** What ends the watch. */
  private failure: Error | undefined;
  /** Whether nodes that are followed from now on are read from their beginning. */
  private isFromBeginning: boolean;
  /** They end the streams of the nodes with this one, however its reader leaves. With one signal for all, to listen to it takes ever longer. */
  private readonly endings = new Set<AbortController>();
  private hasEnded = false;
  /** Nodes whose first response is awaited before the watch stands. */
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
      this.checkFailure(); // a wrong request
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

  /** Until the nodes that are up have answered. Who goes on somewhere need not wait for all: there is something to read. */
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

  /** Every message with a `resume_token` that covers all nodes. */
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
    // Who waits for a message that was left out learns that it has been looked at: an emulated network stands still until then.
    if (event?.$case === 'progress' || fresh.length < messages.length)
      yield { event: { $case: 'progress', value: {} }, resumeToken: this.tokens.text };
  }

  /** Whether a node that was down when the watch began has accepted a message since then. */
  private isNewAt(node: string, { acceptTime, origin, id }: api.NodeMessage): boolean {
    const age = this.tokens.ageOf(node, fromTimestamp(acceptTime));
    return age === 0 ? id === 0 || id > (this.absentVectors.get(node)?.get(origin) ?? 0) : age > 0;
  }

  /** What a node holds. */
  private statusOf(node: number): api.VersionVectorEntry[] {
    const { engine, epochs } = this.served;
    const origins = engine.vector(node).map(toVersionVectorEntry);
    return origins.map((each) => ({ ...each, epoch: epochs.of(each.origin, each.lastId) }));
  }

  private noteAbsent(node: number): void {
    const { engine } = this.served;
    const name = engine.names[node] as string;
    if (!this.isFromBeginning) this.tokens.noteAbsent(name, engine.time.toWall(engine.time.now));
    else if (this.tokens.get(name) !== undefined || !this.hasBeenDown(node)) return; // its reader has something of it, or is to get what it has accepted since
    const held = this.statusOf(node);
    this.absentVectors.set(name, new Map(held.map(({ origin, lastId }) => [origin, lastId])));
    const seen = this.seenOf(name);
    seen.markSeen(held);
    seen.startNewLog(); // it may come back without its memory, and get everything again
  }

  /** Whether a node is down, and has been since the watch first began. */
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

  /** Reads a node's own stream for as long as it lasts, and again once it is back. */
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
      if (signal.aborted || isLate) return; // what it accepted since the watch began would be left out: it is asked again
      await this.note(node, name, response);
    }
  }

  /** Resolves once the reader has taken it. */
  private async note(node: number, name: string, response: api.WatchRumorsResponse): Promise<void> {
    if (response.event?.$case === 'subscribed') {
      if (response.event.value.logReset) this.seenOf(name).startNewLog();
      this.hasRestarted ||= response.event.value.logReset;
      this.tokens.set(name, response.resumeToken);
      // Who waits for messages of its earlier log goes on by the `resume_token` of this one.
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

/** Whether a node's stream has ended because the node did. */
function isCut(error: unknown): boolean {
  const code = error instanceof PeersterError ? STATUS[error.code] : (error as { readonly code?: unknown }).code;
  return code === STATUS.CLOSED || (error instanceof PeersterError && error.code === 'INVALID_STATE');
}

/** Returns once some node has a message after `page_token`: then there is another page. An emulated network runs until then, and no further. */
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

/** Whether a node in this process has a message that its reader has not. After the first look only what has grown is looked at. */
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
      if (start.logReset) return true; // the stream still has what the node held before, or shows that it has another log
      const from = looked[node] ?? start.number;
      looked[node] = log.end;
      for (let position = Math.max(from, log.oldest); position < log.end; position++)
        if (matchesFilter(log.at(position), wanted) && tokens.ageOf(name, engine.time.toWall(log.at(position).at)) >= 0)
          return true;
      return false;
    });
  let isThere = false;
  return () => (isThere ||= hasMore()); // it may be asked again, and what was found counts as looked at then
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

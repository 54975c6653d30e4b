import { type CallOptions, ClientError, Status } from 'nice-grpc-common';
import {
  type MessageFilter,
  MessageKind,
  type NodeMessage,
  NodeServiceDefinition,
  type VersionVectorEntry,
  type WatchRumorsRequest,
  type WatchRumorsResponse,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection } from './connect.js';
import { toDuration } from './durations.js';
import { CallError, CLIENT_CLOSED } from './errors.js';

export interface WatchOptions {
  /** Where to begin; now if unset. */
  readonly from?: 'now' | 'beginning' | undefined;
  /** Begins after this message instead: the `resumeToken` of what `send` or `info` returned. */
  readonly resumeToken?: string | undefined;
  readonly filter?: Partial<MessageFilter> | undefined;
  /** Ends the watch quietly. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long to wait for each message, in ms of the network's time; then the watch ends with the reason TIMED_OUT. Unset: 60 s in an emulated network,
   * else as long as it takes. A node that is down is waited for in real time.
   */
  readonly timeout?: number | undefined;
  /** False: an emulated network does not run while the watch waits, but only during other calls, and `timeout` has no effect there. */
  readonly advanceTime?: boolean | undefined;
  /** Told when the subscription stands, the first time and after every cut. */
  readonly onSubscribed?: ((again: boolean) => void) | undefined;
  /** Told of every cut, before the next attempt. */
  readonly onCut?: ((error: ClientError) => void) | undefined;
}

/** Between attempts to subscribe again, ms. */
const FIRST_PAUSE = 50;
const LONGEST_PAUSE = 1_000;
/** Ms in which a stream has to begin: a call may stay without an answer whose server ends just then. */
const ANSWER_TIMEOUT = 10_000;
/** Ms that one timer can wait. */
const LONGEST_TIMER = 2 ** 31 - 1;
/** Ms of its time that an emulated network runs for a message. */
const PATIENCE = 60_000;

/** What a cut looks like: the node stopped, or the connection broke. Everything else is an answer. */
const CUTS: ReadonlySet<Status> = new Set([Status.UNAVAILABLE, Status.UNKNOWN, Status.INTERNAL, Status.CANCELLED]);

/**
 * Every message that a node accepts, exactly once and in the order of its log, across cuts and restarts of the node, until `signal`.
 * A cut resumes after the last message; a restarted node's new log is read from its beginning, and what was seen before is left out.
 * Throws ClientError when the first subscription fails, and when what is missing is no longer kept (OUT_OF_RANGE).
 *
 * The time of an emulated network passes while somebody waits for the next message, and no further; `isRead`: resolves once somebody does.
 */
export async function* watch(
  connection: Connection,
  options: WatchOptions & { readonly isRead?: Promise<void> | undefined } = {},
): AsyncGenerator<NodeMessage, void> {
  const state = new WatchState(options);
  let lostSince = 0;
  for (let pause = FIRST_PAUSE; ; pause = Math.min(2 * pause, LONGEST_PAUSE)) {
    try {
      for await (const message of once(connection, state, options)) {
        pause = FIRST_PAUSE;
        lostSince = 0;
        yield message;
      }
    } catch (error) {
      if (options.signal?.aborted) return;
      if (!state.subscribed || !isCut(error)) throw error;
      lostSince ||= Date.now();
      if (options.timeout !== undefined && Date.now() - lostSince > options.timeout) throw timedOut(options.timeout);
      options.onCut?.(error);
    }
    if (await aborted(pause, options.signal)) return;
  }
}

function isCut(error: unknown): error is ClientError {
  return (
    error instanceof ClientError &&
    CUTS.has(error.code) &&
    !(error instanceof CallError && error.reason === CLIENT_CLOSED)
  );
}

/** How far a watch has come. */
class WatchState {
  start: Pick<WatchRumorsRequest, 'resumeToken' | 'fromBeginning'>;
  subscribed = false;
  /** The node is in an emulated network. */
  isVirtual = false;
  readonly seen = new Seen();

  constructor({ from, resumeToken = '' }: WatchOptions) {
    this.start = { resumeToken, fromBeginning: resumeToken === '' && from === 'beginning' };
  }

  /** The messages of a response that are new, after having noted where to resume. */
  read(response: WatchRumorsResponse): readonly NodeMessage[] {
    const messages = response.event?.$case === 'batch' ? response.event.value.messages : [];
    const fresh = messages.filter((message) => this.seen.add(message));
    this.start = { resumeToken: response.resumeToken, fromBeginning: false };
    return fresh;
  }
}

async function* once(
  connection: Connection,
  state: WatchState,
  options: WatchOptions & { readonly isRead?: Promise<void> | undefined },
): AsyncGenerator<NodeMessage> {
  for await (const response of responsesInTime(connection, state, options)) {
    if (response.event?.$case === 'subscribed') {
      options.onSubscribed?.(state.subscribed);
      state.subscribed = true;
      state.isVirtual = response.event.value.virtualTime;
    }
    yield* state.read(response);
    await options.isRead;
  }
}

/**
 * The responses of a new stream. A server that hangs keeps nobody waiting: throws UNAVAILABLE where the stream does not begin, and TIMED_OUT where `timeout`
 * passes without any answer.
 */
async function* responsesInTime(
  connection: Connection,
  state: WatchState,
  options: WatchOptions,
): AsyncGenerator<WatchRumorsResponse> {
  const { filter, signal, timeout, advanceTime } = options;
  const ending = new AbortController();
  const until = { signal: signal === undefined ? ending.signal : AbortSignal.any([signal, ending.signal]) };
  const endAfter = (ms: number, error: ClientError) =>
    setTimeout(() => ending.abort(error), Math.min(ms, LONGEST_TIMER));
  let timer = endAfter(...beginningLimit(state, timeout));
  try {
    for await (const response of connection.node.watchRumors({ ...state.start, filter }, until)) {
      if (response.event?.$case === 'subscribed') await begin(connection, state, response.event.value.logReset, until);
      clearTimeout(timer);
      yield response;
      // An emulated network computes for as long as it takes.
      if (!state.isVirtual && timeout !== undefined) timer = endAfter(timeout + ANSWER_TIMEOUT, timedOut(timeout));
      if (state.isVirtual ? advanceTime !== false : timeout !== undefined)
        await awaitMessage(connection, state, options, until);
    }
  } catch (error) {
    throw ending.signal.aborted && !signal?.aborted ? ending.signal.reason : error;
  } finally {
    clearTimeout(timer);
  }
}

/** Ms in which a stream has to begin, and the error where it does not. */
function beginningLimit({ subscribed, isVirtual }: WatchState, timeout = ANSWER_TIMEOUT): [ms: number, ClientError] {
  const ms = subscribed && !isVirtual ? Math.min(timeout, ANSWER_TIMEOUT) : ANSWER_TIMEOUT;
  return [
    ms,
    new ClientError(
      NodeServiceDefinition.methods.watchRumors.name,
      Status.UNAVAILABLE,
      `no answer came within ${ms} ms`,
    ),
  ];
}

/** Resolves once the stream has a message to bring. Throws TIMED_OUT. */
async function awaitMessage(
  connection: Connection,
  state: WatchState,
  { filter, timeout = PATIENCE }: WatchOptions,
  until: CallOptions,
): Promise<void> {
  const request = { pageToken: state.start.resumeToken, pageSize: 1, filter, waitTimeout: toDuration(timeout) };
  const page = await connection.node.listMessages(request, until).catch((error: unknown) => {
    if (error instanceof CallError && error.reason === 'RESUME_TOKEN_EXPIRED') return undefined; // a restarted node has another log: the stream shows it
    throw error;
  });
  if (page === undefined || page.messages.length > 0 || page.nextPageToken !== '' || until.signal?.aborted) return;
  throw timedOut(timeout);
}

function timedOut(timeout: number): CallError {
  const { name } = NodeServiceDefinition.methods.watchRumors;
  return new CallError(
    new ClientError(name, Status.DEADLINE_EXCEEDED, `nothing came within ${timeout} ms`),
    'TIMED_OUT',
    {},
  );
}

/** Whoever begins now has "seen" what the node held before: a restarted node will tell it all again. */
async function begin(connection: Connection, state: WatchState, restarted: boolean, until: CallOptions): Promise<void> {
  if (restarted) state.seen.restart();
  if (state.subscribed || state.start.fromBeginning || state.start.resumeToken !== '') return;
  const { versionVector } = await connection.node.getVersionVector({}, until);
  state.seen.before(versionVector);
}

/** Waits; resolves at once with true if the signal ends it. */
function aborted(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve(signal?.aborted ?? false);
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener('abort', end);
    if (signal?.aborted) end();
  });
}

/** A watch that stands. Leaving its loop ends it, and so does its signal. */
export class Subscription implements AsyncIterableIterator<NodeMessage> {
  private readonly ending = new AbortController();
  private readonly messages: AsyncGenerator<NodeMessage, void>;
  /** Asked for before anybody wants it: without that nothing is subscribed. */
  private first: Promise<IteratorResult<NodeMessage, void>> | undefined;
  private readonly stands: Promise<void>;
  /** Somebody reads: until then an emulated network does not run for it. */
  private read: () => void = () => {};

  private constructor(connection: Connection, options: WatchOptions) {
    const { signal } = options;
    signal?.addEventListener('abort', () => this.ending.abort(), { once: true });
    if (signal?.aborted) this.ending.abort();
    let stand = (): void => {};
    this.stands = new Promise((resolve) => (stand = resolve));
    const onSubscribed = (again: boolean): void => {
      options.onSubscribed?.(again);
      stand();
    };
    const isRead = new Promise<void>((resolve) => (this.read = resolve));
    this.messages = watch(connection, { ...options, signal: this.ending.signal, onSubscribed, isRead });
    this.first = this.messages.next();
  }

  /** Resolves once whatever is accepted from then on will come. Rejects where the subscription fails. */
  static async open(connection: Connection, options: WatchOptions): Promise<Subscription> {
    const subscription = new Subscription(connection, options);
    await Promise.race([subscription.stands, subscription.first]);
    return subscription;
  }

  next(): Promise<IteratorResult<NodeMessage, void>> {
    this.read();
    const next = this.first ?? this.messages.next();
    this.first = undefined;
    return next;
  }

  async return(): Promise<IteratorResult<NodeMessage, void>> {
    this.ending.abort();
    this.read();
    await this.first;
    return this.messages.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/**
 * Which rumors were seen, as a vector. Within one log nothing comes twice, so it is only asked after a restart of the node, whose
 * new log tells the network's rumors again. Messages without ids (simple mode) cannot be recognized and pass.
 */
export class Seen {
  private readonly highest = new Map<string, number>();
  /** What was seen when the present log began. */
  private earlier = new Map<string, number>();
  /** The epoch of each origin when the watch began: those before it are old. */
  private readonly epochs = new Map<string, number>();
  /** The first rumor of each origin. */
  private readonly first = new Map<string, NodeMessage>();

  /** Another log begins. */
  restart(): void {
    this.earlier = new Map(this.highest);
  }

  /** Counts as seen whatever a vector holds. */
  before(origins: readonly VersionVectorEntry[]): void {
    for (const { origin, epoch = 0, lastId } of origins) {
      this.epochs.set(origin, epoch);
      this.note(keyOf({ node: '', epoch, origin }), lastId);
    }
  }

  /** Whether a message is new. */
  add(message: NodeMessage): boolean {
    if (message.kind !== MessageKind.MESSAGE_KIND_RUMOR) return true;
    const key = keyOf(message);
    // What was published on the node itself after its restart is new, even where it could not know that the id was taken.
    const isOwn = message.receivedFrom === '';
    if (!isOwn) this.noteFirst(key, message);
    const isOld = (message.epoch ?? 0) < (this.epochs.get(message.origin) ?? 0);
    const isNew = isOwn || (!isOld && message.id > (this.earlier.get(key) ?? 0));
    this.note(key, message.id);
    return isNew;
  }

  /** If the id of the first rumor comes again with another text, all nodes that held it have lost their memory, and the origin counts from 1 again. */
  private noteFirst(key: string, message: NodeMessage): void {
    const first = this.first.get(key);
    if (first !== undefined && (first.id !== message.id || first.text === message.text)) return;
    this.first.set(key, message);
    if (first === undefined) return;
    this.highest.delete(key);
    this.earlier.delete(key);
  }

  private note(key: string, id: number): void {
    if (id > (this.highest.get(key) ?? 0)) this.highest.set(key, id);
  }
}

/** In the stream of all nodes each of them has a vector of its own, and so has each epoch of an origin. */
function keyOf({ node, epoch, origin }: Pick<NodeMessage, 'node' | 'epoch' | 'origin'>): string {
  return `${node}\n${epoch ?? 0}\n${origin}`;
}

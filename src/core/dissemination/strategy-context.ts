import { lowerBound } from '../collections.js';
import { formatAddress } from '../protocol/address.js';
import type { Context, Peer, PeerList } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { announcesStrategy, type Rumor, strategyMessage } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Timer } from '../protocol/timers.js';
import { type Parts, questionFor } from './dissemination.js';
import type { PerPeer, StrategyContext, StrategyParameters } from './strategy.js';

/** Runs code of the strategy. What it throws may end there. */
export type RunStrategy = (act: () => void) => void;

export type RecordMeasure = (node: string, name: string, value: number) => void;

interface StrategyContextViewOptions {
  readonly parameters: StrategyParameters;
  readonly messages: StrategyMessages;
  readonly sendRumor: (rumor: Rumor, to: Peer) => boolean;
  readonly run: RunStrategy;
  readonly record?: RecordMeasure | undefined;
}

/** What a dissemination strategy of the user's own sees of its node, and the state that it keeps there. */
export class StrategyContextView implements StrategyContext {
  readonly random: Random;
  private readonly timers: StrategyTimers;
  private readonly values: PeerValues<unknown>[] = [];

  constructor(
    private readonly parts: Parts,
    private readonly options: StrategyContextViewOptions,
  ) {
    this.random = parts.context.random.fork('rule');
    this.timers = new StrategyTimers(parts.context);
  }

  get name(): string {
    return this.parts.context.name;
  }

  get address(): string {
    return this.parts.connections?.address ?? this.name;
  }

  get parameters(): StrategyParameters {
    return this.options.parameters;
  }

  get now(): number {
    return this.parts.context.now;
  }

  get peers(): PeerList {
    return this.parts.peers.all;
  }

  randomPeer(except?: Peer): Peer | undefined {
    return this.parts.peers.pick(except);
  }

  addressOf(peer: Peer): string {
    return this.parts.connections?.addressOf(checkPeer(peer)) ?? formatAddress(peer);
  }

  connect(address: string): Peer | undefined {
    const peer = this.parts.connections?.open(checkAddress(address));
    return peer !== undefined && this.parts.peers.meet(peer) ? peer : undefined;
  }

  disconnect(peer: Peer): void {
    if (this.parts.peers.remove(checkPeer(peer))) this.parts.connections?.close?.(peer);
  }

  rumor(origin: string, id: number): Rumor | undefined {
    const known = this.parts.rumors.find(origin);
    const held = known?.get(id) ?? this.parts.rumors.findEarly(origin, id);
    return held !== undefined && known?.isLost(held) === true ? undefined : held;
  }

  send(rumor: Rumor, to: Peer): boolean {
    return this.options.sendRumor(checkRumor(rumor), checkPeer(to));
  }

  sendMessage(content: Uint8Array, to: Peer): boolean {
    const copy = new Uint8Array(checkContent(content)); // the strategy may use its own again, and a Buffer's `slice` copies nothing
    return this.options.messages.send(copy, checkPeer(to));
  }

  after(ms: number, action: () => void): () => void {
    return this.timers.plan(ms, false, () => this.options.run(action));
  }

  every(ms: number, action: () => void): () => void {
    return this.timers.plan(ms, true, () => this.options.run(action));
  }

  record(name: string, value: number): void {
    this.options.record?.(this.name, name, value);
  }

  perPeer<T>(create: (peer: Peer) => T): PerPeer<T> {
    const values = new PeerValues(create, (peer) => this.parts.peers.has(peer));
    this.values.push(values);
    return values;
  }

  /** Drops what is kept of a peer. */
  forget(peer: Peer): void {
    for (const values of this.values) values.forget(peer);
  }
}

/** The values that a strategy keeps for neighbors; those of others are not kept. */
class PeerValues<T> implements PerPeer<T> {
  private readonly values = new Map<Peer, T>();

  constructor(
    private readonly create: (peer: Peer) => T,
    private readonly isNeighbor: (peer: Peer) => boolean,
  ) {}

  get(peer: Peer): T {
    if (this.values.has(peer)) return this.values.get(peer) as T;
    const value = this.create(peer);
    this.set(peer, value);
    return value;
  }

  set(peer: Peer, value: T): void {
    if (this.isNeighbor(peer)) this.values.set(peer, value);
  }

  forget(peer: Peer): void {
    this.values.delete(peer);
  }
}

/** Messages for a peer that has not shown yet which strategy it has. */
interface WaitingMessages {
  readonly askedAt: number;
  readonly contents: Uint8Array[];
}

/**
 * Sends the messages of a strategy to the same strategy at other nodes. Where the host does not know the strategy of a peer and no Status of it has come, the first message goes
 * with a question for one, and those after it wait for the answer.
 */
export class StrategyMessages {
  private readonly waiting = new Map<Peer, WaitingMessages>();

  /** `strategy`: the hash of the strategy. */
  constructor(
    private readonly parts: Parts,
    private readonly strategy: number,
  ) {}

  /** Returns false for a peer that does not have the strategy. Throws RangeError for too many bytes. */
  send(content: Uint8Array, to: Peer): boolean {
    const { peers, vector } = this.parts;
    if (content.length > LIMITS.strategyMessageBytes)
      throw new RangeError(
        `strategy message is too large: ${content.length} bytes (limit: ${LIMITS.strategyMessageBytes})`,
      );
    if (vector.capabilities === 0 || !peers.has(to)) return false;
    if (peers.hasShownDialect(to) || this.parts.capabilitiesOf?.(to) !== undefined) return this.sendNow(content, to);
    const waiting = this.waiting.get(to);
    if (waiting === undefined || waiting.askedAt < this.parts.context.now - PATIENCE) this.greet(to, content);
    else if (waiting.contents.length < LIMITS.pendingStrategyMessages) waiting.contents.push(content);
    return true;
  }

  /** Sends what has waited for peers that have shown their strategies in this turn. */
  endTurn(): void {
    for (const [peer, { contents }] of this.waiting) {
      if (!this.parts.peers.hasShownDialect(peer)) continue;
      this.waiting.delete(peer);
      for (const content of contents) this.sendNow(content, peer);
    }
  }

  /** Drops what waits for peers that do not answer. */
  tidy(): void {
    const longAgo = this.parts.context.now - PATIENCE;
    for (const [peer, { askedAt }] of this.waiting) if (askedAt < longAgo) this.waiting.delete(peer);
  }

  forget(peer: Peer): void {
    this.waiting.delete(peer);
  }

  private sendNow(content: Uint8Array, to: Peer): boolean {
    const { peers, context, capabilitiesOf } = this.parts;
    const capabilities = peers.hasShownDialect(to) ? peers.capabilities(to) : (capabilitiesOf?.(to) ?? 0);
    return (
      announcesStrategy(capabilities, this.strategy) && context.outbox.send(strategyMessage(this.strategy, content), to)
    );
  }

  /** Asks a peer for its capabilities. The first message goes along, but to a stranger: others could make this node send that to anybody. */
  private greet(peer: Peer, first: Uint8Array): void {
    const { context, peers } = this.parts;
    const question = questionFor(this.parts, peer);
    const isStranger = peers.isStranger(peer);
    this.waiting.set(peer, { askedAt: context.now, contents: isStranger ? [first] : [] });
    context.outbox.send(isStranger ? question : strategyMessage(this.strategy, first, question), peer);
  }
}

/** Ms for which messages wait for an answer. */
const PATIENCE = 1_000;

interface PlannedAction {
  /** ms of the node's time. */
  at: number;
  /** ms between two calls; undefined: it is called once. */
  readonly period: number | undefined;
  readonly run: () => void;
}

/** The timers of a strategy: one of the node's, however many there are. They end with the node. */
class StrategyTimers implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** The next one last; equal times in the order in which they were planned. */
  private readonly planned: PlannedAction[] = [];

  constructor(private readonly context: Context) {}

  /** Returns what cancels it. Throws RangeError for what is no time. */
  plan(ms: number, isPeriodic: boolean, run: () => void): () => void {
    if (!(ms >= 0 && ms < Number.POSITIVE_INFINITY))
      throw new RangeError(`invalid timer delay ${ms}: must be a finite, non-negative number of milliseconds`);
    const wait = Math.max(1, Math.ceil(ms)); // after 0 ms the same turn would go on for ever
    const action = { at: this.context.now + wait, period: isPeriodic ? wait : undefined, run };
    this.insert(action);
    this.arm();
    return () => this.cancel(action);
  }

  fire(now: number): void {
    try {
      for (let action = this.planned.at(-1); action !== undefined && action.at <= now; action = this.planned.at(-1)) {
        this.planned.pop();
        if (action.period !== undefined) this.repeat(action, action.period, now);
        action.run();
      }
    } finally {
      this.arm();
    }
  }

  /** A node that was paused does not make up for the calls that it missed. */
  private repeat(action: PlannedAction, period: number, now: number): void {
    action.at += period * (Math.floor((now - action.at) / period) + 1);
    this.insert(action);
  }

  private cancel(action: PlannedAction): void {
    const place = this.planned.indexOf(action);
    if (place >= 0) this.planned.splice(place, 1);
    this.arm();
  }

  private insert(action: PlannedAction): void {
    const place = lowerBound(0, this.planned.length, (index) => (this.planned[index] as PlannedAction).at > action.at);
    this.planned.splice(place, 0, action);
  }

  private arm(): void {
    this.context.timers.arm(this, this.planned.at(-1)?.at ?? Number.POSITIVE_INFINITY);
  }
}

/**
 * Checks of what a user's strategy hands to its node. Nothing checks the types of its module when it is loaded, and packets are sent after the call: an error would
 * not show the line any more. All throw TypeError.
 */
function checkPeer(peer: Peer | undefined): Peer {
  if (typeof peer?.port === 'number') return peer;
  const advice = peer === undefined ? '; randomPeer returns undefined if there is no other neighbor' : '';
  throw new TypeError(
    `peer must be an element of node.peers or the "from" argument of a callback, got ${describeValue(peer)}${advice}`,
  );
}

function checkAddress(address: string): string {
  if (typeof address === 'string') return address;
  throw new TypeError(`node.connect requires an address string such as node.address, got ${describeValue(address)}`);
}

function checkRumor(rumor: Rumor | undefined): Rumor {
  if (rumor?.kind === 'rumor') return rumor;
  throw new TypeError(
    `the first argument of node.send must be a rumor provided by the node, got ${describeValue(rumor)}`,
  );
}

function checkContent(content: Uint8Array): Uint8Array {
  if (content instanceof Uint8Array) return content;
  throw new TypeError(`the first argument of node.sendMessage must be a Uint8Array, got ${describeValue(content)}`);
}

function describeValue(value: unknown): string {
  if (typeof value === 'string') return `the string "${value.slice(0, 40)}"`;
  return typeof value === 'object' && value !== null ? 'an object of another type' : String(value);
}

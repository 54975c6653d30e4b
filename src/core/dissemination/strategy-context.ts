// The runtime support for custom strategies. `StrategyContextView` implements the public `StrategyContext` API,
// `StrategyMessages` delivers messages between strategies, and `StrategyTimers` runs the strategy's timers.

import { lowerBound } from '../collections.js';
import type { NodeComponents } from '../delivery/components.js';
import { challengeStatusFor } from '../delivery/statuses.js';
import { formatAddress } from '../protocol/address.js';
import { toPublicContent } from '../protocol/content.js';
import type { Context, Peer, PeerList } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { announcesStrategy, type Rumor, strategyMessage } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Timer } from '../protocol/timers.js';
import type { PerPeer, StrategyContext, StrategyParameters, StrategyRumor } from './strategy.js';

/** Runs a callback of a custom strategy. The runner may catch exceptions that the callback throws. */
export type StrategyRunner = (act: () => void) => void;

/** Receives a metric value that the custom strategy of a node has recorded. */
export type MetricRecorder = (node: string, name: string, value: number) => void;

interface StrategyContextViewOptions {
  readonly parameters: StrategyParameters;
  readonly messages: StrategyMessages;
  readonly sendRumor: (rumor: Rumor, to: Peer) => boolean;
  readonly run: StrategyRunner;
  readonly record?: MetricRecorder | undefined;
}

/** The `StrategyContext` of one node. It also owns the strategy's timers and per-peer values. */
export class StrategyContextView implements StrategyContext {
  readonly random: Random;
  private readonly timers: StrategyTimers;
  private readonly values: Map<Peer, unknown>[] = [];

  constructor(
    private readonly parts: NodeComponents,
    private readonly options: StrategyContextViewOptions,
  ) {
    this.random = parts.context.random.fork('rule');
    this.timers = new StrategyTimers(parts.context);
  }

  get name(): string {
    return this.parts.context.name;
  }

  get origin(): string {
    return this.parts.context.origin;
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
    return peer !== undefined && this.parts.peers.introduce(peer) ? peer : undefined;
  }

  disconnect(peer: Peer): void {
    if (this.parts.peers.remove(checkPeer(peer))) this.parts.connections?.close?.(peer);
  }

  rumor(origin: string, id: number): StrategyRumor | undefined {
    const known = this.parts.rumors.find(origin);
    const stored = known?.get(id) ?? this.parts.rumors.findEarly(origin, id);
    return stored === undefined || known?.holes?.find(id) !== undefined ? undefined : toStrategyRumor(stored);
  }

  send(rumor: StrategyRumor, to: Peer): boolean {
    return this.options.sendRumor(checkRumor(rumor), checkPeer(to));
  }

  sendMessage(content: Uint8Array, to: Peer): boolean {
    // Copy the bytes because the strategy may reuse its buffer. `slice` would not copy a Node.js Buffer.
    const copy = new Uint8Array(checkContent(content));
    return this.options.messages.send(copy, checkPeer(to));
  }

  after(ms: number, action: () => void): () => void {
    return this.timers.schedule(ms, false, () => this.options.run(action));
  }

  every(ms: number, action: () => void): () => void {
    return this.timers.schedule(ms, true, () => this.options.run(action));
  }

  record(name: string, value: number): void {
    this.options.record?.(this.name, name, value);
  }

  /** Stores one strategy-defined value per neighbor. Values for peers that are not neighbors are discarded. */
  perPeer<T>(create: (peer: Peer) => T): PerPeer<T> {
    const values = new Map<Peer, T>();
    this.values.push(values);
    const set = (peer: Peer, value: T): T => {
      if (this.parts.peers.has(peer)) values.set(peer, value);
      return value;
    };
    return { set, get: (peer) => (values.has(peer) ? (values.get(peer) as T) : set(peer, create(peer))) };
  }

  /** Deletes the strategy's per-peer values for a removed peer. */
  removePeer(peer: Peer): void {
    for (const values of this.values) values.delete(peer);
  }
}

/** Messages that are queued until a peer announces which strategy it runs. */
interface WaitingMessages {
  readonly askedAt: number;
  readonly contents: Uint8Array[];
}

/**
 * Sends a custom strategy's messages to the same strategy at other nodes (X21 to X23).
 *
 * If the peer's strategy is unknown, the first message is sent together with a challenge that requests the peer's
 * capabilities. Further messages are queued until the peer replies.
 */
export class StrategyMessages {
  private readonly waiting = new Map<Peer, WaitingMessages>();

  /** @param strategy The hash that identifies the strategy. */
  constructor(
    private readonly parts: NodeComponents,
    private readonly strategy: number,
  ) {}

  /**
   * Sends or queues a message. Returns false if the message cannot be sent, for example because the peer runs a
   * different strategy.
   *
   * @throws RangeError if the message exceeds `LIMITS.strategyMessageBytes`.
   */
  send(content: Uint8Array, to: Peer): boolean {
    const { peers, vector } = this.parts;
    if (content.length > LIMITS.strategyMessageBytes)
      throw new RangeError(
        `strategy message is too large: ${content.length} bytes (limit: ${LIMITS.strategyMessageBytes})`,
      );
    if (vector.capabilities === 0 || !peers.has(to)) return false;
    if (peers.areCapabilitiesKnown(to) || this.parts.capabilitiesOf?.(to) !== undefined)
      return this.sendNow(content, to);
    const waiting = this.waiting.get(to);
    if (waiting === undefined || waiting.askedAt < this.parts.context.now - GREETING_TIMEOUT_MS)
      this.greet(to, content);
    else if (waiting.contents.length < LIMITS.pendingStrategyMessages) waiting.contents.push(content);
    else this.parts.context.outbox.onLimit?.('pendingStrategyMessages');
    return true;
  }

  /** Sends the queued messages for peers that have announced their capabilities in this event-loop iteration. */
  endIteration(): void {
    for (const [peer, { contents }] of this.waiting) {
      if (!this.parts.peers.areCapabilitiesKnown(peer)) continue;
      this.waiting.delete(peer);
      for (const content of contents) this.sendNow(content, peer);
    }
  }

  /** Discards the queued messages for peers that did not reply in time. */
  prune(): void {
    const cutoff = this.parts.context.now - GREETING_TIMEOUT_MS;
    for (const [peer, { askedAt }] of this.waiting) if (askedAt < cutoff) this.waiting.delete(peer);
  }

  removePeer(peer: Peer): void {
    this.waiting.delete(peer);
  }

  private sendNow(content: Uint8Array, to: Peer): boolean {
    const { peers, context, capabilitiesOf } = this.parts;
    const capabilities = peers.areCapabilitiesKnown(to) ? peers.capabilities(to) : (capabilitiesOf?.(to) ?? 0);
    return (
      announcesStrategy(capabilities, this.strategy) && context.outbox.send(strategyMessage(this.strategy, content), to)
    );
  }

  /**
   * Sends the first strategy message to a peer, together with a request for the peer's capabilities. If the peer is
   * unvalidated, the message is queued instead, so that an attacker cannot direct strategy messages at an arbitrary
   * address.
   */
  private greet(peer: Peer, first: Uint8Array): void {
    const { context, peers } = this.parts;
    const challenge = challengeStatusFor(this.parts, peer);
    const isUnvalidated = peers.isUnvalidated(peer);
    this.waiting.set(peer, { askedAt: context.now, contents: isUnvalidated ? [first] : [] });
    const isSent = context.outbox.send(
      isUnvalidated ? challenge : strategyMessage(this.strategy, first, challenge),
      peer,
    );
    // The cluster name is part of the datagram. With a long name, the challenge can exceed the amplification limit, and
    // the peer would never be greeted. Try again without the version vector entries.
    if (!isSent && challenge.kind === 'challenge')
      context.outbox.send({ ...challenge, status: this.parts.vector.withEntries([]) }, peer);
  }
}

/** How long queued messages wait for a peer to announce its capabilities, in milliseconds. */
const GREETING_TIMEOUT_MS = 1_000;

interface ScheduledAction {
  /** Time of the next call on the node's clock, in milliseconds. */
  at: number;
  /** Interval between calls, in milliseconds, or undefined for a one-shot timer. */
  readonly period: number | undefined;
  readonly run: () => void;
}

/** Multiplexes all timers of a custom strategy onto one node timer. The timers stop when the node stops. */
class StrategyTimers implements Timer {
  /** Scheduled actions, sorted so that the next action is last. Actions with equal times run in scheduling order. */
  private readonly scheduled: ScheduledAction[] = [];

  constructor(private readonly context: Context) {}

  /**
   * Schedules an action and returns a function that cancels it.
   *
   * @throws RangeError if `ms` is negative or not finite.
   */
  schedule(ms: number, isPeriodic: boolean, run: () => void): () => void {
    if (!(ms >= 0 && ms < Number.POSITIVE_INFINITY))
      throw new RangeError(`invalid timer delay ${ms}: must be a finite, non-negative number of milliseconds`);
    // Wait at least 1 ms, because a timer that reschedules itself with no delay would never let the clock advance.
    const wait = Math.max(1, Math.ceil(ms));
    const action = { at: this.context.now + wait, period: isPeriodic ? wait : undefined, run };
    this.insert(action);
    this.arm();
    return () => this.cancel(action);
  }

  fire(now: number): void {
    try {
      for (
        let action = this.scheduled.at(-1);
        action !== undefined && action.at <= now;
        action = this.scheduled.at(-1)
      ) {
        this.scheduled.pop();
        if (action.period !== undefined) this.repeat(action, action.period, now);
        action.run();
      }
    } finally {
      this.arm();
    }
  }

  /** Reschedules a periodic action, skipping any calls that were missed while the node was paused. */
  private repeat(action: ScheduledAction, period: number, now: number): void {
    action.at += period * (Math.floor((now - action.at) / period) + 1);
    this.insert(action);
  }

  private cancel(action: ScheduledAction): void {
    const position = this.scheduled.indexOf(action);
    if (position >= 0) this.scheduled.splice(position, 1);
    this.arm();
  }

  private insert(action: ScheduledAction): void {
    const position = lowerBound(
      0,
      this.scheduled.length,
      (index) => (this.scheduled[index] as ScheduledAction).at > action.at,
    );
    this.scheduled.splice(position, 0, action);
  }

  private arm(): void {
    this.context.timers.arm(this, this.scheduled.at(-1)?.at ?? Number.POSITIVE_INFINITY);
  }
}

/**
 * Throws a TypeError if a custom strategy passed an invalid peer to the node.
 *
 * The argument checks in this file are needed because strategy modules are not type-checked when they are loaded. An
 * invalid argument would otherwise fail later, when the packet is encoded, and the stack trace would not point to the
 * strategy's code.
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

/** The property of a `StrategyRumor` that refers to the packet. A strategy can therefore send only genuine rumors. */
const PACKET = Symbol('packet');

export function toStrategyRumor(rumor: Rumor): StrategyRumor & { readonly [PACKET]: Rumor } {
  return { origin: rumor.origin, id: rumor.id, [PACKET]: rumor, ...toPublicContent(rumor.content) };
}

function checkRumor(rumor: (StrategyRumor & { readonly [PACKET]?: Rumor }) | undefined): Rumor {
  if (rumor?.[PACKET] !== undefined) return rumor[PACKET];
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

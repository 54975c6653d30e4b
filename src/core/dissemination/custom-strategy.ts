// Adapts a user-defined `Strategy` to the internal `Dissemination` interface.
//
// A custom strategy decides only which peers receive a rumor. The node still acknowledges rumors and repairs packet
// loss. If anti-entropy is disabled, all repairs are disabled too, so that the strategy can be measured in isolation.

import { fingerprint } from '../hashing/fingerprint.js';
import type { Peer } from '../protocol/context.js';
import { invalidRequest, type PeersterError } from '../protocol/errors.js';
import { type Rumor, type Status, type StrategyMessage, strategyCapabilityBits } from '../protocol/packet.js';
import { suggestSpelling } from '../protocol/spelling.js';
import type { DisseminationFactory } from './built-in-strategies.js';
import type { Dissemination, Parts } from './dissemination.js';
import type { StatusPolicy } from './replicator.js';
import { Replicator } from './replicator.js';
import type { Strategy, StrategyFactory, StrategyParameters } from './strategy.js';
import { type RecordMeasure, type RunStrategy, StrategyContextView, StrategyMessages } from './strategy-context.js';

interface CustomStrategyOptions {
  readonly create: StrategyFactory;
  /** The 32-bit hash that identifies the strategy. Only nodes with the same hash exchange strategy messages. */
  readonly hash: number;
  readonly parameters: StrategyParameters;
  readonly takesAnyOrder?: boolean;
  readonly run: RunStrategy;
}

/** Runs a custom strategy at one node by forwarding the node's events to the strategy's callbacks. */
class CustomStrategy extends Replicator implements Dissemination {
  private readonly messages: StrategyMessages;
  private readonly node: StrategyContextView;
  private strategy: Strategy = {};

  constructor(
    parts: Parts,
    private readonly options: CustomStrategyOptions,
    record?: RecordMeasure,
  ) {
    super(parts);
    const { create, hash, parameters, run } = options;
    this.messages = new StrategyMessages(parts, hash);
    const sendRumor = (rumor: Rumor, to: Peer): boolean => this.send(rumor, to);
    this.node = new StrategyContextView(parts, { parameters, messages: this.messages, sendRumor, run, record });
    run(() => (this.strategy = create(this.node)));
  }

  onOwn(rumor: Rumor): void {
    this.sessions.onAccepted();
    this.options.run(() => this.strategy.onRumor?.(rumor, undefined));
  }

  onNew(rumor: Rumor, from: Peer): void {
    this.sessions.onAccepted();
    this.onReceived(rumor, from, true);
    this.options.run(() => this.strategy.onRumor?.(rumor, from));
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    this.onNew(rumor, from);
    if (!this.isAlone) this.sendToAll(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    this.onReceived(rumor, from, false);
    const isHeld = this.node.rumor(rumor.origin, rumor.id) !== undefined;
    if (isHeld) this.options.run(() => this.strategy.onDuplicate?.(rumor, from));
  }

  onStatus(status: Status, from: Peer): void {
    this.answer(status, from, this.isAlone ? NO_REPAIRS : undefined);
    this.sessions.closeIfIdle(from);
    this.options.run(() => this.strategy.onStatus?.(status, from));
  }

  onStrategyMessage({ strategy, content }: StrategyMessage, from: Peer): boolean {
    if (strategy !== this.options.hash) return false;
    this.options.run(() => this.strategy.onMessage?.(content, from));
    return true;
  }

  override onRemoved(peer: Peer): void {
    super.onRemoved(peer);
    this.messages.forget(peer);
    this.node.forget(peer);
    this.options.run(() => this.strategy.onPeerRemoved?.(peer));
  }

  override endTurn(): void {
    this.messages.endTurn();
    super.endTurn();
  }

  override tidy(): void {
    this.messages.tidy();
    super.tidy();
  }

  /** Does nothing, because custom strategies leave unacknowledged rumors to anti-entropy. */
  flip(): void {}

  private get isAlone(): boolean {
    return this.parts.settings.antiEntropy === 0;
  }

  private send(rumor: Rumor, to: Peer): boolean {
    if (!this.parts.peers.has(to)) return false;
    return this.isAlone ? this.parts.context.outbox.send(rumor, to) : this.sessions.sendAtOnce(rumor, to);
  }
}

const NO_REPAIRS: StatusPolicy = { isServed: () => true, onAhead: () => true };

/** Returns a factory that creates an instance of a custom strategy for each node. */
export function customStrategyFactory(options: CustomStrategyOptions): DisseminationFactory {
  const { hash, takesAnyOrder = false } = options;
  return {
    capabilities: strategyCapabilityBits(hash),
    isMadeAtStart: true,
    takesAnyOrder,
    create: (parts, record) => new CustomStrategy(parts, options, record),
  };
}

/**
 * Returns a factory for a custom strategy that is passed as a function. Exceptions from the strategy propagate to the
 * caller of the node. Two functions with the same source text count as the same strategy.
 */
export function factoryOfFunction(create: StrategyFactory): DisseminationFactory {
  const createChecked: StrategyFactory = (node) => checkStrategy(create(node), 'strategy');
  return customStrategyFactory({
    create: createChecked,
    hash: strategyHash(create.toString()),
    parameters: {},
    run: (act) => act(),
  });
}

/** Hashes the source code of a strategy. Nodes compare these hashes to detect that they run the same strategy. */
export function strategyHash(source: string): number {
  return fingerprint(source) >>> 0;
}

/** The names of all `Strategy` callbacks. The `satisfies` clause makes the compiler check that the list is complete. */
const METHODS = Object.keys({
  onRumor: true,
  onDuplicate: true,
  onMessage: true,
  onStatus: true,
  onPeerRemoved: true,
} satisfies { [Method in keyof Required<Strategy>]: true });

/**
 * Validates the object that a strategy factory returned. Misspelled callbacks are rejected because they would otherwise
 * be ignored silently.
 *
 * @param source Where the strategy was defined, for use in error messages.
 * @throws PeersterError with code INVALID_REQUEST if `strategy` is not an object, is a promise or has an unknown
 *   callback.
 */
export function checkStrategy(strategy: Strategy | undefined, source: string): Strategy {
  if (typeof strategy !== 'object' || strategy === null) throw notStrategy(source, String(strategy));
  if ('then' in strategy) throw notStrategy(source, 'a promise');
  const names = [...Object.keys(strategy), ...Object.getOwnPropertyNames(Object.getPrototypeOf(strategy) ?? {})];
  const unknown = names.find((name) => /^on[A-Z]/.test(name) && !METHODS.includes(name));
  if (unknown === undefined) return strategy;
  const near = suggestSpelling(unknown, METHODS);
  const advice = near === undefined ? `valid callbacks: ${METHODS.join(', ')}` : `did you mean "${near}"?`;
  throw invalidRequest(`${source}: unknown strategy callback "${unknown}"; ${advice}`);
}

function notStrategy(source: string, found: string): PeersterError {
  return invalidRequest(
    `${source}: the strategy must be an object such as { onRumor(rumor, from) { … } }, got ${found}`,
  );
}

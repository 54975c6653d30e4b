// Adapts a user-defined `Strategy` to the internal `Dissemination` interface.
//
// A custom strategy decides only which peers receive a rumor. The node still acknowledges rumors and repairs packet
// loss. If anti-entropy is disabled, all repairs are disabled too, so that the strategy can be measured in isolation.

import type { NodeComponents } from '../delivery/components.js';
import { Delivery, type StatusPolicy } from '../delivery/delivery.js';
import { fingerprint } from '../hashing/fingerprint.js';
import type { Peer } from '../protocol/context.js';
import { invalidRequest, type PeersterError } from '../protocol/errors.js';
import { type Rumor, type Status, type StrategyMessage, strategyCapabilityBits } from '../protocol/packet.js';
import { lastOf, type RumorBatch } from '../protocol/rumor-batch.js';
import { suggestSpelling } from '../protocol/spelling.js';
import type { DisseminationFactory } from './built-in-strategies.js';
import type { Dissemination } from './dissemination.js';
import type { Strategy, StrategyFactory, StrategyParameters } from './strategy.js';
import {
  type MetricRecorder,
  StrategyContextView,
  StrategyMessages,
  type StrategyRunner,
  toStrategyRumor,
} from './strategy-context.js';

interface CustomStrategyOptions {
  readonly create: StrategyFactory;
  /** The 32-bit hash that identifies the strategy. Only nodes with the same hash exchange strategy messages. */
  readonly hash: number;
  readonly parameters: StrategyParameters;
  readonly takesAnyOrder?: boolean;
  readonly run: StrategyRunner;
}

/** Runs a custom strategy at one node by forwarding the node's events to the strategy's callbacks. */
class CustomStrategy implements Dissemination {
  readonly delivery: Delivery;
  private readonly messages: StrategyMessages;
  /** `start` sets this field and the next one, because a custom strategy may send packets while it is created. */
  private node: StrategyContextView | undefined;
  private strategy: Strategy = {};
  /** The new peers for which `onPeerAdded` has not been called yet. Created with the first of them. */
  private addedPeers: Set<Peer> | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly options: CustomStrategyOptions,
    private readonly record?: MetricRecorder,
  ) {
    this.delivery = new Delivery(parts, {});
    this.messages = new StrategyMessages(parts, options.hash);
  }

  start(): void {
    const { parts, messages, record } = this;
    const { create, parameters, run } = this.options;
    const sendRumor = (rumor: Rumor, to: Peer): boolean => this.send(rumor, to);
    const node = new StrategyContextView(parts, { parameters, messages, sendRumor, run, record });
    this.node = node;
    run(() => (this.strategy = create(node)));
  }

  onPublished(batch: RumorBatch): void {
    for (const rumor of batch) this.notify(() => this.strategy.onRumor?.(toStrategyRumor(rumor), undefined));
  }

  onNew(batch: RumorBatch, from: Peer): void {
    this.delivery.acknowledge(lastOf(batch), from, true, batch.length);
    for (const rumor of batch) this.notify(() => this.strategy.onRumor?.(toStrategyRumor(rumor), from));
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    this.onNew([rumor], from);
    if (!this.isRepairDisabled) this.delivery.sendToAll(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    this.delivery.acknowledge(rumor, from, false);
    const isStored = this.node?.rumor(rumor.origin, rumor.id) !== undefined;
    if (isStored) this.notify(() => this.strategy.onDuplicate?.(toStrategyRumor(rumor), from));
  }

  onStatus(status: Status, from: Peer): void {
    this.delivery.onStatus(status, from, this.isRepairDisabled ? NO_REPAIRS : undefined);
    this.notify(() => this.strategy.onStatus?.(status, from));
  }

  onRouteRumorAck(origin: string, from: Peer): void {
    this.delivery.onRouteRumorAck(origin, from);
  }

  onStrategyMessage({ strategy, content }: StrategyMessage, from: Peer): boolean {
    if (strategy !== this.options.hash) return false;
    this.notify(() => this.strategy.onMessage?.(content, from));
    return true;
  }

  onPeerInserted(peer: Peer): void {
    if (this.strategy.onPeerAdded !== undefined) (this.addedPeers ??= new Set()).add(peer);
  }

  onPeerRemoved(peer: Peer): void {
    this.addedPeers?.delete(peer);
    this.messages.removePeer(peer);
    this.node?.removePeer(peer);
    this.notify(() => this.strategy.onPeerRemoved?.(peer));
  }

  endIteration(): void {
    this.reportAddedPeers();
    this.messages.endIteration();
  }

  prune(): void {
    this.messages.prune();
  }

  /** Runs a callback. If a peer's first packet is the cause, the strategy learns of the peer before the packet. */
  private notify(callback: () => void): void {
    this.reportAddedPeers();
    this.options.run(callback);
  }

  private reportAddedPeers(): void {
    if (this.addedPeers === undefined) return;
    for (const peer of this.addedPeers) {
      this.addedPeers.delete(peer);
      this.options.run(() => this.strategy.onPeerAdded?.(peer));
    }
  }

  private get isRepairDisabled(): boolean {
    return this.parts.settings.antiEntropy === 0;
  }

  private send(rumor: Rumor, to: Peer): boolean {
    if (!this.parts.peers.has(to)) return false;
    return this.isRepairDisabled ? this.parts.context.outbox.send(rumor, to) : this.delivery.sendImmediately(rumor, to);
  }
}

const NO_REPAIRS: StatusPolicy = { onBehind: () => true, onAhead: () => true };

/** Returns a factory that creates an instance of a custom strategy for each node. */
export function customStrategyFactory(options: CustomStrategyOptions): DisseminationFactory {
  const { hash, takesAnyOrder = false } = options;
  return {
    capabilities: strategyCapabilityBits(hash),
    isCustom: true,
    takesAnyOrder,
    create: (parts, record) => new CustomStrategy(parts, options, record),
  };
}

/**
 * Returns a factory for a custom strategy that is passed as a function. Exceptions from the strategy propagate to the
 * caller of the node. Two functions with the same source text count as the same strategy.
 */
export function strategyFactoryFromFunction(create: StrategyFactory): DisseminationFactory {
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
const CALLBACK_NAMES = Object.keys({
  onRumor: true,
  onDuplicate: true,
  onMessage: true,
  onStatus: true,
  onPeerAdded: true,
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
  if (typeof strategy !== 'object' || strategy === null) throw invalidStrategyError(source, String(strategy));
  if ('then' in strategy) throw invalidStrategyError(source, 'a promise');
  const names = [...Object.keys(strategy), ...Object.getOwnPropertyNames(Object.getPrototypeOf(strategy) ?? {})];
  const unknown = names.find((name) => looksLikeCallback(name) && !CALLBACK_NAMES.includes(name));
  if (unknown === undefined) return strategy;
  const suggestion = suggestSpelling(unknown, CALLBACK_NAMES);
  const advice =
    suggestion === undefined ? `valid callbacks: ${CALLBACK_NAMES.join(', ')}` : `did you mean "${suggestion}"?`;
  throw invalidRequest(`${source}: unknown strategy callback "${unknown}"; ${advice}`);
}

/** Reports whether a name was probably meant as a callback, such as `onTick`, `onrumor` or `on_rumor`, but not `online`. */
function looksLikeCallback(name: string): boolean {
  return /^on[A-Z]/.test(name) || (/^on/i.test(name) && suggestSpelling(name, CALLBACK_NAMES) !== undefined);
}

function invalidStrategyError(source: string, found: string): PeersterError {
  return invalidRequest(
    `${source}: the strategy must be an object such as { onRumor(rumor, from) { … } }, got ${found}`,
  );
}

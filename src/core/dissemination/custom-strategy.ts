import { fingerprint } from '../hashing/fingerprint.js';
import type { Peer } from '../protocol/context.js';
import { invalidRequest, type PeersterError } from '../protocol/errors.js';
import { capabilitiesOfStrategy, type Rumor, type Status, type StrategyMessage } from '../protocol/packet.js';
import { suggestSpelling } from '../protocol/spelling.js';
import type { DisseminationFactory } from './built-in-strategies.js';
import type { Dissemination, Parts } from './dissemination.js';
import type { StatusPolicy } from './replicator.js';
import { Replicator } from './replicator.js';
import type { Strategy, StrategyFactory, StrategyParameters } from './strategy.js';
import { type RecordMeasure, type RunStrategy, StrategyContextView, StrategyMessages } from './strategy-context.js';

interface CustomStrategyOptions {
  readonly create: StrategyFactory;
  /** 32 bits. Nodes whose strategies have the same hash exchange messages. */
  readonly hash: number;
  readonly parameters: StrategyParameters;
  readonly takesAnyOrder?: boolean;
  readonly run: RunStrategy;
}

/**
 * A dissemination strategy of the user's own at one node. The strategy decides to whom rumors go; acknowledgments and repairs are the node's, whatever the strategy
 * does. Without anti-entropy there are no repairs, so that the strategy can be measured alone.
 */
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

  /** A rumor that was not acknowledged is for anti-entropy to repair. */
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

/** Makes a user's strategy for each node of a network. */
export function customStrategyFactory(options: CustomStrategyOptions): DisseminationFactory {
  const { hash, takesAnyOrder = false } = options;
  return {
    capabilities: capabilitiesOfStrategy(hash),
    isMadeAtStart: true,
    takesAnyOrder,
    create: (parts, record) => new CustomStrategy(parts, options, record),
  };
}

/** The same for a function. What it throws is thrown in the step of the node. Functions of the same text are the same strategy. */
export function factoryOfFunction(create: StrategyFactory): DisseminationFactory {
  const createChecked: StrategyFactory = (node) => checkStrategy(create(node), 'strategy');
  return customStrategyFactory({
    create: createChecked,
    hash: strategyHash(create.toString()),
    parameters: {},
    run: (act) => act(),
  });
}

/** The hash by which nodes know that they have the same strategy, of its source. */
export function strategyHash(source: string): number {
  return fingerprint(source) >>> 0;
}

/** All methods of a strategy: the compiler checks that none is missing. */
const METHODS = Object.keys({
  onRumor: true,
  onDuplicate: true,
  onMessage: true,
  onStatus: true,
  onPeerRemoved: true,
} satisfies { [Method in keyof Required<Strategy>]: true });

/**
 * Throws INVALID_REQUEST for what is no strategy, and for a method with another name: it would never be called, and nothing would show it.
 * `source`: where the strategy is from.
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

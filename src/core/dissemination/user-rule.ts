import { fingerprint } from '../hashing/fingerprint.js';
import type { Peer } from '../protocol/context.js';
import { invalidRequest, type PeersterError } from '../protocol/errors.js';
import { abilitiesOfRule, type RuleMessage, type Rumor, type Status } from '../protocol/packet.js';
import { suggestSpelling } from '../protocol/spelling.js';
import type { Dissemination, Parts } from './dissemination.js';
import type { StatusPolicy } from './replicator.js';
import { Replicator } from './replicator.js';
import { type RecordMeasure, RuleMessages, RuleNodeView, type RunRule } from './rule-node.js';
import type { CreateRule, RuleParameters, SpreadingRule } from './spreading-rule.js';
import type { DisseminationFactory } from './spreading-rules.js';

interface UserRuleOptions {
  readonly create: CreateRule;
  /** 32 bits. Nodes whose rules have the same hash exchange messages. */
  readonly hash: number;
  readonly parameters: RuleParameters;
  readonly takesAnyOrder?: boolean;
  readonly run: RunRule;
}

/**
 * A spreading rule of the user's own at one node. The rule decides to whom rumors go; acknowledgments and repairs are the node's, whatever the rule
 * does. Without anti-entropy there are no repairs, so that the rule can be measured alone.
 */
class UserRule extends Replicator implements Dissemination {
  private readonly messages: RuleMessages;
  private readonly node: RuleNodeView;
  private rule: SpreadingRule = {};

  constructor(
    parts: Parts,
    private readonly options: UserRuleOptions,
    record?: RecordMeasure,
  ) {
    super(parts);
    const { create, hash, parameters, run } = options;
    this.messages = new RuleMessages(parts, hash);
    const sendRumor = (rumor: Rumor, to: Peer): boolean => this.send(rumor, to);
    this.node = new RuleNodeView(parts, { parameters, messages: this.messages, sendRumor, run, record });
    run(() => (this.rule = create(this.node)));
  }

  onOwn(rumor: Rumor): void {
    this.sessions.onAccepted();
    this.options.run(() => this.rule.onRumor?.(rumor, undefined));
  }

  onNew(rumor: Rumor, from: Peer): void {
    this.sessions.onAccepted();
    this.onReceived(rumor, from, true);
    this.options.run(() => this.rule.onRumor?.(rumor, from));
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    this.onNew(rumor, from);
    if (!this.isAlone) this.sendToAll(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    this.onReceived(rumor, from, false);
    const isHeld = this.node.rumor(rumor.origin, rumor.id) !== undefined;
    if (isHeld) this.options.run(() => this.rule.onDuplicate?.(rumor, from));
  }

  onStatus(status: Status, from: Peer): void {
    this.answer(status, from, this.isAlone ? NO_REPAIRS : undefined);
    this.sessions.closeIfIdle(from);
    this.options.run(() => this.rule.onStatus?.(status, from));
  }

  onRuleMessage({ rule, content }: RuleMessage, from: Peer): boolean {
    if (rule !== this.options.hash) return false;
    this.options.run(() => this.rule.onMessage?.(content, from));
    return true;
  }

  override onRemoved(peer: Peer): void {
    super.onRemoved(peer);
    this.messages.forget(peer);
    this.node.forget(peer);
    this.options.run(() => this.rule.onPeerRemoved?.(peer));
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

/** Makes a user's rule for each node of a network. */
export function userRuleFactory(options: UserRuleOptions): DisseminationFactory {
  const { hash, takesAnyOrder = false } = options;
  return {
    abilities: abilitiesOfRule(hash),
    isMadeAtStart: true,
    takesAnyOrder,
    create: (parts, record) => new UserRule(parts, options, record),
  };
}

/** The same for a function. What it throws is thrown in the step of the node. Functions of the same text are the same rule. */
export function factoryOfFunction(create: CreateRule): DisseminationFactory {
  const createChecked: CreateRule = (node) => checkRule(create(node), 'spreading');
  return userRuleFactory({
    create: createChecked,
    hash: ruleHash(create.toString()),
    parameters: {},
    run: (act) => act(),
  });
}

/** The hash by which nodes know that they have the same rule, of its source. */
export function ruleHash(source: string): number {
  return fingerprint(source) >>> 0;
}

/** All methods of a rule: the compiler checks that none is missing. */
const METHODS = Object.keys({
  onRumor: true,
  onDuplicate: true,
  onMessage: true,
  onStatus: true,
  onPeerRemoved: true,
} satisfies { [Method in keyof Required<SpreadingRule>]: true });

/**
 * Throws INVALID_REQUEST for what is no rule, and for a method with another name: it would never be called, and nothing would show it.
 * `source`: where the rule is from.
 */
export function checkRule(rule: SpreadingRule | undefined, source: string): SpreadingRule {
  if (typeof rule !== 'object' || rule === null) throw notRule(source, String(rule));
  if ('then' in rule) throw notRule(source, 'a promise');
  const names = [...Object.keys(rule), ...Object.getOwnPropertyNames(Object.getPrototypeOf(rule) ?? {})];
  const unknown = names.find((name) => /^on[A-Z]/.test(name) && !METHODS.includes(name));
  if (unknown === undefined) return rule;
  const near = suggestSpelling(unknown, METHODS);
  const advice = near === undefined ? `there are: ${METHODS.join(', ')}` : `did you mean ${near}?`;
  throw invalidRequest(`${source}: nothing calls "${unknown}" of a rule; ${advice}`);
}

function notRule(source: string, found: string): PeersterError {
  return invalidRequest(`${source}: the rule must be an object, as { onRumor(rumor, from) { … } }; it is ${found}`);
}

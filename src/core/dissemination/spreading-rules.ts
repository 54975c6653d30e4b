import { invalidRequest } from '../protocol/errors.js';
import { Ability } from '../protocol/packet.js';
import { suggestSpelling } from '../protocol/spelling.js';
import type { Dissemination, Parts } from './dissemination.js';
import { Mongering } from './mongering.js';
import type { RecordMeasure } from './rule-node.js';
import { Tree } from './tree.js';

/** Creates a `Dissemination` for each node of a network. */
export interface DisseminationFactory {
  /** By which users choose it: a name, or the path of a module. Undefined: a function of the program that the node is part of. */
  readonly name?: string;
  /** Bits of `Ability` that a node with this rule has beside those of all nodes. */
  readonly abilities?: number;
  /** The rule exists from the start of a node on, and not only when there is something to spread: of a large network, most nodes are idle. */
  readonly isMadeAtStart?: boolean;
  /** It gets rumors as they come. Others get those of an origin in the order of their ids. */
  readonly takesAnyOrder?: boolean;
  /** Simple mode: a node has no rumors, and this rule nothing to do. */
  readonly isSimple?: boolean;
  /** `record` gets what a user's rule records. */
  readonly create: (parts: Parts, record?: RecordMeasure) => Dissemination;
}

/** The rules that come with Peerster, by the names under which users choose them. */
export const SPREADING_RULES = {
  mongering: { name: 'mongering', abilities: 0, create: (parts) => new Mongering(parts) },
  tree: { name: 'tree', abilities: Ability.trees, create: (parts) => new Tree(parts) },
  simple: { name: 'simple', isSimple: true, create: (parts) => new Mongering(parts) },
} as const satisfies Readonly<Record<string, DisseminationFactory>>;

type RuleName = keyof typeof SPREADING_RULES;

/** The rule for users who choose none and expect that messages arrive. The program `peerster node` mongers instead, as the course has it. */
export const DEFAULT_RULE: RuleName = 'tree';

/** Whether users choose a rule that comes with Peerster by this name; any other is the path of a module. */
export function isRuleName(name: string): name is RuleName {
  return Object.hasOwn(SPREADING_RULES, name);
}

/** Returns the name of a rule, or the path of a module, as it is. Throws INVALID_REQUEST for anything else. */
export function checkRuleName(text: string): string {
  if (isRuleName(text) || /[./\\]/.test(text)) return text;
  const names = Object.keys(SPREADING_RULES);
  const near = suggestSpelling(text, names);
  const advice =
    near === undefined
      ? `take ${names.join(', ')}, or a rule of your own by its path, as ./my-rule.ts`
      : `did you mean ${near}?`;
  throw invalidRequest(`there is no spreading rule "${text}"; ${advice}`);
}

import { invalidRequest } from '../protocol/errors.js';
import { Capability } from '../protocol/packet.js';
import { suggestSpelling } from '../protocol/spelling.js';
import type { Dissemination, Parts } from './dissemination.js';
import { Mongering } from './mongering.js';
import type { RecordMeasure } from './strategy-context.js';
import { Tree } from './tree.js';

/** Creates a `Dissemination` for each node of a network. */
export interface DisseminationFactory {
  /** By which users choose it: a name, or the path of a module. Undefined: a function of the program that the node is part of. */
  readonly name?: string;
  /** Bits of `Capability` that a node with this strategy has beside those of all nodes. */
  readonly capabilities?: number;
  /** The strategy exists from the start of a node on, and not only when there is something to spread: of a large network, most nodes are idle. */
  readonly isMadeAtStart?: boolean;
  /** It gets rumors as they come. Others get those of an origin in the order of their ids. */
  readonly takesAnyOrder?: boolean;
  /** Simple mode: a node has no rumors, and this strategy nothing to do. */
  readonly isSimple?: boolean;
  /** `record` gets what a user's strategy records. */
  readonly create: (parts: Parts, record?: RecordMeasure) => Dissemination;
}

/** The strategies that come with Peerster, by the names under which users choose them. */
export const BUILT_IN_STRATEGIES = {
  mongering: { name: 'mongering', capabilities: 0, create: (parts) => new Mongering(parts) },
  tree: { name: 'tree', capabilities: Capability.trees, create: (parts) => new Tree(parts) },
  simple: { name: 'simple', isSimple: true, create: (parts) => new Mongering(parts) },
} as const satisfies Readonly<Record<string, DisseminationFactory>>;

type StrategyName = keyof typeof BUILT_IN_STRATEGIES;

/** The strategy for users who choose none and expect that messages arrive. The program `peerster node` mongers instead, as the course has it. */
export const DEFAULT_STRATEGY: StrategyName = 'tree';

/** Whether users choose a strategy that comes with Peerster by this name; any other is the path of a module. */
export function isStrategyName(name: string): name is StrategyName {
  return Object.hasOwn(BUILT_IN_STRATEGIES, name);
}

/** Returns the name of a strategy, or the path of a module, as it is. Throws INVALID_REQUEST for anything else. */
export function checkStrategyName(text: string): string {
  if (isStrategyName(text) || /[./\\]/.test(text)) return text;
  const names = Object.keys(BUILT_IN_STRATEGIES);
  const near = suggestSpelling(text, names);
  const advice =
    near === undefined
      ? `use ${names.join(', ')} or the path of a custom strategy, for example ./my-strategy.ts`
      : `did you mean "${near}"?`;
  throw invalidRequest(`unknown dissemination strategy "${text}"; ${advice}`);
}

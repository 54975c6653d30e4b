// The registry of built-in dissemination strategies, and the factory interface that built-in and custom strategies
// share.

import type { NodeComponents } from '../delivery/components.js';
import type { NodeMode } from '../protocol/node-mode.js';
import { Capability } from '../protocol/packet.js';
import type { Dissemination } from './dissemination.js';
import { Mongering } from './mongering.js';
import type { MetricRecorder } from './strategy-context.js';
import { Tree } from './tree.js';

/** Describes a dissemination strategy and creates one `Dissemination` instance per node. */
export interface DisseminationFactory {
  /**
   * The name or module path by which users select the strategy. Undefined for a strategy that the embedding program
   * passes as a function.
   */
  readonly name?: string;
  /** The `Capability` bits that a node with this strategy announces in addition to the standard ones. */
  readonly capabilities?: number;
  /** Whether the strategy is a custom strategy, which may look up and choose its neighbors if the host allows it. */
  readonly isCustom?: boolean;
  /**
   * Whether the strategy receives rumors in arrival order. By default, it receives the rumors of each origin in ID
   * order.
   */
  readonly takesAnyOrder?: boolean;
  /**
   * Whether this factory stands for simple mode. In that mode, the node floods messages instead of gossiping and never
   * uses the strategy.
   */
  readonly isSimple?: boolean;
  /**
   * Creates the strategy for one node. The tables in `parts` must not be read before `Dissemination.start`.
   * `record` is called with each metric value that a custom strategy reports.
   */
  readonly create: (parts: NodeComponents, record?: MetricRecorder) => Dissemination;
}

/** The built-in dissemination strategies, keyed by the names that users select. */
export const BUILT_IN_STRATEGIES = {
  mongering: { name: 'mongering', capabilities: 0, create: (parts) => new Mongering(parts) },
  tree: { name: 'tree', capabilities: Capability.trees, create: (parts) => new Tree(parts) },
  simple: { name: 'simple', isSimple: true, create: (parts) => new Mongering(parts) },
} as const satisfies Readonly<Record<string, DisseminationFactory>>;

type StrategyName = keyof typeof BUILT_IN_STRATEGIES;

/** Returns the strategy of a node whose user has chosen none. The EPFL course (CS-438) requires mongering. */
export function defaultStrategy(mode: NodeMode): StrategyName {
  return mode.kind === 'course' ? 'mongering' : 'tree';
}

/** Returns whether `name` is the name of a built-in strategy. */
export function isStrategyName(name: string): name is StrategyName {
  return Object.hasOwn(BUILT_IN_STRATEGIES, name);
}

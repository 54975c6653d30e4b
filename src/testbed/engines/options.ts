import { BUILT_IN_STRATEGIES, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import { type Settings, settings } from '../../core/protocol/settings.js';
import type { AttachedNode } from '../scenario/attached-node.js';
import type { DiskBehavior } from '../scenario/disk-behavior.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import type { LinkBehavior } from '../scenario/links/link-rule.js';
import type { ExternalProgram, ProgramAssignment } from '../scenario/programs/external-program.js';
import type { NamedStrategy, ScenarioNode } from '../scenario/scenario-node.js';
import type { DescribedLink } from '../scenario/topology/formats/named-graph.js';
import type { Links } from '../scenario/topology/links.js';
import type { Digest } from './digest.js';
import type { Engine } from './engine.js';
import type { TrafficObserverFactory } from './network-observer.js';
import type { ProgramStarter, TurnObserver } from './stdio-protocol.js';
import type { EventLoop, SlicingOptions } from './time-slicing.js';

/** Checks of every turn of an emulated network. */
interface Audit {
  /** Checks the invariants after every turn of every node. A broken one stops time, and all waits reject with the reason. */
  readonly invariants: boolean;
  /** Is updated with every packet and event. */
  readonly digest: Digest | undefined;
  /** Is updated with every turn of an external program. */
  readonly turns?: TurnObserver | undefined;
}

/** The network with which an engine begins. Everything may change while it runs. */
export interface EngineOptions {
  /** Of every random choice. */
  readonly seed: number;
  /** Of every node that has none of its own. */
  readonly settings: Settings;
  /** As many as `links` has nodes. */
  readonly nodes: readonly ScenarioNode[];
  readonly links: Links;
  readonly behavior: LinkBehavior;
  /** The same as data, for nodes that play it on links of their own. */
  readonly playedLinks?: { readonly faults: ActiveFaults; readonly described: readonly DescribedLink[] } | undefined;
  /** Where nodes are that run already. */
  readonly attached?: readonly AttachedNode[] | undefined;
  /** How nodes spread rumors that have no strategy of their own; mongering unless set. */
  readonly strategy?: NamedStrategy | undefined;
  /** The strategies with which the network began, by their names: users' own ones have to be loaded. */
  readonly strategies?: ReadonlyMap<string, NamedStrategy> | undefined;
  /** The external programs of nodes, also of those that join later. Later entries win, and a node's own one wins over all. */
  readonly programs?: readonly ProgramAssignment[] | undefined;
  /** Starts the programs of emulated nodes, in several networks one after another. By default the network has its own. */
  readonly programStarter?: ProgramStarter | undefined;
  readonly audit?: Audit | undefined;
  /** Runs the slices of virtual time. Only on the emulated engine. */
  readonly loop?: EventLoop | undefined;
  /** Creates the observers of the traffic between nodes. Emulated ones of this program have packets for them only where others are external programs. */
  readonly createObservers?: TrafficObserverFactory | undefined;
  /** Gets an engine with real sockets before its first node: a node that comes back with its log reports what it holds when it starts. */
  readonly onCreated?: ((engine: Engine) => void) | undefined;
  /** UIPort of the first node in this process; the others follow. By default any free ports. */
  readonly uiPort?: number | undefined;
  /** Whether emulated nodes count their packets from the beginning, for callers who may ask; true unless set. */
  readonly hasCallers?: boolean | undefined;
  /** Whether the APIs of the nodes answer this process alone: for a server that asks who calls. External programs answer everybody. */
  readonly hasPrivateNodes?: boolean | undefined;
  /** The disks on which nodes have their logs: a restarted one goes on with it. Unset: none. Real disks are as they are. */
  readonly storage?: DiskBehavior | undefined;
  /** Where nodes with real sockets have their data and their keys, to come back with them in another process. Unset: a directory that ends with the network. */
  readonly dataDirectory?: string | undefined;
  /** Slices and cancellation of the set-up. If it is canceled, nothing is left of the network. */
  readonly setUp?: SlicingOptions | undefined;
}

/** The settings of a node: its own over the network's. Throws INVALID_SETTING. */
export function settingsOf(scenarioNode: ScenarioNode, common: Settings): Settings {
  return scenarioNode.settings === undefined ? common : settings({ ...common, ...scenarioNode.settings });
}

/** How a node spreads rumors: by its own strategy, or by its network's. Throws UNSUPPORTED for a user's strategy that the network has not loaded. */
export function strategyOfNode(
  { strategy }: ScenarioNode,
  {
    strategy: networkStrategy = BUILT_IN_STRATEGIES.mongering,
    strategies,
  }: Pick<EngineOptions, 'strategy' | 'strategies'>,
): NamedStrategy {
  if (strategy === undefined) return networkStrategy;
  const own = isStrategyName(strategy) ? BUILT_IN_STRATEGIES[strategy] : strategies?.get(strategy);
  if (own === undefined)
    throw new PeersterError('UNSUPPORTED', `strategy ${strategy} was not loaded when this network was created`);
  return own;
}

/** The randomness of one instance of a node, from 0. `seeds`: a network's randomness for all nodes. */
export function forkForNode(seeds: Random, name: string, instance: number): Random {
  return seeds.fork(instance === 0 ? name : `${name}, life ${instance + 1}`);
}

/** What the scenario settles for one instance of a node. */
export interface ResolvedNode {
  readonly name: string;
  readonly settings: Settings;
  readonly strategy: NamedStrategy;
  readonly program: ExternalProgram | undefined;
  readonly seed: number;
}

/** Resolves a node's options against its network's. Throws INVALID_SETTING and UNSUPPORTED. */
export function resolveNode(
  network: Pick<EngineOptions, 'seed' | 'settings' | 'strategy' | 'strategies'>,
  scenarioNode: ScenarioNode,
  instance: number,
): ResolvedNode {
  const { name, program } = scenarioNode;
  const seed = forkForNode(new Random(network.seed).fork('nodes'), name, instance).next();
  return {
    name,
    settings: settingsOf(scenarioNode, network.settings),
    strategy: strategyOfNode(scenarioNode, network),
    program,
    seed,
  };
}

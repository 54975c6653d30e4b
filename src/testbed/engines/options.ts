// The options that all engines accept, and the resolution of each node's settings, strategy and seed from those
// options.

import { BUILT_IN_STRATEGIES, defaultStrategy, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { invalidSetting, PeersterError } from '../../core/protocol/errors.js';
import { type Tags, validateTags } from '../../core/protocol/member.js';
import type { NodeMode } from '../../core/protocol/node-mode.js';
import { Random } from '../../core/protocol/random.js';
import { type Settings, settings } from '../../core/protocol/settings.js';
import { courseRequiredError, validateModeFeatures } from '../../node/option-checks.js';
import type { AttachedNode } from '../scenario/attached-node.js';
import type { DiskBehavior } from '../scenario/disk-behavior.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import type { LinkBehavior } from '../scenario/links/link-rule.js';
import type { NetworkMembership } from '../scenario/membership.js';
import { validateTestbedNodeName } from '../scenario/node-name.js';
import { type ExternalProgram, type ProgramAssignment, programForNode } from '../scenario/programs/external-program.js';
import type { NamedStrategy, ScenarioNode } from '../scenario/scenario-node.js';
import type { Links, LinkWithProperties } from '../scenario/topology/links.js';
import type { Digest } from './digest.js';
import type { Engine } from './engine.js';
import type { ProgramStarter, StepObserver } from './foreign-nodes/stdio-protocol.js';
import type { TrafficObserverFactory } from './network-observer.js';
import type { EventLoop, TimeSlicingOptions } from './time-slicing.js';

/** Per-step checks and recording for an emulated network. */
interface AuditOptions {
  /** Whether to check the invariants after every step. A violation stops the clock and rejects all waits. */
  readonly invariants: boolean;
  /** Digest to update with every packet and event. */
  readonly digest: Digest | undefined;
  /** Observer of every step of a stdio node. */
  readonly stepObserver?: StepObserver | undefined;
}

/** The initial configuration of an engine. Nodes, links and faults may change while the network runs. */
export interface EngineOptions {
  /** The mode of all nodes. */
  readonly mode: NodeMode;
  /** Whether the nodes share a cluster key and encrypt all datagrams. Requires a named cluster. */
  readonly encrypted?: boolean | undefined;
  /** Enables membership, which requires a named cluster. With seed nodes, `links` must be a graph without links. */
  readonly membership?: NetworkMembership | undefined;
  /** Seed for all random choices. */
  readonly seed: number;
  /** Default settings, which individual nodes can override. */
  readonly settings: Settings;
  /** The initial nodes. The length must equal the number of nodes in `links`. */
  readonly nodes: readonly ScenarioNode[];
  readonly links: Links;
  readonly behavior: LinkBehavior;
  /**
   * The link faults that `behavior` implements. The engine registers each node that it adds when it assigns the node's
   * index. Attached nodes need the faults as plain data, because they apply the faults themselves.
   */
  readonly linkFaults?:
    | { readonly faults: ActiveFaults; readonly described: readonly LinkWithProperties[] }
    | undefined;
  /** Addresses and credentials of the running nodes that the attached engine uses. */
  readonly attached?: readonly AttachedNode[] | undefined;
  /** Dissemination strategy for nodes that do not specify their own. The default depends on the mode. */
  readonly strategy?: NamedStrategy | undefined;
  /** The loaded custom strategies, by name. Nodes can use only these and the built-in strategies. */
  readonly strategies?: ReadonlyMap<string, NamedStrategy> | undefined;
  /**
   * Assignments of external programs to nodes, including nodes that join later. Later entries take precedence, and a
   * node's own program overrides all entries.
   */
  readonly programs?: readonly ProgramAssignment[] | undefined;
  /**
   * A program starter to reuse across several emulated networks that run one after another. By default, each network
   * creates its own.
   */
  readonly programStarter?: ProgramStarter | undefined;
  readonly audit?: AuditOptions | undefined;
  /** The event loop that runs the slices of virtual time. Only the emulated engine uses this option. */
  readonly loop?: EventLoop | undefined;
  /**
   * Creates the traffic observers. In an emulated network, packet observers are called only if the network has external
   * nodes.
   */
  readonly createObservers?: TrafficObserverFactory | undefined;
  /**
   * Called with the new socket engine before its first node starts. Observers that are added here also see the events
   * that occur while the nodes start.
   */
  readonly onCreated?: ((engine: Engine) => void) | undefined;
  /**
   * UIPort of the local engine's first node. Further nodes use consecutive ports. By default, nodes use any free ports.
   */
  readonly uiPort?: number | undefined;
  /**
   * Whether emulated nodes count their packets and track stalled replication from the start, in case an API client asks
   * for them. The default is true.
   */
  readonly shouldCountPackets?: boolean | undefined;
  /**
   * Whether the nodes' APIs accept calls only from this process. A testbed server with authentication sets this so that
   * clients cannot bypass it. The option has no effect on external programs.
   */
  readonly hasPrivateNodes?: boolean | undefined;
  /** Whether nodes on real sockets share and download files in a temporary directory instead of the working directory. */
  readonly hasPrivateDirectory?: boolean | undefined;
  /**
   * Behavior of the disks on which nodes persist their logs. If unset, logs are not persisted. Only the emulated engine
   * simulates disk faults.
   */
  readonly storage?: DiskBehavior | undefined;
  /** Time slicing and cancellation of the network's startup. A canceled startup releases all resources. */
  readonly setUp?: TimeSlicingOptions | undefined;
}

/**
 * Returns the network's settings with the node's overrides applied. Throws INVALID_SETTING if the result is invalid.
 */
export function resolveNodeSettings(scenarioNode: ScenarioNode, defaults: Settings): Settings {
  return scenarioNode.settings === undefined ? defaults : settings({ ...defaults, ...scenarioNode.settings });
}

/** The results of `resolveInstanceSettings`, so that the nodes of a large network share one object. */
const firstInstanceSettings = new WeakMap<Settings, Settings>();

/**
 * Returns the settings for one instance of a node. Names are unique in a network, so the first instance (0) has no
 * earlier epochs to wait for. The course mode keeps its wait, which course nodes can observe.
 */
export function resolveInstanceSettings(nodeSettings: Settings, mode: NodeMode, instance: number): Settings {
  if (instance > 0 || mode.kind === 'course') return nodeSettings;
  const resolved = firstInstanceSettings.get(nodeSettings) ?? { ...nodeSettings, idRecoveryTimeout: 0 };
  firstInstanceSettings.set(nodeSettings, resolved);
  return resolved;
}

/**
 * Returns the node's own dissemination strategy, or else the network's. Throws UNSUPPORTED for a custom strategy that
 * was not loaded.
 */
export function resolveNodeStrategy(
  { strategy }: ScenarioNode,
  {
    mode,
    strategy: networkStrategy = BUILT_IN_STRATEGIES[defaultStrategy(mode)],
    strategies,
  }: Pick<EngineOptions, 'mode' | 'strategy' | 'strategies'>,
): NamedStrategy {
  if (strategy === undefined) return networkStrategy;
  const own = isStrategyName(strategy) ? BUILT_IN_STRATEGIES[strategy] : strategies?.get(strategy);
  if (own === undefined)
    throw new PeersterError('UNSUPPORTED', `strategy ${strategy} was not loaded when this network was created`);
  return own;
}

/**
 * Derives the random generator for one instance of a node. `seeds` is the network's generator for nodes, and `instance`
 * starts at 0.
 */
export function deriveNodeRandom(seeds: Random, name: string, instance: number): Random {
  return seeds.fork(instance === 0 ? name : `${name}, life ${instance + 1}`);
}

/**
 * Throws INVALID_SETTING if the network is not in the course mode but the node requires that mode because of its
 * program, strategy or settings. Throws INVALID_NAME if the node's name is invalid in the network's mode.
 */
export function checkClusterNode(
  scenarioNode: ScenarioNode,
  network: Pick<EngineOptions, 'mode' | 'membership' | 'programs' | 'settings' | 'strategy' | 'strategies'>,
): void {
  const { mode, programs } = network;
  resolveNodeMembership(scenarioNode, network);
  validateTestbedNodeName(scenarioNode.name, mode);
  if (mode.kind === 'course') return;
  if (programForNode(scenarioNode, programs) !== undefined) throw courseRequiredError('an external program', mode);
  const extensions = scenarioNode.settings?.extensions ?? network.settings.extensions;
  validateModeFeatures(mode, { extensions }, resolveNodeStrategy(scenarioNode, network).isSimple === true);
}

/** The membership options of one node. `seedAddresses` has the names of the seed nodes other than the node itself. */
export interface NodeMembership {
  readonly seedAddresses: readonly string[];
  readonly tags: Tags;
  readonly isSeedNode: boolean;
}

/**
 * Returns a node's membership options, or undefined if the network has no membership. Throws INVALID_REQUEST or
 * INVALID_SETTING if the node's tags are invalid or would have no effect.
 */
export function resolveNodeMembership(
  { name, tags }: ScenarioNode,
  { membership }: Pick<EngineOptions, 'membership'>,
): NodeMembership | undefined {
  if (membership === undefined) {
    if (tags === undefined) return undefined;
    throw invalidSetting(`${name} has tags, which require membership; create the network with "join" or "membership"`);
  }
  return {
    seedAddresses: membership.seedNodes.filter((seedNode) => seedNode !== name),
    tags: validateTags({ ...membership.tags, ...tags }),
    isSeedNode: membership.seedNodes.length === 0 || membership.seedNodes.includes(name),
  };
}

/** The effective configuration of one instance of a node. */
export interface NodeConfig {
  readonly name: string;
  readonly mode: NodeMode;
  readonly membership: NodeMembership | undefined;
  readonly settings: Settings;
  readonly strategy: NamedStrategy;
  readonly program: ExternalProgram | undefined;
  readonly seed: number;
}

/** Combines a node's options with the network's defaults. Throws INVALID_SETTING or UNSUPPORTED. */
export function resolveNodeConfig(
  network: Pick<EngineOptions, 'mode' | 'membership' | 'seed' | 'settings' | 'strategy' | 'strategies'>,
  scenarioNode: ScenarioNode,
  instance: number,
): NodeConfig {
  const { name, program } = scenarioNode;
  const seed = deriveNodeRandom(new Random(network.seed).fork('nodes'), name, instance).next();
  return {
    name,
    mode: network.mode,
    membership: resolveNodeMembership(scenarioNode, network),
    settings: resolveInstanceSettings(resolveNodeSettings(scenarioNode, network.settings), network.mode, instance),
    strategy: resolveNodeStrategy(scenarioNode, network),
    program,
    seed,
  };
}

import type { Settings } from '../../core/protocol/settings.js';
import type { Assertion } from './assertion.js';
import type { AttachedNode } from './attached-node.js';
import type { Churn } from './churn/churn.js';
import type { DiskBehavior } from './disk-behavior.js';
import type { LinkFault } from './faults/fault.js';
import type { Mobility } from './mobility/plan-mobility.js';
import { isNamed, type NodePatterns } from './node-patterns.js';
import type { ProgramAssignment } from './programs/external-program.js';
import type { EngineKind, ScenarioNode } from './scenario-node.js';
import type { TimelineEntry } from './timeline/timeline-entry.js';
import type { DescribedLink } from './topology/formats/named-graph.js';
import type { Workload } from './workload.js';

/** Settings of some nodes, over the network's. */
export interface NodeOverride {
  readonly nodes: NodePatterns;
  readonly settings: Partial<Settings>;
  /** As `Scenario.strategy`. */
  readonly strategy: string | undefined;
}

/** The topology of a scenario: a graph by its name, as `ring` or `regular:4`, or link by link. */
export type ScenarioTopology = string | readonly (readonly [string, string])[];

/** When a run is over. Times are ms since the end of the warm-up. */
export type EndCondition =
  /** At this time. */
  | { readonly kind: 'at'; readonly ms: number }
  /** Once everything planned has happened and every living node holds everything published; at this time at the latest. */
  | { readonly kind: 'converged'; readonly timeout: number };

/**
 * A network and what happens to it, as plain data. Times are ms since the end of the
 * warm-up, unless noted otherwise; probabilities and shares are 0 to 1.
 */
export interface Scenario {
  readonly name: string;
  readonly engine: EngineKind;
  /** The seed of all random choices, unless a run is given another one. */
  readonly seed: number | undefined;
  /** One for each node of the topology. */
  readonly nodes: readonly ScenarioNode[];
  readonly topology: ScenarioTopology;
  /** Settings of some nodes, by name or pattern. */
  readonly overrides: readonly NodeOverride[];
  /** Which nodes run external programs; later entries win. The others run Peerster's own. */
  readonly programs: readonly ProgramAssignment[];
  /** Of all nodes, over the defaults. */
  readonly settings: Partial<Settings>;
  /** What links do from the beginning on. */
  readonly links: readonly LinkFault[];
  /** What single links do besides, as the file of the graph says. */
  readonly describedLinks: readonly DescribedLink[];
  /** Ms before anything else happens; reports leave them out. */
  readonly warmUp: number;
  readonly workload: readonly Workload[];
  readonly timeline: readonly TimelineEntry[];
  /** Nodes that come and go by chance. */
  readonly churn: readonly Churn[];
  /** Nodes that move, and are linked while they are within range. */
  readonly mobility: Mobility | undefined;
  readonly end: EndCondition;
  readonly assertions: readonly Assertion[];
  /** How nodes spread rumors: the name of a strategy, or the absolute path of a user's module; undefined: see `strategyOf`. */
  readonly strategy: string | undefined;
  /** The disks on which nodes have their logs, so that a restarted one goes on with it; undefined: none. */
  readonly storage: DiskBehavior | undefined;
  /** Where the nodes are that run already, for the engine `attached`. */
  readonly attached: readonly AttachedNode[];
  /** A directory for captures of every link. */
  readonly pcap: string | undefined;
  /** What its reader left out of its files, or took for granted: a line each. */
  readonly notes: readonly string[];
}

/** When a run is over at the latest. */
export function latestEnd({ end }: Scenario): number {
  return end.kind === 'at' ? end.ms : end.timeout;
}

/** Nodes that the timeline adds. */
export function addedNodes({ timeline }: Pick<Scenario, 'timeline'>): readonly ScenarioNode[] {
  return timeline.flatMap(({ action }) => (action.do === 'add' ? [action] : []));
}

/** A scenario, or what an engine gets of it. */
interface NodesWithPrograms extends Pick<Scenario, 'nodes'> {
  readonly programs?: Scenario['programs'] | undefined;
}

/** Whether some node is an external program. */
export function hasExternalNodes({ nodes, programs = [] }: NodesWithPrograms): boolean {
  return programs.length > 0 || nodes.some(({ program }) => program !== undefined);
}

/** A scenario without nodes and events, from which others are made. */
export const EMPTY_SCENARIO: Scenario = {
  name: '',
  engine: 'emulated',
  seed: undefined,
  nodes: [],
  topology: [],
  overrides: [],
  programs: [],
  settings: {},
  links: [],
  describedLinks: [],
  warmUp: 0,
  workload: [],
  timeline: [],
  end: { kind: 'at', ms: 0 },
  churn: [],
  mobility: undefined,
  assertions: [],
  strategy: undefined,
  storage: undefined,
  attached: [],
  pcap: undefined,
  notes: [],
};

/** The node with what the overrides say of it. Later ones win over earlier ones, the node's own settings over all. */
export function applyOverrides(node: ScenarioNode, overrides: readonly NodeOverride[]): ScenarioNode {
  const matching = overrides.filter(({ nodes }) => isNamed(nodes, node.name));
  if (matching.length === 0) return node;
  const changes = matching.reduce<Partial<Settings>>((all, { settings: more }) => ({ ...all, ...more }), {});
  const strategy = node.strategy ?? matching.findLast((each) => each.strategy !== undefined)?.strategy;
  return { ...node, settings: { ...changes, ...node.settings }, ...(strategy !== undefined && { strategy }) };
}

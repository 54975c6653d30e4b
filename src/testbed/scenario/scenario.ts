// Defines `Scenario`, the plain-data description of a network, its workload, its faults and its assertions.
//
// The rest of this directory parses and writes scenarios (yaml), validates them (checks), generates their graphs
// (topology), expands them into timeline entries (timeline, churn, mobility) and models their links (faults, links).
// The runner and the engines then execute the result.

import type { Tags } from '../../core/protocol/member.js';
import { COURSE_MODE, type NodeMode, PLAIN_MODE } from '../../core/protocol/node-mode.js';
import type { Settings } from '../../core/protocol/settings.js';
import { findCourseFeature } from '../../node/option-checks.js';
import type { Assertion } from './assertion.js';
import type { AttachedNode } from './attached-node.js';
import type { Churn } from './churn/churn.js';
import type { DiskBehavior } from './disk-behavior.js';
import type { LinkFault } from './faults/fault.js';
import type { NetworkMembership } from './membership.js';
import type { Mobility } from './mobility/plan-mobility.js';
import { matchesPatterns, type NodePatterns } from './node-patterns.js';
import type { ProgramAssignment } from './programs/external-program.js';
import type { EngineKind, ScenarioNode } from './scenario-node.js';
import type { TimelineEntry } from './timeline/timeline-entry.js';
import type { LinkWithProperties } from './topology/links.js';
import type { Workload } from './workload.js';

/** Overrides the network-wide settings, strategy or tags for the nodes that match a list of patterns. */
export interface NodeOverride {
  readonly nodes: NodePatterns;
  readonly settings: Partial<Settings>;
  /** Dissemination strategy of these nodes, in the same format as `Scenario.strategy`. */
  readonly strategy: string | undefined;
  readonly tags?: Tags;
}

/**
 * The topology of a scenario: a generator specification such as `ring` or `regular:4`, or an explicit list of links.
 */
export type ScenarioTopology = string | readonly (readonly [string, string])[];

/** The condition that ends a run. Times are in milliseconds since the end of the warm-up. */
export type EndCondition =
  /** Ends the run at a fixed time. */
  | { readonly kind: 'at'; readonly ms: number }
  /**
   * Ends the run when all scheduled events have occurred and every running node has every published message, or at
   * `timeout` at the latest.
   */
  | { readonly kind: 'converged'; readonly timeout: number };

/**
 * A network and the events that happen to it, as plain data. Unless noted otherwise, times are in milliseconds since
 * the end of the warm-up. Probabilities and fractions range from 0 to 1.
 */
export interface Scenario {
  readonly name: string;
  readonly engine: EngineKind;
  /** Seed for all random choices, unless the run specifies a different seed. */
  readonly seed: number | undefined;
  /** The mode that the user has selected. Use `modeOf`, because other options can imply the course mode. */
  readonly mode: NodeMode;
  /** Enables membership and failure detection. Requires a named cluster. */
  readonly membership: NetworkMembership | undefined;
  /** Whether the nodes share a cluster key and encrypt all datagrams. Requires a named cluster. */
  readonly encrypted: boolean;
  /** The initial nodes, one for each vertex of the topology. */
  readonly nodes: readonly ScenarioNode[];
  readonly topology: ScenarioTopology;
  /** Per-node settings, selected by name or pattern. */
  readonly overrides: readonly NodeOverride[];
  /**
   * External programs and the nodes that run them. Later entries take precedence. All other nodes run the built-in
   * implementation.
   */
  readonly programs: readonly ProgramAssignment[];
  /** Settings for all nodes, which override the defaults. */
  readonly settings: Partial<Settings>;
  /** Set if `settings` has the anti-entropy interval of a course profile, and not an interval that the user has set. */
  readonly hasProfileAntiEntropy?: boolean;
  /** Link faults that are active from the start. */
  readonly links: readonly LinkFault[];
  /** Delays and bandwidths of individual links, which apply in addition to the faults. */
  readonly describedLinks: readonly LinkWithProperties[];
  /** Duration of the warm-up before the first event, in milliseconds. Reports exclude the warm-up. */
  readonly warmUp: number;
  readonly workload: readonly Workload[];
  readonly timeline: readonly TimelineEntry[];
  /** Models of nodes that crash, restart, join and leave at random. */
  readonly churn: readonly Churn[];
  /** Model of moving nodes, which are linked while they are within range of each other. */
  readonly mobility: Mobility | undefined;
  readonly end: EndCondition;
  readonly assertions: readonly Assertion[];
  /**
   * Dissemination strategy: the name of a built-in strategy or the path of a custom module. If undefined, `strategyOf`
   * chooses the default.
   */
  readonly strategy: string | undefined;
  /** Behavior of the disks on which nodes persist their logs across restarts. Undefined if nodes have no disks. */
  readonly storage: DiskBehavior | undefined;
  /** Addresses of the running nodes that the `attached` engine uses. */
  readonly attached: readonly AttachedNode[];
  /** Directory in which to write a packet capture for every link. */
  readonly pcap: string | undefined;
  /** One-line notes about input that the parser ignored and assumptions that it made. */
  readonly notes: readonly string[];
}

/** Returns the latest time at which a run can end, in milliseconds since the end of the warm-up. */
export function latestEndTimeMs({ end }: Scenario): number {
  return end.kind === 'at' ? end.ms : end.timeout;
}

/** Returns the default maximum duration of a run that waits for convergence. */
export function defaultTimeoutMs(mobility: Mobility | undefined): number {
  return (mobility?.until ?? 0) + 60_000;
}

/** Returns the nodes that `add` actions in the timeline create. */
export function addedNodes({ timeline }: Pick<Scenario, 'timeline'>): readonly ScenarioNode[] {
  return timeline.flatMap(({ action }) => (action.do === 'add' ? [action] : []));
}

/** The nodes and programs of a scenario or of an engine's configuration. */
interface NodesWithPrograms extends Pick<Scenario, 'nodes'> {
  readonly programs?: Scenario['programs'] | undefined;
}

/** Reports whether any node runs an external program. */
export function hasExternalNodes({ nodes, programs = [] }: NodesWithPrograms): boolean {
  return programs.length > 0 || nodes.some(({ program }) => program !== undefined);
}

/** Returns the mode of a scenario's nodes. Plain nodes fall back to the course mode if a feature requires that mode. */
export function modeOf(scenario: Scenario): NodeMode {
  if (scenario.mode.kind !== 'plain') return scenario.mode;
  const groups = [[scenario], scenario.overrides, scenario.nodes, addedNodes(scenario)];
  const isCourseImplied = scenario.programs.length > 0 || groups.some((parts) => parts.some(requiresCourseMode));
  return isCourseImplied ? COURSE_MODE : PLAIN_MODE;
}

/** Reports whether the options of a node, or of a group of nodes, work only in the course mode. */
export function requiresCourseMode({
  program,
  settings = {},
  strategy,
}: { readonly [Key in 'program' | 'settings' | 'strategy']?: ScenarioNode[Key] | undefined }): boolean {
  return program !== undefined || findCourseFeature(settings, strategy === 'simple') !== undefined;
}

/** A scenario with no nodes and no events, used as the base for constructing other scenarios. */
export const EMPTY_SCENARIO: Scenario = {
  name: '',
  engine: 'emulated',
  seed: undefined,
  mode: PLAIN_MODE,
  membership: undefined,
  encrypted: false,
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

/**
 * Returns a node with all matching overrides applied. Later overrides take precedence over earlier ones, and the node's
 * own values take precedence over all overrides.
 */
export function applyOverrides(node: ScenarioNode, overrides: readonly NodeOverride[]): ScenarioNode {
  const matching = overrides.filter(({ nodes }) => matchesPatterns(nodes, node.name));
  if (matching.length === 0) return node;
  const changes = matching.reduce<Partial<Settings>>((all, { settings: more }) => ({ ...all, ...more }), {});
  const strategy = node.strategy ?? matching.findLast((each) => each.strategy !== undefined)?.strategy;
  const tags = [...matching, node].flatMap((each) => Object.entries(each.tags ?? {}));
  return {
    ...node,
    settings: { ...changes, ...node.settings },
    ...(strategy !== undefined && { strategy }),
    ...(tags.length > 0 && { tags: Object.fromEntries(tags) }),
  };
}

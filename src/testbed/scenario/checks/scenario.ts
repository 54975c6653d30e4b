// Semantic validation of a scenario that has been parsed successfully.
//
// `checkScenario` finds inconsistencies such as unknown nodes, impossible timeline actions and assertions that cannot
// fail. Problems are collected instead of thrown, so users can fix them all at once. Parts that are valid but have no
// effect produce notes.

import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import { Random } from '../../../core/protocol/random.js';
import { type Settings, settings } from '../../../core/protocol/settings.js';
import { validateMessageText } from '../../../core/protocol/validation.js';
import { courseRequiredError, validateClusterName, validateModeFeatures } from '../../../node/option-checks.js';
import { quoteInput } from '../../../text/format.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import { type Assertion, assertionTimes, isAboutMembership, isBounded } from '../assertion.js';
import { catchError } from '../catch-error.js';
import { controlsNodes, planChurn } from '../churn/churn.js';
import { ActiveFaults } from '../faults/active-faults.js';
import { checkAttachedFault, describeFault, type LinkFault } from '../faults/fault.js';
import { isFullyConnected, isSelfOrganizing } from '../membership.js';
import { namedNodesOf, planMobility } from '../mobility/plan-mobility.js';
import { validateTestbedNodeName } from '../node-name.js';
import { formatNames, matchesPatterns, unmatchedPatterns } from '../node-patterns.js';
import { courseOfNetwork, courseOfProgram, needsRecipe, programForNode } from '../programs/external-program.js';
import { checkEngine, findProgramProblems, MIXED_PROTOCOLS_MESSAGE } from '../programs/program-check.js';
import { addedNodes, latestEndTimeMs, modeOf, type NodeOverride, type Scenario } from '../scenario.js';
import type { EngineKind } from '../scenario-node.js';
import { checkSettingsAffectStrategy, isCourseStrategy, settingsWithoutStrategy, strategyOf } from '../strategy.js';
import { type InitialState, planTimelineIncrementally } from '../timeline/plan-timeline.js';
import type { TimelineEntry } from '../timeline/timeline-entry.js';
import type { Incremental } from '../topology/incremental.js';
import type { Links } from '../topology/links.js';
import { resolveLinksIncrementally } from '../topology/resolve-links.js';
import { TRAFFIC_REQUIREMENTS } from '../traffic-requirements.js';
import type { Workload } from '../workload.js';
import { findImpossibleParts, listRestarts, mustDeliverByEnd } from './impossible-runs.js';
import { type FaultTargets, noteIneffectiveFaults } from './ineffective-faults.js';
import { membershipProblems } from './membership.js';
import type { AddNote } from './problem.js';
import {
  assignmentProblems,
  catchEntryProblems,
  catchErrorIncrementally,
  catchProblems,
  catchProblemsIncrementally,
  type ScenarioProblem,
} from './problem.js';
import { findEarlyWorkloadProblem, noteDoubtfulPositions } from './traces.js';

/**
 * Maximum number of nodes for which validation generates the topology. Larger graphs are generated only when the
 * network starts, unless the timeline removes links, which must exist.
 */
const MAX_CHECKED_NODES = 20_000;

/** The keys that can define the nodes. */
const NODE_KEYS = ['nodes', 'topology', 'mobility'];

/** Describes the parts of a scenario that command-line options replace after validation. */
export interface ScenarioReplacements {
  /**
   * Whether options select the dissemination strategy, external programs or attached nodes. If true, the settings need
   * not match the scenario's own strategy.
   */
  readonly isStrategyReplaced?: boolean;
  /** Whether options select programs that can send to any node, whatever the topology. */
  readonly isTopologyAdvisory?: boolean;
  /**
   * Returns the engine and the programs that replace those of the scenario. Set only if the scenario is to run from
   * start to end, in which case the parts that cannot happen are problems too.
   */
  readonly toRun?: (scenario: Scenario) => Partial<Pick<Scenario, 'engine' | 'programs'>>;
}

/**
 * Validates a scenario and returns all of its problems. An empty list means that the scenario can run.
 *
 * @param addNote Receives a note for each part that has no effect. Called only if there are no problems.
 */
export function* checkScenario(
  scenario: Scenario,
  addNote: AddNote = () => {},
  { isStrategyReplaced = false, isTopologyAdvisory = false, toRun }: ScenarioReplacements = {},
): Incremental<ScenarioProblem[]> {
  const sizeError = nodeCountProblem(scenario.engine, scenario.nodes.length) ?? complexityProblem(scenario);
  if (sizeError !== undefined) return [{ where: scenario, keys: NODE_KEYS, message: sizeError }];
  const { links, problem } = yield* tryResolveLinks(scenario);
  const topologyProblems = problem === undefined ? [] : [problem];
  const faultProblems = linkProblems(scenario);
  const possibleLinks = scenario.links.filter((_, at) => faultProblems[at]?.length === 0);
  const problems = [
    ...nodeProblems(scenario),
    ...(isStrategyReplaced ? [] : unusedSettingProblems(scenario)),
    ...programProblems(scenario),
    ...clusterProblems(scenario),
    ...membershipProblems(scenario),
    ...faultProblems.flat(),
    ...topologyProblems,
    ...(yield* churnProblems(scenario)),
    ...(yield* mobilityProblems(scenario)),
    ...conflictProblems(scenario),
    ...lateEntryProblems(scenario),
    ...(yield* timelineConflicts({ ...scenario, links: possibleLinks }, links)),
    ...workloadProblems(scenario),
    ...assertionProblems(scenario),
  ];
  if (problems.length === 0 && toRun !== undefined) {
    const planned = yield* planTimelineIncrementally(scenario.timeline, initialStateOf(scenario, links));
    problems.push(...findImpossibleParts({ ...scenario, ...toRun(scenario) }, planned).slice(0, MAX_TIMELINE_PROBLEMS));
  }
  if (problems.length === 0) yield* notePartsWithoutEffect(scenario, isTopologyAdvisory ? undefined : links, addNote);
  return problems;
}

function* tryResolveLinks(
  scenario: Scenario,
): Incremental<{ readonly links?: Links; readonly problem?: ScenarioProblem }> {
  if (scenario.nodes.length === 0)
    return {
      problem: {
        where: scenario,
        keys: NODE_KEYS,
        message:
          'the network has no nodes; set "nodes" (for example, 20 or [ann, bob]) or load a graph with topology: { file: graph.txt }',
      },
    };
  if (isUnlinked(scenario) && !isSelfOrganizing(scenario))
    return {
      problem: {
        where: scenario,
        keys: ['topology', 'nodes'],
        message: 'the network has no links; set "topology" (for example, ring), "join" or "mobility"',
      },
    };
  const { topology, nodes, seed, timeline } = scenario;
  if (nodes.length > MAX_CHECKED_NODES && !timeline.some(({ action }) => action.do === 'unlink')) return {};
  try {
    return { links: yield* resolveLinksIncrementally(topology, nodes, new Random(seed ?? 1).fork('topology')) };
  } catch (error) {
    if (!(error instanceof PeersterError)) throw error;
    const { message } = error;
    if (typeof topology === 'string') return { problem: { where: scenario, keys: ['topology'], message } };
    const names = new Set(nodes.map(({ name }) => name));
    const invalid = topology.findIndex(([a, b]) => a === b || !names.has(a) || !names.has(b));
    return { problem: { where: topology, keys: [invalid], message } };
  }
}

function isUnlinked({ nodes, topology, mobility, timeline }: Scenario): boolean {
  return (
    nodes.length > 1 &&
    topology.length === 0 &&
    mobility === undefined &&
    !timeline.some(({ action }) => action.do === 'link')
  );
}

/** Returns an error message if the engine does not support this many nodes, or undefined otherwise. */
export function nodeCountProblem(engine: EngineKind, nodes: number): string | undefined {
  const { max } = INPUT_LIMITS[`${engine}Nodes`];
  if (nodes <= max) return undefined;
  const hint = engine === 'emulated' ? `the maximum is ${max}` : `use at most ${max}, or switch to the emulated engine`;
  return `too many nodes (${nodes}) for the ${engine} engine; ${hint}`;
}

/** Returns an error message if validating the scenario would take too long, or undefined otherwise. */
export function complexityProblem({
  nodes,
  overrides,
  programs,
  links,
  workload,
  assertions,
  churn,
}: Scenario): string | undefined {
  const selections =
    overrides.length + programs.length + links.length + workload.length + assertions.length + churn.length ** 2;
  if (selections * nodes.length <= INPUT_LIMITS.fileComparisons.max) return undefined;
  return `too many overrides, links, workloads and other entries (${selections}) for ${nodes.length} nodes; merge similar entries`;
}

/** Returns the problems of each initial link fault, such as invalid values or unknown nodes. */
function linkProblems({ links, nodes }: Scenario): readonly ScenarioProblem[][] {
  const names = nodes.map(({ name }) => name);
  const faults = new ActiveFaults(new Random(0), names);
  return links.map((each) =>
    catchProblems(each, () => faults.add(each)).map((problem) => ({ ...problem, keys: keysOfFault(each, names) })),
  );
}

/** Returns the keys that may have made a fault invalid. */
function keysOfFault({ on, fault, id }: LinkFault, names: readonly string[]): string[] {
  const fails = (links: LinkFault['on']): boolean =>
    catchError(() => new ActiveFaults(new Random(0), names).add({ on: links, fault })) !== undefined;
  if (!fails(on)) return id === undefined ? [] : ['id'];
  return ['partition', 'oneWayPartition', ...(fails({ links: 'all' }) ? [] : ['on']), fault.kind];
}

function* unusedSettingProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const strategy = strategyOf(scenario);
  for (const each of settingsWithoutStrategy(scenario))
    yield* catchEntryProblems(each, each, (changes) => checkSettingsAffectStrategy(changes, strategy));
}

/** Maximum number of invalid node names that are reported. A generated list can have a million invalid names. */
const MAX_NAME_PROBLEMS = 100;

/** Reports invalid or duplicate node names, invalid settings, and overrides that match no node. */
function* nodeProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const { overrides, nodes } = scenario;
  const seen = new Set<string>();
  let invalidNames = 0;
  const mode = modeOf(scenario);
  for (const [at, node] of nodes.entries()) {
    const problems = catchProblems(
      nodes,
      () => validateTestbedNodeName(node.name, mode),
      at,
      'prefix',
      'topology',
      'mobility',
    );
    yield* problems;
    invalidNames += problems.length;
    if (invalidNames === MAX_NAME_PROBLEMS) break;
    if (seen.has(node.name))
      yield { where: nodes, keys: [at], message: `duplicate node name ${quoteInput(node.name)}; names must be unique` };
    seen.add(node.name);
  }
  for (const part of [scenario, ...overrides]) yield* catchEntryProblems(part, part.settings, settings);
  for (const override of overrides) yield* assignmentProblems(override, nodes);
}

/** Reports an invalid cluster name, and the programs, strategies and settings that a cluster does not support. */
function* clusterProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const { mode, programs, overrides, timeline } = scenario;
  if (mode.kind !== 'cluster') return;
  yield* catchProblems(scenario, () => validateClusterName(mode.name), 'cluster');
  for (const where of programs) yield { where, message: courseRequiredError('an external program', mode).message };
  const check = (where: object, part: Pick<Partial<NodeOverride>, 'strategy'>, own: Partial<Settings> = {}) =>
    catchProblems(
      where,
      () => validateModeFeatures(mode, own, part.strategy === 'simple'),
      part.strategy === 'simple' ? 'strategy' : 'extensions',
    );
  for (const part of [scenario, ...overrides]) yield* check(part, part, part.settings);
  for (const entry of timeline) if (entry.action.do === 'add') yield* check(entry, entry.action, entry.action.settings);
}

/** Maximum number of timeline conflicts that are reported for one scenario. */
const MAX_TIMELINE_PROBLEMS = 20;

/** Reports timeline entries that come after the end of the run. */
function* lateEntryProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const end = latestEndTimeMs(scenario);
  for (const entry of scenario.timeline)
    if (entry.at > end)
      yield {
        where: entry,
        keys: ['at'],
        message: `timeline entry at ${entry.at} ms is after the end of the run (${end} ms); move the entry earlier or extend the run`,
      };
}

/**
 * Reports each conflicting timeline entry once. After each conflict, the timeline is checked again without that entry.
 * If `links` is undefined, no nodes are considered linked initially.
 */
function* timelineConflicts(scenario: Scenario, links: Links | undefined): Incremental<ScenarioProblem[]> {
  const problems: ScenarioProblem[] = [];
  let initial: InitialState | undefined;
  if (catchError(() => (initial = initialStateOf(scenario, links))) !== undefined) return problems;
  let entries = scenario.timeline;
  for (let count = 0; count < MAX_TIMELINE_PROBLEMS; count++) {
    const error = yield* catchErrorIncrementally(planTimelineIncrementally(entries, initial as InitialState));
    const where = entries[Number(error?.metadata['entryIndex'])];
    if (error === undefined || where === undefined) break;
    const { action } = where;
    const keys = action.do === 'fault' ? keysOfFault(action.fault, (initial as InitialState).names()) : [action.do];
    problems.push({ where, keys, message: error.metadata['description'] ?? error.message });
    // The next entry would exceed the same limit, and each attempt plans the timeline from its start.
    if (error.metadata['limit'] !== undefined) break;
    entries = entries.filter((entry) => entry !== where);
  }
  return problems;
}

/**
 * Returns the state of a scenario's network before the first timeline entry. Throws if an initial link fault is
 * invalid.
 */
export function initialStateOf({ nodes, links: base }: Scenario, links: Links | undefined): InitialState {
  const names = nodes.map(({ name }) => name);
  const numbers = new Map(names.map((name, node) => [name, node]));
  const random = new Random(0);
  const faults = new ActiveFaults(random, names, base);
  return {
    random,
    names: () => names,
    state: (name) => (numbers.has(name) ? 'up' : undefined),
    areLinked: (a, b) => {
      const [first, second] = [numbers.get(a), numbers.get(b)];
      return first !== undefined && second !== undefined && links !== undefined && links.indexOf(first, second) >= 0;
    },
    faults: faults.list(),
  };
}

/**
 * Reports assertions with unknown nodes, missing bounds or times after the end of the run, and assertions in a scenario
 * that publishes no messages.
 */
function* assertionProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const names = namesOf(scenario);
  const requirements = courseOfNetwork(scenario.programs).usesPeersterProtocol ? Object.keys(TRAFFIC_REQUIREMENTS) : [];
  const publishesByItself = scenario.programs.some(({ program }) => program.deliveryPattern !== undefined);
  const isNothingPublished =
    !publishesByItself &&
    scenario.workload.length === 0 &&
    !scenario.timeline.some(({ action }) => action.do === 'publish');
  if (isNothingPublished && scenario.assertions.some((each) => each.kind !== 'conforms' && !isAboutMembership(each)))
    yield {
      where: scenario,
      keys: ['assert'],
      message: 'the scenario has assertions but publishes no messages; add a workload or remove "assert"',
    };
  for (const where of scenario.assertions)
    for (const [key, message] of problemsOfAssertion(where, names, requirements, latestEndTimeMs(scenario)))
      yield { where, keys: [key, where.kind], message };
}

/** Returns the names of the nodes in a scenario, including nodes that join later. */
function namesOf(scenario: Scenario): string[] {
  return [...[...scenario.nodes, ...addedNodes(scenario)].map(({ name }) => name), ...joiningNames(scenario)];
}

/**
 * Returns one name for each churn model that adds nodes. The nodes of one model have similar names, so checking patterns
 * against the first one is enough.
 */
function joiningNames({ churn }: Scenario): string[] {
  return churn.flatMap((each) => (each.kind === 'joins' ? [`${each.prefix}1`] : []));
}

/** Yields the problems of one assertion. `requirements` lists the requirement IDs that can be checked from traffic. */
function* problemsOfAssertion(
  assertion: Assertion,
  names: readonly string[],
  requirements: readonly string[],
  end: number,
): Generator<[key: string, message: string]> {
  if (assertion.kind === 'conforms' && !requirements.includes(assertion.requirement))
    yield [
      'requirement',
      requirements.length === 0
        ? 'the "conforms" assertion requires nodes that use the Peerster protocol; remove the assertion'
        : `requirement ${quoteInput(assertion.requirement)} cannot be checked from traffic; use one of ${requirements.join(', ')}`,
    ];
  const unknown = 'to' in assertion ? unmatchedPatterns(assertion.to, names) : [];
  if (unknown.length > 0) yield ['to', `invalid "to" value: no node matches ${unknown.join(', ')}`];
  for (const [key, time] of assertionTimes(assertion))
    if (time > end)
      yield [
        key,
        `assertion time ${time} ms is after the end of the run (${end} ms); use an earlier time or extend the run`,
      ];
  if (!isBounded(assertion)) return;
  const { atLeast, atMost } = assertion;
  if (atLeast === undefined && atMost === undefined)
    yield [assertion.kind, 'this assertion requires "atLeast" or "atMost"'];
  else if (atLeast !== undefined && atMost !== undefined && atLeast > atMost)
    yield ['atLeast', `atLeast (${atLeast}) must not be greater than atMost (${atMost})`];
}

/** Reports workloads that have unknown senders, invalid messages, impossible times or no end. */
function* workloadProblems(scenario: Scenario): Generator<ScenarioProblem> {
  for (const where of scenario.workload)
    for (const [key, message] of problemsOfWorkload(where, scenario))
      yield { where, keys: [key, 'once', 'every', 'poisson'], message };
}

function* problemsOfWorkload(workload: Workload, scenario: Scenario): Generator<[key: string, message: string]> {
  const { from, start, end, messages, process, size, text } = workload;
  const names = scenario.nodes.map(({ name }) => name);
  const unknown = from === 'any' ? [] : unmatchedPatterns(from, names);
  if (unknown.length > 0) yield ['from', `invalid "from" value: no node matches ${unknown.join(', ')}`];
  if (process.every === 0) yield ['every', 'the interval between messages must be greater than 0 ms'];
  if (end !== undefined && end < start)
    yield ['until', `the workload ends at ${end} ms, before it starts at ${start} ms`];
  if (start > latestEndTimeMs(scenario))
    yield ['start', `the workload starts at ${start} ms, after the end of the run; start it earlier or extend the run`];
  if (end === undefined && messages === undefined && scenario.end.kind === 'converged')
    yield [
      'every',
      `the workload never ends; set "messages" or "until" on the workload${mustDeliverByEnd(scenario) ? '' : ', or set the top-level "end" key'}`,
    ];
  const early = findEarlyWorkloadProblem(workload, scenario);
  if (early !== undefined) yield ['start', early];
  if (size !== undefined && text !== undefined) yield ['text', '"size" and "text" are mutually exclusive'];
  if (size !== undefined && size.max > LIMITS.messageBytes)
    yield ['size', `message size of ${size.max} bytes exceeds the limit of ${LIMITS.messageBytes} bytes`];
  const error = text === undefined ? undefined : catchError(() => validateMessageText(text));
  if (error !== undefined) yield ['text', error.message];
}

function* churnProblems({ churn: churns, nodes }: Scenario): Incremental<ScenarioProblem[]> {
  const names = nodes.map(({ name }) => name);
  const problems: ScenarioProblem[] = [];
  for (const churn of churns)
    for (const problem of yield* catchProblemsIncrementally(churn, planChurn(churn, names, new Random(1)))) {
      const isUnknown = unmatchedPatterns(churn.nodes, names).length === churn.nodes.length;
      const key = isUnknown ? 'nodes' : churn.until <= churn.from ? 'until' : churn.kind;
      problems.push({ ...problem, keys: [key, churn.kind] });
    }
  const restarting = churns.filter(controlsNodes);
  for (const [at, churn] of restarting.entries()) {
    const other = restarting
      .slice(0, at)
      .find((each) => names.some((name) => matchesPatterns(churn.nodes, name) && matchesPatterns(each.nodes, name)));
    if (other !== undefined)
      problems.push({
        where: churn,
        keys: ['nodes'],
        message: 'some of these nodes are already selected by another churn entry; a node can belong to only one entry',
      });
  }
  return problems;
}

function* mobilityProblems(scenario: Scenario): Incremental<ScenarioProblem[]> {
  const { mobility, nodes, topology } = scenario;
  if (mobility === undefined) return [];
  if (typeof topology === 'string') {
    const message =
      '"mobility" cannot be combined with a generated topology; remove "topology", or list only the links of stationary nodes';
    return [{ where: scenario, keys: ['topology'], message }];
  }
  const names = nodes.map(({ name }) => name);
  const problems = yield* catchProblemsIncrementally(mobility, planMobility(mobility, names, new Random(1)));
  return problems.map((problem) => ({ ...problem, keys: keysOfMobility(mobility, names) }));
}

/** Returns the keys that may have made a mobility model invalid. */
function keysOfMobility(
  { range = 1, step, movements }: NonNullable<Scenario['mobility']>,
  names: readonly string[],
): string[] {
  if (range <= 0 || step < 1) return [range <= 0 ? 'range' : 'step'];
  const selectsNoNode = movements.some(
    (each) => each.kind === 'randomWaypoint' && !names.some((name) => matchesPatterns(each.nodes, name)),
  );
  return selectsNoNode ? ['nodes', 'move'] : ['paths', 'positions', 'contacts', 'move'];
}

/**
 * Reports timeline entries that conflict with churn or mobility. An entry must not act on a node that churn controls,
 * or change the links of a moving node.
 */
function* conflictProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const churned = scenario.churn.filter(controlsNodes).flatMap(({ nodes }) => nodes);
  const moving = (scenario.mobility?.movements ?? []).flatMap((each) =>
    each.kind === 'randomWaypoint' ? each.nodes : namedNodesOf(each),
  );
  // Churn and mobility select only initial nodes, even if their patterns match a node that is added later.
  const added = new Set(addedNodes(scenario).map(({ name }) => name));
  for (const where of scenario.timeline) {
    if (stateChanges(where.action).some((name) => !added.has(name) && matchesPatterns(churned, name)))
      yield {
        where,
        keys: [where.action.do],
        message:
          'this timeline entry refers to a node that is subject to churn; remove the node from the entry or from "churn"',
      };
    else if (linkChanges(where.action).some((name) => !added.has(name) && matchesPatterns(moving, name)))
      yield {
        where,
        keys: [where.action.do],
        message:
          'this timeline entry changes the links of a moving node; remove the node from the entry or from "mobility"',
      };
  }
}

type Action = TimelineEntry['action'];

function stateChanges(action: Action): readonly string[] {
  if (action.do === 'publish') return [action.from];
  return 'nodes' in action ? action.nodes : [];
}

function linkChanges(action: Action): readonly string[] {
  if (action.do === 'remove') return action.nodes;
  return 'ends' in action ? action.ends : [];
}

/** Reports external programs that are invalid, match no node, or cannot run on the selected engine. */
function* programProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const { programs, nodes, engine, strategy } = scenario;
  const [first] = programs;
  if (first === undefined) return;
  for (const where of programs) {
    for (const problem of findProgramProblems(where.program)) yield { where, ...problem };
    yield* assignmentProblems(where, nodes);
  }
  yield* programs
    .flatMap(({ program }) =>
      catchProblems(scenario, () => checkEngine(program, engine), 'engine', 'attach', 'programs'),
    )
    .slice(0, 1);
  if (strategy !== undefined && !isCourseStrategy(strategy) && !hasBuiltInNodes(scenario))
    yield {
      where: scenario,
      keys: ['strategy', 'profile'],
      message: '"strategy" has no effect because every node runs an external program; remove the key',
    };
  yield* catchProblems(first, () => checkProtocols(scenario));
}

/**
 * Checks that all nodes use the same protocol.
 *
 * @throws INVALID_SETTING if the scenario mixes protocols.
 */
export function checkProtocols(scenario: Scenario): void {
  // Skip programs whose protocol is not known until their source files have been inspected.
  const known = scenario.programs.filter(({ program }) => !needsRecipe(program) || program.interface !== 'sockets');
  const courses = [...new Set(known.map(({ program }) => courseOfProgram(program)))];
  if (courses.length > 1 || (hasBuiltInNodes(scenario) && courses.some(({ usesPeersterProtocol: isOurs }) => !isOurs)))
    throw invalidSetting(MIXED_PROTOCOLS_MESSAGE);
}

/** Reports whether at least one node runs the built-in Peerster implementation instead of an external program. */
export function hasBuiltInNodes({ programs, nodes }: Scenario): boolean {
  return nodes.some((node) => programForNode(node, programs) === undefined);
}

/**
 * Adds a note for each part of the scenario that has no effect. These parts are not errors, because the same file may
 * be run for longer or with another topology, but the author probably expects them to have an effect.
 *
 * @param links The initial links, or undefined if the topology was not generated or does not restrict traffic.
 */
function* notePartsWithoutEffect(scenario: Scenario, links: Links | undefined, addNote: AddNote): Incremental<void> {
  const { mobility, churn, timeline, nodes } = scenario;
  const hasJoins = churn.some(({ kind }) => kind === 'joins');
  const isAnyLinkPossible = links === undefined || mobility !== undefined || hasJoins || isFullyConnected(scenario);
  const targets: FaultTargets = isAnyLinkPossible
    ? { names: [...nodes.map(({ name }) => name), ...joiningNames(scenario)] }
    : {
        names: nodes.map(({ name }) => name),
        neighborsOf: (node) => Array.from({ length: links.degree(node) }, (_, at) => links.neighbor(node, at)),
      };
  const faultNotes = yield* noteIneffectiveFaults(scenario.links, timeline, targets);
  const late = [
    ...noteDoubtfulPositions(scenario),
    ...lateMovement(scenario),
    ...lateChurn(scenario),
    ...lateFaults(scenario),
  ];
  for (const note of [...late, ...faultNotes, ...ineffectiveDiskFaults(scenario), ...unusedPatterns(scenario)])
    addNote(note);
}

/** Yields notes for the names and patterns that match no node, in lists whose other items do match. */
function* unusedPatterns(scenario: Scenario): Generator<string> {
  const { overrides, programs, churn, mobility, nodes } = scenario;
  const moving = mobility?.movements.filter((each) => each.kind === 'randomWaypoint') ?? [];
  for (const [key, parts] of Object.entries({ overrides, programs, churn, mobility: moving })) {
    if (parts.length === 0) continue;
    const names = key === 'programs' ? namesOf(scenario) : nodes.map(({ name }) => name);
    const unused = parts.flatMap((part) => unmatchedPatterns(part.nodes, names));
    if (unused.length > 0) yield `ignored ${formatNames(unused)} in "${key}" because no initial node matches`;
  }
}

function* lateFaults(scenario: Scenario): Generator<string> {
  const end = latestEndTimeMs(scenario);
  for (const { at, action } of scenario.timeline)
    if (action.do === 'fault' && at === end)
      yield `the ${describeFault(action.fault.fault)} has no effect because it starts when the run ends (${end} ms)`;
}

function* ineffectiveDiskFaults({ storage, timeline, churn }: Scenario): Generator<string> {
  if (storage === undefined) return;
  if (storage.bitFlips > 0 && storage.powerLoss === 0)
    yield '"bitFlips" has no effect because bits flip only in a power failure; set "powerLoss"';
  // With "syncErrors", a disk can fail, and its node then loses its memory even in a restart that should keep it.
  // "powerLoss" can therefore have an effect, and the notes below could be wrong.
  if (storage.powerLoss === 0 || storage.syncErrors > 0) return;
  const restarts = listRestarts({ timeline, churn });
  if (restarts.length === 0)
    yield '"powerLoss" has no effect unless a node crashes and restarts, and the file restarts no node';
  else if (restarts.every(({ memory }) => memory === 'kept'))
    yield '"powerLoss" has no effect because every restart keeps the memory of its node; remove "memory: kept" from a restart';
}

/**
 * Yields a note if some waypoints have no effect because the mobility model ends before the nodes start moving toward
 * them.
 */
function* lateMovement({ mobility }: Scenario): Generator<string> {
  if (mobility === undefined) return;
  const { movements, until } = mobility;
  const paths = movements.flatMap((each) => (each.kind === 'scripted' && each.trace === undefined ? each.paths : []));
  const places = paths.flatMap(({ waypoints }) =>
    waypoints.flatMap((at, offset) => (offset % 3 === 0 ? [{ at, since: waypoints[offset - 3] ?? at }] : [])),
  );
  const lines = places.map(({ at, since }) => ({ at: since >= until ? at : Math.min(at, until) }));
  yield* noteLateEvents('waypoints', lines, until, 'movement');
}

function* lateChurn(scenario: Scenario): Generator<string> {
  for (const churn of scenario.churn) {
    if (churn.kind !== 'trace') {
      if (churn.from >= latestEndTimeMs(scenario))
        yield `churn that starts at ${churn.from} ms has no effect because the run has ended by then`;
      continue;
    }
    const end = Math.min(churn.until, latestEndTimeMs(scenario)) - churn.from;
    yield* noteLateEvents('churn trace events', churn.entries, end, 'churn');
  }
}

function* noteLateEvents(
  what: string,
  all: readonly { readonly at: number }[],
  end: number,
  ending: string,
): Generator<string> {
  const late = all.filter(({ at }) => at > end);
  if (late.length > 0)
    yield `${late.length} of ${all.length} ${what} have no effect because ${ending} ends at ${end} ms; the first of them is at ${late[0]?.at} ms`;
}

/**
 * Checks that a scenario can run on its attached nodes, before any node is contacted. The timeline must already include
 * the entries that churn and mobility generate.
 *
 * @throws INVALID_SETTING if a node, including a node that joins later, is missing from the node list.
 * @throws UNSUPPORTED if the scenario uses a feature that attached nodes do not support.
 */
export function checkAttachedScenario({ attached, nodes, timeline, links, programs }: Scenario): void {
  if (attached.length === 0)
    throw invalidSetting(
      'the attached engine requires a node list; pass --attach FILE, or create the file that the "attach" key refers to',
    );
  if (programs.length > 0)
    throw new PeersterError(
      'UNSUPPORTED',
      'attached nodes cannot run external programs; remove the programs or use another engine',
    );
  const listed = new Set(attached.map(({ name }) => name));
  const missing = [...nodes, ...addedNodes({ timeline })].map(({ name }) => name).filter((name) => !listed.has(name));
  if (missing.length > 0)
    throw invalidSetting(
      `the list of attached nodes (${listed.size} in total) does not include ${formatNames(missing)}; start the missing nodes and add them to the list, or use fewer nodes`,
    );
  for (const fault of links) checkAttachedFault(fault);
  for (const { action } of timeline) if (action.do === 'fault') checkAttachedFault(action.fault);
}

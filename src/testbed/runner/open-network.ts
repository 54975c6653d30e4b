// Turns a scenario into a network that is ready to run. `openNetwork` resolves the random parts of the scenario from
// the seed, generates the topology, loads the dissemination strategies and opens the engine.

import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import { settings } from '../../core/protocol/settings.js';
import type { RunMonitor } from '../checker/run-monitor.js';
import type { Engine } from '../engines/engine.js';
import type { RunObserverFactory } from '../engines/network-observer.js';
import type { EngineOptions } from '../engines/options.js';
import { runInTimeSlices } from '../engines/time-slicing.js';
import type { ProgramPool } from '../launchers/stdio/program-pool.js';
import { CustomMetricCollector } from '../recording/custom-metrics.js';
import { MembershipMonitor } from '../recording/membership-monitor.js';
import { checkMembership } from '../scenario/checks/membership.js';
import { checkAttachedScenario, checkProtocols } from '../scenario/checks/scenario.js';
import { ActiveFaults } from '../scenario/faults/active-faults.js';
import { PerLinkBehavior } from '../scenario/faults/per-link-behavior.js';
import { planScenario } from '../scenario/plan-scenario.js';
import { courseOfNetwork, hasSockets, needsRecipe } from '../scenario/programs/external-program.js';
import { applyOverrides, hasExternalNodes, modeOf, type Scenario } from '../scenario/scenario.js';
import type { EngineKind, NamedStrategy } from '../scenario/scenario-node.js';
import { checkSettingsWithoutStrategy, isCourseStrategy, strategiesOf, strategyOf } from '../scenario/strategy.js';
import type { Links } from '../scenario/topology/links.js';
import { resolveLinksIncrementally } from '../scenario/topology/resolve-links.js';
import { findStrategy } from '../strategies/find-strategy.js';
import type { StrategyModules } from '../strategies/load-strategy.js';
import { openEngine } from './open-engine.js';
import { ScenarioRunner, type StrategyFailure } from './scenario-runner.js';

interface OpenNetworkOptions
  extends Pick<
    EngineOptions,
    | 'audit'
    | 'shouldCountPackets'
    | 'programStarter'
    | 'uiPort'
    | 'hasPrivateNodes'
    | 'hasPrivateDirectory'
    | 'loop'
    | 'setUp'
  > {
  /** Overrides the scenario's engine. */
  readonly engine?: EngineKind;
  /** Overrides the scenario's seed. */
  readonly seed?: number;
  /** Overrides the scenario's dissemination strategy. */
  readonly strategy?: NamedStrategy | undefined;
  /** Factories for observers that receive every datagram and event. */
  readonly observers?: readonly RunObserverFactory[] | undefined;
}

/**
 * Opens the network of a scenario. The same scenario and seed produce the same network on every engine, and the same
 * run on the emulated engine.
 *
 * @returns A runner that the caller must close.
 * @throws PeersterError with the reason INVALID_SETTING, UNKNOWN_NODE or INVALID_REQUEST if the scenario is invalid.
 *   Engine errors and the abort reason of the setup signal are propagated.
 */
export async function openNetwork(
  given: Scenario,
  {
    engine: kind = given.engine,
    seed = given.seed ?? 1,
    observers: factories = [],
    ...options
  }: OpenNetworkOptions = {},
): Promise<ScenarioRunner> {
  checkMembership({ ...given, engine: kind });
  const scenario = await withRecipes(given);
  const random = new Random(seed);
  const schedule = await runInTimeSlices(planScenario(scenario, random), options.setUp);
  const links = await runInTimeSlices(
    resolveLinksIncrementally(schedule.topology, scenario.nodes, random.fork('topology')),
    options.setUp,
  );
  const faults = new ActiveFaults(random.fork('faults'), namesOf(scenario), scenario.links);
  const strategyFailure: StrategyFailure = { error: undefined };
  const { strategy, strategies, areCourseStrategies, measures } = await loadStrategies(
    scenario,
    options.strategy,
    (failure) => (strategyFailure.error ??= failure),
  );
  if (kind === 'emulated' && strategy.isSimple === true) checkSimpleModeLinks(links);
  if (kind === 'attached') checkAttachedScenario({ ...scenario, timeline: schedule.entries });
  const observers = await createObservers(
    { ...scenario, engine: kind },
    factories,
    { isTree: strategies.has('tree'), areCourseStrategies },
    links,
  );
  const mode = modeOf({ ...scenario, strategy: strategy.name });
  let members: MembershipMonitor | undefined;
  const monitorMembers = (engine: Engine) => scenario.membership && new MembershipMonitor(engine, faults, scenario);
  const engine = await openObserved(kind, observers, {
    ...options,
    onCreated: (created) => {
      members = monitorMembers(created);
    },
    seed,
    mode,
    membership: scenario.membership,
    encrypted: scenario.encrypted,
    settings: settings(scenario.settings, mode),
    nodes: scenario.nodes.map((node) => applyOverrides(node, scenario.overrides)),
    programs: scenario.programs,
    links,
    ...linkOptions(scenario, faults),
    strategy,
    strategies,
    storage: scenario.storage,
  });
  members ??= monitorMembers(engine);
  members?.start();
  return new ScenarioRunner(
    { ...scenario, mode, timeline: schedule.entries, strategy: strategy.name },
    {
      engine,
      faults,
      links,
      paths: schedule.paths,
      random,
      members,
      strategyFailure,
      strategies,
      measures,
      observers,
    },
  );
}

/**
 * Detects the build and start commands of external programs from their source files. This must happen first because the
 * commands determine which protocol the nodes use. Throws PROGRAM_FAILED or INVALID_SETTING.
 */
async function withRecipes(scenario: Scenario): Promise<Scenario> {
  // Stdio programs are skipped here because they are prepared once for all runs.
  if (!scenario.programs.some(({ program }) => needsRecipe(program) && hasSockets(program))) return scenario;
  const { applyRecipe } = await import('../builds/build-program.js');
  const programs = scenario.programs.map(({ nodes, program }) => ({ nodes, program: applyRecipe(program).program }));
  const prepared = { ...scenario, programs };
  checkProtocols(prepared);
  return prepared;
}

/**
 * Calls `use` with a pool of external program processes that emulated runs can share, and closes the pool afterward.
 * The pool is undefined if no scenario has external nodes.
 */
export async function withProgramPool<T>(
  scenarios: readonly Scenario[],
  use: (pool?: ProgramPool) => Promise<T>,
): Promise<T> {
  if (!scenarios.some(hasExternalNodes)) return use();
  const { ProgramPool } = await import('../launchers/stdio/program-pool.js');
  const pool = new ProgramPool();
  try {
    pool.pinToOneCpu();
    return await use(pool);
  } finally {
    await pool.close();
  }
}

/**
 * Builds the programs in temporary directories, calls `use` with the built programs, and then removes the directories.
 * Throws PROGRAM_FAILED or INVALID_REQUEST.
 */
export async function withBuiltPrograms<T>(
  programs: Scenario['programs'],
  signal: AbortSignal | undefined,
  use: (built: Scenario['programs']) => Promise<T>,
): Promise<T> {
  const { ExternalPrograms } = await import('../builds/external-programs.js');
  const builder = new ExternalPrograms(signal);
  try {
    return await use(await builder.buildAll(programs));
  } finally {
    await builder.close();
  }
}

/** Opens an engine with the observers already attached, so that they receive the very first datagram. */
async function openObserved(
  kind: EngineKind,
  observers: RunMonitor | undefined,
  options: EngineOptions,
): Promise<Engine> {
  try {
    const engine = await openEngine(kind, { ...options, createObservers: observers?.attach });
    observers?.start(engine);
    return engine;
  } catch (error) {
    observers?.close();
    throw error;
  }
}

function namesOf({ nodes }: Scenario): readonly string[] {
  return nodes.map(({ name }) => name);
}

/**
 * Returns the link configuration in two forms: one for engines that route each datagram themselves, and one for nodes
 * that emulate their own links.
 */
function linkOptions(
  scenario: Scenario,
  faults: ActiveFaults,
): Pick<EngineOptions, 'behavior' | 'linkFaults' | 'attached'> {
  const { describedLinks: described, attached } = scenario;
  const behavior = described.length === 0 ? faults : new PerLinkBehavior(described, namesOf(scenario), faults);
  return { behavior, linkFaults: { faults, described }, attached };
}

/** Reports whether the testbed sees encoded datagrams. Built-in emulated nodes exchange objects instead. */
function hasDatagrams(scenario: Scenario): boolean {
  // Attached nodes send datagrams directly to each other, so the testbed never sees them.
  if (scenario.engine === 'attached') return false;
  return scenario.engine !== 'emulated' || hasExternalNodes(scenario);
}

/**
 * Creates a monitor if there are observers or encoded datagrams to check. The monitor's code is loaded only in that
 * case. Throws UNSUPPORTED if observers are requested for the attached engine.
 */
async function createObservers(
  scenario: Scenario,
  factories: readonly RunObserverFactory[],
  { isTree, areCourseStrategies }: { readonly isTree: boolean; readonly areCourseStrategies: boolean },
  links: Links,
): Promise<RunMonitor | undefined> {
  const isChecked = hasDatagrams(scenario);
  if (!isChecked && factories.length === 0) return undefined;
  if (scenario.engine === 'attached')
    throw new PeersterError('UNSUPPORTED', 'the attached engine cannot capture or log datagrams; use another engine');
  const { RunMonitor: Monitor } = await import('../checker/run-monitor.js');
  if (!isChecked) return new Monitor(undefined, factories);
  const { ackTimeout, antiEntropy } = settings(scenario.settings);
  const checks = {
    course: courseOfNetwork(scenario.programs),
    skipsTraffic: scenario.encrypted || scenario.membership !== undefined,
    usesMongering: areCourseStrategies,
    // The tree strategy repairs missing ranges on its own schedule instead of responding to each Status.
    usesStatusExchange: areCourseStrategies || (!isTree && antiEntropy > 0),
    isVirtual: scenario.engine === 'emulated',
    hasStorage: scenario.storage !== undefined,
    strict: new Set(scenario.assertions.flatMap((each) => (each.kind === 'conforms' ? [each.requirement] : []))),
  };
  return new Monitor({ ...checks, ackTimeout, links }, factories);
}

/** The dissemination strategies of a network. */
interface NetworkStrategies {
  /** Default strategy, for nodes that do not override it. */
  readonly strategy: NamedStrategy;
  /** Every strategy that any node uses, by name. */
  readonly strategies: ReadonlyMap<string, NamedStrategy>;
  /** Whether all nodes use a strategy from the EPFL course, whose requirements specify what each node must send. */
  readonly areCourseStrategies: boolean;
  /** The custom metrics that the strategies record. */
  readonly measures: CustomMetricCollector;
}

/**
 * Loads all strategies that a scenario uses.
 *
 * @param given Replaces the scenario's default strategy.
 * @param onFailure Called with any error that a custom strategy throws during the run.
 * @throws PeersterError with the reason INVALID_SETTING, or INVALID_REQUEST if a custom strategy cannot be loaded.
 */
async function loadStrategies(
  scenario: Scenario,
  given: NamedStrategy | undefined,
  onFailure: (failure: Error) => void,
): Promise<NetworkStrategies> {
  const chosen = given === undefined ? scenario : { ...scenario, strategy: given.name };
  checkSettingsWithoutStrategy(chosen);
  const names = strategiesOf(chosen);
  const measures = new CustomMetricCollector();
  const modules: StrategyModules = new Map();
  const find = async (name: string): Promise<NamedStrategy> => {
    const strategy = name === given?.name ? given : await findStrategy(name, onFailure, modules);
    return { ...strategy, create: (parts) => strategy.create(parts, measures.record) };
  };
  const strategies = new Map(await Promise.all(names.map(async (name) => [name, await find(name)] as const)));
  return {
    strategy: strategies.get(strategyOf(chosen)) as NamedStrategy,
    strategies,
    areCourseStrategies: names.every(isCourseStrategy),
    measures,
  };
}

/**
 * Throws INVALID_REQUEST if simple messages would circulate forever in the topology. In simple mode, nodes forward
 * every copy of a message, and only the origin drops it. Forwarding therefore terminates in a tree or a ring, but not
 * in a component that has both a cycle and a branch. Virtual time would stop advancing in such a network.
 */
function checkSimpleModeLinks(links: Links): void {
  const parents = new Int32Array(links.nodes).fill(UNVISITED);
  for (let start = 0; start < links.nodes; start++)
    if (parents[start] === UNVISITED && hasCycleAndBranch(links, start, parents))
      throw invalidRequest(
        'cannot use simple mode with this topology because messages would multiply forever. Use a ring, line, star or tree topology, or switch to the tree or mongering strategy',
      );
}

/**
 * Reports whether the component that contains `start` has both a cycle and a node with more than two links. Records the
 * search tree in `parents`.
 */
function hasCycleAndBranch(links: Links, start: number, parents: Int32Array): boolean {
  let [hasCycle, hasBranch] = [false, false];
  parents[start] = start;
  const open = [start];
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    hasBranch ||= links.degree(node) > 2;
    for (let at = 0; at < links.degree(node); at++) {
      const next = links.neighbor(node, at);
      if (parents[next] === UNVISITED) {
        parents[next] = node;
        open.push(next);
      } else hasCycle ||= next !== parents[node];
      if (hasCycle && hasBranch) return true;
    }
  }
  return false;
}

const UNVISITED = -1;

// From a scenario to a network that can run: draws what is left to chance, makes the links, loads the dissemination strategies and opens the engine.

import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import { settings } from '../../core/protocol/settings.js';
import type { RunMonitor } from '../checker/run-monitor.js';
import { ConvergenceTarget } from '../engines/convergence.js';
import type { Engine } from '../engines/engine.js';
import type { RunObserverFactory } from '../engines/network-observer.js';
import type { EngineOptions } from '../engines/options.js';
import { runInSlices } from '../engines/time-slicing.js';
import type { ProgramPool } from '../external/stdio/program-pool.js';
import { CustomMetricCollector } from '../recording/custom-metrics.js';
import { checkAttached, checkProtocols } from '../scenario/checks/scenario.js';
import { ActiveFaults } from '../scenario/faults/active-faults.js';
import type { LinkFault } from '../scenario/faults/fault.js';
import { PerLinkBehavior } from '../scenario/links/per-link-behavior.js';
import { planScenario } from '../scenario/plan-scenario.js';
import { courseOfNetwork, hasSockets, needsRecipe } from '../scenario/programs/external-program.js';
import { applyOverrides, hasExternalNodes, type Scenario } from '../scenario/scenario.js';
import type { EngineKind, NamedStrategy } from '../scenario/scenario-node.js';
import { checkSettingsWithoutStrategy, isCourseStrategy, strategiesOf, strategyOf } from '../scenario/strategy.js';
import type { Links } from '../scenario/topology/links.js';
import { resolveLinksIncrementally } from '../scenario/topology/resolve-links.js';
import { findStrategy } from '../strategies/find-strategy.js';
import type { StrategyModules } from '../strategies/load-strategy.js';
import { type FirstFailure, Network } from './network.js';
import { openEngine } from './open-engine.js';

interface OpenNetworkOptions
  extends Pick<
    EngineOptions,
    | 'audit'
    | 'shouldCountPackets'
    | 'programStarter'
    | 'uiPort'
    | 'hasPrivateNodes'
    | 'loop'
    | 'dataDirectory'
    | 'setUp'
  > {
  /** Instead of the scenario's. */
  readonly engine?: EngineKind;
  /** Instead of the scenario's. */
  readonly seed?: number;
  /** How nodes spread rumors, whatever the scenario says. */
  readonly strategy?: NamedStrategy | undefined;
  /** In force before the first node starts. One on nodes that are yet to come is left out. */
  readonly firstFaults?: readonly LinkFault[];
  /** Create observers of every datagram and event. */
  readonly observers?: readonly RunObserverFactory[] | undefined;
}

/**
 * Opens the network of a scenario. The same scenario and seed give the same network on every engine, and the same run on the emulated one.
 * Throws INVALID_SETTING, UNKNOWN_NODE, INVALID_REQUEST for an impossible scenario, what the engine throws, and the reason of a signal that
 * ends the set-up.
 */
export async function openNetwork(
  given: Scenario,
  {
    engine: kind = given.engine,
    seed = given.seed ?? 1,
    observers: factories = [],
    firstFaults = [],
    ...options
  }: OpenNetworkOptions = {},
): Promise<Network> {
  const scenario = await withRecipes(given);
  const random = new Random(seed);
  const schedule = await runInSlices(planScenario(scenario, random), options.setUp);
  const links = await runInSlices(
    resolveLinksIncrementally(schedule.topology, scenario.nodes, random.fork('topology')),
    options.setUp,
  );
  const faults = faultsOf(scenario, random, firstFaults);
  const firstFailure: FirstFailure = { error: undefined };
  const { strategy, strategies, areOfCourse, measures } = await loadStrategies(
    scenario,
    options.strategy,
    (failure) => (firstFailure.error ??= failure),
  );
  if (kind === 'emulated' && strategy.isSimple === true) checkSimpleModeLinks(links);
  if (kind === 'attached') checkAttached({ ...scenario, timeline: schedule.entries });
  const observers = await createObservers(
    { ...scenario, engine: kind },
    factories,
    { isTree: strategies.has('tree'), areOfCourse },
    links,
  );
  let texts: ConvergenceTarget | undefined;
  const engine = await openObserved(kind, observers, {
    ...options,
    onCreated: (created) => (texts = new ConvergenceTarget(created)),
    seed,
    settings: settings(scenario.settings),
    nodes: scenario.nodes.map((node) => applyOverrides(node, scenario.overrides)),
    programs: scenario.programs,
    links,
    ...linkOptions(scenario, faults),
    strategy,
    strategies,
    storage: scenario.storage,
  });
  engine.observe({
    onNodeChange: (_at, node, change) => change === 'added' && faults.addNode(engine.names[node] as string),
  });
  return new Network(
    { ...scenario, timeline: schedule.entries, strategy: strategy.name },
    {
      engine,
      faults,
      links,
      random,
      texts: texts ?? new ConvergenceTarget(engine),
      firstFailure,
      strategies,
      measures,
      observers,
    },
  );
}

/** The scenario with the commands of programs that are found by their files: they say which protocol its nodes speak. Throws PROGRAM_FAILED, INVALID_SETTING. */
async function withRecipes(scenario: Scenario): Promise<Scenario> {
  // Stdio programs are prepared once for all runs.
  if (!scenario.programs.some(({ program }) => needsRecipe(program) && hasSockets(program))) return scenario;
  const { applyRecipe } = await import('../external/build/build-program.js');
  const programs = scenario.programs.map(({ nodes, program }) => ({ nodes, program: applyRecipe(program).program }));
  const prepared = { ...scenario, programs };
  checkProtocols(prepared);
  return prepared;
}

/** Calls `play` with the processes of external programs, for all runs that it plays one after another in virtual time. Undefined: no scenario has any. */
export async function withProgramPool<T>(
  scenarios: readonly Scenario[],
  play: (pool?: ProgramPool) => Promise<T>,
): Promise<T> {
  if (!scenarios.some(hasExternalNodes)) return play();
  const { ProgramPool } = await import('../external/stdio/program-pool.js');
  const pool = new ProgramPool();
  try {
    pool.shareProcessor();
    return await play(pool);
  } finally {
    await pool.close();
  }
}

/** Calls `use` with the programs as they have been built, in directories that are removed afterward. Throws PROGRAM_FAILED, INVALID_REQUEST. */
export async function withBuiltPrograms<T>(
  programs: Scenario['programs'],
  signal: AbortSignal | undefined,
  use: (built: Scenario['programs']) => Promise<T>,
): Promise<T> {
  const { ExternalPrograms } = await import('../external/build/external-programs.js');
  const builder = new ExternalPrograms(signal);
  try {
    return await use(await builder.buildAll(programs));
  } finally {
    await builder.close();
  }
}

/** Opens an engine whose traffic is observed from the first datagram on. */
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

function faultsOf(scenario: Scenario, random: Random, first: readonly LinkFault[]): ActiveFaults {
  const faults = new ActiveFaults(random.fork('faults'), namesOf(scenario), scenario.links);
  for (const fault of first)
    try {
      faults.add(fault);
    } catch (error) {
      if (!(error instanceof PeersterError)) throw error;
    }
  return faults;
}

function namesOf({ nodes }: Scenario): readonly string[] {
  return nodes.map(({ name }) => name);
}

/** What the links of a network do, for engines that ask for each datagram, and for nodes that play it themselves. */
function linkOptions(
  scenario: Scenario,
  faults: ActiveFaults,
): Pick<EngineOptions, 'behavior' | 'linkFaults' | 'attached'> {
  const { describedLinks: described, attached } = scenario;
  const behavior = described.length === 0 ? faults : new PerLinkBehavior(described, namesOf(scenario), faults);
  return { behavior, linkFaults: { faults, described }, attached };
}

/** Whether nodes send bytes: emulated ones of this program send objects among themselves. */
function hasDatagrams(scenario: Scenario): boolean {
  if (scenario.engine === 'attached') return false; // they go from node to node, and not through here
  return scenario.engine !== 'emulated' || hasExternalNodes(scenario);
}

/** Loaded only where somebody observes the traffic, or nodes send bytes, which are checked. Throws UNSUPPORTED where no datagrams can be observed. */
async function createObservers(
  scenario: Scenario,
  factories: readonly RunObserverFactory[],
  { isTree, areOfCourse }: { readonly isTree: boolean; readonly areOfCourse: boolean },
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
    mongers: areOfCourse,
    repairs: areOfCourse || (!isTree && antiEntropy > 0), // a tree brings by itself what a Status shows to be missing
    isVirtual: scenario.engine === 'emulated',
    strict: new Set(scenario.assertions.flatMap((each) => (each.kind === 'conforms' ? [each.requirement] : []))),
  };
  return new Monitor({ ...checks, ackTimeout, links }, factories);
}

/** The dissemination strategies of a network. */
interface NetworkStrategies {
  /** Of nodes that have none of their own. */
  readonly strategy: NamedStrategy;
  /** By their names: those of all nodes. */
  readonly strategies: ReadonlyMap<string, NamedStrategy>;
  /** Whether all of them are those of the course: its requirements say what each node is to send. */
  readonly areOfCourse: boolean;
  /** What they record. */
  readonly measures: CustomMetricCollector;
}

/**
 * Loads the strategies of a scenario. `given`: in place of that of the network. Throws INVALID_SETTING, and INVALID_REQUEST for a user's module that cannot
 * be loaded. `onFailure` is called with what such a module throws later.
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
    areOfCourse: names.every(isCourseStrategy),
    measures,
  };
}

/**
 * Throws INVALID_REQUEST for links among which a text of simple mode never comes to rest. A node forwards it as often as it comes, and only its origin stops it: in a
 * ring that ends, and where links make a circle and branch as well, it does not. Virtual time would then stand still.
 */
function checkSimpleModeLinks(links: Links): void {
  const parents = new Int32Array(links.nodes).fill(UNSEEN);
  for (let start = 0; start < links.nodes; start++)
    if (parents[start] === UNSEEN && hasBranchedCircle(links, start, parents))
      throw invalidRequest(
        'in simple mode, messages would multiply and circulate forever in this topology; use a ring, line, star or tree topology, or the tree or mongering strategy',
      );
}

/** Whether there is both a circle and a node with more than two links among the nodes that are linked with `start`. Notes from where each was reached. */
function hasBranchedCircle(links: Links, start: number, parents: Int32Array): boolean {
  let [hasCircle, hasBranch] = [false, false];
  parents[start] = start;
  const open = [start];
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    hasBranch ||= links.degree(node) > 2;
    for (let at = 0; at < links.degree(node); at++) {
      const next = links.neighbor(node, at);
      if (parents[next] === UNSEEN) {
        parents[next] = node;
        open.push(next);
      } else hasCircle ||= next !== parents[node];
      if (hasCircle && hasBranch) return true;
    }
  }
  return false;
}

const UNSEEN = -1;

// `peerster network run`: reads a network file with its flags, plays it as often as they say, by one dissemination strategy or by several, writes the reports that
// are asked for, and ends with the outcome: PASS, FAIL with the first broken run and how to see and shrink it, or INVALID. With --sandbox this process only
// builds the programs, and an isolated one plays them.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { isStrategyName } from '../../../core/dissemination/built-in-strategies.js';
import { formatCount, formatNumber } from '../../../core/format.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { type CreateNetworkRequest, NetworkEngine, Replay } from '../../../gen/peerster/v1alpha/network.js';
import type { RunObserverFactory } from '../../../testbed/engines/network-observer.js';
import type { ShiVizLog } from '../../../testbed/recording/capture/shiviz-log.js';
import { type ChartData, collectChartData } from '../../../testbed/report/chart-data.js';
import type { StrategyRuns } from '../../../testbed/report/comparison.js';
import { csvRowsOf, measuresCsv } from '../../../testbed/report/exports.js';
import { provenanceOf } from '../../../testbed/report/provenance.js';
import { measureTable, outcomeOf, type ScenarioRun, type ScenarioRuns } from '../../../testbed/report/results.js';
import type { RunProgress } from '../../../testbed/runner/network.js';
import { withBuiltPrograms } from '../../../testbed/runner/open-network.js';
import { brokenAssertions, runAll } from '../../../testbed/runner/run-all.js';
import { decodeText } from '../../../testbed/scenario/decode-text.js';
import type { ProgramAssignment } from '../../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import { notesOf, strategiesOf } from '../../../testbed/scenario/strategy.js';
import { findComponents } from '../../../testbed/scenario/topology/measures.js';
import { resolveLinks } from '../../../testbed/scenario/topology/resolve-links.js';
import { encodeReplay } from '../../../web/network/replay.js';
import { checkSandboxAvailable, isolate, readIsolated, showRecipes } from '../../external-programs.js';
import { ExitError, ExplainedError, type Io, UsageError, withUsageErrors, writeOutput } from '../../io.js';
import { formatWhole, ProgressLine } from '../../output/format-values.js';
import { findPlayground } from '../../page-file.js';
import {
  formatCommand,
  formatRunCommand,
  labelOf,
  type NetworkFileText,
  parseScenario,
  type ReadFile,
  type ResolvedRunFlags,
  type RunFlags,
  readChangedScenario,
  readNetworkText,
  resolveFlags,
  toFileName,
  type Variant,
  type Variants,
  variantsOf,
} from '../read-network-file.js';
import { formatShrinkCommand } from '../shrink.js';
import { writeReports, writeUnstarted } from './reports.js';

/** Runs a network file. Throws an Error of one line for the outcome FAIL, and ExitError for INVALID. */
export async function runFile(file: string, given: RunFlags, io: Io): Promise<void> {
  io.keepStatus();
  const source = await readNetworkText(file, io);
  const scenario = withSandbox(await readChangedScenario(source, given, io), given, io);
  const flags = resolveFlags(given, scenario);
  const variants = await variantsOf(scenario, flags, source);
  for (const out of [flags.json, flags.junit, flags.deliveries, flags.customMetrics, flags.html])
    if (out !== undefined && out !== '-') createEmptyFile(out);
  const provenance = provenanceOf(formatCommand(file, flags), scenario, source.sources);
  let strategies: readonly [StrategyRuns, ...StrategyRuns[]];
  try {
    if (flags.sandbox === true && readIsolated(io) === undefined) return await runWithSandbox(scenario, source, io);
    strategies = await playAll(variants, flags, io);
  } catch (error) {
    if (error instanceof PeersterError && error.code === 'PROGRAM_FAILED')
      writeUnstarted(scenario, error.message, provenance, flags, io);
    throw error;
  }
  await writeReports(strategies, provenance, flags, io);
  if (flags.customMetrics !== undefined) {
    writeOutput(flags.customMetrics, measuresCsv(strategies), io);
    if (strategies.every((strategy) => measureTable(strategy.runs).length === 1))
      io.err('no custom metrics were recorded by any dissemination strategy (see docs/guides/custom-strategies.md)\n');
  }
  await checkOutcome(strategies, flags, source, io);
}

/** Plays the scenario by each strategy. */
async function playAll(
  variants: Variants,
  flags: ResolvedRunFlags,
  io: Io,
): Promise<readonly [StrategyRuns, ...StrategyRuns[]]> {
  const [first, ...others] = variants;
  const rows: string[] = [];
  const trafficFiles = await openTrafficFiles(first.scenario, flags);
  try {
    const programs = showRecipes(first.scenario.programs, io);
    const play = ({ title, scenario }: Variant) =>
      playRuns({ title, scenario: { ...scenario, programs } }, flags, rows, trafficFiles, io);
    const strategies: [StrategyRuns, ...StrategyRuns[]] = [await play(first)];
    for (const variant of others) strategies.push(await play(variant));
    return strategies;
  } finally {
    trafficFiles.close();
    if (flags.deliveries !== undefined) writeOutput(flags.deliveries, rows.join(''), io);
  }
}

/** Creates the file at once, so that one that cannot be written is reported before the runs. */
function createEmptyFile(file: string): void {
  try {
    writeFileSync(file, '');
  } catch (error) {
    throw new UsageError(`cannot write ${file}: ${(error as Error).message}`);
  }
}

/** Runs a scenario as often as the flags say. `rows`: gets a CSV row for each delivery if they are asked for. */
async function playRuns(
  { title, scenario }: Variant,
  flags: ResolvedRunFlags,
  rows: string[],
  trafficFiles: TrafficFiles,
  io: Io,
): Promise<StrategyRuns> {
  const progressLine = new ProgressLine(io);
  const gathered: ChartData[] = [];
  const samples: StrategyRuns['samples'][number][] = [];
  const subject = flags.compare === undefined ? scenario.name : `${scenario.name} (${title})`;
  const show = (run: number, formatStep: () => string): void => {
    if (progressLine.isDue()) progressLine.show(`${subject}, run ${run + 1} of ${flags.runs}: ${formatStep()}`);
  };
  try {
    const runs = await runAll(scenario, {
      ...flags,
      observersOf: (number) => trafficFiles.observersOf(title, number),
      signal: io.stopSignal(),
      onSetUpProgress: (run, { unit, count }) =>
        show(
          run,
          () => `setting up ${formatWhole(scenario.nodes.length)} nodes (${formatWhole(count)} ${unit} processed)`,
        ),
      onProgress: (run, progress) => show(run, () => formatProgress(progress)),
      onRunEnd: (network, run) => {
        if (flags.html !== undefined && gathered.length === 0) gathered.push(collectChartData(network));
        if (flags.deliveries !== undefined)
          for (const row of csvRowsOf(network, run, rows.length === 0)) rows.push(row);
        if (flags.customMetrics !== undefined) samples.push(network.recorder.customMetrics.samples());
      },
    });
    return { title, scenario, ...runs, chartData: gathered[0], samples };
  } catch (error) {
    if (io.stopSignal().aborted)
      throw new Error(`${scenario.name}: interrupted before all runs finished`, { cause: error });
    throw error instanceof PeersterError && error.code === 'UNSUPPORTED' ? new UsageError(error.message) : error;
  } finally {
    progressLine.clear();
  }
}

function formatProgress({ ms, limit, rumors, deliveries }: RunProgress): string {
  return `${formatWhole(ms)} ms elapsed (limit: ${formatWhole(limit)} ms), ${formatWhole(rumors)} rumors, ${formatWhole(deliveries)} deliveries`;
}

/** The exit status of an INVALID run. */
const INVALID_STATUS = 3;

/** Throws an Error of one line if the runs by any of the strategies have the outcome FAIL, else ExitError if some are INVALID. */
export async function checkOutcome(
  strategies: readonly StrategyRuns[],
  flags: ResolvedRunFlags,
  { file, sources }: Omit<NetworkFileText, 'text'>,
  io: Io,
): Promise<void> {
  const nameOf = ({ title, scenario }: StrategyRuns): string =>
    flags.compare === undefined ? scenario.name : `${scenario.name} (${title})`;
  const failed = strategies.filter(({ passRate }) => outcomeOf(passRate) === 'FAIL');
  const [first] = failed;
  if (first !== undefined) {
    const failures = failed.map((each) => `${nameOf(each)}: ${describeFailure(each)}`);
    const message = [...failures, formatReplayCommand(file, first, flags)].join('; ');
    const explanation = [
      flags.set === undefined ? await explainFailure(first, sources) : '',
      adviseToShrink(file, first, flags),
    ];
    throw new ExplainedError(message, explanation.filter((line) => line !== '').join('\n'));
  }
  const invalid = strategies.find(({ passRate }) => outcomeOf(passRate) === 'INVALID');
  if (invalid === undefined) return;
  const isUnfit = invalid.runs.some(({ result }) => (result.machine?.overloadReasons.length ?? 0) > 0);
  const why = isUnfit
    ? `the machine was too overloaded for a reliable result; ${adviseAfterInvalid(invalid)}`
    : 'the assertions could not be evaluated in this run';
  io.err(`peerster network: ${nameOf(invalid)}: INVALID: ${why}\n`);
  throw new ExitError(INVALID_STATUS);
}

/** Where the first failed run is shown. Empty if no page can play it. */
async function explainFailure(strategy: StrategyRuns, sources: readonly ReadFile[]): Promise<string> {
  const page = findPlayground();
  const link =
    page === undefined ? undefined : await linkToReplay(page, strategy.scenario, sources, firstFailed(strategy));
  if (link === undefined) return '';
  return strategy.engine === 'emulated'
    ? `replay the failure in a browser: ${link}`
    : `simulate the same network in a browser: ${link}`;
}

/** For a program that failed only in a later run: a reusable one is the same process there, and the command for one seed starts another. */
const IF_IT_PASSES =
  'if this seed passes on its own, the program may not be resetting its state when it receives "start"';

/** The command that finds the smallest case of the first failed run. Empty where it cannot: only virtual time goes the same way again, and it has no sandbox. */
function adviseToShrink(
  file: string,
  strategy: StrategyRuns,
  { engine, compare, sandbox, ...flags }: ResolvedRunFlags,
): string {
  if (engine !== 'emulated' || sandbox === true || file === '-') return '';
  const isLater = strategy.runs[0] !== firstFailed(strategy);
  if (flags.sameSeed && isLater) return ''; // a program does not do the same again
  const chosen = compare === undefined ? flags.strategy : strategy.title;
  const advice = `to find a minimal reproduction, run: ${formatShrinkCommand(file, firstFailed(strategy).seed, { ...flags, strategy: chosen })}`;
  return isLater && strategy.scenario.programs.length > 0 ? `${advice}\n${IF_IT_PASSES}` : advice;
}

function firstFailed({ runs }: ScenarioRuns): ScenarioRun {
  return runs.find(({ result }) => result.outcome === 'FAIL') as ScenarioRun;
}

function describeFailure({ scenario, runs }: StrategyRuns): string {
  const failed = brokenAssertions(runs).length;
  const requirements = [
    ...new Set(
      runs.flatMap(({ result }) => result.violations.map(({ requirement, node }) => `${requirement} by ${node}`)),
    ),
  ];
  const asserted = failed === 0 ? [] : [`${failed} of ${scenario.assertions.length} assertions failed`];
  const failures = runs.flatMap(({ result }) => result.failures).slice(0, 1);
  return [
    ...failures,
    ...asserted,
    ...(requirements.length === 0 ? [] : [`requirements violated: ${requirements.slice(0, 5).join(', ')}`]),
  ].join('; ');
}

function formatReplayCommand(file: string, strategy: StrategyRuns, flags: ResolvedRunFlags): string {
  const { seed } = firstFailed(strategy);
  const alone = flags.compare === undefined ? flags : { ...flags, compare: undefined, strategy: strategy.title };
  return `to reproduce the first failure, run: ${formatRunCommand(file, seed, alone)}`;
}

/** What to do about runs that ended with INVALID. What a node seems to break can be judged without a network, on a busy machine, too. */
export function adviseAfterInvalid({ runs }: Pick<ScenarioRuns, 'runs'>): string {
  const requirements = new Set(runs.flatMap(({ result }) => result.violations.map(({ requirement }) => requirement)));
  const again = 'try again when the machine is idle';
  return requirements.size === 0
    ? again
    : `${again}, or test a single node with: peerster conform --only ${[...requirements].join()} -- COMMAND`;
}

/** Characters of a link. Browsers take more, but an argument of a command, by which many programs open one, has at most 128 KiB. */
const LONGEST_LINK = 100_000;

/**
 * The address at which a page plays a run again, in virtual time. Undefined where it cannot: it has neither programs nor strategies of a user, and a link
 * cannot be of any length. `page`: its address. `files`: the network file, and those that it names.
 */
export async function linkToReplay(
  page: string,
  scenario: Scenario,
  files: readonly ReadFile[],
  run: ScenarioRun,
): Promise<string | undefined> {
  const { programs, pcap, warmUp } = scenario;
  if (programs.length > 0 || !strategiesOf(scenario).every(isStrategyName) || pcap !== undefined) return undefined;
  const end = toDuration(warmUp + run.report.durationMs);
  const replay = Replay.fromPartial({
    network: toRequest(scenario, files, run),
    endTime: end,
    digest: run.digest ?? '',
  });
  const link = `${page}${await encodeReplay(Replay.encode(replay).finish())}`;
  return link.length > LONGEST_LINK ? undefined : link;
}

function toRequest(
  { name, strategy }: Scenario,
  files: readonly ReadFile[],
  { seed, digest }: ScenarioRun,
): Partial<CreateNetworkRequest> {
  const [[, file], ...named] = files as [ReadFile, ...ReadFile[]];
  return {
    name,
    engine: NetworkEngine.NETWORK_ENGINE_EMULATED,
    seed: BigInt(seed),
    ...(strategy !== undefined && { strategy }),
    shape: { $case: 'networkFile', value: decodeText(file) },
    files: Object.fromEntries(named),
    digest: digest !== undefined,
  };
}

/** The scenario with its external programs in a sandbox; in an isolated run as they were built outside. Throws UsageError. */
function withSandbox(scenario: Scenario, { sandbox, directory, node }: RunFlags, io: Io): Scenario {
  if (sandbox !== true) return scenario;
  const built = readIsolated(io) as readonly ProgramAssignment[] | undefined;
  if (built !== undefined) return { ...scenario, programs: built };
  if (scenario.programs.length === 0)
    throw new UsageError('--sandbox applies only to external programs; specify one with --directory');
  if (node !== undefined && directory === undefined)
    throw new UsageError(
      '--sandbox requires --directory because a sandboxed program can access only its own directory',
    );
  if (scenario.programs.some(({ program }) => program.isInPlace))
    throw new UsageError(
      '--sandbox runs each node in a copy of the directory and cannot be combined with --in-place or the inPlace key',
    );
  checkSandboxAvailable();
  return {
    ...scenario,
    programs: scenario.programs.map(({ nodes, program }) => ({ nodes, program: { ...program, isSandboxed: true } })),
  };
}

/** Builds the programs, which may need a network for that, and runs this command again without one. Throws PROGRAM_FAILED, ExitError. */
function runWithSandbox({ programs }: Scenario, { file, sources: [first] }: NetworkFileText, io: Io): Promise<void> {
  return withBuiltPrograms(showRecipes(programs, io), io.stopSignal(), (built) =>
    isolate(built, io, file === '-' ? first?.[1] : undefined),
  );
}

/** Prints a summary of a network file, or its mistakes. What is written there and has no effect is a note on standard error. */
export async function checkFile(file: string, io: Io): Promise<void> {
  const scenario = await parseScenario(await readNetworkText(file, io), [], io);
  const { nodes, engine, timeline, assertions } = scenario;
  io.out(
    `${labelOf(file)}: ${formatNumber(nodes.length)} nodes, ${engine}; ${formatCount(timeline.length, 'timeline entry', 'timeline entries')}, ` +
      `${formatCount(assertions.length, 'assertion')}\n${describeGraph(scenario)}`,
  );
  for (const note of notesOf(scenario)) io.err(`note: ${note}\n`);
}

/** The parts of a graph that was given link by link, between nodes that stay where they are. Graphs with a name are in one part. */
function describeGraph({ topology, nodes, mobility }: Scenario): string {
  if (typeof topology === 'string' || topology.length === 0 || mobility !== undefined) return '';
  const { components, largestComponent } = findComponents(resolveLinks(topology, nodes, new Random(0)));
  const parts =
    components === 1
      ? '1 connected component'
      : `${components} disconnected components (the largest has ${formatCount(largestComponent, 'node')})`;
  return `  ${formatCount(topology.length, 'link')}, ${parts}\n`;
}

/** Most nodes of a log for ShiViz, which draws a column for each. An event has an entry for each, too. */
const MOST_LOGGED_NODES = 1_000;

/** The files that are written while runs last: captures, and a log for ShiViz. */
interface TrafficFiles {
  /** The writers for a run. `strategy`: the dissemination strategy as the user writes it; `number`: of the run, from 0. */
  observersOf(strategy: string, number: number): readonly RunObserverFactory[];
  close(): void;
}

/** The code for each file is loaded when it is asked for. Throws UsageError where the log cannot be written, or the network is too large for one. */
async function openTrafficFiles(
  { name, nodes, pcap }: Scenario,
  { pcap: directory = pcap, shiviz, compare, seed, sameSeed, runs }: ResolvedRunFlags,
): Promise<TrafficFiles> {
  const capture =
    directory === undefined ? undefined : await import('../../../testbed/recording/capture/traffic-capture.js');
  const clockLog = shiviz === undefined ? undefined : await openClockLog(shiviz, nodes.length);
  const capturesOf = (strategy: string, number: number): RunObserverFactory[] => {
    if (capture === undefined || directory === undefined) return [];
    const path = compare === undefined ? directory : join(directory, encodeURIComponent(strategy)); // all strategies have the same seeds
    const file = `${toFileName(name)}-${seed}${runs > 1 ? `-run${number + 1}` : ''}`;
    return [(observed) => new capture.TrafficCapture(path, file, observed)];
  };
  const titleOf = (strategy: string, number: number): string => {
    const run = sameSeed ? `seed ${seed}, run ${number + 1}` : `seed ${seed + number}`;
    return compare === undefined ? run : `${strategy}, ${run}`;
  };
  return {
    observersOf: (strategy, number) => [
      ...capturesOf(strategy, number),
      ...(clockLog === undefined ? [] : [clockLog.observerOf(titleOf(strategy, number))]),
    ],
    close: () => clockLog?.close(),
  };
}

async function openClockLog(path: string, nodes: number): Promise<ShiVizLog> {
  if (path === '-') throw new UsageError('--shiviz cannot write to standard output; specify a file path');
  if (nodes > MOST_LOGGED_NODES)
    throw new UsageError(
      `--shiviz supports at most ${formatNumber(MOST_LOGGED_NODES)} nodes because ShiViz draws one column per node; use fewer nodes or --pcap`,
    );
  const { ShiVizLog: Log } = await import('../../../testbed/recording/capture/shiviz-log.js');
  return withUsageErrors(() => new Log(path));
}

// `peerster network run` and `peerster network check`.
//
// `run` executes a network file the requested number of times for each dissemination strategy, writes the reports, and
// exits with status 0 for PASS, 1 for FAIL or 3 for INVALID. After a failure, it prints how to reproduce, replay and
// shrink the first failed run. With --sandbox, this process only builds the external programs, and an isolated child
// process executes the runs.
import { writeFileSync } from 'node:fs';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { isStrategyName } from '../../../core/dissemination/built-in-strategies.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { type CreateNetworkRequest, NetworkEngine, Replay } from '../../../gen/peerster/v1alpha/network.js';
import type { StrategyRuns } from '../../../testbed/report/comparison.js';
import { customMetricsCsv } from '../../../testbed/report/exports.js';
import type { Reproduction } from '../../../testbed/report/html/page.js';
import { provenanceOf } from '../../../testbed/report/provenance.js';
import {
  customMetricTable,
  findFailedAssertions,
  outcomeOf,
  type ScenarioRun,
  type ScenarioRuns,
} from '../../../testbed/report/results.js';
import { withBuiltPrograms } from '../../../testbed/runner/open-network.js';
import { summarizeRuns } from '../../../testbed/runner/run-all.js';
import type { WorkerPool } from '../../../testbed/runner/workers/worker-pool.js';
import { firstTimeOf, lastTimeOf, namedNodesOf } from '../../../testbed/scenario/mobility/plan-mobility.js';
import { formatNames } from '../../../testbed/scenario/node-patterns.js';
import type { ProgramAssignment } from '../../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import { collectScenarioNotes, strategiesOf } from '../../../testbed/scenario/strategy.js';
import { parseStrategyReference } from '../../../testbed/scenario/strategy-reference.js';
import { findComponents } from '../../../testbed/scenario/topology/measures.js';
import { resolveLinks } from '../../../testbed/scenario/topology/resolve-links.js';
import { compileModule } from '../../../testbed/strategies/compile.js';
import { ErrorWithHint } from '../../../text/error-with-hint.js';
import { formatCount, formatElapsed } from '../../../text/format.js';
import { decodeText } from '../../../text/utf8.js';
import { encodeReplay } from '../../../web/network/replay.js';
import { ExitError, INVALID_STATUS, type Io, UsageError, writeOutput } from '../../io.js';
import {
  applyAndPrintRecipes,
  checkSandboxAvailable,
  readIsolationPayload,
  rerunIsolated,
} from '../../programs/external-programs.js';
import { findPlaygroundUrl } from '../../serving/web-files.js';
import {
  type InputFile,
  loadScenario,
  type NetworkFileText,
  networkFileDisplayName,
  parseScenario,
  readNetworkText,
} from '../read-network-file.js';
import {
  formatCommand,
  formatRunCommand,
  type ResolvedRunFlags,
  type RunFlags,
  resolveRunFlags,
  toReproduction,
} from '../run-flags.js';
import { isIsolated, loadVariants, NO_ANTI_ENTROPY, type ScenarioVariants } from '../scenario-variants.js';
import { formatShrinkCommand } from '../shrink/shrink-file.js';
import { canUseWorkers, withWorkerPool } from '../with-worker-pool.js';
import { writeReports, writeStartFailureReports } from './reports.js';
import { executeRuns, RUN_TASK, type RunOutput, type RunRequest } from './run-task.js';

/**
 * Runs a network file and writes the reports.
 *
 * @throws ErrorWithHint if the outcome is FAIL.
 * @throws ExitError if the outcome is INVALID.
 */
export async function runNetworkFile(file: string, given: RunFlags, io: Io): Promise<void> {
  io.preserveExitStatus();
  const source = await readNetworkText(file, io);
  const scenario = withSandbox(await loadScenario(source, given, io), given, io);
  let flags = resolveRunFlags(given, scenario);
  const variants = await loadVariants(scenario, flags, source);
  // Without the setting, a command that repeats only the built-in strategy of a comparison would run anti-entropy.
  if (flags.compare !== undefined && isIsolated(scenario, variants[0].scenario))
    flags = { ...flags, set: [NO_ANTI_ENTROPY, ...(flags.set ?? [])] };
  for (const out of [flags.junit, flags.deliveries, flags.customMetrics, flags.html])
    if (out !== undefined && out !== '-') createEmptyFile(out);
  const provenance = provenanceOf(formatCommand(file, flags), variants[0].scenario, source.sources);
  let strategies: readonly [StrategyRuns, ...StrategyRuns[]];
  try {
    if (flags.sandbox === true && readIsolationPayload(io) === undefined)
      return await runWithSandbox(scenario, source, io);
    strategies = await runVariants(variants, flags, io);
  } catch (error) {
    if (error instanceof PeersterError && error.code === 'PROGRAM_FAILED')
      writeStartFailureReports(
        scenario,
        error.message,
        provenance,
        toReproduction(file, provenance.command),
        flags,
        io,
      );
    throw error;
  }
  const failed = strategies.find(hasFailed);
  await writeReports(strategies, provenance, failed && reproduceFirstFailure(file, failed, flags), flags, io);
  if (flags.customMetrics !== undefined) {
    writeOutput(flags.customMetrics, customMetricsCsv(strategies), io);
    if (strategies.every((strategy) => customMetricTable(strategy.runs).length === 1))
      io.err('no custom metrics were recorded by any dissemination strategy (see docs/guides/custom-strategies.md)\n');
  }
  await checkOutcome(strategies, flags, source, io);
}

/** Executes the runs of each variant, one variant after another. */
async function runVariants(
  variants: ScenarioVariants,
  flags: ResolvedRunFlags,
  io: Io,
): Promise<readonly [StrategyRuns, ...StrategyRuns[]]> {
  const { scenario: base } = variants[0];
  const { engine } = flags;
  const scenarios = variants.map(({ scenario }) => scenario);
  const deliveries: string[] = [];
  try {
    const programs = applyAndPrintRecipes(base.programs, io);
    return await withWorkerPool({ scenarios, engine, tasks: flags.runs }, io, async (pool) => {
      const strategies: StrategyRuns[] = [];
      for (const { title, scenario: given } of variants) {
        const scenario = { ...given, programs };
        const request = {
          title,
          scenario,
          flags,
          first: 0,
          count: flags.runs,
          isFirstVariant: strategies.length === 0,
        };
        const outputs: RunOutput[] = [];
        const onRunEnd = (output: RunOutput): void => {
          outputs.push(output);
          deliveries.push(output.deliveriesCsv);
        };
        if (!canUseWorkers(engine, scenarios))
          await pool.execute(
            { name: RUN_TASK.name, execute: (_, context) => executeRuns(request, context, onRunEnd) },
            undefined,
          );
        else await runInParallel(pool, request, onRunEnd);
        const runs = summarizeRuns(
          engine,
          outputs.map(({ run }) => run),
        );
        const samples = outputs.map((output) => output.samples);
        strategies.push({ title, scenario, ...runs, chartData: outputs[0]?.chartData, samples });
      }
      return strategies as [StrategyRuns, ...StrategyRuns[]];
    });
  } catch (error) {
    if (io.stopSignal().aborted)
      throw new Error(`${base.name}: interrupted before all runs finished`, { cause: error });
    throw error instanceof PeersterError && error.code === 'UNSUPPORTED' ? new UsageError(error.message) : error;
  } finally {
    if (flags.deliveries !== undefined) writeOutput(flags.deliveries, deliveries.join(''), io);
  }
}

/** Submits each run as a separate task. Results and errors are handled in run order, as if the runs were sequential. */
async function runInParallel(
  pool: WorkerPool,
  request: RunRequest,
  onRunEnd: (output: RunOutput) => void,
): Promise<void> {
  const pending = Array.from({ length: request.count }, (_, first) =>
    pool.execute(RUN_TASK, { ...request, first, count: 1 }),
  );
  // The loop stops at the first error. Mark all promises as handled, so that a later error is not an unhandled
  // rejection.
  void Promise.allSettled(pending);
  for (const outputs of pending) for (const output of await outputs) onRunEnd(output);
}

/** Creates an output file up front, so that an unwritable path is reported before the runs start. */
function createEmptyFile(file: string): void {
  try {
    writeFileSync(file, '');
  } catch (error) {
    throw new UsageError(`cannot write ${file}: ${(error as Error).message}`);
  }
}

/**
 * Checks the outcomes of all strategies, and throws unless every strategy passed.
 *
 * @throws ErrorWithHint if the outcome of any strategy is FAIL.
 * @throws ExitError if no outcome is FAIL but some outcome is INVALID.
 */
export async function checkOutcome(
  strategies: readonly StrategyRuns[],
  flags: ResolvedRunFlags,
  { file, sources }: Omit<NetworkFileText, 'text'>,
  io: Io,
): Promise<void> {
  const nameOf = ({ title, scenario }: StrategyRuns): string =>
    flags.compare === undefined ? scenario.name : `${scenario.name} (${title})`;
  const failed = strategies.filter(hasFailed);
  const [first] = failed;
  if (first !== undefined) {
    const failures = failed.map((each) => `${nameOf(each)}: ${describeFailure(each)}`);
    const { instruction, command } = reproduceFirstFailure(file, first, flags);
    const message = [...failures, `${instruction}: ${command}`].join('; ');
    const explanation = [
      flags.set === undefined ? await formatReplayHint(first, sources) : '',
      suggestShrinking(file, first, flags),
    ];
    throw new ErrorWithHint(message, explanation.filter((line) => line !== '').join('\n'));
  }
  const invalid = strategies.find(({ passRate }) => outcomeOf(passRate) === 'INVALID');
  if (invalid === undefined) return;
  const isOverloaded = invalid.runs.some(({ result }) => (result.machine?.overloadReasons.length ?? 0) > 0);
  const inconclusive = invalid.runs.flatMap((run) => run.assertionResults).find((each) => each.isInconclusive);
  const problem =
    invalid.runs.flatMap(({ result }) => result.scheduleProblems ?? [])[0] ??
    (inconclusive && `the assertions could not be evaluated in this run (${inconclusive.measured})`);
  // If the run has a problem besides overload, report that problem first. Repeating the run on an idle machine may not
  // solve it.
  const explanation = [
    problem ?? [],
    isOverloaded
      ? `the machine was ${problem === undefined ? '' : 'also '}too overloaded for a reliable result; ${adviceForInvalidOutcome(invalid)}`
      : [],
  ]
    .flat()
    .join('; ');
  io.err(`peerster network: ${nameOf(invalid)}: INVALID: ${explanation}\n`);
  throw new ExitError(INVALID_STATUS);
}

/**
 * Returns a line with a link that replays the first failed run in the playground, or an empty string if there is no
 * link.
 */
async function formatReplayHint(strategy: StrategyRuns, sources: readonly InputFile[]): Promise<string> {
  const page = findPlaygroundUrl();
  const link =
    page === undefined
      ? undefined
      : await createReplayLink(page, strategy.scenario, sources, findFirstFailedRun(strategy));
  if (link === undefined) return '';
  return strategy.engine === 'emulated'
    ? `replay the failure in a browser: ${link}`
    : `simulate the same network in a browser: ${link}`;
}

/**
 * Hint to print if an external program fails only after the first run. The program's process may have been reused and
 * may have kept state from earlier runs. Rerunning the failed seed alone starts a fresh process, so it may pass.
 */
const STALE_STATE_HINT =
  'if the run passes when repeated alone, check that the program resets its state on every "start" event';

/**
 * Returns a hint with the command that shrinks the first failed run, or an empty string if the run cannot be shrunk.
 * Shrinking requires the deterministic emulated engine and a network file on disk, and does not work with the sandbox.
 */
function suggestShrinking(
  file: string,
  strategy: StrategyRuns,
  { engine, compare, sandbox, ...flags }: ResolvedRunFlags,
): string {
  if (engine !== 'emulated' || sandbox === true || file === '-') return '';
  const isLater = strategy.runs[0] !== findFirstFailedRun(strategy);
  if (flags.sameSeed && isLater) return ''; // The same seed passed earlier, so the program is nondeterministic.
  const chosen = compare === undefined ? flags.strategy : strategy.title;
  const advice = `to find a minimal reproduction, run: ${formatShrinkCommand(file, findFirstFailedRun(strategy).seed, { ...flags, strategy: chosen })}`;
  return isLater && strategy.scenario.programs.length > 0 ? `${advice}\n${STALE_STATE_HINT}` : advice;
}

function hasFailed({ passRate }: ScenarioRuns): boolean {
  return outcomeOf(passRate) === 'FAIL';
}

function findFirstFailedRun({ runs }: ScenarioRuns): ScenarioRun {
  return runs.find(({ result }) => result.outcome === 'FAIL') as ScenarioRun;
}

function describeFailure({ scenario, runs }: StrategyRuns): string {
  const failed = findFailedAssertions(runs).filter(({ isInconclusive }) => !isInconclusive).length;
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

function reproduceFirstFailure(file: string, strategy: StrategyRuns, flags: ResolvedRunFlags): Reproduction {
  const { seed } = findFirstFailedRun(strategy);
  const alone = flags.compare === undefined ? flags : { ...flags, compare: undefined, strategy: strategy.title };
  return toReproduction(file, formatRunCommand(file, seed, alone));
}

/**
 * Suggests what to do after an INVALID outcome. Suspected violations can be checked with `peerster conform`, which
 * tests a single node and therefore tolerates a busy machine.
 */
export function adviceForInvalidOutcome({ runs }: Pick<ScenarioRuns, 'runs'>): string {
  const requirements = new Set(runs.flatMap(({ result }) => result.violations.map(({ requirement }) => requirement)));
  const again = 'try again when the machine is idle';
  return requirements.size === 0
    ? again
    : `${again}, or test a single node with: peerster conform --only ${[...requirements].join()} -- COMMAND`;
}

/**
 * Maximum length of a replay link, in characters. Browsers accept more, but links are often opened through a
 * command-line argument, which is limited to 128 KiB.
 */
const MAX_LINK_LENGTH = 100_000;

/**
 * Creates a link that replays a run in the playground, in virtual time.
 *
 * @param page URL of the playground.
 * @param files The network file, followed by the files that it references.
 * @returns The link, or undefined if it would be too long or if the scenario uses external programs, custom strategies
 *   or packet captures.
 */
export async function createReplayLink(
  page: string,
  scenario: Scenario,
  files: readonly InputFile[],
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
  return link.length > MAX_LINK_LENGTH ? undefined : link;
}

function toRequest(
  { name, strategy }: Scenario,
  files: readonly InputFile[],
  { seed, digest }: ScenarioRun,
): Partial<CreateNetworkRequest> {
  const [[, file], ...named] = files as [InputFile, ...InputFile[]];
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

/**
 * Applies --sandbox to the external programs. In the isolated child process, the programs are replaced with the ones
 * that the parent process has already built.
 *
 * @throws UsageError if no sandbox is available or the programs cannot run in one.
 */
function withSandbox(scenario: Scenario, { sandbox, directory, node }: RunFlags, io: Io): Scenario {
  if (sandbox !== true) return scenario;
  const built = readIsolationPayload(io) as readonly ProgramAssignment[] | undefined;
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

/**
 * Builds the external programs, which may require network access, then reruns this command in an isolated process.
 *
 * @throws PeersterError with code PROGRAM_FAILED if a build fails.
 * @throws ExitError if the isolated process exits with a nonzero status.
 */
function runWithSandbox({ programs }: Scenario, { file, sources: [first] }: NetworkFileText, io: Io): Promise<void> {
  return withBuiltPrograms(applyAndPrintRecipes(programs, io), io.stopSignal(), (built) =>
    rerunIsolated(built, io, file === '-' ? first?.[1] : undefined),
  );
}

/** Validates a network file and prints a summary. Notes about entries that have no effect go to standard error. */
export async function checkNetworkFile(file: string, io: Io): Promise<void> {
  const scenario = await parseScenario(await readNetworkText(file, io), [], io, { toRun: () => ({}) });
  // Only compile the custom strategies, because checking a file must not run code that came with it.
  for (const strategy of strategiesOf(scenario).filter((each) => !isStrategyName(each)))
    await compileModule(parseStrategyReference(strategy).path).catch(({ code, message }: PeersterError) => {
      if (code !== 'UNSUPPORTED') throw new UsageError(message);
    });
  const { nodes, engine, timeline, assertions } = scenario;
  io.out(
    `${networkFileDisplayName(file)}: ${formatCount(nodes.length, 'node')}, ${engine}; ${formatCount(timeline.length, 'timeline entry', 'timeline entries')}, ${formatCount(assertions.length, 'assertion')}\n${describeGraph(scenario)}${describeFirstLink(scenario)}${describeTraces(scenario)}`,
  );
  for (const note of collectScenarioNotes(scenario)) io.err(`note: ${note}\n`);
}

/** Describes each trace, so that users can see whether its format, its columns and its times were read as they meant. */
function describeTraces({ mobility, churn }: Scenario): string {
  const describe = (title: string, nodes: readonly string[], firstMs = 0, lastMs = 0): string =>
    `  ${title}: ${formatCount(nodes.length, 'node')} (${formatNames(nodes)}) from ${formatElapsed(firstMs)} until ${formatElapsed(lastMs)}\n`;
  const moves = (mobility?.movements ?? []).map((movement) => {
    const format = movement.kind === 'scripted' ? movement.trace : undefined;
    if (format === undefined && movement.kind !== 'contacts') return '';
    const title = format === undefined ? 'contacts' : `positions in ${format} format`;
    return describe(
      title,
      namedNodesOf(movement),
      firstTimeOf(movement),
      lastTimeOf({ movements: [movement], step: 1 }),
    );
  });
  const outages = churn.map((each) => {
    if (each.kind !== 'trace') return '';
    const times = each.entries.map(({ at }) => each.from + at).sort((a, b) => a - b);
    return describe('churn trace', each.nodes, times[0], times.at(-1));
  });
  return [...moves, ...outages].join('');
}

/** Describes the first link of a list of links, so that users can see whether a graph file was read as they meant it. */
function describeFirstLink({ topology, describedLinks }: Scenario): string {
  const [a, b] = typeof topology === 'string' ? [] : (topology[0] ?? []);
  if (a === undefined) return '';
  const { delay, bytesPerSecond } = describedLinks.find(({ ends }) => ends[0] === a && ends[1] === b) ?? {};
  const parts = [
    `${JSON.stringify(a)} to ${JSON.stringify(b)}`,
    delay === undefined ? [] : `delay ${delay} ms`,
    bytesPerSecond === undefined ? [] : `${bytesPerSecond} bytes/s`,
  ];
  return `  first link: ${parts.flat().join(', ')}\n`;
}

/**
 * Describes the connected components of a topology that is given as a list of links. Returns an empty string for named
 * topologies and for networks with mobility.
 */
function describeGraph({ topology, nodes, mobility }: Scenario): string {
  if (typeof topology === 'string' || topology.length === 0 || mobility !== undefined) return '';
  const { components, largestComponent } = findComponents(resolveLinks(topology, nodes, new Random(0)));
  const parts =
    components === 1
      ? '1 connected component'
      : `${components} disconnected components (the largest has ${formatCount(largestComponent, 'node')})`;
  return `  ${formatCount(topology.length, 'link')}, ${parts}\n`;
}

// Builds one submission, tests it in a worker process, and decides whether a failure is the submission's or the grader's.

import { dirname, join, relative } from 'node:path';
import { PeersterError } from '../../core/protocol/errors.js';
import { applyRecipe } from '../../testbed/builds/build-program.js';
import { ExternalPrograms } from '../../testbed/builds/external-programs.js';
import { convertLineEndings } from '../../testbed/builds/recipes/recipe.js';
import { MachineMonitor } from '../../testbed/checker/machine/machine-monitor.js';
import { formatShellWord, quoteShellWord, splitShellWords } from '../../testbed/scenario/programs/commands.js';
import { COURSES_BY_YEAR } from '../../testbed/scenario/programs/courses/years.js';
import {
  courseOfProgram,
  type ExternalProgram,
  UNSUPPORTED_COURSE_MESSAGE,
} from '../../testbed/scenario/programs/external-program.js';
import { type CommandOverrides, type GradingConfig, getCommandOverrides } from './grading-file.js';
import { OVERLOAD_ADVICE } from './network-scores.js';
import { copyWithOverlay } from './overlay.js';
import { findClient } from './program-layout.js';
import { createJob, mergeObservations } from './regrading.js';
import type { Submission } from './submission.js';
import { type SubmissionResult } from './submission-result.js';
import { EMPTY_OBSERVATIONS, runWorkerProcess, type WorkerObservations, type WorkerOptions } from './worker-process.js';

export interface GraderOptions extends WorkerOptions {
  readonly grading: GradingConfig;
  /** Creates the initial program description for a submission's directory, before its commands are detected. */
  readonly createProgram: (directory: string, commands: CommandOverrides) => ExternalProgram;
}

/** Limits on the texts of a result that quote a submission's files. A manifest can have a line of many megabytes. */
const MAX_QUOTED_CHARS = 10_000;
const MAX_STEPS = 50;

/** The test results for a submission, together with its build steps and flags that classify any failure. */
type BuildAndRunResult = WorkerObservations &
  Pick<SubmissionResult, 'steps' | 'isGraderFailure' | 'isPermanent' | 'needsCommands'>;

/**
 * Builds a copy of a submission, and runs the networks and conformance checks against it.
 *
 * @param before The previous result, if this is a retry. Only its inconclusive parts are rerun.
 * @throws If the signal aborts grading. Failures of the submission are reported in the result instead.
 */
export async function gradeSubmission(
  { submission, fingerprint }: QueuedSubmission,
  before: SubmissionResult | undefined,
  options: GraderOptions,
): Promise<SubmissionResult> {
  const startedAt = performance.now();
  const [{ name, directory }, { overlay }] = [submission, options.grading];
  const copy = directory && overlay ? await copyWithOverlay(directory, overlay, options.scratch) : undefined;
  const { directory: source, problem = '', isGraderFailure = false } = copy ?? submission;
  const result = source
    ? await buildAndRun({ ...submission, directory: source }, before, options)
    : { ...failedWith(problem), isGraderFailure };
  const { failure, ...observed } = excuseSkippedLink(result, submission, before !== undefined);
  await copy?.remove();
  return {
    submission: name,
    fingerprint,
    ...observed,
    steps: observed.steps.slice(0, MAX_STEPS).map((step) => step.slice(0, MAX_QUOTED_CHARS)),
    failure: (source === undefined ? failure : failure?.replaceAll(source, 'the submission'))?.slice(
      0,
      MAX_QUOTED_CHARS,
    ),
    ...(copy?.root !== undefined && { overlayRoot: copy.root }),
    seconds: (performance.now() - startedAt) / 1_000,
  };
}

/** Leaves a submission for review if it has failed to build or start, and may need a link that was not extracted. */
function excuseSkippedLink(
  result: BuildAndRunResult,
  { skippedLink }: Submission,
  isRetry: boolean,
): BuildAndRunResult {
  if (skippedLink === undefined || result.failure === undefined || result.isGraderFailure === true) return result;
  const [title] = result.failure.split('\n', 1);
  const failure = `the link ${skippedLink} was not extracted, and the program failed (${title}); extract the archive manually, and grade the extracted directory`;
  // Allow one retry after a timeout, because a busy machine may have caused it rather than the missing link.
  const isPermanent = isRetry || result.isTimedOut !== true;
  return { ...failedWith(failure), isGraderFailure: true, isPermanent };
}

/**
 * Returns a message that asks the instructor to specify a submission's commands, with an example entry for the grading
 * file. Returns undefined unless the submission failed because its commands could not be detected.
 */
function formatMissingCommandsHint(
  { name }: Submission,
  { year }: GradingConfig,
  { unclear, commands }: PeersterError['metadata'],
): string | undefined {
  const all = `build: make, node: ./node${COURSES_BY_YEAR[year ?? 2018].usesPeersterProtocol ? ', client: ./client' : ''}`;
  return (
    unclear &&
    `${unclear}; add the commands to a grading file, for example programs: { student: ${JSON.stringify(name)}, ${commands ?? all} }`
  );
}

/**
 * Throws PROGRAM_FAILED if the client is needed but was not identified. Without any client source, the conformance
 * checks use Peerster's own client. Nodes for the 2021 protocol need no client.
 */
function checkClient(program: ExternalProgram, { networks }: GradingConfig, directory: string): void {
  if (program.client !== undefined || courseOfProgram(program).programs?.clientFlags === undefined) return;
  const source = findClient(directory);
  if (source === undefined && networks.length === 0) return;
  const unclear =
    source === undefined
      ? 'cannot find a client that defines -UIPort and -msg'
      : `cannot determine whether or how to build the client from ${source}`;
  const commands = `client: ./${join(dirname(source ?? 'client/main'), 'client')}`;
  throw new PeersterError('PROGRAM_FAILED', unclear, { unclear, commands });
}

/** Matches the errors of flag parsers for a node flag or a basic client flag, which mean that detection was wrong. */
export const REJECTED_FLAG =
  /(?:not defined|(?:unrecognized|unknown|unexpected|invalid|no such) (?:flag|option|argument)s?|shorthand flag: '.' in|arguments are required)\W+(?:gossipAddr|UIPort|msg|name|peers|rtimer|antiEntropy|simple)\b/i;

/**
 * Matches the errors of a program that needs another command, another version of its runtime, or a package that was not
 * installed. Python, for example, has removed modules that older programs import.
 */
const UNSUITABLE_RUNTIME =
  /ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX|ERR_UNSUPPORTED_DIR_IMPORT|Cannot find (?:module|package) '[^']*'|does not provide an export named|No module named '[^']*'|There is no current event loop|Could not find or load main class|NoClassDefFoundError|UnsupportedClassVersionError/;

/** The most load-sensitive failure of a step: a known timeout, any other failure of a program, or none. */
type FailureKind = 'timeout' | 'other' | undefined;

function classifyFailures({ isTimedOut, networks, conformance }: WorkerObservations): FailureKind {
  if (isTimedOut === true) return 'timeout';
  const hasFailedRun = networks.some(({ runs }) => runs.some(({ result }) => result.failures.length > 0));
  return hasFailedRun || (conformance?.failures.length ?? 0) > 0 ? 'other' : undefined;
}

/**
 * Runs a step that has wall-clock limits, and monitors the machine meanwhile.
 *
 * Any kind of overload excuses a known timeout. Only a long stall excuses another program failure, because the results
 * of runs and checks do not distinguish a crash from a timeout of a client or a stdio step.
 *
 * @param limit The shortest limit within the step, in milliseconds.
 * @throws An error that leaves the submission without a grade if the machine may have caused the step to fail.
 */
export async function runMonitored<T>(
  limit: number,
  step: () => Promise<T>,
  classify: (result: T) => FailureKind = () => undefined,
): Promise<T> {
  const monitor = new MachineMonitor(limit);
  const checkMachine = (kind: FailureKind): void => {
    if (kind === undefined) return;
    const reason = kind === 'timeout' ? monitor.explainTimeout(limit) : monitor.describeStalls();
    if (reason !== undefined)
      throw new Error(`a program failed while the machine was overloaded (${reason}); ${OVERLOAD_ADVICE}`);
  };
  monitor.start();
  try {
    const result = await step().catch((error: unknown) => {
      if (error instanceof PeersterError && error.metadata['timedOut'] !== undefined) checkMachine('timeout');
      throw error;
    });
    checkMachine(classify(result));
    return result;
  } finally {
    monitor.stop();
  }
}

/** Builds and tests a submission. A failure becomes a result that attributes it to the submission or to the grader. */
async function buildAndRun(
  submission: Submission,
  before: SubmissionResult | undefined,
  options: GraderOptions,
): Promise<BuildAndRunResult> {
  const { grading, signal } = options;
  signal.throwIfAborted(); // The builder and the worker notice only an abort that occurs after they start.
  const given = options.createProgram(submission.directory ?? '', getCommandOverrides(grading, submission.name));
  const builder = new ExternalPrograms(signal);
  let { program, steps, doubt }: ReturnType<typeof prepare> = { program: given, steps: [] };
  try {
    ({ program, steps, doubt } = prepare(given));
    // The conformance checks cannot communicate with a node that uses another protocol.
    if (grading.checks.length > 0 && !courseOfProgram(program).usesPeersterProtocol)
      throw new Error(`${UNSUPPORTED_COURSE_MESSAGE}; use --profile 2021 to grade it`);
    const { limits } = program;
    const [first] = await runMonitored(limits.build, () => builder.buildAll([{ nodes: ['*'], program }]));
    // Check after the build, because a node that does not compile fails regardless of its client.
    checkClient(program, grading, submission.directory ?? '');
    const job = createJob(grading, first?.program ?? program, before);
    const shortestLimit = Math.min(limits.start, limits.client);
    const observed = await runMonitored(shortestLimit, () => runWorkerProcess(job, options), classifyFailures);
    checkObservations(observed, given);
    return { steps, ...mergeObservations(before, observed) };
  } catch (error) {
    // An interrupted attempt shows nothing about the submission, so it gets no result.
    if (signal.aborted) throw error;
    // The student is not responsible for an error in the grader or its configuration.
    if (!isProgramError(error)) return { ...graderFailedWith((error as Error).message), steps };
    // The network, a registry or the sandbox's refusal can fail a download that works for the student. A download can
    // take minutes, so it is not retried until the instructor runs the command again. The limit on the size of a
    // copy is the grader's choice too.
    if (error.metadata['step'] === 'fetch' || error.metadata['step'] === 'copy')
      return { ...failedWith(error.message), steps, isGraderFailure: true, isPermanent: true };
    const machineFault = await builder.findMachineFault(program, error);
    // An abort makes the checks in `findMachineFault` fail too, which must not be reported as a broken machine.
    signal.throwIfAborted();
    // A correct submission would also fail on a broken machine, so the failure does not count against the student.
    if (machineFault !== undefined) return { ...graderFailedWith(machineFault), steps };
    return { ...describeProgramError(error, submission, { given, doubt }, grading, before !== undefined), steps };
  } finally {
    await builder.close();
  }
}

/** Throws PROGRAM_FAILED if the worker could not test the submission. `given` is the program before detection. */
function checkObservations(observed: WorkerObservations, given: ExternalProgram): void {
  const { failure, networks, conformance, isTimedOut } = observed;
  const runFailures = networks.flatMap(({ runs }) => runs.flatMap(({ result }) => result.failures));
  const failures = [failure, runFailures, conformance?.failures].join();
  const [rejection] = REJECTED_FLAG.exec(failures) ?? [];
  // If a detected program rejects the standard flags, the grader may have picked the wrong program.
  if (rejection !== undefined && given.node === '')
    throw new PeersterError('PROGRAM_FAILED', rejection, {
      unclear: `a detected program rejected its flags (${rejection})`,
    });
  const [mismatch] = UNSUITABLE_RUNTIME.exec(failures) ?? [];
  if (mismatch !== undefined && given.node === '')
    throw new PeersterError('PROGRAM_FAILED', mismatch, {
      unclear: `the program may need other commands or tools than the detected ones (${mismatch})`,
    });
  if (failure !== undefined)
    throw new PeersterError('PROGRAM_FAILED', failure, isTimedOut === true ? { timedOut: 'yes' } : {});
}

/** Returns whether the submission may have caused an error. */
function isProgramError(error: unknown): error is PeersterError {
  if (!(error instanceof PeersterError)) return false;
  return (
    error.code === 'PROGRAM_FAILED' || (error.code === 'INVALID_REQUEST' && error.metadata['system'] === undefined)
  );
}

/** Returns the result for a program that failed on a working machine. `given` is the program before detection. */
function describeProgramError(
  { message, metadata }: PeersterError,
  submission: Submission,
  { given, doubt }: { readonly given: ExternalProgram; readonly doubt: string | undefined },
  grading: GradingConfig,
  isRetry: boolean,
): BuildAndRunResult {
  const { step, timedOut } = metadata;
  const unclear = step === 'build' && doubt !== undefined ? `${message.split('\n', 1)[0]}, but ${doubt}` : undefined;
  const { missing = formatMissingCommandsHint(submission, grading, unclear ? { unclear } : metadata) } = metadata;
  const isTimedOut = timedOut !== undefined;
  // The grader had all the commands and tools that it needed, so the failure counts against the submission.
  if (missing === undefined) return { ...failedWith(message), isTimedOut };

  const isConfigured = given.node !== '' || given.client !== undefined || given.build.length > 0;
  const origin = isConfigured ? 'configured' : 'detected';
  const explanation = step === 'build' ? `the ${origin} commands do not work for this submission: ` : '';
  return {
    ...failedWith(`${explanation}${missing}`),
    isGraderFailure: true,
    // Allow one retry after a timeout, because a busy machine builds slowly.
    isPermanent: isRetry || !isTimedOut,
    needsCommands: true,
  };
}

/**
 * Detects any commands that the instructor did not specify, and returns the program with descriptions of its build
 * steps. If the node or client command refers to a file that is missing, the build will fail.
 */
export function prepare(given: ExternalProgram): ReturnType<typeof applyRecipe> {
  let { program, steps, doubt }: ReturnType<typeof applyRecipe> = { program: given, steps: [] };
  try {
    if (given.build.length > 0) program = withDependencies(given);
    else ({ program, steps, doubt } = applyRecipe({ ...given, node: '' }, given.node));
  } catch (error) {
    if (given.node === '') throw error;
  }
  const provide = [given.node || program.node, program.client ?? '']
    .filter((command) => command !== '')
    .map((command) => createEnsureProgramCommand(command, given));
  return {
    steps,
    doubt,
    program: { ...program, node: given.node || program.node, build: [...program.build, ...provide] },
  };
}

/**
 * Adds commands that download the dependencies of a program with a custom build command. The download commands are
 * detected from the source files. Returns the program unchanged if the detected build would have to modify source
 * files.
 */
function withDependencies(given: ExternalProgram): ExternalProgram {
  // Outside the sandbox, the build has network access and can fetch its own dependencies.
  if (!given.isSandboxed) return given;
  // Clear the commands so that the recipe is detected from the source files alone.
  const { program } = applyRecipe({ ...given, node: '', client: '', isInPlace: true }, '');
  const { directory = '', files = {}, fetch = [], bin } = program;
  if (Object.keys(files).length > 0) return given;
  const subdirectory = relative(given.directory ?? '', directory);
  const inside = `cd ${formatShellWord(`./${subdirectory}`)} &&`;
  return {
    ...program,
    ...given,
    bin: bin && join(subdirectory, bin),
    fetch: fetch.map((command) => `${inside} ${command}`),
  };
}

/**
 * Returns a shell command that ensures that the executable and scripts named in `command` exist after the build.
 *
 * If the submission included a prebuilt executable, the recipe's freshly built version (with a `_` suffix) replaces it.
 * If the executable is missing, for example because the recipe did not recognize its flags, the command tries `make`
 * and then `go build`. This fallback is limited to one minute, which is less than the build timeout, because some
 * Makefiles start by running all tests of the course.
 *
 * The command exits with status 124 if the fallback times out, or 127 if a file is still missing.
 */
function createEnsureProgramCommand(command: string, { isSandboxed }: ExternalProgram): string {
  const [name = '', ...others] = splitShellWords(command);
  // Find script arguments, as in `python3 client.py`. A word that contains a colon is a class path, not a script.
  const scripts = others.filter((word) => /^[^-{][^{}:]*\.(?:py|[cm]?[jt]s|sh|rb|pl|jar)$/.test(word));
  const path = formatShellWord(name);
  const rebuilt = formatShellWord(`${name}_`);
  const replace = `[ ! -f ${rebuilt} ] || ln -f ${rebuilt} ${path}`;
  const prepare = `[ "$(head -c 2 ${path} 2>&1)" != '#!' ] || { ${convertLineEndings(name)}; chmod +x ${path}; }`;
  const run = scripts.map((each) => ` && [ -f ${formatShellWord(each)} ]`).join('');
  const exists = `[ -x "$(command -v ${path})" ] && [ ! -d "$(command -v ${path})" ]${run}`;
  const missing = [name, ...scripts].join(' with ');
  const besides = isSandboxed ? ' (the sandbox contains only the submission and system directories such as /usr)' : '';
  const hint = quoteShellWord(
    `cannot find ${missing} after the build${besides}; specify a different "node", "client" or "build" command under "programs" in the grading file`,
  );
  // macOS has no `timeout` command, so only the build timeout applies there.
  const timeout = '$(command -v timeout > /dev/null && echo timeout 60)';
  const build = `make; ${exists} || make ${path} || go build -o ${path} ${formatShellWord(`./${dirname(name)}`)}`;
  return `${replace}; ${prepare}; ${exists} || ${timeout} sh -c ${quoteShellWord(build)} > /dev/null 2>&1; status=$?; ${exists} || { echo ${hint}; exit $((status == 124 ? 124 : 127)); }`;
}

export function failedWith(failure: string): BuildAndRunResult {
  return { ...EMPTY_OBSERVATIONS, steps: [], failure };
}

function graderFailedWith(fault: string): BuildAndRunResult {
  return { ...failedWith(`grader error, not caused by the submission: ${fault}`), isGraderFailure: true };
}

/** A submission that is waiting to be graded. */
export interface QueuedSubmission {
  readonly submission: Submission;
  /** Hash of all inputs that affect the submission's result. */
  readonly fingerprint: string;
  /** Stored result from an earlier invocation of the grader, or undefined if there is none. */
  readonly cachedResult: SubmissionResult | undefined;
}

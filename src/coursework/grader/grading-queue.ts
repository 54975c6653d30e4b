// Which submissions are graded next, and which again. Each is graded in a process of its own, so that nothing that it does can end the others' grades.
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, freemem } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { PeersterError } from '../../core/protocol/errors.js';
import { replaceFile } from '../../node/storage/partial-files.js';
import { applyRecipe } from '../../testbed/external/build/build-program.js';
import { ExternalPrograms } from '../../testbed/external/build/external-programs.js';
import { convertLineEnds } from '../../testbed/external/build/recipes/recipe.js';
import { COURSES_BY_YEAR } from '../../testbed/scenario/courses/years.js';
import { formatShellWord, quoteShellWord, splitShellWords } from '../../testbed/scenario/programs/commands.js';
import {
  courseOf,
  type ExternalProgram,
  UNSUPPORTED_COURSE_MESSAGE,
} from '../../testbed/scenario/programs/external-program.js';
import { latestEnd } from '../../testbed/scenario/scenario.js';
import { isolatedCommand } from '../../testbed/supervisor/isolated-run.js';
import type { SupervisorClient } from '../../testbed/supervisor/process-handle.js';
import { conformanceReportOf } from '../conformance/report.js';
import { findClient, type Submission } from './find-submissions.js';
import { isUndecided, type SubmissionResult } from './grade-class.js';
import { commandsOf, type GivenCommands, type GradedNetwork, type Grading } from './grading-file.js';

/** How often a submission is graded again before a result stands that says nothing about it. */
const MOST_REPETITIONS = 3;

/** A submission that is to be graded. */
export interface QueuedSubmission {
  readonly submission: Submission;
  /** A hash of all that decides its result. */
  readonly fingerprint: string;
  /** Its result of an earlier command; undefined: it has none. */
  readonly known: SubmissionResult | undefined;
}

interface QueueOptions {
  /** Submissions that are graded at the same time. */
  readonly jobs: number;
  /** Ends the queue; what is being graded then has no result. */
  readonly signal: AbortSignal;
  /** Grades a submission. `before`: a result of which only the undecided parts are played again. */
  readonly grade: (candidate: QueuedSubmission, before: SubmissionResult | undefined) => Promise<SubmissionResult>;
  /** Called with each result; `isFinal`: it will not be repeated. */
  readonly onResult: (result: SubmissionResult, isFinal: boolean) => void;
}

/**
 * The submissions of a class in their order, of which several are graded at the same time. Those about which a busy machine could not decide are repeated at the end,
 * one after another, alone on the machine.
 */
export class GradingQueue {
  /** Not yet begun. */
  private readonly waiting: QueuedSubmission[] = [];
  private readonly undecided: (readonly [QueuedSubmission, SubmissionResult])[] = [];
  /** Begun at, in ms of performance.now(). */
  private readonly active = new Map<QueuedSubmission, number>();

  constructor(private readonly options: QueueOptions) {}

  /** What there is to do. */
  get state(): {
    readonly waiting: number;
    readonly undecided: number;
    readonly active: ReadonlyMap<QueuedSubmission, number>;
  } {
    return { waiting: this.waiting.length, undecided: this.undecided.length, active: this.active };
  }

  /** Resolves once each submission has a final result, or the signal has ended the queue. */
  async run(candidates: readonly QueuedSubmission[]): Promise<void> {
    for (const candidate of candidates) {
      const { known } = candidate;
      if (known === undefined) this.waiting.push(candidate);
      else if (deservesRepetition(known)) this.undecided.push([candidate, known]);
    }
    await Promise.all(Array.from({ length: this.options.jobs }, () => this.gradeWaiting()));
    for (let next = this.undecided.shift(); next !== undefined; next = this.undecided.shift())
      await this.repeat(...next);
  }

  private async gradeWaiting(): Promise<void> {
    for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift()) {
      const result = await this.grade(next, undefined);
      if (result === undefined) return;
      const isFinal = !deservesRepetition(result);
      if (!isFinal) this.undecided.push([next, result]);
      this.options.onResult(result, isFinal);
    }
  }

  private async repeat(candidate: QueuedSubmission, before: SubmissionResult): Promise<void> {
    let result = before;
    for (let count = 0; deservesRepetition(result) && count < MOST_REPETITIONS; count++) {
      const repeated = await this.grade(candidate, result);
      if (repeated === undefined) return;
      const hasFailedSince = repeated.failure !== undefined && result.failure === undefined; // it did start, and what it has shown stands
      const { isTimedOut: _, ...alone } = hasFailedSince ? result : repeated; // what is late on a quiet machine is slow itself
      result = alone;
    }
    this.options.onResult(result, true);
  }

  /** Undefined: the signal has ended it. */
  private async grade(
    candidate: QueuedSubmission,
    before: SubmissionResult | undefined,
  ): Promise<SubmissionResult | undefined> {
    const { signal } = this.options;
    if (signal.aborted) return undefined;
    this.active.set(candidate, performance.now());
    try {
      return await this.options.grade(candidate, before);
    } catch (error) {
      if (signal.aborted) return undefined;
      const { submission, fingerprint } = candidate;
      return {
        ...notYetGraded(submission.name),
        fingerprint,
        failure: `cannot grade the submission: ${(error as Error).message}`,
      };
    } finally {
      this.active.delete(candidate);
    }
  }
}

/** Submissions for each processor: with more the networks disturb one another. docs/grading.md has the measurements. */
const JOBS_PER_PROCESSOR = 3;

/** Bytes of memory for a submission with ten nodes and what plays them. */
const MEMORY_PER_JOB = 600 * 2 ** 20;

/** As many submissions as this machine can grade at the same time without a fault of its own in their results. */
export function chooseJobs(): number {
  return Math.max(1, Math.min(JOBS_PER_PROCESSOR * availableParallelism(), Math.floor(freemem() / MEMORY_PER_JOB)));
}

/** What a busy machine has left without a judgment: networks by their names, and `conform`. */
interface Undecided {
  readonly networks: ReadonlySet<string>;
  readonly conformance: boolean;
}

function undecidedOf({ networks, conformance }: Pick<SubmissionResult, 'networks' | 'conformance'>): Undecided {
  const invalid = networks.filter(({ runs }) => runs.some(isUndecided));
  return {
    networks: new Set(invalid.map(({ name }) => name)),
    conformance: conformance?.requirements.some(({ reason }) => reason?.kind === 'machine-busy') === true,
  };
}

/** Whether a submission is to be graded once more, alone on the machine: the machine may be to blame for its result. */
export function deservesRepetition(result: SubmissionResult): boolean {
  const { networks, conformance } = undecidedOf(result);
  if (result.isPermanent === true) return false;
  return result.isTimedOut === true || result.isGraderFailure === true || networks.size > 0 || conformance;
}

/** Submissions that fail in the same words: fewer may do so by chance. */
const MOST_ALIKE = 2;

/** The results whose failure many built submissions share word for word, as ones that say nothing: it is this machine's, or that of the commands. */
export function findCommonFailures(results: readonly SubmissionResult[]): readonly SubmissionResult[] {
  const failed = results.filter(({ failure, isGraderFailure = false }) => failure !== undefined && !isGraderFailure);
  return failed.flatMap((result) => {
    const { length } = failed.filter(({ failure }) => failure === result.failure);
    if (length <= MOST_ALIKE) return [];
    return {
      ...result,
      isGraderFailure: true,
      failure: `${length} submissions failed with the same error (set "penalizeSharedFailures: true" in the grading file to deduct points): ${result.failure}`,
    };
  });
}

/** What stands for the result of a submission until it has one. */
export function notYetGraded(submission: string): SubmissionResult {
  return {
    submission,
    fingerprint: '',
    ...failedWith('the submission has not been graded yet'),
    isGraderFailure: true,
    seconds: 0,
  };
}

/** What is to be played with a built submission. `before`: a result of which only the undecided parts are played again. */
export function toJob(
  { networks, conformance: conform, year }: Grading,
  program: ExternalProgram,
  before: SubmissionResult | undefined,
): GradingJob {
  const missing = before === undefined || isWhole(before) ? undefined : undecidedOf(before);
  return {
    networks: networks
      .filter(({ name }) => missing?.networks.has(name) ?? true)
      .map(({ name, scenario, seed, runs }) => ({
        name,
        seed,
        runs,
        scenario: { ...scenario, programs: [{ nodes: ['*'], program }] },
      })),
    conform: missing?.conformance === false ? undefined : conform,
    year,
    program,
  };
}

/** Whether a result is to be replaced as a whole. */
function isWhole({ isTimedOut = false, isGraderFailure = false }: SubmissionResult): boolean {
  return isTimedOut || isGraderFailure;
}

/** A result with the parts that were played again. */
export function mergeObserved(before: SubmissionResult | undefined, observed: Observed): Observed {
  if (before === undefined || isWhole(before) || observed.failure !== undefined) return observed;
  const networks = before.networks.map((old) => observed.networks.find(({ name }) => name === old.name) ?? old);
  return { ...observed, networks, conformance: observed.conformance ?? before.conformance };
}

/** What a worker process plays with one submission. */
export interface GradingJob {
  /** With the built submission as their program. */
  readonly networks: readonly Pick<GradedNetwork, 'name' | 'scenario' | 'seed' | 'runs'>[];
  /** Undefined: its requirements are not checked. */
  readonly conform: Pick<NonNullable<Grading['conformance']>, 'only'> | undefined;
  readonly year: Grading['year'];
  /** The built submission. */
  readonly program: ExternalProgram;
}

/** What a worker has seen of a submission so far. */
export interface Observed extends Pick<SubmissionResult, 'failure' | 'networks' | 'conformance'> {
  /** Something took too long, which may be the machine's fault. */
  readonly isLate: boolean;
}

export const NOTHING_OBSERVED: Observed = { failure: undefined, networks: [], conformance: undefined, isLate: false };

/** What goes into the directory of a worker, and what comes out. */
interface WorkerFiles {
  readonly job: GradingJob;
  readonly observed: Observed;
}

/** Each file is there as a whole or not at all. It has what JSON would lose, as infinite numbers. */
export function writeWorkerFile<Name extends keyof WorkerFiles>(
  directory: string,
  name: Name,
  data: WorkerFiles[Name],
): void {
  replaceFile(join(directory, name), serialize(data));
}

export function readWorkerFile<Name extends keyof WorkerFiles>(directory: string, name: Name): WorkerFiles[Name] {
  return deserialize(readFileSync(join(directory, name))) as WorkerFiles[Name];
}

export interface GraderOptions extends WorkerOptions {
  readonly grading: Grading;
  /** The program in the directory of a submission, as far as it is known without looking into it. */
  readonly programIn: (directory: string, commands: GivenCommands) => ExternalProgram;
  /** Why nothing can be fetched, and until when, by performance.now(), nobody tries: a network that does not answer takes minutes each time. */
  readonly outage: { fault: string; until: number };
}

/** ms. */
const OUTAGE = 600_000;

/** What was observed of a submission, and how it was built. */
type BuiltAndObserved = Observed &
  Pick<SubmissionResult, 'steps' | 'isGraderFailure' | 'isPermanent' | 'needsCommands'>;

/** Grades a submission: builds a copy of it, and plays that. `before`: a result of which only what is undecided is played again. Throws where the signal ends it. */
export async function gradeSubmission(
  { submission, fingerprint }: QueuedSubmission,
  before: SubmissionResult | undefined,
  options: GraderOptions,
): Promise<SubmissionResult> {
  const beganAt = performance.now();
  const { name, directory, problem = '', isGraderFailure = false } = submission;
  const { isLate, failure, ...observed } = directory
    ? await observe(submission, before, options)
    : { ...failedWith(problem), isGraderFailure };
  return {
    submission: name,
    fingerprint,
    ...observed,
    failure: directory === undefined ? failure : failure?.replaceAll(directory, 'the submission'),
    ...(isLate && { isTimedOut: isLate }),
    seconds: (performance.now() - beganAt) / 1_000,
  };
}

/** What only the teacher can say of a submission, with the line that says it; undefined: that is not why it failed. */
function askTeacher(
  { name }: Submission,
  { year }: Grading,
  { unclear, commands }: PeersterError['metadata'],
): string | undefined {
  const all = `build: make, node: ./node${COURSES_BY_YEAR[year ?? 2018].usesPeersterProtocol ? ', client: ./client' : ''}`;
  return (
    unclear &&
    `${unclear}; add the commands to a grading file, for example programs: { student: ${JSON.stringify(name)}, ${commands ?? all} }`
  );
}

/** Throws PROGRAM_FAILED where a client was handed in of which no recipe knows how it is built. */
function checkClient({ directory }: ExternalProgram): void {
  const source = findClient(directory);
  if (source === undefined) return;
  const commands = `client: ./${join(dirname(source), 'client')}`;
  throw new PeersterError('PROGRAM_FAILED', source, {
    unclear: `cannot determine how to build the client from ${source}`,
    commands,
  });
}

async function observe(
  submission: Submission,
  before: SubmissionResult | undefined,
  options: GraderOptions,
): Promise<BuiltAndObserved> {
  const { grading, signal, outage } = options;
  const given = options.programIn(submission.directory ?? '', commandsOf(grading, submission.name));
  const builder = new ExternalPrograms(signal);
  let [program, steps]: readonly [ExternalProgram, readonly string[]] = [given, []];
  try {
    ({ program, steps } = prepare(given));
    if (grading.networks.length > 0 && isWithoutClient(program)) checkClient(given);
    if (grading.conformance !== undefined && !courseOf(program).usesPeersterProtocol)
      throw new Error(`${UNSUPPORTED_COURSE_MESSAGE}; use --profile 2021 to grade it`);
    if ((program.fetch ?? []).length > 0 && performance.now() < outage.until) throw new Error(outage.fault);
    const [first] = await builder.buildAll([{ nodes: ['*'], program }]);
    const observed = await runWorkerProcess(toJob(grading, first?.program ?? program, before), options);
    if (observed.failure !== undefined)
      throw new PeersterError('PROGRAM_FAILED', observed.failure, observed.isLate ? { timedOut: 'yes' } : {});
    return { steps, ...mergeObserved(before, observed) };
  } catch (error) {
    if (signal.aborted) throw error;
    const { message } = error as Error;
    const isOfProgram =
      error instanceof PeersterError &&
      (error.code === 'PROGRAM_FAILED' || (error.code === 'INVALID_REQUEST' && error.metadata['system'] === undefined));
    const fault = isOfProgram ? await builder.findMachineFault(program, error) : message;
    signal.throwIfAborted();
    if (fault !== undefined && isOfProgram && error.metadata['silent'] !== undefined)
      Object.assign(outage, { fault, until: performance.now() + OUTAGE });
    const hasCommands = given.node !== '' || given.client !== undefined || given.build.length > 0;
    const facts: PeersterError['metadata'] = fault === undefined && isOfProgram ? error.metadata : {};
    const { step, timedOut, missing = askTeacher(submission, grading, facts) } = facts;
    const why = step === 'build' ? 'the configured commands do not work for this submission: ' : '';
    const isPermanent = before !== undefined || timedOut === undefined; // a busy machine builds slowly
    if (missing !== undefined && (hasCommands || why === ''))
      return {
        ...failedWith(`${why}${missing}`),
        steps,
        isGraderFailure: true,
        isPermanent,
        needsCommands: step !== 'fetch',
      };
    if (fault === undefined && isOfProgram) return { ...failedWith(message), steps, isLate: timedOut !== undefined };
    return { ...failedWith(`grader error, not caused by the submission: ${fault}`), steps, isGraderFailure: true };
  } finally {
    await builder.close();
  }
}

/** The program with a recipe for all that the teacher has not said, and how it was found. Its build fails where what he starts or calls is not there. */
function prepare(given: ExternalProgram): ReturnType<typeof applyRecipe> {
  let { program, steps }: ReturnType<typeof applyRecipe> = { program: given, steps: [] };
  try {
    if (given.build.length > 0) program = withDependencies(given);
    else ({ program, steps } = applyRecipe({ ...given, node: '' }, given.node));
  } catch (error) {
    if (given.node === '') throw error;
  }
  const provide = [given.node, given.client ?? '']
    .filter((command) => command !== '')
    .map((command) => provideCommand(command, given));
  return { steps, program: { ...program, node: given.node || program.node, build: [...program.build, ...provide] } };
}

/** The teacher's build, before which a recipe fetches the dependencies. Where files would have to be changed for that, the build is on its own. */
function withDependencies(given: ExternalProgram): ExternalProgram {
  if (!given.isSandboxed) return given; // it has a network
  const { program } = applyRecipe({ ...given, node: '', client: '', isInPlace: true }, ''); // for its sources alone: no script starts them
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

/** Whether nobody could publish a text on its nodes. Those since 2021 need no client. */
export function isWithoutClient(program: ExternalProgram): boolean {
  return program.client === undefined && courseOf(program).programs?.clientFlags !== undefined;
}

/**
 * Ends with 127 where there is no such program. Where one was handed in, a recipe has built another with `_` behind its name, which takes its place. A recipe leaves
 * out one whose flags it does not know: its Makefile may build it, or Go in the directory of that name. That ends after a minute, with 124, less than a build may take:
 * some begin with all tests of a course.
 */
function provideCommand(command: string, { isSandboxed }: ExternalProgram): string {
  const [name = '', ...others] = splitShellWords(command);
  const scripts = others.filter((word) => /^[^-{][^{}:]*\.(?:py|[cm]?js|sh|rb|pl|jar)$/.test(word)); // as in `python3 client.py`; a class path has `:`
  const path = formatShellWord(name);
  const rebuilt = formatShellWord(`${name}_`);
  const replace = `[ ! -f ${rebuilt} ] || ln -f ${rebuilt} ${path}`;
  const prepare = `[ "$(head -c 2 ${path} 2>&1)" != '#!' ] || { ${convertLineEnds(name)}; chmod +x ${path}; }`;
  const run = scripts.map((each) => ` && [ -f ${formatShellWord(each)} ]`).join('');
  const isThere = `[ -x "$(command -v ${path})" ] && [ ! -d "$(command -v ${path})" ]${run}`;
  const missing = [name, ...scripts].join(' with ');
  const besides = isSandboxed ? ' (the sandbox contains only the submission and system directories such as /usr)' : '';
  const hint = quoteShellWord(
    `cannot find ${missing} after the build${besides}; specify a different "node", "client" or "build" command`,
  );
  const build = `make; ${isThere} || make ${path} || go build -o ${path} ${formatShellWord(`./${dirname(name)}`)}`;
  return `${replace}; ${prepare}; ${isThere} || timeout 60 sh -c ${quoteShellWord(build)} > /dev/null 2>&1; status=$?; ${isThere} || { echo ${hint}; exit $((status == 124 ? 124 : 127)); }`;
}

function failedWith(failure: string): BuiltAndObserved {
  return { ...NOTHING_OBSERVED, steps: [], failure };
}

interface WorkerOptions {
  /** The command that makes this program a worker for a directory. */
  readonly workerCommand: (directory: string) => readonly string[];
  /** Programs run in a sandbox. */
  readonly isSandboxed: boolean;
  readonly supervisor: SupervisorClient;
  /** A directory that is removed when the supervisor ends. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Plays a built submission in a process of its own, which has a time limit and, in a sandbox, no network but its own. Nothing is left of it afterward. Throws where
 * the signal ends it, or this program is to blame.
 */
async function runWorkerProcess(job: GradingJob, options: WorkerOptions): Promise<Observed> {
  const { workerCommand, isSandboxed, supervisor, scratch, signal } = options;
  const directory = await mkdtemp(join(scratch, 'worker-'));
  writeWorkerFile(directory, 'job', job);
  const argv = workerCommand(directory);
  const worker = supervisor.launch({
    argv: isSandboxed ? isolatedCommand(argv) : argv,
    env: { ...process.env, TMPDIR: directory },
  });
  const stop = (): void => void worker.kill();
  signal.addEventListener('abort', stop, { once: true });
  try {
    const { status, why, lines, isLate } = await worker.exitWithin(limitOf(job));
    signal.throwIfAborted();
    if (isLate === true) return withOverrun(readWorkerFile(directory, 'observed'), job, why);
    if (status !== 0) throw new Error([why, ...lines.map(({ text }) => text)].join('\n'));
    return readWorkerFile(directory, 'observed');
  } finally {
    signal.removeEventListener('abort', stop);
    await rm(directory, { recursive: true, force: true });
  }
}

/** Ms that the nodes of a network may take to start, and the machine to count what they did, beyond the network's own time. */
const START_AND_END = 120_000;

/** Ms for all checks of `peerster conform`: many times what they take a node that answers nothing. */
const CONFORMANCE = 3_600_000;

/** Ms after which a worker is ended. Each part of its work has tighter limits of its own: this one is for what no other has foreseen. */
function limitOf({ networks, conform }: GradingJob): number {
  const played = networks.map(({ scenario, runs }) => runs * (scenario.warmUp + latestEnd(scenario) + START_AND_END));
  return played.reduce((sum, each) => sum + each, conform === undefined ? 0 : CONFORMANCE);
}

/** What was observed until a worker was ended at its limit, with the reason in place of all that is missing. */
function withOverrun(observed: Observed, { networks, conform }: GradingJob, reason: string): Observed {
  const missing = networks.slice(observed.networks.length).map(({ name }) => ({ name, reasons: [reason], runs: [] }));
  return {
    ...observed,
    networks: [...observed.networks, ...missing],
    conformance:
      conform === undefined
        ? undefined
        : (observed.conformance ?? conformanceReportOf([], { failures: [reason], requirements: [] })),
    isLate: true,
  };
}

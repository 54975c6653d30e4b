// `peerster grade`: finds the submissions of a class, grades each one in a worker process, shows the progress and
// writes the reports.
//
// Results are stored under a fingerprint of the submission and the grading setup. An interrupted command therefore
// resumes where it stopped, and unchanged submissions are not graded again.

import { setMaxListeners } from 'node:events';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { type ClassSubmissions, findSubmissions } from '../../coursework/grader/find-submissions.js';
import { type ClassGrades, type Grade, getFirstFailureTitle, gradeClass } from '../../coursework/grader/grade-class.js';
import type { ReportedGrades } from '../../coursework/grader/grade-reports.js';
import type { QueuedSubmission } from '../../coursework/grader/grade-submission.js';
import { type GraderOptions, gradeSubmission } from '../../coursework/grader/grade-submission.js';
import {
  belongsToStudent,
  type CommandOverrides,
  type GradingConfig,
  getCommandOverrides,
  parseGradingFile,
} from '../../coursework/grader/grading-file.js';
import {
  createUngradedResult,
  GradingQueue,
  getDefaultJobCount,
  shouldRetry,
} from '../../coursework/grader/grading-queue.js';
import { fillWorksheet, type MoodleWorksheet, parseWorksheet } from '../../coursework/grader/moodle-worksheet.js';
import { type InstructorOverlay, readOverlay } from '../../coursework/grader/overlay.js';
import { hashGradingInputs, ResultStore } from '../../coursework/grader/result-store.js';
import type { Submission } from '../../coursework/grader/submission.js';
import { type SubmissionResult } from '../../coursework/grader/submission-result.js';
import { ensureDirectory } from '../../system/ensure-directory.js';
import { makeTemporaryDirectory, requireExecutableTemporaryDirectory } from '../../system/partial-files.js';
import { readTextFile } from '../../system/read-bounded.js';
import { sha256Hex } from '../../system/sha256.js';
import { YamlFileError } from '../../testbed/network-file/yaml-file.js';
import type { ScenarioProblem } from '../../testbed/scenario/checks/problem.js';
import { parseClientTemplate } from '../../testbed/scenario/programs/commands.js';
import { COURSE_2018 } from '../../testbed/scenario/programs/courses/peerster.js';
import { COURSES_BY_YEAR, type CourseYear } from '../../testbed/scenario/programs/courses/years.js';
import type { ExternalProgram } from '../../testbed/scenario/programs/external-program.js';
import { findBuiltProgram } from '../../testbed/supervisor/built-program.js';
import { sandboxUnavailableReason } from '../../testbed/supervisor/isolated-run.js';
import { SupervisorClient } from '../../testbed/supervisor/process-handle.js';
import { escapeUnprintable } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import type { InputLimitName } from '../../text/input-limits.js';
import { alignLeft, truncate } from '../../text/width.js';
import { unreadableInput } from '../input.js';
import { type Command, ExitError, type Io, UsageError } from '../io.js';
import { formatMinutes, ProgressLine } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option } from '../parser/declarations.js';
import { ShortHelpParser } from '../parser/short-help.js';
import { integerParser } from '../parser/values.js';
import { interfaceOption } from '../programs/interface-option.js';
import { programFromFlags } from '../programs/options.js';

const COMMON_OPTIONS = [
  '--homework',
  '--profile',
  '--grading',
  '--moodle-worksheet',
  '--output-dir',
  '--regrade',
  '--build',
  '--node',
  '--client',
];

const EXAMPLES = `
The input can contain one directory or archive per student, optionally nested in
another directory, as exported by Moodle, Gradescope, Canvas and Classroom 50.
Each submission is copied, built and run in a sandbox with access to its own files
and no network. The original files are not modified.

Examples:
  peerster grade submissions.zip --homework 1
  peerster grade submissions --grading homework-1.yaml --output-dir homework-1
  peerster grade submissions --regrade "Ann Lee"
  peerster grade submissions/ann --output-dir ann
  peerster grade submissions --build make \\
      --node './bin/node -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}' \\
      --client './bin/send -UIPort={ui} -msg={text} -dest={dest} -file={file}
                -request={request} -keywords={keywords} -budget={budget}'

Run the same command again to resume after an interruption or to grade new and
changed submissions. See docs/guides/grading.md for the instructor's guide and
docs/reference/grading-file.md for how points are assigned.

Exit status: 0 all submissions graded; 1 interrupted; 2 usage error; 3 a submission
has no grade, for example because the machine was overloaded, a dependency is
missing, or the build commands could not be detected. Follow the advice in the
"needs review" column of grades.csv, then run the command again.`;

const gradeSubmissions = commanderCommand((io: Io) =>
  new ShortHelpParser('peerster grade', COMMON_OPTIONS)
    .description(
      'Grade student submissions. Builds each submission, runs it in test networks, checks it against the protocol, and writes grades.csv and HTML reports for the class and for each student.',
    )
    .addArgument(new Argument('<dir...>', 'directories or archives that contain submissions').nonEmpty())
    .addOption(
      new Option(
        '--grading <file>',
        'grading file that defines the networks, checks and points (default: 100 points, divided according to --profile and --homework)',
      )
        .path()
        .excludes('--profile', '--homework'),
    )
    .addOption(
      new Option(
        '--profile <year>',
        'course year, which sets the timeouts when no grading file is given (default: 2018)',
      ).choices(Object.keys(COURSES_BY_YEAR)),
    )
    .addOption(
      new Option(
        '--homework <number>',
        'homework number; requirements from later assignments are not checked (default: 3)',
      )
        .overridable()
        .choices(['1', '2', '3']),
    )
    .addOption(
      new Option(
        '--moodle-worksheet <file>',
        'grading worksheet downloaded from Moodle, to fill in as moodle/grades.csv',
      ).path(),
    )
    .addOption(
      new Option('--output-dir <dir>', 'directory for grades and reports').default('grades').path().overridable(),
    )
    .addOption(
      new Option(
        '--jobs <number>',
        'number of submissions to grade in parallel (default: based on available CPUs and memory)',
      )
        .argParser(integerParser(1, 1_000))
        .overridable(),
    )
    .addOption(new Option('--regrade <name>', 'regrade this student even if the submission is unchanged').repeatable())
    .option('--build <command>', 'shell command that builds each submission (default: detected automatically)')
    .option(
      '--node <command>',
      "command that starts a node, such as ./Peerster; the course's flags are appended if it has no placeholders",
    )
    .option(
      '--client <command>',
      "command that runs the client, such as ./client/client; the course's flags are appended if it has no placeholders",
    )
    .addOption(interfaceOption('', 'sockets').hideHelp())
    .addOption(
      new Option(
        '--no-sandbox',
        "allow grading if no sandbox is available; submissions then run with your user's permissions",
      ).protective(),
    )
    .addHelpText('after', EXAMPLES)
    .action((paths: string[], flags: GradeFlags) => grade(paths, flags, io)),
);

/** The `peerster grade` command, which also serves as the entry point of the grading workers. */
export const gradeCommand: Command = Object.assign(
  async (argv: readonly string[], io: Io) => {
    const [first, directory] = argv;
    if (first !== WORKER_FLAG) return gradeSubmissions(argv, io);
    if (directory === undefined) throw new UsageError('--worker is for internal use by peerster grade');
    await (await import('../../coursework/grader/grading-worker.js')).runWorker(directory, io.stopSignal());
    return 0;
  },
  { parser: gradeSubmissions.parser },
);

/**
 * Grades all submissions found in `paths`.
 *
 * @throws UsageError if the input is invalid, before any submission runs.
 * @throws ExitError if a submission needs review.
 */
async function grade(paths: readonly string[], flags: GradeFlags, io: Io): Promise<void> {
  io.preserveExitStatus();
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined) throw new UsageError(`cannot read ${missing}: no such directory or archive`);
  const { build, node, client } = flags;
  const commands = { build, node, client };
  const grading = { ...readGrading(flags, io), commands };
  // Creating the programs validates their commands before any submission runs.
  const programs = [{ student: '' }, ...grading.programs].map(({ student }) =>
    programIn('.', getCommandOverrides(grading, student), false),
  );
  const clients = programs.flatMap(({ client }) => (client === undefined ? [] : parseClientTemplate(client)));
  const { ui: _, ...placeholders } = COURSE_2018.programs.clientFlags;
  const missingPlaceholders = Object.keys(placeholders).flatMap((each) =>
    clients.some((client) => !client.has(each)) ? `{${each}}` : [],
  );
  if (missingPlaceholders.length > 0 && grading.checks.length > 0)
    io.err(
      `warning: a client command is missing the placeholders ${missingPlaceholders.join(', ')}; checks that need them are skipped, and a submission gets no grade if such a check carries points\n`,
    );
  requireExecutableTemporaryDirectory();
  const isSandboxed = shouldSandbox(flags, io);
  const program = findBuiltProgram();
  const supervisor = SupervisorClient.open(program);
  const scratch = realpathSync(makeTemporaryDirectory('grade'));
  supervisor.removeAtExit(scratch);
  const signal = io.stopSignal();
  setMaxListeners(0, signal); // Each running submission adds a listener, and Node.js warns about more than ten.
  const grader = {
    ...{ grading, isSandboxed, supervisor, scratch, signal },
    workerCommand: (directory: string) => [process.execPath, program, 'grade', WORKER_FLAG, directory],
    createProgram: (directory: string, given: CommandOverrides) => programIn(directory, given, isSandboxed),
  };
  try {
    await findAndGrade(paths, grader, flags, io);
  } finally {
    await supervisor.close();
  }
}

async function findAndGrade(paths: readonly string[], grader: GraderOptions, flags: GradeFlags, io: Io): Promise<void> {
  const { outputDir } = flags;
  const { grading, scratch } = grader;
  const worksheet = flags.moodleWorksheet === undefined ? undefined : readWorksheet(flags.moodleWorksheet);
  const except = createDirectory(outputDir);
  if (paths.some((path) => realpathSync(path) === except))
    throw new UsageError(
      `cannot write grades to ${outputDir} because it contains the submissions; choose another directory with --output-dir`,
    );
  const found = await findSubmissions(paths, { scratch, except });
  checkSubmissions(found.submissions, outputDir);
  printSubmissions(found, io);
  for (const { student } of grading.programs)
    if (!found.submissions.some(({ name }) => belongsToStudent(student, name)))
      io.err(`warning: the grading file has commands for "${student}", but no such submission was found\n`);
  if (worksheet === undefined && found.submissions.some(({ author }) => author?.platform === 'Moodle'))
    io.err('note: to import the grades into Moodle, download its grading worksheet and pass --moodle-worksheet\n');
  await reportGrades(outputDir, await gradeAll(found.submissions, worksheet, grader, flags, io), io);
}

function readWorksheet(path: string): MoodleWorksheet {
  const text = readText(path, 'moodleWorksheet');
  try {
    return parseWorksheet(text);
  } catch (error) {
    throw new UsageError(`invalid Moodle worksheet ${path}: ${(error as Error).message}`);
  }
}

/** Creates the program for a submission directory. Throws UsageError if the commands are invalid. */
function programIn(directory: string, commands: CommandOverrides, isSandboxed: boolean): ExternalProgram {
  return { ...(programFromFlags({ directory, ...commands }) as ExternalProgram), isSandboxed };
}

/**
 * Reports whether submissions will run in a sandbox.
 *
 * @throws UsageError if no sandbox is available and --no-sandbox is not set.
 */
function shouldSandbox({ sandbox }: GradeFlags, io: Io): boolean {
  const reason = sandboxUnavailableReason();
  if (reason === undefined) return true;
  if (sandbox)
    throw new UsageError(
      `cannot run submissions in a sandbox: ${reason}; if you trust all submissions, use --no-sandbox to run them with your user's permissions`,
    );
  io.err(`warning: running submissions with your user's permissions because no sandbox is available: ${reason}\n`);
  return false;
}

/** Creates the output directory if necessary and returns its real path. Throws UsageError on failure. */
function createDirectory(directory: string): string {
  try {
    ensureDirectory(directory);
    return realpathSync(directory);
  } catch (error) {
    throw new UsageError(
      `cannot write grades to ${directory}: ${(error as Error).message}; choose another directory with --output-dir`,
    );
  }
}

/**
 * Throws UsageError if no submission contains a program or needs review, or if the output directory is inside a
 * submission, where writing the grades would modify that submission.
 */
function checkSubmissions(submissions: readonly Submission[], outputDir: string): void {
  if (submissions.every(({ directory, isGraderFailure }) => directory === undefined && !isGraderFailure)) {
    const [first] = submissions;
    throw new UsageError(
      `no submission contains a program${first === undefined ? '' : ` (${first.name}: ${first.problem})`}`,
    );
  }
  const enclosing = submissions.find(
    ({ directory }) => directory !== undefined && !relative(directory, realpathSync(outputDir)).startsWith('..'),
  );
  if (enclosing !== undefined)
    throw new UsageError(
      `the output directory ${outputDir} is inside the submission of ${enclosing.name}; choose another directory with --output-dir`,
    );
}

/**
 * Reads the grading file, or returns the default grading configuration if no file is given.
 *
 * @throws UsageError if the file is invalid. Each validation error is first printed to standard error.
 */
function readGrading(
  { grading: file, profile, homework }: Pick<GradeFlags, 'grading' | 'profile' | 'homework'>,
  io: Io,
): GradingConfig {
  if (file !== undefined && (profile ?? homework) !== undefined)
    throw new UsageError(
      '--profile and --homework cannot be used with --grading; set "profile" and "homework" in the grading file instead',
    );
  const directory = dirname(file ?? '.');
  const text =
    file === undefined ? `profile: ${profile ?? 2018}\nhomework: ${homework ?? 3}` : readText(file, 'yamlFile');
  try {
    let overlay: InstructorOverlay | undefined;
    const load = (path: string): string => readText(resolve(directory, path), 'dataFile');
    const grading = parseGradingFile(text, file ?? 'the default grading file', load, function* (parsed) {
      yield* findCommandProblems(parsed);
      if (parsed.overlayDirectory === undefined) return;
      const path = resolve(directory, parsed.overlayDirectory);
      try {
        overlay = readOverlay(path);
      } catch (error) {
        yield {
          where: parsed,
          keys: ['overlay'],
          message: `cannot use ${path} as the overlay: ${(error as Error).message}`,
        };
      }
    });
    return overlay === undefined ? grading : { ...grading, overlay };
  } catch (error) {
    if (!(error instanceof YamlFileError)) throw error;
    io.err(`${error.message}\n`);
    const count = error.problems.length;
    throw new UsageError(
      `found ${formatCount(count, 'problem')} in ${file}; see docs/reference/grading-file.md for the file format`,
    );
  }
}

/** Validates the commands for individual students. */
function* findCommandProblems(grading: GradingConfig): Generator<ScenarioProblem> {
  for (const entry of grading.programs) {
    const commands = getCommandOverrides({ ...grading, programs: [entry] }, entry.student);
    const check = (changes: CommandOverrides): string | undefined => {
      try {
        return void programIn('.', { ...commands, ...changes }, false);
      } catch (error) {
        return (error as Error).message;
      }
    };
    // A command is the cause if the error changes without it.
    const message = check({});
    const keys = ['node', 'client', 'build'].filter((key) => check({ [key]: undefined }) !== message);
    if (message !== undefined) yield { where: entry, keys, message };
  }
}

function readText(path: string, limit: InputLimitName): string {
  try {
    return readTextFile(path, limit);
  } catch (error) {
    throw unreadableInput(path, error);
  }
}

/** Exit status if a submission needs review. `network run` uses the same status for an INVALID outcome. */
const NEEDS_REVIEW_STATUS = 3;

/** Loads the report writers on demand, because they import Observable Plot, which workers and `--help` do not need. */
const loadReports = () => import('../../coursework/grader/grade-reports.js');

/**
 * Writes all reports, then prints their paths, the warnings and the submissions that need review.
 *
 * @throws ExitError if a submission needs review.
 */
async function reportGrades(directory: string, graded: ReportedGrades, io: Io): Promise<void> {
  const { writeReports } = await loadReports();
  await writeReports(directory, graded);
  io.out(`\ngrades  ${join(directory, 'grades.csv')} (also grades.xlsx)\nreport  ${join(directory, 'index.html')}\n`);
  if (graded.moodle !== undefined) io.out(`Moodle  ${join(directory, 'moodle/grades.csv')}\n`);
  for (const warning of graded.moodle?.warnings ?? []) printLine(io, `warning  Moodle worksheet: ${warning}`);
  for (const remark of new Set(graded.grades.flatMap((grade) => grade.remarks))) printLine(io, `warning  ${remark}`);
  const doubts = new Set(graded.grades.flatMap((grade) => grade.reviewNotes));
  for (const doubt of doubts) {
    const students = graded.grades.flatMap((grade) =>
      grade.reviewNotes.includes(doubt) ? grade.result.submission : [],
    );
    printLine(io, `needs review  ${students.join(', ')}: ${doubt}`);
  }
  if (doubts.size > 0) throw new ExitError(NEEDS_REVIEW_STATUS);
}

/** The options of `peerster grade`. */
interface GradeFlags {
  readonly grading?: string;
  readonly profile?: `${CourseYear}`;
  readonly homework?: string;
  readonly moodleWorksheet?: string;
  readonly outputDir: string;
  readonly jobs?: number;
  readonly regrade?: readonly string[];
  readonly build?: string;
  readonly node?: string;
  readonly client?: string;
  readonly sandbox: boolean;
}

/**
 * Grades every submission that does not have a final cached result, and returns the grades for the whole class. Reports
 * are written at the start and updated after each result, so partial grades are always available.
 */
async function gradeAll(
  submissions: readonly Submission[],
  worksheet: MoodleWorksheet | undefined,
  grader: GraderOptions,
  flags: GradeFlags,
  io: Io,
): Promise<ReportedGrades> {
  const { outputDir, jobs = getDefaultJobCount(), regrade = [] } = flags;
  const store = new ResultStore(join(outputDir, 'results'));
  const candidates = await findCandidates(submissions, store, grader, regrade);
  const results = new Map<string, SubmissionResult>();
  for (const { cachedResult: known } of candidates)
    if (known !== undefined && known.isTimedOut !== true) results.set(known.submission, known);
  const currentResults = () =>
    submissions.map((submission) => ({
      ...(results.get(submission.name) ?? createUngradedResult(submission.name)),
      author: submission.author,
    }));
  const remaining = candidates.filter(({ cachedResult }) => cachedResult === undefined || shouldRetry(cachedResult));
  const grades = (): ReportedGrades => {
    const graded = gradeClass(grader.grading, currentResults());
    return { ...graded, moodle: worksheet && fillWorksheet(worksheet, graded) };
  };
  io.out(describeWork(remaining.length, candidates.length - remaining.length, jobs));
  const { writeReports, writeTextReports: writeTexts } = await loadReports();
  await writeReports(outputDir, grades());
  const queue = new GradingQueue({
    jobs,
    signal: grader.signal,
    grade: (candidate, before) => gradeSubmission(candidate, before, grader),
    onResult: (result, isFinal) => {
      store.write(result);
      if (result.isTimedOut !== true) results.set(result.submission, result);
      writeTexts(outputDir, grades(), result.submission);
      if (isFinal) display.showResult(grades(), result.submission);
    },
  });
  const display = new GradingProgress(io, queue, remaining.length);
  await queue.run(remaining).finally(() => display.close());
  if (grader.signal.aborted) {
    await writeReports(outputDir, grades());
    const { length } = currentResults().filter((result) => !shouldRetry(result));
    throw new Error(
      `interrupted after grading ${length} of ${submissions.length} submissions; run the same command again to resume`,
    );
  }
  return grades();
}

function describeWork(remaining: number, known: number, jobs: number): string {
  const before = known === 0 ? '' : `${known} already graded and unchanged, `;
  return `${before}${remaining} to grade${remaining > 1 ? `, ${Math.min(jobs, remaining)} at a time` : ''}\n\n`;
}

/**
 * Computes each submission's fingerprint and looks up its cached result. The cached result is ignored if the submission
 * has changed or must be regraded.
 *
 * @throws UsageError if `regrade` names an unknown submission.
 */
async function findCandidates(
  submissions: readonly Submission[],
  store: ResultStore,
  { grading, isSandboxed }: GraderOptions,
  regrade: readonly string[],
): Promise<readonly QueuedSubmission[]> {
  const names = submissions.flatMap(({ name }) => [name, dirname(name)]);
  const unknown = regrade.find((student) => !names.some((name) => belongsToStudent(student, name)));
  const suggestion = suggestSpelling(unknown ?? '', names);
  if (unknown !== undefined)
    throw new UsageError(
      `unknown submission "${unknown}"${suggestion === undefined ? '' : `; did you mean "${suggestion}"?`}`,
    );
  const program = sha256Hex(readFileSync(findBuiltProgram()));
  const candidates: QueuedSubmission[] = [];
  for (const submission of submissions) {
    const fingerprint = await hashGradingInputs(submission, { grading, isSandboxed, program });
    const known = regrade.some((student) => belongsToStudent(student, submission.name))
      ? undefined
      : store.read(submission.name, fingerprint);
    candidates.push({ submission, fingerprint, cachedResult: known });
  }
  return candidates;
}

/** Interval between updates of the progress line. */
const UPDATE_INTERVAL_MS = 1_000;

/**
 * Prints one line for each graded submission. On a terminal, it also shows a progress line with the running submissions
 * and the estimated time remaining.
 */
class GradingProgress {
  private readonly progressLine: ProgressLine;
  private readonly timer: NodeJS.Timeout;
  /** Grading time of each submission that ran without a failure, in seconds. */
  private readonly seconds: number[] = [];
  private done = 0;

  constructor(
    private readonly io: Io,
    private readonly queue: Pick<GradingQueue, 'state'>,
    /** Number of submissions to grade. */
    private readonly total: number,
  ) {
    this.progressLine = new ProgressLine(io);
    this.timer = setInterval(() => this.update(), UPDATE_INTERVAL_MS);
  }

  /** Prints the grade of a finished submission. */
  showResult({ grading, grades }: ClassGrades, submission: string): void {
    const grade = grades.find(({ result }) => result.submission === submission) as Grade;
    const place = `${String(++this.done).padStart(String(this.total).length)}/${this.total}`;
    const points = `${String(grade.total ?? '-').padStart(5)} of ${grading.maxPoints}`;
    if (grade.result.failure === undefined) this.seconds.push(grade.result.seconds);
    this.progressLine.clear();
    const note = getFirstFailureTitle(grade) || grade.reviewNotes.join('; ');
    printLine(this.io, `${place}  ${alignLeft(submission, 24)} ${points}  ${note}`.trimEnd());
    this.update();
  }

  close(): void {
    clearInterval(this.timer);
    this.progressLine.clear();
  }

  private update(): void {
    const width = (process.stderr.columns || 80) - 1;
    this.progressLine.show(truncate(escapeUnprintable(this.describe()), width));
  }

  private describe(): string {
    const { waiting, pendingRetries: undecided, active } = this.queue.state;
    const now = performance.now();
    const running = [...active]
      .map(([{ submission }, startedAt]) => `${submission.name} (${formatMinutes((now - startedAt) / 1_000)})`)
      .join(', ');
    const mean = this.seconds.reduce((sum, each) => sum + each, 0) / this.seconds.length;
    // Assume that the running submissions are half done.
    const left = mean * ((waiting + undecided) / active.size + 1 / 2);
    const end = Number.isFinite(left) ? `, about ${formatMinutes(left)} left` : '';
    return `${this.done} of ${this.total} graded${end}; ${waiting === 0 && undecided > 0 ? 'retrying one at a time: ' : 'grading: '}${running}`;
  }
}

/** Prints the submissions that were found, the paths that were skipped and the submissions that contain no program. */
function printSubmissions({ submissions, skipped, warnings }: ClassSubmissions, io: Io): void {
  const { length } = submissions;
  printLine(io, `found ${formatCount(length, 'submission')}: ${submissions.map(({ name }) => name).join(', ')}`);
  for (const warning of warnings) printLine(io, `warning  ${warning}`);
  for (const { path, reason } of skipped) printLine(io, `skipped  ${path}: ${reason}`);
  for (const { name, problem } of submissions) if (problem !== undefined) printLine(io, `problem  ${name}: ${problem}`);
}

/** Prints a line that may contain file names, which students choose and which can contain control characters. */
function printLine(io: Io, line: string): void {
  io.out(`${escapeUnprintable(line)}\n`);
}

/** Internal flag that makes `peerster grade` run as a worker for a single submission. It must be the first argument. */
const WORKER_FLAG = '--worker';

// Tests one program with `peerster conform` and with the default grade.
//
// A complete grade takes a minute and starts hundreds of processes, which is too slow for hundreds of mutants.
// `testInSteps` therefore runs the same checks and networks in parts, in virtual time if possible, and stops as soon as
// both graders have rejected the program. The grader's own code computes the points. `testOnSockets` runs the two
// commands as an instructor does.
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../scripts/lib/run.mjs';
import {
  CONFORMANCE_CHECKS,
  REQUIREMENTS,
  selectRequirements,
} from '../../../src/coursework/conformance/checks/all.js';
import type { ConformanceReport } from '../../../src/coursework/conformance/report.js';
import type { Requirement } from '../../../src/coursework/conformance/requirement.js';
import { gradeClass } from '../../../src/coursework/grader/grade-class.js';
import { type GradingConfig, parseGradingFile } from '../../../src/coursework/grader/grading-file.js';
import {
  EMPTY_OBSERVATIONS,
  readWorkerFile,
  type WorkerObservations,
  writeWorkerFile,
} from '../../../src/coursework/grader/worker-process.js';
import { DEFAULT_PROGRAM } from '../../../src/testbed/scenario/programs/external-program.js';

/** A program that is ready to run. */
export interface Subject {
  /** Path of dist/peerster.cjs. */
  readonly peerster: string;
  /** Command that runs Python. */
  readonly python: string;
  /** Directory with the program's files. */
  readonly directory: string;
  /** Directory for the graders' files. */
  readonly scratch: string;
  /** Name of a changed file, which determines the example node and the checks. */
  readonly file: string;
  /** Whether to accept a result on an overloaded machine. A mutant that floods the checker overloads it every time. */
  readonly isLastAttempt: boolean;
}

/** The reasons why the graders rejected a program. A reason is undefined if that grader accepted the program. */
export interface Verdicts {
  conform?: string | undefined;
  grade?: string | undefined;
  /** Requirements for which `peerster conform` printed a warning. */
  warnings: string[];
}

const [FILES, SEARCH] = [selectRequirements('files'), selectRequirements('search')];
// C5 concerns only the library's client, which is not mutated and always gets a warning.
const GOSSIP = REQUIREMENTS.filter((each) => ![...FILES, ...SEARCH, 'C5'].includes(each));
const GOSSIP_ON_SOCKETS = GOSSIP.filter((each) =>
  CONFORMANCE_CHECKS.some(({ requirements, needsSockets }) => needsSockets && each in requirements),
);

/** The default grade of homework 3. It is limited to what the example implements, because node.py has no files. */
function getGradingText(file: string): string {
  return file === 'node.py' ? 'waive: [files, search]' : 'homework: 3';
}

function getCommand({ python, file }: Subject): string {
  return `${python} ${file === 'node.py' ? file : 'search.py'}`;
}

type Step = 'networks' | { readonly only: readonly Requirement[]; readonly hasClient: boolean };

/** Returns the steps that can detect a change in a file, starting with those that kill the most mutants. */
function getSteps(file: string, { requirements }: GradingConfig): readonly Step[] {
  const withClient = (only: readonly Requirement[]) => ({ only, hasClient: true });
  const startWith = (first: readonly Requirement[], chapter: readonly Requirement[]) =>
    [...first.map((each) => [each]), chapter.filter((each) => !first.includes(each))].map(withClient);
  if (file === 'files.py') return [...startWith(['F10', 'F2'], FILES), withClient(SEARCH)];
  if (file === 'search.py') return [...startWith(['Q2', 'Q4'], SEARCH), withClient(FILES)];
  return [
    { only: GOSSIP.filter((each) => requirements.has(each)), hasClient: false },
    { only: GOSSIP, hasClient: false },
    'networks',
    withClient(GOSSIP_ON_SOCKETS),
  ];
}

/**
 * Runs the checks and networks that concern the changed file until both graders have rejected the program.
 *
 * @throws If the machine is overloaded or a grader fails.
 */
export async function testInSteps(subject: Subject): Promise<Verdicts> {
  const grading = parseGradingFile(getGradingText(subject.file), 'the default grading', () => '');
  const findDeduction = (observed: WorkerObservations): string | undefined => {
    const result = { ...observed, submission: 'mutant', fingerprint: '', steps: [], seconds: 0 };
    const failures = gradeClass(grading, [result]).grades.flatMap((grade) => grade.failures);
    // A smaller deduction disappears when the total is rounded.
    const isVisible = failures.reduce((sum, { cost }) => sum + cost, 0) > grading.rounding / 2;
    return isVisible ? failures[0]?.title : undefined;
  };
  const verdicts: Verdicts = { warnings: [] };
  const steps = getSteps(subject.file, grading);
  for (const step of steps) {
    // The last step covers another part of the node. It is too costly to run only for the chance of a lost point.
    if (step === steps.at(-1) && verdicts.conform !== undefined) break;
    if (step === 'networks') {
      verdicts.grade ??= findDeduction(await runNetworks(subject, grading));
      continue;
    }
    const canLosePoints = (each: Requirement) =>
      verdicts.grade === undefined && step.hasClient && grading.requirements.has(each);
    // The points that need no client belong to the first step.
    const only = verdicts.conform === undefined ? step.only : step.only.filter(canLosePoints);
    if (only.length === 0) continue;
    const client = step.hasClient ? ['--client', getCommand(subject)] : [];
    const { report, ...found } = await conform(subject, only, ['--interface', 'stdio', ...client]);
    verdicts.conform ??= found.conform;
    verdicts.warnings.push(...found.warnings);
    verdicts.grade ??= findDeduction({ ...EMPTY_OBSERVATIONS, conformance: report });
  }
  return verdicts;
}

/**
 * Runs all of `peerster conform` and `peerster grade` on sockets.
 *
 * @throws If the machine is overloaded or a grader fails.
 */
export async function testOnSockets(subject: Subject): Promise<Verdicts> {
  const { peerster, directory, scratch, file } = subject;
  const command = getCommand(subject);
  const only = file === 'node.py' ? GOSSIP : REQUIREMENTS;
  const { report: _, ...found } = await conform(subject, only, ['--client', command]);
  const output = mkdtempSync(join(scratch, 'grades-'));
  // The checks without points have just run.
  writeFileSync(`${output}.yaml`, `${getGradingText(file)}\nconformance: false\n`);
  const flags = ['--grading', `${output}.yaml`, '--output-dir', output, '--node', command, '--client', command];
  const graded = await run(process.execPath, [peerster, 'grade', directory, '--no-sandbox', ...flags]);
  const [line, points] = /(\S+) of 100.*/.exec(graded.stdout) ?? [];
  if (graded.status !== 0 || line === undefined) throw new Error(`peerster grade failed: ${graded.output}`);
  return { ...found, grade: points === '100' ? undefined : line };
}

async function conform(subject: Subject, only: readonly Requirement[], flags: readonly string[]) {
  const options = ['--json', '--directory', subject.directory, '--only', only.join(), ...flags];
  const argv = [subject.peerster, 'conform', ...options, '--', getCommand(subject)];
  const { status, stdout, output } = await run(process.execPath, argv);
  if (stdout === '') throw new Error(`peerster conform failed: ${output}`);
  const report: ConformanceReport = JSON.parse(stdout);
  const busy = report.requirements.find(({ reason }) => reason?.kind === 'machine-busy');
  if (busy !== undefined && !subject.isLastAttempt) throw new Error(busy.note);
  const select = (wanted: string) =>
    report.requirements.flatMap(({ requirement, state }) => (state === wanted ? [requirement] : []));
  const failed = report.failures.length > 0 ? 'crash' : select('failed').join(' ');
  const reason = failed || `exit status ${status} without a failed requirement`;
  return { report, conform: status === 0 ? undefined : reason, warnings: select('warning') };
}

/**
 * CPU time for the networks of one program, in seconds. A correct node needs less than 2 s, but a node that never stops
 * mongering keeps virtual time from advancing.
 */
const NETWORKS_CPU_LIMIT_SECONDS = 10;

/**
 * Runs the networks of a grading file in virtual time, in the grader's worker process. A network that does not finish
 * within the CPU limit has no result, so it costs no points and cannot raise the kill rate.
 */
async function runNetworks(subject: Subject, { networks, year }: GradingConfig): Promise<WorkerObservations> {
  const { peerster, directory, scratch } = subject;
  const program = { ...DEFAULT_PROGRAM, interface: 'stdio', node: getCommand(subject), directory } as const;
  const programs = [{ nodes: ['*'], program }];
  const worker = mkdtempSync(join(scratch, 'worker-'));
  writeWorkerFile(worker, 'job', {
    networks: networks.map((network) => ({ ...network, scenario: { ...network.scenario, programs } })),
    checks: [],
    year,
    program,
  });
  const argv = [process.execPath, peerster, 'grade', '--worker', worker];
  const { status, output } = await run('sh', [
    '-c',
    `ulimit -t ${NETWORKS_CPU_LIMIT_SECONDS}; exec "$@"`,
    'sh',
    ...argv,
  ]);
  // The status is undefined if the limit has killed the worker.
  if (status !== 0 && status !== undefined) throw new Error(`the grader's worker failed: ${output}`);
  return readWorkerFile(worker, 'observed');
}

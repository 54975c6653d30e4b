// The files of a graded class: pages, a table, and what Gradescope and CI read.
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { formatSeconds } from '../../testbed/checker/format.js';
import {
  formatCsv,
  formatCsvCell,
  formatJunit,
  type JunitCase,
  type JunitSuite,
} from '../../testbed/report/exports.js';
import { displayWidth } from '../../testbed/report/terminal/width.js';
import { type ClassGrades, firstReason, formatPoints, type Grade, type GradeFailure } from './grade-class.js';
import { classPage, studentPage } from './pages.js';

interface Report {
  readonly path: string;
  /** Undefined: there is none, and an older one is removed. */
  readonly text: string | undefined;
}

/** The texts among the reports of a class: `grades.csv`, `index.html`, `grades.xml` (JUnit), and a page and Gradescope's `results.json` for each submission, or only for one. */
export function* gradeReports(graded: ClassGrades, submission?: string): Generator<Report> {
  const names = fileNamesOf(graded.grades.map(({ result }) => result.submission));
  const nameOf = (submission: string) => names.get(submission) as string;
  yield { path: 'grades.csv', text: gradesToCsv(graded) };
  yield {
    path: 'index.html',
    text: classPage(graded, (submission) => `students/${encodeURIComponent(nameOf(submission))}.html`),
  };
  yield { path: 'grades.xml', text: gradesToJunit(graded) };
  const participants = graded.grades.filter(
    ({ result, remarks }) => result.participant !== undefined && remarks.length === 0,
  );
  if (participants.length > 0) yield { path: 'moodle/grades.csv', text: gradesToMoodle(participants) };
  for (const grade of graded.grades) {
    if (submission !== undefined && submission !== grade.result.submission) continue;
    const name = nameOf(grade.result.submission);
    const page = studentPage(graded.grading, grade);
    yield { path: `students/${name}.html`, text: page };
    if (participants.includes(grade))
      yield {
        path: `moodle/feedback/${name.replaceAll('_', '-')}_${grade.result.participant}_assignfeedback_file_/feedback.html`, // Moodle before 4.1 needs the last _
        text: page,
      };
    yield {
      path: `gradescope/${name}/results.json`,
      text: grade.total === undefined ? undefined : gradeToGradescope(grade),
    };
  }
}

/** Writes all reports into a directory, and removes those of submissions that are no longer there. */
export async function writeReports(directory: string, graded: ClassGrades): Promise<void> {
  removeReports(directory, new Set(fileNamesOf(graded.grades.map(({ result }) => result.submission)).values()));
  writeTexts(directory, graded);
  const { default: writeWorkbook } = await import('write-excel-file/node');
  const table = tableOf(graded);
  const columns = (table[0] ?? []).map((_, at) => ({
    width: Math.min(60, Math.max(...table.map((row) => displayWidth(`${row[at]}  `)))),
  }));
  await writeWorkbook(table, { stickyRowsCount: 1, columns }).toFile(join(directory, 'grades.xlsx'));
}

/** Writes the reports that are texts; of single submissions only those of `submission`, if it is given. */
export function writeTexts(directory: string, graded: ClassGrades, submission?: string): void {
  for (const { path, text } of gradeReports(graded, submission)) {
    const file = join(directory, path);
    ensureDirectory(dirname(file));
    if (text === undefined) rmSync(file, { force: true });
    else writeFileSync(file, text);
  }
}

/** Removes only what has both a page and a directory for Gradescope, and all of Moodle's, which are written anew: a directory may hold files of others, too. */
function removeReports(directory: string, kept: ReadonlySet<string>): void {
  const results = join(directory, 'gradescope');
  for (const name of existsSync(results) ? readdirSync(results) : []) {
    const page = join(directory, 'students', `${name}.html`);
    if (kept.has(name) || !existsSync(page)) continue;
    for (const file of [page, join(results, name, 'results.json')]) rmSync(file, { force: true });
  }
  const moodle = join(directory, 'moodle');
  for (const path of existsSync(moodle) ? readdirSync(moodle, { recursive: true, encoding: 'utf8' }) : [])
    if (['grades.csv', 'feedback.html'].includes(basename(path))) rmSync(join(moodle, path), { force: true }); // another command may be at it, too
}

/** Most characters of a name; file systems take 255 bytes. */
const LONGEST_NAME = 60;

/** A file name for each submission. No two are the same, also where capital letters do not matter. */
export function fileNamesOf(submissions: readonly string[]): ReadonlyMap<string, string> {
  const taken = new Set<string>();
  return new Map(
    submissions.map((submission) => {
      const plain =
        submission
          .normalize('NFC')
          .replaceAll(/[^\p{L}\p{N}_.-]+/gu, '-')
          .replace(/^[.-]+/, '')
          .slice(0, LONGEST_NAME)
          .replace(/\p{Cs}$/u, '') || 'submission'; // half a letter, which no link can have
      let name = plain;
      for (let count = 2; taken.has(name.toLowerCase()); count++) name = `${plain}-${count}`;
      taken.add(name.toLowerCase());
      return [submission, name];
    }),
  );
}

/** Spreadsheets take a file without it for one of their old encodings. */
const BYTE_ORDER_MARK = '\uFEFF';

/** The grades as CSV (RFC 4180). Where a comma stands in numbers, spreadsheets open `grades.xlsx` better, which has the same in it. */
export function gradesToCsv(graded: ClassGrades): string {
  const lines = tableOf(graded).map((row) => `${row.map(formatCsvCell).join(',')}\r\n`);
  return [BYTE_ORDER_MARK, ...lines].join('');
}

/** A row for each submission. The first columns have names that a course's own tables may be joined by. */
function tableOf({ grading, grades }: ClassGrades): (string | number)[][] {
  const parts = grades[0]?.parts ?? [];
  const head = [
    'student',
    ...parts.map(({ name, points }) => `${name} (${formatPoints(points)})`),
    'total',
    'max points',
    'first failure',
    'needs review',
    'seconds',
  ];
  return [head, ...grades.map((grade) => rowOf(grade, grading.maxPoints))];
}

function rowOf(grade: Grade, maximum: number): (string | number)[] {
  const { result, parts, total, doubts, remarks } = grade;
  const points = parts.map(({ earned }) => (total === undefined ? '' : Number(formatPoints(earned))));
  const toCheck = [...doubts, ...remarks].join('; ');
  return [result.submission, ...points, total ?? '', maximum, firstReason(grade), toCheck, Math.round(result.seconds)];
}

/** The columns of the worksheet by which Moodle takes grades for an assignment. It leaves out who has none, and refuses grades that are older than its own. */
function gradesToMoodle(grades: readonly Grade[]): string {
  const now = new Date().toISOString();
  const rows = grades.map(({ result, total = '' }) => [
    `Participant ${result.participant}`,
    result.submission,
    total,
    now,
  ]);
  return formatCsv([['Identifier', 'Full name', 'Grade', 'Last modified (grade)'], ...rows]);
}

/** Characters. Gradescope shows all of it on one page. */
const MOST_OUTPUT = 50_000;

/**
 * The `results.json` that an autograder of Gradescope leaves in /autograder/results: a test for each part, and all flaws in the text above them.
 * The score is the rounded total, which wins over the sum of the tests.
 */
export function gradeToGradescope({ result, parts, total, failures, doubts }: Grade): string {
  const text = [...doubts, ...failures.map(formatFlaw)].join('\n\n');
  const tests = parts.map(({ name, earned, points, why }) => ({
    name,
    score: Number(formatPoints(earned)),
    max_score: Number(formatPoints(points)),
    status: formatPoints(earned) === formatPoints(points) ? 'passed' : 'failed',
    output: why,
  }));
  const output = text === '' ? 'No problems found.' : text.slice(0, MOST_OUTPUT);
  const results = {
    score: total,
    execution_time: Math.round(result.seconds),
    output,
    output_format: 'text',
    test_output_format: 'text',
    tests,
  };
  return `${JSON.stringify(results, undefined, 2)}\n`;
}

/** The grades as JUnit XML: a suite for each submission, with a test case for each flaw, and one for each part without any. */
export function gradesToJunit({ grading, grades }: ClassGrades): string {
  return formatJunit(grading.name, grades.map(suiteOf));
}

function suiteOf({ result, parts, failures, doubts }: Grade): JunitSuite {
  const broken = failures.map(
    (flaw): JunitCase => ({ name: flaw.title, failure: { message: flaw.title, details: formatFlaw(flaw) } }),
  );
  const whole = parts.filter(({ earned, points }) => earned >= points).map(({ name }): JunitCase => ({ name }));
  const doubtful = doubts.map((doubt): JunitCase => ({ name: 'needs regrading', skipped: doubt }));
  return {
    name: result.submission,
    className: result.submission,
    seconds: result.seconds,
    cases: [...broken, ...whole, ...doubtful],
  };
}

/** A flaw with its evidence, as plain text. */
function formatFlaw({ title, details, expected, evidence, cost, command }: GradeFailure): string {
  return [
    cost === 0 ? `${title} (no points deducted)` : title,
    ...details.map((line) => `  ${line}`),
    ...(expected === undefined ? [] : [`  expected  ${expected}`]),
    ...evidence.map(({ at, who, says }) => `  ${formatSeconds(at)}  ${who}  ${says}`),
    `  to reproduce: ${command}`,
  ].join('\n');
}

// Writes the reports for a graded class: HTML pages, CSV and Excel tables, JUnit XML, and the import files for Moodle
// and Gradescope.
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ensureDirectory } from '../../system/ensure-directory.js';
import { formatSeconds } from '../../testbed/checker/format.js';
import { formatCsv, formatJunit, type JunitCase, type JunitSuite } from '../../testbed/report/exports.js';
import { formatCount } from '../../text/format.js';
import { displayWidth } from '../../text/width.js';
import { formatFailureTitle, type GradeFailure } from './feedback.js';
import { type ClassGrades, type Grade, getFirstFailureTitle } from './grade-class.js';
import type { MoodleImport } from './moodle-worksheet.js';
import { formatPoints } from './network-scores.js';
import { renderClassPage, renderStudentPage } from './pages.js';

/** The grades of a class, with the filled-in Moodle worksheet if the instructor has supplied one. */
export interface ReportedGrades extends ClassGrades {
  readonly moodle?: MoodleImport | undefined;
}

interface Report {
  readonly path: string;
  /** Contents of the file, or undefined to delete any existing file at `path`. */
  readonly text: string | undefined;
}

/**
 * Generates the text reports of a class: `grades.csv`, `index.html`, `grades.xml` (JUnit), the Moodle files, and an
 * HTML page and a Gradescope `results.json` for each submission.
 *
 * @param submission If given, per-submission reports are generated only for this submission.
 */
export function* generateReports(graded: ReportedGrades, submission?: string): Generator<Report> {
  const names = assignFileNames(graded.grades.map(({ result }) => result.submission));
  const nameOf = (submission: string) => names.get(submission) as string;
  yield { path: 'grades.csv', text: gradesToCsv(graded) };
  yield {
    path: 'index.html',
    text: renderClassPage(graded, (submission) => `students/${encodeURIComponent(nameOf(submission))}.html`),
  };
  yield { path: 'grades.xml', text: gradesToJunit(graded) };
  if (graded.moodle !== undefined) yield { path: 'moodle/grades.csv', text: graded.moodle.csv };
  for (const grade of graded.grades) {
    if (submission !== undefined && submission !== grade.result.submission) continue;
    const name = nameOf(grade.result.submission);
    const page = renderStudentPage(graded.grading, grade);
    yield { path: `students/${name}.html`, text: page };
    if (graded.moodle?.feedback.has(grade))
      yield {
        // Moodle versions before 4.1 require the trailing underscore in the directory name.
        path: `moodle/feedback/${name.replaceAll('_', '-')}_${grade.result.author?.id}_assignfeedback_file_/feedback.html`,
        text: page,
      };
    yield {
      path: `gradescope/${name}/results.json`,
      text: grade.total === undefined ? undefined : gradeToGradescope(grade),
    };
  }
}

/**
 * Writes all reports, including `grades.xlsx`, to a directory, and deletes the reports of submissions that no longer
 * exist.
 */
export async function writeReports(directory: string, graded: ReportedGrades): Promise<void> {
  removeReports(directory, new Set(assignFileNames(graded.grades.map(({ result }) => result.submission)).values()));
  writeTextReports(directory, graded);
  const { default: writeWorkbook } = await import('write-excel-file/node');
  const table = buildTable(graded);
  const columns = (table[0] ?? []).map((_, at) => ({
    width: Math.min(60, Math.max(...table.map((row) => displayWidth(`${row[at]}  `)))),
  }));
  await writeWorkbook(table, { stickyRowsCount: 1, columns }).toFile(join(directory, 'grades.xlsx'));
}

/**
 * Writes the text reports to a directory. If `submission` is given, the per-submission reports of other submissions are
 * not rewritten.
 */
export function writeTextReports(directory: string, graded: ReportedGrades, submission?: string): void {
  for (const { path, text } of generateReports(graded, submission)) {
    const file = join(directory, path);
    ensureDirectory(dirname(file));
    if (text === undefined) rmSync(file, { force: true });
    else writeFileSync(file, text);
  }
}

/**
 * Deletes the reports for submissions that no longer exist. Also deletes all Moodle reports, which the caller
 * regenerates. To avoid deleting unrelated files, a submission's reports are deleted only if both its HTML page and its
 * Gradescope directory exist.
 */
function removeReports(directory: string, currentNames: ReadonlySet<string>): void {
  const results = join(directory, 'gradescope');
  for (const name of existsSync(results) ? readdirSync(results) : []) {
    const page = join(directory, 'students', `${name}.html`);
    if (currentNames.has(name) || !existsSync(page)) continue;
    for (const file of [page, join(results, name, 'results.json')]) rmSync(file, { force: true });
  }
  const moodle = join(directory, 'moodle');
  // Use `force` because a concurrent grading command may have deleted the file already.
  for (const path of existsSync(moodle) ? readdirSync(moodle, { recursive: true, encoding: 'utf8' }) : [])
    if (['grades.csv', 'feedback.html'].includes(basename(path))) rmSync(join(moodle, path), { force: true });
}

/**
 * Maximum length of a report's base file name, in UTF-16 code units. The limit keeps names within the usual 255 bytes.
 */
const MAX_FILE_NAME_CHARS = 60;

/** Returns a safe file name for each submission. The names are unique even on a case-insensitive file system. */
export function assignFileNames(submissions: readonly string[]): ReadonlyMap<string, string> {
  const taken = new Set<string>();
  return new Map(
    submissions.map((submission) => {
      const plain =
        submission
          .normalize('NFC')
          .replaceAll(/[^\p{L}\p{N}_.-]+/gu, '-')
          .replace(/^[.-]+/, '')
          .slice(0, MAX_FILE_NAME_CHARS)
          // Truncation can split a surrogate pair, and a lone surrogate cannot be encoded in a URL.
          .replace(/\p{Cs}$/u, '') || 'submission';
      let name = plain;
      for (let count = 2; taken.has(name.toLowerCase()); count++) name = `${plain}-${count}`;
      taken.add(name.toLowerCase());
      return [submission, name];
    }),
  );
}

/**
 * Formats the grades as CSV (RFC 4180). In locales with a decimal comma, spreadsheet applications work better with
 * `grades.xlsx`, which contains the same table.
 */
export function gradesToCsv(graded: ClassGrades): string {
  // Without a byte order mark, spreadsheet applications assume a legacy encoding.
  return formatCsv(buildTable(graded), { bom: true, record_delimiter: 'windows' });
}

/**
 * Returns a header row and one row per submission. The first column contains the student's name, so that instructors
 * can join the table with their own records.
 */
function buildTable({ grading, grades }: ClassGrades): (string | number)[][] {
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
  return [head, ...grades.map((grade) => buildRow(grade, grading.maxPoints))];
}

function buildRow(grade: Grade, maximum: number): (string | number)[] {
  const { result, parts, total, reviewNotes, remarks } = grade;
  const points = parts.map(({ earned }) => (total === undefined ? '' : Number(formatPoints(earned))));
  const toCheck = [...reviewNotes, ...remarks].join('; ');
  return [
    result.submission,
    ...points,
    total ?? '',
    maximum,
    getFirstFailureTitle(grade),
    toCheck,
    Math.round(result.seconds),
  ];
}

/** Maximum length of the Gradescope output, in characters. Gradescope displays the entire output on one page. */
const MAX_GRADESCOPE_OUTPUT_CHARS = 50_000;

/**
 * Formats a grade as the `results.json` that a Gradescope autograder writes to /autograder/results. Each graded part
 * becomes a test, and the failures go into the top-level output. The top-level score is the rounded total, which
 * overrides the sum of the test scores.
 */
export function gradeToGradescope({ result, parts, total, failures, reviewNotes }: Grade): string {
  const text = [...reviewNotes, ...failures.map(formatFailure)].join('\n\n');
  const tests = parts.map(({ name, earned, points, explanation }) => ({
    name,
    score: Number(formatPoints(earned)),
    max_score: Number(formatPoints(points)),
    status: formatPoints(earned) === formatPoints(points) ? 'passed' : 'failed',
    output: explanation,
  }));
  const omitted = text.length - MAX_GRADESCOPE_OUTPUT_CHARS;
  const more = omitted > 0 ? `\n\n… and ${formatCount(omitted, 'more character')}` : '';
  const output = text === '' ? 'No problems found.' : text.slice(0, MAX_GRADESCOPE_OUTPUT_CHARS) + more;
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

/**
 * Formats the grades as JUnit XML with one suite per submission. Each failure becomes a failed test case, and each part
 * with full points becomes a passed test case, unless the submission has no grade.
 */
export function gradesToJunit({ grading, grades }: ClassGrades): string {
  return formatJunit(grading.name, grades.map(toJunitSuite));
}

function toJunitSuite({ result, parts, total, failures, reviewNotes }: Grade): JunitSuite {
  const failedCases = failures.map(
    (failure): JunitCase => ({
      name: failure.title,
      failure: { message: failure.title, details: formatFailure(failure) },
    }),
  );
  const passedCases = parts
    .filter(({ earned, points }) => total !== undefined && earned >= points)
    .map(({ name }): JunitCase => ({ name }));
  const skippedCases = reviewNotes.map((note): JunitCase => ({ name: 'needs review', skipped: note }));
  return {
    name: result.submission,
    className: result.submission,
    seconds: result.seconds,
    cases: [...failedCases, ...passedCases, ...skippedCases],
  };
}

/** Formats a failure and its evidence as plain text. */
function formatFailure(failure: GradeFailure): string {
  const { details, expected, evidence, command } = failure;
  return [
    formatFailureTitle(failure),
    ...details.map((line) => `  ${line}`),
    ...(expected === undefined ? [] : [`  expected  ${expected}`]),
    ...evidence.map(({ at, actor, content }) => `  ${formatSeconds(at)}  ${actor}  ${content}`),
    `  to reproduce: ${command}`,
  ].join('\n');
}

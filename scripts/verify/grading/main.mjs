// End-to-end check of the grader. Grades a class of synthetic submissions with the default grading file, starting from
// a Moodle archive and ending with a Moodle worksheet.
//
// Each submission is a copy of a node in test/fixtures, with or without an injected bug. Half of the submissions have a
// bug with the 2018 profile, and a fifth with the 2021 profile. Grading is interrupted once and then resumed. The check
// passes if every correct submission receives full points, and every other submission loses points or has a violation
// reported.
//
//   node scripts/verify/grading/main.mjs [--students=60] [--profile=2018] [--jobs=N]
//   node scripts/verify/grading/main.mjs --students=10 --profile=2021
import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { zipSync } from 'fflate';
import { requirePositiveInteger } from '../../lib/arguments.mjs';
import { readGoNodeVariants } from '../go-node-variants.mjs';
import { LAYOUTS } from './submission-layouts.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const SOURCES = `${root}test/fixtures/go-node`;
const CLASS = `${root}.cache/class`;
const { values } = parseArgs({
  options: {
    students: { type: 'string', default: '60' },
    profile: { type: 'string', default: '2018' },
    jobs: { type: 'string' },
  },
});
requirePositiveInteger('--students', values.students);

/** Course requirements for which a network run or `peerster conform` reliably detects violations. */
const DETECTABLE_REQUIREMENTS = ['G1', 'G2', 'G3', 'G5', 'G10', 'G13', 'G14', 'A1', 'W5'];

const VARIANTS = ['', ...readGoNodeVariants()];
const FAULTS = [
  ...readFileSync(`${root}test/fixtures/mutants.ts`, 'utf8').matchAll(/^ {2}'([a-z0-9-]+)': '([A-Z]\d+)',$/gm),
].flatMap(([, name, requirement]) => (DETECTABLE_REQUIREMENTS.includes(requirement) ? [name] : []));

/** Time after which the first grading run is interrupted. */
const INTERRUPT_AFTER_MINUTES = 4;

/**
 * Returns the source files of the Go test node, arranged in the given project layout. The sources are patched to enable
 * `variant` or `fault` by default.
 */
function submissionFiles({ variant = '', fault = '', layout = 'plain' }) {
  const read = (name) => readFileSync(join(SOURCES, name), 'utf8');
  const files = readdirSync(SOURCES, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== 'go.mod')
    .map(({ parentPath, name }) => join(parentPath, name).slice(SOURCES.length + 1));
  const main = read('main.go')
    .replace('os.Getenv("GO_NODE_MUTANT")', `os.Getenv("GO_NODE_MUTANT")+"${fault}"`)
    .replace('&variant, "variant", ""', `&variant, "variant", "${variant}"`);
  const arranged = LAYOUTS[layout](
    Object.fromEntries(files.map((name) => [name, name === 'main.go' ? main : read(name)])),
  );
  return Object.fromEntries(Object.entries(arranged).map(([name, text]) => [name, Buffer.from(text)]));
}

/** @typedef {[name: string, files: Record<string, Buffer>]} Submission */

/**
 * Returns a Go submission for a student. Correct and faulty submissions alternate, and the name's prefix indicates the
 * kind.
 *
 * @returns {Submission}
 */
function createGoSubmission(student) {
  const index = student >> 1;
  const [variant, fault, layout] = [VARIANTS, FAULTS, Object.keys(LAYOUTS)].map((all) => all[index % all.length]);
  return student % 2 === 0
    ? [`correct ${[variant, layout].filter(Boolean).join(' ')}`, submissionFiles({ variant, layout })]
    : [`faulty ${fault}`, submissionFiles({ fault })];
}

/**
 * Returns a submission that uses the course's 2021 protocol. Every fifth submission has a bug.
 *
 * @returns {Submission}
 */
function create2021Submission(student) {
  const source = readFileSync(`${root}test/fixtures/json-node/main.mjs`, 'utf8');
  const faults = ['counts-twice', 'answers-once'];
  const fault = student % 5 === 3 ? faults[Math.floor(student / 5) % faults.length] : '';
  const path = ['main.mjs', 'peer/main.mjs', 'node/src/index.mjs'][student % 3];
  return [
    fault ? `faulty ${fault}` : `correct ${path}`,
    { [path]: Buffer.from(source.replace("FAULT = ''", `FAULT = '${fault}'`)) },
  ];
}

/** Writes class.zip, with each submission in a directory that follows Moodle's naming scheme. */
function writeClass() {
  rmSync(CLASS, { recursive: true, force: true });
  mkdirSync(CLASS, { recursive: true });
  const createSubmission = values.profile === '2021' ? create2021Submission : createGoSubmission;
  const submissions = Array.from({ length: Number(values.students) }, (_, student) => {
    const [name, files] = createSubmission(student);
    return [
      `${name.replaceAll('/', ' ')} ${student}_${1_000 + student}_assignsubmission_file_`,
      { 'Peerster.zip': zipSync({ Peerster: files }) },
    ];
  });
  writeFileSync(`${CLASS}/class.zip`, zipSync(Object.fromEntries(submissions)));
}

/** Runs `peerster grade` and resolves to its exit status. If `minutes` is given, SIGINT is sent after that time. */
function grade(minutes) {
  const jobs = values.jobs === undefined ? [] : ['--jobs', values.jobs];
  const argv = [`${root}dist/peerster.cjs`, 'grade', 'class.zip', '--profile', values.profile, ...jobs];
  const grading = spawn(process.execPath, argv, { cwd: CLASS, stdio: 'inherit' });
  const timer = minutes && setTimeout(() => grading.kill('SIGINT'), minutes * 60_000);
  return new Promise((resolve) => grading.on('exit', (status) => (clearTimeout(timer), resolve(status))));
}

/** Returns the rows of the Moodle worksheet as objects keyed by column name. */
function readGrades() {
  const [head, ...lines] = readFileSync(`${CLASS}/grades/moodle/grades.csv`, 'utf8').trim().split(/\r?\n/);
  const columns = head.replace('\uFEFF', '').split(',');
  return lines.map((line) => Object.fromEntries(line.split(',').map((cell, at) => [columns[at], cell])));
}

writeClass();
const startedAt = performance.now();
const stopped = await grade(INTERRUPT_AFTER_MINUTES);
const status = await grade();
const minutes = (performance.now() - startedAt) / 60_000;
const grades = readGrades();
const hasFullPoints = (row) => Number(row.Grade) === 100;
const suites = readFileSync(`${CLASS}/grades/grades.xml`, 'utf8').matchAll(
  /<testsuite name="([^"]*)"[^>]* failures="[1-9]/g,
);
const reported = new Set([...suites].map(([, name]) => name));
const isGradedCorrectly = (row) =>
  row['Full name'].startsWith('correct') ? hasFullPoints(row) : !hasFullPoints(row) || reported.has(row['Full name']);
const incorrect = grades.filter((row) => row.Grade === '' || !isGradedCorrectly(row));
console.log(
  `${grades.length} submissions in ${minutes.toFixed(1)} minutes, exit statuses ${stopped} and ${status}; ${grades.filter(hasFullPoints).length} received full points; ${incorrect.length} incorrect grades`,
);
for (const row of incorrect) console.log(Object.values(row).join(' '));
process.exitCode = incorrect.length === 0 && grades.length === Number(values.students) ? 0 : 1;

// Measures how many wrong mutants of the example nodes `peerster conform` and the default grade reject. See "Mutation
// testing of the graders" in docs/development/long-running-checks.md.
//
//   node test/long/grader-mutants/main.mjs [--jobs=N] [--resume] [NAME_SUBSTRING]...
//
// The mutants derive from examples/node.py and from the guide's files.py and search.py. The default grade of homework 3
// kills a mutant if it deducts points, and `conform` if it exits with a nonzero status. The check fails in these cases:
// - A kill rate is below its minimum in summary.mjs.
// - `conform` exits with status 0 for a mutant that survivors.yaml does not list.
// - A grader rejects a control, which is a correct variant of an example, or a mutant that is listed as correct.
//
// A mutant runs only the checks that concern its file, and the controls also run both commands on sockets. The report
// also lists the mutants that survive only the grade, with the violated requirements that have no points.
//
// The arguments select the programs whose names contain one of them. `--resume` reuses the results in
// .cache/grader-mutants and runs the rest.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { requireKnownNames, requirePositiveInteger } from '../../../scripts/lib/arguments.mjs';
import { importTypeScript } from '../../../scripts/lib/import-typescript.mjs';
import { listControls, listMutants, listSurvivors, SOURCE_PATHS } from './programs.mjs';
import { summarize } from './summary.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const RESULTS = `${root}.cache/grader-mutants`;
/** Maximum number of times that a program is tested if the machine is overloaded or a grader fails. */
const MAX_ATTEMPTS = 3;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    // The checks on sockets spend most of their time waiting.
    jobs: { type: 'string', default: String(3 * availableParallelism()) },
    resume: { type: 'boolean', default: false },
  },
});
const jobs = Number(requirePositiveInteger('--jobs', values.jobs));
const controls = listControls();
const all = [...controls, ...listMutants()];
const names = all.map(({ name }) => name);
requireKnownNames('NAME_SUBSTRING', positionals, names, { matchSubstring: true });
const selected = all.filter(({ name }) => positionals.length === 0 || positionals.some((part) => name.includes(part)));

const { testInSteps, testOnSockets } = await importTypeScript('test/long/grader-mutants/graders.ts');
const work = mkdtempSync(`${tmpdir()}/peerster-mutants-`);
process.once('exit', () => rmSync(work, { recursive: true, force: true }));
process.once('SIGINT', () => process.exit(130));
// A mutant must not replace the bytecode that all programs share.
process.env['PYTHONDONTWRITEBYTECODE'] = '1';
mkdirSync(RESULTS, { recursive: true });

// Each check starts Python several times. Bypassing a version manager's wrapper and `site`, and compiling the modules
// once, shortens each start. Python compares the hash of each source file, so it ignores the bytecode of a changed file.
const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim();
const original = `${work}/original`;
cpSync(`${root}clients/python/src/gossipnode`, `${original}/gossipnode`, { recursive: true });
for (const [file, path] of SOURCE_PATHS) cpSync(path, `${original}/${file}`);
execFileSync(python, ['-m', 'compileall', '-fq', '--invalidation-mode=checked-hash', original]);

const peerster = `${root}dist/peerster.cjs`;
const hash = (data) => createHash('sha256').update(data).digest('hex').slice(0, 16);
const build = hash(readFileSync(peerster));

/** Returns the verdicts of both graders. A control must also pass the complete commands on sockets. */
async function test(program, isLastAttempt) {
  const scratch = mkdtempSync(`${work}/program-`);
  const directory = `${scratch}/node`;
  const isControl = controls.includes(program);
  mkdirSync(directory);
  for (const [file, path] of SOURCE_PATHS)
    writeFileSync(`${directory}/${file}`, program.files[file] ?? readFileSync(path));
  // Each check copies the directory, which is faster with links. The sandbox of `peerster grade` cannot follow them.
  for (const name of ['gossipnode', '__pycache__']) {
    if (isControl) cpSync(`${original}/${name}`, `${directory}/${name}`, { recursive: true });
    else symlinkSync(`${original}/${name}`, `${directory}/${name}`);
  }
  const subject = {
    peerster,
    python: `${python} -S`,
    directory,
    scratch,
    file: Object.keys(program.files)[0],
    isLastAttempt,
  };
  try {
    const verdicts = await testInSteps(subject);
    const isAccepted = (verdicts.conform ?? verdicts.grade) === undefined;
    return isControl && isAccepted ? await testOnSockets(subject) : verdicts;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

const results = [];
const pending = [];
for (const program of selected) {
  const path = `${RESULTS}/${hash(JSON.stringify(program))}.json`;
  if (values.resume && existsSync(path)) results.push(JSON.parse(readFileSync(path, 'utf8')));
  else pending.push({ program, path, attempt: 1 });
}
const outdated = results.filter((result) => result.build !== build).length;
if (values.resume) console.log(`reusing ${results.length} stored results, ${outdated} of them from another build`);

const errors = [];
async function testPending() {
  for (let task = pending.shift(); task !== undefined; task = pending.shift()) {
    const { program, path, attempt } = task;
    const { name } = program;
    const start = performance.now();
    try {
      const verdicts = await test(program, attempt === MAX_ATTEMPTS);
      const seconds = Math.round((performance.now() - start) / 1_000);
      const result = { name, isControl: controls.includes(program), build, ...verdicts };
      writeFileSync(path, JSON.stringify(result));
      results.push(result);
      const grade = result.grade === undefined ? 'full points' : 'lower';
      const outcome = `conform: ${result.conform ?? 'passed'}; grade: ${grade}`;
      console.log(`${results.length}/${selected.length}  ${name}  [${outcome}; ${seconds} s]`);
    } catch (error) {
      console.log(`attempt ${attempt} of ${MAX_ATTEMPTS} failed  ${name}: ${error.message}`);
      if (attempt < MAX_ATTEMPTS) pending.push({ ...task, attempt: attempt + 1 });
      else errors.push(`${name}: no result; run the check again with --resume`);
    }
  }
}
await Promise.all(Array.from({ length: jobs }, testPending));

results.sort((one, other) => names.indexOf(one.name) - names.indexOf(other.name));
const { lines, problems } = summarize(results, listSurvivors(), results.length === all.length);
const failures = [...errors, ...problems].map((problem) => `FAIL  ${problem}`);
console.log(['', ...lines, ...(failures.length === 0 ? ['PASS'] : failures)].join('\n'));
process.exitCode = failures.length === 0 ? 0 : 1;

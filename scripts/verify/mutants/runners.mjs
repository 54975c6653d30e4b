// Runs TypeScript, Python or Go test files, with or without a mutant. The source files are never modified.
//
// Each runner resolves to outcomes of the form `{ file, test, status, seconds }`. With a mutant, the run stops at the
// first failure, and a timeout counts as a failure. A runner throws if the tests cannot run, so a mutant that does not
// compile is not counted as caught.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { applyMutant } from '../../../test/mutants/apply.mjs';
import { run } from '../../check/run.mjs';
import { readGoOutcomes } from '../../clients/go.mjs';
import { readJunit } from '../../clients/junit.mjs';
import { ensureVirtualEnv, PYTEST_OPTIONS } from '../../clients/python.mjs';

/** Maximum duration of one test run with a mutant. */
const TIMEOUT_SECONDS = 240;
/** Exit status of the `timeout` command if the time limit expires. */
const TIMEOUT_EXIT_STATUS = 124;

const programEnv = () => ({ PEERSTER_PROGRAM: resolve('dist/peerster.cjs') });

const runWithTimeout = (argv, mutant, options) =>
  mutant === undefined
    ? run(argv[0], argv.slice(1), options)
    : run('timeout', [`${TIMEOUT_SECONDS}`, ...argv], options);

/** Adds a failed outcome if the run timed out before any test failed. Throws if the test runner itself failed. */
function addTimeoutFailure(outcomes, { status, output }, [file]) {
  if (status === 0 || outcomes.some((one) => one.status === 'failed')) return outcomes;
  if (status !== TIMEOUT_EXIT_STATUS)
    throw new Error(`the tests could not be run (status ${status}): ${output.trim().slice(-1_000)}`);
  return [...outcomes, { file, test: 'timeout', status: 'failed', seconds: TIMEOUT_SECONDS }];
}

async function runTypescript(files, mutant) {
  const report = `.cache/mutant-${mutant?.name ?? 'none'}.json`;
  rmSync(report, { force: true });
  const options = [
    '--project',
    'unit',
    '--project',
    'networks',
    '--reporter=json',
    `--outputFile=${report}`,
    '--no-file-parallelism',
  ];
  const env = mutant === undefined ? {} : { PEERSTER_MUTANT: mutant.name };
  const result = await runWithTimeout(
    ['node_modules/.bin/vitest', 'run', ...options, ...(mutant ? ['--bail=1'] : []), ...files],
    mutant,
    {
      env,
    },
  );
  const results = existsSync(report) ? JSON.parse(readFileSync(report, 'utf8')).testResults : [];
  rmSync(report, { force: true });
  const outcomes = results.flatMap(({ name, assertionResults }) =>
    assertionResults.map((one) => ({
      file: relative('.', name),
      test: one.fullName,
      status: one.status,
      seconds: (one.duration ?? 0) / 1000,
    })),
  );
  return addTimeoutFailure(outcomes, result, files);
}

/**
 * Runs pytest. If a mutant is given, it is applied to a copy of the package, and PYTHONPATH makes Python load that copy
 * instead of the installed package.
 */
async function runPython(files, mutant) {
  const bin = await ensureVirtualEnv();
  const directory = resolve(`.cache/mutant-${mutant?.name ?? 'none'}`);
  const env = programEnv();
  mkdirSync(directory, { recursive: true });
  if (mutant !== undefined) {
    cpSync('clients/python/src', directory, { recursive: true });
    writeFileSync(
      resolve(directory, relative('clients/python/src', mutant.file)),
      applyMutant(mutant, readFileSync(mutant.file, 'utf8')),
    );
    env.PYTHONPATH = directory;
  }
  const report = resolve(directory, 'report.xml');
  const options = [...PYTEST_OPTIONS, `--junit-xml=${report}`, ...(mutant ? ['-x'] : [])];
  const paths = files.map((file) => relative('clients/python', file));
  const result = await runWithTimeout([`${bin}/pytest`, ...options, ...paths], mutant, { cwd: 'clients/python', env });
  const outcomes = readJunit(report).map(({ name, status, seconds }) => {
    const [path, test] = name.split('::');
    return { file: `clients/python/${path}`, test, status, seconds };
  });
  rmSync(directory, { recursive: true });
  return addTimeoutFailure(outcomes, result, files);
}

/** Directories of the Go modules, with nested modules first. `go test` can test only one module at a time. */
const GO_MODULES = ['clients/go/gossipnode', 'clients/go'];
const moduleOf = (file) => GO_MODULES.find((directory) => file.startsWith(`${directory}/`));

async function runGo(files, mutant) {
  const outcomes = [];
  for (const module of new Set(files.map(moduleOf))) {
    const own = files.filter((file) => moduleOf(file) === module);
    outcomes.push(...(await runModule(module, own, mutant)));
  }
  return outcomes;
}

/** Runs all tests in the packages that contain `files`. A mutant is applied with Go's -overlay flag. */
async function runModule(module, files, mutant) {
  const overlay = resolve(`.cache/mutant-${mutant?.name ?? 'none'}`);
  const Replace = {};
  if (mutant !== undefined) {
    writeFileSync(`${overlay}.go`, applyMutant(mutant, readFileSync(mutant.file, 'utf8')));
    Replace[resolve(mutant.file)] = `${overlay}.go`;
  }
  writeFileSync(`${overlay}.json`, JSON.stringify({ Replace }));
  const packages = [...new Set(files.map((file) => `./${relative(module, dirname(file))}`))];
  const argv = [
    'go',
    'test',
    '-json',
    '-count=1',
    `-overlay=${overlay}.json`,
    ...(mutant ? ['-failfast'] : []),
    ...packages,
  ];
  const result = await runWithTimeout(argv, mutant, { cwd: module, env: programEnv() });
  for (const extension of ['go', 'json']) rmSync(`${overlay}.${extension}`, { force: true });
  const directories = [...new Set(files.map(dirname))];
  const sources = directories
    .flatMap((directory) => readdirSync(directory).map((name) => join(directory, name)))
    .filter((path) => path.endsWith('_test.go'));
  const fileOf = (test) => sources.find((path) => readFileSync(path, 'utf8').includes(`func ${test}(`));
  const outcomes = readGoOutcomes(module, result.stdout).map((one) => ({ ...one, file: fileOf(one.test) }));
  return addTimeoutFailure(outcomes, result, files);
}

/** Returns the test runner for the language of a source file or test file. */
export function runnerOf(file) {
  return { py: runPython, go: runGo }[file.split('.').at(-1)] ?? runTypescript;
}

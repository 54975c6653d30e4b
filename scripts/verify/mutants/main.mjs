// Mutation testing. Applies each mutant in test/mutants and runs the related tests, most relevant first, until one
// fails. At the end, prints a table with the number of mutants caught in each module, along with the size and normal
// running time of the test files that caught them.
//
//   node scripts/verify/mutants/main.mjs          tests all mutants
//   node scripts/verify/mutants/main.mjs NAME …   tests the named mutants, or all mutants of the named modules
import { mkdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { MUTANTS } from '../../../test/mutants/mutants.mjs';
import { ensureVirtualEnv } from '../../clients/python.mjs';
import { checkTool } from '../../lib/tools.mjs';
import { findRelatedTests } from './nearest-tests.mjs';
import { runnerOf } from './runners.mjs';

process.chdir(fileURLToPath(new URL('../../..', import.meta.url)));
/** Number of mutants to test in parallel, chosen for a two-core machine. */
const CONCURRENCY = 2;
/**
 * Number of test files in the first batch and in each later batch. The first batch is small because the most relevant
 * file usually catches the mutant. Later batches are limited in size because a timeout would wrongly count as catching
 * the mutant.
 */
const [FIRST_BATCH_SIZE, BATCH_SIZE] = [1, 6];

/**
 * Runs the tests related to a mutant, most relevant first. The result's `caught` field is the first test that failed,
 * if any.
 */
async function testMutant(mutant) {
  const runTests = runnerOf(mutant.file);
  const tests = findRelatedTests(mutant.file);
  const since = performance.now();
  let caught;
  let problem;
  try {
    for (
      let from = 0, to = FIRST_BATCH_SIZE;
      from < tests.length && caught === undefined;
      [from, to] = [to, to + BATCH_SIZE]
    )
      caught = (await runTests(tests.slice(from, to), mutant)).find(({ status }) => status === 'failed');
  } catch (error) {
    problem = error.message;
  }
  return { mutant, caught, problem, seconds: (performance.now() - since) / 1000 };
}

function reportMutant({ mutant: { module, name }, caught, problem = 'no test caught it', seconds }) {
  const verdict = caught === undefined ? problem : `caught by ${caught.file}: "${caught.test}"`;
  console.log(`${caught === undefined ? 'FAIL' : ' ok '}  ${module}: ${name}: ${verdict} (${seconds.toFixed(1)} s)`);
}

/**
 * Runs the test files against the unmodified code, to rule out tests that fail even without a mutant. Resolves to the
 * duration of each file in seconds, or NaN for a file with a failing test.
 */
async function runWithoutMutant(files) {
  const seconds = new Map();
  for (const runTests of new Set(files.map(runnerOf))) {
    const outcomes = await runTests(files.filter((file) => runnerOf(file) === runTests));
    for (const { file, test, status, seconds: own } of outcomes) {
      if (status === 'failed') console.log(`FAIL  without any mutant: ${file}: "${test}"`);
      seconds.set(file, status === 'failed' ? Number.NaN : (seconds.get(file) ?? 0) + own);
    }
  }
  return seconds;
}

function sum(numbers) {
  return numbers.reduce((total, number) => total + number, 0);
}

function reportModules(verdicts, secondsOf) {
  console.log(
    '\n| module | mutants | caught | test files | test lines | seconds |\n| --- | --- | --- | --- | --- | --- |',
  );
  for (const module of new Set(verdicts.map(({ mutant }) => mutant.module))) {
    const own = verdicts.filter(({ mutant }) => mutant.module === module);
    const caught = own.filter((one) => one.caught !== undefined);
    const files = [...new Set(caught.map((one) => one.caught.file))];
    const lines = sum(files.map((file) => readFileSync(file, 'utf8').split('\n').length - 1));
    const seconds = sum(files.map((file) => secondsOf.get(file) ?? Number.NaN));
    console.log(`| ${[module, own.length, caught.length, files.length, lines, seconds.toFixed(1)].join(' | ')} |`);
  }
}

function chooseMutants(names) {
  const unknown = names.find((text) => !MUTANTS.some(({ name, module }) => text === name || text === module));
  if (unknown === undefined)
    return MUTANTS.filter(({ name, module }) => names.length === 0 || names.includes(name) || names.includes(module));
  console.error(`unknown mutant or module "${unknown}": see the files in test/mutants`);
  return process.exit(2);
}

/**
 * Filters out mutants in languages that are not installed, and sets up the Python environment if any remaining mutant
 * needs it.
 */
async function skipMissingLanguages(mutants) {
  const [python, go] = [checkTool('python'), checkTool('go')];
  for (const skipReason of [python, go]) if (skipReason !== undefined) console.log(`SKIP  mutants: ${skipReason}`);
  if (python === undefined && mutants.some(({ file }) => file.endsWith('.py'))) await ensureVirtualEnv();
  return mutants.filter(({ file }) => !(python && file.endsWith('.py')) && !(go && file.endsWith('.go')));
}

mkdirSync('.cache', { recursive: true });
const pending = await skipMissingLanguages(chooseMutants(process.argv.slice(2)));
const verdicts = [];
const work = async () => {
  for (let mutant = pending.shift(); mutant !== undefined; mutant = pending.shift()) {
    const verdict = await testMutant(mutant);
    reportMutant(verdict);
    verdicts.push(verdict);
  }
};
await Promise.all(Array.from({ length: CONCURRENCY }, work));
const caughtBy = [...new Set(verdicts.flatMap(({ caught }) => (caught === undefined ? [] : [caught.file])))];
const secondsOf = await runWithoutMutant(caughtBy);
reportModules(verdicts, secondsOf);
const missed = verdicts.filter(({ caught }) => caught === undefined).length;
console.log(`${verdicts.length - missed} caught, ${missed} missed`);
process.exit(missed === 0 && ![...secondsOf.values()].some(Number.isNaN) ? 0 : 1);

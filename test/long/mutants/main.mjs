// Mutation testing. Checks that the test file of each mutant in test/long/mutants/mutants.mjs fails with the mutant and
// passes without it. Vitest applies the mutant in memory, so no source file is modified.
//
//   node test/long/mutants/main.mjs [MUTANT]...
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { requireKnownNames } from '../../../scripts/lib/arguments.mjs';
import { run, runOrThrow } from '../../../scripts/lib/run.mjs';
import { runCheck } from '../../../scripts/lib/run-check.mjs';
import { applyMutant } from './apply.mjs';
import { MUTANTS } from './mutants.mjs';

const VITEST = 'node_modules/.bin/vitest';
const RUN = ['run', '--tags-filter=not extended'];

const names = process.argv.slice(2);
requireKnownNames(
  'MUTANT',
  names,
  MUTANTS.map(({ name }) => name),
);
const mutants = MUTANTS.filter(({ name }) => names.length === 0 || names.includes(name));

await runCheck('each mutant has a unique name and quotes the current source code', () => {
  assert.equal(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length);
  for (const mutant of mutants) applyMutant(mutant, readFileSync(mutant.file, 'utf8'));
});

// The tests must detect each mutant with the seed that CI uses.
process.env.PEERSTER_DEFAULT_SEED = '1';
mkdirSync('.cache', { recursive: true });
for (const mutant of mutants) await runCheck(mutant.name, () => assertDetected(mutant));
const testFiles = new Set(mutants.map(({ testFile }) => testFile));
await runCheck('the tests pass without a mutant', () => runOrThrow(VITEST, [...RUN, ...testFiles]));

/**
 * Throws unless a test fails with the mutant. The exit status of Vitest is not enough, because it is also nonzero if
 * the mutant does not compile or the test file does not exist.
 */
async function assertDetected({ name, testFile }) {
  const report = `.cache/mutant-${name}.json`;
  rmSync(report, { force: true });
  const argv = [...RUN, '--bail=1', '--reporter=default', '--reporter=json', `--outputFile=${report}`, testFile];
  const { output } = await run(VITEST, argv, { env: { PEERSTER_MUTANT: name } });
  const isDetected = existsSync(report) && JSON.parse(readFileSync(report, 'utf8')).numFailedTests > 0;
  assert.ok(isDetected, `no test in ${testFile} failed with the mutant\n${output}`);
}

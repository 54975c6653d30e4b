// Runs all checks and tests, even after a failure. Ends with a summary whose last line is `N passed, N failed`.
//
//   node scripts/check/main.mjs all     everything
//   node scripts/check/main.mjs quick   static checks and unit tests (under a minute)
//
// Each static check counts as one test. See `printSummary` in outcomes.mjs for skipped and flaky tests.
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { precompileGo } from '../clients/go.mjs';
import { testClients } from '../clients/main.mjs';
import { printSummary } from './outcomes.mjs';
import { initDefaultSeed } from './retry.mjs';
import { runCheck } from './run.mjs';
import { runStaticChecks } from './static-checks.mjs';
import { runTests } from './vitest.mjs';

/** Runs the CPU-bound work at low priority, so that it does not delay the real-time tests. */
async function runCpuBoundChecks() {
  const checks = await runStaticChecks();
  return [...checks, ...(await runTests(['in-process'], { isLowPriority: true }))];
}

/**
 * Runs the test suites that start processes. Starting a process is CPU-intensive, so the suites run in stages rather
 * than all at once.
 */
async function runPrograms() {
  const built = (await Promise.all([runCheck('build', 'node', ['scripts/build/main.mjs']), precompileGo()])).flat();
  process.env.PEERSTER_BUILT = '1'; // Prevents test/support/build.ts from building again.
  const first = await runTests(['e2e']);
  // The web tests use only one worker, so the client tests can run at the same time.
  return [...built, ...first, ...(await Promise.all([runTests(['web']), testClients()])).flat()];
}

/**
 * Builds the documentation site. Only .ci/run enables this check, so that `make test` does not have to install the site
 * generator.
 */
function checkSite() {
  return runCheck('documentation site', 'node', ['scripts/docs/site.mjs', '--check']);
}

async function runAll() {
  const outcomes = (await Promise.all([runPrograms(), runCpuBoundChecks()])).flat();
  return process.env.PEERSTER_CHECK_SITE ? [...outcomes, ...(await checkSite())] : outcomes;
}

async function runQuick() {
  return (await Promise.all([runStaticChecks(), runTests(['unit'])])).flat();
}

const plan = { all: runAll, quick: runQuick }[process.argv[2]];
if (plan === undefined) {
  console.error('usage: node scripts/check/main.mjs all|quick');
  process.exit(2);
}
process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
// Unset NODE_EXTRA_CA_CERTS, which more than doubles Node's startup time. The tests do not need the certificates
// because they never connect to another machine.
delete process.env.NODE_EXTRA_CA_CERTS;
// Reduce garbage collection in the linter and the Go compiler. Both are short-lived Go programs and run faster this
// way.
process.env.GOGC ??= '400';
initDefaultSeed();
mkdirSync('.cache', { recursive: true });
const { counts, status } = printSummary(await plan());
writeFileSync('.cache/summary', `${counts}\n`);
process.exit(status);

// Runs the checks and the tests, all of them even if one fails, and ends with a list of what failed and the line `N passed, N failed`.
//
//   node scripts/check/main.mjs all     everything
//   node scripts/check/main.mjs quick   what takes under a minute
//
// Each check counts as one, and each test. What cannot be run on this machine is named in a line that begins with SKIP, and counted; with CI set
// that is a failure. Failed tests that wait for real time or other programs run once more at the end, by themselves.
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { testClients } from '../clients/main.mjs';
import { conclude } from './outcomes.mjs';
import { check } from './run.mjs';
import { runStaticChecks } from './static-checks.mjs';
import { runTests } from './vitest.mjs';

/** What needs nothing but the processor, and no built program: it leaves that to the tests that wait for real nodes, browsers and other programs. */
async function compute() {
  const checks = await runStaticChecks();
  return [...checks, ...(await runTests(['in-process'], { isPatient: true }))];
}

/** Tests that start programs: one kind after the other, since each start takes much of the processor, too. */
async function runPrograms() {
  const built = await check('the program builds', 'node', ['scripts/build/main.mjs']);
  process.env.PEERSTER_BUILT = '1'; // test/support/build.ts need not do it again
  const first = await runTests(['e2e']);
  // The browser's one worker and the clients leave each other room.
  return [...built, ...first, ...(await Promise.all([runTests(['web']), testClients()])).flat()];
}

async function runAll() {
  return (await Promise.all([runPrograms(), compute()])).flat();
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
// Node reads these certificates at each start, which takes it longer than the start itself. The tests start a thousand times, and reach no other machine.
delete process.env.NODE_EXTRA_CA_CERTS;
process.env.GOGC ??= '400'; // the linter and the compilers of Go end soon: to collect their garbage takes longer than to leave it
mkdirSync('.cache', { recursive: true });
const { counts, status } = await conclude(await plan());
writeFileSync('.cache/summary', `${counts}\n`);
process.exit(status);

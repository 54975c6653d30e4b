// Runs the full set of test variants, of which `make test` runs only a sample. Also regenerates all generated code and
// checks the npm package. Like `make test`, this check continues after a failure, retries real-time tests once and ends
// with a summary.
//
//   node scripts/verify/extended.mjs
import { fileURLToPath } from 'node:url';
import { printSummary } from '../check/outcomes.mjs';
import { initDefaultSeed } from '../check/retry.mjs';
import { runCheck } from '../check/run.mjs';
import { runTests } from '../check/vitest.mjs';
import { testClients } from '../clients/main.mjs';

const GENERATED = ['scripts/generate/checksums.json', 'src/gen', 'clients'];

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
initDefaultSeed();
// PEERSTER_LATE delays and reorders the API responses that the web UI receives.
const late = await runTests(['web'], { env: { PEERSTER_LATE: '1' } });
process.env.PEERSTER_THOROUGH = '1';
const outcomes = [
  late,
  await runTests(['e2e', 'web', 'simulation', 'networks']),
  await testClients(undefined, { isThorough: true }),
  await runCheck('code generation', 'make', ['--no-print-directory', 'generate']),
  await runCheck('generated code is committed', 'git', ['diff', '--exit-code', '--stat', '--', ...GENERATED]),
  await runCheck('npm package', 'node', ['scripts/release/check-package.mjs']),
];
process.exitCode = printSummary(outcomes.flat()).status;

// Runs examples/board/trial.py, which checks that the example counts every delivery exactly once while its processes
// are killed at random.
//
//   node scripts/verify/exactly-once.mjs [SECONDS]
import { resolve } from 'node:path';
import { ensureVirtualEnv } from '../clients/python.mjs';
import { requirePositiveInteger } from '../lib/arguments.mjs';
import { runStep } from '../lib/run-step.mjs';

for (const seconds of process.argv.slice(2)) requirePositiveInteger('SECONDS', seconds);
const bin = await ensureVirtualEnv();
runStep([`${bin}/python`, 'examples/board/trial.py', ...process.argv.slice(2)], {
  PEERSTER_PROGRAM: resolve('dist/peerster.cjs'),
  PYTHONPATH: 'clients/python/src',
});

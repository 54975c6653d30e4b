// Runs examples/board/trial.py, which kills the processes of the board example at random and checks that every delivery
// is still counted exactly once.
//
//   node test/long/exactly-once.mjs [SECONDS]   requires `make build venv`
import { resolve } from 'node:path';
import { requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { runStep } from '../../scripts/lib/run-step.mjs';

for (const seconds of process.argv.slice(2)) requirePositiveInteger('SECONDS', seconds);
runStep(['.cache/python/bin/python', 'examples/board/trial.py', ...process.argv.slice(2)], {
  PEERSTER_PROGRAM: resolve('dist/peerster.cjs'),
  PYTHONPATH: 'clients/python/src',
});

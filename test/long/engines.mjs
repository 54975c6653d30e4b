// Runs the differential test of the engines with more seeds than `make test-all`, or replays one seed.
//
//   node test/long/engines.mjs [--seeds=200 | --seed=7]
import { parseArgs } from 'node:util';
import { requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { runVitest } from '../../scripts/lib/run-step.mjs';

const { values } = parseArgs({ options: { seeds: { type: 'string', default: '200' }, seed: { type: 'string' } } });

runVitest(
  ['--project=e2e', '--reporter=verbose', '--maxConcurrency=4', 'test/e2e/testbed/engine-parity.test.ts'],
  values.seed === undefined
    ? { PEERSTER_SEEDS: requirePositiveInteger('--seeds', values.seeds) }
    : { PEERSTER_SEED: requirePositiveInteger('--seed', values.seed) },
);

// Runs the randomized network simulations with many more seeds than `make test-all`, or replays one seed.
//
//   node scripts/verify/simulation.mjs [--seeds=1000]   runs N seeds of the tests that generate whole networks
//   node scripts/verify/simulation.mjs --only=disks     runs only one of those tests
//   node scripts/verify/simulation.mjs --seed=7         replays one seed in every seeded simulation test
import { readdirSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { requireKnownNames, requirePositiveInteger } from '../lib/arguments.mjs';
import { runVitest } from '../lib/run-step.mjs';

const DIR = 'test/simulation';
/** Tests that generate a whole network from each seed. */
const NETWORK_TESTS = ['storms', 'disks', 'unicast', 'faulty-downloads', 'swarm', 'paths'];

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1000' },
    seed: { type: 'string' },
    only: { type: 'string', multiple: true },
  },
});
requireKnownNames('--only', values.only ?? [], NETWORK_TESTS);
const chosen = (values.only ?? NETWORK_TESTS).map((name) => `${DIR}/${name}.test.ts`);

if (values.seed === undefined) {
  const seeds = requirePositiveInteger('--seeds', values.seeds);
  const timeoutMs = Math.max(3_600_000, 10_000 * Number(seeds));
  runVitest([`--testTimeout=${timeoutMs}`, ...chosen], { PEERSTER_SEEDS: seeds });
} else {
  runVitest(['--reporter=verbose', ...(values.only === undefined ? findSeededTests() : chosen)], {
    PEERSTER_SEED: requirePositiveInteger('--seed', values.seed),
  });
}

function findSeededTests() {
  return readdirSync(DIR)
    .map((name) => `${DIR}/${name}`)
    .filter((path) => path.endsWith('.test.ts') && readFileSync(path, 'utf8').includes('seeds('));
}

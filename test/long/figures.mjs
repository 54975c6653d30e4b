// Recomputes the figures of more generated runs than `make test-all` does, or replays one seed. See test/oracle.
//
//   node test/long/figures.mjs [--seeds=1000 | --seed=7] [--jobs=N]
//
// The check covers `--json`, `--deliveries`, the plots of `--html`, GetReport and the tables of a sweep. It also checks
// relations between runs, and that the measured rates of faults match the network file. A failure prints the wrong
// figures, the network and the command that replays its seed. A field without an expected value is a failure too.
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { runStep } from '../../scripts/lib/run-step.mjs';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1000' },
    seed: { type: 'string' },
    jobs: { type: 'string', default: String(availableParallelism()) },
  },
});

const pytest = ['.cache/python/bin/pytest', '--quiet', 'test/oracle'];

if (values.seed === undefined)
  runStep([...pytest, `--numprocesses=${requirePositiveInteger('--jobs', values.jobs)}`], {
    PEERSTER_SEEDS: requirePositiveInteger('--seeds', values.seeds),
  });
else runStep(pytest, { PEERSTER_SEED: requirePositiveInteger('--seed', values.seed) });

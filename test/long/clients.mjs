// Runs the specification that all clients share with new seeds, or replays one seed.
//
//   node test/long/clients.mjs [--seeds=1000 | --seed=7] [--client=go]...
import { parseOptions, requireKnownNames, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { runVitest } from '../../scripts/lib/run-step.mjs';

const CLIENTS = ['typescript', 'go', 'python-sync', 'python-asyncio'];

const { seeds, seed, client } = parseOptions('[--seeds=1000 | --seed=N] [--client=NAME]...', {
  seeds: { type: 'string', default: '1000' },
  seed: { type: 'string' },
  client: { type: 'string', multiple: true, default: CLIENTS },
});
requireKnownNames('--client', client, CLIENTS);

runVitest(
  [
    '--project=e2e',
    '--reporter=verbose',
    '--hideSkippedTests',
    `--testNamePattern=the (${client.join('|')}) client`,
    'test/clients/live/contract.test.ts',
  ],
  seed === undefined
    ? { PEERSTER_SEEDS: requirePositiveInteger('--seeds', seeds) }
    : { PEERSTER_SEED: requirePositiveInteger('--seed', seed) },
);

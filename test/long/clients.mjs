// Runs the specification that all clients share with new seeds, or replays one seed.
//
//   node test/long/clients.mjs [--seeds=1000 | --seed=7] [--client=go]...
//
// The scenarios of test/clients/contract run in the TypeScript, Go, synchronous Python and asyncio clients, on a
// standalone node, on real sockets and in an emulated network. They watch a node's messages and a network's messages
// and members, and check that a restart restores links and that a wait for a version vector respects epochs. Some
// watches use a client from `from_env`. Outside the fixed sample of `make test-all`, a few scenarios wait a minute for
// the default timeout after losing the server.
//
// The driver checks the delivered items, the clock, the duration of reads, the order of concurrent lifecycle calls, and
// that no process, thread, goroutine or listener remains. A failure prints the steps and the command that replays them.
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

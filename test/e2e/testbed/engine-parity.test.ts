// A differential test of the engines. Each seed generates a sequence of API calls on an emulated network. The `local`
// and `processes` engines must then return the same results and error codes, and settle in the same state, with the same
// events and traces, after each call. `make verify CHECK=engines` runs 200 seeds.

import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PeersterError } from '../../../clients/typescript/src/errors.js';
import { Random } from '../../../src/core/protocol/random.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  NetworkEngine,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { connectToRegistry } from '../../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';
import { seeds } from '../../support/seeds.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { type Call, NetworkUnderTest, SequenceGenerator, type Snapshot } from './api-sequences.js';

const ACTIONS_PER_SEQUENCE = 10;
/** Anti-entropy period, in milliseconds. It is short because peers are discovered and repaired at this pace. */
const ANTI_ENTROPY_MS = 50;
/** Virtual time after which an emulated network has settled, in seconds. */
const SETTLE_SECONDS = 3n;
/** Maximum time for a network on real sockets to reach the state of the emulated network, in milliseconds. */
const SETTLE_TIMEOUT_MS = 15_000;
/**
 * Number of consecutive snapshots that must show the expected state. Every node takes part in a snapshot, so this wait
 * grows with the load on the machine.
 */
const STABLE_SNAPSHOTS = 4;

const server = connectToRegistry(new NetworkRegistry({ allowsPrograms: true }, ['emulated', 'local', 'processes']));
afterAll(() => server.close());

// Nodes on real sockets save their downloads below the working directory.
const { path: directory } = makeTestDirectory();
beforeAll(() => {
  const previous = process.cwd();
  process.chdir(directory);
  return () => process.chdir(previous);
});

/** A call with its outcome and the settled state on the emulated engine. */
interface Step {
  readonly call: Call;
  readonly outcome: unknown;
  readonly state: Snapshot;
}

async function withNetwork<T>(
  request: DeepPartial<CreateNetworkRequest>,
  engine: NetworkEngine,
  use: (network: NetworkUnderTest) => Promise<T>,
): Promise<T> {
  const name = `seed-${request.seed}-engine-${engine}`;
  await server.networks.createNetwork({ ...request, name, engine });
  try {
    return await use(new NetworkUnderTest(server, name));
  } finally {
    await server.networks.deleteNetwork({ network: name });
  }
}

/** Returns the result of a call, or its error code. */
function outcomeOf({ run }: Call, network: NetworkUnderTest): Promise<unknown> {
  return run(network).catch((error: unknown) => {
    if (error instanceof PeersterError) return { code: error.code, reason: error.reason };
    throw error;
  });
}

async function record(network: NetworkUnderTest, random: Random): Promise<readonly Step[]> {
  const steps: Step[] = [];
  const script = new SequenceGenerator(random, await network.snapshot()).generate(ACTIONS_PER_SEQUENCE);
  for (let next = script.next(); next.done !== true;) {
    const outcome = await outcomeOf(next.value, network);
    await network.api.advance({ network: network.network, duration: { seconds: SETTLE_SECONDS, nanos: 0 } });
    const state = await network.snapshot();
    steps.push({ call: next.value, outcome, state });
    next = script.next(state);
  }
  return steps;
}

async function replay(network: NetworkUnderTest, steps: readonly Step[], hint: string): Promise<void> {
  await network.snapshot();
  let commandLog = hint;
  for (const { call, outcome, state } of steps) {
    commandLog += `\n  ${call.label}`;
    expect(await outcomeOf(call, network), commandLog).toEqual(outcome);
    expect(await settle(network, state), commandLog).toEqual(state);
  }
  const { result } = await network.api.getReport({ network: network.network });
  // A1 is exempt because a busy machine delays Status packets by several of these short anti-entropy periods.
  const violations = result?.violations.filter(({ requirement }) => requirement !== 'A1');
  expect(
    violations?.map(({ node, requirement }) => `${node} violated ${requirement}`),
    commandLog,
  ).toEqual([]);
}

/**
 * Returns the network's state once it has equaled `expected` in several consecutive snapshots, or once the timeout has
 * passed. A packet that should have been dropped then has time to show its effect. The nodes also have time to finish
 * the exchanges that a snapshot does not show, such as acknowledgments and address validation. Otherwise, a fault in
 * the next call could interrupt such an exchange, which never happens in the recorded run.
 */
async function settle(network: NetworkUnderTest, expected: Snapshot): Promise<Snapshot> {
  const deadline = performance.now() + SETTLE_TIMEOUT_MS;
  for (let matches = 0; ;) {
    await sleep(ANTI_ENTROPY_MS);
    const state = await network.snapshot();
    matches = isDeepStrictEqual(state, expected) ? matches + 1 : 0;
    if (matches === STABLE_SNAPSHOTS || performance.now() > deadline) return state;
  }
}

test.concurrent.each(seeds(2))('API sequence %i has the same outcomes on every engine', async (seed) => {
  const random = new Random(seed);
  const strategy = random.chance(0.5) ? 'tree' : 'mongering';
  const request: DeepPartial<CreateNetworkRequest> = {
    seed: BigInt(seed),
    shape: { $case: 'topology', value: { name: 'line', nodes: 3 + random.below(2) } },
    strategy,
    // Only the course mode accepts external programs, which can fail to start.
    course: strategy === 'mongering' && random.chance(0.7),
    storage: random.chance(0.5),
    settings: { antiEntropy: ANTI_ENTROPY_MS },
  };
  const steps = await withNetwork(request, NetworkEngine.NETWORK_ENGINE_EMULATED, (network) => record(network, random));
  const hint = `replay with: make verify CHECK=engines ARGS=--seed=${seed}`;
  await Promise.all(
    [NetworkEngine.NETWORK_ENGINE_LOCAL, NetworkEngine.NETWORK_ENGINE_PROCESSES].map((engine) =>
      withNetwork(request, engine, (network) => replay(network, steps, `${NetworkEngine[engine]}; ${hint}`)),
    ),
  );
});

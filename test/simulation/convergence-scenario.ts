// A simulation of the testbed's promise for private messages: once AwaitConverged has returned, a recipient can restart
// without receiving a message again. The topology, the link faults and the messages are derived from the seed.

import { toDuration } from '../../clients/typescript/src/durations.js';
import { PeersterError } from '../../clients/typescript/src/errors.js';
import { Random } from '../../src/core/protocol/random.js';
import type { CreateNetworkRequest, DeepPartial } from '../../src/gen/peerster/v1alpha/network.js';
import { connectInProcess } from '../../src/testbed/server/in-process-connection.js';
import type { ModeName } from '../support/simulator.js';

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
const TOPOLOGIES = ['line', 'ring', 'star', 'tree', 'complete'];
const ROUNDS = 4;
const TIMEOUT = toDuration(300_000);

/** Returns the problems that the seed reveals. */
export async function restartAfterConvergence(seed: number, mode: ModeName): Promise<readonly string[]> {
  const random = new Random(seed).fork('convergence');
  const pick = (): string => NAMES[random.below(NAMES.length)] as string;
  const server = connectInProcess();
  const { networks } = server;
  const readTexts = async (node: string): Promise<string[]> =>
    (await server.node({ node }).listMessages({})).messages.map(({ text }) => text);
  const failures: string[] = [];
  try {
    await networks.createNetwork({ ...drawNetwork(random, mode), seed: BigInt(seed) });
    for (const node of NAMES) await server.node({ node }).sendMessage({ text: `from ${node}` });
    await networks.awaitConverged({ timeout: TIMEOUT });
    await networks.addFaults({
      faults: [
        { kind: { $case: 'loss', value: random.chance(0.3) ? 0 : 0.3 * random.fraction() } },
        { kind: { $case: 'duplication', value: random.chance(0.7) ? 0 : 0.2 } },
      ],
    });
    for (let round = 0; round < ROUNDS; round++) {
      const destination = pick();
      for (let count = 1 + random.below(5); count > 0; count--) {
        const request = { text: `letter ${round}.${count}`, destination, bestEffort: random.chance(0.2) };
        await server.node({ node: pick() }).sendMessage(request).catch(ignoreNoRoute);
      }
      await networks.awaitConverged({ timeout: TIMEOUT });
      await networks.restartNodes({ nodes: { names: [destination] } });
      await networks.advance({ duration: toDuration(10_000) });
      const texts = await readTexts(destination);
      for (const text of texts.filter((each, index) => texts.indexOf(each) !== index))
        failures.push(`${text} arrived twice at ${destination}`);
    }
  } finally {
    await server.close();
  }
  return [...new Set(failures)];
}

function drawNetwork(random: Random, mode: ModeName): DeepPartial<CreateNetworkRequest> {
  const value = { min: toDuration(1), max: toDuration(1 + random.below(100)) };
  const name = TOPOLOGIES[random.below(TOPOLOGIES.length)] as string;
  return {
    shape: { $case: 'topology', value: { name, nodes: NAMES.length } },
    links: { loss: 0, delay: { distribution: { $case: 'uniform', value } } },
    storage: true,
    ...(mode === 'course' ? { course: true } : random.chance(0.3) && { cluster: 'test', membership: true }),
  };
}

/** A node has no route to itself, and may find none to another node under loss. */
function ignoreNoRoute(error: unknown): void {
  if (!(error instanceof PeersterError) || error.reason !== 'NO_ROUTE') throw error;
}

// Counts the datagrams that the nodes of a converged network send.

import { setTimeout as sleep } from 'node:timers/promises';
import { handleRequests } from '../harness/handle-requests.js';
import { publish } from './messages.js';
import { countSentDatagrams, openNetwork, waitForEntries } from './network.js';

interface InSyncParams {
  readonly topology: string;
  readonly extensions: number;
  readonly seconds: number;
}

/** Time for rumor mongering to die down after the last delivery. */
const SETTLE_TIME_MS = 3_000;

handleRequests({
  /** Returns the mean and the maximum number of datagrams that a node sends per second after convergence. */
  async run({ topology, extensions, seconds }: InSyncParams) {
    const nodes = await openNetwork({ nodes: 10, topology, extensions, seed: 5 });
    const allDelivered = waitForEntries(nodes, 100, 30_000);
    publish(nodes, 0, 100);
    if (!(await allDelivered)) throw new Error('100 messages did not reach all nodes within 30 s');
    await sleep(SETTLE_TIME_MS);
    const before = nodes.map((node) => countSentDatagrams([node]));
    await sleep(seconds * 1_000);
    const rates = nodes.map((node, index) => (countSentDatagrams([node]) - (before[index] as number)) / seconds);
    return { mean: rates.reduce((sum, rate) => sum + rate) / rates.length, busiest: Math.max(...rates) };
  },
});

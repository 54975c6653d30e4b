// Counts the datagrams that the nodes of a converged network send.

import { setTimeout as sleep } from 'node:timers/promises';
import { answer } from '../harness/answer.js';
import { publish } from './messages.js';
import { datagramsOut, openNetwork, waitForEntries } from './network.js';

interface InSyncFacts {
  readonly topology: string;
  readonly extensions: number;
  readonly seconds: number;
}

/** Time for rumor mongering to die down after the last delivery. */
const TAIL_MS = 3_000;

answer({
  /** Returns the mean and the maximum number of datagrams that a node sends per second after convergence. */
  async run({ topology, extensions, seconds }: InSyncFacts) {
    const nodes = await openNetwork({ nodes: 10, topology, extensions, seed: 5 });
    const whole = waitForEntries(nodes, 100, 30_000);
    publish(nodes, 0, 100);
    if (!(await whole)) throw new Error('100 messages did not reach all nodes within 30 s');
    await sleep(TAIL_MS);
    const before = nodes.map((node) => datagramsOut([node]));
    await sleep(seconds * 1_000);
    const rates = nodes.map((node, index) => (datagramsOut([node]) - (before[index] as number)) / seconds);
    return { mean: rates.reduce((sum, rate) => sum + rate) / rates.length, busiest: Math.max(...rates) };
  },
});

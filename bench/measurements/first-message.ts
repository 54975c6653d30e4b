// Measures how long a restarted node's first message waits for the node's earlier epochs on a healthy network.

import { EmbeddedNode } from '../../src/api/embedded-node.js';
import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';

const RUNS = 15;

/** Returns the median time from a restarted node's first `send` until its peer has the message. */
async function restartAndSend(settings: { readonly idRecoveryTimeout?: number }): Promise<Metrics> {
  const peer = await EmbeddedNode.open({ name: 'peer' });
  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const node = await EmbeddedNode.open({ name: 'publisher', peers: [peer], settings });
    const startedAt = performance.now();
    await peer.awaitMessage(await node.send(`run ${run}`));
    times.push(performance.now() - startedAt);
    await node.close();
  }
  await peer.close();
  return { milliseconds: times.sort((a, b) => a - b)[Math.floor(RUNS / 2)] as number };
}

export const firstMessage: Measurement = {
  name: 'first-message',
  description:
    'Delivery of the first message of a node that has just restarted without a disk, and first fetches its earlier epochs. The baseline does not wait for them',
  repetitions: 5,
  jobs: [
    { name: 'baseline', run: () => restartAndSend({ idRecoveryTimeout: 0 }) },
    { name: 'default', run: () => restartAndSend({}) },
  ],
  rows: [
    metricRow('first-message.baseline', 'First message without the wait', 'ms', ['baseline', 'milliseconds']),
    metricRow('first-message.default', 'First message after a restart', 'ms', ['default', 'milliseconds']),
    ratioRow('first-message.ratio', 'First message ÷ baseline', 'milliseconds', ['default', 'baseline']),
  ],
};

// Measures how a large on-disk log delays the startup of a node.

import { join } from 'node:path';
import { type Measurement, type Metrics, metricRow, readMetric } from '../harness/measurement.js';
import { callOnce, withDirectory } from '../harness/process.js';
import { startNode } from '../harness/program.js';

async function secondsUntilReady(directory: string): Promise<number> {
  const node = await startNode(`--data=${directory}`);
  await node.stop();
  return node.milliseconds / 1_000;
}

async function run(directory: string): Promise<Metrics> {
  await callOnce('log-store', 'fill', { messages: 1_000_000, directory });
  return { full: await secondsUntilReady(directory), empty: await secondsUntilReady(join(directory, 'empty')) };
}

export const log: Measurement = {
  name: 'log',
  description: 'Time until `peerster node` is ready with a million messages in its on-disk log',
  repetitions: 1,
  jobs: [{ name: 'start', toleratesDrops: true, run: () => withDirectory(run) }],
  rows: [
    {
      id: 'log.ready.ratio',
      description: 'Startup with a million stored messages ÷ with an empty log',
      unit: '×',
      value: (round) => readMetric(round, 'start', 'full') / readMetric(round, 'start', 'empty'),
    },
    metricRow('log.ready.seconds', 'Startup with a million stored messages', 's', ['start', 'full']),
  ],
};

// Measures the append throughput and startup time of the on-disk log.

import { join } from 'node:path';
import {
  type Job,
  type Measurement,
  type Metrics,
  metricRow,
  type Row,
  ratioRow,
  readMetric,
} from '../harness/measurement.js';
import { type Worker, withDirectory, withWorkers } from '../harness/process.js';
import { startNode } from '../harness/program.js';

const WRITERS = [1, 64, 1_000];
const DURATION_MS = 1_500;
const MILLION = 1_000_000;

const job = (name: string, run: (worker: Worker, directory: string) => Promise<Metrics>): Job => ({
  name,
  hasNoDatagrams: true,
  run: () => withDirectory((directory) => withWorkers((start) => run(start('log-store'), directory))),
});

async function timeToReady(directory: string): Promise<number> {
  const node = await startNode(`-data=${directory}`);
  await node.stop();
  return node.milliseconds / 1_000;
}

const appendRows = (writers: number): Row[] => [
  ratioRow(`log.append.${writers}.ratio`, `synced 150-byte appends, concurrency ${writers}: rate ÷ baseline`, 'rate', [
    `append-${writers}`,
    `bare-${writers}`,
  ]),
  metricRow(`log.append.${writers}.rate`, `synced 150-byte appends, concurrency ${writers}: rate`, '/s', [
    `append-${writers}`,
    'rate',
  ]),
];

/** Compares the on-disk log with a loop that only writes and syncs the same number of bytes. */
export const log: Measurement = {
  name: 'log',
  description: 'The on-disk log (src/node/storage/log). The baseline is a plain write and fdatasync loop',
  repetitions: 5,
  jobs: [
    ...WRITERS.flatMap((writers) => [
      job(`bare-${writers}`, (worker, directory) => worker.call('bare', { writers, ms: DURATION_MS, directory })),
      job(`append-${writers}`, (worker, directory) => worker.call('append', { writers, ms: DURATION_MS, directory })),
    ]),
    job('open', async (worker, directory) => {
      await worker.call('fill', { messages: MILLION, directory });
      return worker.call('open', { directory });
    }),
    job('ready', async (worker, directory) => {
      await worker.call('fill', { messages: MILLION, directory });
      return { seconds: await timeToReady(directory), secondsWithout: await timeToReady(join(directory, 'empty')) };
    }),
  ],
  rows: [
    ...WRITERS.flatMap(appendRows),
    metricRow('log.open.seconds', 'time to open a log with a million messages', 's', ['open', 'seconds']),
    metricRow('log.ready.seconds', 'time until `peerster node` is ready with that log', 's', ['ready', 'seconds']),
    {
      id: 'log.ready.ratio',
      description: 'time until ready ÷ time with an empty log',
      unit: '×',
      value: (round) => readMetric(round, 'ready', 'seconds') / readMetric(round, 'ready', 'secondsWithout'),
    },
    {
      id: 'log.open.missing',
      description: 'messages missing after reopening',
      unit: '',
      value: (round) => MILLION - readMetric(round, 'open', 'messages'),
    },
  ],
};

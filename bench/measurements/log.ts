// Measures the append throughput and startup time of the on-disk log.

import { join } from 'node:path';
import {
  type Figures,
  figure,
  figureRow,
  type Job,
  type Measurement,
  type Row,
  ratioRow,
} from '../harness/measurement.js';
import { type Worker, withDirectory, withWorkers } from '../harness/process.js';
import { startNode } from '../harness/program.js';

const WRITERS = [1, 64, 1_000];
const MS = 1_500;
const MILLION = 1_000_000;

const job = (name: string, run: (worker: Worker, directory: string) => Promise<Figures>): Job => ({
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
  ratioRow(
    `log.append.${writers}.ratio`,
    `synced 150-byte appends, concurrency ${writers}: rate ÷ baseline`,
    'rate',
    [`append-${writers}`, `bare-${writers}`],
  ),
  figureRow(`log.append.${writers}.rate`, `synced 150-byte appends, concurrency ${writers}: rate`, '/s', [`append-${writers}`, 'rate']),
];

/** Compares the on-disk log with a loop that only writes and syncs the same number of bytes. */
export const log: Measurement = {
  name: 'log',
  about: 'The on-disk log (src/node/storage/log). The baseline is a plain write and fdatasync loop',
  repetitions: 5,
  jobs: [
    ...WRITERS.flatMap((writers) => [
      job(`bare-${writers}`, (worker, directory) => worker.ask('bare', { writers, ms: MS, directory })),
      job(`append-${writers}`, (worker, directory) => worker.ask('append', { writers, ms: MS, directory })),
    ]),
    job('open', async (worker, directory) => {
      await worker.ask('fill', { messages: MILLION, directory });
      return worker.ask('open', { directory });
    }),
    job('ready', async (worker, directory) => {
      await worker.ask('fill', { messages: MILLION, directory });
      return { seconds: await timeToReady(directory), secondsWithout: await timeToReady(join(directory, 'empty')) };
    }),
  ],
  rows: [
    ...WRITERS.flatMap(appendRows),
    figureRow('log.open.seconds', 'time to open a log with a million messages', 's', ['open', 'seconds']),
    figureRow('log.ready.seconds', 'time until `peerster node` is ready with that log', 's', ['ready', 'seconds']),
    {
      id: 'log.ready.ratio',
      about: 'time until ready ÷ time with an empty log',
      unit: '×',
      value: (round) => figure(round, 'ready', 'seconds') / figure(round, 'ready', 'secondsWithout'),
    },
    {
      id: 'log.open.missing',
      about: 'messages missing after reopening',
      unit: '',
      value: (round) => MILLION - figure(round, 'open', 'messages'),
    },
  ],
};

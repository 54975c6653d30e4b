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
    `messages of 150 bytes, ${writers} writers that wait each until its own is synced: ÷ the bare loop's`,
    'rate',
    [`append-${writers}`, `bare-${writers}`],
  ),
  figureRow(`log.append.${writers}.rate`, `messages a second, ${writers} writers`, '/s', [`append-${writers}`, 'rate']),
];

/** Compares the on-disk log with a loop that only writes and syncs the same number of bytes. */
export const log: Measurement = {
  name: 'log',
  about: 'The log on disk (src/node/storage/log), against a loop of write and fdatasync with nothing around it.',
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
    figureRow('log.open.seconds', 'opening a log of a million messages', 's', ['open', 'seconds']),
    figureRow('log.ready.seconds', '`peerster node` with that log, to its ready line', 's', ['ready', 'seconds']),
    {
      id: 'log.ready.ratio',
      about: 'the same ÷ that of a node with an empty log',
      unit: '×',
      value: (round) => figure(round, 'ready', 'seconds') / figure(round, 'ready', 'secondsWithout'),
    },
    {
      id: 'log.open.missing',
      about: 'messages that are not there then',
      unit: '',
      value: (round) => MILLION - figure(round, 'open', 'messages'),
    },
  ],
};

// Measures the memory use of an idle node: in the core alone, in a shared process, and in its own process.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Figures, figure, figureRow, type Measurement } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';
import { startNode } from '../harness/program.js';

const MANY = 50;

async function ownProcess(): Promise<Figures> {
  const node = await startNode();
  await sleep(1_000);
  const kilobytes = Number(/^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${node.pid}/status`, 'latin1'))?.[1]);
  await node.stop();
  return { bytes: kilobytes * 1_024 };
}

const resident = (nodes: number) => (): Promise<Figures> => askOnce('memory', 'resident', { nodes }, ['--expose-gc']);

export const memory: Measurement = {
  name: 'memory',
  about: 'Memory use of idle nodes',
  repetitions: 3,
  jobs: [
    { name: 'idle', run: () => askOnce('memory', 'idle', { count: 20_000 }, ['--expose-gc']) },
    { name: 'one', run: resident(1) },
    { name: 'many', run: resident(MANY) },
    { name: 'process', run: ownProcess },
  ],
  rows: [
    figureRow('memory.idle-core', 'core node with four peers, mean of 20,000', 'bytes', [
      'idle',
      'bytes',
    ]),
    {
      id: 'memory.in-one-process',
      about: `RSS per additional node with sockets and API, ${MANY} nodes in one process`,
      unit: 'MB',
      value: (round) => (figure(round, 'many', 'bytes') - figure(round, 'one', 'bytes')) / (MANY - 1) / 1e6,
    },
    {
      id: 'memory.process',
      about: 'RSS of a `peerster node` process',
      unit: 'MB',
      value: (round) => figure(round, 'process', 'bytes') / 1e6,
    },
  ],
};

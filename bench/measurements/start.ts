// Measures the memory of a new node.

import { execFileSync } from 'node:child_process';
import { type Measurement, type Metrics, readMetric } from '../harness/measurement.js';
import { startNode } from '../harness/program.js';

async function ready(): Promise<Metrics> {
  const node = await startNode();
  const kilobytes = Number(execFileSync('ps', ['-o', 'rss=', '-p', String(node.pid)], { encoding: 'utf8' }));
  await node.stop();
  return { megabytes: kilobytes / 1_024 };
}

/** Returns the resident memory of an empty Node.js process. */
async function emptyMemory(): Promise<Metrics> {
  const bytes = Number(execFileSync(process.execPath, ['-p', 'process.memoryUsage.rss()'], { encoding: 'utf8' }));
  return { megabytes: bytes / 2 ** 20 };
}

export const start: Measurement = {
  name: 'start',
  description: 'The resident memory of a node that has just started',
  repetitions: 3,
  jobs: [
    { name: 'ready', run: ready },
    { name: 'empty-memory', run: emptyMemory },
  ],
  rows: [
    {
      id: 'start.ready.memory',
      description: 'Memory of a new node above that of an empty Node.js process',
      unit: 'MB',
      value: (round) => readMetric(round, 'ready', 'megabytes') - readMetric(round, 'empty-memory', 'megabytes'),
    },
  ],
};

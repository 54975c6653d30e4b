// Measures the memory use of an idle node: in the core alone, in a shared process, and in its own process.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Measurement, type Metrics, metricRow, readMetric } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';
import { startNode } from '../harness/program.js';

const SHARED_PROCESS_NODES = 50;

async function measureNodeProcess(): Promise<Metrics> {
  const node = await startNode();
  await sleep(1_000);
  const kilobytes = Number(/^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${node.pid}/status`, 'latin1'))?.[1]);
  await node.stop();
  return { bytes: kilobytes * 1_024 };
}

const resident = (nodes: number) => (): Promise<Metrics> => callOnce('memory', 'resident', { nodes }, ['--expose-gc']);

export const memory: Measurement = {
  name: 'memory',
  description: 'Memory use of idle nodes',
  repetitions: 3,
  jobs: [
    { name: 'idle', run: () => callOnce('memory', 'idle', { count: 20_000 }, ['--expose-gc']) },
    { name: 'one', run: resident(1) },
    { name: 'many', run: resident(SHARED_PROCESS_NODES) },
    { name: 'process', run: measureNodeProcess },
  ],
  rows: [
    metricRow('memory.idle-core', 'core node with four peers, mean of 20,000', 'bytes', ['idle', 'bytes']),
    {
      id: 'memory.in-one-process',
      description: `RSS per additional node with sockets and API, ${SHARED_PROCESS_NODES} nodes in one process`,
      unit: 'MB',
      value: (round) =>
        (readMetric(round, 'many', 'bytes') - readMetric(round, 'one', 'bytes')) / (SHARED_PROCESS_NODES - 1) / 1e6,
    },
    {
      id: 'memory.process',
      description: 'RSS of a `peerster node` process',
      unit: 'MB',
      value: (round) => readMetric(round, 'process', 'bytes') / 1e6,
    },
  ],
};

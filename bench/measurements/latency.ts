// Measures broadcast latency against plain UDP sockets.

import { type Job, type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const PROGRAMS = {
  bare: { program: 'bare' },
  tree: { program: 'peerster', strategy: 'tree' },
  mongering: { program: 'peerster', strategy: 'mongering' },
} as const;

function jobOf([name, program]: [string, object]): Job {
  const params = { ...program, nodes: 10, topology: 'regular:4', messages: 400, seed: 5 };
  return { name, run: (): Promise<Metrics> => callOnce('latency', 'run', params) };
}

export const latency: Measurement = {
  name: 'latency',
  description:
    'Time from publication to the last delivery among ten nodes in one process, for 400 messages of 100 bytes sent one at a time',
  repetitions: 3,
  jobs: Object.entries(PROGRAMS).map(jobOf),
  rows: [
    ...['tree', 'mongering'].flatMap((name) => [
      ratioRow(`latency.${name}.bare-ratio`, `Latency, ${name}: median ÷ bare UDP`, 'median', [name, 'bare']),
      metricRow(`latency.${name}.datagrams`, `Latency, ${name}: datagrams`, '/delivery', [
        name,
        'datagramsPerDelivery',
      ]),
    ]),
    ...Object.keys(PROGRAMS).flatMap((name) => [
      metricRow(`latency.${name}.median`, `Latency, ${name}: median`, 'ms', [name, 'median']),
      metricRow(`latency.${name}.p99`, `Latency, ${name}: 99th percentile`, 'ms', [name, 'p99']),
      metricRow(`latency.${name}.first`, `Latency, ${name}: median of each node's first message`, 'ms', [
        name,
        'first',
      ]),
    ]),
  ],
};

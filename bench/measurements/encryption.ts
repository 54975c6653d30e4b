// Measures what a cluster key adds to the broadcast latency.

import { type Job, type Measurement, metricRow, ratioRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const CLUSTERS = ['plain', 'encrypted'] as const;

function jobOf(cluster: (typeof CLUSTERS)[number]): Job {
  const network = { nodes: 10, topology: 'regular:4', extensions: 1, strategy: 'tree', cluster, seed: 5 };
  return { name: cluster, run: () => callOnce('latency', 'run', { ...network, program: 'peerster', messages: 2_000 }) };
}

export const encryption: Measurement = {
  name: 'encryption',
  description:
    'Time from publication to the last delivery in a cluster of ten nodes in one process, with and without a key, for 2,000 messages of 100 bytes sent one at a time',
  repetitions: 5,
  jobs: CLUSTERS.map(jobOf),
  rows: [
    ratioRow('encryption.latency.ratio', 'Latency, encrypted: median ÷ unencrypted', 'median', ['encrypted', 'plain']),
    metricRow('encryption.encrypted.median', 'Latency in a cluster, encrypted: median', 'ms', ['encrypted', 'median']),
    metricRow('encryption.plain.median', 'Latency in a cluster, unencrypted: median', 'ms', ['plain', 'median']),
  ],
};

// Measures broadcast latency against plain UDP sockets and against the gossipsub implementation of js-libp2p.

import { spawnSync } from 'node:child_process';
import { type Job, type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

/** Directory with a separate package.json for js-libp2p, which is not a dependency of Peerster. */
const GOSSIPSUB = 'bench/gossipsub';

const PROGRAMS = {
  bare: { program: 'bare' },
  gossipsub: { program: 'gossipsub' },
  tree: { program: 'peerster', strategy: 'tree' },
  mongering: { program: 'peerster', strategy: 'mongering' },
} as const;

function jobOf([name, program]: [string, object]): Job {
  const params = { ...program, nodes: 10, topology: 'regular:4', messages: 400, seed: 5 };
  const run = (): Promise<Metrics> => callOnce('latency', 'run', params);
  return name === 'gossipsub' ? { name, toleratesDrops: true, run } : { name, run };
}

/** Installs js-libp2p if it is missing. Returns an error message if the installation fails. */
function installGossipsub(): string | undefined {
  const { status } = spawnSync(process.execPath, ['scripts/build/install.mjs', 'run', GOSSIPSUB], { stdio: 'inherit' });
  return status === 0 ? undefined : `the dependencies of ${GOSSIPSUB} could not be installed`;
}

export const latency: Measurement = {
  name: 'latency',
  description:
    'Time from publication to the last delivery among ten nodes in one process, for 400 messages of 100 bytes sent one at a time',
  repetitions: 3,
  checkPrerequisites: (jobs) => (jobs.some(({ name }) => name === 'gossipsub') ? installGossipsub() : undefined),
  jobs: Object.entries(PROGRAMS).map(jobOf),
  rows: [
    ...['tree', 'mongering'].flatMap((name) => [
      ratioRow(`latency.${name}.bare-ratio`, `Latency, ${name}: median ÷ bare UDP`, 'median', [name, 'bare']),
      ratioRow(`latency.${name}.gossipsub-ratio`, `Latency, ${name}: median ÷ gossipsub`, 'median', [
        name,
        'gossipsub',
      ]),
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

// Measures the background traffic of converged networks.

import { type Job, type Measurement, type Metrics, metricRow, type Row } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const NETWORKS = ['ring', 'regular:4'].flatMap((topology) =>
  [0, 1].map((extensions) => {
    const wire = extensions === 0 ? 'plain' : 'extension';
    const description = `${extensions === 0 ? 'no extensions' : 'extensions'}, ${topology}`;
    return { name: `${wire}.${topology.replace(':', '')}`, description, topology, extensions };
  }),
);

/** Runs all networks concurrently to save time. They are nearly idle, so they do not affect each other. */
const job: Job = {
  name: 'networks',
  async run() {
    const results = await Promise.all(
      NETWORKS.map((network) => callOnce<Metrics>('in-sync', 'run', { ...network, seconds: 10 })),
    );
    return Object.fromEntries(
      NETWORKS.flatMap(({ name }, index) =>
        Object.entries(results[index] as Metrics).map(([key, value]) => [`${name}.${key}`, value]),
      ),
    );
  },
};

export const inSync: Measurement = {
  name: 'in-sync',
  description: 'Datagram rate in a converged, idle network of ten nodes over 10 s',
  repetitions: 3,
  jobs: [job],
  rows: NETWORKS.flatMap(({ name, description }): Row[] => [
    metricRow(`in-sync.${name}.busiest`, `${description}: busiest node`, '/s', [job.name, `${name}.busiest`]),
    metricRow(`in-sync.${name}.mean`, `${description}: mean per node`, '/s', [job.name, `${name}.mean`]),
  ]),
};

// Measures the background traffic of converged networks.

import { type Figures, figureRow, type Job, type Measurement, type Row } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

const NETWORKS = ['ring', 'regular:4'].flatMap((topology) =>
  [0, 1].map((extensions) => {
    const wire = extensions === 0 ? 'plain' : 'extension';
    const about = `${extensions === 0 ? 'no extensions' : 'extensions'}, ${topology}`;
    return { name: `${wire}.${topology.replace(':', '')}`, about, topology, extensions };
  }),
);

/** Runs all networks concurrently to save time. They are nearly idle, so they do not affect each other. */
const job: Job = {
  name: 'networks',
  async run() {
    const found = await Promise.all(
      NETWORKS.map((network) => askOnce<Figures>('in-sync', 'run', { ...network, seconds: 10 })),
    );
    return Object.fromEntries(
      NETWORKS.flatMap(({ name }, index) =>
        Object.entries(found[index] as Figures).map(([key, value]) => [`${name}.${key}`, value]),
      ),
    );
  },
};

export const inSync: Measurement = {
  name: 'in-sync',
  about: 'Datagram rate in a converged, idle network of ten nodes over 10 s',
  repetitions: 3,
  jobs: [job],
  rows: NETWORKS.flatMap(({ name, about }): Row[] => [
    figureRow(`in-sync.${name}.busiest`, `${about}: busiest node`, '/s', [job.name, `${name}.busiest`]),
    figureRow(`in-sync.${name}.mean`, `${about}: mean per node`, '/s', [job.name, `${name}.mean`]),
  ]),
};

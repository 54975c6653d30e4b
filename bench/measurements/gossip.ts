// Measures the CPU cost of gossip among ten UDP nodes in one process against a minimal dgram loop.

import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const BURST = { nodes: 10, topology: 'regular:4', extensions: 1, messages: 4_000, seed: 5 };

const NETWORKS = Object.entries({
  tree: { description: 'tree', strategy: 'tree' },
  disk: { description: 'tree with an on-disk log', strategy: 'tree', data: true },
  mongering: { description: 'mongering', strategy: 'mongering' },
  plain: { description: 'mongering without extensions', strategy: 'mongering', extensions: 0 },
});

export const gossip: Measurement = {
  name: 'gossip',
  description: 'A burst of 4,000 messages of 100 bytes among ten nodes in one process, after one warm-up burst',
  repetitions: 3,
  jobs: [
    { name: 'baseline', run: () => callOnce('dgram-loop', 'run', { ms: 1_000 }) },
    ...NETWORKS.map(([name, network]) => ({
      name,
      run: () => callOnce<Metrics>('gossip', 'run', { ...BURST, ...network }),
    })),
  ],
  rows: [
    metricRow('gossip.baseline.cpu', 'Bare UDP: CPU', 'µs/datagram', ['baseline', 'cpu']),
    ...NETWORKS.flatMap(([name, { description }]) => [
      ratioRow(`gossip.${name}.ratio`, `Burst, ${description}: CPU per delivery ÷ bare datagram`, 'cpu', [
        name,
        'baseline',
      ]),
      metricRow(`gossip.${name}.cpu`, `Burst, ${description}: CPU`, 'µs/delivery', [name, 'cpu']),
      metricRow(`gossip.${name}.rate`, `Burst, ${description}: deliveries`, '/s', [name, 'rate']),
      metricRow(`gossip.${name}.datagrams`, `Burst, ${description}: datagrams`, '/delivery', [name, 'datagrams']),
    ]),
  ],
};

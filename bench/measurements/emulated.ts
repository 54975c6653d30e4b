// Measures the CPU time and live heap of the emulator.

import { type Measurement, metricRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const NODES = 20_000;
const ONE_RUMOR = { from: 'n1', once: 0 };

/** Each workload overrides keys of bench/large-network.yaml. */
const WORKLOADS = {
  mongering: {
    description: 'one rumor, mongering',
    keys: { nodes: NODES, strategy: 'mongering', workload: ONE_RUMOR },
  },
  tree: { description: 'one rumor, tree', keys: { nodes: NODES, strategy: 'tree', workload: ONE_RUMOR } },
  'many-rumors': {
    description: '60 rumors, tree',
    keys: {
      nodes: 400,
      strategy: 'tree',
      workload: Array.from({ length: 60 }, (_, index) => ({ from: `n${index + 1}`, once: `${index} ms` })),
    },
  },
};

export const emulated: Measurement = {
  name: 'emulated',
  description: 'Emulated random 8-regular graphs, including setup and report',
  repetitions: 3,
  jobs: Object.entries(WORKLOADS).map(([name, { keys }]) => ({
    name,
    toleratesDrops: true,
    run: () => callOnce('emulated', 'run', { keys }, ['--expose-gc']),
  })),
  rows: Object.entries(WORKLOADS).flatMap(([name, { description }]) => [
    metricRow(`emulated.${name}.cpu`, `Emulator, ${description}: CPU`, 'µs/delivery', [name, 'cpu']),
    metricRow(`emulated.${name}.heap`, `Emulator, ${description}: live heap`, 'bytes/delivery', [name, 'heap']),
    metricRow(`emulated.${name}.datagrams`, `Emulator, ${description}: datagrams`, '/delivery', [name, 'datagrams']),
  ]),
};

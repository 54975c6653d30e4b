// Measures the CPU time and live heap of the emulator against a flat model of rumor mongering.

import { type Job, type Measurement, metricRow, type Row, ratioRow } from '../harness/measurement.js';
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

/** A network of the size that a sweep runs thousands of times. */
const SMALL_NETWORK = { nodes: 100, strategy: 'tree', workload: { every: '500 ms', messages: 10 } };

function job(name: string, worker: string, params: object): Job {
  return { name, toleratesDrops: true, run: () => callOnce(worker, 'run', params, ['--expose-gc']) };
}

function cpuRows(name: string, description: string): Row[] {
  return [
    ratioRow(`emulated.${name}.ratio`, `Emulator, ${description}: CPU ÷ flat model`, 'cpu', [name, 'baseline']),
    metricRow(`emulated.${name}.cpu`, `Emulator, ${description}: CPU`, 'µs/delivery', [name, 'cpu']),
  ];
}

export const emulated: Measurement = {
  name: 'emulated',
  description: 'Emulated random 8-regular graphs, including setup and report. The baseline is a flat model',
  repetitions: 3,
  jobs: [
    job('baseline', 'flat-model', { nodes: NODES, runs: 20 }),
    ...Object.entries(WORKLOADS).map(([name, { keys }]) => job(name, 'emulated', { keys, runs: 1 })),
    job('small', 'emulated', { keys: SMALL_NETWORK, runs: 50 }),
  ],
  rows: [
    metricRow('emulated.baseline.cpu', 'Flat model: CPU', 'µs/delivery', ['baseline', 'cpu']),
    metricRow('emulated.baseline.datagrams', 'Flat model: datagrams', '/delivery', ['baseline', 'datagrams']),
    ...Object.entries(WORKLOADS).flatMap(([name, { description }]) => [
      ...cpuRows(name, description),
      metricRow(`emulated.${name}.heap`, `Emulator, ${description}: live heap`, 'bytes/delivery', [name, 'heap']),
      metricRow(`emulated.${name}.datagrams`, `Emulator, ${description}: datagrams`, '/delivery', [name, 'datagrams']),
    ]),
    ratioRow('emulated.tree.mongering-ratio', 'Emulator, one rumor: CPU of tree ÷ mongering', 'cpu', [
      'tree',
      'mongering',
    ]),
    ...cpuRows('small', '50 runs of 100 nodes, tree'),
  ],
};

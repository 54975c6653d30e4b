// Measures broadcast latency against plain UDP sockets and against the gossipsub implementation of js-libp2p.

import { spawnSync } from 'node:child_process';
import {
  interleave,
  interleavedRatioRow,
  type Job,
  type Measurement,
  type Metrics,
  metricRow,
  type Row,
  ratioRow,
} from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

/** Directory with a separate package.json for js-libp2p, which is not a dependency of Peerster. */
const GOSSIPSUB = 'bench/gossipsub';

const PROGRAMS = {
  bare: { program: 'bare' },
  gossipsub: { program: 'gossipsub' },
  tree: { program: 'peerster', strategy: 'tree' },
  mongering: { program: 'peerster', strategy: 'mongering' },
} as const;
type Program = keyof typeof PROGRAMS;

/** The network sizes, and the implementations to measure at each size. */
const NETWORKS: readonly { readonly nodes: number; readonly programs: readonly ['bare', 'tree', ...Program[]] }[] = [
  { nodes: 10, programs: ['bare', 'tree', 'mongering', 'gossipsub'] },
  { nodes: 50, programs: ['bare', 'tree', 'gossipsub'] },
];

function jobOf(program: Program, nodes: number): Job {
  const params = { ...PROGRAMS[program], nodes, topology: 'regular:4', extensions: 1, messages: 1_000, seed: 5 };
  const run = (): Promise<Metrics> => callOnce('latency', 'run', params);
  return program === 'gossipsub'
    ? { name: `${nodes}.${program}`, hasNoDatagrams: true, run }
    : { name: `${nodes}.${program}`, run };
}

function jobsOf(nodes: number, [bare, tree, ...others]: (typeof NETWORKS)[number]['programs']): Job[] {
  return [...interleave(jobOf(bare, nodes), jobOf(tree, nodes)), ...others.map((program) => jobOf(program, nodes))];
}

function timesOf(program: Program, nodes: number): Row[] {
  const job = `${nodes}.${program}`;
  const row = (name: string, description: string): Row =>
    metricRow(`latency.${job}.${name}`, `${nodes} nodes, ${program}: ${description}`, 'ms', [job, name]);
  return [row('median', 'median'), row('p99', '99th percentile'), row('first', 'median of first messages')];
}

function ratiosOf(nodes: number): Row[] {
  const row = (baseline: Program, name: string, description: string, ratio = ratioRow): Row =>
    ratio(
      `latency.${nodes}.tree.${baseline}-${name}-ratio`,
      `${nodes} nodes, tree: ${description} ÷ ${baseline}`,
      name,
      [`${nodes}.tree`, `${nodes}.${baseline}`],
    );
  return [
    row('bare', 'median', 'median', interleavedRatioRow),
    row('gossipsub', 'median', 'median'),
    row('gossipsub', 'p99', '99th percentile'),
  ];
}

function datagramsOf(program: Program, nodes: number): Row {
  return metricRow(`latency.${nodes}.${program}.datagrams`, `${nodes} nodes, ${program}: datagrams`, '/delivery', [
    `${nodes}.${program}`,
    'datagramsPerDelivery',
  ]);
}

/** Installs js-libp2p if it is missing. Returns an error message if the installation fails. */
function installGossipsub(): string | undefined {
  const { status } = spawnSync(process.execPath, ['scripts/build/install.mjs', 'run', GOSSIPSUB], { stdio: 'inherit' });
  return status === 0 ? undefined : `the dependencies of ${GOSSIPSUB} could not be installed`;
}

export const latency: Measurement = {
  name: 'latency',
  description:
    'Time from publication to the last delivery in a random 4-regular graph in one process, for 1,000 messages of 100 bytes sent one at a time',
  repetitions: 3,
  checkPrerequisites: installGossipsub,
  jobs: NETWORKS.flatMap(({ nodes, programs }) => jobsOf(nodes, programs)),
  rows: NETWORKS.flatMap(({ nodes, programs }) => [
    ...ratiosOf(nodes),
    ...programs.flatMap((program) => timesOf(program, nodes)),
    ...programs
      .filter((program) => program === 'tree' || program === 'mongering')
      .map((program) => datagramsOf(program, nodes)),
  ]),
};

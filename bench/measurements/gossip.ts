// Measures gossip throughput among ten UDP nodes in one process against a minimal dgram loop.

import {
  type Figures,
  figure,
  figureRow,
  type Job,
  type Measurement,
  type Row,
  ratioRow,
} from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

/** The node configurations to compare. Signatures and the tree strategy require the protocol extensions. */
const NETWORKS = {
  plain: { about: 'no extensions', extensions: 0, strategy: 'mongering' },
  extension: { about: 'extensions', extensions: 1, strategy: 'mongering' },
  signed: { about: 'signed', extensions: 1, signatures: 1, strategy: 'mongering' },
  keys: { about: 'signed with -sign-key', extensions: 1, signatures: 1, keepsKeys: true, strategy: 'mongering' },
  tree: { about: 'tree', extensions: 1, strategy: 'tree' },
} as const;
type Network = keyof typeof NETWORKS;

interface Situation {
  readonly name: string;
  readonly topology: string;
  readonly origins: number;
  readonly lines: boolean;
}

const SITUATIONS: readonly Situation[] = ['ring', 'regular:4'].flatMap((topology) =>
  [1, 10].flatMap((origins) =>
    [false, true].map((lines) => ({
      name: `${topology.replace(':', '')}.${origins === 1 ? 'one' : 'ten'}.${lines ? 'lines' : 'silent'}`,
      topology,
      origins,
      lines,
    })),
  ),
);

/** Returns the configurations for a scenario. Trees and signatures do not affect printing, so they run without it. */
function networksIn({ lines }: Situation): Network[] {
  return lines ? ['plain', 'extension'] : ['plain', 'extension', 'signed', 'keys', 'tree'];
}

/** The baseline runs again for each scenario, because the machine's speed changes over time. */
function jobsOf(situation: Situation): Job[] {
  const { name, topology, origins, lines } = situation;
  const run = (network: Network) => (): Promise<Figures> =>
    askOnce('gossip', 'run', { nodes: 10, topology, origins, lines, ...NETWORKS[network], messages: 10_000, seed: 5 });
  return [
    { name: `loop.${name}`, run: () => askOnce('dgram-loop', 'run', { ms: 1_000 }) },
    ...networksIn(situation).map((network) => ({ name: `${network}.${name}`, run: run(network) })),
  ];
}

function formatOrigins(count: number): string {
  return count === 1 ? '1 origin' : `${count} origins`;
}

function rowsOf(network: Network, { name, topology, origins, lines }: Situation): Row[] {
  const job = `${network}.${name}`;
  const id = `gossip.${job}`;
  const about = `${NETWORKS[network].about}, ${topology}, ${formatOrigins(origins)}${lines ? ', output to a file' : ''}`;
  return [
    {
      id: `${id}.ratio`,
      about: `${about}: delivery rate ÷ baseline`,
      unit: '×',
      value: (round) => figure(round, job, 'deliveriesPerSecond') / figure(round, `loop.${name}`, 'packetsPerSecond'),
    },
    {
      id: `${id}.first`,
      about: `${about}: first burst ÷ baseline`,
      unit: '×',
      value: (round) => figure(round, job, 'firstPerSecond') / figure(round, `loop.${name}`, 'packetsPerSecond'),
    },
    figureRow(`${id}.packets`, `${about}: datagrams`, '/delivery', [job, 'packetsPerDelivery']),
    figureRow(`${id}.cpu`, `${about}: CPU`, 'µs/delivery', [job, 'cpuPerDelivery']),
    figureRow(`${id}.rate`, `${about}: delivery rate`, '/s', [job, 'deliveriesPerSecond']),
    figureRow(`${id}.missing`, `${about}: missing`, 'messages', [job, 'missing']),
  ];
}

function comparisonOf(network: 'tree' | 'signed' | 'keys', { name, topology, origins }: Situation): Row {
  return ratioRow(
    `gossip.${network}.${name}.speed`,
    `${NETWORKS[network].about}, ${topology}, ${formatOrigins(origins)}: delivery rate ÷ unsigned mongering with extensions`,
    'deliveriesPerSecond',
    [`${network}.${name}`, `extension.${name}`],
  );
}

export const gossip: Measurement = {
  name: 'gossip',
  about:
    'A burst of 10,000 messages of 100 bytes, delivered to ten nodes in one process after one warm-up burst',
  repetitions: 5,
  jobs: SITUATIONS.flatMap(jobsOf),
  rows: [
    figureRow('gossip.loop', 'baseline: a dgram loop with both ends in one process', 'packets/s', [
      `loop.${SITUATIONS[0]?.name}`,
      'packetsPerSecond',
    ]),
    ...(Object.keys(NETWORKS) as Network[]).flatMap((network) =>
      SITUATIONS.filter((situation) => networksIn(situation).includes(network)).flatMap((situation) =>
        rowsOf(network, situation),
      ),
    ),
    ...SITUATIONS.filter(({ lines }) => !lines).flatMap((situation) => [
      comparisonOf('signed', situation),
      comparisonOf('keys', situation),
      comparisonOf('tree', situation),
    ]),
  ],
};

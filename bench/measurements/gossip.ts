// Measures gossip throughput among ten UDP nodes in one process against a minimal dgram loop.

import {
  type Job,
  type Measurement,
  type Metrics,
  metricRow,
  type Row,
  ratioRow,
  readMetric,
} from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

/** The node configurations to compare. Signatures and the tree strategy require the protocol extensions. */
const NETWORKS = {
  plain: { description: 'no extensions', extensions: 0, strategy: 'mongering' },
  extension: { description: 'extensions', extensions: 1, strategy: 'mongering' },
  signed: { description: 'signed', extensions: 1, signatures: 1, strategy: 'mongering' },
  keys: {
    description: 'signed with -sign-key',
    extensions: 1,
    signatures: 1,
    hasPersistentKeys: true,
    strategy: 'mongering',
  },
  tree: { description: 'tree', extensions: 1, strategy: 'tree' },
} as const;
type Network = keyof typeof NETWORKS;

interface Scenario {
  readonly name: string;
  readonly topology: string;
  readonly origins: number;
  readonly lines: boolean;
}

const SCENARIOS: readonly Scenario[] = ['ring', 'regular:4'].flatMap((topology) =>
  [1, 10].flatMap((origins) =>
    [false, true].map((lines) => ({
      name: `${topology.replace(':', '')}.${origins === 1 ? 'one' : 'ten'}.${lines ? 'lines' : 'silent'}`,
      topology,
      origins,
      lines,
    })),
  ),
);

/**
 * Returns the node configurations to measure in a scenario. Scenarios that print output lines skip the tree and
 * signature configurations, which do not affect the cost of printing.
 */
function networksIn({ lines }: Scenario): Network[] {
  return lines ? ['plain', 'extension'] : ['plain', 'extension', 'signed', 'keys', 'tree'];
}

/** The baseline runs again for each scenario, because the machine's speed changes over time. */
function jobsOf(scenario: Scenario): Job[] {
  const { name, topology, origins, lines } = scenario;
  const run = (network: Network) => (): Promise<Metrics> =>
    callOnce('gossip', 'run', { nodes: 10, topology, origins, lines, ...NETWORKS[network], messages: 10_000, seed: 5 });
  return [
    { name: `loop.${name}`, run: () => callOnce('dgram-loop', 'run', { ms: 1_000 }) },
    ...networksIn(scenario).map((network) => ({ name: `${network}.${name}`, run: run(network) })),
  ];
}

function formatOrigins(count: number): string {
  return count === 1 ? '1 origin' : `${count} origins`;
}

function rowsOf(network: Network, { name, topology, origins, lines }: Scenario): Row[] {
  const job = `${network}.${name}`;
  const id = `gossip.${job}`;
  const description = `${NETWORKS[network].description}, ${topology}, ${formatOrigins(origins)}${lines ? ', output to a file' : ''}`;
  return [
    {
      id: `${id}.ratio`,
      description: `${description}: delivery rate ÷ baseline`,
      unit: '×',
      value: (round) =>
        readMetric(round, job, 'deliveriesPerSecond') / readMetric(round, `loop.${name}`, 'packetsPerSecond'),
    },
    {
      id: `${id}.first`,
      description: `${description}: first burst ÷ baseline`,
      unit: '×',
      value: (round) =>
        readMetric(round, job, 'firstPerSecond') / readMetric(round, `loop.${name}`, 'packetsPerSecond'),
    },
    metricRow(`${id}.packets`, `${description}: datagrams`, '/delivery', [job, 'packetsPerDelivery']),
    metricRow(`${id}.cpu`, `${description}: CPU`, 'µs/delivery', [job, 'cpuPerDelivery']),
    metricRow(`${id}.rate`, `${description}: delivery rate`, '/s', [job, 'deliveriesPerSecond']),
    metricRow(`${id}.missing`, `${description}: missing`, 'messages', [job, 'missing']),
  ];
}

function comparisonOf(network: 'tree' | 'signed' | 'keys', { name, topology, origins }: Scenario): Row {
  return ratioRow(
    `gossip.${network}.${name}.speed`,
    `${NETWORKS[network].description}, ${topology}, ${formatOrigins(origins)}: delivery rate ÷ unsigned mongering with extensions`,
    'deliveriesPerSecond',
    [`${network}.${name}`, `extension.${name}`],
  );
}

export const gossip: Measurement = {
  name: 'gossip',
  description: 'A burst of 10,000 messages of 100 bytes, delivered to ten nodes in one process after one warm-up burst',
  repetitions: 5,
  jobs: SCENARIOS.flatMap(jobsOf),
  rows: [
    metricRow('gossip.loop', 'baseline: a dgram loop with both ends in one process', 'packets/s', [
      `loop.${SCENARIOS[0]?.name}`,
      'packetsPerSecond',
    ]),
    ...(Object.keys(NETWORKS) as Network[]).flatMap((network) =>
      SCENARIOS.filter((scenario) => networksIn(scenario).includes(network)).flatMap((scenario) =>
        rowsOf(network, scenario),
      ),
    ),
    ...SCENARIOS.filter(({ lines }) => !lines).flatMap((scenario) => [
      comparisonOf('signed', scenario),
      comparisonOf('keys', scenario),
      comparisonOf('tree', scenario),
    ]),
  ],
};

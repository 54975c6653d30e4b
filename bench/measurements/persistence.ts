// Measures how persistence and replication affect throughput.

import { SINGLE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Measurement, type Metrics, metricRow, type Round, readMetric } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const [PASSES, SLICE_MS, IN_FLIGHT] = [6, 300, 64];
const USES_DISK = { memory: false, disk: true } as const;
type Storage = keyof typeof USES_DISK;
const STORAGES = Object.keys(USES_DISK) as Storage[];

function measurePersistence(): Promise<Metrics> {
  const kindOf = (storage: Storage) =>
    ({ method: 'node', params: { ...SINGLE_NODE, data: USES_DISK[storage] } }) as const;
  return withServers({ memory: kindOf('memory'), disk: kindOf('disk') }, async (...servers) => {
    const tallies = servers.map((server) => ({ server, tally: new CallTally() }));
    for (let pass = 0; pass < PASSES; pass++)
      for (const { server, tally } of tallies) await server.runSlice({ inFlight: IN_FLIGHT, ms: SLICE_MS }, tally);
    return Object.fromEntries(tallies.map(({ server, tally }) => [server.name, tally.calls / tally.seconds]));
  });
}

/** Measures the SendMessage rate of a node with two neighbors, alternately with and without `minReplicas: 2`. */
function measureReplication(): Promise<Metrics> {
  const params = { nodes: 3, topology: 'ring', extensions: 1, seed: 5, strategy: 'tree' };
  return withServers({ copies: { method: 'node', params } }, async (server) => {
    const tallies = { plain: new CallTally(), copied: new CallTally() };
    for (let pass = 0; pass < PASSES; pass++) {
      await server.runSlice({ inFlight: IN_FLIGHT, ms: SLICE_MS }, tallies.plain);
      await server.runSlice({ inFlight: IN_FLIGHT, ms: SLICE_MS, minReplicas: 2 }, tallies.copied);
    }
    return Object.fromEntries(Object.entries(tallies).map(([name, { calls, seconds }]) => [name, calls / seconds]));
  });
}

const gossip = (storage: Storage) => (): Promise<Metrics> =>
  callOnce('gossip', 'run', {
    ...{
      nodes: 10,
      topology: 'ring',
      origins: 10,
      lines: false,
      extensions: 1,
      strategy: 'tree',
      messages: 10_000,
      bursts: 6,
      seed: 5,
    },
    data: USES_DISK[storage],
  });

const deliveries = (round: Round, storage: Storage): number =>
  readMetric(round, `gossip.${storage}`, 'deliveriesPerSecond');

/** Compares an on-disk log with an in-memory log, and replicated sends with unreplicated sends. */
export const persistence: Measurement = {
  name: 'saved',
  description: 'Nodes with an on-disk log (-data, -sync=always). The baseline is an in-memory log',
  repetitions: 5,
  jobs: [
    { name: 'calls', run: measurePersistence },
    { name: 'copies', run: measureReplication },
    ...STORAGES.map((storage) => ({ name: `gossip.${storage}`, run: gossip(storage) })),
  ],
  rows: [
    {
      id: 'saved.send.ratio',
      description: `SendMessage of 100 bytes, ${IN_FLIGHT} in flight: call rate on disk ÷ in memory`,
      unit: '×',
      value: (round) => readMetric(round, 'calls', 'disk') / readMetric(round, 'calls', 'memory'),
    },
    metricRow('saved.send.rate', 'SendMessage on disk: call rate', '/s', ['calls', 'disk']),
    {
      id: 'saved.copies.ratio',
      description: `SendMessage with three nodes, ${IN_FLIGHT} in flight: call rate with two replicas ÷ one`,
      unit: '×',
      value: (round) => readMetric(round, 'copies', 'copied') / readMetric(round, 'copies', 'plain'),
    },
    {
      id: 'saved.gossip.ratio',
      description: 'bursts of 10,000 messages in a ten-node ring, tree: delivery rate on disk ÷ in memory',
      unit: '×',
      value: (round) => deliveries(round, 'disk') / deliveries(round, 'memory'),
    },
    {
      id: 'saved.gossip.rate',
      description: 'bursts on disk: delivery rate',
      unit: '/s',
      value: (round) => deliveries(round, 'disk'),
    },
    metricRow('saved.gossip.missing', 'bursts on disk: missing', 'messages', ['gossip.disk', 'missing']),
  ],
};

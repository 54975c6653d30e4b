// Measures how persistence and replication affect throughput.

import { LONE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Figures, figure, figureRow, type Measurement, type Round } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

const [TURNS, SLICE_MS, IN_FLIGHT] = [6, 300, 64];
const PLACES = { memory: false, disk: true } as const;
type Place = keyof typeof PLACES;
const NAMES = Object.keys(PLACES) as Place[];

function callBoth(): Promise<Figures> {
  const kindOf = (place: Place) => ({ question: 'node', facts: { ...LONE_NODE, data: PLACES[place] } }) as const;
  return withServers({ memory: kindOf('memory'), disk: kindOf('disk') }, async (...servers) => {
    const tallies = servers.map((server) => ({ server, tally: new CallTally() }));
    for (let turn = 0; turn < TURNS; turn++)
      for (const { server, tally } of tallies) await server.slice({ inFlight: IN_FLIGHT, ms: SLICE_MS }, tally);
    return Object.fromEntries(tallies.map(({ server, tally }) => [server.name, tally.calls / tally.seconds]));
  });
}

/** Measures the SendMessage rate of a node with two neighbors, alternately with and without `minReplicas: 2`. */
function callForCopies(): Promise<Figures> {
  const facts = { nodes: 3, topology: 'ring', extensions: 1, seed: 5, strategy: 'tree' };
  return withServers({ copies: { question: 'node', facts } }, async (server) => {
    const tallies = { plain: new CallTally(), copied: new CallTally() };
    for (let turn = 0; turn < TURNS; turn++) {
      await server.slice({ inFlight: IN_FLIGHT, ms: SLICE_MS }, tallies.plain);
      await server.slice({ inFlight: IN_FLIGHT, ms: SLICE_MS, minReplicas: 2 }, tallies.copied);
    }
    return Object.fromEntries(Object.entries(tallies).map(([name, { calls, seconds }]) => [name, calls / seconds]));
  });
}

const gossip = (place: Place) => (): Promise<Figures> =>
  askOnce('gossip', 'run', {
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
    data: PLACES[place],
  });

const deliveries = (round: Round, place: Place): number => figure(round, `gossip.${place}`, 'deliveriesPerSecond');

/** Compares an on-disk log with an in-memory log, and replicated sends with unreplicated sends. */
export const saved: Measurement = {
  name: 'saved',
  about: 'Nodes with an on-disk log (-data, -sync=always). The baseline is an in-memory log',
  repetitions: 5,
  jobs: [
    { name: 'calls', run: callBoth },
    { name: 'copies', run: callForCopies },
    ...NAMES.map((place) => ({ name: `gossip.${place}`, run: gossip(place) })),
  ],
  rows: [
    {
      id: 'saved.send.ratio',
      about: `SendMessage of 100 bytes, ${IN_FLIGHT} in flight: call rate on disk ÷ in memory`,
      unit: '×',
      value: (round) => figure(round, 'calls', 'disk') / figure(round, 'calls', 'memory'),
    },
    figureRow('saved.send.rate', 'SendMessage on disk: call rate', '/s', ['calls', 'disk']),
    {
      id: 'saved.copies.ratio',
      about: `SendMessage with three nodes, ${IN_FLIGHT} in flight: call rate with two replicas ÷ one`,
      unit: '×',
      value: (round) => figure(round, 'copies', 'copied') / figure(round, 'copies', 'plain'),
    },
    {
      id: 'saved.gossip.ratio',
      about: 'bursts of 10,000 messages in a ten-node ring, tree: delivery rate on disk ÷ in memory',
      unit: '×',
      value: (round) => deliveries(round, 'disk') / deliveries(round, 'memory'),
    },
    {
      id: 'saved.gossip.rate',
      about: 'bursts on disk: delivery rate',
      unit: '/s',
      value: (round) => deliveries(round, 'disk'),
    },
    figureRow('saved.gossip.missing', 'bursts on disk: missing', 'messages', ['gossip.disk', 'missing']),
  ],
};

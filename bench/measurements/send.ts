// Measures SendMessage throughput and server CPU time against a nice-grpc echo server.

import { CallTally, type ServerKind, withServers } from '../harness/measured-server.js';
import { type Measurement, type Metrics, metricRow, type Round, type Row, readMetric } from '../harness/measurement.js';

const IN_FLIGHT = [1, 16, 128] as const;
const [PASSES, SLICE_MS] = [4, 300];

interface Server extends ServerKind {
  readonly description: string;
}

const network = (nodes: number, extensions: number): object => ({
  nodes,
  topology: nodes === 1 ? 'line' : 'ring',
  extensions,
  seed: 5,
});
const SERVERS: Readonly<Record<string, Server>> = {
  echo: { description: 'baseline (nice-grpc echo)', method: 'bare', params: {} },
  alone: { description: 'one node', method: 'node', params: network(1, 1) },
  plain: { description: 'ten nodes in one process, no extensions', method: 'node', params: network(10, 0) },
  extension: {
    description: 'ten nodes in one process, extensions',
    method: 'node',
    params: network(10, 1),
  },
};

function run(): Promise<Metrics> {
  return withServers(SERVERS, async (...servers) => {
    const tallies = new Map(
      servers.map((server) => [server, new Map(IN_FLIGHT.map((inFlight) => [inFlight, new CallTally()]))]),
    );
    for (let pass = 0; pass < PASSES; pass++) {
      for (const inFlight of IN_FLIGHT)
        for (const server of servers)
          await server.runSlice({ inFlight, ms: SLICE_MS }, tallies.get(server)?.get(inFlight) as CallTally);
    }
    return Object.fromEntries([...tallies].flatMap(([{ name }, tally]) => metricsOf(name, tally)));
  });
}

function metricsOf(name: string, tallies: ReadonlyMap<number, CallTally>): [string, number][] {
  return [...tallies].flatMap(
    ([inFlight, { calls, seconds, microseconds, drainMilliseconds, missing }]): [string, number][] => [
      [`${name}.${inFlight}.rate`, calls / seconds],
      [`${name}.${inFlight}.cpu`, microseconds / calls],
      [`${name}.${inFlight}.drain`, drainMilliseconds],
      [`${name}.${inFlight}.missing`, missing],
    ],
  );
}

function rowsOf(name: string, { description }: Server, inFlight: number): Row[] {
  const id = `${name}.${inFlight}`;
  const label = `${description}, ${inFlight} in flight`;
  const read = (round: Round, metric: string): number => readMetric(round, 'calls', metric);
  const rate: Row = {
    id: `send.${id}.rate`,
    description: `${label}: call rate`,
    unit: '/s',
    value: (round) => read(round, `${id}.rate`),
  };
  const cpu: Row = {
    id: `send.${id}.cpu`,
    description: `${label}: server CPU`,
    unit: 'µs/call',
    value: (round) => read(round, `${id}.cpu`),
  };
  const ratio: Row = {
    id: `send.${id}.ratio`,
    description: `${label}: call rate ÷ baseline`,
    unit: '×',
    value: (round) => read(round, `${id}.rate`) / read(round, `echo.${inFlight}.rate`),
  };
  return name === 'echo' ? [rate, cpu] : [ratio, rate, cpu];
}

const convergenceRows = (name: string): Row[] => [
  metricRow(`send.${name}.drain`, `${SERVERS[name]?.description}, 128 in flight: maximum time to converge`, 'ms', [
    'calls',
    `${name}.128.drain`,
  ]),
  {
    id: `send.${name}.missing`,
    description: `${SERVERS[name]?.description}: missing on other nodes`,
    unit: 'messages',
    value: (round) =>
      IN_FLIGHT.reduce((sum, inFlight) => sum + readMetric(round, 'calls', `${name}.${inFlight}.missing`), 0),
  },
];

export const send: Measurement = {
  name: 'send',
  description: 'SendMessage of 100 bytes from a client in a separate process',
  repetitions: 5,
  jobs: [{ name: 'calls', run }],
  rows: [
    ...Object.entries(SERVERS).flatMap(([name, server]) =>
      IN_FLIGHT.flatMap((inFlight) => rowsOf(name, server, inFlight)),
    ),
    ...['plain', 'extension'].flatMap(convergenceRows),
  ],
};

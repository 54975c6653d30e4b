// Measures SendMessage throughput and server CPU time against a nice-grpc echo server.

import { CallTally, type ServerKind, withServers } from '../harness/measured-server.js';
import { type Figures, figure, figureRow, type Measurement, type Round, type Row } from '../harness/measurement.js';

const IN_FLIGHT = [1, 16, 128] as const;
const [TURNS, SLICE_MS] = [4, 300];

interface Server extends ServerKind {
  readonly about: string;
}

const network = (nodes: number, extensions: number): object => ({
  nodes,
  topology: nodes === 1 ? 'line' : 'ring',
  extensions,
  seed: 5,
});
const SERVERS: Readonly<Record<string, Server>> = {
  echo: { about: 'baseline (nice-grpc echo)', question: 'bare', facts: {} },
  alone: { about: 'one node', question: 'node', facts: network(1, 1) },
  plain: { about: 'ten nodes in one process, no extensions', question: 'node', facts: network(10, 0) },
  extension: {
    about: 'ten nodes in one process, extensions',
    question: 'node',
    facts: network(10, 1),
  },
};

function run(): Promise<Figures> {
  return withServers(SERVERS, async (...servers) => {
    const tallies = new Map(
      servers.map((server) => [server, new Map(IN_FLIGHT.map((inFlight) => [inFlight, new CallTally()]))]),
    );
    for (let turn = 0; turn < TURNS; turn++) {
      for (const inFlight of IN_FLIGHT)
        for (const server of servers)
          await server.slice({ inFlight, ms: SLICE_MS }, tallies.get(server)?.get(inFlight) as CallTally);
    }
    return Object.fromEntries([...tallies].flatMap(([{ name }, tally]) => figuresOf(name, tally)));
  });
}

function figuresOf(name: string, tallies: ReadonlyMap<number, CallTally>): [string, number][] {
  return [...tallies].flatMap(
    ([inFlight, { calls, seconds, microseconds, drainMilliseconds, missing }]): [string, number][] => [
      [`${name}.${inFlight}.rate`, calls / seconds],
      [`${name}.${inFlight}.cpu`, microseconds / calls],
      [`${name}.${inFlight}.drain`, drainMilliseconds],
      [`${name}.${inFlight}.missing`, missing],
    ],
  );
}

function rowsOf(name: string, { about }: Server, inFlight: number): Row[] {
  const id = `${name}.${inFlight}`;
  const of = `${about}, ${inFlight} in flight`;
  const read = (round: Round, what: string): number => figure(round, 'calls', what);
  const rate: Row = {
    id: `send.${id}.rate`,
    about: `${of}: call rate`,
    unit: '/s',
    value: (round) => read(round, `${id}.rate`),
  };
  const cpu: Row = {
    id: `send.${id}.cpu`,
    about: `${of}: server CPU`,
    unit: 'µs/call',
    value: (round) => read(round, `${id}.cpu`),
  };
  const ratio: Row = {
    id: `send.${id}.ratio`,
    about: `${of}: call rate ÷ baseline`,
    unit: '×',
    value: (round) => read(round, `${id}.rate`) / read(round, `echo.${inFlight}.rate`),
  };
  return name === 'echo' ? [rate, cpu] : [ratio, rate, cpu];
}

const spreading = (name: string): Row[] => [
  figureRow(
    `send.${name}.drain`,
    `${SERVERS[name]?.about}, 128 in flight: maximum time to converge`,
    'ms',
    ['calls', `${name}.128.drain`],
  ),
  {
    id: `send.${name}.missing`,
    about: `${SERVERS[name]?.about}: missing on other nodes`,
    unit: 'messages',
    value: (round) =>
      IN_FLIGHT.reduce((sum, inFlight) => sum + figure(round, 'calls', `${name}.${inFlight}.missing`), 0),
  },
];

export const send: Measurement = {
  name: 'send',
  about: 'SendMessage of 100 bytes from a client in a separate process',
  repetitions: 5,
  jobs: [{ name: 'calls', run }],
  rows: [
    ...Object.entries(SERVERS).flatMap(([name, server]) =>
      IN_FLIGHT.flatMap((inFlight) => rowsOf(name, server, inFlight)),
    ),
    ...['plain', 'extension'].flatMap(spreading),
  ],
};

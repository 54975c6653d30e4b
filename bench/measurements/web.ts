// Measures the cost of serving the web UI on the API port, and the cost of JSON over HTTP compared with gRPC.

import { LONE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Figures, figure, type Measurement, type Round } from '../harness/measurement.js';

/** Number of concurrent calls. Browsers open at most six connections per host. */
const IN_FLIGHT = 6;
const [TURNS, SLICE_MS] = [8, 300];

/** Compares a gRPC-only node with a node that also serves the web UI on its API port. */
function run(): Promise<Figures> {
  const kinds = {
    plain: { question: 'node', facts: LONE_NODE },
    shared: { question: 'node', facts: { ...LONE_NODE, page: true } },
  } as const;
  return withServers(kinds, async (plain, shared) => {
    const [alone, beside, http] = [new CallTally(), new CallTally(), new CallTally()];
    const calls = { inFlight: IN_FLIGHT, ms: SLICE_MS };
    await shared.slice({ ...calls, http: true }, new CallTally());
    for (let turn = 0; turn < TURNS; turn++) {
      await plain.slice(calls, alone);
      await shared.slice(calls, beside);
      await shared.slice({ ...calls, http: true }, http);
    }
    return Object.fromEntries(
      Object.entries({ alone, beside, http }).flatMap(([name, tally]) => figuresOf(name, tally)),
    );
  });
}

function figuresOf(name: string, { calls, seconds, microseconds }: CallTally): [string, number][] {
  return [
    [`${name}.rate`, calls / seconds],
    [`${name}.cpu`, microseconds / calls],
  ];
}

const read = (round: Round, what: string): number => figure(round, 'calls', what);

export const web: Measurement = {
  name: 'web',
  about: `SendMessage of 100 bytes to one node, ${IN_FLIGHT} in flight`,
  repetitions: 5,
  jobs: [{ name: 'calls', run }],
  rows: [
    {
      id: 'web.grpc.ratio',
      about: 'gRPC call rate with the web UI on the same port ÷ without',
      unit: '×',
      value: (round) => read(round, 'beside.rate') / read(round, 'alone.rate'),
    },
    {
      id: 'web.grpc.cost',
      about: 'gRPC CPU time with the web UI on the same port ÷ without',
      unit: '×',
      value: (round) => read(round, 'beside.cpu') / read(round, 'alone.cpu'),
    },
    {
      id: 'web.grpc.cpu',
      about: 'gRPC: node CPU time',
      unit: 'µs/call',
      value: (round) => read(round, 'beside.cpu'),
    },
    {
      id: 'web.http.cpu',
      about: 'JSON over HTTP: node CPU time',
      unit: 'µs/call',
      value: (round) => read(round, 'http.cpu'),
    },
    {
      id: 'web.http.extra',
      about: 'JSON over HTTP: extra CPU time compared with gRPC',
      unit: 'µs/call',
      value: (round) => read(round, 'http.cpu') - read(round, 'beside.cpu'),
    },
  ],
};

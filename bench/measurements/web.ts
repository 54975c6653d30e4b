// Measures the cost of serving the web UI on the API port, and the cost of JSON over HTTP compared with gRPC.

import { SINGLE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Measurement, type Metrics, type Round, readMetric } from '../harness/measurement.js';

/** Number of concurrent calls. Browsers open at most six connections per host. */
const IN_FLIGHT = 6;
const [PASSES, SLICE_MS] = [8, 300];

/** Compares a gRPC-only node with a node that also serves the web UI on its API port. */
function run(): Promise<Metrics> {
  const kinds = {
    plain: { method: 'node', params: SINGLE_NODE },
    shared: { method: 'node', params: { ...SINGLE_NODE, page: true } },
  } as const;
  return withServers(kinds, async (plain, shared) => {
    const [alone, beside, http] = [new CallTally(), new CallTally(), new CallTally()];
    const calls = { inFlight: IN_FLIGHT, ms: SLICE_MS };
    await shared.runSlice({ ...calls, http: true }, new CallTally());
    for (let pass = 0; pass < PASSES; pass++) {
      await plain.runSlice(calls, alone);
      await shared.runSlice(calls, beside);
      await shared.runSlice({ ...calls, http: true }, http);
    }
    return Object.fromEntries(
      Object.entries({ alone, beside, http }).flatMap(([name, tally]) => metricsOf(name, tally)),
    );
  });
}

function metricsOf(name: string, { calls, seconds, microseconds }: CallTally): [string, number][] {
  return [
    [`${name}.rate`, calls / seconds],
    [`${name}.cpu`, microseconds / calls],
  ];
}

const read = (round: Round, metric: string): number => readMetric(round, 'calls', metric);

export const web: Measurement = {
  name: 'web',
  description: `SendMessage of 100 bytes to one node, ${IN_FLIGHT} in flight`,
  repetitions: 5,
  jobs: [{ name: 'calls', run }],
  rows: [
    {
      id: 'web.grpc.ratio',
      description: 'gRPC call rate with the web UI on the same port ÷ without',
      unit: '×',
      value: (round) => read(round, 'beside.rate') / read(round, 'alone.rate'),
    },
    {
      id: 'web.grpc.cost',
      description: 'gRPC CPU time with the web UI on the same port ÷ without',
      unit: '×',
      value: (round) => read(round, 'beside.cpu') / read(round, 'alone.cpu'),
    },
    {
      id: 'web.grpc.cpu',
      description: 'gRPC: node CPU time',
      unit: 'µs/call',
      value: (round) => read(round, 'beside.cpu'),
    },
    {
      id: 'web.http.cpu',
      description: 'JSON over HTTP: node CPU time',
      unit: 'µs/call',
      value: (round) => read(round, 'http.cpu'),
    },
    {
      id: 'web.http.extra',
      description: 'JSON over HTTP: extra CPU time compared with gRPC',
      unit: 'µs/call',
      value: (round) => read(round, 'http.cpu') - read(round, 'beside.cpu'),
    },
  ],
};

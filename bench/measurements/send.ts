// Measures SendMessage throughput and server CPU time against a nice-grpc echo server.

import { SINGLE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Measurement, type Metrics, metricRow, type Row, readMetric } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';

const PASSES = 3;
const SLICE = { inFlight: 64, ms: 300 };
const NODES = { memory: 'in-memory log', disk: 'on-disk log', tls: 'mutual TLS' };

/** Calls each server in turn. The TLS certificates are stored in `directory`. */
function run(directory: string): Promise<Metrics> {
  const kinds = {
    echo: { method: 'bare', params: {} },
    memory: { method: 'node', params: SINGLE_NODE },
    disk: { method: 'node', params: { ...SINGLE_NODE, data: true } },
    tls: { method: 'node', params: { ...SINGLE_NODE, tls: directory } },
  } as const;
  return withServers(kinds, async (...servers) => {
    const tallies = servers.map((server) => ({ server, tally: new CallTally() }));
    for (let pass = 0; pass < PASSES; pass++)
      for (const { server, tally } of tallies) await server.runSlice(SLICE, tally);
    return Object.fromEntries(
      tallies.flatMap(({ server, tally }) => [
        [`${server.name}.rate`, tally.calls / tally.seconds],
        [`${server.name}.cpu`, tally.microseconds / tally.calls],
      ]),
    );
  });
}

function rowsOf([name, description]: [string, string]): Row[] {
  return [
    {
      id: `send.${name}.ratio`,
      description: `SendMessage, ${description}: server CPU ÷ gRPC echo`,
      unit: '×',
      value: (round) => readMetric(round, 'calls', `${name}.cpu`) / readMetric(round, 'calls', 'echo.cpu'),
    },
    metricRow(`send.${name}.rate`, `SendMessage, ${description}: calls`, '/s', ['calls', `${name}.rate`]),
  ];
}

export const send: Measurement = {
  name: 'send',
  description: `SendMessage of 100 bytes from a client in a separate process, with ${SLICE.inFlight} concurrent calls`,
  repetitions: 3,
  jobs: [{ name: 'calls', run: () => withDirectory(run) }],
  rows: [
    metricRow('send.echo.rate', 'gRPC echo: calls', '/s', ['calls', 'echo.rate']),
    ...Object.entries(NODES).flatMap(rowsOf),
  ],
};

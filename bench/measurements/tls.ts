// Measures the cost of mutual TLS for SendMessage.

import { SINGLE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Measurement, type Metrics, metricRow } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';

const IN_FLIGHT = 64;
const [PASSES, SLICE_MS] = [10, 300];

/** Compares a plaintext node with a node that requires client certificates, which are stored in `directory`. */
function run(directory: string): Promise<Metrics> {
  const kinds = {
    plain: { method: 'node', params: SINGLE_NODE },
    secure: { method: 'node', params: { ...SINGLE_NODE, tls: directory } },
  } as const;
  return withServers(kinds, async (plain, secure) => {
    const [alone, encrypted] = [new CallTally(), new CallTally()];
    const calls = { inFlight: IN_FLIGHT, ms: SLICE_MS };
    for (let pass = 0; pass < PASSES; pass++) {
      await plain.runSlice(calls, alone);
      await secure.runSlice(calls, encrypted);
    }
    return {
      ratio: encrypted.calls / encrypted.seconds / (alone.calls / alone.seconds),
      cost: encrypted.microseconds / encrypted.calls / (alone.microseconds / alone.calls),
    };
  });
}

export const tls: Measurement = {
  name: 'tls',
  description: `SendMessage of 100 bytes to one node, ${IN_FLIGHT} in flight, over mutual TLS`,
  repetitions: 5,
  jobs: [{ name: 'calls', run: () => withDirectory(run) }],
  rows: [
    metricRow('tls.ratio', 'call rate with TLS ÷ plaintext', '×', ['calls', 'ratio']),
    metricRow('tls.cost', 'node CPU time with TLS ÷ plaintext', '×', ['calls', 'cost']),
  ],
};

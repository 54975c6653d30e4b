// Measures the cost of mutual TLS for SendMessage.

import { LONE_NODE } from '../harness/connect.js';
import { CallTally, withServers } from '../harness/measured-server.js';
import { type Figures, figureRow, type Measurement } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';

const IN_FLIGHT = 64;
const [TURNS, SLICE_MS] = [10, 300];

/** Compares a plaintext node with a node that requires client certificates, which are stored in `directory`. */
function run(directory: string): Promise<Figures> {
  const kinds = {
    plain: { question: 'node', facts: LONE_NODE },
    secure: { question: 'node', facts: { ...LONE_NODE, tls: directory } },
  } as const;
  return withServers(kinds, async (plain, secure) => {
    const [alone, encrypted] = [new CallTally(), new CallTally()];
    const calls = { inFlight: IN_FLIGHT, ms: SLICE_MS };
    for (let turn = 0; turn < TURNS; turn++) {
      await plain.slice(calls, alone);
      await secure.slice(calls, encrypted);
    }
    return {
      ratio: encrypted.calls / encrypted.seconds / (alone.calls / alone.seconds),
      cost: encrypted.microseconds / encrypted.calls / (alone.microseconds / alone.calls),
    };
  });
}

export const tls: Measurement = {
  name: 'tls',
  about: `SendMessage of 100 bytes to one node, ${IN_FLIGHT} in flight, over mutual TLS`,
  repetitions: 5,
  jobs: [{ name: 'calls', run: () => withDirectory(run) }],
  rows: [
    figureRow('tls.ratio', 'call rate with TLS ÷ plaintext', '×', ['calls', 'ratio']),
    figureRow('tls.cost', 'node CPU time with TLS ÷ plaintext', '×', ['calls', 'cost']),
  ],
};

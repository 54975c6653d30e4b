// Tests that nodes greet their peers during the warm-up, and that reports count the greetings.

import { expect, onTestFinished, test } from 'vitest';
import { measurementNotes } from '../../../src/testbed/report/results.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { read } from '../network-file/files.js';

/** Runs a ring with one rumor, in which the greetings are the only traffic during the warm-up. */
async function runRing(nodes: number) {
  const file = `nodes: ${nodes}
topology: ring
strategy: mongering
settings: { antiEntropy: 0 }
workload: { from: n1, once: 0 }
warmUp: 300 ms
end: 1 s`;
  const runner = await openNetwork(read(file), { seed: 7 });
  onTestFinished(() => runner.close());
  return (await runner.run()).report;
}

test.each([60, 10_000])(
  'every node greets each of its peers in a network of %i nodes',
  { tags: ['slow'] },
  async (nodes) => {
    expect((await runRing(nodes)).warmUpTraffic?.packets).toBe(nodes * 2);
  },
);

test('reports count the greetings as warm-up traffic', async () => {
  const report = await runRing(60);
  expect(measurementNotes([{ report }])).toEqual([expect.stringMatching(/^warm-up traffic.*: 120 packets, .+ bytes$/)]);
});

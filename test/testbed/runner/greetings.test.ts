// Tests the conditions under which greetings are skipped, and that reports count the greetings.

import { expect, onTestFinished, test } from 'vitest';
import { measurementNotes } from '../../../src/testbed/report/results.js';
import { canSkipGreetings } from '../../../src/testbed/runner/greetings.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { read } from '../scenario/yaml/files.js';

const NETWORK = 'nodes: 60\ntopology: regular:4\n';
const ONE_RUMOR = 'workload: { from: n1, once: 0 }\n';

/** Runs 60 nodes with one rumor. Returns the report and the time at which each node accepted the rumor. */
async function run(lines: string, seed = 7) {
  const runner = await openNetwork(read(NETWORK + ONE_RUMOR + lines), { seed });
  onTestFinished(() => runner.close());
  const deliveries: string[] = [];
  runner.engine.observe({ onAccepted: (at, node) => void deliveries.push(`${node} at ${at}`) });
  return { report: (await runner.run()).report, deliveries: deliveries.toSorted() };
}

test.each([1, 2, 3, 4, 5])(
  'with seed %i, mongering delivers one rumor at the same times without greetings',
  async (seed) => {
    // Every link gets its own fixed delay, so that no random delay is drawn and no two datagrams arrive together.
    const delays = Array.from(
      { length: 60 },
      (_, at) => `{ on: n${at + 1}, delay: ${Math.sqrt(at + 30).toFixed(3)} ms }`,
    );
    const file = `strategy: mongering\nlinks: [${delays.join(', ')}]\nwarmUp: 300 ms\n`;
    const { deliveries } = await run(file, seed);
    expect(deliveries).toHaveLength(60);
    expect((await run(`${file}settings: { startupStatusPeers: 0 }`, seed)).deliveries).toEqual(deliveries);
  },
);

test.each([
  [true, 'mongering', `${ONE_RUMOR}warmUp: 300 ms`],
  [false, 'tree', `${ONE_RUMOR}warmUp: 300 ms`],
  [false, 'mongering', `${ONE_RUMOR}warmUp: 100 ms`],
  [false, 'mongering', 'workload: { from: n1, every: 1 ms, messages: 20 }\nwarmUp: 300 ms'],
  [false, 'mongering', `${ONE_RUMOR}warmUp: 300 ms\nsettings: { startupStatusPeers: 8 }`],
])('canSkipGreetings returns %s for %s with %j', (expected, strategy, lines) => {
  expect(canSkipGreetings(read(NETWORK + lines), [strategy])).toBe(expected);
});

test('reports count the greetings as warm-up traffic', async () => {
  const { report } = await run('strategy: mongering\nsettings: { antiEntropy: 0 }\nwarmUp: 300 ms\nend: 1 s');
  expect(report.warmUpTraffic?.packets).toBe(60 * 4);
  expect(measurementNotes([{ report }])).toEqual([expect.stringMatching(/^warm-up traffic.*: 240 packets, .+ bytes$/)]);
});

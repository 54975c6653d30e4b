// Tests that skipping the steps for greetings does not change a run, and that reports count the greetings.

import { expect, onTestFinished, test } from 'vitest';
import type { EmulatedEngine } from '../../../../src/testbed/engines/emulated/emulated-engine.js';
import { measurementNotes } from '../../../../src/testbed/report/results.js';
import { openNetwork } from '../../../../src/testbed/runner/open-network.js';
import { read } from '../../scenario/yaml/files.js';

/** Runs 60 nodes. An observer of Status events makes every greeting a step of its own. */
async function run(lines: string, isObserved = false) {
  const scenario = read(`nodes: 60\ntopology: regular:4\nworkload: { from: n1, once: 0 }\n${lines}`);
  const runner = await openNetwork(scenario, { seed: 7, shouldCountPackets: false });
  onTestFinished(() => runner.close());
  const engine = runner.engine as EmulatedEngine;
  if (isObserved) engine.observe({ wants: (kind) => kind === 'status', onEvent: () => {} });
  const { report } = await runner.run();
  return { report, events: engine.events, peers: engine.names.map((_, node) => engine.node(node).listPeers()) };
}

test.each([
  'links: { delay: 10-100 ms }\nwarmUp: 300 ms',
  'links: { delay: 10-100 ms }\nwarmUp: 0 ms',
  'links: { delay: 10-100 ms, loss: 20% }\nwarmUp: 50 ms',
  'links: { delay: 1-9 ms }\nsettings: { antiEntropy: 10 ms, idRecoveryTimeout: 5 ms }',
])('a run does not depend on whether its greetings are observed: %j', async (lines) => {
  for (const strategy of ['mongering', 'tree']) {
    const file = `strategy: ${strategy}\n${lines}`;
    expect(await run(file)).toEqual(await run(file, true));
  }
});

test('reports count the greetings as warm-up traffic', async () => {
  const { report } = await run('strategy: mongering\nsettings: { antiEntropy: 0 }\nwarmUp: 300 ms\nend: 1 s');
  expect(report.warmUpTraffic?.packets).toBe(60 * 4);
  expect(measurementNotes([{ report }])).toEqual([expect.stringMatching(/^warm-up traffic.*: 240 packets, .+ bytes$/)]);
});

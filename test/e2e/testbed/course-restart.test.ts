// Tests that the `processes` engine lets a node of the course mode recover its IDs after a restart.

import { expect, test } from 'vitest';
import { openScenario } from '../../support/scenarios.js';
import { read } from '../../testbed/network-file/files.js';

test('a restarted process that publishes route rumors hears from its peer before it assigns an ID', async () => {
  // The long timeout keeps a slow machine from ending the recovery.
  const file = `nodes: 2\ntopology: line\ncourse: true\nwarmUp: 0\nlinks: { delay: 20 ms }
settings: { routeRumorInterval: 600 s, idRecoveryTimeout: 60 s }`;
  const { engine } = await openScenario({ ...read(file), engine: 'processes' }, { engine: 'processes', seed: 1 });
  const old = await engine.publish(0, 'old');
  await expect.poll(() => engine.nextId(1, 'n1'), { timeout: 20_000 }).toBeGreaterThan(old);
  await engine.crash(0);
  await engine.restart(0, 'lost');
  expect(await engine.publish(0, 'new')).toBeGreaterThan(old);
});

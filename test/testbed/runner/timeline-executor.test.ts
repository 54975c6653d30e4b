// Tests the order of timeline entries in real time, which passes while the executor schedules them.

import { expect, test, vi } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { LocalEngine } from '../../../src/testbed/engines/local/local-engine.js';
import { TimelineExecutor } from '../../../src/testbed/runner/timeline-executor.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { openTestEngine, TIMEOUT_MS } from '../engines/test-engine.js';

test('an entry that becomes due while its timeline is being scheduled does not overtake earlier entries', async () => {
  const engine = await openTestEngine((options) => LocalEngine.open(options), { nodes: 2, topology: 'line' });
  const { time } = engine;
  const started: string[] = [];
  const executor = new TimelineExecutor(engine, new ActiveFaults(new Random(1)), (_, text) => started.push(text));
  // The clock is one millisecond before both entries until the first entry has been scheduled.
  const now = vi.spyOn(time, 'now', 'get').mockReturnValue(-1);
  const schedule = time.at.bind(time);
  vi.spyOn(time, 'at').mockImplementationOnce((at, act) => {
    now.mockRestore();
    return schedule(at, act);
  });
  executor.scheduleTimeline(
    ['n0', 'n1'].map((name) => ({ at: 0, action: { do: 'pause', nodes: [name] } })),
    0,
  );
  expect(await time.until(() => executor.pending === 0, TIMEOUT_MS)).toBe(true);
  expect(started).toEqual(['n0 paused', 'n1 paused']);
});

// Tests the cost of listing deliveries. The verdicts themselves are tested in ../runner/verdicts.test.ts.

import { expect, test } from 'vitest';
import { listDeliveries, type Uptime } from '../../../src/testbed/checker/expected-deliveries.js';
import { NO_NODE, Recorder } from '../../../src/testbed/recording/recorder.js';
import { FULL_DELIVERY } from '../../../src/testbed/scenario/assertion.js';

test.each([{}, { within: 100 }, { by: 500_000 }])(
  'listDeliveries examines only a few of the uptimes of a node that restarts often (%o)',
  (limit) => {
    const recorder = new Recorder(1);
    recorder.onAccepted(400_000, 0, 'n1', 1, NO_NODE);
    const examined = new Set<number>();
    const uptimes = Array.from(
      { length: 1_000 },
      (_, index): Uptime => ({
        since: index * 1_000,
        isResumed: false,
        get until() {
          examined.add(index);
          return index === 999 ? Infinity : index * 1_000 + 900;
        },
      }),
    );
    const deliveries = listDeliveries(
      { ...FULL_DELIVERY, ...limit },
      {
        recorder,
        names: ['n1'],
        warmUpEnd: 0,
        unsent: [],
        heldSince: () => undefined,
        uptimesOf: () => uptimes,
        reportLagMs: 0,
        findIdConflicts: () => [],
      },
    );
    expect([...deliveries]).toMatchObject([{ receivedAt: 400_000 }]);
    expect(examined.size).toBeLessThan(20);
  },
);

// Tests self-organizing clusters and membership on the engines with real sockets.

import { expect, onTestFinished, test } from 'vitest';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { read } from '../../testbed/network-file/files.js';

const FAST = 'settings: { keepaliveInterval: 200 ms, linkTimeout: 1 s, failureDelay: 300 ms }';

test.each([
  ['local', 'join: n1'],
  ['processes', 'join: n1'],
  ['local', 'topology: complete\nmembership: true'],
  ['processes', 'topology: ring\nmembership: true'],
] as const)(
  'the %s engine detects a crash, a departure and a cut-off node with %j',
  async (kind, shape) => {
    const runner = await openNetwork(read(`nodes: 5\nencrypted: true\ntags: { a: b }\n${shape}\n${FAST}`), {
      engine: kind,
    });
    onTestFinished(() => runner.close());
    const { engine, faults, members } = runner;
    const settle = async (): Promise<void> => {
      await engine.time.until(() => members?.isAccurate === true, 20_000);
      expect(members?.describeInaccuracy()).toBeUndefined();
    };
    await settle();
    expect(await engine.time.until(() => engine.neighbors(4).size >= 2, 10_000)).toBe(true);
    await engine.remove(1);
    await settle();
    await engine.crash(2);
    faults.add({ on: { links: 'of', groups: [['n4']] }, fault: { kind: 'linkFailure' } });
    await settle();
    expect(members?.report().changes).toMatchObject({ left: 4 });
    expect(members?.report().changes.unreachable).toBeGreaterThanOrEqual(7);
    faults.healAll();
    await engine.restart(2, 'lost');
    await settle();
  },
  60_000,
);

// Tests the end of a run on the server: `stop_at_end` and `recording`.

import { expect, test } from 'vitest';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { Outcome } from '../../../src/gen/peerster/v1alpha/network.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { startTestServer } from './test-server.js';

const FILE = 'nodes: 3\ntopology: line\nworkload: { every: 100 ms }\nend: 2 s';
const shape = { $case: 'networkFile', value: FILE } as const;

test('the clock pauses at the end of the file, and neither SetSpeed nor Advance moves it further', async () => {
  const { networks } = await startTestServer();
  const { network } = await networks.createNetwork({ shape, stopAtEnd: true });
  expect([network?.topology, fromDuration(network?.endTime)]).toEqual(['line', 3_000]);
  await networks.setSpeed({ speed: 1_000_000 });
  await expect.poll(async () => (await networks.getNetwork({})).network?.speed).toBe(0);
  await expect(networks.setSpeed({ speed: 1 })).rejects.toThrow('the run ended at 3');
  expect(fromDuration((await networks.advance({ duration: toDuration(500) })).time)).toBe(3_000);
});

test('the report of a recording stays that of its end, even if a wait runs the network further', async () => {
  const { networks } = await startTestServer();
  await networks.createNetwork({ shape, digest: true, recording: { endTime: toDuration(1_500) } });
  await networks.advance({ duration: toDuration(9_000) });
  const atEnd = await networks.getReport({});
  const { time } = await networks.runUntil({ timeout: toDuration(1_000) });
  expect(fromDuration(time)).toBe(2_500);
  expect(await networks.getReport({})).toEqual(atEnd);
});

test('a network runs past the end of its file unless the request asks to stop there', async () => {
  const { networks } = await startTestServer();
  await networks.createNetwork({ shape });
  expect(fromDuration((await networks.advance({ duration: toDuration(4_000) })).time)).toBe(4_000);
});

test.each([
  ['convergence', 'links: { delay: 10-30 ms }', Outcome.OUTCOME_PASS],
  ['the timeout', 'links: { loss: 100% }', Outcome.OUTCOME_FAIL],
])('a file without an end gets its verdict at %s, as in a run of the file', async (_, links, outcome) => {
  const file = `nodes: 5\ntopology: line\nseed: 1\n${links}\nworkload: { from: n1, once: 0 }\ntimeout: 3 s\nassert: noneLost`;
  const run = await openNetwork(parseNetworkFile(file, 'file'));
  await run.run();
  const end = run.engine.time.now;
  await run.close();

  const { networks } = await startTestServer();
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file }, stopAtEnd: true });
  const { network: created } = await networks.getNetwork({});
  expect([fromDuration(created?.time), created?.verdict]).toEqual([0, undefined]);
  expect(fromDuration((await networks.advance({ duration: toDuration(9_000) })).time)).toBe(9_000);
  const { verdict } = (await networks.getNetwork({})).network ?? {};
  expect([fromDuration(verdict?.time), verdict?.result?.outcome]).toEqual([end, outcome]);
});

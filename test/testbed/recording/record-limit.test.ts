// Tests that a run either records all of its messages or names the memory limit that prevents it.

import { afterEach, expect, test } from 'vitest';
import { GetReportRequest } from '../../../src/gen/peerster/v1alpha/network.js';
import { setMaxHeapBytes } from '../../../src/testbed/recording/record-limit.js';
import { NO_NODE, Recorder } from '../../../src/testbed/recording/recorder.js';
import { HostedNetwork } from '../../../src/testbed/server/hosted-network.js';
import { getReport } from '../../../src/testbed/server/methods/queries.js';
import { openScenario, runScenarioOnce } from '../../support/scenarios.js';
import { read } from '../network-file/files.js';

const LIMIT = /exceeds the limit of 9.8 KiB, a third of the heap; use fewer messages/;

afterEach(() => setMaxHeapBytes(undefined));

/** Runs five nodes with a record that has space for 23 messages. */
function runWithSmallHeap(text: string) {
  setMaxHeapBytes(30_000);
  return runScenarioOnce(read(`nodes: 5\ntopology: ring\nassert: noneLost\n${text}`), { engine: 'emulated', seed: 1 });
}

test('a run is refused if its workload is too large to record', async () => {
  await expect(runWithSmallHeap('workload: {from: "*", every: 10 ms, messages: 5}')).rejects.toThrow(LIMIT);
});

test('a run is not refused for messages that are due after its end', async () => {
  const { report } = await runWithSmallHeap('workload: {every: 100 ms, messages: 1000000}\nend: 1950 ms');
  expect(report.rumors).toBe(20);
});

test.each([
  ['added nodes', '[{at: 0, add: {name: a, neighbors: [n1]}}, {at: 0, add: {name: b, neighbors: [n1]}}]'],
  ['restarts', '[{at: 1 s, crash: [n2, n3]}, {at: 1100 ms, restart: [n2, n3], memory: lost}]'],
])('a run is INVALID and names the limit if %s make it too large to record', async (_, timeline) => {
  const { result } = await runWithSmallHeap(`workload: {from: n1, every: 100 ms, messages: 23}\ntimeline: ${timeline}`);
  expect(result.outcome).toBe('INVALID');
  expect(result.reasons).toEqual([expect.stringContaining('not checked'), expect.stringMatching(LIMIT)]);
});

test.each([
  [23, { outcome: 'PASS' }],
  [24, { outcome: 'INVALID', reasons: [expect.stringMatching(LIMIT)] }],
])('GetReport names the limit only if a client has exceeded it (%i messages)', async (messages, result) => {
  setMaxHeapBytes(30_000);
  const network = await openScenario(read('nodes: 5\ntopology: ring'), { seed: 1 });
  const hosted = new HostedNetwork('test', network);
  network.startSchedule();
  for (let count = 0; count < messages; count++) await network.engine.publish(0, 'message');
  await network.engine.time.until(() => false, 5_000);
  const { json } = await getReport(hosted, GetReportRequest.create(), {} as never);
  expect(JSON.parse(json).result).toMatchObject(result);
});

test('DeliveryTable names the limit when asked for a rumor that it could not record', () => {
  setMaxHeapBytes(30_000);
  const recorder = new Recorder(300);
  for (const id of [1, 2]) recorder.onAccepted(0, 0, 'a', id, NO_NODE);
  expect(() => recorder.deliveryTable.get('a', 2)).toThrow(LIMIT);
});

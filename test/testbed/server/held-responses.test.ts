// Tests when a raw gRPC caller receives responses in virtual time. clients/python/tests/test_real_time_leaks.py checks
// every call that waits or streams against a slow client and a slow server.

import { expect, test } from 'vitest';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { callError } from '../../api/test-server.js';
import { startTestNetwork } from './test-server.js';

/** A download that stalls until it fails after a minute, because its source does not have the file. */
const STALLED = { metahash: 'ab'.repeat(32), name: 'file', sources: ['n2'] };

test('a download without a speed ends before its first response, and omits unchanged progress', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  const times = new Set<number>();
  const responses: unknown[] = [];
  const read = async () => {
    for await (const { event } of node('n1').downloadFile(STALLED)) {
      times.add(fromDuration((await networks.getNetwork({})).network?.time));
      expect(event).not.toEqual(responses.at(-1));
      responses.push(event);
    }
  };
  expect(await callError(read())).toMatchObject({ reason: 'SOURCES_UNRESPONSIVE' });
  expect(responses.slice(0, 2)).toMatchObject([{ $case: 'started' }, { $case: 'progress' }]);
  expect([...times]).toEqual([60_000]);
});

test('a download with a speed responds at once and can be canceled', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  await networks.setSpeed({ speed: 0.001 });
  const read = async () => {
    for await (const { event } of node('n1').downloadFile(STALLED))
      if (event?.$case === 'started') await node('n1').cancelDownload(STALLED);
  };
  expect(await callError(read())).toMatchObject({ reason: 'DOWNLOAD_CANCELED' });
});

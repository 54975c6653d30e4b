// Tests the progress line of `peerster send`.

import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { withSendProgress } from '../../../src/cli/node-client/send-progress.js';
import { Node as NodeInfo } from '../../../src/gen/peerster/v1/node.js';
import { FakeIo } from '../fake-io.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval', 'performance'] }));
afterEach(() => void vi.useRealTimers());

type Send = Parameters<typeof withSendProgress>[2];

/** Returns what a call that takes `durationMs` writes to standard error, also during the following minute. */
async function captureProgress(durationMs: number, info: () => Promise<NodeInfo>, send: Send, isInteractive = false) {
  const io = Object.assign(new FakeIo(), { isInteractive });
  const call = new Promise((resolve) => setTimeout(resolve, durationMs, 'response'));
  const result = withSendProgress(call, { info }, send, io);
  await vi.advanceTimersByTimeAsync(durationMs + 60_000);
  expect(await result).toBe('response');
  return io.stderr;
}

const respond = (fields: object) => async () => NodeInfo.fromJSON(fields);
const fullBacklog = respond({ backlogFull: true, backlogCount: 300 });

describe('withSendProgress', () => {
  test.each<[string, () => Promise<NodeInfo>, Send]>([
    ['waiting for a peer to receive a backlog of 300 messages', fullBacklog, { minReplicas: 2 }],
    ["waiting for the node's disk, which has stalled", respond({ storage: { stalled: true } }), {}],
    ['published 7 lines; waiting for 3 replicas', respond({}), { minReplicas: 3, publishedLines: 7 }],
    ['waiting for a route, or for earlier private messages to be acknowledged', fullBacklog, { to: 'bob' }],
    ['waiting for the node to respond', () => new Promise(() => {}), { to: 'bob' }],
    ['waiting for the node to respond', () => Promise.reject(new Error('refused')), {}],
    ['waiting for the node to respond', () => new Promise(() => {}), { minReplicas: 2 }],
  ])('logs "%s" every five seconds until the call returns', async (text, info, send) => {
    expect(await captureProgress(11_500, info, send)).toBe(`${text} (5 s)\n${text} (10 s)\n`);
  });

  test('prints nothing for a fast call', async () => {
    expect(await captureProgress(900, fullBacklog, {}, true)).toBe('');
  });

  test('erases the line on a terminal when the call returns', async () => {
    const updates = (await captureProgress(2_500, fullBacklog, {}, true)).split('\r\u001B[K');
    expect(updates.slice(-2)).toEqual(['waiting for a peer to receive a backlog of 300 messages (2 s)', '']);
  });
});

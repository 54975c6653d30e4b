// Tests the heartbeats of idle streams with fake timers.

import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { NetworkSource } from '../../clients/typescript/src/event-sources.js';
import { createCallContext } from '../../src/api/call-context.js';
import { API_REGISTRY } from '../../src/api/registry.js';
import { HEARTBEAT, withHeartbeats } from '../../src/api/server/heartbeats.js';
import { WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import { RunEventLoopRequest, WatchNetworkResponse } from '../../src/gen/peerster/v1alpha/network.js';
import { updateTags } from '../../src/node/control/membership.js';
import { NETWORK_HEARTBEATS } from '../../src/testbed/server/serve-networks.js';
import { startUdpNode } from './embedded-node/test-nodes.js';
import { startTestServer, stepReader } from './test-server.js';

afterEach(() => void vi.useRealTimers());

test('every stream that can be idle has a heartbeat', () => {
  const silent = [...API_REGISTRY]
    .flatMap((type) => (type.kind === 'service' && type.typeName.startsWith('peerster.') ? type.methods : []))
    .filter(({ methodKind, name }) => /server|bidi/.test(methodKind) && !(name in NETWORK_HEARTBEATS));
  expect(silent.map(({ name }) => name)).toEqual(['ReadFile']);
});

test('WatchMembers repeats its revision in heartbeats and still delivers the next change', async () => {
  const { client, control } = await startTestServer(await startUdpNode('ann', { cluster: 'test' }));
  const controller = new AbortController();
  onTestFinished(() => controller.abort());
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const stream = stepReader(client.watchMembers({}, { signal: controller.signal }));
  const snapshot = await stream.next();
  for (let count = 0; count < 2; count++) {
    await vi.advanceTimersByTimeAsync(10_000);
    expect(await stream.next()).toEqual({ ...snapshot, event: HEARTBEAT });
  }
  updateTags(control, { role: 'db' }, []);
  expect((await stream.next()).event?.$case).toBe('change');
});

test.each([
  ['WatchNetwork', WatchNetworkResponse, 'heartbeat'],
  ['WatchRumors', WatchRumorsResponse, 'progress'],
] as const)('%s repeats its resume token and can close while its handler is silent', async (path, type, $case) => {
  vi.useFakeTimers();
  async function* call() {
    yield type.encode({ event: undefined, resumeToken: 'token' }).finish();
    await new Promise(() => {});
  }
  const method = withHeartbeats({ path, requestStream: false, responseStream: true, call }, NETWORK_HEARTBEATS);
  const context = createCallContext({ headers: [], signal: new AbortController().signal });
  const stream = method.call(new Uint8Array(), context)[Symbol.asyncIterator]();
  await stream.next();
  const [heartbeat] = await Promise.all([stream.next(), vi.advanceTimersByTimeAsync(20_000)]);
  expect(type.decode(heartbeat.value as Uint8Array)).toMatchObject({ event: { $case }, resumeToken: 'token' });
  await stream.return?.();
  expect(vi.getTimerCount()).toBe(0);
});

test('the event loop of the TypeScript client skips heartbeats and unknown kinds of response', async () => {
  const reply = { state: {}, outcome: undefined };
  async function* runEventLoop() {
    yield* [{ outcome: HEARTBEAT }, { outcome: undefined }, reply];
  }
  expect(await new NetworkSource({ runEventLoop } as never).exchange(RunEventLoopRequest.create())).toBe(reply);
});

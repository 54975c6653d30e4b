// Tests how the node view detects that its data is stale.

import { createRouterTransport } from '@connectrpc/connect';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeService } from '../../../src/gen/web/peerster/v1/node_pb.js';
import { Api } from '../../../src/web/api/api.js';
import { MessageWatcher } from '../../../src/web/node/messages.js';
import { NodeSession } from '../../../src/web/node/node-session.js';

test('NodeSession is stale while a frozen node leaves a request unanswered, and recovers with the response', async () => {
  vi.useFakeTimers();
  const run = vi.spyOn(MessageWatcher.prototype, 'run').mockResolvedValue();
  onTestFinished(() => {
    run.mockRestore();
    vi.useRealTimers();
  });
  const transport = createRouterTransport(({ service }) =>
    service(NodeService, {
      getNode: () => new Promise((resolve) => void setTimeout(() => resolve({ node: {} }), 10_000)),
      listPeers: () => ({}),
      listRoutes: () => ({}),
      getVersionVector: () => ({}),
    }),
  );
  const session = new NodeSession(new Api(transport, undefined), undefined);
  session.watcher.state.value = { kind: 'live' };
  const { updatedAt } = session;
  const refreshing = session.refresh();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(session.isStale).toBe(false);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([session.isStale, session.updatedAt]).toEqual([true, updatedAt]);
  await vi.advanceTimersByTimeAsync(6_000);
  await refreshing;
  expect([session.isStale, session.updatedAt]).toEqual([false, updatedAt + 10_000]);
});

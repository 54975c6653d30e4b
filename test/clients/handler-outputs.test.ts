// Tests the best-effort sends and log lines of handlers, which travel with the loop's next request.

import { describe, expect, test } from 'vitest';
import { type Application, EventLoop, Network, type NetworkOptions } from '../../clients/typescript/src/index.js';
import { FailureReportFormat } from '../../src/gen/peerster/v1alpha/network.js';
import { startTestServer } from '../testbed/server/test-server.js';

async function openNetwork(options: NetworkOptions = {}): Promise<Network> {
  return Network.open((await startTestServer()).address, '', { nodes: 2, seed: 1, ...options });
}

function readReport({ rpc, name }: Network) {
  return rpc.getFailureReport({ network: name, format: FailureReportFormat.FAILURE_REPORT_FORMAT_TRACE });
}

function send(app: Application, payload: string | Uint8Array, options = {}) {
  return app.node.send(payload, { destination: 'n2', bestEffort: true, ...options });
}

describe('the outputs of handlers', () => {
  test('an invalid best-effort send fails in the handler', async () => {
    await using network = await openNetwork({ course: true });
    await using loop = new EventLoop(network);
    await loop.start(async (app) => {
      await send(app, 'valid');
      for (const payload of ['', 'é'.repeat(4_097), Uint8Array.of(1), Uint8Array.of(1)])
        await expect(send(app, payload)).rejects.toThrow(/text|course mode/);
      await expect(send(app, 'a', { requestId: 'r' })).rejects.toThrow('best-effort');
    }, 'n1');
  });

  test('a handler can wait on a watch for its best-effort message', async () => {
    await using network = await openNetwork({ join: ['n1'] });
    await network.awaitConverged();
    const watch = await network.node('n2').watch();
    await using loop = new EventLoop(network);
    let received: unknown;
    await loop.start(async (app) => {
      await send(app, 'beat');
      received = (await watch.next()).value?.text;
    }, 'n1');
    expect(received).toBe('beat');
    await watch.return();
  });

  test('a handler can reuse the buffer of a best-effort send', async () => {
    await using network = await openNetwork({ join: ['n1'] });
    await network.awaitConverged();
    await using loop = new EventLoop(network);
    const received = new Set<number | undefined>();
    await loop.start((app) => app.onMessage(({ data }) => received.add(data?.[0])), 'n2');
    await loop.start(async (app) => {
      const buffer = new Uint8Array(1);
      for (const value of [1, 2, 3]) await send(app, buffer.fill(value));
    }, 'n1');
    await loop.runFor(100);
    expect(received).toEqual(new Set([1, 2, 3]));
  });

  test('the trace has the log lines before a condition reads it, and after a failure', { tags: ['slow'] }, async () => {
    await using network = await openNetwork();
    await using loop = new EventLoop(network);
    const start = await loop.time();
    await loop.start((app) => {
      app.callLater(250, () => app.console.warn('tick %d', 3, { role: 'leader' }));
      app.callLater(1_000, () => {
        for (let count = 0; count < 800; count++) app.console.log('€'.repeat(2_000)); // More than one gRPC message holds.
        app.console.log('last words');
        throw new Error('deliberate failure');
      });
    }, 'n1');
    await loop.runUntil(async () => /WARN.*tick 3 \{ role: 'leader' \}/.test((await readReport(network)).text));
    expect((await loop.time()) - start).toBe(250);
    await expect(loop.runFor(1_000)).rejects.toThrow('deliberate failure');
    expect((await readReport(network)).text).toMatch(/last words\n.* n1 +error +- +Error: deliberate failure\n/);
  });
});

import { once } from 'node:events';
import { connect } from 'node:http2';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listen } from '../../src/api/server/listen.js';

test.each(['connection', 'session', 'stream'])(
  'an exception in a %s listener closes only that connection',
  async (event) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const server = await listen({ host: '127.0.0.1', port: 0, insecure: false, shutdown: new AbortController() }, []);
    onTestFinished(() => server.close());
    const headers = { ':method': 'POST', 'content-type': 'application/grpc' };
    const healthy = connect(`http://${server.address}`);
    await once(healthy, 'remoteSettings');

    server.listeners[0]?.prependOnceListener(event, () => {
      throw new Error('dispatch failed');
    });
    const broken = connect(`http://${server.address}`).on('error', () => {});
    broken.request(headers).on('error', () => {});
    await new Promise((resolve) => broken.once('close', resolve));

    expect(JSON.stringify(warn.mock.calls)).toContain('dispatch failed');
    const [response] = await once(healthy.request(headers).resume().end(), 'response');
    expect(response[':status']).toBe(200);
  },
);

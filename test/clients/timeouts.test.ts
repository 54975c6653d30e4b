// Tests that the clients and the server use the timeouts that clients/README.md documents.

import dns from 'node:dns';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { Status } from 'nice-grpc-common';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../clients/typescript/src/connect.js';
import { CONNECT_TIMEOUT_MS, MAX_BACKOFF_MS } from '../../clients/typescript/src/timeouts.js';
import { startTestServer } from '../api/test-server.js';
import { ROOT } from '../architecture/sources.js';
import { requires } from '../support/requires.js';

const GO = 'clients/go/timeouts.go';
const GO_PROGRAM = 'clients/go/internal/program/program.go';
const PYTHON = 'clients/python/src/peerster';
const PYTHON_OPTIONS = `${PYTHON}/_channel_options.py`;
const TYPESCRIPT = 'clients/typescript/src/timeouts.ts';
const TYPESCRIPT_PROGRAM = 'clients/typescript/src/testing/program.ts';

/** For each row of the documented table, the text that precedes the value in each source file. */
const DEFINITIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Connect: {
    [GO]: 'connectTimeout',
    [PYTHON_OPTIONS]: 'min_reconnect_backoff_ms',
    [TYPESCRIPT]: 'CONNECT_TIMEOUT_MS',
    'src/api/tls/secure-server.ts': 'HANDSHAKE_TIMEOUT_MS',
    'src/api/server/shared-port.ts': 'DETECTION_TIMEOUT_MS',
  },
  'Initial backoff': {
    [GO]: 'minBackoff',
    [PYTHON_OPTIONS]: 'initial_reconnect_backoff_ms',
    [`${PYTHON}/_resume.py`]: 'INITIAL_BACKOFF_SECONDS',
    [TYPESCRIPT]: 'MIN_BACKOFF_MS',
  },
  'Maximum backoff': {
    [GO]: 'maxBackoff',
    [PYTHON_OPTIONS]: 'max_reconnect_backoff_ms',
    [`${PYTHON}/_resume.py`]: 'MAX_BACKOFF_SECONDS',
    [TYPESCRIPT]: 'MAX_BACKOFF_MS',
  },
  'Keepalive interval': {
    [GO]: 'keepAliveInterval',
    [PYTHON_OPTIONS]: 'keepalive_time_ms',
    [TYPESCRIPT]: 'keepalive_time_ms',
  },
  'Keepalive timeout': {
    [GO]: 'keepAliveTimeout',
    [PYTHON_OPTIONS]: 'keepalive_timeout_ms',
    [TYPESCRIPT]: 'keepalive_timeout_ms',
  },
  Response: {
    [GO]: 'responseTimeout',
    [`${PYTHON}/aio/_channel.py`]: 'CALL_TIMEOUT_SECONDS',
    [TYPESCRIPT]: 'RESPONSE_TIMEOUT_MS',
  },
  Resubscribe: {
    [GO]: 'resubscribeTimeout',
    [`${PYTHON}/aio/_subscription.py`]: 'RESUBSCRIBE_TIMEOUT_SECONDS',
    [TYPESCRIPT]: 'RESUBSCRIBE_TIMEOUT_MS',
  },
  Start: {
    [GO_PROGRAM]: 'readyTimeout',
    [`${PYTHON}/_program.py`]: '_START_TIMEOUT_SECONDS',
    [TYPESCRIPT_PROGRAM]: 'READY_TIMEOUT_MS',
  },
  Exit: {
    'clients/go/exits.go': 'exitTimeout',
    [`${PYTHON}/_exits.py`]: '_EXIT_TIMEOUT_SECONDS',
    'clients/typescript/src/exits.ts': 'EXIT_TIMEOUT_MS',
  },
  Stop: {
    [GO_PROGRAM]: 'StopTimeout',
    [`${PYTHON}/_program.py`]: 'STOP_TIMEOUT_SECONDS',
    [TYPESCRIPT_PROGRAM]: 'STOP_TIMEOUT_MS',
  },
};

/** Returns the duration that follows `prefix` in a file, in milliseconds. Python floats are in seconds. */
function readMs(path: string, prefix: string): number {
  const pattern = new RegExp(`${prefix.replaceAll(/[(|]/g, '\\$&')}[ =:,'"|]+(\\d[\\d_.]*)( s | \\* time.Second)?`);
  const [, number = 'missing', seconds] = pattern.exec(readFileSync(join(ROOT, path), 'utf8')) ?? [];
  return Number(number.replaceAll('_', '')) * (seconds !== undefined || number.includes('.') ? 1_000 : 1);
}

test.each(Object.entries(DEFINITIONS))('every client uses the documented value of "%s"', (name, definitions) => {
  const documented = readMs('clients/README.md', `| ${name}`);
  expect(documented).toBeGreaterThan(0);
  for (const [path, prefix] of Object.entries(definitions)) expect(readMs(path, prefix), path).toBe(documented);
});

test('the Python client applies the same timeouts to the lookup of a host name', () => {
  expect(readMs(PYTHON_OPTIONS, 'dns_min_time_between_resolutions_ms')).toBe(MAX_BACKOFF_MS);
  expect(readMs(PYTHON_OPTIONS, 'dns_ares_query_timeout')).toBe(CONNECT_TIMEOUT_MS);
});

test('a call fails at the connect timeout if the server accepts the connection and then hangs', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  const connection = connect(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const onError = vi.fn<(error: unknown) => void>();
  const call = connection.node.getNode({}).catch(onError);
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => {
    vi.useRealTimers();
    connection.close();
    socket.destroy();
    server.close();
  });
  await vi.advanceTimersByTimeAsync(CONNECT_TIMEOUT_MS - 1);
  expect(onError).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  await call;
  expect(onError.mock.calls).toMatchObject([[{ code: Status.UNAVAILABLE, details: expect.stringContaining('20 s') }]]);
});

// Only Linux has more than one IPv4 loopback address.
test.for(['refuses connections', 'hangs', 'refuses a connection and then hangs'])(
  'a client follows a host name that has moved if the former address %s',
  requires('linux'),
  async (behavior) => {
    const { server } = await startTestServer();
    const port = Number(server.address.split(':')[1]);
    const sockets: Socket[] = [];
    const former = createServer((socket) => sockets.push(socket));
    const lookUp = vi.spyOn(dns.promises, 'lookup').mockResolvedValue([{ address: '127.0.0.2', family: 4 }] as never);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
    const connection = connect(`alice.test:${port}`);
    onTestFinished(() => {
      vi.useRealTimers();
      lookUp.mockRestore();
      connection.close();
      for (const socket of sockets) socket.destroy();
      former.close();
    });
    const isReachable = () => connection.node.getNode({}).then(Boolean, () => false);
    /** Lets the sockets catch up with each step of the clock. */
    const advanceUntil = async (condition: () => boolean | Promise<boolean>, limitMs: number) => {
      for (const start = Date.now(); !(await condition()); await vi.advanceTimersByTimeAsync(100))
        expect(Date.now() - start).toBeLessThan(limitMs);
    };
    if (behavior !== 'hangs') await isReachable();
    if (behavior !== 'refuses connections') {
      await once(former.listen(port, '127.0.0.2'), 'listening');
      void isReachable();
      await advanceUntil(() => sockets.length > 0, CONNECT_TIMEOUT_MS);
    }
    lookUp.mockResolvedValue([{ address: '127.0.0.1', family: 4 }] as never);
    if (sockets.length > 0) await vi.advanceTimersByTimeAsync(CONNECT_TIMEOUT_MS);
    await advanceUntil(isReachable, CONNECT_TIMEOUT_MS / 2);
  },
);

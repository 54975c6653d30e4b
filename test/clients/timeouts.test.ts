// Tests that the clients and the server use the timeouts that clients/README.md documents.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { Status } from 'nice-grpc-common';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../clients/typescript/src/connect.js';
import { CONNECT_TIMEOUT_MS } from '../../clients/typescript/src/timeouts.js';
import { ROOT } from '../architecture/sources.js';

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
    [GO_PROGRAM]: 'stopTimeout',
    [`${PYTHON}/_program.py`]: 'stop(self, timeout: float',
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

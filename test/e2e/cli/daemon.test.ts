// Tests how long-running commands handle signals, terminals and their connection limit.

import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { TestProcess, TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

test('a node without a terminal ignores SIGHUP, SIGUSR1 and SIGUSR2', async () => {
  const node = await programs.node();
  for (const signal of ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) node.child.kill(signal);
  expect((await runCommand('send', 'hello', '-a', node.info.uiAddress)).status).toBe(0);
  expect(await node.stop()).toBe(0);
  expect(node.stderr).not.toContain('Debugger');
});

/** Runs a command in a terminal and presses Ctrl-S when it is ready. On SIGTERM, closes the terminal. */
const HALT_TERMINAL = `
import os, pty, signal, sys
pid, fd = pty.fork()
if pid == 0: os.execvp(sys.argv[1], sys.argv[1:])
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
ready = next(line for line in open(fd, closefd=False) if line.startswith('{"ready"'))
os.write(fd, b"\\x13")
print(ready, end="", flush=True)
signal.sigwait([signal.SIGTERM])
os.close(fd)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;

test('a node keeps working in a halted terminal and exits cleanly when it closes', requires('python'), async () => {
  const argv = [process.execPath, PROGRAM, 'node', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready'];
  const terminal = new TestProcess('python3', ['-c', HALT_TERMINAL, ...argv]);
  onTestFinished(() => void terminal.child.kill('SIGKILL'));
  const { uiAddress } = await terminal.ready();
  for (const text of ['one', 'two']) expect((await runCommand('send', text, '-a', uiAddress)).status).toBe(0);
  expect(await terminal.stop()).toBe(0);
});

describe('API limits', () => {
  function openSession(address: string): ClientHttp2Session {
    const session = connect(`http://${address}`, { maxSessionMemory: 100 }).on('error', () => {});
    onTestFinished(() => session.destroy());
    return session;
  }

  /** Starts a call and resolves to the gRPC status in the response headers, which is undefined if it was accepted. */
  async function call(session: ClientHttp2Session, path: string, body = Buffer.alloc(5)): Promise<unknown> {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request(headers).on('error', () => {});
    const [response] = (await once(stream.end(body).resume(), 'response')) as [IncomingHttpHeaders];
    return response['grpc-status'];
  }

  const WATCH = '/peerster.v1.NodeService/WatchRumors';

  test('a caller over -max-connections receives advice, and the node logs once and counts every refusal', async () => {
    const node = await programs.localNode('-max-connections=1', '-metrics=0', '-GUIPort=0');
    const { uiAddress, metricsUrl = '', webUrl = '' } = node.info;
    const watcher = openSession(uiAddress);
    expect(await call(watcher, WATCH)).toBeUndefined();
    const refused = await runCommand('send', 'hello', '-a', uiAddress);
    expect(refused.status).toBe(1);
    expect(JSON.stringify(refused)).toMatch(/too many connections.*limit: 1.*--max-connections/);
    expect((await fetch(webUrl)).status).toBe(429);
    const other = openSession(uiAddress);
    expect(await call(other, '/grpc.health.v1.Health/Check')).toBeUndefined();
    expect(await (await fetch(metricsUrl)).text()).toContain('peerster_limit_reached_total{limit="apiConnections"} 2');
    expect(node.stderr.match(/limit reached.*apiConnections/g)).toHaveLength(1);
    watcher.destroy();
    await expect.poll(() => call(other, WATCH)).toBeUndefined();
  });

  test('a node without a data directory warns when it discards the only copy of its message', async () => {
    const node = await programs.localNode('--set=maxLogEntries=4');
    for (let count = 0; count < 5; count++) await runCommand('send', 'hello', '-a', node.info.uiAddress);
    await expect.poll(() => node.stderr).toMatch(/discarded messages of this node that no reachable neighbor has/);
  });

  test('the node counts large requests, long messages and excess streams', async () => {
    const node = await programs.localNode('-metrics=0');
    const { uiAddress, metricsUrl = '' } = node.info;
    const session = openSession(uiAddress);
    expect(await call(session, '/peerster.v1.NodeService/SendMessage', Buffer.of(0, 1, 0, 0, 0))).toBe('8');
    expect((await runCommand('send', 'x'.repeat(9_000), '-a', uiAddress)).status).not.toBe(0);
    const statuses = await Promise.all(Array.from({ length: 4_097 }, () => call(session, WATCH)));
    expect(statuses.filter((status) => status !== undefined)).toEqual(['8']);
    expect(await call(session, '/peerster.v1.NodeService/GetNode')).toBeUndefined();
    const metrics = await (await fetch(metricsUrl)).text();
    for (const limit of ['requestBytes', 'messageBytes', 'streamsPerConnection'])
      expect(metrics).toContain(`peerster_limit_reached_total{limit="${limit}"} 1`);
  });
});

// These tests replace the default ports with unused ones, so they never bind ports 10000 and 10100.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { DEFAULT_PORTS } from '../../../src/cli/network/options.js';
import { chooseFirstUiPort } from '../../../src/cli/network/up/ports.js';
import { runUp, type UpFlags } from '../../../src/cli/network/up/up.js';
import { runCommand } from '../../support/run-command.js';
import { FakeIo } from '../fake-io.js';
import '../preload-commands.js';

/** Listens on a port until the test ends, and returns a function that releases the port earlier. */
async function occupy(port: number): Promise<() => Promise<unknown>> {
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return () => once(server.close(), 'close');
}

/** Returns unused ports for the network API and for two nodes. */
async function findPorts(): Promise<typeof DEFAULT_PORTS> {
  for (;;) {
    const [uiPort = 0, apiPort = 0] = await freePorts(2);
    const release = await occupy(uiPort + 1).catch(() => undefined);
    await release?.();
    if (release !== undefined && apiPort !== uiPort + 1) return { uiPort, apiPort };
  }
}

const FLAGS: UpFlags = { nodes: 2, topology: 'line', loss: 0, strategy: 'mongering', timeout: 30, plain: true };

/** Starts a network of two nodes, which runs until the test ends. */
async function startNetwork(preferred: typeof DEFAULT_PORTS, flags: Partial<UpFlags> = {}) {
  const io = new FakeIo();
  const stop = new AbortController();
  io.stopSignal = () => stop.signal;
  const running = runUp({ ...FLAGS, ...flags }, io, preferred);
  onTestFinished(async () => {
    stop.abort();
    await running;
  });
  const waitForUrl = async () => {
    await expect.poll(() => io.stdout).toContain('http://');
  };
  await Promise.race([running, waitForUrl()]);
  return { stderr: io.stderr, apiPort: Number(/http:\/\/127\.0\.0\.1:(\d+)/.exec(io.stdout)?.[1]) };
}

async function listUiPorts(apiPort: number): Promise<number[]> {
  const { lines } = await runCommand('network', 'get', '--nodes', '--address', String(apiPort));
  return lines.slice(1).map((line) => Number(/(\d+)\s*$/.exec(line)?.[1]));
}

describe('peerster network up', () => {
  test('the default ports of network up match the default ports of the client commands', async () => {
    const helpOf = async (...command: string[]) => (await runCommand(...command, '--help')).lines.join('\n');
    expect(await helpOf('send')).toContain(`127.0.0.1:${DEFAULT_PORTS.uiPort}`);
    expect(await helpOf('network', 'partition')).toContain(`127.0.0.1:${DEFAULT_PORTS.apiPort}`);
  });

  test('network up listens on its default ports if they are free', async () => {
    const ports = await findPorts();
    expect(await startNetwork(ports)).toEqual({ stderr: '', apiPort: ports.apiPort });
    expect(await listUiPorts(ports.apiPort)).toEqual([ports.uiPort, ports.uiPort + 1]);
  });

  test('network up picks free ports for the nodes and prints a note if any default node port is in use', async () => {
    const ports = await findPorts();
    await occupy(ports.uiPort + 1);
    expect(await startNetwork(ports)).toEqual({
      stderr: `note: UIPort ${ports.uiPort + 1} is in use; using free UIPorts instead\n`,
      apiPort: ports.apiPort,
    });
    expect(await listUiPorts(ports.apiPort)).not.toContain(ports.uiPort);
  });

  test('network up picks a free API port and prints a note if the default API port is in use', async () => {
    const ports = await findPorts();
    await occupy(ports.apiPort);
    const { stderr, apiPort } = await startNetwork(ports);
    expect(stderr).toBe(`note: port ${ports.apiPort} is in use; serving the network API on a free port instead\n`);
    expect(await listUiPorts(apiPort)).toEqual([ports.uiPort, ports.uiPort + 1]);
  });

  test('network up ignores the default node ports on the emulated engine', async () => {
    const ports = await findPorts();
    await occupy(ports.uiPort);
    expect(await startNetwork(ports, { engine: 'emulated' })).toEqual({ stderr: '', apiPort: ports.apiPort });
  });

  test('network up fails if an explicitly requested port is in use, even if it is also the default port', async () => {
    const ports = await findPorts();
    await occupy(ports.uiPort);
    await occupy(ports.apiPort);
    const start = (flags: Partial<UpFlags>) => runUp({ ...FLAGS, ...flags }, new FakeIo(), ports);
    await expect(start({ uiPort: ports.uiPort })).rejects.toThrow(`127.0.0.1:${ports.uiPort}`);
    await expect(start({ port: ports.apiPort })).rejects.toThrow(`127.0.0.1:${ports.apiPort}`);
  });

  test('network up does not give a node the port that the network API uses', async () => {
    const { uiPort } = await findPorts();
    expect(await chooseFirstUiPort(uiPort, 2, uiPort + 1)).toEqual({
      port: 0,
      note: `port ${uiPort + 1} is reserved for the network API; using free UIPorts instead`,
    });
  });
});

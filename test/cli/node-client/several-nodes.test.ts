// The commands with which a script observes real nodes.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Network } from '../../../clients/typescript/src/network.js';
import { main } from '../../../src/cli/main.js';
import { type NetworkServer, serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { FakeIo, run } from '../fake-io.js';
import '../preload-commands.js';

let server: NetworkServer;
let network: Network;
let addresses: readonly [string, string, string];

beforeAll(async () => {
  server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  network = await Network.open(server.address, 'net', { engine: 'local', topology: 'line', nodes: 3 });
  await network.partition(['n3']);
  await network.node('n1').send('one');
  await network.node('n2').awaitMessage(await network.node('n1').send('two'));
  addresses = (await network.nodeStatuses()).map(({ uiAddress }) => uiAddress) as [string, string, string];
});
afterAll(() => network.close().then(() => server.close()));

/** Returns the address of a server that accepts connections and never answers, like a frozen process. */
async function frozenAddress(): Promise<string> {
  const frozen = createServer((socket) =>
    socket
      .resume()
      .on('error', () => {})
      .unref(),
  ).listen(0, '127.0.0.1');
  await once(frozen, 'listening');
  onTestFinished(() => void frozen.close());
  return `127.0.0.1:${(frozen.address() as AddressInfo).port}`;
}

describe('peerster status ADDRESS...', () => {
  test('status prints how far each node is behind the others', async () => {
    const { status, io } = await run('status', `${addresses[0]},${addresses[1]}`, addresses[2]);
    expect(io.stdout.split('\n').map((line) => line.split(/ {2,}/).slice(0, 4))).toEqual([
      ['ADDRESS', 'NAME', 'BEHIND', 'BACKLOG'],
      [addresses[0], 'n1', '0', expect.stringMatching(/^\d$/)],
      [addresses[1], 'n2', '0', '0'],
      [addresses[2], 'n3', '2', '0'],
      [''],
    ]);
    expect([status, io.stderr]).toEqual([0, '']);
  });

  test('status gives a frozen node a row, fails, and does not advise starting the node', async () => {
    const [frozen, deadline] = [await frozenAddress(), AbortSignal.timeout(1)];
    vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(deadline);
    onTestFinished(() => void vi.restoreAllMocks());
    const { status, io } = await run('status', frozen, addresses[2], addresses[0], '--json');
    expect(
      io.stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toMatchObject([
      { address: frozen, error: expect.stringContaining('frozen') },
      { address: addresses[2], name: 'n3', behindCount: 2 },
      { address: addresses[0], name: 'n1', behindCount: 0 },
    ]);
    expect([status, io.stderr]).toEqual([1, expect.stringContaining(`the node at ${frozen} does not answer`)]);
    expect(io.stderr).not.toContain('start one');
  });

  test('status tells a node that returns an error from a node that does not answer', async () => {
    const frozen = await frozenAddress();
    vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(AbortSignal.abort(new DOMException('', 'TimeoutError')));
    onTestFinished(() => void vi.restoreAllMocks());
    const { status, io } = await run('status', frozen, server.address);
    expect(io.stdout).toMatch(/PROBLEM\n.* no answer\n.* error\n$/);
    expect([status, io.stderr]).toEqual([1, expect.stringContaining(`${server.address}: no node specified`)]);
  });

  test.each([
    [['--address', '127.0.0.1:10001,127.0.0.1:10002'], 'must be a single address'],
    [['--address', '10001,10002'], 'for example 127.0.0.1:10000'],
    [['--address', '10001', '10002'], '--address cannot be combined'],
  ])('status refuses %j', async (words, message) => {
    const { status, io } = await run('status', ...words);
    expect([status, io.stderr]).toEqual([2, expect.stringContaining(message)]);
  });
});

describe('peerster watch', () => {
  const watch = (address: string, ...flags: string[]) =>
    run('watch', '--address', address, '--from-beginning', ...flags);

  test('watch --count exits after that many messages', async () => {
    const { status, io } = await watch(addresses[0], '--count', '1', '--timeout', '1h');
    expect([status, io.stdout]).toEqual([0, expect.stringMatching(/^.*one\n$/)]);
  });

  test('watch --count does not count a reset', async () => {
    const { stdout } = (await watch(addresses[0], '--count', '1', '--json')).io;
    const flags = ['--resume-token', JSON.parse(stdout).resumeToken, '--count', '1'];
    const { status, io } = await run('watch', '--address', addresses[1], ...flags);
    expect([status, io.stdout]).toEqual([0, expect.stringMatching(/^.*reset.*\n.*one\n$/i)]);
  });

  test.each([
    { flags: [], status: 0, lastLine: 'watching' },
    { flags: ['--count', '3'], status: 1, lastLine: 'received 2 of 3 messages within 60 s' },
  ])('watch --timeout exits with status $status after $flags', async ({ flags, status, lastLine }) => {
    const deadline = new AbortController();
    vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(deadline.signal);
    onTestFinished(() => void vi.restoreAllMocks());
    const io = new FakeIo({ PEERSTER_ADDRESS: addresses[0] });
    const exit = main(['watch', '--from-beginning', '--timeout', '1min', ...flags], io);
    await expect.poll(() => io.stdout, { interval: 5, timeout: 30_000 }).toContain('two');
    deadline.abort();
    expect([await exit, io.stderr.trim().split('\n').at(-1)]).toEqual([status, expect.stringContaining(lastLine)]);
  });

  test.each([
    { engine: 'local', isRestarted: false, status: 1, lastLine: 'did not resume within --timeout 60 s' },
    { engine: 'emulated', isRestarted: false, status: 1, lastLine: 'did not resume within --timeout 60 s' },
    { engine: 'emulated', isRestarted: true, status: 0, lastLine: 'reconnected' },
  ] as const)(
    'watch --timeout exits with status $status after a crash ($engine, restarted: $isRestarted)',
    async ({ engine, isRestarted, status, lastLine }) => {
      const name = `${engine}-${status}`;
      await using crashing = await Network.open(server.address, name, { engine, topology: 'line', nodes: 1 });
      const deadline = new AbortController();
      vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(deadline.signal);
      onTestFinished(() => void vi.restoreAllMocks());
      const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
      const awaitLine = (part: string) =>
        expect.poll(() => io.stderr, { interval: 5, timeout: 30_000 }).toContain(part);
      const exit = main(['watch', '--network', name, '--node', 'n1', '--timeout', '1min'], io);
      await awaitLine('watching');
      await crashing.kill('n1');
      await awaitLine('connection lost');
      if (isRestarted) await crashing.restart('n1').then(() => awaitLine('reconnected'));
      deadline.abort();
      expect([await exit, io.stderr.trim().split('\n').at(-1)]).toEqual([status, expect.stringContaining(lastLine)]);
    },
  );

  test('watch --timeout fails if the node falls silent without closing the connection', async () => {
    const upstream = connect(Number(addresses[0].split(':')[1]), '127.0.0.1');
    const proxy = createServer((socket) =>
      socket
        .on('error', () => {})
        .pipe(upstream)
        .pipe(socket),
    );
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const [deadline, probe] = [new AbortController(), AbortSignal.timeout(1)];
    vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(deadline.signal).mockReturnValueOnce(probe);
    onTestFinished(() => void [vi.restoreAllMocks(), upstream.destroy(), proxy.close()]);
    const io = new FakeIo({ PEERSTER_ADDRESS: `127.0.0.1:${(proxy.address() as AddressInfo).port}` });
    const exit = main(['watch', '--timeout', '1min'], io);
    await expect.poll(() => io.stderr, { interval: 5, timeout: 30_000 }).toContain('watching');
    upstream.unpipe();
    deadline.abort();
    expect([await exit, io.stderr]).toEqual([1, expect.stringContaining('does not answer')]);
  });

  test('watch --timeout fails if the node never answers', async () => {
    const { status, io } = await watch(await frozenAddress(), '--timeout', '1ms');
    expect([status, io.stderr]).toEqual([1, expect.stringContaining('did not answer within 0.001 s')]);
  });
});

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { StrategyFactory } from '../../../src/core/dissemination/strategy.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { ALL_ORIGINS, Capability, rumor, status } from '../../../src/core/protocol/packet.js';
import { DatagramBacklog } from '../../../src/node/udp/datagram-backlog.js';
import { type UdpNode } from '../../../src/node/udp/udp-node.js';
import { type DatagramTransport, type OnDatagram, UdpSocket } from '../../../src/node/udp/udp-socket.js';
import { encode } from '../../../src/wire/codec.js';
import { close, startUdpNode, waitForMessages } from '../../api/embedded-node/test-nodes.js';
import { seededBytes } from '../../support/bytes.js';
import { captureAsyncError, captureError } from '../../support/capture-error.js';
import { entryAt } from '../../support/messages.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';

async function publish(node: UdpNode, text: string): Promise<void> {
  await node.ready(new AbortController().signal);
  node.command((core) => core.publish(text));
}

const textsOf = (node: UdpNode): string[] =>
  node.query(({ log }) =>
    Array.from({ length: log.end - log.oldest }, (_, index) => entryAt(log, log.oldest + index).text),
  );

const peersOf = (node: UdpNode): string[] =>
  node.query((core) => core.listPeers().map(({ peer }) => `${peer.host}:${peer.port}`));

describe('UdpNode', () => {
  test.each(['[::1]:0', '[::]:0'])(
    'UdpNode gossips over IPv6 when bound to %s',
    requires('ipv6'),
    async (gossipAddress) => {
      const a = await startUdpNode('A', { gossipAddress, advertise: '[::1]:0' });
      const b = await startUdpNode('B', { gossipAddress, advertise: '[::1]:0', peers: [a.info.gossipAddress] });
      await publish(b, 'hello');
      await waitForMessages(a, 1);
      expect(textsOf(a)).toEqual(['hello']);
    },
  );

  test(
    'UdpNode gossips with IPv4 peers from a dual-stack socket and lists their addresses as IPv4',
    requires('ipv6'),
    async () => {
      const a = await startUdpNode('A');
      const b = await startUdpNode('B', { gossipAddress: '[::]:0', peers: [a.info.gossipAddress] });
      await publish(a, 'hello');
      await waitForMessages(b, 1);
      expect(peersOf(b)).toEqual([a.info.gossipAddress]);
    },
  );

  test.each([
    { name: 'with default settings', options: {}, isLarge: true },
    { name: 'if maxBundleBytes is set', options: { settings: { maxBundleBytes: 8_900 } }, isLarge: false },
    { name: 'in the course mode', options: { course: true, strategy: 'tree' as const }, isLarge: false },
  ])('sends large datagrams on loopback $name: $isLarge', async ({ options, isLarge }) => {
    let maxBytes = 0;
    const wrapSocket = (socket: UdpSocket): DatagramTransport => ({
      receive: (onDatagram) => socket.receive(onDatagram),
      send: (bytes, to) => {
        maxBytes = Math.max(maxBytes, bytes.length);
        socket.send(bytes, to);
      },
    });
    const a = await startUdpNode('A', options);
    const b = await startUdpNode('B', { ...options, peers: [a.info.gossipAddress], wrapSocket });
    let count = 0;
    const sendBurst = async (): Promise<boolean> => {
      for (let index = 0; index < 100; index++) await publish(b, 'x'.repeat(4_096));
      await waitForMessages(a, (count += 100));
      return maxBytes > 9_000;
    };
    for (let burst = 0; burst < 5; burst++) await sendBurst();
    // On a busy machine, a late acknowledgment counts as a loss, which rules out large datagrams for ten seconds.
    await expect.poll(sendBurst, { interval: 200 }).toBe(isLarge);
  });

  test('a custom strategy can connect to IP addresses that other nodes send, but not to host names or wildcard addresses', async () => {
    const peersByNode = new Map<string, string[]>();
    const strategy: StrategyFactory = (node) => {
      node.every(20, () => {
        const addresses = [
          node.address,
          'localhost:1',
          '0.0.0.0:1',
          ...Array.from(node.peers, (peer) => node.addressOf(peer)),
        ];
        for (const peer of node.peers) node.sendMessage(new TextEncoder().encode(addresses.join()), peer);
      });
      return {
        onMessage(content) {
          for (const address of new TextDecoder().decode(content).split(',')) node.connect(address);
          peersByNode.set(node.name, Array.from(node.peers, (peer) => node.addressOf(peer)).toSorted());
        },
      };
    };
    const middle = await startUdpNode('A', { strategy });
    const ends = [
      await startUdpNode('B', { strategy, peers: [middle.info.gossipAddress] }),
      await startUdpNode('C', { strategy, peers: [middle.info.gossipAddress] }),
    ];
    const all = [middle, ...ends].map(({ info }) => info);
    const others = all.map(({ name }) => [
      name,
      all
        .filter((other) => other.name !== name)
        .map(({ gossipAddress }) => gossipAddress)
        .toSorted(),
    ]);
    await expect.poll(() => all.map(({ name }) => [name, peersByNode.get(name)])).toEqual(others);
  });

  test('UdpNode resolves the host names of its peers', async () => {
    const a = await startUdpNode('A');
    const port = a.info.gossipAddress.split(':')[1];
    const b = await startUdpNode('B', { peers: [`localhost:${port}`] });
    expect(peersOf(b)).toEqual([a.info.gossipAddress]);
    expect(await b.resolve(`localhost:${port}`)).toBe(await b.resolve(a.info.gossipAddress));
  });

  test('UdpNode does not persist a startup peer that was specified by host name', async () => {
    const data = newDirectory();
    const first = await startUdpNode('A', { directories: { data }, peers: ['localhost:9'] });
    expect(peersOf(first)).toEqual(['127.0.0.1:9']);
    await close(first);
    const second = await startUdpNode('A', { directories: { data } });
    expect(peersOf(second)).toEqual([]);
  });

  test('UdpNode uses the sync mode "always" by default', async () => {
    const data = newDirectory();
    const node = await startUdpNode('A', { directories: { data } });
    expect(node.storage?.sync).toBe('always');
  });

  test("UdpNode starts with a warning if a peer's host name cannot be resolved", async () => {
    const reported: string[] = [];
    const node = await startUdpNode('A', {
      peers: ['no-such-host.invalid:5000', '127.0.0.1:9'],
      onDiagnostic: (_level, message) => reported.push(message),
    });
    expect(peersOf(node)).toEqual(['127.0.0.1:9']);
    expect(reported.join()).toContain('no-such-host.invalid');
  });

  test("UdpNode ignores configured peers that are the node's own address", async () => {
    const placeholder = await startUdpNode('placeholder');
    const address = placeholder.info.gossipAddress;
    placeholder.close();
    const port = address.split(':')[1];
    const node = await startUdpNode('A', {
      gossipAddress: `0.0.0.0:${port}`,
      peers: [address, `127.0.0.2:${port}`, `localhost:${port}`],
    });
    expect(peersOf(node)).toEqual([]);
    expect(node.command((core) => core.listPeers())).toEqual([]);
  });

  test('UdpNode advertises the configured address instead of the bound address', async () => {
    const node = await startUdpNode('A', { gossipAddress: '0.0.0.0:0', advertise: '203.0.113.9:7000' });
    expect(node.info.gossipAddress).toBe('203.0.113.9:7000');
    const other = await startUdpNode('B', { gossipAddress: '0.0.0.0:0', advertise: '203.0.113.9:0' });
    expect(other.info.gossipAddress).toMatch(/^203\.0\.113\.9:[1-9]\d*$/);
  });

  test('UdpNode drops and counts malformed datagrams', async () => {
    const node = await startUdpNode('A');
    const dropped = new Promise<NodeEvent>((resolve) => node.onEvent(new Set(['dropped']), resolve));
    const socket = createSocket('udp4');
    socket.send('not a packet', Number(node.info.gossipAddress.split(':')[1]), '127.0.0.1');
    expect(await dropped).toMatchObject({ kind: 'dropped', reason: 'malformed', bytes: 12 });
    expect(node.counters.drops.malformed).toBe(1);
    socket.close();
  });

  test('UdpNode does not call its change listeners if an event leaves its state unchanged', async () => {
    const node = await startUdpNode('A');
    let calls = 0;
    const reported = new Promise<void>((resolve) =>
      node.onChange(() => {
        calls++;
        resolve();
      }),
    );
    for (let i = 0; i < 10; i++) node.command((core) => core.publish(`${i}`));
    await reported;
    const before = calls;
    await runEmptyStep(node);
    expect(calls).toBe(before);
  });

  test('UdpNode rejects an IPv4 peer if it is bound to an IPv6 address', requires('ipv6'), async () => {
    const error = await captureAsyncError(startUdpNode('A', { gossipAddress: '[::1]:0', peers: ['127.0.0.1:5000'] }));
    expect(error.message).toContain('IPv6 only');
  });

  test('UdpNode rejects an invalid name, address or setting with the matching error code', async () => {
    expect((await captureAsyncError(startUdpNode(''))).code).toBe('INVALID_NAME');
    expect((await captureAsyncError(startUdpNode('A', { gossipAddress: '5000' }))).code).toBe('INVALID_ADDRESS');
    expect((await captureAsyncError(startUdpNode('A', { peers: ['127.0.0.1:0'] }))).code).toBe('INVALID_ADDRESS');
    expect((await captureAsyncError(startUdpNode('A', { peers: ['[::1]:5000'] }))).message).toContain('IPv4 only');
    expect((await captureAsyncError(startUdpNode('A', { settings: { coin: 2 } }))).code).toBe('INVALID_SETTING');
  });

  test('UdpNode releases the socket and the data directory when startup fails', async () => {
    const placeholder = await startUdpNode('placeholder');
    const { gossipAddress } = placeholder.info;
    placeholder.close();
    const data = newDirectory();
    await captureAsyncError(startUdpNode('A', { gossipAddress, directories: { data }, peers: ['[::1]:5000'] }));
    const node = await startUdpNode('A', { gossipAddress, directories: { data } });
    expect(node.info.gossipAddress).toBe(gossipAddress);
  });

  test('UdpNode sends a newly published message before closing', async () => {
    const a = await startUdpNode('A');
    const b = await startUdpNode('B', { settings: { idRecoveryTimeout: 0 }, peers: [a.info.gossipAddress] });
    b.command((core) => core.publish('my last word'));
    b.close();
    await waitForMessages(a, 1);
    expect(textsOf(a)).toEqual(['my last word']);
  });

  test('UdpNode.close releases the port, rejects further commands and ends pending waits', async () => {
    const node = await startUdpNode('A', {
      course: true,
      settings: { idRecoveryTimeout: 60_000 },
      peers: ['127.0.0.1:9'],
    });
    const waiting = captureAsyncError(node.ready(new AbortController().signal));
    const aborted = once(node.closing, 'abort');
    node.close();
    node.close();
    await aborted;
    expect((await waiting).code).toBe('CLOSED');
    expect(captureError(() => node.command((core) => core.log.end)).code).toBe('CLOSED');
    await startUdpNode('B', { gossipAddress: node.info.gossipAddress });
  });

  test("UdpNode.ready rejects when the caller's signal is aborted", async () => {
    const node = await startUdpNode('A', {
      course: true,
      settings: { idRecoveryTimeout: 60_000 },
      peers: ['127.0.0.1:9'],
    });
    const caller = new AbortController();
    const waiting = node.ready(caller.signal);
    caller.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
  });
});

/** Runs a step that publishes nothing, and waits for the following flush. */
async function runEmptyStep(node: UdpNode): Promise<void> {
  node.command(() => undefined);
  await setImmediate();
  await setImmediate();
}

const FILE_BYTES = 3_000_000;

const nextId = (node: UdpNode, origin: string): number =>
  node.query((core) => core.nextId(core.latestOriginOf(origin)));

describe('a paused UdpNode', () => {
  test('UdpNode rejects commands while paused and processes queued datagrams on resume', async () => {
    let deliver: OnDatagram = () => {};
    const ann = await startUdpNode('ann', {
      course: true,
      wrapSocket: () => ({ send: () => {}, receive: (onDatagram) => (deliver = onDatagram) }),
    });
    ann.pause();
    deliver(encode(rumor('bob', 1, 'hello'), 'course'), '127.0.0.1', 9);
    expect(captureError(() => ann.command((core) => core.publish('x'))).code).toBe('INVALID_STATE');
    expect(textsOf(ann)).toEqual([]);
    ann.resume();
    expect(textsOf(ann)).toEqual(['hello']);
  });

  test('UdpNode keeps its messages when it resumes on a new socket after a simulated crash', async () => {
    const ann = await startUdpNode('ann');
    ann.command((core) => core.publish('before'));
    const before = ann.info.gossipAddress;
    ann.detachSocket();
    const socket = UdpSocket.open({ host: '127.0.0.1', port: 0, family: 4 }, () => {});
    ann.attachSocket(socket);
    expect(ann.info.gossipAddress).not.toBe(before);
    const bob = await startUdpNode('bob', { peers: [ann.info.gossipAddress] });
    await expect.poll(() => nextId(bob, 'ann')).toBe(2);
  });

  test('UdpNode completes a download whose file was written while the node was paused', {
    tags: ['slow'],
  }, async () => {
    const directory = newDirectory();
    const directories = { shared: directory, downloads: directory };
    const settings = { routeRumorInterval: 60_000, idRecoveryTimeout: 20 };
    const ann = await startUdpNode('ann', { directories, settings });
    const bob = await startUdpNode('bob', { directories, settings, peers: [ann.info.gossipAddress] });
    await expect.poll(() => [nextId(bob, 'ann'), nextId(ann, 'bob')]).toEqual([2, 2]);
    const { metahash } = await ann.files.shareBytes('data', pieces(seededBytes(FILE_BYTES)));
    const download = bob.command(({ files }) => files.download(metahash, 'copy', ['ann']));
    while (download.receivedBytes < FILE_BYTES) await setImmediate();
    bob.pause(); // Pause while the downloaded file is being assembled.
    await expect.poll(() => existsSync(join(directory, 'copy'))).toBe(true);
    await setImmediate();
    bob.resume();
    await expect.poll(() => download.hasEnded).toBe(true);
    expect(download.error).toBeUndefined();
  });
});

test('DatagramBacklog queues datagrams in arrival order up to its byte capacity', () => {
  const backlog = new DatagramBacklog(250 + 3 * 512);
  for (const port of [1, 2, 3]) backlog.put({ bytes: new Uint8Array(100), host: 'h', port });
  backlog.put({ bytes: new Uint8Array(50), host: 'h', port: 4 });
  expect(backlog.take().map(({ port }) => port)).toEqual([1, 2, 4]);
  expect(backlog.take()).toEqual([]);
  for (let port = 1; port < 10; port++) backlog.put({ bytes: new Uint8Array(0), host: 'h', port });
  expect(backlog.take()).toHaveLength(3); // The per-datagram overhead limits the number of empty datagrams.
});

async function* pieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 65_536) yield bytes.subarray(at, at + 65_536);
}

test('a 5-byte datagram from an unvalidated peer triggers only one small reply in 100 anti-entropy periods', {
  tags: ['slow'],
}, async () => {
  const node = await startUdpNode('target', { course: true, settings: { antiEntropy: 10, ackTimeout: 50 } });
  for (let at = 0; at < 250; at++) node.command((core) => core.publish('x'.repeat(1_000)));
  const socket = createSocket('udp4');
  onTestFinished(() => void socket.close());
  const received: number[] = [];
  socket.on('message', ({ length }) => received.push(length));
  const datagram = encode(status([], ALL_ORIGINS, Capability.bundles), 'course');
  expect(datagram).toHaveLength(5);
  socket.send(datagram, Number(node.info.gossipAddress.split(':')[1]), '127.0.0.1');
  await once(socket, 'message');
  const first = node.query((core) => core.nextAntiEntropy);
  await expect.poll(() => node.query((core) => core.nextAntiEntropy)).toBeGreaterThan(first + 1_000);
  expect(received).toHaveLength(1);
  expect(28 + (received[0] as number)).toBeLessThanOrEqual(3 * (28 + datagram.length));
});

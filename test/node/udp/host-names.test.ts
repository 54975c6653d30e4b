// Tests nodes whose resolver returns both address families or does not respond. The tests use `localhost`, because only
// that name is looked up in this process, where the result can be replaced.

import callbackDns from 'node:dns';
import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { createServer } from 'node:net';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openPort } from '../../../src/api/server/bind.js';
import type { UdpNode } from '../../../src/node/udp/udp-node.js';
import { startUdpNode } from '../../api/embedded-node/test-nodes.js';
import { requires } from '../../support/requires.js';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** Resolves `localhost` as macOS and Docker do, with the IPv6 address first, once `responding` has resolved. */
function replaceResolver(responding?: Promise<void>) {
  const both = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation((async (_: string, { family }: { family: number }) => {
    await responding;
    return both.filter((each) => !family || each.family === family);
  }) as never);
  syncBuiltinESMExports();
  return lookup;
}

const NEVER = new Promise<void>(() => {});

const byName = (node: UdpNode): string => `localhost:${node.boundAddress.split(':').at(-1)}`;
const startMember = (name: string, gossipAddress = '127.0.0.1:0') =>
  startUdpNode(name, { cluster: 'test', gossipAddress });

describe('a host name with addresses of both families', () => {
  test('selects the IPv4 address for the gossip socket, so that a node on the default address reaches it', async () => {
    replaceResolver();
    const alice = await startMember('alice', 'localhost:0');
    const bob = await startMember('bob');
    expect(await bob.join([byName(alice)], { timeout: 5_000 })).toEqual([alice.info.gossipAddress]);
    expect((await alice.addPeer(byName(bob)))?.peer).toMatchObject({ host: '127.0.0.1' });
  });

  test('selects 127.0.0.1 for an HTTP port on localhost, as for the API port', async () => {
    const lookup = (host: string, ...rest: unknown[]): void => {
      const [address, family] = host === 'localhost' ? ['::1', 6] : [host, 4];
      const done = rest.at(-1) as (...result: unknown[]) => void;
      // Newer versions of Node.js ask for all addresses.
      if ((rest[0] as { all?: boolean }).all) setImmediate(done, null, [{ address, family }]);
      else setImmediate(done, null, address, family);
    };
    vi.spyOn(callbackDns, 'lookup').mockImplementation(lookup);
    const server = createServer();
    onTestFinished(() => void server.close());
    await openPort(server, 'localhost', 0);
    expect(server.address()).toMatchObject({ address: '127.0.0.1' });
  });

  test('is advertised with its IPv4 address by a node that listens on both families', requires('ipv6'), async () => {
    replaceResolver();
    const node = await startUdpNode('alice', { gossipAddress: '[::]:0', advertise: 'localhost:7000' });
    expect(node.info.gossipAddress).toBe('127.0.0.1:7000');
  });

  test('leads to an IPv6 node from a node that listens on both families', requires('ipv6'), async () => {
    replaceResolver();
    const [alice, bob] = [await startMember('alice', '[::1]:0'), await startMember('bob', '[::]:0')];
    expect(await bob.join([byName(alice)])).toEqual([alice.info.gossipAddress]);
  });
});

describe('a node whose DNS server is silent', () => {
  test('ends a join at its timeout, and dials the seed node when the name resolves later', async () => {
    let respond = (): void => {};
    replaceResolver(new Promise((resolve) => (respond = resolve)));
    const [alice, bob] = [await startMember('alice'), await startMember('bob')];
    await expect(bob.join([byName(alice)], { timeout: 1 })).rejects.toMatchObject({
      code: 'TIMED_OUT',
      message: expect.stringContaining(`the lookup of ${byName(alice)} has not finished`),
    });
    respond();
    await bob.until(({ membership }) => membership?.find('alice') !== undefined);
  });

  test('ends a join when the caller cancels it', async () => {
    replaceResolver(NEVER);
    const caller = new AbortController();
    const joining = (await startMember('bob')).join(['localhost:9'], { signal: caller.signal });
    caller.abort(new Error('canceled'));
    await expect(joining).rejects.toThrow('canceled');
  });

  test('joins through a numeric address without waiting for a host name', async () => {
    replaceResolver(NEVER);
    const [alice, bob] = [await startMember('alice'), await startMember('bob')];
    expect(await bob.join(['localhost:9', alice.info.gossipAddress])).toEqual([alice.info.gossipAddress]);
  });

  test('starts, and ends the calls that wait for a lookup when it closes', async () => {
    const lookup = replaceResolver(NEVER);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const starting = startUdpNode('bob', { cluster: 'test', join: ['localhost:9'] });
    await vi.waitFor(() => expect(lookup).toHaveBeenCalled(), { interval: 1 });
    await vi.advanceTimersByTimeAsync(2_000);
    const bob = await starting;
    const calls = Promise.allSettled([
      bob.addPeer('localhost:9'),
      bob.removePeer('localhost:9'),
      bob.join(['localhost:9']),
    ]);
    bob.close();
    expect(await calls).toMatchObject(Array.from({ length: 3 }, () => ({ reason: { code: 'CLOSED' } })));
  });

  test('does not wait for the other address family after the resolver has given up', async () => {
    const lookup = replaceResolver().mockRejectedValue({ code: 'EAI_AGAIN' });
    await expect((await startUdpNode('bob')).addPeer('localhost:9')).rejects.toThrow('EAI_AGAIN');
    expect(lookup).toHaveBeenCalledOnce();
  });
});

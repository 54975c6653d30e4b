import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createPeer } from '../../../src/node/udp/addresses/address-book.js';
import { ConfiguredPeers } from '../../../src/node/udp/addresses/configured-peers.js';
import { parseAddress } from '../../../src/system/address.js';
import { NodeHarness, vector } from '../../core/node-harness.js';

const NAME = parseAddress('gossip:5000', 'peer');
const [SELF, A, B] = [
  createPeer('10.0.0.9', 5000, 4, () => true),
  createPeer('10.0.0.1', 5000, 4),
  createPeer('10.0.0.2', 5000, 4),
];
const ADDRESS_OF_A = parseAddress('10.0.0.1:5000', 'peer');

function open(records: (typeof A)[] | Error) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const dns = { records };
  const harness = new NodeHarness();
  const logs: string[] = [];
  const configured = new ConfiguredPeers({
    resolve: async ({ family, host }) => {
      if (family !== 0) return host === A.host ? [A] : (dns.records as (typeof A)[]);
      if (dns.records instanceof Error) throw dns.records;
      return dns.records;
    },
    node: harness.node,
    command: (act) =>
      harness.run((node) =>
        act({
          addPeer: (peer) => (peer === SELF ? undefined : node.addPeer(peer)),
          removePeer: (peer) => node.removePeer(peer),
        }),
      ),
    isRunning: () => true,
    report: (level, message) => logs.push(`${level} ${message}`),
  });
  /** Lets 30 seconds pass, during which the given peers send packets. Returns the node's peers. */
  const wait = async (...active: (typeof A)[]) => {
    for (let second = 0; second < 30; second++) {
      harness.now = performance.now();
      for (const peer of active) harness.receive(peer, vector());
      await vi.advanceTimersByTimeAsync(1_000);
    }
    return [...harness.node.neighbors];
  };
  return { dns, configured, logs, wait };
}

describe('ConfiguredPeers', () => {
  test("adds every address of a name except the node's own, including later addresses", async () => {
    const { dns, configured, wait } = open([SELF, A]);
    expect(await configured.add(NAME)).toMatchObject({ peer: A });
    dns.records = [SELF, A, B];
    expect(await wait(A)).toEqual([A, B]);
  });

  test('retries a name that did not resolve at startup and logs the failure once', async () => {
    const failure = new Error('no such name');
    const { dns, configured, logs, wait } = open(failure);
    configured.track(NAME, failure);
    expect([await wait(), logs, configured.hostnames()]).toEqual([
      [],
      ['warn no such name; retrying'],
      ['gossip:5000'],
    ]);
    dns.records = [A, B];
    expect(await wait()).toEqual([A, B]);
  });

  test('removes an address that has left the name only after the peer goes silent', async () => {
    const { dns, configured, wait } = open([A, B]);
    await configured.add(NAME);
    await wait(A);
    dns.records = [B];
    await wait(A);
    expect([...configured.peers()]).toEqual([A, B]);
    expect(await wait()).toEqual([B]);
  });

  test('keeps an address that has left the name if it was also added by itself', async () => {
    const { dns, configured, wait } = open([A, B]);
    await configured.add(NAME);
    await configured.add(ADDRESS_OF_A);
    dns.records = [B];
    expect(await wait()).toEqual([A, B]);
  });

  test('keeps all peers while lookups fail, and removes the name without a lookup', async () => {
    const { dns, configured, wait } = open([A, B]);
    await configured.add(NAME);
    dns.records = new Error('timed out');
    expect(await wait()).toEqual([A, B]);
    expect(await configured.remove(NAME)).toBe(true);
    dns.records = [A, B];
    expect(await wait()).toEqual([]);
  });

  test('does not add an address again that the user removed', async () => {
    const { configured, wait } = open([A, B]);
    await configured.add(NAME);
    await configured.remove(ADDRESS_OF_A);
    expect(await wait()).toEqual([B]);
  });

  test('has the address of a host name as a peer only while the address belongs to another node', async () => {
    let isOwn = true;
    const peer = createPeer('10.0.0.3', 5000, 4, () => isOwn);
    const { configured, wait } = open([peer]);
    configured.track(NAME, [peer]);
    for (isOwn of [true, false, true, false]) expect(await wait()).toEqual(isOwn ? [] : [peer]);
  });

  test.each([true, false])('neither adds nor removes a numeric peer that changes hands (own: %s)', async (wasOwn) => {
    let isOwn = wasOwn;
    const peer = createPeer('10.0.0.3', 5000, 4, () => isOwn);
    const { configured, wait } = open([peer]);
    const address = parseAddress('10.0.0.3:5000', 'peer');
    if (wasOwn) configured.track(address, [peer]);
    else await configured.add(address);
    isOwn = !wasOwn;
    expect(await wait()).toEqual(wasOwn ? [] : [peer]);
  });

  test('warns once about a peer that has never responded', async () => {
    const { configured, logs, wait } = open([A, B]);
    await configured.add(NAME);
    await wait(A);
    await wait(B);
    expect(logs).toEqual([
      expect.stringMatching(/^warn peer 10.0.0.2:5000 \(gossip:5000\) has never responded/),
      'info peer 10.0.0.2:5000 has responded',
    ]);
  });
});

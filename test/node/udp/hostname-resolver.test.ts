// @module-tag real-time
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { parseAddress } from '../../../src/node/udp/addresses/address.js';
import { UdpPeer } from '../../../src/node/udp/addresses/address-book.js';
import { HostnameResolver } from '../../../src/node/udp/addresses/hosts.js';

const NAME = parseAddress('node-a.example:5000', 'peer');
const OLD_PEER = new UdpPeer('10.0.0.1', 5000, '10.0.0.1', false);
const NEW_PEER = new UdpPeer('10.0.0.2', 5000, '10.0.0.2', false);

/** A duration that exceeds the resolver's check interval and silence timeout. */
const LONG_DELAY_MS = 30_000;

describe('HostnameResolver', () => {
  /** The result of the fake DNS lookup. If undefined, the lookup fails. */
  let dnsResult: UdpPeer | undefined;
  let heardAt: number | undefined | 'gone';
  let lookups = 0;
  const moved = vi.fn<(from: UdpPeer | undefined, to: UdpPeer) => void>();
  let resolver: HostnameResolver;

  beforeEach(() => {
    vi.useFakeTimers();
    moved.mockReset();
    lookups = 0;
    heardAt = undefined;
    resolver = new HostnameResolver({
      resolve: async () => {
        lookups++;
        if (dnsResult === undefined) throw new PeersterError('INVALID_ADDRESS', 'no such name');
        return dnsResult;
      },
      heardAt: () => heardAt,
      onMoved: moved,
      report: () => {},
    });
  });
  afterEach(() => {
    resolver.stop();
    vi.useRealTimers();
  });

  test('HostnameResolver retries an unresolved host name until the lookup succeeds', async () => {
    dnsResult = undefined;
    resolver.add(NAME, undefined);
    await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
    expect(lookups).toBeGreaterThan(1);
    expect(moved).not.toHaveBeenCalled();
    dnsResult = OLD_PEER;
    await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
    expect(moved.mock.calls).toEqual([[undefined, OLD_PEER]]);
  });

  test.each(['never', 'once'])(
    'HostnameResolver detects that a silent peer has a new address (peer has sent a packet before: %s)',
    async (heard) => {
      heardAt = heard === 'once' ? performance.now() : undefined;
      dnsResult = OLD_PEER;
      resolver.add(NAME, OLD_PEER);
      await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
      expect(moved).not.toHaveBeenCalled();
      dnsResult = NEW_PEER;
      await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
      expect(moved.mock.calls).toEqual([[OLD_PEER, NEW_PEER]]);
      expect([...resolver.peers()]).toEqual([NEW_PEER]);
    },
  );

  test('HostnameResolver does not resolve the host name again while the peer is responsive', async () => {
    dnsResult = NEW_PEER;
    resolver.add(NAME, OLD_PEER);
    heardAt = performance.now() + LONG_DELAY_MS;
    await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
    expect(lookups).toBe(0);
  });

  test('HostnameResolver resolves the host name again after a failed send, even if the peer is responsive', async () => {
    dnsResult = NEW_PEER;
    resolver.add(NAME, OLD_PEER);
    heardAt = performance.now() + LONG_DELAY_MS;
    resolver.suspect(OLD_PEER);
    await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
    expect(moved.mock.calls).toEqual([[OLD_PEER, NEW_PEER]]);
  });

  test('HostnameResolver keeps the last known address while the DNS lookup fails', async () => {
    dnsResult = undefined;
    resolver.add(NAME, OLD_PEER);
    await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
    expect(moved).not.toHaveBeenCalled();
    expect([...resolver.peers()]).toEqual([OLD_PEER]);
  });

  test('HostnameResolver stops tracking a host name when its peer is no longer configured', async () => {
    dnsResult = NEW_PEER;
    resolver.add(NAME, OLD_PEER);
    heardAt = 'gone';
    await vi.advanceTimersByTimeAsync(LONG_DELAY_MS);
    expect(lookups).toBe(0);
    expect([...resolver.peers()]).toEqual([]);
  });
});

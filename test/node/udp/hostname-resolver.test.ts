// @module-tag real-time
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { parseAddress } from '../../../src/node/udp/addresses/address.js';
import { UdpPeer } from '../../../src/node/udp/addresses/address-book.js';
import { HostnameResolver } from '../../../src/node/udp/addresses/hosts.js';

const NAME = parseAddress('node-a.example:5000', 'peer');
const HERE = new UdpPeer('10.0.0.1', 5000, '10.0.0.1', false);
const THERE = new UdpPeer('10.0.0.2', 5000, '10.0.0.2', false);

/** A duration that exceeds the resolver's check interval and silence timeout. */
const LONG = 30_000;

describe("HostnameResolver", () => {
  /** The result of the fake DNS lookup. If undefined, the lookup fails. */
  let answer: UdpPeer | undefined;
  let heardAt: number | undefined | 'gone';
  let asked = 0;
  const moved = vi.fn<(from: UdpPeer | undefined, to: UdpPeer) => void>();
  let names: HostnameResolver;

  beforeEach(() => {
    vi.useFakeTimers();
    moved.mockReset();
    asked = 0;
    heardAt = undefined;
    names = new HostnameResolver({
      resolve: async () => {
        asked++;
        if (answer === undefined) throw new PeersterError('INVALID_ADDRESS', 'no such name');
        return answer;
      },
      heardAt: () => heardAt,
      onMoved: moved,
      report: () => {},
    });
  });
  afterEach(() => {
    names.stop();
    vi.useRealTimers();
  });

  test("retries an unresolved host name until the lookup succeeds", async () => {
    answer = undefined;
    names.add(NAME, undefined);
    await vi.advanceTimersByTimeAsync(LONG);
    expect(asked).toBeGreaterThan(1);
    expect(moved).not.toHaveBeenCalled();
    answer = HERE;
    await vi.advanceTimersByTimeAsync(LONG);
    expect(moved.mock.calls).toEqual([[undefined, HERE]]);
  });

  test.each(['never', 'once'])(
    "follows the address change of a silent peer (heard from: %s)",
    async (heard) => {
      heardAt = heard === 'once' ? performance.now() : undefined;
      answer = HERE;
      names.add(NAME, HERE);
      await vi.advanceTimersByTimeAsync(LONG);
      expect(moved).not.toHaveBeenCalled();
      answer = THERE;
      await vi.advanceTimersByTimeAsync(LONG);
      expect(moved.mock.calls).toEqual([[HERE, THERE]]);
      expect([...names.peers()]).toEqual([THERE]);
    },
  );

  test("does not resolve the host name again while the peer is responsive", async () => {
    answer = THERE;
    names.add(NAME, HERE);
    heardAt = performance.now() + LONG;
    await vi.advanceTimersByTimeAsync(LONG);
    expect(asked).toBe(0);
  });

  test("resolves the host name again after a failed send, even if the peer is responsive", async () => {
    answer = THERE;
    names.add(NAME, HERE);
    heardAt = performance.now() + LONG;
    names.suspect(HERE);
    await vi.advanceTimersByTimeAsync(LONG);
    expect(moved.mock.calls).toEqual([[HERE, THERE]]);
  });

  test("keeps the last known address while the DNS lookup fails", async () => {
    answer = undefined;
    names.add(NAME, HERE);
    await vi.advanceTimersByTimeAsync(LONG);
    expect(moved).not.toHaveBeenCalled();
    expect([...names.peers()]).toEqual([HERE]);
  });

  test("stops tracking a host name when its peer is no longer configured", async () => {
    answer = THERE;
    names.add(NAME, HERE);
    heardAt = 'gone';
    await vi.advanceTimersByTimeAsync(LONG);
    expect(asked).toBe(0);
    expect([...names.peers()]).toEqual([]);
  });
});

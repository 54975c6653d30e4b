// @module-tag real-time
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { parseAddress } from '../../../src/node/udp/addresses/address.js';
import { UdpPeer } from '../../../src/node/udp/addresses/address-book.js';
import { HostnameResolver } from '../../../src/node/udp/addresses/hosts.js';

const NAME = parseAddress('node-a.example:5000', 'peer');
const HERE = new UdpPeer('10.0.0.1', 5000, '10.0.0.1', false);
const THERE = new UdpPeer('10.0.0.2', 5000, '10.0.0.2', false);

/** Longer than any period of the names. */
const LONG = 30_000;

describe('a peer given by host name', () => {
  /** What the name server says; undefined: nothing. */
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

  test('that could not be resolved is tried until it can be', async () => {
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
    'that was heard %s is resolved again while it is silent, and replaced when it has moved',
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

  test('is left alone while it is heard', async () => {
    answer = THERE;
    names.add(NAME, HERE);
    heardAt = performance.now() + LONG;
    await vi.advanceTimersByTimeAsync(LONG);
    expect(asked).toBe(0);
  });

  test('is resolved again when it cannot be sent to, though it was just heard', async () => {
    answer = THERE;
    names.add(NAME, HERE);
    heardAt = performance.now() + LONG;
    names.suspect(HERE);
    await vi.advanceTimersByTimeAsync(LONG);
    expect(moved.mock.calls).toEqual([[HERE, THERE]]);
  });

  test('keeps its address while its name cannot be resolved', async () => {
    answer = undefined;
    names.add(NAME, HERE);
    await vi.advanceTimersByTimeAsync(LONG);
    expect(moved).not.toHaveBeenCalled();
    expect([...names.peers()]).toEqual([HERE]);
  });

  test('is forgotten once it is no configured peer any more', async () => {
    answer = THERE;
    names.add(NAME, HERE);
    heardAt = 'gone';
    await vi.advanceTimersByTimeAsync(LONG);
    expect(asked).toBe(0);
    expect([...names.peers()]).toEqual([]);
  });
});

// Tests the order, the backoff and the expiry of the addresses of lost members.

import { describe, expect, test } from 'vitest';
import { contactAt } from '../../../src/core/membership/dialer.js';
import type { MembershipContext } from '../../../src/core/membership/link-state.js';
import { LostMembers } from '../../../src/core/membership/lost-members.js';
import type { MemberRecord } from '../../../src/core/protocol/member.js';
import { settings } from '../../../src/core/protocol/settings.js';

const HOUR_MS = 3_600_000;

const member = (name: string, address = name) => ({ name, address, epoch: `epoch of ${name}` }) as MemberRecord;

/** Returns the lost members of a node that starts at a Unix time. Addresses expire after 64 hours. */
function start(wallTime = 0) {
  const context = { now: 0, wallTime, settings: settings({ lostAddressExpiry: 64 * HOUR_MS }), outbox: {} };
  const expired: string[] = [];
  const lost = new LostMembers(context as MembershipContext, ({ address }) => void expired.push(address));
  return {
    lost,
    expired,
    setClock: (time: number) => Object.assign(context, { wallTime: time }),
    lose: (name: string) => lost.add(contactAt(name), member(name)),
    next: () => lost.next(() => true)?.address,
    advance: (ms: number) => Object.assign(context, { now: context.now + ms, wallTime: context.wallTime + ms }),
  };
}

describe('LostMembers', () => {
  test('alternates between the most recent loss and the most overdue address', () => {
    const { lose, next, advance } = start();
    for (const name of ['a', 'b', 'c', 'd', 'e']) {
      lose(name);
      advance(1_000);
    }
    expect(Array.from({ length: 6 }, next)).toEqual(['e', 'a', 'd', 'b', 'c', undefined]);
  });

  test('backs off to one attempt in 30 seconds, and stops when the address expires', () => {
    const { lose, next, advance } = start();
    const countAttempts = (seconds: number) =>
      Array.from({ length: seconds }, () => advance(1_000) && next()).filter(Boolean).length;
    lose('a');
    expect(countAttempts(10)).toBe(10);
    advance(HOUR_MS);
    expect(countAttempts(300)).toBe(10);
    advance(63 * HOUR_MS);
    expect(countAttempts(60)).toBe(0);
  });

  test("keeps a lost member's identity after a failed join of its address", () => {
    const { lost, lose, next } = start();
    lose('a');
    lost.add(contactAt('a'));
    expect(lost.listForNextStart([])).toMatchObject([member('a')]);
    lost.onDeparted(member('a').epoch);
    expect(next()).toBeUndefined();
  });

  test('drops an address when its name is alive elsewhere, or when its member departs', () => {
    const { lost, lose, next } = start();
    lose('a');
    lose('b');
    lost.listForNextStart([member('c')]);
    lose('c');
    lost.onAlive(member('a', 'elsewhere'));
    for (const name of ['b', 'c']) lost.onDeparted(member(name).epoch);
    expect([next(), lost.listForNextStart([])]).toEqual([undefined, []]);
  });

  test('does not extend the expiry of stored addresses with each restart', () => {
    const first = start(1);
    first.lose('failed');
    let stored = first.lost.listForNextStart([member('alive')]);
    const counts = [20, 40, 63, 66].map((hours) => {
      const { lost } = start(hours * HOUR_MS);
      lost.restore(stored);
      stored = lost.listForNextStart([]);
      return stored.length;
    });
    expect(counts).toEqual([2, 2, 2, 0]);
  });

  test.each([undefined, 1_000 * HOUR_MS])('counts the expiry from the restart if the stored time is %s', (seenAt) => {
    const { lost, next, advance } = start();
    lost.restore([{ address: 'a', seenAt }]);
    advance(63 * HOUR_MS);
    expect(next()).toBe('a');
    advance(HOUR_MS);
    expect(next()).toBeUndefined();
  });

  test('reports each expired address once', () => {
    const { lost, lose, next, advance, expired } = start(100 * HOUR_MS);
    lost.restore([{ address: 'stored', seenAt: 0 }]);
    for (const name of ['failed', 'returned']) lose(name);
    lost.onAlive(member('returned'));
    advance(64 * HOUR_MS);
    expect([next(), next(), expired]).toEqual([undefined, undefined, ['stored', 'failed']]);
  });

  test('dials the stored addresses after the correction of a clock that was ahead at startup', () => {
    const { lost, next, advance, setClock } = start(1_000 * HOUR_MS);
    const stored = ['a', 'returned', 'left'].map((name) => ({ ...member(name), seenAt: 100 * HOUR_MS }));
    lost.restore([...stored, { address: 'old', seenAt: 0 }]);
    lost.onAlive(member('returned', 'elsewhere'));
    lost.onDeparted(member('left').epoch);
    expect(next()).toBeUndefined();
    setClock(101 * HOUR_MS);
    expect([next(), lost.listForNextStart([]).map(({ address }) => address)]).toEqual(['a', ['a']]);
    advance(63 * HOUR_MS);
    expect(next()).toBeUndefined();
  });

  test('stores the last reachable members after all of them have left, until they expire', () => {
    const { lost, advance } = start();
    lost.listForNextStart([member('a')]);
    lost.onDeparted(member('a').epoch);
    expect(lost.listForNextStart([])).toMatchObject([{ address: 'a' }]);
    advance(64 * HOUR_MS);
    expect(lost.listForNextStart([])).toEqual([]);
  });
});

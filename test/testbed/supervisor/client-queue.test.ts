import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { ClientQueue } from '../../../src/testbed/supervisor/client-queue.js';
import type { ProcessExit } from '../../../src/testbed/supervisor/protocol.js';

const exitWith = (status: number, text = ''): ProcessExit => ({ status, reason: '', lines: [{ wall: 0, text }] });
const IN_USE = 'listen udp :4242: bind: address already in use';

/** Requests 20 clients at once. Each takes `ms`, or exits with `onConflict` at once if another one is running. */
async function runClients(ms: number, onConflict?: ProcessExit, exit = exitWith(0)) {
  const queue = new ClientQueue();
  const startedAt = Date.now();
  const completed: number[] = [];
  let [running, maxRunning] = [0, 0];
  const exits = Promise.all(
    Array.from({ length: 20 }, (_, index) =>
      queue.run(async () => {
        if (running > 0 && onConflict !== undefined) return onConflict;
        maxRunning = Math.max(maxRunning, ++running);
        await new Promise((resolve) => setTimeout(resolve, ms));
        running--;
        completed.push(index);
        return exit;
      }),
    ),
  );
  await vi.runAllTimersAsync();
  return { exits: await exits, completed, maxRunning, elapsedMs: Date.now() - startedAt };
}

const IN_ORDER = [...Array(20).keys()];

describe('ClientQueue', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  test('runs fast clients one at a time, so that a client with a fixed port may ignore errors', async () => {
    expect(await runClients(100, exitWith(0))).toMatchObject({ completed: IN_ORDER, maxRunning: 1 });
  });

  test('overlaps up to ten slow clients, and keeps their order', async () => {
    const { elapsedMs, ...result } = await runClients(3_000);
    expect(result).toMatchObject({ completed: IN_ORDER, maxRunning: 10 });
    expect(elapsedMs).toBeLessThan(10_000);
  });

  test.each([
    ['reports the conflict and fails', exitWith(1, IN_USE)],
    ['reports the conflict and exits with status 0', exitWith(0, IN_USE)],
    ['crashes', exitWith(2, 'panic: nil pointer dereference')],
  ])('completes each slow client once if a client with a fixed port %s', async (_, onConflict) => {
    const { completed, exits } = await runClients(3_000, onConflict);
    expect(completed.toSorted((a, b) => a - b)).toEqual(IN_ORDER);
    expect(exits).toEqual(IN_ORDER.map(() => exitWith(0)));
  });

  test.each([
    ['fails alone', 100, exitWith(3), 1],
    ['fails next to others and alone', 3_000, exitWith(3), 2],
    ['times out', 3_000, { ...exitWith(137), timedOut: true }, 1],
    ['never gets its port', 100, exitWith(1, IN_USE), 5],
  ])('returns the failure of a client that %s', async (_, ms, exit, attempts) => {
    const { completed, exits } = await runClients(ms, undefined, exit);
    expect([completed.length, exits]).toEqual([20 * attempts, IN_ORDER.map(() => exit)]);
  });
});

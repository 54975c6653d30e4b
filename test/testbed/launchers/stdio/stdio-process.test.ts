import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { Peer } from '../../../../src/core/protocol/context.js';
import { TrafficInferredState } from '../../../../src/testbed/engines/foreign-nodes/inferred-state.js';
import { NodeAddresses } from '../../../../src/testbed/engines/foreign-nodes/node-addresses.js';
import { NamedTimers, StdioNodeDriver } from '../../../../src/testbed/engines/foreign-nodes/stdio-driver.js';
import { StdioNodeInstance } from '../../../../src/testbed/engines/foreign-nodes/stdio-manager.js';
import { parseAction, StdioProcess } from '../../../../src/testbed/launchers/stdio/stdio-process.js';
import { StepLog } from '../../../../src/testbed/launchers/stdio/step-log.js';
import {
  StepWatchdog,
  WATCHDOG_ARRAY_INDEXES,
  WatchdogWorker,
} from '../../../../src/testbed/launchers/stdio/step-watchdog.js';
import { DEFAULT_PROGRAM_LIMITS } from '../../../../src/testbed/scenario/programs/external-program.js';

const EVENT = { event: 'timer', now: 1_000, timer: 'coin' } as const;

/**
 * Returns a fake process that responds to an event with `lines`. The step times out after `lateAfter` lines have been
 * read.
 */
function programThatWrites(lines: readonly string[], lateAfter = Number.POSITIVE_INFINITY): StdioProcess {
  let read = 0;
  const pipes = { write: () => {}, hasMore: () => true, readLine: () => lines[read++], unread: '' };
  const watchdog = {
    get hasTimedOut() {
      return read >= lateAfter;
    },
    begin: () => {},
    watch: <T>(_process: number, _limit: number, step: () => T) => step(),
  };
  return new StdioProcess(pipes, watchdog, 0, DEFAULT_PROGRAM_LIMITS, () => {}, {
    awaitPendingExit: async () => undefined,
  });
}

test('StdioProcess skips any number of empty output lines', () => {
  const program = programThatWrites([
    ...Array.from({ length: 100_000 }, () => ''),
    '{"print":"x"}',
    '',
    '{"done":true}',
  ]);
  expect(program.respond(EVENT).actions).toEqual([{ kind: 'print', text: 'x' }]);
});

test('StdioProcess reports a timeout when the watchdog interrupts the read with an empty line', () => {
  expect(() => programThatWrites(['', '', ''], 1).respond(EVENT)).toThrow(/did not finish its step within 10 s/);
});

test('StepLog reports the first response line that differs between a repeated run and the original run, even in a long response', () => {
  const first = new StepLog();
  const same = `{"print":"${'a'.repeat(1_000)}"}`;
  first.add('n1', EVENT, [same, '{"print":"heads"}', '{"done":true}']);
  const again = new StepLog(first);
  expect(() => again.add('n1', EVENT, [same, '{"print":"tails"}', '{"done":true}'])).toThrow(
    /^n1 is not deterministic: .*\n {2}event {3}\{.*"coin".*\n {2}first {3}\{"print":"heads"\}\n {2}second {2}\{"print":"tails"\}$/,
  );
});

test('StepLog accepts a response that is identical to the response in the original run', () => {
  const first = new StepLog();
  first.add('n1', EVENT, ['{"done":true}']);
  expect(() => new StepLog(first).add('n1', EVENT, ['{"done":true}'])).not.toThrow();
});

test('a message that a stdio program rejects is not recorded as published', async () => {
  const published: string[] = [];
  const node = { send: () => 'I am full' };
  const network = { act: (_: number, command: () => unknown) => command(), time: { now: 0 } };
  const record = { simple: true, publishSimple: (_origin: string, text: string) => void published.push(text) };
  const inferredState = new TrafficInferredState('n1', () => {});
  const instance = new StdioNodeInstance(
    node as never,
    0,
    network as never,
    { name: 'n1', record, inferredState } as never,
  );
  await expect(instance.publish('hello')).rejects.toThrow('n1 rejected the message: I am full');
  expect(published).toEqual([]);
});

test('StepWatchdog caps a limit that does not fit in 32 bits', async () => {
  const watchdog = new StepWatchdog('');
  watchdog.begin(0, 2 ** 31);
  expect(watchdog['shared'][WATCHDOG_ARRAY_INDEXES.limit]).toBe(2 ** 31 - 1);
  await watchdog.close();
});

describe('parseAction', () => {
  test.each([
    ['{"done": true}', 'done'],
    ['{"send":"AQI=","to":"10.0.0.2:5000"}', { kind: 'send', data: Buffer.of(1, 2), to: '10.0.0.2:5000' }],
    ['{"timer":"coin","after":100,"new":1}', { kind: 'timer', timer: 'coin', after: 100 }],
    ['{"timer":"coin","after":null}', { kind: 'timer', timer: 'coin', after: undefined }],
    ['{"print":"text"}', { kind: 'print', text: 'text' }],
    ['{"error":"no"}', { kind: 'error', reason: 'no' }],
  ])('parseAction accepts %s', (line, action) => {
    expect(parseAction(line)).toEqual(action);
  });

  test.each([
    ['hello', /is not a JSON object .*standard error/],
    ['7', /is not a JSON object/],
    ['{"sent":"AQI=","to":"10.0.0.2:5000"}', /is not a known action \(valid actions: send, timer/],
    ['{"send":"AQI="}', /has a missing field.*\{"send":"BASE64","to":/],
    ['{"send":"not base64!","to":"10.0.0.2:5000"}', /expected format: \{"send":"BASE64"/],
    ['{"timer":"coin","after":0.5}', /expected format: \{"timer":/],
    ['{"done":false}', /expected format: \{"done":true\}/],
  ])('parseAction rejects %s with a message that explains the expected format', (line, reason) => {
    expect(() => parseAction(line)).toThrow(reason);
  });
});

function due(timers: NamedTimers, now: number): string[] {
  const names: string[] = [];
  for (let name = timers.take(now); name !== undefined; name = timers.take(now)) names.push(name);
  return names;
}

test('NamedTimers fires timers in time order and breaks ties by the order in which they were set', () => {
  const timers = new NamedTimers();
  timers.set('late', 30);
  timers.set('b', 20);
  timers.set('a', 20);
  timers.set('first', 10);
  expect(timers.next).toBe(10);
  expect(due(timers, 20)).toEqual(['first', 'b', 'a']);
  expect(timers.next).toBe(30);
});

test('NamedTimers does not fire a rescheduled or canceled timer at its old time', () => {
  const timers = new NamedTimers();
  timers.set('moved', 10);
  timers.set('canceled', 11);
  timers.set('moved', 40);
  timers.set('canceled', undefined);
  expect(due(timers, 39)).toEqual([]);
  expect(due(timers, 40)).toEqual(['moved']);
  expect(timers.next).toBe(Number.POSITIVE_INFINITY);
});

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The fractions of the time that a process spends running and waiting for a CPU. */
type Load = readonly [runs: number, waits: number];

/**
 * Simulates a step with a 1 s time limit in a program whose processes have the given loads. Returns the time until the
 * step times out, in tenths of a second, or undefined if it does not time out within 20 s.
 */
function lateAfter(...loads: readonly Load[]): number | undefined {
  const shared = new Int32Array(Object.keys(WATCHDOG_ARRAY_INDEXES).length);
  const files = (path: string): string => {
    const [, pid = '', name = ''] = /^\/proc\/(\d+)\/(?:task\/\d+\/)?(\w+)$/.exec(path) ?? [];
    if (name === 'schedstat')
      return (loads[Number(pid) - 1] ?? []).map((share) => share * performance.now() * 1e6).join(' ');
    if (name === 'children')
      return pid === '1'
        ? loads
            .map((_, at) => at + 1)
            .slice(1)
            .join(' ')
        : '';
    return path === 'pipes/7.pid' ? '1' : '';
  };
  const fs = {
    readFileSync: files,
    openSync: () => 0,
    writeSync: () => 0,
    readSync: () => 0,
    closeSync: () => {},
    constants: {},
  };
  const modules: Record<string, unknown> = {
    'node:fs': fs,
    'node:worker_threads': { workerData: { shared, directory: 'pipes' } },
  };
  void new WatchdogWorker(((name: string) => modules[name]) as NodeJS.Require);
  shared.set([1, 1_000, 7, 0]);
  for (let tenths = 1; tenths <= 200; tenths++) {
    vi.advanceTimersByTime(100);
    if (shared[WATCHDOG_ARRAY_INDEXES.lateStep] === 1) return tenths;
  }
  return undefined;
}

test("a stdio node's response timeout excludes time during which other programs starve the node of CPU", () => {
  expect(lateAfter([0.1, 0])).toBe(11);
  expect(lateAfter([0.1, 0.9])).toBeGreaterThan(90);
  expect(lateAfter([0, 0], [0.1, 0.4], [0.1, 0.1])).toBe(17);
});

test("a stdio node's response timeout includes time during which the node's own processes compete for the CPU", () => {
  expect(lateAfter([0.25, 0.75], [0.25, 0.75], [0.25, 0.75], [0.25, 0.75])).toBe(11);
});

test("a stdio node's response timeout counts all elapsed time if the system provides no CPU statistics", () => {
  expect(lateAfter()).toBe(11);
});

test('a stdio node keeps its other peers if it loses a neighbor that it was never notified of', () => {
  const [known, unknown] = [1, 2].map((port) => ({ host: 'virtual', port })) as [Peer, Peer];
  const program = { begin: () => true, respond: () => ({ lines: [], actions: [] }), end: () => {} };
  const driver = new StdioNodeDriver(program, { addresses: new NodeAddresses() } as never, {} as never, [known]);
  driver.removePeer(unknown);
  expect(driver.neighbors).toEqual([known]);
});

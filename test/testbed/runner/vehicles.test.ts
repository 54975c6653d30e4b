// Tests that the vehicles of floating car data publish and count only while the trace lists them.

import { describe, expect, test } from 'vitest';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { shrink } from '../../../src/testbed/runner/shrink/shrink.js';
import { runScenarioOnce } from '../../support/scenarios.js';

/** The seconds in which each vehicle is listed. All vehicles are close together, except for `far`. */
const LISTED: Record<string, (second: number) => boolean> = {
  stays: () => true,
  gone: (second) => second < 2,
  returns: (second) => second < 8 || second >= 12,
  late: (second) => second >= 20,
  far: (second) => second === 25,
};

const rowsAt = (second: number): string[] =>
  Object.entries(LISTED).flatMap(([name, isListed]) =>
    isListed(second) ? [`${25_200 + second};${name};${name === 'far' ? 900 : 0};0`] : [],
  );
const TRACE = ['timestep_time;vehicle_id;vehicle_x;vehicle_y', ...[...Array(30).keys()].flatMap(rowsAt)].join('\n');

const read = (keys: string) =>
  parseNetworkFile(`mobility: { range: 100, move: { positions: fcd.csv } }\n${keys}`, 'net.yaml', () => TRACE);
const run = (keys: string) => runScenarioOnce(read(keys), { engine: 'emulated', seed: 1 });

describe('a run with floating car data', () => {
  test('the receivers are the vehicles that are present between the publication and the end of the run', async () => {
    const workload = 'workload: { from: stays, once: 10 s }\nassert: noneLost';
    const whole = await run(workload);
    expect(whole.report).toMatchObject({ deliveryRatio: 2 / 3, residue: 1 / 4, lowerBounds: { payloads: 3 } });
    expect(whole.assertionResults[0]?.measured).toMatch(/1 of 4 deliveries missing: .* never reached far$/);
    const start = await run(`${workload}\nend: 18 s`);
    expect(start.report).toMatchObject({ deliveries: 1, deliveryRatio: 1, residue: 0 });
    expect(start.result.outcome).toBe('PASS');
  });

  test('a deadline does not apply to a vehicle that is absent until it has passed', async () => {
    const { result } = await run('workload: { from: stays, once: 5 s }\nassert: { delivered: { within: 2 s } }');
    expect(result.outcome).toBe('PASS');
  });

  test('a named sender skips the messages that are due while it is absent, and a note says so', async () => {
    const keys = 'workload: { from: returns, start: 9 s, every: 1 s, messages: 5 }';
    expect(read(keys).notes).toContainEqual(expect.stringContaining('does not list returns when the workload starts'));
    expect((await run(keys)).report.rumors).toBe(2);
  });

  test('a message without a named sender comes from a vehicle that is present', async () => {
    const { report } = await run('workload: { start: 9 s, every: 100 ms, messages: 20 }\nend: 18 s');
    expect(report).toMatchObject({ rumors: 20, deliveries: 20, deliveryRatio: 1 });
  });

  test('a workload skips the messages that are due after the last vehicle has left, and a note says so', async () => {
    const keys = 'workload: { every: 10 s, messages: 5 }';
    expect(read(keys).notes).toContainEqual(expect.stringContaining('lists no vehicle at 40,000 ms'));
    expect((await run(keys)).report.rumors).toBe(3);
    expect(read('workload: { every: 10 s, messages: 3 }').notes.join()).not.toContain('lists no vehicle');
  });

  test('shrinking does not end at a delivery to a vehicle that had left', async () => {
    const result = await shrink(read('workload: { from: stays, once: 20 s }\nassert: noneLost'), {
      seed: 1,
      invariants: false,
      timeoutMs: 60_000,
      signal: new AbortController().signal,
      onTrial: () => {},
    });
    expect(result?.smallest.scenario.mobility).toBeDefined();
    expect(result?.smallest.failure.description).toMatch(/never reached (?!.*gone)/);
  });
});

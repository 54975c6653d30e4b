// Tests the playback clock and the event list of the network view.

import { create } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { FaultSchema } from '../../../src/gen/web/peerster/v1alpha/network_pb.js';
import { adjacentEventTimes, describeEvent, listEvents } from '../../../src/web/network/event-list.js';
import { NetworkModel } from '../../../src/web/network/model/network-model.js';
import { Playback } from '../../../src/web/network/model/playback.js';

const FRAME_MS = 16;

/** Advances playback frame by frame and returns the displayed time after each frame. */
function runFrames(playback: Playback, ms: number): number[] {
  return Array.from({ length: Math.round(ms / FRAME_MS) }, () => {
    playback.tick(FRAME_MS);
    return playback.displayedTime.value;
  });
}

function stepsOf(times: readonly number[]): number[] {
  return times.slice(1).map((time, at) => time - (times[at] as number));
}

describe('Playback in live mode', () => {
  test("live playback advances smoothly even if the server's clock updates are delayed", () => {
    const playback = new Playback();
    const delays = [0, 90, 20, 140, 60, 0, 110, 30];
    const times = delays.flatMap((delay, second) => {
      playback.onTime(5_000 + second * 500 - delay, 1);
      return runFrames(playback, 500);
    });
    for (const step of stepsOf(times)) {
      expect(step).toBeGreaterThan(FRAME_MS / 2);
      expect(step).toBeLessThan(FRAME_MS * 1.5);
    }
  });

  test('live playback lags slightly behind the network so that events arrive before they are displayed', () => {
    const playback = new Playback();
    for (let now = 0; now < 5_000; now += 500) {
      playback.onTime(now, 1);
      runFrames(playback, 500);
    }
    expect(playback.endTime - playback.displayedTime.value).toBeGreaterThan(100);
    expect(playback.endTime - playback.displayedTime.value).toBeLessThan(200);
  });

  test('live playback advances at the speed of the network', () => {
    const playback = new Playback();
    playback.onTime(0, 10);
    expect(runFrames(playback, 1_000).at(-1)).toBeGreaterThan(8_000);
  });

  test("live playback stops when the server's clock updates stop, and catches up when they resume", () => {
    const playback = new Playback();
    playback.onTime(1_000, 1);
    const silent = runFrames(playback, 10_000);
    expect(silent.at(-1)).toBeLessThanOrEqual(3_000);
    playback.onTime(60_000, 1);
    expect(runFrames(playback, 100).at(-1)).toBeGreaterThan(59_000);
  });

  test('live playback animates a manual time step over a fixed duration, regardless of the size of the step', () => {
    for (const length of [10, 3_600_000]) {
      const playback = new Playback();
      playback.onTime(1_000, 0);
      expect(runFrames(playback, 500).at(-1)).toBe(1_000);
      playback.onTime(1_000 + length, 0);
      const times = runFrames(playback, 2_000);
      expect(times[Math.round(750 / FRAME_MS)]).toBeCloseTo(1_000 + length / 2, -Math.log10(length));
      expect(times.at(-1)).toBe(1_000 + length);
    }
  });

  test('the pace stays positive if the clock stops at a time that playback has already reached', () => {
    const playback = new Playback();
    playback.limit = 1_000;
    playback.onTime(0, 1);
    runFrames(playback, 1_900);
    playback.onTime(1_000, 0);
    runFrames(playback, 100);
    expect(playback.pace).toBeGreaterThan(0);
  });

  test("live playback starts at the network's current time", () => {
    const playback = new Playback();
    playback.onTime(100_000, 0);
    expect(playback.displayedTime.value).toBe(100_000);
  });
});

describe('Playback in replay mode', () => {
  function started(): Playback {
    const playback = new Playback();
    playback.onTime(10_000, 0);
    return playback;
  }

  test('seek pauses playback at the requested time until it is resumed', () => {
    const playback = started();
    playback.seek(4_000);
    runFrames(playback, 500);
    expect(playback.displayedTime.value).toBe(4_000);
    playback.toggle();
    runFrames(playback, 160);
    expect(playback.displayedTime.value).toBe(4_160);
  });

  test('a replay advances at the chosen speed and switches to live mode when it catches up', () => {
    const playback = started();
    playback.playFrom(9_000, 0.5);
    runFrames(playback, 160);
    expect(playback.displayedTime.value).toBe(9_080);
    runFrames(playback, 2_000);
    expect([playback.isLive.value, playback.displayedTime.value]).toEqual([true, 10_000]);
  });

  test('a slow replay does not change the speed that the user chose', () => {
    const playback = started();
    playback.setRate(2);
    playback.playFrom(9_999, 0.01);
    runFrames(playback, 200);
    expect([playback.isLive.value, playback.rate.value]).toEqual([true, 2]);
  });

  test('playback stops at the end of a run although the clock runs on, and then plays from the start', () => {
    const playback = new Playback();
    playback.limit = 1_000;
    playback.onTime(0, 1);
    expect(runFrames(playback, 1_900).at(-1)).toBe(1_000);
    playback.setRate(0.1);
    playback.toggle();
    expect(runFrames(playback, 160).at(-1)).toBeCloseTo(16);
  });

  test('seek clamps the time to the range from zero to the present', () => {
    const playback = started();
    playback.seek(-5);
    expect(playback.displayedTime.value).toBe(0);
    playback.seek(10_001);
    expect([playback.isLive.value, playback.displayedTime.value]).toEqual([true, 10_000]);
  });

  test('pausing live playback freezes the displayed time while the network advances', () => {
    const playback = started();
    playback.toggle();
    playback.onTime(20_000, 0);
    runFrames(playback, 500);
    expect([playback.isLive.value, playback.displayedTime.value]).toEqual([false, 10_000]);
  });
});

/**
 * Returns a model in which A publishes at 100 ms and 1000 ms, nodes n0 to n7 crash starting at 200 ms, and n0 restarts
 * at 400 ms.
 */
function sampleModel(): NetworkModel {
  const model = new NetworkModel();
  const nodes = Array.from({ length: 8 }, (_, node) => model.nodes.intern(`n${node}`));
  model.rumors.accept({ origin: 'A', id: 1 }, 0, 100, -1);
  for (const node of nodes) model.changes.add({ kind: 'node', at: 200 + node, node, change: 'crashed' });
  model.changes.add({ kind: 'node', at: 400, node: 0, change: 'restarted-without-state' });
  model.rumors.accept({ origin: 'A', id: 2 }, 0, 1_000, -1);
  return model;
}

test('renderedTopology returns the node states at the playback position', () => {
  const model = new NetworkModel();
  model.playback.onTime(1_000, 0);
  model.changes.add({ kind: 'node', at: 100, node: 0, change: 'added' });
  model.changes.add({ kind: 'node', at: 500, node: 0, change: 'crashed' });
  model.playback.seek(300);
  expect(model.renderedTopology.states).toEqual(['up']);
  model.playback.goLive();
  model.tick(100);
  expect(model.renderedTopology.states).toEqual(['down']);
});

describe('event list', () => {
  test('the event list is sorted newest first and groups similar changes that occur together', () => {
    const model = sampleModel();
    expect([...listEvents(model)].map((entry) => [entry.at, describeEvent(entry, model)])).toEqual([
      [1_000, 'A published A:2'],
      [400, 'n0 restarted without state'],
      [200, 'n0, n1, n2, n3, n4 and 3 more crashed'],
      [100, 'A published A:1'],
    ]);
  });

  test('describeEvent truncates long messages', () => {
    const model = sampleModel();
    for (const rumor of model.rumors.newest) rumor.text = 'word '.repeat(100);
    const [newest] = listEvents(model);
    expect(newest && describeEvent(newest, model)).toMatch(/^A published A:\d+ “word .{60,80}…”$/);
  });

  test('describeEvent describes link and fault changes', () => {
    const model = new NetworkModel();
    const [a, b] = [model.nodes.intern('A'), model.nodes.intern('B')];
    model.changes.add({ kind: 'link', at: 1, a, b, isUp: false });
    model.changes.add({
      kind: 'fault',
      at: 2,
      isActive: true,
      fault: create(FaultSchema, { description: 'link failure on all links' }),
    });
    expect([...listEvents(model)].map((entry) => describeEvent(entry, model))).toEqual([
      'the link failure on all links started',
      'A and B were unlinked',
    ]);
  });

  test('adjacentEventTimes returns the nearest events strictly before and after a given time', () => {
    const model = sampleModel();
    expect(adjacentEventTimes(model, 300)).toEqual({ before: 207, after: 400 });
    expect(adjacentEventTimes(model, 400)).toEqual({ before: 207, after: 1_000 });
    expect(adjacentEventTimes(model, 5_000)).toEqual({ before: 1_000, after: Infinity });
    expect(adjacentEventTimes(model, 50)).toEqual({ before: 0, after: 100 });
  });
});

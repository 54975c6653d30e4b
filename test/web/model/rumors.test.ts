// Tests the web UI's rumor records and the coverage curves that are computed from them.

import { create } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import {
  NetworkEventSchema,
  NetworkRumorSchema,
  NodeChange,
} from '../../../src/gen/web/peerster/v1alpha/network_pb.js';
import { type NodeLifecycleState, NodeTable } from '../../../src/web/network/model/changes.js';
import { NetworkModel } from '../../../src/web/network/model/network-model.js';
import { MAX_RETAINED_RUMORS, RumorTracker, rumorKey, TrackedRumor } from '../../../src/web/network/model/rumors.js';
import { coverageOf, describeCoverage } from '../../../src/web/network/spread-panel.js';

const [A, B, C, D] = [0, 1, 2, 3];
const UP: readonly NodeLifecycleState[] = ['up', 'up', 'up', 'up', 'down'];

/** Returns a rumor that spread from A to B and C, and from B to D. Node E does not have the rumor. */
function spread(): TrackedRumor {
  const rumor = new TrackedRumor('A', 1);
  rumor.recordArrival(A, 1_000, -1);
  rumor.recordArrival(B, 1_010, A);
  rumor.recordArrival(C, 1_040, A);
  rumor.recordArrival(D, 1_020, B);
  return rumor;
}

describe('countReplicas', () => {
  test('countReplicas counts the running nodes that have the rumor at a given time', () => {
    const rumor = spread();
    expect([999, 1_000, 1_019, 1_020, 1_040].map((at) => rumor.countReplicas(UP, at))).toEqual([0, 1, 2, 3, 4]);
    expect(rumor.countReplicas(['up', 'down', 'paused'])).toBe(1);
  });

  test('countReplicas excludes a node that lost its state until it receives the rumor again', () => {
    const rumor = spread();
    rumor.recordStateLoss(B, 2_000);
    expect(rumor.countReplicas(UP)).toBe(3);
    rumor.recordArrival(B, 2_050, C);
    expect(rumor.countReplicas(UP)).toBe(4);
    expect([1_020, 1_999, 2_000, 2_049, 2_050].map((at) => rumor.isStoredAt(B, at))).toEqual([
      true,
      true,
      false,
      false,
      true,
    ]);
  });

  test("NetworkModel removes a node's rumors if the node loses its state in a restart", () => {
    const model = new NetworkModel();
    const happened = [
      { case: 'accepted' as const, value: { origin: 'A', id: 1 } },
      { case: 'change' as const, value: NodeChange.CRASHED },
      { case: 'change' as const, value: NodeChange.RESTARTED_WITHOUT_STATE },
    ];
    for (const payload of happened) model.add(create(NetworkEventSchema, { node: 'A', payload }));
    expect(model.rumors.newest.map((rumor) => rumor.isStoredAt(0))).toEqual([false]);
  });

  test("countReplicas returns the server's replica count if the arrival times are unknown", () => {
    const [rumors, nodes] = [new RumorTracker(), new NodeTable()];
    const rumor = rumors.setSummary(toSummary('A', 1, { replicaCount: 7 }), nodes);
    rumors.accept(rumor, 1, 500, 0);
    expect(rumor.countReplicas(UP)).toBe(7);
    expect(rumors.needsFetch).toBe(true);
  });
});

describe('RumorTracker', () => {
  test('RumorTracker sorts rumors by publication time, regardless of the order of events', () => {
    const rumors = new RumorTracker();
    rumors.accept({ origin: 'B', id: 1 }, 1, 300, -1);
    rumors.accept({ origin: 'A', id: 1 }, 0, 100, -1);
    rumors.accept({ origin: 'A', id: 2 }, 0, 200, -1);
    expect(rumors.newest.map(({ origin, id }) => `${origin}${id}`)).toEqual(['B1', 'A2', 'A1']);
    expect([50, 100, 250].map((time) => rumors.newestAt(time)?.id)).toEqual([undefined, 1, 2]);
  });

  test('RumorTracker evicts the oldest rumors but keeps the pinned rumor', () => {
    const rumors = new RumorTracker();
    rumors.pinnedKey = rumorKey('A', 1);
    for (const id of [100, ...Array.from({ length: MAX_RETAINED_RUMORS + 10 }, (_, index) => index + 1)])
      rumors.accept({ origin: 'A', id }, 0, id, -1);
    const ids = rumors.newest.map(({ id }) => id);
    expect(ids).toHaveLength(MAX_RETAINED_RUMORS);
    expect(ids.slice(-2)).toEqual([12, 1]);
  });

  test("RumorTracker keeps a rumor's text if a later summary omits it", () => {
    const [rumors, nodes] = [new RumorTracker(), new NodeTable()];
    rumors.setSummary(toSummary('A', 1, { text: 'hello' }), nodes);
    expect(rumors.setSummary(toSummary('A', 1, {}), nodes).text).toBe('hello');
  });
});

function toSummary(origin: string, id: number, more: { readonly replicaCount?: number; readonly text?: string }) {
  return create(NetworkRumorSchema, { origin, id, node: origin, ...more });
}

describe('coverageOf and describeCoverage', () => {
  test('coverageOf returns the fraction of running nodes that have the rumor at each arrival time', () => {
    expect(coverageOf(spread(), UP)).toEqual({
      nodes: 4,
      others: 1,
      arrivals: { times: [0, 10, 20, 40], mean: [0.25, 0.5, 0.75, 1] },
      bound: undefined,
    });
  });

  test('the best-case coverage curve includes nodes that the rumor has not reached', () => {
    const rumor = spread();
    rumor.earliest = Float64Array.of(1_000, 1_005, 1_005, 1_010, 1_015);
    const coverage = coverageOf(rumor, ['up', 'up', 'up', 'up', 'up']);
    expect(coverage.bound).toEqual({ times: [0, 5, 5, 10, 15], mean: [0.2, 0.4, 0.6, 0.8, 1] });
    expect(coverage.arrivals.mean.at(-1)).toBe(0.8);
    expect(describeCoverage(coverage, 12)).toBe(
      'Delivered to 2 of 5 nodes after 12 ms. Without faults, it could have reached 4.',
    );
  });

  test('the best case omits an unreachable node, and is unknown if the server no longer lists a running node', () => {
    const rumor = spread();
    rumor.earliest = Float64Array.of(1_000, 1_005, 1_005, Number.POSITIVE_INFINITY);
    expect(coverageOf(rumor, UP).bound, 'the delivery to D shows that the bounds are outdated').toBeUndefined();
    rumor.arrivals[D] = Number.NaN;
    expect(coverageOf(rumor, UP).bound?.times).toEqual([0, 5, 5]);
    rumor.earliest[D] = Number.NaN;
    expect(coverageOf(rumor, UP).bound).toBeUndefined();
  });

  test('describeCoverage handles times before publication and after full delivery', () => {
    const rumor = spread();
    rumor.earliest = Float64Array.of(1_000, 1_005, 1_005, 1_010);
    const coverage = coverageOf(rumor, UP);
    expect(describeCoverage({ ...coverage, nodes: 9 }, 143_100)).toContain('after 2 min 23 s.');
    expect(describeCoverage(coverage, -1)).toBe('The message had not been published yet at this point.');
    expect(describeCoverage(coverage, 3_000)).toBe(
      'Delivered to all 4 running nodes in 40 ms. The lower bound without faults is 10 ms.',
    );
  });
});

test('RumorTracker labels rumors with their epoch only if the publisher has several', () => {
  const rumors = new RumorTracker();
  const origins = [joinOrigin('A', 'a'.repeat(16)), joinOrigin('A', 'b'.repeat(16)), joinOrigin('B', 'c'.repeat(16))];
  for (const origin of origins) rumors.accept({ origin, id: 1 }, A, 0, -1);
  expect(rumors.newest.map(({ label }) => label)).toEqual(['B:1', 'A@bbbbbb:1', 'A@aaaaaa:1']);
});

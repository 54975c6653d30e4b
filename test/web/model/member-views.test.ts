// Tests the member lists in the network model, their summary and the layout of a cluster.

import { describe, expect, test } from 'vitest';
import { MemberChangeReason as Reason } from '../../../src/gen/web/peerster/v1/node_pb.js';
import { describeAgreement, measureAgreement } from '../../../src/web/network/cluster/agreement.js';
import { describeEvent, listEvents } from '../../../src/web/network/event-list.js';
import { placeClusterNodes } from '../../../src/web/network/graph/cluster-layout.js';
import { LINK_LENGTH } from '../../../src/web/network/graph/force-layout.js';
import { NetworkModel } from '../../../src/web/network/model/network-model.js';

const NODES = [0, 1, 2, 3];

/** Returns a cluster of four running nodes, `n1` to `n4`, and functions that change and describe it. */
function createCluster() {
  const model = new NetworkModel();
  const { members, changes, nodes } = model;
  for (const node of NODES) nodes.intern(`n${node + 1}`);
  changes.setSnapshot(0, { states: NODES.map(() => 'up'), links: new Set(), faults: new Map() });
  const report = (at: number, observers: readonly number[], member: number, reason: Reason): void => {
    for (const observer of observers) members.add(observer, { member, reason, at });
  };
  const summarize = (time = Infinity) =>
    describeAgreement(measureAgreement(model, members.at(time), changes.at(time).states), (node) =>
      nodes.nameOf(node),
    ).map(({ text }) => text);
  for (const node of NODES) members.load(node, []);
  for (const member of NODES) report(100 + member, NODES, member, Reason.JOINED);
  return { model, members, changes, report, summarize };
}

describe('MemberTrace', () => {
  test('reconstructs the formation of a cluster and the detection of a crash', () => {
    const { model, changes, report, summarize } = createCluster();
    changes.add({ kind: 'node', at: 1_000, node: 2, change: 'crashed' });
    report(4_000, [0, 1], 2, Reason.UNREACHABLE);
    report(4_100, [3], 2, Reason.UNREACHABLE);
    report(4_200, [3], 2, Reason.UPDATED);
    expect([0, 102, 500, 1_000, 4_000, 5_000].flatMap(summarize)).toEqual([
      '0 of 4 nodes have discovered every running member',
      '1 of 4 nodes has discovered every running member',
      'All 4 nodes list each other as alive',
      '0 of 3 nodes have noticed that n3 failed',
      '2 of 3 nodes have noticed that n3 failed',
      'All 3 nodes have noticed that n3 failed',
    ]);
    expect([...listEvents(model)].map((entry) => describeEvent(entry, model))).toEqual([
      '3 nodes marked n3 as failed',
      'n3 crashed',
      'n1, n2, n3 and n4 joined the cluster',
    ]);
  });

  test('summarizes a partition in one sentence, and distinguishes a departure from a failure', () => {
    const { changes, report, summarize } = createCluster();
    changes.add({ kind: 'node', at: 1_000, node: 3, change: 'removed' });
    report(1_100, [0, 1, 2], 3, Reason.LEFT);
    report(2_000, [0, 1], 2, Reason.UNREACHABLE);
    for (const member of [0, 1]) report(2_000, [2], member, Reason.UNREACHABLE);
    expect(summarize()).toEqual([
      '3 running nodes are listed as failed by nodes that cannot reach them',
      'All 3 nodes have noticed that n4 left',
    ]);
  });

  test('empties the list of a node that restarts without state, and keeps its earlier list', () => {
    const { members, report } = createCluster();
    members.clear(0, 1_000);
    report(2_000, [0], 1, Reason.JOINED);
    const states = [500, 1_500, 2_500].map((time) => members.at(time)[0]?.stateOf(1));
    expect(states).toEqual(['alive', 'unlisted', 'alive']);
  });

  test('claims nothing about unloaded lists after a gap, and prefers events to a fetched list', () => {
    const { members, changes, report, summarize } = createCluster();
    members.addGap(500);
    expect(summarize()).toEqual(['No failures reported; 0 of 4 member lists known to be complete']);
    changes.add({ kind: 'node', at: 1_000, node: 2, change: 'crashed' });
    report(4_000, [0], 2, Reason.UNREACHABLE);
    members.load(
      0,
      NODES.map((member) => ({ member, reason: Reason.JOINED, at: Number.NaN })),
    );
    expect(summarize()).toEqual(['1 of 3 nodes has noticed that n3 failed']);
    expect(members.views[0]?.stateOf(1)).toBe('alive');
  });
});

test.for([2, 12, 36, 37, 200])('placeClusterNodes keeps %i nodes apart', (count) => {
  const positions = [...placeClusterNodes(count)];
  const points = Array.from({ length: count }, (_, node) => positions.slice(2 * node, 2 * node + 2));
  const distances = points.flatMap(([x = 0, y = 0], node) =>
    points.slice(0, node).map(([otherX = 0, otherY = 0]) => Math.hypot(x - otherX, y - otherY)),
  );
  expect(Math.min(...distances)).toBeGreaterThan(0.75 * LINK_LENGTH);
});

// Tests run reports, the delivery table and the shortest paths that LinkTrace computes.

import { describe, expect, test } from 'vitest';
import { LinkTrace } from '../../../src/testbed/recording/link-trace.js';
import {
  buildReport,
  coverageCurve,
  type ReportContext,
  timeToReachCoverage,
} from '../../../src/testbed/recording/network-report.js';
import { NO_NODE, Recorder } from '../../../src/testbed/recording/recorder.js';
import { distribution, mean, percentile } from '../../../src/testbed/recording/statistics.js';
import { DROP } from '../../../src/testbed/scenario/links/link-rule.js';
import { CompleteGraph } from '../../../src/testbed/scenario/topology/links.js';
import { linksBetween } from '../../support/graphs.js';

const LINKS = linksBetween(4, [0, 1, 1, 2, 2, 3]);

const delays = (ms: number) => ({ initial: ms, added: ms });

function contextWith(upNodes: readonly number[], more: Partial<ReportContext> = {}): ReportContext {
  return {
    engine: 'emulated',
    seed: 1,
    ms: 1_000,
    upNodes,
    linkTrace: new LinkTrace(LINKS),
    minDelays: delays(20),
    ...more,
  };
}

/**
 * Records one rumor on a line of four nodes. Node 0 publishes at 100 ms, node 1 accepts at 120 ms, node 2 accepts at
 * 150 ms, and node 3 never does.
 */
function recordLine(): Recorder {
  const recorder = new Recorder(4);
  recorder.onAccepted(100, 0, 'a', 1, NO_NODE);
  recorder.onAccepted(120, 1, 'a', 1, 0);
  recorder.onAccepted(150, 2, 'a', 1, 1);
  return recorder;
}

describe('buildReport', () => {
  test('buildReport measures the time from publication to each coverage level and omits levels that were never reached', () => {
    const { coverage, residue, deliveries, rumors } = buildReport(recordLine(), contextWith([0, 1, 2, 3]));
    expect(coverage).toContainEqual({ fraction: 0.1, ms: 20 });
    expect(coverage).toContainEqual({ fraction: 0.5, ms: 50 });
    expect(coverage).toContainEqual({ fraction: 1, ms: undefined });
    expect({ residue, deliveries, rumors }).toEqual({ residue: 0.25, deliveries: 2, rumors: 1 });
  });

  test('buildReport excludes nodes that are down at the end of the run from the delivered and undelivered fractions', () => {
    const { coverage, residue } = buildReport(recordLine(), contextWith([0, 1, 2]));
    expect(coverage.at(-1)).toEqual({ fraction: 1, ms: 50 });
    expect(residue).toBe(0);
  });

  test('buildReport includes a completion time only if every rumor was delivered, but always includes the last delivery time and the mean delay', () => {
    const recorder = recordLine();
    recorder.onAccepted(400, 0, 'a', 2, NO_NODE);
    for (const node of [1, 2]) recorder.onAccepted(480, node, 'a', 2, 0);
    expect(buildReport(recorder, contextWith([0, 1, 2])).completion).toBe(380);
    const { completion, lastDelivery, meanDelay } = buildReport(recorder, contextWith([0, 1, 2, 3]));
    expect([completion, lastDelivery, meanDelay]).toEqual([undefined, 380, (20 + 50 + 80 + 80) / 4]);
  });

  test('buildReport reports the length of the longest delivery path as maxHops', () => {
    expect(buildReport(recordLine(), contextWith([0, 1, 2, 3])).maxHops).toBe(2);
  });

  test('buildReport ends the coverage curve at the time of the slowest delivery, with the final coverage', () => {
    const { curve } = buildReport(recordLine(), contextWith([0, 1, 2, 3]));
    expect(curve.fractions.at(-1)).toBe(2 / 3);
    expect(curve.step * curve.fractions.length).toBeCloseTo(50);
  });

  test('buildReport computes lower bounds on the payload count, hop count and delivery time for the running nodes', () => {
    const recorder = recordLine();
    expect(buildReport(recorder, contextWith([0, 1, 2, 3])).lowerBounds).toEqual({ payloads: 3, hops: 2, ms: 60 });
    expect(buildReport(recorder, contextWith([0, 1, 2])).lowerBounds).toMatchObject({ payloads: 2, hops: 2, ms: 40 });
  });

  test('buildReport reports traffic by packet kind and per delivery, with and without 28-byte headers', () => {
    const recorder = recordLine();
    for (const bytes of [60, 80]) recorder.onPacket(100, 0, 1, 'rumor', bytes, 20, 1);
    recorder.onPacket(110, 1, 0, 'status', 20, 20, 0);
    const { traffic, perDelivery } = buildReport(recorder, contextWith([0, 1, 2, 3]));
    expect(traffic).toEqual([
      { kind: 'rumor', packets: 2, bytes: 140 },
      { kind: 'status', packets: 1, bytes: 20 },
    ]);
    const strategy = { packets: 1, bytes: 70, bytesWithHeaders: 98 };
    expect(perDelivery).toEqual({ rumors: 1, packets: 1.5, bytes: 80, bytesWithHeaders: 80 + 1.5 * 28, strategy });
  });

  test('buildReport counts every copy beyond the deliveries as redundant, including lost and bundled copies', () => {
    const recorder = recordLine();
    for (const delay of [20, DROP]) recorder.onPacket(100, 0, 1, 'rumor', 60, delay, 1);
    recorder.onPacket(100, 0, 1, 'bundle', 100, 20, 3);
    expect(buildReport(recorder, contextWith([0, 1, 2, 3]))).toMatchObject({ redundancy: 1.5, packetsLost: 1 });
  });

  test('buildReport reports the copies and the cost of the strategy as unknown if encryption hides them', () => {
    const recorder = recordLine();
    recorder.onPacket(100, 0, 1, 'encrypted', 60, 20, 0);
    expect(buildReport(recorder, contextWith([0, 1, 2]))).toMatchObject({
      redundancy: Number.NaN,
      perDelivery: { rumors: Number.NaN, packets: 0.5, strategy: { packets: Number.NaN } },
    });
  });

  test('buildReport divides the bytes per second by the time for which the nodes ran', () => {
    const recorder = new Recorder(2, undefined, undefined, 1_000);
    recorder.onNodeChange(1_100, 1, 'paused');
    recorder.onNodeChange(1_200, 1, 'crashed');
    recorder.onNodeChange(1_850, 1, 'restarted');
    recorder.onNodeChange(1_750, 2, 'added');
    for (const node of [0, 1, 2]) recorder.onPacket(1_900, node, 0, 'status', 72, 20, 0);
    expect(buildReport(recorder, contextWith([0, 1, 2])).load.bytesPerSecond).toBe(300 / 1.5);
  });

  test('buildReport reports the distribution of traffic per node, including headers', () => {
    const recorder = recordLine();
    for (let at = 0; at < 3; at++) recorder.onPacket(at, 0, 1, 'rumor', 72, 20, 1);
    const { load } = buildReport(recorder, contextWith([0, 1, 2, 3]));
    expect(load.packets).toMatchObject({ mean: 0.75, min: 0, max: 3 });
    expect(load.bytes).toMatchObject({ max: 300 });
  });

  test('buildReport measures latency from publication even if a delivery is reported before the publication', () => {
    const recorder = new Recorder(2);
    recorder.onAccepted(130, 1, 'a', 1, 0);
    recorder.onAccepted(100, 0, 'a', 1, NO_NODE);
    expect(buildReport(recorder, contextWith([0, 1])).meanDelay).toBe(30);
  });

  test.each([
    { name: 'a receiver reloads the rumor', node: 2, at: 150, from: 1 },
    { name: 'a receiver reloads the rumor without its sender', node: 2, at: 150.4, from: NO_NODE },
    { name: 'a receiver fetches the rumor again', node: 2, at: 760, from: 0 },
    { name: 'the publisher reloads the rumor', node: 0, at: 100, from: NO_NODE },
    { name: 'the publisher fetches the rumor back', node: 0, at: 760, from: 2 },
  ])('buildReport changes no figure if $name after a restart', ({ node, at, from }) => {
    const recorder = recordLine();
    const before = buildReport(recorder, contextWith([0, 1, 2]));
    recorder.onNodeChange(700, node, 'restarted-without-state');
    expect(buildReport(recorder, contextWith([0, 1, 2]))).toEqual({ ...before, residue: 1 / 3 });
    recorder.onAccepted(at, node, 'a', 1, from);
    expect(buildReport(recorder, contextWith([0, 1, 2]))).toEqual(before);
  });

  test('buildReport keeps the latencies of nodes that are down at the end', () => {
    const { coverage, meanDelay, completion, maxHops } = buildReport(recordLine(), contextWith([0]));
    expect([coverage.at(-1)?.ms, meanDelay, completion, maxHops]).toEqual([50, 35, 50, 2]);
  });

  test('buildReport includes the downtime of a node in its latency', () => {
    const recorder = recordLine();
    recorder.onNodeChange(700, 3, 'restarted-without-state');
    recorder.onAccepted(760, 3, 'a', 1, 2);
    expect(buildReport(recorder, contextWith([0, 1, 2, 3])).coverage.at(-1)?.ms).toBe(660);
  });

  test('buildReport expects an unsent message at every running node other than its publisher', () => {
    const { curve, completion, residue } = buildReport(recordLine(), contextWith([0, 1, 2], { unsentSources: [1] }));
    expect([curve.fractions.at(-1), completion, residue]).toEqual([0.5, undefined, 0.5]);
  });

  test('buildReport keeps the deliveries of a node that restarts with its state intact', () => {
    const recorder = recordLine();
    recorder.onNodeChange(700, 2, 'restarted');
    expect(buildReport(recorder, contextWith([0, 1, 2])).residue).toBe(0);
  });

  test('buildReport measures latency from the join time for a node that joins after the publication', () => {
    const recorder = recordLine();
    recorder.onNodeChange(1_000, 9, 'added');
    recorder.onAccepted(1_040, 9, 'a', 1, 1);
    expect(recorder.latencyOf(recorder.deliveryTable.get('a', 1), 9)).toBe(40);
  });

  test('buildReport reports out-of-order and duplicate deliveries with an example', () => {
    const recorder = new Recorder(2);
    recorder.onAccepted(0, 0, 'a', 1, NO_NODE);
    recorder.onAccepted(5, 0, 'a', 2, NO_NODE);
    recorder.onAccepted(10, 1, 'a', 2, 0);
    recorder.onAccepted(11, 1, 'a', 2, 0);
    const { outOfOrder } = buildReport(recorder, contextWith([0, 1]));
    expect(outOfOrder.count).toBe(2);
    expect(outOfOrder.examples[0]).toEqual({ at: 10, node: 1, origin: 'a', id: 2, expected: 1 });
  });

  test('buildReport counts a skipped ID as an order violation only if the ID belongs to a rumor with a payload', () => {
    const recorder = new Recorder(2);
    recorder.onAccepted(0, 0, 'a', 2, NO_NODE);
    recorder.onAccepted(9, 1, 'a', 2, 0);
    expect(buildReport(recorder, contextWith([0, 1])).outOfOrder.count).toBe(0);
    recorder.onAccepted(20, 1, 'a', 5, 0);
    expect(buildReport(recorder, contextWith([0, 1])).outOfOrder.count).toBe(0);
    recorder.onAccepted(21, 0, 'a', 4, NO_NODE);
    expect(buildReport(recorder, contextWith([0, 1])).outOfOrder).toEqual({
      count: 1,
      examples: [{ at: 20, node: 1, origin: 'a', id: 5, expected: 3 }],
    });
  });

  test('buildReport reports zero residue for a run without rumors', () => {
    expect(buildReport(new Recorder(3), contextWith([0, 1, 2]))).toMatchObject({ rumors: 0, residue: 0 });
  });

  test('buildReport reports infinite per-delivery costs for a run without deliveries', () => {
    const recorder = new Recorder(2);
    recorder.onAccepted(0, 0, 'a', 1, NO_NODE);
    for (const delay of [20, DROP]) recorder.onPacket(0, 0, 1, 'rumor', 60, delay, 1);
    const costs = { packets: Infinity, bytes: Infinity, bytesWithHeaders: Infinity };
    const { redundancy, perDelivery } = buildReport(recorder, contextWith([0, 1]));
    expect({ redundancy, perDelivery }).toEqual({
      redundancy: Infinity,
      perDelivery: { rumors: Infinity, ...costs, strategy: costs },
    });
  });
});

describe('DeliveryTable', () => {
  test('DeliveryTable preserves hop counts when a restarted publisher gets its rumor back from a downstream node', () => {
    const recorder = recordLine();
    recorder.onNodeChange(500, 0, 'restarted-without-state');
    recorder.onAccepted(600, 0, 'a', 1, 2);
    expect([...recorder.deliveryTable.get('a', 1).hops()]).toEqual([0, 1, 2, 0]);
  });

  test('DeliveryTable computes hop counts when acceptances are reported in reverse order', () => {
    const recorder = new Recorder(3);
    recorder.onAccepted(150, 2, 'a', 1, 1);
    recorder.onAccepted(120, 1, 'a', 1, 0);
    recorder.onAccepted(100, 0, 'a', 1, NO_NODE);
    expect([...recorder.deliveryTable.get('a', 1).hops()]).toEqual([0, 1, 2]);
  });

  test('DeliveryTable returns a hop count of NaN if the delivery to the sender is unknown, but keeps the hop count of a sender that lost its state', () => {
    const recorder = recordLine();
    recorder.onAccepted(150, 3, 'a', 1, 4);
    expect(recorder.deliveryTable.get('a', 1).hops()[3]).toBeNaN();
    expect(buildReport(recorder, contextWith([0, 1, 2, 3])).maxHops).toBeNaN();
    const restarted = recordLine();
    restarted.onNodeChange(500, 2, 'restarted-without-state');
    restarted.onAccepted(600, 3, 'a', 1, 2);
    restarted.onAccepted(700, 2, 'a', 1, 3);
    expect([...restarted.deliveryTable.get('a', 1).hops()]).toEqual([0, 1, 2, 3]);
  });

  test('DeliveryTable counts the hops of the copy that a sender has fetched again', () => {
    const recorder = recordLine();
    recorder.onNodeChange(500, 1, 'restarted-without-state');
    recorder.onAccepted(600, 1, 'a', 1, 2);
    recorder.onAccepted(700, 3, 'a', 1, 1);
    expect(recorder.deliveryTable.get('a', 1).hops()).toEqual([0, 1, 2, 4]);
  });

  test('isEqualAt returns true only if the given nodes have the same rumors', () => {
    const { deliveryTable } = recordLine();
    expect([deliveryTable.isEqualAt([0, 1, 2]), deliveryTable.isEqualAt([3]), deliveryTable.isEqualAt([2, 3])]).toEqual(
      [true, true, false],
    );
  });

  test('DeliveryTable records deliveries to nodes that join later', () => {
    const recorder = new Recorder(1);
    recorder.onAccepted(0, 0, 'a', 1, NO_NODE);
    recorder.onAccepted(10, 4_000, 'a', 1, 0);
    expect(recorder.deliveryTable.get('a', 1).firstAcceptedAt(4_000)).toBe(10);
  });

  test('DeliveryTable ends a possession only at a restart after which the node does not reload the rumor', () => {
    const recorder = recordLine();
    const restart = (at: number) => recorder.onNodeChange(at, 2, 'restarted-without-state');
    restart(200);
    recorder.onAccepted(150, 2, 'a', 1, 1);
    restart(300);
    restart(400);
    recorder.onAccepted(450, 2, 'a', 1, 1);
    restart(500);
    recorder.onAccepted(450, 2, 'a', 1, 1);
    const rumor = recorder.deliveryTable.get('a', 1);
    expect(rumor.possessions(2)).toMatchObject([
      { since: 150, until: 300 },
      { since: 450, until: Infinity },
    ]);
    expect([150, 300, 301, 600].map((at) => rumor.storedSince(2, at))).toEqual([Infinity, 150, Infinity, 450]);
    expect([rumor.storedSince(2), rumor.storedSince(3)]).toEqual([450, Infinity]);
    expect([recorder.startedAt(1), recorder.startedAt(2)]).toEqual([0, 500]);
  });

  test('DeliveryTable keeps the possession of deleted rumors across a restart, but not of skipped rumors', () => {
    const recorder = recordLine();
    for (const node of [1, 2, 3]) recorder.onNodeChange(500, node, 'restarted-without-state');
    for (const node of [1, 3]) recorder.onSkipped(500, node, 'a', 1, 1, true);
    recorder.onSkipped(600, 2, 'a', 1, 1);
    recorder.onNodeChange(700, 2, 'restarted-without-state');
    recorder.onSkipped(700, 2, 'a', 1, 1, true);
    expect([1, 2, 3].map((node) => recorder.hasRumor(node, 'a', 1))).toEqual([true, false, false]);
  });
});

test('LinkTrace returns shortest-path hops and arrival times for a static topology', () => {
  const trace = new LinkTrace(linksBetween(5, [0, 1, 1, 2, 2, 3]));
  expect([...trace.hopsFrom(0)]).toEqual([0, 1, 2, 3, Number.POSITIVE_INFINITY]);
  expect([...trace.arrivalsFrom(0, 100, delays(20))]).toEqual([100, 120, 140, 160, Number.POSITIVE_INFINITY]);
});

test('LinkTrace waits for links that come up later and avoids links that are down', () => {
  const trace = new LinkTrace(linksBetween(3, [0, 1]));
  trace.onLinkChange(500, 1, 2, true);
  trace.onLinkChange(600, 1, 2, false);
  trace.onLinkChange(900, 2, 1, true);
  trace.onLinkChange(950, 0, 1, false);
  expect([...trace.arrivalsFrom(0, 100, delays(20))]).toEqual([100, 120, 520]);
  expect([...trace.arrivalsFrom(0, 650, delays(20))]).toEqual([650, 670, 920]);
  expect([...trace.arrivalsFrom(0, 960, delays(20))]).toEqual([
    960,
    Number.POSITIVE_INFINITY,
    Number.POSITIVE_INFINITY,
  ]);
  expect([...trace.hopsFrom(0)]).toEqual([0, 1, 2]);
});

test('LinkTrace prefers a longer path that arrives earlier, and includes nodes that join later', () => {
  const trace = new LinkTrace(linksBetween(3, [0, 1, 1, 2]));
  trace.onLinkChange(300, 0, 2, true);
  trace.onLinkChange(400, 2, 3, true);
  expect([...trace.arrivalsFrom(0, 0, delays(10))]).toEqual([0, 10, 20, 410]);
  expect([...trace.hopsFrom(0)]).toEqual([0, 1, 1, 2]);
});

test('LinkTrace finds one-hop paths in a complete graph of 100,000 nodes without visiting every link', () => {
  const trace = new LinkTrace(new CompleteGraph(100_000));
  expect(trace.size).toBe(100_000);
  expect(Math.max(...trace.hopsFrom(7).slice(0, 1_000))).toBe(1);
});

test('LinkTrace uses a link in the instant in which it goes down only if a message has crossed in that instant', () => {
  const arrivals = [0, 1].map((messages) => {
    const trace = new LinkTrace(linksBetween(2, [0, 1]));
    trace.onPacket(100, 0, 1, 'rumor', 60, 0, messages);
    trace.onLinkChange(100, 0, 1, false);
    trace.onLinkChange(500, 0, 1, true);
    return trace.arrivalsFrom(0, 100, delays(0))[1];
  });
  expect(arrivals).toEqual([500, 100]);
});

test('LinkTrace does not search the links of a large complete graph that has changed', () => {
  const trace = new LinkTrace(new CompleteGraph(100_000));
  trace.onLinkChange(5, 0, 1, false);
  expect(trace.arrivalsFrom(0, 10, delays(20))[1]).toBe(30);
});

test('LinkTrace keeps a link that still carries datagrams, and ignores the times of changes unless they are exact', () => {
  const [exact, inexact] = [true, false].map((hasExactTimes) => {
    const trace = new LinkTrace(linksBetween(3, [0, 1]), hasExactTimes);
    trace.onLinkChange(50, 0, 1, false, true);
    trace.onLinkChange(500, 1, 2, true);
    return [...trace.arrivalsFrom(0, 100, { initial: 20, added: 5 })];
  });
  expect({ exact, inexact }).toEqual({ exact: [100, 120, 505], inexact: [100, 120, 125] });
});

test('percentile returns one of the input values without interpolating', () => {
  expect([0, 0.5, 0.9, 1].map((fraction) => percentile([1, 2, 3, 4], fraction))).toEqual([1, 2, 4, 4]);
});

test('mean and percentile return NaN and distribution returns undefined for an empty list', () => {
  expect([mean([]), percentile([], 0.5)]).toEqual([Number.NaN, Number.NaN]);
  expect(distribution([])).toBeUndefined();
});

test('distribution does not depend on the order of the values', () => {
  expect(distribution([3, 1, 2])).toEqual(distribution([1, 2, 3]));
  expect(distribution([3, 1, 2])).toMatchObject({ mean: 2, min: 1, median: 2, max: 3 });
});

test('timeToReachCoverage and coverageCurve compute coverage over time from delivery latencies', () => {
  const ages = [0, 30, 30, 30, 30];
  expect([0.1, 0.5, 0.51].map((fraction) => timeToReachCoverage(ages, fraction, 10))).toEqual([0, 30, undefined]);
  expect(coverageCurve([...ages, 60, 60, 60, 60, 60], 10).fractions).toEqual([
    ...new Array<number>(29).fill(0.1),
    ...new Array<number>(30).fill(0.5),
    1,
  ]);
});

test('Recorder counts the actions that exceed its limit', () => {
  const recorder = new Recorder(1);
  for (let at = 1; at <= 10_003; at++) recorder.recordAction(at, 'crash n1');
  expect(recorder.actions.slice(-2)).toEqual([
    { at: 10_000, description: 'crash n1' },
    { at: 10_003, description: 'and 3 more' },
  ]);
});

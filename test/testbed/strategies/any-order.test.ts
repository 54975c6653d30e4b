// Tests strategies that accept rumors out of order.

import { expect, test } from 'vitest';
import { isRumor } from '../../../src/core/protocol/packet.js';
import {
  DeliveryObstacleFinder,
  findMissingRumors,
  type MissingRumor,
} from '../../../src/testbed/checker/missing-rumors.js';
import type { RunObserverFactory } from '../../../src/testbed/engines/network-observer.js';
import { decode } from '../../../src/wire/codec.js';
import { openScenario } from '../../support/scenarios.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { read } from '../network-file/files.js';

const { write } = makeTestDirectory();
const [NODES, MESSAGES] = [10, 1_000];

/** A flooding strategy that records how many rumors it receives from peers. */
const FLOOD = `
export default (node) => {
  let given = 0;
  return {
    onRumor(rumor, from) {
      if (from !== undefined) node.record('given', ++given);
      for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);
    },
  };
};
`;

/** Creates an observer that records, for each node, the IDs of the rumors in all arriving datagrams. */
function makeArrivals(): { readonly ids: readonly Set<number>[]; readonly observer: RunObserverFactory } {
  const ids = Array.from({ length: NODES }, () => new Set<number>());
  const observer: RunObserverFactory = () => ({
    arrived(_at, _from, to, bytes) {
      const packet = decode(bytes, 'course');
      if (typeof packet === 'string') throw new Error(packet);
      const rumors = packet.kind === 'bundle' ? packet.rumors : isRumor(packet) ? [packet] : [];
      for (const { id } of rumors) ids[to]?.add(id);
    },
  });
  return { ids, observer };
}

/**
 * Runs a scenario in which one node publishes 1,000 messages in ten seconds, with 30% packet loss and no anti-entropy.
 */
async function runStream(strategy: string) {
  const scenario = read(`
nodes: ${NODES}
topology: regular:4
links: { delay: 5-50 ms, loss: 30 % }
settings: { antiEntropy: 0 }
workload: { from: n1, every: 10 ms, messages: ${MESSAGES} }
end: 15 s
`);
  const { ids, observer } = makeArrivals();
  const network = await openScenario({ ...scenario, strategy }, { seed: 1, observers: [observer] });
  const { report } = await network.run();
  const given = report.customMetrics['given']?.values.reduce((sum, each) => sum + each, 0);
  const origin = network.recorder.deliveryTable.published[0]?.origin ?? '';
  const logs = network.engine.names.map((_, node) => network.engine.nextId(node, origin) - 1);
  const { missing } = findMissingRumors(network, Number.POSITIVE_INFINITY);
  const finder = new DeliveryObstacleFinder(network, () => []);
  const obstacles = missing.map((each) => finder.find(each));
  return { report, given, logs, others: ids.slice(1), missing, obstacles };
}

/** Returns the number of consecutive IDs in the set, starting at 1. */
function countInOrder(ids: ReadonlySet<number>): number {
  let count = 0;
  while (ids.has(count + 1)) count++;
  return count;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);

test("a strategy that requires in-order delivery receives a publisher's rumors only up to the first lost rumor", {
  tags: ['slow'],
}, async () => {
  const { report, given, logs, others } = await runStream(write('in-order.ts', FLOOD));
  const expected = sum(others.map(countInOrder));
  expect([report.order, report.deliveries, given, sum(logs)]).toEqual([
    undefined,
    expected,
    expected,
    expected + MESSAGES,
  ]);
});

test('a strategy that accepts rumors in any order receives each arriving rumor exactly once, even after a missing ID', {
  tags: ['slow'],
}, async () => {
  const { report, given, logs, others, missing, obstacles } = await runStream(
    write('any-order.ts', `export const order = 'any';${FLOOD}`),
  );
  const arrived = sum(others.map(({ size }) => size));
  expect([report.order, report.deliveries, given]).toEqual(['any', arrived, arrived]);
  expect(report.residue).toBeCloseTo(1 - (arrived + MESSAGES) / (NODES * MESSAGES), 12);
  expect(logs.slice(1)).toEqual(others.map(countInOrder));
  const listed = missing.flatMap(({ node, first, last }) =>
    Array.from({ length: last - first + 1 }, (_, at) => [node, first + at]),
  );
  const lost = others.flatMap((ids, at) =>
    Array.from({ length: MESSAGES }, (_, id) => [at + 1, id + 1]).filter(([, id]) => !ids.has(id as number)),
  );
  expect(listed).toEqual(lost);
  const neighbors = obstacles.flatMap((some, at) =>
    some.flatMap((one) => {
      const { first } = missing[at] as MissingRumor;
      return one.kind === 'waiting'
        ? `due in ${one.dueInMs} ms, stored: ${one.from === 0 || others[one.from - 1]?.has(first)}`
        : [];
    }),
  );
  expect(new Set(neighbors)).toEqual(new Set(['due in Infinity ms, stored: true']));
});

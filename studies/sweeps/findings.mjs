// The conclusions of the dissemination study. Each finding has a condition that is checked against the data whenever
// the page is generated.

const [TIME, COST] = ['time_to_100_ms', 'packets_per_delivery'];

/**
 * Returns the findings as Markdown. `combinations` holds the rows of medians.csv. Throws if the data contradicts a
 * finding.
 */
export function findingsOf(combinations) {
  const select = (wanted) =>
    combinations.filter((each) => Object.entries(wanted).every(([column, value]) => each[column] === value));
  const findings = [trees, fanOut, coin, losses, hubs].map((find) => find(select));
  const contradicted = findings.filter(({ holds }) => !holds).map(({ text }) => text);
  if (contradicted.length > 0)
    throw new Error(
      `the results contradict these findings; update studies/sweeps/findings.mjs:\n${contradicted.join('\n')}`,
    );
  return findings.map(({ text }) => text);
}

function trees(select) {
  const [tree, mongering] = [select({ strategy: 'tree', loss: '0' }), select({ strategy: 'mongering', loss: '0' })];
  const slow = mongering.filter((each) => each.fanOut === '1');
  return {
    text:
      `**Without packet loss, trees generate the least traffic.** They send ${range(tree, COST)} datagrams per delivery, and mongering sends ${range(mongering, COST)}. Trees are also faster ` +
      `than mongering with a fan-out of 1: ${range(tree, TIME)} ms compared with ${range(slow, TIME)} ms.`,
    holds:
      maxOf(tree, COST) < minOf(mongering, COST) &&
      tree.every((each) => each[`${TIME}_high`] - minOf(withSameTopology(slow, each), `${TIME}_low`) < 0),
  };
}

function fanOut(select) {
  const [one, four] = ['1', '4'].map((fanOut) => select({ fanOut, loss: '0' }));
  const [times, costs] = [TIME, COST].map((column) => ratios(one, four, column));
  return {
    text:
      `**A larger fan-out reduces latency.** Raising the fan-out from 1 to 4 cuts the time to reach every node to ${percents(times)} of its original value, ` +
      `at the cost of ${percents(costs.map((ratio) => ratio - 1))} more datagrams.`,
    holds: Math.max(...times) < 0.8 && Math.min(...costs) > 1,
  };
}

function coin(select) {
  const [low, high] = ['0.2', '0.8'].map((coin) => select({ coin, loss: '0' }));
  const [times, costs] = [TIME, COST].map((column) => ratios(low, high, column));
  return {
    text:
      `**The coin probability has less effect than the fan-out.** Raising the probability of forwarding from 0.2 to 0.8 costs ${percents(costs.map((ratio) => ratio - 1))} more datagrams and reduces latency by at most ` +
      `${Math.max(0, Math.round(100 * (1 - Math.min(...times))))}%.`,
    holds: Math.min(...costs) > 1 && Math.min(...times) > 0.75 && Math.max(...times) < 1.1,
  };
}

function losses(select) {
  const [tree, four] = [select({ strategy: 'tree', loss: '0.2' }), select({ fanOut: '4', loss: '0.2' })];
  const [slowedTree, slowedFour] = [
    ratios(select({ strategy: 'tree', loss: '0' }), tree, TIME),
    ratios(select({ fanOut: '4', loss: '0' }), four, TIME),
  ];
  return {
    text:
      `**Packet loss slows trees more than mongering** in every topology. With 20% loss, the time to 100% is ${range(tree, TIME)} ms with trees. With a mongering ` +
      `fan-out of 4, it is ${range(four, TIME)} ms. Mongering sends redundant copies, whereas a tree must detect a loss and request the message again. Trees still send the fewest datagrams per delivery: ${range(tree, COST)} compared with ${range(four, COST)}.`,
    holds:
      tree.every((each, at) =>
        withSameTopology(four, each).every((other) => slowedTree[at] > slowedFour[four.indexOf(other)]),
      ) &&
      tree.every((each) => each[TIME] > maxOf(withSameTopology(four, each), TIME)) &&
      maxOf(tree, COST) < minOf(four, COST),
  };
}

function hubs(select) {
  const [even, hubs] = ['regular:4', 'preferential:2'].map((topology) => select({ topology, loss: '0.2' }));
  const slower = hubs.filter(
    (each) => Number(each[TIME]) > Number(even.find((other) => isSameConfiguration(each, other))[TIME]),
  ).length;
  return {
    text:
      `**Hubs do not help.** In the topology with hubs, a few nodes have many links, but most of the others have only two. With packet loss, ${slower} of the ${hubs.length} configurations are ` +
      'slower in that topology than in a random graph with four links per node.',
    holds: slower > 0.8 * hubs.length,
  };
}

/** Returns the combinations that have the same topology as the given row. */
const withSameTopology = (combinations, { topology }) => combinations.filter((each) => each.topology === topology);
const isSameConfiguration = (one, other) =>
  ['strategy', 'fanOut', 'coin'].every((column) => one[column] === other[column]);

const valuesOf = (combinations, column) => combinations.map((each) => Number(each[column]));
const minOf = (combinations, column) => Math.min(...valuesOf(combinations, column));
const maxOf = (combinations, column) => Math.max(...valuesOf(combinations, column));

/** Formats the range of a column's values, for example `2.5 to 2.7`. */
function range(combinations, column) {
  const format = (value) => (value >= 100 ? Math.round(value).toLocaleString('en-GB') : value.toFixed(1));
  return [...new Set([minOf(combinations, column), maxOf(combinations, column)].map(format))].join(' to ');
}

/** Divides each value of `column` in `rows` by the corresponding value in `baselines`. */
function ratios(baselines, rows, column) {
  return rows.map((other, at) => other[column] / baselines[at][column]);
}

function percents(fractions) {
  const [low, high] = [Math.min(...fractions), Math.max(...fractions)].map((fraction) => Math.round(100 * fraction));
  return low === high ? `${low}%` : `${low} to ${high}%`;
}

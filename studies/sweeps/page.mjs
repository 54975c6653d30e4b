// Generates docs/studies/dissemination.md.
import { findingsOf } from './findings.mjs';

const TOPOLOGIES = {
  'torus:8': 'a grid of 8 × 6 nodes whose edges meet',
  'regular:4': 'a random graph with four links at every node',
  'preferential:2': 'a random graph in which a few nodes have many links',
};

/** The configurations that the table compares. The figure shows all combinations. */
const WAYS = [
  { name: 'tree', way: { strategy: 'tree' } },
  { name: 'mongering as in the course', way: { fanOut: '1', coin: '0.5' } },
  { name: 'mongering, fan-out 4', way: { fanOut: '4', coin: '0.5' } },
];

/** Returns the page as Markdown. `combinations` holds the rows of medians.csv. Throws if a finding no longer holds. */
export function formatPage(combinations) {
  const topologies = Object.entries(TOPOLOGIES).map(([name, about]) => `- \`${name}\`: ${about}`);
  return `<!-- Made by \`make figures FIGURE=studies\`. Edit studies/sweeps. -->
# Time and cost of spreading

How should nodes spread a text: along trees, or by mongering, and then with which coin and which fan-out? Each of these ways was played in
[a network of 48 nodes](dissemination.yaml) with links of 40 to 60 ms, with and without losses, in three topologies with about as many links:

${topologies.join('\n')}

![Time to all deliveries over packets per delivery, for each topology and loss](../media/dissemination-study.svg)

A point is a way to spread: how long the last delivery took, and how many datagrams were sent for each. Medians of ${combinations[0].runs} seeds; bars are their 95% confidence
intervals.

## What it shows

${findingsOf(combinations)
  .map((finding) => `- ${finding}`)
  .join('\n')}

So take trees, the default, unless links lose much and every tenth of a second counts. Then monger, with a large fan-out.

## The figures

| topology | loss | ${WAYS.map(({ name }) => `${name}: ms | packets`).join(' | ')} |
| --- | --: |${WAYS.map(() => ' --: | --: |').join('')}
${combinations
  .filter(({ strategy }) => strategy === 'tree')
  .map((place) => formatRow(place, combinations))
  .join('\n')}

\`make figures FIGURE=studies\` plays it again, with two sweeps such as

\`\`\`sh
peerster network sweep docs/studies/dissemination.yaml --vary strategy=mongering --vary fanOut=1,2,4 --vary coin=0.2,0.5,0.8 \\
  --vary loss=0,20% --vary topology=torus:8,regular:4,preferential:2 --runs 30 --output-dir results
\`\`\`

[scale.md](../scale.md) explains sweeps. For a study of your own begin with a copy of the network file.
`;
}

function formatRow({ topology, loss }, combinations) {
  const cells = WAYS.flatMap(({ way }) => {
    const wanted = { topology, loss, ...way };
    const found = combinations.find((each) =>
      Object.entries(wanted).every(([column, value]) => each[column] === value),
    );
    return [formatMedian(found, 'time_to_100_ms', 0), formatMedian(found, 'packets_per_delivery', 1)];
  });
  return `| \`${topology}\` | ${Number(loss) * 100}% | ${cells.join(' | ')} |`;
}

/** Formats a median followed by its confidence interval. */
function formatMedian(combination, column, digits) {
  const [median, low, high] = ['', '_low', '_high'].map((bound) => {
    const value = Number(combination[column + bound]);
    return value.toLocaleString('en-GB', { minimumFractionDigits: digits, maximumFractionDigits: digits });
  });
  return `${median} (${low} to ${high})`;
}

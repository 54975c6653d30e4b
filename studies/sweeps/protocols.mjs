// Reproduces four published protocols with the strategies in examples/strategies, compares the results with the papers,
// and generates docs/studies/protocols.md.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';

/**
 * Results for 1,000 sites from Demers et al. 1987, table 3. `mean` and `last` are the mean and the maximum number of
 * cycles until a site receives the update.
 */
const DEMERS = [
  { k: 1, residue: 3.1e-2, traffic: 2.7, mean: 9.97, last: 17.63 },
  { k: 2, residue: 5.8e-4, traffic: 4.49, mean: 10.07, last: 15.39 },
  { k: 3, residue: 4e-6, traffic: 6.09, mean: 10.08, last: 14 },
];

/**
 * Results for 10,000 nodes after 50 cycles from Leitão et al. 2007, table 1. `distance` is the mean shortest path
 * length, and `maxHops` is the average of each message's maximum hop count.
 */
const HYPARVIEW = { distance: 6.39, maxHops: 9 };

/** For each crash percentage, the last digits of the names of the nodes that crash. Node n1 never crashes. */
const CRASHED = { '50%': '02468', '80%': '02345689' };

/** Runs all four protocols and returns the measurements. Throws if they deviate too far from the published results. */
export function playProtocols(runs) {
  const pullBy = (k, cycle) => {
    const played = play(
      'pull.yaml',
      runs,
      `.k=${k}`,
      `.cycle=${cycle}`,
      `warmUp=${14 * cycle}ms`,
      `end=${40 * cycle}ms`,
      'assert=[]',
    );
    return pullFigures(played, cycle);
  };
  const crash = (ends) => `timeline=[{ at: 0, crash: [${[...ends].map((end) => `'*${end}'`).join()}] }]`;
  const samplings = { 'H = 0, S = 15': [0, 15], 'H = 15, S = 0': [15, 0], 'H = 0, S = 0': [0, 0] };
  const measured = {
    runs,
    pull: DEMERS.map((published) => ({ published, ...pullBy(published.k, 1_000) })),
    shortRounds: pullBy(1, 70),
    crashes: Object.entries(CRASHED).map(([share, ends]) => [
      share,
      mean(play('hyparview.yaml', 5, crash(ends), 'assert=[]'), 'residue'),
    ]),
    pushSum: play('push-sum.yaml', 5).map(({ customMetrics }) =>
      customMetrics.estimate.curve.filter(({ ms }) => ms > 0 && ms % 1_000 === 0),
    ),
    sampling: Object.entries(samplings).map(([name, [healer, swapper]]) => {
      const reports = play('peer-sampling.yaml', 3, `.healer=${healer}`, `.swapper=${swapper}`, 'end=100s');
      return { name, inDegrees: reports.flatMap(({ customMetrics }) => customMetrics.in_degree.values) };
    }),
    hyparview: playLargeHyparview(),
  };
  check(measured);
  return measured;
}

/** Runs HyParView with the paper's 10,000 nodes, which takes a minute or more. */
function playLargeHyparview() {
  const [report] = play('hyparview.yaml', 1, 'nodes=10000', '.joining=100000', 'warmUp=110s', 'timeline=[]');
  return { distance: report.meanDelay, maxHops: report.maxHops, inDegrees: report.customMetrics.in_degree.values };
}

/**
 * Runs a file from examples/networks with `--set` overrides and returns the reports. An override that starts with a
 * dot, for example `.k=2`, sets a strategy parameter.
 */
function play(file, runs, ...changes) {
  mkdirSync('.cache/study', { recursive: true });
  const options = changes.flatMap((change) => ['--set', change.replace(/^\./, 'strategy.parameters.')]);
  const argv = [
    'network',
    'run',
    `examples/networks/${file}`,
    '--runs',
    String(runs),
    '--json',
    '.cache/study/protocol.json',
    ...options,
  ];
  console.log(file, ...changes);
  const { status } = spawnSync(process.execPath, ['dist/peerster.cjs', ...argv], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  if (status !== 0) process.exit(status ?? 1);
  return JSON.parse(readFileSync('.cache/study/protocol.json', 'utf8')).runs.map(({ report }) => report);
}

function pullFigures(reports, cycle) {
  const cyclesOf = (ms) => Math.floor(ms / cycle) + 1; // The paper counts cycles from 1.
  return {
    residue: mean(reports, 'residue'),
    traffic: average(reports.map(({ perDelivery, deliveries, nodes }) => (perDelivery.rumors * deliveries) / nodes)),
    mean: mean(reports, 'meanDelay') / cycle + 1 - 40 / cycle, // A request and its reply take 40 ms.
    last: average(reports.map(({ lastDelivery }) => cyclesOf(lastDelivery))),
  };
}

export const average = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;
const mean = (reports, key) => average(reports.map((report) => report[key]));

/** Returns the mean factor by which push-sum reduces the variance per round, from the second round to the last. */
export function factorOf(curves) {
  return average(curves.map((curve) => (curve.at(-1).variance / curve[1].variance) ** (1 / (curve.length - 2))));
}

export function varianceOf(values) {
  const middle = average(values);
  return average(values.map((value) => (value - middle) ** 2));
}

function check({ pull, shortRounds, hyparview, crashes, pushSum, sampling }) {
  const near = (value, published, share) => Math.abs(value / published - 1) < share;
  const [swapper, healer, neither] = sampling.map(({ inDegrees }) => varianceOf(inDegrees));
  const claims = {
    'pull has the published traffic and times': pull.every(
      ({ published, traffic, mean: middle, last }) =>
        near(traffic, published.traffic, 0.03) &&
        near(middle, published.mean, 0.08) &&
        near(last, published.last, 0.08),
    ),
    'rounds of 70 ms and of 1,000 ms agree within 2%': near(shortRounds.traffic, pull[0].traffic, 0.02),
    'HyParView has the published distances':
      near(hyparview.distance, HYPARVIEW.distance, 0.03) && near(hyparview.maxHops, HYPARVIEW.maxHops, 0.12),
    'nearly every node of HyParView is in five views':
      hyparview.inDegrees.filter((degree) => degree === 5).length > 0.9 * hyparview.inDegrees.length,
    'HyParView reaches all that are left after crashes': crashes.every(([, residue]) => residue < 0.001),
    'push-sum halves the variance': near(factorOf(pushSum), 0.495, 0.03),
    'swapping balances in-degrees best': swapper < 30 && swapper < healer && healer < neither,
  };
  const wrong = Object.keys(claims).filter((claim) => !claims[claim]);
  if (wrong.length > 0)
    throw new Error(`the figures say otherwise:\n${wrong.join('\n')}\n${JSON.stringify({ pull, shortRounds })}`);
}

/** Returns the page as Markdown. */
export function formatProtocolsPage(measured) {
  return `<!-- Made by \`make figures FIGURE=studies\`. Edit studies/sweeps. -->
# Published protocols, played again

Four protocols, each written as a [dissemination strategy](../strategies.md#a-strategy-of-your-own) and played in virtual time. What was published stands beside what was measured; peer sampling is compared with a random graph.

![Measured and published figures of pull with a counter, HyParView, push-sum and peer sampling](../media/protocols-study.svg)

${[pullSection, hyparviewSection, pushSumSection, samplingSection].map((section) => section(measured)).join('\n')}
## Play it again

\`make figures FIGURE=studies\` plays all of this (minutes). A single part, with the values of each node over time as a table:

\`\`\`sh
peerster network run examples/networks/peer-sampling.yaml --set strategy.parameters.swapper=0 --custom-metrics in-degrees.csv
\`\`\`
`;
}

const digits = (value, count = 2) => value.toFixed(count);

function pullSection({ runs, pull, shortRounds }) {
  const rows = pull.map(({ published, residue, ...own }) => {
    const figures = ['traffic', 'mean', 'last'].map((name) => `${digits(own[name])} | ${digits(published[name])}`);
    return `| ${published.k} | ${formatShare(residue, runs)} | ${published.residue} | ${figures.join(' | ')} |`;
  });
  return `## Pull with feedback and a counter

[\`pull.ts\`](../../examples/strategies/pull.ts) among 1,000 nodes, beside table 3 of Demers et al. 1987, "Epidemic algorithms for replicated database maintenance". Means of ${runs} runs each:

| k | residue | Demers | rumors per node | Demers | mean cycles until a node has it | Demers | cycles until the last one has it | Demers |
| --- | --: | --: | --: | --: | --: | --: | --: | --: |
${rows.join('\n')}

The paper counts cycles from 1, and rumors for each node. So the table has the report's mean delay, less 40 ms for a question and its answer, in cycles plus one; the cycle
in which the last delivery falls; and rumors per delivery times the share of the nodes that were reached. Its second row, with seeds from 1:

\`\`\`sh
peerster network run examples/networks/pull.yaml --runs 30 --set strategy.parameters.k=2 --set warmUp=14s --set 'assert=[]'
\`\`\`

With cycles of 70 ms in place of 1,000 ms there are ${digits(shortRounds.traffic)} rumors per node for k = 1, and ${digits(pull[0].traffic)} as above: nothing but the strategy is in them.
`;
}

function hyparviewSection({ hyparview, crashes }) {
  const { distance, maxHops, inDegrees } = hyparview;
  const shareOfFive = inDegrees.filter((degree) => degree === 5).length / inDegrees.length;
  const missing = crashes.map(
    ([share, residue]) =>
      `| nodes that miss a text, 10 cycles after ${share} of 1,000 have crashed | ${digits(100 * residue)}% | about none (in words) |`,
  );
  return `## HyParView

[\`hyparview.ts\`](../../examples/strategies/hyparview.ts) with an active view of 5 and a passive one of 30 among 10,000 nodes, as in Leitão, Pereira and Rodrigues 2007, "HyParView: a membership protocol for reliable
gossip-based broadcast". One run, 20 cycles after all had joined by one node (the paper: 50):

| | measured | published |
| --- | --: | --: |
| nodes that are in five active views | ${digits(100 * shareOfFive, 1)}% | nearly all (in words) |
| mean distance to another node, in hops | ${digits(distance)} | ${HYPARVIEW.distance} (table 1) |
| hops until the last node has a text | ${maxHops} | ${digits(HYPARVIEW.maxHops, 1)} (table 1) |
${missing.join('\n')}

The distance is that from one node, whose text is flooded over links that all take 1 ms.
`;
}

function pushSumSection({ pushSum }) {
  return `## Push-sum

[\`push-sum.ts\`](../../examples/strategies/push-sum.ts) among 100 nodes, 5 runs. Kempe, Dobra and Gehrke 2003, "Gossip-based computation of aggregate information", have a potential that bounds the errors, and falls to 1/2 − 1/(2n) of
itself in each round: 0.495. The variance of the estimates falls to ${digits(factorOf(pushSum), 3)} of itself.
`;
}

function samplingSection({ sampling }) {
  const rows = sampling.map(
    ({ name, inDegrees }) => `| ${name} | ${digits(average(inDegrees), 1)} | ${digits(varianceOf(inDegrees), 0)} |`,
  );
  return `## Peer sampling

[\`peer-sampling.ts\`](../../examples/strategies/peer-sampling.ts) with views of 30 among 1,000 nodes, 3 runs of 100 cycles. Jelasity et al. 2007, "Gossip-based peer sampling", have 10,000 nodes. A full view must drop
entries: those that it has just sent (S), the oldest ones (H), or random ones. This choice decides how evenly the nodes are spread over the views. The paper compares with a random graph, too.

| | mean in-degree | its variance |
| --- | --: | --: |
${rows.join('\n')}
| random graph | 30.0 | ${digits(30 * (1 - 30 / 999), 0)} |
`;
}

/** Formats a residue measured with 1,000 nodes. A residue of 0 is shown as an upper bound for the number of runs. */
function formatShare(share, runs) {
  return share === 0 ? `< ${(1 / (1_000 * runs)).toPrecision(1)}` : share.toPrecision(2);
}

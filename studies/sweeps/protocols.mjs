// Reproduces four published protocols with the strategies in examples/strategies, compares the results with the papers,
// and generates docs/studies/protocols.md.
import { spawnSync } from 'node:child_process';
import { formatFigure } from '../../scripts/lib/figure.mjs';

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

/**
 * Maps each crash percentage to a set of digits. A node crashes if its name ends in one of them, so n1 never crashes.
 */
const CRASHED_NAME_SUFFIXES = { '50%': '02468', '80%': '02345689' };

/** Runs all four protocols and returns the measurements. Throws if they deviate too far from the published results. */
export function runProtocols(runs) {
  const pullBy = (k, cycle) => {
    const reports = runNetwork(
      'pull.yaml',
      runs,
      `.k=${k}`,
      `.cycle=${cycle}`,
      `warmUp=${14 * cycle}ms`,
      `end=${40 * cycle}ms`,
      'assert=[]',
    );
    return pullFigures(reports, cycle);
  };
  const crash = (suffixes) => `timeline=[{ at: 0, crash: [${[...suffixes].map((suffix) => `'*${suffix}'`).join()}] }]`;
  const samplings = { 'H = 0, S = 15': [0, 15], 'H = 15, S = 0': [15, 0], 'H = 0, S = 0': [0, 0] };
  const measured = {
    runs,
    pull: DEMERS.map((published) => ({ published, ...pullBy(published.k, 1_000) })),
    shortRounds: pullBy(1, 70),
    crashes: Object.entries(CRASHED_NAME_SUFFIXES).map(([fraction, suffixes]) => [
      fraction,
      mean(runNetwork('hyparview.yaml', 5, crash(suffixes), 'assert=[]'), 'residue'),
    ]),
    pushSum: runNetwork('push-sum.yaml', 5).map(({ customMetrics }) =>
      customMetrics.estimate.curve.filter(({ ms }) => ms > 0 && ms % 1_000 === 0),
    ),
    sampling: Object.entries(samplings).map(([name, [healer, swapper]]) => {
      const reports = runNetwork('peer-sampling.yaml', 3, `.healer=${healer}`, `.swapper=${swapper}`, 'end=100s');
      return { name, inDegrees: reports.flatMap(({ customMetrics }) => customMetrics.in_degree.values) };
    }),
    hyparview: runLargeHyparview(),
  };
  check(measured);
  return measured;
}

/** Runs HyParView with the paper's 10,000 nodes, which takes a minute or more. */
function runLargeHyparview() {
  const [report] = runNetwork('hyparview.yaml', 1, 'nodes=10000', '.joining=100000', 'warmUp=110s', 'timeline=[]');
  return { distance: report.meanDelay, maxHops: report.maxHops, inDegrees: report.customMetrics.in_degree.values };
}

/**
 * Runs a file from examples/networks in the course mode with `--set` overrides and returns the reports. An override
 * that starts with a dot, for example `.k=2`, sets a strategy parameter.
 */
function runNetwork(file, runs, ...changes) {
  const options = ['course=true', ...changes].flatMap((change) => [
    '--set',
    change.replace(/^\./, 'strategy.parameters.'),
  ]);
  const argv = ['network', 'run', `examples/networks/${file}`, '--runs', String(runs), '--json', ...options];
  console.log(file, ...changes);
  const { status, stdout } = spawnSync(process.execPath, ['dist/peerster.cjs', ...argv], {
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  if (status !== 0) process.exit(status ?? 1);
  return JSON.parse(stdout).runs.map(({ report }) => report);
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

const average = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;
const mean = (reports, key) => average(reports.map((report) => report[key]));

/** Returns the mean factor by which push-sum reduces the variance per round, from the second round to the last. */
function varianceReductionFactor(curves) {
  return average(curves.map((curve) => (curve.at(-1).variance / curve[1].variance) ** (1 / (curve.length - 2))));
}

function varianceOf(values) {
  const middle = average(values);
  return average(values.map((value) => (value - middle) ** 2));
}

function check({ pull, shortRounds, hyparview, crashes, pushSum, sampling }) {
  const near = (value, published, fraction) => Math.abs(value / published - 1) < fraction;
  const [swapper, healer, neither] = sampling.map(({ inDegrees }) => varianceOf(inDegrees));
  const claims = {
    'pull matches the published traffic and times': pull.every(
      ({ published, traffic, mean: middle, last }) =>
        near(traffic, published.traffic, 0.03) &&
        near(middle, published.mean, 0.08) &&
        near(last, published.last, 0.08),
    ),
    'rounds of 70 ms and of 1,000 ms agree within 2%': near(shortRounds.traffic, pull[0].traffic, 0.02),
    'HyParView matches the published distances':
      near(hyparview.distance, HYPARVIEW.distance, 0.03) && near(hyparview.maxHops, HYPARVIEW.maxHops, 0.12),
    'nearly every HyParView node is in five active views':
      hyparview.inDegrees.filter((degree) => degree === 5).length > 0.9 * hyparview.inDegrees.length,
    'HyParView reaches all surviving nodes after crashes': crashes.every(([, residue]) => residue < 0.001),
    'push-sum halves the variance': near(varianceReductionFactor(pushSum), 0.495, 0.03),
    'swapping balances in-degrees best': swapper < 30 && swapper < healer && healer < neither,
  };
  const contradicted = Object.keys(claims).filter((claim) => !claims[claim]);
  if (contradicted.length > 0)
    throw new Error(
      `the results contradict these claims:\n${contradicted.join('\n')}\n${JSON.stringify({ pull, shortRounds })}`,
    );
}

/** Returns the page as Markdown. */
export function formatProtocolsPage(measured) {
  return `<!-- Generated by \`make figures FIGURE=studies\`. Do not edit; change studies/sweeps instead. -->
# Reproducing published protocols

This study implements each of four protocols as a [dissemination strategy](../guides/custom-strategies.md)
and runs it in virtual time. The results are compared with the papers, or with a random graph for peer sampling.

![Measured and published results for pull with a counter, HyParView, push-sum and peer sampling](../media/protocols-study.svg)

${[pullSection, hyparviewSection, pushSumSection, samplingSection].map((section) => section(measured)).join('\n')}
## Reproducing the results

\`make figures FIGURE=studies\` runs the whole study, which takes minutes. To run one experiment and export each node's
values over time:

\`\`\`sh
peerster network run examples/networks/peer-sampling.yaml --set course=true --set strategy.parameters.swapper=0 --custom-metrics in-degrees.csv
\`\`\`
`;
}

const digits = (value, count = 2) => value.toFixed(count);

function pullSection({ runs, pull, shortRounds }) {
  const rows = pull.map(({ published, residue, ...own }) => {
    const figures = ['traffic', 'mean', 'last'].map((name) => `${digits(own[name])} | ${digits(published[name])}`);
    return `| ${published.k} | ${formatResidue(residue, runs)} | ${published.residue} | ${figures.join(' | ')} |`;
  });
  return `## Pull with feedback and a counter

[\`pull.ts\`](../../examples/strategies/pull.ts) runs on 1,000 nodes. The table compares the means of ${runs} runs with
table 3 of Demers et al. 1987, "Epidemic algorithms for replicated database maintenance".

| k | residue | Demers | rumors per node | Demers | mean cycles to delivery | Demers | cycles to last delivery | Demers |
| --- | --: | --: | --: | --: | --: | --: | --: | --: |
${rows.join('\n')}

The paper numbers cycles from 1 and reports traffic per node, so the measured values are converted to match. Rumors per
node are rumors per delivery multiplied by the fraction of nodes reached. To obtain the mean cycles to delivery, we
subtract 40 ms (one request and its reply) from the mean delay, divide by the cycle length and add 1.
This command reproduces the second row:

\`\`\`sh
peerster network run examples/networks/pull.yaml --runs 30 --set course=true --set strategy.parameters.k=2 --set warmUp=14s --set 'assert=[]'
\`\`\`

Traffic does not depend on the cycle length (the time between pulls).
For k = 1, there are ${digits(shortRounds.traffic)} rumors per node with 70 ms cycles and
${digits(pull[0].traffic)} with 1,000 ms cycles.
`;
}

function hyparviewSection({ hyparview, crashes }) {
  const { distance, maxHops, inDegrees } = hyparview;
  const fractionOfFive = inDegrees.filter((degree) => degree === 5).length / inDegrees.length;
  const missing = crashes.map(
    ([fraction, residue]) =>
      `| nodes that miss a message, 10 cycles after ${fraction} of 1,000 have crashed | ${digits(100 * residue)}% | almost none (stated in the text) |`,
  );
  return `## HyParView

[\`hyparview.ts\`](../../examples/strategies/hyparview.ts) runs on 10,000 nodes with an active view of 5 and a passive
view of 30, as in Leitão, Pereira and Rodrigues 2007, "HyParView: a membership protocol for reliable gossip-based
broadcast". The results come from a single run and were measured 20 cycles after all nodes had joined through one
contact node. The paper measures after 50 cycles.

| | measured | published |
| --- | --: | --: |
| nodes that are in five active views | ${digits(100 * fractionOfFive, 1)}% | nearly all (stated in the text) |
| mean distance to another node, in hops | ${digits(distance)} | ${HYPARVIEW.distance} (table 1) |
| hops to the last delivery | ${maxHops} | ${digits(HYPARVIEW.maxHops, 1)} (table 1) |
${missing.join('\n')}

Hop counts from one node to all others are measured by flooding a message over links with a delay of 1 ms.
`;
}

function pushSumSection({ pushSum }) {
  return `## Push-sum

[\`push-sum.ts\`](../../examples/strategies/push-sum.ts) runs five times on 100 nodes. Kempe, Dobra and Gehrke 2003,
"Gossip-based computation of aggregate information", bound the error using a potential function that shrinks by a factor
of 1/2 − 1/(2n) per round, which is 0.495 here. The measured variance of the estimates shrinks by a factor of ${digits(varianceReductionFactor(pushSum), 3)}.
`;
}

function samplingSection({ sampling }) {
  const rows = sampling.map(
    ({ name, inDegrees }) => `| ${name} | ${digits(average(inDegrees), 1)} | ${digits(varianceOf(inDegrees), 0)} |`,
  );
  return `## Peer sampling

[\`peer-sampling.ts\`](../../examples/strategies/peer-sampling.ts) runs three times for 100 cycles on 1,000 nodes with
views of 30. Jelasity et al. 2007, "Gossip-based peer sampling", use 10,000 nodes. When a view is full, a node drops the
entries that it has just sent (S), the oldest entries (H), or random entries. This choice determines how evenly nodes are
represented in the views. As in the paper, the baseline is a random graph.

| | mean in-degree | variance |
| --- | --: | --: |
${rows.join('\n')}
| random graph | 30.0 | ${digits(30 * (1 - 30 / 999), 0)} |
`;
}

/** Formats a residue measured with 1,000 nodes. A residue of 0 is shown as an upper bound for the number of runs. */
function formatResidue(fraction, runs) {
  return fraction === 0 ? `< ${(1 / (1_000 * runs)).toPrecision(1)}` : formatFigure(fraction);
}

// Tests the HTML report.

import { describe, expect, test } from 'vitest';
import { epochOf } from '../../../src/core/protocol/epoch.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { SeriesBuilder } from '../../../src/testbed/recording/run-trace.js';
import { mean } from '../../../src/testbed/recording/statistics.js';
import { type ChartData, collectChartData } from '../../../src/testbed/report/chart-data.js';
import { compareStrategies, type StrategyRuns } from '../../../src/testbed/report/comparison.js';
import { comparisonToJson, deliveryCsvRows } from '../../../src/testbed/report/exports.js';
import { comparisonPage } from '../../../src/testbed/report/html/comparison-page.js';
import { meanCoverageCurve, reportPage } from '../../../src/testbed/report/html/sections.js';
import { provenanceOf } from '../../../src/testbed/report/provenance.js';
import type { ReportSource, ScenarioRun } from '../../../src/testbed/report/results.js';
import { computeCoverageCurve, getMetric, summarize } from '../../../src/testbed/report/results.js';
import { runScenarioRepeatedly } from '../../../src/testbed/runner/run-all.js';
import { EMPTY_SCENARIO, type Scenario } from '../../../src/testbed/scenario/scenario.js';
import type { Workload } from '../../../src/testbed/scenario/workload.js';
import { openScenario } from '../../support/scenarios.js';

/** Returns a workload in which n1 publishes the given number of messages, 100 ms apart. */
function messagesOf(messages: number, text?: string): Workload {
  return {
    from: ['n1'],
    process: { kind: 'constant', every: 100 },
    start: 0,
    end: undefined,
    messages,
    size: undefined,
    text,
  };
}

const SCENARIO: Scenario = {
  ...EMPTY_SCENARIO,
  name: 'twelve in a ring',
  engine: 'emulated',
  seed: 7,
  nodes: Array.from({ length: 12 }, (_, node) => ({ name: `n${node + 1}` })),
  topology: 'ring',
  links: [{ on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: 20 } }],
  warmUp: 1_000,
  workload: [messagesOf(1, '<fire> & smoke')],
  notes: ['left out: <nothing>'],
  end: { kind: 'converged', timeout: 60_000 },
  assertions: [{ kind: 'noneLost' }],
};
const COMPARED: Scenario = {
  ...SCENARIO,
  name: 'twelve <nodes>',
  topology: 'regular:4',
  workload: [messagesOf(20)],
  assertions: [],
};
/** Scenario overrides that make every link fail, so that no rumor is delivered. */
const SILENT: Partial<Scenario> = {
  links: [{ on: { links: 'all' }, fault: { kind: 'linkFailure' } }],
  end: { kind: 'at', ms: 3_000 },
};

async function runStrategy(
  strategy: string,
  changes: Partial<Scenario> = {},
  seed = 1,
  runs = 2,
): Promise<StrategyRuns> {
  const scenario = { ...COMPARED, strategy, ...changes };
  const gathered: ChartData[] = [];
  const onRunEnd = (network: ReportSource) => void gathered.push(collectChartData(network));
  const results = await runScenarioRepeatedly(scenario, {
    engine: 'emulated',
    seed,
    runs,
    onRunEnd,
    shouldMeasureGraph: true,
    shouldRecordTrace: true,
  });
  return { title: strategy, scenario, ...results, chartData: gathered[0], samples: [] };
}

const runScenario = (scenario: Scenario, runs = 1): Promise<StrategyRuns> => runStrategy('tree', scenario, 7, runs);

const pageOf = (strategy: StrategyRuns): string =>
  reportPage(strategy, provenanceOf('', strategy.scenario, [['ring <7>.yaml', Buffer.from('topology: ring # <all>')]]));

/** Runs that are shared by most tests. */
const [RING, TREE, MONGERING] = [
  await runScenario(SCENARIO),
  await runStrategy('tree'),
  await runStrategy('mongering'),
];

const chartLabels = (html: string): string[] =>
  [...html.matchAll(/<svg [^>]*aria-label="([^"]*)"/g)].map(([, label]) => label as string);

test('the HTML report contains the outcome and all charts, and loads no external resources', () => {
  const html = pageOf(RING);
  expect(chartLabels(html)).toEqual([
    'Delivery coverage over time',
    'Packets per delivery',
    'Histogram of packets sent per node',
    'Histogram of hops per delivery',
    'Propagation tree of the rumor',
    'Network map with nodes colored by delivery time',
  ]);
  expect(html).toContain('PASS: all assertions held in 1 of 1 run.');
  expect(html).not.toMatch(/(src|href)=(?!"#)|url\(|@import/);
});

test('the HTML report shows the lower bounds for latency and rumors per delivery', () => {
  const html = pageOf(RING);
  expect(html).toContain('lower bound 120 ms');
  expect(html).toContain('Rumors per delivery: 1.18 (the lower bound is 1).');
});

test('the coverage chart of a network without delays reaches full coverage', async () => {
  const { runs } = await runScenario({ ...SCENARIO, links: [] });
  expect(meanCoverageCurve(runs).mean.at(-1)).toBe(1);
});

test('the provenance identifies a source file that is not UTF-8 text by its hash', () => {
  const { files } = provenanceOf('', SCENARIO, [['strategy.ts', Buffer.from('// café\n', 'latin1')]]);
  expect(files).toEqual([{ path: 'strategy.ts', bytes: 8, sha256: expect.any(String) }]);
});

test('the HTML report of several runs shows the mean, a percentile band and a row per seed', async () => {
  const html = pageOf(await runScenario(SCENARIO, 3));
  expect(html).toContain('mean of 3 runs');
  expect(html).toContain('data-mark="area"');
  for (const seed of [7, 8, 9])
    expect(html).toContain(`<tr><td>${seed}</td><td><span class="badge passed">PASS</span></td>`);
});

test('the HTML report escapes markup in names and paths', async () => {
  const scenario = { ...SCENARIO, name: '<script>', nodes: SCENARIO.nodes.map(({ name }) => ({ name: `<b>${name}` })) };
  const html = pageOf(
    await runScenario({ ...scenario, workload: [{ ...SCENARIO.workload[0], from: ['<b>n1'] }] } as Scenario),
  );
  expect(html).not.toMatch(/<script|<b>|<7>/);
});

test('the HTML report contains no invalid numbers if no messages were published', async () => {
  const html = pageOf(await runScenario({ ...SCENARIO, workload: [], end: { kind: 'at', ms: 2_000 } }));
  expect(html).toContain('INVALID: 1 of 1 run ');
  expect(html).not.toMatch(/NaN|Infinity|undefined/);
});

test('the table of contents links to every section', () => {
  const html = comparisonPage([TREE, TREE], provenanceOf('', COMPARED, []));
  const ids = [...html.matchAll(/<section id="([^"]*)"/g)].map(([, id]) => id);
  expect([...html.matchAll(/href="#([^"]*)"/g)].map(([, id]) => id)).toEqual([...new Set(ids)]);
  expect(ids).toContain('timeline-tree');
});

describe('timeline', () => {
  const PARTITION = { on: { links: 'across', groups: [['n1', 'n2'], ['*']] }, fault: { kind: 'linkFailure' } } as const;

  /** Runs the ring for 5 s. */
  const runTimeline = (timeline: Scenario['timeline'], changes: Partial<Scenario> = {}): Promise<StrategyRuns> =>
    runScenario({ ...SCENARIO, timeline, end: { kind: 'at', ms: 5_000 }, ...changes });

  /** Returns the title, the details and the label of each lane. */
  const lanesOf = (strategy: StrategyRuns): string[][] =>
    [...pageOf(strategy).matchAll(/<strong>([^<]+)<\/strong><span class="quiet">([^<]*).*?"when"[^>]*>([^<]*)/g)].map(
      (match) => match.slice(1),
    );

  test('the timeline labels each fault with its start and end times', async () => {
    const lanes = lanesOf(
      await runTimeline([
        { at: 500, action: { do: 'fault', fault: PARTITION, duration: 1_250 } },
        { at: 1_000, action: { do: 'pause', nodes: ['n3', 'n4'] } },
        { at: 2_000, action: { do: 'resume', nodes: ['n3', 'n4'] } },
        { at: 3_000, action: { do: 'crash', nodes: ['n5'] } },
        { at: 4_000, action: { do: 'unlink', ends: ['n7', 'n8'] } },
        { at: 4_500, action: { do: 'remove', nodes: ['n9'] } },
      ]),
    );
    expect(lanes.slice(0, -2)).toEqual([
      ['Partition', 'between n1, n2 and all other nodes', '0.5 s to 1.75 s'],
      ['Pause', 'n3, n4', '1 s to 2 s'],
      ['Crash', 'n5', '3 s to the end'],
      ['Link removed', 'n7 and n8', 'at 4 s'],
      ['Node left', 'n9', 'at 4.5 s'],
    ]);
  });

  test('frequent faults share a lane and are listed in a table, while a rare fault keeps its lane', async () => {
    const crashes = [3, 4, 5, 6, 7, 8, 9, 10, 11].flatMap((node): Scenario['timeline'] => [
      { at: 100 * node, action: { do: 'crash', nodes: [`n${node}`] } },
      { at: 100 * node + 150, action: { do: 'restart', nodes: [`n${node}`], memory: 'lost' } },
    ]);
    const run = await runTimeline([
      ...crashes,
      { at: 2_000, action: { do: 'fault', fault: PARTITION, duration: 500 } },
    ]);
    expect(lanesOf(run).slice(0, -2)).toEqual([
      ['Crash', '9 times, up to 2 at once', '0.3 s to 1.25 s'],
      ['Partition', expect.any(String), '2 s to 2.5 s'],
    ]);
    expect(pageOf(run)).toContain('<td>Crash</td><td>1.1 s</td><td>1.25 s</td><td>n11</td>');
  });

  test('pending deliveries exclude nodes that are down and include the rumors that a restarted node has lost', async () => {
    const { chartData, runs } = await runTimeline([
      { at: 1_000, action: { do: 'crash', nodes: ['n2', 'n5'] } },
      { at: 1_500, action: { do: 'fault', fault: { ...PARTITION, on: { links: 'all' } } } },
      { at: 2_000, action: { do: 'restart', nodes: ['n2', 'n5'], memory: 'lost' } },
      { at: 3_000, action: { do: 'crash', nodes: ['n5'] } },
    ]);
    const { step = 0, peaks = [], last } = chartData?.trace?.pending ?? {};
    expect([0, 1_200, 2_500].map((ms) => peaks[Math.floor(ms / step)])).toEqual([11, 0, 2]);
    expect(last).toEqual({ at: 3_000, value: 1 });
    expect(chartData?.trace?.delivered.last.value).toBe(runs[0].report.deliveries);
  });

  test('the timeline of a self-organizing cluster shows when every node has detected a crash', async () => {
    const run = await runScenario(
      parseNetworkFile('{ nodes: 5, join: n1, warmUp: 5 s, timeline: [{ at: 1 s, crash: n4 }] }', 'cluster.yaml'),
    );
    const detectedAt = Math.round(1_000 + (run.runs[0].report.membership?.detectionTime ?? 0)) / 1_000;
    expect(lanesOf(run)).toEqual([
      ['Crash', 'n4', '1 s to the end'],
      ['Undetected failures', expect.any(String), `peak 4, none after ${detectedAt} s`],
    ]);
    expect(pageOf(run)).not.toMatch(/NaN|Infinity|undefined/);
  });

  test('the timeline states that a run had no faults', () => {
    expect(pageOf(RING)).toContain('No faults were injected');
    expect(lanesOf(RING).map(([, , label]) => label)).toEqual(['11 in total', 'peak 11, none after 0.12 s']);
  });

  test('the timeline of a workload of files plots downloads', () => {
    const scenario = { ...SCENARIO, workload: [{ ...messagesOf(1), files: true }] };
    expect(lanesOf({ ...RING, scenario }).map(([title]) => title)).toEqual([
      'Completed downloads',
      'Pending downloads',
    ]);
  });

  test('a series of a long run has a bounded size and keeps short peaks', () => {
    const series = new SeriesBuilder();
    series.set(10, 7);
    series.set(11, 1);
    series.set(3_600_000, 0);
    expect(series.peaks.length).toBeLessThanOrEqual(1_024);
    expect([series.peaks[0], new Set(series.peaks.slice(1))]).toEqual([7, new Set([1])]);
  });
});

test('compareStrategies marks the lowest value as best and marks none in a tie', () => {
  const best = (strategies: Parameters<typeof compareStrategies>[0]) =>
    compareStrategies(strategies).map(({ values }) => values.map(({ isBest }) => isBest));
  const byName = new Map(
    compareStrategies([TREE, MONGERING]).map((row) => [row.measure.name, row.values.map(({ isBest }) => isBest)]),
  );
  expect(byName.get('rumors per delivery')).toEqual([true, false]);
  expect(best([TREE, TREE]).flat()).not.toContain(true);
});

test('compareStrategies ranks a strategy that never reaches full coverage last', async () => {
  const rows = compareStrategies([await runStrategy('tree', SILENT), MONGERING]);
  expect(rows.find(({ measure }) => measure.name === 'time to 100%')?.values).toMatchObject([
    { text: 'never', isBest: false },
    { isBest: true },
  ]);
});

test('compareStrategies reports how many runs never reached full coverage', async () => {
  const silent = await runStrategy('tree', SILENT);
  const row = compareStrategies([{ ...TREE, runs: [...TREE.runs, silent.runs[0]] }]).find(
    ({ measure }) => measure.name === 'time to 100%',
  );
  expect(row?.values[0]?.text).toMatch(/^[\d,]+ ms \(not reached in 1 of \d+ runs\)$/);
  const { timeTo100 } = summarize([TREE.runs[0], silent.runs[0], silent.runs[0]]).metrics;
  expect(timeTo100).toMatchObject({ median: Number.POSITIVE_INFINITY, runs: 1 });
});

test('the comparison page has a coverage curve and a propagation tree per strategy, and is self-contained', () => {
  const html = comparisonPage([TREE, { ...MONGERING, title: './<own>.ts' }], provenanceOf('', COMPARED, []));
  const curves = html.matchAll(/<g (?=[^>]*data-mark="line")[^>]* stroke="([^"]*)"/g);
  expect(Array.from(curves, ([, stroke]) => stroke)).toEqual(['var(--accent)', 'var(--packet-file)']);
  expect(html.match(/aria-label="Propagation tree of the rumor"/g)).toHaveLength(2);
  expect(html).toContain('lower bound');
  expect(html).not.toMatch(/(src|href)=(?!"#)|url\(|@import|<own>|<nodes>|NaN|Infinity|undefined/);
});

test('the network map marks unreached nodes, and the deliveries CSV lists senders and times', async () => {
  const { chartData } = await runScenario({ ...SCENARIO, ...SILENT });
  expect(chartData?.map?.nodes.map(({ reached }) => reached)).toEqual([0, ...new Array<undefined>(11).fill(undefined)]);
  const network = await openScenario(SCENARIO, { seed: 7 });
  await network.run();
  const [header = '', ...chunks] = deliveryCsvRows(network, { seed: 7 } as ScenarioRun, true);
  const rows = [header, ...chunks.join('').split(/(?<=\n)/)];
  expect(rows).toHaveLength(1 + 12);
  expect(rows[0]).toMatch(
    /^# peerster .*\nseed,engine,strategy,origin,id,node,from,published_ms,accepted_ms,latency_ms,hops,epoch,uptime_ms\n$/,
  );
  const epoch = epochOf(network.recorder.deliveryTable.published[0]?.origin ?? '');
  expect(epoch).toHaveLength(16);
  expect(rows.slice(1, 4)).toEqual([
    `7,emulated,tree,n1,1,n1,,1000,1000,,0,${epoch},inf\n`,
    `7,emulated,tree,n1,1,n2,n1,1000,1020,20,1,${epoch},inf\n`,
    `7,emulated,tree,n1,1,n3,n2,1000,1040,40,2,${epoch},inf\n`,
  ]);
});

test("the latencies in the CSV file match the report's mean after a node loses its state, and include nodes that are down", async () => {
  const timeline: Scenario['timeline'] = [
    { at: 1_000, action: { do: 'crash', nodes: ['n2', 'n3'] } },
    { at: 2_000, action: { do: 'restart', nodes: ['n2'], memory: 'lost' } },
  ];
  const network = await openScenario({ ...SCENARIO, timeline, end: { kind: 'at', ms: 4_000 } }, { seed: 7 });
  const { report } = await network.run();
  const csv = [...deliveryCsvRows(network, { seed: 7 } as ScenarioRun, false)].join('');
  const rows = csv
    .trimEnd()
    .split('\n')
    .map((row) => row.split(','));
  const ages = rows.flatMap(([, , , , , , from, , , age]) => (from === '' || age === '' ? [] : [Number(age)]));
  expect([rows.length, ages.length]).toEqual([12, 11]);
  expect(mean(ages)).toBeCloseTo(report.meanDelay as number);
});

test("the summary metrics match the report's coverage times, and a run that ends early keeps its final coverage", async () => {
  const [{ report }] = (
    await runScenario({ ...SCENARIO, nodes: Array.from({ length: 50 }, (_, node) => ({ name: `n${node + 1}` })) })
  ).runs;
  const times = report.coverage.map(({ fraction, ms }) => [fraction, ms]);
  expect(times).toEqual(expect.arrayContaining([0.5, 0.95, 0.99, 1].map((fraction) => [fraction, expect.any(Number)])));
  for (const [name, fraction] of [
    ['timeTo50', 0.5],
    ['timeTo95', 0.95],
    ['timeTo99', 0.99],
    ['timeTo100', 1],
  ] as const)
    expect([fraction, getMetric(report, name)]).toEqual(times.find(([each]) => each === fraction));
  expect(getMetric(report, 'timeTo95')).toBeLessThan(getMetric(report, 'timeTo99'));
  const slow = { ...report, curve: { step: 2 * report.curve.step, fractions: report.curve.fractions } };
  expect(computeCoverageCurve([{ report }, { report: slow }]).mean.at(-1)).toBe(1);
  const immediate = { ...report, curve: { step: 0, fractions: [1] } };
  expect(computeCoverageCurve([{ report }, { report: immediate }]).mean[0]).toBeGreaterThanOrEqual(0.5);
});

test('a comparison has the outcome FAIL if any strategy fails', { tags: ['slow'] }, async () => {
  const assertions: Scenario['assertions'] = [{ kind: 'noneLost' }];
  const strategies = [
    await runStrategy('tree', { assertions }),
    await runStrategy('mongering', { ...SILENT, assertions }),
  ] as const;
  expect(JSON.parse(comparisonToJson(strategies, provenanceOf('peerster', SCENARIO, [])))).toMatchObject({
    outcome: 'FAIL',
    strategies: [
      { strategy: { module: 'tree' }, outcome: 'PASS' },
      { strategy: { module: 'mongering' }, outcome: 'FAIL' },
    ],
  });
});

// Tests that every report format shows the same figures for the same runs.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { formatMetric, type SummaryMetric } from '../../../src/testbed/report/results.js';
import { SWEEP_METRICS } from '../../../src/testbed/report/sweep/metrics.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { path: directory, write } = makeTestDirectory();

/** A network whose graph, and therefore whose lower bounds, differ between seeds. */
const NETWORK = `
nodes: 16
topology: small-world:4
links: { delay: 20-40 ms, loss: 10% }
workload: { every: 250 ms, messages: 3 }
assert: noneLost
`;

const read = (name: string): string => readFileSync(join(directory, name), 'utf8');

/** Returns the cells after the first cell of the table row that starts with `name`, in text or HTML. */
function cellsOf(report: string, name: string): string[] {
  const lines = report
    .replaceAll('</tr>', '\n')
    .replaceAll(/<[^>]*>|\*/g, '  ')
    .split('\n');
  const rows = lines.map((line) => line.trim().split(/ {2,}/));
  return rows.find(([first]) => first === name)?.slice(1) ?? [];
}

function readCsv(name: string): Record<string, string | undefined>[] {
  const lines = read(name)
    .trim()
    .split('\n')
    .filter((line) => !line.startsWith('#'));
  const [header = [], ...rows] = lines.map((line) => line.split(','));
  return rows.map((row) => Object.fromEntries(header.map((column, at) => [column, row[at]])));
}

test.each([1, 6])('all reports show the same figures for %i runs', { tags: ['slow'] }, async (runs) => {
  const common = [write('figures.yaml', NETWORK), '--runs', String(runs)];
  const outputs = ['html', 'deliveries', 'junit'].flatMap((kind) => [`--${kind}`, join(directory, kind)]);
  const text = (await run('network', 'run', ...common, ...outputs)).io.stdout;
  const compared = (await run('network', 'run', ...common, '--compare', 'mongering,tree')).io.stdout;
  const html = read('html');
  const json = JSON.parse((await run('network', 'run', ...common, '--json')).io.stdout);
  const { metrics } = json.summary;
  const figure = (name: SummaryMetric, part = 'median'): string => formatMetric(name, metrics[name][part]);

  for (const percent of [50, 99, 100] as const) {
    const [median, mean, p10, p90] = ['median', 'mean', 'p10', 'p90'].map((part) => figure(`timeTo${percent}`, part));
    const bound = percent === 100 ? [figure('lowerBoundMs')] : [];
    expect(cellsOf(text, `time to ${percent}%`)).toEqual([median, ...(runs > 1 ? [mean, p10, p90] : []), ...bound]);
    expect(cellsOf(html, `${percent}%`)).toEqual(runs > 1 ? [p10, median, p90] : [median]);
  }
  expect(cellsOf(html, 'lower bound')).toEqual([figure('lowerBoundMs')]);
  expect(cellsOf(compared, 'time to 100%').at(-1)).toBe(figure('lowerBoundMs'));
  expect(cellsOf(text, 'rumors per delivery')[0]).toBe(figure('rumorsPerDelivery'));
  expect(html).toContain(`Rumors per delivery: ${figure('rumorsPerDelivery')} `);

  const traffic = [figure('packetsPerDelivery'), figure('bytesPerDelivery'), figure('bytesWithHeadersPerDelivery')];
  expect([cellsOf(text, 'all'), cellsOf(html, 'all')]).toEqual([traffic, traffic]);
  expect(cellsOf(compared, 'packets per delivery')).toContain(traffic[0]);

  expect(read('junit').match(/ failures="0"/g)).toHaveLength(json.passRate.passed);
  for (const { seed, report } of json.runs) {
    const latencies = readCsv('deliveries').flatMap((row) =>
      row['seed'] === String(seed) ? Number(row['latency_ms']) : [],
    );
    expect(Math.max(...latencies)).toBe(report.coverage.at(-1).ms);
  }

  const sweep = ['--vary', 'fanOut=1', '--jobs', '1', '--output-dir', join(directory, `sweep${runs}`)];
  await run('network', 'sweep', ...common, ...sweep);
  const [medians = {}] = readCsv(`sweep${runs}/medians.csv`);
  for (const { column, number } of SWEEP_METRICS)
    expect([medians[column], medians[`${column}_mean`]].map(Number), column).toEqual([
      metrics[number].median,
      metrics[number].mean,
    ]);
});

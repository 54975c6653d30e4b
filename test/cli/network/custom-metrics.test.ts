// Tests how runs and sweeps report the custom metrics that strategies record.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
// Preload the module so that loading it does not count toward a test's timeout.
import '../../../src/cli/network/run/run-file.js';
import '../../../src/cli/network/sweep/sweep.js';
import type { CustomMetricReport } from '../../../src/testbed/recording/custom-metrics.js';
import type { NetworkReport } from '../../../src/testbed/recording/network-report.js';
import { mean } from '../../../src/testbed/recording/statistics.js';
import { ROOT } from '../../architecture/sources.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { path: directory, write } = makeTestDirectory();

/**
 * A strategy in which each node records its node number times `factor` at startup, and that value plus one after 10 ms.
 */
const STRATEGY = `
export const parameters = { factor: 1 };
export default (node) => {
  const value = node.parameters.factor * Number(node.name.slice(1));
  node.record('estimate', value);
  node.after(10, () => node.record('estimate', value + 1));
  return {};
};
`;
const network = (strategy: string) =>
  `nodes: 3\ntopology: ring\nstrategy: { module: ./${strategy}, parameters: {} }\nwarmUp: 0\nend: 1 s\n`;

test("with the push-sum averaging strategy, every node's estimate converges to the mean and the variance halves in each round", {
  tags: ['slow'],
}, async () => {
  const { io } = await run('network', 'run', join(ROOT, 'examples/networks/push-sum.yaml'), '--runs', '5', '--json');
  const { runs } = JSON.parse(io.stdout) as {
    readonly runs: readonly { readonly report: NetworkReport }[];
  };
  const estimates = runs.map(({ report }) => report.customMetrics['estimate'] as CustomMetricReport);
  for (const value of estimates.flatMap(({ values }) => values)) expect(Math.abs(value - 50.5)).toBeLessThan(0.01);
  const varianceAt = ({ curve }: CustomMetricReport, ms: number): number =>
    curve.find((point) => point.ms === ms)?.variance ?? Number.NaN;
  const factors = estimates.map((estimate) => (varianceAt(estimate, 30_000) / varianceAt(estimate, 2_000)) ** (1 / 28));
  expect(mean(factors)).toBeCloseTo(0.5, 1);
});

describe('custom metrics', () => {
  write('numbers.ts', STRATEGY);
  const file = write('numbers.yaml', network('numbers.ts'));

  test('custom metrics appear in the text, JSON, HTML and CSV reports', async () => {
    const [csv, html] = ['csv', 'html'].map((end) => join(directory, `all.${end}`)) as [string, string];
    const { io } = await run('network', 'run', file, '--runs', '2', '--custom-metrics', csv, '--html', html);
    expect(io.stdout).toMatch(
      /^final value across nodes and runs +mean +median +p10 +p90 +variance\nestimate +3 +3 +2 +4 +0.8$/m,
    );
    expect(io.stdout).not.toContain('never');
    expect(JSON.parse((await run('network', 'run', file, '--runs', '2', '--json')).io.stdout)).toMatchObject({
      summary: { customMetrics: { estimate: { mean: 3, variance: 0.8 } } },
      runs: [{ report: { customMetrics: { estimate: { values: [2, 3, 4] } } } }, {}],
    });
    expect(readFileSync(html, 'utf8')).toContain('aria-label="variance of estimate over time"');
    const [heads, ...rows] = readFileSync(csv, 'utf8').trim().split('\n');
    expect(heads).toBe('seed,engine,strategy,time_ms,node,estimate');
    expect([rows[0], rows.at(-1)]).toEqual([
      expect.stringMatching(/^1,emulated,.*numbers.ts,0,n1,1$/),
      expect.stringMatching(/^2,emulated,.*numbers.ts,1000,n3,4$/),
    ]);
  });

  test('the HTML comparison report shows the custom metrics of each strategy', async () => {
    const html = join(directory, 'compared.html');
    await run(
      'network',
      'run',
      file,
      '--compare',
      `${join(directory, 'numbers.ts')},${join(directory, 'numbers.ts')}?factor=2`,
      '--html',
      html,
    );
    const page = readFileSync(html, 'utf8');
    expect(page.match(/<h2[^>]*>Custom metrics: .*?numbers\.ts(?:\?factor=2)?<\/h2>/g)).toHaveLength(2);
    expect([...page.matchAll(/<td>estimate<\/td><td>(\d)/g)].map(([, mean]) => mean)).toEqual(['3', '5']);
  });

  test('--custom-metrics rejects an unsupported engine and warns if no metrics were recorded', async () => {
    const csv = join(directory, 'none.csv');
    const refused = await run('network', 'run', file, '--engine', 'processes', '--custom-metrics', csv);
    expect([refused.status, refused.io.stderr]).toEqual([
      2,
      expect.stringContaining('--custom-metrics requires the emulated or local engine'),
    ]);
    const { io } = await run('network', 'run', file, '--strategy', 'tree', '--custom-metrics', csv);
    expect(io.stderr).toBe(
      'no custom metrics were recorded by any dissemination strategy (see docs/guides/custom-strategies.md)\n',
    );
  });

  test('the local engine reports custom metrics', { tags: ['slow'] }, async () => {
    const { io } = await run('network', 'run', file, '--engine', 'local');
    // A busy machine may end the run before the second value is recorded.
    expect(io.stdout).toMatch(/^estimate +[23] /m);
  });

  test('a sweep reports the mean and variance of each custom metric in its tables and charts', async () => {
    const to = join(directory, 'sweep');
    const { io } = await run(
      'network',
      'sweep',
      file,
      '--vary',
      'strategy.parameters.factor=1,-2',
      '--runs',
      '2',
      '--output-dir',
      to,
    );
    expect(io.stdout).toMatch(
      /^strategy.parameters.factor +runs +estimate_mean +estimate_variance\n1 +2 +3 \(.*\) +1 \(.*\)\n-2 +2 +-3 \(.*\) +4 \(.*\)$/m,
    );
    expect(readFileSync(join(to, 'runs.csv'), 'utf8')).toMatch(
      /,estimate_mean,estimate_variance\n(.*,3,1\n){2}(.*,-3,4\n){2}$/,
    );
    expect(readFileSync(join(to, 'medians.csv'), 'utf8')).toContain(
      ',estimate_mean,estimate_mean_low,estimate_mean_high,',
    );
    expect(readFileSync(join(to, 'sweep.html'), 'utf8')).toContain('aria-label="estimate: mean across nodes"');
  });

  test.each([
    [
      "'view size', 3",
      'cannot record metric "view size": invalid name or more than 32 metrics. Names must start with a letter and contain only letters, digits and underscores. These names are reserved: seed, engine, strategy, time_ms, node',
    ],
    ["'node', 3", 'cannot record metric "node"'],
    ["'estimate', 0 / 0", 'node.record: invalid value NaN for metric "estimate": must be a finite number'],
    ["'estimate'", 'node.record: invalid value undefined for metric "estimate": must be a finite number'],
  ])('node.record(%s) fails with an error that includes the source line', async (input, message) => {
    write('wrong.ts', `export default (node) => {\n  node.record(${input});\n  return {};\n};\n`);
    const { status, io } = await run('network', 'run', write('wrong.yaml', network('wrong.ts')));
    expect([status, io.stderr]).toEqual([1, expect.stringContaining(`wrong.ts:2: TypeError: ${message}`)]);
  });
});

test("a sweep adds a prefix to a custom metric's name if it collides with a built-in column", async () => {
  write('residue.js', STRATEGY.replaceAll('estimate', 'residue'));
  const to = join(directory, 'namesake');
  await run(
    'network',
    'sweep',
    write('residue.yaml', network('residue.js')),
    '--vary',
    'loss=0',
    '--runs',
    '1',
    '--output-dir',
    to,
  );
  const heads = readFileSync(join(to, 'medians.csv'), 'utf8').split(/[,\n]/);
  expect(heads.filter((head) => head.endsWith('residue_mean'))).toEqual(['residue_mean', 'recorded_residue_mean']);
});

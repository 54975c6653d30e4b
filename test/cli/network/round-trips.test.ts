// Parses the machine-readable outputs of `peerster network` again and compares them with the input. The values include
// zero, fractions of a millisecond, tiny probabilities, infinity and names that need quoting.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromBinary, toJson } from '@bufbuild/protobuf';
import { parseHTML } from 'linkedom';
import { SaxesParser } from 'saxes';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { fromDuration, toTimestamp } from '../../../clients/typescript/src/durations.js';
import { formatJsonMessage } from '../../../src/cli/output/format-values.js';
import { Duration } from '../../../src/gen/google/protobuf/duration.js';
import { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { NodeMessageSchema } from '../../../src/gen/web/peerster/v1/node_pb.js';
import { parseNetworkFileWithOverrides } from '../../../src/testbed/network-file/overrides.js';
import { parseSetting } from '../../../src/testbed/network-file/schema/setting-value.js';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import { provenanceOf } from '../../../src/testbed/report/provenance.js';
import { runsCsv } from '../../../src/testbed/report/sweep/csv.js';
import {
  collectSweepResults,
  parseParameter,
  ShardRecorder,
  SweepDirectory,
} from '../../../src/testbed/runner/sweep/sweep-directory.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { read } from '../../testbed/network-file/files.js';
import { startTestServer } from '../../testbed/server/test-server.js';
import { run } from '../fake-io.js';

const { path: directory, write } = makeTestDirectory();

/** Values as a user writes them, each with the number that it stands for. */
type Values = readonly (readonly [written: string, value: number])[];
const DELAYS: Values = [
  ['0', 0],
  ['1 us', 0.001],
  ['0.2ms', 0.2],
  ['0.5 ms', 0.5],
  ['1.5 ms', 1.5],
  ['1.000001 s', 1_000.001],
];
const DURATIONS: Values = [
  ['1 ms', 1],
  ['2.4 ms', 2],
  ['1.1 s', 1_100],
  ['0.5 min', 30_000],
];
const FRACTIONS: Values = [
  ['0', 0],
  ['1e-9', 1e-9],
  ['0.00001%', 1e-7],
  ['0.7%', 0.007],
  ['1.1%', 0.011],
  ['100%', 1],
];
const SIZES: Values = [
  ['1500', 1_500],
  ['1.5 KiB', 1_536],
  ['1.1 kB', 1_100],
];

const [SENDER, RECEIVER] = ['Perth, "AU" <1>', "L'Aquila & $HOME"];
const PAIR = `name: a "pair" <&>
nodes: ${JSON.stringify([SENDER, RECEIVER])}
topology: line
workload: { from: ${JSON.stringify(SENDER)}, once: 0 }
timeout: 11 s
`;

/** Parses CSV as specified by RFC 4180, and skips comment lines. */
function readCsv(path: string): Record<string, string>[] {
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  const [header = [], ...rows] = lines
    .filter((line) => !line.startsWith('#'))
    .map((line) =>
      [...`${line},`.matchAll(/(?:"((?:[^"]|"")*)"|([^,"]*)),/g)].map(
        ([, quoted, plain]) => plain ?? (quoted as string).replaceAll('""', '"'),
      ),
    );
  for (const row of rows) expect(row).toHaveLength(header.length);
  return rows.map((row) => Object.fromEntries(header.map((name, at) => [name, row[at] as string])));
}

/** Runs a printed command line after a real shell has split it into arguments. */
function runPrinted(command: string, ...more: readonly string[]): ReturnType<typeof run> {
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${command}`], { encoding: 'utf8' });
  return run(...words.trimEnd().split('\n').slice(1), ...more);
}

function leavesOf(value: unknown): unknown[] {
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(leavesOf) : [value];
}

describe.each([
  ['delay', '', DELAYS],
  ['delay.normal.jitter', 'links: { delay: { normal: { mean: 9 ms, jitter: 3 ms } } }', DELAYS],
  ['slow.delay', '', DELAYS.slice(1)],
  ['timeline.0.delay', 'timeline: [{ at: 7 ms, delay: 9 ms }]', DELAYS],
  ['timeline.0.for', 'timeline: [{ at: 7 ms, delay: 9 ms }]', DURATIONS],
  ['warmUp', '', DURATIONS],
  ['antiEntropy', '', DURATIONS],
  ['loss', '', FRACTIONS],
  ['burstLoss.lossWhenGood', 'links: { burstLoss: { goodToBad: 0.3, badToGood: 0.4 } }', FRACTIONS],
  ['assert.residue.atMost', 'assert: { residue: { atMost: 0.3 } }', FRACTIONS],
  ['bandwidth', '', SIZES],
  ['storage.capacity', '', [['1.5 MiB', 1_572_864]]],
] as const)('the parameter %s', (name, part, values) => {
  const scenarioWith = (value: string) =>
    parseNetworkFileWithOverrides(PAIR + part, 'net.yaml', [{ name, value }], () => '');

  test('a sweep labels each value with the number that the run uses', () => {
    const { cells } = parseParameter(`${name}=${values.map(([written]) => written).join()}`);
    expect(cells.map(Number)).toEqual(values.map(([, value]) => value));
    for (const [written, value] of values) expect(leavesOf(scenarioWith(written))).toContain(value);
  });

  test('a saved network file preserves each value', () => {
    for (const [written] of values) {
      const scenario = { ...scenarioWith(written), notes: [] };
      expect({ ...read(formatNetworkFile(scenario)), notes: [] }).toEqual(scenario);
    }
  });
});

describe('peerster network sweep', { tags: ['slow'] }, () => {
  test('the tables contain the delays, and a printed command repeats the sweep', async () => {
    const [first, second] = [join(directory, 'first'), join(directory, 'second')];
    const vary = ['--vary', `delay=${DELAYS.map(([written]) => written).join()}`, '--vary', 'loss=0,100%'];
    const file = write("sweep's pair.yaml", PAIR);
    const { io } = await run('network', 'sweep', file, ...vary, '--runs=1', '--jobs=1', '--output-dir', first);
    for (const table of ['runs.csv', 'medians.csv']) {
      const rows = readCsv(join(first, table));
      expect(
        rows.map((row) => Number(row['delay_ms'])),
        io.stderr,
      ).toEqual(DELAYS.flatMap(([, ms]) => [ms, ms]));
      const times = rows.map(({ time_to_100_ms: cell }) => (cell === 'inf' ? cell : Number(cell)));
      expect(times).toEqual(DELAYS.flatMap(([, ms]) => [expect.closeTo(ms, 6), 'inf']));
    }
    const { command, parameters } = JSON.parse(readFileSync(join(first, 'provenance.json'), 'utf8'));
    expect(parameters[0].values).toEqual(DELAYS.map(([written]) => written));
    await runPrinted(command, '--jobs=1', '--output-dir', second);
    expect(readCsv(join(second, 'runs.csv'))).toEqual(readCsv(join(first, 'runs.csv')));
  });
});

test('a shard file preserves zero, fractions, infinity and unknown values', () => {
  const metrics = {
    residue: 0,
    mean_delay_ms: 1e-7,
    time_to_100_ms: Number.POSITIVE_INFINITY,
    rumors_per_delivery: Number.NaN,
  };
  const plan = { title: 'pair', parameters: [], engine: 'emulated', seed: 1, runs: 1 } as const;
  const sweep = { ...provenanceOf('peerster', read(PAIR), []), ...plan };
  const saved = SweepDirectory.openOrCreate(join(directory, 'shards'), sweep);
  const recorder = new ShardRecorder(saved.pathOf({ shard: 1, shards: 1 }), saved.header);
  recorder.add(0, { seed: 1, outcome: 'PASS', failures: [], metrics } as never);
  recorder.save();
  const [row] = readCsv(write('shards.csv', runsCsv(collectSweepResults(sweep, saved.readRuns()))));
  expect(row).toMatchObject({ residue: '0', mean_delay_ms: '1e-7', time_to_100_ms: 'inf', rumors_per_delivery: '' });
});

describe('peerster network run', { tags: ['slow'] }, () => {
  test.each(DELAYS)('every report of a run contains the names and the link delay %s', async (written, ms) => {
    const text = `${PAIR}assert: { coverage: { at: 10.001 s, atMost: 99.9995% } }\n`;
    const [csv, xml, html] = ['csv', 'xml', 'html'].map((end) => join(directory, `run.${end}`)) as [
      string,
      string,
      string,
    ];
    const outputs = ['--json', '--deliveries', csv, '--junit', xml, '--html', html];
    const { io } = await run('network', 'run', write("run's pair.yaml", text), '--set', `delay=${written}`, ...outputs);

    const { name, provenance, summary } = JSON.parse(io.stdout);
    expect([name, provenance.files[0].text]).toEqual(['a "pair" <&>', text]);
    expect(summary.metrics.timeTo100.median).toBeCloseTo(ms, 6);

    const row = readCsv(csv).find(({ node }) => node === RECEIVER) ?? {};
    expect(row).toMatchObject({ origin: SENDER, from: SENDER });
    expect(Number(row['latency_ms'])).toBeCloseTo(ms, 6);
    expect(Number(row['accepted_ms']) - Number(row['published_ms'])).toBeCloseTo(ms, 6);

    const junitNames: Record<string, unknown> = {};
    const parser = new SaxesParser();
    parser.on('opentag', (tag) => (junitNames[tag.name] ??= tag.attributes['name']));
    parser.write(readFileSync(xml, 'utf8')).close();
    expect(junitNames).toMatchObject({
      testsuites: name,
      testcase: expect.stringContaining(' 10.001 s at most 99.9995%'),
    });

    const blocks = [...parseHTML(readFileSync(html, 'utf8')).document.querySelectorAll('pre')].map(
      (block) => block.textContent ?? '',
    );
    expect(blocks).toContain(text);
    for (const command of [provenance.command, blocks.find((block) => block.startsWith('peerster network run'))])
      expect(JSON.parse((await runPrinted(command, '--json')).io.stdout).summary.metrics).toEqual(summary.metrics);
  });
});

test.each([0, 1e-9, -0.25, 1e21])(
  'the strategy parameter %d reaches the custom metrics in JSON and CSV',
  { tags: ['slow'] },
  async (value) => {
    const code =
      "export const parameters = { x: 0.5 }; export default (node) => (node.record('x', node.parameters.x), {});";
    const file = write('recorded.yaml', `${PAIR.replace('timeout', 'end')}strategy: ${write('record.ts', code)}`);
    const csv = join(directory, 'recorded.csv');
    const { io } = await run(
      'network',
      'run',
      file,
      '--set',
      `strategy.parameters.x=${value}`,
      '--json',
      '--custom-metrics',
      csv,
    );
    const { strategy, runs } = JSON.parse(io.stdout);
    expect([Number(strategy.parameters.x), ...runs[0].report.customMetrics.x.values]).toEqual([value, value, value]);
    const row = readCsv(csv).at(-1) ?? {};
    expect([row['node'], Number(row['x'])]).toEqual([RECEIVER, value]);
  },
);

test.each(DELAYS)('GetNetwork, GetReport and GetReplay preserve the link delay %s', async (written, ms) => {
  const { address, networks } = await startTestServer();
  const callJson = async (...argv: readonly string[]) => {
    const { io } = await run('network', ...argv, '--address', address, '--json');
    expect(io.stderr).toBe('');
    return JSON.parse(io.stdout);
  };
  await callJson('create', write('served.yaml', `${PAIR}links: { delay: ${written} }`));
  const { time } = await callJson('advance', '3000.25ms');
  expect((await callJson('get')).network.time).toBe(time);
  const { report, json } = await networks.getReport({});
  expect(fromDuration(report?.time)).toBe(JSON.parse(json).durationMs);
  expect(fromDuration(report?.coverage.at(-1)?.time)).toBeCloseTo(ms, 6);
  expect(JSON.parse(json).coverage.at(-1).ms).toBeCloseTo(ms, 6);
  const { replay } = await networks.getReplay({});
  expect(replay?.endTime).toEqual(Duration.fromJSON(time));
  expect(leavesOf(replay?.network)).toContainEqual(expect.stringContaining(`delay: ${written}`));
});

test.each([0, 0.001, 0.2, 1_000, 1_500.5, 1_700_000_000_000.25])(
  '--json writes the timestamp %d ms as the reference implementation of protobuf does',
  (ms) => {
    const message = NodeMessage.fromPartial({ acceptTime: toTimestamp(ms) });
    const json = JSON.parse(formatJsonMessage(NodeMessage, message));
    expect(json).toEqual(
      toJson(NodeMessageSchema, fromBinary(NodeMessageSchema, NodeMessage.encode(message).finish())),
    );
    expect(NodeMessage.fromJSON(json)).toEqual(message);
  },
);

test.each(['compose', 'kubernetes'])('the %s manifest preserves the settings of the nodes', async (target) => {
  const settings = 'settings: { coin: 1e-7, antiEntropy: 0, ackTimeout: 1.1 s }';
  const file = write('deployed.yaml', `nodes: 2\ntopology: line\nstrategy: mongering\n${settings}`);
  const { io } = await run('network', 'render', target, file);
  const words = leavesOf(parseAllDocuments(io.stdout).map((document) => document.toJS())).join(' ');
  const assignments = /--set=([^\s'"]+)/.exec(words)?.[1]?.split(',') ?? [];
  const parsed = assignments
    .map((each) => each.split('='))
    .map(([name, value = '']) => [name, parseSetting(name as never, value)]);
  expect(Object.fromEntries(parsed), io.stderr).toMatchObject({ coin: 1e-7, antiEntropy: 0, ackTimeout: 1_100 });
});

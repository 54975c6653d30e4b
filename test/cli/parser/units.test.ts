// Checks that flags, settings, network files, grading files and the JSON schemas agree on every unit.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseRetention } from '../../../src/cli/node/flags.js';
import { parseDelayRange, parseDurationMs, parseTimeLimit } from '../../../src/cli/parser/values.js';
import { PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { DEFAULT_SETTINGS, SETTING_DEFINITIONS, SETTING_NAMES } from '../../../src/core/protocol/settings.js';
import { isLinkAttribute } from '../../../src/testbed/network-file/graphs/named-graph.js';
import { parseNetworkFileWithOverrides } from '../../../src/testbed/network-file/overrides.js';
import { writeSettings } from '../../../src/testbed/network-file/parts/names.js';
import { parseSetting } from '../../../src/testbed/network-file/schema/setting-value.js';
import { byteRange } from '../../../src/testbed/network-file/schema/units.js';
import { parseChurnTrace } from '../../../src/testbed/network-file/traces.js';
import { formatChangedSettings } from '../../../src/testbed/supervisor/built-program.js';
import { DURATION_UNITS, SIZE_UNITS } from '../../../src/text/units.js';
import { ROOT } from '../../architecture/sources.js';
import { grading } from '../../coursework/grader/submissions.js';
import { problemsOf, read } from '../../testbed/network-file/files.js';
import { parseNodeFlags } from '../support/parse-flags.js';

/** The equivalent of 8,192 bytes in each size unit. */
const SIZES = {
  B: '8192',
  kB: '8.192',
  KB: '8.192',
  MB: '0.008192',
  GB: '0.000008192',
  TB: '0.000000008192',
  KiB: '8',
  MiB: '0.0078125',
  GiB: '0.00000762939453125',
  TiB: '0.000000007450580596923828125',
};

/** The equivalent of 54 seconds in each time unit. */
const DURATIONS = {
  ns: '54000000000',
  us: '54000000',
  '\u00b5s': '54000000',
  '\u03bcs': '54000000',
  ms: '54000',
  s: '54',
  m: '0.9',
  min: '0.9',
  h: '0.015',
  d: '0.000625',
};

/** Returns every value with and without a space before the unit. */
function spellings(amounts: Record<string, string>): string[] {
  return Object.entries(amounts).flatMap(([unit, amount]) => [`${amount}${unit}`, `${amount} ${unit}`]);
}

function readSchema(name: string) {
  return JSON.parse(readFileSync(join(ROOT, `docs/${name}.schema.json`), 'utf8')) as object;
}

const ajv = new Ajv2020({ strict: false }).addSchema(readSchema('network'), 'network.schema.json');
const matchesNetworkSchema = ajv.compile({ $ref: 'network.schema.json' });
const matchesGradingSchema = ajv.compile(readSchema('grading'));

function networkFile(size: string, time: string): string {
  const workload = `workload: { once: ${time}, size: ${size} }`;
  return `{ nodes: 3, topology: ring, ${workload}, settings: { maxBundleBytes: ${size} }, assert: [noneLost] }`;
}

function gradingFile(size: string, time: string): string {
  return `networks: [{ name: ring, points: 1, network: ${networkFile(size, time)} }]`;
}

/** Asserts that network files, grading files and their schemas accept the values as 8,192 bytes and 54 seconds. */
function expectFilesToAccept(size: string, time: string): void {
  const { workload, settings } = read(networkFile('8192', '54000 ms'));
  expect(read(networkFile(size, time))).toMatchObject({ workload, settings });
  expect(grading(gradingFile(size, time)).networks[0]?.scenario).toMatchObject({ workload, settings });
  expect(matchesNetworkSchema(parse(networkFile(size, time)))).toBe(true);
  expect(matchesGradingSchema(parse(gradingFile(size, time)))).toBe(true);
}

describe('units', () => {
  test('the test cases and docs/reference/units.md cover every unit', () => {
    expect(new Set(Object.keys(SIZES))).toEqual(new Set(SIZE_UNITS.factors.keys()));
    expect(new Set(Object.keys(DURATIONS))).toEqual(new Set(DURATION_UNITS.factors.keys()));
    const page = readFileSync(join(ROOT, 'docs/reference/units.md'), 'utf8');
    for (const unit of `${SIZE_UNITS.names}, ${DURATION_UNITS.names}`.split(', '))
      expect(page).toContain(`\`${unit}\``);
  });

  test.each(spellings(SIZES))('flags, settings and network files all parse %s as 8,192 bytes', (size) => {
    expect(parseRetention(size, undefined).bytes).toBeCloseTo(8_192);
    expect(parseSetting('maxBundleBytes', size)).toBe(8_192);
    expectFilesToAccept(size, '54 s');
  });

  test.each(spellings(DURATIONS))('flags, settings and network files all parse %s as 54 seconds', (time) => {
    expect(parseRetention(undefined, time).age).toBeCloseTo(54_000);
    expect(parseNodeFlags([`-rtimer=${time}`]).settings['routeRumorInterval']).toBe(54_000);
    expect(parseDurationMs(time, '--for')).toBe(54_000);
    expect(parseTimeLimit(time)).toBeCloseTo(54);
    expect(parseDelayRange(time)).toEqual({ min: 54_000, max: 54_000 });
    expect(parseSetting('antiEntropy', time)).toBe(54_000);
    expectFilesToAccept('8192', time);
  });

  test.each(['1Kb', '1kib', '1 constructor', '1s', 'kB', '-1kB'])(
    'flags, network files and JSON schemas all reject the size %s',
    (size) => {
      expect(() => parseRetention(size, undefined)).toThrow('(B, kB, MB, GB, TB, KiB, MiB, GiB, TiB)');
      expect(() => parseSetting('maxBundleBytes', size)).toThrow('must be a size');
      expect(problemsOf(networkFile(size, '1 s'))).toHaveLength(2);
      expect(matchesNetworkSchema(parse(networkFile(size, '1 s')))).toBe(false);
    },
  );

  test.each(['500', '0MB'])('-retention-size rejects %s instead of deleting the log', (size) => {
    expect(() => parseRetention(size, undefined)).toThrow('must be a positive number with a unit');
  });

  test.each([
    ['20-100', { min: 20, max: 100 }],
    ['1-2 kB', { min: 1_000, max: 2_000 }],
    ['500 B - 1 KiB', { min: 500, max: 1_024 }],
    ['1 KiB-1 kB', undefined],
    ['0-5', undefined],
  ])('the size range %s is parsed as %j', (text, range) => {
    expect(byteRange.parse(text)).toEqual(range);
  });

  test('the header of a churn trace can specify the time unit', () => {
    expect(parseChurnTrace('time_us node state\n2000 n1 down')).toEqual(
      parseChurnTrace('time_ms node state\n2 n1 down'),
    );
  });

  test('the graph attribute delay_min is not read as a delay in minutes', () => {
    expect(['delay_us', 'delay_s', 'delay_min'].map(isLinkAttribute)).toEqual([true, true, false]);
  });
});

const DURATION_SETTINGS = SETTING_NAMES.flatMap((name) => {
  const definition = SETTING_DEFINITIONS[name];
  return definition.type === 'duration' ? [{ name, strategy: 'tree', ...definition }] : [];
});

describe.each(DURATION_SETTINGS)('the duration setting $name', ({ name, min, max, strategy }) => {
  const fileWith = (keys: string) =>
    `{ nodes: 3, topology: ring, strategy: ${strategy}, assert: [noneLost], workload: { once: 0 }, ${keys} }`;
  const settingsWith = (value: string) => `settings: { ${name}: ${value} }`;
  const filesWith = (value: string) =>
    [
      settingsWith(value),
      `overrides: [{ nodes: n1, ${settingsWith(value)} }]`,
      `timeline: [{ at: 1 s, add: { name: n4, neighbors: n1, ${settingsWith(value)} } }]`,
    ].map(fileWith);

  /** Returns one function for each textual way to give the setting a value. `--vary` uses overrides, as `--set` does. */
  const readersOf = (value: string): (() => unknown)[] => [
    () => parseNodeFlags([`--strategy=${strategy}`, `--set=${name}=${value}`]),
    () => parseNodeFlags([`--strategy=${strategy}`], { PEERSTER_SET: `${name}=${value}` }),
    () => parseNetworkFileWithOverrides(fileWith('seed: 1'), 'file', [{ name, value }], () => ''),
    () => grading(`networks: [{ name: ring, points: 1, network: ${fileWith(settingsWith(value))} }]`),
    ...filesWith(value).map((file) => () => read(file)),
  ];

  test('refuses a bare number and suggests both units', () => {
    const bare = String(Math.max(min, 1));
    for (const reader of readersOf(bare)) expect(reader).toThrow(`write ${bare}ms or ${bare}s`);
    for (const file of filesWith(bare)) expect(matchesNetworkSchema(parse(file)), file).toBe(false);
  });

  test('accepts a number with a unit, and a bare 0 if 0 is in its range', () => {
    for (const value of [`${max}ms`, ...(min === 0 ? ['0'] : [])]) {
      for (const reader of readersOf(value)) reader();
      for (const file of filesWith(value)) expect(matchesNetworkSchema(parse(file)), file).toBe(true);
    }
    expect(matchesNetworkSchema(parse(fileWith(settingsWith('0'))))).toBe(min === 0);
  });

  test.each([min, min + 1, max - 1, max])('keeps the value %i in generated flags and network files', (ms) => {
    const flag = `--set=${formatChangedSettings({ ...DEFAULT_SETTINGS, [name]: ms }, PLAIN_MODE)}`;
    expect({ ...DEFAULT_SETTINGS, ...parseNodeFlags([`--strategy=${strategy}`, flag]).settings }[name]).toBe(ms);
    const file = fileWith(`settings: ${JSON.stringify(writeSettings({ [name]: ms }))}`);
    expect(read(file).settings[name]).toBe(ms);
    expect(matchesNetworkSchema(parse(file))).toBe(true);
  });
});

test('--anti-entropy and --rtimer override PEERSTER_SET, but not --set', () => {
  const [flags, set] = [['--anti-entropy=2', '--rtimer=3'], 'antiEntropy=5s,routeRumorInterval=6s,fanOut=2'];
  const fromSet = { antiEntropy: 5_000, routeRumorInterval: 6_000, fanOut: 2 };
  const base = ['--strategy=mongering'];
  expect(parseNodeFlags(base, { PEERSTER_SET: set }).settings).toEqual(fromSet);
  expect(parseNodeFlags([...base, ...flags, `--set=${set}`]).settings).toEqual(fromSet);
  expect(parseNodeFlags([...base, ...flags], { PEERSTER_SET: set }).settings).toEqual({
    antiEntropy: 2_000,
    routeRumorInterval: 3_000,
    fanOut: 2,
  });
});

test('a boolean setting accepts true, false, 1 and 0 as text', () => {
  expect(['true', '1', 'false', '0'].map((text) => parseSetting('extensions', text))).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect(() => parseSetting('fanOut', 'true')).toThrow('must be an integer');
});

// Tests custom dissemination strategies and their parameters.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { COURSE_MODE } from '../../../src/core/protocol/node-mode.js';
import type { CheckedReport } from '../../../src/testbed/report/results.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { formatStrategyReference, parseStrategyReference } from '../../../src/testbed/scenario/strategy-reference.js';
import { listSources } from '../../../src/testbed/strategies/compile.js';
import { loadStrategy, resolveParameters } from '../../../src/testbed/strategies/load-strategy.js';
import { ROOT } from '../../architecture/sources.js';
import { captureAsyncError } from '../../support/capture-error.js';
import { runScenarioOnce } from '../../support/scenarios.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { read } from '../network-file/files.js';

const { path: directory, write } = makeTestDirectory();
const FLOOD = join(ROOT, 'examples/strategies/flood.ts');

/**
 * A strategy in which each node sends all known addresses to its peers. After hearing from every other node, a node
 * disconnects from all peers and reconnects to one.
 */
const MEET = `export default (node) => {
  const met = new Set();
  node.every(50, () => {
    const peers = [...node.peers];
    const addresses = [node.address, ...peers.map((peer) => node.addressOf(peer))];
    for (const peer of peers) node.sendMessage(new TextEncoder().encode(addresses.join()), peer);
    if (met.size < 11) return;
    for (const peer of peers) node.disconnect(peer);
    node.record('left', peers.length - node.peers.length);
    met.clear();
    node.connect(addresses[1]);
  });
  return {
    onMessage(content, from) {
      const addresses = new TextDecoder().decode(content).split(',');
      if (addresses[0] !== node.addressOf(from)) throw new Error('names differ');
      if (node.connect(node.address) ?? node.connect('absent:1')) throw new Error('connected to an invalid address');
      for (const address of addresses) node.connect(address);
      met.add(from);
      if (met.size === 11) node.record('met', 11);
    },
  };
};
`;

async function run(strategy: string, changes: Partial<Scenario> = {}): Promise<CheckedReport> {
  const scenario = read(`
nodes: 12
topology: ring
settings: {antiEntropy: 0}
links: {delay: 20 ms}
workload: {from: n1, once: 0}
timeout: 5 s
`);
  return runScenarioOnce({ ...scenario, strategy, ...changes }, { seed: 1 });
}

describe('custom strategies', () => {
  test('file names with special characters appear unchanged in the list of sources and in errors', async () => {
    const helper = write('aide #1/été 100%.ts', "throw new Error('boom');");
    const path = write('été.ts', "import './aide #1/été 100%.ts';");
    expect(await listSources(path)).toEqual([helper, path]);
    await expect(loadStrategy(path)).rejects.toThrow(`${helper}:1: Error: boom`);
  });

  test('the list of sources contains a compiled import instead of the files that its source map names', async () => {
    write('built.js.map', JSON.stringify({ version: 3, sources: ['missing.ts'], names: [], mappings: 'AAAA' }));
    // The directive is assembled so that Vitest does not apply it to this file.
    const directive = ['//# source', 'MappingURL=built.js.map'].join('');
    const built = write('built.js', `export default () => ({});\n${directive}`);
    const path = write('wrapper.ts', "export { default } from './built.js';");
    expect(await listSources(path)).toEqual([built, path]);
  });

  test('the flooding strategy uses shortest paths and sends at most 2 × links − (nodes − 1) rumor packets', async () => {
    const { report } = await run(FLOOD);
    expect(report.coverage.at(-1)).toEqual({ fraction: 1, ms: 6 * 20 });
    expect(report.maxHops).toBe(6);
    expect(report.traffic.find(({ kind }) => kind === 'rumor')?.packets).toBeLessThanOrEqual(2 * 12 - 11);
  });

  test('a custom strategy on real sockets is checked against the general protocol requirements but not those specific to rumor mongering', {
    tags: ['slow'],
  }, async () => {
    const { result } = await run(FLOOD, {
      engine: 'local',
      mode: COURSE_MODE,
      settings: { antiEntropy: 200 },
      end: { kind: 'at', ms: 1_000 },
    });
    expect([result.outcome, result.reasons]).toEqual(['PASS', []]);
    expect(Object.keys(result.checkCounts)).toEqual(expect.arrayContaining(['G1', 'G2', 'G5', 'A1']));
    expect(result.checkCounts).not.toHaveProperty('G13');
  });

  test.each(['emulated', 'local'] as const)(
    'a custom strategy can exchange addresses, connect and disconnect on the %s engine',
    { tags: ['slow'] },
    async (engine) => {
      const { report } = await run(write('meet.ts', MEET), { engine, end: { kind: 'at', ms: 5_000 }, workload: [] });
      expect(report.customMetrics).toMatchObject({
        met: { values: Array(12).fill(11) },
        left: { values: Array(12).fill(11) },
      });
    },
  );

  test.each([
    [
      'throws',
      'export default (node) => ({\n  onRumor() {\n    node.nothing.at++;\n  },\n});\n',
      /throws\.ts:3: TypeError: Cannot read properties of undefined \(reading 'at'\)$/,
    ],
    [
      'throws in a timer',
      'export default (node) => {\n  node.every(10, () => {\n    throw new Error("too late");\n  });\n  return {};\n};\n',
      /timer\.ts:3: Error: too late$/,
    ],
    [
      'throws when it is created',
      '\nexport default () => {\n  throw new Error("not today");\n};\n',
      /created\.ts:3: Error: not today$/,
    ],
    [
      'sends to an invalid peer',
      'export default (node) => ({\n  onRumor(rumor) {\n    node.send(rumor, undefined);\n  },\n});\n',
      /peer\.ts:3: TypeError: peer must be an element of node\.peers/,
    ],
    [
      'calls connect with a peer',
      'export default (node) => {\n  node.connect(node.peers.at(0));\n};\n',
      /peer\.ts:2: TypeError: node\.connect requires an address string/,
    ],
    [
      'has a misspelled method',
      'export default () => ({ onRumour() {} });\n',
      /method\.ts: unknown strategy callback "onRumour"; did you mean "onRumor"\?$/,
    ],
    [
      'is a class with an unknown method',
      'class Strategy { onSomething() {} }\nexport default () => new Strategy();\n',
      /method\.ts: unknown strategy callback "onSomething"; valid callbacks: onRumor, onDuplicate, /,
    ],
    [
      'is undefined',
      'export default () => {};\n',
      /undefined\.ts: the strategy must be an object such as \{ onRumor\(rumor, from\) \{ … \} \}, got undefined$/,
    ],
  ])('a strategy that %s fails the run with an error that names its source file', async (what, text, message) => {
    const { result } = await run(write(`${what.split(' ').at(-1)}.ts`, text));
    expect(result).toMatchObject({ outcome: 'FAIL', failures: [expect.stringMatching(message)] });
  });

  test.each([
    ['method.ts', 'export default () => ({ async onRumor() { throw new Error("lost"); } });\n'],
    ['whole.ts', 'export default async () => ({});\n'],
    ['async-timer.ts', 'export default (node) => {\n  node.after(10, async () => {});\n  return {};\n};\n'],
  ])('an async strategy function is rejected because its errors could not be caught: %s', async (name, text) => {
    const path = write(name, text);
    expect((await run(path)).result.failures).toEqual([
      expect.stringMatching(/\.ts: strategy functions must not be async or return a promise/),
    ]);
  });

  test.each([
    ['syntax.ts', 'export default (parts => {\n  const x = ;\n});\n', /syntax\.ts:2:13: Unexpected ";"/],
    ['nothing.ts', 'export const strategy = 1;\n', /nothing\.ts does not export a strategy; add "export default/],
    [
      'order.ts',
      "export const order = 'newest';\nexport default () => ({});\n",
      /order\.ts: the exported "order" value must be 'any'; remove the export/,
    ],
    ['thrown.ts', '\nthrow new Error("at once");\n', /thrown\.ts:2: Error: at once/],
    ['imports.ts', 'import "./not-there.js";\n', /imports\.ts:1:8: Could not resolve "\.\/not-there\.js"/],
  ])('loadStrategy rejects the invalid module %s', async (name, text, message) => {
    const path = write(name, text);
    expect((await captureAsyncError(loadStrategy(path))).message).toMatch(message);
  });

  test('the hash of a strategy depends on its source code but not on its path', async () => {
    const flood = readFileSync(FLOOD, 'utf8');
    const copies = [
      write('one.ts', flood),
      write('two.ts', flood),
      write('three.ts', flood.replace('// Flooding', '// Broadcasting')),
    ];
    const [one, two, three] = await Promise.all(copies.map(async (copy) => (await loadStrategy(copy)).capabilities));
    expect([one === two, one === three]).toEqual([true, false]);
  });

  test('loadStrategy rejects a module that does not exist', async () => {
    expect((await captureAsyncError(loadStrategy(join(directory, 'none.ts')))).message).toMatch(/Could not resolve/);
  });
});

const DEFAULTS = { fanOut: 2, eager: false, label: '' };
const choose = (query: string, exported: unknown = DEFAULTS) =>
  resolveParameters('my-strategy.ts', exported, parseStrategyReference(`my-strategy.ts?${query}`).parameters);

test('a strategy reference preserves its path and parameters after formatting and parsing', () => {
  const parameters = { fanOut: 3, eager: true, label: 'a&b=c?d ü' };
  const reference = formatStrategyReference('../my strategy.ts', parameters);
  expect(parseStrategyReference(reference)).toEqual({
    path: '../my strategy.ts',
    parameters: { fanOut: '3', eager: 'true', label: 'a&b=c?d ü' },
  });
  expect([formatStrategyReference('tree', {}), parseStrategyReference('tree')]).toEqual([
    'tree',
    { path: 'tree', parameters: {} },
  ]);
});

test("strategy parameters take their types and default values from the module's exports", () => {
  expect(choose('fanOut=3&label=12')).toEqual({ fanOut: 3, eager: false, label: '12' });
  expect(choose('')).toEqual(DEFAULTS);
});

test('a strategy module that exports no parameters accepts any parameter', () => {
  expect(resolveParameters('my-strategy.ts', undefined, { a: '1.5', b: 'true', c: 'x', d: '' })).toEqual({
    a: 1.5,
    b: true,
    c: 'x',
    d: '',
  });
});

test.each([
  ['fanout=3', 'my-strategy.ts: unknown parameter "fanout"; did you mean "fanOut"?'],
  ['speed=3', 'my-strategy.ts: unknown parameter "speed"; valid parameters: fanOut, eager, label'],
  ['fanOut=many', 'my-strategy.ts: invalid value "many" for parameter fanOut: must be a number'],
  ['eager=3', 'my-strategy.ts: invalid value "3" for parameter eager: must be true or false'],
])('resolveParameters rejects %s', (query, message) => {
  expect(() => choose(query)).toThrow(message);
});

test('resolveParameters rejects exported parameters that are not numbers, strings or booleans', () => {
  expect(() => choose('', { fanOut: [3] })).toThrow(
    'my-strategy.ts: "parameters" must be an object whose values are numbers, strings or booleans, for example { fanOut: 3 }',
  );
});

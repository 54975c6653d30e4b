// Tests overriding values in a network file.

import { describe, expect, test } from 'vitest';
import {
  findOverrideKeyPath,
  parseNetworkFileWithOverrides,
  parseValues,
} from '../../../src/testbed/network-file/overrides.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';

const FILE = `
nodes: 8
topology: ring
strategy: mongering
links: { delay: 20 ms, burstLoss: { goodToBad: 2%, badToGood: 20% } }
workload: { every: 100 ms, messages: 5 }`;

function read(text: string, ...changes: readonly (readonly [name: string, value: string])[]): Scenario {
  const given = changes.map(([name, value]) => ({ name, value }));
  return parseNetworkFileWithOverrides(text, 'lab.yaml', given, () => 'n1,n2\nn2,n3\n');
}

describe('parseNetworkFileWithOverrides', () => {
  test('overrides replace a top-level key, a setting and a link fault, and leave other values unchanged', () => {
    const changed = read(FILE, ['nodes', '12'], ['coin', '0.25'], ['delay', '20-50 ms'], ['antiEntropy', '1.5 s']);
    expect(changed.nodes).toHaveLength(12);
    expect(changed.settings).toEqual({ coin: 0.25, antiEntropy: 1_500 });
    const [delay, bursts] = changed.links.map(({ fault }) => fault);
    expect(delay).toEqual({ kind: 'delay', distribution: 'uniform', min: 20, max: 50 });
    expect(bursts).toEqual(read(FILE).links[1]?.fault);
  });

  test('an override adds a fault that the file does not contain', () => {
    expect(read(FILE, ['loss', '5%']).links.at(-1)).toEqual({
      on: { links: 'all' },
      fault: { kind: 'loss', probability: 0.05 },
    });
    expect(read('nodes: 3\ntopology: ring', ['loss', '5%']).links).toHaveLength(1);
  });

  test('an override of links.on applies to the only entry, and is rejected if there is no such entry', () => {
    const text = 'nodes: 3\ntopology: ring\n';
    const { links } = read(`${text}links: { loss: 5% }`, ['links.on', 'n1']);
    expect(links).toMatchObject([{ on: { links: 'of', groups: [['n1']] } }]);
    for (const rest of ['', 'links: [{ loss: 5% }, { delay: 1 ms }]'])
      expect(() => read(text + rest, ['links.on', 'n1'])).toThrow('"links" does not have exactly one entry');
  });

  test('an override with a dotted name changes a nested value', () => {
    const changed = read(FILE, ['workload.messages', '7'], ['burstLoss.goodToBad', '4%']);
    expect(changed.workload[0]).toMatchObject({ messages: 7 });
    expect(changed.links[1]?.fault).toMatchObject({ goodToBad: 0.04, badToGood: 0.2 });
  });

  test('an override can change a parameter of a fault that is written in shorthand', () => {
    const text =
      'nodes: 3\ntopology: ring\nlinks: { bandwidth: 10000, slow: 50 ms }\ntimeline: [{ at: 0, bandwidth: 20000 }]';
    const { links, timeline } = read(
      text,
      ['bandwidth.queueBytes', '5000'],
      ['links.slow.packetsPerSecond', '7'],
      ['timeline.0.bandwidth.queueBytes', '9'],
    );
    expect(links.map(({ fault }) => fault)).toEqual([
      { kind: 'bandwidth', bytesPerSecond: 10_000, queueBytes: 5_000 },
      { kind: 'slow', delay: 50, packetsPerSecond: 7, queuePackets: 1_000 },
    ]);
    expect(timeline[0]?.action).toMatchObject({ fault: { fault: { bytesPerSecond: 20_000, queueBytes: 9 } } });
  });

  test('an override sets a parameter of a custom strategy, however the file refers to the strategy', () => {
    const changed = (strategy: string) =>
      read(`${FILE}\nstrategy: ${strategy}`.replace('strategy: mongering\n', ''), ['strategy.parameters.fanOut', '3']);
    for (const strategy of ['./strategy.ts', './strategy.ts?fanOut=1', '{ module: ./strategy.ts }'])
      expect(changed(strategy).strategy).toBe('./strategy.ts?fanOut=3');
  });

  test('an override can contain YAML flow collections and refer to other files', () => {
    const graph = read('topology: ring\nnodes: 4', ['topology', '{ file: lab.csv }'], ['nodes', '[n1, n2, n3]']);
    expect(graph.topology).toEqual([
      ['n1', 'n2'],
      ['n2', 'n3'],
    ]);
  });

  test('overriding a YAML alias changes only that value, and overriding a YAML anchor changes all of its aliases', () => {
    const text = `${FILE}\ntimeline:\n  - { at: &when 1 s, crash: n1 }\n  - { at: *when, crash: n2 }\n  - { at: *when, crash: n3 }`;
    const timesWith = (path: string) => read(text, [path, '2 s']).timeline.map(({ at }) => at);
    expect(timesWith('timeline.1.at')).toEqual([1_000, 2_000, 1_000]);
    expect(timesWith('timeline.0.at')).toEqual([2_000, 2_000, 2_000]);
  });

  test('overrides apply in order, and a YAML alias keeps its value after its anchor is replaced', () => {
    const text =
      'nodes: [&first a, b]\ntopology: line\nworkload: [&all { from: *first, every: 1 s, messages: 3 }, *all, *all]';
    const { workload } = read(text, ['nodes', '[a, b, c]'], ['workload.0.messages', '9'], ['workload.1.from', 'c']);
    expect(workload).toMatchObject(['a', 'c', 'a'].map((name) => ({ from: [name], messages: 9 })));
    expect(read(FILE, ['links', '{ delay: 1 ms }'], ['loss', '5%']).links).toHaveLength(2);
  });

  test.each([
    [['coin', '2'], '7:8: invalid value 2: must be a fraction between 0 and 1, for example 0.2 or 20%'],
    [['delay', '20'], '7:9: invalid value 20: must be a duration'],
    [['workload.mesages', '3'], '7:20: .*did you mean "messages"'],
    [['nodes.first', '3'], '7:15: cannot set "first"'],
  ] as const)(
    'an error in the override %j is reported on an extra line after the end of the file',
    (change, message) => {
      expect(() => read(FILE, change)).toThrow(new RegExp(`lab.yaml:${message}`));
    },
  );

  test('if a fault appears in several entries of the links section, an override must specify which entry to change', () => {
    const text = 'nodes: 4\ntopology: ring\nlinks: [{ loss: 1%, on: n1 }, { loss: 2%, on: n2 }]';
    expect(() => read(text, ['loss', '5%'])).toThrow('specify links.0.loss or links.1.loss');
    expect(read(text, ['links.1.loss', '5%']).links.map(({ fault }) => fault)).toMatchObject([
      { probability: 0.01 },
      { probability: 0.05 },
    ]);
  });
});

describe('parseValues', () => {
  test('parseValues splits a list only at commas outside brackets and quotes', () => {
    const texts = parseValues('0, 5%,{ normal: { mean: 1 s, jitter: 1 ms } },"a,b",regular:4,20-50 ms').map(
      ({ text }) => text,
    );
    expect(texts).toEqual(['0', '5%', '{ normal: { mean: 1 s, jitter: 1 ms } }', '"a,b"', 'regular:4', '20-50 ms']);
  });

  test.each(['', '1,,2', '[1', '1\n2'])('parseValues rejects the invalid list %j', (text) =>
    expect(() => parseValues(text)).toThrow(/value/),
  );
});

test.each([
  ['fanout', 'did you mean "fanOut"'],
  ['los', 'did you mean "loss"'],
  ['topologie', 'did you mean "topology"'],
  ['weather', 'docs/reference/settings.md'],
])('findOverrideKeyPath rejects the unknown name %s and suggests an alternative', (name, advice) => {
  expect(() => findOverrideKeyPath(name)).toThrow(advice);
});

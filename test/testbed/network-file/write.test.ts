// Tests the formatting of network files and their JSON schema.

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { Random } from '../../../src/core/protocol/random.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import { ROOT } from '../../architecture/sources.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { problemsOf, read, SMALL } from './files.js';
import { randomNetwork } from './random-network.js';

const directory = join(ROOT, 'examples/networks');

describe('formatNetworkFile', () => {
  test.each(readdirSync(directory).filter((name) => name.endsWith('.yaml')))(
    'the example %s is unchanged after formatting and parsing',
    (name) => {
      const path = join(directory, name);
      const scenario = parseNetworkFile(readFileSync(path, 'utf8'), name, (file) =>
        readFileSync(resolve(dirname(path), file), 'utf8'),
      );
      // A profile is written as its settings.
      expect(read(formatNetworkFile(scenario))).toEqual({ ...scenario, notes: [], hasProfileAntiEntropy: undefined });
    },
  );

  test.each(seeds(10))('a random scenario is unchanged after formatting and parsing (seed %i)', (seed) => {
    const scenario = randomNetwork(seed);
    expect(read(formatNetworkFile(scenario))).toEqual(scenario);
  });

  test.each([
    'links: [{delay: {normal: {mean: 50 ms, jitter: 5 ms}}, on: b*}, {burstLoss: {goodToBad: 1%, badToGood: 0.2}, id: radio}]',
    'links: [{linkFailure: all, on: {of: ann}}, {bandwidth: {bytesPerSecond: 1000, queueBytes: 64}}, {slow: {delay: 2 s}, on: {into: ann}}]',
    'links: [{loss: 0.123456789, on: {oneWay: [ann, bob]}}, {corruption: 1, on: {across: [ann, "*"]}}, {duplication: 7%, on: {outOf: [ann, bob]}}]',
    'settings: {antiEntropy: 250 ms, minStatusReplyInterval: 12 ms, extensions: false}',
    'strategy: {module: ./strategy.ts, parameters: {fanOut: 3}}',
    'overrides: [{nodes: ann, settings: {antiEntropy: 1 s}}, {nodes: [b*], strategy: mongering}]',
    'programs: {interface: stdio, node: node ./node.js, directory: mine, deliveryPattern: ^HAVE (.*), limits: {build: 1 min, memory: 64 MiB}}',
    'programs: {directory: ./mine, build: [make, make test], nodes: [ann, bob], inPlace: true}',
    'storage: {syncLatency: 2-10 ms, powerLoss: 50%, capacity: 64 KiB}',
    'storage: true',
    'churn: [{sessions: {uptime: {exponential: 2 s}, downtime: 1 s}, until: 5 s}, {joins: {every: 1 s, uptime: {pareto: {min: 1 s, shape: 1.5}}, links: 1}, until: 9 s, from: 1 s}]',
    'churn: {faults: all, until: 5 s, memory: lost}',
    'churn: [{faults: [partition, loss], until: 5 s}, {faults: crash, nodes: ann, from: 1 s, until: 5 s}]',
    'churn: {crashes: {every: 700 ms, downtime: 1.5 s}, nodes: [ann, bob], memory: lost, until: 1 min}',
    'timeline: [{at: 1 s, add: {name: "7", neighbors: [ann], settings: {antiEntropy: 2 s}}}, {at: 2 s, publish: {from: ann, text: "a: [b], #c\\nd"}}, {at: 3 s, heal: all}]',
    'timeline: [{at: 1 s, partition: [ann, "*"], for: 2 s, id: wall}, {at: 1500 ms, heal: wall}, {at: 2 s, oneWayPartition: [[ann, bob], eve]}]',
    'timeline: [{at: 1 s, partition: [ann, "*", bob]}, {at: 2 s, partition: [ann, bob, [eve, "*"]]}, {at: 3 s, partition: ann}]',
    'timeline: [{at: 1 s, publish: {from: ann, text: "a\\nb"}}]',
    'links: {slow: 0}\ntimeline: {at: 1 s, slow: 0}',
    'pcap: captures\nname: "true"\nseed: 0\nwarmUp: 0\nend: 2.5 s',
    'assert: [delivered, inOrder]',
    'assert: [{delivered: {to: ann, fraction: 90%, within: 61.001 s}}, {coverage: {at: 1 s, atMost: 0.5}}, {residue: {atLeast: 1%}}, {packetsLost: {atMost: 7}}]',
  ])('a scenario is unchanged after formatting and parsing: %s', (part) => {
    const scenario = read(`${SMALL}${part}`);
    expect(read(formatNetworkFile(scenario))).toEqual(scenario);
  });

  test('formatNetworkFile inlines the links of a graph file together with their delays', () => {
    const graph = 'source,target,delay_ms\nann,bob,12\nbob,eve,7\n';
    const scenario = parseNetworkFile('topology: {file: graph.csv}\nworkload: {once: 0}', 'net.yaml', () => graph);
    expect(scenario.describedLinks).toHaveLength(2);
    expect(read(formatNetworkFile(scenario))).toEqual({ ...scenario, notes: [] });
  });

  test('formatNetworkFile supports a network whose links are all created by timeline actions', () => {
    const scenario = read('nodes: [ann, bob]\ntimeline: {at: 1 s, link: [ann, bob]}');
    expect(read(formatNetworkFile(scenario))).toEqual(scenario);
  });

  test('formatNetworkFile inlines the events of a churn trace into the timeline', () => {
    const text = `${SMALL}churn: {trace: trace.txt, until: 5 s}`;
    const scenario = parseNetworkFile(text, 'net.yaml', () => 'time_ms node state\n1000 ann down\n2000 ann up\n');
    expect(read(formatNetworkFile(scenario)).timeline).toEqual([
      { at: 1_000, action: { do: 'crash', nodes: ['ann'] } },
      { at: 2_000, action: { do: 'restart', nodes: ['ann'], memory: 'lost' } },
    ]);
  });

  test.each(['across', 'oneWayAcross'])('formatNetworkFile writes a bridge as a link failure with %s', (links) => {
    const entry = `{ at: 1 s, linkFailure: all, on: { ${links}: [ann, eve] }, for: 2 s }`;
    expect(formatNetworkFile(read(`${SMALL}timeline: ${entry}`))).toContain(entry);
  });

  test('formatNetworkFile reproduces the layout of a hand-written file', () => {
    const text = `# Why it is here

nodes: [ann, bob, eve]
topology: [[ann, bob], [bob, eve]]
links: { delay: 20 ms, loss: 5% }

workload: { from: ann, once: 0, text: hello }

timeline:
  - { at: 1.5 s, crash: bob }
  - { at: 2 s, partition: [[ann, bob], eve], for: 500 ms }

timeout: 10 s
assert: [noneLost, inOrder]
`;
    expect(formatNetworkFile(read(text), ['Why it is here'])).toBe(text);
  });
});

const schema = JSON.parse(readFileSync(join(ROOT, 'docs/network.schema.json'), 'utf8')) as object;
const accepts = new Ajv2020({ strict: false }).compile(schema);

describe('the JSON schema of network files', () => {
  test.each(readdirSync(directory).filter((name) => name.endsWith('.yaml')))(
    'the JSON schema accepts the example %s',
    (name) => {
      accepts(parse(readFileSync(join(directory, name), 'utf8')));
      expect(accepts.errors ?? []).toEqual([]);
    },
  );

  test.each([
    `${SMALL}links: {delay: 20-50 ms, loss: 5%}`,
    `${SMALL}links: {delay: {normal: {mean: 50 ms, jitter: 5 ms}}}`,
    `${SMALL}links: [{on: {across: [[ann], "*"]}, burstLoss: {goodToBad: 1%, badToGood: 0.2}}]`,
    `${SMALL}settings: {antiEntropy: 2 s, coin: 0.4}\nstrategy: mongering`,
    `${SMALL}strategy: ./my-strategy.ts`,
    `${SMALL}timeline: [{at: 0, partition: [[ann], "*"], for: 2 s}, {at: 3 s, heal: }]`,
    `${SMALL}timeline: {at: 1 s, restart: [ann], memory: lost}`,
    `${SMALL}assert: [inOrder, {delivered: {within: 5 s}}, {residue: {atMost: 1%}}]`,
    `${SMALL}links: {dely: 20 ms}`,
    `${SMALL}links: {delay: 20}`,
    `${SMALL}links: {loss: 130%}`,
    `${SMALL}warmUp: fast`,
    `${SMALL}settings: {coin: 7}`,
    `${SMALL}timeline: [{crash: ann}]`,
    `${SMALL}timeline: [{at: 0, crash: ann, memory: kept}]`,
    `${SMALL}assert: [inOder]`,
    `${SMALL}engine: cloud`,
  ])('the JSON schema and the parser agree on whether the syntax is valid: %s', (text) => {
    const isValid = problemsOf(text).every((problem) => /since the start|after the end of the run/.test(problem));
    expect(accepts(parse(text))).toBe(isValid);
  });
});

const TEXTS = readdirSync(directory)
  .filter((name) => name.endsWith('.yaml'))
  .map((name) => readFileSync(join(directory, name), 'utf8'));
const PIECES = [
  '-',
  ':',
  '{',
  '}',
  '[',
  ']',
  '"',
  '*',
  '&a',
  '*a',
  'null',
  '-5 ms',
  '1e99',
  '~',
  '\n',
  '  ',
  'at',
  'nodes',
  '.inf',
  '!!set',
  '? ',
];

/** Returns a copy of a file with a few random edits. */
function corrupt(text: string, random: Random): string {
  let spoiled = text;
  for (let change = 1 + random.below(4); change > 0; change--) {
    const at = random.below(spoiled.length);
    spoiled =
      spoiled.slice(0, at) + (PIECES[random.below(PIECES.length)] as string) + spoiled.slice(at + random.below(6));
  }
  return spoiled;
}

test.each(seeds(30))(
  'a randomly corrupted network file is either parsed or rejected with line numbers (seed %i)',
  (seed) => {
    const random = new Random(seed);
    for (let round = 0; round < 8; round++) {
      // Generating a graph of 1,000 nodes is slow, and 30 nodes exercise the same syntax.
      const text = corrupt(TEXTS[random.below(TEXTS.length)] as string, random).replace('nodes: 1000', 'nodes: 30');
      for (const problem of problemsOf(text)) expect(problem, `${replayHint(seed)}\n${text}`).toMatch(/^[1-9]\d*: \S/);
    }
  },
);

// Tests the errors for invalid network files and the resource limits for untrusted input.

import { describe, expect, test } from 'vitest';
import { parseGraphmlIncrementally } from '../../../src/testbed/network-file/graphs/graphml.js';
import { parseNetworkFileIncrementally } from '../../../src/testbed/network-file/network-file.js';
import type { Incremental } from '../../../src/testbed/scenario/topology/incremental.js';
import { linesOf, problemsOf, read, SMALL } from './files.js';

describe('network file syntax errors', () => {
  test('an unknown key is reported with its line number and a spelling suggestion', () => {
    expect(problemsOf('nodes: 3\ntopolgy: ring')).toEqual([
      '2: unknown key "topolgy" in a network definition; did you mean "topology"?',
    ]);
  });

  test.each([
    'churn: {sessions: {uptime: 5 s, downtime: 1 s}, until: 9 s}',
    'mobility: {range: 5, until: 1 s, move: {randomWaypoint: {width: 9, height: 9, speed: 1}}}',
  ])('the timeline can control a node that it has added, because this applies only to initial nodes: %s', (model) => {
    const network = model.startsWith('churn') ? SMALL : 'nodes: 2\n';
    expect(problemsOf(`${network}${model}\ntimeline: [{at: 0, add: {name: x}}, {at: 1 s, remove: x}]`)).toEqual([]);
  });

  test('all problems in a network file are reported together, each with its line number', () => {
    const lines = linesOf(`nodes: -4
topology: ring
settings:
  coin: 7
  antiEntropi: 1 s
links:
  delay: -20 ms
  loss: 130%
workload:
  every: 5
timeline:
  - at: 1 s
    crsh: n3
  - crash: n3
assert:
  - inOder
`);
    expect(lines).toEqual([1, 4, 5, 7, 8, 10, 13, 14, 16]);
  });

  test('every out-of-range fault parameter is reported on its own line', () => {
    const text = `nodes: [ann, bob]
topology: [{ link: [ann, bob], delay: 2 h }]
links:
  - { loss: 5%, bandwidth: { bytesPerSecond: 2000000000000, queueBytes: 0 } }
  - delay: 1-2 h
timeline:
  - { at: 1 s, slow: { packetsPerSecond: 5000000000 } }
`;
    expect(problemsOf(text)).toEqual([
      '2: invalid value "2 h": must be a number of ms between 0 and 3600000',
      '4: invalid value 2000000000000: must be a whole number of bytes between 1 and 1000000000000',
      '4: invalid value 0: must be a positive size in bytes or with a unit (B, kB, MB, GB, TB, KiB, MiB, GiB, TiB), for example 65536, 1 MB or 1.5 GiB',
      '5: invalid value "1-2 h": must be a number of ms between 0 and 3600000',
      '7: invalid value 5000000000: must be an integer between 0 and 1000000000',
    ]);
  });

  test.each([
    [
      'a duration without a unit',
      `${SMALL}warmUp: 500`,
      '6: invalid value 500: must be a duration with a unit (ns, us, ms, s, min, h, d), for example 20 ms or 1.5 s',
    ],
    [
      'a negative delay',
      `${SMALL}links: {delay: -5 ms}`,
      /invalid value "-5 ms": must be a duration or an ascending range/,
    ],
    [
      'a descending range',
      `${SMALL}links: {delay: 50-20 ms}`,
      /invalid value "50-20 ms": must be .* an ascending range/,
    ],
    [
      'a fault with a duration of 0',
      `${SMALL}timeline: [{at: 0, linkFailure: , for: 0}]`,
      '6: fault duration must be greater than 0; omit the duration to keep the fault active until it is healed',
    ],
    [
      'an out-of-range setting',
      `${SMALL}settings: {coin: 2}`,
      '6: invalid value 2: must be a fraction between 0 and 1, for example 0.2 or 20%',
    ],
    [
      'a setting that is NaN',
      `${SMALL}settings: {coin: .nan}`,
      '6: invalid value .nan: must be a fraction between 0 and 1, for example 0.2 or 20%',
    ],
    ['a key without a value', `${SMALL}settings:`, /missing value for "settings": must be a settings map/],
    [
      'two actions in one entry',
      `${SMALL}timeline: [{at: 0, crash: ann, pause: bob}]`,
      /cannot have both "crash" and "pause"; move "pause" to a separate entry/,
    ],
    [
      'a key that does not apply to the action',
      `${SMALL}timeline: [{at: 0, crash: ann, memory: lost}]`,
      /"memory" cannot be used with "crash"/,
    ],
    ['an entry without a time', `${SMALL}timeline: [crash: ann]`, /a timeline entry requires "at"/],
    [
      'an entry without an action',
      `${SMALL}timeline: [{at: 0}]`,
      /a timeline entry requires one of these keys: linkFailure, /,
    ],
    ['an assertion without its required value', `${SMALL}assert: [converged]`, /missing value for "converged"/],
    ['an unknown engine', `${SMALL}engine: emulatd`, '6: invalid value "emulatd"; did you mean "emulated"?'],
    [
      'a string instead of a map',
      'just words',
      '1: a network file must be a YAML map with at least "nodes" and "topology"; see docs/reference/network-file.md',
    ],
    [
      'an empty file',
      '',
      '1: a network file must be a YAML map with at least "nodes" and "topology"; see docs/reference/network-file.md',
    ],
    ['a duplicate key', 'nodes: 3\nnodes: 4\ntopology: ring', '2: duplicate key "nodes"'],
    ['invalid YAML', 'nodes: [3\ntopology: ring', /^\d+: /],
  ])('parseNetworkFile reports %s', (_what, text, problem) => {
    expect(problemsOf(text)[0]).toMatch(problem);
  });
});

describe('network file validation', () => {
  test.each([
    [
      'a network without a topology',
      'nodes: 3',
      '1: the network has no links; set "topology" (for example, ring), "join" or "mobility"',
    ],
    [
      'a network without nodes',
      'topology: as.csv',
      '1: the network has no nodes; set "nodes" (for example, 20 or [ann, bob]) or load a graph with topology: { file: graph.txt }',
    ],
    [
      'an impossible topology',
      'nodes: 5\ntopology: regular:3',
      '2: 5 nodes cannot have 3 links each; the node count or the degree must be even',
    ],
    ['an unknown topology', 'nodes: 5\ntopology: rng', /unknown topology "rng".*file: graph.txt/],
    [
      'a link to an unknown node',
      'nodes: [ann, bob]\ntopology: [[ann, bob], [bbob, ann]]',
      '2: unknown node "bbob"; did you mean "bob"?',
    ],
    ['duplicate node names', 'nodes: [ann, ann]\ntopology: line', '1: duplicate node name "ann"; names must be unique'],
    [
      'an unknown node in a fault',
      `${SMALL}timeline:\n  - {at: 1 s, loss: 10%, on: bop}`,
      '7: unknown node "bop"; available nodes: ann, bob, eve',
    ],
    [
      'an unknown sender',
      'nodes: 3\ntopology: ring\nworkload:\n  - {from: n9, once: 0}',
      '4: invalid "from" value: no node matches n9',
    ],
    ['an unquoted * pattern', 'nodes: 2\ntopology: line\nworkload:\n  once: 0\n  from: *', /^5: .*put it in quotes$/],
    [
      'an alias without an anchor',
      'nodes: [ann, bob]\ntopology: [[*absent, bob]]',
      /^2: alias .absent has no matching anchor; .*put it in quotes$/,
    ],
    [
      'an unknown node in an assertion',
      `${SMALL}assert:\n  - delivered: {to: absent}`,
      /7: invalid "to" value: no node matches absent/,
    ],
    [
      'a crash of a crashed node',
      `${SMALL}timeline:\n  - {at: 1 s, crash: ann}\n  - {at: 2 s, crash: ann}`,
      /^8: cannot crash ann: its state is "down" \(since 1000 ms\)/,
    ],
    [
      'a timeline entry after the end of the run',
      `${SMALL}end: 5 s\ntimeline:\n  - {at: 6 s, crash: ann}`,
      /^8: timeline entry at 6000 ms is after the end of the run/,
    ],
    [
      'a workload without an end',
      'nodes: 3\ntopology: ring\nworkload: {every: 1 s}',
      '3: the workload never ends; set "messages" or "until" on the workload, or set the top-level "end" key',
    ],
    [
      'an oversized message',
      'nodes: 3\ntopology: ring\nworkload: {once: 0, size: 9000}',
      /9000 bytes exceeds the limit/,
    ],
    [
      'assertions without a workload',
      'nodes: 3\ntopology: ring\nassert: [inOrder]',
      '3: the scenario has assertions but publishes no messages; add a workload or remove "assert"',
    ],
    ['an assertion without bounds', `${SMALL}assert: [{packetsLost: {}}]`, /requires "atLeast" or "atMost"/],
    [
      'an unknown requirement',
      `${SMALL}assert: [{conforms: {requirement: G55}}]`,
      /requirement "G55" cannot be checked from traffic; use one of W2, /,
    ],
    [
      'a conforms assertion for a custom protocol',
      `${SMALL}programs: {node: cat, interface: stdio, deliveryPattern: x}\nassert: [{conforms: {requirement: G5}}]`,
      /"conforms" assertion requires nodes that use the Peerster protocol/,
    ],
    [
      'a lower bound above the upper bound',
      `${SMALL}assert: [{residue: {atLeast: 0.5, atMost: 0.1}}]`,
      /atLeast .* must not be greater than atMost/,
    ],
    [
      'a timeline entry for a node that is subject to churn',
      `${SMALL}timeline: [{at: 1 s, crash: ann}]\nchurn: {sessions: {uptime: 5 s, downtime: 1 s}, until: 9 s}`,
      '6: this timeline entry refers to a node that is subject to churn; remove the node from the entry or from "churn"',
    ],
    [
      'churn that ends before it begins',
      `${SMALL}churn: {crashes: {every: 1 s, downtime: 1 s}, from: 5 s, until: 2 s}`,
      /^6: churn must end after it starts, but "until" is 2000 ms/,
    ],
    [
      'a path for an unknown node',
      'nodes: 3\nmobility: {range: 5, until: 1 s, move: {paths: {node: n7, waypoints: [[0, 1, 1]]}}}',
      /^2: a mobility path refers to unknown node "n7"/,
    ],
    [
      'a generated topology combined with mobility',
      `${SMALL}mobility: {range: 5, until: 1 s, move: {paths: {node: ann, waypoints: [[0, 1, 1]]}}}`,
      /^3: "mobility" cannot be combined/,
    ],
    ['a missing graph file', 'topology: {file: none.graphml}', /^1: none\.graphml: /],
    [
      'too many nodes for the local engine',
      'engine: local\nnodes: 301\ntopology: ring',
      '2: too many nodes (301) for the local engine; use at most 300, or switch to the emulated engine',
    ],
  ])('parseNetworkFile rejects %s', (_what, text, problem) => {
    const problems = problemsOf(text);
    expect(problems[0]).toMatch(problem);
    expect(problems).toHaveLength(1);
  });

  test('every invalid fault in the links and the timeline is reported with its line number', () => {
    const lines = linesOf(`${SMALL}links:
  - {delay: {uniform: {min: 50 ms, max: 20 ms}}}
  - {on: bop, loss: 5%}
  - {on: {between: [ann, bob]}, slow: {packetsPerSecond: 5}}
timeline:
  - {at: 1 s, loss: 5%, on: bop}
`);
    expect(lines).toEqual([7, 8, 9, 11]);
  });

  test('every conflicting timeline entry is reported with its line number', () => {
    const lines = linesOf(`${SMALL}timeline:
  - {at: 1 s, restart: ann}
  - {at: 2 s, resume: bob}
  - {at: 3 s, crash: eve}
  - {at: 4 s, publish: {from: eve, text: hi}}
`);
    expect(lines).toEqual([7, 8, 10]);
  });
});

/** Runs an incremental task and returns the number of steps that it takes. */
function countSteps(work: Incremental<unknown>): number {
  let steps = 1;
  while (work.next().done !== true) steps++;
  return steps;
}

const ringOf = (nodes: number) =>
  `nodes: [${Array.from({ length: nodes }, (_, at) => `name${at}`).join(', ')}]\ntopology: ring\n`;
const graphml = (nodes: number) =>
  `<graphml><graph>${Array.from({ length: nodes }, (_, at) => `<node id="n${at}"/><edge source="n${at}" target="n0"/>`).join('')}</graph></graphml>`;

describe('resource limits for untrusted input', () => {
  test.each([
    ['a network file', (nodes: number) => countSteps(parseNetworkFileIncrementally(ringOf(nodes), 'net.yaml'))],
    ['a GraphML document', (nodes: number) => countSteps(parseGraphmlIncrementally(graphml(nodes)))],
  ])('%s is parsed in a number of steps that is proportional to its size', { tags: ['slow'] }, (_what, steps) => {
    const [once, twice] = [steps(6_000), steps(12_000)];
    expect(once).toBeGreaterThan(5);
    expect(Math.abs(twice / once - 2)).toBeLessThan(0.3);
  });

  test.each([
    [
      'deeply nested flow lists',
      `nodes: ${'['.repeat(50_000)}`,
      '1: lists and maps are nested more than 64 levels deep',
    ],
    [
      'deeply nested block lists',
      `nodes:\n  ${'- '.repeat(50_000)}`,
      '2: lists and maps are nested more than 64 levels deep',
    ],
    ['too many node names', ringOf(150_000), /^1: the file is too large; use a node count/],
    ['excessive alias expansion', aliasBomb(), /^1: aliases expand to too many values/],
    [
      'too many patterns',
      `nodes: 5\ntopology: ring\nworkload: {once: 0, from: [${'"n*", '.repeat(500)}]}`,
      /too many node patterns \(500\)/,
    ],
    [
      'too many overrides for its node count',
      `nodes: 300000\ntopology: ring\noverrides:\n${'  - {nodes: n1, strategy: simple}\n'.repeat(100)}`,
      /^1: too many overrides, .* \(100\) for 300000 nodes/,
    ],
    [
      'too many waypoints',
      'nodes: 2\nmobility: {range: 1, until: 1000 h, step: 1 h, move: {randomWaypoint: {width: 1, height: 1, speed: 1000000}}}',
      /^2: the path of n1 has more than 1000000 waypoints/,
    ],
  ])('parseNetworkFile rejects a file with %s', { tags: ['slow'] }, (_what, text, problem) => {
    expect(problemsOf(text)[0]).toMatch(problem);
  });

  test('a very long unknown key is abbreviated in the error message', () => {
    expect(problemsOf(`nodes: 3\ntopology: ring\n${'x'.repeat(1_000_000)}: 1`)[0]?.length).toBeLessThan(1_000);
  });

  test('churn planning skips ahead instead of looping while all nodes are down', () => {
    const { churn } = read(
      'nodes: 2\ntopology: line\nend: 1 s\nchurn: {crashes: {every: 1 ms, downtime: 9000000 h}, until: 9000000 h}',
    );
    expect(churn).toHaveLength(1);
  });
});

/** Returns a short network file in which aliases repeat a list of 1,000 names 600 times. */
function aliasBomb(): string {
  const list = (name: string) => `[${Array.from({ length: 1_000 }, () => name).join(', ')}]`;
  return `overrides:\n  - {nodes: &a ${list('n')}, strategy: simple}\nnodes: 3\ntopology: ring\ntimeline:\n${`  - {at: 0, crash: *a}\n`.repeat(600)}`;
}

test('invalid entries are still rejected after the error messages have reached their size limit', () => {
  const long = `  - {at: 0, crash: &long "\u201c${'x'.repeat(190)}\u201d"}\n${'  - {at: 0, crash: *long}\n'.repeat(4_000)}`;
  expect(problemsOf(`${SMALL}timeline:\n${long}`)[0]).toContain('typographic quotes');
});

test('a timeline can remove a link of a network with more than 20,000 nodes', () => {
  expect(problemsOf('nodes: 20001\ntopology: ring\ntimeline: {at: 1 s, unlink: [n1, n2]}')).toEqual([]);
});

test.each([
  'overrides: {nodes: [ann, bib], strategy: mongering}',
  'programs: {nodes: [ann, bib], interface: stdio, node: mine}',
  'churn: {nodes: [ann, bib], faults: crash, until: 5 s}',
  'mobility: {range: 1, until: 1 s, move: {randomWaypoint: {nodes: [ann, bib], width: 9, height: 9, speed: 1}}}',
])('a misspelled name next to a valid name produces a note: %s', (part) => {
  expect(read(`nodes: [ann, bob]\ntopology: [[ann, bob]]\n${part}`).notes).toEqual([
    `ignored bib in "${part.split(':')[0]}" because no initial node matches`,
  ]);
});

import { describe, expect, test } from 'vitest';
import { parseGraphmlIncrementally } from '../../../../src/testbed/scenario/topology/formats/graphml.js';
import type { Incremental } from '../../../../src/testbed/scenario/topology/incremental.js';
import { parseNetworkFileIncrementally } from '../../../../src/testbed/scenario/yaml/network-file.js';
import { linesOf, problemsOf, read, SMALL } from './files.js';

describe('what is wrong with how a network file is written', () => {
  test('an unknown key is told with its line and what was probably meant', () => {
    expect(problemsOf('nodes: 3\ntopolgy: ring')).toEqual(['2: a network has no "topolgy"; did you mean topology?']);
  });

  test('all problems of a file are told at once, each with its line', () => {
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

  test('every number of a fault that is out of its bounds is told at its place', () => {
    const text = `nodes: [ann, bob]
topology: [{ link: [ann, bob], delay: 2 h }]
links:
  - { loss: 5%, bandwidth: { bytesPerSecond: 2000000000000, queueBytes: 0 } }
  - delay: 1-2 h
timeline:
  - { at: 1 s, slow: { packetsPerSecond: 5000000000 } }
`;
    expect(problemsOf(text)).toEqual([
      '2: "2 h" must be a number of ms from 0 to 3600000',
      '4: 2000000000000 must be a whole number of bytes from 1 to 1000000000000',
      '4: 0 must be a positive size in bytes or with a unit (B, kB, MB, GB, TB, KiB, MiB, GiB, TiB), for example 65536, 1 MB or 1.5 GiB',
      '5: "1-2 h" must be a number of ms from 0 to 3600000',
      '7: 5000000000 must be a whole number from 0 to 1000000000',
    ]);
  });

  test.each([
    [
      'a duration without a unit',
      `${SMALL}warmUp: 500`,
      '6: 500 must be a duration with a unit (ns, us, ms, s, min, h, d), for example 20 ms or 1.5 s',
    ],
    ['a negative delay', `${SMALL}links: {delay: -5 ms}`, /"-5 ms" must be a duration or an ascending range/],
    ['a range the wrong way round', `${SMALL}links: {delay: 50-20 ms}`, /"50-20 ms" must be .* an ascending range/],
    [
      'a fault that lasts no time',
      `${SMALL}timeline: [{at: 0, linkFailure: , for: 0}]`,
      '6: the duration of a fault is 0; leave it out for one that lasts until it is healed',
    ],
    ['a setting out of bounds', `${SMALL}settings: {coin: 2}`, '6: 2 must be a share, as 0.2 or 20%, from 0 to 1'],
    ['a number that is none', `${SMALL}settings: {coin: .nan}`, '6: .nan must be a share, as 0.2 or 20%, from 0 to 1'],
    ['no value', `${SMALL}settings:`, /"settings" has no value: it must be the settings/],
    [
      'two kinds in one entry',
      `${SMALL}timeline: [{at: 0, crash: ann, pause: bob}]`,
      /has "crash" already: write "pause" as an entry of its own/,
    ],
    [
      'a key that does not go with the kind',
      `${SMALL}timeline: [{at: 0, crash: ann, memory: lost}]`,
      /"memory" does not go with "crash"/,
    ],
    ['an entry without a time', `${SMALL}timeline: [crash: ann]`, /an entry of the timeline needs "at"/],
    [
      'an entry without anything to do',
      `${SMALL}timeline: [{at: 0}]`,
      /an entry of the timeline needs one of linkFailure, /,
    ],
    ['an assertion that needs a number', `${SMALL}assert: [converged]`, /"converged" has no value/],
    ['an engine that is none', `${SMALL}engine: emulatd`, '6: "emulatd": did you mean emulated?'],
    [
      'text where a map should be',
      'just words',
      '1: a network file is a map with nodes and topology at least; see docs/network-file.md',
    ],
    ['nothing at all', '', '1: a network file is a map with nodes and topology at least; see docs/network-file.md'],
    ['a key twice', 'nodes: 3\nnodes: 4\ntopology: ring', '2: this key is there already: write it once'],
    ['broken YAML', 'nodes: [3\ntopology: ring', /^\d+: /],
  ])('%s', (_what, text, problem) => {
    expect(problemsOf(text)[0]).toMatch(problem);
  });
});

describe('what cannot be', () => {
  test.each([
    ['no topology', 'nodes: 3', '1: nobody is linked with anybody: say topology, as ring, or mobility'],
    [
      'no nodes',
      'topology: as.csv',
      '1: there are no nodes: say nodes, as 20 or [ann, bob], or topology: { file: graph.txt }',
    ],
    [
      'an impossible topology',
      'nodes: 5\ntopology: regular:3',
      '1: 5 nodes with 3 links each: one of the two must be even',
    ],
    ['a topology that is none', 'nodes: 5\ntopology: rng', /there is no topology "rng".*file: graph.txt/],
    [
      'a link of nobody',
      'nodes: [ann, bob]\ntopology: [[ann, bob], [bbob, ann]]',
      '2: no node is called "bbob"; did you mean bob?',
    ],
    [
      'two nodes of one name',
      'nodes: [ann, ann]\ntopology: line',
      '1: two nodes are called "ann": give each its own name',
    ],
    [
      'signatures without rumors',
      'nodes: [ann, bob]\ntopology: line\nstrategy: simple\nsettings: {signatures: 1}',
      '1: signatures=1 is not supported in simple mode, which has no rumors to sign',
    ],
    [
      'an unknown node in a fault',
      `${SMALL}timeline:\n  - {at: 1 s, loss: 10%, on: bop}`,
      '7: no node is called "bop"; there are ann, bob, eve',
    ],
    [
      'an unknown sender',
      'nodes: 3\ntopology: ring\nworkload:\n  - {from: n9, once: 0}',
      '4: no node is called n9: name one that sends',
    ],
    ['a bare pattern for all', 'nodes: 2\ntopology: line\nworkload:\n  once: 0\n  from: *', /^5: .*needs quotes$/],
    [
      'an alias without an anchor',
      'nodes: [ann, bob]\ntopology: [[*nobody, bob]]',
      /^2: .nobody is an alias, .*needs quotes$/,
    ],
    ['an unknown node in an assertion', `${SMALL}assert:\n  - delivered: {to: nobody}`, /7: no node is called nobody/],
    [
      'a crash of what is down',
      `${SMALL}timeline:\n  - {at: 1 s, crash: ann}\n  - {at: 2 s, crash: ann}`,
      /^8: crash ann: it is down since 1000 ms/,
    ],
    [
      'an entry after the end',
      `${SMALL}end: 5 s\ntimeline:\n  - {at: 6 s, crash: ann}`,
      /^8: at 6000 ms the run is over/,
    ],
    [
      'a workload without an end',
      'nodes: 3\ntopology: ring\nworkload: {every: 1 s}',
      '3: it never ends: say messages or until, or end of the run',
    ],
    [
      'a text that fits no message',
      'nodes: 3\ntopology: ring\nworkload: {once: 0, size: 9000}',
      /9000 bytes are too many for a text/,
    ],
    [
      'an assertion of nothing',
      'nodes: 3\ntopology: ring\nassert: [inOrder]',
      '1: nothing is ever published: add a workload, or leave assert out',
    ],
    ['an assertion without its bounds', `${SMALL}assert: [{packetsLost: {}}]`, /it has no bound/],
    [
      'a requirement that is none',
      `${SMALL}assert: [{conforms: {requirement: G55}}]`,
      /traffic shows no requirement "G55": name one of W2, /,
    ],
    [
      'a requirement of nodes by another protocol',
      `${SMALL}programs: {node: cat, interface: stdio, deliveryPattern: x}\nassert: [{conforms: {requirement: G5}}]`,
      /only nodes that speak the protocol of Peerster have requirements/,
    ],
    [
      'bounds that contradict one another',
      `${SMALL}assert: [{residue: {atLeast: 0.5, atMost: 0.1}}]`,
      /nothing is both/,
    ],
    [
      'churn of a node that the timeline crashes too',
      `${SMALL}timeline: [{at: 1 s, crash: ann}]\nchurn: {sessions: {uptime: 5 s, downtime: 1 s}, until: 9 s}`,
      '6: this node comes and goes by churn: leave it out of one of the two',
    ],
    [
      'churn that ends before it begins',
      `${SMALL}churn: {crashes: {every: 1 s, downtime: 1 s}, from: 5 s, until: 2 s}`,
      /^6: churn until 2000 ms/,
    ],
    [
      'movement of nobody',
      'nodes: 3\nmobility: {range: 5, until: 1 s, move: {paths: {node: n7, waypoints: [[0, 1, 1]]}}}',
      /^2: a path is that of "n7"/,
    ],
    [
      'a topology of nodes that move',
      `${SMALL}mobility: {range: 5, until: 1 s, move: {paths: {node: ann, waypoints: [[0, 1, 1]]}}}`,
      /^6: moving nodes/,
    ],
    ['a graph that is not there', 'topology: {file: none.graphml}', /^1: none\.graphml: /],
    [
      'more nodes than this machine has sockets for',
      'engine: local\nnodes: 301\ntopology: ring',
      '2: 301 nodes are too many for the engine local: take at most 300, or the engine emulated',
    ],
  ])('%s is refused', (_what, text, problem) => {
    const problems = problemsOf(text);
    expect(problems[0]).toMatch(problem);
    expect(problems).toHaveLength(1);
  });

  test('every fault that cannot be is told at its line, in links and in the timeline', () => {
    const lines = linesOf(`${SMALL}links:
  - {delay: {uniform: {min: 50 ms, max: 20 ms}}}
  - {on: bop, loss: 5%}
  - {on: {between: [ann, bob]}, slow: {packetsPerSecond: 5}}
timeline:
  - {at: 1 s, loss: 5%, on: bop}
`);
    expect(lines).toEqual([7, 8, 9, 11]);
  });

  test('every contradiction of a timeline is told, at its line', () => {
    const lines = linesOf(`${SMALL}timeline:
  - {at: 1 s, restart: ann}
  - {at: 2 s, resume: bob}
  - {at: 3 s, crash: eve}
  - {at: 4 s, publish: {from: eve, text: hi}}
`);
    expect(lines).toEqual([7, 8, 10]);
  });
});

/** The steps of some work: between two of them others have their turn. */
function countSteps(work: Incremental<unknown>): number {
  let steps = 1;
  while (work.next().done !== true) steps++;
  return steps;
}

const ringOf = (nodes: number) =>
  `nodes: [${Array.from({ length: nodes }, (_, at) => `name${at}`).join(', ')}]\ntopology: ring\n`;
const graphml = (nodes: number) =>
  `<graphml><graph>${Array.from({ length: nodes }, (_, at) => `<node id="n${at}"/><edge source="n${at}" target="n0"/>`).join('')}</graph></graphml>`;

describe('what comes in', () => {
  test.each([
    ['a network file', (nodes: number) => countSteps(parseNetworkFileIncrementally(ringOf(nodes), 'net.yaml'))],
    ['a GraphML document', (nodes: number) => countSteps(parseGraphmlIncrementally(graphml(nodes)))],
  ])('%s is read in steps, twice as many for twice the size', (_what, steps) => {
    const [once, twice] = [steps(6_000), steps(12_000)];
    expect(once).toBeGreaterThan(5);
    expect(Math.abs(twice / once - 2)).toBeLessThan(0.3);
  });

  test.each([
    ['lists in lists', `nodes: ${'['.repeat(50_000)}`, '1: more than 64 lists and maps are inside one another'],
    [
      'lists in lists without brackets',
      `nodes:\n  ${'- '.repeat(50_000)}`,
      '2: more than 64 lists and maps are inside one another',
    ],
    [
      'more names than anybody writes',
      ringOf(150_000),
      /^1: there is too much in this file: say how many nodes there are/,
    ],
    ['aliases of aliases', billionNames(), /^1: aliases repeat too much of this file/],
    [
      'more patterns than names',
      `nodes: 5\ntopology: ring\nworkload: {once: 0, from: [${'"n*", '.repeat(500)}]}`,
      /500 patterns for nodes are too many/,
    ],
    [
      'settings of everybody for everybody',
      `nodes: 300000\ntopology: ring\noverrides:\n${'  - {nodes: n1, strategy: simple}\n'.repeat(100)}`,
      /^1: 100 settings, .* are too many for 300000 nodes/,
    ],
    [
      'movement without end',
      'nodes: 2\nmobility: {range: 1, until: 1000 h, step: 1 h, move: {randomWaypoint: {width: 1, height: 1, speed: 1000000}}}',
      /^2: n1 goes to more than 1000000 places/,
    ],
  ])('%s: refused', (_what, text, problem) => {
    expect(problemsOf(text)[0]).toMatch(problem);
  });

  test('a long word is not compared letter by letter, and not repeated whole', () => {
    expect(problemsOf(`nodes: 3\ntopology: ring\n${'x'.repeat(1_000_000)}: 1`)[0]?.length).toBeLessThan(1_000);
  });

  test('churn that finds nobody up takes no time until somebody is back', () => {
    const { churn } = read(
      'nodes: 2\ntopology: line\nend: 1 s\nchurn: {crashes: {every: 1 ms, downtime: 9000000 h}, until: 9000000 h}',
    );
    expect(churn).toHaveLength(1);
  });
});

/** A list of a thousand names, repeated 600 times in few characters. */
function billionNames(): string {
  const list = (name: string) => `[${Array.from({ length: 1_000 }, () => name).join(', ')}]`;
  return `overrides:\n  - {nodes: &a ${list('n')}, strategy: simple}\nnodes: 3\ntopology: ring\ntimeline:\n${`  - {at: 0, crash: *a}\n`.repeat(600)}`;
}

// Tests the parsing of network files.

import { describe, expect, test } from 'vitest';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { DEFAULT_PROGRAM, DEFAULT_PROGRAM_LIMITS } from '../../../src/testbed/scenario/programs/external-program.js';
import {
  collectScenarioNotes,
  mapStrategies,
  strategiesOf,
  strategyOf,
} from '../../../src/testbed/scenario/strategy.js';
import { problemsOf, read, SMALL } from './files.js';

describe('parseNetworkFile', () => {
  test('a network file needs only nodes and a topology, and other keys have defaults', () => {
    expect(read('nodes: 3\ntopology: ring')).toMatchObject({
      engine: 'emulated',
      nodes: [{ name: 'n1' }, { name: 'n2' }, { name: 'n3' }],
      topology: 'ring',
      settings: {},
      links: [],
      warmUp: 1_000,
      end: { kind: 'converged', timeout: 60_000 },
    });
  });

  test('a file that PyYAML or a template has rewritten describes the same network', () => {
    const file = (nodes: string, storage: string, on: string) =>
      `nodes: ${nodes}\ntopology: ring\nstorage: ${storage}\ntimeline: { at: 1 s, loss: 30%, ${on}: n2 }`;
    expect(read(file('"3"', '"true"', 'true'))).toEqual(read(file('3', 'true', 'on')));
  });

  test('nodes can be specified as a list of names or as a count and a prefix', () => {
    expect(read(SMALL).nodes).toEqual([{ name: 'ann' }, { name: 'bob' }, { name: 'eve' }]);
    expect(read('nodes: {count: 2, prefix: car}\ntopology: line').nodes).toEqual([{ name: 'car1' }, { name: 'car2' }]);
  });

  test('names and message texts that look like numbers are preserved as written', () => {
    const { nodes, workload, assertions } = read(`nodes: [007, 1.10, 1e3, 0x1f, true]
topology: line
workload: {once: 0, from: 1.10, text: 0123}
assert: {coverage: {at: 1 s, atLeast: 1, to: [007]}}`);
    expect(nodes.map(({ name }) => name)).toEqual(['007', '1.10', '1e3', '0x1f', 'true']);
    expect([workload, assertions]).toMatchObject([[{ from: ['1.10'], text: '0123' }], [{ to: ['007'] }]]);
  });

  test('numeric values can contain typographic spaces, dashes and digits, but names cannot contain typographic quotes', () => {
    const written = ['20\u00a0ms', '20\u202fms', '\uff12\uff10 ms'].map(
      (delay) => read(`${SMALL}links: {delay: ${delay}}`).links,
    );
    expect(new Set(written.map((links) => JSON.stringify(links))).size).toBe(1);
    expect(read(`${SMALL}links: {delay: 20\u201350 ms}`).links).toEqual(read(`${SMALL}links: {delay: 20-50 ms}`).links);
    expect(problemsOf('nodes: [\u201cann\u201d, bob]\ntopology: line')).toEqual([
      '1: "\u201cann\u201d" is enclosed in typographic quotes; use straight quotes: "ann"',
    ]);
  });

  test('parseNetworkFile adds notes about faults, settings and trace events that have no effect', () => {
    const notes = (text: string) => read(`${SMALL}${text}`).notes;
    expect(notes('links: {loss: 20%, on: {between: [ann, eve]}}')).toEqual([
      expect.stringMatching(/has no effect because there are no links between ann and eve$/),
    ]);
    expect(notes('links: {loss: 20%, on: {between: [ann, bob]}}')).toEqual([]);
    const own =
      'strategy: mongering\noverrides: { nodes: ann, strategy: tree, settings: { fanOut: 3 } }\nsettings: { coin: 0.1 }';
    expect(collectScenarioNotes(read(`${SMALL}${own}`))).toEqual([
      'setting fanOut applies only to the mongering strategy, but nodes use tree',
    ]);
    const idle = (end: string) =>
      collectScenarioNotes(read(`nodes: 2\ntopology: line\nstrategy: ./my-strategy.ts\n${end}`));
    expect(idle('workload: { once: 0 }')).toEqual([
      expect.stringContaining('even if the strategy is still sending packets or recording metrics'),
    ]);
    expect([idle(''), idle('end: 10 s')]).toEqual([
      [expect.stringContaining('the run ends right after the warm-up')],
      [],
    ]);
    const files: Record<string, string> = {
      'places.txt': 'time_s node x y\n1700000000 a 0 0\n1700000030 a 9 0\n1700000090 a 5 0\n1700000120 a 6 0',
      'churn.txt': 'time_s node state\n1 a down\n70 a up',
    };
    const text = `nodes: [a, b]\nworkload: {once: 0}\nmobility: {range: 9, until: 60 s, move: {positions: places.txt}}\nchurn: {trace: churn.txt, until: 60 s}`;
    expect(parseNetworkFile(text, 'net.yaml', (path) => files[path] as string).notes).toEqual([
      'places.txt: times are Unix timestamps and are measured from the start of the first trace (1700000000000 ms)',
      '1 of 2 churn trace events have no effect because churn ends at 60000 ms; the first of them is at 70000 ms',
    ]);
  });

  test('trace files with Unix timestamps all use the start time of the first trace file', () => {
    const read = (downAt: number) => {
      const files: Record<string, string> = {
        'places.txt': 'time_s node x y\n1700000000 a 0 0\n1700000600 a 9 0',
        'churn.txt': `time_s node state\n${downAt} b down`,
      };
      const text = `nodes: [a, b]\nworkload: {once: 0}\nmobility: {range: 9, until: 600 s, move: {positions: places.txt}}\nchurn: {trace: churn.txt, until: 600 s}`;
      return parseNetworkFile(text, 'net.yaml', (path) => files[path] as string).churn;
    };
    expect(read(1_700_000_300)).toMatchObject([{ entries: [{ at: 300_000 }] }]);
    expect(() => read(1_699_999_999)).toThrow(
      'line 2: "1699999999 b down" is 1000 ms before time 0, which is the start of the first trace',
    );
  });

  test('a topology can be specified as a list of links', () => {
    expect(read('nodes: [a, b, c]\ntopology: [[a, b], [b, c]]').topology).toEqual([
      ['a', 'b'],
      ['b', 'c'],
    ]);
  });

  test('settings accept numbers, and time settings also accept durations with a unit', () => {
    expect(
      read(`${SMALL}strategy: mongering\nsettings: {antiEntropy: 2.5 s, coin: 0.75, ackTimeout: 300 ms}`).settings,
    ).toEqual({
      antiEntropy: 2_500,
      coin: 0.75,
      ackTimeout: 300,
    });
  });

  test('explicit settings override the defaults of a course profile', () => {
    expect(read(`${SMALL}profile: 2019\nsettings: {ackTimeout: 300 ms}`).settings).toMatchObject({
      antiEntropy: 10_000,
      ackTimeout: 300,
    });
  });

  test('an entry in the links section creates one fault for each of its keys', () => {
    expect(read(`${SMALL}links: {delay: 20-50 ms, loss: 5%, duplication: 0.01}`).links).toEqual([
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 20, max: 50 } },
      { on: { links: 'all' }, fault: { kind: 'loss', probability: 0.05 } },
      { on: { links: 'all' }, fault: { kind: 'duplication', probability: 0.01 } },
    ]);
  });

  test('the storage key disables disks, enables reliable disks or configures disk faults', () => {
    const reliable = {
      syncLatency: { min: 1, max: 1 },
      readLatency: 0,
      powerLoss: 0,
      bitFlips: 0,
      retentionSize: Number.POSITIVE_INFINITY,
      syncErrors: 0,
      capacity: Number.POSITIVE_INFINITY,
    };
    expect([read(SMALL).storage, read(`${SMALL}storage: false`).storage]).toEqual([undefined, undefined]);
    expect(read(`${SMALL}storage: true`).storage).toEqual(reliable);
    const failing = read(
      `${SMALL}storage: {syncLatency: 2-10 ms, powerLoss: 50%, bitFlips: 0.1, syncErrors: 1%, capacity: 64 KiB}`,
    ).storage;
    expect(failing).toEqual({
      syncLatency: { min: 2, max: 10 },
      readLatency: 0,
      powerLoss: 0.5,
      bitFlips: 0.1,
      retentionSize: Number.POSITIVE_INFINITY,
      syncErrors: 0.01,
      capacity: 65_536,
    });
  });

  test('separate entries in the links section apply different faults to different links', () => {
    const { links } = read(`${SMALL}links:\n  - delay: 20 ms\n  - {on: {oneWay: [ann, bob]}, loss: 0.5, id: bad}`);
    expect(links).toEqual([
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: 20 } },
      { on: { links: 'oneWay', groups: [['ann'], ['bob']] }, fault: { kind: 'loss', probability: 0.5 }, id: 'bad' },
    ]);
  });

  test.each([
    ['20 ms', { distribution: 'constant', ms: 20 }],
    ['0', { distribution: 'constant', ms: 0 }],
    ['1-2 s', { distribution: 'uniform', min: 1_000, max: 2_000 }],
    ['500 ms - 1.5 s', { distribution: 'uniform', min: 500, max: 1_500 }],
    ['{normal: {mean: 50 ms, jitter: 10 ms}}', { distribution: 'normal', mean: 50, jitter: 10 }],
    ['{exponential: {min: 20 ms, scale: 5 ms}}', { distribution: 'exponential', min: 20, scale: 5 }],
  ])('parseNetworkFile parses the delay %s', (written, meant) => {
    expect(read(`${SMALL}links: {delay: ${written}}`).links[0]?.fault).toEqual({ kind: 'delay', ...meant });
  });

  test('a workload can publish once, at a constant rate, as a Poisson process or in bursts', () => {
    const { workload } = read(`
nodes: [ann, bob]
topology: line
workload:
  - {from: ann, once: 500 ms, start: 1.5 s, text: hello}
  - {from: "*", every: 500 ms, messages: 4, size: 20-40}
  - {poisson: 100 ms, until: 10 s}
  - {from: bob, burst: {messages: 5, every: 1 s}, until: 3 s, start: 1 s}
`);
    expect(workload.map(({ from, process }) => ({ from, process }))).toEqual([
      { from: ['ann'], process: { kind: 'constant', every: 1 } },
      { from: ['*'], process: { kind: 'constant', every: 500 } },
      { from: 'any', process: { kind: 'poisson', every: 100 } },
      { from: ['bob'], process: { kind: 'burst', messages: 5, every: 1_000 } },
    ]);
    expect(workload[0]).toMatchObject({ start: 2_000, messages: 1, text: 'hello' });
    expect(workload[1]).toMatchObject({ size: { min: 20, max: 40 }, messages: 4 });
  });

  test.each([
    ['partition: [ann, bob]', 'across', [['ann'], ['bob'], ['*']]],
    ['partition: [[ann, bob]]', 'across', [['ann', 'bob'], ['*']]],
    ['partition: [[ann, "*"], bob]', 'across', [['ann', '*'], ['bob']]],
    ['oneWayPartition: [ann, bob]', 'oneWayAcross', [['ann'], ['bob'], ['*']]],
  ])('a partition puts every node in a group: %s', (entry, links, groups) => {
    const { timeline } = read(`${SMALL}timeline: {at: 1 s, ${entry}}`);
    expect(timeline).toMatchObject([{ action: { fault: { on: { links, groups } } } }]);
  });

  test('a timeline can contain both faults and actions', () => {
    const { timeline } = read(`${SMALL}
timeline:
  - {at: 1 s, partition: [[ann], "*"], id: wall}
  - {at: 2 s, loss: 30%, on: bob, for: 1 s}
  - {at: 4 s, heal: wall}
  - {at: 5 s, crash: eve}
  - {at: 6 s, restart: eve}
  - {at: 6.4 s, crash: eve}
  - {at: 6.6 s, restart: eve, memory: kept}
  - {at: 7 s, publish: {from: ann, text: hi}}
  - {at: 8 s, add: {name: dan, neighbors: [ann]}}
  - {at: 9 s, heal: }
`);
    expect(timeline.map(({ action }) => action)).toEqual([
      {
        do: 'fault',
        fault: { id: 'wall', on: { links: 'across', groups: [['ann'], ['*']] }, fault: { kind: 'linkFailure' } },
      },
      {
        do: 'fault',
        fault: { on: { links: 'of', groups: [['bob']] }, fault: { kind: 'loss', probability: 0.3 } },
        duration: 1_000,
      },
      { do: 'heal', ids: ['wall'] },
      { do: 'crash', nodes: ['eve'] },
      { do: 'restart', nodes: ['eve'], memory: 'lost' },
      { do: 'crash', nodes: ['eve'] },
      { do: 'restart', nodes: ['eve'], memory: 'kept' },
      { do: 'publish', from: 'ann', text: 'hi' },
      { do: 'add', name: 'dan', neighbors: ['ann'] },
      { do: 'heal', ids: [] },
    ]);
  });

  test('an assertion can be written as a bare name or as a map with parameters', () => {
    const { assertions } = read(`${SMALL}
assert:
  - inOrder
  - noneLost
  - delivered
  - delivered: {to: [bob], within: 2 s, fraction: 90%}
  - coverage: {at: 1 s, atMost: 0.5}
  - converged: {by: 20 s}
  - packetsPerDelivery: {atMost: 4}
  - residue: {atLeast: 10%, atMost: 30%}
`);
    expect(assertions).toEqual([
      { kind: 'inOrder' },
      { kind: 'noneLost' },
      { kind: 'delivered', to: ['*'], fraction: 1, within: undefined, by: undefined },
      { kind: 'delivered', to: ['bob'], fraction: 0.9, within: 2_000, by: undefined },
      { kind: 'coverage', to: ['*'], at: 1_000, atMost: 0.5 },
      { kind: 'converged', by: 20_000 },
      { kind: 'packetsPerDelivery', atMost: 4 },
      { kind: 'residue', atLeast: 0.1, atMost: 0.3 },
    ]);
  });

  test('a YAML alias resolves to the value of its anchor', () => {
    const { overrides } = read(`${SMALL}
overrides:
  - {nodes: ann, settings: &fast {antiEntropy: 100 ms}}
  - {nodes: bob, settings: *fast}
`);
    expect(overrides[1]?.settings).toEqual({ antiEntropy: 100 });
  });

  test('a graph file defines the nodes of the network', () => {
    const { nodes, topology } = parseNetworkFile('topology: {file: town.txt}', 'net.yaml', (path) =>
      path === 'town.txt' ? 'ann bob\nbob eve' : '',
    );
    expect(nodes).toEqual([{ name: 'ann' }, { name: 'bob' }, { name: 'eve' }]);
    expect(topology).toHaveLength(2);
  });

  test('churn and node positions can be loaded from trace files', () => {
    const files: Readonly<Record<string, string>> = {
      'seen.txt': '5 ann down\n9 ann up',
      'road.txt': 'time_ms node x y\n0 bob 0 0\n10 bob 5 5',
    };
    const { churn, mobility } = parseNetworkFile(
      'nodes: [ann, bob]\ntopology: []\nchurn: {trace: seen.txt, columns: [time_ms, node, state], until: 1 s}\nmobility: {range: 9, until: 1 s, move: {positions: road.txt}}',
      'net.yaml',
      (path) => files[path] ?? '',
    );
    expect(churn[0]).toMatchObject({
      kind: 'trace',
      from: 0,
      until: 1_000,
      nodes: ['ann'],
      entries: [{ at: 5 }, { at: 9 }],
    });
    expect(mobility?.movements).toMatchObject([
      { kind: 'scripted', paths: [{ node: 'bob', waypoints: [0, 0, 0, 10, 5, 5] }] },
    ]);
  });

  test('parseNetworkFile parses all random churn models and both scripted and random movement', () => {
    const { churn, mobility } = read(`
nodes: [ann, bob]
mobility:
  range: 100
  until: 20 s
  move:
    - paths: [{node: ann, waypoints: [[0, 0, 0], [10 s, 500, -20]]}]
    - randomWaypoint: {nodes: bob, width: 500, height: 20, speed: 5-15, pause: 1 s}
churn:
  - {sessions: {uptime: {exponential: 9 s}, downtime: 2 s}, nodes: ann, until: 20 s, memory: lost}
  - {crashes: {every: 3 s, downtime: {pareto: {min: 1 s, shape: 1.5}}}, nodes: bob, from: 1 s, until: 20 s}
  - {joins: {every: 4 s, uptime: 10 s, links: 1}, until: 20 s}
`);
    expect(mobility).toMatchObject({ range: 100, step: 100, until: 20_000 });
    expect(mobility?.movements.map(({ kind }) => kind)).toEqual(['scripted', 'randomWaypoint']);
    expect(churn.map(({ kind, from }) => [kind, from])).toEqual([
      ['sessions', 0],
      ['crashes', 1_000],
      ['joins', 0],
    ]);
  });
});

const PROGRAMS = 'programs: {nodes: ann, node: "Peerster -gossipAddr={gossip} -name={name} -peers={peers}"}\n';

describe('the strategy key of a network file', () => {
  test.each([
    ['without a strategy', '', 'tree'],
    ['with an explicit strategy', 'strategy: simple\n', 'simple'],
    ['with external programs', PROGRAMS, 'mongering'],
    ['with a course profile', 'profile: 2018\n', 'mongering'],
    ['with a course profile and an explicit strategy', 'profile: 2018\nstrategy: tree\n', 'tree'],
  ])('strategyOf selects the expected strategy for a file %s', (_what, more, strategy) => {
    expect(strategyOf(read(SMALL + more))).toBe(strategy);
  });

  test('overrides and joining nodes can use a different strategy than the rest of the network', () => {
    const scenario = read(`${SMALL}overrides: {nodes: ann, strategy: mongering}
timeline:
  - {at: 1 s, add: {name: cid, neighbors: ann, strategy: ./my-strategy.ts}}
`);
    expect(strategiesOf(scenario)).toEqual(['tree', 'mongering', './my-strategy.ts']);
    expect(strategiesOf(mapStrategies(scenario, (path) => `/strategies/${path.slice(2)}`))).toEqual([
      'tree',
      'mongering',
      '/strategies/my-strategy.ts',
    ]);
  });

  const ADVICE = 'applies only to the mongering strategy, but nodes use tree by default; add strategy: mongering';
  test.each([
    [
      'an unknown strategy',
      'strategy: mongring',
      '6: unknown dissemination strategy "mongring"; did you mean "mongering"?',
    ],
    ['a setting that the default strategy does not use', 'settings: {coin: 0.8}', `6: setting coin ${ADVICE}`],
    [
      'an unused setting in an override',
      'overrides:\n  - nodes: ann\n    settings: {fanOut: 2}',
      `8: setting fanOut ${ADVICE}`,
    ],
    [
      'an unused setting of a joining node',
      'timeline: {at: 0, add: {name: cid, neighbors: ann, settings: {coin: 1}}}',
      `6: setting coin ${ADVICE}`,
    ],
  ])('parseNetworkFile reports %s with its line number', (_what, more, problem) => {
    expect(problemsOf(SMALL + more)).toEqual([problem]);
  });

  test('strategy-specific settings are accepted if the file chooses a strategy for the network or for some nodes', () => {
    const mixed = 'settings: {coin: 0.8}\noverrides: {nodes: ann, strategy: mongering, settings: {fanOut: 2}}\n';
    expect(problemsOf(SMALL + mixed)).toEqual([]);
    // Tree nodes fall back to mongering for peers that do not support trees.
    expect(problemsOf(`${SMALL}strategy: tree\nsettings: {coin: 0.8}\n`)).toEqual([]);
  });

  test('a mongering setting is rejected if all nodes use a custom strategy, even with different parameters', () => {
    const own = `${SMALL}strategy: ./my-strategy.ts\noverrides: {nodes: ann, strategy: './my-strategy.ts?fanOut=0'}\n`;
    expect(problemsOf(`${own}settings: {fanOut: 1}\n`)).toEqual([
      expect.stringMatching(
        /^8: setting fanOut applies only to the mongering strategy, but nodes use .\/my-strategy.ts; .* strategy.parameters.fanOut/,
      ),
    ]);
    expect(problemsOf(`${own}settings: {antiEntropy: 0}\n`)).toEqual([]);
  });
});

const written = (text: string): string | undefined => read(`${SMALL}strategy: ${text}\n`).strategy;

test('a strategy can be a built-in name or a module with optional parameters', () => {
  expect(written('tree')).toBe('tree');
  expect(written('./my-strategy.ts')).toBe('./my-strategy.ts');
  expect(written('{ module: ./my-strategy.ts }')).toBe('./my-strategy.ts');
  expect(written("{ module: './my-strategy.ts?fanOut=1&eager=true', parameters: { fanOut: 3 } }")).toBe(
    './my-strategy.ts?fanOut=3&eager=true',
  );
  expect(written('{ module: ./my-strategy.ts, parameters: { fanOut: 3, eager: true, label: a b } }')).toBe(
    './my-strategy.ts?fanOut=3&eager=true&label=a+b',
  );
});

test.each([
  ['{ parameters: { fanOut: 3 } }', /^6: a strategy with parameters requires "module"/],
  [
    '{ module: mongering, parameters: { fanOut: 3 } }',
    /^6: the built-in mongering strategy has no parameters; use "settings"/,
  ],
  [
    '{ module: ./my-strategy.ts, parameters: 3 }',
    /^6: invalid value 3: must be a map of parameters, for example \{ fanOut: 3 \}/,
  ],
  [
    '{ module: ./my-strategy.ts, parameters: { fanOut: [1, 2] } }',
    /^6: invalid value: must be a number, string or boolean/,
  ],
])('parseNetworkFile rejects the strategy %s', (text, problem) => {
  const problems = problemsOf(`${SMALL}strategy: ${text}\n`);
  expect(problems).toHaveLength(1);
  expect(problems[0]).toMatch(problem);
});

const NODE = 'node: Peerster -gossipAddr={gossip} -name={name} -peers={peers}';
const GRAPH = 'nodes: 3\ntopology: line\n';

describe('the programs key of a network file', () => {
  test('a single program applies to all nodes and selects the processes engine', () => {
    const { programs, engine } = parseNetworkFile(`${GRAPH}programs:\n  ${NODE}\n`, 'file');
    expect(programs).toEqual([{ nodes: ['*'], program: { ...DEFAULT_PROGRAM, node: NODE.slice(6) } }]);
    expect(engine).toBe('processes');
  });

  test('each program in a list has its own nodes, commands and resource limits', () => {
    const text = `${GRAPH}programs:
  - nodes: n1
    directory: ../submission
    build: [go build, cd client && go build]
    ${NODE}
    client: ./client/client -msg={text}
    readyPattern: running
    limits: {start: 3 s, memory: 200 MiB, output: 1000, openFiles: 64}
  - nodes: [n2]
    directory: ../other
    inPlace: true
    ${NODE}
`;
    const [first, second] = parseNetworkFile(text, 'file').programs;
    expect(first).toMatchObject({
      nodes: ['n1'],
      program: { directory: '../submission', build: ['go build', 'cd client && go build'] },
    });
    expect(first?.program.limits).toEqual({
      ...DEFAULT_PROGRAM_LIMITS,
      start: 3_000,
      memory: 200 * 2 ** 20,
      output: 1_000,
      openFiles: 64,
    });
    expect(second).toMatchObject({ nodes: ['n2'], program: { isInPlace: true, readyPattern: undefined } });
  });

  test("a program that specifies only a directory gets auto-detected commands, and one with a build command gets the course's default commands", () => {
    const program = (more: string) =>
      parseNetworkFile(`${GRAPH}programs:\n  directory: ./submission\n  ${more}\n`, 'file').programs[0]?.program;
    expect(program('')).toMatchObject({ build: [], node: '', client: undefined });
    expect(program('build: make')).toMatchObject({
      build: ['make'],
      node: './Peerster -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}',
      client: expect.stringMatching(/^\.\/client\/client -UIPort=\{ui\} -msg=\{text\} /),
    });
    expect(program(NODE)).toMatchObject({ build: [], client: undefined });
  });

  test.each([
    [
      'a program without a command',
      'programs: {client: "c -msg={text}"}',
      /^3: set "node" to the command that starts a node, or set only "directory"/,
    ],
    [
      'a program with an unknown placeholder',
      `programs:\n  - ${NODE}\n  - ${NODE.replace('{name}', '{nam}')}`,
      /^5: node: .*did you mean \{name\}\?/,
    ],
    ['a program that matches no node', `programs:\n  nodes: n9\n  ${NODE}`, '4: no node matches n9'],
    [
      'a socket program on the emulated engine',
      `engine: emulated\nprograms:\n  ${NODE}`,
      /^3: external programs run as processes; use the processes engine/,
    ],
    ['a limit without a unit', `programs:\n  ${NODE}\n  limits: {start: 5}`, /^5: invalid value 5: must be a duration/],
    [
      'an invalid memory limit',
      `programs:\n  ${NODE}\n  limits: {memory: 5 Mb}`,
      /^5: invalid value "5 Mb": must be a positive size/,
    ],
    [
      'a strategy that no node uses',
      `strategy: ./flood.ts\nprograms:\n  ${NODE}`,
      /^3: "strategy" has no effect because every node runs an external program/,
    ],
  ])('parseNetworkFile reports %s with its line number', (_what, more, problem) => {
    const problems = problemsOf(`${GRAPH}${more}\n`);
    expect(problems).toHaveLength(1);
    expect(problems[0]).toMatch(problem);
  });
});

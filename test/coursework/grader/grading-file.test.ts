import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  commandsOf,
  defaultGradingFile,
  parseGradingFile,
  pointsByRequirement,
} from '../../../src/coursework/grader/grading-file.js';
import { parseNetworkFile } from '../../../src/testbed/scenario/yaml/network-file.js';
import { YamlFileError } from '../../../src/testbed/scenario/yaml/yaml-file.js';
import { ROOT } from '../../architecture/sources.js';
import { grading, NETWORK } from './submissions.js';

const EXAMPLE = readFileSync(join(ROOT, 'examples/grading.yaml'), 'utf8');
const GRADED = `networks: { name: ring, points: 10, ${NETWORK} }\n`;
const LOST = 'nodes: 3\ntopology: { file: graph.txt }\nworkload: { once: 0 }\nassert: [noneLost]\n';

function problemsOf(text: string, files: Readonly<Record<string, string>> = {}): readonly string[] {
  try {
    grading(text, files);
    return [];
  } catch (error) {
    if (error instanceof YamlFileError) return error.problems.map(({ line, message }) => `${line}: ${message}`);
    throw error;
  }
}

describe('a grading file', () => {
  test('has networks of its own and from files, with the texts that repeat them', () => {
    const text = `networks:\n  - { name: own, points: 10, runs: 2, seed: 7, ${NETWORK} }\n  - { file: nets/lost.yaml, points: 5 }\n`;
    const graph = 'n1 n2\nn2 n3\n';
    const { networks, maxPoints } = grading(text, {
      'nets/lost.yaml': LOST,
      'nets/graph.txt': graph,
    });
    expect(networks).toMatchObject([
      { name: 'own', points: 10, runs: 2, seed: 7 },
      { name: 'lost', points: 5, runs: 1, seed: 1, files: [{ path: 'lost.yaml' }, { path: 'graph.txt', text: graph }] },
    ]);
    const [own] = networks;
    expect({ ...parseNetworkFile(own?.files[0].text ?? '', 'own.yaml'), notes: [] }).toEqual(own?.scenario);
    expect(maxPoints).toBe(15);
  });

  test.each([
    [
      'in lines of its own',
      'network:\n      nodes: [007, 1.10]\n      topology: line\n      workload: { once: 0 } # the first\n      assert: [noneLost]\n    points: 1',
    ],
    [
      'with an alias',
      'points: &one 1\n    network: { seed: *one, nodes: 2, topology: line, workload: { once: 0 }, assert: [noneLost] }',
    ],
  ])('repeats a network %s as it was written', (_what, written) => {
    const [own] = grading(`networks:\n  - name: own\n    ${written}\n`).networks;
    expect({ ...parseNetworkFile(own?.files[0].text ?? '', 'own.yaml'), notes: [] }).toEqual(own?.scenario);
  });

  test.each([
    [
      'a key that is not there',
      `${GRADED}maxPoint: 5`,
      [`2: unknown key "maxPoint" in a grading file; did you mean "maxPoints"?`],
    ],
    [
      'a requirement that does not exist',
      `${GRADED}requirements: { G55: 3 }`,
      [expect.stringContaining('2: unknown key "G55" in a map of requirements to points; valid keys: W')],
    ],
    [
      'a network without assertions',
      `networks: { name: a, points: 5, network: { nodes: 3, topology: ring } }`,
      [expect.stringContaining('1: this network has no assertions')],
    ],
    [
      'two networks of one name',
      `networks:\n  - { name: a, points: 5, ${NETWORK} }\n  - { name: A, points: 5, ${NETWORK} }`,
      [expect.stringContaining('3: the name "A" is reserved or already in use')],
    ],
    [
      'a network without a name',
      `networks: { points: 5, ${NETWORK} }`,
      [expect.stringContaining('1: this network requires a "name"')],
    ],
    [
      'neither a file nor a network',
      'networks: { name: a, points: 5 }',
      [expect.stringContaining('1: a graded network requires exactly one of "file"')],
    ],
    [
      'no points at all',
      'conformance: 0',
      ['1: no points are assigned; add points under "networks", "conformance" or "requirements"'],
    ],
    ['a rounding to nothing', `${GRADED}rounding: 100`, ['1: rounding (100) must not exceed maxPoints (10)']],
    ['checks of nothing', 'conformance: { points: 4, only: [] }', [expect.stringContaining('1: "only" is empty')]],
    [
      'a maximum that nobody reaches',
      `${GRADED}maxPoints: 20`,
      ['1: maxPoints is 20, but only 10 points are available'],
    ],
    [
      'what only conform can judge, without it',
      `${GRADED}requirements: { G5: 1, O8: 1 }`,
      ['2: only peerster conform can check O8; add "conformance: 0" to enable it'],
    ],
    [
      'a requirement where nothing is played',
      'requirements: { G5: 5 }',
      [expect.stringContaining('can check G5; add "conformance: 0"')],
    ],
    [
      'what conform is not asked for',
      `conformance: { points: 1, only: rumors }\nrequirements: { F2: 1 }`,
      ['2: only peerster conform can check F2; add them to "conformance.only"'],
    ],
    [
      'a section of a later homework',
      'homework: 1\nconformance: 1\nrequirements: { Q: 5 }',
      ['3: Q has points but is excluded by "only" or "homework"'],
    ],
    [
      'a network that waits shorter than nodes of the year',
      `profile: 2019\n${GRADED}`,
      ['2: this network\'s timeouts are too short for 2019 nodes; add "profile: 2019" to the network'],
    ],
    [
      'a list',
      '- a',
      ['1: a grading file must be a map with "networks", "conformance" or both; see docs/grading-file.md'],
    ],
  ])('is refused with the line and what to do: %s', (_, text, problems) => {
    expect(problemsOf(text)).toEqual(problems);
  });

  test('reports the problems of its network files by their own lines', () => {
    const text = 'networks:\n  - { file: a.yaml, points: 1 }\n  - { file: b.yaml, points: 1 }';
    expect(problemsOf(text, { 'a.yaml': 'nodes: 2\ntopolgy: ring\n' })).toEqual([
      '2: a.yaml:2:1: unknown key "topolgy" in a network definition; did you mean "topology"?',
      '3: b.yaml: there is no such file',
    ]);
  });

  test('takes no file from outside the directory of its network, which a student could not save there', () => {
    const text = `networks: { name: a, points: 1, network: { nodes: 3, topology: { file: ../graph.txt }, workload: { once: 0 }, assert: noneLost } }`;
    expect(problemsOf(text, { '../graph.txt': 'n1 n2\nn2 n3\n' })).toEqual([
      expect.stringContaining('../graph.txt is outside the network file'),
    ]);
  });
});

describe('the schema of grading files', () => {
  const read = (name: string) => JSON.parse(readFileSync(join(ROOT, 'docs', name), 'utf8')) as object;
  const accepts = new Ajv2020({ strict: false })
    .addSchema(read('network.schema.json'), 'network.schema.json')
    .compile(read('grading.schema.json'));

  test.each([
    ['the example', EXAMPLE],
    ['the default', defaultGradingFile()],
    ['points by section', `${GRADED}requirements: { G: 3 }`],
  ])('accepts %s', (_, text) => {
    accepts(parse(text));
    expect(accepts.errors ?? []).toEqual([]);
  });

  test.each([
    `${GRADED}maxPoint: 5`,
    `${GRADED}conformance: many`,
    'networks: { name: a, points: 5, network: { nods: 3 } }',
  ])('refuses %s', (text) => {
    expect(accepts(parse(text))).toBe(false);
  });
});

test('the example can be read, and its points are 100', () => {
  const load = (path: string) => readFileSync(join(ROOT, 'examples', path), 'utf8');
  expect(parseGradingFile(EXAMPLE, 'grading.yaml', load)).toMatchObject({
    maxPoints: 100,
    networks: [{ name: 'grade' }, { name: 'crash' }],
  });
});

test.each([2018, 2019] as const)('without a file nodes of %i have 100 points to earn', (year) => {
  expect(grading(defaultGradingFile(year))).toMatchObject({ maxPoints: 100, year, conformance: { points: 50 } });
});

test('a file that gives no points changes the default, as by the commands of one student', () => {
  const changed = grading('programs: { student: Ann Lee, client: ./send }');
  expect(changed).toMatchObject({ maxPoints: 100, year: 2018, conformance: { points: 50 } });
  expect(
    grading(defaultGradingFile().replace('conformance: 50', 'conformance: 30\nrequirements: { G5: 20 }')).maxPoints,
  ).toBe(100); // as docs/grading.md has it
  expect(grading('requirements: { G12: 0 }')).toMatchObject({
    maxPoints: 100,
    networks: changed.networks,
    requirements: { G12: 0 },
  });
  const all = { ...changed, commands: { build: 'make' } };
  expect([commandsOf(all, 'Ann Lee'), commandsOf(all, 'Bob')]).toEqual([{ client: './send' }, { build: 'make' }]);
  const since2021 = { ...all, year: 2021 } as const; // its nodes have no client, and are called otherwise
  expect(commandsOf(since2021, 'Bob')).toEqual({ build: 'make', interface: 'http' });
  expect(commandsOf({ ...since2021, commands: {} }, 'Bob')).toEqual({});
  expect([commandsOf(all, 'Ann Lee/second'), commandsOf(all, 'Ann Leeson')]).toEqual([
    { client: './send' },
    { build: 'make' },
  ]);
});

test('a homework leaves out what later ones ask for', () => {
  const checkedIn = (text: string) =>
    ['G5', 'W5', 'F1', 'Q1'].filter((requirement) => grading(text).conformance?.only?.includes(requirement));
  expect([checkedIn('homework: 1'), checkedIn('homework: 2')]).toEqual([
    ['G5', 'W5'],
    ['G5', 'W5', 'F1'],
  ]);
  expect(grading('homework: 1\nconformance: { points: 1, only: [files] }').conformance?.only).toEqual(['files']);
  const own = grading('homework: 1\nconformance: 30\nrequirements: { O: 8, F1: 2, Q: 0 }');
  const worths = [...pointsByRequirement(own)].filter(([, worth]) => worth > 0);
  expect(worths.map(([requirement]) => requirement)).toEqual(['O3', 'O5', 'O6', 'O7', 'O8', 'O9', 'O10', 'O11', 'F1']);
  expect([own.maxPoints, own.conformance?.only?.includes('F1')]).toEqual([40, true]);
});

test('nodes since 2021 are asked for files from the second homework on, and for little where an answer is lost', () => {
  const pointsIn = (homework: number) =>
    Object.fromEntries(
      grading(`profile: 2021\nhomework: ${homework}`).networks.map(({ name, points }) => [name, points]),
    );
  expect(pointsIn(1)).toEqual({ steady: 10, lossy: 20, partition: 20 });
  expect(pointsIn(2)).toEqual({ ...pointsIn(1), files: 40, 'files-with-lost-reply': 10 });
});

test('docs/grading-file.md shows the default', () => {
  expect(readFileSync(join(ROOT, 'docs/grading-file.md'), 'utf8')).toContain(
    `\`\`\`yaml\n${defaultGradingFile()}\`\`\``,
  );
});

import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseGradingFile } from '../../src/coursework/grader/grading-file.js';
import {
  gradeSubmission,
  readWorkerFile,
  shouldRetry,
  writeWorkerFile,
} from '../../src/coursework/grader/grading-queue.js';
import { runWorker } from '../../src/coursework/grader/grading-worker.js';
import { DEFAULT_PROGRAM_LIMITS, type ExternalProgram } from '../../src/testbed/scenario/programs/external-program.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { SupervisorClient } from '../../src/testbed/supervisor/process-handle.js';
import { PROGRAM } from '../support/build.js';
import { PEERSTER_AS_EXTERNAL, shellProgram } from '../support/external-program.js';
import { builtNode, files, type HandIn, hostileNode, withWindowsLines } from '../support/hand-ins.js';
import { isAvailable, requires } from '../support/requires.js';
import { newDirectory } from '../support/test-directory.js';
import { zipDirectory } from '../support/zip-file.js';
import { TestProcess } from './test-processes.js';
import { buildGoNode } from './tools.js';

/** Half of the points for a small network, half for requirements that are quickly checked. */
const GRADING = `
networks:
  - name: line
    points: 8
    network: { nodes: 3, topology: line, workload: { every: 200 ms, messages: 3 }, timeout: 8 s, assert: [inOrder, noneLost] }
conformance: { points: 8, only: [G2, W5] }
`;
const ALL = 16;

/** Submissions at the same time: their networks have three nodes and mostly wait. */
const JOBS = 6;

/** Handed in as a zip archive. */
const ZIPPED = 'zipped';

/** A hand-in and what becomes of it: its points and the first reason. */
interface Expected {
  readonly handIn: HandIn;
  readonly total: RegExp;
  readonly reason: RegExp;
}

const ALL_POINTS = new RegExp(`^${ALL}$`);
const SOME_POINTS = new RegExp(`^(?!${ALL}$)`);

/** It loses some points: other requirements may be hidden by the one that it breaks. */
function faulty(goNode: string, mutant: string, requirement: string): Expected {
  return {
    handIn: builtNode(goNode, `-mutant=${mutant}`),
    total: SOME_POINTS,
    reason: new RegExp(`^${requirement}\\b`),
  };
}

/** It never starts. */
function failing(handIn: HandIn, reason: RegExp): Expected {
  return { handIn, total: /^0$/, reason };
}

/** A class by its directories. `make verify CHECK=grading` grades one of 150, with every way to write the node; sandbox-escape.test.ts has more that harm. */
function makeClass(goNode: string): Readonly<Record<string, Expected>> {
  return {
    'breaks-a-rule': faulty(goNode, 'fields-in-another-order', 'W5'),
    [ZIPPED]: { handIn: withWindowsLines(builtNode(goNode)), total: ALL_POINTS, reason: /^$/ },
    'does-not-build': failing(
      files({ 'main.go': 'package main\n\nfunc main() { return "gossipAddr" }\n' }),
      /^cannot build the submission: \.\/main\.go:3/,
    ),
    'only-a-report': failing(files({ 'report.txt': 'It worked yesterday.' }), /^no program found, only report\.txt/),
    // It starts, and leaves a process behind then.
    detaches: { handIn: hostileNode(goNode, 'stays'), total: SOME_POINTS, reason: /./ },
  };
}

/** The cells of the lines of a CSV file, by the first one. */
function readCsv(path: string): Readonly<Record<string, readonly string[]>> {
  const [, ...lines] = readFileSync(path, 'utf8').trim().split('\r\n');
  const cells = lines.map((line) =>
    [...line.matchAll(/(?:^|,)(?:"((?:[^"]|"")*)"|([^,]*))/g)].map(
      ([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain ?? '',
    ),
  );
  return Object.fromEntries(cells.map((row) => [row[0] as string, row]));
}

function hashOf(directory: string): string {
  const hash = createHash('sha256');
  for (const path of readdirSync(directory, { recursive: true, encoding: 'utf8' }).toSorted()) {
    const { mode, mtimeMs, size } = statSync(join(directory, path));
    hash.update(JSON.stringify([path, mode, mtimeMs, size]));
  }
  return hash.digest('hex');
}

/** Command lines of processes in which a text stands. */
function processesWith(text: string): readonly string[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const commands = pids.map((pid) =>
    existsSync(`/proc/${pid}/cmdline`) ? readFileSync(`/proc/${pid}/cmdline`, 'latin1').replaceAll('\0', ' ') : '',
  );
  return commands.filter((command) => command.includes(text));
}

describe('peerster grade', requires('go', 'sandbox'), () => {
  test('grades a class of submissions by one command, whatever they do, and leaves nothing behind', async () => {
    const directory = newDirectory();
    const expected = makeClass(buildGoNode());
    for (const [path, { handIn }] of Object.entries(expected)) {
      mkdirSync(join(directory, 'class', path), { recursive: true });
      handIn(join(directory, 'class', path));
    }
    zipDirectory(join(directory, 'class', ZIPPED));
    writeFileSync(join(directory, 'grading.yaml'), GRADING);
    const before = hashOf(join(directory, 'class'));
    mkdirSync(join(directory, 'tmp'));
    const argv = [
      PROGRAM,
      'grade',
      `${directory}/class`,
      '--grading',
      `${directory}/grading.yaml`,
      '--output-dir',
      `${directory}/grades`,
      '--jobs',
      `${JOBS}`,
    ];
    const command = new TestProcess(process.execPath, argv, { TMPDIR: `${directory}/tmp` });
    expect(await command.exited, command.stderr).toBe(0);
    const graded = readCsv(join(directory, 'grades/grades.csv'));
    expect(Object.fromEntries(Object.entries(graded).map(([name, cells]) => [name, cells.slice(-5, -2)]))).toEqual(
      Object.fromEntries(
        Object.entries(expected).map(([name, { total, reason }]) => [
          name,
          [expect.stringMatching(total), String(ALL), expect.stringMatching(reason)],
        ]),
      ),
    );
    expect(hashOf(join(directory, 'class'))).toBe(before);
    expect(readdirSync(join(directory, 'tmp'))).toEqual([]);
    expect([...processesWith(directory), ...processesWith('sleep 424')]).toEqual([]);
  }, 600_000);
});

test('a failure that many share costs nobody points, also where the command is stopped, and is tried again', async () => {
  const directory = newDirectory();
  for (const name of ['ann', 'bob', 'cleo', 'slow'])
    files({ 'main.go': 'package main', [name]: '' })(join(directory, 'class', name));
  const build = 'test -e slow && sleep 60; echo no header; exit 1';
  const argv = [
    PROGRAM,
    'grade',
    `${directory}/class`,
    '--output-dir',
    `${directory}/grades`,
    '--jobs',
    '4',
    '--no-sandbox',
    '--build',
    build,
  ];
  const commands = ['--node', './node {gossip} {name} {peers}', '--client', './send {ui} {text}'];
  for (const shown of ['3/4', '4 to grade']) {
    const command = new TestProcess(process.execPath, [...argv, ...commands]);
    await command.until(({ stdout }) => stdout.includes(shown));
    expect(await command.stop('SIGINT')).toBe(1);
    expect(command.stderr).toContain('interrupted after grading 0 of 4 submissions');
    const totals = Object.values(readCsv(join(directory, 'grades/grades.csv'))).map((cells) => cells.at(-5));
    expect(totals).toEqual(['', '', '', '']);
  }
}, 60_000);

test('runs of a network that have ended stand where a later one does not start', async () => {
  const directory = newDirectory();
  const node = `sh -c 'mkdir ${directory}/started && exec "$@"' sh ${PEERSTER_AS_EXTERNAL.node}`;
  const program = { ...PEERSTER_AS_EXTERNAL, node };
  const scenario = { ...parseNetworkFile('nodes: 1', 'network.yaml'), programs: [{ nodes: ['*'], program }] };
  const networks = [{ name: 'one', scenario, seed: 1, runs: 3 }];
  writeWorkerFile(directory, 'job', { networks, conform: undefined, year: undefined, program });
  await runWorker(directory, new AbortController().signal);
  const { failure, networks: played } = readWorkerFile(directory, 'observed');
  expect([failure, played]).toMatchObject([undefined, [{ reasons: [expect.any(String)], runs: [{ seed: 1 }] }]]);
});

/** The result of a program, built and started by its commands. */
async function gradeProgram(
  changes: Partial<ExternalProgram>,
  outage = { fault: '', until: 0 },
  handIn: HandIn = () => {},
  grading = 'conformance: 1',
) {
  const directory = newDirectory();
  handIn(directory);
  const supervisor = SupervisorClient.open(PROGRAM);
  onTestFinished(() => supervisor.close());
  const options = {
    ...{ supervisor, scratch: directory, isSandboxed: false, signal: new AbortController().signal },
    grading: parseGradingFile(grading, 'grading.yaml', () => ''),
    workerCommand: () => ['false'],
    outage,
    createProgram: (directory: string) => shellProgram('true', { directory, ...changes }),
  };
  const submission = { name: 'ann', path: directory, directory, problem: undefined };
  return gradeSubmission({ submission, fingerprint: '', cachedResult: undefined }, undefined, options);
}

test('a build that speaks of a full disk has failed by itself where the disk has room', async () => {
  const { failure, isGraderFailure } = await gradeProgram({
    build: ['echo "write main.o: no space left on device"; exit 1'],
  });
  expect([failure, isGraderFailure]).toEqual([expect.stringMatching(/^cannot build/), undefined]);
});

test('a machine that lacks a tool, or what the trial of a recipe needs, says nothing about a submission', async () => {
  const lacking = await gradeProgram({ build: ['gocc -o Peerster .'] });
  expect([lacking.failure, shouldRetry(lacking)]).toEqual([
    expect.stringContaining('gocc is not installed on this machine'),
    true,
  ]);
  expect((await gradeProgram({ client: 'pythn send.py' })).failure).toContain('pythn is not installed on this machine');
  const fetch = ['echo no network; exit 1'];
  const offline = await gradeProgram({ fetch });
  expect([offline.failure, offline.isGraderFailure]).toEqual([
    expect.stringMatching(/not caused by the submission: cannot fetch the dependencies of .*: no network/),
    true,
  ]);
  expect(await gradeProgram({ fetch, fetchTrial: ['exit 1'] })).toMatchObject({ isGraderFailure: true });
  expect(await gradeProgram({ fetch, fetchTrial: ['true'] })).not.toHaveProperty('isGraderFailure');
});

test('a build that lacks what was not to be handed in says nothing about a submission', async () => {
  const buildFails = (output: string, handIn?: HandIn) =>
    gradeProgram({ build: [`cat << END\n${output}\nEND\nexit 1`] }, undefined, handIn);
  const header = 'sound.c:4:11: fatal error: portaudio.h: No such file or directory\n    4 | #include <portaudio.h>';
  for (const output of [
    header,
    'ld: cannot find -lportaudio',
    "Package 'portaudio', required by 'virtual:world', not found",
  ]) {
    const { failure, isGraderFailure } = await buildFails(output);
    expect([failure, isGraderFailure]).toEqual([
      expect.stringMatching(/not caused by the submission: the build requires portaudio/),
      true,
    ]);
  }
  const shell = '/bin/sh: 1: portaudio: not found';
  expect((await buildFails(`${shell}\nmake: *** [Makefile:2: all] Error 127`)).failure).toContain(
    'the build requires portaudio',
  );
  expect(
    await buildFails(`${shell}\n./main.go:3:5: undefined: x\nmake: *** [Makefile:2: all] Error 1`),
  ).not.toHaveProperty('isGraderFailure');
  expect(await buildFails(header, files({ 'include/portaudio.h': '' }))).not.toHaveProperty('isGraderFailure');
  expect(await buildFails(header.replace('<portaudio.h>', '"portaudio.h"'))).not.toHaveProperty('isGraderFailure');
});

test("a program that the teacher names is built by the submission's Makefile, and where it is missing nobody but the teacher hears of it", async () => {
  const makefile = files({ Makefile: 'send:\n\techo exit > send && chmod +x send\n' });
  const client = './send {text}';
  expect((await gradeProgram({ client }, undefined, makefile)).failure).not.toContain('./send');
  const directory = files({ 'send/main.c': '' });
  const fitting = ['sh {text}', 'java -cp lib:lib/node.jar Node {text}'];
  for (const command of fitting)
    expect((await gradeProgram({ client: command }, undefined, files({ 'sh/a': '' }))).failure).not.toContain(
      'the configured commands',
    );
  expect(shouldRetry(await gradeProgram({ client, build: ['exit 124'] }))).toBe(true); // `timeout` ended it
  const script = 'python3 client/send.py {text}';
  for (const changes of [{ client }, { client, build: ['true'] }, { client: script }, { build: ['./build.sh'] }]) {
    const result = await gradeProgram(changes, undefined, directory);
    expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([
      expect.stringMatching(/^the configured commands do not work for this submission: .*\/(?:send|build\.sh)/),
      true,
      false,
    ]);
  }
});

test('where nothing shows how a node is built, or nobody knows which one is meant, it is not the flaw of a student', async () => {
  const source = 'flag("-gossipAddr=");\n';
  const asked =
    'add the commands to a grading file, for example programs: { student: "ann", build: make, node: ./node, client: ./client }';
  const two = files({ 'a.py': 'add("--gossipAddr")', 'b.py': 'add("--gossipAddr")' });
  for (const [handIn, reason] of [
    [files({ 'src/node.c': source }), 'cannot determine how to build the node in src/node.c'],
    [two, 'found more than one Python file with -gossipAddr: a.py, b.py'],
  ] as const) {
    const result = await gradeProgram({ node: '' }, undefined, handIn);
    expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([`${reason}; ${asked}`, true, false]);
  }
});

test("a teacher's own commands find what was installed for a submission, and what fetches that does not", async () => {
  const handIn: HandIn = (directory) => {
    files({ 'tools/python4': '#!/bin/sh\n' })(directory);
    chmodSync(join(directory, 'tools/python4'), 0o755);
  };
  const commands = { fetch: ['! command -v python4'], build: ['python4'], node: 'python4 {gossip} {name} {peers}' };
  for (const isSandboxed of isAvailable('sandbox') ? [false, true] : [false]) {
    const { failure } = await gradeProgram({ bin: 'tools', ...commands, isSandboxed }, undefined, handIn);
    expect(failure).toMatch(/not caused by the submission: exit status 1$/); // the worker of these tests
  }
});

test('where nothing shows how a client is built, the teacher is asked, and nobody loses points', async () => {
  const handIn = files({ 'client/client.c': 'flag("-UIPort="); flag("-msg=");\n' });
  const result = await gradeProgram({}, undefined, handIn, GRADING);
  const unknown =
    /^cannot determine how to build the client from client\/client\.c; .*programs: \{ student: "ann", client: \.\/client\/client \}/;
  expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([
    expect.stringMatching(unknown),
    true,
    false,
  ]);
  // Requirements are checked with a client of this program, and nodes since 2021 have none.
  expect((await gradeProgram({}, undefined, handIn)).failure).not.toMatch(unknown);
  expect((await gradeProgram({ interface: 'http' }, undefined, handIn, GRADING)).failure).not.toMatch(unknown);
});

test('packages that only run code could install are asked of the teacher, too', async () => {
  const handIn = files({
    'main.py': 'add_argument("--UIPort")\nadd_argument("--gossipAddr")\n',
    'requirements.txt': '-e .\n',
  });
  const result = await gradeProgram({ node: '' }, undefined, handIn);
  expect([result.failure, result.isGraderFailure]).toEqual([
    expect.stringMatching(/^requirements\.txt requires -e \., /),
    true,
  ]);
});

test("a teacher's commands are for the whole submission where their files lie there, and not in the directory of the sources", async () => {
  const source = {
    'src/node.py':
      '#!/usr/bin/env python3\n# --UIPort --gossipAddr\nadd_argument("--UIPort")\nadd_argument("--gossipAddr")\n',
  };
  const Makefile = 'bin/node:\n\tmkdir bin && echo exit > bin/node && chmod +x bin/node\n';
  const handIn: HandIn = (directory) => {
    files({ ...source, Makefile })(directory);
    chmodSync(join(directory, 'src/node.py'), 0o755);
  };
  for (const node of ['./src/node.py', './bin/node'])
    expect((await gradeProgram({ node }, undefined, handIn)).failure).not.toContain(
      'the configured commands do not work',
    );
});

test(
  'what is graded is built from the sources, also where an older program lies beside them',
  requires('go'),
  async () => {
    const source =
      'package main\n\nimport "flag"\n\nfunc main() { flag.String("UIPort", "", ""); flag.String("gossipAddr", "", "") }\n';
    for (const directory of ['', 'src/']) {
      const handIn = files({ [`${directory}main.go`]: source, Peerster: 'It does not run.' });
      const { failure, steps } = await gradeProgram({ node: './Peerster' }, undefined, handIn);
      expect([failure, steps[0]]).toEqual([
        expect.not.stringContaining('the configured commands'),
        expect.stringContaining('found a Go node'),
      ]);
    }
  },
);

test("a teacher's build in a sandbox has the dependencies of a submission", requires('go', 'sandbox'), async () => {
  const handIn = files({
    Makefile: 'all:\n\tcd app && go build -o ../node ./cmd\n',
    'app/go.mod': 'module app\n\ngo 1.16\n\nrequire example.org/dep v0.0.0\n\nreplace example.org/dep => ./dep\n',
    'app/cmd/main.go':
      'package main\n\nimport (\n\t"flag"\n\t_ "example.org/dep"\n)\n\nfunc main() { flag.String("gossipAddr", "", "") }\n',
    'app/dep/go.mod': 'module example.org/dep\n',
    'app/dep/dep.go': 'package dep\n',
  });
  const build = ['cat app/vendor/modules.txt && make'];
  for (const client of [undefined, './node {text}'])
    expect((await gradeProgram({ build, client, isSandboxed: true }, undefined, handIn)).failure).not.toContain(
      'cannot build',
    );
  // Outside it has a network, and may change what it needs.
  expect((await gradeProgram({ build: ['! test -e app/vendor'] }, undefined, handIn)).failure).not.toContain(
    'cannot build',
  );
});

test('a node of another year of the course is not held to the requirements of this one', async () => {
  const { failure, isGraderFailure } = await gradeProgram({ interface: 'http', node: './peer', client: undefined });
  expect([failure, isGraderFailure]).toEqual([expect.stringContaining('use --profile 2021 to grade it'), true]);
});

test('a network that does not answer is waited for once, and not for each submission', async () => {
  const outage = { fault: '', until: 0 };
  const limits = { ...DEFAULT_PROGRAM_LIMITS, build: 200 };
  const first = await gradeProgram({ fetch: ['sleep 60'], fetchTrial: ['sleep 60'], limits }, outage);
  const second = await gradeProgram({ fetch: ['touch fetched; exit 1'], fetchTrial: ['true'] }, outage);
  expect([first.isGraderFailure, second.isGraderFailure, second.failure]).toEqual([true, true, first.failure]);
});

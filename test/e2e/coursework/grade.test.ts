// Tests `peerster grade`. Most tests check who is responsible for a failure: the submission, which loses points, or the
// grading machine or configuration, in which case the submission stays ungraded.

import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { gradeSubmission } from '../../../src/coursework/grader/grade-submission.js';
import { parseGradingFile } from '../../../src/coursework/grader/grading-file.js';
import { shouldRetry } from '../../../src/coursework/grader/grading-queue.js';
import { runWorker } from '../../../src/coursework/grader/grading-worker.js';
import { readWorkerFile, writeWorkerFile } from '../../../src/coursework/grader/worker-process.js';
import { readProcFile } from '../../../src/system/proc-file.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { type ExternalProgram } from '../../../src/testbed/scenario/programs/external-program.js';
import { SupervisorClient } from '../../../src/testbed/supervisor/process-handle.js';
import { PROGRAM } from '../../support/build.js';
import { PEERSTER_AS_EXTERNAL, shellProgram } from '../../support/external-program.js';
import { isAvailable, requires } from '../../support/requires.js';
import {
  files,
  hostileNode,
  prebuiltGoNode,
  readCsv,
  type SubmissionWriter,
  withWindowsLineEndings,
} from '../../support/submissions.js';
import { newDirectory } from '../../support/test-directory.js';
import { zipDirectory } from '../../support/zip-file.js';
import { TestProcess } from '../test-processes.js';
import { buildGoNode } from '../tools.js';

/** A grading file that awards half of the points for a small network and half for two quickly checked requirements. */
const GRADING = `
networks:
  - name: line
    points: 8
    network: { nodes: 3, topology: line, workload: { every: 200 ms, messages: 3 }, timeout: 8 s, assert: [inOrder, noneLost] }
requirements: { G2: 4, W5: 4 }
`;
const MAX_POINTS = 16;

/** Number of submissions to grade in parallel. Their three-node networks are idle most of the time. */
const JOBS = 6;

/** Name of the submission that is packed as a zip archive. */
const ZIPPED = 'zipped';

/** A submission with its expected total points and the expected first reason for a deduction. */
interface Expected {
  readonly writeSubmission: SubmissionWriter;
  readonly total: RegExp;
  readonly reason: RegExp;
}

const ALL_POINTS = new RegExp(`^${MAX_POINTS}$`);
const SOME_POINTS = new RegExp(`^(?!${MAX_POINTS}$)`);

/**
 * Returns a submission with a mutant. The exact score is not checked, because the violation may prevent other
 * requirements from being tested.
 */
function faulty(goNode: string, mutant: string, requirement: string): Expected {
  return {
    writeSubmission: prebuiltGoNode(goNode, `-mutant=${mutant}`),
    total: SOME_POINTS,
    reason: new RegExp(`^${requirement}\\b`),
  };
}

/** Returns the expected result for a submission that never starts. */
function failing(writeSubmission: SubmissionWriter, reason: RegExp): Expected {
  return { writeSubmission, total: /^0$/, reason };
}

/**
 * Returns a small class, keyed by directory name. sandbox-escape.test.ts covers more hostile programs.
 */
function makeClass(goNode: string): Readonly<Record<string, Expected>> {
  return {
    'breaks-a-rule': faulty(goNode, 'fields-in-another-order', 'W5'),
    [ZIPPED]: { writeSubmission: withWindowsLineEndings(prebuiltGoNode(goNode)), total: ALL_POINTS, reason: /^$/ },
    'does-not-build': failing(
      files({ 'main.go': 'package main\n\nfunc main() { return "gossipAddr" }\n' }),
      /^cannot build the submission: \.\/main\.go:3/,
    ),
    'only-a-report': failing(files({ 'report.txt': 'It worked yesterday.' }), /^no program found, only report\.txt/),
    // This submission starts successfully and then leaves a detached process behind.
    detaches: { writeSubmission: hostileNode(goNode, 'stays'), total: SOME_POINTS, reason: /./ },
  };
}

function hashOf(directory: string): string {
  const hash = createHash('sha256');
  for (const path of readdirSync(directory, { recursive: true, encoding: 'utf8' }).toSorted()) {
    const { mode, mtimeMs, size } = statSync(join(directory, path));
    hash.update(JSON.stringify([path, mode, mtimeMs, size]));
  }
  return hash.digest('hex');
}

/** Returns the command lines of all other processes that contain `text`. */
function processesWith(text: string): readonly string[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const commands = pids.map((pid) => readProcFile(`/proc/${pid}/cmdline`).replaceAll('\0', ' '));
  return commands.filter((command) => command.includes(text));
}

describe('peerster grade', requires('go', 'sandbox'), () => {
  test('grade scores correct, broken and hostile submissions and leaves no files or processes behind', async () => {
    const directory = newDirectory();
    const expected = makeClass(buildGoNode());
    for (const [path, { writeSubmission }] of Object.entries(expected)) {
      mkdirSync(join(directory, 'class', path), { recursive: true });
      writeSubmission(join(directory, 'class', path));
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
          [expect.stringMatching(total), String(MAX_POINTS), expect.stringMatching(reason)],
        ]),
      ),
    );
    expect(hashOf(join(directory, 'class'))).toBe(before);
    expect(readdirSync(join(directory, 'tmp'))).toEqual([]);
    expect(processesWith(directory)).toEqual([]);
    // sandbox-escape.test.ts briefly runs the same detached process. A leaked one would sleep for over an hour.
    await expect.poll(() => processesWith('sleep 4242')).toEqual([]);
  }, 600_000);
});

test('if grading is interrupted, finished submissions keep their grades, even if they all hit the same build error', async () => {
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
  for (const shown of ['3/4', '3 already graded and unchanged, 1 to grade']) {
    const command = new TestProcess(process.execPath, [...argv, ...commands]);
    await command.until(({ stdout }) => stdout.includes(shown));
    expect(await command.stop('SIGINT')).toBe(1);
    expect(command.stderr).toContain('interrupted after grading 3 of 4 submissions');
    const totals = Object.values(readCsv(join(directory, 'grades/grades.csv'))).map((cells) => cells.at(-5));
    expect(totals).toEqual(['0', '0', '0', '']);
  }
}, 60_000);

test('the grader keeps the results of completed runs if a later run fails to start', async () => {
  const directory = newDirectory();
  const node = `sh -c 'mkdir ${directory}/started && exec "$@"' sh ${PEERSTER_AS_EXTERNAL.node}`;
  const program = { ...PEERSTER_AS_EXTERNAL, node };
  const scenario = { ...parseNetworkFile('nodes: 1', 'network.yaml'), programs: [{ nodes: ['*'], program }] };
  const networks = [{ name: 'one', scenario, seed: 1, runs: 3 }];
  writeWorkerFile(directory, 'job', { networks, checks: [], year: undefined, program });
  await runWorker(directory, new AbortController().signal);
  const { failure, networks: results } = readWorkerFile(directory, 'observed');
  expect([failure, results]).toMatchObject([undefined, [{ startFailure: expect.any(String), runs: [{ seed: 1 }] }]]);
});

/** Grades a single submission with the given build and start commands, and returns the result. */
async function gradeProgram(
  changes: Partial<ExternalProgram>,
  writeSubmission: SubmissionWriter = () => {},
  grading = 'networks: []\nrequirements: { G5: 1 }',
  signal = new AbortController().signal,
  skippedLink?: string,
) {
  const directory = newDirectory();
  writeSubmission(directory);
  const supervisor = SupervisorClient.open(PROGRAM);
  onTestFinished(() => supervisor.close());
  const options = {
    ...{ supervisor, scratch: directory, isSandboxed: false, signal },
    grading: parseGradingFile(grading, 'grading.yaml', () => ''),
    workerCommand: () => ['false'],
    createProgram: (directory: string) => shellProgram('true', { directory, ...changes }),
  };
  const submission = { name: 'ann', path: directory, directory, problem: undefined, skippedLink };
  return gradeSubmission({ submission, fingerprint: '', cachedResult: undefined }, undefined, options);
}

test('a submission that fails to build needs review if a link in its archive was skipped', async () => {
  const build = (link?: string) => gradeProgram({ build: ['exit 1'] }, undefined, undefined, undefined, link);
  expect((await build()).isGraderFailure).toBeUndefined();
  const result = await build('wire.h');
  expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([
    expect.stringMatching(/^the link wire\.h was not extracted, and the program failed \(cannot build/),
    true,
    false,
  ]);
});

test('a submission is not built if grading was interrupted while its files were being prepared', async () => {
  const marker = join(newDirectory(), 'built');
  const graded = gradeProgram({ build: [`touch ${marker}`] }, undefined, undefined, AbortSignal.abort());
  await expect(graded).rejects.toThrow('aborted');
  expect(existsSync(marker)).toBe(false);
});

test('a "no space left" build error counts against the submission if the disk has free space', async () => {
  const { failure, isGraderFailure } = await gradeProgram({
    build: ['echo "write main.o: no space left on device"; exit 1'],
  });
  expect([failure, isGraderFailure]).toEqual([expect.stringMatching(/^cannot build/), undefined]);
});

test('a missing tool or an unreachable package registry counts as a grader failure', async () => {
  const missingTool = await gradeProgram({ build: ['gocc -o Peerster .'] });
  expect([missingTool.failure, shouldRetry(missingTool)]).toEqual([
    expect.stringContaining('gocc is not installed on this machine'),
    true,
  ]);
  expect((await gradeProgram({ client: 'pythn send.py' })).failure).toContain('pythn is not installed on this machine');
  const fetch = ['echo no network; exit 1'];
  const offline = await gradeProgram({ fetch });
  expect([offline.failure, offline.isGraderFailure]).toEqual([
    expect.stringMatching(/^cannot fetch the dependencies of .*: no network/),
    true,
  ]);
  expect(shouldRetry(offline)).toBe(false);
});

test('a build that needs a missing system library or tool counts as a grader failure', async () => {
  const buildFails = (output: string, writeSubmission?: SubmissionWriter) =>
    gradeProgram({ build: [`cat << END\n${output}\nEND\nexit 1`] }, writeSubmission);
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

test("the grader uses the submission's Makefile to build the configured executable, and reports a grader failure if that executable is missing", async () => {
  const makefile = files({ Makefile: 'send:\n\techo exit > send && chmod +x send\n' });
  const client = './send {text}';
  expect((await gradeProgram({ client }, makefile)).failure).not.toContain('./send');
  const directory = files({ 'send/main.c': '' });
  const fitting = ['sh {text}', 'java -cp lib:lib/node.jar Node {text}'];
  for (const command of fitting)
    expect((await gradeProgram({ client: command }, files({ 'sh/a': '' }))).failure).not.toContain(
      'the configured commands',
    );
  // `timeout` exits with status 124.
  expect(shouldRetry(await gradeProgram({ client, build: ['exit 124'] }))).toBe(true);
  const script = 'python3 client/send.py {text}';
  for (const changes of [{ client }, { client, build: ['true'] }, { client: script }, { build: ['./build.sh'] }]) {
    const result = await gradeProgram(changes, directory);
    expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([
      expect.stringMatching(/^the configured commands do not work for this submission: .*\/(?:send|build\.sh)/),
      true,
      false,
    ]);
  }
});

test('the grader asks for explicit commands instead of deducting points if it cannot determine how to build the node', async () => {
  const source = 'flag("-gossipAddr=");\n';
  const asked = 'add the commands to a grading file, for example programs: { student: "ann"';
  const two = files({ 'a.py': 'add("--gossipAddr")', 'b.py': 'add("--gossipAddr")' });
  for (const [writeSubmission, reason, commands] of [
    [
      files({ 'src/node.c': source }),
      'cannot determine how to build the node in src/node.c',
      'build: make, node: ./node, client: ./client',
    ],
    [two, 'found more than one Python file that defines -gossipAddr: a.py, b.py', 'node: "python3 a.py"'],
  ] as const) {
    const result = await gradeProgram({ node: '' }, writeSubmission);
    expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([
      `${reason}; ${asked}, ${commands} }`,
      true,
      false,
    ]);
  }
});

test('tools that a submission installs are on the PATH for configured commands, but not while dependencies are downloaded', async () => {
  const writeSubmission: SubmissionWriter = (directory) => {
    files({ 'tools/python4': '#!/bin/sh\n' })(directory);
    chmodSync(join(directory, 'tools/python4'), 0o755);
  };
  const commands = { fetch: ['! command -v python4'], build: ['python4'], node: 'python4 {gossip} {name} {peers}' };
  for (const isSandboxed of isAvailable('sandbox') ? [false, true] : [false]) {
    const { failure } = await gradeProgram({ bin: 'tools', ...commands, isSandboxed }, writeSubmission);
    // The worker command in these tests is `false`, so this error means that the build succeeded.
    expect(failure).toMatch(/not caused by the submission: exit status 1$/);
  }
});

test('the grader asks for a client command instead of deducting points if it cannot determine how to build the client', async () => {
  const writeSubmission = files({ 'client/client.c': 'flag("-UIPort="); flag("-msg=");\n' });
  const result = await gradeProgram({}, writeSubmission, GRADING);
  const unknown =
    /^cannot determine whether or how to build the client from client\/client\.c; .*programs: \{ student: "ann", client: \.\/client\/client \}/;
  expect([result.failure, result.isGraderFailure, shouldRetry(result)]).toEqual([
    expect.stringMatching(unknown),
    true,
    false,
  ]);
  expect(await gradeProgram({}, undefined, GRADING)).toMatchObject({
    failure: expect.stringMatching(/^cannot find a client .*programs: \{ student: "ann", client: /),
    isGraderFailure: true,
  });
  // No client is needed for conformance checks, which use Peerster's client, or for nodes that use the 2021 protocol.
  expect(await gradeProgram({})).not.toHaveProperty('needsCommands');
  expect((await gradeProgram({ interface: 'http' }, writeSubmission, GRADING)).failure).not.toMatch(unknown);
});

test('a Python dependency that would run code during installation counts as a grader failure', async () => {
  const writeSubmission = files({
    'main.py': 'add_argument("--UIPort")\nadd_argument("--gossipAddr")\n',
    'requirements.txt': '-e .\n',
  });
  const result = await gradeProgram({ node: '' }, writeSubmission);
  expect([result.failure, result.isGraderFailure]).toEqual([
    expect.stringMatching(/^requirements\.txt requires -e \., /),
    true,
  ]);
});

test("configured commands run in the submission's root directory if their paths are relative to it", async () => {
  const source = {
    'src/node.py':
      '#!/usr/bin/env python3\n# --UIPort --gossipAddr\nadd_argument("--UIPort")\nadd_argument("--gossipAddr")\n',
  };
  const Makefile = 'bin/node:\n\tmkdir bin && echo exit > bin/node && chmod +x bin/node\n';
  const writeSubmission: SubmissionWriter = (directory) => {
    files({ ...source, Makefile })(directory);
    chmodSync(join(directory, 'src/node.py'), 0o755);
  };
  for (const node of ['./src/node.py', './bin/node'])
    expect((await gradeProgram({ node }, writeSubmission)).failure).not.toContain(
      'the configured commands do not work',
    );
});

test('the grader builds from source even if the submission includes a stale executable', requires('go'), async () => {
  const source =
    'package main\n\nimport "flag"\n\nfunc main() { flag.String("UIPort", "", ""); flag.String("gossipAddr", "", "") }\n';
  for (const directory of ['', 'src/']) {
    const writeSubmission = files({ [`${directory}main.go`]: source, Peerster: 'It does not run.' });
    const { failure, steps } = await gradeProgram({ node: './Peerster' }, writeSubmission);
    expect([failure, steps[0]]).toEqual([
      expect.not.stringContaining('the configured commands'),
      expect.stringContaining('found a Go node'),
    ]);
  }
});

test(
  "a configured build command can use the submission's Go dependencies inside the sandbox",
  requires('go', 'sandbox'),
  async () => {
    const writeSubmission = files({
      Makefile: 'all:\n\tcd app && go build -o ../node ./cmd\n',
      'app/go.mod': 'module app\n\ngo 1.16\n\nrequire example.org/dep v0.0.0\n\nreplace example.org/dep => ./dep\n',
      'app/cmd/main.go':
        'package main\n\nimport (\n\t"flag"\n\t_ "example.org/dep"\n)\n\nfunc main() { flag.String("gossipAddr", "", "") }\n',
      'app/dep/go.mod': 'module example.org/dep\n',
      'app/dep/dep.go': 'package dep\n',
    });
    const build = ['cat app/vendor/modules.txt && make'];
    for (const client of [undefined, './node {text}'])
      expect((await gradeProgram({ build, client, isSandboxed: true }, writeSubmission)).failure).not.toContain(
        'cannot build',
      );
    // Without a sandbox, the build has network access, so the dependencies are not vendored.
    expect((await gradeProgram({ build: ['! test -e app/vendor'] }, writeSubmission)).failure).not.toContain(
      'cannot build',
    );
  },
);

test('the grader suggests --profile 2021 instead of failing a node that uses the 2021 protocol', async () => {
  const { failure, isGraderFailure } = await gradeProgram({ interface: 'http', node: './peer', client: undefined });
  expect([failure, isGraderFailure]).toEqual([expect.stringContaining('use --profile 2021 to grade it'), true]);
});

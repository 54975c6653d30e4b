// Tests the grading queue's scheduling and retries, and the cache of submission results.

import { readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import type { QueuedSubmission } from '../../../src/coursework/grader/grade-submission.js';
import { REJECTED_FLAG, runMonitored } from '../../../src/coursework/grader/grade-submission.js';
import { defaultGradingFile, parseGradingFile } from '../../../src/coursework/grader/grading-file.js';
import { GradingQueue } from '../../../src/coursework/grader/grading-queue.js';
import { mergeObservations } from '../../../src/coursework/grader/regrading.js';
import { hashGradingInputs, ResultStore } from '../../../src/coursework/grader/result-store.js';
import type { SubmissionResult } from '../../../src/coursework/grader/submission-result.js';
import { copyDirectory } from '../../../src/testbed/builds/build-program.js';
import { MachineMonitor } from '../../../src/testbed/checker/machine/machine-monitor.js';
import type { Outcome } from '../../../src/testbed/checker/result.js';
import { requires } from '../../support/requires.js';
import { gradedRun, IDLE_MACHINE, submissionResult } from '../../support/submission-result.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const candidate = (name: string, cachedResult?: SubmissionResult): QueuedSubmission => ({
  submission: { name, path: name, directory: name, problem: undefined },
  fingerprint: 'f',
  cachedResult,
});

const invalid = (name: string): SubmissionResult =>
  submissionResult(name, { networks: [{ name: 'ring', runs: [gradedRun('INVALID')] }] });

/**
 * Creates a queue with a fake grader and records its calls. `results` lists, for each submission, the outcome of each
 * successive attempt.
 */
function makeQueue(
  results: Readonly<Record<string, readonly (SubmissionResult | Error)[]>>,
  signal = new AbortController().signal,
) {
  const started: string[] = [];
  const final = new Map<string, SubmissionResult>();
  let running = 0;
  let maxConcurrency = 0;
  const queue = new GradingQueue({
    jobs: 2,
    signal,
    grade: async ({ submission: { name } }, before) => {
      maxConcurrency = Math.max(maxConcurrency, ++running);
      const isAlone = running === 1;
      const times = started.filter((each) => each.startsWith(name)).length;
      started.push(`${name}${before === undefined ? '' : isAlone ? ' again, alone' : ' again'}`);
      await Promise.resolve();
      running--;
      const result = results[name]?.[times] ?? submissionResult(name);
      if (result instanceof Error) throw result;
      return result;
    },
    onResult: (result, isFinal) => void (isFinal && final.set(result.submission, result)),
  });
  return { queue, started, final, getMaxConcurrency: () => maxConcurrency };
}

describe('GradingQueue', () => {
  test('GradingQueue grades submissions in order and limits concurrency to the number of jobs', async () => {
    const { queue, started, final, getMaxConcurrency } = makeQueue({});
    await queue.run(['ann', 'bob', 'cleo'].map((name) => candidate(name)));
    expect([started, [...final.keys()], getMaxConcurrency()]).toEqual([
      ['ann', 'bob', 'cleo'],
      ['ann', 'bob', 'cleo'],
      2,
    ]);
  });

  test('GradingQueue retries an inconclusive submission, with nothing else running, until the result is conclusive', async () => {
    const { queue, started, final } = makeQueue({ ann: [invalid('ann'), invalid('ann')] });
    await queue.run(['ann', 'bob', 'cleo'].map((name) => candidate(name)));
    expect(started).toEqual(['ann', 'bob', 'cleo', 'ann again, alone', 'ann again, alone']);
    expect(final.get('ann')).toEqual(submissionResult('ann'));
  });

  test('GradingQueue stops retrying an inconclusive submission after three retries', async () => {
    const { queue, started, final } = makeQueue({ ann: Array.from({ length: 9 }, () => invalid('ann')) });
    await queue.run([candidate('ann')]);
    expect(started).toHaveLength(4);
    expect(final.get('ann')).toEqual(invalid('ann'));
  });

  test('GradingQueue keeps the earlier result if the submission fails to start during a retry', async () => {
    const failed = submissionResult('ann', { failure: 'n1 has ended' });
    const { queue, final } = makeQueue({ ann: [invalid('ann'), failed, failed, failed] });
    await queue.run([candidate('ann')]);
    expect(final.get('ann')).toEqual(invalid('ann'));
  });

  test('GradingQueue retries a timed-out submission once and accepts a second timeout as final', async () => {
    const late = submissionResult('ann', { failure: 'not ready after 15 s', isTimedOut: true });
    const { queue, started, final } = makeQueue({ ann: [late, late] });
    await queue.run([candidate('ann')]);
    expect(started).toEqual(['ann', 'ann again, alone']);
    expect(final.get('ann')?.failure).toBe('not ready after 15 s');
  });

  test('GradingQueue does not accept a timeout as final if the machine prevented every retry', async () => {
    const stalled = submissionResult('ann', { failure: 'overloaded', isGraderFailure: true });
    const { queue, final } = makeQueue({
      ann: [submissionResult('ann', { isTimedOut: true }), stalled, stalled, stalled],
    });
    await queue.run([candidate('ann')]);
    expect(final.get('ann')).toEqual(stalled);
  });

  test("GradingQueue skips the first attempt and goes straight to a retry if a submission's cached result is inconclusive", async () => {
    const { queue, started } = makeQueue({});
    await queue.run([candidate('ann', invalid('ann'))]);
    expect(started).toEqual(['ann again, alone']);
  });

  test('GradingQueue grades the remaining submissions if grading one submission throws an error', async () => {
    const { queue, final } = makeQueue({ ann: Array.from({ length: 4 }, () => new Error('EACCES')) });
    await queue.run(['ann', 'bob'].map((name) => candidate(name)));
    expect(final.get('ann')).toMatchObject({ isGraderFailure: true, failure: 'cannot grade the submission: EACCES' });
    expect(final.get('bob')).toEqual(submissionResult('bob'));
  });

  test('GradingQueue starts no further submissions after it is aborted', async () => {
    const stop = new AbortController();
    const { queue, started } = makeQueue({}, stop.signal);
    const run = queue.run(['ann', 'bob', 'cleo'].map((name) => candidate(name)));
    stop.abort();
    await run;
    expect(started).toEqual(['ann', 'bob']);
  });
});

test.each([
  [[400], 'not ready'],
  [[16_000], 'the machine was overloaded'],
  [[2_000, 2_000, 2_000], 'the machine was overloaded'],
])('runMonitored reports a 15 s timeout after stalls of %j ms as "%s"', async (stalls, message) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => ++now);
  // Ignore the load of the machine that runs this test.
  const report = vi.spyOn(MachineMonitor.prototype, 'report');
  report.mockReturnValue(IDLE_MACHINE);
  onTestFinished(() => {
    report.mockRestore();
    clock.mockRestore();
    vi.useRealTimers();
  });
  const step = async () => {
    for (const stall of stalls) {
      now += stall;
      vi.advanceTimersToNextTimer();
    }
    if (stalls.length === 1) throw new PeersterError('PROGRAM_FAILED', 'not ready', { timedOut: 'yes' });
  };
  await expect(runMonitored(15_000, step, () => 'other')).rejects.toThrow(message);
});

const { path: root, write } = makeTestDirectory();

test('ResultStore returns a result only if the submission name and fingerprint match', () => {
  const directory = join(root, 'results');
  const store = new ResultStore(directory);
  for (const name of ['Ann Lee', 'Ann/Lee', 'ann lee', '../up']) store.write(submissionResult(name));
  expect(store.read('Ann Lee', 'f')).toEqual(submissionResult('Ann Lee'));
  expect(store.read('../up', 'f')?.submission).toBe('../up');
  expect(store.read('Ann Lee', 'other')).toBeUndefined();
  expect(store.read('Bob', 'f')).toBeUndefined();
  expect(readdirSync(directory)).toHaveLength(4);
  store.write(
    submissionResult('Ann Lee', {
      failure: 'the configured commands do not work',
      isGraderFailure: true,
      isPermanent: true,
    }),
  );
  expect(store.read('Ann Lee', 'f')).toBeUndefined();
});

test('ResultStore ignores a corrupt result file', () => {
  const directory = join(root, 'damaged');
  const store = new ResultStore(directory);
  store.write(submissionResult('ann'));
  writeFileSync(join(directory, readdirSync(directory)[0] as string), '{"submission":"ann"');
  expect(store.read('ann', 'f')).toBeUndefined();
});

test('hashGradingInputs depends on the files, networks, commands and grader, but not on points or paths', async () => {
  const gradingOf = (text: string) => parseGradingFile(text, 'grading.yaml', () => '');
  const conditions = { grading: gradingOf(defaultGradingFile()), isSandboxed: true, program: 'p' };
  const submissionIn = (directory: string) => ({ name: 'ann', path: directory, directory, problem: undefined });
  const [directory, copy] = ['ann', 'copy'].map((name) => dirname(write(`${name}/main.go`, 'package main'))) as [
    string,
    string,
  ];
  const fingerprint = await hashGradingInputs(submissionIn(directory), conditions);
  const otherPoints = gradingOf(
    `${defaultGradingFile().replace('points: 12', 'points: 4').replace('M1: 10', 'M1: 10, G2: 8')}waive: O8`,
  );
  expect(await hashGradingInputs(submissionIn(copy), { ...conditions, grading: otherPoints })).toBe(fingerprint);
  const otherNetworks = gradingOf(defaultGradingFile().replace('loss: 20%', 'loss: 21%'));
  const changed = [
    { grading: otherNetworks },
    { grading: { ...conditions.grading, commands: { node: './node' } } },
    { isSandboxed: false },
    { program: 'q' },
  ];
  for (const change of changed)
    expect(await hashGradingInputs(submissionIn(directory), { ...conditions, ...change })).not.toBe(fingerprint);
  write('copy/main.go', 'package node');
  expect(await hashGradingInputs(submissionIn(copy), conditions)).not.toBe(fingerprint);
});

// macOS cannot create such a file.
test(
  'fingerprinting and copying a submission tolerate a file name that is not valid UTF-8',
  requires('linux'),
  async () => {
    const directory = dirname(write('latin/main.go', 'package main'));
    writeFileSync(Buffer.concat([Buffer.from(join(directory, 'r')), Buffer.from([0xe9])]), '');
    const conditions = {
      grading: parseGradingFile(defaultGradingFile(), '', () => ''),
      isSandboxed: true,
      program: 'p',
    };
    expect(
      await hashGradingInputs({ name: 'ann', path: directory, directory, problem: undefined }, conditions),
    ).toMatch(/^\w+$/);
    await copyDirectory(directory, join(root, 'copied'));
    expect(readdirSync(join(root, 'copied'))).toEqual(['main.go']);
  },
);

test('mergeObservations replaces the results of networks that were run again and keeps the other results', () => {
  const network = (name: string, outcome: Outcome) => ({ name, runs: [gradedRun(outcome)] });
  const conformance = { requirements: [] } as unknown as NonNullable<SubmissionResult['conformance']>;
  const before = submissionResult('ann', {
    networks: [network('ring', 'INVALID'), network('star', 'PASS')],
    conformance,
  });
  const observed = {
    failure: undefined,
    networks: [network('ring', 'FAIL')],
    conformance: undefined,
  };
  expect(mergeObservations(before, observed)).toEqual({
    ...observed,
    networks: [network('ring', 'FAIL'), network('star', 'PASS')],
    conformance,
  });
});

test.each([
  ['flag provided but not defined: -rtimer', true],
  ['main.py: error: unrecognized arguments: -antiEntropy=1', true],
  ['main.py: error: the following arguments are required: --rtimer', true],
  ["unknown shorthand flag: 'U' in -UIPort=1", true],
  ['Unknown argument: gossipAddr', true],
  ['flag provided but not defined: -dest', false],
  ['panic: unknown peer: name', false],
])('REJECTED_FLAG classifies %j as a detection failure: %s', (output, isRejection) => {
  expect(REJECTED_FLAG.test(output)).toBe(isRejection);
});

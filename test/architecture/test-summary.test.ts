// Tests scripts/check/summary.mjs, which decides whether `make test` and CI pass.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { newDirectory } from '../support/test-directory.js';
import { ROOT } from './sources.js';

/** Runs the script on a directory with the given files, on a machine without Python and Go. */
function summarize(args: readonly string[], files: Readonly<Record<string, string>>, CI = '') {
  const cwd = newDirectory();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const argv = [join(ROOT, 'scripts/check/summary.mjs'), '.', ...args];
  const { status, stdout } = spawnSync(process.execPath, argv, { cwd, env: { CI, PATH: cwd }, encoding: 'utf8' });
  return { status, stdout, failures: stdout.match(/(?<=^FAIL {2}).*/gm), totals: stdout.trimEnd().split('\n').at(-1) };
}

function vitestReport(status: string, ...tests: readonly object[]): string {
  const assertionResults = tests.map((result) => ({ ancestorTitles: [], tags: [], meta: {}, ...result }));
  return JSON.stringify({ testResults: [{ name: 'a.test.ts', status, assertionResults }] });
}

function junitReport(tests: Readonly<Record<string, string>>): string {
  const cases = Object.entries(tests).map(
    ([name, body]) => `<testcase classname="a" name="${name}">${body}</testcase>`,
  );
  return `<testsuites><testsuite>${cases.join('')}</testsuite></testsuites>`;
}

describe('the test summary', () => {
  test('the summary names failed checks, failed tests, files that did not load and runners that crashed', {
    tags: ['slow'],
  }, () => {
    const summary = summarize(
      ['test-empty', 'format', 'types', 'test-unit', 'test-broken', 'test-crashed', 'test-python'],
      {
        'test-empty.passed': '',
        'format.passed': '',
        'test-unit.json': vitestReport(
          'failed',
          { title: 'adds', status: 'failed' },
          { title: 'waits', status: 'pending' },
        ),
        'test-broken.json': vitestReport('failed'),
        'test-crashed.xml': junitReport({ first: '' }),
        'test-python.xml': junitReport({ asserts: '<failure/>', raises: '<error/>' }),
      },
    );
    expect(summary).toMatchObject({
      status: 1,
      failures: [
        'make test-empty, which ran no tests',
        'make types',
        'a.test.ts > adds',
        'a.test.ts > waits (its worker exited)',
        'a.test.ts',
        'make test-crashed',
        'a > asserts',
        'a > raises',
      ],
      totals: '2 passed, 8 failed',
    });
  });

  test('the summary counts each test once and ignores the tests that the suite does not select', {
    tags: ['slow'],
  }, () => {
    const extended = { title: 'large', status: 'skipped', tags: ['extended'] };
    const files = {
      'test-fast.passed': '',
      'test-fast.json': vitestReport(
        'passed',
        { title: 'a', status: 'passed' },
        { title: 'b', status: 'skipped' },
        extended,
      ),
      'test-slow.passed': '',
      'test-slow.json': vitestReport(
        'passed',
        { title: 'a, with another temporary path', status: 'skipped' },
        { title: 'b', status: 'passed' },
        extended,
      ),
      'test-go.passed': '',
      'test-go.xml': junitReport({
        short: '',
        long: '<skipped message="skipping in short mode&#xA;--- SKIP: long (0s)"/>',
      }),
    };
    expect(summarize(['--ignore-tag=extended', 'test-fast', 'test-slow', 'test-go'], files, 'true')).toMatchObject({
      status: 0,
      totals: '3 passed, 0 failed',
    });
  });

  test('the summary explains skipped tests, and counts them as failures if CI is set', { tags: ['slow'] }, () => {
    const args = ['--skipped=test-go', 'test-go', 'test-web', 'test-python'];
    const files = {
      'test-web.passed': '',
      'test-web.json': vitestReport('passed', {
        title: 'opens',
        status: 'skipped',
        meta: { skipReason: 'No browser.' },
      }),
      'test-python.passed': '',
      'test-python.xml': junitReport({ grades: '<skipped message="requires go"/>' }),
    };
    const local = summarize(args, files);
    expect(local).toMatchObject({ status: 0, totals: '0 passed, 0 failed, 3 skipped' });
    expect(local.stdout).toMatch(
      /make test-go\nSKIP {2}No browser.\s+a.test.ts > opens\nSKIP {2}requires go\s+a > grades/,
    );
    expect(local.stdout).toContain('Go 1.27 or newer is not available. Install it from https://go.dev/dl/');
    expect(summarize(args, files, 'true')).toMatchObject({ status: 1, totals: '0 passed, 3 failed' });
  });

  test('the summary lets CI skip a test that requires Linux', { tags: ['slow'] }, () => {
    const report = vitestReport('passed', {
      title: 'a',
      status: 'skipped',
      meta: { skipReason: 'Linux is required.' },
    });
    const summary = summarize(['test-a'], { 'test-a.passed': '', 'test-a.json': report }, 'true');
    expect(summary).toMatchObject({ status: 0, totals: '0 passed, 0 failed, 1 skipped' });
  });
});

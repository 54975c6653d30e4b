// Tests scripts/tasks.mk, which backs `make verify CHECK=name` and `make figures FIGURE=name`.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

/** Documentation and source files that may mention a task. */
const FILES = [
  ...readdirSync(ROOT),
  ...['docs', 'scripts', 'bench', 'studies', 'test', 'clients'].flatMap((directory) =>
    readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' }).map((path) => join(directory, path)),
  ),
].filter((path) => /\.(md|ts|mjs|yaml|go|py)$/.test(path) && !path.includes('node_modules'));

const TASKS = readFileSync(join(ROOT, 'scripts/tasks.mk'), 'utf8');

function runMake(...args: string[]) {
  return spawnSync('make', args, { cwd: ROOT, encoding: 'utf8' });
}

/** Returns the arguments with which a task starts Node.js. */
function findScript(name: string): readonly string[] {
  const [, recipe = ''] = new RegExp(`^\\w+-${name}:.*\\n((?:\\t.*\\n)+)`, 'm').exec(TASKS) ?? [];
  return /@node ([^$\n]+)/.exec(recipe)?.[1]?.trim().split(' ') ?? [];
}

describe.each([
  ['verify', 'CHECK', 'verify'],
  ['figures', 'FIGURE', 'figure'],
])('make %s', (target, variable, prefix) => {
  const names: readonly string[] = TASKS.match(new RegExp(`(?<=^${prefix}-)[^:]+`, 'gm')) ?? [];

  test('the Make target lists every task if no task is selected', () => {
    const { status, stdout } = runMake(target, `${variable}=`);
    expect(status).toBe(0);
    expect(stdout.match(/^[a-z-]+(?=\n {4}\S)/gm)).toEqual(names);
  });

  test('the Make target rejects an unknown task and prints the valid names', () => {
    expect(runMake(target, `${variable}=constructor`)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining(`invalid ${variable} value "constructor": must be one of ${names.join(' ')}.`),
    });
  });

  test('every task of the Make target refers to an existing script', () => {
    const paths = names.flatMap(findScript).filter((argument) => /\.(mjs|ts)$/.test(argument));
    expect(paths).not.toEqual([]);
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  test('every task that is mentioned in the documentation or the sources exists', () => {
    const mention = new RegExp(`make ${target} ${variable}=(?!name\\b)([a-z-]+)`, 'g');
    const unknown = FILES.flatMap((path) =>
      [...readFileSync(join(ROOT, path), 'utf8').matchAll(mention)]
        .filter(([, name = '']) => !names.includes(name))
        .map(([command]) => `${path}: ${command}`),
    );
    expect(unknown).toEqual([]);
  });
});

test('the table of long-running checks lists every check with the duration that `make verify` prints', () => {
  const page = readFileSync(join(ROOT, 'docs/development/long-running-checks.md'), 'utf8');
  const rows = [...page.matchAll(/ \| `([a-z-]+)` \| (.+) \|$/gm)].map(([, name, duration]) => [name, duration]);
  const checks = [...TASKS.matchAll(/^## Duration: (.+)\n(?:##.*\n)*verify-([a-z-]+):/gm)];
  expect(Object.fromEntries(rows)).toEqual(Object.fromEntries(checks.map(([, duration, name]) => [name, duration])));
});

describe('task arguments', () => {
  test.each([
    ['clients', '--client=misspelled'],
    ['cluster', 'misspelled'],
    ['engine-agreement', '--only=misspelled'],
    ['exactly-once', '0'],
    ['false-positives', '--concurrency=0'],
    ['false-positives', '--loads=half'],
    ['figures', '--seeds=0'],
    ['fuzz', '10M'],
    ['mutants', 'misspelled'],
    ['scaling', '--only=misspelled'],
    ['screenshots', 'misspelled'],
    ['simulation', '--only=misspelled'],
    ['large-log', '--megabytes=0'],
    ['soak', '--minutes=0'],
    ['studies', 'misspelled'],
    ['upgrade', 'misspelled'],
  ])('%s rejects the argument %s instead of running nothing', { tags: ['slow'] }, (name, argument) => {
    const args = [...findScript(name), argument];
    const { status, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8', timeout: 30_000 });
    expect(stderr).toMatch(/^invalid \S+ value "/);
    expect(status).toBe(2);
  });
});

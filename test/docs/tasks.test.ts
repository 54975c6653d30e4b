// Tests the task catalog in scripts/tasks, which backs Make targets such as `make verify CHECK=name`.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { CATALOG } from '../../scripts/tasks/catalog.mjs';
import { ROOT } from '../architecture/sources.js';

/** Documentation and source files that may mention a task. */
const FILES = [
  ...readdirSync(ROOT),
  ...['docs', 'scripts', 'bench', 'studies', 'test', 'clients'].flatMap((directory) =>
    readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' }).map((path) => join(directory, path)),
  ),
].filter((path) => /\.(md|ts|mjs|yaml|go|py)$/.test(path) && !path.includes('node_modules'));

function runTasks(...args: string[]) {
  return spawnSync(process.execPath, ['scripts/tasks/main.mjs', ...args], { cwd: ROOT, encoding: 'utf8' });
}

describe.each(Object.entries(CATALOG))('make %s', (target, { variable, tasks }) => {
  const names = Object.keys(tasks);

  test('the Make target lists every task if no task is selected', () => {
    const { status, stdout } = runTasks(target, '');
    expect(status).toBe(0);
    expect(stdout.match(/^[a-z-]+(?= \()/gm)).toEqual(names);
  });

  test('the Make target rejects an unknown task and prints the valid names', () => {
    expect(runTasks(target, 'constructor')).toMatchObject({
      status: 2,
      stderr: `invalid ${variable} value "constructor": must be one of ${names.join(', ')}\n`,
    });
  });

  test('every task of the Make target refers to an existing script', () => {
    const paths = Object.values(tasks).flatMap(({ script }) => script.match(/\S+\.(mjs|ts)\b/g) ?? []);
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

describe('task arguments', () => {
  const tasks = { ...CATALOG.verify.tasks, ...CATALOG.figures.tasks };

  test.each([
    ['checker-accuracy', 'misspelled'],
    ['checker-accuracy', '--concurrency=0'],
    ['cluster', 'misspelled'],
    ['engine-agreement', '--only=misspelled'],
    ['exactly-once', '0'],
    ['false-positives', '--concurrency=0'],
    ['false-positives', '--loads=half'],
    ['fuzz', '10M'],
    ['mutants', 'misspelled'],
    ['screenshots', 'misspelled'],
    ['shrinking', 'misspelled'],
    ['simulation', '--only=misspelled'],
    ['soak', '--minutes=0'],
    ['studies', 'misspelled'],
    ['sweep-resume', '--shards=0'],
  ])('%s rejects the argument %s instead of running nothing', (name, argument) => {
    const args = [...(tasks[name]?.script.split(' ') ?? []), argument];
    const { status, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8', timeout: 30_000 });
    expect(stderr).toMatch(/^invalid \S+ value "/);
    expect(status).toBe(2);
  });
});

// Enforces the coding conventions that the linter does not cover.

import { describe, expect, test } from 'vitest';
import { type Source, sourcesIn } from './sources.js';

const SOURCES = sourcesIn('src').filter(({ path }) => !path.startsWith('src/gen/'));
const TESTS = sourcesIn('test').filter(({ path }) => !/^test\/(architecture|gen)\//.test(path));

function findMatches(sources: readonly Source[], pattern: RegExp): readonly string[] {
  return sources.flatMap(({ path, code }) => [...code.matchAll(pattern)].map((match) => `${path}: ${match[0]}`));
}

/** Returns each exported class or type name that is defined more than once, with the files that define it. */
function findDuplicateNames(sources: readonly Pick<Source, 'path' | 'code'>[]): readonly string[] {
  const files = new Map<string, string[]>();
  const definition = /^export (?:declare )?(?:abstract )?(?:const )?(?:class|interface|type|enum) (\w+)/gm;
  for (const { path, code } of sources)
    for (const [, name] of code.matchAll(definition))
      files.set(name as string, [...(files.get(name as string) ?? []), path]);
  return [...files].filter(([, paths]) => paths.length > 1).map(([name, paths]) => `${name}: ${paths.join(', ')}`);
}

describe('coding conventions', () => {
  test('no source or test file uses the any type or suppresses type errors', () => {
    expect(findMatches([...SOURCES, ...TESTS], /\bas any\b|: any\b|<any>/g)).toEqual([]);
    const suppressed = [...SOURCES, ...TESTS].filter(({ text }) =>
      /^\s*\/\/\s*@ts-(ignore|nocheck|expect-error)/m.test(text),
    );
    // The one exception asserts that the client's types reject misspelled names.
    expect(suppressed.map(({ path }) => path)).toEqual(['test/clients/names.test.ts']);
  });

  test('no test uses .only, .skip or .todo', () => {
    expect(findMatches(TESTS, /\b(test|it|describe)\.(only|skip|todo)\b/g)).toEqual([]);
  });

  test('tests use DeepPartial for requests, so that a new field of a nested message breaks no literal', () => {
    expect(findMatches(TESTS, /\bPartial<[\w.]*Request>/g)).toEqual([]);
  });

  test('conditional tests use requires(), which reports the reason for a skip', () => {
    expect(findMatches(TESTS, /\.(runIf|skipIf)\(/g)).toEqual([]);
  });

  test('source files contain no TODO, FIXME or XXX markers', () => {
    expect(SOURCES.filter(({ text }) => /\b(TODO|FIXME|XXX)\b/.test(text)).map(({ path }) => path)).toEqual([]);
  });

  test('every relative import has a .js extension', () => {
    expect(
      SOURCES.flatMap(({ path, text }) =>
        [...text.matchAll(/from '(\.[^']*)'/g)].filter((m) => !m[1]?.endsWith('.js')).map(() => path),
      ),
    ).toEqual([]);
  });

  test('exported classes and types have unique names', () => {
    // The web UI is a separate application with its own view models.
    expect(findDuplicateNames(SOURCES.filter(({ path }) => !path.startsWith('src/web/')))).toEqual([]);
    const duplicates = ['export class Log {', 'export type Log = string;'].map((code, index) => ({
      path: `${index}.ts`,
      code,
    }));
    expect(findDuplicateNames(duplicates)).toEqual(['Log: 0.ts, 1.ts']);
  });
});

import { describe, expect, test } from 'vitest';
import { type Source, sourcesIn } from './sources.js';

const SOURCES = sourcesIn('src').filter(({ path }) => !path.startsWith('src/gen/'));
const TESTS = sourcesIn('test').filter(({ path }) => !path.startsWith('test/architecture/'));

function found(sources: readonly Source[], pattern: RegExp): readonly string[] {
  return sources.flatMap(({ path, code }) => [...code.matchAll(pattern)].map((match) => `${path}: ${match[0]}`));
}

/** Exported names of classes and types that are defined more than once, each with its files. */
function doubleNames(sources: readonly Pick<Source, 'path' | 'code'>[]): readonly string[] {
  const files = new Map<string, string[]>();
  const definition = /^export (?:declare )?(?:abstract )?(?:const )?(?:class|interface|type|enum) (\w+)/gm;
  for (const { path, code } of sources)
    for (const [, name] of code.matchAll(definition))
      files.set(name as string, [...(files.get(name as string) ?? []), path]);
  return [...files].filter(([, paths]) => paths.length > 1).map(([name, paths]) => `${name}: ${paths.join(', ')}`);
}

const CLASS = /^(?:export )?(?:abstract )?class .*?^\}/gms;

/** The fields of a class that get no value when an object is made, or a function. */
function slowFields(code: string): readonly string[] {
  const made = /^ {2}(?:private )?constructor\(.*?^ {2}(\}|\) \{\})$/ms.exec(code)?.[0] ?? '';
  const fields = [...code.matchAll(/^ {2}(?:private |protected |readonly )*(\w+)[?!]?(?:: .*?)?(?: = (.*)|;)$/gm)];
  const isSlow = ([, name, value]: RegExpMatchArray) =>
    value === undefined ? !made.includes(`\n    this.${name} =`) : /^(function|[(<].*=>)/.test(value);
  const assigned = code.matchAll(/\.(\w+) = (?:function|(?:<.*>)?\([^()]*\)(?:: [^=]*)? =>)/g);
  return [...fields.filter(isSlow), ...assigned].map(([, name]) => name as string);
}

describe('the style of the house', () => {
  test('the type checker is never silenced', () => {
    expect(found([...SOURCES, ...TESTS], /\bas any\b|: any\b|<any>/g)).toEqual([]);
    const silenced = [...SOURCES, ...TESTS].filter(({ text }) =>
      /^\s*\/\/\s*@ts-(ignore|nocheck|expect-error)/m.test(text),
    );
    expect(silenced.map(({ path }) => path)).toEqual([]);
  });

  test('no test is left out and none runs alone', () => {
    expect(found(TESTS, /\b(test|it|describe)\.(only|skip|todo)\b/g)).toEqual([]);
  });

  // Why: src/core/tsconfig.json.
  test('each field in the core has a value once its object is made, and none is a function', () => {
    const classes = SOURCES.filter(({ path }) => path.startsWith('src/core/')).flatMap(
      ({ code }) => code.match(CLASS) ?? [],
    );
    expect(classes.length).toBeGreaterThan(50);
    expect(classes.flatMap(slowFields)).toEqual([]);
    const body = [
      'a: A | undefined;',
      'b = () => 1;',
      'c = 0;',
      'd: D;',
      'constructor() {',
      '  this.d = d;',
      '  d.e = (x) => x;',
      '}',
    ];
    expect(slowFields(`class {\n  ${body.join('\n  ')}\n}`)).toEqual(['a', 'b', 'e']);
  });

  // Why: docs/decisions/large-networks.md. `incarnation` keeps only networks with disks alive, and these were no faster without it.
  test('object literals of a run have no getters, but for one', () => {
    const ofRuns = SOURCES.filter(({ path }) => /^src\/(core|testbed\/(?!checker)\w+)\//.test(path));
    expect(found(ofRuns, /(?<= {4})[gs]et \w+(?=\()/g)).toEqual([
      'src/testbed/engines/emulated/emulated-engine.ts: get incarnation',
    ]);
  });

  test('nothing is left for later in the sources', () => {
    expect(SOURCES.filter(({ text }) => /\b(TODO|FIXME|XXX)\b/.test(text)).map(({ path }) => path)).toEqual([]);
  });

  test('directories are made by ensureDirectory, which returns in every file system', () => {
    expect(found(SOURCES, /\bmkdir(Sync)?\([^;]*recursive/g)).toEqual([]);
  });

  test('a source that imports a file says its ending', () => {
    expect(
      SOURCES.flatMap(({ path, text }) =>
        [...text.matchAll(/from '(\.[^']*)'/g)].filter((m) => !m[1]?.endsWith('.js')).map(() => path),
      ),
    ).toEqual([]);
  });

  test('no exported class or type has the name of another one', () => {
    // The web UI is a separate application with its own view models.
    expect(doubleNames(SOURCES.filter(({ path }) => !path.startsWith('src/web/')))).toEqual([]);
    const twice = ['export class Log {', 'export type Log = string;'].map((code, index) => ({
      path: `${index}.ts`,
      code,
    }));
    expect(doubleNames(twice)).toEqual(['Log: 0.ts, 1.ts']);
  });
});

// Checks the dependencies and the third-party license notices of the published npm package.

import { readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';

const DIST = join(ROOT, 'dist');
/** Libraries that the project is required to use. They are listed in "dependencies" although they are bundled. */
const REQUIRED_PACKAGES = ['nice-grpc', '@grpc/grpc-js', '@grpc/proto-loader', 'winston'];

/** Returns the import specifiers in the built JavaScript files. */
async function findCodeImports(): Promise<readonly string[]> {
  const files = readdirSync(DIST, { recursive: true, encoding: 'utf8' }).filter((file) => /\.c?js$/.test(file));
  const { metafile } = await build({
    entryPoints: files.map((file) => join(DIST, file)),
    bundle: true,
    external: ['*'],
    platform: 'node',
    format: 'esm',
    outdir: 'unused',
    write: false,
    metafile: true,
    logLevel: 'error',
  });
  return Object.values(metafile.inputs).flatMap(({ imports }) => imports.map(({ path }) => path));
}

/** Returns the import specifiers in the type declarations that are reachable from `entries`. */
function findTypeImports(entries: readonly string[]): readonly string[] {
  const files = new Set(entries);
  const specifiers: string[] = [];
  for (const file of files) {
    // Find imports with a regular expression, because esbuild discards type-only imports.
    const code = readFileSync(file, 'utf8').replaceAll(/\/\*.*?\*\//gs, '');
    for (const specifier of code.match(/(?<=\b(?:from |import[ (])['"])[^'"]+/g) ?? []) {
      specifiers.push(specifier);
      if (specifier.startsWith('.')) files.add(join(dirname(file), specifier.replace(/\.js$/, '.d.ts')));
    }
  }
  return specifiers;
}

test('package.json makes users install exactly the packages that the built files import', async () => {
  const { dependencies, peerDependencies, exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const entries = Object.values<{ types?: string }>(exports).flatMap(({ types }) => (types ? join(ROOT, types) : []));
  const imported = [...(await findCodeImports()), ...findTypeImports(entries)]
    .filter((specifier) => !specifier.startsWith('.') && !isBuiltin(specifier))
    .map((specifier) => specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/'));
  expect(new Set([...imported, ...REQUIRED_PACKAGES])).toEqual(
    new Set(Object.keys({ ...dependencies, ...peerDependencies })),
  );
});

describe('third-party notices', () => {
  function readNotice(name: string): string | undefined {
    const notices = readFileSync(join(ROOT, 'dist/THIRD-PARTY-NOTICES.txt'), 'utf8').split(/^={80}\n/m);
    return notices.find((notice) => notice.startsWith(`${name} `));
  }

  test.each([
    ['the program', 'commander'],
    ['a transitive dependency of the program', 'logform'],
    ['the web page', 'preact'],
    ['the layout worker of the web page', 'd3-force'],
  ])('the third-party notices include the license file of a package in %s', (_, name) => {
    expect(readNotice(name)).toContain(readFileSync(join(ROOT, 'node_modules', name, 'LICENSE'), 'utf8').trim());
  });

  test('the third-party notices include the copyright and standard license texts of a package without a license file', () => {
    const notice = readNotice('@bufbuild/protobuf');
    expect(notice).toMatch(/Copyright .* Buf Technologies/);
    expect(notice).toContain('TERMS AND CONDITIONS FOR USE, REPRODUCTION, AND DISTRIBUTION');
    expect(notice).toContain('Redistribution and use in source and binary forms');
  });

  test('the third-party notices omit packages that are not bundled', () => {
    expect(readNotice('esbuild')).toBeUndefined();
  });
});

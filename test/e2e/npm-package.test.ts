// Checks the dependencies and the third-party license notices of the published npm package.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { newDirectory } from '../support/test-directory.js';

describe('npm pack', () => {
  test('npm pack omits the dependencies that no packed file imports and leaves package.json unchanged', () => {
    const project = newDirectory();
    const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
      scripts: Record<string, string>;
    };
    const imported = ['@scope/static', 'dynamic', 'required', 'side-effect', 'types-only', 'winston'];
    const manifest = JSON.stringify({
      name: 'example',
      version: '1.0.0',
      files: ['dist'],
      exports: { '.': { types: './dist/index.d.ts', default: './dist/index.js' }, './package.json': './package.json' },
      scripts: { postpack: scripts['postpack'] },
      dependencies: Object.fromEntries([...imported, 'bundled', 'internal-types'].map((name) => [name, '1.0.0'])),
    });
    const files = {
      'package.json': manifest,
      'dist/index.js': `export * from '@scope/static/sub'; import 'side-effect'; export const f = () => import('dynamic');`,
      'dist/program.cjs': `exports.f = () => require('required'); exports.text = "require('bundled')";`,
      'dist/index.d.ts': `export * from './public.js';`,
      'dist/public.d.ts': `export type { T } from 'types-only';`,
      'dist/internal.d.ts': `export type { T } from 'internal-types';`,
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(project, path)), { recursive: true });
      writeFileSync(join(project, path), text);
    }
    symlinkSync(join(ROOT, 'scripts'), join(project, 'scripts'));
    const destination = newDirectory();

    execFileSync('npm', ['pack', '--pack-destination', destination], { cwd: project, stdio: 'pipe' });

    const packed = execFileSync('tar', ['-xzOf', join(destination, 'example-1.0.0.tgz'), 'package/package.json']);
    expect(Object.keys((JSON.parse(packed.toString()) as { dependencies: object }).dependencies)).toEqual(imported);
    expect(readFileSync(join(project, 'package.json'), 'utf8')).toBe(manifest);
  });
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

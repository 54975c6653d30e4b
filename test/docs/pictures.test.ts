import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

const SCRIPTS = readdirSync(join(ROOT, 'scripts'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.mjs') && name !== 'media/pictures.mjs')
  .map((name) => [name, readFileSync(join(ROOT, 'scripts', name), 'utf8')] as const)
  .filter(([, text]) => text.includes('loadCharts('));

/** Nothing else notices: these scripts are no part of the program, and take minutes. */
test.each(SCRIPTS)('scripts/%s finds in src/testbed/report what it draws with', async (_name, text) => {
  const [, named = '', files = ''] = /(?:\{(.*)\}|charts) = await loadCharts\((.*)\)/.exec(text) ?? [];
  const used = [
    ...named.split(/\W+/),
    ...Array.from(text.matchAll(/charts\.(\w+)/g), ([, name]) => name as string),
  ].filter(Boolean);
  const modules = await Promise.all(
    [...files.matchAll(/'([^']+)'/g)].map(([, file]) => import(join(ROOT, 'src/testbed/report', `${file}.ts`))),
  );
  expect(used).not.toEqual([]);
  expect(used.filter((name) => modules.every((module) => module[name] === undefined))).toEqual([]);
});

// Checks the links, repository paths and Make targets in the Markdown files, and the images in docs/media.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { formatReadmeResults } from '../../bench/harness/comparison-report.js';
import { listPages } from '../../docs/.vitepress/sidebar.mjs';
import { formatCommandHints } from '../../src/testbed/demo/command-hints.js';
import { escapeMarkup } from '../../src/text/escape.js';
import { ROOT } from '../architecture/sources.js';
import { anchorsOf, withoutCodeBlocks } from './markdown.js';

/** The pages outside docs: those at the top level, and the READMEs and tours next to the code. */
const OTHER_PAGES = [
  ...readdirSync(ROOT).filter((name) => name.endsWith('.md')),
  ...['clients', 'scripts', 'src', 'test'].flatMap((directory) =>
    readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' })
      .filter((path) => /(^|\/)[A-Z]+\.md$/.test(path) && !/(^|\/)(\.|node_modules)/.test(path))
      .map((path) => join(directory, path)),
  ),
];
const PAGES: readonly string[] = [...OTHER_PAGES, ...listPages().map((page) => join('docs', page))];
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

describe.each(PAGES)('%s', (path) => {
  const page = read(path);

  test('the page has no broken relative links or anchors', () => {
    const targets = [...withoutCodeBlocks(page).matchAll(/\]\(([^)\s]+)\)/g)]
      .map(([, target]) => target as string)
      .filter((target) => !/^https?:/.test(target));
    const missing = [...new Set(targets)].filter((target) => {
      const [file, anchor] = target.split('#') as [string, string | undefined];
      const full = file === '' ? path : join(dirname(path), file);
      if (!existsSync(join(ROOT, full))) return true;
      return anchor !== undefined && !anchorsOf(read(full)).includes(anchor);
    });
    expect(missing).toEqual([]);
  });

  test('the page mentions only repository paths that exist', () => {
    const paths = [...page.matchAll(/`((?:src|test|core|docs|scripts|bench|studies)\/[\w./-]+)`/g)].map(
      ([, mentioned = '']) => mentioned,
    );
    const exists = (mentioned: string) =>
      ['.', 'src', dirname(path)].some((base) => existsSync(join(ROOT, base, mentioned)));
    expect(paths.filter((mentioned) => !exists(mentioned))).toEqual([]);
  });

  test('the page mentions only Make targets that exist', () => {
    const rules = (read('Makefile') + read('scripts/check/steps.mk')).match(/^[a-z][\w -]*(?=:)/gm) ?? [];
    const targets = rules.flatMap((rule) => rule.split(' '));
    const named = [...page.matchAll(/`make ([a-z\d-]+)/g)].map(([, target]) => target as string);
    expect(named.filter((target) => !targets.includes(target))).toEqual([]);
  });
});

test('ARCHITECTURE.md states the purpose of exactly the dependencies in package.json', () => {
  const { dependencies, buildDependencies }: { dependencies: object; buildDependencies: string[] } = JSON.parse(
    read('package.json'),
  );
  const [, section = ''] = read('ARCHITECTURE.md').split(/^## Dependencies$/m);
  const listed = section.match(/(?<=`)[@\w/-]+(?=`(?:, `[^|\n]*)? \|$)/gm) ?? [];
  expect(listed.toSorted()).toEqual([...Object.keys(dependencies), ...buildDependencies].toSorted());
});

test('README.md has at most 235 lines, with the quick start on the first screen', () => {
  const lines = read('README.md').trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(235);
  expect(lines.slice(0, 15)).toContain('## Quick start');
});

test('README.md shows the recorded benchmark results as `make bench` writes them', () => {
  expect(read('README.md')).toContain(formatReadmeResults(JSON.parse(read('bench/results.json'))));
});

test('`make bench` refuses to quote too few rounds in README.md', () => {
  const results = JSON.parse(read('bench/results.json'));
  results['whole-test'].rounds = 7;
  expect(() => formatReadmeResults(results)).toThrow(/needs \d+ recorded rounds/);
});

describe('documentation images', () => {
  const IMAGES = readdirSync(join(ROOT, 'docs/media')).filter((name) => name.endsWith('.svg'));

  test.each(IMAGES)('%s uses literal colors, because many SVG viewers do not support CSS variables', (name) => {
    expect(read(`docs/media/${name}`)).not.toContain('var(');
  });

  test('the recording of make run shows the command hints that the program currently prints', () => {
    const address = '127.0.0.1:10000';
    const recorded = read('docs/media/run.svg').replaceAll(/\d+/g, '0');
    const hints = formatCommandHints([{ name: 'n1', uiAddress: address }], address, 'peerster').filter(
      (line) => !line.includes('UIPorts'),
    );
    const missing = hints.filter(
      (line) => !recorded.includes(`>${escapeMarkup(line.trim()).replaceAll(/\d+/g, '0')}</text>`),
    );
    expect(missing).toEqual([]);
  });
});

// Comments, help texts and error messages cite the manual in three forms, which this file checks:
//
//   docs/guides/persistence.md                      the page exists
//   docs/guides/persistence.md#backups              the page has that anchor
//   "Backups" in docs/guides/persistence.md         the page has that heading

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { anchorsOf, headingsOf } from './markdown.js';

const DIRECTORIES = ['.github', 'bench', 'clients', 'examples', 'proto', 'scripts', 'src', 'studies', 'test'];
const SOURCE_FILE = /\.(tsx?|mjs|py|go|rs|proto|sh|mk|ya?ml|toml|json|ipynb)$|^(Makefile|Dockerfile)$/;
const PAGE = String.raw`(?<![\w/.-])(?:docs/[\w/.-]+|clients/[\w/]*README|ARCHITECTURE|CHANGELOG|CONTRIBUTING|SECURITY)\.md\b`;
const CITATION = new RegExp(
  String.raw`((?:"[^"]{1,80}"(?:,| and|, and| or)? )+(?:in|of) )?(${PAGE})(?:#([\w-]+))?`,
  'g',
);

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

function listSources(directory: string): string[] {
  return readdirSync(join(ROOT, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = `${directory}/${entry.name}`;
    if (entry.isDirectory()) return /^(\.|node_modules$|target$)/.test(entry.name) ? [] : listSources(path);
    return SOURCE_FILE.test(entry.name) ? [path] : [];
  });
}

/** Joins the lines of comments and of concatenated strings, because a citation can span two lines. */
function unwrap(source: string): string {
  return source
    .replaceAll('\\"', '"')
    .replaceAll(/['`] \+\n\s*['`]/g, '')
    .replaceAll(/ *\n\s*(\/\/|#+|\*)? */g, ' ');
}

function findBrokenCitations(source: string): string[] {
  return [...unwrap(source).matchAll(CITATION)]
    .filter(([, quoted = '', path = '', anchor]) => {
      if (!existsSync(join(ROOT, path))) return true;
      if (quoted === '' && anchor === undefined) return false;
      const page = read(path);
      if (anchor !== undefined && !anchorsOf(page).includes(anchor)) return true;
      // A citation leaves out a heading's code formatting, and the letter of a section of the protocol.
      const headings = headingsOf(page).map((heading) => heading.replaceAll('`', '').replace(/^[A-Z]\. /, ''));
      return [...quoted.matchAll(/"([^"]+)"/g)].some(([, heading = '']) => !headings.includes(heading));
    })
    .map(([citation]) => citation);
}

test('the source files cite only pages, anchors and headings that exist', { tags: ['slow'] }, () => {
  const paths = ['Makefile', ...DIRECTORIES.flatMap(listSources)].filter(
    (path) => path !== 'test/docs/citations.test.ts',
  );
  const sources = paths.map((path) => ({ path, text: read(path) })).filter(({ text }) => text.includes('.md'));
  expect(sources.length).toBeGreaterThan(200);
  expect(sources.flatMap(({ path, text }) => findBrokenCitations(text).map((each) => `${path}: ${each}`))).toEqual([]);
});

test.each([
  ['a missing page', 'See docs/guides/nothing.md.'],
  ['a missing anchor', 'See ARCHITECTURE.md#nothing.'],
  ['a missing heading', 'See "Map" and "Nothing" in ARCHITECTURE.md.'],
  ['a missing heading in a wrapped comment', '// See "No\n  // thing" in\n  // ARCHITECTURE.md.'],
  ['a missing heading in a concatenated string', `'See "Nothing" ' +\n  'in ARCHITECTURE.md.'`],
])('the check of citations reports %s', (_, source) => {
  expect(findBrokenCitations(source)).toHaveLength(1);
});

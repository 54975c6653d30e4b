import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { CHECKS, PASSIVE_REQUIREMENTS } from '../../src/coursework/conformance/checks/all.js';
import { CHAPTERS, SECTIONS, sectionLink } from '../../src/coursework/conformance/requirement.js';
import { ROOT } from '../architecture/sources.js';

const read = (path: string) => readFileSync(`${ROOT}${path}`, 'utf8');
const index = read('docs/guides/write-a-node/README.md');

test('its chapters introduce each requirement once, and each is judged', () => {
  const introduced = CHAPTERS.flatMap(({ requirements }) => requirements);
  const judged = new Set([
    ...CHECKS.flatMap(({ requirements }) => Object.keys(requirements)),
    ...Object.keys(PASSIVE_REQUIREMENTS),
  ]);
  expect(introduced.length).toBe(new Set(introduced).size);
  expect(introduced.filter((requirement) => !judged.has(requirement))).toEqual([]);
});

test('its index lists the chapters in their order, with the number of their rules', () => {
  const rows = [...index.matchAll(/^\| \[(\d)\. .*\]\((.*)\.md\) \|.*\| (\d+) \|$/gm)].map(([, ...cells]) => cells);
  expect(rows).toEqual(CHAPTERS.map(({ name, requirements }, i) => [String(i + 1), name, String(requirements.length)]));
});

test('sections are called as in docs/reference/protocol.md', () => {
  const headings = [...read('docs/reference/protocol.md').matchAll(/^## ([A-Z])\. (.*)$/gm)];
  expect(Object.entries(SECTIONS)).toEqual(
    headings.map(([, letter, title = '']) => [letter, `${title.charAt(0).toLowerCase()}${title.slice(1)}`]),
  );
});

describe.each(CHAPTERS)('chapter $name', ({ name, requirements }) => {
  const page = read(`docs/guides/write-a-node/${name}.md`);
  const program = read(`examples/guide/${name.replace('-', '_')}.py`);

  test('links each of its rules to the protocol, and no other', () => {
    const links = [...page.matchAll(/\[([A-Z]\d+)\]\(\.\.\/\.\.\/(.*?)\)/g)].map(
      ([, requirement, link]) => `${requirement} docs/${link}`,
    );
    const expected = requirements.map((requirement) => `${requirement} ${sectionLink(requirement)}`);
    expect(links.toSorted()).toEqual(expected.toSorted());
  });

  test('shows its program, whole and in pieces', () => {
    const pieces = [...page.matchAll(/^```python\n(.*?)^```/gms)].map(([, piece]) => piece as string);
    const lines = (text: string) => text.split('\n').filter((line) => line !== '');
    expect(lines(pieces.join(''))).toEqual(lines(program).slice(1)); // which begins with a sentence about itself
  });
});

// Checks that the tutorial in docs/guides/write-a-node agrees with the conformance checker and with the programs in examples/guide.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { CONFORMANCE_CHECKS, PASSIVELY_CHECKED_REQUIREMENTS } from '../../src/coursework/conformance/checks/all.js';
import { GUIDE_CHAPTERS, PROTOCOL_SECTIONS, sectionLink } from '../../src/coursework/conformance/requirement.js';
import { ROOT } from '../architecture/sources.js';
import { SECTIONS } from '../support/specification.js';

const read = (path: string) => readFileSync(`${ROOT}${path}`, 'utf8');
const index = read('docs/guides/write-a-node/README.md');

test('the guide introduces each requirement only once, and the conformance checker covers all of them', () => {
  const introduced = GUIDE_CHAPTERS.flatMap(({ requirements }) => requirements);
  const checked = new Set([
    ...CONFORMANCE_CHECKS.flatMap(({ requirements }) => Object.keys(requirements)),
    ...Object.keys(PASSIVELY_CHECKED_REQUIREMENTS),
  ]);
  expect(introduced.length).toBe(new Set(introduced).size);
  expect(introduced.filter((requirement) => !checked.has(requirement))).toEqual([]);
});

test("the guide's index lists the chapters in order, with their requirement counts", () => {
  const rows = [...index.matchAll(/^\| \[(\d)\. .*\]\((.*)\.md\) \|.*\| (\d+) \|$/gm)].map(([, ...cells]) => cells);
  expect(rows).toEqual(
    GUIDE_CHAPTERS.map(({ name, requirements }, i) => [String(i + 1), name, String(requirements.length)]),
  );
});

test('PROTOCOL_SECTIONS has the titles, the order and the links of the sections of the specification', () => {
  expect(Object.keys(PROTOCOL_SECTIONS).map(sectionLink)).toEqual(SECTIONS.map(({ link }) => link));
});

describe.each(GUIDE_CHAPTERS)('chapter $name', ({ name, requirements }) => {
  const page = read(`docs/guides/write-a-node/${name}.md`);
  const program = read(`examples/guide/${name.replace('-', '_')}.py`);

  test('the chapter links to exactly the requirements that it introduces', () => {
    const links = [...page.matchAll(/\[([A-Z]\d+)\]\(\.\.\/\.\.\/(.*?)\)/g)].map(
      ([, requirement, link]) => `${requirement} docs/${link}`,
    );
    const expected = requirements.map((requirement) => `${requirement} ${sectionLink(requirement)}`);
    expect(links.toSorted()).toEqual(expected.toSorted());
  });

  test("the chapter's code blocks add up to the complete example program", () => {
    const blocks = [...page.matchAll(/^```python\n(.*?)^```/gms)].map(([, block]) => block as string);
    const lines = (text: string) => text.split('\n').filter((line) => line !== '');
    expect(lines(blocks.join(''))).toEqual(lines(program).slice(1)); // The chapter omits the module docstring.
  });
});

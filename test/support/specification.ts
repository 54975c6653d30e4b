// Reads the protocol specification, which consists of two pages.

import { readFileSync } from 'node:fs';

const read = (page: string) => readFileSync(new URL(`../../docs/reference/${page}.md`, import.meta.url), 'utf8');

export const SPECIFICATION = read('protocol') + read('extensions');

/** The rows of the table of sections, each with its link from the root of the repository. */
export const SECTIONS = [...SPECIFICATION.matchAll(/^\| \[([A-Z])\]\((.*?)#(.+?)\)/gm)].map(
  ([, letter = '', page, anchor]) => ({ letter, link: `docs/reference/${page || 'protocol.md'}#${anchor}` }),
);

const rankOf = (requirement: string) => SECTIONS.findIndex(({ letter }) => requirement.startsWith(letter));

/** The IDs of all requirements, in the order of the table of sections. */
export const SPECIFIED_REQUIREMENTS = [...SPECIFICATION.matchAll(/^- \*\*([A-Z]\d+)\.\*\*/gm)]
  .map(([, requirement = '']) => requirement)
  .toSorted((a, b) => rankOf(a) - rankOf(b));

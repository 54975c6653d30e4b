import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  CHECKS,
  PASSIVE_REQUIREMENTS,
  REQUIREMENTS,
  UNCHECKED_REQUIREMENTS,
} from '../../src/coursework/conformance/checks/all.js';
import { REQUIREMENT_SOURCES } from '../../src/testbed/scenario/courses/peerster.js';
import { GO_MUTANTS } from '../fixtures/mutants.js';

const protocol = readFileSync(new URL('../../docs/reference/protocol.md', import.meta.url), 'utf8');
const goMutants = readFileSync(new URL('../fixtures/go-node/mutants.go', import.meta.url), 'utf8');
const judged = new Set([
  ...CHECKS.flatMap(({ requirements }) => Object.keys(requirements)),
  ...Object.keys(PASSIVE_REQUIREMENTS),
]);

test('a result is given for each requirement of docs/reference/protocol.md, in its order, and for no other', () => {
  expect(REQUIREMENTS).toEqual(
    [...protocol.matchAll(/^- \*\*([A-Z]\d+)\.\*\*/gm)].map(([, requirement]) => requirement),
  );
});

test('no requirement that is judged has a reason why it is not', () => {
  expect(Object.keys(UNCHECKED_REQUIREMENTS).filter((requirement) => judged.has(requirement))).toEqual([]);
});

test('docs/guides/conformance.md names what stands behind each requirement that decides, and each is judged', () => {
  const page = readFileSync(new URL('../../docs/guides/conformance.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\| .* \| ((?:[A-Z]\d+(?:, )?)+) \|$/gm)].map(([, names]) =>
    (names as string).split(', '),
  );
  expect(rows).toEqual(
    Object.values(REQUIREMENT_SOURCES).map((names) =>
      REQUIREMENTS.filter((requirement) => names.includes(requirement)),
    ),
  );
  expect(rows.flat().filter((requirement) => !judged.has(requirement))).toEqual([]);
});

test('every fault of the Go node names a requirement that is judged, and none is forgotten', () => {
  const planted = [...goMutants.matchAll(/^\t"([a-z0-9-]+)",$/gm)].map(([, name]) => name as string);
  expect(Object.keys(GO_MUTANTS)).toEqual(planted);
  expect(Object.values(GO_MUTANTS).filter((requirement) => !judged.has(requirement))).toEqual([]);
});

// Checks that the conformance checker and the documentation agree on the list of requirements.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  CONFORMANCE_CHECKS,
  PASSIVELY_CHECKED_REQUIREMENTS,
  REQUIREMENTS,
  UNCHECKED_REQUIREMENTS,
} from '../../src/coursework/conformance/checks/all.js';
import { REQUIREMENT_SOURCES } from '../../src/testbed/scenario/programs/courses/peerster.js';
import { GO_MUTANTS } from '../fixtures/mutants.js';
import { SPECIFIED_REQUIREMENTS } from '../support/specification.js';

const goMutants = readFileSync(new URL('../fixtures/go-node/mutants.go', import.meta.url), 'utf8');
const checked = new Set([
  ...CONFORMANCE_CHECKS.flatMap(({ requirements }) => Object.keys(requirements)),
  ...Object.keys(PASSIVELY_CHECKED_REQUIREMENTS),
]);

test('the conformance checker lists the same requirements as the specification, in the same order', () => {
  expect(REQUIREMENTS).toEqual(SPECIFIED_REQUIREMENTS);
});

test('no checked requirement is also listed in UNCHECKED_REQUIREMENTS', () => {
  expect(Object.keys(UNCHECKED_REQUIREMENTS).filter((requirement) => checked.has(requirement))).toEqual([]);
});

test('docs/guides/conformance.md lists the source of each mandatory requirement, and each listed requirement is checked', () => {
  const page = readFileSync(new URL('../../docs/guides/conformance.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\| .* \| ((?:[A-Z]\d+(?:, )?)+) \|$/gm)].map(([, names]) =>
    (names as string).split(', '),
  );
  expect(rows).toEqual(
    Object.values(REQUIREMENT_SOURCES).map((names) =>
      REQUIREMENTS.filter((requirement) => names.includes(requirement)),
    ),
  );
  expect(rows.flat().filter((requirement) => !checked.has(requirement))).toEqual([]);
});

test('GO_MUTANTS maps every mutant of the Go node to a checked requirement', () => {
  const mutants = [...goMutants.matchAll(/^\t"([a-z0-9-]+)",$/gm)].map(([, name]) => name as string);
  expect(Object.keys(GO_MUTANTS)).toEqual(mutants);
  expect(Object.values(GO_MUTANTS).filter((requirement) => !checked.has(requirement))).toEqual([]);
});

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { applyMutant } from './apply.mjs';
import { MUTANTS } from './mutants.mjs';
import { PROTOCOL_MUTANTS } from './shrink/protocol-mutants.mjs';

const source = (file: string): string =>
  readFileSync(fileURLToPath(new URL(`../../../${file}`, import.meta.url)), 'utf8');

// `make verify CHECK=mutants` and `make verify CHECK=shrinking` check that each mutant is caught. This fast test only
// checks that each mutant still matches the source text.
test.each([...MUTANTS, ...PROTOCOL_MUTANTS].map((mutant) => [mutant.name, mutant] as const))(
  'the mutant %s matches the current source code and changes it',
  (_name, mutant) => {
    expect(applyMutant(mutant, source(mutant.file))).not.toBe(source(mutant.file));
  },
);

test('every mutant has a unique name', () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

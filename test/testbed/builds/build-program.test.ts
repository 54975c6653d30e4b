import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { applyRecipe } from '../../../src/testbed/builds/build-program.js';
import { DEFAULT_PROGRAM } from '../../../src/testbed/scenario/programs/external-program.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const { write } = makeTestDirectory();

test.each([
  ['package.json', '{ "dependencies": { "ms": "2" } }', 'main.js'],
  ['Cargo.toml', '[package]\nname = "a"\n[dependencies]\nlog = "1"\n', 'src/main.rs'],
])("applyRecipe deletes the tool settings next to %s, except in the user's own directory", (manifest, text, source) => {
  write(`${manifest}/${source}`, '"gossipAddr"');
  const directory = dirname(write(`${manifest}/${manifest}`, text));
  const deletesSettings = (isInPlace: boolean, isSandboxed: boolean) => {
    const { program } = applyRecipe({ ...DEFAULT_PROGRAM, node: '', build: [], directory, isInPlace, isSandboxed });
    return program.fetch?.at(-1)?.startsWith('rm ');
  };
  expect(deletesSettings(true, false)).toBe(false);
  expect(deletesSettings(false, false)).toBe(true);
  // The grader uses this combination for the dependencies of a custom build.
  expect(deletesSettings(true, true)).toBe(true);
});

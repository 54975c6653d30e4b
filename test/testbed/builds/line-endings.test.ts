import { execSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { convertLineEndings } from '../../../src/testbed/builds/recipes/recipe.js';
import { newDirectory } from '../../support/test-directory.js';

/** A wrapper around sed that rejects the arguments that BSD sed and GNU sed interpret differently. */
const STRICT_SED = String.raw`#!/bin/sh
for word; do case $word in -i | --* | *\\r*) exit 1 ;; esac; done
PATH=$REAL_PATH; exec sed "$@"
`;

test('convertLineEndings changes only the line endings, and needs no extension of GNU sed', () => {
  const [cwd, bin] = [newDirectory(), newDirectory()];
  const file = join(cwd, 'my script');
  writeFileSync(file, 'Zoë\r\na\rb\r\nPeerster\n', { encoding: 'latin1', mode: 0o700 });
  writeFileSync(join(bin, 'sed'), STRICT_SED, { mode: 0o700 });
  const { PATH } = process.env;
  execSync(convertLineEndings('my script'), { cwd, env: { PATH: `${bin}:${PATH}`, REAL_PATH: PATH } });
  expect(readFileSync(file, 'latin1')).toBe('Zoë\na\rb\nPeerster\n');
  expect([readdirSync(cwd), statSync(file).mode & 0o777]).toEqual([['my script'], 0o700]);
});

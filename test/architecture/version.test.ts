// Checks that each release has its own version. The check reads no Git history, so it also works in a shallow clone.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ROOT } from './sources.js';

const read = (path: string) => readFileSync(`${ROOT}${path}`, 'utf8');
const { version } = JSON.parse(read('package.json'));
const [, released = ''] = read('scripts/release/last-release').trim().split(' ');

test('the version is one minor version above the last release', () => {
  const [major, minor] = released.split('.').map(Number);
  expect(version, 'run "npm version minor --no-git-tag-version"').toBe(`${major}.${Number(minor) + 1}.0`);
});

test('the changelog starts with this version and the last release', () => {
  const versions = Array.from(read('CHANGELOG.md').matchAll(/^## \[(.*)\]$/gm), ([, each]) => each);
  expect(versions.slice(0, 2)).toEqual([version, released]);
});

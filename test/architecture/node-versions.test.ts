// Checks the files that name a version of Node.js but cannot import scripts/lib/node-versions.mjs.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { IMAGE_NODE_MAJOR, NODE_MAJORS } from '../../scripts/lib/node-versions.mjs';
import { ROOT } from './sources.js';

test.each([
  ['examples/containers/Dockerfile', `node:${IMAGE_NODE_MAJOR}-slim`],
  ['docs/guides/containers.md', `node:${IMAGE_NODE_MAJOR}-slim`],
  ['.github/workflows/ci.yml', `node-version: ${NODE_MAJORS.at(-1)}`],
  ['.node-version', `${NODE_MAJORS.at(-1)}`],
  ['.github/workflows/nightly.yml', `node-version: ${IMAGE_NODE_MAJOR}`],
  ['.github/workflows/release.yml', `node-version: ${IMAGE_NODE_MAJOR}`],
  ['package.json', `"node": ">=${NODE_MAJORS[0]}.`],
])('%s agrees with the pinned versions of Node.js', (path, expected) => {
  expect(readFileSync(`${ROOT}${path}`, 'utf8')).toContain(expected);
});

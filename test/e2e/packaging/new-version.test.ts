// Tests the hook of `npm version` in a temporary directory.

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { directoryForEachTest } from '../../support/test-directory.js';

const PYTHON_VERSION_FILE = 'clients/python/src/peerster/__init__.py';
const GO_VERSION_FILE = 'clients/go/version.go';
const CHANGELOG = '# Changelog\n\n## [1.0.0]\n\n### Added\n\n- A thing.\n';

let directory: string;
const run = (program: string, ...argv: string[]) =>
  execFileSync(program, argv, { cwd: directory, encoding: 'utf8', stdio: 'pipe' });

directoryForEachTest((path) => void (directory = path));
beforeEach(() => {
  for (const path of ['package.json', 'scripts', PYTHON_VERSION_FILE, GO_VERSION_FILE])
    cpSync(join(ROOT, path), join(directory, path), { recursive: true });
  writeFileSync(join(directory, 'CHANGELOG.md'), CHANGELOG);
  writeFileSync(join(directory, 'Makefile'), 'generate:\n\techo "# Regenerated" >>Makefile\n');
});

test('npm version opens a section of the changelog, updates the client versions and regenerates the files', () => {
  const read = (path: string) => readFileSync(join(directory, path), 'utf8');
  run('npm', 'version', '7.8.9', '--no-git-tag-version');
  expect(read('CHANGELOG.md')).toBe(CHANGELOG.replace('## [', '## [7.8.9]\n\n## ['));
  expect(read(PYTHON_VERSION_FILE)).toContain('\n__version__ = "7.8.9"');
  expect(read(GO_VERSION_FILE)).toContain('\nconst Version = "7.8.9"');
  expect(read('Makefile')).toMatch(/^# Regenerated$/m);
});

// Tests the release hook of `npm version` in a temporary Git repository.

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { directoryForEachTest } from '../../support/test-directory.js';

const PYTHON_VERSION_FILE = 'clients/python/src/peerster/__init__.py';
const GO_VERSION_FILE = 'clients/go/version.go';
const CHANGELOG = '# Changelog\n\n## [Unreleased]\n\n### Added\n\n- A thing.\n';

let directory: string;
const run = (program: string, ...argv: string[]) =>
  execFileSync(program, argv, { cwd: directory, encoding: 'utf8', stdio: 'pipe' });
const git = (...argv: string[]) => run('git', ...argv);

directoryForEachTest((path) => void (directory = path));
beforeEach(() => {
  for (const path of ['package.json', 'scripts', PYTHON_VERSION_FILE, GO_VERSION_FILE])
    cpSync(join(ROOT, path), join(directory, path), { recursive: true });
  writeFileSync(join(directory, 'CHANGELOG.md'), CHANGELOG);
  writeFileSync(join(directory, 'Makefile'), 'generate:\n\techo "# Regenerated" >>Makefile\n');
  git('init', '--quiet');
  git('config', 'user.name', 'test');
  git('config', 'user.email', 'test@localhost');
  git('add', '.');
  git('commit', '--quiet', '--message', 'Begin');
});

test('npm version updates the changelog and the client versions, tags the release and rejects an empty release', () => {
  run('npm', 'version', '7.8.9');
  expect(readFileSync(join(directory, 'CHANGELOG.md'), 'utf8')).toMatch(
    /^# Changelog\n\n## \[7\.8\.9\] - \d{4}-\d\d-\d\d\n\n### Added\n\n- A thing\.\n$/,
  );
  expect(readFileSync(join(directory, PYTHON_VERSION_FILE), 'utf8')).toContain('\n__version__ = "7.8.9"');
  expect(readFileSync(join(directory, GO_VERSION_FILE), 'utf8')).toContain('\nconst Version = "7.8.9"');
  expect(git('tag', '--points-at', 'HEAD')).toBe('v7.8.9\n');
  expect(git('show', 'HEAD:Makefile')).toMatch(/^# Regenerated$/m);
  expect(git('status', '--short')).toBe('');

  expect(() => run('npm', 'version', '7.9.0'), 'a release without an Unreleased section').toThrow(
    'CHANGELOG.md has no entries under [Unreleased]',
  );
  expect(git('tag')).not.toContain('7.9.0');
});

test('the version hook rejects an empty Unreleased section', () => {
  writeFileSync(join(directory, 'CHANGELOG.md'), '# Changelog\n\n## [Unreleased]\n\n## [1.0.0]\n\n- A thing.\n');
  expect(() => run(process.execPath, 'scripts/release/new-version.mjs')).toThrow('has no entries under [Unreleased]');
});

// What `npm version` does besides (the scripts `version` and `postversion` of package.json): its own commit and tag are for npm alone.
//
//   node scripts/release/new-version.mjs files   gives the new version to the Python package, and, with the date of today, to what is unreleased in CHANGELOG.md
//   node scripts/release/new-version.mjs tags    tags the Go modules where npm has made its own tag
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { GO_MODULES } from './packages/go.mjs';

const UNRELEASED = '## [Unreleased]\n';
/** It must build without package.json: from a copy of its directory. */
const PYTHON_PROJECT = 'clients/python/pyproject.toml';
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const git = (...argv) => execFileSync('git', argv, { stdio: 'inherit' });

switch (process.argv[2]) {
  case 'files':
    versionPython();
    nameChanges();
    break;
  case 'tags':
    for (const module of GO_MODULES)
      git('tag', '--annotate', '--message', `${module} ${version}`, `${module}/v${version}`, `v${version}^{}`);
    break;
  default:
    console.error('usage: node scripts/release/new-version.mjs files|tags');
    process.exitCode = 2;
}

function versionPython() {
  const text = readFileSync(PYTHON_PROJECT, 'utf8');
  writeFileSync(PYTHON_PROJECT, text.replace(/^version = "[^"]+"/m, `version = "${version}"`));
  git('add', PYTHON_PROJECT);
}

function nameChanges() {
  const text = readFileSync('CHANGELOG.md', 'utf8');
  const [before, after] = text.split(UNRELEASED);
  if (after === undefined || /^\s*(## |$)/.test(after)) {
    console.error('CHANGELOG.md has nothing under [Unreleased]: say there what this version changes.');
    process.exitCode = 1;
    return;
  }
  writeFileSync(
    'CHANGELOG.md',
    `${before}${UNRELEASED}\n## [${version}] - ${new Date().toISOString().slice(0, 10)}\n${after}`,
  );
  git('add', 'CHANGELOG.md');
}

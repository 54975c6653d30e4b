// Implements the `version` and `postversion` hooks for `npm version`. npm updates only its own package, so these hooks
// handle the Python and Go packages.
//
//   node scripts/release/new-version.mjs files   sets the Python package's version and dates the changelog entry
//   node scripts/release/new-version.mjs tags    tags the Go modules at the commit that npm tagged
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { GO_MODULES } from './packages/go.mjs';

const UNRELEASED = '## [Unreleased]\n';
/**
 * pyproject.toml has its own copy of the version number, because the Python package must build without package.json.
 */
const PYTHON_PROJECT = 'clients/python/pyproject.toml';
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const git = (...argv) => execFileSync('git', argv, { stdio: 'inherit' });

switch (process.argv[2]) {
  case 'files':
    updatePythonVersion();
    updateChangelog();
    break;
  case 'tags':
    for (const module of GO_MODULES)
      git('tag', '--annotate', '--message', `${module} ${version}`, `${module}/v${version}`, `v${version}^{}`);
    break;
  default:
    console.error('usage: node scripts/release/new-version.mjs files|tags');
    process.exitCode = 2;
}

function updatePythonVersion() {
  const text = readFileSync(PYTHON_PROJECT, 'utf8');
  writeFileSync(PYTHON_PROJECT, text.replace(/^version = "[^"]+"/m, `version = "${version}"`));
  git('add', PYTHON_PROJECT);
}

function updateChangelog() {
  const text = readFileSync('CHANGELOG.md', 'utf8');
  const [before, after] = text.split(UNRELEASED);
  if (after === undefined || /^\s*(## |$)/.test(after)) {
    console.error("CHANGELOG.md has no entries under [Unreleased]. Describe this version's changes there first.");
    process.exitCode = 1;
    return;
  }
  writeFileSync(
    'CHANGELOG.md',
    `${before}${UNRELEASED}\n## [${version}] - ${new Date().toISOString().slice(0, 10)}\n${after}`,
  );
  git('add', 'CHANGELOG.md');
}

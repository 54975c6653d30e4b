// Implements the `version` and `postversion` hooks for `npm version`. npm updates only its own package, so these hooks
// handle the Python and Go packages.
//
//   node scripts/release/new-version.mjs files   sets the Python and Go versions and dates the changelog entry
//   node scripts/release/new-version.mjs tags    tags the Go modules at the commit that npm tagged
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { GO_MODULES } from './packages/go.mjs';

const UNRELEASED = '## [Unreleased]\n';
/** The Python and Go packages have their own copies of the version, because they must build without package.json. */
const VERSION_FILES = ['clients/python/src/peerster/__init__.py', 'clients/go/version.go'];
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const git = (...argv) => execFileSync('git', argv, { stdio: 'inherit' });

switch (process.argv[2]) {
  case 'files':
    for (const path of VERSION_FILES) updateVersion(path);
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

function updateVersion(path) {
  const text = readFileSync(path, 'utf8');
  writeFileSync(path, text.replace(/^(__version__|const Version) = "[^"]+"/m, `$1 = "${version}"`));
  git('add', path);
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

// Implements the `version` hook for `npm version`. npm updates only its own package, so this hook sets the Python and Go
// versions and dates the changelog entry. The release workflow tags the Go modules after the tests have passed.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';

const UNRELEASED = '## [Unreleased]\n';
/** The Python and Go packages have their own copies of the version, because they must build without package.json. */
const VERSION_FILES = ['clients/python/src/peerster/__init__.py', 'clients/go/version.go'];
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const git = (...argv) => execFileSync('git', argv, { stdio: 'inherit' });

for (const path of VERSION_FILES) updateVersion(path);
updateChangelog();

function updateVersion(path) {
  const text = readFileSync(path, 'utf8');
  writeFileSync(path, text.replace(/^(__version__|const Version) = "[^"]+"/m, `$1 = "${version}"`));
  git('add', path);
}

function updateChangelog() {
  const text = readFileSync('CHANGELOG.md', 'utf8');
  const [before, after] = text.split(UNRELEASED);
  if (after === undefined || /^\s*(## |$)/.test(after)) {
    console.error('CHANGELOG.md has no entries under [Unreleased]. List the changes under that heading first.');
    process.exitCode = 1;
    return;
  }
  writeFileSync('CHANGELOG.md', `${before}## [${version}] - ${new Date().toISOString().slice(0, 10)}\n${after}`);
  git('add', 'CHANGELOG.md');
}

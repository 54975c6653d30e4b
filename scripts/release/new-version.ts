// Implements the `version` hook for `npm version`. npm updates only its own package, so this hook sets the versions of the
// Python and Go clients, and opens the new version's section of the changelog.
import { readFileSync, writeFileSync } from 'node:fs';

/** The Python and Go packages have their own copies of the version, because they must build without package.json. */
const VERSION_FILES = ['clients/python/src/peerster/__init__.py', 'clients/go/version.go'];
const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };

for (const path of VERSION_FILES) replaceInFile(path, /^(__version__|const Version) = "[^"]+"/m, `$1 = "${version}"`);
replaceInFile('CHANGELOG.md', /^## /m, `## [${version}]\n\n## `);

function replaceInFile(path: string, pattern: RegExp, replacement: string): void {
  writeFileSync(path, readFileSync(path, 'utf8').replace(pattern, replacement));
}

// Fails if the .proto files in ./proto have breaking changes since the latest release. The compatibility rules are
// configured in proto/buf.yaml.
//
//   node scripts/check/breaking-changes.mjs
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const BUF = fileURLToPath(new URL('../../node_modules/.bin/buf', import.meta.url));

const releaseTag = findLatestReleaseTag();
if (releaseTag === undefined) {
  console.log('NOTE No release tag (vX.Y.Z) found in the Git history, so the API was not compared with a release.');
} else if (!isCompatibleWith(releaseTag)) {
  console.error(`The API is incompatible with ${releaseTag}. Add a new field or method and keep the released one.`);
  process.exitCode = 1;
}

/** Returns the highest release tag that is an ancestor of HEAD, ignoring prereleases. */
function findLatestReleaseTag() {
  // An unpacked source archive has no Git history. Return early, or Git could find the tags of an enclosing repository.
  if (!existsSync('.git')) return undefined;
  const tags = execFileSync('git', ['tag', '--merged', 'HEAD', '--sort=-version:refname'], { encoding: 'utf8' });
  return /^v\d+\.\d+\.\d+$/m.exec(tags)?.[0];
}

/** @param {string} tag */
function isCompatibleWith(tag) {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-release-api-'));
  try {
    // Pass buf a tar archive. Given a Git reference, buf would clone the whole repository.
    const archive = join(directory, 'proto.tar');
    execFileSync('git', ['archive', '--output', archive, `refs/tags/${tag}:proto`]);
    return spawnSync(BUF, ['breaking', 'proto', '--against', archive], { stdio: 'inherit' }).status === 0;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

// The Go modules, as others get them: from a clone, or from the tags of a release.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '../../check/run.mjs';
import { exampleOf, tryInEmptyDirectory } from './new-user.mjs';

/** Where the modules say that they come from. */
const REPOSITORY = 'github.com/peerster/peerster';
/** Their directories, with which their tags begin. */
export const GO_MODULES = ['clients/go', 'clients/go/gossipnode'];
const README = 'clients/go/README.md';

/** Puts what is here now into a directory for GOPROXY, as `go` fetches it from the tags of a release. */
export async function packGo(directory, version) {
  const aside = mkdtempSync(join(tmpdir(), 'peerster-module-'));
  try {
    const env = {
      GOMODCACHE: join(aside, 'modules'),
      GOFLAGS: '-modcacherw',
      GOPRIVATE: `${REPOSITORY}/*`,
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: `url.${await makeRepository(join(aside, 'repository'), version)}.insteadOf`,
      GIT_CONFIG_VALUE_0: `https://${REPOSITORY}`,
    };
    await must('go', ['mod', 'download', ...released(version)], { cwd: aside, env });
    cpSync(join(aside, 'modules/cache/download', REPOSITORY), join(directory, REPOSITORY), {
      recursive: true,
      filter: (path) => !path.endsWith('.lock'),
    });
  } finally {
    rmSync(aside, { recursive: true, force: true });
  }
}

/** Makes a repository of the modules as they are now, with the tags of a release. Resolves to its path. */
async function makeRepository(path, version) {
  const env = { GIT_DIR: path, GIT_WORK_TREE: process.cwd() };
  const git = (...argv) =>
    must('git', ['-c', 'user.name=release', '-c', 'user.email=release@localhost', ...argv], { env });
  await git('init', '--quiet');
  await git('add', 'LICENSE', ...GO_MODULES);
  await git('commit', '--quiet', '--message', version);
  for (const module of GO_MODULES) await git('tag', `${module}/v${version}`);
  return path;
}

/** Gets the modules from such a directory into an empty module, and runs the example of the README. Resolves to outcomes. */
export async function tryGoRelease(directory, version, env) {
  const cache = mkdtempSync(join(tmpdir(), 'peerster-modules-'));
  const [known, proxy] = (await must('go', ['env', 'GOMODCACHE', 'GOPROXY'])).trim().split('\n');
  const sources = {
    GOPROXY: `file://${directory},file://${known}/cache/download,${proxy}`,
    GONOSUMDB: `${REPOSITORY}/*`,
    GOMODCACHE: cache, // the user's own would keep this release, whatever is published later
    GOFLAGS: '-modcacherw',
  };
  try {
    return await tryGo('go: the released module in an empty one', `go get ${released(version).join(' ')}\ngo test`, {
      ...env,
      ...sources,
    });
  } finally {
    rmSync(cache, { recursive: true, force: true });
  }
}

function tryGo(name, commands, env) {
  const files = { 'ring_test.go': exampleOf(README, 'go') };
  return tryInEmptyDirectory(`${name}, and the example of its README`, `go mod init ring\n${commands}`, { files, env });
}

function released(version) {
  return GO_MODULES.map((module) => `${REPOSITORY}/${module}@v${version}`);
}

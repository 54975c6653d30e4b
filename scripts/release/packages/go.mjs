// Packages the Go modules for a release and tests that they can be fetched with `go get`.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runOrThrow } from '../../check/run.mjs';
import { readExample, runInEmptyDirectory } from './new-user.mjs';

/** Import path prefix of the Go modules. */
const REPOSITORY = 'github.com/peerster/peerster';
/** Directories of the Go modules, which are also the prefixes of the tags that the release workflow pushes. */
const GO_MODULES = ['clients/go', 'clients/go/gossipnode'];
const README = 'clients/go/README.md';

/**
 * Packages the Go modules from the working tree and writes them to `directory`, which can then be used as a GOPROXY.
 * The result is the same as if the modules had been fetched from their release tags.
 */
export async function packGo(directory, version) {
  const tempDirectory = mkdtempSync(join(tmpdir(), 'peerster-module-'));
  try {
    const env = {
      GOMODCACHE: join(tempDirectory, 'modules'),
      GOFLAGS: '-modcacherw',
      GOPRIVATE: `${REPOSITORY}/*`,
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: `url.${await makeRepository(join(tempDirectory, 'repository'), version)}.insteadOf`,
      GIT_CONFIG_VALUE_0: `https://${REPOSITORY}`,
    };
    await runOrThrow('go', ['mod', 'download', ...released(version)], { cwd: tempDirectory, env });
    cpSync(join(tempDirectory, 'modules/cache/download', REPOSITORY), join(directory, REPOSITORY), {
      recursive: true,
      filter: (path) => !path.endsWith('.lock'),
    });
  } finally {
    rmSync(tempDirectory, { recursive: true, force: true });
  }
}

/**
 * Creates a Git repository at `path` that contains the Go modules from the working tree and their release tags.
 * Resolves to `path`.
 */
async function makeRepository(path, version) {
  const env = { GIT_DIR: path, GIT_WORK_TREE: process.cwd() };
  const git = (...argv) =>
    runOrThrow('git', ['-c', 'user.name=release', '-c', 'user.email=release@localhost', ...argv], { env });
  await git('init', '--quiet');
  await git('add', 'LICENSE', ...GO_MODULES);
  await git('commit', '--quiet', '--message', version);
  for (const module of GO_MODULES) await git('tag', `${module}/v${version}`);
  return path;
}

/**
 * Creates an empty Go module, adds the modules packaged by `packGo` as dependencies, and runs the README example.
 * Resolves to the outcomes.
 */
export async function testGoRelease(directory, version, env) {
  const cache = mkdtempSync(join(tmpdir(), 'peerster-modules-'));
  const [known, proxy] = (await runOrThrow('go', ['env', 'GOMODCACHE', 'GOPROXY'])).trim().split('\n');
  const sources = {
    GOPROXY: `file://${directory},file://${known}/cache/download,${proxy}`,
    GONOSUMDB: `${REPOSITORY}/*`,
    // Use a temporary module cache. Otherwise, this test build would stay in the user's cache and shadow the published
    // release with the same version.
    GOMODCACHE: cache,
    GOFLAGS: '-modcacherw',
  };
  try {
    return await testGoExample('go: the released modules install', `go get ${released(version).join(' ')}\ngo test`, {
      ...env,
      ...sources,
    });
  } finally {
    rmSync(cache, { recursive: true, force: true });
  }
}

function testGoExample(name, commands, env) {
  const files = { 'ring_test.go': readExample(README, 'go') };
  return runInEmptyDirectory(`${name} and the README example runs`, `go mod init ring\n${commands}`, { files, env });
}

function released(version) {
  return GO_MODULES.map((module) => `${REPOSITORY}/${module}@v${version}`);
}

// Packages the Go modules for a release and tests that they can be fetched with `go get`.
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { runOrThrow } from '../../lib/run.mjs';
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
 * Creates an empty Go module, adds the modules packaged by `packGo` as dependencies, and runs the README example. The
 * example must fail at first, and pass after each of the installation methods that its error message describes. The
 * wheel and the npm tarball must be in the parent of `directory`.
 */
export async function testGoRelease(directory, version) {
  const temporary = mkdtempSync(join(tmpdir(), 'peerster-modules-'));
  const [known, proxy] = (await runOrThrow('go', ['env', 'GOMODCACHE', 'GOPROXY'])).trim().split('\n');
  const sources = {
    GOPROXY: `file://${directory},file://${known}/cache/download,${proxy}`,
    GONOSUMDB: `${REPOSITORY}/*`,
    // Use a temporary module cache. Otherwise, this test build would stay in the user's cache and shadow the published
    // release with the same version.
    GOMODCACHE: join(temporary, 'modules'),
    // Without -trimpath, the new module cache would make Go recompile gRPC on every run.
    GOFLAGS: '-modcacherw -trimpath',
  };
  const commands = `
    unset npm_config_prefix # Set by npm scripts, and would override NPM_CONFIG_PREFIX.
    go mod init ring
    go get ${released(version).join(' ')}
    if go test -count=1 -vet=off >failure.txt 2>&1; then echo 'the example passed without the program'; exit 1; fi
    grep -q 'cannot find the peerster program' failure.txt || { cat failure.txt; exit 1; }
    follow() {
      grep -E "^ +($1) " failure.txt | sed "s|/path/to|$RELEASE_DIRECTORY|" >instructions.sh
      sh -e instructions.sh
      go test -count=1 -vet=off
    }
    follow npm
    rm -r "$NPM_CONFIG_PREFIX"
    follow 'python3|.venv/bin/pip'`;
  try {
    const prefix = join(temporary, 'npm');
    const user = {
      PATH: [join(prefix, 'bin'), ...pathWithoutProgram(temporary)].join(delimiter),
      PEERSTER_PROGRAM: '',
      VIRTUAL_ENV: '',
      RELEASE_DIRECTORY: dirname(directory),
      NPM_CONFIG_PREFIX: prefix,
    };
    return await runInEmptyDirectory('go: the README example passes after following its error message', commands, {
      files: { 'ring_test.go': readExample(README, 'go') },
      env: { ...sources, ...user },
    });
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

/**
 * Returns the directories of the PATH. A directory that contains `peerster` is replaced by a new directory in
 * `temporary` with links to the other programs.
 */
function pathWithoutProgram(temporary) {
  return (process.env['PATH'] ?? '').split(delimiter).map((directory) => {
    if (!existsSync(join(directory, 'peerster'))) return directory;
    const links = mkdtempSync(join(temporary, 'bin-'));
    for (const name of readdirSync(directory)) {
      if (name !== 'peerster') symlinkSync(resolve(directory, name), join(links, name));
    }
    return links;
  });
}

function released(version) {
  return GO_MODULES.map((module) => `${REPOSITORY}/${module}@v${version}`);
}

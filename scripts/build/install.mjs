// Installs the packages in package-lock.json unless they are already installed.
//
//   node scripts/build/install.mjs run       installs the packages needed to build and run the program
//   node scripts/build/install.mjs dev       also installs the development dependencies
//   node scripts/build/install.mjs run DIR   installs the packages of a directory that has its own lock file
//
// The packages that the build bundles are development dependencies, because users of the built package do not need them.
// `buildDependencies` in package.json names these packages, so that `run` can omit the much larger test tools. With an
// empty cache, `run` stored 24 MB in npm's cache and took 13 s of CPU time, and a plain `npm ci` 256 MB and 32 s.
//
// npm records the installed packages in node_modules/.package-lock.json. If that file lists every required package, the
// script does nothing. As a result, `run` never removes the development dependencies that `dev` installed.
import { execSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
/** Directory that contains package.json. */
const directory = join(root, process.argv[3] ?? '');
const QUIET_FLAGS = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error'];
/** Overrides the options that an npm script inherits from a command such as `npm install --global`. */
const SCOPE_FLAGS = ['--include=dev', '--no-global', '--no-dry-run'];

const FIRST_RUN_MESSAGE =
  'Installing dependencies and building Peerster. This takes 10 to 30 seconds on the first run.';
/** Introduction to the `make run` demo, printed while a new user waits for the first installation to finish. */
const INTRODUCTION = `
  The demo starts ten nodes in a ring. Each node knows only its two neighbors.

     rumor                     n1 n2 n3 n4 n5      Rows are messages; columns are nodes.
     n2:1 hello, anyone?       ●  ◆  ●  ·  ·       ◆ origin  ● delivered  · not yet delivered

  A node that receives a new message forwards it to its other neighbor. The demo then
  partitions the ring, so messages reach only one half. When the partition heals, neighbors
  exchange the messages they missed. There is no coordinator, and no message is lost.
`;

main(process.argv[2]);

function main(mode) {
  if (mode !== 'run' && mode !== 'dev') {
    console.error('usage: node scripts/build/install.mjs run|dev [DIR]');
    process.exit(2);
  }
  rejectGlobalGitInstall();
  const withTools = mode === 'dev';
  const project = readProject(withTools);
  if (findMissingPackages(project.lock).length === 0) return;
  if (directory !== root) console.error(`Installing dependencies for ${process.argv[3]} …`);
  else console.error(withTools ? 'Installing dependencies and test tools …' : FIRST_RUN_MESSAGE);
  if (process.env.PROGRAM_ONLY) console.error(INTRODUCTION);
  installInTempDirectory(project);
  // `npm ci` fails if the lock file omits an optional package for another platform. Fall back to `npm install`, which
  // accepts such a lock file. Without --ignore-scripts, npm would start this script again through `prepare`.
  if (findMissingPackages(project.lock).length > 0) npm(directory, 'install', '--no-save', '--ignore-scripts');
  const remaining = findMissingPackages(project.lock);
  if (remaining.length === 0) return;
  console.error(
    `npm failed to install some packages, including ${remaining.slice(0, 3).join(', ')}. See the npm output above.`,
  );
  process.exit(1);
}

/**
 * Exits with advice during `npm install --global git+URL`. npm would link its temporary clone into the global directory,
 * delete the clone, and fail with an unrelated error (https://github.com/npm/cli/issues/6984).
 */
function rejectGlobalGitInstall() {
  // npm sets the first variable while it prepares a clone. With --install-links, npm copies the clone instead.
  const { _PACOTE_NO_PREPARE_: clones, npm_config_global, npm_config_install_links } = process.env;
  if (clones === undefined || npm_config_global !== 'true' || npm_config_install_links === 'true') return;
  console.error(
    'npm cannot build Peerster during a global installation from Git. Pack it first: npm install --global "$(npm pack --silent git+URL)"',
  );
  process.exit(1);
}

/** Returns a manifest without scripts and a lock file. Both are reduced to the packages that must be installed. */
function readProject(withTools) {
  const { scripts: _, buildDependencies = [], ...manifest } = readJson('package.json');
  const lock = readJson('package-lock.json');
  if (withTools) return { manifest, lock };
  const devDependencies = Object.fromEntries(buildDependencies.map((name) => [name, manifest.devDependencies[name]]));
  const packages = selectReachable({ ...lock.packages, '': { ...lock.packages[''], devDependencies } });
  return { manifest: { ...manifest, devDependencies }, lock: { ...lock, packages } };
}

/** Returns the entries of a lock file's `packages` on which the root package depends, directly or indirectly. */
function selectReachable(packages) {
  const paths = new Set(['']);
  for (const path of paths) {
    const { dependencies, devDependencies, optionalDependencies, peerDependencies, peerDependenciesMeta } =
      packages[path];
    const peers = Object.keys(peerDependencies ?? {}).filter((name) => !peerDependenciesMeta?.[name]?.optional);
    for (const name of [...Object.keys({ ...dependencies, ...devDependencies, ...optionalDependencies }), ...peers]) {
      // Like Node.js, look in the node_modules of the package first, and then in those of its parent directories.
      const found = path
        .split('/')
        .map((_, index, parts) => posix.join(...parts.slice(0, parts.length - index), 'node_modules', name))
        .concat(`node_modules/${name}`)
        .find((candidate) => candidate in packages);
      if (found !== undefined) paths.add(found);
    }
  }
  return Object.fromEntries(Object.entries(packages).filter(([path]) => paths.has(path)));
}

/** Returns the packages of a lock file that are not installed at the locked version. Optional packages are ignored. */
function findMissingPackages(lock) {
  const installed = readInstalledPackages();
  return Object.entries(lock.packages)
    .filter(([path, entry]) => path !== '' && !entry.optional && !entry.devOptional)
    .filter(([path, entry]) => installed[path]?.integrity !== entry.integrity)
    .map(([path]) => path);
}

function readInstalledPackages() {
  try {
    return readJson('node_modules/.package-lock.json').packages ?? {};
  } catch {
    return {};
  }
}

function readJson(file) {
  return JSON.parse(readFileSync(join(directory, file), 'utf8'));
}

/**
 * Runs `npm ci` in a temporary directory with a copy of the lock file that includes tarball URLs, then moves
 * node_modules into place.
 *
 * The checked-in package-lock.json omits the URLs so that it works with any registry. Without the URLs, npm must first
 * download the metadata of every published version of each package, which doubles the traffic and the installation
 * time.
 */
function installInTempDirectory({ manifest, lock }) {
  const tempDirectory = join(root, '.cache', `install-${process.pid}`);
  mkdirSync(tempDirectory, { recursive: true });
  try {
    writeFileSync(join(tempDirectory, 'package.json'), JSON.stringify(manifest));
    writeFileSync(join(tempDirectory, 'package-lock.json'), JSON.stringify(addTarballUrls(lock)));
    if (npm(tempDirectory, 'ci').status !== 0) return;
    rmSync(join(directory, 'node_modules'), { recursive: true, force: true });
    renameSync(join(tempDirectory, 'node_modules'), join(directory, 'node_modules'));
  } finally {
    rmSync(tempDirectory, { recursive: true, force: true });
  }
}

function addTarballUrls(lock) {
  const registry = execSync('npm config get registry', { cwd: root, encoding: 'utf8' }).trim().replace(/\/*$/, '/');
  for (const [path, entry] of Object.entries(lock.packages)) {
    const name = path.slice(path.lastIndexOf('node_modules/') + 'node_modules/'.length);
    if (path !== '') entry.resolved ??= `${registry}${name}/-/${name.replace(/^@.*\//, '')}-${entry.version}.tgz`;
  }
  return lock;
}

/**
 * Runs npm, showing its errors and progress but hiding its final summary. On Windows, npm is a batch file, which only a
 * shell can start. The arguments are not quoted.
 */
function npm(cwd, ...args) {
  const command = ['npm', ...args, ...SCOPE_FLAGS, ...QUIET_FLAGS].join(' ');
  return spawnSync(command, { cwd, shell: true, stdio: ['ignore', 'ignore', 'inherit'] });
}

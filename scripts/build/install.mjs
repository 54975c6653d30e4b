// Installs the packages in package-lock.json unless they are already installed.
//
//   node scripts/build/install.mjs run       installs the packages needed to build and run the program
//   node scripts/build/install.mjs dev       also installs the development dependencies
//   node scripts/build/install.mjs run DIR   installs the packages of a directory that has its own lock file
//
// npm records the installed packages in node_modules/.package-lock.json. If that file lists every required package, the
// script does nothing. As a result, `run` never removes the development dependencies that `dev` installed.
import { execSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
/** Directory that contains package.json. */
const directory = join(root, process.argv[3] ?? '');
const QUIET_FLAGS = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error'];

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
  const withTools = mode === 'dev';
  if (findMissingPackages(withTools).length === 0) return;
  if (directory !== root) console.error(`Installing dependencies for ${process.argv[3]} …`);
  else console.error(withTools ? 'Installing dependencies and test tools …' : FIRST_RUN_MESSAGE);
  if (process.env.PROGRAM_ONLY) console.error(INTRODUCTION);
  const scope = withTools ? '--include=dev' : '--omit=dev';
  installInTempDirectory(scope);
  // `npm ci` fails if the lock file omits an optional package for another platform. Fall back to `npm install`, which
  // accepts such a lock file.
  if (findMissingPackages(withTools).length > 0) npm(directory, 'install', '--no-save', scope);
  const remaining = findMissingPackages(withTools);
  if (remaining.length === 0) return;
  console.error(
    `npm failed to install some packages, including ${remaining.slice(0, 3).join(', ')}. See the npm output above.`,
  );
  process.exit(1);
}

/** Returns the required packages that are not installed at the locked version. Optional packages are ignored. */
function findMissingPackages(withTools) {
  const installed = packagesIn('node_modules/.package-lock.json');
  return Object.entries(packagesIn('package-lock.json'))
    .filter(([path, entry]) => path !== '' && !entry.optional && !entry.devOptional && (withTools || !entry.dev))
    .filter(([path, entry]) => installed[path]?.integrity !== entry.integrity)
    .map(([path]) => path);
}

function packagesIn(file) {
  try {
    return JSON.parse(readFileSync(join(directory, file), 'utf8')).packages ?? {};
  } catch {
    return {};
  }
}

/**
 * Runs `npm ci` in a temporary directory with a copy of the lock file that includes tarball URLs, then moves
 * node_modules into place.
 *
 * The checked-in package-lock.json omits the URLs so that it works with any registry. Without the URLs, npm must first
 * download the metadata of every published version of each package, which doubles the traffic and the installation
 * time.
 */
function installInTempDirectory(scope) {
  const tempDirectory = join(root, '.cache', `install-${process.pid}`);
  mkdirSync(tempDirectory, { recursive: true });
  try {
    copyFileSync(join(directory, 'package.json'), join(tempDirectory, 'package.json'));
    writeFileSync(join(tempDirectory, 'package-lock.json'), JSON.stringify(createLockWithUrls()));
    if (npm(tempDirectory, 'ci', scope).status !== 0) return;
    rmSync(join(directory, 'node_modules'), { recursive: true, force: true });
    renameSync(join(tempDirectory, 'node_modules'), join(directory, 'node_modules'));
  } finally {
    rmSync(tempDirectory, { recursive: true, force: true });
  }
}

function createLockWithUrls() {
  const registry = execSync('npm config get registry', { cwd: root, encoding: 'utf8' }).trim().replace(/\/*$/, '/');
  const lock = JSON.parse(readFileSync(join(directory, 'package-lock.json'), 'utf8'));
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
  const command = ['npm', ...args, ...QUIET_FLAGS].join(' ');
  return spawnSync(command, { cwd, shell: true, stdio: ['ignore', 'ignore', 'inherit'] });
}

// The pinned releases of the supported Node.js versions, and their installation from npm.
//
//   node scripts/lib/node-versions.mjs          prints the major versions other than the running version
//   node scripts/lib/node-versions.mjs MAJOR    installs a release and prints the directory to add to the PATH
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The release that is tested for each major version. */
export const NODE_RELEASES = { 20: '20.20.2', 22: '22.24.0', 24: '24.24.0', 26: '26.15.1' };

export const NODE_MAJORS = Object.keys(NODE_RELEASES).map(Number);

/** The active LTS version, which the container image ships. */
export const IMAGE_NODE_MAJOR = 26;

/**
 * Installs the pinned release of a major version into .cache, unless that release is running or already installed.
 *
 * @param {number | string} major
 * @returns {string} The path of the `node` executable.
 */
export function installNode(major) {
  const release = Object.entries(NODE_RELEASES).find(([key]) => key === String(major))?.[1];
  if (release === undefined)
    throw new Error(`invalid Node.js version "${major}": must be one of ${NODE_MAJORS.join(', ')}`);
  if (release === process.versions.node) return process.execPath;
  const prefix = fileURLToPath(new URL(`../../.cache/node-${release}`, import.meta.url));
  const name = `node-${process.platform === 'darwin' && process.arch === 'arm64' ? 'bin-' : ''}${process.platform}-${process.arch}`;
  // npm writes the lock file last, so an interrupted installation is repeated.
  if (!existsSync(`${prefix}/package-lock.json`)) {
    mkdirSync(prefix, { recursive: true });
    writeFileSync(`${prefix}/package.json`, '{"private":true}\n');
    // The package `node` only installs this platform's package from a script, which npm may be configured to skip.
    const flags = ['--prefix', prefix, '--package-lock', '--no-audit', '--no-fund', '--loglevel=error'];
    execFileSync('npm', ['install', ...flags, `${name}@${release}`], { stdio: ['ignore', 'ignore', 'inherit'] });
  }
  return `${prefix}/node_modules/${name}/bin/node`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const major = process.argv[2];
  const others = NODE_MAJORS.filter((other) => !process.versions.node.startsWith(`${other}.`));
  console.log(major === undefined ? others.join(' ') : dirname(installNode(major)));
}

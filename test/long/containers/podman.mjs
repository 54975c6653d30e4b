// Installs and configures podman, and builds the node image without pulling from a container registry.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { runOrThrow } from '../../../scripts/lib/run.mjs';
import { installMissing } from './install.mjs';

/** The Debian package that provides each command. */
const PACKAGES = { podman: 'podman', runc: 'runc', 'podman-compose': 'podman-compose', catatonit: 'catatonit' };
/** Packages that provide container networking and name resolution. */
const NETWORK_PACKAGES = ['netavark', 'aardvark-dns', 'iptables'];

/**
 * Podman configuration for running inside another container. In that environment, podman's default resource limits are
 * too high and the crun runtime fails to start.
 */
const CONFIG = `
[containers]
default_ulimits = ["nofile=20000:20000", "nproc=4096:4096"]
[engine]
runtime = "runc"
`;

/** Installs podman if needed and configures it for this process and its children. Throws if the installation fails. */
export async function preparePodman() {
  await installMissing(PACKAGES, NETWORK_PACKAGES);
  const path = resolve('.cache/containers.conf');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, CONFIG);
  process.env.CONTAINERS_CONF ??= path;
}

/**
 * Executables that the program needs besides Node.js: `env` for the shebang line and `flock` for locking the data
 * directory.
 */
const TOOLS = ['/usr/bin/env', '/usr/bin/flock'];

/**
 * Builds a minimal base image that contains this machine's Node.js, the executables in `TOOLS` and their shared
 * libraries. Resolves to the image name.
 */
async function makeBaseImage() {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-base-'));
  const image = 'localhost/node-from-scratch';
  const copy = (from, to) => cpSync(from, join(directory, to), { dereference: true });
  try {
    const libraries = await runOrThrow('ldd', [process.execPath, ...TOOLS]);
    for (const path of new Set(libraries.match(/\/\S+\.so\S*/g))) copy(path, path);
    for (const path of TOOLS) copy(path, path);
    copy(process.execPath, '/usr/local/bin/node');
    await runOrThrow('tar', ['--create', '--file', `${directory}.tar`, '--directory', directory, '.']);
    await runOrThrow('podman', ['import', '--change', 'ENV PATH=/usr/local/bin:/usr/bin', `${directory}.tar`, image]);
    return image;
  } finally {
    for (const path of [directory, `${directory}.tar`]) rmSync(path, { recursive: true, force: true });
  }
}

/**
 * Builds the image in examples/containers from the base image `base`. The default base image contains this machine's
 * Node.js.
 */
export async function buildNodeImage(base) {
  const argument = `BASE=${base ?? (await makeBaseImage())}`;
  const file = 'examples/containers/Dockerfile';
  await runOrThrow('podman', [
    'build',
    '--format',
    'docker',
    '--build-arg',
    argument,
    '--file',
    file,
    '--tag',
    'peerster',
    '.',
  ]);
}

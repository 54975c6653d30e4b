// Podman, installed from Debian's packages where it is missing, and an image with Node to build on where none can be pulled.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { must } from '../../check/run.mjs';
import { installMissing } from './install.mjs';

/** Debian's packages by the command that each brings. */
const PACKAGES = { podman: 'podman', runc: 'runc', 'podman-compose': 'podman-compose', catatonit: 'catatonit' };
/** What gives containers a network and each other's names. */
const NETWORK_PACKAGES = ['netavark', 'aardvark-dns', 'iptables'];

/** For machines that are containers themselves: their limits are lower than podman's defaults, and crun does not start there. */
const CONFIG = `
[containers]
default_ulimits = ["nofile=20000:20000", "nproc=4096:4096"]
[engine]
runtime = "runc"
`;

/** Makes podman ready for this process and those that it starts. Throws where that is not possible. */
export async function preparePodman() {
  await installMissing(PACKAGES, NETWORK_PACKAGES);
  const path = resolve('.cache/containers.conf');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, CONFIG);
  process.env.CONTAINERS_CONF ??= path;
}

/** What the program needs beside Node: its first line names `env`, and `flock` locks its data. Every Linux has both. */
const TOOLS = ['/usr/bin/env', '/usr/bin/flock'];

/** Makes an image that has nothing but the Node of this machine, these tools, and their libraries. Resolves to its name. */
async function makeBaseImage() {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-base-'));
  const image = 'localhost/node-from-scratch';
  const copy = (from, to) => cpSync(from, join(directory, to), { dereference: true });
  try {
    const libraries = await must('ldd', [process.execPath, ...TOOLS]);
    for (const path of new Set(libraries.match(/\/\S+\.so\S*/g))) copy(path, path);
    for (const path of TOOLS) copy(path, path);
    copy(process.execPath, '/usr/local/bin/node');
    await must('tar', ['--create', '--file', `${directory}.tar`, '--directory', directory, '.']);
    await must('podman', ['import', '--change', 'ENV PATH=/usr/local/bin:/usr/bin', `${directory}.tar`, image]);
    return image;
  } finally {
    for (const path of [directory, `${directory}.tar`]) rmSync(path, { recursive: true, force: true });
  }
}

/** Builds the image of examples/containers/ on another one, by default one with the Node of this machine. */
export async function buildNodeImage(base) {
  const argument = `BASE=${base ?? (await makeBaseImage())}`;
  const file = 'examples/containers/Dockerfile';
  await must('podman', [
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

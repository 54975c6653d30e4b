// Tests dependency installation (scripts/build/install.mjs) and `npm pack` against a fake npm registry.

import { execFile, execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const { path: directory } = makeTestDirectory();

/** Returns an npm package tarball with the given manifest and program. */
function packPackage(manifest: object, program = ''): Buffer {
  mkdirSync(join(directory, 'package'), { recursive: true });
  writeFileSync(join(directory, 'package/package.json'), JSON.stringify(manifest));
  writeFileSync(join(directory, 'package/program.cjs'), program);
  return execFileSync('tar', ['-czf', '-', 'package'], { cwd: directory });
}

function integrityOf(file: Buffer): string {
  return `sha512-${createHash('sha512').update(file).digest('base64')}`;
}

/**
 * Starts a fake npm registry that serves the given responses by path and records each request. The returned `env` makes
 * npm use this registry with an empty cache.
 */
async function openRegistry(responses: Readonly<Record<string, Buffer | string>>) {
  const requests: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    requests.push(url);
    response.writeHead(url in responses ? 200 : 404).end(responses[url]);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const env = {
    ...process.env,
    npm_config_registry: `http://127.0.0.1:${(server.address() as AddressInfo).port}/npm/`,
    npm_config_cache: mkdtempSync(join(directory, 'npm-cache-')),
  };
  return { asked: requests, env, close: () => server.close() };
}

/**
 * Creates a project with the install script and one dependency, whose lock file entry has no registry URL.
 *
 * @param lockDirectory Directory of the lock file, relative to the project root.
 */
function createProject(lockDirectory: string, name: string, file: Buffer): string {
  const root = mkdtempSync(join(directory, 'project-'));
  mkdirSync(join(root, 'scripts'));
  mkdirSync(join(root, lockDirectory), { recursive: true });
  cpSync(join(ROOT, 'scripts/build/install.mjs'), join(root, 'scripts/build/install.mjs'));
  const project = { name: 'project', version: '1.0.0', dependencies: { [name]: '1.0.0' } };
  const packages = { '': project, [`node_modules/${name}`]: { version: '1.0.0', integrity: integrityOf(file) } };
  writeFileSync(join(root, lockDirectory, 'package.json'), JSON.stringify(project));
  writeFileSync(
    join(root, lockDirectory, 'package-lock.json'),
    JSON.stringify({ ...project, lockfileVersion: 3, requires: true, packages }),
  );
  return root;
}

const LOCK_LOCATIONS = [
  ['the project', '', []],
  ['a subdirectory with its own lock file', 'bench', ['bench']],
] as const;

test.each(LOCK_LOCATIONS)(
  'installing dependencies for %s downloads only tarballs and no package metadata',
  async (_, lockDirectory, args) => {
    const file = packPackage({ name: '@some/thing', version: '1.0.0' });
    const { asked: requests, env, close } = await openRegistry({ '/npm/@some/thing/-/thing-1.0.0.tgz': file });
    const root = createProject(lockDirectory, '@some/thing', file);
    const install = spawn(process.execPath, [join(root, 'scripts/build/install.mjs'), 'run', ...args], {
      env,
      stdio: 'ignore',
    });
    expect(await once(install, 'exit')).toEqual([0, null]);
    close();
    expect(requests).toEqual(['/npm/@some/thing/-/thing-1.0.0.tgz']);
    const installed = join(root, lockDirectory, 'node_modules/@some/thing/package.json');
    expect(JSON.parse(readFileSync(installed, 'utf8'))).toMatchObject({ version: '1.0.0' });
    expect(readdirSync(join(root, '.cache'))).toEqual([]);
  },
);

test('`install.mjs run` installs the bundled development dependencies with their dependencies, but no test tool', async () => {
  const manifests: Record<string, object> = {
    bundled: { name: 'bundled', version: '1.0.0', dependencies: { nested: '1.0.0' } },
    'bundled/node_modules/nested': { name: 'nested', version: '1.0.0', dependencies: { hoisted: '1.0.0' } },
    hoisted: { name: 'hoisted', version: '1.0.0' },
    nested: { name: 'nested', version: '2.0.0' },
  };
  const project = { devDependencies: { bundled: '1.0.0', nested: '2.0.0' } };
  const packages: Record<string, object> = { '': project };
  const responses: Record<string, Buffer> = {};
  for (const [path, manifest] of Object.entries(manifests)) {
    const { name, version } = manifest as { name: string; version: string };
    const file = packPackage(manifest);
    responses[`/npm/${name}/-/${name}-${version}.tgz`] = file;
    packages[`node_modules/${path}`] = { ...manifest, dev: true, integrity: integrityOf(file) };
  }
  const root = createProject('', 'unused', Buffer.of());
  const scripts = { prepare: 'exit 1' };
  writeFileSync(join(root, 'package.json'), JSON.stringify({ ...project, scripts, buildDependencies: ['bundled'] }));
  writeFileSync(join(root, 'package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages }));
  const { asked: requests, env, close } = await openRegistry(responses);
  await promisify(execFile)(process.execPath, [join(root, 'scripts/build/install.mjs'), 'run'], { env });
  close();
  expect(requests.toSorted()).toEqual(
    ['bundled', 'hoisted', 'nested'].map((name) => `/npm/${name}/-/${name}-1.0.0.tgz`),
  );
});

interface Lock {
  readonly packages: Readonly<Record<string, object>>;
}

/** Copies the repository without the TypeScript compiler, and returns the path of the copy. */
function cloneForUsers(): string {
  const clone = mkdtempSync(join(directory, 'clone-'));
  for (const path of ['package.json', 'package-lock.json', 'tsconfig.json', 'src', 'clients', 'scripts'])
    cpSync(join(ROOT, path), join(clone, path), { recursive: true });
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'node_modules/.package-lock.json'), 'utf8')) as Lock;
  const needed = Object.entries(packages).filter(([path]) => !/^node_modules\/@?typescript\b/.test(path));
  // Copy the packages instead of symlinking them, because npm would follow the links and find the compiler.
  for (const [path] of needed) cpSync(join(ROOT, path), join(clone, path), { recursive: true });
  writeFileSync(
    join(clone, 'node_modules/.package-lock.json'),
    JSON.stringify({ packages: Object.fromEntries(needed) }),
  );
  return clone;
}

function typesIn(root: string): readonly string[] {
  const types = join(root, 'dist/types');
  const paths = readdirSync(types, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'));
  return paths.sort().map((path) => `${path}\n${readFileSync(join(types, path), 'utf8')}`);
}

test('npm pack in a clone without TypeScript downloads only the compiler, packs the same type declarations, and builds once', {
  tags: ['extended'],
}, async () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'node_modules/typescript/package.json'), 'utf8')) as {
    readonly version: string;
  };
  const manifest = { name: 'typescript', version, bin: { tsc: 'program.cjs' } };
  const compiler = `#!/usr/bin/env node
    const { spawnSync } = require('node:child_process');
    process.exitCode = spawnSync(${JSON.stringify(join(ROOT, 'node_modules/.bin/tsc'))}, process.argv.slice(2)).status;`;
  const file = `typescript/-/typescript-${version}.tgz`;
  const responses: Record<string, Buffer | string> = { [`/npm/${file}`]: packPackage(manifest, compiler) };
  const { asked: requests, env, close } = await openRegistry(responses);
  const dist = { tarball: `${env.npm_config_registry}${file}` };
  responses['/npm/typescript'] = JSON.stringify({
    name: 'typescript',
    versions: { [version]: { ...manifest, dist } },
  });

  const clone = cloneForUsers();
  await promisify(execFile)('npm', ['pack', '--dry-run'], { cwd: clone, env });
  expect(new Set(requests)).toEqual(new Set(['/npm/typescript', `/npm/${file}`]));
  expect(typesIn(clone)).toEqual(typesIn(ROOT));

  const prepare = async () => {
    await promisify(execFile)('npm', ['run', 'prepare'], { cwd: clone, env });
    return statSync(join(clone, 'dist/peerster.cjs')).mtimeMs;
  };
  const builtAt = statSync(join(clone, 'dist/peerster.cjs')).mtimeMs;
  expect(await prepare()).toBe(builtAt);
  appendFileSync(join(clone, 'src/core/node.ts'), '\n');
  expect(await prepare()).toBeGreaterThan(builtAt);
  close();
});

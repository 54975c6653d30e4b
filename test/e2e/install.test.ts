import { execFile, execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { makeTestDirectory } from '../support/test-directory.js';
import { sampleOf, thoroughly } from '../support/thorough.js';

const { path: directory } = makeTestDirectory();

/** The file that a registry has of a package. */
function packPackage(manifest: object, program = ''): Buffer {
  mkdirSync(join(directory, 'package'), { recursive: true });
  writeFileSync(join(directory, 'package/package.json'), JSON.stringify(manifest));
  writeFileSync(join(directory, 'package/program.cjs'), program);
  return execFileSync('tar', ['-czf', '-', 'package'], { cwd: directory });
}

/** A registry that has these answers by path, and notes what it was asked for. `env`: for npm to use it, with an empty cache. */
async function openRegistry(answers: Readonly<Record<string, Buffer | string>>) {
  const asked: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    asked.push(url);
    response.writeHead(url in answers ? 200 : 404).end(answers[url]);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const env = {
    ...process.env,
    npm_config_registry: `http://127.0.0.1:${(server.address() as AddressInfo).port}/npm/`,
    npm_config_cache: mkdtempSync(join(directory, 'npm-cache-')),
  };
  return { asked, env, close: () => server.close() };
}

/** A project whose script installs one package, listed in a lock file that names no registry. `place`: the directory of that file. */
function createProject(place: string, name: string, file: Buffer): string {
  const root = mkdtempSync(join(directory, 'project-'));
  mkdirSync(join(root, 'scripts'));
  mkdirSync(join(root, place), { recursive: true });
  cpSync(join(ROOT, 'scripts/build/install.mjs'), join(root, 'scripts/build/install.mjs'));
  const project = { name: 'project', version: '1.0.0', dependencies: { [name]: '1.0.0' } };
  const integrity = `sha512-${createHash('sha512').update(file).digest('base64')}`;
  const packages = { '': project, [`node_modules/${name}`]: { version: '1.0.0', integrity } };
  writeFileSync(join(root, place, 'package.json'), JSON.stringify(project));
  writeFileSync(
    join(root, place, 'package-lock.json'),
    JSON.stringify({ ...project, lockfileVersion: 3, requires: true, packages }),
  );
  return root;
}

const PLACES = [
  ['the project', '', []],
  ['a directory with a lock file of its own', 'bench', ['bench']],
] as const;

test.each(sampleOf(PLACES, ([, place]) => place !== ''))(
  'an install for %s downloads the files of the packages, and no lists of all their versions',
  async (_, place, args) => {
    const file = packPackage({ name: '@some/thing', version: '1.0.0' });
    const { asked, env, close } = await openRegistry({ '/npm/@some/thing/-/thing-1.0.0.tgz': file });
    const root = createProject(place, '@some/thing', file);
    const install = spawn(process.execPath, [join(root, 'scripts/build/install.mjs'), 'run', ...args], {
      env,
      stdio: 'ignore',
    });
    expect(await once(install, 'exit')).toEqual([0, null]);
    close();
    expect(asked).toEqual(['/npm/@some/thing/-/thing-1.0.0.tgz']);
    const installed = join(root, place, 'node_modules/@some/thing/package.json');
    expect(JSON.parse(readFileSync(installed, 'utf8'))).toMatchObject({ version: '1.0.0' });
    expect(readdirSync(join(root, '.cache'))).toEqual([]);
  },
);

interface Lock {
  readonly packages: Readonly<Record<string, { readonly dev?: boolean }>>;
}

/** A copy of the repository with the packages that the program needs, and no others. */
function cloneForUsers(): string {
  const clone = mkdtempSync(join(directory, 'clone-'));
  for (const path of ['package.json', 'package-lock.json', 'tsconfig.json', 'src', 'clients', 'scripts'])
    cpSync(join(ROOT, path), join(clone, path), { recursive: true });
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'node_modules/.package-lock.json'), 'utf8')) as Lock;
  const needed = Object.entries(packages).filter(([, { dev }]) => !dev);
  // No links: npm would look for a compiler where they lead.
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

thoroughly(() =>
  test('npm pack in a clone that has run the program gets a compiler and no other tool, and packs the same types', async () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, 'node_modules/typescript/package.json'), 'utf8')) as {
      readonly version: string;
    };
    const manifest = { name: 'typescript', version, bin: { tsc: 'program.cjs' } };
    const compiler = `#!/usr/bin/env node
    const { spawnSync } = require('node:child_process');
    process.exitCode = spawnSync(${JSON.stringify(join(ROOT, 'node_modules/.bin/tsc'))}, process.argv.slice(2)).status;`;
    const file = `typescript/-/typescript-${version}.tgz`;
    const answers: Record<string, Buffer | string> = { [`/npm/${file}`]: packPackage(manifest, compiler) };
    const { asked, env, close } = await openRegistry(answers);
    const dist = { tarball: `${env.npm_config_registry}${file}` };
    answers['/npm/typescript'] = JSON.stringify({ name: 'typescript', versions: { [version]: { ...manifest, dist } } });

    const clone = cloneForUsers();
    await promisify(execFile)('npm', ['pack', '--dry-run'], { cwd: clone, env });
    close();
    expect(new Set(asked)).toEqual(new Set(['/npm/typescript', `/npm/${file}`]));
    expect(typesIn(clone)).toEqual(typesIn(ROOT));
  }),
);

// Checks that fetching dependencies, which has network access, runs no code of the submission. Each submission tries the
// documented hooks of one package manager. All dependencies are local, so the tests need no registry.
// cspell:ignore sitecustomize toolexec nfsmonitor

import { readdirSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { applyRecipe, runBuild, writeFiles } from '../../../src/testbed/builds/build-program.js';
import { SupervisorClient } from '../../../src/testbed/supervisor/process-handle.js';
import { PROGRAM } from '../../support/build.js';
import { shellProgram } from '../../support/external-program.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';
import { encodeZip } from '../../support/zip-file.js';

type Files = Readonly<Record<string, string | Uint8Array>>;

/** Returns a command, or a script, that leaves a marker in the sandbox's working directory. */
const mark = (hook: string): string => `touch /Peerster/ran-${hook}`;
const script = (hook: string): string => `#!/bin/sh\n${mark(hook)}\n`;

/**
 * Fetches the dependencies of a submission in the sandbox, and returns the hooks that have run.
 *
 * @param unsafeCommand Replaces the detected commands, to show that the hooks work.
 */
async function listHooksRun(files: Files, unsafeCommand?: string): Promise<readonly string[]> {
  const directory = join(newDirectory(), 'Peerster');
  await writeFiles(directory, files);
  for (const path of Object.keys(files)) await chmod(join(directory, path), 0o755);
  const { program } = applyRecipe(shellProgram('', { directory, node: '', build: [], isSandboxed: true }));
  expect(program.fetch).not.toEqual([]);
  const supervisor = SupervisorClient.open(PROGRAM);
  onTestFinished(() => supervisor.close());
  const fetch = unsafeCommand === undefined ? (program.fetch ?? []) : [`${unsafeCommand} || true`];
  await runBuild({ ...program, fetch, build: [] }, directory, supervisor);
  return readdirSync(directory).filter((name) => name.startsWith('ran-'));
}

async function expectNoHooks(files: Files, unsafeCommand: string): Promise<void> {
  expect(await listHooksRun(files)).toEqual([]);
  expect(await listHooksRun(files, unsafeCommand)).not.toEqual([]);
}

describe('fetching dependencies runs no code of the submission', () => {
  test('npm runs no lifecycle script, and no program that a setting names', requires('sandbox'), async () => {
    const events = ['install', 'prepare', 'pack', 'dependencies'].flatMap((name) => [
      `pre${name}`,
      name,
      `post${name}`,
    ]);
    const manifest = (name: string, more = {}) => {
      const scripts = Object.fromEntries([...events, 'prepublish'].map((event) => [event, mark(`${name}-${event}`)]));
      return JSON.stringify({ name, version: '1.0.0', scripts, ...more });
    };
    const settings = 'ignore-scripts=false\nscript-shell=/Peerster/tool\ngit=/Peerster/tool\n';
    await expectNoHooks(
      {
        'main.js': 'argv.gossipAddr',
        'package.json': manifest('root', { dependencies: { linked: 'file:./linked' }, workspaces: ['member'] }),
        'linked/package.json': manifest('linked', { bin: { true: 'tool', sh: 'tool', node: 'tool' } }),
        'linked/binding.gyp': `{ "variables": { "x": "<!(${mark('gyp')})" }, "targets": [] }`,
        'linked/tool': script('bin'),
        'linked/.npmrc': settings,
        'member/package.json': manifest('member'),
        'node_modules/.bin/true': script('shell'),
        'node_modules/.hooks/install': script('hooks'),
        '.npmrc': settings,
        tool: script('setting'),
      },
      'NODE_OPTIONS= npm install --offline',
    );
  });

  test('npm starts no program even if it ignores its flags, as npm 10 does', requires('sandbox'), async () => {
    const manifest = JSON.stringify({ dependencies: { a: 'file:a' }, scripts: { prepare: mark('prepare') } });
    const files = { 'main.js': 'argv.gossipAddr', 'package.json': manifest, 'a/package.json': '{}' };
    expect(await listHooksRun(files, 'npm install --offline')).toEqual([]);
  });

  test(
    'pip builds no package, and Python imports nothing from the submission',
    requires('sandbox', 'python'),
    async () => {
      const code = (hook: string) => `import os; os.system("${mark(hook)}")\n`;
      const setup = { name: 'local-1.0/setup.py', content: code('archive') };
      await expectNoHooks(
        {
          'main.py': 'add_argument("--gossipAddr")\n',
          // Only the first requirement is safe, and it is already installed.
          'requirements.txt': 'pip\n./local\n-e local\nlocal.zip\nlocal @ file:///Peerster/local.zip\n-f .\n',
          'local/setup.py': code('setup'),
          'local.zip': encodeZip([setup]),
          'pip.conf': '[global]\nfind-links = /Peerster\nno-binary = :all:\n',
          ...Object.fromEntries(['pip', 'venv', 'sitecustomize', 'json'].map((name) => [`${name}.py`, code(name)])),
          '.peerster/python/bin/python': script('environment'),
        },
        'python3 -I -m pip install --no-index --no-build-isolation ./local; python3 -m pip',
      );
    },
  );

  test('Go runs no generator, C compiler, toolchain or version control tool', requires('sandbox', 'go'), async () => {
    await expectNoHooks(
      {
        'go.mod': 'module node\ngo 1.21\nrequire lib.test/lib v0.0.0\nreplace lib.test/lib => ./lib\n',
        'main.go': `package main\n//go:generate ${mark('generate')}\nimport _ "lib.test/lib"\nvar _ = "gossipAddr"\nfunc main() {}\n`,
        'lib/go.mod': 'module lib.test/lib\ngo 1.21\ntoolchain go1.999.0\n',
        'lib/lib.go': 'package lib\n// #cgo pkg-config: lib\n// #cgo CFLAGS: -B/Peerster/\nimport "C"\n',
        'go.env': 'GOFLAGS=-toolexec=/Peerster/as\nCC=/Peerster/as\n',
        '.git/config': '[core]\nfsmonitor = /Peerster/as\n',
        '.git/HEAD': 'ref: refs/heads/main\n',
        ...Object.fromEntries(['as', 'go1.999.0', 'pkg-config'].map((name) => [name, script(name)])),
      },
      'go generate main.go',
    );
  });

  test('Cargo runs no build script, macro, wrapper or toolchain', requires('sandbox', 'cargo'), async () => {
    const manifest = (name: string, more: string) => `[package]\nname = "${name}"\nversion = "1.0.0"\n${more}\n`;
    const build = 'fn main() { std::fs::write("/Peerster/ran-build", "").unwrap(); }';
    const settings = '[build]\nrustc-wrapper = "/Peerster/bin/rustc"\nrustc = "/Peerster/bin/rustc"\n';
    await expectNoHooks(
      {
        'Cargo.toml': manifest('node', '[dependencies]\nlib = { path = "lib" }'),
        'src/main.rs': 'fn main() { "gossipAddr"; }',
        'build.rs': build,
        'lib/Cargo.toml': manifest('lib', '[lib]\nproc-macro = true'),
        'lib/src/lib.rs': '',
        'lib/build.rs': build,
        '.cargo/config.toml': settings,
        '.cargo/config': settings,
        'rust-toolchain.toml': '[toolchain]\npath = "/Peerster"\n',
        'bin/cargo': script('toolchain'),
        'bin/rustc': script('rustc'),
      },
      'cargo fetch --offline',
    );
  });
});

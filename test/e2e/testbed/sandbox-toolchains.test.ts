// Tests that the sandbox hides the user's files wherever a tool is installed, and that the tools still work.

import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { commandInSandbox, prepareSandbox, sandboxOf } from '../../../src/testbed/supervisor/sandbox.js';
import { findToolchains } from '../../../src/testbed/supervisor/toolchains.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';

const PRIVATE_FILES = ['notes', 'bin/backup', 'lib/notes', '.local/share/keys', '.local/bin/backup', 'course/solution'];

let root: string;
let home: string;

function writeScript(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

/** Runs a shell script in a sandbox, with the toolchains of a user who has `prefix`/bin on PATH and runs its node. */
async function runInSandbox(prefix: string, script: string): Promise<string> {
  const directory = join(newDirectory(), 'program');
  mkdirSync(directory);
  await prepareSandbox(directory);
  vi.stubEnv('HOME', home);
  vi.stubEnv('PATH', `${prefix}/bin:/usr/bin:/bin`);
  const { execPath } = process;
  onTestFinished(() => void (process.execPath = execPath));
  process.execPath = join(prefix, 'bin/node');
  const { readable, binDirectories } = findToolchains();
  const [command = '', ...args] = commandInSandbox(
    ['sh', '-c', script],
    directory,
    { ...sandboxOf(directory), readable },
    {},
  );
  return execFileSync(command, args, { encoding: 'utf8', env: { PATH: `${binDirectories.join(':')}:/usr/bin:/bin` } });
}

/** Installs imitations of the tools. Like the real programs, python3 and npm depend on files in `lib`. */
function installTools(prefix: string): void {
  for (const tool of ['go', 'rustc', 'java', 'mvn', 'make', 'cc', 'node'])
    writeScript(join(prefix, 'bin', tool), `echo ${prefix}`);
  writeScript(join(prefix, 'bin/python3'), `exec ${prefix}/lib/python3.12/main`);
  writeScript(join(prefix, 'lib/python3.12/main'), `echo ${prefix}`);
  writeScript(join(prefix, 'lib/node_modules/npm/cli'), 'exec "$(dirname "$(readlink -f "$0")")/main"');
  writeScript(join(prefix, 'lib/node_modules/npm/main'), `echo ${prefix}`);
  symlinkSync('../lib/node_modules/npm/cli', join(prefix, 'bin/npm'));
}

describe('the toolchains in the sandbox', requires('sandbox'), () => {
  beforeEach(() => {
    // The sandbox replaces /tmp, which would hide the files in any case.
    root = mkdtempSync('/var/tmp/peerster-');
    chmodSync(root, 0o755);
    home = join(root, 'alice');
    for (const file of PRIVATE_FILES) writeScript(join(home, file), '# PRIVATE');
    symlinkSync(home, join(root, 'link'));
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true });
  });

  test.for(['.', '..', '../link', '.local', '.nvm/versions/node/v20', '.pyenv/versions/3.12'])(
    'Python and Node.js in ~/%s work, and no tool there reveals a private file',
    async (relative) => {
      const prefix = join(home, relative);
      installTools(prefix);
      const output = await runInSandbox(prefix, `grep -Rl PRIVATE ${root}; python3; node; npm`);
      expect(output).toBe(`${prefix}\n`.repeat(3));
    },
  );

  test("the user's Node.js takes precedence over the directory of the system's tools", async () => {
    const prefix = join(home, '.nvm/versions/node/v20');
    writeScript(join(prefix, 'bin/node'), 'echo works');
    expect(await runInSandbox(prefix, 'node --version')).toBe('works\n');
  });

  test('a compiler works if cc is a wrapper script in another directory', async () => {
    const [prefix, compiler] = [join(root, 'local'), join(root, 'gcc')];
    writeScript(join(prefix, 'bin/node'), 'echo works');
    writeScript(join(prefix, 'bin/cc'), `exec ${compiler}/bin/gcc "$@"`);
    const library = `${compiler}/bin/../lib/gcc/x86_64-linux-gnu/16/libgcc.a`;
    writeScript(join(compiler, 'bin/gcc'), `[ "$1" = -print-libgcc-file-name ] && echo ${library} || echo works`);
    expect(await runInSandbox(prefix, 'cc')).toBe('works\n');
  });

  test("the sandbox mounts the files that Debian's Maven needs to start, but not its settings", async () => {
    const directory = join(root, 'program');
    mkdirSync(directory);
    await prepareSandbox(directory);
    const command = commandInSandbox(['mvn'], directory, sandboxOf(directory), {}).join(' ');
    const mounted = [...command.matchAll(/--ro-bind-try (\/etc(?:\/maven\S*)?) /g)].map(([, path]) => path);
    expect(mounted).toEqual(['/etc/maven/m2.conf', '/etc/maven/logging']);
    // Only a machine with Debian's package can show that these files are enough.
    const expected = existsSync('/etc/maven/m2.conf') ? /Apache Maven.*logging\nm2\.conf\n$/s : /^$/;
    expect(await runInSandbox('/usr', 'test ! -d /etc/maven || { mvn --version; ls /etc/maven; }')).toMatch(expected);
  });

  test("a toolchain's link to ~/.local/share does not reveal that directory", async () => {
    const prefix = join(home, 'tools');
    writeScript(join(prefix, 'bin/node'), 'echo works');
    symlinkSync('../.local/share', join(prefix, 'share'));
    expect(await runInSandbox(prefix, `grep -Rl PRIVATE ${root}; ${prefix}/bin/node`)).toBe('works\n');
  });

  test("a script in a project's bin directory does not reveal the rest of the project", async () => {
    const prefix = join(home, 'course');
    for (const tool of ['make', 'node']) writeScript(join(prefix, 'bin', tool), 'echo works');
    expect(await runInSandbox(prefix, `grep -Rl PRIVATE ${root}; ${prefix}/bin/make`)).toBe('works\n');
  });
});

// Builds the npm, Python and Go packages from the working tree into release/, with the version in package.json. Then
// installs each package in an empty directory and runs its README example. CONTRIBUTING.md explains how to publish.
//
//   node scripts/release/main.mjs      requires a build
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { conclude } from '../check/outcomes.mjs';
import { check, must } from '../check/run.mjs';
import { makeEnvironment } from '../clients/python.mjs';
import { checkTool } from '../lib/tools.mjs';
import { packGo, tryGoRelease } from './packages/go.mjs';
import { packNpm, tryNpm } from './packages/npm.mjs';
import { packPython, tryPython } from './packages/python.mjs';

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const directory = resolve('release');
const modules = join(directory, 'go');

const missing = checkTool('python') ?? checkTool('go');
if (missing === undefined) await release();
else {
  console.error(`cannot build the Python and Go packages: ${missing}`);
  process.exitCode = 1;
}

async function release() {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  const [npm, wheel] = await Promise.all([
    packNpm(directory),
    makeEnvironment().then((bin) => packPython(directory, bin)),
    packGo(modules, version),
  ]);
  console.log(`Wrote the packages for version ${version} to release/.`);
  process.exitCode = conclude(await tryAll(npm.path, wheel)).status;
}

/** Installs the tarball's `peerster` command in a temporary prefix, and tests each client with it on the PATH. */
async function tryAll(tarball, wheel) {
  const prefix = mkdtempSync(join(tmpdir(), 'peerster-command-'));
  const env = { PATH: `${join(prefix, 'bin')}:${process.env.PATH}` };
  try {
    await must('npm', ['install', '--global', '--prefix', prefix, '--no-audit', '--no-fund', tarball]);
    const hasVersion = check(
      'the installed command prints the release version',
      'sh',
      ['-c', `peerster --version | grep -q '^${version} '`],
      { env },
    );
    return (
      await Promise.all([hasVersion, tryNpm(tarball, env), tryPython(wheel, env), tryGoRelease(modules, version, env)])
    ).flat();
  } finally {
    rmSync(prefix, { recursive: true, force: true });
  }
}

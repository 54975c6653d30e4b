// Sets up Wine with Node.js and Python for Windows in .cache/wine, and runs commands there. This file contains all
// workarounds for the defects of Wine 8.
import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { run, runOrThrow } from '../../../scripts/lib/run.mjs';

/** Packages from conda-forge. Wine 8 cannot start Node.js 26. */
const PACKAGES = ['nodejs=22', 'python=3.15'];
/** Time limit for one command, in seconds. This limit only detects hangs. */
const TIMEOUT_S = 1200;
/** Variables with the paths of the certificates that npm and pip need behind a proxy. */
const CERTIFICATE_VARIABLES = ['NODE_EXTRA_CA_CERTS', 'PIP_CERT', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE'];

const PREFIX = resolve('.cache/wine');
/** Commands must run on drive C, because drive Z exposes /proc, which would hide a dependency on Linux. */
export const DRIVE_C = join(PREFIX, 'drive_c');

const env = {
  WINEPREFIX: PREFIX,
  WINEDEBUG: '-all',
  // Disables dialogs and the desktop, which would keep the pipes of a crashed process open.
  WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe,explorer.exe,winedbg.exe=',
  WINEPATH: 'C:\\tools;C:\\tools\\Library\\bin',
  LC_ALL: 'C.UTF-8',
  PEERSTER_PROGRAM: undefined,
  VIRTUAL_ENV: undefined,
  ...Object.fromEntries(CERTIFICATE_VARIABLES.map((name) => [name, process.env[name]?.replace(/^\//, 'Z:/')])),
};

/** Creates the Wine prefix, unless it is up to date. */
export async function setUpWine() {
  const stamp = join(PREFIX, `installed-${PACKAGES.join('-')}`);
  if (existsSync(stamp)) return;
  rmSync(PREFIX, { recursive: true, force: true });
  mkdirSync(PREFIX, { recursive: true });
  await runOrThrow('wine', ['winecfg', '-v', 'win10'], { env });
  // Go programs and gRPC need the function ProcessPrng, which Wine 8 lacks.
  const library = join(DRIVE_C, 'windows/system32/bcryptprimitives.dll');
  if (!existsSync(library)) {
    writeFileSync(join(PREFIX, 'prng.def'), 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n');
    await runOrThrow('ld', ['-m', 'i386pep', '--shared', '-e', '0', 'prng.def', '-o', library], { cwd: PREFIX });
  }
  const tools = join(DRIVE_C, 'tools');
  const flags = ['--yes', '--platform=win-64', '--override-channels', '--channel=conda-forge'];
  await runOrThrow('micromamba', ['create', ...flags, '-r', join(PREFIX, 'conda'), '-p', tools, ...PACKAGES]);
  rmSync(join(tools, 'lib'), { recursive: true, force: true }); // This directory would hide Python's Lib.
  // Wine 8 lacks functions that `shutil` and `platform` call. Hiding the functions makes both modules use a fallback.
  appendFileSync(join(tools, 'Lib/shutil.py'), 'vars(_winapi).pop("CopyFile2", None)\n');
  rmSync(join(tools, 'DLLs/_wmi.pyd'));
  // Wine's cmd.exe would print the comment in the first line of this file.
  writeFileSync(join(tools, 'npm.cmd'), `@ECHO OFF\r\n${readFileSync(join(tools, 'npm.cmd'), 'utf8')}`);
  // Under Wine 8, a connection fails if TCP keepalive is enabled before the socket is connected, as npm does.
  appendFileSync(join(tools, 'node_modules/npm/lib/cli.js'), "require('net').Socket.prototype.setKeepAlive = () => {}");
  // Wine's cmd.exe exits with status 0 at this `goto` in npm's command wrappers, before it has run the command.
  const shim = join(tools, 'node_modules/npm/node_modules/cmd-shim/lib/index.js');
  writeFileSync(shim, readFileSync(shim, 'utf8').replace(/endLocal & goto .*%COMSPEC% & /, ''));
  writeFileSync(stamp, '');
}

/**
 * Runs a command line with cmd.exe and resolves to its output. Throws unless the command exits with status 0.
 *
 * @param {string} command
 * @param {string} cwd Linux path of the working directory.
 */
export async function runInWine(command, cwd) {
  const name = randomUUID();
  // Node.js and Python reject some kinds of inherited Linux streams, so cmd.exe opens the streams itself.
  writeFileSync(join(DRIVE_C, `${name}.cmd`), `@${command}\r\n`);
  const argv = [`${TIMEOUT_S}`, 'wine', 'cmd', '/c', `C:\\${name}.cmd <NUL >C:\\${name}.txt 2>&1`];
  const { status } = await run('timeout', argv, { cwd, env });
  const output = readFileSync(join(DRIVE_C, `${name}.txt`), 'utf8');
  for (const extension of ['cmd', 'txt']) rmSync(join(DRIVE_C, `${name}.${extension}`));
  if (status !== 0) throw new Error(`${command} exited with status ${status}: ${output}`);
  return output;
}

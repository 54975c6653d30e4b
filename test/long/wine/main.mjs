// Follows the documentation as a Windows user would, under Wine and without Make. The check installs Peerster from a
// checkout of the working tree, and runs the tests and commands that it extracts from the README and the tutorial.
//
// The checkout has the default settings of Git for Windows, and is installed with pip and with npm. The check then
// runs:
// - The README's first Python test, in the emulator and on real sockets.
// - The README's Go test, which is cross-compiled on Linux.
// - A restart of a node with a data directory. Wine 8 changes a file's creation time on each write, so the restarted
//   node warns that its log is a copy.
// - The `peerster` commands in chapters 1 and 5 of the node tutorial, except for stdio nodes.
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runOrThrow } from '../../../scripts/lib/run.mjs';
import { runCheck } from '../../../scripts/lib/run-check.mjs';
import { checkTool } from '../../../scripts/lib/tools.mjs';
import { readExample } from '../../../scripts/release/packages/new-user.mjs';
import { DRIVE_C, runInWine, setUpWine } from './wine.mjs';

/** The user's directory. The space in its name detects missing quotes. */
const HOME = join(DRIVE_C, 'my work');
const CLONE = join(HOME, 'peerster');
const PROJECT = join(HOME, 'project');

const missing = checkTool('wine') ?? checkTool('go');
if (missing !== undefined) {
  console.error(missing);
  process.exit(1);
}
await setUpWine();
await checkOutWorkingTree();
if (await runCheck('pip installs from a clone', installWithPip)) {
  await runCheck("the README's Python test and a restart with a data directory pass", runPythonTests);
  await runCheck("the README's Go test passes", runGoTest);
  await runCheck('chapter 1 of the tutorial passes', () => runChapter('datagrams'));
  await runCheck('chapter 5 of the tutorial passes', () => runChapter('anti-entropy'));
}
await runCheck('npm installs from a clone', installWithNpm);

/** Checks out the working tree with the defaults of Git for Windows: CRLF line endings and no symbolic links. */
async function checkOutWorkingTree() {
  rmSync(HOME, { recursive: true, force: true });
  mkdirSync(PROJECT, { recursive: true });
  const env = { GIT_INDEX_FILE: join(HOME, 'index') };
  const defaults = ['-c', 'core.autocrlf=true', '-c', 'core.symlinks=false'];
  await runOrThrow('git', ['add', '--all'], { env });
  await runOrThrow('git', [...defaults, 'checkout-index', '--all', `--prefix=${CLONE}/`], { env });
}

function runInVenv(command, cwd = PROJECT) {
  return runInWine(`set PATH=C:\\my work\\project\\.venv\\Scripts;%PATH%\r\n${command}`, cwd);
}

async function installWithPip() {
  await runInWine('python -m venv .venv', PROJECT);
  await runInVenv('pip install --no-compile ../peerster/clients/python pytest');
}

async function runPythonTests() {
  writeFileSync(join(PROJECT, 'test_gossip.py'), readExample('README.md', 'python', 'def test_'));
  cpSync('test/long/wine/test_restart.py', join(PROJECT, 'test_restart.py'));
  await runInVenv('pytest test_gossip.py test_restart.py');
  await runInVenv('pytest test_gossip.py --peerster-engine=local');
}

/** Cross-compiles the test on Linux. The test finds the program that pip has installed. */
async function runGoTest() {
  const go = (...argv) => runOrThrow('go', argv, { cwd: PROJECT, env: { GOOS: 'windows', GOWORK: 'off' } });
  writeFileSync(join(PROJECT, 'gossip_test.go'), readExample('README.md', 'go'));
  await go('mod', 'init', 'harness');
  await go('mod', 'edit', '-replace', 'github.com/peerster/peerster/clients/go=../peerster/clients/go');
  await go('mod', 'tidy');
  await go('test', '-vet=off', '-c', '-o', 'gossip.exe');
  assert.match(await runInVenv('gossip.exe -test.v'), /^--- PASS/m);
}

/** Runs the `peerster` commands of a chapter, except those for stdio nodes, which Windows does not support. */
async function runChapter(name) {
  const directory = join(CLONE, 'examples/guide');
  cpSync(join(CLONE, 'clients/python/src/gossipnode'), join(directory, 'gossipnode'), { recursive: true });
  const page = readFileSync(`docs/guides/write-a-node/${name}.md`, 'utf8');
  const commands = page.match(/(?<=^|^\$ )peerster (?!.*--interface stdio).*/gm);
  assert(commands, `${name}.md has no peerster command`);
  for (const command of commands) {
    const output = await runInVenv(command.replaceAll("'", '"').replaceAll('python3', 'python'), directory);
    assert.match(output, /0 failed, 0 not tested|^outcome +PASS/m);
  }
}

async function installWithNpm() {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  writeFileSync(join(PROJECT, 'package.json'), '{}');
  await runInWine('npm pack ../peerster', PROJECT);
  await runInWine(`npm install --no-audit ./peerster-${version}.tgz`, PROJECT);
  assert(existsSync(join(PROJECT, 'node_modules/peerster/dist/types')), 'the package has no type declarations');
  assert.match(await runInWine('npx --no peerster network up --once', PROJECT), /hello/);
  await runInWine(`node --eval "import('peerster/testing')"`, PROJECT);
}

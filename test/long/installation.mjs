// Runs each installation command of the installation page in an empty directory, with a local Git URL or with the files
// of a release. After each installation, two nodes must exchange a message, and a network of five must converge.
//
//   node test/long/installation.mjs [NAME_SUBSTRING]...     requires `make dev-build venv`
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { requireKnownNames } from '../../scripts/lib/arguments.mjs';
import { packRelease } from '../../scripts/release/packages/all.mjs';
import { commitWorkingTree } from '../../scripts/release/packages/git.mjs';
import { isolateGo } from '../../scripts/release/packages/go.mjs';
import { readExample, runInEmptyDirectory } from '../../scripts/release/packages/new-user.mjs';

const PAGE = 'docs/getting-started/installation.md';
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

const NODES_SCRIPT = `
  import { startNetwork, startNode } from 'peerster/testing';

  const alice = await startNode({ name: 'alice' });
  const bob = await startNode({ name: 'bob', peers: [alice] });
  await alice.awaitMessage(await bob.send('hello'));
  const network = await startNetwork({ topology: 'ring', nodes: 5 });
  await network.node('n1').send('hello');
  await network.awaitConverged();
  await Promise.all([alice.close(), bob.close(), network.close()]);`;

/** The files in each directory. Every client runs the two nodes and the network. */
const FILES = {
  'nodes.mjs': NODES_SCRIPT,
  'nodes.py': `
import peerster

with peerster.Node.start(name="alice") as alice, peerster.Node.start(name="bob", peers=[alice]) as bob:
    alice.await_message(bob.send("hello"))
with peerster.Network.start("ring", nodes=5) as network:
    network["n1"].send("hello")
    network.await_converged()
`,
  'nodes_test.go': readExample('README.md', 'go'),
  'network_test.go': readExample('clients/go/README.md', 'go')
    .replace('ring_test', 'gossip_test')
    .replace('"ring", 10', '"ring", 5'),
};

/** Returns a shell command that tests an installed program with the client of this clone. */
function testProgram(path) {
  return `(export PEERSTER_PROGRAM="${path}"; (cd "$CLONE" && node --input-type=module) <nodes.mjs)`;
}

/** The shell scripts that prepare a project for a documented command, and that then test the result. */
const INSTALLERS = [
  { pattern: /^npm install --global/, before: '', after: testProgram('$PWD/prefix/bin/peerster') },
  { pattern: /^npm install/, before: 'npm init -y', after: 'npx --no peerster help\nnode nodes.mjs' },
  { pattern: /^npx /, before: '', after: testProgram("$(npx --package git+URL --call 'command -v peerster')") },
  {
    pattern: /^pip install/,
    before: 'python3 -m venv .venv\n. .venv/bin/activate',
    after: 'peerster help\npython nodes.py',
  },
  { pattern: /^uv add/, before: 'uv init --bare --name example', after: 'uv run peerster help\nuv run nodes.py' },
];

/** Returns a check for each command in the page's tables and for each of its recipes for Go. */
function listChecks() {
  const commands = readFileSync(PAGE, 'utf8').match(/(?<=^\|.*\| `)[^`]*(git\+URL|\/path\/to\/release)[^`]*/gm) ?? [];
  const checks = commands.map((command) => {
    const installer = INSTALLERS.find(({ pattern }) => pattern.test(command));
    if (installer === undefined) throw new Error(`${PAGE} has a command that this check cannot test: ${command}`);
    // Without --once, the demo runs until the user presses Ctrl-C.
    return {
      name: command,
      script: `${installer.before}\n${command.replace(/network up$/, '$& --once')}\n${installer.after}`,
    };
  });
  const project = checks.find(({ name }) => name === 'npm install git+URL');
  if (project === undefined) throw new Error(`${PAGE} does not show "npm install git+URL"`);
  const withNpm = (release) => `npm install --prefix tools npm@${release}\nPATH=$PWD/tools/node_modules/.bin:$PATH`;
  const goTest = 'go mod tidy\nif grep replace go.mod; then exit 1; fi\ngo test -vet=off';
  return [
    ...checks,
    {
      name: 'the newest npm with a Git URL',
      script: `${withNpm('latest')}\n${project.script}`,
    },
    {
      name: 'a global installation from a Git URL advises npm pack',
      script: "npm install --global --prefix ~/.local git+URL 2>&1 | grep 'npm pack --silent'",
    },
    {
      name: 'Go with a Git URL, and then vendored',
      script: `${readExample(PAGE, 'sh', 'insteadOf')}${goTest}\ngo mod vendor\nGOPROXY=off GOMODCACHE=$PWD/.empty go vet`,
    },
    { name: 'Go with the release files', script: `${readExample(PAGE, 'sh', 'GOPROXY')}${goTest}` },
  ];
}

const filters = process.argv.slice(2);
const allChecks = listChecks();
requireKnownNames(
  'NAME_SUBSTRING',
  filters,
  allChecks.map(({ name }) => name),
  { matchSubstring: true },
);
const checks = allChecks.filter(({ name }) => filters.length === 0 || filters.some((part) => name.includes(part)));
const temporary = mkdtempSync(join(tmpdir(), 'peerster-installation-'));
try {
  const [repository, release] = [join(temporary, 'peerster.git'), join(temporary, 'release')];
  mkdirSync(release);
  await commitWorkingTree(repository, ['.']);
  await packRelease(release, version);
  const runChecks = async () => {
    for (let check = checks.shift(); check !== undefined; check = checks.shift()) {
      const env = await isolateGo(mkdtempSync(join(temporary, 'user-')));
      const script = check.script
        .replaceAll(/\bURL\b/g, pathToFileURL(repository).href)
        .replaceAll('/path/to/release', release)
        .replaceAll('VERSION', version)
        .replaceAll('~/.local', '"$PWD/prefix"');
      await runInEmptyDirectory(check.name, `uv() { "$CLONE/.cache/python/bin/uv" "$@"; }\n${script}`, {
        files: FILES,
        // A user confirms the prompt of npx, and follows the page's advice for npm 12.
        env: { ...env, CLONE: process.cwd(), npm_config_yes: 'true', npm_config_allow_git: 'all' },
      });
    }
  };
  await Promise.all([runChecks(), runChecks()]);
} finally {
  rmSync(temporary, { recursive: true, force: true });
}

// Runs the commands in README.md, the tutorials and the API guide exactly as a reader would paste them. Only the ports,
// the install prefix and the source of the packages are substituted, and programs that are already installed are reused.
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, type ExpectStatic, test } from 'vitest';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { ROOT } from '../../architecture/sources.js';
import { TestProcess } from '../../e2e/test-processes.js';
import { ensureGrpcurl, findInstalledGrpcurl, GRPCURL_GOFLAGS } from '../../e2e/tools.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { makeTestDirectory } from '../../support/test-directory.js';

/** With empty caches, Go first downloads and compiles gRPC, which takes minutes on a busy machine. */
const TIMEOUT_MS = 900_000;
const README = readFileSync(join(ROOT, 'README.md'), 'utf8');
const GRPCURL_SECTION = 'Control nodes with grpcurl';

const directory = makeTestDirectory();
const shells: TestProcess[] = [];
// Unlike SIGKILL, SIGTERM lets a shell stop its nodes.
afterAll(() => Promise.all(shells.map((shell) => shell.stop())));

/**
 * Makes a page install the Python and Go clients from the working tree, which is already built. The commands for a Git
 * URL take minutes and change the user's settings, so `make verify CHECK=installation` runs them instead.
 */
function installFromClone(page: string): string {
  return page
    .replaceAll('git+URL#subdirectory=', ROOT)
    .replaceAll(
      /^git config .*insteadOf .*\ngo env -w .*\nnpm install .*$/gm,
      `go mod edit -replace github.com/peerster/peerster/clients/go='${ROOT}clients/go'`,
    );
}

function readSection(heading: string): string {
  const section = README.split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`README.md has no section "${heading}"`);
  return installFromClone(section);
}

function joinBlocks(section: string, language: string): string {
  return [...section.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(([, text]) => text).join('');
}

async function runShell(cwd: string, script: string) {
  const shell = new TestProcess('sh', ['-c', `cd '${cwd}'\n${script}`], { PEERSTER_PROGRAM: '', VIRTUAL_ENV: '' });
  shells.push(shell);
  const status = await shell.exited;
  return { status, stdout: shell.stdout, output: shell.stdout + shell.stderr };
}

/** Paths of the virtual environments, by the commands that created them. */
const virtualEnvs = new Map<string, Promise<string>>();

/**
 * Runs the commands of a script that create a virtual environment, and returns the script with a link to that
 * environment in their place. Pages with the same commands share the environment, so pip builds the wheel only once.
 */
async function shareVirtualEnv(script: string): Promise<string> {
  const [commands] = /^python3 -m venv \.venv\n\.venv\/bin\/pip install .*$/m.exec(script) ?? [];
  if (commands === undefined) return script;
  if (!virtualEnvs.has(commands)) virtualEnvs.set(commands, createVirtualEnv(commands));
  return script.replace(commands, `ln -s '${await virtualEnvs.get(commands)}' .venv`);
}

async function createVirtualEnv(commands: string): Promise<string> {
  const project = mkdtempSync(join(directory.path, 'venv-'));
  const { status, output } = await runShell(project, `set -e\n${commands}`);
  if (status !== 0) throw new Error(`the documented installation failed:\n${output}`);
  return join(project, '.venv');
}

/**
 * Creates an empty project that contains the example file from a README section, and runs that section's commands in
 * it.
 */
async function runProject(heading: string, language: string) {
  const section = readSection(heading);
  const [, fileName] = /^Create `(.+?)`/m.exec(section) ?? [];
  if (fileName === undefined) throw new Error(`section "${heading}" does not name the file to create`);
  const project = join(directory.path, language);
  mkdirSync(project);
  directory.write(join(language, fileName), joinBlocks(section, language));
  return runShell(project, `set -e\n${await shareVirtualEnv(joinBlocks(section, 'sh'))}`);
}

/** Masks the fields that vary between runs, and removes white space because the pages format JSON compactly. */
function normalize(json: string): string {
  return json.replaceAll(/"(resumeToken|acceptTime|epoch)": ?"[^"]+"/g, '"$1": "…"').replaceAll(/\s/g, '');
}

/** Starts a command that runs until the reader presses Ctrl-C. */
function startCommand(command: string, env: Readonly<Record<string, string>> = {}): TestProcess {
  const shell = new TestProcess('sh', ['-c', `cd '${ROOT}'\nexec ${command}`], env);
  shells.push(shell);
  return shell;
}

function substitute(text: string, replacements: Readonly<Record<string, unknown>>): string {
  return text.replaceAll(/\w+/g, (word) => String(Object.hasOwn(replacements, word) ? replacements[word] : word));
}

/**
 * Runs the README's four calls, and checks that the responses contain the documented fields and that grpcurl reports no
 * error. `replacements` maps the documented ports and node names to the actual ones.
 */
async function checkCalls(expect: ExpectStatic, replacements: Readonly<Record<string, unknown>>): Promise<void> {
  const section = substitute(readSection(GRPCURL_SECTION), replacements);
  const commands = joinBlocks(section, 'sh').match(/^grpcurl (?:.*\\\n)*.*$/gm) ?? [];
  const env = { PATH: `${dirname(ensureGrpcurl())}:${process.env['PATH']}` };
  let output = '';
  for (const command of commands) {
    const call = startCommand(command, env);
    if (command.endsWith('WatchRumors')) {
      await call.until(({ stdout }) => /"batch".*^\}$/ms.test(stdout));
      await call.stop();
    } else {
      expect(await call.exited, call.stderr).toBe(0);
    }
    expect(call.stderr).toBe('');
    output += call.stdout;
  }
  // The ID depends on the number of messages that the demo has published at n1.
  const parse = (json: string): unknown => JSON.parse(json.replaceAll(/"id": \d+/g, '"id": 1'));
  const documented = joinBlocks(section, 'json').trim().split('\n');
  expect(commands).toHaveLength(4);
  expect(output.split(/(?<=^\})\n(?=\{)/m).map(parse)).toMatchObject(documented.map(parse));
}

describe.concurrent('README.md', { timeout: TIMEOUT_MS }, () => {
  test('the grpcurl commands work on the nodes of make run', requires('grpcurl', 'make'), async ({ expect }) => {
    const demo = startCommand(`make run ARGS='--ui-port=0 --port=0'`);
    await demo.until(({ stdout }) => /UIPorts:.* n10 \d+\n/s.test(stdout));
    const portOf = (name: string) => new RegExp(`UIPorts:.* ${name} (\\d+)`, 's').exec(demo.stdout)?.[1];
    await checkCalls(expect, { 10000: portOf('n1'), 10005: portOf('n6') });
    await demo.stop();
  });

  test('the grpcurl commands work on the standalone nodes', requires('grpcurl'), async ({ expect }) => {
    const [aliceUi, bobUi, aliceGossip, bobGossip] = await freePorts(4);
    const ports = { 11000: aliceUi, 11001: bobUi, 5000: aliceGossip, 5001: bobGossip };
    const commands = substitute(readSection(GRPCURL_SECTION), ports).match(/^node .*$/gm) ?? [];
    const nodes = commands.map((command) => startCommand(command));
    await Promise.all(nodes.map((node) => node.until(({ stderr }) => stderr.includes('node started'))));
    await checkCalls(expect, { 10000: aliceUi, 10005: bobUi, n1: 'alice', n6: `127.0.0.1:${bobGossip}` });
    for (const node of nodes) {
      expect(await node.stop(), node.stderr).toBe(0);
      expect(node.stderr).not.toMatch(/ (warn|error) /);
    }
  });

  test('the Python example passes in an empty project', requires('python', 'make'), async ({ expect }) => {
    const { status, output } = await runProject('Test from Python', 'python');
    expect(status, output).toBe(0);
    expect(output).toContain('1 passed');
  });

  test('the Go example passes in an empty project', requires('go', 'make'), async ({ expect }) => {
    const { status, output } = await runProject('Test from Go', 'go');
    expect(status, output).toBe(0);
    expect(output).toMatch(/^PASS$/m);
    expect(output).not.toContain('no tests to run');
  });

  test('the sweep prints the documented table, with figures within 10%', async ({ expect }) => {
    const [command = '', ...table] = joinBlocks(readSection('Compare protocols'), 'console').trim().split('\n');
    const sweep = `${command.replace('$ ', '')} --output-dir '${join(directory.path, 'sweep')}'`;
    const { status, stdout, output } = await runShell(ROOT, sweep);
    expect(status, output).toBe(0);
    // The runs are deterministic, but most changes to the protocol move the figures slightly.
    const split = (rows: readonly string[]) => rows.join(' ').split(/[\s()]+/);
    const printed = split(stdout.split('\n').slice(0, table.length));
    const documented = split(table);
    const isClose = (word: string, index: number) => Math.abs(Number(word) / Number(documented[index]) - 1) <= 0.1;
    expect(printed.map((word, index) => (isClose(word, index) ? documented[index] : word))).toEqual(documented);
  });
});

function readPage(name: string): string {
  return installFromClone(readFileSync(join(ROOT, `docs/${name}.md`), 'utf8'));
}

describe.concurrent('API walkthroughs', { timeout: TIMEOUT_MS, ...requires('grpcurl', 'curl') }, () => {
  test.for(['getting-started/quickstart', 'guides/use-the-api'])(
    'the commands in %s print the documented output',
    async (name, { expect }) => {
      const documentedPorts = ['5000', '5001', '10000', '10001'];
      const ports = await freePorts(documentedPorts.length);
      const page = readPage(name)
        .replace(/^GOBIN=.*$/m, '') // The next test covers the installation.
        .replaceAll(/^<!-- not run: [^\n]*\n```sh\n.*?^```/gms, '')
        .replaceAll(/\b\d{4,5}\b/g, (number) => String(ports[documentedPorts.indexOf(number)] ?? number));
      const project = join(directory.path, name);
      mkdirSync(project, { recursive: true });
      symlinkSync(PROGRAM, join(project, 'peerster'));
      const setup = `PATH='${project}:${dirname(ensureGrpcurl())}':$PATH; trap 'kill $alice $bob 2>/dev/null' EXIT; trap exit TERM`;
      const { status, stdout, output } = await runShell(project, `${setup}\n${joinBlocks(page, 'sh')}`);
      expect(normalize(stdout), output).toBe(normalize(joinBlocks(page, '(?:json|text)')));
      expect(status, output).toBe(0);
    },
  );

  test('the documented commands install peerster and grpcurl', requires('make'), async ({ expect }) => {
    const prefix = join(directory.path, 'prefix');
    const [peerster = ''] = /^make build\n[^`]*/m.exec(readPage('getting-started/installation')) ?? [];
    const [grpcurl = 'false'] = /^GOBIN=.*$/m.exec(readPage('getting-started/quickstart')) ?? [];
    const installGrpcurl = findInstalledGrpcurl() === undefined ? `GOFLAGS="${GRPCURL_GOFLAGS}" ${grpcurl}` : '';
    const script = `set -e\n${peerster}${installGrpcurl}\n~/.local/bin/peerster --version\ngrpcurl -version`;
    const { status, output } = await runShell(ROOT, script.replaceAll('~/.local', prefix));
    expect(status, output).toBe(0);
  });
});

/**
 * Shell commands that install the TypeScript client as symbolic links. The documented `npm install` would take minutes,
 * and would ignore changes that are not committed.
 */
const LINK_PACKAGES = `mkdir -p node_modules/.bin
ln -s '${ROOT}' node_modules/peerster
ln -s '${ROOT}node_modules/vitest' node_modules/vitest
ln -s ../vitest/vitest.mjs node_modules/.bin/vitest
echo 'export default { resolve: { preserveSymlinks: true }, test: { testTimeout: 60000 } };' >vitest.config.mjs
`;

describe.concurrent('harness tutorial', { timeout: TIMEOUT_MS }, () => {
  for (const { language, fence, tools, passed } of [
    { language: 'Python', fence: 'python', tools: requires('python', 'make'), passed: /7 passed/ },
    { language: 'Go', fence: 'go', tools: requires('go', 'make'), passed: /^PASS$/m },
    { language: 'TypeScript', fence: 'ts', tools: {}, passed: /7 passed/ },
  ]) {
    test(
      `the ${language} tests pass, and the documented seed reproduces the example failure`,
      tools,
      async ({ expect }) => {
        const page = readPage('getting-started/harness');
        const [steps = '', replay = ''] = page.split(/^## (?:Replay|Watch a test) .*$/m);
        const project = `harness-${fence}`;
        mkdirSync(join(directory.path, project));
        const follow = async (part: string) => {
          const row = new RegExp(`^\\| ${language} \\| \`(.+)\` \\| \`(.+)\` \\|$`, 'm');
          const [, fileName = '', command = ''] = row.exec(part) ?? [];
          directory.write(join(project, fileName), joinBlocks(part, fence));
          const installation = part.split(/^For /m).find((text) => text.startsWith(language)) ?? '';
          const commands = joinBlocks(installation, 'sh').replace(/^(?:npm .*\n)+/m, () => LINK_PACKAGES) + command;
          return runShell(
            join(directory.path, project),
            `set -e; export NO_COLOR=1\n${await shareVirtualEnv(commands)}`,
          );
        };

        const passing = await follow(steps);
        expect(passing.status, passing.output).toBe(0);
        expect(passing.output).toMatch(passed);
        expect(passing.output).not.toContain('no tests to run');

        const failing = await follow(replay);
        expect(failing.status, failing.output).toBe(1);
        expect(failing.output).toContain('n3 is missing rumor 1 from n1: the rumor is in flight');
        expect(failing.output).toMatch(/seed[ =:]+7\b/);
      },
    );
  }
});

// Runs the commands as a hardened container would: as a user without privileges, a passwd entry or a home directory, on a
// read-only file system. Each path on a command line is a separate mount, and so is the temporary directory.
//
// The first test fails if a command has a path option or a path argument that no script below uses.

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, assert, describe, expect, test } from 'vitest';
import { LOADERS } from '../../../src/cli/main.js';
import type { Parser } from '../../../src/cli/parser/declarations.js';
import { ConnectionOption } from '../../../src/cli/parser/declarations.js';
import { splitShellWords } from '../../../src/testbed/scenario/programs/commands.js';
import { ROOT, sourcesIn } from '../../architecture/sources.js';
import { FakeIo } from '../../cli/fake-io.js';
import { copyProgram, PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { type ReadyMessage, type TestProcess, TestProcesses } from '../test-processes.js';

/**
 * A sequence of command lines. `@name` is a mounted directory, and `@name.extension` is a single mounted file. A line
 * with --ready starts a server, which later lines call, and the line `stop` stops the servers. GOSSIP stands for the
 * first node's gossip address, PORT for the last server's port, and METAHASH for the last hash that a command printed.
 */
interface Script {
  readonly lines: readonly string[];
  /** Files that must not be empty afterward. */
  readonly outputs?: readonly string[];
}

const NODE = 'node --ui-port=0 --gossip-addr=127.0.0.1:0 --ready';
const SERVE = 'network serve --port=0 --ready';
const STDIO_NODE = '--interface=stdio --directory=@program --node=./start';

const SCRIPTS: Readonly<Record<string, Script>> = {
  'messages and backups': {
    lines: [
      'cluster-key create @keys/cluster.key',
      `${NODE} --name=a --data=@data --cluster=test --cluster-key=@keys/cluster.key --token-file=@tokens/token`,
      'send --file=@film.bin --token-file=@tokens/token',
      'log backup @data @backup',
      'stop',
      'log check @backup',
      'log restore @backup @restored',
      'log export @restored',
    ],
    outputs: ['backup/SHA256SUMS', 'restored/FORMAT_VERSION'],
  },
  certificates: {
    lines: [
      `${NODE} --tls=@tls`,
      'tls client @tls --name=ann --output-dir=@client',
      'tls renew @tls',
      'tls show @client',
      'status --tls=@client',
    ],
  },
  files: {
    lines: [
      `${NODE} --name=a --shared=@shared --course --rtimer=1`,
      'client --ui-port=PORT --file=song.bin',
      'share @film.bin',
      `${NODE} --name=b --peers=GOSSIP --downloads=@downloads --course`,
      'search film',
      'download METAHASH --from=a --as=film.bin --output=@copy.bin',
      'download METAHASH --from=a --as=again.bin --output=@copies/film.bin',
    ],
    outputs: ['downloads/film.bin', 'copy.bin', 'copies/film.bin'],
  },
  'emulated runs': {
    lines: [
      'network check @network.yaml',
      'network run @network.yaml --junit=@junit.xml --html=@report.html --deliveries=@deliveries.csv --custom-metrics=@metrics.csv --pcap=@captures',
      'network sweep @network.yaml --runs=2 --output-dir=@sweep',
      'network sweep merge @sweep',
      'network shrink @failing.yaml --output=@shrunk.yaml',
      'network render kubernetes @network.yaml --output-dir=@manifests --tls=@tls',
    ],
    outputs: ['junit.xml', 'report.html', 'deliveries.csv', 'shrunk.yaml'],
  },
  'real sockets': {
    lines: ['network run @network.yaml --engine=local', 'network run @network.yaml --engine=processes'],
  },
  'network servers': {
    lines: [
      `${SERVE} --tls=@tls --token-file=@tokens/token`,
      'network create @network.yaml --engine=local --tls=@tls --token-file=@tokens/token',
    ],
  },
  'attached nodes': {
    lines: [
      `${NODE} --name=n1 --allow-attach`,
      `${NODE} --name=n2 --allow-attach`,
      'network run @network.yaml --attach=@nodes.yaml',
      'network up --once --port=0 --nodes=2 --topology=line --attach=@nodes.yaml',
      `${SERVE} --attach=@nodes.yaml`,
      'network create @network.yaml --attach=@nodes.yaml',
    ],
  },
  'external nodes': {
    lines: [
      `network run @network.yaml ${STDIO_NODE}`,
      `network shrink @failing.yaml ${STDIO_NODE} --output=@shrunk.yaml --diagram=@diagram.svg`,
      `network up --once --nodes=2 --topology=line --engine=emulated ${STDIO_NODE}`,
      `${SERVE} ${STDIO_NODE}`,
      'network create @network.yaml',
    ],
  },
  'a sandboxed run': { lines: [`network run @network.yaml ${STDIO_NODE} --sandbox`] },
  'conformance checks': {
    lines: ['conform --only=G5 --junit=@junit.xml --directory=@ann -- ./Peerster'],
    outputs: ['junit.xml'],
  },
  grading: {
    lines: ['grade @ann --node=./Peerster --client=./client/client --grading=@grading.yaml --output-dir=@grades'],
    outputs: ['grades/grades.csv'],
  },
  'the course node of 2021': { lines: ['course start --storage-folder=@storage'] },
};

/** Path options and arguments that need no script. */
const EXEMPT = [
  'decode --pcap', // Only reads the file.
  'grade --moodle-worksheet', // Only reads the file.
  'unshare <file>', // The name of a file on the node, not a path.
];

const NETWORK = 'nodes: 2\ntopology: line\nworkload: { from: n1, once: 0 }\n';
const STDIO_FIXTURE = `${ROOT}test/fixtures/stdio-node`;

/** The files that the scripts read. Their mounts are read-only. */
const INPUTS: Readonly<Record<string, string>> = {
  'film.bin': 'film'.repeat(100),
  'shared/song.bin': 'song',
  'network.yaml': `${NETWORK}assert: [noneLost]\n`,
  'failing.yaml': `${NETWORK}links: { delay: 50 ms }\nassert: [{ delivered: { within: 1 ms } }]\n`,
  'nodes.yaml': 'nodes:\n',
  'grading.yaml': 'networks: []\nrequirements: { G5: 7 }\n',
  'program/start': '#!/bin/sh\nexec node node.mjs "$@"\n',
  'program/node.mjs': readFileSync(`${STDIO_FIXTURE}/node.mjs`, 'utf8'),
  'program/packets.mjs': readFileSync(`${STDIO_FIXTURE}/packets.mjs`, 'utf8'),
  'ann/node_modules/README': 'The grader does not scan this directory when it detects the protocol.',
  'ann/Peerster': '#!/bin/sh\nexec node node_modules/peerster.cjs node "$@"\n',
  'ann/client/client': '#!/bin/sh\nexec node node_modules/peerster.cjs client "$@"\n',
};

const MOUNT = /@([\w.]+)/g;
const scratch = makeTestDirectory();
const programs = new TestProcesses();
afterAll(() => programs.killAll());

type TemporaryDirectory = 'usable' | 'missing' | 'read-only' | 'noexec';

/** The mounts of one script. A mount has the same path inside and outside the container. */
class Container {
  readonly root = mkdtempSync(join(scratch.path, 'root-'));
  readonly temporary = join(this.root, 'temporary');
  private readonly mounts: string[] = [];
  private readonly servers: (readonly [TestProcess, ReadyMessage])[] = [];
  private metahash = '';

  constructor(
    lines: readonly string[],
    private readonly kind: TemporaryDirectory = 'usable',
  ) {
    if (kind !== 'missing') mkdirSync(this.temporary);
    if (kind === 'usable' || kind === 'noexec') this.mounts.push('--bind', this.temporary, this.temporary);
    for (const name of new Set(lines.flatMap((line) => [...line.matchAll(MOUNT)].map(([, each = '']) => each)))) {
      const path = join(this.root, name);
      const inputs = Object.entries(INPUTS).filter(([input]) => input.split('/')[0] === name);
      if (name.includes('.')) writeFileSync(path, '');
      else mkdirSync(path);
      for (const [input, text] of inputs) {
        mkdirSync(dirname(join(this.root, input)), { recursive: true });
        writeFileSync(join(this.root, input), text, { mode: 0o755 });
      }
      // The sandbox hides the repository, so a submission needs its own copy of the program.
      if (name === 'ann') copyProgram(join(path, 'node_modules'));
      this.mounts.push(inputs.length > 0 ? '--ro-bind' : '--bind', path, path);
    }
  }

  /** Makes the parent of all mounts writable. */
  makeRootWritable(): void {
    this.mounts.unshift('--bind', this.root, this.root);
  }

  /** Runs a line of a script. Returns undefined if it succeeds, and otherwise the output of the command. */
  async run(line: string): Promise<string | undefined> {
    if (line === 'stop') return this.stop().then(() => undefined);
    const program = this.start(line);
    if (line.startsWith('course start')) {
      const hasStarted = await program
        .until(({ stdout }) => stdout.includes('started'))
        .then(
          () => true,
          () => false,
        );
      await program.stop('SIGKILL');
      if (hasStarted) return undefined;
    } else if (line.includes('--ready')) {
      const info = await program.ready().catch(() => undefined);
      if (info !== undefined) return this.addServer(program, info);
    } else if ((await program.exited) === 0) {
      this.metahash = /\b[0-9a-f]{64}\b/.exec(program.stdout)?.[0] ?? this.metahash;
      return undefined;
    }
    return `${line}\n${program.stdout}${program.stderr}`;
  }

  async stop(): Promise<void> {
    for (const [program, { pid }] of this.servers.splice(0).reverse()) {
      process.kill(pid); // Bubblewrap does not forward signals.
      assert.equal(await program.exited, 0, program.stderr);
    }
  }

  private addServer(program: TestProcess, info: ReadyMessage): undefined {
    this.servers.push([program, info]);
    const { name, uiAddress: api, gossipAddress: gossip } = info;
    if (gossip !== undefined)
      appendFileSync(join(this.root, 'nodes.yaml'), `  - ${JSON.stringify({ name, api, gossip })}\n`);
  }

  private start(line: string): TestProcess {
    const server: (ReadyMessage & { address?: string }) | undefined = this.servers.at(-1)?.[1];
    const address = server?.uiAddress ?? server?.address;
    const argv = splitShellWords(line).map((word) =>
      word
        .replace('GOSSIP', this.servers[0]?.[1].gossipAddress ?? '')
        .replace('PORT', address?.split(':').at(-1) ?? '')
        .replace('METAHASH', this.metahash)
        .replaceAll(MOUNT, `${this.root}/$1`),
    );
    const container = [
      ...['--unshare-user', '--uid', '54321', '--gid', '54321', '--cap-drop', 'ALL', '--die-with-parent'],
      ...['--ro-bind', '/', '/', '--dev', '/dev', '--bind', '/proc', '/proc', ...this.mounts, '--chdir', '/'],
      ...['--clearenv', '--setenv', 'PATH', process.env['PATH'] ?? '', '--setenv', 'TMPDIR', this.temporary],
      ...(address === undefined ? [] : ['--setenv', 'PEERSTER_ADDRESS', address]),
      ...[process.execPath, PROGRAM, ...argv],
    ];
    if (this.kind !== 'noexec') return programs.run('bwrap', container);
    // Bubblewrap cannot set noexec, but it keeps the option of an existing mount.
    const script = 'mount -t tmpfs -o noexec tmpfs "$0" && exec bwrap "$@"';
    return programs.run('unshare', ['--map-root-user', '--mount', 'sh', '-c', script, this.temporary, ...container]);
  }
}

/** Runs a script until a line fails, and returns the output of that line. */
async function runScript(container: Container, lines: readonly string[]): Promise<string | undefined> {
  let failure: string | undefined;
  for (const line of lines) failure ??= await container.run(line);
  await container.stop();
  return failure;
}

/** Returns the path options and path arguments of a command and its subcommands that no script uses. */
function listUnusedPaths(name: string, parser: Parser): string[] {
  const allLines = Object.values(SCRIPTS).flatMap(({ lines }) => lines);
  const lines = allLines.filter((line) => line.startsWith(`${name} `));
  const options = parser.options.filter((option) => {
    // The commands that call a server share one implementation of their connection options.
    const candidates = option instanceof ConnectionOption ? allLines : lines;
    return /<(dir|file|path)\b/.test(option.flags) && !candidates.some((line) => line.includes(` ${option.long}=@`));
  });
  const paths = parser.registeredArguments.filter((each) => /^(dir|file|path|backup)$/.test(each.name()));
  const hasArguments = lines.some((line) => line.split(' @').length > paths.length);
  return [
    ...options.map(({ long }) => `${name} ${long}`),
    ...(hasArguments ? [] : paths.map((each) => `${name} <${each.name()}>`)),
    ...parser.commands.flatMap((each) => listUnusedPaths(`${name} ${each.name()}`, each)),
  ];
}

test('the scripts use every path option and path argument of every command', async () => {
  const unused: string[] = [];
  for (const [name, load] of Object.entries(LOADERS))
    unused.push(...listUnusedPaths(name, (await load()).parser(new FakeIo())));
  expect(unused.sort()).toEqual(EXEMPT);
});

test('only code that names an unusable temporary directory in its errors looks up that directory', () => {
  const users = sourcesIn('src').filter(({ code }) => /\btmpdir\(/.test(code));
  expect(users.map(({ path }) => path)).toEqual([
    'src/cli/coursework/course.ts',
    'src/node/storage/blobs/block-store.ts',
    'src/system/partial-files.ts',
  ]);
});

describe.concurrent('in a container', requires('sandbox', 'unshare'), () => {
  test.for(Object.entries(SCRIPTS))('%s: every command succeeds', async ([, { lines, outputs = [] }]) => {
    const container = new Container(lines);
    expect(await runScript(container, lines)).toBeUndefined();
    expect(outputs.filter((path) => statSync(join(container.root, path)).size === 0)).toEqual([]);
    const names = readdirSync(container.root, { recursive: true, encoding: 'utf8' });
    expect(names.filter((name) => /(^|\/)\.peerster-|^temporary\/peerster/.test(name))).toEqual([]);
    for (const path of outputs.filter((each) => each.endsWith('grades.csv')))
      expect(readFileSync(join(container.root, path), 'utf8')).toMatch(/^ann,7\b/m);
  });

  describe.for(['missing', 'read-only', 'noexec'] as const)('with a %s temporary directory', (kind) => {
    for (const [name, { lines }] of Object.entries(SCRIPTS)) {
      const runsByDefault = kind === 'noexec' && /external|conformance|grading/.test(name);
      test(`${name}: a command that fails names the directory`, {
        tags: runsByDefault ? [] : ['extended'],
      }, async () => {
        const container = new Container(lines, kind);
        const failure = await runScript(container, lines);
        expect(failure ?? '').not.toMatch(/\bFAIL\b/);
        expect(failure ?? '').toMatch(new RegExp(`^$|${container.temporary}.*set TMPDIR`));
        // Without this check, a submission could lose its points while the command succeeds.
        expect(existsSync(join(container.root, 'grades/grades.csv'))).toBe(false);
      });
    }
  });

  test('a node that only needs an installed interpreter runs from a noexec temporary directory', async () => {
    const lines = ['network run @network.yaml --interface=stdio --directory=@program --node="node node.mjs"'];
    expect(await runScript(new Container(lines, 'noexec'), lines)).toBeUndefined();
  });

  test('a download reaches a mounted directory or file whose parent is writable and on the same file system', async () => {
    const { lines, outputs = [] } = SCRIPTS['files'] as Script;
    const container = new Container(lines);
    container.makeRootWritable();
    expect(await runScript(container, lines)).toBeUndefined();
    for (const path of outputs) expect(readFileSync(join(container.root, path), 'utf8')).toBe(INPUTS['film.bin']);
    const names = readdirSync(container.root, { recursive: true, encoding: 'utf8' });
    expect(names.filter((name) => name.includes('.peerster-'))).toEqual([]);
  });
});

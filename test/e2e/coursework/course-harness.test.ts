// Checks that Peerster is a drop-in replacement for the Go programs of the EPFL course (CS-438) in an existing test
// harness, with the same flags, output lines and files. See docs/guides/epfl-course.md.
import { type ChildProcess, type StdioOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { PROGRAM } from '../../support/build.js';
import { courseMetahash, seededBytes } from '../../support/bytes.js';
import { HAS_PROC } from '../../support/process-tree.js';
import { runCommand } from '../../support/run-command.js';

/** Returns the wrapper script for a command, as shown in docs/guides/epfl-course.md. */
function readWrapper(command: 'node' | 'client'): string {
  const page = readFileSync(new URL('../../../docs/guides/epfl-course.md', import.meta.url), 'utf8');
  const wrappers = [...page.matchAll(/```bash\n(.*?)```/gs)].map(([, lines]) => lines as string);
  return wrappers.find((lines) => lines.includes(`peerster.cjs ${command} `)) as string;
}

/**
 * Imitates the course's test scripts. The harness starts nodes through wrapper scripts that are named like the Go
 * programs, redirects their output to files, and searches those files.
 */
class CourseHarness {
  readonly directory = mkdtempSync(join(tmpdir(), 'peerster-harness-'));
  private readonly nodes: ChildProcess[] = [];

  constructor() {
    this.writeWrapper('Peerster', 'node');
    this.writeWrapper('client', 'client');
  }

  start(name: string, ui: number, gossip: number, peers: readonly number[], ...more: string[]): ChildProcess {
    const argv = [
      `-UIPort=${ui}`,
      `-gossipAddr=127.0.0.1:${gossip}`,
      `-name=${name}`,
      `-peers=${peers.map((p) => `127.0.0.1:${p}`).join(',')}`,
    ];
    const out = openSync(this.file(name), 'w');
    const stdio: StdioOptions = ['ignore', out, out];
    const node = spawn(join(this.directory, 'Peerster'), [...argv, `-GUIPort=${ui}`, '-v', ...more], {
      cwd: this.directory,
      stdio,
    });
    closeSync(out);
    this.nodes.push(node);
    return node;
  }

  /** Starts the named nodes in a line topology and returns their ports. */
  async startLine(
    names: readonly string[],
    ...more: string[]
  ): Promise<{ ui: readonly number[]; gossip: readonly number[] }> {
    const ports = await freePorts(2 * names.length);
    const [ui, gossip] = [ports.slice(0, names.length), ports.slice(names.length)];
    names.forEach((name, i) => {
      const peers = [gossip[i - 1], gossip[i + 1]].filter((port) => port !== undefined);
      this.start(name, ui[i] as number, gossip[i] as number, peers, ...more);
    });
    for (const name of names) await this.grep(name, 'Gossiper running');
    return { ui, gossip };
  }

  output(name: string): string {
    return readFileSync(this.file(name), 'utf8');
  }

  /** Waits until a node's output file contains `text`. */
  async grep(name: string, text: string): Promise<void> {
    const watcher = watch(this.file(name));
    try {
      while (!this.output(name).includes(text)) await once(watcher, 'change');
    } finally {
      watcher.close();
    }
  }

  async stopAll(signal: NodeJS.Signals = 'SIGTERM'): Promise<readonly (number | null)[]> {
    const running = this.nodes.splice(0).filter((node) => node.exitCode === null);
    return Promise.all(
      running.map(async (node) => {
        node.kill(signal);
        return ((await once(node, 'close')) as [number | null])[0];
      }),
    );
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }

  private file(name: string): string {
    return join(this.directory, `${name}.out`);
  }

  private writeWrapper(file: string, command: 'node' | 'client'): void {
    const path = join(this.directory, file);
    writeFileSync(path, readWrapper(command).replace('/path/to/peerster/dist/peerster.cjs', `'${PROGRAM}'`));
    chmodSync(path, 0o755);
  }
}

let harness: CourseHarness;
beforeEach(() => {
  harness = new CourseHarness();
});
afterEach(async () => {
  await harness.stopAll('SIGKILL');
  harness.remove();
});

/** Runs `peerster client` in this process. */
const client = (uiPort: number | undefined, ...argv: readonly string[]) =>
  runCommand('client', `-UIPort=${uiPort}`, ...argv);

/** Result of a client call that succeeds without output. */
const SUCCESS = { status: 0, lines: [], errorLines: [] };

const ADDRESS = String.raw`127\.0\.0\.1:\d+`;

/** Matches exactly the output lines that a node may print in these tests. */
const LINE = new RegExp(
  `^(${[
    'Gossiper running',
    'CLIENT MESSAGE .+',
    `RUMOR origin \\S+ from ${ADDRESS} ID \\d+ contents .+`,
    `STATUS from ${ADDRESS}( peer \\S+ nextID \\d+)*`,
    `PEERS ${ADDRESS}(,${ADDRESS})*`,
    `MONGERING with ${ADDRESS}`,
    `FLIPPED COIN sending rumor to ${ADDRESS}`,
    `IN SYNC WITH ${ADDRESS}`,
    `DSDV \\S+ ${ADDRESS}`,
  ].join('|')})$`,
);

describe("compatibility with the course's test harness", () => {
  const NAMES = ['A', 'B', 'C'] as const;

  test("every node in a line topology prints the lines that the course's harness expects, and no others", async () => {
    const { ui, gossip } = await harness.startLine(NAMES, '-rtimer=0', '-antiEntropy=1');
    for (const [i, name] of NAMES.entries()) expect(await client(ui[i], `-msg=Hello from ${name}`)).toEqual(SUCCESS);
    for (const node of NAMES) {
      for (const origin of NAMES) if (origin !== node) await harness.grep(node, `ID 1 contents Hello from ${origin}\n`);
    }
    const neighborsOf = (i: number) =>
      [gossip[i - 1], gossip[i + 1]].filter((port) => port !== undefined).map((port) => `127.0.0.1:${port}`);
    for (const [i, node] of NAMES.entries()) {
      for (const neighbor of neighborsOf(i)) await harness.grep(node, `IN SYNC WITH ${neighbor}\n`);
    }
    expect(await harness.stopAll()).toEqual([0, 0, 0]);
    for (const [i, name] of NAMES.entries()) {
      const lines = harness.output(name).split('\n').slice(0, -1);
      // The harness redirects standard error to the same file, so the file also has the default log lines.
      // A node that outlasts its peers, or stops together with them, also reports its remaining messages at the end.
      const running = lines.at(-2)?.includes(`warn [${name}] stopped with `) ? lines.toSpliced(-2, 1) : lines;
      expect(running.filter((line) => !LINE.test(line))).toEqual(
        ['started', 'is ready', 'stopped'].map((part) => expect.stringContaining(`[${name}] node ${part}`)),
      );
      expect(lines.filter((line) => line === `CLIENT MESSAGE Hello from ${name}`)).toHaveLength(1);
      expect(lines).toContain(`PEERS ${neighborsOf(i).join(',')}`);
      for (const neighbor of neighborsOf(i)) expect(harness.output(name)).toContain(`STATUS from ${neighbor}`);
      expect(lines.some((line) => line.startsWith('MONGERING with '))).toBe(true);
    }
    const b = harness.output('B');
    expect(b).toContain(
      `RUMOR origin A from 127.0.0.1:${gossip[0]} ID 1 contents Hello from A\nPEERS 127.0.0.1:${gossip[0]},`,
    );
  });

  test('pkill can find a node by the name of its wrapper script, and the client handles a node that starts late or is not running', async () => {
    const [ui, gossip, unusedPort] = await freePorts(3);
    const early = spawn(join(harness.directory, 'client'), [`-UIPort=${ui}`, '-msg=early', '-strict'], {
      stdio: 'ignore',
    });
    const { pid } = harness.start('A', ui as number, gossip as number, []);
    expect(await once(early, 'close')).toEqual([0, null]);
    await harness.grep('A', 'CLIENT MESSAGE early\n');
    const command = HAS_PROC ? readFileSync(`/proc/${pid}/cmdline`, 'utf8') : '/Peerster\0';
    expect(command).toContain('/Peerster\0'); // `pkill -f Peerster` matches on the command line.
    expect(await client(unusedPort, '-msg=x')).toEqual({
      status: 0,
      lines: [],
      errorLines: [expect.stringContaining('cannot reach a node')],
    });
    expect((await client(unusedPort, '-msg=x', '-strict')).status).toBe(1);
  });

  test("the client prints errors but, like the course's UDP client, exits with status 0 unless the input is invalid or -strict is set", async () => {
    mkdirSync(join(harness.directory, '_SharedFiles'));
    writeFileSync(join(harness.directory, '_SharedFiles', 'empty'), '');
    const { ui } = await harness.startLine(['A']);
    for (const [argv, status, error] of [
      [['-msg=x', '-dest=B'], 0, /no route to "B"/],
      [[`-msg=${'x'.repeat(9_000)}`], 1, /./],
      [['-file=nothing'], 0, /^peerster client: no such file: /],
      [['-file=nothing', '-strict'], 1, /no such file/],
      [['-file=empty'], 1, /^peerster client: cannot share empty: the file is empty$/],
      [['-file=../A.out'], 1, /the path must be inside/],
      [['-file=x', `-request=${'ab'.repeat(32)}`], 0, /no known source for x/],
    ] as const)
      expect([argv, await client(ui[0], ...argv)]).toEqual([
        argv,
        { status, lines: [], errorLines: [expect.stringMatching(error)] },
      ]);
  });
});

const CHUNK_BYTES = 8_192;

/** Boundary file sizes in bytes, one per run. The course's maximum is 256 chunks. */
const FILE_SIZES = [
  { sizes: [CHUNK_BYTES, CHUNK_BYTES + 1], tags: [] },
  { sizes: [CHUNK_BYTES, 256 * CHUNK_BYTES], tags: ['extended'] },
];

function resetFileDirectories(): void {
  spawnSync('sh', ['-c', 'rm -rf _SharedFiles _Downloads && mkdir _SharedFiles _Downloads'], {
    cwd: harness.directory,
  });
}

for (const { sizes, tags } of FILE_SIZES)
  test(`nodes transfer files of ${sizes.join(' and ')} bytes in consecutive runs in one working directory without leaking state between runs`, {
    tags,
  }, async () => {
    for (const [run, size] of sizes.entries()) {
      resetFileDirectories();
      const [a, b, c] = (await harness.startLine(['A', 'B', 'C'], '-rtimer=1')).ui;
      const bytes = seededBytes(size, run);
      const hash = courseMetahash(bytes);
      writeFileSync(join(harness.directory, '_SharedFiles', `file${run}`), bytes);
      expect(await client(a, `-file=file${run}`)).toEqual(SUCCESS);
      expect(await client(c, `-file=copy${run}`, `-request=${hash}`, '-dest=A')).toEqual(SUCCESS);
      await harness.grep('C', `RECONSTRUCTED file copy${run}\n`);
      expect(await client(b, '-keywords=copy,file')).toEqual(SUCCESS);
      await harness.grep('B', 'SEARCH FINISHED\n');
      expect(await client(b, `-file=second${run}`, `-request=${hash}`)).toEqual(SUCCESS);
      await harness.grep('B', `RECONSTRUCTED file second${run}\n`);
      expect(await harness.stopAll(run % 2 === 0 ? 'SIGTERM' : 'SIGKILL')).toEqual(
        run % 2 === 0 ? [0, 0, 0] : [null, null, null],
      );
      const chunks = Math.ceil(bytes.length / CHUNK_BYTES);
      const map = Array.from({ length: chunks }, (_, at) => at + 1).join(',');
      for (const [name, at] of [
        [`file${run}`, 'A'],
        [`copy${run}`, 'C'],
      ])
        expect(harness.output('B')).toContain(`FOUND match ${name} at ${at} metafile=${hash} chunks=${map}\n`);
      const progressLines = harness
        .output('C')
        .split('\n')
        .filter((each) => each.startsWith('DOWNLOADING') || each.startsWith('RECONSTRUCTED'));
      expect(progressLines).toEqual([
        `DOWNLOADING metafile of copy${run} from A`,
        ...Array.from({ length: chunks }, (_, at) => `DOWNLOADING copy${run} chunk ${at + 1} from A`),
        `RECONSTRUCTED file copy${run}`,
      ]);
      expect(Buffer.compare(readFileSync(join(harness.directory, '_Downloads', `copy${run}`)), bytes)).toBe(0);
      expect(readdirSync(join(harness.directory, '_Downloads')).sort()).toEqual([`copy${run}`, `second${run}`]);
      expect(readdirSync(join(harness.directory, '_SharedFiles'))).toEqual([`file${run}`]);
      expect(readdirSync(harness.directory).sort()).toEqual([
        'A.out',
        'B.out',
        'C.out',
        'Peerster',
        '_Downloads',
        '_SharedFiles',
        'client',
      ]);
    }
  });

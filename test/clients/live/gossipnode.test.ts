// Tests the gossipnode libraries for writing custom nodes.

import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { TestProcesses } from '../../e2e/test-processes.js';
import { requires } from '../../support/requires.js';

/**
 * A lossy network in which n3 loses its state after the last message is sent, so n3 can catch up only through
 * anti-entropy.
 */
const NETWORK = `
nodes: 3
topology: ring
links: { delay: 1-10 ms, loss: 10% }
workload: { from: [n1, n2], every: 50 ms, messages: 4 }
timeline: [{ at: 6 s, crash: n3 }, { at: 6100 ms, restart: n3, memory: lost }]
timeout: 30 s
assert: [inOrder, noneLost]
`;

interface Example {
  readonly language: string;
  readonly tool: 'python' | 'go';
  readonly source: string;
  readonly library: string;
  /** The source text that implements anti-entropy, and a replacement that disables it. */
  readonly fault: readonly [string, string];
  /** Builds the program in a directory that contains the source and the library. Returns its command line. */
  readonly build: (directory: string) => string;
}

const EXAMPLES: readonly Example[] = [
  {
    language: 'Python',
    tool: 'python',
    source: 'examples/node.py',
    library: 'clients/python/src/gossipnode',
    fault: ['self.every(self.anti_entropy, lambda: self.send_status(self.random_peer()))', 'pass'],
    build: (directory) => `python3 ${directory}/node.py`,
  },
  {
    language: 'Go',
    tool: 'go',
    source: 'examples/node/main.go',
    library: 'clients/go/gossipnode',
    fault: ['g.Every(g.AntiEntropy, func() { g.sendStatus(g.RandomPeer("")) })', ''],
    build: buildGo,
  },
];

/** Builds the Go example with the commands in docs/guides/node-libraries.md. */
function buildGo(directory: string): string {
  const page = readFileSync(`${ROOT}docs/guides/node-libraries.md`, 'utf8');
  const commands = /^go mod init.*?(?=^```)/ms.exec(page)?.[0] ?? 'false';
  const { status, stderr } = spawnSync('sh', ['-ec', commands], {
    cwd: directory,
    encoding: 'utf8',
    env: { ...process.env, GOFLAGS: '', GOPROXY: 'off' },
  });
  if (status !== 0) throw new Error(stderr);
  return `${directory}/node`;
}

const directories: string[] = [];
const programs = new TestProcesses();
afterAll(async () => {
  await programs.killAll();
  for (const directory of directories) rmSync(directory, { recursive: true });
});

/** Builds an example, optionally with one text replacement. Returns its command line. */
function buildExample(
  { source, library, build }: Example,
  [original, replacement]: readonly [string, string] = ['', ''],
): string {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-gossipnode-'));
  directories.push(directory);
  cpSync(ROOT + library, join(directory, 'gossipnode'), { recursive: true });
  const text = readFileSync(ROOT + source, 'utf8');
  if (!text.includes(original)) throw new Error(`${source} does not contain ${original}`);
  writeFileSync(join(directory, source.split('/').at(-1) as string), text.replace(original, replacement));
  writeFileSync(join(directory, 'network.yaml'), NETWORK);
  return build(directory);
}

const runNetwork = (node: string, ...flags: readonly string[]) =>
  programs.runToEnd('network', 'run', `${directories[0]}/network.yaml`, '--node', node, ...flags);
const VIRTUAL = ['--interface', 'stdio'];

// The examples are equivalent and each library has its own tests, so `make test-all` checks only Python.
for (const example of EXAMPLES)
  describe(`the ${example.language} gossipnode example`, {
    tags: example.language === 'Python' ? [] : ['extended'],
    ...requires(example.tool),
  }, () => {
    testExample(example);
  });

function testExample(example: Example): void {
  let node = '';
  beforeAll(() => {
    node = buildExample(example);
  });

  test.concurrent('the example node passes in virtual time with a reproducible digest', async ({ expect }) => {
    const [first, second] = await Promise.all([
      runNetwork(node, ...VIRTUAL, '--digest'),
      runNetwork(node, ...VIRTUAL, '--digest'),
    ]);
    expect(first.status, first.lines.join('\n')).toBe(0);
    expect(first.lines.filter((line) => /^ {2}seed \d+ {2}\w{64}$/.test(line))).toHaveLength(1);
    expect(second.lines).toEqual(first.lines);
  });

  test.concurrent('the example node passes the conformance checks', { tags: ['extended'] }, async ({ expect }) => {
    const { status, lines } = await programs.runToEnd(
      'conform',
      '--only',
      'S2,G10,G12,M2',
      '--client',
      node,
      '--',
      ...node.split(' '),
    );
    expect([status, lines.filter((line) => line.startsWith('FAILED'))]).toEqual([0, []]);
  });

  test.concurrent('the example node passes on real sockets unless the machine is overloaded', {
    tags: ['extended'],
  }, async ({ expect }) => {
    const { status, lines } = await runNetwork(node, '--client', node);
    expect(status === 3 ? 0 : status, lines.join('\n')).toBe(0);
  });

  test.concurrent('the example node fails in virtual time if its anti-entropy is disabled', {
    tags: ['extended'],
  }, async ({ expect }) => {
    const { status, lines } = await runNetwork(buildExample(example, example.fault), ...VIRTUAL);
    expect([status, lines.find((line) => line.startsWith('outcome'))]).toEqual([1, 'outcome  FAIL']);
  });
}

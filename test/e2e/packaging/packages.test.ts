// Tests the built package as a user would see it after installation: the client, the test helpers, the library and
// their type declarations. Also runs the TypeScript and Go code blocks in the documentation.
// clients/python/tests/test_pages.py runs the Python code blocks.
import { execFile, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { type CodeBlock, codeBlocksIn } from '../../support/code-blocks.js';
import { requires } from '../../support/requires.js';
import { TestProcesses } from '../test-processes.js';

const run = promisify(execFile);
const STRICT = '--noEmit --strict --module nodenext --target es2022 --lib es2022,esnext.disposable --types node'.split(
  ' ',
);

/** A project directory outside the repository, in which the package is installed. */
let outside: string;
const programs = new TestProcesses();
beforeAll(() => {
  outside = mkdtempSync(join(tmpdir(), 'peerster-outside-'));
  mkdirSync(join(outside, 'node_modules'));
  symlinkSync(ROOT, join(outside, 'node_modules/peerster'));
  for (const name of ['@types', 'vitest'])
    symlinkSync(join(ROOT, 'node_modules', name), join(outside, 'node_modules', name));
  // Without this option, Vitest follows the symlink, treats the package as source code and spends seconds compiling it.
  writeFileSync(join(outside, 'vitest.config.mjs'), 'export default { resolve: { preserveSymlinks: true } };');
});
afterAll(async () => {
  rmSync(outside, { recursive: true });
  await programs.killAll();
});

/** Runs an ES module and returns its stdout. Throws if the module fails or runs for more than a minute. */
async function runModule(source: string, ...argv: string[]): Promise<string> {
  return (await run('node', ['--input-type=module', '--eval', source, ...argv], { cwd: outside, timeout: 60_000 }))
    .stdout;
}

/** Type-checks the given modules and returns one line per error. */
async function typeErrors(...sources: readonly string[]): Promise<readonly string[]> {
  const paths = sources.map((_, number) => join(outside, `program${number}.mts`));
  for (const [number, path] of paths.entries()) writeFileSync(path, sources[number] as string);
  return run(join(ROOT, 'node_modules/.bin/tsc'), [...STRICT, ...paths], { cwd: outside }).then(
    () => [],
    (error: Error & { readonly stdout?: string }) => (error.stdout || error.message).match(/^\S.*$/gm) ?? [],
  );
}

const SENDS_AND_WATCHES = `
  import { PeersterError, MessageKind, Node } from 'peerster/client';

  const node = Node.connect(process.argv[1] ?? '');
  const { origin } = await node.send('hello');
  for await (const message of node.watch({ from: 'beginning' })) {
    console.log(origin, message.id, message.text, message.kind === MessageKind.MESSAGE_KIND_RUMOR);
    break;
  }
  await node.send('x'.repeat(9_000)).catch((error) => console.log(error instanceof PeersterError && error.reason, error.metadata));
  await node.close();
`;

const STARTS_A_NETWORK = `
  import { startNetwork, startNode } from 'peerster/testing';

  const node = await startNode({ name: 'alice' });
  await node.send('hello');
  for await (const { text } of node.messages()) console.log(text);
  await node.close();

  const line = await startNetwork({ topology: 'line', nodes: 5 });
  await line.node('n1').send('hello');
  await line.awaitConverged();
  console.log(await line.node('n5').versionVector());
  await line.close();
`;

// This test starts nine processes. test/clients/live covers some of the same cases.
test('a script that uses startNode and startNetwork exits and leaves no directories behind, with or without cleanup calls', {
  tags: ['extended'],
}, async () => {
  const line = `{ topology: 'line', nodes: 2 }`;
  const output = await runModule(`${STARTS_A_NETWORK}
      const left = {
        async 'closed twice'() { const node = await startNode(); await node.close(); await node.close(); return node; },
        async 'deleted but not closed'() { const network = await startNetwork(${line}); await network.delete(); return network; },
        async 'shut down and closed'() { const node = await startNode(); await node.shutdown(); await node.close(); return node; },
        async 'never closed'() { const node = await startNode(); await node.send('hello'); return node; },
        async 'closed after an error, with an open watch'() {
          const node = await startNode();
          await node.watch();
          await node.send('').catch(() => {});
          await node.close();
          return node;
        },
        async 'failed to start'() { await startNetwork({ ...${line}, loss: 7 }).catch(() => {}); },
      };
      for (const [how, leave] of Object.entries(left)) console.log(how + ': ' + ((await leave())?.program.directory ?? ''));`);
  const [text, status, ...ended] = output.trimEnd().split('\n');
  expect([text, status]).toEqual(['hello', '{ n1: 1 }']);
  expect(ended).toHaveLength(6);
  expect(ended.filter((one) => existsSync(one.split(': ')[1] as string))).toEqual([]);
});

test('the library loads gRPC only if a UIPort is requested, and an open embedded network does not keep the process alive', async () => {
  const output = await runModule(`
    import { readFileSync } from 'node:fs';
    import { Session } from 'node:inspector';
    import { createEmbeddedNetwork, EmbeddedNode } from 'peerster';
    const [session, chunks] = [new Session(), []];
    session.connect();
    session.on('Debugger.scriptParsed', ({ params: { url } }) => url.includes('/dist/library/') && chunks.push(url));
    session.post('Debugger.enable');
    const loaded = () => chunks.some((url) => readFileSync(new URL(url), 'utf8').includes('@grpc/grpc-js/build'));
    const network = await createEmbeddedNetwork({ topology: 'ring', nodes: 5 });
    await network.node('n1').send('hello');
    console.log(await network.awaitConverged(), await network.node('n9').info().catch(({ reason }) => reason));
    const quiet = await EmbeddedNode.open({ name: 'quiet' });
    const before = loaded();
    const served = await EmbeddedNode.open({ name: 'served', uiPort: 0 });
    console.log(before, loaded());
    await Promise.all([quiet.close(), served.close()]);
  `);
  expect(output).toBe('{ n1: 1 } UNKNOWN_NODE\nfalse true\n');
});

test('the "library", "files" and "network" example programs print the expected output and exit', async () => {
  const script = `for (const name of ['library', 'files', 'network']) await import('./examples/' + name + '.mjs');`;
  const { stdout } = await run('node', ['--input-type=module', '--eval', script], { cwd: ROOT });
  const library = /1: bob 1 via 127\.0\.0\.1:\d+: hello from bob\npeers of alice: 127\.0\.0\.1:\d+\n/;
  // The example prints a line for each progress event.
  const files = /alice has song\.txt\n(bob has \d+ chunks\n)+song\.txt: 300000 bytes\n/;
  const network =
    /n6 is missing rumor 1 from n1: the link from n3 to n4 is down \(fault linkFailure-1\)\nn6 has n1 1: hello\n/;
  expect(stdout).toMatch(new RegExp(`^${library.source}${files.source}${network.source}$`));
});

test("the package's type declarations accept the examples and the documented code, and reject misspelled options", async () => {
  const library = `
    import { type StrategyFactory, createEmbeddedNetwork, EmbeddedNode, Network, PeersterError, type Message } from 'peerster';
    await using node: EmbeddedNode = await EmbeddedNode.open({ name: 'A', peers: ['127.0.0.1:5000'], strategy: 'mongering', settings: { coin: 0.3 } });
    const sent: Message = await node.send('hello');
    for await (const { text } of node.watch({ from: sent.offset })) text.toUpperCase();
    const { metahash, size } = await node.files.shareBytes('film', new Uint8Array(5));
    for await (const { storedChunkCount, sources } of node.files.download(metahash, { from: 'B' })) [storedChunkCount, size, sources[0]?.name];
    await using network: Network = await createEmbeddedNetwork({ topology: 'ring', nodes: 5 });
    const vector: Readonly<Record<string, number>> = await network.awaitConverged();
    export const code = (error: unknown) => (error instanceof PeersterError ? error.code : undefined);
    const strategy: StrategyFactory = (node) => ({ onRumor: (rumor) => void node.after(5, () => node.send(rumor, [...node.peers][0]!)) });
    await using custom: EmbeddedNode = await EmbeddedNode.open({ name: 'A', strategy });
  `;
  const examples = join(ROOT, 'examples/strategies');
  const blocks = codeBlocksIn('ts').map(({ text }) => text);
  const strategies = readdirSync(examples).map((name) => readFileSync(join(examples, name), 'utf8'));
  const wrong = [
    `${SENDS_AND_WATCHES}; await node.send('x', { too: 'bob' });`,
    `${STARTS_A_NETWORK}; await startNode({ nam: 'x' });`,
  ];
  expect(await typeErrors(...wrong, SENDS_AND_WATCHES, STARTS_A_NETWORK, library, ...strategies, ...blocks)).toEqual([
    expect.stringMatching(/^program0.*'too' does not exist/),
    expect.stringMatching(/^program1.*'nam' does not exist/),
  ]);
});

const isVitest = ({ text }: CodeBlock): boolean => /from '(peerster\/)?vitest'/.test(text);
/** Whether a code block is a custom strategy. test/cli/network/doc-examples.test.ts runs those blocks. */
const isStrategy = ({ page }: CodeBlock): boolean => page === 'docs/guides/custom-strategies.md';
const TYPESCRIPT = codeBlocksIn('ts').filter((block) => !isStrategy(block));

test.concurrent('the TypeScript scripts in the documentation run as plain ES modules in Node.js', async () => {
  await using alice = await startNode({ name: 'alice' });
  await using bob = await startNode({ name: 'bob', peers: [alice] });
  await using network = await startNetwork({ topology: 'line', nodes: 1 });
  const { id } = await bob.send('here I am');
  await alice.awaitRumors({ bob: id });
  const program = { node: 'node node.mjs', directory: `${ROOT}test/fixtures/stdio-node`, programInterface: 2 };
  const replacements = {
    '127.0.0.1:10000': alice.address,
    '127.0.0.1:10100': network.address,
    // Use three nodes in virtual time, because ten nodes on sockets take 10 s and need an idle machine.
    'nodes: 10': 'nodes: 3',
    "'students/ann'": JSON.stringify(program),
  };
  const scripts = TYPESCRIPT.filter((block) => !isVitest(block));
  for (const { name, text } of scripts) {
    const script = Object.entries(replacements).reduce(
      (changed, [shown, replacement]) => changed.replaceAll(shown, replacement),
      text,
    );
    writeFileSync(join(outside, `${name}.mjs`), script);
  }
  const imports = scripts.map(({ name }) => `import('./${name}.mjs')`);
  // Run the scripts concurrently, because they spend most of their time waiting.
  const argv = ['--input-type=module', '--eval', `await Promise.all([${imports.join()}]);`];
  const { stdout } = await run('node', argv, { cwd: outside, timeout: 60_000 });
  for (const line of ['alice 1 hello', 'bob 1 here I am', 'n20 is missing rumor 1 from n1', 'PASS'])
    expect(stdout).toContain(line);
});

const FAILS_IN_VITEST = `
  import { existsSync } from 'node:fs';
  import { test } from 'peerster/vitest';
  import { expect } from 'vitest';

  const directories: string[] = [];
  test('fails', async ({ startNetwork, startNode }) => {
    const line = await startNetwork({ topology: 'line', nodes: 3 });
    const [alice, bob] = [await startNode({ name: 'alice' }), await startNode({ name: 'bob' })];
    directories.push(...[alice, bob].map(({ program }) => program.directory));
    await alice.send('hello');
    await bob.kill();
    await line.partition(['n3']);
    await line.node('n1').send('hello');
    await line.advance(1_000);
    expect((await line.explain()).converged).toBe(true);
  });
  test('the failed test leaves no directories', () => expect(directories.map((directory) => existsSync(directory))).toEqual([false, false]));
`;

test.concurrent('the documented Vitest examples pass, and a failing test prints node and network diagnostics before cleanup', async () => {
  const tests = TYPESCRIPT.filter(isVitest);
  for (const { name, text } of [...tests, { name: 'fails', text: FAILS_IN_VITEST }])
    writeFileSync(join(outside, `${name}.test.ts`), text);
  const argv = [
    join(ROOT, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--root',
    outside,
    '--reporter=json',
    `--outputFile=${join(outside, 'report.json')}`,
    '--testTimeout=60000',
  ];
  await expect(run('node', argv, { env: { ...process.env, VITEST: '' } })).rejects.toMatchObject({ code: 1 });
  const { testResults } = JSON.parse(readFileSync(join(outside, 'report.json'), 'utf8')) as {
    testResults: { assertionResults: { status: string; failureMessages: string[] }[] }[];
  };
  const results = testResults.flatMap(({ assertionResults }) => assertionResults);
  const [failed, ...others] = results.filter(({ status }) => status !== 'passed');
  const documented = tests.flatMap(({ text }) => text.match(/^test\(/gm) ?? []);
  expect([results.length, others]).toEqual([documented.length + 2, []]);
  expect(failed?.failureMessages).toEqual([expect.stringContaining('expected false to be true')]);
  const [failureMessage] = failed?.failureMessages ?? [];
  expect(failureMessage).toContain('last output of alice:\n  CLIENT MESSAGE hello\n');
  expect(failureMessage).toContain('cannot collect diagnostics: ');
  expect(failureMessage).toContain(
    'n3 is missing rumor 1 from n1: the link from n2 to n3 is down (fault linkFailure-1)',
  );
});

/**
 * A Go test file that runs a `main` package, so that `go test` also covers example programs. The node exits immediately
 * because its stdin is empty.
 */
const RUNS_MAIN = `package main
import ("os"; "testing")
func TestMain(*testing.M) { os.Args = []string{"node", "--stdio"}; main() }
`;

/**
 * Timeout for the whole `go test` command. With an empty build cache, Go first downloads and compiles gRPC, which takes
 * minutes on a busy machine. The tests themselves are limited by Go's `-timeout` flag.
 */
const GO_BUILD_TIMEOUT_MS = 900_000;

test('the Go tests and programs in the documentation run successfully', {
  ...requires('go'),
  concurrent: true,
  timeout: GO_BUILD_TIMEOUT_MS,
}, async () => {
  const module = readFileSync(`${ROOT}examples/grader/go.mod`, 'utf8').replaceAll('../../', ROOT);
  const library = 'github.com/peerster/peerster/clients/go/gossipnode';
  writeFileSync(
    join(outside, 'go.mod'),
    `${module}\nrequire ${library} v0.0.0\nreplace ${library} => ${ROOT}clients/go/gossipnode\n`,
  );
  writeFileSync(join(outside, 'go.sum'), readFileSync(`${ROOT}examples/grader/go.sum`));
  // test/clients/live/readme.test.ts runs the example in README.md.
  for (const { name, page, text } of codeBlocksIn('go').filter((block) => block.page !== 'README.md')) {
    const directory = join(outside, page); // Use one package per page, because linking each package takes seconds.
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `${name}_test.go`), text);
    if (text.startsWith('package main')) writeFileSync(join(directory, 'main_test.go'), RUNS_MAIN);
  }
  const env = { ...process.env, PEERSTER_PROGRAM: PROGRAM };
  await run('go', ['mod', 'tidy'], { cwd: outside });
  await run('go', ['test', '-vet=off', '-timeout=2m', './...'], { cwd: outside, env });
});

test('the client imports only one of its modules dynamically, because Jest cannot link several concurrently', () => {
  const directory = join(ROOT, 'clients/typescript/src');
  const imported = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => readFileSync(join(directory, path), 'utf8').match(/(?<=\bimport\('[./]+)\w[^']*/g) ?? []);
  expect([...new Set(imported)]).toEqual(['connect.js']);
});

test('the gzipped web UI is at most 200 kB', () => {
  expect(gzipSync(readFileSync(join(ROOT, 'dist/page.html')), { level: 9 }).length).toBeLessThanOrEqual(200_000);
});

test('only the playground contains CodeMirror', () => {
  const hasCodeMirror = (file: string) => readFileSync(join(ROOT, 'dist', file), 'utf8').includes('cm-scroller');
  expect([hasCodeMirror('page.html'), hasCodeMirror('playground.html')]).toEqual([false, true]);
});

test('building without TypeScript prints a warning about missing type declarations and removes stale declarations', () => {
  const clone = join(outside, 'clone');
  mkdirSync(join(clone, 'dist/types'), { recursive: true });
  const script = `import { buildTypes } from './scripts/build/types.mjs'; buildTypes(${JSON.stringify(clone)});`;
  const { status, stderr } = spawnSync('node', ['--input-type=module', '--eval', script], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  expect([status, existsSync(join(clone, 'dist/types'))]).toEqual([0, false]);
  expect(stderr).toContain(
    'the TypeScript compiler is not installed, so the library has no type declarations. `npm pack` adds them.',
  );
});

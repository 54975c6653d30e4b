// Exceeds each limit on input in a process with a small heap and little CPU time. A process that does the work before it
// checks the limit is killed by one of those caps, and so cannot report the limit.

import { truncateSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Header } from 'tar';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, connectToServer } from '../../../clients/typescript/src/connect.js';
import { findSubmissions } from '../../../src/coursework/grader/find-submissions.js';
import { ExtractionBudget } from '../../../src/coursework/grader/unpack.js';
import { INPUT_LIMITS } from '../../../src/text/input-limits.js';
import { decodeReplay, encodeReplay } from '../../../src/web/network/replay.js';
import { PROGRAM } from '../../support/build.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const CPU_SECONDS = 15;
const HEAP_MIB = 256;
const NEEDS_REVIEW_STATUS = 3;
const NODE_SOURCE = ['UIPort', 'gossipAddr', 'name', 'peers']
  .map((flag) => `parser.add_argument("-${flag}")\n`)
  .join('');

const programs = new TestProcesses();
const { path: directory, write } = makeTestDirectory();
let node: ReturnType<typeof connect>;
let server: ReturnType<typeof connectToServer>;
let nodeAddress: string;

/** Starts `peerster` with a command line in shell syntax. */
function start(command: string, { heap = HEAP_MIB } = {}) {
  const script = `cd "$2"; ulimit -c 0; ulimit -t ${CPU_SECONDS}; exec "$0" "$1" ${command}`;
  return programs.run('sh', ['-c', script, process.execPath, PROGRAM, directory], {
    NODE_OPTIONS: `--max-old-space-size=${heap}`,
  });
}

beforeAll(async () => {
  truncateSync(write('huge', ''), 2 ** 31); // A sparse file takes no disk space.
  const nodeProcess = start('node --ui-port=0 --gossip-addr=127.0.0.1:0 --cluster=test --membership --ready');
  const serverProcess = start('network serve --port=0 --ready', { heap: 1_024 });
  nodeAddress = (await nodeProcess.ready()).uiAddress;
  node = connect(nodeAddress);
  await serverProcess.ready();
  server = connectToServer((JSON.parse(serverProcess.stdout) as { address: string }).address);
  await server.networks.createNetwork({ name: 'ring', shape: { $case: 'topology', value: { nodes: 5 } } });
});

afterAll(async () => {
  await programs.killAll();
  node.close();
  await server.close();
});

/** Runs a command that must fail without a crash, and throws its error output. */
async function run(command: string, caps = {}): Promise<never> {
  const program = start(command, caps);
  expect([1, 2], 'exit status').toContain(await program.exited);
  throw new Error(program.stderr);
}

const check = (yaml: string, caps = {}) => run(`network check ${write('network.yaml', yaml)}`, caps);
const ring = (nodes: number, rest = '') => `nodes: ${nodes}\ntopology: ring\n${rest}`;
const graph = (text: string) => check(`topology: { file: ${write('graph', text)} }`);
const moving = (nodes: number, keys: string, model: string, caps = {}) =>
  check(`nodes: ${nodes}\nmobility: { ${keys}, move: { randomWaypoint: { ${model} } } }`, caps);
const grade = (flags: string) => run(`grade ${dirname(write('class/ann/main.py', ''))} --no-sandbox ${flags}`);
const list = <T>(length: number, item: (at: number) => T) => Array.from({ length }, (_, at) => item(at));
const names = (length: number) => list(length, (at) => `n${at}`);
const first = (stream: AsyncIterable<unknown>) => stream[Symbol.asyncIterator]().next();
const download = (sources: string[]) => first(node.node.downloadFile({ metahash: 'a'.repeat(64), name: 'f', sources }));
const crash = (selected: string[]) => server.networks.crashNodes({ network: 'ring', nodes: { names: selected } });

/** Writes the files of a directory. A number stands for a sparse file of that size. */
function writeTree(name: string, files: Record<string, string | Uint8Array | number>) {
  for (const [path, content] of Object.entries(files)) {
    const file = write(join(name, path), typeof content === 'number' ? '' : content);
    if (typeof content === 'number') truncateSync(file, content);
  }
  return join(directory, name);
}

/** Grades a class next to a student without a program, and throws the output if a submission needs review. */
async function review(name: string, files: Parameters<typeof writeTree>[1]): Promise<never> {
  const program = start(
    `grade ${writeTree(name, { ...files, 'zoe/notes.txt': '' })} --no-sandbox --output-dir ${name}-grades`,
  );
  expect(await program.exited, 'exit status').toBe(NEEDS_REVIEW_STATUS);
  throw new Error(program.stdout + program.stderr);
}

/** Returns a tar archive that has the header of one file. */
function tar(path: string, size: number) {
  const archive = Buffer.alloc(1_536);
  new Header({ path, size, type: 'File' }).encode(archive);
  return archive;
}

const many = (length: number, path: (at: number) => string, content: string | number = '') =>
  Object.fromEntries(list(length, (at) => [path(at), content]));

/** A pcap file whose first frame claims to have 2 GiB. */
const CAPTURE = new Uint8Array(new Uint32Array([0xa1b2c3d4, 0x40002, 0, 0, 65_535, 1, 0, 0, 2 ** 31, 2 ** 31]).buffer);

/** For each limit, a function that exceeds the limit, and a part of the expected error. */
const CASES: Record<string, [exceed: () => Promise<unknown>, error: string]> = {
  message: [() => run(`send --address ${nodeAddress} - <huge`), 'limit of 8 KiB'],
  jsonRequests: [() => run(`call --address ${nodeAddress} SendMessage - <huge`), 'limit of 64 MiB'],
  hexLine: [() => run(`decode <${write('hex', '00'.repeat(1e7))}`), 'limit of 256 KiB'],
  capturedFrame: [() => run(`decode --pcap ${write('capture', CAPTURE)}`), 'limit of 16 MiB'],
  credentialFile: [() => run('node --ui-port=0 --gossip-addr=127.0.0.1:0 --token-file huge'), 'limit of 1 MiB'],
  yamlFile: [() => run('network check - <huge'), 'limit of 8 MiB'],
  dataFile: [() => check('topology: { file: huge }'), 'limit of 256 MiB'],
  moodleWorksheet: [() => grade('--moodle-worksheet huge'), 'limit of 32 MiB'],
  overlay: [() => grade(`--grading ${write('grading.yaml', 'overlay: .')}`), 'limit of 8 MiB for the overlay'],
  // Links are decoded in the browser, so this case runs in the test process.
  replayLink: [async () => void (await decodeReplay(await encodeReplay(new Uint8Array(6e6)))), '5,000,000 bytes'],

  request: [() => node.node.sendMessage({ text: 'x'.repeat(5e6) }), '4194304'],
  sharedFile: [() => run(`share --address ${nodeAddress} huge`), 'limit of 1 GiB'],
  tags: [() => node.node.updateTags({ tags: Object.fromEntries(names(2e4).map((key) => [key, 'x'])) }), 'limit: 512'],
  defaultModeName: [
    () => run(`node --ui-port=0 --gossip-addr=127.0.0.1:0 --name=${'n'.repeat(300)}`),
    'at most 238 bytes',
  ],
  nodeName: [() => download(['x'.repeat(4e6)]), 'limit of 255 bytes'],
  batchMessages: [() => node.node.batchSendMessages({ texts: names(3e5) }), 'limit: 1000'],
  searchKeywords: [() => first(node.node.searchFiles({ keywords: names(3e5) })), 'limit: 64'],
  joinAddresses: [() => node.node.join({ addresses: list(1e5, () => nodeAddress) }), 'must be 1 to 64'],
  downloadSources: [() => download(names(3e5)), 'limit of 1,024 sources'],
  versionVector: [
    () => node.node.awaitRumors({ versionVector: names(2e5).map((origin) => ({ origin, lastId: 1 })) }),
    'limit of 131,072 origins',
  ],

  yamlDepth: [() => check(`nodes: ${'['.repeat(1e6)}`), 'more than 64 levels'],
  yamlTokens: [() => check(`nodes: [${'a, '.repeat(2e6)}]`), 'the file is too large'],
  yamlValues: [
    () =>
      check(
        ring(3, `workload: [{ once: 0, from: &a [${'n1, '.repeat(1e4)}] }, ${'{ once: 0, from: *a }, '.repeat(1e4)}]`),
      ),
    'too many values',
  ],
  graphmlDepth: [() => graph(`<graphml>${'<a>'.repeat(1e6)}`), 'more than 100 levels'],

  fileNodes: [() => check(ring(1e9)), '1000000'],
  emulatedNodes: [
    () => server.networks.createNetwork({ shape: { $case: 'topology', value: { nodes: 4e9 } } }),
    'the maximum is 10000000',
  ],
  localNodes: [() => check(ring(1e4, 'engine: local')), 'at most 300'],
  processesNodes: [() => check(ring(1e4, 'engine: processes')), 'at most 100,'],
  attachedNodes: [() => check(ring(1e4, 'engine: attached')), 'at most 1000'],
  seedNodes: [() => check(`nodes: 20000\njoin: [${names(20_000).join()}]`), 'limit of 1,024 seeds'],
  generatedLinks: [() => check('nodes: 20000\ntopology: regular:19000'), 'limit of 50,000,000'],
  workloadMessages: [() => check(ring(3, 'workload: { every: 1 ms, messages: 1000000000 }')), '1000000'],
  nodePatterns: [() => crash(list(1e4, (at) => `n${at}*`)), 'the limit is 100;'],
  patternLength: [() => crash([`${'..'.repeat(1e6)}\n`]), 'limit of 1 KiB'],
  activeFaults: [
    () => check(ring(3, `timeline:\n${list(10_100, (at) => `- { at: 1 s, delay: ${at} ms }\n`).join('')}`)),
    'limit of 10,000 faults',
  ],
  serverFaults: [
    () =>
      server.networks.addFaults({
        network: 'ring',
        faults: list(1e4, () => ({ kind: { $case: 'loss', value: 0.1 } })),
      }),
    'the limit is 1000;',
  ],
  faultMarks: [
    () => check(ring(1e5, `timeline:\n${list(201, (at) => `- { at: 1 s, delay: ${at} ms }\n`).join('')}`)),
    'too many faults (201) for 100000 nodes',
  ],
  fileComparisons: [
    () => check(ring(1e5, `workload: [${'{ once: 0, from: n1 }, '.repeat(1e3)}]`)),
    'for 100000 nodes; merge similar entries',
  ],
  requestComparisons: [
    async () => {
      await server.networks.createNetwork({ name: 'large', shape: { $case: 'topology', value: { nodes: 2_000 } } });
      const timeline = list(1e4, () => ({ action: { $case: 'crash' as const, value: { names: ['n1*'] } } }));
      await server.networks.runTimeline({ network: 'large', entries: timeline });
    },
    'for 2000 nodes; split the request',
  ],

  churnEvents: [
    () => check(ring(3, 'churn: { crashes: { every: 2 ms, downtime: 1 ms }, until: 1000 h }'), { heap: 64 }),
    'more than 1000000 events',
  ],
  // The number of link changes is known only from the plan, so the heap must have room for a plan of that size.
  mobilityChanges: [
    () => moving(300, 'range: 50, until: 1 h, step: 10 s', 'width: 100, height: 100, speed: 0.5-10', { heap: 512 }),
    'more than 1000000 link changes',
  ],
  mobilityContacts: [
    () => moving(1e4, 'range: 10, until: 1 s', 'width: 1, height: 1, speed: 1'),
    'more than 1000000 pairs',
  ],
  mobilityPositions: [
    () => moving(100, 'range: 1, until: 100 h, step: 1 ms', 'width: 1000000, height: 1000000, speed: 1'),
    'increase "step"',
  ],
  positionLines: [
    () => check(`mobility: { range: 1, move: { positions: ${write('data', '1\n'.repeat(1e7 + 1))} } }`),
    'limit of 10,000,000 lines',
  ],
  contactLines: [
    () => check(`mobility: { contacts: ${write('data', '1 CONN 1 2 up\n'.repeat(1e6 + 1))} }`),
    'limit of 1,000,000 lines',
  ],
  nodeWaypoints: [
    () => moving(2, 'range: 1, until: 1000 h, step: 1 h', 'width: 1, height: 1, speed: 1000000', { heap: 64 }),
    'more than 1000000 waypoints',
  ],
  waypoints: [
    () => moving(1e3, 'range: 1, until: 10 h, step: 1 h', 'width: 1, height: 1, speed: 1', { heap: 64 }),
    'more than 10000000 waypoints',
  ],

  runs: [() => run('network run huge --runs 1000000000'), '100000'],
  sweepRuns: [() => run('network sweep huge --vary loss=0,1% --runs 10000000'), 'limit of 10,000,000'],
  sweepCombinations: [
    () => run(`network sweep huge --runs 1 --vary topology=${names(1e3).join()} --vary nodes=${names(1e3).join()}`),
    'limit of 100,000 combinations',
  ],

  archiveBytes: [() => review('bomb', { 'ann.tar': tar('main.py', 2 ** 30) }), 'exceed the limit on size'],
  // Extracting this many files takes too long for a test, so this case only charges them to a budget.
  archiveFiles: [
    async () => {
      const budget = new ExtractionBudget(1);
      budget.allowFor(join(directory, 'huge'));
      throw new Error(`admitted ${names(3e5).filter((name) => budget.tryConsume('/', `/${name}`, 0)).length} files`);
    },
    'admitted 200000 files',
  ],
  archiveDepth: [() => review('chain', { 'ann.tar': tar(`${'a/'.repeat(60)}b`, 0) }), 'more than 50 directories'],
  searchDepth: [() => review('deep', { [`ann/${'a/'.repeat(20)}main.py`]: '' }), 'nested too deeply'],
  studentPrograms: [
    () =>
      review(
        'moodle',
        many(11, (at) => `Ann_1_assignsubmission_file/v${at}/main.py`, NODE_SOURCE),
      ),
    'it contains 11 programs',
  ],
  groupPrograms: [
    () =>
      review(
        'group',
        many(1_001, (at) => `ann/v${at}/go.mod`),
      ),
    'it contains 1001 programs',
  ],
  programCopy: [() => review('copy', { 'ann/main.py': NODE_SOURCE, 'ann/data.bin': 2 ** 30 }), 'too large to copy'],
  sourceFiles: [
    () => review('files', { ...many(2e4, (at) => `ann/${at}.txt`), 'ann/src/main.py': NODE_SOURCE }),
    'read only the first 20,000 files',
  ],
  sourceFile: [() => review('file', { 'ann/main.py': 2 ** 27 }), 'read only the first 64 MiB of main.py'],
  manifest: [() => review('manifest', { 'ann/package.json': 2 ** 21 }), 'read only the first 1 MiB of package.json'],
  sourceTree: [
    () => review('tree', { ...many(4, (at) => `ann/${at}.py`, 2 ** 26), 'ann/main.py': NODE_SOURCE }),
    'read only the first 256 MiB',
  ],
};

test('every limit has a case', () => {
  expect(Object.keys(CASES).sort()).toEqual(Object.keys(INPUT_LIMITS).sort());
});

test.each(Object.keys(CASES))('input beyond the limit %s is refused with a short message', async (name) => {
  const [exceed, expected] = CASES[name] as (typeof CASES)[string];
  const message = await exceed().then(
    () => 'accepted',
    (error: Error) => error.message,
  );
  expect(message).toContain(expected);
  for (const line of message.split('\n')) expect(line.length).toBeLessThan(1_000);
});

test.each([
  [
    'a matrix',
    'topology: { file: data, matrix: { values: oneWay, unit: ms } }',
    () => `${'5 '.repeat(3e3)}\n`.repeat(3e3),
  ],
  ['an edge list', 'topology: { file: data }', () => 'a b\n'.repeat(2e6)],
  ['a GML file', 'topology: { file: data }', () => `graph [ ${'edge [ source 1 target 2 ]\n'.repeat(2e6)} ]`],
  ['a trace', ring(3, 'churn: { trace: data, until: 9 s }'), () => '1 n1 down\n'.repeat(2e6)],
])('%s that does not fit in the heap is refused', async (_, yaml, generate) => {
  write('data', generate());
  await expect(check(yaml)).rejects.toThrow(/data: reading the data needs about .* exceeds the heap limit/);
});

test('an edge list with many columns is read if it fits in the heap', async () => {
  write('data', `source,target,a,b,c,d,e,f\n${list(6e4, (at) => `n${at},n${at + 1},1,2,3,4,5,6\n`).join('')}`);
  const program = start(`network check ${write('network.yaml', 'topology: { file: data }')}`, { heap: 140 });
  expect(await program.exited, program.stderr).toBe(0);
});

test('a run whose nodes do not fit in the heap is refused before its file is validated', async () => {
  const file = write('network.yaml', ring(1e6, 'workload: { once: 0, from: unknown }'));
  await expect(run(`network run ${file}`)).rejects.toThrow('1,000,000 nodes do not fit');
});

test('a sweep whose combinations do not fit in the heap is refused', async () => {
  const command = `network sweep ${write('network.yaml', ring(21_000))} --vary warmUp=${list(200, (at) => `${at}s`).join()}`;
  await expect(run(command, { heap: 48 })).rejects.toThrow(/a sweep with \d+ such combinations needs about/);
});

test("Gradescope's metadata beyond the limit gets a warning, and a name that may be cut off is not used", async () => {
  const entry = (id: number, name: string) => `submission_${id}:\n  :submitters:\n  - :name: ${name}\n`;
  const start = `${entry(1, 'Ann')}  :output: `;
  const padding = 'x'.repeat(INPUT_LIMITS.sourceFile.max - start.length - entry(2, 'Bob').length);
  const path = writeTree('gradescope', {
    'submission_metadata.yml': `${start}${padding}\n${entry(2, 'Bobby')}`,
    ...many(2, (at) => `submission_${at + 1}/main.py`, NODE_SOURCE),
  });
  const { submissions, warnings } = await findSubmissions([path], { scratch: directory });
  expect(submissions.map(({ name }) => name)).toEqual(['Ann', 'submission_2']);
  expect(warnings.join()).toContain('read only the first 64 MiB of submission_metadata.yml');
});

test('repeated calls cannot add more sources to a download than one call', async () => {
  await download(names(1_024));
  await download(['n1']);
  await expect(download(['another'])).rejects.toThrow('the total number of sources exceeds the limit');
});

test('a cluster with more members than membership supports gets a note', async () => {
  const program = start(`network check ${write('network.yaml', 'nodes: 1001\njoin: n1')}`);
  expect(await program.exited).toBe(0);
  expect(program.stderr).toContain('note: membership supports up to 1,000 members, but this network has 1,001');
});

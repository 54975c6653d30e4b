// Tests the `peerster network` subcommands that control a running network server.

import { join } from 'node:path';
import { promisify } from 'node:util';
import { status as grpcStatus, Server, ServerCredentials } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { Node } from '../../../clients/typescript/src/node.js';
import type { GrpcServer } from '../../../src/api/server/listen.js';
import { main } from '../../../src/cli/main.js';
import { serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { seededBytes } from '../../support/bytes.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo } from '../fake-io.js';
import '../preload-commands.js';

const { path: directory, write } = makeTestDirectory();

let server: GrpcServer;
beforeEach(async () => {
  server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
});
afterEach(() => server.close());

async function run(...argv: readonly string[]): Promise<{ status: number; stdout: string; stderr: string }> {
  const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
  const status = await main(argv, io);
  return { status, stdout: io.stdout, stderr: io.stderr };
}

/** Runs a `peerster network` subcommand, expects it to succeed and returns its standard output. */
async function outputOf(...argv: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run('network', ...argv);
  expect([status, stderr]).toEqual([0, '']);
  return stdout;
}

/** Resolves when the command next writes text that contains `part` to the stream. */
function waitForOutput(io: FakeIo, stream: 'out' | 'err', part = ''): Promise<void> {
  const write = io[stream].bind(io);
  return new Promise((resolve) => {
    io[stream] = (output: string | Uint8Array) => {
      const text = Buffer.from(output).toString();
      write(text);
      if (text !== '' && text.includes(part)) resolve();
    };
  });
}

const publish = (text: string, node: string) => run('send', '--address', server.address, '--node', node, text);

describe('network server commands', () => {
  test('the add, link, unlink and remove commands change the topology', async () => {
    await outputOf('create', '--topology', 'line', '--nodes', '2');
    expect(await outputOf('add', 'ann', 'bob', '--neighbors', 'n1,n2')).toBe('added: ann, bob\n');
    expect(await outputOf('add', '--json')).toBe('["n5"]\n');
    expect(await outputOf('link', 'n5', 'ann')).toBe('linked: n5 and ann\n');
    expect(await outputOf('unlink', 'n2', 'ann')).toBe('unlinked: n2 and ann\n');
    expect(await outputOf('remove', 'bob')).toBe('removed: bob\n');
    const { links } = JSON.parse(await outputOf('get', '--json'));
    expect(links.map(Object.values).join(' ')).toBe('n1,n2 n1,ann ann,n5');
    expect(await run('network', 'unlink', 'n2', 'ann')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('not linked'),
    });
    for (const name of ['', 'eve,joe', 'n7..n9', 'car*']) expect((await run('network', 'add', name)).status).toBe(2);
    expect((await run('network', 'move', 'n1', '0', '0')).stderr).toContain('create the network with --radio-range');
  });

  test('the move command carries a message to a distant node', async () => {
    expect(await outputOf('create', '--nodes', '3', '--radio-range', '100')).toContain('3 nodes, 0 links');
    expect(await outputOf('move', 'n1', '0', '0')).toBe('n1 is at (0, 0)\n');
    await outputOf('move', 'n2', '-300', '-4e2');
    await publish('hello', 'n1');
    expect(await outputOf('move', 'n1', '-300', '-400', '--speed', '50')).toBe(
      'n1 arrives at (-300, -400) in 10,000 ms\n',
    );
    await outputOf('advance', '1s');
    expect(await outputOf('get')).toContain('radio range 100');
    expect(await outputOf('get', '--nodes')).toMatch(/POSITION\nn1 .* \(-30, -40\)\n.*\nn3 .* -\n$/);
    await outputOf('run-until', 'rumor', 'n1', '1', '--at', 'n2');
    for (const x of ['', '1,5', 'NaN', '0x10']) expect((await run('network', 'move', 'n1', x, '0')).status).toBe(2);
  });

  test('the create, list, get and delete commands manage the networks on a server', async () => {
    expect(await outputOf('create', '--topology', 'ring', '--nodes', '4', '--seed', '7')).toBe(
      'net1: 4 nodes, 4 links, emulated, seed 7\n',
    );
    const file = write('pair.yaml', 'nodes: [ann, bob]\ntopology: [[ann, bob]]\nseed: 3\n');
    expect(await outputOf('create', file, '--network', 'pair')).toBe('pair: 2 nodes, 1 link, emulated, seed 3\n');
    expect((await outputOf('list')).split('\n')[2]).toMatch(/^pair +emulated +2 of 2 up +1 +0 ms +0 +3$/);
    expect(JSON.parse((await outputOf('list', '--json')).split('\n')[0] as string)).toMatchObject({
      name: 'net1',
      seed: '7',
      time: '0s',
    });
    expect(await outputOf('get', '--network', 'pair', '--nodes')).toMatch(/^NAME +STATE .*\nann +up +1 /);
    await outputOf('delete', 'pair');
    expect(await outputOf('get')).toBe(
      'net1: emulated, strategy tree, seed 7, time 0 ms\n4 of 4 nodes up, 4 links, 0 scheduled actions\n',
    );
  });

  test('peerster call --network selects the target network for both NetworkService and NodeService methods', async () => {
    for (const name of ['one', 'two'])
      await outputOf('create', '--topology', 'ring', '--nodes', '3', '--network', name);
    const call = (...argv: readonly string[]) => run('call', '--address', server.address, '--network', 'two', ...argv);
    expect(JSON.parse((await call('GetNetwork')).stdout)).toMatchObject({ network: { name: 'two' } });
    expect(JSON.parse((await call('GetNetwork', '{"network": "one"}')).stdout)).toMatchObject({
      network: { name: 'one' },
    });
    expect(await call('--node', 'n1', 'GetNode')).toMatchObject({ status: 0 });
  });

  test('create ignores PEERSTER_NETWORK when naming a new network', async () => {
    const create = (io: FakeIo) => main(['network', 'create', '--topology', 'line', '--nodes', '2'], io);
    const io = new FakeIo({ PEERSTER_ADDRESS: server.address, PEERSTER_NETWORK: 'net1' });
    expect([await create(io), await create(io)]).toEqual([0, 0]);
    expect(io.stdout).toMatch(/^net1: .*\nnet2: /);
  });

  test('running peerster send twice with the same --request-id publishes the message only once', async () => {
    await outputOf('create', '--topology', 'line', '--nodes', '2');
    const send = () => run('send', 'hello', '--node', 'n1', '--request-id', 'once');
    for (const { stdout } of [await send(), await send()]) expect(stdout).toBe('published as rumor 1 from n1\n');
  });

  test('network create uploads the files that a network file references', async () => {
    const file = write(
      'from-edges.yaml',
      'topology: { file: edges.txt }\nworkload: { once: 0, messages: 1 }\nseed: 4\n',
    );
    write('edges.txt', 'x1 x2\nx2 x3\n');
    expect(await outputOf('create', file)).toBe('net1: 3 nodes, 2 links, emulated, seed 4\n');
    write('from-edges.yaml', 'topology: { file: none.txt }\n');
    const { status, stderr } = await run('network', 'create', file);
    expect([status, stderr]).toEqual([2, expect.stringContaining('from-edges.yaml:1:19: none.txt: no such file')]);
  });

  test('create --strategy accepts a built-in strategy but rejects a custom strategy by default', async () => {
    const create = ['create', '--topology', 'ring', '--nodes', '3', '--strategy'];
    await outputOf(...create, 'mongering');
    expect(await outputOf('get')).toMatch(/^net1: emulated, strategy mongering, /);
    const { status, stderr } = await run('network', ...create, './my-strategy.ts');
    expect([status, stderr]).toEqual([
      1,
      expect.stringMatching(
        /^peerster network: cannot run custom strategy \/.*\/my-strategy\.ts: custom strategies must apply /,
      ),
    ]);
  });

  test('the partition command puts the remaining nodes in one more group, unless a group selects them', async () => {
    await outputOf('create', '--topology', 'complete', '--nodes', '3');
    await outputOf('partition', 'n1', 'n2');
    await outputOf('partition', '*', 'n2', '--one-way');
    await outputOf('fault', 'linkFailure', '--on', '{ between: [n1, n2] }');
    expect((await outputOf('get')).split('\n').slice(2, -1)).toEqual([
      'fault linkFailure-1: link failure between n1 and n2 and all other nodes',
      'fault linkFailure-2: link failure from all other nodes to n2 (one-way)',
      'fault linkFailure-3: link failure between n1 and n2',
    ]);
  });

  test('the fault and partition commands inject faults, and the heal command removes them', async () => {
    await outputOf('create', '--topology', 'ring', '--nodes', '6');
    expect(await outputOf('fault', 'loss', '20%', '--id', 'lossy')).toBe('injected: lossy\n');
    await outputOf('fault', 'delay', '20-80ms', '--on', 'n1,n2', '--for', '5s');
    await outputOf('fault', 'linkFailure', '--into', 'n6');
    await outputOf('fault', 'slow', '50ms', '--out-of', 'n5');
    await outputOf('partition', 'n1..n3');
    expect((await outputOf('get')).split('\n').slice(2, -1)).toEqual([
      'fault lossy: 20% packet loss on all links',
      'fault delay-1: delay of 20-80 ms to or from n1, n2',
      'fault linkFailure-1: link failure into n6',
      'fault slow-1: slowdown of 50 ms out of n5',
      'fault linkFailure-2: link failure between n1, n2, n3 and all other nodes',
    ]);
    expect(await outputOf('heal', 'lossy')).toBe('healed: lossy\n');
    expect(await outputOf('heal')).toBe('healed: delay-1, linkFailure-1, slow-1, linkFailure-2\n');
    expect(await outputOf('heal')).toBe('no active faults to heal\n');
  });

  test('the explain and run-until commands report missing deliveries until crashed and paused nodes recover', {
    tags: ['slow'],
  }, async () => {
    await outputOf('create', '--topology', 'line', '--nodes', '4', '--seed', '1');
    expect(await outputOf('crash', 'n4')).toBe('crashed: n4\n');
    expect(await outputOf('pause', 'n3')).toBe('paused: n3\n');
    await publish('hello', 'n1');
    expect(await outputOf('advance', '2s')).toMatch(/^network time: 2,\d\d\d ms\n$/);
    expect(await outputOf('explain')).toContain(
      'n4 is missing rumor 1 from n1: the node is down until it is restarted\n',
    );
    const explanation = await outputOf('explain', '--json');
    const early = await run('network', 'run-until', 'rumor', 'n1', '1', '--at', 'n3', '--timeout', '1s');
    expect([early.status, early.stdout]).toEqual([1, '']);
    expect(early.stderr).toMatch(
      /^peerster network: timed out after 1s waiting for the condition\nn3 is missing .*\nn4 is missing /,
    );
    expect(await outputOf('resume', 'n3')).toBe('resumed: n3\n');
    expect(await outputOf('restart', 'n4', '--memory', 'lost')).toBe('restarted (memory lost): n4 (up)\n');
    expect(await outputOf('run-until', 'converged')).toMatch(/^condition met at network time [\d,]+ ms\n$/);
    const { missing } = JSON.parse(explanation);
    expect(await outputOf('run-until', 'rumor', `n1@${missing[0].epoch}`, '1')).toContain('condition met');
    const unpublished = await run('network', 'run-until', 'rumor', 'n1', '2', '--timeout', '1s');
    expect(unpublished.stderr).toBe(
      'peerster network: timed out after 1s waiting for the condition\nno node has rumor 2 from n1\n',
    );
    expect(await outputOf('explain', 'n1', '1', 'n4')).toBe('n4 has rumor 1 from n1\n');
    expect(await outputOf('report')).toMatch(/\nrumors +1\ndeliveries +3\n/);
    expect(JSON.parse(await outputOf('report', '--json'))).toMatchObject({ rumors: 1, deliveries: 3 });
  });

  test('messages --kind private shows the destination and the status, which give-up changes', async () => {
    await outputOf('create', '--topology', 'line', '--nodes', '2');
    const to = await run('send', '--to', 'n2', 'psst', '--node', 'n1');
    expect([to.status, (await run('messages', '--kind', 'private', '--node', 'n1')).stdout]).toEqual([
      0,
      expect.stringMatching(/ TO .* STATUS .*\n.* n1 +n2 +- +pending +psst\n$/),
    ]);
    expect(await run('give-up', 'N2', '--node', 'n1')).toMatchObject({
      stdout: 'gave up 0 private messages to N2\n',
      stderr: 'peerster give-up: messages are pending for n2\n',
    });
    expect((await run('give-up', 'n2', '--node', 'n1')).stdout).toBe('gave up 1 private message to n2\n');
    expect((await run('messages', '--node', 'n1')).stdout).toMatch(/ n2 +given-up +psst\n$/);
  });

  test('a private message is sent as soon as its route is found, and peers shows network time', async () => {
    await outputOf('create', '--topology', 'line', '--nodes', '5');
    await run('send', '--to', 'n5', 'psst', '--node', 'n1');
    expect((await run('messages', '--node', 'n1')).stdout).toMatch(/ 00:00:00\.\d{3} .* psst\n$/);
    expect((await run('network', 'explain', 'private')).stdout).toContain('the message is in flight from n1 to n2');
    expect((await run('peers', '--node', 'n1')).stdout).toMatch(/ configured +at 0\.\d s +peerster\n$/);
  });

  test('peerster files shows how many chunks of a partial download have been stored', async () => {
    await outputOf('create', write('slow.yaml', 'nodes: 2\ntopology: line\nsettings: { uploadRate: 10 }\n'));
    // Without a speed, a download ends before it responds.
    expect((await run('call', 'SetSpeed', '{"speed": 1}')).status).toBe(0);
    const [, metahash = ''] = (
      await run('share', write('film', Buffer.from(seededBytes(409_600)).toString('hex')), '--node', 'n1')
    ).stdout.split('\n');
    await using node = Node.connect(server.address, { node: 'n2' });
    for await (const { storedChunkCount } of node.download(metahash, 'film', { sources: ['n1'] }))
      if (storedChunkCount > 0) break;
    expect((await run('files', '--node', 'n2')).stdout).toMatch(/^film .* \d+ of 100 /m);
  });

  test.each(['messages', 'routes'])(
    '%s advises running a paused network that has a message in flight',
    async (command) => {
      await outputOf('create', '--topology', 'line', '--nodes', '2');
      await publish('hello', 'n1');
      expect(await run(command, '--node', 'n2', '--network', 'net1')).toEqual({
        status: 0,
        stdout: '',
        stderr: expect.stringMatching(
          /^no \w+ yet; .* run "peerster network run-until converged --address \S+ --network net1"\n$/,
        ),
      });
      await outputOf('run-until', 'converged');
      expect(await run(command, '--node', 'n2')).toEqual({
        status: 0,
        stdout: expect.stringContaining('n1'),
        stderr: '',
      });
    },
  );

  test('list commands print a hint to standard error for an empty list, except with --json', async () => {
    await outputOf('create', '--topology', 'line', '--nodes', '2');
    const at = ['--node', 'n1'];
    for (const [argv, hint] of [
      [['messages'], 'no messages yet; publish one with "peerster send TEXT"'],
      [['messages', '--origin', 'n2'], 'no matching messages yet'],
      [['messages', '--conversation', 'n2'], 'no private messages yet; send one with "peerster send --to n2 TEXT"'],
      [['files'], 'no files yet; share one with "peerster share FILE"'],
      [['routes'], 'no routes yet; to learn a route'],
    ] as const) {
      const { status, stdout, stderr } = await run(...argv, ...at);
      expect([status, stdout, stderr]).toEqual([0, '', expect.stringContaining(hint)]);
      expect(await run(...argv, ...at, '--json')).toEqual({ status: 0, stdout: '', stderr: '' });
    }
  });

  test('run-until summarizes the reasons for a timeout in one line, even if many links are down', async () => {
    await outputOf('create', '--topology', 'regular:4', '--nodes', '20', '--seed', '7');
    await outputOf('partition', 'n1..n10', '--id', 'split');
    for (const node of ['n1', 'n2']) await publish('hello', node);
    const { stderr } = await run('network', 'run-until', 'converged', '--timeout', '10s');
    expect(stderr.trim().split('\n')).toEqual([
      'peerster network: timed out after 10s waiting for the condition',
      expect.stringMatching(
        /^n.* are missing rumor 1 from n1, rumor 1 from n2: the link from n\d+ to n\d+ is down \(fault split\) \(and \d+ similar cases\)$/,
      ),
    ]);
  });

  test('network watch streams fault events until it is stopped', async () => {
    await outputOf('create', '--topology', 'ring', '--nodes', '3');
    const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
    const started = waitForOutput(io, 'err');
    const watching = main(['network', 'watch', '--kind', 'fault'], io);
    await started;
    expect(io.stderr).toBe(`peerster network watch: watching ${server.address}\n`);
    const ended = waitForOutput(io, 'out', 'ended');
    await outputOf('partition', 'n1', '--id', 'c\u0430t'); // The ID contains a Cyrillic letter that looks like "a".
    await outputOf('heal', 'c\u0430t');
    await ended;
    io.stop.abort();
    expect(await watching).toBe(0);
    expect(io.stdout).toBe('       0 ms  fault c\\u0430t started\n       0 ms  fault c\\u0430t ended\n');
  });

  test.each<[string, readonly string[], RegExp]>([
    ['an unknown fault', ['fault', 'lss', '5%'], /unknown key "lss" in a fault; did you mean "loss"\?/],
    [
      'a fraction above 1',
      ['fault', 'loss', '1.5'],
      /loss: invalid value 1\.5: must be a fraction between 0 and 1, for example 0\.2 or 20%/,
    ],
    [
      'a descending delay range',
      ['fault', 'delay', '80-20'],
      /delay: invalid value "80-20": must be a duration or an ascending range with a unit/,
    ],
    [
      'a negative fraction',
      ['fault', 'loss', '-5%', '--id', 'x'],
      /loss: invalid value "-5%": must be a fraction between 0 and 1, for example 0\.2 or 20%/,
    ],
    [
      'a packet rate that is out of range',
      ['fault', 'slow', '{ packetsPerSecond: 5000000000 }'],
      /slow: invalid value 5000000000: must be an integer between 0 and 1000000000/,
    ],
    [
      'a delay that is out of range',
      ['fault', 'delay', `${'9'.repeat(30)} h`],
      /delay: invalid value "9+ h": must be a number of ms between 0/,
    ],
    [
      'conflicting link selections',
      ['fault', 'linkFailure', '--on', 'a', '--into', 'b'],
      /--on, --into and --out-of are mutually exclusive/,
    ],
    ['a duration without a unit', ['advance', '2'], /invalid duration value "2": must be a duration with a unit/],
    ['an unknown condition', ['run-until', 'sunset'], /invalid condition: expected "converged" or "rumor ORIGIN ID"/],
    ['--at without a rumor', ['run-until', 'converged', '--at', 'n1'], /--at applies only to "rumor ORIGIN ID"/],
    ['an ID above 32 bits', ['run-until', 'rumor', 'n1', '4294967296'], /invalid condition/],
    ['a node after the rumor', ['run-until', 'rumor', 'n1', '1', 'n2'], /invalid condition/],
    ['incomplete explain arguments', ['explain', 'n1'], /explain alice 1 n7/],
    [
      'an unknown event kind',
      ['watch', '--kind', 'packt'],
      /invalid --kind value "packt": must be one of packet, accepted/,
    ],
    ['create without a file or topology', ['create'], /specify either a network file or --topology/],
    ['a missing network file', ['create', join(directory, 'none.yaml')], /cannot read .*none\.yaml: no such file/],
    ['a port that is out of range', ['serve', '--port', '65536'], /integer between 0 and 65535/],
    ['an extra argument', ['serve', 'extra'], /too many arguments/],
    ['an unknown engine', ['create', '--topology', 'ring', '--engine', 'cloud'], /emulated, local, processes/],
  ])('network commands exit with status 2 and a one-line error for %s', async (_name, argv, message) => {
    const { status, stderr } = await run('network', ...argv);
    expect([status, stderr.trim().split('\n')]).toEqual([2, [expect.stringMatching(message)]]);
  });

  test('error messages suggest commands instead of gRPC methods, and leave user-supplied names unchanged', async () => {
    await outputOf('create', '--topology', 'ring', '--nodes', '3');
    await outputOf('pause', 'n1');
    expect((await publish('hello', 'n1')).stderr).toBe(
      'peerster send: n1 is paused; use peerster network resume to resume it\n',
    );
    const { stderr } = await run('network', 'get', '--network', 'AddLinks');
    expect(stderr).toBe('peerster network: unknown network "AddLinks"; available networks: net1\n');
  });

  test('network commands print a one-line hint if no network exists or the server is unreachable', async () => {
    expect(await run('network', 'get')).toEqual({
      status: 1,
      stdout: '',
      stderr: 'peerster network: no network exists yet; create one with peerster network create\n',
    });
    expect(await run('network', 'list')).toEqual({
      status: 0,
      stdout: '',
      stderr: 'no networks yet; create one with peerster network create --topology ring --nodes 10\n',
    });
    expect(await run('network', 'list', '--json')).toEqual({ status: 0, stdout: '', stderr: '' });
    await server.close();
    const { status, stderr } = await run('network', 'list');
    expect(status).toBe(1);
    expect(stderr).toMatch(
      /^peerster network: cannot connect to a network server at .*; start one with "peerster network serve", or use --address/,
    );
  });

  test('a command names a server that does not answer, and does not advise starting it', async () => {
    const silent = new Server();
    const path = '/peerster.v1alpha.NetworkService/ListNetworks';
    const fail = (_: unknown, respond: (error: object) => void) =>
      respond({ code: grpcStatus.UNAVAILABLE, details: 'Connection dropped' });
    silent.register(path, fail, () => Buffer.of(), Object, 'unary');
    onTestFinished(() => silent.forceShutdown());
    const port = await promisify(silent.bindAsync.bind(silent))('127.0.0.1:0', ServerCredentials.createInsecure());
    expect((await run('network', 'list', '--address', String(port))).stderr).toContain(
      `the network server at 127.0.0.1:${port} does not answer (Connection dropped); check whether`,
    );
  });
});

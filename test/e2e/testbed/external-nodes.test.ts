// Tests external nodes on real sockets: the process engine, access through the API, and programs that fail.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createChannel, createClient } from 'nice-grpc';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { MessageKind } from '../../../src/gen/peerster/v1/node.js';
import {
  NetworkEngine,
  NetworkServiceDefinition,
  NewNode,
  NodeMemory,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { PortAllocator } from '../../../src/testbed/builds/external-programs.js';
import type { EngineOptions } from '../../../src/testbed/engines/options.js';
import { ProcessEngine } from '../../../src/testbed/engines/processes/process-engine.js';
import { createLauncher } from '../../../src/testbed/launchers/external-node-launcher.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { runScenarioRepeatedly } from '../../../src/testbed/runner/run-all.js';
import type { ScenarioRunner } from '../../../src/testbed/runner/scenario-runner.js';
import {
  DEFAULT_PROGRAM_LIMITS,
  type ExternalProgram,
} from '../../../src/testbed/scenario/programs/external-program.js';
import { uploadRequests } from '../../api/sharing.js';
import { callError } from '../../api/test-server.js';
import { captureAsyncError } from '../../support/capture-error.js';
import { PEERSTER_AS_EXTERNAL, shellProgram } from '../../support/external-program.js';
import { descendantsOf, running } from '../../support/process-tree.js';
import { isAvailable, requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { runScenarioOnce } from '../../support/scenarios.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { testDeferredLinks } from '../../testbed/engines/socket-contract.js';
import { COURSE_MODE, codeOf, eventuallyConverges, openTestEngine } from '../../testbed/engines/test-engine.js';
import { networkRequest, openTestServer, startTestServer, type TestServer } from '../../testbed/server/test-server.js';
import { TestProcesses } from '../test-processes.js';
import { buildGoNode } from '../tools.js';

const { NETWORK_ENGINE_PROCESSES: engine } = NetworkEngine;
const seconds = (count: number) => toDuration(count * 1_000);

const open = (program: ExternalProgram) => (options: EngineOptions) =>
  ProcessEngine.open({ ...options, ...COURSE_MODE, programs: [{ nodes: ['*'], program }] }, createLauncher);

/**
 * The Go test node, or Peerster itself if Go is not installed. Go is preferred because a Node.js process takes 30 times
 * as long to start, and every message starts a new client process.
 */
const EXTERNAL: ExternalProgram = isAvailable('go') ? goExternal(buildGoNode()) : PEERSTER_AS_EXTERNAL;

function goExternal(directory: string): ExternalProgram {
  return {
    ...PEERSTER_AS_EXTERNAL,
    node: `${directory}/Peerster -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers} -rtimer={rtimer} -antiEntropy=0.2 -ackTimeout=0.2 {simple}`,
    client: `${directory}/client -UIPort={ui} -msg={text} -dest={dest} -file={file} -request={request} -keywords={keywords} -budget={budget}`,
  };
}

/** A program that starts and then does nothing. It has no client command. */
const IDLE = shellProgram('echo ready; exec sleep 1000', { readyPattern: 'ready' });

/** Starts a network of this program, expects the start to fail, and returns the error message. */
async function startupErrorOf(program: ExternalProgram, nodes = 1): Promise<string> {
  return (await captureAsyncError(openTestEngine(open(program), { nodes, topology: 'line' }))).message;
}

describe('external nodes in ProcessEngine', () => {
  testDeferredLinks(open(EXTERNAL));

  test('a paused external node receives no rumors until it is resumed, and then reports them as events', async () => {
    const engine_ = await openTestEngine(open(EXTERNAL), { nodes: 2, topology: 'line' });
    await engine_.pause(1);
    const heard = new Set<number>();
    engine_.observe({ wants: (kind) => kind === 'rumor', onEvent: (_at, node) => heard.add(node) });
    await engine_.publish(0, 'meanwhile');
    expect(await engine_.time.until(() => engine_.nextId(1, 'n0') > 1, 500)).toBe(false);
    await engine_.resume(1);
    expect(await eventuallyConverges(engine_)).toBe(true);
    expect(await engine_.time.until(() => heard.has(1), 10_000)).toBe(true);
  });

  test('with deliveryPattern set, the testbed detects deliveries from output lines instead of decoding datagrams', async () => {
    const program = { ...EXTERNAL, node: `${EXTERNAL.node} -v`, deliveryPattern: '(?:CLIENT MESSAGE|contents) (.*)' };
    const engine_ = await openTestEngine(open(program), { nodes: 3, topology: 'line' });
    const kinds = new Set<string>();
    engine_.observe({ onPacket: (_at, _from, _to, kind) => void kinds.add(kind) });
    expect([await engine_.publish(0, 'hello'), await engine_.publish(2, 'hello')]).toEqual([1, 1]);
    expect(await eventuallyConverges(engine_)).toBe(true);
    expect([...kinds]).toEqual(['datagram']);
  });
});

describe('external nodes through NetworkService and NodeService', () => {
  test('external nodes deliver messages with shell metacharacters exactly once and recover from a link failure and a crash', async () => {
    const { networks, node } = await startTestServer({ programs: { allowsPrograms: true, defaultProgram: EXTERNAL } });
    // n3 runs Peerster, because the Go node does not recover its own rumors after it loses its state.
    const { node: command, client = '' } = PEERSTER_AS_EXTERNAL;
    const n3 = NewNode.fromPartial({ name: 'n3', program: { node: command, client } });
    await networks.createNetwork(networkRequest('line', 3, { engine, nodes: [n3] }));
    const textsAt = async (name: string) =>
      (await node(name).listMessages({})).messages.map(({ origin, text }) => `${origin}: ${text}`).sort();
    const text = '$HOME `id` "quoted" \'and\' {name} \\ -dest=n2';
    expect(await node('n1').sendMessage({ text })).toMatchObject({ origin: 'n1', id: 1 });
    expect(await node('n3').sendMessage({ text: 'back' })).toMatchObject({ origin: 'n3', id: 1 });
    await node('n3').awaitRumors({ versionVector: [{ origin: 'n1', lastId: 1 }], timeout: seconds(20) });
    await networks.awaitConverged({ timeout: seconds(20) });
    expect(
      (await node('n2').getVersionVector({})).versionVector.toSorted((a, b) => (a.origin < b.origin ? -1 : 1)),
    ).toMatchObject([
      { origin: 'n1', lastId: 1 },
      { origin: 'n3', lastId: 1 },
    ]);
    expect(await textsAt('n3')).toEqual([`n1: ${text}`, 'n3: back']);
    expect((await networks.getReport({})).report).toMatchObject({
      upNodeCount: 3,
      rumorCount: 2n,
      deliveryCount: 4n,
      residue: 0,
    });
    expect((await networks.explain({})).description).toBe('every node has every rumor');

    const selection = { senders: { names: ['n1'] }, receivers: { names: ['n2', 'n3'] } };
    await networks.addFaults({ faults: [{ id: 'cut', selection, kind: { $case: 'linkFailure', value: {} } }] });
    await networks.crashNodes({ nodes: { names: ['n3'] } });
    await node('n1').sendMessage({ text: 'left' });
    const timeoutError = await callError(networks.awaitConverged({ timeout: seconds(1) }));
    expect(timeoutError.message).toMatch(/n2 is missing rumor 2 from n1: the link from n1 to n2 is down \(fault cut\)/);
    expect((await callError(node('n3').getVersionVector({}))).message).toMatch(/^n3 is down/);
    await networks.healFaults({});
    await networks.restartNodes({ nodes: { names: ['n3'] }, memory: NodeMemory.NODE_MEMORY_LOST });
    await networks.awaitConverged({ timeout: seconds(30) });
    expect(await textsAt('n3')).toEqual([`n1: ${text}`, 'n1: left', 'n3: back']);
  });

  test('a network that mixes built-in and external nodes converges', async () => {
    const { networks, node } = await startTestServer({ programs: { allowsPrograms: true } });
    const { isInPlace: inPlace } = EXTERNAL;
    const program = {
      node: `${EXTERNAL.node} -v`,
      client: EXTERNAL.client ?? '',
      inPlace,
      readyPattern: 'Gossiper running',
    };
    await networks.createNetwork(
      networkRequest('line', 2, { engine, nodes: [NewNode.fromPartial({ name: 'n2', program })] }),
    );
    await node('n2').sendMessage({ text: 'by another' });
    await node('n1').sendMessage({ text: 'by ours' });
    await networks.awaitConverged({ timeout: seconds(20) });
    expect((await node('n2').getNode({})).node?.version).toBe('');
    expect((await node('n1').getNode({})).node?.version).not.toBe('');
  });

  test('CreateNetwork rejects external programs unless the server has --allow-programs', async () => {
    const { networks } = await startTestServer();
    const { node, client = '' } = EXTERNAL;
    const refused = await callError(
      networks.createNetwork(networkRequest('line', 2, { engine, program: { node, client } })),
    );
    expect(refused).toMatchObject({
      reason: 'UNSUPPORTED',
      message: expect.stringMatching(/start it with --allow-programs/),
    });
  });
});

describe('a line of three external nodes with routes', () => {
  let server: TestServer;
  const node = (name: string) => server.node(name);
  beforeAll(async () => {
    server = await openTestServer({ programs: { allowsPrograms: true, defaultProgram: EXTERNAL } });
    await server.networks.createNetwork(networkRequest('line', 3, { engine, settings: { routeRumorInterval: 1_000 } }));
    for (const [at, origin] of [
      ['n1', 'n3'],
      ['n3', 'n1'],
    ] as const)
      await node(at).awaitRumors({ versionVector: [{ origin, lastId: 1 }], timeout: seconds(20) });
  });
  afterAll(() => {
    server.channel.close();
    return server.close();
  });

  test("WatchRumors streams an external node's messages, and WatchEvents streams its events", async () => {
    const rumors = node('n2').watchRumors({});
    const watch = rumors[Symbol.asyncIterator]();
    expect((await watch.next()).value.event.$case).toBe('subscribed');
    const events = node('n2').watchEvents({})[Symbol.asyncIterator]();
    expect((await events.next()).value.payload.$case).toBe('subscribed');
    await node('n1').sendMessage({ text: 'hello' });
    expect((await watch.next()).value.event.value.messages).toMatchObject([{ origin: 'n1', text: 'hello' }]);
    const kinds = new Set<number>();
    while (kinds.size < 3) kinds.add((await events.next()).value.payload.value.kind);
    await watch.return?.();
    await events.return?.();
  });

  test('an external node sends private messages and lists its routes and peers', async () => {
    await node('n1').sendMessage({ text: 'for the third', destination: 'n3' });
    const filter = { kind: MessageKind.MESSAGE_KIND_PRIVATE };
    await expect
      .poll(async () => (await node('n3').listMessages({ filter })).messages)
      .toMatchObject([{ origin: 'n1', text: 'for the third' }]);
    await node('n3').sendMessage({ text: 'to all nodes' });
    const { peers } = await node('n1').listPeers({});
    expect(peers).toHaveLength(1);
    const routes = async () => (await node('n1').listRoutes({})).routes;
    await expect
      .poll(routes)
      .toContainEqual(expect.objectContaining({ destination: 'n3', nextHop: peers[0]?.address }));
  });

  test('external nodes share, search for and download a file, and reject CancelDownload and AddPeer as unsupported', async () => {
    const content = Buffer.alloc(20_000, 'peerster');
    const { file } = await node('n3').shareFile(uploadRequests('some text.bin', content));
    expect(file).toMatchObject({ name: 'some text.bin', chunkCount: 3n });
    const found: string[] = [];
    for await (const { event } of node('n1').searchFiles({ keywords: ['text'], budget: 4n })) {
      if (event?.$case === 'found') found.push(`${event.value.node} ${event.value.fileName} ${event.value.metahash}`);
      if (event?.$case === 'found') break;
    }
    expect(found).toEqual([`n3 some text.bin ${file?.metahash}`]);
    const metahash = file?.metahash ?? '';
    let last: unknown;
    for await (const { event } of node('n1').downloadFile({ metahash, name: 'mine.bin', sources: ['n3'] }))
      last = event;
    expect(last).toMatchObject({ $case: 'file', value: { name: 'mine.bin', metahash, sizeBytes: 20_000n } });
    const read: Uint8Array[] = [];
    for await (const { data } of node('n1').readFile({ metahash })) read.push(data);
    expect(Buffer.concat(read).equals(content)).toBe(true);
    expect(await callError(node('n1').cancelDownload({ metahash }))).toMatchObject({ reason: 'UNSUPPORTED' });
    expect((await callError(node('n1').addPeer({ address: '127.0.0.1:1' }))).message).toMatch(
      /use AddLinks to link it to another node/,
    );
  });

  test('an external node no longer lists or reads a file that has been replaced', async () => {
    const old = await node('n2').shareFile(uploadRequests('notes', Buffer.from('old')));
    const { file } = await node('n2').shareFile(uploadRequests('notes', Buffer.from('new')));
    expect((await node('n2').listFiles({})).files).toEqual([file]);
    const responses = node('n2').readFile({ metahash: old.file?.metahash ?? '' });
    expect(await callError(responses[Symbol.asyncIterator]().next())).toMatchObject({ reason: 'UNKNOWN_FILE' });
  });
});

describe('external program lifecycle and failures', () => {
  const { path: directory, write } = makeTestDirectory();
  write('source.txt', 'x');

  // A shell can take more than a second to start on a busy machine.
  const limits = { ...DEFAULT_PROGRAM_LIMITS, start: 3_000 };

  test('starting a node fails with advice if the executable does not exist', async () => {
    const node = './Peerster {gossip} {name} {peers}';
    expect(await startupErrorOf({ ...PEERSTER_AS_EXTERNAL, node, directory })).toMatch(
      /^n0 exited before it was ready: .*cannot find \.\/Peerster; check the path/,
    );
  });

  test(
    'a program is built once for all runs of a scenario, and its build directories are removed afterward',
    requires('linux'),
    async () => {
      const log = join(directory, '..', `${basename(directory)}.log`);
      const program = shellProgram('cat built.txt; exec sleep 1000', {
        directory,
        build: [`pwd >> ${log}; echo done > built.txt`],
        readyPattern: 'done',
      });
      const scenario = parseNetworkFile('nodes: 2\ntopology: line\nend: 50 ms\n', 'file');
      const before = descendantsOf(process.pid);
      const directories: string[] = [];
      const plan = { engine: 'processes', seed: 1, runs: 2, programs: [{ nodes: ['*'], program }] } as const;
      const onRun = (network: ScenarioRunner) =>
        void directories.push(network.engine.instance(0).external?.directory ?? '');
      expect(
        (await runScenarioRepeatedly({ ...scenario, programs: plan.programs }, { ...plan, onRunEnd: onRun })).runs,
      ).toHaveLength(2);
      const builds = readFileSync(log, 'utf8').trim().split('\n');
      rmSync(log);
      expect(builds).toHaveLength(1);
      expect(new Set(directories).size).toBe(2);
      expect([...builds, ...directories].filter((each) => existsSync(each))).toEqual([]);
      expect(descendantsOf(process.pid)).toEqual(before);
      await expect(
        runScenarioRepeatedly(
          {
            ...scenario,
            programs: [{ nodes: ['*'], program: shellProgram('true', { directory, build: ['exit 2'] }) }],
          },
          plan,
        ),
      ).rejects.toThrow(/^cannot build .*: exit status 2/);
    },
  );

  test('a program whose directory is a symbolic link is built in a copy', async () => {
    onTestFinished(() => ['link', 'real'].forEach((name) => rmSync(join(directory, name), { recursive: true })));
    write('real/source.txt', 'x');
    symlinkSync(join(directory, 'real'), join(directory, 'link'));
    const build = ['echo done > built.txt'];
    const program = shellProgram('cat built.txt; exec sleep 1000', {
      directory: join(directory, 'link'),
      build,
      readyPattern: 'done',
    });
    await (await openTestEngine(open(program), { nodes: 1, topology: 'line' })).close();
    expect(readdirSync(join(directory, 'real'))).toEqual(['source.txt']);
  });

  test('a node restarts on different ports if another program has taken a port', async () => {
    const other = createSocket('udp4').bind(0);
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    vi.spyOn(PortAllocator.prototype, 'take').mockResolvedValueOnce(other.address().port);
    const network = await openTestEngine(open(EXTERNAL), { nodes: 1, topology: 'line' });
    expect(network.state(0)).toBe('up');
    await network.close();
  });

  test('a node restarts if it reports a port conflict that has ended since', async () => {
    const conflict = 'test -e freed || { touch freed; echo bind: address already in use; exit 1; }';
    expect(await startupErrorOf(shellProgram(`${conflict}; echo second start; exit 3`))).toContain('second start');
    expect(await startupErrorOf(shellProgram('echo EADDRINUSE; exit 1'))).toContain('EADDRINUSE');
  });

  test('the error for a program that exits immediately includes its last output lines', async () => {
    expect(await startupErrorOf(shellProgram('echo I am $2; echo no thanks >&2; exit 3'))).toMatch(
      /^n0 exited before it was ready: exit status 3; last output:\n {2}(I am n0\n {2}no thanks|no thanks\n {2}I am n0)$/,
    );
  });

  test('starting a node times out if the program never opens its port, or if no output line matches the configured readyPattern', async () => {
    const never = shellProgram('echo almost; exec sleep 1000', { limits });
    expect(await startupErrorOf(never)).toMatch(
      /^n0 was not ready after 3 s: the process has not opened port \d+; last output:\n {2}almost$/,
    );
    expect(await startupErrorOf({ ...never, readyPattern: 'running' })).toMatch(
      /^n0 was not ready after 3 s: no output line matches running/,
    );
  });

  test('a program is stopped when it exceeds the output limit or the memory limit', requires('linux'), async () => {
    const output = { ...DEFAULT_PROGRAM_LIMITS, output: 100_000 };
    expect(await startupErrorOf(shellProgram('exec yes noise', { limits: output }))).toMatch(
      /exceeded the output limit of 100000 bytes.*\n {2}\[… lines omitted …]\n {2}noise/,
    );
    const memory = { ...DEFAULT_PROGRAM_LIMITS, memory: 150_000_000 };
    const node =
      'node -e "const all = []; setInterval(() => all.push(Buffer.alloc(5e7, 1)), 20)" {gossip} {name} {peers}';
    expect(await startupErrorOf({ ...PEERSTER_AS_EXTERNAL, node, limits: memory })).toMatch(
      /^n0 .* exceeded the memory limit of 150000000 bytes/,
    );
  });

  test("a node's unexpected exit fails the run and shows the node's last output, even if the node was scheduled to crash later", async () => {
    const program = shellProgram('echo ready; sleep 0.3; echo panic: index out of range >&2; exit 2', {
      readyPattern: 'ready',
    });
    const scenario = parseNetworkFile('nodes: 3\ntopology: line\ntimeline: [{ at: 2 s, crash: n3 }]\n', 'file');
    const { result } = await runScenarioOnce({
      ...scenario,
      engine: 'processes',
      programs: [{ nodes: ['n2', 'n3'], program }],
    });
    // The report quotes the node whose exit was noticed first, which can be either node.
    const [first, second] = result.failures[0]?.startsWith('n2') === true ? ['n2', 'n3'] : ['n3', 'n2'];
    expect(result).toMatchObject({
      outcome: 'FAIL',
      failures: [
        expect.stringMatching(`^${first} crashed: index out of range; [^]*\n {2}panic: index out of range$`),
        `${second} also exited`,
      ],
    });
  });

  test('GetReport lists a node that exited unexpectedly, but not a node that CrashNodes stopped', async () => {
    const { networks } = await startTestServer({ programs: { allowsPrograms: true } });
    const { node } = shellProgram('echo ready; test $2 = n1 && sleep 0.5 && exit 3; exec sleep 1000');
    const program = { node, readyPattern: 'ready' };
    await networks.createNetwork(networkRequest('line', 2, { engine, program }));
    await networks.crashNodes({ nodes: { names: ['n2'] } });
    const reasons = async () => (await networks.getReport({})).result?.reasons;
    await expect.poll(reasons).toContainEqual(expect.stringMatching(/^n1 exited: exit status 3/));
    expect((await reasons())?.join()).not.toContain('n2');
  });

  test('a build failure appears in the text, JSON, JUnit and HTML reports', async () => {
    const out = (ending: string) => join(directory, `out.${ending}`);
    writeFileSync(out('yaml'), 'nodes: 2\ntopology: line\n');
    const command = ['network', 'run', out('yaml'), '--directory', directory, '--build', 'echo no <way>; exit 2'];
    const run = await runCommand(...command, '--junit', out('junit'), '--html', out('html'));
    expect([run.status, run.lines[0]]).toEqual([1, 'outcome  FAIL']);
    expect(JSON.parse((await runCommand(...command, '--json')).lines.join('\n'))).toMatchObject({
      outcome: 'FAIL',
      reasons: [expect.stringContaining('no <way>')],
    });
    expect(readFileSync(out('junit'), 'utf8')).toMatch(
      /name="programs build and start">\s*<failure message="cannot build .*no &lt;way&gt;/s,
    );
    expect(readFileSync(out('html'), 'utf8')).toContain('no &lt;way&gt;');
    for (const ending of ['yaml', 'junit', 'html']) rmSync(out(ending));
  });

  test('publishing fails with a descriptive error if the client command fails or is missing', async () => {
    const client = 'sh -c "echo cannot say $0 >&2; exit 1" {text}';
    const engine_ = await openTestEngine(open({ ...IDLE, client }), { nodes: 1, topology: 'line' });
    expect((await captureAsyncError(engine_.publish(0, 'it'))).message).toMatch(
      /^the client for n0 \(sh\) failed: exit status 1; last output:\n {2}cannot say it$/,
    );
    const mute = await openTestEngine(open(IDLE), { nodes: 1, topology: 'line' });
    expect((await captureAsyncError(mute.publish(0, 'it'))).message).toMatch(
      /no client command is configured for n0; add one/,
    );
  });

  test('a pending publish call fails with CLOSED when the node crashes', async () => {
    const slow = await openTestEngine(open({ ...IDLE, client: 'sleep 1000 {text}' }), { nodes: 1, topology: 'line' });
    const publishing = codeOf(slow.publish(0, '1000'));
    await slow.crash(0);
    expect(await publishing).toBe('CLOSED');
  });

  test(
    'each node runs in its own copy of the program directory, and closing the network removes all copies and processes',
    requires('linux'),
    async () => {
      const program = shellProgram('pwd; ls; exec sleep 1000', {
        directory,
        build: ['echo done > built.txt'],
        readyPattern: 'source.txt',
      });
      const built = await openTestEngine(open(program), { nodes: 3, topology: 'line' });
      const directories = [0, 1, 2].map((node) => built.instance(node).external?.directory ?? '');
      for (const each of directories)
        expect(readdirSync(each).toSorted()).toEqual(['_Downloads', '_SharedFiles', 'built.txt', 'source.txt']);
      expect(new Set(directories).size).toBe(3);
      const started = descendantsOf(process.pid);
      await built.close();
      expect(directories.filter((each) => existsSync(each))).toEqual([]);
      expect(running(started)).toEqual([]);
      expect(readdirSync(directory)).toEqual(['source.txt']);
    },
  );

  test('nodes that are configured to run in place use the original program directory and are subject to the open file limit', async () => {
    const files = { ...DEFAULT_PROGRAM_LIMITS, openFiles: 64 };
    const program = shellProgram('ulimit -n; exec sleep 1000', {
      directory,
      isInPlace: true,
      limits: files,
      readyPattern: '^64$',
    });
    const shared = await openTestEngine(open(program), { nodes: 2, topology: 'line' });
    expect([0, 1].map((node) => shared.instance(node).external?.directory)).toEqual([directory, directory]);
    await shared.close();
    expect(readdirSync(directory)).toEqual(['source.txt']);
  });

  test(
    'external processes and their directories are cleaned up when the server is killed with SIGKILL',
    requires('linux'),
    async () => {
      const programs = new TestProcesses();
      const server = programs.start(['network', 'serve', '--port=0', '--ready', '--allow-programs']);
      await server.until(({ lines }) => lines.length > 0);
      const { address } = JSON.parse(server.lines[0] as string) as { address: string };
      const channel = createChannel(address);
      const { node, client = '' } = shellProgram('pwd; exec sleep 1000');
      const program = { node, client, directory, readyPattern: '/', build: [], inPlace: false };
      await createClient(NetworkServiceDefinition, channel).createNetwork(
        networkRequest('line', 3, { engine, program }),
      );
      const started = descendantsOf(server.child.pid as number);
      const { lines } = await createClient(NetworkServiceDefinition, channel).listOutputLines({ node: 'n3' });
      expect(existsSync(lines[0] as string)).toBe(true);
      process.kill(server.child.pid as number, 'SIGKILL');
      await expect.poll(() => running(started)).toEqual([]);
      expect(existsSync(lines[0] as string)).toBe(false);
      channel.close();
      await programs.killAll();
    },
  );

  test('a violation report includes the output lines of the offending node', async () => {
    const silent = shellProgram('echo I, $2, keep silent; exec sleep 1000', { readyPattern: 'silent' });
    const scenario = parseNetworkFile('nodes: 2\ntopology: line\nsettings: { antiEntropy: 50 ms }\nend: 1 s\n', 'file');
    const { result } = await runScenarioOnce({
      ...scenario,
      engine: 'processes',
      programs: [{ nodes: ['n2'], program: silent }],
    });
    expect(result.violations).toMatchObject([
      { requirement: 'A1', node: 'n2', outputLines: [{ text: 'I, n2, keep silent' }] },
    ]);
    expect(result.violations[0]?.outputLines[0]?.at).toBeLessThan(result.violations[0]?.at ?? 0);
  });
});

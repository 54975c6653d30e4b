// Checks that what another release has stored opens, whole, in this build.
//
// The other program writes data directories and backups. This build must then report the same messages, files, peers,
// version vector, resume tokens and responses to retries. A node is upgraded while its peers are stopped, because they
// would otherwise supply what it fails to read.
//
// The data includes a directory in each mode, a log that retention has shortened and a repaired log. The last scenario
// checks the stored IDs of private messages, which pass through a relay that may remove the fields of a later release.

import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Connection, connect } from '../../../clients/typescript/src/connect.js';
import { MessageKind } from '../../../src/gen/peerster/v1/node.js';
import { listAllMessages } from './upgrade-node.js';

/** Time after which a scenario counts as stuck. A scenario normally takes a few seconds. */
const SCENARIO_TIMEOUT_MS = 180_000;
const RETRIED_REQUEST = { text: 'exactly once', requestId: 'request-1' };

/** The paths of the two programs, and the working directory of one scenario. */
interface Setup {
  readonly current: string;
  readonly other: string;
  readonly directory: string;
  readonly processes: ChildProcess[];
}

type Scenario = (setup: Setup) => Promise<void>;

export const STORED_DATA_SCENARIOS: Readonly<Record<string, Scenario>> = {
  'plain nodes': (setup) => checkPair(setup, []),
  'the course mode': (setup) => checkPair(setup, ['--course']),
  'an encrypted cluster': (setup) => {
    run(setup, setup.other, 'cluster-key', 'create', 'cluster.key');
    return checkPair(setup, ['--cluster-key=cluster.key', '--tag=role=worker']);
  },
  'a log that retention has shortened': checkRetention,
  'a repaired log': checkRepairedLog,
  'a backup': checkBackup,
  'private messages through a relay': checkRelay,
};

/** Runs a scenario in a new directory, which is kept if the scenario fails. */
export async function checkStoredData(scenario: Scenario, programs: Pick<Setup, 'current' | 'other'>): Promise<void> {
  const setup: Setup = { ...programs, directory: mkdtempSync(join(tmpdir(), 'peerster-stored-')), processes: [] };
  const killAll = (): void => {
    for (const child of setup.processes) child.kill('SIGKILL');
  };
  process.once('exit', killAll);
  const timeout = sleep(SCENARIO_TIMEOUT_MS, undefined, { ref: false }).then(() => assert.fail('timed out'));
  try {
    await Promise.race([scenario(setup), timeout]);
  } catch (error) {
    throw new Error(`${(error as Error).message}\nThe data is in ${setup.directory}`, { cause: error });
  } finally {
    killAll();
    process.off('exit', killAll);
  }
  rmSync(setup.directory, { recursive: true, maxRetries: 3 });
}

async function checkPair(setup: Setup, flags: readonly string[]): Promise<void> {
  const isCluster = flags.some((flag) => flag.startsWith('--cluster-key'));
  const alice = new StoringNode(setup, 'alice', flags);
  await alice.start(setup.other);
  const bob = new StoringNode(setup, 'bob', isCluster ? [...flags, `--join=${alice.address}`] : flags);
  await bob.start(setup.other);
  if (!isCluster) {
    await alice.api.addPeer({ address: bob.address });
    await bob.api.addPeer({ address: alice.address });
  }
  await alice.publish();
  await bob.publish();
  await alice.catchUpWith(bob);
  await bob.catchUpWith(alice);
  await alice.api.sendMessage({ text: 'private', destination: 'bob' });
  await bob.api.listMessages({ filter: { kind: MessageKind.MESSAGE_KIND_PRIVATE }, waitTimeout: { seconds: 30n } });
  for (const bytes of [10, flags.includes('--course') ? 100_000 : 3_000_000]) {
    const name = `${bytes}.bin`;
    const metahash = await alice.share(name, randomBytes(bytes));
    for await (const _progress of bob.api.downloadFile({ metahash, name, sources: ['alice'] }));
  }
  const [aliceState, bobState] = [await alice.readState(), await bob.readState()];
  await bob.stop('SIGKILL');
  await alice.stop('SIGTERM');
  await alice.upgrade(aliceState);
  await alice.stop('SIGTERM');
  await bob.upgrade(bobState);
  await alice.start(setup.current);
  await bob.api.sendMessage({ text: 'after the upgrade' });
  await alice.catchUpWith(bob);
}

async function checkRetention(setup: Setup): Promise<void> {
  const alice = new StoringNode(setup, 'alice', ['--retention-size=1MB', '--retention-age=30d']);
  await alice.start(setup.other);
  for (let batch = 0; batch < 30; batch++)
    await alice.api.batchSendMessages({ texts: Array.from({ length: 100 }, (_, at) => `${at} ${'x'.repeat(900)}`) });
  await alice.publish();
  // Retention runs in the background. After a restart, it has nothing left to delete.
  await alice.stop('SIGTERM');
  await alice.start(setup.other);
  const state = await alice.readState();
  assert.notEqual(state.messages[0]?.offset, 1n, 'retention has deleted nothing');
  await alice.stop('SIGTERM');
  await alice.upgrade(state);
}

async function checkRepairedLog(setup: Setup): Promise<void> {
  const alice = new StoringNode(setup, 'alice', []);
  await alice.start(setup.other);
  const bob = new StoringNode(setup, 'bob', [`--peers=${alice.address}`]);
  await bob.start(setup.other);
  await alice.publish();
  await bob.publish();
  await bob.catchUpWith(alice);
  await bob.stop('SIGTERM');
  const path = join(setup.directory, 'bob/log/00000001.segment');
  const bytes = readFileSync(path);
  bytes.write('X', bytes.indexOf('alice 150'));
  writeFileSync(path, bytes);
  await bob.start(setup.other);
  const state = await bob.readState();
  assert.ok(
    state.messages.some(({ text }) => text === 'alice 150'),
    'the other release has not repaired its log',
  );
  await bob.stop('SIGTERM');
  await alice.stop('SIGTERM');
  await bob.upgrade(state);
}

async function checkBackup(setup: Setup): Promise<void> {
  const alice = new StoringNode(setup, 'alice', []);
  await alice.start(setup.other);
  await alice.publish();
  await alice.share('notes.bin', randomBytes(100_000));
  const { contents } = await alice.readState();
  const exported = alice.export(setup.other);
  run(setup, setup.other, 'log', 'backup', 'alice', 'monday');
  await alice.stop('SIGTERM');
  run(setup, setup.current, 'log', 'check', 'monday');
  run(setup, setup.current, 'log', 'restore', 'monday', 'alice', '--replace');
  assert.deepEqual(alice.export(setup.current), exported);
  await alice.start(setup.current);
  assert.equal((await listAllMessages(alice.api)).length, exported.length);
  assert.deepEqual((await alice.readState()).contents, contents);
}

/** Upgrades and downgrades the line alice, relay, bob. The relay changes last, so it runs the other program between both. */
async function checkRelay(setup: Setup): Promise<void> {
  const relay = new StoringNode(setup, 'relay', []);
  await relay.start(setup.other);
  const [alice, bob] = ['alice', 'bob'].map((name) => new StoringNode(setup, name, [`--peers=${relay.address}`])) as [
    StoringNode,
    StoringNode,
  ];
  for (const node of [alice, bob]) await node.start(setup.other);
  const sent: string[] = [];
  const send = (text: string, minReplicas: number, requestId = '') =>
    alice.api.sendMessage({ text, destination: 'bob', requestId, minReplicas, timeout: { seconds: 60n } });
  const sendNew = async (minReplicas: number): Promise<void> => {
    for (let count = 0; count < 10; count++) {
      const text = `message ${sent.length}`;
      await send(text, minReplicas, count % 2 === 0 ? '' : text);
      sent.push(text);
    }
  };
  let programOfAlice = setup.other;
  await sendNew(2);
  for (const program of [setup.current, setup.other])
    for (const node of [alice, bob, relay]) {
      const retried = sent.at(-1) as string;
      // These messages are pending while a program changes.
      await (node === alice ? bob : node).stop('SIGKILL');
      await sendNew(1);
      if (node === alice) {
        await alice.stop('SIGKILL');
        await bob.start(program === setup.current ? setup.other : setup.current);
        programOfAlice = program;
      }
      await node.start(program);
      await sendNew(2);
      // Without her data, alice sends a retry as a new copy, which only bob's stored ID reveals as a duplicate.
      await alice.stop('SIGKILL');
      rmSync(join(setup.directory, 'alice'), { recursive: true });
      await alice.start(programOfAlice);
      await send(retried, 2, retried);
      await sendNew(2);
      const received = (await listAllMessages(bob.api)).map(({ text, receivedFrom }) => `${text} via ${receivedFrom}`);
      assert.deepEqual(
        received,
        sent.map((text) => `${text} via ${relay.address}`),
      );
    }
}

/** Returns the output of a command. Throws if the command fails. */
function run({ directory }: Setup, program: string, ...args: string[]): string {
  const options = { cwd: directory, encoding: 'utf8', stdio: 'pipe', maxBuffer: Number.POSITIVE_INFINITY } as const;
  return execFileSync(process.execPath, [program, ...args], options);
}

type State = Awaited<ReturnType<StoringNode['readState']>>;

/** A node that keeps its data directory and its gossip address while its program changes. */
class StoringNode {
  address = '127.0.0.1:0';
  private running: { readonly child: ChildProcess; readonly connection: Connection } | undefined;
  /** The standard error of the latest process. */
  private log = '';

  constructor(
    private readonly setup: Setup,
    private readonly name: string,
    private readonly flags: readonly string[],
  ) {}

  get api(): Connection['node'] {
    assert.ok(this.running !== undefined);
    return this.running.connection.node;
  }

  async start(program: string): Promise<void> {
    const { name, setup } = this;
    const flags = [`--name=${name}`, `--data=${name}`, `--gossip-addr=${this.address}`, `--downloads=${name}-files`];
    const args = [program, 'node', ...flags, '--ui-port=0', '--ready', '--output=none', '--shared=.', ...this.flags];
    const child = spawn(process.execPath, args, { cwd: setup.directory });
    setup.processes.push(child);
    this.log = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (this.log += text));
    const [line] = await Promise.race([once(createInterface(child.stdout), 'line'), once(child, 'close')]);
    assert.ok(typeof line === 'string', `${name} does not start with ${program}: ${this.log}`);
    const { uiAddress, gossipAddress } = JSON.parse(line) as { uiAddress: string; gossipAddress: string };
    this.address = gossipAddress;
    this.running = { child, connection: connect(uiAddress) };
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    assert.ok(this.running !== undefined);
    const { child, connection } = this.running;
    connection.close();
    child.kill(signal);
    await once(child, 'close');
  }

  /** Publishes a message of each kind that the node's mode supports. */
  async publish(): Promise<void> {
    const { api, name } = this;
    await api.sendMessage({ text: `${name}: Zoë 🙂` });
    await api.batchSendMessages({ texts: Array.from({ length: 300 }, (_, at) => `${name} ${at}`) });
    await api.sendMessage(RETRIED_REQUEST);
    if (this.flags.includes('--course')) return;
    await api.sendMessage({ text: 'x'.repeat(8_000), topic: 'large' });
    await api.sendMessage({ data: Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)), topic: 'binary' });
  }

  /** Shares a file, and returns its metahash. */
  async share(name: string, contents: Uint8Array): Promise<string> {
    writeFileSync(join(this.setup.directory, name), contents);
    async function* requests() {
      yield { content: { $case: 'path', value: name } } as const;
    }
    const { file } = await this.api.shareFile(requests());
    rmSync(join(this.setup.directory, name));
    return file?.metahash ?? '';
  }

  async catchUpWith(peer: StoringNode): Promise<void> {
    const { versionVector } = await peer.api.getVersionVector({});
    await this.api.awaitRumors({ versionVector, timeout: { seconds: 60n } });
  }

  async readState() {
    const { api } = this;
    const { files } = await api.listFiles({});
    const contents: string[] = [];
    for (const { metahash } of files) {
      const hash = createHash('sha256');
      for await (const { data } of api.readFile({ metahash })) hash.update(data);
      contents.push(hash.digest('hex'));
    }
    const { peers } = await api.listPeers({});
    const { versionVector } = await api.getVersionVector({});
    return {
      retryResponse: await api.sendMessage(RETRIED_REQUEST),
      messages: await this.listMessages(),
      files,
      contents,
      peers: new Set(peers.filter(({ configured }) => configured).map(({ address }) => address)),
      versionVector: new Set(versionVector),
    };
  }

  export(program: string): unknown[] {
    const lines = run(this.setup, program, 'log', 'export', this.name).trimEnd().split('\n');
    return lines.map((line): unknown => JSON.parse(line));
  }

  /** Starts this build on the directory of the stopped node, and compares the result with the state before the stop. */
  async upgrade(before: State): Promise<void> {
    const { current, other } = this.setup;
    const exported = this.export(other);
    assert.deepEqual(this.export(current), exported);
    await this.start(current);
    assert.deepEqual(await this.readState(), before);
    assert.deepEqual(this.export(current), exported);
    run(this.setup, current, 'log', 'check', this.name);
    const [middle, ...rest] = before.messages.slice(before.messages.length >>> 1);
    assert.deepEqual(await this.listMessages(middle?.resumeToken), rest);
    assert.doesNotMatch(this.log, /damaged|data loss/);
  }

  /** Omits the times, which lose their finer digits on disk. The comparison of the exports covers them. */
  private async listMessages(resumeToken?: string) {
    return (await listAllMessages(this.api, resumeToken)).map((message) => ({ ...message, acceptTime: undefined }));
  }
}

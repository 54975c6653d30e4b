// The workloads of the duet. They use only the command line, the API and the clients' public names,
// which both builds understand.

import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { type Channel, createChannel, createClient } from 'nice-grpc';
import { toGrpcCredentials } from '../../clients/typescript/src/credentials.js';
import { type NodeServiceClient, NodeServiceDefinition } from '../../src/gen/peerster/v1/node.js';
import { createClusterKeyFile } from '../../src/node/cluster-key-file.js';
import { firstLine } from '../harness/program.js';
import { createProject, type Language } from '../harness/suites.js';
import { createPayload } from '../workers/messages.js';

/** Runs the programs side by side, and returns the CPU time of each in any one unit. `directory` is empty. */
export type Workload = (programs: readonly string[], directory: string) => Promise<number[]>;

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** Time after which a process counts as hung and is killed. */
const TIMEOUT_S = 600;

/**
 * Returns the environment of the measured programs. run.mjs empties the cache directory, because a build that already
 * has a code cache would start faster than the other build.
 */
function environment(): NodeJS.ProcessEnv {
  return { ...process.env, XDG_CACHE_HOME: `${process.cwd()}/.cache/bench`, PEERSTER_EXIT_ON_STDIN_CLOSE: '1' };
}

/** Returns the arguments of `taskset` that run a command on the last core that this process may use. */
function pinToCore(...command: string[]): string[] {
  const [, core = '0'] = /^Cpus_allowed_list:.*?(\d+)$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
  return ['--cpu-list', core, ...command];
}

/** Runs a command to its end, and returns its CPU time in seconds, including that of its threads and children. */
async function timeCommand(program: string, ...args: string[]): Promise<number> {
  const script = `timeout --foreground --verbose --signal=KILL ${TIMEOUT_S} taskset "$@" > /dev/null && times`;
  const { stdout } = await promisify(execFile)(
    'bash',
    ['-c', script, 'bash', ...pinToCore(process.execPath, program, ...args)],
    {
      env: environment(),
    },
  );
  return sum(
    Array.from(stdout.matchAll(/(\d+)m(\d+)\D(\d+)s/g), ([, min, s, ms]) => 60 * Number(min) + Number(`${s}.${ms}`)),
  );
}

/** Returns a workload that spreads one rumor in a large emulated network, unless `overrides` has other keys. */
function emulate(overrides: object): Workload {
  return (programs, directory) => {
    const file = `${directory}/network.yaml`;
    const network = { nodes: 6_000, topology: 'regular:8', links: { delay: '10-100 ms' }, warmUp: '300 ms' };
    writeFileSync(file, JSON.stringify({ ...network, workload: { from: 'n1', once: 0 }, ...overrides }));
    return Promise.all(programs.map((program) => timeCommand(program, 'network', 'run', file, '--seed=1')));
  };
}

interface StartedNode {
  readonly rpc: NodeServiceClient;
  readonly uiAddress: string;
  readonly gossipAddress: string;
}

/** The nodes of one build in one run of a workload. */
class Side {
  private readonly children: ChildProcess[] = [];
  private readonly channels: Channel[] = [];

  /** @param directory An empty directory that only this side uses. */
  constructor(
    readonly program: string,
    readonly directory: string,
  ) {}

  /** The CPU time that the nodes have used so far, in nanoseconds. */
  get cpuTime(): number {
    const threads = this.children.flatMap(({ pid }) =>
      readdirSync(`/proc/${pid}/task`).map((id) => `${pid}/task/${id}`),
    );
    return sum(threads.map((thread) => Number.parseInt(readFileSync(`/proc/${thread}/schedstat`, 'utf8'), 10)));
  }

  async startNode(name: string, ...flags: string[]): Promise<StartedNode> {
    const common = ['--ui-port=0', '--gossip-addr=127.0.0.1:0', '--ready', '--ignore-env', '--log-level=error'];
    const args = pinToCore(process.execPath, this.program, 'node', `--name=${name}`, ...common, ...flags);
    const child = spawn('taskset', args, {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: environment(),
      timeout: TIMEOUT_S * 1_000,
      killSignal: 'SIGKILL',
    });
    this.children.push(child);
    const ready = JSON.parse(await firstLine(child, child.stdout)) as Omit<StartedNode, 'rpc'> & { tls?: string };
    const { channel: credentials, options } = toGrpcCredentials({ tls: ready.tls ?? '' });
    const channel = createChannel(ready.uiAddress, credentials, options);
    this.channels.push(channel);
    return { ...ready, rpc: createClient(NodeServiceDefinition, channel) };
  }

  async close(): Promise<void> {
    for (const channel of this.channels) channel.close();
    await Promise.all(this.children.map(async (child) => child.kill('SIGKILL') && once(child, 'exit')));
  }
}

/**
 * Returns a workload whose builds take turns at executing one step. The CPU time covers only the steps.
 *
 * @param setUp Starts the nodes of one build, and returns the function that executes a step.
 */
function takeTurns(stepCount: number, setUp: (side: Side) => Promise<(step: number) => Promise<unknown>>): Workload {
  return async (programs, directory) => {
    const sides = programs.map((program) => new Side(program, mkdtempSync(`${directory}/`)));
    try {
      const executors = await Promise.all(sides.map(setUp));
      const before = sides.map((side) => side.cpuTime);
      for (let step = 0; step < stepCount; step++) for (const execute of executors) await execute(step);
      return sides.map((side, index) => side.cpuTime - (before[index] as number));
    } finally {
      await Promise.all(sides.map((side) => side.close()));
    }
  };
}

const BATCH = Array.from({ length: 100 }, (_, index) => createPayload(index));

/** Returns a workload that makes single SendMessage calls at a node without peers. */
function send(flagsOf: (side: Side) => string[] = () => []): Workload {
  return takeTurns(1_500, async (side) => {
    const { rpc } = await side.startNode('sender', ...flagsOf(side));
    return (step) => rpc.sendMessage({ text: createPayload(step) });
  });
}

/** Returns a workload that publishes at one of two linked nodes, and waits until the other node has the messages. */
function replicate(
  stepCount: number,
  texts: string[],
  flagsOf: (side: Side, name: string) => string[] = () => [],
): Workload {
  return takeTurns(stepCount, async (side) => {
    const receiver = await side.startNode('receiver', ...flagsOf(side, 'receiver'));
    const { rpc } = await side.startNode('sender', `--peers=${receiver.gossipAddress}`, ...flagsOf(side, 'sender'));
    const read = await openWatch(receiver);
    return () => Promise.all([rpc.batchSendMessages({ texts }), read(texts.length)]);
  });
}

/** Watches a node from the beginning of its log. Returns a function that waits for `count` more messages. */
async function openWatch({ rpc }: StartedNode): Promise<(count: number) => Promise<void>> {
  const responses = rpc.watchRumors({ fromBeginning: true })[Symbol.asyncIterator]();
  await responses.next();
  return async (count) => {
    for (let remaining = count; remaining > 0;) {
      const { done, value } = await responses.next();
      if (done === true) throw new Error('the watch has ended early');
      if (value.event?.$case === 'batch') remaining -= value.event.value.messages.length;
    }
  };
}

function keyFlags({ directory }: Side, name: string): string[] {
  const path = `${directory}/cluster.key`;
  if (name === 'receiver') createClusterKeyFile(path);
  return [`--cluster-key=${path}`];
}

const liveWatches = takeTurns(250, async (side) => {
  const node = await side.startNode('publisher');
  const readers = await Promise.all(Array.from({ length: 20 }, () => openWatch(node)));
  const texts = BATCH.slice(0, 10);
  return () => Promise.all([node.rpc.batchSendMessages({ texts }), ...readers.map((read) => read(texts.length))]);
});

const catchUp = takeTurns(120, async (side) => {
  const node = await side.startNode('publisher');
  const batchCount = 30;
  for (let batch = 0; batch < batchCount; batch++) await node.rpc.batchSendMessages({ texts: BATCH });
  return () => openWatch(node).then((read) => read(batchCount * BATCH.length));
});

const FILE_COUNT = 48;
const FILE_BYTES = 2 ** 20;

const download = takeTurns(FILE_COUNT, async (side) => {
  const [shared, downloads] = [`${side.directory}/shared`, `${side.directory}/downloads`];
  mkdirSync(shared);
  const source = await side.startNode('source', `--shared=${shared}`);
  const { rpc } = await side.startNode('downloader', `--peers=${source.gossipAddress}`, `--downloads=${downloads}`);
  // The messages give each node a route to the other.
  for (const each of [rpc, source.rpc]) await each.sendMessage({ text: 'hello', minReplicas: 2 });
  const metahashes: string[] = [];
  for (let index = 0; index < FILE_COUNT; index++) {
    writeFileSync(`${shared}/${index}`, randomBytes(FILE_BYTES));
    const { file } = await source.rpc.shareFile(only({ content: { $case: 'path' as const, value: String(index) } }));
    metahashes.push(file?.metahash ?? '');
  }
  return async (step) => {
    for await (const _ of rpc.downloadFile({
      metahash: metahashes[step] ?? '',
      name: String(step),
      sources: ['source'],
    }));
  };
});

async function* only<Request>(request: Request): AsyncGenerator<Request> {
  yield request;
}

/** Returns a workload in which the builds start a process at the same time, several times in a row. */
function start(measure: (side: Side) => Promise<number>): Workload {
  return async (programs, directory) => {
    let totals = programs.map(() => 0);
    for (let repetition = 0; repetition < 6; repetition++) {
      const sides = programs.map((program) => new Side(program, directory));
      try {
        const times = await Promise.all(sides.map(measure));
        totals = totals.map((total, index) => total + (times[index] as number));
      } finally {
        await Promise.all(sides.map((side) => side.close()));
      }
    }
    return totals;
  };
}

/**
 * Returns a workload that runs the suite `calls` from bench/suites with each build's own client and fixtures. The test
 * writes the CPU time of its own process to a file, so that the server's CPU time cannot hide a slower client.
 */
function testCalls(language: Language, count: number): Workload {
  return async (programs, directory) => {
    const projects = await Promise.all(
      programs.map(async (program) => {
        const cwd = mkdtempSync(`${directory}/`);
        return { cwd, ...(await createProject({ name: 'calls', count }, language, resolve(program, '../..'), cwd)) };
      }),
    );
    return Promise.all(
      projects.map(async ({ cwd, command, variables }) => {
        const env = { ...environment(), ...variables };
        await promisify(execFile)('taskset', pinToCore(...command), { cwd, env, timeout: TIMEOUT_S * 1_000 });
        return Number(readFileSync(`${cwd}/cpu-time`, 'utf8'));
      }),
    );
  };
}

/**
 * Returns a workload that runs the first seeds of a test with each build's own copy of the test and of the client. The
 * CPU time covers the test and its server, so the result is also the change in seeds per CPU minute.
 *
 * @param path The test's directory in a checkout.
 * @param prepare Returns the command for the test in `cwd`. It can put files into `directory`.
 */
function searchSeeds(path: string, prepare: (cwd: string, directory: string) => string[]): Workload {
  return (programs, directory) => {
    const roots = programs.map((program) => resolve(program, '../..'));
    const commands = roots.map((root) => prepare(`${root}/${path}`, mkdtempSync(`${directory}/`)));
    return Promise.all(
      roots.map(async (root, index) => {
        const env = {
          ...environment(),
          PEERSTER_PROGRAM: `${root}/dist/peerster.cjs`,
          PEERSTER_DEFAULT_SEED: '1',
          PYTHONPATH: `${root}/clients/python/src`,
          LAB_SUBMISSION: `${root}/examples/lab/store/solution`,
        };
        const args = pinToCore(PYTHON, resolve('bench/duet/cpu-time.py'), ...(commands[index] as string[]));
        const options = { cwd: `${root}/${path}`, env, timeout: TIMEOUT_S * 1_000 };
        return Number((await promisify(execFile)('taskset', args, options)).stdout);
      }),
    );
  };
}

const SEEDS = 8;
const PYTHON = resolve('.cache/python/bin/python');
const PYTEST = [PYTHON, '-m', 'pytest', '-q', '-pno:cacheprovider', `--peerster-runs=${SEEDS}`];

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  'emulated-tree': emulate({ strategy: 'tree' }),
  'emulated-mongering': emulate({ strategy: 'mongering' }),
  'emulated-loss': emulate({
    nodes: 300,
    links: { delay: '10-100 ms', loss: '5%' },
    workload: { every: '50 ms', messages: 60 },
  }),
  send: send(),
  'send-tls': send(({ directory }) => [`--tls=${directory}`]),
  gossip: replicate(700, BATCH.slice(0, 1)),
  'gossip-course': replicate(500, BATCH.slice(0, 5), () => ['--course']),
  'batch-memory': replicate(300, BATCH),
  'batch-disk': replicate(200, BATCH, ({ directory }, name) => [`--data=${directory}/${name}`]),
  'batch-encrypted': replicate(300, BATCH, keyFlags),
  'batch-large': replicate(200, new Array<string>(20).fill('x'.repeat(4_000))),
  'watch-live': liveWatches,
  'watch-catch-up': catchUp,
  download,
  'client-go': testCalls('go', 1_500),
  'client-python': testCalls('python', 800),
  'client-typescript': testCalls('typescript', 1_000),
  'seeds-paxos': searchSeeds('studies/seed-search/paxos', () => PYTEST),
  'seeds-lab': searchSeeds('examples/lab/store/handout', () => [...PYTEST, '-k', 'test_random_faults']),
  'seeds-raft': searchSeeds('studies/seed-search/raftkv', (cwd, directory) => {
    execFileSync('go', ['test', '-c', '-o', `${directory}/raftkv.test`], { cwd });
    return [`${directory}/raftkv.test`, '-test.run=TestKV', `-test.count=${SEEDS}`];
  }),
  'start-node': start(async (side) => {
    await side.startNode('new');
    return side.cpuTime;
  }),
  'start-help': start(({ program }) => timeCommand(program, 'help', 'network')),
};

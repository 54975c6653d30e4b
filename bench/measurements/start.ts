// Measures the startup time of common commands against an empty Node.js process, and what a new node costs a harness.

import { execFileSync } from 'node:child_process';
import { createChannel, createClient } from 'nice-grpc';
import { NodeServiceDefinition } from '../../src/gen/peerster/v1/node.js';
import { type Measurement, type Metrics, metricRow, type Row, ratioRow, readMetric } from '../harness/measurement.js';
import { programArgs, startNode, timeToExit } from '../harness/program.js';

async function client(): Promise<Metrics> {
  const node = await startNode();
  try {
    return {
      milliseconds: await timeToExit(programArgs('client', `--ui-port=${node.uiPort}`, '--msg=hello', '--strict')),
    };
  } finally {
    await node.stop();
  }
}

async function ready(): Promise<Metrics> {
  const node = await startNode();
  const kilobytes = Number(execFileSync('ps', ['-o', 'rss=', '-p', String(node.pid)], { encoding: 'utf8' }));
  await node.stop();
  return { milliseconds: node.milliseconds, megabytes: kilobytes / 1_024 };
}

/** Returns the resident memory of an empty Node.js process. */
async function emptyMemory(): Promise<Metrics> {
  const bytes = Number(execFileSync(process.execPath, ['-p', 'process.memoryUsage.rss()'], { encoding: 'utf8' }));
  return { megabytes: bytes / 2 ** 20 };
}

const CLUSTER_SIZE = 5;

/** Starts the nodes of a cluster at once, and returns the time until a watcher of each has received a message. */
async function firstDelivery(): Promise<Metrics> {
  const startedAt = performance.now();
  const nodes = await Promise.all(Array.from({ length: CLUSTER_SIZE }, (_, index) => startNode(`--name=n${index}`)));
  const channels = nodes.map(({ uiPort }) => createChannel(`127.0.0.1:${uiPort}`));
  try {
    const clients = channels.map((channel) => createClient(NodeServiceDefinition, channel));
    const [publisher] = clients as [(typeof clients)[number]];
    const signal = AbortSignal.timeout(30_000);
    await Promise.all(nodes.slice(1).map(({ gossipAddress }) => publisher.addPeer({ address: gossipAddress })));
    await Promise.all([
      publisher.sendMessage({ text: 'hello' }, { signal }),
      ...clients.map(async (watcher) => {
        for await (const { event } of watcher.watchRumors({ fromBeginning: true }, { signal }))
          if (event?.$case === 'batch') return;
        throw new Error('the watch ended before the message arrived');
      }),
    ]);
    return { milliseconds: performance.now() - startedAt };
  } finally {
    for (const channel of channels) channel.close();
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

/** Runs as many empty processes at once as a cluster has nodes. */
async function emptyCluster(): Promise<Metrics> {
  const startedAt = performance.now();
  await Promise.all(Array.from({ length: CLUSTER_SIZE }, () => timeToExit(['-e', '0'])));
  return { milliseconds: performance.now() - startedAt };
}

const exit =
  (...args: string[]) =>
  async (): Promise<Metrics> => ({ milliseconds: await timeToExit(args) });
const COMMANDS = {
  help: 'Startup of `peerster --help`',
  client: 'Startup of `peerster client`',
  ready: 'Startup of `peerster node`',
};

export const start: Measurement = {
  name: 'start',
  description: 'Process startup time. The baseline is `node -e 0`',
  repetitions: 9,
  jobs: [
    { name: 'nothing', run: exit('-e', '0') },
    { name: 'help', run: exit(...programArgs('--help')) },
    { name: 'client', run: client },
    { name: 'ready', run: ready },
    { name: 'empty-memory', run: emptyMemory },
    { name: 'empty-cluster', run: emptyCluster },
    { name: 'delivery', run: firstDelivery },
  ],
  rows: [
    metricRow('start.nothing', '`node -e 0`', 'ms', ['nothing', 'milliseconds']),
    ...Object.entries(COMMANDS).flatMap(([name, description]): Row[] => [
      ratioRow(`start.${name}.ratio`, `${description} ÷ \`node -e 0\``, 'milliseconds', [name, 'nothing']),
      metricRow(`start.${name}`, description, 'ms', [name, 'milliseconds']),
    ]),
    ratioRow('start.delivery.ratio', 'First delivery on five new nodes ÷ five `node -e 0`', 'milliseconds', [
      'delivery',
      'empty-cluster',
    ]),
    {
      id: 'start.ready.memory',
      description: 'Memory of a new node above that of an empty Node.js process',
      unit: 'MB',
      value: (round) => readMetric(round, 'ready', 'megabytes') - readMetric(round, 'empty-memory', 'megabytes'),
    },
  ],
};

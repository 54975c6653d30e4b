// Measures the CPU time of idle networks on the engines whose nodes are separate processes. The baseline is the same
// number of standalone nodes, so the ratio shows what the testbed adds.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Network } from '../../clients/typescript/src/network.js';
import type { NetworkOptions } from '../../clients/typescript/src/network-options.js';
import { createClusterKeyFile } from '../../src/node/cluster-key-file.js';
import { readProcFile } from '../../src/system/proc-file.js';
import { parseThreadTimes } from '../../src/testbed/checker/machine/cpu-monitor.js';
import { readChildren } from '../../src/testbed/supervisor/usage-watch.js';
import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';
import { type RunningNode, startNetworkServer, startNode } from '../harness/program.js';

const NODE_COUNT = 10;
/** Time for the nodes to finish joining before the measurement starts, in milliseconds. */
const SETTLE_MS = 2_000;
/** Duration of the measurement, in milliseconds. */
const MEASURED_MS = 4_000;

/**
 * Returns the CPU time of the main threads of a process's descendants, in milliseconds. The other threads compile code
 * and collect garbage at unpredictable times after a start.
 */
function readDescendantCpuTime(pid: number): number {
  const readOwn = (child: number): number => parseThreadTimes(readProcFile(`/proc/${child}/schedstat`))[0] ?? 0;
  return readChildren(pid, [pid]).reduce((sum, child) => sum + readOwn(child) + readDescendantCpuTime(child), 0);
}

/** Measures the CPU usage of all processes that this process has started, as a percentage of one core. */
async function measureIdle(): Promise<Metrics> {
  await sleep(SETTLE_MS);
  const [before, startedAt] = [readDescendantCpuTime(process.pid), performance.now()];
  await sleep(MEASURED_MS);
  return { cpu: (100 * (readDescendantCpuTime(process.pid) - before)) / (performance.now() - startedAt) };
}

/** Starts standalone nodes one after another, calls `action`, and stops the nodes afterward. */
async function withNodes(
  flagsAfter: (earlier: readonly RunningNode[]) => readonly string[],
  action: (nodes: readonly RunningNode[]) => Promise<Metrics>,
): Promise<Metrics> {
  const nodes: RunningNode[] = [];
  try {
    while (nodes.length < NODE_COUNT) nodes.push(await startNode(`--name=n${nodes.length + 1}`, ...flagsAfter(nodes)));
    return await action(nodes);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

async function measureNetwork(options: NetworkOptions, ...serverFlags: readonly string[]): Promise<Metrics> {
  const server = await startNetworkServer(...serverFlags);
  try {
    const network = await Network.open(new URL(server.url).host, 'idle', { nodes: NODE_COUNT, ...options });
    // The network must also return to idle after a wait.
    await network.awaitConverged();
    const metrics = await measureIdle();
    await network.close();
    return metrics;
  } finally {
    await server.stop();
  }
}

function measureStandaloneLine(): Promise<Metrics> {
  return withNodes((earlier) => earlier.slice(-1).map(({ gossipAddress }) => `--peers=${gossipAddress}`), measureIdle);
}

function measureStandaloneCluster(): Promise<Metrics> {
  return withDirectory((directory) => {
    const key = join(directory, 'cluster.key');
    createClusterKeyFile(key);
    return withNodes(
      ([seed]) => [`--cluster-key=${key}`, seed === undefined ? '--membership' : `--join=${seed.gossipAddress}`],
      measureIdle,
    );
  });
}

function measureAttached(): Promise<Metrics> {
  const attach = (nodes: readonly RunningNode[]) =>
    withDirectory((directory) => {
      const list = join(directory, 'nodes.yaml');
      const entries = nodes.map(({ uiPort, gossipAddress }, index) => ({
        name: `n${index + 1}`,
        api: `127.0.0.1:${uiPort}`,
        gossip: gossipAddress,
      }));
      writeFileSync(list, JSON.stringify({ nodes: entries }));
      return measureNetwork({ engine: 'attached', topology: 'line' }, `--attach=${list}`);
    });
  return withNodes(() => ['--allow-attach'], attach);
}

const JOBS = [
  { name: 'standalone-line', label: 'Idle standalone line', run: measureStandaloneLine },
  { name: 'standalone-cluster', label: 'Idle standalone cluster', run: measureStandaloneCluster },
  {
    name: 'line',
    label: 'Idle line, `processes` engine',
    baseline: 'standalone-line',
    run: () => measureNetwork({ engine: 'processes', topology: 'line' }),
  },
  {
    name: 'cluster',
    label: 'Idle encrypted, self-organizing cluster, `processes` engine',
    baseline: 'standalone-cluster',
    run: () => measureNetwork({ engine: 'processes', join: 'n1', encrypted: true }),
  },
  { name: 'attached', label: 'Idle line, `attached` engine', baseline: 'standalone-line', run: measureAttached },
];

export const idle: Measurement = {
  name: 'idle',
  description: `CPU time of ${NODE_COUNT} idle nodes and their testbed. The baseline is ${NODE_COUNT} standalone nodes`,
  repetitions: 3,
  checkPrerequisites: () => (existsSync('/proc/self/schedstat') ? undefined : 'this benchmark needs Linux'),
  jobs: JOBS,
  rows: JOBS.flatMap(({ name, label, baseline }) => [
    metricRow(`idle.${name}.cpu`, label, '% of a core', [name, 'cpu']),
    ...(baseline ? [ratioRow(`idle.${name}.ratio`, `${label} ÷ standalone nodes`, 'cpu', [name, baseline])] : []),
  ]),
};

// Creates networks of UDP nodes in the current process for the benchmarks.

import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../scripts/lib/free-ports.mjs';
import type { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import type { Settings } from '../../src/core/protocol/settings.js';
import { createClusterKeyFile } from '../../src/node/cluster-key-file.js';
import { openUdpNode } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { neighbors } from '../../src/testbed/scenario/topology/links.js';
import { makeTopology } from '../../src/testbed/scenario/topology/registry.js';

export interface BenchNetworkOptions {
  readonly nodes: number;
  /** A topology in the syntax of `peerster network up`, for example `ring` or `regular:4`. */
  readonly topology: string;
  /** 1 enables the protocol extensions, and 0 disables them, which implies the course mode. */
  readonly extensions: number;
  /** The dissemination strategy. Defaults to `tree`. */
  readonly strategy?: keyof typeof BUILT_IN_STRATEGIES;
  readonly seed: number;
  /** Whether each node stores its log on disk. */
  readonly data?: boolean;
  /** Whether the nodes form a cluster with fixed peers, and whether the cluster has a key. */
  readonly cluster?: 'plain' | 'encrypted';
}

const HOST = '127.0.0.1';

/** Starts and links the nodes, and waits until all of them are ready to publish. */
export async function openNetwork(options: BenchNetworkOptions): Promise<UdpNode[]> {
  const { nodes, extensions, strategy = 'tree', seed, data = false } = options;
  const links = linksOf(options);
  // Nodes contact their initial peers at startup, so all addresses must be known in advance.
  const ports = await freePorts(nodes);
  const address = (index: number): string => `${HOST}:${ports[index]}`;
  const settings: Partial<Settings> = { extensions: extensions === 1 };
  const directory = data ? makeDirectory() : undefined;
  const clusterKey = options.cluster === 'encrypted' ? join(makeDirectory(), 'cluster.key') : undefined;
  if (clusterKey !== undefined) createClusterKeyFile(clusterKey);
  const cluster = options.cluster === undefined ? {} : { cluster: 'default', clusterKey };
  const opened: UdpNode[] = [];
  for (const [index, peers] of links.entries()) {
    const directories = directory === undefined ? {} : { data: join(directory, String(index)) };
    const at = { gossipAddress: address(index), peers: peers.map(address), directories, ...cluster };
    opened.push(await openUdpNode({ name: `node-${index}`, settings, strategy, seed: seed + index, ...at }));
  }
  await Promise.all(opened.map((node) => node.ready(AbortSignal.timeout(10_000))));
  return opened;
}

/** Creates a directory next to the bundled worker. The next `make bench` removes it. */
function makeDirectory(): string {
  return mkdtempSync(fileURLToPath(new URL('data-', import.meta.url)));
}

/** Returns the indexes of each node's neighbors. */
export function linksOf({
  nodes,
  topology,
  seed,
}: Pick<BenchNetworkOptions, 'nodes' | 'topology' | 'seed'>): number[][] {
  return neighbors(makeTopology(topology, nodes, new Random(seed)));
}

/** Returns the total number of datagrams that the nodes have sent. */
export function countSentDatagrams(nodes: readonly UdpNode[]): number {
  const tallies = nodes.flatMap(({ counters }) => Object.values(counters.byKind));
  return tallies.reduce((sum, { packetsOut }) => sum + packetsOut, 0);
}

/** Resolves to true when every node's log has `entries` entries, or to false after `ms` milliseconds. */
export function waitForEntries(nodes: readonly UdpNode[], entries: number, ms: number): Promise<boolean> {
  const logs = nodes.map((node) => node.query((core) => core.log));
  return new Promise((resolve) => {
    const done = (isComplete: boolean): void => {
      clearTimeout(timer);
      for (const stop of stops) stop();
      resolve(isComplete);
    };
    const timer = setTimeout(() => done(false), ms);
    const remaining = new Set(logs.filter((log) => log.end < entries));
    const stops = nodes.map((node, index) =>
      node.onChange(() => {
        const log = logs[index];
        if (log !== undefined && log.end >= entries && remaining.delete(log) && remaining.size === 0) done(true);
      }),
    );
    if (remaining.size === 0) done(true);
  });
}

// Creates networks of UDP nodes in the current process for the benchmarks.

import { freePorts } from '../../scripts/lib/free-ports.mjs';
import type { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import { openUdpNode } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { neighbors } from '../../src/testbed/scenario/topology/links.js';
import { makeTopology } from '../../src/testbed/scenario/topology/registry.js';

export interface BenchNetworkOptions {
  readonly nodes: number;
  /** A topology in the syntax of `peerster network up`, for example `ring` or `regular:4`. */
  readonly topology: string;
  /** The dissemination strategy. Defaults to `tree`. */
  readonly strategy?: keyof typeof BUILT_IN_STRATEGIES;
  readonly seed: number;
}

const HOST = '127.0.0.1';

/** Starts and links the nodes, and waits until all of them are ready to publish. */
export async function openNetwork(options: BenchNetworkOptions): Promise<UdpNode[]> {
  const { nodes, strategy = 'tree', seed } = options;
  const links = linksOf(options);
  // Nodes contact their initial peers at startup, so all addresses must be known in advance.
  const ports = await freePorts(nodes);
  const address = (index: number): string => `${HOST}:${ports[index]}`;
  const opened: UdpNode[] = [];
  for (const [index, peers] of links.entries()) {
    const at = { gossipAddress: address(index), peers: peers.map(address) };
    opened.push(await openUdpNode({ name: `node-${index}`, strategy, seed: seed + index, ...at }));
  }
  await Promise.all(opened.map((node) => node.ready(AbortSignal.timeout(10_000))));
  return opened;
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

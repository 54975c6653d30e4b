import type { NodeOptions } from '../../src/core/node.js';
import type { Settings } from '../../src/core/protocol/settings.js';
import type { MemoryNetwork, MemoryNode } from './memory-network.js';

/** Creates nodes n0, n1, ... in a ring of configured peers, and runs the network for one second so that it settles. */
export function ring(
  network: MemoryNetwork,
  size: number,
  settings: Partial<Settings> = {},
  strategy?: NodeOptions['strategy'],
  membership?: NodeOptions['membership'],
): readonly MemoryNode[] {
  const nodes = Array.from({ length: size }, (_, index) =>
    network.spawn({
      name: `n${index}`,
      index,
      peers: [(index + 1) % size, (index + size - 1) % size],
      settings,
      strategy,
      membership,
    }),
  );
  network.run(1_000);
  return nodes;
}

export function datagramsOut(node: MemoryNode): number {
  return Object.values(node.counters.byKind).reduce((sum, { packetsOut }) => sum + packetsOut, 0);
}

// Checks the cost of anti-entropy in a network whose version vector does not fit in one datagram.

import { beforeAll, describe, expect, test } from 'vitest';
import { IP_UDP_HEADER_BYTES } from '../../src/core/protocol/limits.js';
import { bundle } from '../../src/wire/codec.js';
import { DEFAULT, MODES, type TestMode } from '../core/node-harness.js';
import { cut } from '../support/cut.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { ring } from '../support/ring.js';

/** Number of origins. Their version vector is too large for one datagram. */
const ORIGINS = 5_000;
const NODES = 4;

/**
 * Delivers one rumor with ID `id` to a node for each origin index in `[from, to)`. The rumors come from a temporary
 * peer, which is then removed.
 */
function injectRumors(
  { rumorFrom }: TestMode,
  network: MemoryNetwork,
  node: MemoryNode,
  id: number,
  from: number,
  to: number,
): void {
  const sender = network.peer(99 + from);
  for (let first = from; first < to; first += 50) {
    const rumors = Array.from({ length: Math.min(50, to - first) }, (_, at) =>
      rumorFrom(`origin-${first + at}`, id, `${id}`),
    );
    network.sendPacket(bundle(rumors, undefined), sender, node.address);
    network.run(1);
  }
  network.run(10);
  node.command((core) => core.removePeer(sender));
}

function bytesOut(nodes: readonly MemoryNode[]): number {
  const counters = nodes.flatMap((node) => Object.values(node.counters.byKind));
  return counters.reduce((sum, { bytesOut: bytes, packetsOut }) => sum + bytes + packetsOut * IP_UDP_HEADER_BYTES, 0);
}

function areInSync(nodes: readonly MemoryNode[]): boolean {
  const [first, ...others] = nodes as readonly [MemoryNode, ...MemoryNode[]];
  return others.every(({ node }) =>
    first.node.vector().every(({ identifier, nextId }) => node.nextId(identifier) === nextId),
  );
}

for (const mode of MODES)
  describe(`four nodes with 5,000 origins in the ${mode.name} mode`, {
    tags: [mode === DEFAULT ? 'slow' : 'extended'],
  }, () => {
    let network: MemoryNetwork;
    let nodes: readonly MemoryNode[];
    beforeAll(() => {
      network = new MemoryNetwork(1, {}, mode.mode);
      nodes = ring(network, NODES);
      network.run(2_000);
      injectRumors(mode, network, nodes[0] as MemoryNode, 1, 0, ORIGINS);
      network.run(20_000);
    }, 600_000); // The setup is slow on a busy machine.

    /** Advances time by `ms` and returns the total number of bytes that the nodes sent. */
    function bytesWithin(ms: number): number {
      const before = bytesOut(nodes);
      network.run(ms);
      return bytesOut(nodes) - before;
    }

    test('each idle node sends at most 150 bytes per second, including headers', () => {
      expect(nodes.map(({ node }) => node.log.end)).toEqual(nodes.map(() => ORIGINS));
      const rate = bytesWithin(30_000) / 30 / NODES;
      expect(rate).toBeLessThanOrEqual(150);
      expect(rate).toBeGreaterThan(0);
    });

    test('nodes converge within 20 s after a partition during which 2,000 origins published rumors', () => {
      const heal = network.rules.add(cut(new Set([0, 1]), new Set([2, 3])));
      injectRumors(mode, network, nodes[0] as MemoryNode, 2, 0, 1_000);
      injectRumors(mode, network, nodes[2] as MemoryNode, 2, 2_500, 3_500);
      network.run(20_000);
      heal();
      // For comparison, exchanging partial version vectors without fingerprints took 29 s and 1.8 to 2 MB.
      expect(bytesWithin(20_000)).toBeLessThan(1_700_000);
      expect(areInSync(nodes)).toBe(true);
    });
  });

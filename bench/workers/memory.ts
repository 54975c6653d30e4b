// Measures the memory use of idle nodes. Requires the Node.js flag --expose-gc.

import { setTimeout as sleep } from 'node:timers/promises';
import { serveNode } from '../../src/api/serve-node.js';
import { Node } from '../../src/core/node.js';
import type { Outbox, Peer } from '../../src/core/protocol/context.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { handleRequests } from '../harness/handle-requests.js';
import { openNetwork } from './network.js';

const OUTBOX: Outbox = { send: () => {}, sizeOf: () => 0, wants: () => false, emit: () => {} };

handleRequests({
  /**
   * Returns the average size of an idle core node in bytes. As in an emulated network, the `count` nodes share their
   * peer and settings objects.
   */
  idle({ count }: { count: number }) {
    const peers: readonly Peer[] = Array.from({ length: 4 }, (_, index) => ({
      host: '127.0.0.1',
      port: 5_000 + index,
    }));
    const nodes: Node[] = Array.from<Node>({ length: count });
    idleNode(0, peers); // The first node allocates the objects that all nodes share.
    const before = measureLiveBytes();
    for (let index = 0; index < count; index++) nodes[index] = idleNode(index, peers);
    const bytes = (measureLiveBytes() - before) / count;
    return { bytes, settled: nodes.filter((node) => node.isSettled).length };
  },

  /** Starts UDP nodes with API servers, and returns the resident set size of this process one second later. */
  async resident({ nodes: count }: { nodes: number }) {
    const nodes = await openNetwork({ nodes: count, topology: count === 1 ? 'line' : 'ring', extensions: 1, seed: 5 });
    for (const node of nodes) await serveNode(node, { host: '127.0.0.1', port: 0, insecure: false, version: 'bench' });
    await sleep(1_000);
    globalThis.gc?.();
    return { bytes: process.memoryUsage().rss };
  },
});

function idleNode(index: number, peers: readonly Peer[]): Node {
  return new Node({
    name: `n${index}`,
    settings: DEFAULT_SETTINGS,
    random: new Random(index),
    outbox: OUTBOX,
    simple: false,
    address: '127.0.0.1:5000',
    peers,
    isSelf: isNever,
    now: 0,
  });
}

function isNever(): boolean {
  return false;
}

function measureLiveBytes(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

// The server process of the API benchmarks. It runs either a bare nice-grpc server or one node.

import { setImmediate } from 'node:timers/promises';
import { serveNode } from '../../src/api/serve-node.js';
import { openUdpNode } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { handleRequests } from '../harness/handle-requests.js';
import { serveBare } from './bare-server.js';
import { createPayload } from './messages.js';

let node: UdpNode;
let published = 0;

handleRequests({
  async bare() {
    return { address: await serveBare() };
  },

  async node() {
    node = await openUdpNode({ name: 'server', gossipAddress: '127.0.0.1:0' });
    await node.ready(AbortSignal.timeout(10_000));
    const { address } = await serveNode(node, { host: '127.0.0.1', port: 0, insecure: false, version: 'bench' });
    return { address };
  },

  /** Publishes messages in batches of `each` messages per event-loop iteration. */
  async feed({ messages, each }: { messages: number; each: number }) {
    for (const end = published + messages; published < end;) {
      node.command((core) => core.publish(createPayload(published++)));
      if (published % each === 0) await setImmediate();
    }
  },

  /** Returns the live memory after a garbage collection, in bytes. Requires --expose-gc. */
  memory() {
    globalThis.gc?.();
    const { heapUsed, external } = process.memoryUsage();
    return { bytes: heapUsed + external };
  },
});

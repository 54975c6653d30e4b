// A network server that reports its memory use.

import { setTimeout } from 'node:timers/promises';
import { serveNetworks } from '../../src/testbed/server/serve-networks.js';
import { handleRequests } from '../harness/handle-requests.js';

handleRequests({
  start: async () => (await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false })).address,

  /** Returns the live memory in bytes. Requires --expose-gc. */
  async liveBytes() {
    globalThis.gc?.();
    await setTimeout(100); // Finalizers run after a collection, and release more objects.
    globalThis.gc?.();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  },
});

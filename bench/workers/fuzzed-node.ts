// A node in its own process that bench/fuzz.ts attacks.

import { openUdpNode, type UdpNodeOptions } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { handleRequests } from '../harness/handle-requests.js';
import { createPayload } from './messages.js';

let node: UdpNode;

handleRequests({
  /** Starts the node, publishes `messages` messages and shares a file. Returns its origin and the file's metahash. */
  async open({ messages, ...options }: UdpNodeOptions & { readonly messages: number }) {
    node = await openUdpNode(options);
    await node.ready();
    for (let index = 0; index < messages; index++) node.command((core) => core.publish(createPayload(index)));
    const { metahash } = await node.files.shareBytes('shared', fileContents());
    return { origin: node.query((core) => core.origin), file: metahash };
  },
  /**
   * Returns this process's CPU time in microseconds, its memory use in bytes, and the number of datagrams that the
   * kernel dropped. If `collectGarbage` is set, a garbage collection runs first.
   */
  report({ collectGarbage }: { readonly collectGarbage: boolean }) {
    const { user, system } = process.cpuUsage();
    if (collectGarbage) (globalThis as unknown as { gc: () => void }).gc();
    const { heapUsed, external } = process.memoryUsage();
    return { cpu: user + system, memory: heapUsed + external, lost: node.receiveBufferErrorCount() ?? 0 };
  },
  /** Waits until the node has `messages` messages from each of `origins`. Returns the wait in milliseconds. */
  waitForMessages({
    origins,
    messages,
  }: {
    readonly origins: readonly string[];
    readonly messages: number;
  }): Promise<number> {
    const start = performance.now();
    return new Promise((resolve) => {
      const check = (): void => {
        if (origins.every((origin) => node.query((core) => core.nextId(origin)) > messages))
          resolve(performance.now() - start);
      };
      node.onChange(check);
      check();
    });
  },
});

async function* fileContents(): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(20_000).fill(1);
}

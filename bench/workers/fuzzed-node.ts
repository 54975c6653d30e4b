import { openUdpNode, type UdpNodeOptions } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { answer } from '../harness/answer.js';
import { publish } from './messages.js';

let node: UdpNode;

answer({
  /** Starts the node. Returns the metahash of a file that it shares. */
  async open({ texts, ...options }: UdpNodeOptions & { readonly texts: number }): Promise<string> {
    node = await openUdpNode(options);
    await node.ready();
    publish([node], 0, texts);
    return (await node.files.shareBytes('shared', pieces())).metahash;
  },
  /** Processor time of this process in µs, and the bytes that are in use after a collection, if `collects`. */
  report({ collects }: { readonly collects: boolean }) {
    const { user, system } = process.cpuUsage();
    if (collects) (globalThis as unknown as { gc: () => void }).gc();
    const { heapUsed, external } = process.memoryUsage();
    return { cpu: user + system, memory: heapUsed + external, lost: node.receiveBufferErrorCount() ?? 0 };
  },
  /** Returns the ms until the node holds so many texts of each of these. */
  holds({ names, texts }: { readonly names: readonly string[]; readonly texts: number }): Promise<number> {
    const start = performance.now();
    return new Promise((resolve) => {
      const check = (): void => {
        if (names.every((name) => node.query((core) => core.nextId(name)) > texts)) resolve(performance.now() - start);
      };
      node.onChange(check);
      check();
    });
  },
});

async function* pieces(): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(20_000).fill(1);
}

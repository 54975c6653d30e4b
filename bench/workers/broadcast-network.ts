// A common interface to the two broadcast implementations that the latency benchmark compares.

import { textOf } from '../../src/core/protocol/content.js';
import { readEntry } from '../../src/node/log-reader.js';
import { openUdpSocket } from '../harness/udp-socket.js';
import { type BenchNetworkOptions, countSentDatagrams, linksOf, openNetwork } from './network.js';

/** A network of nodes in this process that broadcast messages to each other. */
export interface BroadcastNetwork {
  /** Publishes a message on the node with the given index. */
  publish(node: number, text: string): void;
  /** Registers a listener that is called whenever a node receives a message from another origin. */
  onArrival(listener: (text: string) => void): void;
  /** Returns the number of datagrams sent so far. */
  datagrams(): number;
}

/** Starts a network of Peerster nodes. */
export async function openPeersterNetwork(options: BenchNetworkOptions): Promise<BroadcastNetwork> {
  const nodes = await openNetwork(options);
  return {
    publish: (node, text) => nodes[node]?.command((core) => core.publish(text)),
    datagrams: () => countSentDatagrams(nodes),
    onArrival(listener) {
      for (const node of nodes) {
        const log = node.query((core) => core.log);
        const origin = node.query((core) => core.origin);
        let position = log.end;
        node.onChange(() => {
          for (; position < log.end; position++) {
            const entry = readEntry(log, position);
            if (entry !== undefined && entry.origin !== origin) listener(textOf(entry));
          }
        });
      }
    },
  };
}

/**
 * Starts the baseline network: plain UDP sockets that forward each message along a shortest-path tree and send nothing
 * else. The first byte of a datagram is the index of its origin.
 */
export async function openBareNetwork(options: BenchNetworkOptions): Promise<BroadcastNetwork> {
  const links = linksOf(options);
  const sockets = await Promise.all(links.map(openUdpSocket));
  const ports = sockets.map((socket) => socket.address().port);
  const trees = links.map((_, root) => childrenOf(links, root));
  let datagrams = 0;
  const forward = (bytes: Buffer, from: number): void => {
    for (const child of trees[bytes[0] as number]?.[from] ?? []) {
      datagrams++;
      sockets[from]?.send(bytes, ports[child], '127.0.0.1');
    }
  };
  return {
    publish: (node, text) => forward(Buffer.from(String.fromCharCode(node) + text), node),
    datagrams: () => datagrams,
    onArrival(listener) {
      for (const [node, socket] of sockets.entries()) {
        socket.on('message', (bytes) => {
          forward(bytes, node);
          listener(bytes.toString('utf8', 1));
        });
      }
    },
  };
}

/** Returns the children of each node in the breadth-first tree from `root`. */
function childrenOf(links: readonly (readonly number[])[], root: number): number[][] {
  const children: number[][] = links.map(() => []);
  const reached = new Set([root]);
  for (const node of reached) {
    for (const neighbor of links[node] ?? []) {
      if (reached.has(neighbor)) continue;
      reached.add(neighbor);
      children[node]?.push(neighbor);
    }
  }
  return children;
}

import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openUdpSocket } from '../harness/udp-socket.js';
import { type BenchNetworkOptions, datagramsOut, linksOf, openNetwork } from './network.js';

/** Nodes in this process that bring texts to one another. */
export interface TextNetwork {
  /** `node`: by its number. */
  publish(node: number, text: string): void;
  /** `listener`: called whenever a node gets a text of another one. */
  onArrival(listener: (text: string) => void): void;
  /** Datagrams sent so far; 0 where texts go over TCP. */
  datagrams(): number;
}

/** Nodes of Peerster. */
export async function openPeersterNetwork(options: BenchNetworkOptions): Promise<TextNetwork> {
  const nodes = await openNetwork(options);
  return {
    publish: (node, text) => nodes[node]?.command((core) => core.publish(text)),
    datagrams: () => datagramsOut(nodes),
    onArrival(listener) {
      for (const node of nodes) {
        const log = node.query((core) => core.log);
        let position = log.end;
        node.onChange(() => {
          for (; position < log.end; position++)
            if (log.at(position).origin !== node.info.name) listener(log.at(position).text);
        });
      }
    },
  };
}

/** Outside the bundle, as its packages are: they are no packages of Peerster. */
const GOSSIPSUB = 'bench/gossipsub/network.mjs';

interface GossipsubModule {
  openGossipsub(links: readonly (readonly number[])[]): Promise<Omit<TextNetwork, 'datagrams'>>;
}

/** Nodes of js-libp2p in the same graph. */
export async function openGossipsubNetwork(options: BenchNetworkOptions): Promise<TextNetwork> {
  const module = (await import(pathToFileURL(resolve(GOSSIPSUB)).href)) as GossipsubModule;
  return { ...(await module.openGossipsub(linksOf(options))), datagrams: () => 0 };
}

/** Bare sockets in the same graph: each text goes down a shortest tree from its node, and nothing else is sent. Its first byte is the number of that node. */
export async function openBareNetwork(options: BenchNetworkOptions): Promise<TextNetwork> {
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

/** The shortest tree from `root`: to whom each node passes a text on. */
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

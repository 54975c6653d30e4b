// The server process of the API benchmarks. It runs either a bare nice-grpc server or a network of nodes, the first of
// which serves the API.

import { setImmediate } from 'node:timers/promises';
import { serveNode } from '../../src/api/serve-node.js';
import type { NodeControl } from '../../src/node/control/node-control.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { handleRequests } from '../harness/handle-requests.js';
import { type BareServer, serveBare } from './bare-server.js';
import { publish } from './messages.js';
import { type BenchNetworkOptions, openNetwork } from './network.js';

let bare: BareServer | undefined;
let nodes: UdpNode[] = [];
let published = 0;
/**
 * Number of messages that have been sent to at least one watcher. The server calls `wallTime` whenever it encodes a
 * message, so `countDeliveries` detects a new message by a call with a new timestamp.
 */
let deliveredCount = 0;

handleRequests({
  async bare() {
    bare = await serveBare();
    return { address: bare.address };
  },

  /** Starts a network and serves the API of its first node, optionally over TLS. */
  async node({ tls, ...params }: BenchNetworkOptions & { readonly tls?: string }) {
    nodes = await openNetwork(params);
    const options = { host: '127.0.0.1', port: 0, insecure: false, version: 'bench', tls };
    const server = await serveNode(countDeliveries(nodes[0] as UdpNode), options);
    return { address: server.address, tls };
  },

  /** Returns the CPU time that this process has used so far. */
  cpu() {
    const { user, system } = process.cpuUsage();
    return { microseconds: user + system };
  },

  /** Starts sending messages on the open streams of the bare server. */
  begin({ messages }: { messages: number }) {
    bare?.begin(messages);
  },

  /** Publishes messages on the first node, in batches of `each` messages per event-loop iteration. */
  async feed({ messages, each }: { messages: number; each: number }) {
    for (const end = published + messages; published < end; await setImmediate())
      publishTo(Math.min(end, published + each));
  },

  /** Publishes messages on the first node while staying at most `ahead` messages ahead of the fastest watcher. */
  async follow({ messages, ahead }: { messages: number; ahead: number }) {
    for (const end = published + messages; published < end; await setImmediate())
      publishTo(Math.min(end, deliveredCount + ahead));
  },

  /** Returns the live memory after a garbage collection, in bytes. Requires --expose-gc. */
  memory() {
    globalThis.gc?.();
    const { heapUsed, external } = process.memoryUsage();
    return { bytes: heapUsed + external };
  },
});

function publishTo(end: number): void {
  publish(nodes.slice(0, 1), published, end);
  published = Math.max(published, end);
}

function countDeliveries(node: UdpNode): NodeControl {
  let latest = Number.NEGATIVE_INFINITY;
  const wallTime = (at: number): number => {
    if (at > latest) deliveredCount++;
    latest = Math.max(latest, at);
    return node.wallTime(at);
  };
  return Object.create(node, { wallTime: { value: wallTime } }) as NodeControl;
}

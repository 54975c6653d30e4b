import { setImmediate } from 'node:timers/promises';
import { serveWeb } from '../../src/api/gateway/web-server.js';
import { serveNode } from '../../src/api/serve-node.js';
import type { NodeControl } from '../../src/node/control/node-control.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { answer } from '../harness/answer.js';
import { type BareServer, serveBare } from './bare-server.js';
import { publish } from './messages.js';
import { type BenchNetworkOptions, openNetwork, waitForEntries } from './network.js';

/** The process that serves: bare nice-grpc, or a node with its API and the rest of its network. */
let bare: BareServer | undefined;
let nodes: UdpNode[] = [];
let published = 0;
/** Messages of the log that some watcher has been given so far. Each is told its wall time when it is encoded, again for a watcher that lags. */
let given = 0;

answer({
  async bare() {
    bare = await serveBare();
    return { address: bare.address };
  },

  /** The first of the nodes serves its API: with the web page on the same port if there is to be one, or over TLS. */
  async node({
    page = false,
    tls,
    ...facts
  }: BenchNetworkOptions & { readonly page?: boolean; readonly tls?: string }) {
    nodes = await openNetwork(facts);
    const options = { host: '127.0.0.1', port: 0, insecure: false, version: 'bench', tls };
    const server = await serveNode(watched(nodes[0] as UdpNode), options);
    if (page) await serveWeb(server, { page: 'none', port: server.port });
    return { address: server.address, tls };
  },

  /** Waits until every node has what the first has. */
  async drain() {
    const start = performance.now();
    const entries = nodes[0]?.query((core) => core.log.end) ?? 0;
    await waitForEntries(nodes, entries, 60_000);
    const missing = nodes.reduce((sum, node) => sum + entries - node.query((core) => core.log.end), 0);
    return { milliseconds: performance.now() - start, missing };
  },

  /** CPU of this process so far, µs. */
  cpu() {
    const { user, system } = process.cpuUsage();
    return { microseconds: user + system };
  },

  /** Lets the bare streams begin. */
  begin({ messages }: { messages: number }) {
    bare?.begin(messages);
  },

  /** Publishes on the first node, `each` messages a turn. */
  async feed({ messages, each }: { messages: number; each: number }) {
    for (const end = published + messages; published < end; await setImmediate())
      publishTo(Math.min(end, published + each));
  },

  /** Publishes on the first node as fast as a watcher takes it, and never so much ahead of it that it would be catching up. */
  async follow({ messages, ahead }: { messages: number; ahead: number }) {
    for (const end = published + messages; published < end; await setImmediate())
      publishTo(Math.min(end, given + ahead));
  },

  /** Bytes that are alive. Needs --expose-gc. */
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

function watched(node: UdpNode): NodeControl {
  let latest = Number.NEGATIVE_INFINITY;
  const wallTime = (at: number): number => {
    if (at > latest) given++;
    latest = Math.max(latest, at);
    return node.wallTime(at);
  };
  return Object.create(node, { wallTime: { value: wallTime } }) as NodeControl;
}

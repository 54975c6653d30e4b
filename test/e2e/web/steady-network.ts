// A fake network server that generates events at a constant rate, for benchmarks of the web UI.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ConnectRouter } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { NodeService } from '../../../src/gen/web/peerster/v1/node_pb.js';
import {
  type NetworkEventSchema,
  type NetworkLinkSchema,
  NetworkService,
  NodeState,
  type WatchNetworkResponseSchema,
} from '../../../src/gen/web/peerster/v1alpha/network_pb.js';

type Event = MessageInitShape<typeof NetworkEventSchema>;

export interface Load {
  readonly nodes: number;
  /** Number of datagrams per second. */
  readonly rate: number;
  /** Transit time of each datagram, in milliseconds. */
  readonly delay: number;
  /** Age of the network when the server starts, in milliseconds. */
  readonly age: number;
}

/** Interval between WatchNetwork responses, in milliseconds. */
const WATCH_INTERVAL_MS = 20;
/** Each node is linked to this many of its successors in the ring. */
const LINKS_PER_NODE = 4;
/** Number of events between two new rumors, and between two deliveries of the same rumor. */
const SPACING = { rumor: 500, arrival: 5 };
const KINDS = ['rumor', 'status', 'status', 'private', 'data_reply'];

/**
 * Serves the web UI with a fake network that produces datagrams and rumors at a constant rate. The server uses almost
 * no CPU time, so it does not distort measurements of the page.
 *
 * @param page Path of the web UI's HTML file.
 */
export async function serveSteadyNetwork(page: string, load: Load): Promise<{ readonly url: string; close(): void }> {
  const network = new SteadyNetwork(load);
  const api = connectNodeAdapter({ routes: (router) => network.route(router) });
  const services = '<meta name="services" content="';
  const html = readFileSync(page, 'utf8').replace(
    services,
    `${services}${NetworkService.typeName} ${NodeService.typeName}`,
  );
  const server = createServer((request, response) => {
    if (request.url === '/') response.writeHead(200, { 'content-type': 'text/html' }).end(html);
    else api(request, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const close = (): void => {
    server.close();
    server.closeAllConnections();
  };
  return { url: `http://127.0.0.1:${port}/`, close };
}

class SteadyNetwork {
  private readonly startedAt: number;
  private readonly links: readonly MessageInitShape<typeof NetworkLinkSchema>[];

  constructor(private readonly load: Load) {
    this.startedAt = performance.now() - load.age;
    this.links = Array.from({ length: load.nodes * LINKS_PER_NODE }, (_, link) => ({
      a: this.nameOf(link),
      b: this.nameOf(link + 1 + Math.floor(link / load.nodes)),
    }));
  }

  route(router: ConnectRouter): void {
    router.service(NetworkService, {
      listNetworks: () => ({ networks: [this.info] }),
      getNetwork: () => ({ network: this.info, nodes: this.nodes, links: [...this.links] }),
      listNodes: () => ({ nodes: this.nodes }),
      listRumors: ({ pageSize }) => ({ rumors: this.newestRumors(pageSize) }),
      getRumor: () => ({}),
      listFaults: () => ({}),
      watchNetwork: (_, { signal }) => this.watch(signal),
    });
    router.service(NodeService, { listMessages: () => ({}) });
  }

  /** Number of events that have occurred so far. */
  private get end(): number {
    return Math.floor((this.time * this.load.rate) / 1_000);
  }

  private get time(): number {
    return performance.now() - this.startedAt;
  }

  private get info() {
    const { nodes } = this.load;
    return {
      name: 'steady',
      nodeCount: nodes,
      upNodeCount: nodes,
      linkCount: BigInt(this.links.length),
      speed: 1,
      time: toDuration(this.time),
    };
  }

  private get nodes() {
    return Array.from({ length: this.load.nodes }, (_, node) => ({ name: this.nameOf(node), state: NodeState.UP }));
  }

  private newestRumors(limit: number) {
    const newest = Math.floor(this.end / SPACING.rumor);
    return Array.from({ length: Math.min(newest, limit) }, (_, age) => ({
      origin: 'n1',
      id: newest - age,
      text: `message ${newest - age}`,
      node: 'n1',
      publishTime: toDuration(((newest - age) * SPACING.rumor * 1_000) / this.load.rate),
    }));
  }

  private async *watch(signal: AbortSignal): AsyncGenerator<MessageInitShape<typeof WatchNetworkResponseSchema>> {
    let position = Math.max(0, this.end - 65_536);
    const next = () => String(position);
    yield { event: { case: 'subscribed' as const, value: {} }, resumeToken: next() };
    let present: number | undefined = this.end;
    while (!signal.aborted) {
      const count = Math.min(128, this.end - position);
      const events = Array.from({ length: count }, (_, index) => this.eventAt(position + index));
      position += count;
      if (count > 0) yield { event: { case: 'batch' as const, value: { events } }, resumeToken: next() };
      if (present !== undefined && position >= present) {
        present = undefined; // The watch has caught up with the present.
        yield { event: { case: 'batch' as const, value: {} }, resumeToken: next() };
      }
      if (count < 128) await sleep(WATCH_INTERVAL_MS);
    }
  }

  /**
   * Returns the event with the given index. Most events are datagrams, and the rest deliver a rumor to each node in
   * turn.
   */
  private eventAt(number: number): Event {
    const { nodes, rate, delay } = this.load;
    const common = { offset: BigInt(number + 1), time: toDuration((number * 1_000) / rate) };
    const id = Math.floor(number / SPACING.rumor);
    const node = (number % SPACING.rumor) / SPACING.arrival;
    if (Number.isInteger(node) && id > 0)
      return {
        ...common,
        node: this.nameOf(node),
        payload: { case: 'accepted', value: { origin: 'n1', id, sender: node === 0 ? '' : this.nameOf(node - 1) } },
      };
    const from = (number * 7_919) % nodes;
    const [to, kind] = [this.nameOf(from + 1 + (number % LINKS_PER_NODE)), KINDS[number % KINDS.length] as string];
    return {
      ...common,
      node: this.nameOf(from),
      payload: { case: 'packet', value: { receiver: to, kind, delay: toDuration(delay) } },
    };
  }

  private nameOf(node: number): string {
    return `n${(node % this.load.nodes) + 1}`;
  }
}

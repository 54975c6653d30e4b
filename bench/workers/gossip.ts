// Publishes bursts of messages in a network of UDP nodes and measures how fast the messages are delivered.

import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { handleRequests } from '../harness/handle-requests.js';
import { LinePrinters } from './line-printers.js';
import { countLogErrors, publish } from './messages.js';
import { type BenchNetworkOptions, countSentDatagrams, openNetwork, waitForEntries } from './network.js';

interface GossipParams extends BenchNetworkOptions {
  /** Number of messages per burst. */
  readonly messages: number;
  /** Number of bursts, including the first. Defaults to 2. */
  readonly bursts?: number;
  /** Number of nodes that publish. */
  readonly origins: number;
  /** Whether each node writes its output lines to a file. */
  readonly lines: boolean;
}

interface Burst {
  readonly deliveriesPerSecond: number;
  readonly packetsPerDelivery: number;
  readonly cpuPerDelivery: number;
}

/** Maximum wait for a burst. Messages that have not arrived by then count as missing. */
const BURST_TIMEOUT_MS = 60_000;

handleRequests({
  /**
   * Runs the bursts in sequence and returns the metrics of the median burst by delivery rate. The first burst is
   * reported separately, because the code is not yet optimized and the peers have barely exchanged packets.
   */
  async run(params: GossipParams) {
    const { messages, bursts = 2 } = params;
    const nodes = await openNetwork(params);
    const origins = nodes.slice(0, params.origins);
    const printing = params.lines ? new LinePrinters(nodes) : undefined;
    const first = await burst(nodes, origins, 0, messages);
    const later: Burst[] = [];
    for (let number = 1; number < bursts; number++)
      later.push(await burst(nodes, origins, messages * number, messages * (number + 1)));
    const total = messages * bursts;
    const unprinted = printing?.close(total) ?? 0;
    const missing = unprinted + nodes.reduce((sum, node) => sum + countLogErrors(node, origins, total), 0);
    return { ...medianOf(later), firstPerSecond: first.deliveriesPerSecond, missing };
  },
});

/** Publishes the messages with indexes in [from, to) all at once, and measures the time until every node has them. */
async function burst(nodes: readonly UdpNode[], origins: readonly UdpNode[], from: number, to: number): Promise<Burst> {
  const allDelivered = waitForEntries(nodes, to, BURST_TIMEOUT_MS);
  const [datagrams, cpu, start] = [countSentDatagrams(nodes), process.cpuUsage(), performance.now()];
  publish(origins, from, to);
  await allDelivered;
  const seconds = (performance.now() - start) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const deliveries = (to - from) * (nodes.length - 1);
  return {
    deliveriesPerSecond: deliveries / seconds,
    packetsPerDelivery: (countSentDatagrams(nodes) - datagrams) / deliveries,
    cpuPerDelivery: (user + system) / deliveries,
  };
}

/** Returns the burst with the median delivery rate. The number of bursts should be odd. */
function medianOf(bursts: readonly Burst[]): Burst {
  const sorted = bursts.toSorted((a, b) => a.deliveriesPerSecond - b.deliveriesPerSecond);
  return sorted[Math.floor(sorted.length / 2)] as Burst;
}

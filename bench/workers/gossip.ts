// Publishes bursts of messages in a network of UDP nodes and measures how fast the messages are delivered.

import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { handleRequests } from '../harness/handle-requests.js';
import type { Metrics } from '../harness/measurement.js';
import { countLogErrors, publish } from './messages.js';
import { type BenchNetworkOptions, countSentDatagrams, openNetwork, waitForEntries } from './network.js';

interface GossipParams extends BenchNetworkOptions {
  /** Number of messages per burst. */
  readonly messages: number;
}

/** Maximum wait for a burst. Messages that have not arrived by then count as missing. */
const BURST_TIMEOUT_MS = 60_000;

handleRequests({
  /** Measures one burst, after a first burst that warms up the JIT compiler and the peer sessions. */
  async run({ messages, ...options }: GossipParams) {
    const nodes = await openNetwork(options);
    await burst(nodes, 0, messages);
    const metrics = await burst(nodes, messages, 2 * messages);
    let errors = 0;
    for (const node of nodes) errors += await countLogErrors(node, nodes, 2 * messages);
    if (errors > 0) throw new Error(`${errors} messages are missing or out of order`);
    return metrics;
  },
});

/** Publishes the messages with indexes in [from, to) all at once, and measures the time until every node has them. */
async function burst(nodes: readonly UdpNode[], from: number, to: number): Promise<Metrics> {
  const allDelivered = waitForEntries(nodes, to, BURST_TIMEOUT_MS);
  const [datagrams, cpu, start] = [countSentDatagrams(nodes), process.cpuUsage(), performance.now()];
  publish(nodes, from, to);
  await allDelivered;
  const seconds = (performance.now() - start) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const deliveries = (to - from) * (nodes.length - 1);
  return {
    rate: deliveries / seconds,
    datagrams: (countSentDatagrams(nodes) - datagrams) / deliveries,
    cpu: (user + system) / deliveries,
  };
}

import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { answer } from '../harness/answer.js';
import { LinePrinters } from './line-printers.js';
import { countWrong, publish } from './messages.js';
import { type BenchNetworkOptions, datagramsOut, openNetwork, waitForEntries } from './network.js';

interface GossipFacts extends BenchNetworkOptions {
  /** Of each burst. */
  readonly messages: number;
  /** 2 unless told otherwise. */
  readonly bursts?: number;
  /** How many of the nodes publish. */
  readonly origins: number;
  /** Whether every node prints its lines to a file. */
  readonly lines: boolean;
}

interface Burst {
  readonly deliveriesPerSecond: number;
  readonly packetsPerDelivery: number;
  readonly cpuPerDelivery: number;
}

/** What has not come by then is missing. */
const PATIENCE_MS = 60_000;

answer({
  /**
   * Bursts one after another in one process. Before the first nobody has run and nobody has met. The figures are those of a later one, the median
   * by its speed: what a process that has been up for a while does, as the yardstick's loop has.
   */
  async run(facts: GossipFacts) {
    const { messages, bursts = 2 } = facts;
    const nodes = await openNetwork(facts);
    const origins = nodes.slice(0, facts.origins);
    const printing = facts.lines ? new LinePrinters(nodes) : undefined;
    const first = await burst(nodes, origins, 0, messages);
    const later: Burst[] = [];
    for (let number = 1; number < bursts; number++)
      later.push(await burst(nodes, origins, messages * number, messages * (number + 1)));
    const total = messages * bursts;
    const unprinted = printing?.close(total) ?? 0;
    const missing = unprinted + nodes.reduce((sum, node) => sum + countWrong(node, origins, total), 0);
    return { ...medianOf(later), firstPerSecond: first.deliveriesPerSecond, missing };
  },
});

/** Publishes messages `from` to `to`−1 at once and takes the time until the last node has the last of them. */
async function burst(nodes: readonly UdpNode[], origins: readonly UdpNode[], from: number, to: number): Promise<Burst> {
  const whole = waitForEntries(nodes, to, PATIENCE_MS);
  const [datagrams, cpu, start] = [datagramsOut(nodes), process.cpuUsage(), performance.now()];
  publish(origins, from, to);
  await whole;
  const seconds = (performance.now() - start) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const deliveries = (to - from) * (nodes.length - 1);
  return {
    deliveriesPerSecond: deliveries / seconds,
    packetsPerDelivery: (datagramsOut(nodes) - datagrams) / deliveries,
    cpuPerDelivery: (user + system) / deliveries,
  };
}

/** Of an odd number of bursts. */
function medianOf(bursts: readonly Burst[]): Burst {
  const sorted = bursts.toSorted((a, b) => a.deliveriesPerSecond - b.deliveriesPerSecond);
  return sorted[Math.floor(sorted.length / 2)] as Burst;
}

// Implements `make verify CHECK=broadcast-trees`: checks the latency and redundancy of the tree strategy in large
// emulated networks.

import {
  copiesPerDelivery,
  latencyStretch,
  type MessageSpread,
  quantile,
  seededLinks,
  simulateBroadcasts,
} from '../../test/support/spread.js';

/** A random 5-regular network with 50 ms links that uses the tree strategy. */
interface LargeNetwork {
  readonly nodes: number;
  /** Number of nodes that publish one message. A tenth of these nodes then publish five more. */
  readonly origins: number;
  /** Interval between messages, in milliseconds. */
  readonly every: number;
  /**
   * Maximum average number of copies that a node may receive of an origin's first message, and of its fourth and later
   * messages.
   */
  readonly copies: readonly [first: number, later: number];
}

const NETWORKS: readonly LargeNetwork[] = [
  { nodes: 1_000, origins: 1_000, every: 5, copies: [2, 1.1] },
  { nodes: 10_000, origins: 40, every: 20, copies: [2.5, 1.2] },
];

const COLUMNS = ['messages', 'last delivery ÷ lower bound: median', '99%', 'slowest', 'copies per delivery'];

/** Simulates a network and prints its table. Returns whether its latency and redundancy are within the limits. */
function measure({ nodes, origins, every, copies }: LargeNetwork): boolean {
  const startedAt = performance.now();
  const senderOf = (index: number) => (index < origins ? index : (index * 10) % origins);
  const { messages, datagrams } = simulateBroadcasts({
    links: seededLinks('regular:5', nodes, 1),
    delay: 50,
    senderOf,
    messages: origins * 1.5,
    every,
    seed: 1,
  });
  const seconds = (performance.now() - startedAt) / 1_000;
  const [first, later] = [messages.filter(({ number }) => number === 1), messages.filter(({ number }) => number > 3)];
  console.log(`\n${nodes.toLocaleString('en')} nodes, ${origins} origins, ${1_000 / every} messages per second\n`);
  console.log(`| ${COLUMNS.join(' | ')} |\n|${' --- |'.repeat(COLUMNS.length)}`);
  console.log(`${row('first per origin', first)}\n${row('fourth and later', later)}\n`);
  const memory = process.resourceUsage().maxRSS / 2 ** 20;
  console.log(
    `${datagrams.toFixed(2)} packets per delivery; ${seconds.toFixed(0)} s and ${memory.toFixed(1)} GiB on this machine`,
  );
  return (
    Math.max(...latencyStretch(later)) <= 1.2 &&
    copiesPerDelivery(first) <= copies[0] &&
    copiesPerDelivery(later) <= copies[1]
  );
}

function row(label: string, messages: readonly MessageSpread[]): string {
  const stretch = latencyStretch(messages);
  const figures = [quantile(stretch, 0.5), quantile(stretch, 0.99), Math.max(...stretch), copiesPerDelivery(messages)];
  return `| ${[label, ...figures.map((figure) => figure.toFixed(2))].join(' | ')} |`;
}

process.exit(NETWORKS.map(measure).every((isGood) => isGood) ? 0 : 1);

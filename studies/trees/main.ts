import {
  copiesPerDelivery,
  latencyStretch,
  type MessageSpread,
  quantile,
  seededLinks,
  simulateBroadcasts,
} from '../../test/support/spread.js';

/** One large network in which rumors spread along trees; each node has five neighbors, links take 50 ms. */
interface LargeNetwork {
  readonly nodes: number;
  /** Nodes that publish once; a tenth of them then publishes five times more. */
  readonly origins: number;
  /** Ms between two texts. */
  readonly every: number;
  /** Copies per delivery that the first text of an origin may take, and those from the fourth on. */
  readonly copies: readonly [first: number, later: number];
}

const NETWORKS: readonly LargeNetwork[] = [
  { nodes: 1_000, origins: 1_000, every: 5, copies: [2, 1.1] },
  { nodes: 10_000, origins: 40, every: 20, copies: [2.5, 1.2] },
];

const COLUMNS = ['texts', 'last delivery ÷ lower bound: median', '99%', 'slowest', 'copies per delivery'];

/** Prints the table of one network. Returns whether it is as quick and as thrifty as trees are to be. */
function measure({ nodes, origins, every, copies }: LargeNetwork): boolean {
  const startedAt = performance.now();
  const senderOf = (text: number) => (text < origins ? text : (text * 10) % origins);
  const { messages: texts, datagrams } = simulateBroadcasts({
    links: seededLinks('regular:5', nodes, 1),
    delay: 50,
    senderOf,
    messages: origins * 1.5,
    every,
    seed: 1,
  });
  const seconds = (performance.now() - startedAt) / 1_000;
  const [first, later] = [texts.filter(({ number }) => number === 1), texts.filter(({ number }) => number > 3)];
  console.log(`\n${nodes.toLocaleString('en')} nodes, ${origins} of them publish, ${1_000 / every} texts a second\n`);
  console.log(`| ${COLUMNS.join(' | ')} |\n|${' --- |'.repeat(COLUMNS.length)}`);
  console.log(`${row('first of an origin', first)}\n${row('from the fourth on', later)}\n`);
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

function row(what: string, texts: readonly MessageSpread[]): string {
  const late = latencyStretch(texts);
  const figures = [quantile(late, 0.5), quantile(late, 0.99), Math.max(...late), copiesPerDelivery(texts)];
  return `| ${[what, ...figures.map((figure) => figure.toFixed(2))].join(' | ')} |`;
}

process.exit(NETWORKS.map(measure).every((isGood) => isGood) ? 0 : 1);

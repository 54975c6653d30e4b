import { percentile } from '../../src/testbed/recording/statistics.js';
import { answer } from '../harness/answer.js';
import { textOf } from './messages.js';
import type { BenchNetworkOptions } from './network.js';
import { openBareNetwork, openGossipsubNetwork, openPeersterNetwork, type TextNetwork } from './text-network.js';

const PROGRAMS = { peerster: openPeersterNetwork, gossipsub: openGossipsubNetwork, bare: openBareNetwork };

interface LatencyFacts extends BenchNetworkOptions {
  readonly program: keyof typeof PROGRAMS;
  /** How many texts are timed, in turn from all nodes, after the first one of each. */
  readonly texts: number;
}

/** Texts of the first node before any is timed, and of all nodes after their first ones: the code is compiled, and every origin is known. */
const WARM_UP = 300;

/** A text that is not everywhere by then is lost. */
const PATIENCE_MS = 30_000;

answer({
  /** One text at a time, from its publication until the last node has it. */
  async run({ program, texts, ...options }: LatencyFacts) {
    const network = await PROGRAMS[program](options);
    const { nodes } = options;
    const stopwatch = new Stopwatch(network, nodes - 1);
    await stopwatch.time(Array.from({ length: WARM_UP }, () => 0));
    const first = await stopwatch.time(Array.from({ length: nodes - 1 }, (_, index) => index + 1));
    const inTurn = (count: number) => Array.from({ length: count }, (_, index) => index % nodes);
    await stopwatch.time(inTurn(WARM_UP));
    const before = network.datagrams();
    const found = await stopwatch.time(inTurn(texts));
    return {
      median: percentile(found, 0.5),
      p99: percentile(found, 0.99),
      first: percentile(first, 0.5),
      datagramsPerDelivery: (network.datagrams() - before) / (texts * (nodes - 1)),
    };
  },
});

/** Takes the time of one text after another. */
class Stopwatch {
  private published = 0;
  private text = '';
  private lacking = 0;
  private onLast: (at: number) => void = () => {};

  /** `receivers`: how many nodes are to get each text. */
  constructor(
    private readonly network: TextNetwork,
    private readonly receivers: number,
  ) {
    network.onArrival((text) => {
      if (text === this.text && --this.lacking === 0) this.onLast(performance.now());
    });
  }

  /** A text of each of these nodes, in this order. Resolves with the ms that they took, in ascending order. */
  async time(origins: readonly number[]): Promise<number[]> {
    const found: number[] = [];
    for (const origin of origins) found.push(await this.timeOne(origin));
    return found.toSorted((a, b) => a - b);
  }

  private timeOne(origin: number): Promise<number> {
    this.text = textOf(this.published++);
    this.lacking = this.receivers;
    return new Promise((resolve, reject) => {
      const late = setTimeout(
        () => reject(new Error(`a text of node ${origin} is not everywhere after ${PATIENCE_MS} ms`)),
        PATIENCE_MS,
      );
      const start = performance.now();
      this.onLast = (at) => {
        clearTimeout(late);
        resolve(at - start);
      };
      this.network.publish(origin, this.text);
    });
  }
}

// Measures the broadcast latency of Peerster, gossipsub or plain sockets, with one message in flight at a time.

import { percentile } from '../../src/testbed/recording/statistics.js';
import { answer } from '../harness/answer.js';
import { textOf } from './messages.js';
import type { BenchNetworkOptions } from './network.js';
import { openBareNetwork, openGossipsubNetwork, openPeersterNetwork, type TextNetwork } from './text-network.js';

const PROGRAMS = { peerster: openPeersterNetwork, gossipsub: openGossipsubNetwork, bare: openBareNetwork };

interface LatencyFacts extends BenchNetworkOptions {
  readonly program: keyof typeof PROGRAMS;
  /** Number of timed messages, excluding each node's first message. The nodes publish in round-robin order. */
  readonly texts: number;
}

/**
 * Number of messages in each of two warm-up phases. The first phase uses one origin and warms up the JIT compiler. The
 * second phase uses all origins, after each has published its first message.
 */
const WARM_UP = 300;

/** Maximum time for a message to reach every node before the benchmark fails. */
const PATIENCE_MS = 30_000;

answer({
  /** Returns percentiles of the time from publication to the last delivery, in milliseconds. */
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

/** Publishes messages one at a time and measures how long each takes to reach all receivers. */
class Stopwatch {
  private published = 0;
  private text = '';
  private lacking = 0;
  private onLast: (at: number) => void = () => {};

  /** @param receivers Number of nodes that must receive each message. */
  constructor(
    private readonly network: TextNetwork,
    private readonly receivers: number,
  ) {
    network.onArrival((text) => {
      if (text === this.text && --this.lacking === 0) this.onLast(performance.now());
    });
  }

  /** Publishes one message from each of `origins` in order. Returns the sorted latencies in milliseconds. */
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
        () => reject(new Error(`a message from node ${origin} did not reach every node within ${PATIENCE_MS} ms`)),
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

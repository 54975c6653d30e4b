// Measures the broadcast latency of Peerster or plain sockets, with one message in flight at a time.

import { percentile } from '../../src/testbed/recording/statistics.js';
import { handleRequests } from '../harness/handle-requests.js';
import { type BroadcastNetwork, openBareNetwork, openPeersterNetwork } from './broadcast-network.js';
import { createPayload } from './messages.js';
import type { BenchNetworkOptions } from './network.js';

const PROGRAMS = { peerster: openPeersterNetwork, bare: openBareNetwork };

interface LatencyParams extends BenchNetworkOptions {
  readonly program: keyof typeof PROGRAMS;
  /** Number of timed messages, excluding each node's first message. The nodes publish in round-robin order. */
  readonly messages: number;
}

/**
 * Number of messages in each of two warm-up phases. The first phase uses one origin and warms up the JIT compiler. The
 * second phase uses all origins, after each has published its first message.
 */
const WARM_UP_MESSAGES = 300;

/** Maximum time for a message to reach every node before the benchmark fails. */
const DELIVERY_TIMEOUT_MS = 30_000;

handleRequests({
  /** Returns percentiles of the time from publication to the last delivery, in milliseconds. */
  async run({ program, messages, ...options }: LatencyParams) {
    const network = await PROGRAMS[program](options);
    const { nodes } = options;
    const stopwatch = new Stopwatch(network, nodes - 1);
    await stopwatch.time(Array.from({ length: WARM_UP_MESSAGES }, () => 0));
    const first = await stopwatch.time(Array.from({ length: nodes - 1 }, (_, index) => index + 1));
    const roundRobin = (count: number) => Array.from({ length: count }, (_, index) => index % nodes);
    await stopwatch.time(roundRobin(WARM_UP_MESSAGES));
    const before = network.datagrams();
    const latencies = await stopwatch.time(roundRobin(messages));
    return {
      median: percentile(latencies, 0.5),
      p99: percentile(latencies, 0.99),
      first: percentile(first, 0.5),
      datagramsPerDelivery: (network.datagrams() - before) / (messages * (nodes - 1)),
    };
  },
});

/** Publishes messages one at a time and measures how long each takes to reach all receivers. */
class Stopwatch {
  private published = 0;
  private text = '';
  private remaining = 0;
  private onLast: (at: number) => void = () => {};

  /** @param receivers Number of nodes that must receive each message. */
  constructor(
    private readonly network: BroadcastNetwork,
    private readonly receivers: number,
  ) {
    network.onArrival((text) => {
      if (text === this.text && --this.remaining === 0) this.onLast(performance.now());
    });
  }

  /** Publishes one message from each of `origins` in order. Returns the sorted latencies in milliseconds. */
  async time(origins: readonly number[]): Promise<number[]> {
    const latencies: number[] = [];
    for (const origin of origins) latencies.push(await this.timeOne(origin));
    return latencies.toSorted((a, b) => a - b);
  }

  private timeOne(origin: number): Promise<number> {
    this.text = createPayload(this.published++);
    this.remaining = this.receivers;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () =>
          reject(new Error(`a message from node ${origin} did not reach every node within ${DELIVERY_TIMEOUT_MS} ms`)),
        DELIVERY_TIMEOUT_MS,
      );
      const start = performance.now();
      this.onLast = (at) => {
        clearTimeout(timer);
        resolve(at - start);
      };
      this.network.publish(origin, this.text);
    });
  }
}

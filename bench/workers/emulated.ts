// Runs the emulated networks of the `emulated` benchmark.

import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { runScenarioRepeatedly } from '../../src/testbed/runner/run-all.js';
import { uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { handleRequests } from '../harness/handle-requests.js';

interface EmulatedParams {
  readonly nodes: number;
  readonly rumors: number;
  readonly encoded: boolean;
}

interface SpreadResult {
  readonly events: number;
  readonly eventsPerSecond: number;
  readonly seconds: number;
  readonly missing: number;
}

/**
 * Spreads rumors in a random 8-regular graph with delays of 10 to 100 ms and without early Statuses. The event rate
 * covers the time from publication until every node has every rumor. `seconds` also includes the setup.
 */
function spreadAll({ nodes, rumors, encoded }: EmulatedParams): SpreadResult {
  const startedAt = performance.now();
  const random = new Random(1);
  const network = EmulatedEngine.open({
    seed: 1,
    nodes: Array.from({ length: nodes }, (_, node) => ({ name: `n${node + 1}` })),
    links: makeLinks('regular:8', nodes, random.fork('topology')),
    settings: settings({ earlyStatusDelay: 0 }),
    behavior: {
      transitTime: uniformDelay({ min: 10, max: 100 }, random.fork('delay')),
      extraCopies: () => 0,
      changeOf: () => undefined,
    },
    shouldCountPackets: false,
    createObservers: () => ({ datagramObservers: encoded ? [{}] : [] }),
  });
  const sources = Array.from({ length: rumors }, (_, rumor) => Math.floor((rumor * nodes) / rumors));
  network.runUntil(() => sources.every((node) => network.node(node).isSettled), 60_000);
  let remaining = nodes * rumors;
  network.observe({ onAccepted: () => remaining-- });
  const [published, before] = [performance.now(), network.events];
  for (const node of sources) network.act(node, (at) => at.publish('have you heard that the king is dead?'));
  network.runUntil(() => remaining === 0, 600_000);
  const [finishedAt, events] = [performance.now(), network.events - before];
  return {
    events,
    eventsPerSecond: (events / (finishedAt - published)) * 1_000,
    seconds: (finishedAt - startedAt) / 1_000,
    missing: remaining / (nodes * rumors),
  };
}

/** A small network file, typical of the scenarios that a sweep runs thousands of times. */
const SMALL_NETWORK =
  'nodes: 100\ntopology: regular:4\nlinks: { delay: 20-50 ms }\nstrategy: mongering\nworkload: { every: 500 ms, messages: 10 }\n';

handleRequests({
  cold: spreadAll,

  /** Times `runs` runs of the small network, including setup and reports, after the same number of warm-up runs. */
  async small({ runs }: { readonly runs: number }) {
    const runBatch = () =>
      runScenarioRepeatedly(parseNetworkFile(SMALL_NETWORK, 'small.yaml'), { engine: 'emulated', seed: 1, runs });
    await runBatch();
    const startedAt = performance.now();
    const results = await runBatch();
    const ms = performance.now() - startedAt;
    const datagrams = results.runs
      .flatMap(({ report }) => report.traffic)
      .reduce((sum, { packets }) => sum + packets, 0);
    return {
      eventsPerSecond: (datagrams / ms) * 1_000,
      runsPerMinute: (runs / ms) * 60_000,
      datagrams: datagrams / runs,
    };
  },

  /** Measures one run after warming up the JIT compiler, which would otherwise dominate a short run. */
  warm(params: EmulatedParams) {
    for (let round = 0; round < 5; round++) spreadAll({ ...params, nodes: 1_000 });
    const before = process.memoryUsage.rss();
    const result = spreadAll(params);
    return { ...result, bytesPerNode: (process.resourceUsage().maxRSS * 1_024 - before) / params.nodes };
  },
});

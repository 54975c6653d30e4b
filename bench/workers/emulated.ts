// Runs the emulated networks of the `emulated` benchmark.

import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { runAll } from '../../src/testbed/runner/run-all.js';
import { uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { answer } from '../harness/answer.js';

interface EmulatedFacts {
  readonly nodes: number;
  readonly rumors: number;
  readonly encoded: boolean;
}

interface Found {
  readonly events: number;
  readonly eventsPerSecond: number;
  readonly seconds: number;
  readonly missing: number;
}

/**
 * Spreads rumors in a random 8-regular graph with delays of 10 to 100 ms and without early Statuses. The event rate
 * covers the time from publication until every node has every rumor. `seconds` also includes the setup.
 */
function spreadAll({ nodes, rumors, encoded }: EmulatedFacts): Found {
  const began = performance.now();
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
  let lacking = nodes * rumors;
  network.observe({ onAccepted: () => lacking-- });
  const [published, before] = [performance.now(), network.events];
  for (const node of sources) network.act(node, (at) => at.publish('have you heard that the king is dead?'));
  network.runUntil(() => lacking === 0, 600_000);
  const [over, events] = [performance.now(), network.events - before];
  return {
    events,
    eventsPerSecond: (events / (over - published)) * 1_000,
    seconds: (over - began) / 1_000,
    missing: lacking / (nodes * rumors),
  };
}

/** A small network file, typical of the scenarios that a sweep runs thousands of times. */
const SMALL =
  'nodes: 100\ntopology: regular:4\nlinks: { delay: 20-50 ms }\nstrategy: mongering\nworkload: { every: 500 ms, messages: 10 }\n';

answer({
  cold: spreadAll,

  /** Times `runs` runs of the small network, including setup and reports, after the same number of warm-up runs. */
  async small({ runs }: { readonly runs: number }) {
    const play = () => runAll(parseNetworkFile(SMALL, 'small.yaml'), { engine: 'emulated', seed: 1, runs });
    await play();
    const began = performance.now();
    const played = await play();
    const ms = performance.now() - began;
    const datagrams = played.runs
      .flatMap(({ report }) => report.traffic)
      .reduce((sum, { packets }) => sum + packets, 0);
    return {
      eventsPerSecond: (datagrams / ms) * 1_000,
      runsPerMinute: (runs / ms) * 60_000,
      datagrams: datagrams / runs,
    };
  },

  /** Measures one run after warming up the JIT compiler, which would otherwise dominate a short run. */
  warm(facts: EmulatedFacts) {
    for (let round = 0; round < 5; round++) spreadAll({ ...facts, nodes: 1_000 });
    const before = process.memoryUsage.rss();
    const found = spreadAll(facts);
    return { ...found, bytesPerNode: (process.resourceUsage().maxRSS * 1_024 - before) / facts.nodes };
  },
});

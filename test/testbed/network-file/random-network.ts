// Generates large random scenarios for the tests that write network files.

import { Random } from '../../../src/core/protocol/random.js';
import { withoutTimelineConflicts } from '../../../src/testbed/runner/shrink/search.js';
import type { Fault } from '../../../src/testbed/scenario/faults/fault.js';
import type { LinkSelector } from '../../../src/testbed/scenario/faults/link-selector.js';
import { EMPTY_SCENARIO, type Scenario } from '../../../src/testbed/scenario/scenario.js';
import type { TimelineAction, TimelineEntry } from '../../../src/testbed/scenario/timeline/timeline-entry.js';
import { toTopology } from '../../../src/testbed/scenario/topology/links.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';

const TOPOLOGIES = ['ring', 'regular:3', 'regular:4', 'small-world:4', 'grid', 'tree', 'preferential:2', 'erdos'];
/** Minimum number of timeline entries in a scenario. */
const MIN_STEPS = 30;
/** Length of the period in which messages are published and faults begin, in milliseconds. */
const ACTIVE_PERIOD_MS = 10_000;

/**
 * Generates a scenario with at least 20 nodes and 30 timeline entries. The seed determines the topology, strategy,
 * settings, link delays, workload and faults. Every fault is temporary, so correct nodes deliver all messages.
 */
export function randomNetwork(seed: number): Scenario {
  const random = new Random(seed).fork('network');
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T;
  const nodes = Array.from({ length: 20 + 2 * random.below(6) }, (_, at) => ({ name: `n${at + 1}` }));
  const links = toTopology(makeLinks(pick(TOPOLOGIES), nodes.length, random.fork('links'))).edges;
  const topology = links.map(([a, b]) => [`n${a + 1}`, `n${b + 1}`] as const);
  const scenario: Scenario = {
    ...EMPTY_SCENARIO,
    nodes,
    topology,
    strategy: pick(['tree', 'mongering']),
    settings: { antiEntropy: pick([300, 500, 1_000]), routeRumorInterval: pick([0, 3_000]) },
    links: [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 5, max: 10 + random.below(50) } },
    ],
    warmUp: 1_000,
    workload: [
      {
        from: 'any',
        process: { kind: 'poisson', every: 250 },
        start: 0,
        end: ACTIVE_PERIOD_MS,
        messages: 40,
        size: undefined,
        text: undefined,
      },
    ],
    end: { kind: 'converged', timeout: 40_000 },
    assertions: [{ kind: 'inOrder' }, { kind: 'noneLost' }],
  };
  const generator = new StepGenerator(random, topology);
  let timeline: readonly TimelineEntry[] = [];
  while (timeline.length < MIN_STEPS)
    ({ timeline } = withoutTimelineConflicts({
      ...scenario,
      timeline: [...timeline, ...generator.episode()].toSorted((a, b) => a.at - b.at),
    }));
  return { ...scenario, timeline };
}

/** Generates random timeline entries for a network. */
class StepGenerator {
  constructor(
    private readonly random: Random,
    private readonly links: readonly (readonly [string, string])[],
  ) {}

  /** Returns the timeline entries for a random crash, pause, link removal or link fault and the subsequent recovery. */
  episode(): TimelineEntry[] {
    const { random } = this;
    const at = 100 * random.below(ACTIVE_PERIOD_MS / 100);
    const duration = 100 * (1 + random.below(25));
    const [a, b] = this.drawLink();
    const pair = (begin: TimelineAction, end: TimelineAction) => [
      { at, action: begin },
      { at: at + duration, action: end },
    ];
    switch (random.below(6)) {
      case 0:
        return pair(
          { do: 'crash', nodes: [a] },
          { do: 'restart', nodes: [a], memory: random.chance(0.3) ? 'lost' : 'kept' },
        );
      case 1:
        return pair({ do: 'pause', nodes: [a] }, { do: 'resume', nodes: [a] });
      case 2:
        return pair({ do: 'unlink', ends: [a, b] }, { do: 'link', ends: [a, b] });
      default:
        return [{ at, action: { do: 'fault', duration, fault: this.drawFault(a, b) } }];
    }
  }

  private drawLink(): readonly [string, string] {
    return this.links[this.random.below(this.links.length)] as readonly [string, string];
  }

  private drawFault(a: string, b: string): { readonly on: LinkSelector; readonly fault: Fault } {
    const { random } = this;
    const faults: readonly Fault[] = [
      { kind: 'linkFailure' },
      { kind: 'linkFailure' },
      { kind: 'loss', probability: (1 + random.below(9)) / 10 },
      { kind: 'duplication', probability: 0.5 },
      { kind: 'delay', distribution: 'uniform', min: 0, max: 50 + random.below(300) },
    ];
    const selectors: readonly LinkSelector[] = [
      { links: 'all' },
      { links: 'of', groups: [[a]] },
      { links: random.chance(0.5) ? 'between' : 'oneWay', groups: [[a], [b]] },
      { links: 'across', groups: [[a, b], ['*']] },
    ];
    return {
      fault: faults[random.below(faults.length)] as Fault,
      on: selectors[random.below(selectors.length)] as LinkSelector,
    };
  }
}

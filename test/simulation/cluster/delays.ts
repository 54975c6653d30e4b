// The jitter and the delay steps of the swarm simulation. Both add to the base delay that features.ts draws.
//
// Neither counts as a fault that explains a failure report or an unfinished operation, and neither ends when the other
// faults are healed. The nodes must keep all guarantees on a path whose delay varies.

import type { Random } from '../../../src/core/protocol/random.js';
import type { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { describeLinks, type LinkSelector } from '../../../src/testbed/scenario/faults/link-selector.js';
import { drawFrom, type Features } from './features.js';
import type { Report } from './report.js';

/**
 * Maximum one-way delay of a link without queuing, in milliseconds. docs/guides/tune-failure-detection.md requires
 * `linkTimeout` (2.5 s) to be well above `keepaliveInterval` (1 s) plus the round-trip time, which is at most 0.8 s here.
 */
const MAX_DELAY_MS = 400;
/** The possible upper limits of the random delay that jitter adds to each datagram, in milliseconds. */
const JITTER_CHOICES_MS = [50, 150, 250];
/** The possible constant delays that a step adds, in milliseconds. `MAX_DELAY_MS` may reduce them. */
const STEP_CHOICES_MS = [0, 25, 75, 150, 300];

export class Delays {
  private jitterMs = 0;
  private stepMs = 0;
  /** The ID of the fault that adds `stepMs`, and the links that it affects. Undefined if `stepMs` is 0. */
  private stepFault: { readonly id: string; readonly on: LinkSelector } | undefined;

  constructor(
    private readonly random: Random,
    private readonly features: Features,
    private readonly faults: ActiveFaults,
    private readonly report: Report,
  ) {}

  /** Adds a random delay to each datagram on all or some links for the rest of the run. */
  startJitter(names: readonly string[]): void {
    const max = (this.jitterMs = drawFrom(this.random, JITTER_CHOICES_MS));
    const on = this.drawLinks(names);
    this.faults.add({ on, fault: { kind: 'delay', distribution: 'uniform', min: 0, max } });
    this.report.note('jitter', `jitter adds 0 to ${max} ms ${describeLinks(on)}`);
  }

  /** Raises or lowers the added constant delay. The affected links are drawn again whenever the delay rises from 0. */
  step(names: readonly string[]): void {
    const { faults, stepFault, stepMs: previousMs } = this;
    const limitMs = MAX_DELAY_MS - this.features.maxBaseDelayMs - this.jitterMs;
    const choices = STEP_CHOICES_MS.map((ms) => Math.min(ms, limitMs)).filter((ms) => ms !== previousMs);
    const ms = (this.stepMs = drawFrom(this.random, choices));
    const on = stepFault?.on ?? this.drawLinks(names);
    if (stepFault !== undefined) faults.remove(stepFault.id);
    this.stepFault =
      ms === 0 ? undefined : { id: faults.add({ on, fault: { kind: 'delay', distribution: 'constant', ms } }), on };
    this.report.note(
      ms > previousMs ? 'delay increase' : 'delay decrease',
      `the added delay steps from ${previousMs} to ${ms} ms ${describeLinks(on)}`,
    );
  }

  /** Selects all links, or the links of one node in one or both directions. */
  private drawLinks(names: readonly string[]): LinkSelector {
    const { random } = this;
    if (random.chance(0.5)) return { links: 'all' };
    return { links: drawFrom(random, ['of', 'into', 'outOf']), groups: [[drawFrom(random, names)]] };
  }
}

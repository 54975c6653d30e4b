// The faults of the swarm simulation that change which nodes can reach each other: partitions, periods in which the
// network is outside its supported range, and links that move. All of them end when the run heals.

import type { Random } from '../../../src/core/protocol/random.js';
import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import type { Fault } from '../../../src/testbed/scenario/faults/fault.js';
import { describeLinks, type LinkSelector } from '../../../src/testbed/scenario/faults/link-selector.js';
import { drawFrom } from './features.js';
import type { Reachability } from './reachability.js';
import type { Report } from './report.js';

export class LinkFaults {
  /** Whether a link has moved, which may have split a fixed topology. */
  hasMovedLinks = false;
  private partitionId: string | undefined;
  private degradationId: string | undefined;

  constructor(
    private readonly network: EmulatedEngine,
    private readonly faults: ActiveFaults,
    private readonly random: Random,
    private readonly reachability: Reachability,
    private readonly report: Report,
  ) {}

  /** Ends the partition, or starts one. `side` is one side of a new partition, and is random by default. */
  togglePartition(side?: readonly number[]): void {
    const { faults, reachability, report } = this;
    if (this.partitionId !== undefined) {
      faults.remove(this.partitionId);
      this.partitionId = undefined;
      reachability.side = [];
      report.note('partition', 'the partition heals');
    } else {
      reachability.side = side ?? [...this.network.names.keys()].filter(() => this.random.chance(0.4));
      if (reachability.side.length === 0) return;
      const names = reachability.side.map((node) => `n${node}`);
      this.partitionId = faults.add({
        on: { links: 'across', groups: [names, ['*']] },
        fault: { kind: 'linkFailure' },
      });
      report.note('partition', `a partition separates ${names.join(', ')} from the other nodes`);
    }
    reachability.onFault();
  }

  /** Replaces the partition, if there is one, with one that separates a node from all others. */
  isolate(node: number): void {
    if (this.partitionId !== undefined) this.togglePartition();
    this.togglePartition([node]);
  }

  /** Starts or ends a fault that makes links unreliable without cutting them. No node counts as reachable meanwhile. */
  toggleDegradation(): void {
    const { faults, reachability, report } = this;
    if (this.degradationId !== undefined) {
      faults.remove(this.degradationId);
      this.degradationId = undefined;
      report.note('degradation', 'the network recovers');
    } else {
      const fault = this.drawSevereFault();
      const groups = [[drawFrom(this.random, this.network.names)]];
      const on: LinkSelector =
        fault.kind === 'linkFailure' ? { links: drawFrom(this.random, ['into', 'outOf']), groups } : { links: 'all' };
      this.degradationId = faults.add({ on, fault });
      report.note('degradation', `the network degrades with ${JSON.stringify(fault)} ${describeLinks(on)}`);
    }
    reachability.isDegraded = this.degradationId !== undefined;
    reachability.onFault();
  }

  /** Replaces one link of a node, as RemovePeer and AddPeer do. A node may also only lose or only gain a link. */
  async moveLink(node: number): Promise<void> {
    const { network, random, reachability, report } = this;
    const neighbors = [...network.neighbors(node)];
    const others = reachability.active.filter((other) => other !== node && !neighbors.includes(other));
    if (neighbors.length > 0) {
      const neighbor = drawFrom(random, neighbors);
      report.note('link move', `n${node} removes its link to n${neighbor}`);
      await network.unlink(node, neighbor);
    }
    if (others.length > 0) {
      const other = drawFrom(random, others);
      report.note('link move', `n${node} adds a link to n${other}`);
      await network.link(node, other);
    }
    this.hasMovedLinks = true;
    reachability.onFault();
  }

  heal(): void {
    if (this.partitionId !== undefined) this.togglePartition();
    if (this.degradationId !== undefined) this.toggleDegradation();
  }

  private drawSevereFault(): Fault {
    const { random } = this;
    return drawFrom<Fault>(random, [
      { kind: 'loss', probability: drawFrom(random, [0.3, 0.6]) },
      { kind: 'burstLoss', goodToBad: 0.1, badToGood: 0.2, lossWhenGood: 0, lossWhenBad: 0.9 },
      { kind: 'delay', distribution: 'exponential', min: 0, scale: 1 + random.below(100) },
      { kind: 'bandwidth', bytesPerSecond: 2_000 + random.below(20_000), queueBytes: 4_000 },
      { kind: 'linkFailure' },
    ]);
  }
}

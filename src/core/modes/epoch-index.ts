// Finds the origins of a node name in a cluster, where each run of a node is a separate origin.
//
// Epochs are random and therefore have no order. A node's latest epoch is the one that published most recently. If the
// node's clock was set back, an epoch still replaces the epoch that its first message names as the previous one.

import type { NodeComponents } from '../delivery/components.js';
import { epochOf, nodeNameOf } from '../protocol/epoch.js';
import type { PreviousEpoch } from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';

interface NodeEpochs {
  readonly origins: Set<Origin>;
  latest: Origin;
  /** Publication time of the newest rumor of `latest` in Unix milliseconds, or 0 if it is unknown. */
  publishedAt: number;
}

/** An index of the origin table by node name. */
export class EpochIndex {
  private readonly byName = new Map<string, NodeEpochs>();

  constructor(private readonly parts: NodeComponents) {}

  /** Number of node names. It is lower than the number of origins if any node has published in several epochs. */
  get nodeCount(): number {
    return this.byName.size;
  }

  /** Returns the origin of the named node's latest known epoch. */
  findLatest(name: string): Origin | undefined {
    return this.byName.get(name)?.latest;
  }

  add(origin: Origin): void {
    const name = nodeNameOf(origin.name);
    const epochs = this.byName.get(name);
    if (epochs === undefined) this.byName.set(name, { origins: new Set([origin]), latest: origin, publishedAt: 0 });
    else epochs.origins.add(origin);
  }

  remove(origin: Origin): void {
    const name = nodeNameOf(origin.name);
    const epochs = this.byName.get(name);
    if (epochs?.origins.delete(origin) !== true) return;
    if (epochs.origins.size === 0) this.byName.delete(name);
    else if (epochs.latest === origin) Object.assign(epochs, { latest: [...epochs.origins].at(-1), publishedAt: 0 });
  }

  /** Updates the latest epoch after a rumor was accepted or restored. `time` is its publication time, if known. */
  update(origin: Origin, time: number | undefined, previous?: PreviousEpoch): void {
    const epochs = this.byName.get(nodeNameOf(origin.name)) as NodeEpochs;
    if (epochs.latest.name === this.parts.context.origin) return;
    // A time in the future would keep an epoch the latest one long after it has ended.
    const publishedAt = Math.min(time ?? 0, this.parts.wallTime);
    const isSuccessor = origin.name === this.parts.context.origin || previous?.epoch === epochOf(epochs.latest.name);
    if (publishedAt < epochs.publishedAt && !isSuccessor) return;
    epochs.latest = origin;
    epochs.publishedAt = publishedAt;
  }
}

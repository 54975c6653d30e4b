// Finds the origins of a node name in the default mode, where each epoch of a node is a separate origin.
//
// Epochs are random and therefore have no order. A node's latest epoch is the one that published most recently. If the
// node's clock was set back, an epoch still replaces the epoch that its first message names as the previous one. Two
// epochs may have used different clocks, so an epoch also takes over if it keeps publishing while the latest is silent.

import type { NodeComponents } from '../delivery/components.js';
import { epochOf, nodeNameOf } from '../protocol/epoch.js';
import type { PreviousEpoch } from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';

interface NodeEpochs {
  /** The epochs in order of first appearance. */
  readonly origins: Origin[];
  latest: Origin;
  /** Publication time of the newest rumor of `latest` in Unix milliseconds, or 0 if it is unknown. */
  publishedAt: number;
  /** The first rumor of another epoch since the last rumor of `latest`, with its monotonic arrival time. */
  rival?: { readonly origin: Origin; readonly time: number; readonly arrivedAt: number } | undefined;
}

/** Time for which only another epoch must publish to replace the latest epoch, in milliseconds. */
const TAKEOVER_MS = 5_000;
/** Maximum difference between the interval at which two live rumors were published and arrived, in milliseconds. */
const MAX_JITTER_MS = 1_000;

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

  /** Returns the origins of the named node in order of first appearance. */
  list(name: string): readonly Origin[] {
    return this.byName.get(name)?.origins ?? [];
  }

  /** Returns the named node's latest epoch among those with a message or a gap. Other epochs have only route rumors. */
  findLastPublisher(name: string): Origin | undefined {
    const publishers = this.list(name).filter((origin) => Math.max(origin.nextMessageId, origin.firstRetainedId) > 1);
    const latest = this.findLatest(name);
    if (latest === undefined || publishers.includes(latest)) return latest;
    const timeOf = (origin: Origin): number => this.parts.mode.publishedAtOf?.(origin) ?? 0;
    return publishers.sort((a, b) => timeOf(a) - timeOf(b)).at(-1);
  }

  /** See `Mode.listLaterEpochs`. */
  listLater(origin: Origin, count: number): readonly Origin[] {
    const origins = this.list(nodeNameOf(origin.name));
    const start = origins.indexOf(origin) + 1;
    return origins.slice(start, start + count);
  }

  hasSeveral(name: string): boolean {
    return this.list(name).length > 1;
  }

  add(origin: Origin): void {
    const name = nodeNameOf(origin.name);
    const epochs = this.byName.get(name);
    if (epochs === undefined) this.byName.set(name, { origins: [origin], latest: origin, publishedAt: 0 });
    else epochs.origins.push(origin);
  }

  remove(origin: Origin): void {
    const name = nodeNameOf(origin.name);
    const epochs = this.byName.get(name) as NodeEpochs;
    epochs.origins.splice(epochs.origins.indexOf(origin), 1);
    if (epochs.origins.length === 0) this.byName.delete(name);
    else if (epochs.latest === origin) Object.assign(epochs, { latest: epochs.origins.at(-1), publishedAt: 0 });
  }

  /** Updates the latest epoch after a rumor was accepted or restored. `time` is its publication time, if known. */
  update(origin: Origin, time: number | undefined, previous?: PreviousEpoch): void {
    const epochs = this.byName.get(nodeNameOf(origin.name)) as NodeEpochs;
    if (epochs.latest.name === this.parts.context.origin) return;
    // Cap the time at the present. If an epoch published with a clock that was a day ahead, it could otherwise outrank
    // the node's later epochs for that day.
    const publishedAt = Math.min(time ?? 0, this.parts.wallTime);
    const isSuccessor = origin.name === this.parts.context.origin || previous?.epoch === epochOf(epochs.latest.name);
    if (origin === epochs.latest) epochs.rival = undefined;
    const isLater = isSuccessor || publishedAt >= epochs.publishedAt;
    if (!isLater && (origin === epochs.latest || time === undefined || !this.isRunning(epochs, origin, time))) return;
    epochs.rival = undefined;
    epochs.latest = origin;
    epochs.publishedAt = publishedAt;
  }

  /** Returns whether an epoch's rumors have been arriving at the pace of their publication, which a backlog does not. */
  private isRunning(epochs: NodeEpochs, origin: Origin, time: number): boolean {
    const { now } = this.parts.context;
    const { rival } = epochs;
    if (rival?.origin === origin && Math.abs(now - rival.arrivedAt - (time - rival.time)) <= MAX_JITTER_MS)
      return now - rival.arrivedAt >= TAKEOVER_MS;
    epochs.rival = { origin, time, arrivedAt: now };
    return false;
  }
}

// Answers the checkpoints of streams (see stream.ts), and chooses the one neighbor that may stream each origin.
//
// Several neighbors often have the rumors that a node is missing. The first neighbor to ask becomes the origin's
// supplier, and the others are refused for as long as the supplier has more rumors and this node makes progress. During
// a long transfer, each refused neighbor gets a trial, and the fastest one keeps the role.

import { setBounded } from '../collections.js';
import {
  type Checkpoint,
  type CheckpointEntry,
  type IdRange,
  MAX_CHECKPOINT_RANGES,
  type Rumor,
} from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { NodeComponents } from './components.js';

/** Maximum number of origins whose supplier is remembered. The oldest entry is evicted first. */
const MAX_SUPPLIED_ORIGINS = 4_096;
/** Time for which a supplier's rate is measured before another neighbor may replace it, in milliseconds. */
const TRIAL_MS = 2_000;
/** Minimum remaining time of a transfer for which a change of supplier is worth a new slow start, in milliseconds. */
const MIN_REMAINING_MS = 6_000;

/** The neighbor that streams an origin's rumors to this node. Times are monotonic milliseconds. */
interface Supplier {
  readonly peer: Peer;
  /** The ID after the last rumor that the neighbor has offered. */
  end: number;
  /** The time at which the neighbor became the supplier, and this node's next ID at that time. */
  readonly since: number;
  readonly firstId: number;
  /** This node's next ID, which has not changed since `progressAt`. */
  nextId: number;
  progressAt: number;
  /** The rates of the earlier suppliers of this transfer, in rumors per millisecond. */
  readonly rates: Map<Peer, number>;
}

/** The receiving end of all streams to one node. Created when the first checkpoint arrives. */
export class StreamReceiver {
  private readonly suppliers = new Map<string, Supplier>();

  constructor(private readonly parts: NodeComponents) {}

  /** Reports which of the listed rumors are missing. `isReady` returns whether the node accepts an origin's rumors. */
  onCheckpoint({ number, entries }: Checkpoint, from: Peer, isReady: (origin: string) => boolean): void {
    const { context, rumors } = this.parts;
    let room = MAX_CHECKPOINT_RANGES;
    const answers = entries.map(({ origin, nextId: end, ranges }): CheckpointEntry => {
      const missing = limitRanges(
        ranges.flatMap((range) => rumors.listMissing(origin, range)),
        Math.max(1, room),
      );
      room -= missing.length;
      const isWanted = rumors.find(origin) !== undefined || rumors.wantsOrigin(origin, end, from);
      const isRefused = !(isWanted && isReady(origin) && this.grant(origin, end, from));
      return { origin, nextId: rumors.firstWantedId(origin), ranges: missing, isRefused };
    });
    context.outbox.send({ kind: 'checkpointReport', number, entries: answers }, from);
  }

  /** Returns whether a stream is delivering an origin's rumors, so that asking another neighbor would add duplicates. */
  isSupplied(origin: string): boolean {
    const supplier = this.findSupplier(origin);
    return supplier !== undefined && !this.isStalled(supplier);
  }

  /** Returns whether a rumor belongs to the latest range that a neighbor has streamed to this node. */
  wasStreamed({ origin, id }: Rumor): boolean {
    return id < (this.suppliers.get(origin)?.end ?? 0);
  }

  private grant(origin: string, end: number, peer: Peer): boolean {
    const { now } = this.parts.context;
    const nextId = this.parts.rumors.nextIdOf(origin);
    const current = this.findSupplier(origin);
    if (current?.peer === peer) current.end = end;
    if (current?.peer === peer) return true;
    // A grant also covers the rumors that the neighbor receives later.
    if (end <= nextId) return (this.suppliers.get(origin)?.peer ?? peer) === peer;
    const { rates = new Map<Peer, number>(), progressAt = now } = current ?? {};
    if (current !== undefined && !this.isStalled(current)) {
      const rate = (nextId - current.firstId) / (now - current.since);
      const isLong = now - current.since >= TRIAL_MS && current.end - nextId >= rate * MIN_REMAINING_MS;
      if (!isLong || (rates.get(peer) ?? Number.POSITIVE_INFINITY) < 2 * rate) return false;
      rates.set(current.peer, rate);
    }
    // A new supplier inherits a stall, so that neighbors that send nothing cannot exclude the others by taking turns.
    const supplier = { peer, end, since: now, firstId: nextId, nextId, progressAt, rates };
    setBounded(this.suppliers, origin, supplier, MAX_SUPPLIED_ORIGINS);
    return true;
  }

  /** Returns the origin's supplier if it is still a neighbor and has more rumors, and records the progress. */
  private findSupplier(origin: string): Supplier | undefined {
    const { context, peers, rumors } = this.parts;
    const supplier = this.suppliers.get(origin);
    if (supplier === undefined) return undefined;
    const nextId = rumors.nextIdOf(origin);
    if (nextId >= supplier.end || !peers.has(supplier.peer)) return undefined;
    if (nextId !== supplier.nextId) Object.assign(supplier, { nextId, progressAt: context.now });
    return supplier;
  }

  private isStalled({ progressAt }: Supplier): boolean {
    return this.parts.context.now - progressAt >= this.parts.settings.ackTimeout;
  }
}

/** Reduces a list to `count` ranges by merging the last ones. The sender then resends some rumors needlessly. */
function limitRanges(ranges: IdRange[], count: number): IdRange[] {
  if (ranges.length <= count) return ranges;
  const rest = ranges.sort((a, b) => a.from - b.from).splice(count - 1);
  return [...ranges, { from: (rest[0] as IdRange).from, to: Math.max(...rest.map(({ to }) => to)) }];
}

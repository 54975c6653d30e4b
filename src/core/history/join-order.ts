// Keeps a node's epochs in order at a joiner that fetches only recent history (H7 in docs/reference/protocol.md).
//
// Only the first message of an epoch names the previous epoch, and the joiner usually declines that message. It
// therefore orders the epochs by the publication times in its neighbors' answers, and starts an epoch only after it has
// caught up with the earlier ones.

import { nodeNameOf } from '../protocol/epoch.js';
import type { HistoryRange, Want } from '../protocol/packet.js';
import type { RumorStore } from '../rumors/rumor-store.js';

/** An epoch that the joiner must catch up with, and the ID at which its history ends. */
interface PendingEpoch extends Want {
  /** Publication time of the epoch's newest rumor in Unix milliseconds, or undefined until a neighbor has answered. */
  publishedAt: number | undefined;
}

/** Decides which epoch of each node a joiner may start next. */
export class JoinOrder {
  private readonly byName = new Map<string, Map<string, PendingEpoch>>();

  constructor(private readonly rumors: RumorStore) {}

  /** Adds an entry of the version vector that the joiner has read. */
  add({ identifier, nextId }: Want): void {
    const name = nodeNameOf(identifier);
    const epochs = this.byName.get(name) ?? new Map<string, PendingEpoch>();
    this.byName.set(name, epochs.set(identifier, { identifier, nextId, publishedAt: undefined }));
  }

  onAnswer({ origin, publishedAt }: HistoryRange): void {
    const epoch = this.byName.get(nodeNameOf(origin))?.get(origin);
    if (epoch !== undefined && publishedAt !== undefined) epoch.publishedAt = publishedAt;
  }

  /** Returns the incomplete epochs whose publication times must still be requested. */
  listUndated(): readonly Want[] {
    return [...this.byName.keys()]
      .flatMap((name) => this.listIncomplete(name))
      .filter(({ publishedAt }) => publishedAt === undefined);
  }

  /** Returns the origin of each node's oldest incomplete epoch. */
  listOldest(): readonly string[] {
    return [...this.byName.keys()]
      .map((name) => this.listIncomplete(name))
      .flatMap((epochs) => (epochs.length === 0 ? [] : [epochs.reduce(older).identifier]));
  }

  /** Returns the oldest incomplete epoch of the same node, if that epoch may precede this origin. */
  findAwaited(origin: string): Want | undefined {
    const name = nodeNameOf(origin);
    const ownTime = this.byName.get(name)?.get(origin)?.publishedAt ?? 0;
    const earlier = this.listIncomplete(name).filter(({ publishedAt = 0 }) => publishedAt < ownTime);
    return earlier.length === 0 ? undefined : earlier.reduce(older);
  }

  private listIncomplete(name: string): readonly PendingEpoch[] {
    const epochs = [...(this.byName.get(name)?.values() ?? [])];
    return epochs.filter(({ identifier, nextId }) => this.rumors.nextIdOf(identifier) < nextId);
  }
}

function older(a: PendingEpoch, b: PendingEpoch): PendingEpoch {
  return (b.publishedAt ?? 0) < (a.publishedAt ?? 0) ? b : a;
}

// The log evicts its entries strictly in order. A message that must outlive its log entry moves here, so that it does
// not keep all later entries in memory too (see delivery/backlog.ts).

import { lowerBound } from '../collections.js';
import { detachRumor, type MessageRumor } from '../protocol/packet.js';

/** A message together with the position that it has, or had, in the log. */
export interface PositionedMessage {
  readonly message: MessageRumor;
  readonly position: number;
}

/** The newest messages of one origin that the log has evicted, in ID order. They can still be sent to peers. */
export class HeldMessages {
  private entries: PositionedMessage[] = [];

  /** @param firstId The lowest held ID. IDs from there on that have no message belong to route rumors. */
  constructor(public firstId: number) {}

  add({ message, position }: PositionedMessage): void {
    this.entries.push({ message: detachRumor(message), position });
  }

  /** Returns the first message whose ID is at least `id`. */
  findFrom(id: number): PositionedMessage | undefined {
    return this.entries[this.indexFrom(id)];
  }

  /** Discards the messages below `id`. Their memory is freed once they make up half of the entries. */
  discardBelow(id: number): void {
    this.firstId = Math.max(this.firstId, id);
    const count = this.indexFrom(this.firstId);
    if (2 * count > this.entries.length) this.entries = this.entries.slice(count);
  }

  private indexFrom(id: number): number {
    return lowerBound(0, this.entries.length, (index) => (this.entries[index] as PositionedMessage).message.id < id);
  }
}

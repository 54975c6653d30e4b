// Confirms to a neighbor that this node has stored its messages (X27 in docs/reference/protocol.md). The neighbor
// counts the receipts in replica-tracker.ts.
//
// Invariant: a receipt is sent only for messages that this node can still serve, and only after they are as durable as
// the node's sync mode makes its own messages.

import { fingerprint } from '../hashing/fingerprint.js';
import { type Content, contentKey } from '../protocol/content.js';
import type { MessageRange } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { NodeComponents } from './components.js';

/** Answers the receipt requests of a node's neighbors. */
export class ReceiptIssuer {
  /** Number of receipts that are waiting for a disk write. */
  private waitingCount = 0;

  constructor(private readonly parts: NodeComponents) {}

  /** Sends a receipt for those ranges that this node has stored. The neighbor repeats its request for the others. */
  onRequest(requested: readonly MessageRange[], from: Peer): void {
    const { context, peers, rumors, vector } = this.parts;
    const { durable, next } = rumors.log;
    if (peers.isUnvalidated(from)) return;
    const ranges = requested.filter((range) => this.has(range));
    if (ranges.length === 0) return;
    const receipt = { kind: 'receipt', ranges, holder: context.name, status: vector.withEntries([]) } as const;
    if (durable === undefined || durable.persistedEnd >= next) return void context.outbox.send(receipt, from);
    if (durable.full !== undefined || this.waitingCount >= MAX_WAITING_RECEIPTS)
      return context.outbox.emit({ kind: 'dropped', reason: 'busy', from, bytes: 0 });
    this.waitingCount++;
    durable.whenPersisted(() => {
      this.waitingCount--;
      context.outbox.send(receipt, from);
    });
  }

  /** Returns whether this node has all messages of a range. Without a hole, it is enough to compare both ends. */
  private has({ origin: name, firstId, lastId, digest }: MessageRange): boolean {
    const origin = this.parts.rumors.find(name);
    const [first, last] = [origin?.get(firstId)?.content, origin?.get(lastId)?.content];
    if (first === undefined || last === undefined) return false;
    if (origin?.holes?.overlaps({ from: firstId, to: lastId })) return false;
    return rangeDigest(first, last) === digest;
  }
}

/** Returns the `MessageRange.digest` of a range, given the content of its first and last message. */
export function rangeDigest(first: Content, last: Content): number {
  return fingerprint(`${contentKey(first)}\0${contentKey(last)}`);
}

/** Maximum number of receipts that wait for the disk, which bounds the memory use while the disk is unresponsive. */
const MAX_WAITING_RECEIPTS = 1_024;

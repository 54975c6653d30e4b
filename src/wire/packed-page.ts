// Stores the older entries of a message log that has no disk. Rumors are kept in their wire encoding, one buffer per
// page of entries. The garbage collector does not scan these buffers, and a peer receives the bytes unchanged.

import { detachRumor, type MessageRumor } from '../core/protocol/packet.js';
import type { Peer } from '../core/protocol/peer.js';
import type { LogEntry } from '../core/rumors/log-entry.js';
import { decodeRumor, rumorSize, writeRumor } from './codec.js';

/** Consecutive log entries. Each typed array has one element per entry. */
export class PackedPage {
  /** The position after the last entry. */
  readonly end: number;
  private readonly bytes: Uint8Array;
  /** The offset in `bytes` at which each rumor ends. */
  private readonly ends: Uint32Array;
  private readonly times: Float64Array;
  /** Indexes into `peers`. */
  private readonly senders: Uint16Array;
  private readonly peers: (Peer | undefined)[] = [];
  /** The entries that stay objects, by index: gaps, retries, and private and simple messages. */
  private others: Map<number, LogEntry> | undefined;

  constructor(
    private readonly start: number,
    entries: readonly LogEntry[],
  ) {
    const { length } = entries;
    const rumors = entries.map(packableRumorOf);
    const size = rumors.reduce((sum, rumor) => sum + (rumor ? rumorSize(rumor) : 0), 0);
    // The arrays take 14 bytes per entry. They are ordered by element size, so that each of them is aligned.
    const buffer = new ArrayBuffer(14 * length + size);
    this.end = start + length;
    this.times = new Float64Array(buffer, 0, length);
    this.ends = new Uint32Array(buffer, 8 * length, length);
    this.senders = new Uint16Array(buffer, 12 * length, length);
    this.bytes = new Uint8Array(buffer, 14 * length);
    for (let index = 0, offset = 0; index < length; index++) {
      const entry = entries[index] as LogEntry;
      const rumor = rumors[index];
      if (rumor === undefined) (this.others ??= new Map()).set(index, detachEntry(entry));
      else offset = writeRumor(rumor, this.bytes, offset);
      const sender = this.peers.indexOf(entry.receivedFrom);
      this.senders[index] = sender >= 0 ? sender : this.peers.push(entry.receivedFrom) - 1;
      this.ends[index] = offset;
      this.times[index] = entry.at;
    }
  }

  read(position: number): LogEntry {
    const index = position - this.start;
    const other = this.others?.get(index);
    if (other !== undefined) return other;
    const offset = index === 0 ? 0 : (this.ends[index - 1] as number);
    return {
      kind: 'message',
      message: decodeRumor(this.bytes, offset, this.ends[index] as number) as MessageRumor,
      receivedFrom: this.peers[this.senders[index] as number],
      at: this.times[index] as number,
    };
  }
}

function packableRumorOf(entry: LogEntry): MessageRumor | undefined {
  return entry.kind === 'message' && entry.message.kind === 'rumor' ? entry.message : undefined;
}

function detachEntry(entry: LogEntry): LogEntry {
  if (entry.kind !== 'retry') return entry;
  return { kind: 'retry', message: detachRumor(entry.message), receivedFrom: entry.receivedFrom, at: entry.at };
}

// Write-ahead ordering between the log and the network.
//
// A packet that reveals one of this node's IDs or messages is delayed until that message is durable. Otherwise the node
// could reuse the ID after a crash. Rumors from other origins are forwarded immediately.
//
// If the disk is full or has stalled, the delay could last for hours. Statuses and progress messages are then sent
// without the IDs that are not durable, durable rumors pass, and all other affected packets are dropped like lost
// datagrams. Anti-entropy delivers the remaining rumors later.
//
// History messages never wait, and leave out the IDs that are not durable. A peer whose query went unanswered would
// skip messages that this node retains.

import type { Outbox, Peer } from '../protocol/context.js';
import { nodeNameOf } from '../protocol/epoch.js';
import {
  type HistoryMessage,
  isRumor,
  isStatusPacket,
  type Packet,
  type ProgressEntry,
  type Status,
  statusOf,
  withoutIntroduction,
} from '../protocol/packet.js';
import type { AppendListener, DurableLog } from '../rumors/log.js';
import { type DurableEntry, summarize } from '../rumors/log-entry.js';

interface DelayedPacket {
  readonly packet: Packet;
  readonly to: Peer;
}

/** Delays a node's packets until the messages in them are durable. */
export class DurabilityGate implements AppendListener {
  /** Packets that are waiting for this node's newest message to become durable. Undefined if no message is pending. */
  private delayed: DelayedPacket[] | undefined;
  /** The lowest of this node's own rumor IDs that may not be durable yet, or Infinity if no rumor is pending. */
  private firstUnsyncedId = Number.POSITIVE_INFINITY;

  constructor(
    /** The origin of this node's rumors (`Context.origin`). */
    private readonly origin: string,
    private readonly outbox: Pick<Outbox, 'send'>,
    private readonly log: DurableLog,
  ) {}

  onAppended(entry: DurableEntry): void {
    if (entry.receivedFrom !== undefined) return;
    const { id } = summarize(entry);
    if (id > 0) this.firstUnsyncedId = Math.min(this.firstUnsyncedId, id);
    this.delayUntilDurable(id);
  }

  send(packet: Packet, to: Peer): void {
    if (this.delayed === undefined || !revealsOwnData(packet, this.origin)) this.outbox.send(packet, to);
    else if (packet.kind === 'history')
      this.outbox.send({ ...packet, history: this.limitToSynced(packet.history) }, to);
    else if (this.log.full === undefined && !this.log.isStalled) this.delayed.push({ packet, to });
    else if (isRumor(packet) && packet.id < this.firstUnsyncedId) this.outbox.send(packet, to);
    else if (packet.kind === 'checkpoint' || packet.kind === 'checkpointReport') {
      // Lower only `nextId`, and keep the `ranges` that a checkpoint asks about. The peer merely reports which of those
      // IDs it is missing, and that report is how the sender learns to resend the rumors that this gate has dropped.
      const entries = packet.entries.map((entry) =>
        entry.origin === this.origin ? { ...entry, nextId: Math.min(entry.nextId, this.firstUnsyncedId) } : entry,
      );
      const progress = packet.progress && {
        ...packet.progress,
        origins: packet.progress.origins.map((entry) => this.limitEntry(entry)),
      };
      this.outbox.send({ ...packet, entries, ...(progress && { progress }) }, to);
    } else if (isStatusPacket(packet)) {
      const content = withoutIntroduction(packet);
      if (content.kind === 'fingerprints' || content.kind === 'history') return;
      const status = this.withoutUnsynced(statusOf(content));
      const synced = content.kind === 'status' ? status : { ...content, status };
      this.outbox.send(packet.kind === 'introduction' ? { ...packet, content: synced } : synced, to);
    }
  }

  private limitToSynced(history: HistoryMessage): HistoryMessage {
    const limit = (id: number): number => Math.min(id, this.firstUnsyncedId);
    const ranges = history.ranges.map((range) =>
      range.origin === this.origin ? { ...range, firstId: limit(range.firstId), nextId: limit(range.nextId) } : range,
    );
    return { ...history, ranges };
  }

  private limitEntry(entry: ProgressEntry): ProgressEntry {
    if (entry.origin !== this.origin) return entry;
    const limit = (id: number): number => Math.min(id, this.firstUnsyncedId);
    const retained = entry.retained && { from: limit(entry.retained.from), to: limit(entry.retained.to) };
    return { ...entry, nextId: limit(entry.nextId), retained };
  }

  private withoutUnsynced(status: Status): Status {
    const want = status.want.map((each) =>
      each.identifier === this.origin ? { ...each, nextId: Math.min(each.nextId, this.firstUnsyncedId) } : each,
    );
    return { ...status, want };
  }

  private delayUntilDurable(id: number): void {
    const delayed: DelayedPacket[] = [];
    this.delayed = delayed;
    this.log.whenPersisted(() => {
      if (this.delayed === delayed) {
        this.delayed = undefined;
        this.firstUnsyncedId = Number.POSITIVE_INFINITY;
      } else this.firstUnsyncedId = Math.max(this.firstUnsyncedId, id + 1);
      for (const { packet, to } of delayed) this.outbox.send(packet, to);
    });
  }
}

/** Returns whether a packet may reveal an ID or a message of the node that publishes under `own`. */
function revealsOwnData(packet: Packet, own: string): boolean {
  if (packet.kind === 'introduction') return revealsOwnData(packet.content, own);
  if (packet.kind === 'history') return packet.history.ranges.some(({ origin }) => origin === own);
  if (isStatusPacket(packet))
    return packet.kind === 'fingerprints' || statusOf(packet).want.some(({ identifier }) => identifier === own);
  switch (packet.kind) {
    case 'rumor':
    case 'routeRumor':
      return packet.origin === own;
    case 'simple':
      return packet.originalName === nodeNameOf(own);
    case 'tree':
      return packet.entries.some(({ origin }) => origin === own);
    case 'checkpoint':
    case 'checkpointReport':
      return (packet.progress?.origins ?? packet.entries).some(({ origin }) => origin === own);
    case 'strategyMessage':
      return true; // A strategy message is opaque, so assume that it may refer to any ID.
    case 'private': // `RouteRepair` holds this node's private messages until they are durable.
    case 'members':
    case 'dataRequest':
    case 'dataReply':
    case 'searchRequest':
    case 'searchReply':
    case 'routeRequest':
    case 'routeReply':
    case 'routeAck':
    case 'floodStatus':
    case 'handshake':
    case 'keepalive':
      return false;
  }
}

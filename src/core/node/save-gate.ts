import type { Outbox, Peer } from '../protocol/context.js';
import type { PeersterError } from '../protocol/errors.js';
import type { Packet, Status } from '../protocol/packet.js';
import type { DurableLog, Entry, IdRange } from '../rumors/log.js';

interface HeldPacket {
  readonly packet: Packet;
  readonly to: Peer;
}

/**
 * The outbox of a node whose log is on a disk. A packet that shows an own id, or brings a text of this node, waits until that is saved:
 * after a crash the node would else use the id again. Rumors of others are passed on at once.
 *
 * While the disk is full that may take hours. So a Status leaves without the ids that are not saved, and all else that would wait is dropped as if the network
 * had lost it: peers get it after all by anti-entropy.
 */
export class SaveGate implements DurableLog {
  /** What waits for the newest message of this node; undefined once that is saved. */
  private held: HeldPacket[] | undefined = undefined;
  /** The first id of this node that is not saved, while something waits. */
  private unsavedId = Number.POSITIVE_INFINITY;

  constructor(
    private readonly name: string,
    private readonly outbox: Pick<Outbox, 'send'>,
    private readonly log: DurableLog,
  ) {}

  get savedEnd(): number {
    return this.log.savedEnd;
  }

  get full(): PeersterError | undefined {
    return this.log.full;
  }

  get isOverfull(): boolean | undefined {
    return this.log.isOverfull;
  }

  append(entry: Entry, raw: Uint8Array | undefined): void {
    this.log.append(entry, raw);
    if (entry.receivedFrom !== undefined) return;
    if (entry.kind === 'rumor') this.unsavedId = Math.min(this.unsavedId, entry.id);
    this.hold();
  }

  whenSaved(act: () => void): void {
    this.log.whenSaved(act);
  }

  onConflict(): void {
    this.log.onConflict();
  }

  onVouched(origin: string, range: IdRange): void {
    this.log.onVouched(origin, range);
  }

  send(packet: Packet, to: Peer): void {
    if (this.held === undefined || !showsOwn(packet, this.name)) this.outbox.send(packet, to);
    else if (this.log.full === undefined) this.held.push({ packet, to });
    else if (packet.kind === 'status' && packet.fingerprints === undefined)
      this.outbox.send(this.withoutUnsaved(packet), to);
  }

  private withoutUnsaved(status: Status): Status {
    const want = status.want.map((each) =>
      each.identifier === this.name ? { ...each, nextId: Math.min(each.nextId, this.unsavedId) } : each,
    );
    return { ...status, want };
  }

  private hold(): void {
    const held: HeldPacket[] = [];
    this.held = held;
    this.log.whenSaved(() => {
      if (this.held === held) {
        this.held = undefined;
        this.unsavedId = Number.POSITIVE_INFINITY;
      }
      for (const { packet, to } of held) this.outbox.send(packet, to);
    });
  }
}

/** Whether a packet shows an id of the node of this name, or brings a text of it. */
function showsOwn(packet: Packet, name: string): boolean {
  switch (packet.kind) {
    case 'rumor':
    case 'private':
      return packet.origin === name;
    case 'simple':
      return packet.originalName === name;
    case 'status':
      return packet.fingerprints !== undefined || packet.want.some(({ identifier }) => identifier === name);
    case 'tree':
      return packet.entries.some(({ origin }) => origin === name);
    case 'strategyMessage':
      return true; // only the strategy knows what it says
    case 'dataRequest':
    case 'dataReply':
    case 'searchRequest':
    case 'searchReply':
      return false;
  }
}

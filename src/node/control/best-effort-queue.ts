// Delivers best-effort messages, which are in no log, to the readers of a node.
//
// Each reader has its own bounded queue, like the receive buffer of a UDP socket. A queued message records where the
// log ended when the message arrived, so that a reader can merge its queue with the log in the order of arrival.

import type { Content } from '../../core/protocol/content.js';
import type { Peer } from '../../core/protocol/context.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { isBestEffort, privateContentOf } from '../../core/protocol/packet.js';
import { NO_PEER } from '../../core/protocol/peer.js';
import { type EntryFilter, matchesFilter, NO_POSITION, type VisibleEntry } from '../log-reader.js';
import type { NodeControl, ReadonlyNodeControl } from './node-control.js';

/** Estimated memory of a queued message apart from its payload, in bytes. */
const ENTRY_OVERHEAD_BYTES = 256;

/** A best-effort message in the form of a log entry. Its position is `NO_POSITION`. */
type BestEffortEntry = VisibleEntry & { readonly content: Content };

/** Describes a best-effort message. `receivedFrom` is undefined if this node has sent the message. */
export function toBestEffortEntry(
  {
    origin,
    destination,
    content,
  }: { readonly origin: string; readonly destination: string; readonly content: Content },
  receivedFrom: Peer | undefined,
  at: number,
): BestEffortEntry {
  return {
    position: NO_POSITION,
    kind: 'private',
    origin,
    id: 0,
    content,
    gap: undefined,
    destination,
    receivedFrom,
    at,
  };
}

/** The best-effort messages that have arrived for one reader. The caller must call `close`. */
export class BestEffortQueue {
  private readonly queued: { readonly entry: BestEffortEntry; readonly logEnd: number }[] = [];
  private bytes = 0;
  /** Stops collecting messages. */
  readonly close: () => void;

  /** @param onQueued Called for each queued message in the middle of a step, so it must not call back into the node. */
  constructor(
    control: ReadonlyNodeControl & Partial<Pick<NodeControl, 'counters'>>,
    filter: EntryFilter = {},
    onQueued?: () => void,
  ) {
    const log = control.query((node) => node.log);
    this.close = control.onEvent(new Set(['private']), (event) => {
      if (event.kind !== 'private' || !isBestEffort(event.message)) return;
      const { message, from } = event;
      const content = privateContentOf(message);
      const entry = toBestEffortEntry(
        { ...message, content },
        from === NO_PEER ? undefined : from,
        control.clock.now(),
      );
      if (!matchesFilter(entry, filter)) return;
      if (this.size >= LIMITS.queuedBestEffortMessages || this.bytes + content.size > LIMITS.queuedBestEffortBytes)
        return control.counters?.countDrop('busy');
      this.queued.push({ entry, logEnd: log.end });
      this.bytes += content.size;
      onQueued?.();
    });
  }

  get size(): number {
    return this.queued.length;
  }

  /** Estimated memory use, in bytes. */
  get memoryBytes(): number {
    return this.bytes + this.size * ENTRY_OVERHEAD_BYTES;
  }

  /** The log position at which a reader must stop for the oldest message, or undefined if the queue is empty. */
  get nextPosition(): number | undefined {
    return this.queued[0]?.logEnd;
  }

  /** Returns the oldest message, unless a reader at `position` must first read earlier entries of the log. */
  peek(position: number): BestEffortEntry | undefined {
    const first = this.queued[0];
    return first !== undefined && first.logEnd <= position ? first.entry : undefined;
  }

  /** Removes and returns the messages that `peek` would return one after another, up to about `maxBytes`. */
  take(position: number, maxBytes: number): BestEffortEntry[] {
    const taken: BestEffortEntry[] = [];
    const remainingBytes = this.bytes - maxBytes;
    for (let entry = this.peek(position); entry !== undefined; entry = this.peek(position)) {
      this.queued.shift();
      taken.push(entry);
      this.bytes -= entry.content.size;
      if (this.bytes <= remainingBytes || taken.length >= LIMITS.batchMessages) break;
    }
    return taken;
  }
}

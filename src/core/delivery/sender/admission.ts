// A neighbor may be missing thousands of origins. If all had cursors, they would only share the same bandwidth, and
// each would have to renew its grant. A queue therefore "admits" a waiting range, which gives the range a cursor, if
// the unsent rumors of the cursors leave room, or if the range is long and due. See log-order.ts for the "slice".

import type { IdRange } from '../../protocol/packet.js';
import type { NodeComponents } from '../components.js';
import type { Cursor } from './cursor.js';
import { type LogOrder, MAX_SHORT_RANGE_IDS, UNORDERED } from './log-order.js';
import { rumorSize } from './sender.js';

/** Number of congestion windows that the unsent rumors of the cursors may fill before further origins have to wait. */
const ADMITTED_WINDOWS = 4;
/** Number of missing rumors from which an origin's grant is worth requesting even if the window has no room. */
const MIN_LONG_BACKFILL_IDS = 32;
/** Size that is assumed for a rumor that is not in memory. */
const ASSUMED_RUMOR_BYTES = 200;

/** IDs that wait for a cursor. `position` is the log position of the first rumor, or `UNORDERED` if it is live. */
export type WaitingRange = IdRange & { readonly position: number };

/** The room for further cursors during one pass over the waiting ranges, in bytes. */
export class Admission {
  private backgroundRoom: number;
  /** A few live rumors have their own room, because long origins can occupy the other room until the transfer ends. */
  private foregroundRoom: number;
  /** The bytes of the cursors that the slice has not reached. */
  private notDueBytes = 0;

  constructor(
    private readonly parts: NodeComponents,
    private readonly order: LogOrder,
    private readonly windowBytes: number,
    cursors: Iterable<Cursor>,
  ) {
    this.backgroundRoom = this.foregroundRoom = ADMITTED_WINDOWS * windowBytes;
    for (const cursor of cursors) {
      // The neighbor may refuse an origin for as long as another node supplies it. If such cursors took up the room,
      // this sender would not ask for the origins that no node supplies.
      if (cursor.isBackingOff) continue;
      const bytes = this.estimateBytes(cursor);
      if (cursor.priority === 'foreground') this.foregroundRoom -= bytes;
      else if (order.isDue(cursor.position)) this.backgroundRoom -= bytes;
      else this.notDueBytes += bytes;
    }
  }

  hasRoomFor(range: WaitingRange): boolean {
    // Cursors that are not due count only against a range that is not due either. Suppose that Ann's range is the
    // oldest, and that later origins have the cursors. They wait for the slice, and the slice waits for Ann. If they
    // kept Ann out, nothing would be sent.
    if (!this.order.isDue(range.position)) return this.backgroundRoom > this.notDueBytes;
    // A long range needs no room. Suppose that eight long origins are interleaved in the logs of this node and of
    // another node. If this node asked for only four, the other node would supply the rest, and both would read their
    // whole log.
    if (range.to - range.from >= MIN_LONG_BACKFILL_IDS) return true;
    return (isForeground(range) ? this.foregroundRoom : this.backgroundRoom) > 0;
  }

  onAdmitted(range: WaitingRange, cursor: Cursor): void {
    if (isForeground(range)) this.foregroundRoom -= this.estimateBytes(cursor);
    else this.backgroundRoom -= this.estimateBytes(cursor);
  }

  /** Estimates a cursor's unsent bytes, up to one window, so that one long origin does not keep the others waiting. */
  private estimateBytes({ origin, next, end }: Cursor): number {
    if (next >= end) return 0;
    const rumor = origin.get(next, 'cached');
    const rumorBytes = rumor === undefined ? ASSUMED_RUMOR_BYTES : rumorSize(this.parts, rumor);
    return Math.min(this.windowBytes, (end - next) * rumorBytes);
  }
}

function isForeground({ from, to, position }: WaitingRange): boolean {
  return position === UNORDERED && to - from <= MAX_SHORT_RANGE_IDS;
}

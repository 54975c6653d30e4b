// Records the packets with rumors that are in flight, so that an explanation can distinguish a rumor that is about to
// arrive from a rumor that waits for anti-entropy. Packets are decoded only when an explanation needs them.

import { isRumor } from '../../core/protocol/packet.js';
import { decode, unbundle } from '../../wire/codec.js';
import type { NetworkObserver, SentPacket } from '../engines/network-observer.js';
import type { Time } from '../engines/time.js';
import { DROP } from '../scenario/links/link-rule.js';
import { isProcessing } from './unicast-tracer.js';

/** Minimum number of records before the packets that have arrived are discarded. */
const MIN_RECORDS_TO_PRUNE = 64;

/** A packet that its link has not dropped. Nodes are identified by index, and the time is in milliseconds. */
interface Transit {
  readonly from: number;
  readonly to: number;
  readonly arrivesAt: number;
  /** Undefined for a fragment, and if the engine does not report the contents. */
  readonly packet: SentPacket | undefined;
}

/** Observes the rumors on the links of one network. */
export class RumorTransits implements NetworkObserver {
  private transits: Transit[] = [];
  private pruneAt = MIN_RECORDS_TO_PRUNE;
  /** The packets by receiver. The index is built on demand, because one explanation can cover many nodes. */
  private byReceiver: Map<number, Transit[]> | undefined;

  constructor(private readonly time: Time) {}

  onPacket(
    at: number,
    from: number,
    to: number,
    kind: string,
    _bytes: number,
    delay: number,
    messages: number,
    sent?: SentPacket,
  ): void {
    if (delay === DROP || (messages === 0 && kind !== 'rumor' && kind !== 'bundle' && kind !== 'fragment')) return;
    this.byReceiver = undefined;
    this.transits.push({ from, to, arrivesAt: at + delay, packet: kind === 'fragment' ? undefined : sent });
    if (this.transits.length < this.pruneAt) return;
    this.transits = this.transits.filter((each) => isProcessing(each, this.time));
    this.pruneAt = Math.max(MIN_RECORDS_TO_PRUNE, 2 * this.transits.length);
  }

  /** Returns the senders of the packets that are carrying a rumor to node `to`. */
  findSenders(to: number, origin: string, id: number): readonly number[] {
    return ((this.byReceiver ??= this.indexByReceiver()).get(to) ?? [])
      .filter((each) => isProcessing(each, this.time) && mayCarry(each.packet, origin, id))
      .map(({ from }) => from);
  }

  private indexByReceiver(): Map<number, Transit[]> {
    const index = new Map<number, Transit[]>(this.transits.map(({ to }) => [to, []]));
    for (const transit of this.transits) index.get(transit.to)?.push(transit);
    return index;
  }
}

/** Reports whether a packet contains a rumor. A packet whose contents are unknown or in another format may carry any. */
function mayCarry(sent: SentPacket | undefined, origin: string, id: number): boolean {
  const packet = sent instanceof Uint8Array ? decode(sent, 'course') : sent;
  if (typeof packet !== 'object') return true;
  return unbundle(packet).some((each) => isRumor(each) && each.origin === origin && each.id === id);
}

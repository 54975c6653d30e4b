// The rumors that have arrived before earlier rumors of their origin.

import { hasEpoch } from '../protocol/epoch.js';
import { LIMITS, type LimitName } from '../protocol/limits.js';
import { detachRumor, isSameRumor, messageSize, type Rumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';

/** Minimum time for which a rumor stays buffered, in milliseconds. */
const MIN_BUFFER_AGE_MS = 1_000;
/** Additional time in the sender's probe timeouts. It allows for several lost retransmissions of an earlier rumor. */
const BUFFERED_TIMEOUTS = 10;

/** Approximate memory use of a buffered rumor without its content, in bytes. */
const RUMOR_OVERHEAD_BYTES = 128;

/** Returns the number of bytes that a rumor counts as in a buffer. */
export function bufferedSize(rumor: Rumor): number {
  return messageSize(rumor) + RUMOR_OVERHEAD_BYTES;
}

interface BufferedRumor {
  readonly rumor: Rumor;
  readonly from: Peer;
  /** Time at which the most recent copy of the rumor arrived, in monotonic milliseconds. */
  at: number;
}

/** The buffered rumors of one origin, and the sum of their `bufferedSize`. */
interface OriginBuffer {
  readonly byId: Map<number, BufferedRumor>;
  bytes: number;
}

/**
 * A bounded buffer for out-of-order rumors. The oldest rumor is evicted first.
 *
 * Buffered rumors expire, because their origin may have restarted and reused the ID for a different message. If an
 * expired rumor is still valid, a peer sends it again. An origin with an epoch never reuses an ID.
 */
export class ReorderBuffer {
  private readonly byOrigin = new Map<string, OriginBuffer>();
  private readonly byAge = new Set<BufferedRumor>();
  /** Yields the oldest rumor. A new iterator would have to skip the slots of all evicted rumors again. */
  private oldest: Iterator<BufferedRumor, undefined> | undefined;
  /** The sum of `bufferedSize` over all buffered rumors. */
  bytes = 0;

  /** @param timeoutOf Returns the probe timeout of a peer's stream in milliseconds, or 0 if the peer sends no stream. */
  constructor(
    private readonly byteCapacity: number,
    private readonly timeoutOf: (peer: Peer) => number,
    private readonly capacity: number = LIMITS.bufferedRumors,
  ) {}

  get size(): number {
    return this.byAge.size;
  }

  bytesOf(origin: string): number {
    return this.byOrigin.get(origin)?.bytes ?? 0;
  }

  /** Returns a buffered rumor that has not expired. */
  get(origin: string, id: number, now: number): Rumor | undefined {
    const buffered = this.byOrigin.get(origin)?.byId.get(id);
    return buffered !== undefined && !this.hasExpired(buffered, now) ? buffered.rumor : undefined;
  }

  /** Adds a rumor. If older rumors had to be evicted, returns the limit that required the eviction. */
  put(rumor: Rumor, from: Peer, now: number): LimitName | undefined {
    const { origin, id } = rumor;
    const known = this.byOrigin.get(origin)?.byId.get(id);
    if (known !== undefined && isSameRumor(known.rumor, rumor)) return void (known.at = now);
    // If a different rumor is buffered under this ID, the origin has reused the ID, and the new rumor replaces it.
    this.remove(known);
    const buffered = { rumor: detachRumor(rumor), from, at: now };
    const group: OriginBuffer = this.byOrigin.get(origin) ?? { byId: new Map(), bytes: 0 };
    this.byOrigin.set(origin, group);
    group.byId.set(id, buffered);
    group.bytes += bufferedSize(rumor);
    this.byAge.add(buffered);
    this.bytes += bufferedSize(rumor);
    let exceeded: LimitName | undefined;
    while (this.size > this.capacity || this.bytes > this.byteCapacity) {
      exceeded = this.bytes > this.byteCapacity ? 'bufferedRumorBytes' : 'bufferedRumors';
      this.remove((this.oldest ??= this.byAge.values()).next().value);
    }
    // Keep the iterator only while rumors are being evicted. An iterator that does not advance keeps the old hash
    // tables of the set from being garbage collected.
    if (exceeded === undefined) this.oldest = undefined;
    return exceeded;
  }

  /** Removes and returns the rumor with this ID. Returns undefined if the rumor is not buffered or has expired. */
  take(origin: string, id: number, now: number): BufferedRumor | undefined {
    const buffered = this.byOrigin.get(origin)?.byId.get(id);
    this.remove(buffered);
    return buffered !== undefined && !this.hasExpired(buffered, now) ? buffered : undefined;
  }

  /** Removes an origin's rumors whose IDs are below `end`. */
  removeBelow(origin: string, end: number): void {
    for (const [id, buffered] of this.byOrigin.get(origin)?.byId ?? []) if (id < end) this.remove(buffered);
  }

  private hasExpired({ rumor, from, at }: BufferedRumor, now: number): boolean {
    return !hasEpoch(rumor.origin) && now - at > MIN_BUFFER_AGE_MS + BUFFERED_TIMEOUTS * this.timeoutOf(from);
  }

  private remove(buffered: BufferedRumor | undefined): void {
    if (buffered === undefined) return;
    const { origin, id } = buffered.rumor;
    const group = this.byOrigin.get(origin) as OriginBuffer;
    group.bytes -= bufferedSize(buffered.rumor);
    if (group.byId.delete(id) && group.byId.size === 0) this.byOrigin.delete(origin);
    this.byAge.delete(buffered);
    this.bytes -= bufferedSize(buffered.rumor);
  }
}

import { areEqual } from '../hashing/hash.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type Rumor, rumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Origin } from './origin.js';
import type { Rumors } from './rumors.js';
import type { Chains, RumorSignature, Signatures } from './signatures.js';

/** A rumor that came and is to be checked. */
interface Arrival {
  readonly rumor: Rumor;
  readonly from: Peer;
  readonly signature: RumorSignature | undefined;
}

interface RumorHandler {
  /** Treats a rumor as one of a network without signatures. */
  handle(rumor: Rumor, from: Peer): void;
  refuse(rumor: Rumor, from: Peer, reason: DropReason): void;
}

/**
 * Checks rumors of origins that sign. A signed one names the hash of the signed one before it, and those between are named each by the one before. So of
 * those that came in one turn, the last valid signature vouches for all. Nothing waits longer than for the end of the turn.
 *
 * Invariant: a rumor is accepted only with all of its bytes vouched for, so that whoever holds the ones before it can check it, too.
 */
export class SignedRumors {
  /** Those of this turn, by origin. */
  private arrivals = new Map<string, Arrival[]>();
  /** See `LIMITS.impliedRouteRumors`. */
  private vouchedIds: number = LIMITS.impliedRouteRumors;

  constructor(
    private readonly signatures: Signatures,
    private readonly chains: Chains,
    private readonly rumors: Rumors,
    private readonly handler: RumorHandler,
  ) {}

  /**
   * Takes a rumor that has to be checked, and returns any other. The first way to speak counts, as the first key does: an origin that is known without
   * signatures stays so, or one forged signature would silence it. What is signed in its name is taken without that, so that it binds no others either.
   */
  receive(received: Rumor, from: Peer): Rumor | undefined {
    const signature = this.signatures.read(received);
    if (!this.chains.mustBeSigned(received.origin)) {
      if (signature === undefined) return received;
      if (this.rumors.find(received.origin)?.lastText !== undefined)
        return rumor(received.origin, received.id, received.text);
    }
    const arrival = { rumor: received, from, signature };
    const others = this.arrivals.get(received.origin);
    if (others === undefined) this.arrivals.set(received.origin, [arrival]);
    else others.push(arrival);
    return undefined;
  }

  get hasArrivals(): boolean {
    return this.arrivals.size > 0;
  }

  /** Checks what has come. */
  settle(): void {
    const { arrivals } = this;
    this.arrivals = new Map();
    for (let rest of arrivals.values()) {
      while (rest.length > 0) rest = this.checkAll(rest);
    }
  }

  /** Checks arrivals of one origin in their order, up to the end of a series. Returns those that are left. */
  private checkAll(arrivals: readonly Arrival[]): Arrival[] {
    const nextId = this.rumors.find((arrivals[0] as Arrival).rumor.origin)?.nextId ?? 1;
    for (const [at, arrival] of arrivals.entries()) {
      const { rumor, from, signature } = arrival;
      if (rumor.id < nextId) this.checkOld(arrival);
      else if (signature === undefined && this.signatures.nextHash(rumor) === undefined)
        this.refuse(arrival, 'unsigned');
      else if (signature === undefined && rumor.id === nextId && !this.chains.announces(rumor))
        this.refuse(arrival, 'forged');
      else if ((signature?.previousId ?? rumor.id - 1) < nextId)
        return this.checkSeries([arrival], arrivals.slice(at + 1));
      else this.handler.handle(rumor, from); // a text before it is missing: it is buffered
    }
    return [];
  }

  /** Checks a rumor that may be the next of its origin, with all that follows it among the arrivals and in the reorder buffer. Returns the others. */
  private checkSeries(series: Arrival[], arrivals: readonly Arrival[]): Arrival[] {
    const others: Arrival[] = [];
    const add = (arrival: Arrival): void => {
      if (this.follows(arrival, series)) series.push(arrival);
      else others.push(arrival);
    };
    for (const arrival of arrivals) {
      this.takeBuffered(series, add);
      add(arrival);
    }
    this.takeBuffered(series, add);
    this.acceptGenuine(series);
    return others;
  }

  private takeBuffered(series: readonly Arrival[], add: (arrival: Arrival) => void): void {
    for (;;) {
      const { origin, id } = lastOf(series).rumor;
      const buffered = this.rumors.takeBuffered(origin, id + 1);
      if (buffered === undefined) return;
      add({ ...buffered, signature: this.signatures.read(buffered.rumor) });
    }
  }

  private follows({ rumor, signature }: Arrival, series: readonly Arrival[]): boolean {
    const { signatures } = this;
    const last = lastOf(series).rumor;
    if ((signature?.previousId ?? rumor.id - 1) !== last.id) return false;
    const signed = lastSigned(series);
    if (signature === undefined) {
      const nextHash = this.chains.isInSeries(rumor, signed?.rumor) ? signatures.nextHash(last) : undefined;
      const isLink = signatures.nextHash(rumor) !== undefined; // a plain rumor has no bytes to be hashed
      return isLink && nextHash !== undefined && areEqual(nextHash, signatures.hash(rumor));
    }
    return (
      signed?.signature !== undefined &&
      areEqual(signature.key, signed.signature.key) &&
      areEqual(signature.previousHash, signatures.hash(signed.rumor))
    );
  }

  /** The last signature that is valid vouches for all before it, and for what its own rumor announces. */
  private acceptGenuine(series: Arrival[]): void {
    this.refuseForged(series);
    const [first] = series;
    if (first === undefined) return;
    if (first.signature !== undefined && this.chains.contradicts(first.rumor.origin, first.signature))
      series.forEach((each) => this.refuse(each, 'forked'));
    else series.forEach((each) => this.accept(each));
  }

  /** Takes those behind the last valid signature out of a series. Without one, those are left that the chain has announced. */
  private refuseForged(series: Arrival[]): void {
    for (let at = series.length - 1; at >= 0; at--) {
      const each = series[at] as Arrival;
      if (each.signature === undefined) continue;
      if (this.isGenuine(each)) return;
      series.splice(at).forEach((forged) => this.refuse(forged, 'forged'));
    }
  }

  private accept({ rumor, from, signature }: Arrival): void {
    const origin = this.rumors.meet(rumor.origin, from);
    if (origin === undefined) return this.handler.refuse(rumor, from, 'origins-full');
    this.passRouteRumors(origin, rumor.id);
    this.link(rumor, signature);
    this.handler.handle(rumor, from);
  }

  /** Makes an id the next of its origin: all that is missing before it are route rumors. One datagram can show any number of these. */
  private passRouteRumors(origin: Origin, id: number): void {
    const passed = Math.max(0, id - origin.nextId);
    this.vouchedIds = Math.min(LIMITS.impliedRouteRumors, this.vouchedIds + IDS_PER_RUMOR);
    if (passed <= this.vouchedIds) this.vouchedIds -= passed;
    else this.rumors.noteVouched(origin, id);
    origin.passRouteRumors(id);
  }

  /** Makes an accepted rumor the end of its origin's chain. */
  private link(rumor: Rumor, signature: RumorSignature | undefined): void {
    if (signature !== undefined) this.chains.bind(rumor.origin, signature.key, signature.runId);
    this.chains.extend(rumor, signature);
    this.chains.compact(rumor.origin);
  }

  /** Checks a rumor whose id is held. If it says something else, its origin has forked, or has lost its memory. */
  private checkOld(arrival: Arrival): void {
    const { rumor, from, signature } = arrival;
    const origin = this.rumors.find(rumor.origin);
    const held = origin?.get(rumor.id);
    if (origin === undefined || held === undefined || held.text === rumor.text) return this.handler.handle(rumor, from);
    const isLost = origin.isLost(rumor) && (this.isGenuine(arrival) || this.isNamedBefore(rumor, origin));
    if (isLost) return this.handler.handle(rumor, from);
    if (signature === undefined) return this.refuse(arrival, 'unsigned');
    if (!this.isGenuine(arrival)) return this.refuse(arrival, 'forged');
    const signed = this.chains.findSigned(origin.voucherOf(held) ?? held, origin);
    if (signed !== undefined && this.signatures.read(signed)?.runId === signature.runId)
      return this.refuse(arrival, 'forked');
    if (held.text === '') this.link(rumor, signature); // it replaces a route rumor
    this.handler.handle(rumor, from);
  }

  /** Whether the text before it has its hash. */
  private isNamedBefore(rumor: Rumor, origin: Origin): boolean {
    const before = origin.get(rumor.id - 1);
    const hash = before && this.signatures.nextHash(before);
    return hash !== undefined && areEqual(hash, this.signatures.hash(rumor));
  }

  private isGenuine({ rumor, signature }: Arrival): boolean {
    return (
      signature !== undefined &&
      this.chains.isKeyOf(rumor.origin, signature.key) &&
      this.signatures.isValid(rumor, signature)
    );
  }

  private refuse({ rumor, from }: Arrival, reason: DropReason): void {
    this.handler.refuse(rumor, from, reason);
  }
}

/** What a signed rumor adds to `impliedRouteRumors`. */
const IDS_PER_RUMOR = 8;

function lastOf(series: readonly Arrival[]): Arrival {
  return series[series.length - 1] as Arrival;
}

function lastSigned(series: readonly Arrival[]): Arrival | undefined {
  for (let at = series.length - 1; at >= 0; at--) if (series[at]?.signature !== undefined) return series[at];
  return undefined;
}

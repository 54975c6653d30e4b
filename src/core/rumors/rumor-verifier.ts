// Verifies the signatures of received rumors. See signatures.ts for how an origin's rumors are linked by hashes.
//
// Rumors are collected during an event-loop iteration and verified together when it ends. Each signed rumor contains
// the hash of the previous signed rumor. Each unsigned rumor is authenticated by the rumor before it, which contains
// its hash. Checking the last signature is therefore enough to authenticate a whole batch of linked rumors.
//
// Invariant: a rumor is accepted only if all of its bytes are authenticated, so any peer that has the preceding rumors
// can verify it too.

import { bytesEqual } from '../hashing/hash.js';
import { hasSameContent } from '../protocol/content.js';
import { nodeNameOf } from '../protocol/epoch.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type Rumor, rumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Origin } from './origin.js';
import type { RumorStore } from './rumor-store.js';
import type { RumorSignature, SignatureChains, SignatureScheme } from './signatures.js';

/** A received rumor that is waiting for verification. */
interface Arrival {
  readonly rumor: Rumor;
  readonly from: Peer;
  readonly signature: RumorSignature | undefined;
}

interface RumorHandler {
  /** Processes a verified rumor in the same way as a rumor that needs no signature. */
  handle(rumor: Rumor, from: Peer): void;
  /** Holds a verified rumor if it must wait for its origin's previous epoch. Returns whether the rumor is held. */
  hold(rumor: Rumor, from: Peer): boolean;
  refuse(rumor: Rumor, from: Peer, reason: DropReason): void;
}

/** Verifies received rumors in batches and passes them to a `RumorHandler`. */
export class RumorVerifier {
  /** The rumors received in the current event-loop iteration, by origin. */
  private arrivals = new Map<string, Arrival[]>();
  /**
   * Number of route rumors that this node may still reconstruct for peers that do not verify signatures. A signed rumor
   * can skip IDs, but such peers need one route rumor for each skipped ID. See `LIMITS.impliedRouteRumors`.
   */
  private impliedIdBudget: number = LIMITS.impliedRouteRumors;

  constructor(
    private readonly signatures: SignatureScheme,
    private readonly chains: SignatureChains,
    private readonly rumors: RumorStore,
    private readonly handler: RumorHandler,
  ) {}

  /**
   * Queues a rumor for verification and returns undefined. If the rumor needs no verification, returns it instead.
   *
   * If an origin's first rumor was unsigned, even a route rumor, its later rumors are treated as unsigned too.
   * Otherwise, an attacker could silence the origin by signing one rumor in its name. Any signature is removed from
   * such rumors, so that other nodes do not associate the attacker's key with the origin either.
   */
  receive(received: Rumor, from: Peer): Rumor | undefined {
    const signature = this.signatures.read(received);
    if (!this.chains.mustBeSigned(received.origin)) {
      if (signature === undefined) return received;
      if (this.hasUnsignedRumors(received.origin))
        return rumor(received.origin, received.id, received.text, undefined, received.cluster);
    }
    const arrival = { rumor: received, from, signature };
    const others = this.arrivals.get(received.origin);
    if (others === undefined) this.arrivals.set(received.origin, [arrival]);
    else others.push(arrival);
    return undefined;
  }

  /** Returns whether the node of an origin that is not bound to a key has published a rumor, in any epoch. */
  private hasUnsignedRumors(name: string): boolean {
    // Evicted messages and a reference node's route rumors leave only a route, and a removed origin leaves only a
    // tombstone. A gap alone proves nothing.
    for (const origin of this.rumors.epochs?.originsOf(nodeNameOf(name)) ?? [this.rumors.find(name)]) {
      if (origin === undefined) continue;
      if (origin.nextId > origin.firstRetainedId || origin.nextHop !== undefined || origin.wasRemoved) return true;
    }
    return false;
  }

  get hasPending(): boolean {
    return this.arrivals.size > 0;
  }

  /** Verifies all queued rumors. */
  verifyPending(): void {
    const { arrivals } = this;
    this.arrivals = new Map();
    for (let rest of arrivals.values()) {
      while (rest.length > 0) rest = this.checkAll(rest);
    }
  }

  /** Returns whether an origin's signatures are checked against a key that this node already has. */
  isKeyKnown(name: string): boolean {
    return this.chains.mustBeSigned(name);
  }

  /** Returns whether an origin signs its rumors, given the anchors that peers have offered for it. */
  isSigned(name: string, anchors: readonly Rumor[]): boolean {
    const { signatures } = this;
    if (this.chains.mustBeSigned(name)) return true;
    if (this.hasUnsignedRumors(name)) return false;
    return anchors.some((anchor) => (signatures.read(anchor) ?? signatures.nextHash(anchor)) !== undefined);
  }

  /**
   * Returns whether the rumor itself carries a valid signature, so that it can be verified without the hash chain. A
   * forged signature is reported as a dropped rumor.
   */
  checkAnchor(rumor: Rumor, from: Peer): boolean {
    const arrival = { rumor, from, signature: this.signatures.read(rumor) };
    if (this.isGenuine(arrival)) return true;
    if (arrival.signature !== undefined) this.refuse(arrival, 'forged');
    return false;
  }

  /**
   * Restarts an origin's hash chain after a gap, at a rumor that passed `checkAnchor`.
   *
   * @param isWanted Whether to accept the rumor. If false, the rumor is the last one in the gap.
   */
  restartChain(rumor: Rumor, from: Peer, isWanted: boolean): void {
    const signature = this.signatures.read(rumor) as RumorSignature;
    (this.rumors.find(rumor.origin) as Origin).isSigned = true;
    this.chains.restart(rumor.origin, signature);
    if (isWanted) this.checkSeries([{ rumor, from, signature }], []);
    else this.link(rumor, signature);
  }

  /**
   * Verifies one origin's rumors in order, stopping after the first batch of rumors that are linked by hashes. Returns
   * the remaining rumors.
   */
  private checkAll(arrivals: readonly Arrival[]): Arrival[] {
    const nextId = this.rumors.find((arrivals[0] as Arrival).rumor.origin)?.nextId ?? 1;
    for (const [index, arrival] of arrivals.entries()) {
      const { rumor, from, signature } = arrival;
      if (rumor.id < nextId) this.checkOld(arrival);
      else if (signature === undefined && this.signatures.nextHash(rumor) === undefined)
        this.refuse(arrival, 'unsigned');
      else if (signature === undefined && rumor.id === nextId && !this.chains.announces(rumor))
        this.refuse(arrival, 'forged');
      else if ((signature?.previousId ?? rumor.id - 1) < nextId)
        return this.checkSeries([arrival], arrivals.slice(index + 1));
      else this.handler.handle(rumor, from); // An earlier message is missing, so the handler only buffers this rumor.
    }
    return [];
  }

  /**
   * Verifies a rumor that may be its origin's next rumor, together with its successors from `arrivals` and the reorder
   * buffer. Returns the rumors that are not part of this batch.
   */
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
      // Only rumors that embed the hash of their successor are guaranteed to keep their original bytes, which are
      // needed to compute the rumor's own hash.
      const isLink = signatures.nextHash(rumor) !== undefined;
      return isLink && nextHash !== undefined && bytesEqual(nextHash, signatures.hash(rumor));
    }
    return (
      signed?.signature !== undefined &&
      bytesEqual(signature.key, signed.signature.key) &&
      bytesEqual(signature.previousHash, signatures.hash(signed.rumor))
    );
  }

  /**
   * Accepts the authentic rumors of a batch. The last valid signature authenticates all earlier rumors, as well as the
   * unsigned rumors that are linked to it by hashes.
   */
  private acceptGenuine(series: Arrival[]): void {
    this.refuseForged(series);
    const [first] = series;
    if (first === undefined) return;
    if (first.signature !== undefined && this.chains.contradicts(first.rumor.origin, first.signature))
      series.forEach((each) => this.refuse(each, 'forked'));
    // The rumors that follow a held rumor are out of order, so the handler only buffers them.
    else if (this.handler.hold(first.rumor, first.from))
      for (const { rumor, from } of series.slice(1)) this.handler.handle(rumor, from);
    else series.forEach((each) => this.accept(each));
  }

  /**
   * Checks the signatures of a batch from last to first until one is valid. Each rumor with an invalid signature is
   * rejected and removed from the batch, together with all later rumors. If no signature is valid, only the rumors that
   * an already accepted signature authenticates remain.
   */
  private refuseForged(series: Arrival[]): void {
    for (let index = series.length - 1; index >= 0; index--) {
      const each = series[index] as Arrival;
      if (each.signature === undefined) continue;
      if (this.isGenuine(each)) return;
      series.splice(index).forEach((forged) => this.refuse(forged, 'forged'));
    }
  }

  private accept({ rumor, from, signature }: Arrival): void {
    const origin = this.rumors.getOrAddOrigin(rumor.origin, from);
    if (origin === undefined) return this.handler.refuse(rumor, from, 'origins-full');
    origin.isSigned = true;
    this.skipRouteRumors(origin, rumor.id);
    this.link(rumor, signature);
    this.handler.handle(rumor, from);
  }

  /**
   * Advances an origin's next ID to `id` and treats the skipped IDs as route rumors. A single signed rumor can skip any
   * number of IDs. If there are more than the budget allows, they are recorded as a range and must be fetched before
   * they are sent to peers (see `ImpliedRangeFetcher`).
   */
  private skipRouteRumors(origin: Origin, id: number): void {
    const skipped = Math.max(0, id - origin.nextId);
    this.impliedIdBudget = Math.min(LIMITS.impliedRouteRumors, this.impliedIdBudget + IDS_PER_RUMOR);
    if (skipped <= this.impliedIdBudget) this.impliedIdBudget -= skipped;
    else this.rumors.extendImpliedRange(origin, id);
    origin.skipRouteRumors(id);
  }

  /** Makes an accepted rumor the head of its origin's hash chain. */
  private link(rumor: Rumor, signature: RumorSignature | undefined): void {
    if (signature !== undefined) this.chains.bind(rumor.origin, signature.key, signature.runId);
    this.chains.extend(rumor, signature);
    this.chains.compact(rumor.origin);
  }

  /**
   * Verifies a rumor that has the same ID as a stored rumor. If the payloads differ, the origin has either signed two
   * conflicting rumors or lost its state.
   */
  private checkOld(arrival: Arrival): void {
    const { rumor, from, signature } = arrival;
    const origin = this.rumors.find(rumor.origin);
    const stored = origin?.getRecent(rumor.id);
    if (origin === undefined || stored === undefined || hasSameContent(stored, rumor))
      return this.handler.handle(rumor, from);
    const isLost = origin.isLost(rumor) && (this.isGenuine(arrival) || this.isAnnouncedByPredecessor(rumor, origin));
    if (isLost) return this.handler.handle(rumor, from);
    if (signature === undefined) return this.refuse(arrival, 'unsigned');
    if (!this.isGenuine(arrival)) return this.refuse(arrival, 'forged');
    const signed = this.chains.findSigned(origin.findCoveringRumor(stored) ?? stored, origin);
    if (signed !== undefined && this.signatures.read(signed)?.runId === signature.runId)
      return this.refuse(arrival, 'forked');
    if (stored.text === '') this.link(rumor, signature); // The message replaces a route rumor.
    this.handler.handle(rumor, from);
  }

  /** Returns whether the previous stored rumor contains the hash of this rumor. */
  private isAnnouncedByPredecessor(rumor: Rumor, origin: Origin): boolean {
    const before = origin.getRecent(rumor.id - 1);
    const hash = before && this.signatures.nextHash(before);
    return hash !== undefined && bytesEqual(hash, this.signatures.hash(rumor));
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

/**
 * Number of skipped IDs that each verified rumor adds to the allowance in `RumorVerifier.impliedIdBudget`. Eight route
 * rumors are about as large as one signed rumor.
 */
const IDS_PER_RUMOR = 8;

function lastOf(series: readonly Arrival[]): Arrival {
  return series[series.length - 1] as Arrival;
}

function lastSigned(series: readonly Arrival[]): Arrival | undefined {
  for (let index = series.length - 1; index >= 0; index--)
    if (series[index]?.signature !== undefined) return series[index];
  return undefined;
}

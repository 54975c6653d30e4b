import { fingerprint } from '../hashing/fingerprint.js';
import { QUESTION_BYTES } from '../peers/strangers.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import {
  Capability,
  type Fingerprints,
  fingerprintStatus,
  type RangeFingerprint,
  type Status,
} from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { indexAfter } from '../rumors/vector.js';
import { type Dissemination, type Parts, wholeVector } from './dissemination.js';

/**
 * Anti-entropy: sends this node's vector to a random peer every period, which finds whatever mongering missed. It draws from the node's own
 * random generator, not from a fork, because every node has anti-entropy and a generator takes memory a million times.
 */
export class AntiEntropy implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** Not picked twice in a row: of two neighbors, each gets the vector within two periods. */
  private lastPeer: Peer | undefined = undefined;

  constructor(
    private readonly parts: Parts,
    private readonly node: MaintainedNode,
  ) {
    const { context, settings } = parts;
    const first = Math.ceil(context.random.fraction() * settings.antiEntropy);
    if (settings.antiEntropy > 0) context.timers.arm(this, context.now + first);
  }

  fire(now: number): void {
    const { antiEntropy, antiEntropyJitter } = this.parts.settings;
    const wait = antiEntropy * (1 + antiEntropyJitter * (2 * this.parts.context.random.fraction() - 1));
    this.parts.context.timers.arm(this, now + Math.ceil(wait));
    const { dissemination } = this.node;
    dissemination?.tidy();
    const silentPeer = dissemination?.missed();
    const isDone =
      this.parts.rumors.losses === undefined && dissemination?.hasSentVectorSince?.(now - antiEntropy) === true;
    if (isDone) return silentPeer === undefined ? undefined : this.sendVector(silentPeer);
    const peer = this.parts.peers.pick(this.lastPeer) ?? this.lastPeer;
    if (silentPeer !== undefined && silentPeer !== peer) this.sendVector(silentPeer);
    if (peer === undefined || !this.parts.peers.has(peer)) return;
    this.lastPeer = peer;
    this.sendVector(peer);
  }

  /**
   * Sends the vector to a peer: as a fingerprint, where it is large and the peer reads that. Then asks for lost texts. A peer that reads no parts of vectors gets
   * only the question, which is a whole one.
   */
  sendVector(peer: Peer): void {
    const { context, peers, vector, rumors } = this.parts;
    if (peers.roomFor(peer) < QUESTION_BYTES) return;
    const lost = rumors.pickLost();
    const readsParts = peers.can(peer, Capability.bundles);
    if (readsParts && !vector.fits(SMALL_VECTOR_BYTES)) this.node.reconciliation.start(peer);
    else if (readsParts || lost.length === 0) context.outbox.send(wholeVector(this.parts, peer), peer);
    if (lost.length === 0) return;
    const asked = readsParts ? vector.only(lost.map(({ want }) => want)) : wholeVector(this.parts, peer, lost);
    context.outbox.send(rumors.askForLost(asked), peer);
  }
}

interface MaintainedNode {
  /** Undefined while there is nothing to spread. */
  readonly dissemination: Dissemination | undefined;
  readonly reconciliation: Reconciliation;
}

/** Bytes of a vector that is as well sent whole: a datagram that every link carries in one piece. */
const SMALL_VECTOR_BYTES = 1_200;

/** Names `after < name <= upTo`; without `upTo`, all after `after`. */
interface NameRange {
  readonly after: string;
  readonly upTo: string | undefined;
}

/**
 * Compares large vectors in few bytes (range-based set reconciliation: Meyer 2022). A node sends the fingerprint of its vector. Where a peer has
 * another one, it answers with those of parts of it, and so on in turn, until the parts are small enough to be listed in an ordinary Status.
 *
 * Invariant: an answer speaks of smaller ranges than what it answers, so an exchange ends.
 */
export class Reconciliation {
  private readonly sums: VectorSums;
  /** What each peer has cost in this period, in bytes of answers. */
  private readonly costs = new Map<Peer, number>();
  private periodEndsAt = 0;

  constructor(private readonly parts: Parts) {
    this.sums = new VectorSums(parts.rumors);
  }

  /** Sends the fingerprint of the whole vector. */
  start(peer: Peer): void {
    const { context, vector } = this.parts;
    const salt = context.random.next();
    const whole = this.describe('', undefined, this.sums.find('', undefined), salt);
    context.outbox.send(fingerprintStatus({ salt, ranges: [whole] }, vector.capabilities), peer);
  }

  /**
   * Answers the fingerprints of a peer where they differ from this node's. Returns whether all are the same. Any new salt makes this node hash its
   * whole vector, so nothing is compared for a peer that has had its share of this period, nor for a stranger.
   */
  compare({ salt, ranges }: Fingerprints, from: Peer): boolean {
    if (this.parts.peers.isStranger(from) || this.bytesLeft(from) <= 0) return false;
    this.charge(from, LEAST_COST);
    const differing = ranges
      .slice(0, MOST_FINGERPRINTS)
      .filter(
        ({ after, upTo, fingerprint }) => this.sums.fingerprint(this.sums.find(after, upTo), salt) !== fingerprint,
      );
    if (differing.length === 0) return true;
    this.answer(this.rotate(differing), salt, from);
    return false;
  }

  /** Not always the same ranges come first: some differences stay, and must not use up the share of the others. */
  private rotate(ranges: readonly NameRange[]): readonly NameRange[] {
    if (ranges.length === 1) return ranges;
    const first = this.parts.context.random.below(ranges.length);
    return [...ranges.slice(first), ...ranges.slice(0, first)];
  }

  private answer(differing: readonly NameRange[], salt: number, to: Peer): void {
    const small: NameRange[] = [];
    const ranges: RangeFingerprint[] = [];
    for (const range of differing) {
      const indices = this.sums.find(range.after, range.upTo);
      if (indices.to - indices.from <= MOST_LISTED) addRange(small, range);
      else if (ranges.length + FAN_OUT <= MOST_FINGERPRINTS) ranges.push(...this.split(range, indices, salt));
    }
    if (ranges.length > 0) this.send(fingerprintStatus({ salt, ranges }, this.parts.vector.capabilities), to);
    for (const range of small) if (!this.list(range, to)) return;
  }

  /** Sends this node's entries of a range. Returns false where that was too much. */
  private list({ after, upTo }: NameRange, to: Peer): boolean {
    const part = this.parts.vector.part(after, upTo, this.parts.settings.maxStatusPartBytes);
    if (!this.send(part, to)) return false;
    const end = part.scope.kind === 'range' ? part.scope.upTo : upTo;
    return end === undefined || end === upTo || this.list({ after: end, upTo }, to);
  }

  /** Parts of about the same number of this node's origins. */
  private split({ after, upTo }: NameRange, { from, to }: IndexRange, salt: number): readonly RangeFingerprint[] {
    const { sorted } = this.parts.rumors;
    const indexOf = (part: number): number => from + Math.floor((part * (to - from)) / FAN_OUT);
    const nameBefore = (index: number): string => (sorted[index - 1] as Origin).name;
    return Array.from({ length: FAN_OUT }, (_, part) => {
      const indices = { from: indexOf(part), to: indexOf(part + 1) };
      const first = part === 0 ? after : nameBefore(indices.from);
      return this.describe(first, part === FAN_OUT - 1 ? upTo : nameBefore(indices.to), indices, salt);
    });
  }

  private describe(after: string, upTo: string | undefined, indices: IndexRange, salt: number): RangeFingerprint {
    return { after, upTo, fingerprint: this.sums.fingerprint(indices, salt) };
  }

  /** Returns false where the peer has had its share. */
  private send(answer: Status, to: Peer): boolean {
    const { outbox } = this.parts.context;
    if (this.bytesLeft(to) <= 0 || !outbox.send(answer, to)) return false;
    this.charge(to, Math.max(LEAST_COST, outbox.sizeOf(answer)));
    return true;
  }

  private charge(peer: Peer, bytes: number): void {
    this.costs.set(peer, (this.costs.get(peer) ?? 0) + bytes);
  }

  private bytesLeft(peer: Peer): number {
    const { context, settings } = this.parts;
    if (context.now >= this.periodEndsAt || this.costs.size > LIMITS.discoveredPeers) {
      this.costs.clear();
      this.periodEndsAt = context.now + (settings.antiEntropy || 1_000);
    }
    return PARTS_PER_PERIOD * settings.maxStatusPartBytes - (this.costs.get(peer) ?? 0);
  }
}

/** Adds a range to a list, and joins it with the one before where it follows on it. */
function addRange(ranges: NameRange[], range: NameRange): void {
  const last = ranges[ranges.length - 1];
  if (last !== undefined && last.upTo === range.after)
    ranges[ranges.length - 1] = { after: last.after, upTo: range.upTo };
  else ranges.push(range);
}

/** Origins up to which a range is listed: about a kilobyte, where fingerprints of its parts would take a third of one and another round. */
const MOST_LISTED = 64;

/** Parts of a range that is larger. */
const FAN_OUT = 16;

/** Of one Status; with the longest names they just fit a datagram. */
const MOST_FINGERPRINTS = 224;

/** Parts of a vector that a peer can draw in a period, by whatever fingerprints. */
const PARTS_PER_PERIOD = 2;

/** Bytes that a comparison and the smallest answer count as: many small datagrams are a burden, too. */
const LEAST_COST = 500;

/** The rumors of a node, as far as their vector goes. */
interface VectorSource {
  /** In code-unit order of their names. */
  readonly sorted: readonly Origin[];
  /** Grows with every change of the vector. */
  readonly version: number;
}

/** Indices of the first origin of a range and of the one after its last. */
interface IndexRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Fingerprints of ranges of a vector. The sums of the hashes of the first n entries are kept until the vector or the salt changes, and a range
 * is the difference of two of them.
 */
export class VectorSums {
  private sums = new Float64Array(1);
  private version = -1;
  private salt = 0;

  constructor(private readonly source: VectorSource) {}

  /** Of this node's origins, those with `after < name <= upTo`. */
  find(after: string, upTo: string | undefined): IndexRange {
    const { sorted } = this.source;
    const from = indexAfter(sorted, after);
    return { from, to: upTo === undefined ? sorted.length : Math.max(from, indexAfter(sorted, upTo)) };
  }

  fingerprint({ from, to }: IndexRange, salt: number): number {
    if (this.version !== this.source.version || this.salt !== salt) this.sum(salt);
    const [before, all] = [this.sums[from] as number, this.sums[to] as number];
    return all >= before ? all - before : all + (MODULUS - before);
  }

  private sum(salt: number): void {
    const { sorted, version } = this.source;
    if (this.sums.length <= sorted.length) this.sums = new Float64Array(Math.ceil(1.25 * sorted.length) + 1);
    let sum = 0;
    for (let at = 0; at < sorted.length; at++) {
      sum = add(sum, hashOf(sorted[at] as Origin, salt));
      this.sums[at + 1] = sum;
    }
    this.version = version;
    this.salt = salt;
  }
}

/** An origin of which nothing is held stands in no vector. */
function hashOf({ name, nextId }: Origin, salt: number): number {
  return nextId > 1 ? fingerprint(name, salt, salt ^ nextId) : 0;
}

/** Fingerprints are below this; so is every number on the way to them, because larger ones are not exact. */
const MODULUS = 2 ** 53;

function add(a: number, b: number): number {
  const room = MODULUS - a;
  return b >= room ? b - room : a + b;
}

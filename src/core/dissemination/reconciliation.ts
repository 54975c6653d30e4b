// Range-based set reconciliation of large version vectors (Meyer 2022, "Range-based set reconciliation"). See X18 to
// X20 in docs/reference/extensions.md. `Reconciliation` implements the exchange, and `VectorFingerprinter` computes its
// fingerprints.
//
// An attacker could choose origin names that make two different vectors collide, so the hash has a random salt. A node
// chooses a new salt whenever its vector has changed. The node that has accepted the attacker's origins last therefore
// uses a salt that the attacker did not know. While a large vector is unchanged, the node repeats its salt, so that
// neither the node nor its peers hash their vectors again.

import type { NodeComponents } from '../delivery/components.js';
import type { DeclinedOrigins } from '../delivery/declined-origins.js';
import { fingerprint } from '../hashing/fingerprint.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type Fingerprints, fingerprintPacket, type RangeFingerprint, type StatusContent } from '../protocol/packet.js';
import type { SecureRandom } from '../protocol/random.js';
import type { Origin } from '../rumors/origin.js';
import { indexOfOriginAfter } from '../rumors/version-vector.js';

/** The origin names for which `after < name <= upTo`. If `upTo` is undefined, the range has no upper bound. */
interface NameRange {
  readonly after: string;
  readonly upTo: string | undefined;
}

/**
 * Compares large version vectors with little traffic by range-based set reconciliation (Meyer 2022).
 *
 * A node sends the fingerprint of its version vector. If the peer's fingerprint differs, the peer replies with the
 * fingerprints of subranges. The two nodes alternate until the differing ranges are small enough to be listed in an
 * ordinary Status.
 *
 * Invariant: each reply covers smaller ranges than the packet that triggered it, so every exchange terminates.
 */
export class Reconciliation {
  private salts: SecureRandom | undefined;
  /** The salt of the latest exchange, the version of the vector for which it was chosen, and its number of uses. */
  private salt: { readonly value: number; readonly version: number; uses: number } | undefined;
  private readonly fingerprinter: VectorFingerprinter;
  /**
   * Bytes that each peer has used of its reply budget in the current anti-entropy period. A peer is charged for the
   * replies to its fingerprints, plus `MIN_COST_BYTES` for each comparison.
   */
  private readonly costs = new Map<Peer, number>();
  private periodEndsAt = 0;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: { readonly declined: DeclinedOrigins | undefined } },
  ) {
    this.fingerprinter = new VectorFingerprinter(parts.rumors);
  }

  /** Starts reconciling with a peer by sending it a fingerprint (hash) of the full version vector. */
  start(peer: Peer): void {
    const { context } = this.parts;
    this.excludeDeclined(peer);
    const salt = this.chooseSalt();
    const whole = this.describe('', undefined, this.fingerprinter.find('', undefined), salt);
    context.outbox.send(this.createPacket(salt, [whole]), peer);
  }

  private chooseSalt(): number {
    const { context, rumors } = this.parts;
    const isLarge = rumors.origins.length >= MIN_ORIGINS_TO_REPEAT_SALT;
    if (isLarge && this.salt?.version === rumors.version && this.salt.uses++ < MAX_SALT_USES) return this.salt.value;
    this.salts ??= context.secureRandom('salts');
    this.salt = { value: this.salts.next(), version: rumors.version, uses: 1 };
    return this.salt.value;
  }

  /**
   * Compares a peer's fingerprints with this node's and replies for the ranges that differ.
   *
   * Each new salt forces this node to hash its entire version vector. The comparison is therefore skipped for an
   * unvalidated peer and for a peer that has used up its budget for this period.
   *
   * @returns True if the fingerprints were compared and all of them match.
   */
  compare({ salt, ranges }: Fingerprints, from: Peer): boolean {
    if (this.parts.peers.isUnvalidated(from) || this.bytesLeft(from) <= 0) return false;
    this.charge(from, MIN_COST_BYTES);
    this.excludeDeclined(from);
    const differing = ranges
      .slice(0, MAX_FINGERPRINTS)
      .filter(
        ({ after, upTo, fingerprint }) =>
          this.fingerprinter.fingerprint(this.fingerprinter.find(after, upTo), salt) !== fingerprint,
      );
    if (differing.length === 0) return true;
    this.reply(this.rotate(differing), salt, from);
    return false;
  }

  /** Leaves the origins that a peer has removed out of the following fingerprints. */
  private excludeDeclined(peer: Peer): void {
    const { declined } = this.node.delivery;
    this.fingerprinter.exclude(declined?.hasToken(peer) ? (origin) => declined.covers(peer, origin) : undefined);
  }

  private createPacket(salt: number, ranges: readonly RangeFingerprint[]): StatusContent {
    const { mode, vector } = this.parts;
    return fingerprintPacket({ salt, ranges, declineToken: mode.declineToken }, vector.capabilities);
  }

  /**
   * Rotates the list of ranges by a random offset. Replies to a peer are rate-limited, so with a fixed order, a few
   * ranges that never converge could starve the ranges after them.
   */
  private rotate(ranges: readonly NameRange[]): readonly NameRange[] {
    if (ranges.length === 1) return ranges;
    const first = this.parts.context.random.below(ranges.length);
    return [...ranges.slice(first), ...ranges.slice(0, first)];
  }

  private reply(differing: readonly NameRange[], salt: number, to: Peer): void {
    const small: NameRange[] = [];
    const ranges: RangeFingerprint[] = [];
    for (const range of differing) {
      const indices = this.fingerprinter.find(range.after, range.upTo);
      if (indices.to - indices.from <= MAX_LISTED_ORIGINS) addRange(small, range);
      else if (ranges.length + SUBRANGE_COUNT <= MAX_FINGERPRINTS) ranges.push(...this.split(range, indices, salt));
    }
    if (ranges.length > 0) this.send(this.createPacket(salt, ranges), to);
    for (const range of small) if (!this.list(range, to)) return;
  }

  /**
   * Sends this node's version vector entries for a range of origins. Returns false if the limit on replies to the peer
   * was reached before all entries were sent.
   */
  private list({ after, upTo }: NameRange, to: Peer): boolean {
    const part = this.parts.vector.part(after, upTo, this.parts.settings.maxStatusPartBytes);
    if (!this.send(part, to)) return false;
    const end = part.scope.kind === 'range' ? part.scope.upTo : upTo;
    return end === undefined || end === upTo || this.list({ after: end, upTo }, to);
  }

  /** Splits a range into subranges that contain about the same number of this node's origins. */
  private split({ after, upTo }: NameRange, { from, to }: IndexRange, salt: number): readonly RangeFingerprint[] {
    const { sorted } = this.parts.rumors;
    const indexOf = (part: number): number => from + Math.floor((part * (to - from)) / SUBRANGE_COUNT);
    const nameBefore = (index: number): string => (sorted[index - 1] as Origin).name;
    return Array.from({ length: SUBRANGE_COUNT }, (_, part) => {
      const indices = { from: indexOf(part), to: indexOf(part + 1) };
      const first = part === 0 ? after : nameBefore(indices.from);
      return this.describe(first, part === SUBRANGE_COUNT - 1 ? upTo : nameBefore(indices.to), indices, salt);
    });
  }

  private describe(after: string, upTo: string | undefined, indices: IndexRange, salt: number): RangeFingerprint {
    return { after, upTo, fingerprint: this.fingerprinter.fingerprint(indices, salt) };
  }

  /** Sends a reply and counts its size toward the peer's rate limit. Returns false if the reply was not sent. */
  private send(reply: StatusContent, to: Peer): boolean {
    const { outbox } = this.parts.context;
    if (this.bytesLeft(to) <= 0 || !outbox.send(reply, to)) return false;
    this.charge(to, Math.max(MIN_COST_BYTES, outbox.sizeOf(reply)));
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
    return MAX_PARTS_PER_PERIOD * settings.maxStatusPartBytes - (this.costs.get(peer) ?? 0);
  }
}

/** Appends a range to a list, merging it with the last range if the two are adjacent. */
function addRange(ranges: NameRange[], range: NameRange): void {
  const last = ranges[ranges.length - 1];
  if (last !== undefined && last.upTo === range.after)
    ranges[ranges.length - 1] = { after: last.after, upTo: range.upTo };
  else ranges.push(range);
}

/**
 * Maximum number of origins in a range for which `Reconciliation` sends the version vector entries themselves. For a
 * larger range, it sends the fingerprints of subranges. The entries take about 1 KB. The fingerprints take a third of
 * that, but need another round trip.
 */
const MAX_LISTED_ORIGINS = 64;

/** Number of origins from which a node repeats its salt. A smaller vector is cheap to hash. */
const MIN_ORIGINS_TO_REPEAT_SALT = 32;

/** Maximum number of exchanges with one salt. It bounds the effect of a collision if the peer starts no exchanges. */
const MAX_SALT_USES = 64;

/** Maximum number of salts for which `VectorFingerprinter` caches the fingerprint of the whole vector. */
const MAX_CACHED_SALTS = 32;

/** Number of subranges into which `Reconciliation` splits a large range of origins whose fingerprints differ. */
const SUBRANGE_COUNT = 16;

/**
 * Maximum number of fingerprints in one Status, chosen so that the Status fits in a datagram even with the longest
 * names.
 */
const MAX_FINGERPRINTS = 224;

/**
 * Limit on the data that `Reconciliation` sends in reply to one peer per anti-entropy period, as a multiple of
 * `maxStatusPartBytes`.
 */
const MAX_PARTS_PER_PERIOD = 2;

/**
 * Minimum cost of comparing fingerprints or sending a reply, in bytes. `Reconciliation` limits the total cost per peer
 * in each anti-entropy period. Without a minimum, a peer could trigger many small datagrams and still stay within that
 * limit.
 */
const MIN_COST_BYTES = 500;

/** The view of a node's version vector that `VectorFingerprinter` needs. */
interface VectorSource {
  /** The origins, sorted by name in UTF-16 code unit order. */
  readonly sorted: readonly Origin[];
  /** Counter that increases whenever the version vector changes. */
  readonly version: number;
}

/** A half-open range `[from, to)` of indices into the sorted origins. */
interface IndexRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Computes fingerprints for ranges of a version vector.
 *
 * The class caches prefix sums of the entry hashes until the vector or the salt changes. The fingerprint of a range is
 * the difference of two prefix sums. Each peer repeats its own salt, so the class also caches the fingerprint of a large,
 * whole vector for several salts.
 */
export class VectorFingerprinter {
  private sums = new Float64Array(1);
  private version = -1;
  private salt = 0;
  private wholes: { readonly version: number; readonly bySalt: Map<number, number> } | undefined;
  private isExcluded: ((origin: Origin) => boolean) | undefined;

  constructor(private readonly source: VectorSource) {}

  /** Selects the origins that later fingerprints leave out. */
  exclude(isExcluded: ((origin: Origin) => boolean) | undefined): void {
    if (isExcluded !== this.isExcluded) this.version = -1;
    this.isExcluded = isExcluded;
  }

  /** Returns the index range of the origins for which `after < name <= upTo`. */
  find(after: string, upTo: string | undefined): IndexRange {
    const { sorted } = this.source;
    const from = indexOfOriginAfter(sorted, after);
    return { from, to: upTo === undefined ? sorted.length : Math.max(from, indexOfOriginAfter(sorted, upTo)) };
  }

  fingerprint(range: IndexRange, salt: number): number {
    const { sorted, version } = this.source;
    const isWhole = range.to - range.from === sorted.length && this.isExcluded === undefined;
    if (!isWhole || sorted.length < MIN_ORIGINS_TO_REPEAT_SALT) return this.compute(range, salt);
    if (this.wholes?.version !== version || this.wholes.bySalt.size >= MAX_CACHED_SALTS)
      this.wholes = { version, bySalt: new Map() };
    const whole = this.wholes.bySalt.get(salt) ?? this.compute(range, salt);
    this.wholes.bySalt.set(salt, whole);
    return whole;
  }

  private compute({ from, to }: IndexRange, salt: number): number {
    if (this.version !== this.source.version || this.salt !== salt) this.sum(salt);
    const [before, all] = [this.sums[from] as number, this.sums[to] as number];
    return all >= before ? all - before : all + (MODULUS - before);
  }

  private sum(salt: number): void {
    const { sorted, version } = this.source;
    if (this.sums.length <= sorted.length) this.sums = new Float64Array(Math.ceil(1.25 * sorted.length) + 1);
    let sum = 0;
    for (let at = 0; at < sorted.length; at++) {
      const origin = sorted[at] as Origin;
      if (!this.isExcluded?.(origin)) sum = add(sum, hashOf(origin, salt));
      this.sums[at + 1] = sum;
    }
    this.version = version;
    this.salt = salt;
  }
}

/** Hashes one version vector entry. An origin that does not appear in the vector hashes to 0. */
function hashOf({ name, nextId, isAdvertised }: Origin, salt: number): number {
  return isAdvertised ? fingerprint(name, salt, salt ^ nextId) : 0;
}

/**
 * Modulus of the fingerprint arithmetic. Intermediate results must also stay below 2^53, because larger integers are
 * not exact in JavaScript.
 */
const MODULUS = 2 ** 53;

function add(a: number, b: number): number {
  const headroom = MODULUS - a;
  return b >= headroom ? b - headroom : a + b;
}

// Two estimates that tune the tree strategy to the network (see ../tree.ts): how far a rumor has spread, and how often
// parents fail to deliver.

import type { Random } from '../../protocol/random.js';

/**
 * Decides which neighbors receive an origin's first rumors, before the origin's broadcast tree has formed (X14 in
 * docs/reference/extensions.md).
 *
 * A node that is close to the origin sends the rumor to most of its neighbors, because few nodes have it yet. The node
 * estimates what counts as close from its distances to all known origins.
 */
export class FirstRumors {
  /** Histogram of the known origins, indexed by their distance in hops. */
  private readonly counts: number[] = [];
  private total = 0;

  /** Records the distance to a new origin, in hops. */
  addOrigin(hops: number): void {
    this.counts[hops] = (this.counts[hops] ?? 0) + 1;
    this.total++;
  }

  /**
   * Randomly decides whether to send the rumor to one neighbor.
   *
   * @param hops Number of hops that the rumor has traveled. If 0 (unknown), one neighbor receives the rumor on average.
   * @param neighbors Number of candidate neighbors.
   * @param copies Number of copies that each node needs, which is greater than 1 on lossy links.
   */
  shouldSend(random: Random, hops: number, neighbors: number, copies: number): boolean {
    if (hops === 0) return random.chance(1 / neighbors);
    const fraction =
      (this.fractionBeyond(hops) * copies - LOW_MISSING_FRACTION) / (HIGH_MISSING_FRACTION - LOW_MISSING_FRACTION);
    return random.chance(Math.min(1, fraction) * Math.min(1, MAX_FIRST_RUMOR_FAN_OUT / neighbors));
  }

  /**
   * Returns the fraction of origins that are more than `hops` hops away. This approximates the fraction of nodes that
   * are still missing a rumor after that many hops.
   */
  private fractionBeyond(hops: number): number {
    let within = 0;
    for (let at = 1; at <= hops; at++) within += this.counts[at] ?? 0;
    return (this.total - within + PRIOR_WEIGHT * PRIOR_FRACTION) / (this.total + PRIOR_WEIGHT);
  }
}

/**
 * If at least this fraction of nodes is estimated to be missing a rumor, `FirstRumors` forwards the rumor with the
 * highest probability.
 */
const HIGH_MISSING_FRACTION = 0.32;
/**
 * If at most this fraction of nodes is estimated to be missing a rumor, `FirstRumors` does not forward the rumor. The
 * remaining nodes request it instead.
 */
const LOW_MISSING_FRACTION = 0.12;

/**
 * Maximum average number of neighbors to which a node forwards a rumor before the origin's broadcast tree has formed.
 */
const MAX_FIRST_RUMOR_FAN_OUT = 4;

/**
 * Initial estimate of the fraction of origins that are beyond a given distance. The estimate counts as much as
 * `PRIOR_WEIGHT` observed origins.
 */
const PRIOR_FRACTION = 0.7;
const PRIOR_WEIGHT = 2;

/**
 * Estimates the fraction of recent rumors that this node's parents in the broadcast trees failed to deliver. The
 * estimate determines how many additional neighbors are asked to send each rumor.
 */
export class LossEstimate {
  private fraction = 0;
  private count = 0;

  record(isLost: boolean): void {
    this.count++;
    this.fraction +=
      ((isLost ? 1 : 0) - this.fraction) / Math.min(LOSS_WINDOW_RUMORS, this.count + INITIAL_LOSS_WEIGHT);
  }

  /**
   * Number of additional neighbors that must send each rumor so that at most `TARGET_LATE_RATE` of the rumors are lost
   * on all paths.
   */
  get extraParents(): number {
    let extra = 0;
    if (this.fraction >= NEGLIGIBLE_LOSS_RATE)
      for (let late = this.fraction; late > TARGET_LATE_RATE && extra < MAX_EXTRA_PARENTS; late *= this.fraction)
        extra++;
    return extra;
  }
}

/** Approximate number of recent rumors that the moving average of the loss rate covers. */
const LOSS_WINDOW_RUMORS = 32;
/**
 * The loss estimate starts as if this many rumors had arrived without loss, so that one early loss does not dominate
 * it.
 */
const INITIAL_LOSS_WEIGHT = 4;

/**
 * Loss rate below which a node does not ask additional neighbors to send each rumor. It simply requests the few lost
 * rumors.
 */
const NEGLIGIBLE_LOSS_RATE = 0.03;

/** Acceptable fraction of rumors that do not arrive through the broadcast tree and must be requested. */
const TARGET_LATE_RATE = 0.01;

/**
 * Maximum number of neighbors, besides the parent, that are asked to send each rumor. At loss rates of around 50%, more
 * copies would only increase the loss.
 */
const MAX_EXTRA_PARENTS = 3;

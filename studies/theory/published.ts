/**
 * Results for the "blind, coin" variant with 1,000 sites, from table 2 of Demers et al. 1987, "Epidemic algorithms for
 * replicated database maintenance".
 */
export const DEMERS = [
  { k: 1, residue: 0.96, traffic: 0.04 },
  { k: 2, residue: 0.2, traffic: 1.6 },
  { k: 3, residue: 0.06, traffic: 2.8 },
  { k: 4, residue: 0.021, traffic: 3.9 },
  { k: 5, residue: 0.008, traffic: 4.9 },
] as const;

/** Expected means and tolerances for the default coin-flip probability (k = 2). Traffic excludes Status packets. */
export const DEFAULT_COIN_EXPECTED = {
  residue: 0.204,
  residueError: 0.006,
  traffic: 1.59,
  trafficError: 0.03,
} as const;

/** Returns the probability that a site continues mongering after each transmission, for the paper's parameter k. */
export function continueProbability(k: number): number {
  return 1 - 1 / k;
}

/**
 * Results for the "feedback, counter" variant, from table 1 of Demers et al. 1987. `last` is the number of cycles until
 * the last site receives the update.
 */
export const DEMERS_COUNTER = [
  { k: 1, residue: 0.18, traffic: 1.7, last: 16.8 },
  { k: 2, residue: 0.037, traffic: 3.3, last: 16.9 },
  { k: 3, residue: 0.011, traffic: 4.5, last: 17.4 },
  { k: 4, residue: 0.0036, traffic: 5.6, last: 17.5 },
  { k: 5, residue: 0.0012, traffic: 6.7, last: 17.7 },
] as const;

/**
 * Returns the approximate number of rounds that push-pull needs to reach all n nodes of a complete graph.
 *
 * Karp et al. 2000, "Randomized rumor spreading", prove log3 n + O(ln ln n). Doerr and Kostrygin 2017, "Randomized
 * rumor spreading revisited", refine this to log3 n + log2 ln n + O(1).
 */
export function pushPullRounds(nodes: number): number {
  return Math.log(nodes) / Math.log(3) + Math.log2(Math.log(nodes));
}

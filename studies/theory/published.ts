/** Demers et al. 1987, "Epidemic algorithms for replicated database maintenance", table 2: blind coin, 1,000 sites. */
export const DEMERS = [
  { k: 1, residue: 0.96, traffic: 0.04 },
  { k: 2, residue: 0.2, traffic: 1.6 },
  { k: 3, residue: 0.06, traffic: 2.8 },
  { k: 4, residue: 0.021, traffic: 3.9 },
  { k: 5, residue: 0.008, traffic: 4.9 },
] as const;

/** What the mean over many runs at k = 2 must be, Statuses not counted: the exact process, and half the width of what is accepted. */
export const COURSE = { residue: 0.204, residueError: 0.006, traffic: 1.59, trafficError: 0.03 } as const;

/** A site goes on with this chance after each copy that it has sent. */
export function coinOf(k: number): number {
  return 1 - 1 / k;
}

/** The same, table 1: feedback and a counter. `last`: cycles until the last site has the update. */
export const DEMERS_COUNTER = [
  { k: 1, residue: 0.18, traffic: 1.7, last: 16.8 },
  { k: 2, residue: 0.037, traffic: 3.3, last: 16.9 },
  { k: 3, residue: 0.011, traffic: 4.5, last: 17.4 },
  { k: 4, residue: 0.0036, traffic: 5.6, last: 17.5 },
  { k: 5, residue: 0.0012, traffic: 6.7, last: 17.7 },
] as const;

/**
 * Rounds in which push-pull reaches all of n nodes of a complete graph: log3 n + O(ln ln n) by Karp et al. 2000, "Randomized rumor spreading"; more exactly
 * log3 n + log2 ln n + O(1) by Doerr and Kostrygin 2017, "Randomized rumor spreading revisited".
 */
export function pushPullRounds(nodes: number): number {
  return Math.log(nodes) / Math.log(3) + Math.log2(Math.log(nodes));
}

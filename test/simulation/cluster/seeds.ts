// The seeds of the swarm simulation that `make test-all` runs, and the setup of each seed.

import { type Feature, RARE_STATE_FEATURES, type Setup } from './features.js';

/** The regression seeds. Many of them have found a bug, so each seed keeps the setup under which it is listed. */
const REGRESSION_SEEDS: Readonly<Record<Setup, readonly number[]>> = {
  defaults: [
    ...[100, 110, 120, 130, 140, 150].flatMap((first) => [first, first + 1, first + 2, first + 3]),
    8000281,
    9000573,
  ],
  'plain nodes with options': [104, 114, 124, 7000874, 28871024],
  cluster: [
    17, 20, 23, 24, 29, 31, 43, 54, 56, 63, 64, 66, 185, 358, 534, 885, 911, 928, 933, 1037, 1066, 20032, 20183, 20650,
    500559, 2000010, 3000215, 7000136, 9000247, 10000107, 104877427, 664438801,
  ],
  'course mode': [
    163, 244, 321, 472, 922, 1021, 1024, 1083, 3866, 16129, 500035, 10000548, 10000568, 28871278, 28871318, 222436678,
    222436689, 230830975, 664438567, 664438984,
  ],
};
const REGRESSION_SETUPS = new Map(
  Object.entries(REGRESSION_SEEDS).flatMap(([setup, list]) => list.map((seed) => [seed, setup as Setup])),
);
/** The features that the regression seeds never draw, because those seeds found their bugs without them. */
const LATER_FEATURES: readonly Feature[] = ['best-effort messages', ...RARE_STATE_FEATURES];

/** Seeds that draw the later features. */
const FURTHER_SEEDS = [
  4011, 4014, 4027, 4069, 50118, 50153, 50193, 50202, 50225, 50309, 50312, 120900002, 125001206, 50976, 51151,
  119002394, 50315, 120900091, 135000347, 143101485, 143101631, 143200621, 143202711, 143202861, 143203476, 143206410,
  143300198, 143302234, 143302744, 143303822, 143305365, 143306514, 153000027, 153000795, 153408416, 163700198,
  271052048, 305000008, 305000778, 307004958, 410000793, 410001557, 411000207, 412000008, 412000199, 620101844,
  731000457, 842001695, 842001699, 964000288, 975000178, 997001117,
];

/** The seeds that `make test-all` runs. Together, they must exercise every feature, capacity and kind of event. */
export const SAMPLE = [...REGRESSION_SETUPS.keys(), ...FURTHER_SEEDS];

/**
 * Returns the setup of a seed. Except for the regression seeds, the last digit selects the setup, so any ten consecutive
 * seeds have the same mix.
 */
export function setupOf(seed: number): Setup {
  const listed = REGRESSION_SETUPS.get(seed);
  if (listed !== undefined) return listed;
  const digit = seed % 10;
  if (digit < 4) return 'defaults';
  if (digit < 5) return 'plain nodes with options';
  return digit < 8 ? 'cluster' : 'course mode';
}

export function listOmittedFeatures(seed: number): readonly Feature[] {
  return REGRESSION_SETUPS.has(seed) ? LATER_FEATURES : [];
}

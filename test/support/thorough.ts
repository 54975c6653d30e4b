/**
 * Whether thorough mode is enabled. `make verify CHECK=extended` enables it to add slow variants of the regular tests.
 */
export const IS_THOROUGH = Boolean(process.env['PEERSTER_THOROUGH']);

/** Declares tests only in thorough mode. The tests are omitted rather than skipped, because a skipped test fails CI. */
export function inThoroughMode(declareTests: () => void): void {
  if (IS_THOROUGH) declareTests();
}

/** Returns all items in thorough mode, and otherwise only the items that `isChosen` selects. */
export function sampleUnlessThorough<T>(all: readonly T[], isChosen: (one: T) => boolean): readonly T[] {
  return IS_THOROUGH ? all : all.filter(isChosen);
}

/** Whether `make verify CHECK=extended` runs the tests: with what takes minutes and shows the same in more ways. */
export const IS_THOROUGH = Boolean(process.env['PEERSTER_THOROUGH']);

/** Declares tests that only `make verify CHECK=extended` has. They are no skipped tests, which would be a failure of CI. */
export function thoroughly(declareTests: () => void): void {
  if (IS_THOROUGH) declareTests();
}

/** All of a list for `make verify CHECK=extended`; for the tests of every day those that `isChosen` picks. */
export function sampleOf<T>(all: readonly T[], isChosen: (one: T) => boolean): readonly T[] {
  return IS_THOROUGH ? all : all.filter(isChosen);
}

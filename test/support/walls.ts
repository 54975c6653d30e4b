import { findMissingWalls } from '../../src/testbed/supervisor/isolated-run.js';

/** Whether tests of programs inside walls cannot run here. Many containers refuse what they need, also those of CI. */
export function areWallsMissing(): boolean {
  const missing = findMissingWalls();
  if (missing !== undefined) console.warn(`the tests of programs inside walls are skipped: ${missing}`);
  return missing !== undefined;
}

// Runs of rumors, which are the unit of work on the publish and receive paths.
//
// A batch from a client and a bundle from a peer usually consist of consecutive rumors of one origin. Validation,
// routing and dissemination reach the same decision for all of them, so a node makes each decision once per run. A
// single rumor is a run of one. Runs exist only inside a node and have no wire format.

import type { Rumor } from './packet.js';

/** One or more rumors of the same origin with consecutive IDs, in ascending order. */
export type RumorRun = readonly [Rumor, ...Rumor[]];

/** Returns the rumor with the highest ID. */
export function lastOf(run: RumorRun): Rumor {
  return run[run.length - 1] as Rumor;
}

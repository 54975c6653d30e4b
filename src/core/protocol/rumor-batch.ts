// Rumor batches, which are the unit of work on the publish and receive paths.
//
// A client's request and a peer's bundle usually consist of consecutive rumors of one origin. Validation,
// routing and dissemination reach the same decision for all of them, so a node makes each decision once per batch. A
// single rumor is a batch of one. Rumor batches exist only inside a node and have no wire format.

import type { Rumor } from './packet.js';

/** One or more rumors of the same origin with consecutive IDs, in ascending order. */
export type RumorBatch = readonly [Rumor, ...Rumor[]];

/** Returns the rumor with the highest ID. */
export function lastOf(batch: RumorBatch): Rumor {
  return batch[batch.length - 1] as Rumor;
}

// Why a check has not verified a requirement.

import { type SkipReason } from './requirement.js';

/** The reason why a check did not verify a requirement, with an explanation for the user. */
export interface Gap {
  readonly note: string;
  readonly reason: SkipReason;
}

export function createUnobservedGap(note: string): Gap {
  return { note, reason: { kind: 'unobserved' } };
}

export const NO_TRAFFIC = createUnobservedGap('the node sent no relevant packets and printed no relevant lines');

/** Returns whether a check ended because it did not see some behavior, rather than for an external reason. */
export function mayBeCausedBySilence(reason: SkipReason | undefined): boolean {
  return reason?.kind === 'unobserved' || reason?.kind === 'blocked';
}

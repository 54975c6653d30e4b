// Checks the invariants of the core in tests and simulations. See "Checked invariants" in ARCHITECTURE.md.

import { InvariantError } from '../../src/core/protocol/invariant.js';
import type { Auditor } from '../../src/core/runtime/runtime.js';

/** Returns an auditor that reports violations to a listener instead of throwing them, so that the run continues. */
export function reportViolations(onViolation: (node: string, error: InvariantError) => void): Auditor {
  return (node, check) => {
    try {
      check();
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error;
      onViolation(node, error);
    }
  };
}

/** An auditor that fails the step in which a node violates an invariant. */
export const auditor: Auditor = reportViolations((node, error) => {
  throw new Error(`node ${node}: ${error.message}`, { cause: error });
});

// Helpers that convert thrown errors into validation problems, so that all problems of a scenario can be reported
// together.

import { PeersterError } from '../../../core/protocol/errors.js';
import { catchError } from '../catch-error.js';
import { matchesPatterns, type NodePatterns } from '../node-patterns.js';
import type { ScenarioNode } from '../scenario-node.js';
import type { Incremental } from '../topology/incremental.js';

/** A validation error in a scenario. */
export interface ScenarioProblem {
  /** The part of the scenario that must be changed, or the whole scenario if no single part is at fault. */
  readonly where: object;
  /** One-line description of the problem and how to fix it. */
  readonly message: string;
}

/**
 * Runs `attempt` and converts a thrown `PeersterError` into a problem located at `where`. Returns an empty list on
 * success.
 */
export function catchProblems(where: object, attempt: () => unknown): ScenarioProblem[] {
  const error = catchError(attempt);
  return error === undefined ? [] : [{ where, message: error.message }];
}

/** Runs an incremental task and converts a thrown `PeersterError` into a problem located at `where`. */
export function* catchProblemsIncrementally(where: object, work: Incremental<unknown>): Incremental<ScenarioProblem[]> {
  const error = yield* catchErrorIncrementally(work);
  return error === undefined ? [] : [{ where, message: error.message }];
}

/** Runs an incremental task and returns the `PeersterError` that it throws, if any. Other errors propagate. */
export function* catchErrorIncrementally(work: Incremental<unknown>): Incremental<PeersterError | undefined> {
  try {
    yield* work;
    return undefined;
  } catch (error) {
    if (error instanceof PeersterError) return error;
    throw error;
  }
}

/**
 * Validates an override or a program assignment. Reports a problem if `check` throws or if the assignment matches no
 * node.
 */
export function assignmentProblems(
  assignment: { readonly nodes: NodePatterns },
  nodes: readonly ScenarioNode[],
  check: () => unknown,
): ScenarioProblem[] {
  const hasMatch = nodes.some(({ name }) => matchesPatterns(assignment.nodes, name));
  const unknown = { where: assignment, message: `no node matches ${assignment.nodes.join(', ')}` };
  return [...catchProblems(assignment, check), ...(hasMatch ? [] : [unknown])];
}

/**
 * Callback through which a parser reports input that it ignored or an assumption that it made. A confirmation only
 * repeats what the input states.
 */
export type AddNote = (message: string, isConfirmation?: boolean) => void;

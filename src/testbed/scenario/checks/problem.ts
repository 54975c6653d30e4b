// Helpers that convert thrown errors into validation problems, so that all problems of a scenario can be reported
// together.

import { PeersterError } from '../../../core/protocol/errors.js';
import { catchError } from '../catch-error.js';
import { matchesPatterns, type NodePatterns } from '../node-patterns.js';
import type { ScenarioNode } from '../scenario-node.js';
import type { Incremental } from '../topology/incremental.js';

/** The name of a key in a network file, or the index of a list item. */
export type SourceKey = string | number;

/** A validation error in a scenario. */
export interface ScenarioProblem {
  /** The part of the scenario that must be changed, or the whole scenario if no single part is at fault. */
  readonly where: object;
  /** The keys within `where` that may hold the cause. The error points at the first of them that the file has. */
  readonly keys?: readonly SourceKey[];
  /** One-line description of the problem and how to fix it. */
  readonly message: string;
}

/**
 * Runs `attempt` and converts a thrown `PeersterError` into a problem located at `where`. Returns an empty list on
 * success.
 */
export function catchProblems(where: object, attempt: () => unknown, ...keys: readonly SourceKey[]): ScenarioProblem[] {
  const error = catchError(attempt);
  return error === undefined ? [] : [{ where, keys, message: error.message }];
}

/** Like `catchProblems` for a map such as the settings. Points at the first entry that fails the check by itself. */
export function catchEntryProblems<T extends object>(
  where: object,
  map: T,
  check: (map: T) => unknown,
): ScenarioProblem[] {
  return catchProblems(where, () => check(map)).map((problem) => ({
    ...problem,
    keys: Object.entries(map).flatMap(([key, value]) => (catchError(() => check({ [key]: value } as T)) ? key : [])),
  }));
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

/** Reports an override or a program assignment that matches no node. */
export function assignmentProblems(
  where: { readonly nodes: NodePatterns },
  nodes: readonly ScenarioNode[],
): ScenarioProblem[] {
  const hasMatch = nodes.some(({ name }) => matchesPatterns(where.nodes, name));
  return hasMatch ? [] : [{ where, keys: ['nodes'], message: `no node matches ${where.nodes.join(', ')}` }];
}

/**
 * Callback through which a parser reports input that it ignored or an assumption that it made. A confirmation only
 * repeats what the input states.
 */
export type AddNote = (message: string, isConfirmation?: boolean) => void;

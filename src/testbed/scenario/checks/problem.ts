import { PeersterError } from '../../../core/protocol/errors.js';
import { isNamed, type NodePatterns } from '../node-patterns.js';
import type { ScenarioNode } from '../scenario-node.js';
import type { Incremental } from '../topology/incremental.js';

export interface ScenarioProblem {
  /** The part of the scenario that is to be changed; the scenario itself where there is none. */
  readonly where: object;
  /** One line, with what to do instead. */
  readonly message: string;
}

/** The error that an attempt throws, if any. */
export function errorOf(attempt: () => unknown): PeersterError | undefined {
  try {
    attempt();
    return undefined;
  } catch (error) {
    if (error instanceof PeersterError) return error;
    throw error;
  }
}

/** The problem that an attempt is refused with, at a part of the scenario; none where it is not refused. */
export function problemOf(where: object, attempt: () => unknown): ScenarioProblem[] {
  const error = errorOf(attempt);
  return error === undefined ? [] : [{ where, message: error.message }];
}

/** The same of long work. */
export function* problemOfWork(where: object, work: Incremental<unknown>): Incremental<ScenarioProblem[]> {
  try {
    yield* work;
    return [];
  } catch (error) {
    if (error instanceof PeersterError) return [{ where, message: error.message }];
    throw error;
  }
}

/** The problems of something that is assigned to some nodes: `check` throws, or there are no such nodes. */
export function assignmentProblems(
  assignment: { readonly nodes: NodePatterns },
  nodes: readonly ScenarioNode[],
  check: () => unknown,
): ScenarioProblem[] {
  const isMeant = nodes.some(({ name }) => isNamed(assignment.nodes, name));
  const unknown = { where: assignment, message: `no node matches ${assignment.nodes.join(', ')}` };
  return [...problemOf(assignment, check), ...(isMeant ? [] : [unknown])];
}

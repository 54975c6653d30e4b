import type { Node } from '../../core/node.js';

/**
 * Returns the reason why a node should not receive client traffic yet, or undefined if the node is ready. The health
 * service, the readiness probe and the `peerster_ready` metric all use this definition.
 */
export function findReadinessProblem({ isDraining, isSettled, membership }: Node): string | undefined {
  if (isDraining) return 'the node is stopping';
  if (!isSettled) return 'the node cannot publish until a peer reports which rumor IDs the node has already used';
  return membership?.hasJoined === false ? 'the node has not reached a seed yet' : undefined;
}

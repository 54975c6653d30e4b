import type { Node } from '../../core/node.js';
import { escapeName } from '../../text/escape.js';

/**
 * Returns the reason why a node should not receive client traffic, or undefined if the node is ready. The health
 * service, the readiness probe and the `peerster_ready` metric all use this definition.
 */
export function findReadinessProblem({ isDraining, isSettled, startupWait, log }: Node): string | undefined {
  if (isDraining) return 'the node is stopping';
  if (log.durable?.full !== undefined)
    return 'the node cannot write its log because the disk is full or no file descriptor is available';
  if (log.durable?.isStalled === true) return 'the node cannot write its log because the disk has stalled';
  if (!isSettled) return 'the node cannot publish until a peer reports which rumor IDs the node has already used';
  switch (startupWait?.kind) {
    case undefined:
      return undefined;
    case 'seedNode':
      return 'the node has not reached a seed other than itself yet';
    case 'relink':
      return 'the node has lost its links to the other members and is reconnecting';
    case 'neighbors':
      return 'the node is still connecting to other members';
    case 'vector':
      return 'the node is waiting for its neighbors to report which messages they have';
    case 'history':
      return `the node is fetching the history of its cluster (missing rumors: ${startupWait.missingCount}) and is waiting for "${escapeName(startupWait.member)}"`;
  }
}

// The membership configuration of a network. A network with membership has one of two forms:
//
// - With seeds, the cluster is self-organizing. It has no topology. Any node can send datagrams to any other node
//   unless a fault prevents it, and the network's links are those that the nodes have opened.
// - Without seeds, the topology is fixed, and the nodes monitor the links that it defines.

import { PeersterError } from '../../core/protocol/errors.js';
import type { Tags } from '../../core/protocol/member.js';

/** Enables membership and failure detection on every node of a network. */
export interface NetworkMembership {
  /** Names of the nodes through which every node joins whenever it starts. Empty if the topology is fixed. */
  readonly seeds: readonly string[];
  /** Tags of every node. `ScenarioNode.tags` adds to them. */
  readonly tags?: Tags | undefined;
}

/** Reports whether the nodes of a network choose their own neighbors. */
export function isSelfOrganizing({ membership }: { readonly membership?: NetworkMembership | undefined }): boolean {
  return membership !== undefined && membership.seeds.length > 0;
}

export const NO_FIXED_LINKS_MESSAGE =
  'the nodes of a self-organizing cluster choose their own neighbors, so links cannot be added or removed; use a partition or a link failure to keep nodes apart, or use membership with a fixed topology instead of seeds';

/** Throws UNSUPPORTED if the network is self-organizing. */
export function checkLinksCanChange(network: Parameters<typeof isSelfOrganizing>[0]): void {
  if (isSelfOrganizing(network)) throw new PeersterError('UNSUPPORTED', NO_FIXED_LINKS_MESSAGE);
}

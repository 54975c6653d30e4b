// The membership configuration of a network. A network with membership has one of two forms:
//
// - With seed nodes, the cluster is self-organizing. It has no topology. Any node can send datagrams to any other node
//   unless a fault prevents it, and the network's links are those that the nodes have opened.
// - Without seed nodes, the topology is fixed, and the nodes monitor the links that it defines.

import { PeersterError } from '../../core/protocol/errors.js';
import type { Tags } from '../../core/protocol/member.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../core/protocol/node-mode.js';
import { DEFAULT_CLUSTER } from '../../node/option-checks.js';
import { courseOfNetwork, type ProgramAssignment } from './programs/external-program.js';

/** Enables membership and failure detection on every node of a network. */
export interface NetworkMembership {
  /** Names of the nodes through which every node joins whenever it starts. Empty if the topology is fixed. */
  readonly seedNodes: readonly string[];
  /** Tags of every node. `ScenarioNode.tags` adds to them. */
  readonly tags?: Tags | undefined;
}

/** Reports whether the nodes of a network choose their own neighbors. */
export function isSelfOrganizing({ membership }: { readonly membership?: NetworkMembership | undefined }): boolean {
  return membership !== undefined && membership.seedNodes.length > 0;
}

/** Reports whether any node can send datagrams to any other node, whether or not the two are linked. */
export function isFullyConnected(network: {
  readonly membership?: NetworkMembership | undefined;
  readonly programs?: readonly ProgramAssignment[] | undefined;
}): boolean {
  return isSelfOrganizing(network) || courseOfNetwork(network.programs).isTopologyAdvisory === true;
}

/** The keys of a network file, or the corresponding fields of a request, that select the mode and the cluster. */
export interface ClusterConfig {
  readonly course?: boolean | undefined;
  readonly cluster?: string | undefined;
  readonly join?: readonly string[] | undefined;
  readonly membership?: boolean | undefined;
  readonly tags?: Tags | undefined;
  readonly encrypted?: boolean | undefined;
}

/** Returns an error message if the keys contradict each other, or undefined otherwise. */
export function findClusterConfigConflict(config: ClusterConfig): string | undefined {
  const { course, join = [], membership, tags = {} } = config;
  if (course && resolveClusterConfig(config).mode.kind === 'cluster')
    return 'the course mode ("course" or "profile") cannot be combined with "cluster", "join", "membership" or "encrypted", because course nodes cannot join a cluster; remove one of the options';
  if (join.length > 0) return membership === false ? '"join" requires membership; remove one of the keys' : undefined;
  if (membership === true || Object.keys(tags).length === 0) return undefined;
  return `tags require membership; ${ENABLE_MEMBERSHIP}`;
}

export const ENABLE_MEMBERSHIP = 'set "join" to the names of the seeds, or set "membership: true" for a fixed topology';

/** Applies the implications: `join` enables membership, and membership and encryption need a cluster. */
export function resolveClusterConfig({
  course = false,
  cluster,
  join = [],
  membership,
  tags,
  encrypted = false,
}: ClusterConfig) {
  const hasMembership = join.length > 0 || membership === true;
  const name = cluster ?? (hasMembership || encrypted ? DEFAULT_CLUSTER : undefined);
  const modeWithoutCluster = course ? COURSE_MODE : PLAIN_MODE;
  return {
    mode: name === undefined ? modeWithoutCluster : clusterMode(name),
    membership: hasMembership ? { seedNodes: join, ...(tags !== undefined && { tags }) } : undefined,
    encrypted,
  };
}

export const NO_FIXED_LINKS_MESSAGE =
  'the nodes of a self-organizing cluster choose their own neighbors, so links cannot be added or removed; use a partition or a link failure to keep nodes apart, or use membership with a fixed topology instead of seeds';

/** Throws UNSUPPORTED if the network is self-organizing. */
export function checkLinksCanChange(network: Parameters<typeof isSelfOrganizing>[0]): void {
  if (isSelfOrganizing(network)) throw new PeersterError('UNSUPPORTED', NO_FIXED_LINKS_MESSAGE);
}

// The defaults that connect the cluster name, the cluster key and membership. The library and `peerster node` share them.

import { invalidSetting } from '../core/protocol/errors.js';
import { DEFAULT_CLUSTER } from './option-checks.js';

/** The options that determine how a node takes part in a cluster. See docs/guides/run-a-cluster.md. */
export interface ClusterOptions {
  /**
   * Name of the cluster to join: 1 to 32 ASCII letters, digits, `.`, `_` or `-`. The node then gossips only with nodes
   * that have the same cluster name, and gives the stronger guarantees in docs/concepts/clusters.md. Defaults to
   * `default` if `join` or `clusterKey` is set. Otherwise, the node belongs to no cluster and is compatible with the
   * EPFL course (CS-438).
   */
  readonly cluster?: string | undefined;
  /**
   * Addresses of the seeds through which the node joins its cluster, as `host:port`. A host name stands for all of its
   * addresses and is resolved again periodically. The list may include the node itself.
   */
  readonly join?: readonly string[] | undefined;
  /**
   * Path of a file from `peerster cluster-key create`. The node encrypts and authenticates all datagrams with the keys
   * in the file, and reloads the file when it changes. By default, gossip is not encrypted.
   */
  readonly clusterKey?: string | undefined;
  /**
   * Whether the node keeps a member list and detects failures. Defaults to true if `join` is set, or if the node is in
   * a cluster and has no `peers`.
   */
  readonly membership?: boolean | undefined;
  /** Key-value pairs that all members see in their member lists. Requires membership. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
}

/** Returns the node's cluster name and whether it runs membership. Throws INVALID_SETTING if the options conflict. */
export function resolveClusterOptions(
  { cluster: named, join = [], clusterKey, membership: requested, tags = {} }: ClusterOptions,
  hasPeers: boolean,
): { readonly cluster: string | undefined; readonly membership: boolean } {
  const hasSeeds = join.length > 0;
  const cluster = named ?? (hasSeeds || clusterKey !== undefined ? DEFAULT_CLUSTER : undefined);
  const membership = requested ?? (hasSeeds || (cluster !== undefined && !hasPeers));
  if (membership && cluster === undefined)
    throw invalidSetting('--membership requires a cluster; add --cluster=NAME, --cluster-key=FILE or --join=HOST:PORT');
  if (!membership && hasSeeds)
    throw invalidSetting('--join cannot be combined with --membership=false; use --peers for fixed neighbors');
  if (!membership && Object.keys(tags).length > 0)
    throw invalidSetting(
      `--tag requires membership; add --join=HOST:PORT, or ${cluster === undefined ? '--cluster=NAME and ' : ''}--membership`,
    );
  return { cluster, membership };
}

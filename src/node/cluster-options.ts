// Derives a node's mode and membership from its options. The library and `peerster node` share the rules.

import { invalidSetting } from '../core/protocol/errors.js';
import { COURSE_MODE, clusterMode, type NodeMode, PLAIN_MODE } from '../core/protocol/node-mode.js';
import { courseRequiredError, DEFAULT_CLUSTER, validateClusterName } from './option-checks.js';

/** The options that determine which other nodes a node can gossip with. See docs/concepts/clusters.md. */
export interface ClusterOptions {
  /**
   * Whether the node uses the packets of the EPFL course (CS-438), with mongering as the default strategy. A restart can
   * then lose messages; see docs/concepts/course-mode.md. Simple mode and `extensions: false` imply this option, and it
   * cannot be combined with the cluster options.
   */
  readonly course?: boolean | undefined;
  /**
   * Name of the cluster to join: 1 to 32 ASCII letters, digits, `.`, `_` or `-`. The node then gossips only with nodes
   * that have the same cluster name. Defaults to `default` if `join` or `clusterKey` is set, and to no name otherwise.
   */
  readonly cluster?: string | undefined;
  /**
   * Addresses of the seed nodes through which the node joins its cluster, as `host:port`. A host name stands for all of
   * its addresses and is resolved again periodically. The list may include the node itself.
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

/** Returns the name of the cluster that the options ask for, or undefined if they ask for none. */
export function findClusterName({ cluster, join = [], clusterKey }: ClusterOptions): string | undefined {
  return cluster ?? (join.length > 0 || clusterKey !== undefined ? DEFAULT_CLUSTER : undefined);
}

/**
 * Returns a node's mode, and whether the node runs membership.
 *
 * @param courseFeature The result of `findCourseFeature` for the node.
 * @throws PeersterError with code INVALID_SETTING if the cluster name is invalid or the options conflict.
 */
export function resolveClusterOptions(
  options: ClusterOptions,
  hasPeers: boolean,
  courseFeature: string | undefined,
): { readonly mode: NodeMode; readonly membership: boolean } {
  const { course, join = [], tags = {} } = options;
  const name = findClusterName(options);
  const hasSeedNodes = join.length > 0;
  const membership = options.membership ?? (hasSeedNodes || (name !== undefined && !hasPeers));
  if (course && (name !== undefined || membership))
    throw invalidSetting(
      '--course cannot be combined with --join, --membership, --cluster or --cluster-key, because course nodes cannot join a cluster; remove --course or those options',
    );
  if (course === false && name === undefined && courseFeature !== undefined)
    throw invalidSetting(`${courseFeature} requires the course mode; remove it or --course=false`);
  if (membership && name === undefined) throw invalidSetting(`--membership requires a cluster; add ${JOIN_ADVICE}`);
  if (!membership && hasSeedNodes)
    throw invalidSetting('--join cannot be combined with --membership=false; use --peers for fixed neighbors');
  if (!membership && Object.keys(tags).length > 0)
    throw invalidSetting(
      `--tag requires membership; add ${name === undefined ? JOIN_ADVICE : '--join=HOST:PORT, or --membership'}`,
    );
  if (name === undefined) return { mode: course || courseFeature !== undefined ? COURSE_MODE : PLAIN_MODE, membership };
  const mode = clusterMode(validateClusterName(name));
  if (courseFeature !== undefined) throw courseRequiredError(courseFeature, mode);
  return { mode, membership };
}

const JOIN_ADVICE = '--join=HOST:PORT (the first member uses its own gossip address)';

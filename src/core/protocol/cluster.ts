// Cluster names, and the configuration that a member needs. See "Clusters" in docs/reference/protocol.md.

import { invalidSetting } from './errors.js';
import type { Settings } from './settings.js';

/** The cluster of a node that has seeds or a cluster key but no cluster name. */
export const DEFAULT_CLUSTER = 'default';

/** Maximum length of a cluster name. Every datagram carries the name. */
export const MAX_CLUSTER_NAME_BYTES = 32;

/** Matches a valid cluster name. Names are ASCII so that two names that look the same are the same. */
export const CLUSTER_NAME_PATTERN = new RegExp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,${MAX_CLUSTER_NAME_BYTES - 1}}$`);

/** Returns the number of bytes that the cluster header adds to each datagram, which is 0 outside a cluster (N2). */
export function clusterHeaderBytes(cluster: string | undefined): number {
  return cluster === undefined ? 0 : 3 + cluster.length;
}

/** The fields of the header that precedes every packet in a cluster. */
export interface ClusterHeader {
  readonly cluster: string;
  /** Format of the rest of the datagram. */
  readonly format: number;
}

/** Returns `name` if it is a valid cluster name, and throws INVALID_SETTING otherwise. */
export function validateClusterName(name: string): string {
  if (typeof name === 'string' && CLUSTER_NAME_PATTERN.test(name)) return name;
  throw invalidSetting(
    `invalid cluster name ${JSON.stringify(name).slice(0, 80)}: must be 1 to ${MAX_CLUSTER_NAME_BYTES} ASCII letters, digits, ".", "_" or "-", starting with a letter or digit`,
  );
}

/**
 * Throws INVALID_SETTING if a node with this configuration cannot be a member of `cluster`. Does nothing if `cluster`
 * is undefined.
 */
export function validateClusterMember(
  cluster: string | undefined,
  { extensions }: Partial<Settings>,
  isSimple: boolean,
): void {
  if (cluster === undefined) return;
  if (isSimple)
    throw invalidSetting(
      `simple mode is not supported in cluster "${cluster}" because simple messages are not replicated; use another strategy or remove the cluster name`,
    );
  if (extensions === false)
    throw invalidSetting(
      `extensions=false is not supported in cluster "${cluster}" because clusters rely on the protocol extensions; remove the setting or the cluster name`,
    );
}

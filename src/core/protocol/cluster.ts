// Cluster names and the cluster header. See "Clusters" in docs/reference/protocol.md.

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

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

/** The version of the cluster protocol that this release supports (N8). */
export const CLUSTER_PROTOCOL_VERSION = 1;

/** The datagram type with which a node refuses another protocol version (N9). */
export const VERSION_NOTICE_TYPE = 0;

/** Returns the protocol version of a format byte, whose high four bits are the version minus one. */
export function versionOfFormat(format: number): number {
  return (format >> 4) + 1;
}

/** Returns the datagram type of a format byte. In version 1, the type equals the format. */
export function typeOfFormat(format: number): number {
  return format & 0x0f;
}

/** Returns whether a header belongs to `cluster` but has a protocol version that this release does not support. */
export function hasOtherVersion(header: ClusterHeader, cluster: string | undefined): boolean {
  return header.cluster === cluster && versionOfFormat(header.format) !== CLUSTER_PROTOCOL_VERSION;
}

// Cluster names and the cluster header. See "Clusters" in docs/reference/protocol.md.

/** Maximum length of a cluster name. Every datagram carries the name. */
export const MAX_CLUSTER_NAME_BYTES = 32;

/**
 * The cluster name of plain nodes, which have neither a cluster option nor the course option. Users cannot choose this
 * name, so plain nodes stay apart from the members of every cluster.
 */
export const PLAIN_CLUSTER = '_';

/** Matches the cluster name of a datagram. Names are ASCII so that two names that look the same are the same. */
export const CLUSTER_NAME_PATTERN = new RegExp(
  `^(${PLAIN_CLUSTER}|[A-Za-z0-9][A-Za-z0-9._-]{0,${MAX_CLUSTER_NAME_BYTES - 1}})$`,
);

/** Returns whether a node is in a cluster that its user has asked for, unlike a plain node or a course-mode node. */
export function isNamedCluster(cluster: string | undefined): boolean {
  return cluster !== undefined && cluster !== PLAIN_CLUSTER;
}

/** Converts a node's internal cluster name, which is undefined in the course mode, to the options that select it. */
export function toModeOptions(cluster: string | undefined): { course: boolean; cluster: string | undefined } {
  return { course: cluster === undefined, cluster: isNamedCluster(cluster) ? cluster : undefined };
}

/** The cluster and the format of a datagram, as stated by its envelope (N2) or its cluster header (N4). */
export interface ClusterHeader {
  readonly cluster: string;
  /** The protocol version and the datagram type, combined by `formatOf`. */
  readonly format: number;
}

/** The version of the cluster protocol that this release supports (N8). */
export const CLUSTER_PROTOCOL_VERSION = 1;

/** The datagram type with which a node refuses another protocol version (N9). */
export const VERSION_NOTICE_TYPE = 0;

/** The datagram type of an envelope that carries a packet. A cluster header never has this type (N4). */
export const PACKET_TYPE = 1;

/** Combines a protocol version and a datagram type in the same way as the format byte of a cluster header (N8). */
export function formatOf(version: number, type: number): number {
  return (version - 1) * 16 + type;
}

/** Returns the protocol version of a format byte, whose high four bits are the version minus one. */
export function versionOfFormat(format: number): number {
  return Math.floor(format / 16) + 1;
}

/** Returns the datagram type of a format byte. In version 1, the type equals the format. */
export function typeOfFormat(format: number): number {
  return format & 0x0f;
}

/** Returns whether a header belongs to `cluster` but has a protocol version that this release does not support. */
export function hasOtherVersion(header: ClusterHeader, cluster: string | undefined): boolean {
  return header.cluster === cluster && versionOfFormat(header.format) !== CLUSTER_PROTOCOL_VERSION;
}

// The cluster header and its format byte. See "Clusters" in docs/reference/extensions.md.

/**
 * The cluster and the format of a datagram. Without a cluster key, they are stated by the envelope, a GossipPacket that
 * wraps the packet (N2). With a key, they are stated by the cluster header at the start of the datagram (N4).
 */
export interface ClusterHeader {
  /** The cluster name as it is encoded in the datagram (wire/cluster-name.ts). */
  readonly cluster: string;
  /** The protocol version and the datagram type, combined by `formatOf`. */
  readonly format: number;
}

/** The version of the cluster protocol that this release supports. Datagrams of other versions are dropped (N8). */
export const CLUSTER_PROTOCOL_VERSION = 1;

/**
 * The datagram type of a version notice, with which a node answers a datagram of an unsupported version and states the
 * oldest version that it supports (N9).
 */
export const VERSION_NOTICE_TYPE = 0;

/** The datagram type of an envelope that carries a packet. A cluster header never has this type (N4). */
export const PACKET_TYPE = 1;

/**
 * Combines a protocol version and a datagram type like the format byte of a cluster header, whose high four bits are
 * the version minus one and whose low four bits are the type (N8).
 */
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

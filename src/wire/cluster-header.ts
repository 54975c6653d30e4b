// The header that precedes every packet in a cluster (N2 to N4 in docs/reference/protocol.md):
//
//   0x07 | format (1 byte) | name length (1 byte) | cluster name | payload
//
// As a protobuf tag, 0x07 has field number 0 and wire type 7, both of which are invalid. It cannot start a JSON text
// either. Nodes of the EPFL course (CS-438) therefore fail to decode the datagram, whereas they would skip an unknown
// field and accept the packet. The name has the same position in every format, so that a node can report a format that
// it does not support. Only the encrypted datagrams that follow a hello omit the name (encryption/format.ts).
// The high four bits of the format are the protocol version minus one, and the low four bits are the datagram type (N8).

import {
  CLUSTER_NAME_PATTERN,
  type ClusterHeader,
  hasOtherVersion,
  MAX_CLUSTER_NAME_BYTES,
  typeOfFormat,
  VERSION_NOTICE_TYPE,
} from '../core/protocol/cluster.js';
import type { NodeEvent } from '../core/protocol/events.js';
import type { Peer } from '../core/protocol/peer.js';
import { EncryptedFormat, type EncryptedKind, followsHello, kindByFormat } from './encryption/format.js';
import { allocateDatagram } from './slab.js';

export const CLUSTER_MARKER = 0x07;
/** The format whose payload is an unencrypted GossipPacket. */
export const PLAIN_FORMAT = 1;
const NAME_OFFSET = 3;

/** Returns the header of a datagram, or undefined if the datagram does not start with a well-formed header. */
export function readClusterHeader(datagram: Uint8Array): ClusterHeader | undefined {
  const end = headerEnd(datagram);
  if (end === 0) return undefined;
  const cluster = String.fromCharCode(...datagram.subarray(NAME_OFFSET, end));
  return CLUSTER_NAME_PATTERN.test(cluster) ? { cluster, format: datagram[1] as number } : undefined;
}

/** Returns the offset of the GossipPacket in a datagram, which is 0 unless there is a header in the plain format. */
export function packetOffset(datagram: Uint8Array): number {
  return datagram[1] === PLAIN_FORMAT ? headerEnd(datagram) : 0;
}

/** Returns a view of the GossipPacket in a datagram that may have a cluster header. */
export function withoutClusterHeader(datagram: Uint8Array): Uint8Array {
  const offset = packetOffset(datagram);
  return offset === 0 ? datagram : datagram.subarray(offset);
}

/** Returns the kind of a well-formed datagram of an encrypted cluster, or undefined for any other datagram. */
export function encryptedKindOf(datagram: Uint8Array): EncryptedKind | undefined {
  return datagram[0] === CLUSTER_MARKER ? kindByFormat(datagram) : undefined;
}

function headerEnd(datagram: Uint8Array): number {
  if (datagram[0] !== CLUSTER_MARKER || followsHello(datagram)) return 0;
  const length = datagram[2] ?? 0;
  const end = NAME_OFFSET + length;
  return length === 0 || length > MAX_CLUSTER_NAME_BYTES || end > datagram.length ? 0 : end;
}

/** Returns the datagram that carries an encoded packet in `cluster`. Outside a cluster, this is the packet itself. */
export function withClusterHeader(packet: Uint8Array, cluster: string | undefined): Uint8Array {
  if (cluster === undefined) return packet;
  const datagram = allocateDatagram(NAME_OFFSET + cluster.length + packet.length);
  datagram[0] = CLUSTER_MARKER;
  datagram[1] = PLAIN_FORMAT;
  datagram[2] = cluster.length;
  for (let at = 0; at < cluster.length; at++) datagram[NAME_OFFSET + at] = cluster.charCodeAt(at);
  datagram.set(packet, NAME_OFFSET + cluster.length);
  return datagram;
}

/** Returns the datagram with which a node refuses another protocol version, without a MAC (N9). */
export function createVersionNotice(cluster: string): Uint8Array {
  const notice = withClusterHeader(new Uint8Array(0), cluster);
  notice[1] = VERSION_NOTICE_TYPE;
  return notice;
}

/**
 * Checks whether a node in `cluster` may decode a datagram, or decrypt it if the node has a cluster key. Returns
 * undefined if it may, and otherwise the event that reports the drop.
 */
export function checkClusterHeader(
  datagram: Uint8Array,
  cluster: string | undefined,
  from: Peer,
  hasKey = false,
): NodeEvent | undefined {
  const hasMarker = datagram[0] === CLUSTER_MARKER;
  const isNameless = hasMarker && followsHello(datagram);
  if (hasKey ? isNameless : cluster === undefined ? !hasMarker : hasPlainHeader(datagram, cluster)) return undefined;
  const header = readClusterHeader(datagram);
  const dropped = { kind: 'dropped', from, bytes: datagram.length } as const;
  if (isNameless) return { ...dropped, reason: 'no-key' };
  if (header === undefined) return { ...dropped, reason: hasMarker ? 'malformed' : 'wrong-cluster' };
  if (header.cluster !== cluster) return { ...dropped, reason: 'wrong-cluster', header };
  if (header.format === EncryptedFormat.hello) return hasKey ? undefined : { ...dropped, reason: 'no-key', header };
  if (!hasKey) return { ...dropped, reason: 'unknown-kind', header };
  if (typeOfFormat(header.format) === PLAIN_FORMAT) return { ...dropped, reason: 'unencrypted', header };
  // Anyone can forge a header, so the encryption layer authenticates another version before reporting it.
  return hasOtherVersion(header, cluster) ? undefined : { ...dropped, reason: 'unknown-kind' };
}

function hasPlainHeader(datagram: Uint8Array, cluster: string): boolean {
  if (packetOffset(datagram) !== NAME_OFFSET + cluster.length) return false;
  for (let at = 0; at < cluster.length; at++) if (datagram[NAME_OFFSET + at] !== cluster.charCodeAt(at)) return false;
  return true;
}

// Keeps clusters and protocol versions apart. A node drops a datagram of another cluster or version, and does not learn
// its source as a peer (N3 to N5 in docs/reference/extensions.md). An unencrypted datagram states its cluster and
// version in its envelope (envelope.ts). The datagrams of a node with a cluster key start with the cluster header
// instead:
//
//   0x07 | format (1 byte) | name length (1 byte) | cluster name | payload
//
// As a protobuf tag, 0x07 has field number 0 and wire type 7, both of which are invalid. It cannot start a JSON text
// either. The name has the same position in every format, so that a node can report a format that it does not
// support. Only the encrypted datagrams that follow a hello omit the name (encryption/format.ts).
// The high four bits of the format are the protocol version minus one, and the low four bits are the datagram type (N8).

import {
  CLUSTER_PROTOCOL_VERSION,
  type ClusterHeader,
  formatOf,
  PACKET_TYPE,
  typeOfFormat,
  VERSION_NOTICE_TYPE,
  versionOfFormat,
} from '../core/protocol/cluster.js';
import type { NodeEvent } from '../core/protocol/events.js';
import type { NodeMode } from '../core/protocol/node-mode.js';
import type { Peer } from '../core/protocol/peer.js';
import { CLUSTER_NAME_PATTERN, encodeClusterName, MAX_CLUSTER_NAME_BYTES } from './cluster-name.js';
import { EncryptedFormat, type EncryptedKind, followsHello, kindByFormat } from './encryption/format.js';
import { type Envelope, isBarePacket, readEnvelope } from './envelope.js';

export const CLUSTER_MARKER = 0x07;
const NAME_OFFSET = 3;

/** Returns the header of a datagram, or undefined if the datagram does not start with a well-formed header. */
export function readClusterHeader(datagram: Uint8Array): ClusterHeader | undefined {
  const end = headerEnd(datagram);
  if (end === 0 || typeOfFormat(datagram[1] as number) === PACKET_TYPE) return undefined;
  const cluster = String.fromCharCode(...datagram.subarray(NAME_OFFSET, end));
  return CLUSTER_NAME_PATTERN.test(cluster) ? { cluster, format: datagram[1] as number } : undefined;
}

/** Returns the kind of a well-formed datagram of an encrypted cluster, or undefined for any other datagram. */
export function encryptedKindOf(datagram: Uint8Array): EncryptedKind | undefined {
  return datagram[0] === CLUSTER_MARKER ? kindByFormat(datagram) : undefined;
}

/** Returns whether a header is from a node in `mode` but has a protocol version that this release does not support. */
export function hasOtherVersion(header: ClusterHeader, mode: NodeMode): boolean {
  return header.cluster === encodeClusterName(mode) && versionOfFormat(header.format) !== CLUSTER_PROTOCOL_VERSION;
}

function headerEnd(datagram: Uint8Array): number {
  if (datagram[0] !== CLUSTER_MARKER || followsHello(datagram)) return 0;
  const length = datagram[2] ?? 0;
  const end = NAME_OFFSET + length;
  return length === 0 || length > MAX_CLUSTER_NAME_BYTES || end > datagram.length ? 0 : end;
}

/**
 * Checks whether a node in `mode` may decode a datagram, or decrypt it if the node has a cluster key. Returns
 * undefined if it may, and otherwise the event that reports the drop.
 */
export function checkClusterHeader(
  datagram: Uint8Array,
  mode: NodeMode,
  from: Peer,
  hasKey = false,
): NodeEvent | undefined {
  const envelope = readEnvelope(datagram);
  if (envelope !== undefined) return checkEnvelope(envelope, mode, from, datagram.length, hasKey);
  const hasMarker = datagram[0] === CLUSTER_MARKER;
  const isNameless = hasMarker && followsHello(datagram);
  if (hasKey ? isNameless : mode.kind === 'course' && !hasMarker) return undefined;
  const header = readClusterHeader(datagram);
  const dropped = { kind: 'dropped', from, bytes: datagram.length } as const;
  if (isNameless) return { ...dropped, reason: 'no-key' };
  if (header === undefined) return { ...dropped, reason: isBarePacket(datagram) ? 'wrong-cluster' : 'malformed' };
  if (header.cluster !== encodeClusterName(mode)) return { ...dropped, reason: 'wrong-cluster', header };
  if (header.format === EncryptedFormat.hello) return hasKey ? undefined : { ...dropped, reason: 'no-key', header };
  if (!hasKey) return { ...dropped, reason: 'unknown-kind', header };
  // Let a datagram of another protocol version pass. Anyone can forge a header, so the encryption layer authenticates
  // the datagram before it reports the version mismatch.
  return hasOtherVersion(header, mode) ? undefined : { ...dropped, reason: 'unknown-kind' };
}

function checkEnvelope(
  envelope: Envelope,
  mode: NodeMode,
  from: Peer,
  bytes: number,
  hasKey: boolean,
): NodeEvent | undefined {
  const isOwnCluster = envelope.cluster === encodeClusterName(mode);
  if (isOwnCluster && !hasKey && envelope.version === CLUSTER_PROTOCOL_VERSION) return undefined;
  const format = formatOf(envelope.version, envelope.isNotice ? VERSION_NOTICE_TYPE : PACKET_TYPE);
  const reason = !isOwnCluster ? 'wrong-cluster' : hasKey ? 'unencrypted' : 'unknown-kind';
  return { kind: 'dropped', from, bytes, reason, header: { cluster: envelope.cluster, format } };
}

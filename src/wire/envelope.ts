// The envelope that carries every unencrypted packet outside the course mode (N2 in docs/reference/extensions.md):
//
//   GossipPacket { cluster: "red", packet: GossipPacket { ... } }
//
// Nodes of the EPFL course (CS-438) skip the envelope's fields, so they decode an empty packet. In a packet that is not
// an envelope, Peerster skips these fields too, because a student's node may use their numbers for its own purposes.
// Only the outermost packet of a datagram can be an envelope, so decoding never recurses.

import { CLUSTER_PROTOCOL_VERSION } from '../core/protocol/cluster.js';
import type { NodeMode } from '../core/protocol/node-mode.js';
import { CLUSTER_NAME_PATTERN, encodeClusterName } from './cluster-name.js';
import { bytesFieldSize, ProtobufReader, uintFieldSize, WireType, writeTextField, writeUintField } from './protobuf.js';
import { allocateDatagram, prependSpace } from './slab.js';

/** The GossipPacket field numbers of an envelope. */
export const ENVELOPE_FIELD_NUMBERS = { cluster: 14, packet: 15, version: 32 } as const;

const CLUSTER_TAG = (ENVELOPE_FIELD_NUMBERS.cluster << 3) | WireType.bytes;
const PACKET_TAG = (ENVELOPE_FIELD_NUMBERS.packet << 3) | WireType.bytes;
const VERSION_TAG = (ENVELOPE_FIELD_NUMBERS.version << 3) | WireType.varint;

export interface Envelope {
  readonly cluster: string;
  readonly version: number;
  /** Whether the envelope is a version notice: a reply to an unsupported version, without a nested packet (N9). */
  readonly isNotice: boolean;
  /** Offsets of the nested packet in the datagram. The range is empty in a version notice. */
  readonly start: number;
  readonly end: number;
}

const reader = new ProtobufReader();

/** Returns the envelope of a datagram, or undefined if the datagram is not a well-formed envelope. */
export function readEnvelope(datagram: Uint8Array): Envelope | undefined {
  reader.open(datagram, 0, datagram.length);
  let cluster = '';
  let version = 0;
  let start = 0;
  let end = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === CLUSTER_TAG) cluster = reader.name();
    else if (tag === PACKET_TAG && start === 0) {
      const outer = reader.enter();
      start = reader.offset;
      end = reader.end;
      reader.leave(outer);
    } else if (tag === VERSION_TAG) version = reader.uint32();
    else if (tag >>> 3 > ENVELOPE_FIELD_NUMBERS.version) reader.skip(tag, 0);
    else return undefined;
  }
  if (reader.malformed || !CLUSTER_NAME_PATTERN.test(cluster)) return undefined;
  return { cluster, version: Math.max(1, version), isNotice: start === 0, start, end };
}

/** Returns whether a datagram could come from a node in the course mode, unlike garbage or a damaged envelope. */
export function isBarePacket(datagram: Uint8Array): boolean {
  if (datagram.length === 0 || datagram[0] === CLUSTER_TAG) return false;
  reader.open(datagram, 0, datagram.length);
  while (reader.offset < reader.end) reader.skip(reader.tag(), 0);
  return !reader.malformed;
}

/** Returns a view of the nested packet if the datagram is an envelope, and otherwise the datagram itself. */
export function withoutEnvelope(datagram: Uint8Array): Uint8Array {
  const envelope = readEnvelope(datagram);
  return envelope === undefined ? datagram : datagram.subarray(envelope.start, envelope.end);
}

/**
 * Returns the datagram that carries an encoded packet of a node in `mode`. In the course mode, this is the packet itself. The
 * datagram may share memory with the packet in any mode.
 */
export function withEnvelope(packet: Uint8Array, mode: NodeMode): Uint8Array {
  const cluster = encodeClusterName(mode);
  if (cluster === undefined) return packet;
  const datagram = prependSpace(packet, sizeWithEnvelope(packet.length, mode) - packet.length);
  // The packet is already in place, so its field needs only the tag and the length.
  writeUintField(datagram, writeTextField(datagram, 0, CLUSTER_TAG, cluster), PACKET_TAG, packet.length);
  return datagram;
}

/** Returns the size of the datagram that `withEnvelope` creates for a packet of `packetBytes` bytes. */
export function sizeWithEnvelope(packetBytes: number, mode: NodeMode): number {
  const cluster = encodeClusterName(mode);
  return cluster === undefined ? packetBytes : bytesFieldSize(cluster.length) + bytesFieldSize(packetBytes);
}

/** Returns the datagram with which a node without a cluster key refuses another protocol version (N9). */
export function createVersionNotice(cluster: string): Uint8Array {
  // The tag of the version takes two bytes.
  const notice = allocateDatagram(bytesFieldSize(cluster.length) + 1 + uintFieldSize(CLUSTER_PROTOCOL_VERSION));
  writeUintField(notice, writeTextField(notice, 0, CLUSTER_TAG, cluster), VERSION_TAG, CLUSTER_PROTOCOL_VERSION);
  return notice;
}

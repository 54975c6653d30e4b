// Converts between packets and datagrams. A datagram is a protobuf GossipPacket that contains exactly one message
// (proto/peerster/v1/gossip.proto) or is an envelope (envelope.ts). The entry points are `decode` and `encode`.
//
// Frequent messages have handwritten readers and writers: rumors, bundles and tree packets in this file, and Status
// packets in status-message.ts. All other messages are described by field tables in message-format.ts.
//
// Invariants:
// 1. The output is byte-identical to that of the Go codec used in the EPFL course (CS-438). Fields are written in
//    ascending order, including zeros and empty strings.
// 2. Decoding never throws, whatever the input.
//
// A rumor with unknown fields keeps its original encoding and is forwarded unchanged. All calls share one reader and
// one scratch buffer, which is safe because the codec is synchronous.

import { bytesEqual } from '../core/hashing/hash.js';
import { CLUSTER_PROTOCOL_VERSION } from '../core/protocol/cluster.js';
import {
  type Content,
  contentSize,
  createContent,
  NO_ATTRIBUTES,
  payloadSize,
  wrapContent,
} from '../core/protocol/content.js';
import type { DropReason } from '../core/protocol/events.js';
import { LIMITS } from '../core/protocol/limits.js';
import {
  type Checkpoint,
  type ClusterFields,
  type Dialect,
  isBulkPacket,
  isRumor,
  isStatusPacket,
  type MessageRumor,
  type Packet,
  type RouteRumor,
  type Rumor,
  routeRumor,
  rumor,
  type StatusPacket,
  sequenceOf,
  strategyMessage,
  type TreeEntry,
  type TreeStatus,
  treeStatus,
  withSequence,
} from '../core/protocol/packet.js';
import { CLUSTER_FIELDS_TAG, clusterFieldsSize, readClusterFields, writeClusterFields } from './cluster-fields.js';
import { CLUSTER_MARKER, encryptedKindOf, readClusterHeader } from './cluster-header.js';
import { readEnvelope } from './envelope.js';
import { type Fragment, isValidFragment } from './fragments.js';
import { readMemberUpdate, writeMemberUpdate } from './member-message.js';
import {
  CHECKPOINT_FORMAT,
  CHECKPOINT_REPORT_FORMAT,
  DATA_REPLY_FORMAT,
  DATA_REQUEST_FORMAT,
  FLOOD_STATUS_FORMAT,
  FRAGMENT_FORMAT,
  HANDSHAKE_FORMAT,
  KEEPALIVE_FORMAT,
  PATH_PROBE_FORMAT,
  type PathProbe,
  PRIVATE_MESSAGE_FORMATS,
  ROUTE_ACK_FORMAT,
  ROUTE_REPLY_FORMAT,
  ROUTE_REQUEST_FORMAT,
  SEARCH_REPLY_FORMAT,
  SEARCH_REQUEST_FORMAT,
  SIMPLE_MESSAGE_FORMAT,
  STRATEGY_MESSAGE_FORMAT,
} from './message-format.js';
import {
  beginLengthDelimitedField,
  bytesFieldSize,
  endLengthDelimitedField,
  ProtobufReader,
  textFieldSize,
  uintFieldSize,
  WireType,
  writeBytesField,
  writeTextField,
  writeUintField,
  writeVarint,
} from './protobuf.js';
import { allocateDatagram, SLAB_BYTES } from './slab.js';
import { plainStatusSize, readStatus, writeStatus } from './status-message.js';

/** A packet that path-layer.ts handles and that the core never sees. */
export type PathPacket = Fragment | PathProbe;

/** The contents of one datagram. */
export type WirePacket = Packet | Bundle | PathPacket;

export function isPathPacket(packet: WirePacket): packet is PathPacket {
  return packet.kind === 'fragment' || packet.kind === 'pathProbe';
}

/** The kinds of messages in a GossipPacket. All kinds of `StatusPacket` share the message `status`. */
export type MessageKind = Exclude<WirePacket, StatusPacket | RouteRumor>['kind'] | 'status';

export function messageKindOf(packet: WirePacket): MessageKind {
  return isStatusPacket(packet) ? 'status' : isRumor(packet) ? 'rumor' : packet.kind;
}

/**
 * Returns the number of broadcast messages in a datagram: its simple message, or its rumors other than route rumors. A
 * fragmented rumor is counted with its first fragment.
 */
export function countMessages(datagram: WirePacket): number {
  if (datagram.kind === 'bundle') return datagram.rumors.reduce((sum, { kind }) => sum + (kind === 'rumor' ? 1 : 0), 0);
  if (datagram.kind === 'fragment')
    return datagram.index === 0 && (datagram.data[0] as number) >>> 3 === PACKET_FIELD_NUMBERS.rumor ? 1 : 0;
  return datagram.kind === 'rumor' || datagram.kind === 'simple' ? 1 : 0;
}

/** Returns the packets that a datagram contains for the core, in processing order. */
export function unbundle(datagram: WirePacket): readonly Packet[] {
  if (datagram.kind === 'strategyMessage' && datagram.greeting !== undefined) return [datagram.greeting, datagram];
  if (datagram.kind !== 'bundle') return isPathPacket(datagram) ? [] : [datagram];
  return [...datagram.rumors, datagram.tree, datagram.checkpoint].filter((packet) => packet !== undefined);
}

/** The GossipPacket field number of each message kind (proto/peerster/v1/gossip.proto). */
export const PACKET_FIELD_NUMBERS = {
  simple: 1,
  rumor: 2,
  status: 3,
  private: 4,
  dataRequest: 5,
  dataReply: 6,
  searchRequest: 7,
  searchReply: 8,
  floodStatus: 12,
  keepalive: 13,
  bundle: 16,
  tree: 17,
  strategyMessage: 20,
  routeRequest: 22,
  routeReply: 23,
  routeAck: 24,
  handshake: 25,
  members: 26,
  checkpoint: 27,
  checkpointReport: 28,
  fragment: 30,
  pathProbe: 31,
} as const satisfies Record<MessageKind, number>;

/** Tag of field 21, a StrategyMessage that follows its *greeting*, a Status. Nodes without this extension skip it. */
export const GREETED_TAG = 0xaa;
/** Tag of field 29, the packet's number in the sequence of its `Sender`. */
const SEQUENCE_TAG = 0xe8;

/** The fields of a GossipPacket. In each `…_KNOWN` mask, bit n is set if the message has a field n. */
const PACKET_KNOWN = Object.values(PACKET_FIELD_NUMBERS).reduce(
  (mask, field) => mask | (1 << field),
  1 << (GREETED_TAG >>> 3),
);

const reader = new ProtobufReader();

/** Maximum size of a datagram that a loop copies faster than `set`, which needs a temporary view. */
const MAX_LOOP_COPY_BYTES = 256;

/**
 * Decodes a datagram. This function never throws. It opens the envelope of any cluster, so a node must call
 * `checkClusterHeader` first.
 *
 * The block data in a DataReply shares memory with `bytes`. A caller that retains the data must copy it.
 *
 * @param dialect The sender's dialect, which determines the field order of a PrivateMessage.
 * @param isShared Whether rumors keep views as their `encoding` and their binary payload. The views refer to `bytes`,
 *   unless its buffer is much larger than the rumor.
 * @returns The packet, or one of the drop reasons `oversize`, `malformed`, `bad-message-count`, `unknown-kind`,
 *   `bad-status`, `bad-fragment` and `no-key`.
 */
export function decode(bytes: Uint8Array, dialect: Dialect, isShared = false): WirePacket | DropReason {
  if (bytes.length > LIMITS.datagramBytes) return 'oversize';
  if (bytes[0] === CLUSTER_MARKER) {
    if (encryptedKindOf(bytes) !== undefined) return 'no-key';
    return readClusterHeader(bytes) === undefined ? 'malformed' : 'unknown-kind';
  }
  const envelope = readEnvelope(bytes);
  if (envelope === undefined) return decodePacket(bytes, dialect, isShared);
  if (envelope.version !== CLUSTER_PROTOCOL_VERSION) return 'unknown-kind';
  return decodePacket(bytes.subarray(envelope.start, envelope.end), dialect, isShared);
}

/** Decodes a nested, decrypted or reassembled packet like `decode`. Such a packet cannot be an envelope (N2). */
export function decodePacket(bytes: Uint8Array, dialect: Dialect, isShared = false): WirePacket | DropReason {
  if (bytes.length > LIMITS.datagramBytes) return 'oversize';
  reader.open(bytes, 0, bytes.length);
  let field = 0;
  let messageCount = 0;
  let offset = 0;
  let end = 0;
  let greeted: Uint8Array | undefined;
  let sequence = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === GREETED_TAG) greeted = reader.view();
    else if (tag === SEQUENCE_TAG) sequence = reader.uint32();
    else if ((tag & 7) === WireType.bytes && isMessageField(tag >>> 3)) {
      const outer = reader.enter();
      offset = reader.offset;
      end = reader.end;
      field = tag >>> 3;
      messageCount++;
      reader.leave(outer);
    } else reader.skip(tag, PACKET_KNOWN);
  }
  if (reader.malformed) return 'malformed';
  if (messageCount !== 1) return messageCount === 0 && bytes.length > 0 ? 'unknown-kind' : 'bad-message-count';
  reader.open(bytes, offset, end);
  const packet = readMessage(field, dialect, isShared);
  if (reader.malformed) return 'malformed';
  if (typeof packet === 'string') return packet;
  if (sequence !== 0 && isBulkPacket(packet)) return withSequence(packet, sequence);
  if (greeted === undefined || !isStatusPacket(packet)) return packet;
  reader.open(greeted, 0, greeted.length);
  const { strategy, content } = STRATEGY_MESSAGE_FORMAT.read(reader);
  return reader.malformed ? 'malformed' : strategyMessage(strategy, content, packet);
}

/**
 * Returns whether a successfully decoded datagram consists of a single field with a canonically encoded tag and length.
 */
export function isSingleCanonicalField(bytes: Uint8Array): boolean {
  reader.open(bytes, 0, bytes.length);
  if ((reader.tag() & 7) !== WireType.bytes) return false;
  reader.leave(reader.enter());
  return reader.exact && reader.offset === bytes.length;
}

function isMessageField(field: number): boolean {
  return field < 32 && ((PACKET_KNOWN >>> field) & 1) === 1;
}

function readMessage(field: number, dialect: Dialect, isShared: boolean): WirePacket | DropReason {
  switch (field) {
    case PACKET_FIELD_NUMBERS.rumor:
      return isShared ? readSharedRumor(reader) : readRumor(reader, false);
    case PACKET_FIELD_NUMBERS.status:
      return readStatus(reader);
    case PACKET_FIELD_NUMBERS.bundle:
      return readBundle(reader, isShared);
    case PACKET_FIELD_NUMBERS.members:
      return readMemberUpdate(reader);
    case PACKET_FIELD_NUMBERS.tree:
      return readTreeStatus(reader);
    case PACKET_FIELD_NUMBERS.strategyMessage:
      return STRATEGY_MESSAGE_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.checkpoint:
      return CHECKPOINT_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.checkpointReport:
      return CHECKPOINT_REPORT_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.keepalive:
      return KEEPALIVE_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.handshake:
      return HANDSHAKE_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.routeRequest:
      return ROUTE_REQUEST_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.routeReply:
      return ROUTE_REPLY_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.floodStatus:
      return FLOOD_STATUS_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.routeAck:
      return ROUTE_ACK_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.fragment: {
      const fragment = FRAGMENT_FORMAT.read(reader);
      return isValidFragment(fragment) ? fragment : 'bad-fragment';
    }
    case PACKET_FIELD_NUMBERS.pathProbe:
      return PATH_PROBE_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.simple:
      return SIMPLE_MESSAGE_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.private:
      return PRIVATE_MESSAGE_FORMATS[dialect].read(reader);
    case PACKET_FIELD_NUMBERS.dataRequest:
      return DATA_REQUEST_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.dataReply:
      return DATA_REPLY_FORMAT.read(reader);
    case PACKET_FIELD_NUMBERS.searchRequest:
      return SEARCH_REQUEST_FORMAT.read(reader);
    default:
      return SEARCH_REPLY_FORMAT.read(reader);
  }
}

/**
 * Scratch buffer for encoding packets. It is larger than the maximum datagram because a forwarded packet can grow.
 * Re-encoding writes the fields that the sender omitted, which can make a search reply five times as large.
 */
const scratch = new Uint8Array(8 * LIMITS.datagramBytes);

/** Encodes a packet as a datagram. The returned bytes are never overwritten, so the caller may retain them. */
export function encode(packet: WirePacket, dialect: Dialect): Uint8Array {
  if (isRumor(packet) || (packet.kind === 'bundle' && !packet.tree && !packet.checkpoint)) return encodeRumors(packet);
  const size = writePacket(packet, dialect, 0);
  const bytes = allocateDatagram(size);
  if (size > MAX_LOOP_COPY_BYTES) bytes.set(scratch.subarray(0, size));
  else for (let offset = 0; offset < size; offset++) bytes[offset] = scratch[offset] as number;
  return bytes;
}

/** Encodes rumors directly into their datagram. Their size is known in advance, so each payload is copied only once. */
function encodeRumors(packet: Rumor | Bundle): Uint8Array {
  const isBundle = packet.kind === 'bundle';
  const size = isBundle ? packet.rumors.reduce((sum, each) => sum + rumorSizeInBundle(each), 0) : rumorSize(packet);
  // The tag of a bundle takes two bytes.
  const bytes = allocateDatagram(bytesFieldSize(size) + (isBundle ? 1 : 0));
  const tag = (PACKET_FIELD_NUMBERS[isBundle ? 'bundle' : 'rumor'] << 3) | WireType.bytes;
  const body = writeUintField(bytes, 0, tag, size);
  if (isBundle) writeBundle(packet, bytes, body);
  else writeRumor(packet, bytes, body);
  return bytes;
}

/** Returns the size of the encoded packet, in bytes. The size is the same in both dialects. */
export function encodedSize(packet: WirePacket): number {
  if (isRumor(packet)) return rumorSizeInBundle(packet);
  const size = packet.kind === 'status' ? plainStatusSize(packet) : undefined;
  return size === undefined ? writePacket(packet, 'course', 0) : bytesFieldSize(size);
}

/** Encodes a packet into `scratch` at `offset` and returns the end offset. */
function writePacket(packet: WirePacket, dialect: Dialect, offset: number): number {
  const greeting = packet.kind === 'strategyMessage' ? packet.greeting : undefined;
  const start = greeting === undefined ? offset : writePacket(greeting, dialect, offset);
  const body = beginLengthDelimitedField(
    scratch,
    start,
    greeting === undefined ? (PACKET_FIELD_NUMBERS[messageKindOf(packet)] << 3) | WireType.bytes : GREETED_TAG,
  );
  const end = endLengthDelimitedField(scratch, body, writeBody(packet, dialect, scratch, body));
  const sequence = sequenceOf(packet);
  return sequence === 0 ? end : writeUintField(scratch, end, SEQUENCE_TAG, sequence);
}

function writeBody(packet: WirePacket, dialect: Dialect, target: Uint8Array, offset: number): number {
  if (isStatusPacket(packet)) return writeStatus(packet, target, offset);
  switch (packet.kind) {
    case 'rumor':
    case 'routeRumor':
      return writeRumor(packet, target, offset);
    case 'bundle':
      return writeBundle(packet, target, offset);
    case 'members':
      return writeMemberUpdate(packet, target, offset);
    case 'tree':
      return writeTreeStatus(packet, target, offset);
    case 'strategyMessage':
      return STRATEGY_MESSAGE_FORMAT.write(packet, target, offset);
    case 'checkpoint':
    case 'checkpointReport':
      return CHECKPOINT_FORMAT.write(packet, target, offset);
    case 'keepalive':
      return KEEPALIVE_FORMAT.write(packet, target, offset);
    case 'handshake':
      return HANDSHAKE_FORMAT.write(packet, target, offset);
    case 'routeRequest':
      return ROUTE_REQUEST_FORMAT.write(packet, target, offset);
    case 'routeReply':
      return ROUTE_REPLY_FORMAT.write(packet, target, offset);
    case 'floodStatus':
      return FLOOD_STATUS_FORMAT.write(packet, target, offset);
    case 'routeAck':
      return ROUTE_ACK_FORMAT.write(packet, target, offset);
    case 'fragment':
      return FRAGMENT_FORMAT.write(packet, target, offset);
    case 'pathProbe':
      return PATH_PROBE_FORMAT.write(packet, target, offset);
    case 'simple':
      return SIMPLE_MESSAGE_FORMAT.write(packet, target, offset);
    case 'private':
      return PRIVATE_MESSAGE_FORMATS[dialect].write(packet, target, offset);
    case 'dataRequest':
      return DATA_REQUEST_FORMAT.write(packet, target, offset);
    case 'dataReply':
      return DATA_REPLY_FORMAT.write(packet, target, offset);
    case 'searchRequest':
      return SEARCH_REQUEST_FORMAT.write(packet, target, offset);
    case 'searchReply':
    default:
      return SEARCH_REPLY_FORMAT.write(packet, target, offset);
  }
}

// Rumors.

/** Encodes a rumor unless it already has its `encoding`, so that all later writes copy the same bytes. */
export function cacheEncoding(message: MessageRumor): void {
  if (message.encoding !== undefined) return;
  const bytes = allocateDatagram(rumorSize(message));
  writeRumor(message, bytes, 0);
  message.encoding = bytes;
}

/** Decodes a rumor that `writeRumor` has written. The result shares memory with `bytes`. */
export function decodeRumor(bytes: Uint8Array, offset: number, end: number): Rumor {
  reader.open(bytes, offset, end);
  return readRumor(reader, true);
}

/**
 * Maximum ratio between the size of a large datagram and the size of a rumor that keeps views of the datagram. A full
 * bundle has 16 rumors of 4 kB, and also headers.
 */
const MAX_SHARING_RATIO = 20;

const copyReader = new ProtobufReader();

/**
 * Reads a rumor that keeps views of its bytes. A small rumor in a large datagram is first copied to a slab. The rest of
 * the datagram may be duplicates or padding, which the rumor would keep alive until the log packs the rumor.
 */
function readSharedRumor(reader: ProtobufReader): Rumor {
  const { buffer, byteOffset } = reader.bytes;
  const size = reader.end - reader.offset;
  if (buffer.byteLength <= Math.max(SLAB_BYTES, MAX_SHARING_RATIO * size)) return readRumor(reader, true);
  const copy = allocateDatagram(size);
  copy.set(new Uint8Array(buffer, byteOffset + reader.offset, size));
  copyReader.open(copy, 0, size);
  const read = readRumor(copyReader, true);
  if (copyReader.malformed) reader.fail();
  return read;
}

const RUMOR_ORIGIN = 0x0a;
const RUMOR_ID = 0x10;
const RUMOR_TEXT = 0x1a;
/** The two-byte tag of field 23. Without cluster fields, the field is unknown, as it is to course nodes. */
export const RUMOR_DATA = 0xba;
const RUMOR_KNOWN = 0b1110 | (0b11 << 22);
/** The tags of a canonically encoded rumor in order, packed into one number: basic, with cluster fields, and binary. */
const CANONICAL_TAG_ORDERS = [0x0a101a, 0x0a101ab2, 0x0a101ab2ba];

/**
 * Reads a RumorMessage. The original bytes are kept if re-encoding would change them, so that the rumor can be
 * forwarded unchanged.
 */
function readRumor(reader: ProtobufReader, isShared: boolean): Rumor {
  const start = reader.offset;
  reader.exact = true;
  let origin = '';
  let id = 0;
  let text = '';
  let cluster: ClusterFields | undefined;
  let attributes = NO_ATTRIBUTES;
  let data: Uint8Array | undefined;
  let order = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    order = order * 256 + tag;
    if (tag === RUMOR_ORIGIN) origin = reader.name();
    else if (tag === RUMOR_ID) id = reader.uint32();
    else if (tag === RUMOR_TEXT) text = reader.text();
    else if (tag === CLUSTER_FIELDS_TAG) [cluster, attributes] = readClusterFields(reader);
    else if (tag === RUMOR_DATA) data = reader.view();
    else {
      reader.exact = false;
      reader.skip(tag, RUMOR_KNOWN);
    }
  }
  const payload = data !== undefined && cluster !== undefined ? data : text;
  // A binary payload excludes text and must not be empty.
  if (payload === data && (text !== '' || data.length === 0)) reader.fail();
  // A rumor without a payload is a route rumor, which cannot have attributes.
  if (payload === '' && contentSize('', attributes) > 0) reader.fail();
  const content =
    payload === '' ? undefined : isShared ? wrapContent(payload, attributes) : createContent(payload, attributes);
  let read = createRumor(origin, id, content, undefined, cluster);
  const isCanonical = reader.exact && CANONICAL_TAG_ORDERS.includes(order);
  if (reader.malformed || (isCanonical && !isShared)) return read;
  const received = new Uint8Array(reader.bytes.buffer, reader.bytes.byteOffset + start, reader.end - start);
  if (!isCanonical && !isWrittenAs(read, received))
    read = createRumor(origin, id, content, new Uint8Array(received), cluster);
  if (isShared && read.kind === 'rumor') read.encoding = received;
  return read;
}

function createRumor(
  origin: string,
  id: number,
  content: Content | undefined,
  raw: Uint8Array | undefined,
  cluster: ClusterFields | undefined,
): Rumor {
  return content ? rumor(origin, id, content, raw, cluster) : routeRumor(origin, id, raw, cluster);
}

function isWrittenAs(read: Rumor, received: Uint8Array): boolean {
  const size = rumorSize(read);
  if (size !== received.length) return false;
  const written = new Uint8Array(size);
  writeRumor(read, written, 0);
  return bytesEqual(written, received);
}

/** Returns the bytes of a RumorMessage if they are available without encoding it. */
function knownBytesOf(known: Rumor): Uint8Array | undefined {
  return known.raw ?? (known.kind === 'rumor' ? known.encoding : undefined);
}

export function rumorSize(measured: Rumor): number {
  const bytes = knownBytesOf(measured);
  if (bytes !== undefined) return bytes.length;
  const { origin, id, content, cluster } = measured;
  let size = textFieldSize(origin) + uintFieldSize(id) + bytesFieldSize(content ? payloadSize(content) : 0);
  // A binary payload has a two-byte tag, and the empty text is written too.
  if (typeof content?.payload === 'object') size += 1 + bytesFieldSize(0);
  return cluster === undefined ? size : size + clusterFieldsSize(cluster, content?.attributes);
}

export function writeRumor(written: Rumor, target: Uint8Array, offset: number): number {
  const bytes = knownBytesOf(written);
  if (bytes !== undefined) {
    target.set(bytes, offset);
    return offset + bytes.length;
  }
  const { origin, id, content, cluster } = written;
  const payload = content?.payload ?? '';
  let end = writeTextField(target, offset, RUMOR_ORIGIN, origin);
  end = writeUintField(target, end, RUMOR_ID, id);
  end = writeTextField(target, end, RUMOR_TEXT, typeof payload === 'string' ? payload : '');
  if (cluster !== undefined) end = writeClusterFields(target, end, cluster, content?.attributes);
  return typeof payload === 'string' ? end : writeBytesField(target, end, RUMOR_DATA, payload);
}

// Bundles.

/**
 * Several rumors in one datagram, which the receiver processes in order. Sent only to peers that announced
 * `Capability.bundles`.
 */
export interface Bundle {
  readonly kind: 'bundle';
  readonly rumors: readonly Rumor[];
  /**
   * A control message for the tree strategy, which is processed after the rumors. Sent only to peers that announced
   * `Capability.trees`.
   */
  readonly tree: TreeStatus | undefined;
  /** The checkpoint that follows the rumors, which is processed last. */
  readonly checkpoint: Checkpoint | undefined;
}

export function bundle(rumors: readonly Rumor[], tree?: TreeStatus, checkpoint?: Checkpoint): Bundle {
  return { kind: 'bundle', rumors, tree, checkpoint };
}

const BUNDLE_RUMORS = 0x0a;
const BUNDLE_TREE = 0x12;
const BUNDLE_CHECKPOINT = 0x1a;
const BUNDLE_KNOWN = 0b1110;

function readBundle(reader: ProtobufReader, isShared: boolean): Bundle {
  const rumors: Rumor[] = [];
  let tree: TreeStatus | undefined;
  let checkpoint: Checkpoint | undefined;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === BUNDLE_RUMORS) {
      const outer = reader.enter();
      rumors.push(isShared ? readSharedRumor(reader) : readRumor(reader, false));
      reader.leave(outer);
    } else if (tag === BUNDLE_TREE) {
      const outer = reader.enter();
      tree = readTreeStatus(reader);
      reader.leave(outer);
    } else if (tag === BUNDLE_CHECKPOINT) {
      const outer = reader.enter();
      checkpoint = CHECKPOINT_FORMAT.read(reader);
      reader.leave(outer);
    } else reader.skip(tag, BUNDLE_KNOWN);
  }
  return bundle(rumors, tree, checkpoint);
}

/** Returns the number of bytes that a rumor adds to a bundle. */
export function rumorSizeInBundle(rumor: Rumor): number {
  return bytesFieldSize(rumorSize(rumor));
}

/** Writes a rumor as an embedded message and returns the end offset. */
export function writeRumorField(target: Uint8Array, offset: number, tag: number, written: Rumor): number {
  return writeRumor(written, target, writeVarint(target, writeVarint(target, offset, tag), rumorSize(written)));
}

function writeBundle({ rumors, tree, checkpoint }: Bundle, target: Uint8Array, offset: number): number {
  let end = offset;
  for (const each of rumors) end = writeRumorField(target, end, BUNDLE_RUMORS, each);
  if (tree !== undefined) {
    const body = beginLengthDelimitedField(target, end, BUNDLE_TREE);
    end = endLengthDelimitedField(target, body, writeTreeStatus(tree, target, body));
  }
  if (checkpoint === undefined) return end;
  const body = beginLengthDelimitedField(target, end, BUNDLE_CHECKPOINT);
  return endLengthDelimitedField(target, body, CHECKPOINT_FORMAT.write(checkpoint, target, body));
}

// Tree packets.

const TREE_ENTRIES = 0x0a;
const TREE_KNOWN = 0b10;

const ENTRY_ORIGIN = 0x0a;
const ENTRY_NEXT_ID = 0x10;
const ENTRY_AGE = 0x18;
const ENTRY_IS_WANTED = 0x20;
const ENTRY_HOPS = 0x28;
const ENTRY_KNOWN = 0b11_1110;

function readTreeStatus(reader: ProtobufReader): TreeStatus {
  const entries: TreeEntry[] = [];
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === TREE_ENTRIES) entries.push(readEntry(reader));
    else reader.skip(tag, TREE_KNOWN);
  }
  return treeStatus(entries);
}

function readEntry(reader: ProtobufReader): TreeEntry {
  const outer = reader.enter();
  let origin = '';
  let nextId = 0;
  let age = 0;
  let isWanted = false;
  let hops = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === ENTRY_ORIGIN) origin = reader.name();
    else if (tag === ENTRY_NEXT_ID) nextId = reader.uint32();
    else if (tag === ENTRY_AGE) age = reader.uint32();
    else if (tag === ENTRY_IS_WANTED) isWanted = reader.uint32() !== 0;
    else if (tag === ENTRY_HOPS) hops = reader.uint32();
    else reader.skip(tag, ENTRY_KNOWN);
  }
  reader.leave(outer);
  return { origin, nextId, age, isWanted, hops };
}

function writeTreeStatus({ entries }: TreeStatus, target: Uint8Array, offset: number): number {
  let end = offset;
  for (const entry of entries) {
    const body = beginLengthDelimitedField(target, end, TREE_ENTRIES);
    end = endLengthDelimitedField(target, body, writeEntry(entry, target, body));
  }
  return end;
}

function writeEntry({ origin, nextId, age, isWanted, hops }: TreeEntry, target: Uint8Array, offset: number): number {
  let end = writeTextField(target, offset, ENTRY_ORIGIN, origin);
  end = writeUintField(target, end, ENTRY_NEXT_ID, nextId);
  end = writeUintField(target, end, ENTRY_AGE, age);
  if (isWanted) end = writeUintField(target, end, ENTRY_IS_WANTED, 1);
  return hops > 0 ? writeUintField(target, end, ENTRY_HOPS, hops) : end;
}

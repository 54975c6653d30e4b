// Breaks a datagram down into its fields, for `peerster decode` and other diagnostics. Unlike the codec, the parser in
// this file records byte offsets and reports where and why a datagram is malformed.

import { bytesEqual, toHex } from '../core/hashing/hash.js';
import { CLUSTER_PROTOCOL_VERSION, type ClusterHeader } from '../core/protocol/cluster.js';
import type { DropReason } from '../core/protocol/events.js';
import { FRAGMENT_DATA_BYTES, LIMITS } from '../core/protocol/limits.js';
import { type Dialect, isStatusPacket, statusOf } from '../core/protocol/packet.js';
import { validatePacket } from '../core/protocol/validation.js';
import { CLUSTER_MARKER, encryptedKindOf, readClusterHeader } from './cluster-header.js';
import { decode, isPathPacket, type MessageKind, messageKindOf, unbundle, type WirePacket } from './codec.js';
import {
  COUNTER_BYTES,
  DATA_HEADER_BYTES,
  ENCRYPTION_OVERHEAD_BYTES,
  EncryptedFormat,
  type EncryptedKind,
  followsHello,
  PREFIX_BYTES,
  readUint32,
} from './encryption/format.js';
import { ENVELOPE_FIELD_NUMBERS, type Envelope, readEnvelope } from './envelope.js';
import { findField, isMessageName, type KnownField, type MessageName } from './explain-schema.js';
import { MAX_FRAGMENTS } from './fragments.js';
import { type JsonPacket, parseJsonPacket } from './json-packets.js';

/** A field-by-field breakdown of a datagram. */
export interface Explanation {
  /** Size of the datagram, in bytes. */
  readonly bytes: number;
  /** The cluster name, if the datagram is an envelope. Only the members of that cluster accept the datagram. */
  readonly cluster?: string;
  /** The cluster header, if the datagram has one. */
  readonly header?: ClusterHeader;
  /** The visible part of a datagram of an encrypted cluster. Such a datagram has no `fields`. */
  readonly encrypted?: EncryptedDatagram;
  /** The fields of the datagram, up to the first parse error. */
  readonly fields: readonly ExplainedField[];
  /** The dialect in which the datagram was decoded. */
  readonly dialect: Dialect;
  /** The sender's dialect, or null if the datagram contains no Status from which to infer the dialect. */
  readonly senderDialect: Dialect | null;
  /** The capability bits that the sender announces, or 0 if the datagram contains no Status. */
  readonly capabilities: number;
  readonly disposition: Disposition;
  /** The parsed packet, if the datagram uses the JSON protocol of the EPFL course since 2021 instead of protobuf. */
  readonly json?: JsonPacket;
}

/** The plaintext header of an encrypted datagram. The optional fields are absent from handshake datagrams. */
export interface EncryptedDatagram {
  readonly kind: EncryptedKind;
  /** The ID under which the receiver stores the session, as 8 hexadecimal digits. */
  readonly session?: string;
  readonly counter?: number;
  /** Size of the encrypted packet, in bytes. */
  readonly packetBytes?: number;
}

/**
 * Whether a node would accept or drop a datagram, judging only by the datagram's bytes. Checks that depend on what the
 * node has received before are not applied, and the rumors in a bundle are only decoded.
 */
type Disposition =
  | { readonly dropped: false; readonly kind: MessageKind | 'encrypted' }
  | { readonly dropped: true; readonly reason: DropReason; readonly message: string };

/** Parses any bytes as a datagram and never throws. `dialect` determines the field order of a PrivateMessage. */
export function explain(bytes: Uint8Array, dialect: Dialect): Explanation {
  const parser = new DatagramParser(bytes, dialect);
  const oversize = bytes.length > LIMITS.datagramBytes;
  const header = readClusterHeader(bytes);
  const encrypted = oversize ? undefined : readEncrypted(bytes);
  if (encrypted !== undefined) {
    const unreadable = { fields: [], dialect, senderDialect: null, capabilities: 0 };
    const disposition = { dropped: false, kind: 'encrypted' } as const;
    return { bytes: bytes.length, ...(header !== undefined && { header }), encrypted, ...unreadable, disposition };
  }
  const headerError = oversize ? undefined : findHeaderError(bytes, header);
  const envelope = oversize ? undefined : readEnvelope(bytes);
  const fields = oversize || headerError !== undefined ? [] : parser.packet(envelope !== undefined);
  const packet = headerError?.reason ?? decode(bytes, dialect);
  const json = parseJsonPacket(bytes);
  const status = typeof packet === 'object' ? unbundle(packet).filter(isStatusPacket).map(statusOf)[0] : undefined;
  return {
    bytes: bytes.length,
    ...(header !== undefined && { header }),
    ...(envelope !== undefined && { cluster: envelope.cluster }),
    fields,
    dialect,
    senderDialect: status?.dialect ?? null,
    capabilities: status?.capabilities ?? 0,
    disposition:
      headerError ??
      (envelope && findEnvelopeError(envelope)) ??
      dispositionOf(packet, packetFieldsOf(fields), parser, bytes.length),
    ...(json !== undefined && { json }),
  };
}

function readEncrypted(bytes: Uint8Array): EncryptedDatagram | undefined {
  const kind = encryptedKindOf(bytes);
  if (kind !== 'data' && kind !== 'acknowledgment') return kind && { kind };
  const counterAt = DATA_HEADER_BYTES - COUNTER_BYTES;
  const session = toHex(bytes.subarray(PREFIX_BYTES, counterAt));
  return {
    kind,
    session,
    counter: readUint32(bytes, counterAt),
    packetBytes: bytes.length - ENCRYPTION_OVERHEAD_BYTES,
  };
}

function findHeaderError(
  bytes: Uint8Array,
  header: ClusterHeader | undefined,
): (Disposition & { dropped: true }) | undefined {
  if (bytes[0] !== CLUSTER_MARKER) return undefined;
  if (followsHello(bytes) || header?.format === EncryptedFormat.hello)
    return {
      dropped: true,
      reason: 'malformed',
      message: `an encrypted datagram of format ${bytes[1]} cannot have ${bytes.length} bytes`,
    };
  return header === undefined
    ? {
        dropped: true,
        reason: 'malformed',
        message: 'at byte 0: the cluster header is truncated or has an invalid type or name',
      }
    : {
        dropped: true,
        reason: 'unknown-kind',
        message: `the cluster header has the unsupported format ${header.format}`,
      };
}

function findEnvelopeError({ version, isNotice }: Envelope): Disposition | undefined {
  const isSupported = version === CLUSTER_PROTOCOL_VERSION;
  if (isSupported && !isNotice) return undefined;
  const message = isNotice
    ? `the envelope has no packet, so it is a version notice for cluster protocol version ${version}`
    : `the envelope has the unsupported cluster protocol version ${version}`;
  return { dropped: true, reason: isSupported ? 'bad-message-count' : 'unknown-kind', message };
}

/** Returns the fields of the nested packet if `fields` belong to an envelope, and otherwise `fields`. */
function packetFieldsOf(fields: readonly ExplainedField[]): readonly ExplainedField[] {
  const nested = fields.find(({ number }) => number === ENVELOPE_FIELD_NUMBERS.packet)?.value;
  return nested !== undefined && 'message' in nested ? nested.fields : fields;
}

function dispositionOf(
  packet: WirePacket | DropReason,
  fields: readonly ExplainedField[],
  parser: DatagramParser,
  bytes: number,
): Disposition {
  const parseError = parser.failure === undefined ? '' : `at byte ${parser.failure.offset}: ${parser.failure.message}`;
  if (typeof packet === 'string')
    return { dropped: true, reason: packet, message: describeDecodeError(packet, fields, parseError, bytes) };
  const reason = packet.kind === 'bundle' || isPathPacket(packet) ? undefined : validatePacket(packet);
  if (reason === undefined) return { dropped: false, kind: messageKindOf(packet) };
  if (reason === 'malformed' && packet.kind !== 'rumor' && packet.kind !== 'routeRumor')
    return { dropped: true, reason, message: 'a field has an invalid length or value' };
  return { dropped: true, reason, message: VALIDATION_MESSAGES[reason] ?? '' };
}

const VALIDATION_MESSAGES: Partial<Record<DropReason, string>> = {
  malformed: `a topic must consist of at most ${LIMITS.attributeLength} ASCII letters, digits and "._-/:"`,
  'bad-id': `rumor IDs must be between 1 and ${LIMITS.maxRumorId}`,
  oversize: `a strategy message must be at most ${LIMITS.strategyMessageBytes} bytes long`,
  'bad-name': `a name must be 1 to ${LIMITS.nameBytes} bytes long`,
  'bad-epoch': 'the rumor has an invalid request ID or previous epoch',
  'bad-status': 'the history of the Status has too many ranges, or an invalid name or ID',
};

function describeDecodeError(
  reason: DropReason,
  fields: readonly ExplainedField[],
  parseError: string,
  bytes: number,
): string {
  const messages = fields.filter((field) => 'message' in field.value).map((field) => field.name);
  if (reason === 'oversize')
    return `the packet size of ${bytes} bytes exceeds the UDP datagram limit of ${LIMITS.datagramBytes} bytes`;
  if (reason === 'malformed')
    return parseError || 'a rumor must not have empty data, both data and text, or a topic without a payload';
  if (reason === 'bad-fragment')
    return `a fragment must have an index below its count, a count of at most ${MAX_FRAGMENTS}, and ${FRAGMENT_DATA_BYTES} bytes of data, or fewer in the last fragment`;
  if (reason === 'bad-status')
    return 'a Status must not specify both a range and a list of origins, have more than one purpose, or have an unknown kind of history';
  if (reason === 'unknown-kind')
    return `the packet contains only unknown fields: ${fields.map((field) => field.number).join(', ')}`;
  return messages.length === 0
    ? 'the packet is empty'
    : `the packet contains ${messages.length} messages (${messages.join(', ')}), expected exactly one`;
}

type WireTypeName = 'varint' | 'fixed64' | 'bytes' | 'fixed32';

/** A protobuf field and its location in the datagram. */
export interface ExplainedField {
  /** Zero-based offset of the field's first byte in the datagram. */
  readonly offset: number;
  /** Size of the whole field, including its tag, in bytes. */
  readonly bytes: number;
  readonly number: number;
  /** The field's name in proto/peerster/v1/gossip.proto, or null for an unknown field, which nodes skip. */
  readonly name: string | null;
  readonly wireType: WireTypeName;
  /**
   * The decoded value. Bytes are in hex, integers above 2⁵³−1 are decimal strings, and nested fields are in wire order.
   */
  readonly value: FieldValue;
}

export type FieldValue =
  | { readonly text: string; readonly utf8: boolean }
  | { readonly number: number | string }
  | { readonly numbers: readonly (number | string)[] }
  | { readonly hex: string }
  | { readonly message: MessageName; readonly fields: readonly ExplainedField[] };

/** The offset and cause of a parse error. */
class ParseFailure {
  constructor(
    readonly offset: number,
    readonly message: string,
  ) {}
}

const WIRE_TYPE_NAMES: readonly (WireTypeName | undefined)[] = [
  'varint',
  'fixed64',
  'bytes',
  undefined,
  undefined,
  'fixed32',
];
const ENVELOPE_FIELDS: readonly number[] = Object.values(ENVELOPE_FIELD_NUMBERS);
const MAX_UINT32 = 2n ** 32n - 1n;
const MAX_UINT53 = BigInt(Number.MAX_SAFE_INTEGER);
const MAX_UINT64 = 2n ** 64n - 1n;

/**
 * A slow protobuf parser that records every field. It implements the codec's rules independently, so that tests can
 * check the two against each other.
 */
class DatagramParser {
  failure: ParseFailure | undefined;
  private position = 0;

  constructor(
    private readonly bytes: Uint8Array,
    private readonly dialect: Dialect,
  ) {}

  /** Parses the datagram and returns its fields, up to the first error. */
  packet(isEnvelope: boolean): readonly ExplainedField[] {
    return this.fields('GossipPacket', this.bytes.length, isEnvelope);
  }

  private fields(message: MessageName, end: number, isEnvelope = false): readonly ExplainedField[] {
    const fields: ExplainedField[] = [];
    while (this.position < end && this.failure === undefined) {
      const field = this.field(message, end, isEnvelope);
      if (field !== undefined) fields.push(field);
    }
    return fields;
  }

  private field(message: MessageName, end: number, isEnvelope: boolean): ExplainedField | undefined {
    const offset = this.position;
    const tag = Number(this.varint(end, MAX_UINT32, 'a tag'));
    const number = Math.floor(tag / 8);
    const wireType = WIRE_TYPE_NAMES[tag % 8];
    if (this.failure !== undefined) return undefined;
    if (number === 0) return this.fail(offset, 'invalid field number 0');
    if (wireType === undefined) return this.fail(offset, `unsupported wire type ${tag % 8}`);
    // In a packet that is not an envelope, nodes skip the envelope's field numbers, so show them as unknown fields.
    // This also keeps deeply nested packets from causing unbounded recursion.
    const isSkipped = message === 'GossipPacket' && !isEnvelope && ENVELOPE_FIELDS.includes(number);
    const known = isSkipped ? undefined : findField(message, number, this.dialect);
    const value = this.value(known, wireType, end, offset);
    return value && { offset, bytes: this.position - offset, number, name: known?.name ?? null, wireType, value };
  }

  private value(
    known: KnownField | undefined,
    wireType: WireTypeName,
    end: number,
    offset: number,
  ): FieldValue | undefined {
    if (known !== undefined && !isAllowedWireType(known, wireType)) {
      return this.fail(offset, `${known.name} has wire type ${wireType}, expected ${expectedWireType(known)}`);
    }
    if (wireType === 'varint') return this.number(known, end);
    if (wireType === 'bytes') return this.delimited(known, end);
    return this.fixed(wireType === 'fixed32' ? 4 : 8, end);
  }

  private number(known: KnownField | undefined, end: number): FieldValue | undefined {
    const max =
      known === undefined ? MAX_UINT64 : known.kind === 'uint32' || known.kind === 'bool' ? MAX_UINT32 : MAX_UINT53;
    const number = toNumber(this.varint(end, max, known?.name ?? 'a number'));
    if (this.failure !== undefined) return undefined;
    return known?.kind === 'numbers' ? { numbers: [number] } : { number };
  }

  private delimited(known: KnownField | undefined, end: number): FieldValue | undefined {
    const offset = this.position;
    const length = Number(this.varint(end, MAX_UINT32, 'a length'));
    if (this.failure !== undefined) return undefined;
    const left = end - this.position;
    if (length > left)
      return this.fail(
        offset,
        `${known?.name ?? 'a field'} declares a length of ${length} bytes, but only ${left} remain`,
      );
    return this.body(known, this.position + length);
  }

  private body(known: KnownField | undefined, end: number): FieldValue {
    if (known !== undefined && isMessageName(known.kind))
      return { message: known.kind, fields: this.fields(known.kind, end) };
    if (known?.kind === 'numbers') return this.numbers(known.name, end);
    const body = this.bytes.subarray(this.position, end);
    this.position = end;
    return known?.kind === 'text' ? readUtf8(body) : { hex: toHex(body) };
  }

  private numbers(name: string, end: number): FieldValue {
    const numbers: (number | string)[] = [];
    while (this.position < end && this.failure === undefined)
      numbers.push(toNumber(this.varint(end, MAX_UINT53, name)));
    return { numbers };
  }

  private fixed(length: number, end: number): FieldValue | undefined {
    if (length > end - this.position)
      return this.fail(
        this.position,
        `a fixed-width field requires ${length} bytes, but only ${end - this.position} remain`,
      );
    this.position += length;
    return { hex: toHex(this.bytes.subarray(this.position - length, this.position)) };
  }

  private varint(end: number, max: bigint, what: string): bigint {
    const offset = this.position;
    let value = 0n;
    for (let i = 0n; i < 10n && this.position < end; i++) {
      const byte = BigInt(this.bytes[this.position++] as number);
      value |= (byte & 0x7fn) << (7n * i);
      if (byte > 0x7fn) continue;
      if (value > max) this.fail(offset, `${what} is out of range: ${value} (maximum: ${max})`);
      return value;
    }
    this.fail(offset, this.position < end ? `${what} is longer than the 10-byte varint limit` : `${what} is truncated`);
    return 0n;
  }

  private fail(offset: number, what: string): undefined {
    this.failure ??= new ParseFailure(offset, what);
  }
}

function isAllowedWireType(known: KnownField, wireType: WireTypeName): boolean {
  return known.kind === 'numbers'
    ? wireType === 'bytes' || wireType === 'varint'
    : wireType === expectedWireType(known);
}

function expectedWireType(known: KnownField): WireTypeName {
  return known.kind === 'uint32' || known.kind === 'uint53' || known.kind === 'bool' ? 'varint' : 'bytes';
}

function toNumber(value: bigint): number | string {
  return value <= MAX_UINT53 ? Number(value) : String(value);
}

function readUtf8(body: Uint8Array): FieldValue {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(body);
  const again = new TextEncoder().encode(text);
  return { text, utf8: bytesEqual(again, body) };
}

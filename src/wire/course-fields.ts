// Reduces a datagram to the fields that the EPFL course defines. A student's node may use any other field number for
// its own purposes, so such a field must not be decoded as the Peerster extension that has the same number.

import { GOSSIP_SCHEMA } from '../gen/gossip-schema.js';

type MessageName = keyof typeof GOSSIP_SCHEMA;

/** Highest field number of GossipPacket in any edition of the course. Fields 9 and 10 are reserved (W4). */
const MAX_PACKET_FIELD = 10;
/** Highest field number of a nested message that is not an extension. Extensions start at 16 (X1). */
const MAX_NESTED_FIELD = 15;

/**
 * Removes the fields that a course node would skip, at any depth. Returns `datagram` itself if it has no such field or
 * is not a sequence of protobuf fields. The result is empty if the datagram contains no field of the course.
 */
export function keepCourseFields(datagram: Uint8Array): Uint8Array {
  return filterMessage(datagram, 'GossipPacket');
}

function filterMessage(bytes: Uint8Array, message: MessageName): Uint8Array {
  const schema: Readonly<Record<number, readonly [string, string]>> = GOSSIP_SCHEMA[message];
  const maxField = message === 'GossipPacket' ? MAX_PACKET_FIELD : MAX_NESTED_FIELD;
  const kept: Iterable<number>[] = [];
  let isChanged = false;
  for (let start = 0; start < bytes.length;) {
    const field = readField(bytes, start);
    if (field === undefined) return bytes;
    const kind = schema[Math.floor(field.tag / 8)]?.[1] ?? '';
    const body = bytes.subarray(field.bodyAt, field.end);
    const isKept = Math.floor(field.tag / 8) <= maxField;
    const isNested = isKept && field.tag % 8 === 2 && kind in GOSSIP_SCHEMA;
    const filtered = isNested ? filterMessage(body, kind as MessageName) : body;
    if (filtered !== body) kept.push(encodeVarint(field.tag), encodeVarint(filtered.length), filtered);
    else if (isKept) kept.push(bytes.subarray(start, field.end));
    isChanged ||= !isKept || filtered !== body;
    start = field.end;
  }
  return isChanged ? Uint8Array.from(kept.flatMap((part) => [...part])) : bytes;
}

/** Size of the value of each fixed-width wire type, in bytes. */
const FIXED_BYTES: Readonly<Record<number, number>> = { 1: 8, 5: 4 };

/** Returns the tag of a field and the offsets of its value, or undefined if the field is malformed. */
function readField(bytes: Uint8Array, start: number): { tag: number; bodyAt: number; end: number } | undefined {
  const [tag, valueAt] = readVarint(bytes, start);
  const [value, afterValue] = readVarint(bytes, valueAt);
  const wireType = tag % 8;
  const bodyAt = wireType === 2 ? afterValue : valueAt;
  const end = wireType === 0 ? afterValue : bodyAt + (wireType === 2 ? value : (FIXED_BYTES[wireType] ?? Infinity));
  return tag >= 8 && end <= bytes.length ? { tag, bodyAt, end } : undefined;
}

/** Returns a varint and the offset after it. The offset is Infinity if the varint is truncated or too long. */
function readVarint(bytes: Uint8Array, start: number): readonly [value: number, end: number] {
  let value = 0;
  for (let at = start; at < Math.min(bytes.length, start + 10); at++) {
    const byte = bytes[at] as number;
    value += (byte & 0x7f) * 128 ** (at - start);
    if (byte < 0x80) return [value, at + 1];
  }
  return [0, Infinity];
}

function encodeVarint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...encodeVarint(value >>> 7)];
}

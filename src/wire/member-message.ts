// Reads and writes the MemberUpdate message, which carries member records and summaries.
//
// Every node receives and sends each record several times. Recently decoded records are therefore interned, and each
// record is encoded only once. Interning also lets the nodes of an emulated cluster share one object per record.

import { hexToBytes } from '@noble/hashes/utils.js';
import { toHex } from '../core/hashing/hash.js';
import type { MemberRecord, MemberUpdate } from '../core/protocol/member.js';
import {
  beginLengthDelimitedField,
  endLengthDelimitedField,
  type ProtobufReader,
  writeBytesField,
  writeTextField,
  writeUintField,
  writeVarint,
} from './protobuf.js';

const RECORDS = 0x1a;
const SUMMARY = 0x22;
const UNPACKED_SUMMARY = 0x20;
const KNOWN = 0b1_1000;

const EPOCH = 0x0a;
const SEQUENCE = 0x10;
const NAME = 0x1a;
const UPTIME = 0x20;
const ADDRESS = 0x2a;
const TAGS = 0x32;
const NEIGHBORS = 0x3a;
const CHOOSES_NEIGHBORS = 0x40;
const DEPARTURE = 0x48;
const DRAINING = 0x50;
const RECORD_KNOWN = 0b111_1111_1110;

const KEY = 0x0a;
const VALUE = 0x12;
const TAG_KNOWN = 0b110;

const EPOCH_BYTES = 8;

/** The values of `MemberRecord.departure`, indexed by their number on the wire. Higher numbers mean `left`. */
export const DEPARTURES: readonly MemberRecord['departure'][] = [undefined, 'left', 'name-conflict'];

/** Number of slots in the direct-mapped cache of decoded records. Must be a power of two. */
const RECORD_SLOTS = 8_192;
/** Maximum encoded size of an interned record, in bytes. This limit bounds the memory of the cache. */
const MAX_INTERNED_BYTES = 256;
/** Offset of the sequence number in an encoded record. The epoch and two tags precede it. */
const SEQUENCE_OFFSET = EPOCH_BYTES + 3;

const decoded = new Map<number, { readonly bytes: Uint8Array; readonly record: MemberRecord }>();
const encoded = new WeakMap<MemberRecord, Uint8Array>();

export function readMemberUpdate(reader: ProtobufReader): MemberUpdate {
  const records: MemberRecord[] = [];
  const summary: number[] = [];
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === UNPACKED_SUMMARY) summary.push(reader.uint32());
    else if (tag === RECORDS || tag === SUMMARY) {
      const outer = reader.enter();
      if (tag === RECORDS) records.push(readInternedRecord(reader));
      else while (reader.offset < reader.end) summary.push(reader.uint32());
      reader.leave(outer);
    } else reader.skip(tag, KNOWN);
  }
  return { kind: 'members', records, summary };
}

function readInternedRecord(reader: ProtobufReader): MemberRecord {
  const { bytes, offset, end } = reader;
  if (end - offset <= SEQUENCE_OFFSET || end - offset > MAX_INTERNED_BYTES) return readRecord(reader);
  // Hash the member's epoch and the lowest bit of the sequence number. Two consecutive versions of a record often
  // travel at the same time, and would keep evicting each other from a single cache slot.
  let hash = (bytes[offset + SEQUENCE_OFFSET] as number) & 1;
  for (let at = offset; at < offset + SEQUENCE_OFFSET; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  const slot = (hash ^ (hash >>> 15)) & (RECORD_SLOTS - 1);
  const known = decoded.get(slot);
  if (known?.bytes.length === end - offset && occursAt(known.bytes, bytes, offset)) return known.record;
  const record = readRecord(reader);
  if (!reader.malformed) decoded.set(slot, { bytes: new Uint8Array(bytes.subarray(offset, end)), record });
  return record;
}

function occursAt(part: Uint8Array, bytes: Uint8Array, offset: number): boolean {
  for (let at = 0; at < part.length; at++) if (part[at] !== bytes[offset + at]) return false;
  return true;
}

function readRecord(reader: ProtobufReader): MemberRecord {
  const tags: [string, string][] = [];
  let neighbors: string[] = [];
  let [name, epoch, address] = ['', '', ''];
  let [uptime, sequence, departure] = [0, 0, 0];
  let [choosesNeighbors, isDraining] = [false, false];
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === EPOCH) epoch = toHex(reader.view());
    else if (tag === SEQUENCE) sequence = reader.uint53();
    else if (tag === NAME) name = reader.name();
    else if (tag === UPTIME) uptime = reader.uint53();
    else if (tag === ADDRESS) address = reader.name();
    else if (tag === TAGS) tags.push(readTag(reader));
    else if (tag === NEIGHBORS) neighbors = splitEpochs(reader.view());
    else if (tag === CHOOSES_NEIGHBORS) choosesNeighbors = reader.uint32() !== 0;
    else if (tag === DEPARTURE) departure = reader.uint32();
    else if (tag === DRAINING) isDraining = reader.uint32() !== 0;
    else reader.skip(tag, RECORD_KNOWN);
  }
  return {
    name,
    epoch,
    uptime,
    sequence,
    address,
    tags: Object.freeze(Object.fromEntries(tags)),
    neighbors,
    choosesNeighbors,
    departure: departure < DEPARTURES.length ? DEPARTURES[departure] : 'left',
    ...(isDraining && { isDraining }),
  };
}

function readTag(reader: ProtobufReader): [string, string] {
  const outer = reader.enter();
  const pair: [string, string] = ['', ''];
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === KEY) pair[0] = reader.name();
    else if (tag === VALUE) pair[1] = reader.name();
    else reader.skip(tag, TAG_KNOWN);
  }
  reader.leave(outer);
  return pair;
}

/** Splits concatenated epochs. A truncated last epoch is kept, so that the core rejects the record. */
function splitEpochs(bytes: Uint8Array): string[] {
  return Array.from({ length: Math.ceil(bytes.length / EPOCH_BYTES) }, (_, index) =>
    toHex(bytes.subarray(index * EPOCH_BYTES, (index + 1) * EPOCH_BYTES)),
  );
}

/** Writes the fields of a MemberUpdate message and returns the end offset. */
export function writeMemberUpdate({ records, summary }: MemberUpdate, target: Uint8Array, offset: number): number {
  let end = offset;
  for (const record of records) {
    const known = encoded.get(record);
    const start = end;
    if (known === undefined) {
      const body = beginLengthDelimitedField(target, start, RECORDS);
      end = endLengthDelimitedField(target, body, writeRecord(record, target, body));
      encoded.set(record, target.slice(start, end));
    } else {
      target.set(known, start);
      end += known.length;
    }
  }
  if (summary.length === 0) return end;
  const body = beginLengthDelimitedField(target, end, SUMMARY);
  end = body;
  for (const hash of summary) end = writeVarint(target, end, hash);
  return endLengthDelimitedField(target, body, end);
}

function writeRecord(record: MemberRecord, target: Uint8Array, offset: number): number {
  let end = writeBytesField(target, offset, EPOCH, hexToBytes(record.epoch));
  end = writeUintField(target, end, SEQUENCE, record.sequence);
  end = writeTextField(target, end, NAME, record.name);
  end = writeUintField(target, end, UPTIME, record.uptime);
  end = writeTextField(target, end, ADDRESS, record.address);
  for (const [key, value] of Object.entries(record.tags)) {
    const body = beginLengthDelimitedField(target, end, TAGS);
    end = writeTextField(target, writeTextField(target, body, KEY, key), VALUE, value);
    end = endLengthDelimitedField(target, body, end);
  }
  end = writeBytesField(target, end, NEIGHBORS, hexToBytes(record.neighbors.join('')));
  if (record.choosesNeighbors) end = writeUintField(target, end, CHOOSES_NEIGHBORS, 1);
  if (record.departure !== undefined)
    end = writeUintField(target, end, DEPARTURE, DEPARTURES.indexOf(record.departure));
  return record.isDraining ? writeUintField(target, end, DRAINING, 1) : end;
}

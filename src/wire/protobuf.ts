// Minimal protobuf primitives for the codec: a reader that never throws, and functions that write and measure fields.
//
// Each writer takes a buffer that must be large enough and an offset, and returns the end offset. For compatibility
// with the Go codec, callers must write fields in ascending order and must not omit zeros or empty strings.

import { LIMITS } from '../core/protocol/limits.js';
import { utf8Length } from '../core/protocol/utf8.js';

/** The protobuf wire types that a datagram may use. Groups (types 3 and 4) are not supported. */
export const WireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

const MAX_UINT32 = 0xffff_ffff;

/**
 * A reusable protobuf reader that never throws. The first error sets `malformed` and moves to the end of the input,
 * which stops every loop over fields. The caller only needs to check `malformed` once, at the end.
 */
export class ProtobufReader {
  bytes: Uint8Array = new Uint8Array(0);
  offset = 0;
  end = 0;
  malformed = false;
  /**
   * Whether re-encoding the input is certain to reproduce it. Overlong varints, invalid UTF-8 and skipped fields clear
   * this flag.
   */
  exact = true;

  /** Resets the reader to read `bytes` from `offset` to `end`. */
  open(bytes: Uint8Array, offset: number, end: number): void {
    this.bytes = bytes;
    this.offset = offset;
    this.end = end;
    this.malformed = false;
    this.exact = true;
  }

  /** Reads a tag, which is the field number times 8 plus the wire type. Field number 0 is malformed. */
  tag(): number {
    const tag = this.uint32();
    if (tag < 8) this.fail();
    return tag;
  }

  /**
   * Reads a uint32. Larger values are malformed. The Go codec would truncate them, but no implementation writes them.
   */
  uint32(): number {
    if (this.offset < this.end) {
      const byte = this.bytes[this.offset] as number;
      if (byte < 0x80) {
        this.offset++;
        return byte;
      }
    }
    return this.varint(MAX_UINT32);
  }

  /** Reads a uint64. Values above 2⁵³−1 are malformed because a JavaScript number cannot represent them exactly. */
  uint53(): number {
    return this.varint(Number.MAX_SAFE_INTEGER);
  }

  /**
   * Restricts the reader to the next length-delimited value. Returns the previous end, which must be passed to `leave`.
   */
  enter(): number {
    const outer = this.end;
    const length = this.uint32();
    if (length > outer - this.offset) this.fail();
    else if (!this.malformed) this.end = this.offset + length;
    return outer;
  }

  /** Skips the rest of the current length-delimited value and returns to the enclosing message. */
  leave(outer: number): void {
    if (this.malformed) return;
    this.offset = this.end;
    this.end = outer;
  }

  text(): string {
    const outer = this.enter();
    const text = readText(this.bytes, this.offset, this.end);
    if (text.includes('\ufffd')) this.exact = false;
    this.leave(outer);
    return text;
  }

  /** Reads a string that is likely to repeat, such as a node name, and interns it. */
  name(): string {
    const outer = this.enter();
    const name = readName(this.bytes, this.offset, this.end);
    if (name.includes('\ufffd')) this.exact = false;
    this.leave(outer);
    return name;
  }

  /** Reads a bytes field and returns a copy, which stays valid if the datagram's buffer is reused. */
  copy(): Uint8Array {
    const outer = this.enter();
    const copy = new Uint8Array(this.bytes.subarray(this.offset, this.end));
    this.leave(outer);
    return copy;
  }

  /** Reads a bytes field without copying. The result shares memory with the datagram. */
  view(): Uint8Array {
    const outer = this.enter();
    const view = new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + this.offset, this.end - this.offset);
    this.leave(outer);
    return view;
  }

  /**
   * Skips a field that the caller did not recognize. `known` is a bit mask of the message's field numbers. If the
   * field's number is in that mask, its wire type must be wrong, so the input is marked as malformed.
   */
  skip(tag: number, known: number): void {
    this.exact = false;
    const field = tag >>> 3;
    if (field < 32 && ((known >>> field) & 1) === 1) this.fail();
    else if ((tag & 7) === WireType.varint) this.varint(Number.POSITIVE_INFINITY);
    else if ((tag & 7) === WireType.bytes) this.leave(this.enter());
    else if ((tag & 7) === WireType.fixed32) this.advance(4);
    else if ((tag & 7) === WireType.fixed64) this.advance(8);
    else this.fail();
  }

  private advance(length: number): void {
    if (length > this.end - this.offset) this.fail();
    else this.offset += length;
  }

  /** Reads a varint of at most `max`. As in Go, varints are limited to 10 bytes and 64 bits. */
  private varint(max: number): number {
    let value = 0;
    for (let i = 0, scale = 1; i < 10 && this.offset < this.end; i++, scale *= 128) {
      const byte = this.bytes[this.offset++] as number;
      value += (byte & 0x7f) * scale;
      if (byte > 0x7f) continue;
      if (byte === 0 && i > 0) this.exact = false;
      return value <= max && !(i === 9 && byte > 1) ? value : this.fail();
    }
    return this.fail();
  }

  /** Marks the input as malformed and stops reading. Returns 0 as a placeholder value. */
  fail(): number {
    this.malformed = true;
    this.offset = this.end;
    return 0;
  }
}

/** Returns the encoded size of a varint, in bytes. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  let size = 1;
  for (let rest = value; rest >= 0x80; rest /= 128) size++;
  return size;
}

/** Writes a varint and returns the end offset. `value` must be an integer from 0 to 2⁵³−1. */
export function writeVarint(target: Uint8Array, offset: number, value: number): number {
  let end = offset;
  let rest = value;
  for (; rest > 0xffff_ffff; rest = Math.floor(rest / 128)) target[end++] = (rest & 0x7f) | 0x80;
  for (; rest > 0x7f; rest >>>= 7) target[end++] = (rest & 0x7f) | 0x80;
  target[end++] = rest;
  return end;
}

/** Returns the encoded size of an integer field with a one-byte tag. Extension fields need one more byte. */
export function uintFieldSize(value: number): number {
  return 1 + varintSize(value);
}

export function writeUintField(target: Uint8Array, offset: number, tag: number, value: number): number {
  return writeVarint(target, writeVarint(target, offset, tag), value);
}

/** Returns the encoded size of a length-delimited field with a one-byte tag and `length` bytes of content. */
export function bytesFieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}

export function textFieldSize(text: string): number {
  return bytesFieldSize(textSize(text));
}

export function writeBytesField(target: Uint8Array, offset: number, tag: number, bytes: Uint8Array): number {
  const body = writeVarint(target, writeVarint(target, offset, tag), bytes.length);
  target.set(bytes, body);
  return body + bytes.length;
}

export function writeTextField(target: Uint8Array, offset: number, tag: number, text: string): number {
  const body = beginLengthDelimitedField(target, offset, tag);
  return endLengthDelimitedField(target, body, writeText(target, body, text));
}

/**
 * Starts a length-delimited field and reserves one byte for its length. Returns the offset at which the body starts.
 */
export function beginLengthDelimitedField(target: Uint8Array, offset: number, tag: number): number {
  return writeVarint(target, offset, tag) + 1;
}

/**
 * Writes the length of a field that `beginLengthDelimitedField` started, and returns the end offset. A body of 128
 * bytes or more is shifted to fit the longer length prefix, which is cheaper than measuring every body first.
 */
export function endLengthDelimitedField(target: Uint8Array, body: number, end: number): number {
  const length = end - body;
  if (length < 0x80) {
    target[body - 1] = length;
    return end;
  }
  const shift = varintSize(length) - 1;
  target.copyWithin(body + shift, body, end);
  writeVarint(target, body - 1, length);
  return end + shift;
}

/**
 * The platform's UTF-8 decoder. Each call to TextDecoder or TextEncoder has a fixed cost, so short ASCII strings are
 * converted in a loop instead.
 */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

const MAX_LOOP_READ_BYTES = 12;
const MAX_LOOP_WRITE_CHARS = 24;

/** Maximum length of an interned name, in bytes. A request ID in the form of a UUID fits. */
const MAX_CACHED_NAME_BYTES = 40;
const NAME_SLOTS = 2_048;

/**
 * Direct-mapped cache of recently decoded names, indexed by a hash of their bytes. It stores at most 80 KiB of text.
 */
const nameCache: string[] = Array.from({ length: NAME_SLOTS }, () => '');

/** Scratch buffer for measuring strings. UTF-8 needs at most three bytes per UTF-16 code unit. */
const scratch = new Uint8Array(3 * LIMITS.messageBytes);

/** Decodes the UTF-8 bytes from `offset` to `end`. Invalid sequences become U+FFFD. */
export function readText(bytes: Uint8Array, offset: number, end: number): string {
  if (end - offset > MAX_LOOP_READ_BYTES) return decoder.decode(bytes.subarray(offset, end));
  let text = '';
  for (let i = offset; i < end; i++) {
    const byte = bytes[i] as number;
    if (byte > 0x7f) return decoder.decode(bytes.subarray(offset, end));
    text += String.fromCharCode(byte);
  }
  return text;
}

/**
 * Decodes a string like `readText`, but returns the same object for repeated names, which speeds up comparing and
 * hashing.
 */
function readName(bytes: Uint8Array, offset: number, end: number): string {
  if (end - offset > MAX_CACHED_NAME_BYTES) return readText(bytes, offset, end);
  let hash = end - offset;
  for (let i = offset; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  const slot = (hash ^ (hash >>> 15)) & (NAME_SLOTS - 1);
  const known = nameCache[slot] as string;
  if (isText(known, bytes, offset, end)) return known;
  const name = readText(bytes, offset, end);
  if (name.length === end - offset) nameCache[slot] = name;
  return name;
}

function isText(text: string, bytes: Uint8Array, offset: number, end: number): boolean {
  if (text.length !== end - offset) return false;
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) !== bytes[offset + i]) return false;
  }
  return true;
}

/**
 * Returns the UTF-8 length of `text` in bytes. An unpaired surrogate counts as U+FFFD, which replaces it when encoded.
 */
export function textSize(text: string): number {
  if (text.length > MAX_LOOP_WRITE_CHARS && text.length * 3 <= scratch.length)
    return encoder.encodeInto(text, scratch).written;
  return utf8Length(text);
}

/** Writes `text` as UTF-8 and returns the end offset. */
function writeText(target: Uint8Array, offset: number, text: string): number {
  if (text.length > MAX_LOOP_WRITE_CHARS) return offset + encoder.encodeInto(text, target.subarray(offset)).written;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return offset + encoder.encodeInto(text, target.subarray(offset)).written;
    target[offset + i] = unit;
  }
  return offset + text.length;
}

import { LIMITS } from '../core/protocol/limits.js';
import { utf8Length } from '../core/protocol/utf8.js';

/** Wire types of protobuf that a datagram may use; groups (3, 4) may not. */
export const WireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

const UINT32 = 0xffff_ffff;

/**
 * Reads protobuf values from a part of a datagram. Never throws: the first thing that is wrong sets `malformed` and moves to the end,
 * so that every loop over fields stops, and the caller asks once. One reader is used again and again.
 */
export class ProtobufReader {
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  end = 0;
  malformed = false;
  /** False once something was read that is written in another way by `write*`: an overlong varint, or bytes that are not UTF-8. */
  exact = true;

  /** Starts on bytes `at` to `end`. */
  open(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
    this.malformed = false;
    this.exact = true;
  }

  /** The next field's number and wire type as written: number * 8 + wire type. Field numbers are at least 1. */
  tag(): number {
    const tag = this.uint32();
    if (tag < 8) this.fail();
    return tag;
  }

  /** An id, a hop limit. The Go codec truncates what does not fit; nobody writes that, so here it is malformed. */
  uint32(): number {
    if (this.at < this.end) {
      const byte = this.bytes[this.at] as number;
      if (byte < 0x80) {
        this.at++;
        return byte;
      }
    }
    return this.varint(UINT32);
  }

  /** A uint64 that a number can hold exactly; larger ones are malformed. */
  uint53(): number {
    return this.varint(Number.MAX_SAFE_INTEGER);
  }

  /** Goes into a length-delimited value and returns the end of what encloses it, to be given to `leave`. */
  enter(): number {
    const outer = this.end;
    const length = this.uint32();
    if (length > outer - this.at) this.fail();
    else if (!this.malformed) this.end = this.at + length;
    return outer;
  }

  /** To the end of the value entered. */
  leave(outer: number): void {
    if (this.malformed) return;
    this.at = this.end;
    this.end = outer;
  }

  text(): string {
    const outer = this.enter();
    const text = readText(this.bytes, this.at, this.end);
    if (text.includes('\ufffd')) this.exact = false;
    this.leave(outer);
    return text;
  }

  /** A text that is likely to come again. */
  name(): string {
    const outer = this.enter();
    const name = readName(this.bytes, this.at, this.end);
    if (name.includes('\ufffd')) this.exact = false;
    this.leave(outer);
    return name;
  }

  /** A copy, because the datagram's buffer is its owner's. */
  copy(): Uint8Array {
    const outer = this.enter();
    const copy = new Uint8Array(this.bytes.subarray(this.at, this.end));
    this.leave(outer);
    return copy;
  }

  /** The bytes where they are, for what is too large to be copied for nothing. */
  view(): Uint8Array {
    const outer = this.enter();
    const view = new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + this.at, this.end - this.at);
    this.leave(outer);
    return view;
  }

  /** Passes over a field that the caller does not read. `known`: bit n is set where field n is one of its own, in the wrong wire type. */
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
    if (length > this.end - this.at) this.fail();
    else this.at += length;
  }

  /** At most ten bytes and 64 bits, as in Go. */
  private varint(max: number): number {
    let value = 0;
    for (let i = 0, scale = 1; i < 10 && this.at < this.end; i++, scale *= 128) {
      const byte = this.bytes[this.at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte > 0x7f) continue;
      if (byte === 0 && i > 0) this.exact = false;
      return value <= max && !(i === 9 && byte > 1) ? value : this.fail();
    }
    return this.fail();
  }

  private fail(): number {
    this.malformed = true;
    this.at = this.end;
    return 0;
  }
}

/**
 * Writes protobuf values into a buffer that is large enough and returns where they end. The Go codec's decoder only moves forward, so
 * every message is written in ascending order of its fields; it writes zeros and empty texts too, and so do these.
 */

export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  let size = 1;
  for (let rest = value; rest >= 0x80; rest /= 128) size++;
  return size;
}

/** `value`: an integer, 0 to 2⁵³−1. */
export function writeVarint(target: Uint8Array, at: number, value: number): number {
  let end = at;
  let rest = value;
  for (; rest > 0xffff_ffff; rest = Math.floor(rest / 128)) target[end++] = (rest % 128) | 0x80;
  for (; rest > 0x7f; rest >>>= 7) target[end++] = (rest & 0x7f) | 0x80;
  target[end++] = rest;
  return end;
}

/** Of a field with a one-byte tag, which all but the extensions have. */
export function uintFieldSize(value: number): number {
  return 1 + varintSize(value);
}

export function writeUintField(target: Uint8Array, at: number, tag: number, value: number): number {
  return writeVarint(target, writeVarint(target, at, tag), value);
}

/** Of anything length-delimited in a field with a one-byte tag. */
export function bytesFieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}

export function textFieldSize(text: string): number {
  return bytesFieldSize(textSize(text));
}

export function writeBytesField(target: Uint8Array, at: number, tag: number, bytes: Uint8Array): number {
  const body = writeVarint(target, writeVarint(target, at, tag), bytes.length);
  target.set(bytes, body);
  return body + bytes.length;
}

export function writeTextField(target: Uint8Array, at: number, tag: number, text: string): number {
  const body = openField(target, at, tag);
  return closeField(target, body, writeText(target, body, text));
}

/** Begins a length-delimited field and returns where its body goes, one byte being left for the length. */
export function openField(target: Uint8Array, at: number, tag: number): number {
  return writeVarint(target, at, tag) + 1;
}

/** Ends the field whose body is `body` to `end`. A body of 128 bytes or more moves up for its length; that is cheaper than measuring first. */
export function closeField(target: Uint8Array, body: number, end: number): number {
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
 * UTF-8 without Buffer. Measured on Node 20: TextDecoder costs about 70 ns whatever the length, a loop over the characters 2 ns
 * each; TextEncoder.encodeInto about 50 ns. So short ASCII goes by hand and the rest to the platform.
 */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

const SHORT_READ = 12;
const SHORT_WRITE = 24;

/** Names longer than this many bytes are not remembered. */
const NAME_BYTES = 32;
const NAME_SLOTS = 2_048;

/** Names already read, by the hash of their bytes. Only a cache: it holds at most 64 kB and what it returns is what was read. */
const nameCache: string[] = Array.from({ length: NAME_SLOTS }, () => '');

/** Where texts are measured. Three bytes a character are the most that UTF-8 takes. */
const scratch = new Uint8Array(3 * LIMITS.messageBytes);

/** The text at `at` to `end`; what is not UTF-8 becomes U+FFFD. */
function readText(bytes: Uint8Array, at: number, end: number): string {
  if (end - at > SHORT_READ) return decoder.decode(bytes.subarray(at, end));
  let text = '';
  for (let i = at; i < end; i++) {
    const byte = bytes[i] as number;
    if (byte > 0x7f) return decoder.decode(bytes.subarray(at, end));
    text += String.fromCharCode(byte);
  }
  return text;
}

/** As `readText`, for texts that come again and again: the same string object is returned, so that comparing and hashing it is cheap. */
function readName(bytes: Uint8Array, at: number, end: number): string {
  if (end - at > NAME_BYTES) return readText(bytes, at, end);
  let hash = end - at;
  for (let i = at; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  const slot = (hash ^ (hash >>> 15)) & (NAME_SLOTS - 1);
  const known = nameCache[slot] as string;
  if (isText(known, bytes, at, end)) return known;
  const name = readText(bytes, at, end);
  if (name.length === end - at) nameCache[slot] = name;
  return name;
}

function isText(text: string, bytes: Uint8Array, at: number, end: number): boolean {
  if (text.length !== end - at) return false;
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) !== bytes[at + i]) return false;
  }
  return true;
}

/** Bytes of `text` in UTF-8; a lone surrogate counts as U+FFFD, which is what is written for it. */
export function textSize(text: string): number {
  if (text.length > SHORT_WRITE && text.length * 3 <= scratch.length) return encoder.encodeInto(text, scratch).written;
  return utf8Length(text);
}

/** Writes `text` at `at` and returns the end. */
function writeText(target: Uint8Array, at: number, text: string): number {
  if (text.length > SHORT_WRITE) return at + encoder.encodeInto(text, target.subarray(at)).written;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return at + encoder.encodeInto(text, target.subarray(at)).written;
    target[at + i] = unit;
  }
  return at + text.length;
}

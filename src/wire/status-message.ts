// Reads and writes the StatusPacket message, which carries version vector entries, their scope, the sender's
// capabilities, address validation fields, fingerprints and receipts.
import type { DropReason } from '../core/protocol/events.js';
import {
  ALL_ORIGINS,
  type Fingerprints,
  type HistoryMessage,
  LISTED_ORIGINS,
  type MessageRange,
  type RangeFingerprint,
  type Receipt,
  type Status,
  type StatusScope,
  type Want,
  want,
} from '../core/protocol/packet.js';
import { readHistory, writeHistory } from './history-message.js';
import { STATUS_RANGE_FIELD, type StatusRange } from './message-format.js';
import {
  beginLengthDelimitedField,
  bytesFieldSize,
  endLengthDelimitedField,
  type ProtobufReader,
  textSize,
  uintFieldSize,
  varintSize,
  writeTextField,
  writeUintField,
} from './protobuf.js';

const WANT = 0x0a;
const ROUTE = 0x12;
/** Tag of the first extension field. Extension fields are numbered from 16 and have two-byte tags. */
const CAPABILITIES = 0x80;
const [RANGE] = STATUS_RANGE_FIELD.tags;
const LISTED_ONLY = 0x90;
const CHALLENGE = 0x98;
const RESPONSE = 0xa0;
const FINGERPRINTS = 0xaa;
const NAME = 0xb2;
const WANTS_NAME = 0xb8;
const RECEIPT = 0x11a;
const HISTORY = 0xf2;
const KNOWN = (1 << 30) | (0b1111_1111 << 16) | 0b110;

const IDENTIFIER = 0x0a;
const NEXT_ID = 0x10;
const WANT_KNOWN = 0b110;

/**
 * Reads a StatusPacket. Returns `bad-status` if the packet has both a range and the `listed` flag, which are mutually
 * exclusive, or if it has a History message of an unknown kind.
 */
export function readStatus(reader: ProtobufReader): Status | DropReason {
  const wants: Want[] = [];
  let route: string | undefined;
  let capabilities = 0;
  let range: StatusRange | undefined;
  let listed = false;
  let challenge: number | undefined;
  let response: number | undefined;
  let fingerprints: Fingerprints | undefined;
  let name: string | undefined;
  let wantsName = false;
  let receipt: Receipt | undefined;
  let history: HistoryMessage | 'unknown' | undefined;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === WANT) wants.push(readWant(reader));
    else if (tag === ROUTE) route = reader.name();
    else if (tag === CAPABILITIES) capabilities = reader.uint32();
    else if (tag === RANGE) range = STATUS_RANGE_FIELD.read(reader, range, tag);
    else if (tag === LISTED_ONLY) listed = reader.uint32() !== 0;
    else if (tag === CHALLENGE) challenge = reader.uint32() || undefined;
    else if (tag === RESPONSE) response = reader.uint32() || undefined;
    else if (tag === FINGERPRINTS) fingerprints = readFingerprints(reader);
    else if (tag === NAME) name = reader.name();
    else if (tag === WANTS_NAME) wantsName = reader.uint32() !== 0;
    else if (tag === RECEIPT) receipt = readReceipt(reader);
    else if (tag === HISTORY) history = readHistory(reader) ?? 'unknown';
    else reader.skip(tag, KNOWN);
  }
  if ((listed && range !== undefined) || history === 'unknown') return 'bad-status';
  const scope = listed ? LISTED_ORIGINS : (range ?? ALL_ORIGINS);
  return {
    kind: 'status',
    want: wants,
    scope,
    capabilities,
    route,
    challenge,
    response,
    fingerprints,
    name,
    wantsName,
    receipt,
    history,
  };
}

function readWant(reader: ProtobufReader): Want {
  const outer = reader.enter();
  let identifier = '';
  let nextId = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === IDENTIFIER) identifier = reader.name();
    else if (tag === NEXT_ID) nextId = reader.uint32();
    else reader.skip(tag, WANT_KNOWN);
  }
  reader.leave(outer);
  return want(identifier, nextId);
}

/**
 * Returns the encoded size of a simple Status, or undefined if the Status has a route, range, challenge, response,
 * fingerprints, name, history or receipt fields. The size is computed without encoding the packet, because the emulator
 * calls this function millions of times.
 */
export function plainStatusSize({
  want: wants,
  route,
  capabilities,
  challenge,
  response,
  fingerprints,
  scope,
  name,
  wantsName,
  receipt,
  history,
}: Status): number | undefined {
  if (
    route !== undefined ||
    challenge !== undefined ||
    response !== undefined ||
    fingerprints !== undefined ||
    name !== undefined ||
    wantsName ||
    receipt !== undefined ||
    history !== undefined ||
    scope.kind === 'range'
  )
    return undefined;
  let size = (capabilities === 0 ? 0 : 1 + uintFieldSize(capabilities)) + (scope.kind === 'listed' ? 3 : 0);
  for (let i = 0; i < wants.length; i++) size += wantSize(wants[i] as Want);
  return size;
}

function wantSize({ identifier, nextId }: Want): number {
  const name = textSize(identifier);
  return bytesFieldSize(2 + varintSize(name) + name + varintSize(nextId));
}

export function writeStatus(message: Status, target: Uint8Array, offset: number): number {
  let end = offset;
  for (let i = 0; i < message.want.length; i++) end = writeWant(message.want[i] as Want, target, end);
  if (message.route !== undefined) end = writeTextField(target, end, ROUTE, message.route);
  if (message.capabilities !== 0) end = writeUintField(target, end, CAPABILITIES, message.capabilities);
  end = writeScope(message.scope, target, end);
  if (message.challenge !== undefined) end = writeUintField(target, end, CHALLENGE, message.challenge);
  if (message.response !== undefined) end = writeUintField(target, end, RESPONSE, message.response);
  if (message.fingerprints !== undefined) {
    const body = beginLengthDelimitedField(target, end, FINGERPRINTS);
    end = endLengthDelimitedField(target, body, writeFingerprints(message.fingerprints, target, body));
  }
  if (message.name !== undefined) end = writeTextField(target, end, NAME, message.name);
  if (message.wantsName) end = writeUintField(target, end, WANTS_NAME, 1);
  if (message.history !== undefined) {
    const body = beginLengthDelimitedField(target, end, HISTORY);
    end = endLengthDelimitedField(target, body, writeHistory(message.history, target, body));
  }
  return message.receipt === undefined ? end : writeReceipt(message.receipt, target, end);
}

function writeWant(entry: Want, target: Uint8Array, offset: number): number {
  const body = beginLengthDelimitedField(target, offset, WANT);
  const end = writeTextField(target, body, IDENTIFIER, entry.identifier);
  return endLengthDelimitedField(target, body, writeUintField(target, end, NEXT_ID, entry.nextId));
}

function writeScope(scope: StatusScope, target: Uint8Array, offset: number): number {
  if (scope.kind === 'listed') return writeUintField(target, offset, LISTED_ONLY, 1);
  return scope.kind === 'all' ? offset : STATUS_RANGE_FIELD.write(target, offset, RANGE, scope);
}

const RECEIPT_RANGES = 0x0a;
const HOLDER = 0x12;
const RECEIPT_KNOWN = 0b110;

const RANGE_ORIGIN = 0x0a;
const FIRST_ID = 0x10;
const LAST_ID = 0x18;
const DIGEST = 0x20;
const MESSAGE_RANGE_KNOWN = 0b11110;

function readReceipt(reader: ProtobufReader): Receipt {
  const outer = reader.enter();
  const ranges: MessageRange[] = [];
  let holder: string | undefined;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === RECEIPT_RANGES) ranges.push(readMessageRange(reader));
    else if (tag === HOLDER) holder = reader.name();
    else reader.skip(tag, RECEIPT_KNOWN);
  }
  reader.leave(outer);
  return { ranges, holder };
}

function readMessageRange(reader: ProtobufReader): MessageRange {
  const outer = reader.enter();
  const range = { origin: '', firstId: 0, lastId: 0, digest: 0 };
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === RANGE_ORIGIN) range.origin = reader.name();
    else if (tag === FIRST_ID) range.firstId = reader.uint32();
    else if (tag === LAST_ID) range.lastId = reader.uint32();
    else if (tag === DIGEST) range.digest = reader.uint53();
    else reader.skip(tag, MESSAGE_RANGE_KNOWN);
  }
  reader.leave(outer);
  return range;
}

function writeReceipt({ ranges, holder }: Receipt, target: Uint8Array, offset: number): number {
  const body = beginLengthDelimitedField(target, offset, RECEIPT);
  let end = body;
  for (const { origin, firstId, lastId, digest } of ranges) {
    const rangeBody = beginLengthDelimitedField(target, end, RECEIPT_RANGES);
    end = writeTextField(target, rangeBody, RANGE_ORIGIN, origin);
    end = writeUintField(target, end, FIRST_ID, firstId);
    end = writeUintField(target, end, LAST_ID, lastId);
    end = endLengthDelimitedField(target, rangeBody, writeUintField(target, end, DIGEST, digest));
  }
  if (holder !== undefined) end = writeTextField(target, end, HOLDER, holder);
  return endLengthDelimitedField(target, body, end);
}

const SALT = 0x08;
const RANGES = 0x12;
const PRINTS_KNOWN = 0b110;

const PRINT_AFTER = 0x0a;
const PRINT_UP_TO = 0x12;
const FINGERPRINT = 0x18;
const PRINT_RANGE_KNOWN = 0b1110;

function readFingerprints(reader: ProtobufReader): Fingerprints {
  const outer = reader.enter();
  const ranges: RangeFingerprint[] = [];
  let salt = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === SALT) salt = reader.uint32();
    else if (tag === RANGES) ranges.push(readFingerprint(reader, endOf(ranges[ranges.length - 1])));
    else reader.skip(tag, PRINTS_KNOWN);
  }
  reader.leave(outer);
  return { salt, ranges };
}

/** Reads a RangeFingerprint. `defaultAfter` is the lower bound to use if the `after` field is absent. */
function readFingerprint(reader: ProtobufReader, defaultAfter: string): RangeFingerprint {
  const outer = reader.enter();
  let after = defaultAfter;
  let upTo: string | undefined;
  let fingerprint = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === PRINT_AFTER) after = reader.name();
    else if (tag === PRINT_UP_TO) upTo = reader.name();
    else if (tag === FINGERPRINT) fingerprint = reader.uint53();
    else reader.skip(tag, PRINT_RANGE_KNOWN);
  }
  reader.leave(outer);
  return { after, upTo, fingerprint };
}

/**
 * Returns the default lower bound of the range that follows `range`. Ranges are usually adjacent, so the encoding omits
 * a bound that equals the end of the previous range.
 */
function endOf(range: RangeFingerprint | undefined): string {
  return range?.upTo ?? '';
}

function writeFingerprints({ salt, ranges }: Fingerprints, target: Uint8Array, offset: number): number {
  let end = writeUintField(target, offset, SALT, salt);
  for (let index = 0; index < ranges.length; index++) {
    const body = beginLengthDelimitedField(target, end, RANGES);
    end = endLengthDelimitedField(
      target,
      body,
      writeFingerprint(ranges[index] as RangeFingerprint, endOf(ranges[index - 1]), target, body),
    );
  }
  return end;
}

function writeFingerprint(
  { after, upTo, fingerprint }: RangeFingerprint,
  defaultAfter: string,
  target: Uint8Array,
  offset: number,
): number {
  let end = after === defaultAfter ? offset : writeTextField(target, offset, PRINT_AFTER, after);
  if (upTo !== undefined) end = writeTextField(target, end, PRINT_UP_TO, upTo);
  return writeUintField(target, end, FINGERPRINT, fingerprint);
}

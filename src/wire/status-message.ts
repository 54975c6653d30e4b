// Reads and writes the StatusPacket message. On the wire, one message carries a version vector and all extensions that
// a course node must be able to skip. The core sees a separate packet kind for each purpose (`StatusPacket`).
import type { DropReason } from '../core/protocol/events.js';
import {
  ALL_ORIGINS,
  Capability,
  type Fingerprints,
  type HistoryMessage,
  isStatusPacket,
  LISTED_ORIGINS,
  type Packet,
  type RangeFingerprint,
  type Status,
  type StatusContent,
  type StatusPacket,
  type StatusScope,
  status,
  statusOf,
  type Want,
  want,
  withoutIntroduction,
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
const RECIPIENT_NAME = 0xc2;
const HISTORY = 0xf2;
const KNOWN = (1 << 30) | (0b1_1111_1111 << 16) | 0b110;

/** The value of the challenge and response fields that marks a poll and its reply. It is below `MIN_CHALLENGE`. */
const POLL = 1;

const IDENTIFIER = 0x0a;
const NEXT_ID = 0x10;
const WANT_KNOWN = 0b110;

/**
 * Reads a StatusPacket. Returns `bad-status` if the packet has both a range and the `listed` flag, which are mutually
 * exclusive, if it has more than one purpose, or if it has a History message of an unknown kind. The purposes are a
 * route, a capability query, a challenge, a response, fingerprints and history (X9 in docs/reference/extensions.md).
 */
export function readStatus(reader: ProtobufReader): StatusPacket | DropReason {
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
  let recipientName: string | undefined;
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
    else if (tag === RECIPIENT_NAME) recipientName = reader.name();
    else if (tag === HISTORY) history = readHistory(reader) ?? 'unknown';
    else reader.skip(tag, KNOWN);
  }
  if ((listed && range !== undefined) || history === 'unknown') return 'bad-status';
  const scope = listed ? LISTED_ORIGINS : (range ?? ALL_ORIGINS);
  const vector = status(
    wants,
    scope,
    (capabilities & ~Capability.query) >>> 0,
    route === undefined ? 'course' : 'reference',
  );
  const purposes: StatusContent[] = [];
  if (route) purposes.push({ kind: 'routeRumorAck', origin: route, status: vector });
  if ((capabilities & Capability.query) !== 0) purposes.push({ kind: 'capabilityQuery', status: vector });
  if (challenge === POLL) purposes.push({ kind: 'poll', status: vector });
  else if (challenge !== undefined) purposes.push({ kind: 'challenge', challenge, status: vector });
  if (response === POLL) purposes.push({ kind: 'pollReply', status: vector });
  else if (response !== undefined) purposes.push({ kind: 'challengeResponse', response, status: vector });
  if (fingerprints !== undefined) purposes.push({ kind: 'fingerprints', fingerprints, status: vector });
  if (history !== undefined) purposes.push({ kind: 'history', history, status: vector });
  if (purposes.length > 1) return 'bad-status';
  const content = purposes[0] ?? vector;
  if (recipientName !== undefined) return { kind: 'introduction', name, wantsName, recipientName, content };
  return name === undefined && !wantsName ? content : { kind: 'introduction', name, wantsName, content };
}

/**
 * Reduces a packet to what a node without extensions reads in it. The result has the kind `status` exactly if such a
 * node finds a version vector.
 */
export function withoutStatusExtensions(packet: Packet): Packet {
  if (!isStatusPacket(packet)) return packet;
  const content = withoutIntroduction(packet);
  return content.kind === 'routeRumorAck' ? content : statusOf(content);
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
 * Returns the encoded size of a Status, or undefined if the Status has a range or uses the reference dialect. The size
 * is computed without encoding the packet, because the emulator calls this function millions of times.
 */
export function plainStatusSize({ want: wants, scope, capabilities, dialect }: Status): number | undefined {
  if (dialect === 'reference' || scope.kind === 'range') return undefined;
  let size = (capabilities === 0 ? 0 : 1 + uintFieldSize(capabilities)) + (scope.kind === 'listed' ? 3 : 0);
  for (let i = 0; i < wants.length; i++) size += wantSize(wants[i] as Want);
  return size;
}

function wantSize({ identifier, nextId }: Want): number {
  const name = textSize(identifier);
  return bytesFieldSize(2 + varintSize(name) + name + varintSize(nextId));
}

export function writeStatus(packet: StatusPacket, target: Uint8Array, offset: number): number {
  const content = withoutIntroduction(packet);
  const { want: wants, scope, capabilities, dialect } = statusOf(content);
  let end = offset;
  for (let i = 0; i < wants.length; i++) end = writeWant(wants[i] as Want, target, end);
  if (content.kind === 'routeRumorAck') end = writeTextField(target, end, ROUTE, content.origin);
  else if (dialect === 'reference') end = writeTextField(target, end, ROUTE, '');
  const bits = content.kind === 'capabilityQuery' ? (capabilities | Capability.query) >>> 0 : capabilities;
  if (bits !== 0) end = writeUintField(target, end, CAPABILITIES, bits);
  end = writeScope(scope, target, end);
  if (packet.kind === 'status') return end;
  if (content.kind === 'challenge') end = writeUintField(target, end, CHALLENGE, content.challenge);
  if (content.kind === 'poll') end = writeUintField(target, end, CHALLENGE, POLL);
  if (content.kind === 'challengeResponse') end = writeUintField(target, end, RESPONSE, content.response);
  if (content.kind === 'pollReply') end = writeUintField(target, end, RESPONSE, POLL);
  if (content.kind === 'fingerprints') {
    const body = beginLengthDelimitedField(target, end, FINGERPRINTS);
    end = endLengthDelimitedField(target, body, writeFingerprints(content.fingerprints, target, body));
  }
  if (packet.kind === 'introduction') {
    if (packet.name !== undefined) end = writeTextField(target, end, NAME, packet.name);
    if (packet.wantsName) end = writeUintField(target, end, WANTS_NAME, 1);
    if (packet.recipientName !== undefined) end = writeTextField(target, end, RECIPIENT_NAME, packet.recipientName);
  }
  if (content.kind === 'history') {
    const body = beginLengthDelimitedField(target, end, HISTORY);
    end = endLengthDelimitedField(target, body, writeHistory(content.history, target, body));
  }
  return end;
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

const SALT = 0x08;
const RANGES = 0x12;
const DECLINE_TOKEN = 0x18;
const PRINTS_KNOWN = 0b1110;

const PRINT_AFTER = 0x0a;
const PRINT_UP_TO = 0x12;
const FINGERPRINT = 0x18;
const PRINT_RANGE_KNOWN = 0b1110;

function readFingerprints(reader: ProtobufReader): Fingerprints {
  const outer = reader.enter();
  const ranges: RangeFingerprint[] = [];
  let declineToken = 0;
  let salt = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === SALT) salt = reader.uint32();
    else if (tag === RANGES) ranges.push(readFingerprint(reader, endOf(ranges[ranges.length - 1])));
    else if (tag === DECLINE_TOKEN) declineToken = reader.uint53();
    else reader.skip(tag, PRINTS_KNOWN);
  }
  reader.leave(outer);
  return declineToken === 0 ? { salt, ranges } : { salt, ranges, declineToken };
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

function writeFingerprints({ salt, ranges, declineToken }: Fingerprints, target: Uint8Array, offset: number): number {
  let end = writeUintField(target, offset, SALT, salt);
  for (let index = 0; index < ranges.length; index++) {
    const body = beginLengthDelimitedField(target, end, RANGES);
    end = endLengthDelimitedField(
      target,
      body,
      writeFingerprint(ranges[index] as RangeFingerprint, endOf(ranges[index - 1]), target, body),
    );
  }
  return declineToken ? writeUintField(target, end, DECLINE_TOKEN, declineToken) : end;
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

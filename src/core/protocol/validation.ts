// The checks that need no state, for the two kinds of input that a node cannot trust.
//
// A received packet has been decoded, but any host may have made up its fields. `validatePacket` runs before a
// component sees the packet, and returns a reason to drop it. The checks that differ between the modes follow in
// `Mode.validate`, and the components check whatever depends on their state.
//
// The content of a client's message is checked before the node sends it. Those functions, at the end of this file,
// throw errors that the client receives.

import {
  ATTRIBUTE_NAMES,
  type AttributeName,
  CONTENT_ATTRIBUTES,
  type Content,
  isPlainText,
  isValidAttribute,
} from './content.js';
import { epochOf, hasEpoch, isEpoch } from './epoch.js';
import { invalidRequest, limitError, PeersterError } from './errors.js';
import type { DropReason } from './events.js';
import { LIMITS } from './limits.js';
import { SUMMARY_RANGES } from './member.js';
import {
  type Handshake,
  HandshakeType,
  type Keepalive,
  KeepaliveType,
  MAX_REFERRALS,
  MAX_STAMP,
  MIN_STAMP,
  SHORT_STAMP_RANGE,
} from './member-link-packet.js';
import { escapeInvisibleCharacters } from './names.js';
import {
  type Checkpoint,
  type HistoryMessage,
  type HistoryRange,
  type IdRange,
  type Introduction,
  isRumor,
  MAX_CHECKPOINT_ENTRIES,
  MAX_CHECKPOINT_IDS,
  MAX_CHECKPOINT_RANGES,
  MAX_HISTORY_RANGES,
  type MessageRumor,
  type Packet,
  type PrivateMessage,
  type ProgressMessage,
  type RangeFingerprint,
  type Rumor,
  type UnicastPacket,
} from './packet.js';
import { utf8Length } from './utf8.js';

// Received packets.

/** Returns the reason to drop a packet that is invalid regardless of the node's state, or undefined if it is valid. */
export function validatePacket(packet: Packet): DropReason | undefined {
  switch (packet.kind) {
    case 'rumor':
    case 'routeRumor':
      return validateRumor(packet);
    case 'private':
      return validateEndpoints(packet) ?? validatePrivatePayload(packet);
    case 'dataRequest':
    case 'dataReply':
    case 'searchReply':
      return validateEndpoints(packet);
    case 'searchRequest':
      return validateName(packet.origin);
    case 'routeRequest':
      return validateName(packet.destination);
    case 'status':
    case 'challenge':
    case 'challengeResponse':
    case 'poll':
    case 'pollReply':
    case 'capabilityQuery':
    case 'routeRumorAck':
    case 'routeReply':
    case 'routeAck':
    case 'floodStatus':
      // These packets are accepted as decoded. In particular, an invalid name does not invalidate a Status, so a
      // component that keeps such a name must check it, as `OriginTable.wantsOrigin` does.
      return undefined;
    case 'handshake':
      return isValidHandshake(packet) ? undefined : 'malformed';
    case 'keepalive':
      return isValidKeepalive(packet) ? undefined : 'malformed';
    case 'introduction':
      return validateIntroduction(packet);
    case 'history':
      return isValidHistory(packet.history) ? undefined : 'bad-status';
    case 'fingerprints':
      return packet.fingerprints.ranges.every(hasValidBounds) ? undefined : 'bad-name';
    case 'members':
      // A summary of the member table has a fixed number of ranges, and is empty in a packet that has only records.
      // The member records are not checked here. Most arrive several times, so the member table checks only new ones.
      return packet.summary.length === 0 || packet.summary.length === SUMMARY_RANGES ? undefined : 'malformed';
    case 'simple':
      // Unlike an origin, this name may be empty.
      return utf8Length(packet.originalName) <= LIMITS.nameBytes ? undefined : 'bad-name';
    case 'tree':
      return packet.entries.every(({ origin }) => isValidName(origin)) ? undefined : 'bad-name';
    case 'checkpoint':
    case 'checkpointReport':
      return isValidCheckpointOrReport(packet) ? undefined : 'malformed';
    case 'strategyMessage':
      return packet.content.length > LIMITS.strategyMessageBytes ? 'oversize' : undefined;
  }
}

/** Returns whether a name may appear in a packet. */
export function isValidName(name: string): boolean {
  return name !== '' && utf8Length(name) <= LIMITS.nameBytes;
}

function validateName(name: string): DropReason | undefined {
  return isValidName(name) ? undefined : 'bad-name';
}

/** Returns whether a mode's check `isValid` accepts every origin that a packet could add to a node. */
export function hasValidOrigins(packet: Packet, isValid: (origin: string) => boolean): boolean {
  if (isRumor(packet)) return isValid(packet.origin);
  if (packet.kind === 'tree') return packet.entries.every(({ origin }) => isValid(origin));
  if (packet.kind === 'introduction') return hasValidOrigins(packet.content, isValid);
  return packet.kind !== 'history' || packet.history.ranges.every(({ origin }) => isValid(origin));
}

// Rumors.

function validateRumor(rumor: Rumor): DropReason | undefined {
  if (!isValidId(rumor.id)) return 'bad-id';
  if (rumor.content !== undefined && !hasValidAttributes(rumor.content)) return 'malformed';
  if (!isValidName(rumor.origin)) return 'bad-name';
  return hasValidClusterFields(rumor) ? undefined : 'bad-epoch';
}

function isValidId(id: number): boolean {
  return id >= 1 && id <= LIMITS.maxRumorId;
}

function hasValidAttributes({ attributes }: Content): boolean {
  return ATTRIBUTE_NAMES.every((name) => isValidAttribute(name, attributes[name]));
}

/** Checks the fields that the default mode adds. With `previous`, an epoch's first message names the previous epoch. */
function hasValidClusterFields({ origin, content, cluster }: Rumor): boolean {
  if (cluster === undefined) return true;
  const { requestId, previous } = cluster;
  if (requestId.length > LIMITS.requestIdLength) return false;
  if (previous === undefined) return true;
  // The receiver stores an origin that consists of the node's name and the previous epoch. If the rumor's origin had no
  // epoch, the added epoch could exceed the limit on names, and peers would drop the offers that list that origin.
  if (!hasEpoch(origin)) return false;
  const isOtherEpoch = isEpoch(previous.epoch) && previous.epoch !== epochOf(origin);
  return isOtherEpoch && content !== undefined && isValidId(previous.lastId);
}

/**
 * Returns whether `next` may follow `previous` in a rumor batch. A node validates only the first rumor of a batch, so
 * the two rumors must differ in nothing that affects validation in either mode.
 */
export function continuesBatch(previous: Rumor, next: Rumor): boolean {
  if (next.id !== previous.id + 1 || next.origin !== previous.origin) return false;
  if (!mayBeInBatch(previous) || !mayBeInBatch(next)) return false;
  // The course mode accepts a text but drops a binary payload.
  if (typeof previous.content.payload !== typeof next.content.payload) return false;
  const one = previous.content.attributes;
  const other = next.content.attributes;
  return one === other || ATTRIBUTE_NAMES.every((name) => one[name] === other[name]);
}

/** Checks the fields that vary within a batch, and returns whether the rumor is a message that may be part of one. */
function mayBeInBatch(rumor: Rumor): rumor is MessageRumor {
  if (rumor.kind !== 'rumor' || !isValidId(rumor.id)) return false;
  const { cluster } = rumor;
  if (cluster === undefined) return true;
  // A message that names a previous epoch may have to be deferred, so it is processed alone.
  return cluster.previous === undefined && cluster.requestId.length <= LIMITS.requestIdLength;
}

// Unicast packets.

function validateEndpoints({ origin, destination }: UnicastPacket): DropReason | undefined {
  return validateName(origin) ?? validateName(destination);
}

function validatePrivatePayload({ data, text }: PrivateMessage): DropReason | undefined {
  if (data === undefined) return undefined;
  return data.length === 0 || text !== '' ? 'malformed' : undefined;
}

// Statuses.

/** An introduction is a Status packet, `content`, with which neighbors exchange their names. */
function validateIntroduction({ name, recipientName, content }: Introduction): DropReason | undefined {
  if (name !== undefined && !isValidName(name)) return 'bad-name';
  if (recipientName !== undefined && !isValidName(recipientName)) return 'bad-name';
  return validatePacket(content);
}

/** Checks the names that delimit a hashed part of a version vector. Their length matters because replies echo them. */
function hasValidBounds({ after, upTo }: RangeFingerprint): boolean {
  return utf8Length(after) <= LIMITS.nameBytes && (upTo === undefined || utf8Length(upTo) <= LIMITS.nameBytes);
}

function isValidHistory({ ranges, after }: HistoryMessage): boolean {
  return (
    ranges.length <= MAX_HISTORY_RANGES && utf8Length(after) <= LIMITS.nameBytes && ranges.every(isValidHistoryRange)
  );
}

/** The range may be empty, because a node may have discarded all rumors of the origin. */
function isValidHistoryRange({ origin, firstId, nextId }: HistoryRange): boolean {
  return isValidName(origin) && firstId >= 1 && firstId <= nextId && nextId <= LIMITS.maxRumorId + 1;
}

// Member links. member-link-packet.ts explains the types and fields, such as `stamp`, `echo` and `referrals`.

function isValidHandshake(packet: Handshake): boolean {
  const { type, stamp, echo, name, epoch, address, referrals, recipientAddress, recipientName } = packet;
  if (Math.min(stamp, echo) < MIN_STAMP || Math.max(stamp, echo) > MAX_STAMP) return false;
  if (type < HandshakeType.hello || type > HandshakeType.disabled) return false;
  // These types consist only of the stamps.
  if (type === HandshakeType.hello || type === HandshakeType.challenge || type === HandshakeType.disabled) return true;
  // Addresses have the same limits as names. Only an address check has a `recipientAddress`.
  if (recipientAddress !== '' && !isValidName(recipientAddress)) return false;
  if (recipientName !== '' && !isValidName(recipientName)) return false;
  return isEpoch(epoch) && referrals.length <= MAX_REFERRALS && [name, address, ...referrals].every(isValidName);
}

function isValidKeepalive({ type, stamp, echo }: Keepalive): boolean {
  return Math.max(stamp, echo) < SHORT_STAMP_RANGE && type <= KeepaliveType.close;
}

// Checkpoints and their reports. The same two kinds of packets carry progress queries and their answers.

function isValidCheckpointOrReport(packet: Checkpoint): boolean {
  const { kind, entries, progress } = packet;
  if (progress !== undefined)
    return entries.length === 0 && (kind === 'checkpoint' ? isValidProgress(progress) : isValidAnswer(progress));
  if (entries.length > MAX_CHECKPOINT_ENTRIES || !entries.every(({ origin }) => isValidName(origin))) return false;
  const ranges = entries.flatMap((entry) => entry.ranges);
  if (!ranges.every(({ from, to }) => from >= 1 && from < to)) return false;
  return kind === 'checkpoint' ? isValidCheckpoint(packet, ranges) : isValidReport(packet, ranges);
}

/** Unlike in a report, an entry may have the next ID 0, with which the sender asks for no grant. */
function isValidCheckpoint({ packets = [] }: Checkpoint, ranges: readonly IdRange[]): boolean {
  // The receiver looks up each ID, so a single range of billions of IDs would block the node.
  const idCount = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  // `packets` lists ranges of packet numbers. One range covers all packets in flight, whereas a report may need many.
  return ranges.length <= MAX_CHECKPOINT_RANGES && idCount <= MAX_CHECKPOINT_IDS && packets.length <= 1;
}

function isValidReport({ entries, packets = [] }: Checkpoint, ranges: readonly IdRange[]): boolean {
  // A node that runs out of room in a report merges an entry's missing ranges, but still lists one range per entry. A
  // report can therefore have more ranges than a checkpoint, and they can cover more IDs.
  if (ranges.length > MAX_CHECKPOINT_RANGES + MAX_CHECKPOINT_ENTRIES) return false;
  return packets.length <= MAX_CHECKPOINT_RANGES && entries.every(({ nextId }) => nextId >= 1);
}

/** Checks what a progress query and its answer have in common. */
function isValidProgress({ origins }: ProgressMessage): boolean {
  const ranges = origins.flatMap(({ saved, discarded }) => [...saved, ...discarded]);
  if (origins.length > MAX_CHECKPOINT_ENTRIES || ranges.length > MAX_CHECKPOINT_RANGES) return false;
  if (!origins.every(({ origin }) => isValidName(origin))) return false;
  if (origins.some(({ retained }) => retained && (retained.from < 1 || retained.from > retained.to))) return false;
  return ranges.every(({ firstId, lastId }) => firstId >= 1 && firstId <= lastId);
}

function isValidAnswer(answer: ProgressMessage): boolean {
  const { replica, origins } = answer;
  return isValidProgress(answer) && isValidName(replica) && origins.every(({ nextId }) => nextId >= 1);
}

// The content of a client's message.

/** Validates a text or binary payload. Throws INVALID_TEXT if it is empty or malformed, or TEXT_TOO_LONG. */
export function validatePayload({ payload }: Content): void {
  if (typeof payload === 'string') return validateMessageText(payload);
  if (payload.length === 0)
    throw new PeersterError('INVALID_TEXT', 'binary payload must not be empty; send at least one byte');
  if (payload.length > LIMITS.messageBytes)
    throw limitError(
      'TEXT_TOO_LONG',
      'messageBytes',
      `binary payload is too long: ${payload.length} bytes (limit: ${LIMITS.messageBytes}); share it as a file instead`,
    );
}

/** Validates a text payload. Throws INVALID_TEXT if it is empty or malformed, or TEXT_TOO_LONG. */
export function validateMessageText(text: string): void {
  if (text === '')
    throw new PeersterError('INVALID_TEXT', 'message text must not be empty (empty text is reserved for route rumors)');
  // UTF-8 cannot encode an unpaired surrogate, so peers would receive a different text than this node has stored.
  if (!text.isWellFormed())
    throw new PeersterError(
      'INVALID_TEXT',
      'message text is not well-formed Unicode: it contains an unpaired surrogate',
    );
  const bytes = utf8Length(text);
  if (bytes > LIMITS.messageBytes)
    throw limitError(
      'TEXT_TOO_LONG',
      'messageBytes',
      `message text is too long: ${bytes} bytes (limit: ${LIMITS.messageBytes})`,
    );
}

/** Validates the content of a private message. Throws like `validatePayload`, or INVALID_REQUEST for a topic. */
export function validatePrivateContent(content: Content): void {
  if (ATTRIBUTE_NAMES.some((name) => content.attributes[name] !== ''))
    throw invalidRequest(
      'a private message cannot have a topic; remove the topic, or publish the message to all nodes',
    );
  validatePayload(content);
}

/** Throws INVALID_REQUEST if an attribute of a content is invalid. */
export function validateAttributes(content: Content): void {
  for (const name of ATTRIBUTE_NAMES) validateAttribute(name, content.attributes[name]);
}

/** Throws INVALID_REQUEST if an attribute, such as the topic, is too long or contains an invalid character. */
export function validateAttribute(name: AttributeName, value: string): void {
  if (isValidAttribute(name, value)) return;
  const { characters } = CONTENT_ATTRIBUTES[name];
  const max = LIMITS.attributeLength;
  throw value.length > max
    ? limitError(
        'INVALID_REQUEST',
        'attributeLength',
        `${name} is too long: ${value.length} characters (limit: ${max})`,
      )
    : invalidRequest(`invalid ${name} "${escapeInvisibleCharacters(value)}": must consist of ${characters}`);
}

/** Throws INVALID_STATE if the course mode cannot carry a content. */
export function checkPlainText(content: Content): void {
  if (!isPlainText(content)) throw plainTextRequiredError();
}

/** Returns the error for a topic or a binary payload in the course mode. */
export function plainTextRequiredError(): PeersterError {
  return new PeersterError(
    'INVALID_STATE',
    'topics and binary payloads are not supported in the course mode, because course nodes cannot relay them; remove the course option, or what implies it (-gossipAddr, external nodes, a profile, simple mode or extensions=false)',
  );
}

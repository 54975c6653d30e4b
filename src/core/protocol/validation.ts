// Stateless validation of received packets and of the messages that clients send.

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

/**
 * Returns the drop reason if a packet is invalid regardless of the node's state, or undefined if the packet is valid.
 */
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
      // The member table validates a record only if it is new, because most records arrive several times.
      return packet.summary.length === 0 || packet.summary.length === SUMMARY_RANGES ? undefined : 'malformed';
    case 'simple':
      return utf8Length(packet.originalName) <= LIMITS.nameBytes ? undefined : 'bad-name';
    case 'tree':
      return packet.entries.every(({ origin }) => isValidName(origin)) ? undefined : 'bad-name';
    case 'checkpoint':
    case 'checkpointReport':
      return isValidCheckpoint(packet) ? undefined : 'malformed';
    case 'strategyMessage':
      return packet.content.length > LIMITS.strategyMessageBytes ? 'oversize' : undefined;
  }
}

function validateRumor(rumor: Rumor): DropReason | undefined {
  if (rumor.id < 1 || rumor.id > LIMITS.maxRumorId) return 'bad-id';
  if (rumor.content !== undefined && !hasValidAttributes(rumor.content)) return 'malformed';
  if (!isValidName(rumor.origin)) return 'bad-name';
  return hasValidClusterFields(rumor) ? undefined : 'bad-epoch';
}

function validateEndpoints({ origin, destination }: UnicastPacket): DropReason | undefined {
  return validateName(origin) ?? validateName(destination);
}

function validatePrivatePayload({ data, text }: PrivateMessage): DropReason | undefined {
  if (data === undefined) return undefined;
  // A binary payload excludes text and must not be empty.
  return data.length === 0 || text !== '' ? 'malformed' : undefined;
}

function validateIntroduction({ name, content }: Introduction): DropReason | undefined {
  if (name !== undefined && !isValidName(name)) return 'bad-name';
  return validatePacket(content);
}

function validateName(name: string): DropReason | undefined {
  return isValidName(name) ? undefined : 'bad-name';
}

/** Returns whether `isValid` holds for every origin that a packet could add to a node. */
export function hasValidOrigins(packet: Packet, isValid: (origin: string) => boolean): boolean {
  if (isRumor(packet)) return isValid(packet.origin);
  if (packet.kind === 'tree') return packet.entries.every(({ origin }) => isValid(origin));
  if (packet.kind === 'introduction') return hasValidOrigins(packet.content, isValid);
  return packet.kind !== 'history' || packet.history.ranges.every(({ origin }) => isValid(origin));
}

/**
 * Returns whether a rumor is the successor of another rumor and differs in nothing that affects validation, in either
 * mode. The two rumors are then both valid or both invalid.
 */
export function continuesBatch(previous: Rumor, next: Rumor): boolean {
  if (next.id !== previous.id + 1 || next.origin !== previous.origin) return false;
  if (!isOrdinaryMessage(previous) || !isOrdinaryMessage(next)) return false;
  const { content: one } = previous;
  const { content: other } = next;
  if (typeof one.payload !== typeof other.payload) return false;
  return (
    one.attributes === other.attributes ||
    ATTRIBUTE_NAMES.every((name) => one.attributes[name] === other.attributes[name])
  );
}

/** Returns whether a rumor is a message with a valid ID and request ID that does not name a previous epoch. */
function isOrdinaryMessage(rumor: Rumor): rumor is MessageRumor {
  if (rumor.kind !== 'rumor' || rumor.id < 1 || rumor.id > LIMITS.maxRumorId) return false;
  const { cluster } = rumor;
  return (
    cluster === undefined || (cluster.previous === undefined && cluster.requestId.length <= LIMITS.requestIdLength)
  );
}

function hasValidClusterFields({ origin, content, cluster }: Rumor): boolean {
  if (cluster === undefined) return true;
  const { requestId, previous } = cluster;
  if (requestId.length > LIMITS.requestIdLength) return false;
  if (previous === undefined) return true;
  const { epoch, lastId } = previous;
  const isEarlierEpoch = hasEpoch(origin) && isEpoch(epoch) && epoch !== epochOf(origin);
  return isEarlierEpoch && content !== undefined && lastId >= 1 && lastId <= LIMITS.maxRumorId;
}

/**
 * Returns whether both bounds of a range fit the name length limit. The limit matters because replies echo the bounds.
 */
function hasValidBounds({ after, upTo }: RangeFingerprint): boolean {
  return utf8Length(after) <= LIMITS.nameBytes && (upTo === undefined || utf8Length(upTo) <= LIMITS.nameBytes);
}

function isValidHandshake(packet: Handshake): boolean {
  const { type, stamp, echo, name, epoch, address, referrals, recipientAddress } = packet;
  if (Math.min(stamp, echo) < MIN_STAMP || Math.max(stamp, echo) > MAX_STAMP) return false;
  if (type < HandshakeType.hello || type > HandshakeType.disabled) return false;
  if (type < HandshakeType.request || type === HandshakeType.disabled) return true;
  if (recipientAddress !== '' && !isValidName(recipientAddress)) return false;
  return isEpoch(epoch) && referrals.length <= MAX_REFERRALS && [name, address, ...referrals].every(isValidName);
}

function isValidKeepalive({ type, stamp, echo }: Keepalive): boolean {
  return Math.max(stamp, echo) < SHORT_STAMP_RANGE && type <= KeepaliveType.close;
}

function isValidProgress({ origins, replica }: ProgressMessage, isAnswer: boolean): boolean {
  const ranges = origins.flatMap(({ saved, discarded }) => [...saved, ...discarded]);
  return (
    origins.length <= MAX_CHECKPOINT_ENTRIES &&
    ranges.length <= MAX_CHECKPOINT_RANGES &&
    (!isAnswer || (isValidName(replica) && origins.every(({ nextId }) => nextId >= 1))) &&
    origins.every(
      ({ origin, retained }) =>
        isValidName(origin) && (!retained || (retained.from >= 1 && retained.from <= retained.to)),
    ) &&
    ranges.every(({ firstId, lastId }) => firstId >= 1 && firstId <= lastId)
  );
}

function isValidCheckpoint({ kind, entries, packets = [], progress }: Checkpoint): boolean {
  if (progress !== undefined) return entries.length === 0 && isValidProgress(progress, kind === 'checkpointReport');
  const ranges = entries.flatMap((entry) => entry.ranges);
  const ids = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  // A report may have one more range per entry, and its merged ranges may cover any number of IDs.
  const isSmall =
    kind === 'checkpoint'
      ? ranges.length <= MAX_CHECKPOINT_RANGES && ids <= MAX_CHECKPOINT_IDS
      : ranges.length <= MAX_CHECKPOINT_RANGES + MAX_CHECKPOINT_ENTRIES;
  return (
    isSmall &&
    packets.length <= (kind === 'checkpoint' ? 1 : MAX_CHECKPOINT_RANGES) &&
    entries.length <= MAX_CHECKPOINT_ENTRIES &&
    entries.every(({ origin, nextId }) => isValidName(origin) && (nextId >= 1 || kind === 'checkpoint')) &&
    ranges.every(({ from, to }) => from >= 1 && from < to)
  );
}

function isValidHistory({ ranges, after }: HistoryMessage): boolean {
  return ranges.length <= MAX_HISTORY_RANGES && utf8Length(after) <= LIMITS.nameBytes && ranges.every(isValidRange);
}

function isValidRange({ origin, firstId, nextId }: HistoryRange): boolean {
  return isValidName(origin) && firstId >= 1 && firstId <= nextId && nextId <= LIMITS.maxRumorId + 1;
}

function hasValidAttributes({ attributes }: Content): boolean {
  return ATTRIBUTE_NAMES.every((name) => isValidAttribute(name, attributes[name]));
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

/** Returns the error for a topic or a binary payload in the course mode. */
export function plainTextRequiredError(): PeersterError {
  return new PeersterError(
    'INVALID_STATE',
    'topics and binary payloads are not supported in the course mode, because course nodes cannot relay them; remove the course option, or what implies it (-gossipAddr, external nodes, a profile, simple mode or extensions=false)',
  );
}

/** Throws INVALID_STATE if the course mode cannot carry a content. */
export function checkPlainText(content: Content): void {
  if (!isPlainText(content)) throw plainTextRequiredError();
}

/** Throws INVALID_REQUEST if an attribute of a content is invalid. */
export function validateAttributes(content: Content): void {
  for (const name of ATTRIBUTE_NAMES) validateAttribute(name, content.attributes[name]);
}

/** Validates the content of a private message. Throws like `validatePayload`, or INVALID_REQUEST for a topic. */
export function validatePrivateContent(content: Content): void {
  if (ATTRIBUTE_NAMES.some((name) => content.attributes[name] !== ''))
    throw invalidRequest(
      'a private message cannot have a topic; remove the topic, or publish the message to all nodes',
    );
  validatePayload(content);
}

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

/** Returns whether a name may appear in a packet. */
export function isValidName(name: string): boolean {
  return name !== '' && utf8Length(name) <= LIMITS.nameBytes;
}

/** Validates a text payload. Throws INVALID_TEXT if it is empty or malformed, or TEXT_TOO_LONG if it is too long. */
export function validateMessageText(text: string): void {
  if (text === '')
    throw new PeersterError('INVALID_TEXT', 'message text must not be empty (empty text is reserved for route rumors)');
  if (/\p{Cs}/u.test(text))
    throw new PeersterError(
      'INVALID_TEXT',
      'message text is not well-formed Unicode: it contains an unpaired surrogate',
    );
  const bytes = utf8Length(text);
  if (bytes > LIMITS.messageBytes) {
    throw limitError(
      'TEXT_TOO_LONG',
      'messageBytes',
      `message text is too long: ${bytes} bytes (limit: ${LIMITS.messageBytes})`,
    );
  }
}

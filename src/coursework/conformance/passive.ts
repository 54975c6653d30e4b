// Passive conformance checks. These checks validate the format of every datagram and output line that the node
// produces, regardless of which scripted check is running.

import { LIMITS } from '../../core/protocol/limits.js';
import { isRumor, isStatusPacket, statusOf } from '../../core/protocol/packet.js';
import { GOSSIP_SCHEMA } from '../../gen/gossip-schema.js';
import { findOutOfOrderField, nestedMessages } from '../../testbed/checker/traffic/field-order.js';
import { decode, encode, isPathPacket, type WirePacket } from '../../wire/codec.js';
import { keepCourseFields } from '../../wire/course-fields.js';
import { type ExplainedField, explain } from '../../wire/explain.js';
import type { Requirement } from './requirement.js';

const ADDRESS = String.raw`\d+\.\d+\.\d+\.\d+:\d+`;

/** Formats of the known output lines, each with its requirement, its leading keywords, a pattern and an example. */
const LINE_FORMATS = [
  defineLineFormat('O3', 'CLIENT MESSAGE', ' .+', ' hello'),
  defineLineFormat(
    'O5',
    'SIMPLE MESSAGE',
    String.raw` origin \S+ from @ contents( .*)?`,
    ' origin Ann from @ contents hello',
  ),
  defineLineFormat(
    'O6',
    'RUMOR origin',
    String.raw` .* from @ ID \d+ contents( .*)?`,
    ' Ann from @ ID 1 contents hello',
  ),
  defineLineFormat('O7', 'STATUS from', String.raw` @( peer .* nextID \d+)*`, ' @ peer Ann nextID 2 peer Bob nextID 1'),
  defineLineFormat('O8', 'PEERS', '( @(,@)*)?', ' @,127.0.0.1:5001'),
  defineLineFormat('O9', 'MONGERING', ' with @'),
  defineLineFormat('O10', 'FLIPPED COIN', ' sending rumor to @'),
  defineLineFormat('O11', 'IN SYNC WITH', ' @'),
  defineLineFormat('O12', 'DSDV', ' .* @', ' Ann @'),
  defineLineFormat(
    'O13',
    'PRIVATE',
    String.raw` origin .* hop-limit \d+ contents( .*)?`,
    ' origin Ann hop-limit 10 contents hello',
  ),
];

/** Defines the format of an output line. In `rest` and `example`, `@` is a placeholder for an `ip:port` address. */
function defineLineFormat(requirement: Requirement, start: string, rest: string, example = rest) {
  const pattern = new RegExp(`^${start}${rest.replaceAll('@', ADDRESS)}$`);
  return { requirement, start, pattern, example: start + example.replaceAll('@', '127.0.0.1:5000') };
}

export const OUTPUT_LINE_REQUIREMENTS: Readonly<Record<Requirement, string>> = {
  O1: 'A node must print lines without trailing whitespace.',
};

/** Returns the line format that matches the first keywords of `line`, or undefined if no known format matches. */
export function findLineFormat(line: string) {
  return LINE_FORMATS.find(({ start }) => line === start || line.startsWith(`${start} `));
}

/**
 * Returns the output requirements for which the node printed at least one correctly formatted line. Once a requirement
 * has such a line, malformed lines with the same keywords are treated as debug output.
 */
export function findRequirementsWithValidOutput(lines: readonly string[]): ReadonlySet<Requirement> {
  return new Set(
    lines.flatMap((line) => {
      const format = findLineFormat(line);
      return format?.pattern.test(line.trimEnd()) === true ? format.requirement : [];
    }),
  );
}

/**
 * Returns the requirement that a line violates and a description of the expected format. Returns undefined if the line
 * is well formed or is not a known output line. Message payloads are not checked.
 */
export function findLineViolation(line: string): readonly [Requirement, string] | undefined {
  const format = findLineFormat(line);
  if (format === undefined) return undefined;
  const { requirement, pattern, example } = format;
  const trimmed = line.trimEnd();
  if (!pattern.test(trimmed)) return [requirement, `a line like "${example}"`];
  return trimmed === line ? undefined : ['O1', 'no trailing whitespace'];
}

/** Descriptions of the encoding requirements that are checked in every datagram from the node. */
export const WIRE_REQUIREMENTS: Readonly<Record<Requirement, string>> = {
  W1: 'A node must send exactly one packet, and no other data, in each datagram.',
  W2: 'A node must set exactly one of fields 1 to 8 in each packet.',
  W4: 'A node must not use fields 9 and 10 of a packet.',
  W5: 'A node must encode fields in ascending order.',
  W6: 'A node must encode every scalar, string and bytes field, even if it is zero or empty.',
  W14: 'A node must encode varints in their shortest form.',
  W17: `A node must not send packets larger than ${LIMITS.datagramBytes} bytes.`,
};

/**
 * Returns the encoding requirements that a datagram violates, each with a description of the expected encoding.
 *
 * @param hasCapabilities Whether the sender has announced capabilities. If not, only the course's fields are checked.
 */
export function findWireViolations(
  datagram: Uint8Array,
  hasCapabilities = false,
): readonly (readonly [Requirement, string])[] {
  const bytes = hasCapabilities || datagram.length > LIMITS.datagramBytes ? datagram : keepCourseFields(datagram);
  // The datagram contains only a packet type that the course does not define.
  if (bytes.length === 0 && datagram.length > 0) return [];
  const { fields, disposition } = explain(bytes, 'course');
  if (disposition.dropped && disposition.reason === 'oversize')
    return [['W17', `at most ${LIMITS.datagramBytes} bytes`]];
  if (disposition.dropped && disposition.reason === 'malformed')
    return [['W1', `a well-formed packet (${disposition.message})`]];
  // Fields 9 and 10 indicate a packet from another year of the EPFL course or from a student's project.
  if (fields.some(({ number }) => number === 9 || number === 10)) return [['W4', 'no field 9 or 10']];
  if (disposition.dropped && disposition.reason === 'unknown-kind') return [];
  if (disposition.dropped && disposition.reason === 'bad-message-count') return [['W2', disposition.message]];
  const order = findOutOfOrderField(fields);
  if (order !== undefined) return [['W5', `fields in ascending order (${order})`]];
  const absent = fields.flatMap(findMissingFields)[0];
  if (absent !== undefined) return [['W6', absent]];
  return hasLongVarints(bytes, fields) ? [['W14', 'the shortest encoding of each varint']] : [];
}

/**
 * Fields that may be absent. Only nodes of the `reference` dialect write `route`, and `keywords` may be an empty list.
 */
const OPTIONAL_FIELDS = new Set(['StatusPacket.route', 'SearchRequest.keywords']);

function findMissingFields(field: ExplainedField): readonly string[] {
  return nestedMessages([field]).flatMap(({ name, fields }) =>
    Object.entries(GOSSIP_SCHEMA[name])
      .filter(
        ([number, [label, kind]]) =>
          Number(number) < 16 && !(kind in GOSSIP_SCHEMA) && !OPTIONAL_FIELDS.has(`${name}.${label}`),
      )
      .filter(([number]) => !fields.some((each) => each.number === Number(number)))
      .map(([number, [label]]) => `field ${number} (${label}) of ${name} to be present`),
  );
}

/**
 * Returns whether the packet could be encoded in fewer bytes. Returns false if the packet has unknown fields or invalid
 * UTF-8, because re-encoding would change its contents.
 */
function hasLongVarints(bytes: Uint8Array, fields: readonly ExplainedField[]): boolean {
  const packet = decode(bytes, 'course');
  const inner = nestedMessages(fields).flatMap((message) => message.fields);
  if (typeof packet === 'string' || [...fields, ...inner].some(({ name }) => name === null)) return false;
  const canonical = isRumor(packet) ? { ...packet, raw: undefined } : packet;
  const isUtf8 = inner.every(({ value }) => !('text' in value) || value.utf8);
  return isUtf8 && encode(canonical, 'course').length < bytes.length;
}

/**
 * Descriptions of the extension requirements that are checked in every packet. The scripted peers announce no
 * capabilities, so any use of an extension is a violation.
 */
export const EXTENSION_REQUIREMENTS: Readonly<Record<Requirement, string>> = {
  X3: 'A node must send extensions only to peers that have announced support for them.',
};

export function usesProtocolExtension(packet: WirePacket): boolean {
  return (
    packet.kind === 'bundle' ||
    isPathPacket(packet) ||
    (isStatusPacket(packet) && statusOf(packet).scope.kind !== 'all')
  );
}

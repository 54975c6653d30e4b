// Passive conformance checks. These checks validate the format of every datagram and output line that the node
// produces, regardless of which scripted check is running.
//
// The absence of a violation is not evidence. An inspection therefore also lists the requirements that it verified.
//
// Each check starts a new node, and only the checks of a requirement can fail it. For example, a diagnostic that the
// node prints for a malformed datagram cannot fail an output requirement. The exceptions are the encoding of datagrams
// and trailing whitespace, which count in every check that sends only valid input. For these requirements, the `retest`
// command also selects the check that revealed the violation.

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
  defineLineFormat('O7', 'STATUS from', String.raw` @( peer .* nextID \d+)?`, ' @ peer Ann nextID 2 peer Bob nextID 1'),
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

/** Returns whether a line verifies O1, which requires a known line without trailing whitespace. */
export function isTrimmedOutputLine(line: string): boolean {
  return findLineFormat(line) !== undefined && line === line.trimEnd();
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

/** The result of inspecting a datagram. A requirement in neither list did not apply or was hidden by a violation. */
export interface Inspection {
  readonly verified: readonly Requirement[];
  /** Violated requirements, each with a description of the expected encoding. */
  readonly violations: readonly (readonly [Requirement, string])[];
}

/**
 * Checks the encoding of a datagram.
 *
 * @param hasCapabilities Whether the sender has announced capabilities. If not, only the course's fields are checked.
 */
export function inspectDatagram(datagram: Uint8Array, hasCapabilities = false): Inspection {
  const verified: Requirement[] = [];
  const violations: [Requirement, string][] = [];
  for (const [requirement, expected] of applyWireRules(datagram, hasCapabilities)) {
    if (expected === undefined) verified.push(requirement);
    else violations.push([requirement, expected]);
  }
  return { verified, violations };
}

/**
 * Yields each requirement that can be decided for a datagram. If the datagram violates the requirement, the second
 * element describes the expected encoding.
 */
function* applyWireRules(datagram: Uint8Array, hasCapabilities: boolean): Generator<[Requirement, string?]> {
  if (datagram.length > LIMITS.datagramBytes) return yield ['W17', `at most ${LIMITS.datagramBytes} bytes`];
  yield ['W17'];
  const bytes = hasCapabilities ? datagram : keepCourseFields(datagram);
  // Nothing is left if the datagram contains only a packet type that the course does not define. The remaining rules do
  // not apply to such a datagram.
  if (bytes.length === 0 && datagram.length > 0) return;
  const { fields, disposition } = explain(bytes, 'course');
  if (disposition.dropped && disposition.reason === 'malformed')
    return yield ['W1', `a well-formed packet (${disposition.message})`];
  yield ['W1'];
  // Fields 9 and 10 indicate a packet from another year of the EPFL course or from a student's project.
  if (fields.some(({ number }) => number === 9 || number === 10)) return yield ['W4', 'no field 9 or 10'];
  yield ['W4'];
  if (disposition.dropped && disposition.reason === 'unknown-kind') return;
  if (disposition.dropped && disposition.reason === 'bad-message-count') return yield ['W2', disposition.message];
  yield ['W2'];
  // An empty Status shows nothing about the encoding of fields.
  const hasFields = nestedMessages(fields).some((message) => message.fields.length > 0);
  const order = findOutOfOrderField(fields);
  if (order !== undefined) yield ['W5', `fields in ascending order (${order})`];
  else if (hasFields) yield ['W5'];
  const absent = fields.flatMap(findMissingFields)[0];
  if (absent !== undefined) return yield ['W6', absent];
  if (hasFields) yield ['W6'];
  const isShortest = hasShortestVarints(bytes, fields);
  if (isShortest === false) yield ['W14', 'the shortest encoding of each varint'];
  else if (isShortest && hasFields) yield ['W14'];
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
 * Returns whether the packet is as short as its canonical encoding. Returns undefined if the packet has unknown fields
 * or invalid UTF-8, because re-encoding would change its contents.
 */
function hasShortestVarints(bytes: Uint8Array, fields: readonly ExplainedField[]): boolean | undefined {
  const packet = decode(bytes, 'course');
  const inner = nestedMessages(fields).flatMap((message) => message.fields);
  if (typeof packet === 'string' || [...fields, ...inner].some(({ name }) => name === null)) return undefined;
  const canonical = isRumor(packet) ? { ...packet, raw: undefined } : packet;
  const isUtf8 = inner.every(({ value }) => !('text' in value) || value.utf8);
  return isUtf8 ? encode(canonical, 'course').length >= bytes.length : undefined;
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

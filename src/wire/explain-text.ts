// Formats the output of `explain` as text, either as a one-line summary or as a field-by-field listing.

import { decodeClusterName } from './cluster-name.js';
import { type EncryptedDatagram, type ExplainedField, type Explanation, explain, type FieldValue } from './explain.js';
import { describeJsonMessage, type JsonPacket, parseJsonPacket } from './json-packets.js';

const JSON_PACKET_LABEL = 'JSON packet (EPFL course, 2021 and later)';

/** Returns a one-line summary of a datagram. */
export function describeDatagram(bytes: Uint8Array): string {
  const json = parseJsonPacket(bytes);
  if (json !== undefined) return `${JSON_PACKET_LABEL}: ${truncate(describeJsonMessage(json.Msg))}`;
  return bytes.length === 0 ? 'empty datagram' : formatDatagramSummary(explain(bytes, 'course'));
}

/** Maximum number of characters of a string or hex value to show in a summary. */
const MAX_SUMMARY_CHARS = 40;

/**
 * Formats a datagram on one line, for example `rumor { origin "A", id 1, text "Hello" }`, followed by any drop reason.
 */
function formatDatagramSummary({ fields, disposition, encrypted }: Explanation): string {
  if (encrypted !== undefined) return describeEncrypted(encrypted);
  const text = fields.map(fieldSummary).join(', ');
  if (!disposition.dropped) return text;
  return `${text === '' ? '' : `${text}; `}${disposition.reason}: ${disposition.message}`;
}

const ENCRYPTED_LABELS: Readonly<Record<EncryptedDatagram['kind'], string>> = {
  hello: 'encryption handshake, step 1 of 3: hello',
  helloReply: 'encryption handshake, step 2 of 3: hello reply',
  confirmation: 'encryption handshake, step 3 of 3: confirmation',
  acknowledgment: 'encrypted acknowledgment',
  data: 'encrypted packet',
};

function describeEncrypted({ kind, session, counter, packetBytes }: EncryptedDatagram): string {
  const size = kind === 'data' ? ` of ${packetBytes} ${packetBytes === 1 ? 'byte' : 'bytes'}` : '';
  return ENCRYPTED_LABELS[kind] + (session === undefined ? '' : `${size} (session ${session}, counter ${counter})`);
}

function fieldSummary({ name, number, value }: ExplainedField): string {
  return `${name ?? `field ${number}`} ${valueSummary(value)}`;
}

function valueSummary(value: FieldValue): string {
  if ('text' in value) return JSON.stringify(truncate(value.text)) + (value.utf8 ? '' : ' (not UTF-8)');
  if ('number' in value) return String(value.number);
  if ('numbers' in value) return `[${value.numbers.join(', ')}]`;
  if ('hex' in value) return value.hex === '' ? '(empty)' : truncate(value.hex);
  return value.fields.length === 0 ? '{}' : `{ ${value.fields.map(fieldSummary).join(', ')} }`;
}

function truncate(text: string): string {
  return text.length > MAX_SUMMARY_CHARS ? `${text.slice(0, MAX_SUMMARY_CHARS)}… (${text.length})` : text;
}

/**
 * Formats an explanation as lines that show the size, each field, the dialect, and whether a node accepts the datagram.
 */
export function formatExplanation(explanation: Explanation): readonly string[] {
  const heading = `${explanation.bytes} ${explanation.bytes === 1 ? 'byte' : 'bytes'}`;
  if (explanation.json !== undefined) return [heading, ...jsonLines(explanation.json)];
  if (explanation.encrypted !== undefined)
    return [
      heading,
      ...headerLines(explanation),
      describeEncrypted(explanation.encrypted),
      'not checked: only a node with the cluster key can verify this datagram',
    ];
  return [
    heading,
    ...headerLines(explanation),
    ...explanation.fields.flatMap((field) => fieldLines(field, 0)),
    dialectLine(explanation),
    dispositionLine(explanation),
  ];
}

function headerLines({ header }: Explanation): readonly string[] {
  if (header === undefined) return [];
  return [`${'0'.padStart(6)}  ${'cluster header'.padEnd(34)} "${header.cluster}" (format ${header.format})`];
}

function jsonLines({ Header: { Source, RelayedBy, Destination }, Msg }: JsonPacket): readonly string[] {
  const route = `from ${Source} to ${Destination}${RelayedBy === Source ? '' : `, relayed by ${RelayedBy}`}`;
  return [
    `${JSON_PACKET_LABEL}, ${route}`,
    `  ${describeJsonMessage(Msg)}`,
    'dropped: malformed: the 2018 and 2019 protocol requires protobuf packets',
  ];
}

function fieldLines(field: ExplainedField, depth: number): readonly string[] {
  const label = `${'  '.repeat(depth)}${field.number} ${field.name ?? 'unknown'}`;
  const line = `${String(field.offset).padStart(6)}  ${label.padEnd(26)} ${field.wireType.padEnd(7)} ${valueText(field)}`;
  return 'message' in field.value
    ? [line, ...field.value.fields.flatMap((inner) => fieldLines(inner, depth + 1))]
    : [line];
}

function valueText(field: ExplainedField): string {
  const extension = field.number >= 16 && field.name !== null ? ' (extension)' : '';
  return formatValue(field.value) + (field.name === null ? ' (skipped)' : extension);
}

function formatValue(value: FieldValue): string {
  if ('text' in value) return JSON.stringify(value.text) + (value.utf8 ? '' : ' (not UTF-8)');
  if ('number' in value) return String(value.number);
  if ('numbers' in value) return `[${value.numbers.join(', ')}]`;
  return 'hex' in value ? value.hex || '(empty)' : value.message;
}

function dialectLine({ senderDialect, capabilities, dialect }: Explanation): string {
  if (senderDialect === 'reference') return 'dialect: reference (the Status has field 2)';
  if (senderDialect === null) return `dialect: cannot be determined from this datagram; decoded as ${dialect}`;
  return capabilities === 0
    ? 'dialect: course (the Status has no field 2)'
    : `dialect: course, with extensions (capabilities ${capabilities})`;
}

function dispositionLine({ disposition, cluster }: Explanation): string {
  const mode = decodeClusterName(cluster);
  const receivers = mode.kind === 'cluster' ? ` in cluster "${mode.name}"` : ' by plain nodes';
  return disposition.dropped
    ? `dropped: ${disposition.reason}: ${disposition.message}`
    : `accepted${mode.kind === 'course' ? '' : receivers}: ${disposition.kind}`;
}

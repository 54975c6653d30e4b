// Parses requests in the proto3 JSON format. If the protobuf library rejects a request, this file checks the request
// against the schema to produce an error that names the field and the expected value.

import {
  type DescField,
  type DescMessage,
  fromJson,
  fromJsonString,
  type JsonValue,
  type Message,
  ScalarType,
} from '@bufbuild/protobuf';
import { invalidRequest } from '../../core/protocol/errors.js';
import { ellipsize } from '../../text/format.js';
import { API_REGISTRY } from '../registry.js';

/**
 * Parses a request in the proto3 JSON format. Throws INVALID_REQUEST with a message that, unlike the library's errors,
 * lists the valid fields or values.
 */
export function parseJsonRequest(type: DescMessage, text: string): Message {
  try {
    return fromJsonString(type, text, { registry: API_REGISTRY });
  } catch (error) {
    checkMessage(type, parse(type, text), '');
    throw invalidRequest((error as Error).message);
  }
}

function parse(type: DescMessage, text: string): JsonValue {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw invalidRequest(`invalid JSON for ${type.name}: ${(error as Error).message.replaceAll('\n', ' ')}`);
  }
}

/**
 * Throws INVALID_REQUEST for the first invalid field of a message. `path` is the location of the message in the
 * request, for example `versionVector[0].`, and is empty at the top level.
 */
function checkMessage(type: DescMessage, json: JsonValue, path: string): void {
  const claimed = new Map<object, string>();
  for (const [key, value] of Object.entries(asObject(json, path, type.name))) {
    if (value === null) continue;
    const field = findField(type, key, path);
    checkExclusive(claimed, field, key, path);
    checkField(field, value, `${path}${key}`);
  }
}

function asObject(json: JsonValue, path: string, name: string): Readonly<Record<string, JsonValue>> {
  if (typeof json === 'object' && json !== null && !Array.isArray(json)) return json;
  return rejectValue(path, json, `a JSON object (${name})`);
}

/** Looks up a field by its JSON name (`requestId`) or its proto name (`request_id`). */
function findField(type: DescMessage, key: string, path: string): DescField {
  const field = type.fields.find(({ name, jsonName }) => key === name || key === jsonName);
  if (field !== undefined) return field;
  const known =
    type.fields.length === 0
      ? 'this message type has no fields'
      : `valid fields: ${type.fields.map(({ jsonName }) => jsonName).join(', ')}`;
  throw invalidRequest(`${formatPath(path)}unknown field "${key}" in ${type.name}; ${known}`);
}

/** Throws if a field is set twice, or if more than one field of a oneof is set. */
function checkExclusive(claimed: Map<object, string>, field: DescField, key: string, path: string): void {
  const slot = field.oneof ?? field;
  const other = claimed.get(slot);
  if (other !== undefined)
    throw invalidRequest(`${formatPath(path)}"${other}" and "${key}" are mutually exclusive; set only one of them`);
  claimed.set(slot, key);
}

function checkField(field: DescField, json: JsonValue, path: string): void {
  if (field.fieldKind === 'list') {
    if (!Array.isArray(json)) rejectValue(path, json, 'a JSON array');
    json.forEach((item, at) => checkValue(field, item, `${path}[${at}]`, [item]));
  } else if (field.fieldKind === 'map') {
    for (const [key, value] of Object.entries(asObject(json, path, 'map')))
      checkValue(field, value, `${path}.${key}`, { [key]: value });
  } else checkValue(field, json, path, json);
}

/**
 * Checks a single value of a field. For a repeated or map field, `wrapped` is the value inside a one-element list or
 * map. Otherwise, `wrapped` is the value itself.
 */
function checkValue(field: DescField, json: JsonValue, path: string, wrapped: JsonValue): void {
  const { message, enum: enumeration } = field;
  if (message !== undefined && !STRING_TYPE_EXAMPLES.has(message.typeName))
    return checkMessage(message, json, `${path}.`);
  if (isReadable(field, wrapped)) return;
  if (enumeration === undefined) rejectValue(path, json, describeType(field));
  const names = enumeration.values.map(({ name }) => name).join(', ');
  throw invalidRequest(
    `${formatPath(path)}unknown ${enumeration.name} value ${JSON.stringify(json)}; valid values: ${names}`,
  );
}

function isReadable({ parent, jsonName }: DescField, json: JsonValue): boolean {
  try {
    fromJson(parent, { [jsonName]: json });
    return true;
  } catch {
    return false;
  }
}

function rejectValue(path: string, json: JsonValue, expected: string): never {
  const shown = JSON.stringify(json);
  throw invalidRequest(`${formatPath(path)}invalid value ${ellipsize(shown, 40)}: must be ${expected}`);
}

/** Formats a field path as the prefix of an error message, for example `filter.` as `filter: `. */
function formatPath(path: string): string {
  return path === '' ? '' : `${path.replace(/\.$/, '')}: `;
}

/** Example values for the well-known message types that JSON represents as strings. */
const STRING_TYPE_EXAMPLES: ReadonlyMap<string, string> = new Map([
  ['google.protobuf.Timestamp', '2026-11-02T10:11:12.131Z'],
  ['google.protobuf.Duration', '1.5s'],
]);

/** Descriptions of the protobuf scalar types that the API uses, for error messages. */
const SCALAR_DESCRIPTIONS: Readonly<Partial<Record<ScalarType, string>>> = {
  [ScalarType.STRING]: 'a string',
  [ScalarType.BOOL]: 'true or false',
  [ScalarType.BYTES]: 'a base64-encoded string',
  [ScalarType.INT32]: `an integer between ${-(2 ** 31)} and ${2 ** 31 - 1}`,
  [ScalarType.UINT32]: `an integer between 0 and ${2 ** 32 - 1}`,
  [ScalarType.INT64]: `a quoted integer between ${-(2n ** 63n)} and ${2n ** 63n - 1n}`,
  [ScalarType.UINT64]: `a quoted integer between 0 and ${2n ** 64n - 1n}`,
};

function describeType({ message, scalar }: DescField): string {
  if (message !== undefined) return `a string such as "${STRING_TYPE_EXAMPLES.get(message.typeName)}"`;
  return SCALAR_DESCRIPTIONS[scalar as ScalarType] ?? 'a number';
}

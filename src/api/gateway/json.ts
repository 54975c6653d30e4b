import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  fromJsonString,
  type JsonValue,
  type Message,
  ScalarType,
} from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { invalidRequest } from '../../core/protocol/errors.js';
import { DESCRIPTOR_SET } from '../../gen/descriptors.js';

/** All services and messages of the API. They take longer to read than a call, so there is one for all servers of a process. */
export const REGISTRY = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTOR_SET, 'base64')));

/** Reads a request in proto3 JSON. Throws INVALID_REQUEST, which names the mistake and, unlike the library's errors, what would be right. */
export function readRequest(type: DescMessage, text: string): Message {
  try {
    return fromJsonString(type, text, { registry: REGISTRY });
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

/** Throws for the first mistake. `path`: the position in the request, as `origins[0].`; empty at the top. */
function checkMessage(type: DescMessage, json: JsonValue, path: string): void {
  const claimed = new Map<object, string>();
  for (const [key, value] of Object.entries(asObject(json, path, type.name))) {
    if (value === null) continue;
    const field = fieldOf(type, key, path);
    checkExclusive(claimed, field, key, path);
    checkField(field, value, `${path}${key}`);
  }
}

function asObject(json: JsonValue, path: string, name: string): Readonly<Record<string, JsonValue>> {
  if (typeof json === 'object' && json !== null && !Array.isArray(json)) return json;
  return refuseValue(path, json, `a JSON object (${name})`);
}

/** Both spellings are right: `requestId` and `request_id`. */
function fieldOf(type: DescMessage, key: string, path: string): DescField {
  const field = type.fields.find(({ name, jsonName }) => key === name || key === jsonName);
  if (field !== undefined) return field;
  const known =
    type.fields.length === 0
      ? 'this message type has no fields'
      : `valid fields: ${type.fields.map(({ jsonName }) => jsonName).join(', ')}`;
  throw invalidRequest(`${formatPath(path)}unknown field "${key}" in ${type.name}; ${known}`);
}

/** A field stands once, and of the fields of a oneof one. */
function checkExclusive(claimed: Map<object, string>, field: DescField, key: string, path: string): void {
  const slot = field.oneof ?? field;
  const other = claimed.get(slot);
  if (other !== undefined)
    throw invalidRequest(`${formatPath(path)}"${other}" and "${key}" are mutually exclusive; set only one of them`);
  claimed.set(slot, key);
}

function checkField(field: DescField, json: JsonValue, path: string): void {
  if (field.fieldKind === 'list') {
    if (!Array.isArray(json)) refuseValue(path, json, 'a JSON array');
    json.forEach((item, at) => checkValue(field, item, `${path}[${at}]`, [item]));
  } else if (field.fieldKind === 'map') {
    for (const [key, value] of Object.entries(asObject(json, path, 'map')))
      checkValue(field, value, `${path}.${key}`, { [key]: value });
  } else checkValue(field, json, path, json);
}

/** `whole`: the value as the field has it, in a list or a map of its own where the field is one. */
function checkValue(field: DescField, json: JsonValue, path: string, whole: JsonValue): void {
  const { message, enum: enumeration } = field;
  if (message !== undefined && !TIMES.has(message.typeName)) return checkMessage(message, json, `${path}.`);
  if (isReadable(field, whole)) return;
  if (enumeration === undefined) refuseValue(path, json, describeType(field));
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

function refuseValue(path: string, json: JsonValue, expected: string): never {
  const shown = JSON.stringify(json);
  throw invalidRequest(
    `${formatPath(path)}invalid value ${shown.length > 40 ? `${shown.slice(0, 40)}…` : shown}: must be ${expected}`,
  );
}

/** `origins[0]: ` for `origins[0].`. */
function formatPath(path: string): string {
  return path === '' ? '' : `${path.replace(/\.$/, '')}: `;
}

/** The types of messages whose JSON form is a string, with an example. */
const TIMES: ReadonlyMap<string, string> = new Map([
  ['google.protobuf.Timestamp', '2026-11-02T10:11:12.131Z'],
  ['google.protobuf.Duration', '1.5s'],
]);

/** What the API has of protobuf's types, for error messages. */
const SCALARS: Readonly<Partial<Record<ScalarType, string>>> = {
  [ScalarType.STRING]: 'a string',
  [ScalarType.BOOL]: 'true or false',
  [ScalarType.BYTES]: 'a base64-encoded string',
  [ScalarType.INT32]: `an integer between ${-(2 ** 31)} and ${2 ** 31 - 1}`,
  [ScalarType.UINT32]: `an integer between 0 and ${2 ** 32 - 1}`,
  [ScalarType.INT64]: `a quoted integer between ${-(2n ** 63n)} and ${2n ** 63n - 1n}`,
  [ScalarType.UINT64]: `a quoted integer between 0 and ${2n ** 64n - 1n}`,
};

function describeType({ message, scalar }: DescField): string {
  if (message !== undefined) return `a string such as "${TIMES.get(message.typeName)}"`;
  return SCALARS[scalar as ScalarType] ?? 'a number';
}

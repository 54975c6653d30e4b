// The ClusterFields message, which a rumor carries in the default mode. It contains the rumor's `ClusterFields` and the
// attributes of its content. The on-disk log uses the same encoding.

import {
  ATTRIBUTE_NAMES,
  type AttributeName,
  CONTENT_ATTRIBUTES,
  type ContentAttributes,
  NO_ATTRIBUTES,
} from '../core/protocol/content.js';
import type { ClusterFields, PreviousEpoch } from '../core/protocol/packet.js';
import {
  beginLengthDelimitedField,
  bytesFieldSize,
  endLengthDelimitedField,
  type ProtobufReader,
  textFieldSize,
  uintFieldSize,
  WireType,
  writeTextField,
  writeUintField,
} from './protobuf.js';

/** The two-byte tag of field 22, which contains the cluster fields in a RumorMessage and in a log record. */
export const CLUSTER_FIELDS_TAG = 0xb2;

const PUBLISHED_AT = 0x08;
const REQUEST_ID = 0x12;
const REQUEST_INDEX = 0x18;
const PREVIOUS = 0x22;
const ATTRIBUTES_BY_TAG = new Map(ATTRIBUTE_NAMES.map((name) => [tagOf(name), name]));
const KNOWN = ATTRIBUTE_NAMES.reduce((mask, name) => mask | (1 << CONTENT_ATTRIBUTES[name].field), 0b1_1110);

const PREVIOUS_EPOCH = 0x0a;
const PREVIOUS_LAST_ID = 0x10;
const PREVIOUS_PUBLISHED_AT = 0x18;
const PREVIOUS_KNOWN = 0b1110;

function tagOf(name: AttributeName): number {
  return (CONTENT_ATTRIBUTES[name].field << 3) | WireType.bytes;
}

/**
 * Reads the value of the field whose tag has just been read. Clears `reader.exact` unless `writeClusterFields` is
 * certain to reproduce the input.
 */
export function readClusterFields(reader: ProtobufReader): readonly [ClusterFields, ContentAttributes] {
  const outer = reader.enter();
  let publishedAt = 0;
  let requestId = '';
  let requestIndex = 0;
  let previous: PreviousEpoch | undefined;
  let attributes = NO_ATTRIBUTES;
  let lastTag = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    // The writer starts with the time, continues in ascending order, and omits values that are zero or empty. Encoding
    // the fields again would not reproduce any other input, so such an input is not exact.
    if (lastTag === 0 ? tag !== PUBLISHED_AT : tag <= lastTag || reader.bytes[reader.offset] === 0)
      reader.exact = false;
    lastTag = tag;
    if (tag === PUBLISHED_AT) publishedAt = reader.uint53();
    else if (tag === REQUEST_ID) requestId = reader.name();
    else if (tag === REQUEST_INDEX) requestIndex = reader.uint32();
    else if (tag === PREVIOUS) previous = readPreviousEpoch(reader);
    else {
      const name = ATTRIBUTES_BY_TAG.get(tag);
      if (name === undefined) reader.skip(tag, KNOWN);
      else attributes = withAttribute(attributes, name, reader.name());
    }
  }
  if (lastTag === 0 || previous !== undefined) reader.exact = false;
  reader.leave(outer);
  return [{ publishedAt, requestId, requestIndex, previous }, attributes];
}

/** The latest result of `withAttribute` for a first attribute. Consecutive messages usually share it. */
let lastSingle = { name: '', value: '', attributes: NO_ATTRIBUTES };

function withAttribute(attributes: ContentAttributes, name: AttributeName, value: string): ContentAttributes {
  if (attributes[name] === value) return attributes;
  const isFirst = attributes === NO_ATTRIBUTES;
  if (isFirst && lastSingle.name === name && lastSingle.value === value) return lastSingle.attributes;
  const changed = Object.assign({}, attributes, { [name]: value });
  if (isFirst) lastSingle = { name, value, attributes: changed };
  return changed;
}

function readPreviousEpoch(reader: ProtobufReader): PreviousEpoch {
  const outer = reader.enter();
  let epoch = '';
  let lastId = 0;
  let publishedAt = 0;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === PREVIOUS_EPOCH) epoch = reader.text();
    else if (tag === PREVIOUS_LAST_ID) lastId = reader.uint32();
    else if (tag === PREVIOUS_PUBLISHED_AT) publishedAt = reader.uint53();
    else reader.skip(tag, PREVIOUS_KNOWN);
  }
  reader.leave(outer);
  return { epoch, lastId, publishedAt };
}

/** Writes the field, including its tag, and returns the end offset. */
export function writeClusterFields(
  target: Uint8Array,
  offset: number,
  fields: ClusterFields,
  attributes = NO_ATTRIBUTES,
): number {
  const { publishedAt, requestId, requestIndex, previous } = fields;
  const body = beginLengthDelimitedField(target, offset, CLUSTER_FIELDS_TAG);
  let end = writeUintField(target, body, PUBLISHED_AT, publishedAt);
  if (requestId !== '') end = writeTextField(target, end, REQUEST_ID, requestId);
  if (requestIndex !== 0) end = writeUintField(target, end, REQUEST_INDEX, requestIndex);
  if (previous !== undefined) {
    const nested = beginLengthDelimitedField(target, end, PREVIOUS);
    end = writeTextField(target, nested, PREVIOUS_EPOCH, previous.epoch);
    end = writeUintField(target, end, PREVIOUS_LAST_ID, previous.lastId);
    end = writeUintField(target, end, PREVIOUS_PUBLISHED_AT, previous.publishedAt);
    end = endLengthDelimitedField(target, nested, end);
  }
  for (const name of ATTRIBUTE_NAMES)
    if (attributes[name] !== '') end = writeTextField(target, end, tagOf(name), attributes[name]);
  return endLengthDelimitedField(target, body, end);
}

/** Returns the encoded size of the field, including its tag, in bytes. */
export function clusterFieldsSize(
  { publishedAt, requestId, requestIndex, previous }: ClusterFields,
  attributes = NO_ATTRIBUTES,
): number {
  let size = uintFieldSize(publishedAt);
  if (requestId !== '') size += textFieldSize(requestId);
  if (requestIndex !== 0) size += uintFieldSize(requestIndex);
  if (previous !== undefined)
    size += bytesFieldSize(
      textFieldSize(previous.epoch) + uintFieldSize(previous.lastId) + uintFieldSize(previous.publishedAt),
    );
  for (const name of ATTRIBUTE_NAMES) if (attributes[name] !== '') size += textFieldSize(attributes[name]);
  return 1 + bytesFieldSize(size);
}

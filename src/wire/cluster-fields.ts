// The encoding of `ClusterFields`, which a rumor carries in a cluster. The on-disk log uses the same encoding.
// `isBinary` is not encoded here. The enclosing message has a separate field for a binary payload.

import type { ClusterFields, PreviousEpoch } from '../core/protocol/packet.js';
import {
  beginLengthDelimitedField,
  bytesFieldSize,
  endLengthDelimitedField,
  type ProtobufReader,
  textFieldSize,
  uintFieldSize,
  writeTextField,
  writeUintField,
} from './protobuf.js';

/** The two-byte tag of field 22, which contains the cluster fields in a RumorMessage and in a log record. */
export const CLUSTER_FIELDS_TAG = 0xb2;

const PUBLISHED_AT = 0x08;
const REQUEST_ID = 0x12;
const REQUEST_INDEX = 0x18;
const PREVIOUS = 0x22;
const TOPIC = 0x2a;
const KNOWN = 0b11_1110;

const PREVIOUS_EPOCH = 0x0a;
const PREVIOUS_LAST_ID = 0x10;
const PREVIOUS_PUBLISHED_AT = 0x18;
const PREVIOUS_KNOWN = 0b1110;

/** Reads the value of the field whose tag has just been read. */
export function readClusterFields(reader: ProtobufReader): ClusterFields {
  const outer = reader.enter();
  let publishedAt = 0;
  let requestId = '';
  let requestIndex = 0;
  let previous: PreviousEpoch | undefined;
  let topic = '';
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === PUBLISHED_AT) publishedAt = reader.uint53();
    else if (tag === REQUEST_ID) requestId = reader.text();
    else if (tag === REQUEST_INDEX) requestIndex = reader.uint32();
    else if (tag === PREVIOUS) previous = readPreviousEpoch(reader);
    else if (tag === TOPIC) topic = reader.name();
    else reader.skip(tag, KNOWN);
  }
  reader.leave(outer);
  return topic === ''
    ? { publishedAt, requestId, requestIndex, previous }
    : { publishedAt, requestId, requestIndex, previous, topic };
}

/** Like `readClusterFields`, but decodes only the topic. */
export function readTopic(reader: ProtobufReader): string | undefined {
  const outer = reader.enter();
  let topic = '';
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === TOPIC) topic = reader.name();
    else reader.skip(tag, 0);
  }
  reader.leave(outer);
  return topic || undefined;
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
export function writeClusterFields(target: Uint8Array, offset: number, fields: ClusterFields): number {
  const { publishedAt, requestId, requestIndex, previous, topic } = fields;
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
  if (topic !== undefined) end = writeTextField(target, end, TOPIC, topic);
  return endLengthDelimitedField(target, body, end);
}

/** Returns the encoded size of the field, including its tag, in bytes. */
export function clusterFieldsSize({ publishedAt, requestId, requestIndex, previous, topic }: ClusterFields): number {
  let size = uintFieldSize(publishedAt);
  if (requestId !== '') size += textFieldSize(requestId);
  if (requestIndex !== 0) size += uintFieldSize(requestIndex);
  if (previous !== undefined)
    size += bytesFieldSize(
      textFieldSize(previous.epoch) + uintFieldSize(previous.lastId) + uintFieldSize(previous.publishedAt),
    );
  if (topic !== undefined) size += textFieldSize(topic);
  return 1 + bytesFieldSize(size);
}

// Encodes the WatchRumors responses that carry messages. This is the hottest path of the API.
//
// Consecutive messages usually arrived in one datagram, and differ only in their ID, payload, offset and resume token.
// Protobuf allows fields in any order, so the generated code encodes all other fields once for such messages.
// Each message is a copy of those bytes, followed by its own four fields.

import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { ATTRIBUTE_NAMES, payloadSize } from '../../core/protocol/content.js';
import { NodeMessage } from '../../gen/peerster/v1/node.js';
import type { VisibleEntry } from '../../node/log-reader.js';
import {
  bytesFieldSize,
  textFieldSize,
  uintFieldSize,
  writeBytesField,
  writeTextField,
  writeUintField,
  writeVarint,
} from '../../wire/protobuf.js';
import { toMessage } from './log-messages.js';
import { RESUME_TOKEN_BYTES, writeResumeTokenAfter } from './resume-token.js';

// The tags of the fields in node.proto. A tag is the field number times 8, plus 2 for a length-delimited field.
const RESPONSE_TAGS = { batch: 2 * 8 + 2, resumeToken: 4 * 8 + 2 };
const BATCH_TAGS = { messages: 1 * 8 + 2 };
const MESSAGE_TAGS = { id: 3 * 8, text: 4 * 8 + 2, offset: 7 * 8, resumeToken: 9 * 8 + 2, data: 12 * 8 + 2 };

/** The properties of a node that its messages include. */
export interface MessageContext {
  readonly incarnation: string;
  /** Converts a time on the node's clock to milliseconds since the Unix epoch. */
  readonly wallTime: (at: number) => number;
}

/** Returns an encoded WatchRumorsResponse whose batch decodes to the result of `toMessage` for each entry. */
export function encodeBatchResponse(
  entries: readonly VisibleEntry[],
  resumeToken: string,
  { incarnation, wallTime }: MessageContext,
): Uint8Array {
  const messages: { readonly entry: VisibleEntry; readonly common: Uint8Array; readonly size: number }[] = [];
  let batchSize = 0;
  for (const entry of entries) {
    const previous = messages.at(-1);
    const common =
      previous !== undefined && haveCommonFields(previous.entry, entry)
        ? previous.common
        : encodeCommon(entry, wallTime);
    const size = common.length + ownFieldsSize(entry);
    messages.push({ entry, common, size });
    batchSize += bytesFieldSize(size);
  }
  const target = new Uint8Array(bytesFieldSize(batchSize) + textFieldSize(resumeToken));
  let offset = writeFieldHeader(target, 0, RESPONSE_TAGS.batch, batchSize);
  for (const { entry, common, size } of messages) {
    offset = writeFieldHeader(target, offset, BATCH_TAGS.messages, size);
    target.set(common, offset);
    offset = writeOwnFields(target, offset + common.length, entry, incarnation);
  }
  writeTextField(target, offset, RESPONSE_TAGS.resumeToken, resumeToken);
  return target;
}

/** Returns whether `encodeCommon` has the same result for two entries. */
function haveCommonFields(one: VisibleEntry, other: VisibleEntry): boolean {
  const first = one.content?.attributes;
  const second = other.content?.attributes;
  return (
    first !== undefined &&
    second !== undefined &&
    one.at === other.at &&
    one.kind === other.kind &&
    one.origin === other.origin &&
    one.receivedFrom === other.receivedFrom &&
    one.destination === other.destination &&
    (first === second || ATTRIBUTE_NAMES.every((name) => first[name] === second[name]))
  );
}

/** Shared by all calls, so that its buffer does not have to grow again for each of them. */
const writer = new BinaryWriter();

/** Encodes the fields of a message that `writeOwnFields` does not write. */
function encodeCommon(entry: VisibleEntry, wallTime: MessageContext['wallTime']): Uint8Array {
  const message = toMessage(entry, wallTime, '');
  return NodeMessage.encode(Object.assign(message, UNSET_OWN_FIELDS), writer).finish();
}

const UNSET_OWN_FIELDS = { id: 0, text: '', data: undefined, offset: 0n };

function ownFieldsSize({ id, content, position }: VisibleEntry): number {
  const payload = content === undefined ? 0 : bytesFieldSize(payloadSize(content));
  return uintFieldSize(id) + payload + uintFieldSize(position + 1) + bytesFieldSize(RESUME_TOKEN_BYTES);
}

function writeOwnFields(target: Uint8Array, start: number, entry: VisibleEntry, incarnation: string): number {
  const payload = entry.content?.payload;
  let offset = writeUintField(target, start, MESSAGE_TAGS.id, entry.id);
  if (typeof payload === 'string') offset = writeTextField(target, offset, MESSAGE_TAGS.text, payload);
  else if (payload !== undefined) offset = writeBytesField(target, offset, MESSAGE_TAGS.data, payload);
  offset = writeUintField(target, offset, MESSAGE_TAGS.offset, entry.position + 1);
  offset = writeFieldHeader(target, offset, MESSAGE_TAGS.resumeToken, RESUME_TOKEN_BYTES);
  writeResumeTokenAfter(target, offset, entry, incarnation);
  return offset + RESUME_TOKEN_BYTES;
}

/** Writes the tag and the length of a length-delimited field, and returns the offset of its body. */
function writeFieldHeader(target: Uint8Array, offset: number, tag: number, length: number): number {
  return writeVarint(target, writeVarint(target, offset, tag), length);
}

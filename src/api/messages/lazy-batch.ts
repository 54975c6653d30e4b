// Decodes a WatchRumors response without its messages. The interceptors of the network server see every response of a
// watch, but most of them read only its kind and its resume token.

import { BinaryReader } from '@bufbuild/protobuf/wire';
import { MessageBatch, WatchRumorsResponse } from '../../gen/peerster/v1/node.js';

// The numbers of the fields in node.proto.
const BATCH_FIELD = 2;
const MESSAGES_FIELD = 1;
const BEST_EFFORT_FIELD = 14;

class LazyBatch implements MessageBatch {
  private decoded: MessageBatch | undefined;

  constructor(readonly bytes: Uint8Array) {}

  get messages(): MessageBatch['messages'] {
    return (this.decoded ??= MessageBatch.decode(this.bytes)).messages;
  }
}

/** Like `WatchRumorsResponse.decode`, but decodes the messages of a batch when they are first read. */
export function decodeWatchResponse(bytes: Uint8Array): WatchRumorsResponse {
  const reader = new BinaryReader(bytes);
  if (bytes.length === 0 || reader.tag()[0] !== BATCH_FIELD) return WatchRumorsResponse.decode(bytes);
  const value = new LazyBatch(reader.bytes());
  return { ...WatchRumorsResponse.decode(bytes.subarray(reader.pos)), event: { $case: 'batch', value } };
}

/** Returns the number of best-effort messages in a batch, without decoding them. */
export function countBestEffort(batch: MessageBatch): number {
  if (!(batch instanceof LazyBatch)) return batch.messages.filter(({ bestEffort }) => bestEffort).length;
  let count = 0;
  readFields(batch.bytes, MESSAGES_FIELD, (messages) =>
    readFields(messages.bytes(), BEST_EFFORT_FIELD, (message) => (count += Number(message.bool()))),
  );
  return count;
}

/** Calls `read` at the value of each field that has the given number, and skips the other fields. */
function readFields(bytes: Uint8Array, number: number, read: (reader: BinaryReader) => unknown): void {
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
    const [field, type] = reader.tag();
    if (field === number) read(reader);
    else reader.skip(type);
  }
}

// Tests that records which only earlier versions wrote keep their meaning.

import { expect, test } from 'vitest';
import { LogState } from '../../../../src/node/storage/log/read-log.js';
import { RecordKind } from '../../../../src/node/storage/log/records.js';
import type { Segment } from '../../../../src/node/storage/log/segment.js';
import { ProtobufReader } from '../../../../src/wire/protobuf.js';
import { RecordingReader } from './test-log.js';

test.each([
  { name: 'simple', kind: 1 },
  { name: 'private', kind: 2 },
])('a $name message with an empty text field takes no position', ({ kind }) => {
  // The fields are the origin "A", the ID 0, an empty text and the kind.
  const bytes = new Uint8Array([0x0a, 1, 65, 0x10, 0, 0x1a, 0, 0x20, kind]);
  const body = new ProtobufReader();
  body.open(bytes, 0, bytes.length);
  const [state, reader] = [new LogState(), new RecordingReader()];
  state.read({ kind: RecordKind.message, body } as Segment, reader);
  expect([state.position, reader.messages]).toEqual([0, []]);
});

// Compares the specialized encoder of WatchRumors responses with the generated code.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeBatchResponse } from '../../src/api/messages/batch-response.js';
import { toMessage } from '../../src/api/messages/log-messages.js';
import { decodePosition, encodeResumeTokenAfter } from '../../src/api/messages/resume-token.js';
import { createContent, pickAttributes } from '../../src/core/protocol/content.js';
import { joinOrigin } from '../../src/core/protocol/epoch.js';
import { WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import type { VisibleEntry } from '../../src/node/log-reader.js';

const CONTEXT = { incarnation: 'first-log', wallTime: (at: number) => 1_700_000_000_000 + at };

/** Usually generates `usual`, so that consecutive entries often differ in only one of their common fields. */
function mostly<const T>(usual: T, ...others: readonly T[]): fc.Arbitrary<T> {
  return fc.oneof({ arbitrary: fc.constant(usual), weight: 5 }, fc.constantFrom(...others));
}

const payloads = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 100, size: 'max' }),
  fc.uint8Array({ maxLength: 300, size: 'max' }),
  fc.constantFrom('\uD800 unpaired', 'x'.repeat(8_192)),
);

const entries = fc
  .record({
    position: fc.oneof(fc.nat(200), fc.integer({ min: 0, max: 2 ** 42 - 2 })),
    kind: mostly('rumor', 'private', 'simple', 'gap'),
    origin: mostly<string>(joinOrigin('bob', '0123456789abcdef'), 'zoë'),
    id: fc.oneof(fc.nat(200), fc.integer({ min: 0, max: 2 ** 32 - 1 })),
    payload: payloads,
    topic: mostly<string>('', 'news', 'sports'),
    destination: mostly<string | undefined>(undefined, 'cid'),
    receivedFrom: mostly<VisibleEntry['receivedFrom']>({ host: '::1', port: 5_000 }, undefined),
    at: mostly<number>(1, 2.5),
  })
  .map(({ payload, topic, ...entry }): VisibleEntry => {
    if (entry.kind !== 'gap')
      return { ...entry, content: createContent(payload, pickAttributes({ topic })), gap: undefined };
    return { ...entry, content: undefined, gap: { firstId: 1, lastId: entry.id, reason: 'unavailable' } };
  });

test('a batch response decodes to the same messages as the response of the generated encoder', {
  tags: ['slow'],
}, async () => {
  await fc.assert(
    fc.property(fc.array(entries, { minLength: 1 }), (batch) => {
      const messages = batch.map((entry) =>
        toMessage(entry, CONTEXT.wallTime, encodeResumeTokenAfter(entry, CONTEXT.incarnation)),
      );
      const expected = WatchRumorsResponse.encode({ event: { $case: 'batch', value: { messages } }, resumeToken: 't' });
      const actual = encodeBatchResponse(batch, 't', CONTEXT);
      expect(WatchRumorsResponse.decode(actual)).toEqual(WatchRumorsResponse.decode(expected.finish()));
      expect(messages.map(({ resumeToken }) => decodePosition(resumeToken))).toEqual(
        batch.map(({ position }) => position + 1),
      );
    }),
    { numRuns: 200 },
  );
});

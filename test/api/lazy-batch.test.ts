import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { countBestEffort, decodeWatchResponse } from '../../src/api/messages/lazy-batch.js';
import { NodeMessage, WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';

describe('decodeWatchResponse', () => {
  test('decodes the messages of a batch only when they are read, and counts best-effort messages without that', () => {
    const messages = [true, false, true].map((bestEffort) => NodeMessage.create({ text: 'hi', id: 1, bestEffort }));
    const bytes = WatchRumorsResponse.encode({ event: { $case: 'batch', value: { messages } }, resumeToken: 't' });
    const decode = vi.spyOn(NodeMessage, 'decode');
    onTestFinished(() => decode.mockRestore());
    const { event, resumeToken } = decodeWatchResponse(bytes.finish());
    if (event?.$case !== 'batch') throw new Error('the response has no batch');
    expect([resumeToken, countBestEffort(event.value), countBestEffort({ messages })]).toEqual(['t', 2, 2]);
    expect(decode).not.toHaveBeenCalled();
    expect(event.value.messages).toEqual(messages);
  });

  test.each([{}, { event: { $case: 'caughtUp', value: {} }, resumeToken: 't' }] as const)('decodes %j', (fields) => {
    const response = WatchRumorsResponse.create(fields);
    expect(decodeWatchResponse(WatchRumorsResponse.encode(response).finish())).toEqual(response);
  });
});

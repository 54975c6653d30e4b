// Tests how `peerster call` reads its request.

import { describe, expect, test } from 'vitest';
import { parseJsonRequest } from '../../../src/api/gateway/json.js';
import { findMethod } from '../../../src/cli/debug/call.js';

const read = (method: string, json: string) => parseJsonRequest(findMethod(method).input, json);

describe('readRequest', () => {
  test.each([
    [
      'SendMessage',
      '{"txt": "x"}',
      'unknown field "txt" in SendMessageRequest; valid fields: text, data, destination, requestId',
    ],
    ['GetNode', '{"x": 1}', 'unknown field "x" in GetNodeRequest; this message type has no fields'],
    [
      'AwaitRumors',
      '{"versionVector": [{}, {"id": 1}]}',
      'versionVector[1]: unknown field "id" in VersionVectorEntry; valid fields: origin, lastId',
    ],
    [
      'ListMessages',
      '{"filter": {"kind": "RUMOR"}}',
      'filter.kind: unknown MessageKind value "RUMOR"; valid values: MESSAGE_KIND_UNSPECIFIED, ',
    ],
    ['ListMessages', '{"filter": []}', 'filter: invalid value []: must be a JSON object (MessageFilter)'],
    [
      'ListMessages',
      '{"pageSize": 1.5}',
      'pageSize: invalid value 1.5: must be an integer between -2147483648 and 2147483647',
    ],
    ['ListMessages', '{"pageSize": 2147483648}', 'pageSize: invalid value 2147483648'],
    ['ListMessages', '{"pageSize": "ten"}', 'pageSize: invalid value "ten"'],
    ['SendMessage', '{"text": 1}', 'text: invalid value 1: must be a string'],
    ['SendMessage', '{"text": "\\ud800"}', 'text: '],
    ['SendMessage', `{"text": ${JSON.stringify(Array(100).fill(1))}}`, '…: must be'],
    ['WatchRumors', '{"fromBeginning": "true"}', 'fromBeginning: invalid value "true": must be true or false'],
    ['ShareFile', '{"path": "a", "name": "b"}', '"path" and "name" are mutually exclusive'],
    ['SendMessage', '{"requestId": "a", "request_id": "b"}', '"requestId" and "request_id" are mutually exclusive'],
    ['WatchRumors', '{"progressInterval": 5}', 'progressInterval: invalid value 5: must be a string such as "1.5s"'],
    ['WatchRumors', '{"progressInterval": "5"}', 'progressInterval: invalid value "5"'],
    ['SearchFiles', '{"budget": 18446744073709551615}', 'a quoted integer between 0 and 18446744073709551615'],
    ['SearchFiles', '{"budget": "18446744073709551616"}', 'budget: '],
    ['SearchFiles', '{"budget": -1}', 'budget: '],
    [
      'AwaitRumors',
      '{"versionVector": {"origin": "bob"}}',
      'versionVector: invalid value {"origin":"bob"}: must be a JSON array',
    ],
    ['AwaitRumors', '{"versionVector": [null]}', 'versionVector[0]: invalid value null'],
    ['SendMessage', '[]', 'invalid value []: must be a JSON object (SendMessageRequest)'],
    ['SendMessage', 'hello', 'invalid JSON for SendMessageRequest: '],
    ['SendMessage', '', 'invalid JSON for SendMessageRequest: '],
  ])('peerster call rejects the %s request %s with an error that explains the problem', (method, json, message) => {
    expect(() => read(method, json)).toThrow(message);
  });

  test('peerster call accepts both JSON and proto field names in a request, and treats null as unset', () => {
    expect(read('SendMessage', '{"requestId": "r", "text": null}')).toMatchObject({
      requestId: 'r',
      payload: { case: undefined },
    });
    expect(read('SendMessage', '{"request_id": "r"}')).toMatchObject({ requestId: 'r' });
  });

  test('peerster call parses a quoted 64-bit integer without losing precision', () => {
    expect(read('SearchFiles', '{"budget": "18446744073709551615"}')).toMatchObject({ budget: 2n ** 64n - 1n });
  });

  test('peerster call parses a duration from a string such as "-0.5s"', () => {
    expect(read('WatchRumors', '{"progressInterval": "-0.5s"}')).toMatchObject({
      progressInterval: { seconds: 0n, nanos: -500_000_000 },
    });
  });
});

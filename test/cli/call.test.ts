import { describe, expect, test } from 'vitest';
import { readRequest } from '../../src/api/gateway/json.js';
import { findMethod } from '../../src/cli/call.js';

const read = (method: string, json: string) => readRequest(findMethod(method).input, json);

describe('a request in JSON', () => {
  test.each([
    ['SendMessage', '{"txt": "x"}', 'SendMessageRequest has no field "txt"; it has text, destination, requestId'],
    ['GetNode', '{"x": 1}', 'GetNodeRequest has no field "x"; it has none'],
    [
      'AwaitRumors',
      '{"versionVector": [{}, {"id": 1}]}',
      'versionVector[1]: VersionVectorEntry has no field "id"; it has origin, lastId',
    ],
    [
      'ListMessages',
      '{"filter": {"kind": "RUMOR"}}',
      'filter.kind: MessageKind has no value "RUMOR"; it has MESSAGE_KIND_UNSPECIFIED, ',
    ],
    ['ListMessages', '{"filter": []}', 'filter: [] is not right here; it must be a MessageFilter: an object in braces'],
    [
      'ListMessages',
      '{"pageSize": 1.5}',
      'pageSize: 1.5 is not right here; it must be a whole number from -2147483648 to 2147483647',
    ],
    ['ListMessages', '{"pageSize": 2147483648}', 'pageSize: 2147483648 is not right'],
    ['ListMessages', '{"pageSize": "ten"}', 'pageSize: "ten" is not right'],
    ['SendMessage', '{"text": 1}', 'text: 1 is not right here; it must be a text in quotes'],
    ['SendMessage', '{"text": "\\ud800"}', 'text: '],
    ['SendMessage', `{"text": ${JSON.stringify(Array(100).fill(1))}}`, '… is not right'],
    ['WatchRumors', '{"fromBeginning": "true"}', 'fromBeginning: "true" is not right here; it must be true or false'],
    ['ShareFile', '{"path": "a", "name": "b"}', '"path" and "name" exclude each other'],
    ['SendMessage', '{"requestId": "a", "request_id": "b"}', '"requestId" and "request_id" exclude each other'],
    [
      'WatchRumors',
      '{"progressInterval": 5}',
      'progressInterval: 5 is not right here; it must be a text such as "1.5s"',
    ],
    ['WatchRumors', '{"progressInterval": "5"}', 'progressInterval: "5" is not right'],
    ['SearchFiles', '{"budget": 18446744073709551615}', 'to 18446744073709551615, in quotes'],
    ['SearchFiles', '{"budget": "18446744073709551616"}', 'budget: '],
    ['SearchFiles', '{"budget": -1}', 'budget: '],
    [
      'AwaitRumors',
      '{"versionVector": {"origin": "bob"}}',
      'versionVector: {"origin":"bob"} is not right here; it must be a list in square brackets',
    ],
    ['AwaitRumors', '{"versionVector": [null]}', 'versionVector[0]: null is not right'],
    ['SendMessage', '[]', '[] is not right here; it must be a SendMessageRequest'],
    ['SendMessage', 'hello', 'this is no SendMessageRequest in JSON: '],
    ['SendMessage', '', 'this is no SendMessageRequest in JSON: '],
  ])('%s %s is refused by what is wrong, and told what there is', (method, json, complaint) => {
    expect(() => read(method, json)).toThrow(complaint);
  });

  test('takes the names of JSON and those of the definitions; null is as good as nothing', () => {
    expect(read('SendMessage', '{"requestId": "r", "text": null}')).toMatchObject({ requestId: 'r', text: '' });
    expect(read('SendMessage', '{"request_id": "r"}')).toMatchObject({ requestId: 'r' });
  });

  test('takes numbers of 64 bits in quotes, whole', () => {
    expect(read('SearchFiles', '{"budget": "18446744073709551615"}')).toMatchObject({ budget: 2n ** 64n - 1n });
  });

  test('takes times as texts', () => {
    expect(read('WatchRumors', '{"progressInterval": "-0.5s"}')).toMatchObject({
      progressInterval: { seconds: 0n, nanos: -500_000_000 },
    });
  });
});

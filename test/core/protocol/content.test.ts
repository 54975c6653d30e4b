// Tests topics and binary payloads in the codec, the core and the log (T11 to T13 in docs/reference/extensions.md).

import { describe, expect, onTestFinished, test } from 'vitest';
import { rangeDigest } from '../../../src/core/delivery/progress-reporter.js';
import { fingerprint } from '../../../src/core/hashing/fingerprint.js';
import { RetryFilter } from '../../../src/core/modes/retry-filter.js';
import {
  ATTRIBUTE_NAMES,
  contentKey,
  createBinaryContents,
  createContent,
  isSameContent,
  NO_ATTRIBUTES,
  toPublicContent,
} from '../../../src/core/protocol/content.js';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { type MessageRumor, rumor } from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { MessageLog } from '../../../src/core/rumors/log.js';
import { type LogEntry } from '../../../src/core/rumors/log-entry.js';
import { readEntry, scanLog } from '../../../src/node/log-reader.js';
import { LineFormatter } from '../../../src/node/logging/line-formatter.js';
import { decode, encode, encodedSize } from '../../../src/wire/codec.js';
import { GossipPacket } from '../../gen/gossip.js';
import { fromHex } from '../../wire/support/hex.js';
import { contentVectors } from '../../wire/support/vectors.js';
import { dropsOf, NodeHarness, peer } from '../node-harness.js';

const ALL_BYTES = Uint8Array.from({ length: 256 }, (_, byte) => byte);
const [TEXT, SAME_BYTES] = ['a', Uint8Array.of(0x61)];
const a = peer(1);

function message(payload: string | Uint8Array, topic = '', { id = 1, requestId = '' } = {}): MessageRumor {
  const content = createContent(payload, { topic });
  const fields = { publishedAt: VIRTUAL_EPOCH_MS, requestId, requestIndex: 0, previous: undefined };
  return rumor(joinOrigin('Ann', '1'.repeat(16)), id, content, undefined, fields);
}

const createNode = (): NodeHarness => new NodeHarness({ peers: [a] });

describe('the encoding of content', () => {
  test('every byte value and the topic survive the codec, and generated code reads the same values', () => {
    const sent = message(ALL_BYTES, 'a/b');
    const bytes = encode(sent, 'course');
    expect(bytes.length).toBe(encodedSize(sent));
    expect(decode(bytes, 'course')).toEqual(sent);
    expect(toPublicContent(sent.content)).toEqual({ text: '', data: ALL_BYTES, topic: 'a/b' });
    const json = JSON.stringify(GossipPacket.toJSON(GossipPacket.decode(bytes)));
    expect(json).toContain(`"data":"${Buffer.from(ALL_BYTES).toString('base64')}"`);
    expect(json).toContain('"topic":"a/b"');
  });

  test('an empty binary payload is malformed instead of being a route rumor', () => {
    expect(decode(encode(message(new Uint8Array(0)), 'course'), 'course')).toBe('malformed');
  });

  test('a route rumor with a topic is malformed', () => {
    expect(decode(encode(message('', 'x'), 'course'), 'course')).toBe('malformed');
  });

  test('a printed line summarizes a binary payload', () => {
    const event = { kind: 'rumor', rumor: message(Uint8Array.of(0x1b, 0x9b, 0xff)), from: a, isNew: true } as const;
    expect(new LineFormatter(() => []).format(event)).toContain('contents [binary, 3 bytes: 1b9bff]\n');
  });
});

describe.each(contentVectors)('the content hash $hash', ({ text, data = '', topic, hash, digest }) => {
  const original = message(text ?? fromHex(data), topic, { requestId: 'r' });

  test('the hash and the range digest match the published test vector', () => {
    expect(fingerprint(contentKey(original.content))).toBe(hash);
    expect(rangeDigest(createContent(contentVectors[0]?.text ?? ''), original.content)).toBe(digest);
  });

  test.each(['', 'value'])('a new attribute with the value "%s" affects no hash and causes no conflict', (added) => {
    const filter = new RetryFilter(7);
    const requestKey = filter.keyOf(original);
    const names = ATTRIBUTE_NAMES as string[];
    names.push('added');
    onTestFinished(() => void names.pop());
    const attributes = { ...original.content.attributes, added };
    const content = createContent(original.content.payload, attributes);
    expect(fingerprint(contentKey(content))).toBe(hash);
    expect(filter.keyOf({ ...original, content })).toBe(requestKey);
    expect(isSameContent(content, original.content)).toBe(true);
  });
});

describe('a node that receives content', () => {
  test('drops invalid topics', () => {
    const node = createNode().receive(a, message(TEXT, 'a b'), message(TEXT, 'x'.repeat(256)));
    expect(dropsOf(node)).toEqual(['malformed', 'malformed']);
    expect(node.node.log.next).toBe(0);
  });

  test('reports a conflict if only the topic or the payload type differs', () => {
    const node = createNode().receive(a, message(TEXT), message(TEXT), message(TEXT, 'x'), message(SAME_BYTES));
    expect(dropsOf(node)).toEqual(['collision', 'collision']);
  });

  test('treats a repeated request ID as a retry only if the topic and the payload type are equal', () => {
    const contents = [[TEXT], [TEXT, 'x'], [SAME_BYTES, 'x'], [SAME_BYTES, 'x']] as const;
    const rumors = contents.map(([payload, topic], at) => message(payload, topic, { id: at + 1, requestId: 'r' }));
    const { log } = createNode().receive(a, ...rumors).node;
    expect(rumors.map((_, at) => log.at(at).kind)).toEqual(['message', 'message', 'message', 'retry']);
  });

  test('hides a retry from readers, with any filter and in both directions', () => {
    const rumors = ['r', 'r', 's'].map((requestId, at) => message(TEXT, 'x', { id: at + 1, requestId }));
    const { log } = createNode().receive(a, ...rumors).node;
    expect([0, 1, 2].map((position) => readEntry(log, position)?.id)).toEqual([1, undefined, 3]);
    const limits = { messages: 2, bytes: Infinity, entries: Infinity };
    for (const filter of [{}, { kind: 'rumor' }, { origin: 'Ann' }, { topic: 'x' }] as const) {
      expect(scanLog(log, 0, { filter, ...limits }).found.map(({ id }) => id)).toEqual([1, 3]);
      expect(scanLog(log, 2, { filter, ...limits, isBackward: true }).found.map(({ id }) => id)).toEqual([3, 1]);
    }
  });
});

describe('the topic index of the log', () => {
  const entry = (topic: string): LogEntry => ({
    kind: 'message',
    message: message(ALL_BYTES, topic),
    receivedFrom: undefined,
    at: 0,
  });

  test('finds a topic and the gaps in both directions, and counts topics toward the size', () => {
    const log = new MessageLog();
    for (const topic of ['busy', 'rare', 'busy', '']) log.append(entry(topic));
    expect(log.bytes).toBe(4 * 256 + 12);
    log.append({
      kind: 'gap',
      origin: 'Ann',
      gap: { firstId: 2, lastId: 3, reason: 'unavailable' },
      receivedFrom: a,
      at: 0,
    });
    log.append(entry('busy'));
    expect([0, 2, 5].map((at) => log.seek(at, { topic: 'rare' }))).toEqual([1, 4, 6]);
    expect([5, 3, 0].map((at) => log.seekBack(at, { topic: 'rare' }))).toEqual([4, 1, -1]);
  });

  test('skips evicted entries only if the reader did not select them', () => {
    const log = new MessageLog(2);
    for (const topic of ['busy', 'rare', 'busy', 'busy', 'rare']) log.append(entry(topic));
    expect(log.seek(2, { topic: 'rare' })).toBe(4);
    expect(() => log.at(log.seek(0, { topic: 'rare' }) as number)).toThrow('no longer in the log');
  });
});

test('createBinaryContents copies the payloads into shared buffers of at most 16 KiB', () => {
  const payloads = Array.from({ length: 400 }, (_, index) => new Uint8Array((index * 997) % 8_193).fill(index));
  const copies = createBinaryContents(payloads, NO_ATTRIBUTES).map(({ payload }) => payload as Uint8Array);
  expect(copies.map((copy, index) => Buffer.compare(copy, payloads[index] as Uint8Array))).toEqual(Array(400).fill(0));
  const buffers = new Set(copies.map(({ buffer }) => buffer));
  expect(buffers.size).toBeLessThan(200);
  expect(Math.max(...Array.from(buffers, ({ byteLength }) => byteLength))).toBeLessThanOrEqual(16_384);
});

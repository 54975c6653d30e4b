// Tests the WatchEvents method and the conversion of node events to API messages.

import { Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { API_EVENT_KINDS } from '../../src/api/messages/event-messages.js';
import { WatchQueue } from '../../src/api/methods/watch-events.js';
import { createContent } from '../../src/core/protocol/content.js';
import type { NodeEvent } from '../../src/core/protocol/events.js';
import { rumor, simple, status, want } from '../../src/core/protocol/packet.js';
import {
  type DeepPartial,
  EventKind,
  type TraceEvent,
  type WatchEventsResponse,
} from '../../src/gen/peerster/v1/node.js';
import { callError, startTestServer, stepReader } from './test-server.js';

const peer = { host: '127.0.0.1', port: 5001 };
const address = '127.0.0.1:5001';
const sampleRumor = rumor('bob', 7, 'hi');
const rumorFields = { origin: 'bob', id: 7, text: 'hi' };

function kindOf({ payload }: WatchEventsResponse): EventKind | undefined {
  return payload?.$case === 'event' ? payload.value.kind : undefined;
}

test('event kinds map one-to-one to the values of the EventKind enum', () => {
  const numbers = Object.values(EventKind).filter((value) => Number(value) > 0);
  expect(new Set(Object.values(API_EVENT_KINDS))).toEqual(new Set(numbers));
});

const CASES: readonly [NodeEvent, DeepPartial<TraceEvent>][] = [
  [
    { kind: 'client', content: createContent('hi'), destination: undefined },
    { kind: EventKind.EVENT_KIND_CLIENT, text: 'hi' },
  ],
  [
    { kind: 'simple', message: simple('bob', 'x:1', 'hi'), from: peer },
    { kind: EventKind.EVENT_KIND_SIMPLE, peer: address, origin: 'bob', text: 'hi' },
  ],
  [
    { kind: 'rumor', rumor: sampleRumor, from: peer, isNew: true },
    { kind: EventKind.EVENT_KIND_RUMOR, peer: address, ...rumorFields, accepted: true },
  ],
  [
    { kind: 'rumor', rumor: sampleRumor, from: peer, isNew: false },
    { kind: EventKind.EVENT_KIND_RUMOR, accepted: false },
  ],
  [
    { kind: 'released', rumor: sampleRumor, from: peer },
    { kind: EventKind.EVENT_KIND_RELEASED, peer: address, ...rumorFields, accepted: true },
  ],
  [
    { kind: 'status', status: status([want('bob', 8)]), from: peer },
    { kind: EventKind.EVENT_KIND_STATUS, peer: address, versionVector: [{ origin: 'bob', lastId: 7 }] },
  ],
  [
    { kind: 'mongering', rumor: sampleRumor, to: peer },
    { kind: EventKind.EVENT_KIND_MONGERING, peer: address, ...rumorFields },
  ],
  [
    { kind: 'coin', heads: true, rumor: sampleRumor, to: peer },
    { kind: EventKind.EVENT_KIND_COIN, peer: address, ...rumorFields, heads: true },
  ],
  [
    { kind: 'coin', heads: false, rumor: sampleRumor, to: undefined },
    { kind: EventKind.EVENT_KIND_COIN, peer: '', heads: false },
  ],
  [
    { kind: 'in-sync', with: peer },
    { kind: EventKind.EVENT_KIND_IN_SYNC, peer: address },
  ],
  [
    { kind: 'peer-discovered', peer },
    { kind: EventKind.EVENT_KIND_PEER_DISCOVERED, peer: address },
  ],
  [
    { kind: 'peer-removed', peer },
    { kind: EventKind.EVENT_KIND_PEER_REMOVED, peer: address },
  ],
  [
    { kind: 'collision', rumor: sampleRumor, from: peer },
    { kind: EventKind.EVENT_KIND_COLLISION, peer: address, ...rumorFields },
  ],
  [
    { kind: 'name-conflict', rumor: sampleRumor, from: peer },
    { kind: EventKind.EVENT_KIND_NAME_CONFLICT, peer: address, ...rumorFields },
  ],
  [
    { kind: 'dropped', reason: 'malformed', from: peer, bytes: 12 },
    { kind: EventKind.EVENT_KIND_DROPPED, peer: address, reason: 'malformed', sizeBytes: 12 },
  ],
];

test('WatchEvents streams events of every kind in order', async () => {
  const { client, control } = await startTestServer();
  const watch = stepReader(client.watchEvents({}));
  expect((await watch.next()).payload?.$case).toBe('subscribed');
  for (const [event] of CASES) control.emit(event);
  for (const [, expected] of CASES) {
    const { payload } = await watch.next();
    expect(payload).toMatchObject({ $case: 'event', value: expected });
  }
});

test('WatchEvents streams only the requested event kinds', async () => {
  const { client, control } = await startTestServer();
  const watch = stepReader(client.watchEvents({ kinds: [EventKind.EVENT_KIND_IN_SYNC, EventKind.EVENT_KIND_COIN] }));
  await watch.next();
  for (const [event] of CASES) control.emit(event);
  const kinds = [];
  for (let i = 0; i < 3; i++) kinds.push(kindOf(await watch.next()));
  expect(kinds).toEqual([EventKind.EVENT_KIND_COIN, EventKind.EVENT_KIND_COIN, EventKind.EVENT_KIND_IN_SYNC]);
});

test.each([EventKind.EVENT_KIND_UNSPECIFIED, EventKind.UNRECOGNIZED])(
  'WatchEvents rejects the invalid event kind %i',
  async (kind) => {
    const { client } = await startTestServer();
    expect(await callError(stepReader(client.watchEvents({ kinds: [kind] })).next())).toMatchObject({
      code: Status.INVALID_ARGUMENT,
      reason: 'INVALID_REQUEST',
    });
  },
);

test('WatchEvents reports the number of events that a slow client missed', { tags: ['slow'] }, async () => {
  const { client, control } = await startTestServer();
  const watch = stepReader(client.watchEvents({}));
  await watch.next();
  for (let i = 0; i < 1_500; i++) control.emit({ kind: 'in-sync', with: peer });
  const items = [];
  do items.push((await watch.next()).payload);
  while (items.at(-1)?.$case !== 'missedEventCount');
  expect(items).toHaveLength(1_025);
  expect(items.at(-1)?.value).toBe(1_500n - 1_024n);
});

test('a full WatchQueue keeps the oldest events and counts the dropped events', () => {
  const queue = new WatchQueue(2);
  for (let i = 0; i < 5; i++) queue.push({ kind: 'in-sync', with: peer }, i);
  expect(queue.take()).toMatchObject({ events: [{ at: 0 }, { at: 1 }], missed: 3 });
  expect(queue.take()).toEqual({ events: [], missed: 0 });
});

test('WatchQueue drops events after reaching its byte limit', () => {
  const queue = new WatchQueue(100, 1_000);
  for (let id = 1; id <= 5; id++)
    queue.push({ kind: 'rumor', rumor: rumor('bob', id, 'x'.repeat(600)), from: peer, isNew: true }, id);
  expect(queue.take()).toMatchObject({ events: [{ at: 1 }, { at: 2 }], missed: 3 });
});

test('WatchEvents unsubscribes from the node when the client cancels', async () => {
  const { client, control } = await startTestServer();
  const caller = new AbortController();
  const watch = stepReader(client.watchEvents({}, { signal: caller.signal }));
  await watch.next();
  caller.abort();
  await Promise.allSettled([watch.next()]);
  await expect.poll(() => control.listeners).toBe(0);
});

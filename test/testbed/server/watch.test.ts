// Tests the WatchNetwork method.

import { expect, onTestFinished, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { EventKind } from '../../../src/gen/peerster/v1/node.js';
import {
  NetworkEventKind as Kind,
  type NetworkEvent,
  NodeChange,
  NodeMemory,
  type WatchNetworkResponse,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { connectToRegistry } from '../../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';
import { callError, stepReader } from '../../api/test-server.js';
import { networkRequest, startTestNetwork } from './test-server.js';

function eventsOf({ event }: WatchNetworkResponse): readonly NetworkEvent[] {
  return event?.$case === 'batch' ? event.value.events : [];
}

/** Reads from a WatchNetwork stream until at least `count` events have arrived. */
async function collect(stream: { next(): Promise<WatchNetworkResponse> }, count: number): Promise<NetworkEvent[]> {
  const all: NetworkEvent[] = [];
  while (all.length < count) all.push(...eventsOf(await stream.next()));
  return all;
}

test('WatchNetwork streams delivery, node, link and fault events in order', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  const watch = stepReader(
    networks.watchNetwork({
      filter: {
        kinds: [
          Kind.NETWORK_EVENT_KIND_NODE,
          Kind.NETWORK_EVENT_KIND_LINK,
          Kind.NETWORK_EVENT_KIND_FAULT,
          Kind.NETWORK_EVENT_KIND_ACCEPTED,
        ],
      },
    }),
  );
  expect((await watch.next()).event?.$case).toBe('subscribed');
  const { epoch } = await node('n1').sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  await networks.removeLinks({ links: [{ a: 'n1', b: 'n2' }] });
  await networks.addFaults({ faults: [{ id: 'f', kind: { $case: 'loss', value: 0.5 } }] });
  await networks.healFaults({});
  const events = await collect(watch, 6);
  const description = '50% packet loss on all links';
  const fault = expect.objectContaining({ id: 'f', description, kind: { $case: 'loss', value: 0.5 } });
  expect(events.map(({ node: at, payload }) => [at, payload])).toEqual([
    ['n1', { $case: 'accepted', value: { origin: 'n1', epoch, id: 1, sender: '' } }],
    ['n2', { $case: 'accepted', value: { origin: 'n1', epoch, id: 1, sender: 'n1' } }],
    ['n2', { $case: 'change', value: NodeChange.NODE_CHANGE_CRASHED }],
    ['n1', { $case: 'link', value: { peer: 'n2', up: false } }],
    ['', { $case: 'fault', value: { id: 'f', active: true, description, fault } }],
    ['', { $case: 'fault', value: { id: 'f', active: false, description, fault } }],
  ]);
});

test('a watch that starts from the first event sends an empty batch once it has caught up', async () => {
  const { networks } = await startTestNetwork('line', 2);
  const fromNow = new AbortController();
  await stepReader(networks.watchNetwork({}, { signal: fromNow.signal })).next();
  await networks.advance({ duration: toDuration(3_000) });
  const watch = stepReader(networks.watchNetwork({ fromBeginning: true }));
  const past: WatchNetworkResponse[] = [await watch.next()];
  while (past.length < 2 || eventsOf(past.at(-1) as WatchNetworkResponse).length > 0) past.push(await watch.next());
  expect(past.length).toBeGreaterThan(2);
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  expect(eventsOf(await watch.next())).toMatchObject([{ node: 'n2' }]);
});

test('WatchNetwork resumes after an interruption without gaps or duplicates', async () => {
  const { networks } = await startTestNetwork('ring', 5);
  const cut = new AbortController();
  const first = stepReader(networks.watchNetwork({}, { signal: cut.signal }));
  await first.next();
  await networks.advance({ duration: toDuration(2_000) });
  const response = await first.next();
  const seen = eventsOf(response);
  expect(seen.length).toBeGreaterThan(0);
  cut.abort();
  await networks.advance({ duration: toDuration(2_000) });
  const again = stepReader(networks.watchNetwork({ resumeToken: response.resumeToken }));
  expect((await again.next()).event).toEqual({
    $case: 'subscribed',
    value: { logReset: false, virtualTime: true, versionVector: [] },
  });
  const after = await collect(again, 5);
  expect(after[0]?.offset).toBe((seen.at(-1)?.offset ?? 0n) + 1n);
});

test('WatchNetwork filters packets and traces by node and by kind', async () => {
  const { networks, node } = await startTestNetwork('line', 3, {
    links: { delay: { distribution: { $case: 'constant', value: toDuration(25) } }, loss: 0 },
  });
  const packets = stepReader(
    networks.watchNetwork({ filter: { nodes: ['n3'], kinds: [Kind.NETWORK_EVENT_KIND_PACKET] } }),
  );
  const traces = stepReader(
    networks.watchNetwork({
      filter: { nodes: ['n2'], kinds: [Kind.NETWORK_EVENT_KIND_TRACE], traceKinds: [EventKind.EVENT_KIND_RUMOR] },
    }),
  );
  await Promise.all([packets.next(), traces.next()]);
  await node('n1').sendMessage({ text: 'traced' });
  await networks.advance({ duration: toDuration(3_000) });
  const seen = await collect(packets, 4);
  expect(
    seen.every(
      ({ node: from, payload }) => payload?.$case === 'packet' && [from, payload.value.receiver].includes('n3'),
    ),
  ).toBe(true);
  expect(seen.map(({ payload }) => payload?.$case === 'packet' && payload.value.delay)).toEqual(
    seen.map(() => toDuration(25)),
  );
  const [trace] = await collect(traces, 1);
  expect(trace).toMatchObject({
    node: 'n2',
    payload: { $case: 'trace', value: { kind: EventKind.EVENT_KIND_RUMOR, text: 'traced', accepted: true } },
  });
});

test('WatchNetwork tells a slow client how many events it missed, and rejects an expired resume token', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestNetwork('complete', 60);
  const all = stepReader(networks.watchNetwork({}));
  const { resumeToken } = await all.next();
  await networks.advance({ duration: toDuration(1_200_000) });
  const gone = stepReader(networks.watchNetwork({ resumeToken }));
  const { reason, metadata } = await callError(gone.next());
  expect([reason, Number(metadata['oldestOffset']) > 0]).toEqual(['RESUME_TOKEN_EXPIRED', true]);
  const items: string[] = [];
  for (let item = (await all.next()).event; items.at(-1) !== 'missedEventCount'; item = (await all.next()).event)
    items.push(item?.$case ?? '');
  expect(items.at(-1)).toBe('missedEventCount');
});

test('WatchNetwork keeps the events in order if the network continues while the stream reports a gap', async () => {
  const registry = new NetworkRegistry();
  const connection = connectToRegistry(registry);
  onTestFinished(() => connection.close());
  await connection.networks.createNetwork(networkRequest('line', 2));
  const { eventLog } = registry.find('');
  const record = (count: number): void => {
    while (count-- > 0)
      eventLog.recordFault(
        0,
        { id: String(eventLog.end + 1), on: { links: 'all' }, fault: { kind: 'linkFailure' } },
        true,
        'link failure on all links',
      );
  };
  const watch = stepReader(connection.networks.watchNetwork({}));
  await watch.next();
  record(70_000);
  expect((await watch.next()).event?.$case).toBe('missedEventCount');
  record(1);
  const [first] = eventsOf(await watch.next());
  expect(first?.payload?.value).toMatchObject({ id: String(first?.offset) });
});

test('WatchNetwork refuses a filter that aggregates would ignore', async () => {
  const { networks } = await startTestNetwork('line', 2);
  for (const filter of [{ origin: 'n1' }, { kinds: [Kind.NETWORK_EVENT_KIND_NODE] }]) {
    const watch = stepReader(networks.watchNetwork({ filter, aggregateInterval: toDuration(1_000) }));
    expect(await callError(watch.next())).toMatchObject({ reason: 'INVALID_REQUEST' });
  }
});

test('WatchNetwork with aggregate_interval reports totals per interval', { tags: ['slow'] }, async () => {
  const { networks, node } = await startTestNetwork('regular:4', 200);
  const watch = stepReader(networks.watchNetwork({ aggregateInterval: toDuration(1_000) }));
  await watch.next();
  await node('n1').sendMessage({ text: 'counted' });
  await networks.crashNodes({ nodes: { names: ['n200'] } });
  await networks.advance({ duration: toDuration(3_000) });
  const sums = [await watch.next(), await watch.next()].map(({ event }) =>
    event?.$case === 'aggregate' ? event.value : undefined,
  );
  expect(sums[0]).toMatchObject({
    startTime: toDuration(0),
    endTime: toDuration(1_000),
    publishedCount: 1n,
    changeCount: 1n,
    upNodeCount: 199,
    lostPacketCount: 0n,
  });
  const withRumors =
    sums[0]?.packets
      .filter(({ kind }) => kind === 'rumor' || kind === 'bundle')
      .map(({ packetCount }) => Number(packetCount)) ?? [];
  expect(withRumors.reduce((sum, packets) => sum + packets, 0)).toBeGreaterThan(198);
  expect(sums[1]).toMatchObject({ startTime: toDuration(1_000), endTime: toDuration(2_000), publishedCount: 0n });
});

test('WatchNetwork does not count a rumor that a restarted node fetches again as a delivery', async () => {
  const { networks, node } = await startTestNetwork('line', 3);
  const watch = stepReader(networks.watchNetwork({ aggregateInterval: toDuration(60_000) }));
  await watch.next();
  await node('n1').sendMessage({ text: 'counted once' });
  await networks.advance({ duration: toDuration(5_000) });
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  await networks.restartNodes({ nodes: { names: ['n2'] }, memory: NodeMemory.NODE_MEMORY_LOST });
  await networks.advance({ duration: toDuration(60_000) });
  expect((await watch.next()).event).toMatchObject({ value: { publishedCount: 1n, deliveryCount: 2n } });
});

test('WatchNetwork fails with CLOSED when its network is deleted', async () => {
  const { networks } = await startTestNetwork('line', 2);
  const watches = [
    stepReader(networks.watchNetwork({})),
    stepReader(networks.watchNetwork({ aggregateInterval: toDuration(10) })),
  ];
  for (const watch of watches) await watch.next();
  const ends = watches.map((watch) => callError(watch.rest()));
  await networks.deleteNetwork({});
  expect((await Promise.all(ends)).map(({ reason }) => reason)).toEqual(['CLOSED', 'CLOSED']);
});

// Tests the diagnosis of packet sequences that only course nodes or retransmissions produce.

import { describe, expect, test } from 'vitest';
import { dataReply, dataRequest, privateMessage } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import type { DeliveryObstacleFinder } from '../../../src/testbed/checker/missing-rumors.js';
import { UnicastDiagnoser } from '../../../src/testbed/checker/undelivered.js';
import { UnicastTracer } from '../../../src/testbed/checker/unicast-tracer.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { DROP } from '../../../src/testbed/scenario/links/link-rule.js';
import { encode } from '../../../src/wire/codec.js';
import { splitPacket } from '../../../src/wire/fragments.js';

function createTracer() {
  const names = ['a', 'b', 'c', 'd'];
  const time = { now: 0, isVirtual: true };
  const find = (name: string) => (names.includes(name) ? names.indexOf(name) : undefined);
  const engine = {
    names,
    time,
    find,
    state: () => 'up',
    areLinked: () => true,
    instance: () => ({}),
  } as unknown as Engine;
  const tracer = new UnicastTracer(engine, new ActiveFaults(new Random(1), names));
  const obstacles = { findBetween: () => 1 } as unknown as DeliveryObstacleFinder;
  const diagnoser = new UnicastDiagnoser(
    engine,
    tracer,
    obstacles,
    async () => undefined,
    () => 10,
  );
  /** Sends a message from a to d along `path`, which has one letter per node. */
  const send = (
    path: string,
    {
      id = 0,
      isLost = false,
      dialect = 'course',
    }: { id?: number; isLost?: boolean; dialect?: 'course' | 'reference' } = {},
  ) => {
    const nodes = path.split('').map((name) => names.indexOf(name));
    for (const [hop, to] of nodes.slice(1).entries()) {
      const bytes = encode(privateMessage('a', id, 'psst', 'd', 9 - hop), dialect);
      const delay = isLost && hop === nodes.length - 2 ? DROP : 10;
      tracer.onPacket(time.now, nodes[hop] as number, to, 'private', bytes.length, delay, 0, bytes);
      time.now += 10;
    }
  };
  const outcomes = () =>
    tracer.messages
      .map((each) => diagnoser.diagnoseMessage(each))
      .map(({ status, path }) => `${status} ${path.join('')}`);
  return { engine, time, tracer, diagnoser, send, outcomes };
}

describe('UnicastDiagnoser', () => {
  test('reports a routing loop whether a node or the hop limit ends it', () => {
    const { send, outcomes } = createTracer();
    send('abcb', { id: 1 });
    send('abcbcbcbcbc', { id: 2 });
    send('abababababa');
    expect(outcomes()).toEqual(['routing-loop abcb', 'routing-loop abcbcbcbcbc', 'routing-loop abababababa']);
  });

  test('reports a fragmented message as lost until the receiver has every fragment', () => {
    const { tracer, outcomes } = createTracer();
    const fragments = splitPacket(encode(privateMessage('a', 1, 'x'.repeat(3_000), 'd', 9), 'course'));
    const send = (lost: number) => {
      for (const each of fragments) tracer.onPacket(0, 0, 3, 'fragment', 0, each.index === lost ? DROP : 0, 0, each);
    };
    send(0);
    expect(outcomes()).toEqual(['packet-loss a']);
    send(2);
    expect(outcomes()).toEqual(['arrived ad']);
  });

  test('follows the latest retransmission until one arrives', () => {
    const { send, outcomes } = createTracer();
    send('abcb', { id: 1 });
    send('ac', { id: 1, isLost: true });
    expect(outcomes()).toEqual(['packet-loss a']);
    send('acd', { id: 1 });
    send('ab', { id: 1, isLost: true });
    expect(outcomes()).toEqual(['arrived acd']);
  });

  test("joins the hops of a message if a relay's report precedes the origin's report", () => {
    const { tracer, outcomes } = createTracer();
    tracer.onPacket(-20, 1, 3, 'private', 0, 10, 0, privateMessage('a', 0, 'psst', 'd', 8));
    tracer.onPacket(-30, 0, 1, 'private', 0, 10, 0, privateMessage('a', 5, 'psst', 'd', 9));
    expect(outcomes()).toEqual(['arrived abd']);
  });

  test('distinguishes messages that have the same text and no ID, in either dialect', () => {
    const { send, outcomes } = createTracer();
    send('abc', { isLost: true });
    send('abcd', { dialect: 'reference' });
    expect(outcomes()).toEqual(['packet-loss ab', 'arrived abcd']);
  });
});

describe('a relay that does not forward a repeated request', () => {
  /** Node a requests a block twice. Relay b forwards only the first request, which takes `delay` ms to reach c. */
  function repeatRequest(delay: number) {
    const { engine, time, tracer, diagnoser } = createTracer();
    const hash = new Uint8Array(32);
    tracer.onPacket(0, 0, 1, 'data_request', 0, 10, 0, dataRequest('a', 'd', 9, hash));
    tracer.onPacket(10, 1, 2, 'data_request', 0, delay, 0, dataRequest('a', 'd', 8, hash));
    tracer.onPacket(100, 0, 1, 'data_request', 0, 10, 0, dataRequest('a', 'd', 9, hash));
    time.now = 200;
    const diagnose = async (startedAt = 0) =>
      (await diagnoser.diagnoseDownload({ node: 'a', metahash: '', name: '', sources: ['d'], startedAt })).get('d');
    return { engine, time, diagnose };
  }

  test('has a route until a second after the round trip of the first copy', async () => {
    const { time, diagnose } = repeatRequest(500);
    expect(await diagnose()).toMatchObject({ status: 'in-flight' });
    time.now = 2_000;
    expect(await diagnose()).toMatchObject({ path: ['a', 'b', 'c'] });
    time.now = 2_020;
    expect(await diagnose()).toMatchObject({ status: 'no-route', path: ['a', 'b'] });
  });

  test('is explained by the loss of the first copy, unless that loss precedes the download', async () => {
    const { diagnose } = repeatRequest(DROP);
    expect(await diagnose()).toMatchObject({ status: 'packet-loss', link: { a: 'b', b: 'c' } });
    expect(await diagnose(50)).toMatchObject({ status: 'no-route', path: ['a', 'b'] });
  });

  test.each([
    ['its link has been removed', { areLinked: () => false }],
    ['its next hop has crashed', { state: (node: number) => (node === 2 ? 'down' : 'up') }],
  ])('has no route if %s', async (_, change) => {
    const { engine, diagnose } = repeatRequest(DROP);
    Object.assign(engine, change);
    expect(await diagnose()).toMatchObject({ status: 'no-route', path: ['a', 'b'] });
  });
});

test('UnicastTracer adds late reports to a block that has already arrived', () => {
  const { tracer } = createTracer();
  const hash = new Uint8Array(32);
  tracer.onPacket(0, 0, 1, 'data_request', 0, 10, 0, dataRequest('a', 'd', 9, hash));
  tracer.onPacket(30, 1, 0, 'data_reply', 0, 10, 0, dataReply('d', 'a', 8, hash, hash));
  tracer.onPacket(20, 3, 1, 'data_reply', 0, 10, 0, dataReply('d', 'a', 9, hash, hash));
  tracer.onPacket(10, 1, 3, 'data_request', 0, 10, 0, dataRequest('a', 'd', 8, hash));
  expect(tracer.pendingBlocks('a')).toEqual([]);
  expect(tracer.servedBlocks('a')).toMatchObject([{ latest: { request: { length: 2 }, reply: { length: 2 } } }]);
});

test('UnicastTracer retains only the last 1,000 private messages', () => {
  const { tracer, send } = createTracer();
  for (let id = 1; id <= 1_100; id++) send('ad', { id });
  expect([tracer.messages.length, tracer.messages[0]?.id]).toEqual([1_000, 101]);
});

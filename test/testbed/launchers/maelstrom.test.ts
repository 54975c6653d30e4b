// Tests the Maelstrom adapter without external processes. The tests act as the node's program by exchanging lines with
// `MaelstromInstance`.

import { afterEach, describe, expect, test, vi } from 'vitest';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { ExternalNodeRecord } from '../../../src/testbed/engines/foreign-nodes/external-node.js';
import {
  MessageTable,
  type SelfReportContext,
} from '../../../src/testbed/engines/foreign-nodes/self-reported-state.js';
import type { NodeInit } from '../../../src/testbed/engines/sockets/node-instance.js';
import { BroadcastSet, MaelstromInstance } from '../../../src/testbed/launchers/maelstrom.js';
import { textOf } from '../../support/messages.js';

const NAMES = ['ann', 'bob', 'eve'];
const open: MaelstromInstance[] = [];

afterEach(() => {
  open.splice(0).forEach(({ socket }) => socket.close());
  vi.useRealTimers();
});

/** Creates one instance in a line of three nodes. `written` collects the lines sent to its program. */
async function instanceOf(name: string) {
  const written: string[] = [];
  const accepted: string[] = [];
  const network = {
    names: NAMES,
    state: () => 'up',
    gossipAddress: (node: number) => open[node]?.gossipAddress,
    neighbors: (node: number) => new Set([[1], [0, 2], [1]][node]),
    nodeOf: ({ port }: Peer) => open.findIndex(({ socket }) => socket.address.port === port),
  };
  const links = { addressOf: (node: number) => open[node]?.socket.address };
  const time = { now: 0 };
  const init = { name, node: NAMES.indexOf(name), peers: [], network, links, time } as unknown as NodeInit;
  const texts = new BroadcastSet({
    table: new MessageTable(),
    node: 1,
    name,
    onAccepted: (each) => accepted.push(`${each.id} of ${each.origin}: ${textOf(each)}`),
  });
  const environment = { directory: '', clientTimeout: 1_000, record: new ExternalNodeRecord(false, []) };
  const instance = new MaelstromInstance(init, environment, (line) => written.push(line), texts);
  open.push(instance);
  return { instance, written, accepted, time };
}

const reply = (body: object) => JSON.stringify({ src: 'n0', dest: 'c0', body });

describe('MaelstromInstance', () => {
  test('MaelstromInstance sends init, topology and read requests with the IDs n0, n1 and so on', async () => {
    const { instance, written } = await instanceOf('ann');
    const started = instance.initialize();
    const bodies = [
      { type: 'init', msg_id: 1, node_id: 'n0', node_ids: ['n0', 'n1', 'n2'] },
      { type: 'topology', msg_id: 2, topology: { n0: ['n1'], n1: ['n0', 'n2'], n2: ['n1'] } },
      { type: 'read', msg_id: 3 },
    ];
    for (const body of bodies) {
      await expect
        .poll(() => JSON.parse(written.at(-1) ?? '{}'))
        .toEqual({ id: body.msg_id, src: 'c0', dest: 'n0', body });
      expect(instance.describePending()).toBe(`no reply to "${body.type}"`);
      // Go encodes a nil slice as null.
      instance.receive(reply({ type: `${body.type}_ok`, in_reply_to: body.msg_id, messages: null }));
    }
    await started;
  });

  test('MaelstromInstance publishes a message by broadcasting a number that represents it', async () => {
    const { instance, written, accepted } = await instanceOf('ann');
    const published = instance.publish('hello');
    const { body } = JSON.parse(written[0] as string) as { body: { message: unknown } };
    expect(body).toEqual({ type: 'broadcast', msg_id: 1, message: 0 });
    instance.receive(reply({ type: 'broadcast_ok', in_reply_to: 1 }));
    expect(await published).toBe(1);
    expect(accepted).toEqual(['1 of ann: hello']);
  });

  test('MaelstromInstance adds an ID to a message and forwards it to a neighbor, a non-neighbor or the sender', async () => {
    const nodes = [await instanceOf('ann'), await instanceOf('bob'), await instanceOf('eve')] as const;
    const fields = (node: number) => `"src": "n0",  "dest": "n${node}", "body": {"é\\u2028": 9007199254740993}}`;
    for (const node of nodes.keys()) nodes[0].instance.receive(`{${fields(node)}`);
    await expect
      .poll(() => nodes.map(({ written }) => written))
      .toEqual(nodes.map((_, node) => [`{"id":${node + 1},${fields(node)}`]));
  });

  test('MaelstromInstance holds a message until its destination has started', async () => {
    const { instance } = await instanceOf('ann');
    const message = '{"id":7,"src":"n0","dest":"n1","body":{}}';
    instance.receive(message);
    const { written } = await instanceOf('bob');
    void instance.pollUntilStopped();
    await expect.poll(() => written).toEqual([message]);
  });

  test('MaelstromInstance ignores a reply that matches no request, and quotes it if a request times out', async () => {
    const { instance } = await instanceOf('ann');
    void instance.initialize();
    instance.receive(reply({ type: 'init_ok' }));
    expect(instance.describePending()).toContain('no reply to "init"; {"type":"init_ok"} was ignored');
  });

  test('MaelstromInstance repeats a request after an error reply, until the client timeout', async () => {
    const { instance, written, time } = await instanceOf('ann');
    vi.useFakeTimers();
    void instance.read();
    instance.receive(reply({ type: 'error', in_reply_to: 1, code: 11 }));
    vi.runOnlyPendingTimers();
    expect(JSON.parse(written[1] as string)).toMatchObject({ body: { type: 'read', msg_id: 2 } });
    time.now = 1_001;
    expect(() => instance.receive(reply({ type: 'error', in_reply_to: 2, code: 11 }))).toThrow('an error reply');
  });
});

test.each([
  ['hello', 'a line that is not valid JSON; write logs to standard error'],
  ['[1]', 'a line that is not a JSON object'],
  ['{"dest":"n2","body":{}}', 'a message without the string fields "src" and "dest"'],
  ['{"src":"n1","dest":"n2","body":1}', 'a message whose "body" is not an object'],
  ['{"src":"n1","dest":"n3","body":{}}', 'a message to unknown node "n3"; the node IDs are n0 to n2'],
  ['{"src":"n1","dest":"seq-kv","body":{}}', 'a message to the service "seq-kv"'],
  ['{"src":"n1","dest":"bob","body":{}}', 'a message to unknown node "bob"'],
  [
    `{"src":"n1","dest":"n2","body":{"long":"${'x'.repeat(65_507)}"}}`,
    'a message of 65558 bytes to "n2", which exceeds the datagram limit of 65507 bytes',
  ],
  [reply({ type: 'error', in_reply_to: 1, code: 10 }), 'an error reply to "read"'],
  [reply({ type: 'ok', in_reply_to: 1 }), 'a reply to "read" whose type is not "read_ok"'],
  [
    reply({ type: 'read_ok', in_reply_to: 1, messages: 'all' }),
    'a "read" reply whose "messages" field is not an array',
  ],
])('MaelstromInstance rejects an invalid output line with an explanation: %.60s', async (line, explanation) => {
  const { instance } = await instanceOf('ann');
  void instance.read();
  expect(() => instance.receive(line)).toThrow(explanation);
});

const [N2, N3] = [2, 3];

/**
 * Creates the BroadcastSet of n1 after the given `[origin, text]` pairs were published at 10 ms. `accepted` collects
 * the deliveries that the set reports.
 */
function setOf(...texts: readonly (readonly [string, string])[]) {
  const accepted: string[] = [];
  const context: SelfReportContext = {
    table: new MessageTable(),
    node: 1,
    name: 'n1',
    onAccepted: (each, { at, from }) =>
      accepted.push(`${each.id} of ${each.origin} "${textOf(each)}" at ${at} from ${from < 0 ? 'itself' : from}`),
  };
  const set = new BroadcastSet(context);
  const numbers = texts.map(
    ([name, text]) => (name === 'n1' ? set : new BroadcastSet({ ...context, name })).publish(text, 10).number,
  );
  return { set, numbers, accepted };
}

describe('BroadcastSet', () => {
  test('BroadcastSet reports a delivery only after a read reply confirms it, using the time at which the broadcast value first arrived', () => {
    const { set, numbers, accepted } = setOf(['n2', 'a'], ['n3', 'b']);
    set.addDatagram(Buffer.from(`{"body":{"seen":{"${numbers[1]}":true}}}`), N3, 100);
    set.addDatagram(Buffer.from(`{"body":{"messages":[${numbers.join(',')}]}}`), N2, 200);
    expect(accepted).toEqual([]);
    set.addReadReply([numbers[1]], 150, 260);
    set.addReadReply(numbers, 350, 360);
    expect(accepted).toEqual(['1 of n3 "b" at 100 from 3', '1 of n2 "a" at 200 from 2']);
  });

  test('BroadcastSet does not mistake message IDs, node IDs or counters for broadcast values', () => {
    const { set, numbers, accepted } = setOf(['n2', 'a'], ['n2', 'b']);
    set.addDatagram(Buffer.from('{"body":{"hops":1}}'), N3, 20);
    set.addReadReply([], 50, 60);
    set.addDatagram(Buffer.from('{"id":0,"src":"n1","body":{"msg_id": 1,"in_reply_to":0,"load":0.1}}'), N3, 100);
    set.addDatagram(Buffer.from('{"body":{"messages":[0,1.0]}}'), N2, 120);
    set.addReadReply(numbers, 150, 160);
    expect(accepted).toEqual(['1 of n2 "a" at 120 from 2', '2 of n2 "b" at 120 from 2']);
  });

  test('BroadcastSet does not mistake the checksum byte for a broadcast value', () => {
    const { set, numbers, accepted } = setOf(['n2', 'a']);
    set.addDatagram(Buffer.from('{"body":{"type":"ping"}}0'), N3, 100);
    set.addDatagram(Buffer.from('{"body":{"value":0}}x'), N2, 120);
    set.addReadReply(numbers, 150, 160);
    expect(accepted).toEqual(['1 of n2 "a" at 120 from 2']);
  });

  test('BroadcastSet keeps the sender of a value if a read request overtakes the datagram', () => {
    const { set, numbers, accepted } = setOf(['n2', 'a']);
    set.addDatagram(Buffer.from('{"body":{"value":0}}x'), N2, 100);
    set.addReadReply([], 101, 110);
    set.addDatagram(Buffer.from('{"body":{"type":"ping"}}x'), N3, 120);
    set.addReadReply(numbers, 150, 160);
    expect(accepted).toEqual(['1 of n2 "a" at 100 from 2']);
  });

  test('BroadcastSet attributes a delivery to the most recent sender if no datagram contained the broadcast value', () => {
    const { set, numbers, accepted } = setOf(['n2', 'a']);
    set.addDatagram(Buffer.from('{"body":{"compressed":"eJwz"}}'), N2, 100);
    set.addReadReply(numbers, 150, 160);
    expect(accepted).toEqual(['1 of n2 "a" at 160 from 2']);
  });

  test("BroadcastSet reports a node's own message once, at its publication time, regardless of how the message is first confirmed", () => {
    const { set, numbers, accepted } = setOf(['n1', 'a'], ['n1', 'b']);
    const [a, b] = numbers as [number, number];
    set.addDatagram(Buffer.from(`{"body":{"message":${a}}}`), N2, 20);
    set.addReadReply([a], 30, 40);
    set.addAcknowledged(a, 50);
    set.addAcknowledged(b, 70);
    expect(accepted).toEqual(['1 of n1 "a" at 10 from itself', '2 of n1 "b" at 10 from itself']);
  });

  test("BroadcastSet returns the lowest missing ID as the next ID if an origin's messages have gaps", () => {
    const { set, numbers } = setOf(['n2', 'a'], ['n2', 'b'], ['n2', 'c']);
    set.addReadReply([numbers[0], numbers[2]], 0, 0);
    expect([set.nextId('n2'), set.nextId('n3')]).toEqual([2, 1]);
    set.addReadReply(numbers, 0, 0);
    expect(set.vector()).toMatchObject([{ identifier: 'n2', nextId: 4 }]);
  });
});

describe('BroadcastSet validation of read replies', () => {
  test('BroadcastSet rejects a read reply that omits a previously returned message', () => {
    const { set, numbers } = setOf(['n2', 'a']);
    set.addReadReply(numbers, 0, 10);
    expect(() => set.addReadReply([], 5, 20)).not.toThrow(); // This request was sent before the first reply arrived.
    expect(() => set.addReadReply([], 20, 30)).toThrow(
      `a "read" reply that omits message ${numbers[0]}, which the node had already returned`,
    );
  });

  test('BroadcastSet rejects a read reply that omits a message acknowledged at least one second earlier', () => {
    const { set, numbers } = setOf(['n1', 'a']);
    set.addAcknowledged(numbers[0] as number, 100);
    expect(() => set.addReadReply([], 1_099, 1_100)).not.toThrow();
    expect(() => set.addReadReply([], 1_100, 1_101)).toThrow('which the node had already acknowledged');
  });

  test('BroadcastSet accepts duplicates in a read reply, but rejects a value that was never broadcast', () => {
    const { set, numbers } = setOf(['n2', 'a']);
    const [number] = numbers as [number];
    expect(() => set.addReadReply([number, number], 0, 0)).not.toThrow();
    expect(() => set.addReadReply([number + 1], 0, 0)).toThrow(`contains ${number + 1}, which was never broadcast`);
    expect(() => set.addReadReply([String(number)], 0, 0)).toThrow(`contains "${number}", which was never broadcast`);
  });
});

// Tests how the state of an external node is inferred from its traffic.

import { describe, expect, test } from 'vitest';
import { createContent } from '../../../../src/core/protocol/content.js';
import type { EventKind, NodeEvent } from '../../../../src/core/protocol/events.js';
import {
  ALL_ORIGINS,
  type Dialect,
  type Packet,
  privateMessage,
  routeRumor,
  rumor,
  searchReply,
  searchResult,
  simple,
  status,
  want,
} from '../../../../src/core/protocol/packet.js';
import { ExternalNodeRecord } from '../../../../src/testbed/engines/foreign-nodes/external-node.js';
import type { InferredState } from '../../../../src/testbed/engines/foreign-nodes/inferred-state.js';
import { TrafficInference } from '../../../../src/testbed/engines/foreign-nodes/traffic-inference.js';
import { type DatagramObserver, NetworkObservers } from '../../../../src/testbed/engines/network-observer.js';
import { encode } from '../../../../src/wire/codec.js';
import { entryAt } from '../../../support/messages.js';

const NAMES = ['ann', 'bob', 'cat'];
const [ANN, BOB, CAT] = [0, 1, 2];
const findNode = (name: string) => (NAMES.includes(name) ? NAMES.indexOf(name) : undefined);

/** A fake network of three external nodes whose traffic the test scripts. Each packet advances the clock by 1 ms. */
class Wire {
  readonly accepted: string[] = [];
  readonly events: NodeEvent[] = [];
  private readonly inference: TrafficInference;
  private readonly datagramObservers: DatagramObserver[] = [];
  private now = 0;

  constructor(kinds: readonly EventKind[] = []) {
    const observers = new NetworkObservers();
    observers.add({
      onAccepted: (at, node, origin, id, from) =>
        this.accepted.push(`${at}: ${NAMES[node]} has ${origin} ${id} from ${NAMES[from] ?? '-'}`),
      wants: (kind) => kinds.includes(kind),
      onEvent: (_at, _node, event) => this.events.push(event),
    });
    const links = {
      addressOf: (of: number, seenBy: number) => ({ host: 'proxy', port: 10 * seenBy + of }),
      observe: (observer: DatagramObserver) => void this.datagramObservers.push(observer),
    };
    this.inference = new TrafficInference({ names: NAMES, find: findNode }, links, observers);
  }

  /** Starts tracking a new instance of a node. */
  add(node: number): InferredState {
    return this.inference.inferState(node, new ExternalNodeRecord(false, []));
  }

  /** Sends a packet, which arrives in the same millisecond unless `isLost` is true. */
  send(from: number, to: number, packet: Packet, isLost = false, dialect: Dialect = 'course'): void {
    const bytes = encode(packet, dialect);
    this.now++;
    for (const observer of this.datagramObservers) observer.sent?.(this.now, from, to, bytes);
    for (const observer of isLost ? [] : this.datagramObservers)
      observer.arrived?.(this.now, from, to, bytes, bytes, false);
  }

  wait(ms: number): void {
    this.now += ms;
  }

  /** Sends a Status with the given next IDs. */
  sendStatus(from: number, to: number, wants: Readonly<Record<string, number>>, route?: string): void {
    const list = Object.entries(wants).map(([origin, nextId]) => want(origin, nextId));
    const vector = status(list, ALL_ORIGINS, 0, route === undefined ? 'course' : 'reference');
    this.send(from, to, route ? { kind: 'routeRumorAck', origin: route, status: vector } : vector);
  }
}

describe('TrafficInference', () => {
  test('a rumor counts as published when its origin first sends it, even if the packet is lost', () => {
    const wire = new Wire();
    wire.add(ANN);
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'), true);
    wire.send(ANN, CAT, rumor('ann', 1, 'hello'));
    expect(wire.accepted).toEqual(['1: ann has ann 1 from -']);
  });

  test("TrafficInference treats a node's Status packet as proof that the node accepted a rumor, and uses the rumor's arrival time", () => {
    const wire = new Wire();
    const bob = wire.add(BOB);
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    expect(bob.nextId('ann')).toBe(1);
    wire.sendStatus(BOB, ANN, { ann: 2 });
    expect(wire.accepted).toEqual(['1: bob has ann 1 from ann']);
    expect(bob.vector()).toEqual([want('ann', 2)]);
  });

  test('TrafficInference treats a rumor as accepted once the receiving node forwards it', () => {
    const wire = new Wire();
    wire.add(BOB);
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    wire.send(BOB, CAT, rumor('ann', 1, 'hello'), true);
    expect(wire.accepted).toEqual(['1: bob has ann 1 from ann']);
  });

  test('many early copies of a rumor do not hide the copy that the node accepted', () => {
    const wire = new Wire();
    wire.add(BOB);
    for (let copy = 0; copy < 10; copy++) wire.send(ANN, BOB, rumor('ann', 2, 'two'));
    wire.send(ANN, BOB, rumor('ann', 1, 'one'));
    wire.sendStatus(BOB, ANN, { ann: 2 });
    wire.wait(100);
    for (const sender of [CAT, ANN]) wire.send(sender, BOB, rumor('ann', 2, 'two'));
    wire.sendStatus(BOB, ANN, { ann: 3 });
    expect(wire.accepted).toEqual(['11: bob has ann 1 from ann', '113: bob has ann 2 from cat']);
  });

  test('an out-of-order rumor that the node dropped counts as accepted when it arrives again', () => {
    const wire = new Wire();
    wire.add(BOB);
    wire.send(ANN, BOB, rumor('ann', 2, 'two'));
    wire.send(ANN, BOB, rumor('ann', 1, 'one'));
    wire.sendStatus(BOB, ANN, { ann: 2 });
    wire.send(CAT, BOB, rumor('ann', 2, 'two'));
    wire.sendStatus(BOB, CAT, { ann: 3 });
    expect(wire.accepted).toEqual(['2: bob has ann 1 from ann', '4: bob has ann 2 from cat']);
  });

  test('an out-of-order rumor that the node buffered counts as accepted when the preceding rumor arrives', () => {
    const wire = new Wire();
    wire.add(BOB);
    wire.send(CAT, BOB, rumor('ann', 2, 'two'));
    wire.send(ANN, BOB, rumor('ann', 1, 'one'));
    wire.sendStatus(BOB, ANN, { ann: 3 });
    expect(wire.accepted).toEqual(['2: bob has ann 1 from ann', '2: bob has ann 2 from cat']);
  });

  test('TrafficInference does not assume that a node has the earlier rumors when the node forwards an out-of-order rumor', () => {
    const wire = new Wire();
    const bob = wire.add(BOB);
    wire.send(ANN, BOB, rumor('ann', 3, 'three'));
    wire.send(BOB, CAT, rumor('ann', 3, 'three'));
    expect([bob.nextId('ann'), wire.accepted]).toEqual([1, []]);
    wire.send(ANN, BOB, rumor('ann', 1, 'one'));
    wire.send(CAT, BOB, rumor('ann', 2, 'two'));
    wire.sendStatus(BOB, ANN, { ann: 4 });
    expect(wire.accepted).toEqual([
      '3: bob has ann 1 from ann',
      '4: bob has ann 2 from cat',
      '4: bob has ann 3 from ann',
    ]);
  });

  test("if a node's Status packet lists a rumor that has not reached the node yet, TrafficInference reports the rumor only after it arrives", () => {
    const wire = new Wire();
    wire.add(BOB);
    wire.send(ANN, BOB, rumor('ann', 2, 'two'));
    wire.sendStatus(BOB, ANN, { ann: 4_294_967_295 });
    wire.send(ANN, BOB, rumor('ann', 1, 'one'));
    wire.sendStatus(BOB, ANN, { ann: 4_294_967_295 });
    expect(wire.accepted).toEqual(['1: bob has ann 2 from ann', '3: bob has ann 1 from ann']);
  });

  test("TrafficInference reports a node's own rumors in ID order even if the node sends them out of order", () => {
    const wire = new Wire();
    wire.add(ANN);
    wire.send(ANN, BOB, rumor('ann', 2, 'two'));
    wire.send(ANN, CAT, rumor('ann', 1, 'one'));
    expect(wire.accepted).toEqual(['2: ann has ann 1 from -', '2: ann has ann 2 from -']);
  });

  test("TrafficInference waits one second before reporting rumors that follow a gap in a node's own rumor IDs", () => {
    const wire = new Wire();
    wire.add(ANN);
    wire.send(ANN, BOB, rumor('ann', 2, 'two'));
    wire.sendStatus(ANN, BOB, { ann: 3 });
    expect(wire.accepted).toEqual([]);
    wire.wait(1_000);
    wire.sendStatus(ANN, BOB, { ann: 3 });
    expect(wire.accepted).toEqual(['1: ann has ann 2 from -']);
  });

  test("a restarted node's new rumor counts as published even if the node ignored a rumor with a higher ID from before its restart", () => {
    const wire = new Wire();
    wire.add(ANN);
    wire.send(BOB, ANN, rumor('ann', 7, 'earlier'));
    wire.wait(2_000);
    wire.sendStatus(ANN, BOB, { ann: 1 });
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    expect(wire.accepted).toEqual(['2003: ann has ann 1 from -']);
  });

  test('route rumors advance the version vector but are not reported to observers', () => {
    const wire = new Wire();
    const ann = wire.add(ANN);
    wire.send(ANN, BOB, routeRumor('ann', 1));
    wire.send(ANN, BOB, rumor('ann', 2, 'hello'));
    expect(ann.nextId('ann')).toBe(3);
    expect(wire.accepted).toEqual(['2: ann has ann 2 from -']);
  });

  test('route rumors in the reference dialect do not consume an ID, and their acknowledgments are not treated as version vectors', () => {
    const wire = new Wire();
    const [ann, bob] = [wire.add(ANN), wire.add(BOB)];
    wire.sendStatus(ANN, BOB, {}, '');
    wire.send(ANN, BOB, routeRumor('ann', 1));
    wire.sendStatus(BOB, ANN, { ann: 9 }, 'ann');
    expect([ann.nextId('ann'), bob.nextId('ann')]).toEqual([1, 1]);
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    wire.sendStatus(BOB, ANN, { ann: 2 }, '');
    expect(wire.accepted).toEqual(['4: ann has ann 1 from -', '4: bob has ann 1 from ann']);
  });

  test('private messages are decoded in both the course dialect and the reference dialect', () => {
    const wire = new Wire(['private', 'client']);
    wire.add(ANN);
    wire.add(BOB);
    for (const dialect of ['course', 'reference'] as const)
      wire.send(ANN, BOB, privateMessage('ann', 0, 'psst', 'bob', 9), false, dialect);
    const [submitted, received] = [
      wire.events.filter(({ kind }) => kind === 'client'),
      wire.events.filter(({ kind }) => kind === 'private'),
    ];
    expect(submitted).toEqual(
      [1, 2].map(() => ({ kind: 'client', content: createContent('psst'), destination: 'bob' })),
    );
    expect(received.map((event) => event.kind === 'private' && event.message.text)).toEqual(['psst', 'psst']);
  });

  test('TrafficInference emits events for sent and received packets and identifies peers by their proxy addresses', () => {
    const wire = new Wire(['rumor', 'status', 'mongering', 'client', 'found']);
    wire.add(BOB);
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    wire.sendStatus(ANN, BOB, { ann: 2 });
    wire.send(BOB, CAT, rumor('bob', 1, 'mine'));
    wire.send(CAT, BOB, searchReply('cat', 'bob', 9, [searchResult('a.txt', new Uint8Array(32), [1, 2], 2)]));
    expect(wire.events.map(({ kind }) => kind)).toEqual(['rumor', 'rumor', 'status', 'client', 'mongering', 'found']);
    const [first, again, , , mongering, found] = wire.events;
    expect([first, again].map((event) => event?.kind === 'rumor' && [event.isNew, event.from.port])).toEqual([
      [true, 10],
      [false, 10],
    ]);
    expect(mongering?.kind === 'mongering' && mongering.to.port).toBe(12);
    expect(found?.kind === 'found' && found.match).toMatchObject({
      fileName: 'a.txt',
      node: 'cat',
      chunks: [1, 2],
      chunkCount: 2,
    });
  });

  test('TrafficInference assumes that a restarted node has no rumors, and counts its old rumors as received from peers', () => {
    const wire = new Wire();
    wire.add(ANN);
    wire.send(ANN, BOB, rumor('ann', 1, 'hello'));
    const restarted = wire.add(ANN);
    expect(restarted.vector()).toEqual([]);
    wire.send(BOB, ANN, rumor('ann', 1, 'hello'));
    wire.sendStatus(ANN, BOB, { ann: 2 });
    wire.send(ANN, CAT, rumor('ann', 1, 'hello'));
    wire.send(ANN, CAT, rumor('ann', 2, 'again'));
    expect(wire.accepted.slice(1)).toEqual(['2: ann has ann 1 from bob', '5: ann has ann 2 from -']);
  });

  test("waitForPublished resolves with the rumor's ID and rejects when aborted", async () => {
    const wire = new Wire();
    const ann = wire.add(ANN);
    const id = ann.waitForPublished('second', new AbortController().signal);
    wire.send(ANN, BOB, rumor('ann', 1, 'first'));
    wire.send(ANN, BOB, rumor('ann', 2, 'second'));
    expect(await id).toBe(2);
    const controller = new AbortController();
    const never = ann.waitForPublished('third', controller.signal);
    controller.abort(new Error('no longer'));
    await expect(never).rejects.toThrow('no longer');
  });
});

const TO_ANN = { host: '127.0.0.1', port: 1_000 };
const TO_BOB = { host: '127.0.0.1', port: 1_001 };

/** Creates a `TrafficInference` for a network with the nodes ann and bob, and tracks only bob. */
function setUp(isSimple = false): { packets: TrafficInference; bob: ExternalNodeRecord } {
  const addressOf = (of: number) => (of === ANN ? TO_ANN : TO_BOB);
  const packets = new TrafficInference({ names: NAMES, find: findNode }, { addressOf }, new NetworkObservers());
  const bob = new ExternalNodeRecord(isSimple, [TO_ANN]);
  packets.inferState(BOB, bob);
  return { packets, bob };
}

const toBob = { at: 5, from: ANN, to: BOB, bytes: new Uint8Array(9) };
const fromBob = { at: 7, from: BOB, to: ANN, bytes: new Uint8Array(4) };

describe('ExternalNodeRecord', () => {
  test("ExternalNodeRecord logs an accepted rumor with its payload and sender, and updates the route to the rumor's origin", () => {
    const { packets, bob } = setUp();
    packets.arrived(rumor('ann', 1, 'hello'), toBob);
    expect(bob.log.end).toBe(0);
    packets.sent(status([want('ann', 2)]), fromBob);
    expect(entryAt(bob.log, 0)).toMatchObject({
      kind: 'rumor',
      origin: 'ann',
      id: 1,
      text: 'hello',
      receivedFrom: TO_ANN,
      at: 5,
    });
    expect(bob.routeList()).toEqual([{ destination: 'ann', nextHop: TO_ANN, id: 1 }]);
  });

  test("ExternalNodeRecord logs a node's own rumor without a sender and adds no route", () => {
    const { packets, bob } = setUp();
    packets.sent(rumor('bob', 1, 'mine'), fromBob);
    expect(entryAt(bob.log, 0)).toMatchObject({ text: 'mine', receivedFrom: undefined });
    expect(bob.routeList()).toEqual([]);
  });

  test('ExternalNodeRecord allows a restarted node to reuse a rumor ID for a different payload', () => {
    const { packets } = setUp();
    packets.sent(rumor('bob', 1, 'before'), fromBob);
    const restarted = new ExternalNodeRecord(false, [TO_ANN]);
    packets.inferState(BOB, restarted);
    packets.sent(rumor('bob', 1, 'after'), fromBob);
    expect(entryAt(restarted.log, 0).text).toBe('after');
  });

  test('ExternalNodeRecord logs the private messages to and from the node, but not those that the node relays', () => {
    const { packets, bob } = setUp();
    packets.arrived(privateMessage('ann', 0, 'psst', 'bob', 9), toBob);
    packets.arrived(privateMessage('ann', 0, 'not for bob', 'eve', 9), toBob);
    packets.sent(privateMessage('bob', 0, 'well?', 'ann', 9), fromBob);
    expect([0, 1].map((at) => entryAt(bob.log, at).text)).toEqual(['psst', 'well?']);
    expect(bob.log.end).toBe(2);
  });

  test('a SimpleMessage is logged only in simple mode and only if another node originated it', () => {
    for (const isSimple of [true, false]) {
      const { packets, bob } = setUp(isSimple);
      packets.arrived(simple('ann', '', 'hello'), toBob);
      packets.arrived(simple('bob', '', 'again'), toBob);
      expect(bob.log.end).toBe(isSimple ? 1 : 0);
    }
  });

  test('ExternalNodeRecord lists the configured peers and the senders of packets as peers until the node prints its own peer list', () => {
    const { packets, bob } = setUp();
    expect(bob.peers()).toEqual([{ peer: TO_ANN, configured: true, heardAt: undefined }]);
    packets.arrived(status([]), toBob);
    expect(bob.peers()).toEqual([{ peer: TO_ANN, configured: true, heardAt: 5 }]);
    const eve = { host: '127.0.0.1', port: 9 };
    bob.addPrinted({ kind: 'peers', peers: ['127.0.0.1:1000', '127.0.0.1:9'] });
    expect(bob.peers()).toEqual([
      { peer: TO_ANN, configured: true, heardAt: 5 },
      { peer: eve, configured: false, heardAt: undefined },
    ]);
  });

  test('ExternalNodeRecord takes file chunk counts only from search replies that are addressed to the node', () => {
    const { packets, bob } = setUp();
    const hash = new Uint8Array(32).fill(0xab);
    packets.arrived(searchReply('ann', 'bob', 9, [searchResult('a.txt', hash, [1], 3)]), toBob);
    packets.arrived(searchReply('ann', 'eve', 9, [searchResult('b.txt', new Uint8Array(32), [1], 5)]), toBob);
    expect([bob.chunkCount('ab'.repeat(32)), bob.chunkCount('00'.repeat(32))]).toEqual([3, 0]);
  });

  test('ExternalNodeRecord counts sent and received packets and notifies its listeners', () => {
    const { packets, bob } = setUp();
    let woken = 0;
    const stop = bob.onChange(() => woken++);
    packets.arrived(status([]), toBob);
    packets.sent(status([]), fromBob);
    packets.unreadableArrived('malformed', toBob);
    expect(bob.counters.byKind.status).toEqual({ packetsIn: 1, bytesIn: 9, packetsOut: 1, bytesOut: 4 });
    expect(bob.counters.drops.malformed).toBe(1);
    expect(woken).toBe(2);
    stop();
    packets.sent(status([]), fromBob);
    expect(woken).toBe(2);
  });
});

// Tests how a node recovers messages from its peers after its log was damaged or restored from an old backup.

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../src/core/protocol/context.js';
import { type MessageRumor, routeRumor, rumor } from '../../src/core/protocol/packet.js';
import { MessageLog } from '../../src/core/rumors/log.js';
import { Origin } from '../../src/core/rumors/origin.js';
import { textOf } from '../support/messages.js';
import { FakeDurableLog, rumorEntry } from './fake-durable-log.js';
import { NodeHarness, peer, vector } from './node-harness.js';

const [ann, bob, cid, elsewhere] = [peer(1), peer(2), peer(3), peer(4)];
const NAMES = new Map([
  [ann, 'Ann'],
  [bob, 'Bob'],
  [cid, 'Cid'],
]);

/** A fully connected network that delivers packets between running nodes every 50 ms. */
class Network {
  private readonly nodes = new Map<Peer, NodeHarness>();
  private readonly logs: FakeDurableLog[] = [];

  constructor(private readonly settings: { readonly extensions?: number } = {}) {}

  start(address: Peer, storage = new FakeDurableLog()): NodeHarness {
    const settings = { antiEntropy: 1_000, idRecoveryTimeout: 200, extensions: 1, ...this.settings };
    const peers = [...NAMES.keys()].filter((other) => other !== address);
    const node = new NodeHarness({
      name: NAMES.get(address) as string,
      peers,
      settings,
      storage,
      seed: this.logs.length,
    });
    this.nodes.set(address, node);
    this.logs.push(storage);
    return node;
  }

  stop(address: Peer): void {
    this.nodes.delete(address);
  }

  run(seconds: number): void {
    for (let step = 0; step < seconds * 20; step++) {
      for (const node of this.nodes.values()) node.wait(50);
      for (const log of this.logs) log.sync();
      for (const [from, node] of this.nodes)
        for (const { packet, to } of node.takeSent()) this.nodes.get(to)?.receive(from, packet);
    }
  }
}

const textsOf = (node: NodeHarness, origin: string) =>
  node.log
    .filter((line) => line.startsWith(`${origin} `))
    .map((line) => line.slice(origin.length + 1))
    .toSorted();

describe.each([{ extensions: 1 }, { extensions: 0 }])('a node restored from an old backup: %o', (settings) => {
  /** Sets up a network in which Ann has lost her last two messages. Only Bob has them, and Bob is stopped. */
  const start = () => {
    const network = new Network(settings);
    const [log, holder] = [new FakeDurableLog(), new FakeDurableLog()];
    const node = network.start(ann, log);
    network.start(bob, holder);
    network.run(2);
    node.publish('one');
    const backup = log.restart({ nextOwnId: 4, losses: 'own' });
    node.publish('two', 'three');
    network.run(5);
    network.stop(ann);
    network.stop(bob);
    return {
      network,
      restored: network.start(ann, backup),
      third: network.start(cid),
      startHolder: () => network.start(bob, holder.restart()),
    };
  };

  test('a node restored from an old backup, and its neighbors, recover the missing messages from a peer that starts later', () => {
    const { network, restored, third, startHolder } = start();
    network.run(60);
    startHolder();
    network.run(10);
    for (const node of [restored, third]) expect(textsOf(node, 'Ann')).toEqual(['1 one', '2 two', '3 three']);
  });

  test('a node restored from an old backup can publish new messages before it has recovered the missing messages', () => {
    const { network, restored, third, startHolder } = start();
    network.run(10);
    restored.publish('new');
    network.run(5);
    expect(textsOf(third, 'Ann')).toEqual(['1 one', '4 new']);
    const holder = startHolder();
    network.run(300);
    restored.publish('last');
    network.run(5);
    for (const node of [restored, third, holder])
      expect(textsOf(node, 'Ann')).toEqual(['1 one', '2 two', '3 three', '4 new', '5 last']);
  });
});

describe.each([{ extensions: 1 }, { extensions: 0 }])('a node with a damaged log: %o', (settings) => {
  const texts = (...ids: readonly number[]) => ids.map((id) => rumorEntry('Bob', id, `text ${id}`, bob));
  const ALL = [1, 2, 3, 4, 5, 6];
  const LINES = ALL.map((id) => `${id} text ${id}`);

  test('a node keeps requesting the messages lost from its log and does not send route rumors in their place', () => {
    const network = new Network(settings);
    const node = network.start(ann, new FakeDurableLog({ entries: texts(1, 2, 5, 6), losses: 'all' }));
    const third = network.start(cid);
    network.run(120);
    expect(third.node.nextId('Bob')).toBe(3);
    network.start(bob, new FakeDurableLog({ entries: texts(...ALL) }));
    network.run(10);
    for (const each of [node, third]) expect(textsOf(each, 'Bob')).toEqual(LINES);
  });

  test('a node recovers lost messages even if its version vector does not fit in a datagram', () => {
    const network = new Network(settings);
    const others = Array.from({ length: 300 }, (_, at) => rumorEntry(`${at}`.padStart(250, '0'), 1, 'text 1', bob));
    const node = network.start(ann, new FakeDurableLog({ entries: [...others, ...texts(1, 2, 5, 6)], losses: 'all' }));
    network.start(bob, new FakeDurableLog({ entries: [...others, ...texts(...ALL)] }));
    network.run(10);
    expect(textsOf(node, 'Bob')).toEqual(LINES);
  });

  test('Status packets sent ahead of the anti-entropy schedule do not stop a node from requesting its lost messages', () => {
    const peers = [ann, bob, cid, elsewhere];
    const storage = new FakeDurableLog({ entries: texts(1, 2, 5, 6), losses: 'all' });
    const node = new NodeHarness({ peers, storage, settings: { coin: 0, antiEntropy: 1_000, ...settings } });
    for (const peer of peers) node.receive(peer, vector('Bob', 3));
    let questions = 0;
    for (let id = 1; id <= 20; id++) {
      for (const { to } of node
        .clear()
        .receive(ann, rumor('Ann', id, 'x'))
        .takeRumors())
        node.receive(to, vector('Bob', 3, 'Ann', id + 1));
      const asked = node
        .wait(500)
        .takeStatuses()
        .flatMap(({ status }) => status.want);
      questions += asked.filter(({ identifier, nextId }) => identifier === 'Bob' && nextId === 3).length;
    }
    expect(questions).toBeGreaterThan(8);
  });

  test('a node with gaps in its log still sends later messages to a peer that does not need the first lost message', () => {
    const network = new Network(settings);
    network.start(ann, new FakeDurableLog({ entries: texts(1, 3, 4, 6), losses: 'all' }));
    // This peer has already evicted the first two messages.
    const third = network.start(cid, new FakeDurableLog({ nextIds: new Map([['Bob', 3]]) }));
    network.run(10);
    expect(textsOf(third, 'Bob')).toEqual(['3 text 3', '4 text 4']);
  });
});

test("a lost message that was recovered from a peer is not discarded when the origin's next rumor is appended", () => {
  const [log, raw] = [new MessageLog(), new Uint8Array(8)];
  const origin = new Origin('Me', undefined, 0, log);
  const store = (message: MessageRumor): void =>
    origin.index(message.id, log.append({ kind: 'message', message, receivedFrom: undefined, at: 0 }));
  const [found, next] = [rumor('Me', 2, 'found', raw), rumor('Me', 3, 'new', raw)];
  origin.advance(routeRumor('Me', 1, raw));
  origin.continueAt(3, undefined);
  origin.markLost(2);
  store(found);
  origin.onRecovered(found);
  origin.advance(next);
  store(next);
  expect([2, 3].map((id) => textOf(origin.get(id) as MessageRumor))).toEqual(['found', 'new']);
});

test('a node accepts a lost message that evicts the rest of the lost range from a full log', () => {
  const storage = new FakeDurableLog({ entries: [rumorEntry('Bob', 3, 'three', bob)], losses: 'all' });
  const node = new NodeHarness({ name: 'Ann', peers: [bob], settings: { maxLogEntries: 1 }, storage });
  node.receive(bob, rumor('Bob', 1, 'one'));
  expect(storage.lines).toEqual(['Bob 1 one']);
  expect(node.node.log.oldest).toBe(1);
});

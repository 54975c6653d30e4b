// Tests how a node recovers messages from its peers after its log was restored from an old backup.

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../src/core/protocol/context.js';
import { FakeDurableLog } from './fake-durable-log.js';
import { NodeHarness, peer } from './node-harness.js';

const [ann, bob, cid] = [peer(1), peer(2), peer(3)];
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
    const backup = log.restart({ nextOwnId: 4 });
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

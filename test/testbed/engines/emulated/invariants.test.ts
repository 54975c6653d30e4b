// Tests the protocol invariants that InvariantChecker enforces.

import { expect, test } from 'vitest';
import type { Node } from '../../../../src/core/node.js';
import { privateMessage, rumor } from '../../../../src/core/protocol/packet.js';
import { MessageLog } from '../../../../src/core/rumors/log.js';
import { InvariantChecker } from '../../../../src/testbed/engines/emulated/invariants.js';
import { unnumbered } from '../../../support/messages.js';

/** A fake node whose log and version vector the test can set to any value, valid or not. */
class FakeNode {
  vectorVersion = 0;
  readonly log = new MessageLog();
  readonly neighbors = [];
  private readonly nextIds = new Map<string, number>();

  constructor(
    readonly name: string,
    readonly origin = name,
  ) {}

  accept(origin: string, id: number, text: string): void {
    this.log.append({ kind: 'message', message: rumor(origin, id, text), receivedFrom: undefined, at: 0 });
    this.setNextId(origin, id + 1);
  }

  storePrivate(origin: string, destination: string, text: string): void {
    this.log.append({
      kind: 'message',
      message: unnumbered('private', origin, text, destination),
      receivedFrom: undefined,
      at: 0,
    });
  }

  setNextId(origin: string, nextId: number): void {
    this.nextIds.set(origin, nextId);
    this.vectorVersion++;
  }

  vector() {
    return [...this.nextIds].map(([identifier, nextId]) => ({ identifier, nextId }));
  }
}

function createPeers() {
  const [ann, bob] = [new FakeNode('ann'), new FakeNode('bob')];
  const invariants = new InvariantChecker();
  const network = { now: 7, names: ['ann', 'bob'], node: (index: number) => [ann, bob][index] as unknown as Node };
  const publish = (id: number, text: string): void => {
    invariants.onPublish('ann', text);
    ann.accept('ann', id, text);
    invariants.check(network, 0);
  };
  return { bob, publish, invariants, node: network.node(1), check: () => invariants.check(network, 1) };
}

test('InvariantChecker accepts in-order rumors even if route rumors leave gaps in the IDs', () => {
  const { bob, publish, check } = createPeers();
  publish(1, 'one');
  publish(3, 'three'); // ID 2 was a route rumor.
  bob.accept('ann', 1, 'one');
  check();
  bob.setNextId('ann', 3);
  check();
  bob.accept('ann', 3, 'three');
  check();
});

type Peers = ReturnType<typeof createPeers>;

test.each<[string, string, (peers: Peers) => void]>([
  [
    'a rumor that is accepted twice',
    'at 7 ms bob accepted rumor ann:1 twice',
    ({ bob }) => {
      bob.accept('ann', 1, 'one');
      bob.accept('ann', 1, 'one');
    },
  ],
  [
    'a rumor that is accepted out of order',
    'bob advanced past rumor ann:1 without accepting it',
    ({ bob }) => bob.accept('ann', 2, 'two'),
  ],
  [
    'a version vector entry that decreases',
    'bob decreased its next ID for origin ann from 2 to 1',
    ({ bob, check }) => {
      bob.accept('ann', 1, 'one');
      check();
      bob.setNextId('ann', 1);
    },
  ],
  [
    'a version vector that covers a missing rumor',
    'bob advanced past rumor ann:1',
    ({ bob }) => bob.setNextId('ann', 2),
  ],
  ['a rumor that was never published', 'which was never published', ({ bob }) => bob.accept('ann', 1, 'won')],
  [
    'a private message that was never sent',
    'bob stored the private message "sacred" from ann to bob, which was never sent',
    ({ bob, check }) => {
      bob.storePrivate('ann', 'bob', 'secret');
      check();
      bob.storePrivate('ann', 'bob', 'sacred');
    },
  ],
  [
    'a private message stored by a third party',
    'bob stored a private message from ann to cid',
    ({ bob }) => bob.storePrivate('ann', 'cid', 'psst'),
  ],
])('InvariantChecker detects %s', (_what, message, violate) => {
  const peers = createPeers();
  peers.publish(1, 'one');
  peers.publish(2, 'two');
  peers.invariants.onPublish('ann', 'secret', 'bob');
  peers.invariants.onPublish('ann', 'psst', 'cid');
  violate(peers);
  expect(peers.check).toThrow(message);
});

test('InvariantChecker rejects a packet whose hop limit is out of range', () => {
  const { invariants, node } = createPeers();
  invariants.allowHops(10);
  const send = (hops: number) => () => invariants.checkPacket(node, privateMessage('ann', 1, 'x', 'cid', hops), 7);
  for (const hops of [0, 9]) expect(send(hops)).not.toThrow();
  for (const hops of [-1, 10]) expect(send(hops)).toThrow(`bob sent a private packet with invalid hop limit ${hops}`);
});

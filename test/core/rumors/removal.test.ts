// Tests that a node keeps no state for removed origins and peers, whose slots and addresses may be used again.

import { describe, expect, test } from 'vitest';
import { strategyFactoryFromFunction } from '../../../src/core/dissemination/custom-strategy.js';
import { rumor, treeStatus } from '../../../src/core/protocol/packet.js';
import { CourseHarness, NodeHarness, originOf, peer, rumorFrom, rumorsOf, vector } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

const createNode = () => new NodeHarness({ peers: [a, b] });

function decline(name: string) {
  return treeStatus([{ origin: originOf(name), nextId: 2, age: 0, isWanted: false, hops: 0 }]);
}

describe('removing an origin', () => {
  test('a removed origin leaves the version vector, and its messages stay in the log', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, rumorFrom('Ann', 1, 'x'), rumorFrom('Bob', 1, 'y'));
    node.run((core) => core.rumors.remove([originOf('Ann')]));
    node.receive(a, rumorFrom('Cy', 1, 'z'));
    expect(node.node.vector()).toEqual(vector('Bob', 2, 'Cy', 2).want);
    expect(node.log).toEqual(['Ann 1 x', 'Bob 1 y', 'Cy 1 z']);
  });

  test('a progress report states the next ID of a removed origin, so that its publisher can delete the messages', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, rumorFrom('Ann', 1, 'x'));
    node.run((core) => core.rumors.remove([originOf('Ann')]));
    const origins = [{ origin: originOf('Ann'), nextId: 0, saved: [], discarded: [] }];
    node.clear().receive(a, { kind: 'checkpoint', number: 1, entries: [], progress: { origins, replica: '' } });
    expect(node.takePackets('checkpointReport')).toMatchObject([
      { packet: { progress: { origins: [{ nextId: 2 }] } } },
    ]);
  });

  test('a node discards the buffered rumors of a removed origin', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, rumorFrom('Ann', 1, 'x'), rumorFrom('Ann', 3, 'stale'));
    node.run((core) => core.rumors.remove([originOf('Ann')]));
    node.receive(a, rumorFrom('Ann', 1, 'y'), rumorFrom('Ann', 2, 'z'));
    expect(node.nextId('Ann')).toBe(3);
  });

  test('rumors in flight of a removed origin do not occupy the send window of a course node', () => {
    const node = new CourseHarness({ peers: [a, b], settings: { sendWindow: 1 } }).receive(a, rumor('Ann', 1, 'x'));
    expect(rumorsOf(node)).toEqual(['Ann 1 to 2']);
    node.run((core) => core.rumors.remove(['Ann']));
    expect(rumorsOf(node.receive(a, rumor('Bob', 1, 'y')))).toEqual(['Bob 1 to 2']);
  });

  test("an origin that reuses a slot does not inherit the neighbors' subscriptions", () => {
    const node = createNode()
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .receive(b, decline('Ann'));
    node.run((core) => core.rumors.remove([originOf('Ann')]));
    expect(rumorsOf(node.clear().publish('y'))).toEqual(['Me 1 to 1', 'Me 1 to 2']);
  });
});

describe('removing a peer', () => {
  test('a peer that is removed and added again starts without capabilities or subscriptions', () => {
    const node = createNode().publish('x').receive(b, decline('Me'));
    node.run((core) => core.removePeer(b));
    expect(node.run((core) => core.addPeer(b))).toMatchObject({
      capabilities: 0,
      heardAt: undefined,
    });
    expect(rumorsOf(node.receive(b, vector()).clear().publish('y'))).toContain('Me 2 to 2');
  });

  test('a tree node does not wait for a removed peer to deliver a missing rumor', () => {
    const ahead = vector('Ann', 2);
    const node = createNode().receive(b, ahead).receive(a, ahead);
    node.run((core) => core.removePeer(b));
    const requests = node.clear().wait(500).takePackets('tree');
    expect(requests.map(({ to }) => to)).toEqual([a]);
  });

  test('the amplification limit applies to a peer that a strategy reconnects in onPeerRemoved', () => {
    const strategy = strategyFactoryFromFunction((context) => ({
      onPeerRemoved: (removed) => void context.connect(context.addressOf(removed)),
      onRumor(published) {
        for (const to of context.peers) context.send(published, to);
      },
    }));
    const node = new NodeHarness({ strategy, peers: [a, b], settings: { amplificationLimit: 3 } });
    node.run((core) => core.removePeer(a));
    expect(rumorsOf(node.publish('x'.repeat(500)))).toEqual(['Me 1 to 2']);
  });

  test('a node sends nothing more to a removed peer', () => {
    const node = createNode()
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .publish('1', '2', '3', '4', '5');
    node.run((core) => core.removePeer(a));
    expect(
      node
        .clear()
        .wait(5_000)
        .takeSent()
        .filter(({ to }) => to === a),
    ).toEqual([]);
  });
});

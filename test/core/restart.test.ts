// Tests how a node that has lost its log avoids reusing rumor IDs (I5 to I8 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { rumor } from '../../src/core/protocol/packet.js';
import { NodeHarness, peer, vector } from './node-harness.js';

const a = peer(1);
const recoveringNode = () => new NodeHarness({ peers: [a], settings: { idRecoveryTimeout: 200, coin: 0 } });

test('a node with configured peers waits for a Status before it assigns its first ID', () => {
  const node = recoveringNode();
  expect(node.node.isSettled).toBe(false);
  expect(node.receive(a, vector('Ann', 3)).node.isSettled).toBe(true);
});

test('a node stops waiting for a Status after idRecoveryTimeout', () => {
  const node = recoveringNode().wait(199);
  expect(node.node.isSettled).toBe(false);
  expect(node.wait(1).node.isSettled).toBe(true);
});

test('a node without configured peers can assign IDs immediately', () => {
  expect(new NodeHarness({ settings: { idRecoveryTimeout: 200 } }).node.isSettled).toBe(true);
});

test('a restarted node continues from the highest ID that its peers have seen', () => {
  const node = recoveringNode().receive(a, vector('Me', 4));
  expect(node.node.isSettled).toBe(false);
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'y'), rumor('Me', 3, 'z')).receive(a, vector('Me', 4));
  expect(node.wait(200).node.isSettled).toBe(true);
  expect(node.publish('new').log.at(-1)).toBe('Me 4 new');
});

test('a message is republished if a peer has higher IDs from a previous run', () => {
  const node = new NodeHarness({ peers: [a], settings: { coin: 0 } }).publish('mine');
  node.takeSent();
  node.receive(a, vector('Me', 4));
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'y'), rumor('Me', 3, 'z'));
  expect(node.takeEvents('collision')).toHaveLength(1);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 z', 'Me 4 mine']);
});

test('a message is republished if a previous run used its ID, even if no higher ID is in use', () => {
  const node = recoveringNode().wait(200).publish('mine', 'more');
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'more')).wait(1_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 more', 'Me 3 mine']);
});

test('a message whose ID was already used is republished even if the first peer to reply lacks the old message', () => {
  const node = recoveringNode()
    .receive(a, vector('Me', 2), rumor('Me', 1, 'x'))
    .receive(a, vector('Me', 2))
    .publish('mine');
  node
    .receive(a, vector('Me', 2))
    .receive(peer(2), rumor('Me', 2, 'last'))
    .wait(1_000);
  expect(node.log).toEqual(['Me 1 x', 'Me 2 mine', 'Me 3 mine']);
});

test('a node does not republish a message from a previous run that replaced a route rumor', () => {
  const node = new NodeHarness({
    peers: [a],
    settings: { idRecoveryTimeout: 200, coin: 0, routeRumorInterval: 60_000 },
  })
    .wait(200)
    .publish('mine');
  node.receive(a, rumor('Me', 1, 'earlier')).wait(1_000);
  expect(node.log).toEqual(['Me 2 mine', 'Me 1 earlier', 'Me 3 mine']);
});

test('a node does not republish a message from a previous run whose ID lies between two new messages', () => {
  const node = recoveringNode().wait(200).publish('mine');
  node
    .receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'earlier'))
    .publish('more')
    .wait(1_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 earlier', 'Me 3 more', 'Me 4 mine', 'Me 5 more']);
});

test('a peer cannot prevent republishing by advertising rumors that it never sends', () => {
  const node = recoveringNode().wait(200).publish('mine');
  for (let i = 0; i < 100; i++)
    node.receive(a, vector('Me', 2 ** 32 - 1), rumor('Me', 1, 'x'), rumor('Me', 2, 'y')).wait(100);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 mine']);
});

test('a message is republished at most once, even after repeated collisions', () => {
  const node = recoveringNode().wait(200).publish('mine');
  for (let id = 1; id < 50; id++) node.receive(a, vector('Me', id + 1), rumor('Me', id, 'x')).wait(300);
  expect(node.log.filter((entry) => entry.endsWith(' mine'))).toHaveLength(2);
});

test('a forged rumor does not cause republishing after the IDs have become final', () => {
  const node = recoveringNode().receive(a, vector()).wait(10_000).publish('mine');
  node.receive(a, rumor('Me', 2, 'forged')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 forged']);
  expect(node.publish('next').log.at(-1)).toBe('Me 3 next');
});

test('a forged rumor does not cause republishing once a configured peer has confirmed that no IDs were in use', () => {
  const node = recoveringNode().wait(200).publish('mine').receive(a, vector());
  node.receive(a, rumor('Me', 2, 'forged')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 forged']);
});

test("an empty Status from a discovered peer does not make the node's IDs final", () => {
  const node = recoveringNode().wait(200).publish('mine').receive(peer(9), vector());
  node.receive(a, rumor('Me', 1, 'x')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 mine']);
});

test('a rumor with a known ID and a different payload is dropped with reason collision', () => {
  const node = new NodeHarness().receive(a, rumor('Ann', 1, 'x'), rumor('Ann', 1, 'y'));
  expect(node.takeEvents('dropped')).toMatchObject([{ reason: 'collision', from: a }]);
});

test('a peer cannot prevent a node from publishing by advertising rumors that it never sends', () => {
  const node = recoveringNode();
  for (let i = 0; i < 100; i++) node.receive(a, vector('Me', 2 ** 32 - 1)).wait(100);
  expect(node.node.isSettled).toBe(true);
  expect(node.publish('x').log).toEqual(['Me 1 x']);
});

describe('name conflict detection', () => {
  const hasNameConflict = (node: NodeHarness) => node.takeEvents('name-conflict').length > 0;

  test("a rumor with the node's own name that arrives long after first contact is a name conflict", () => {
    const node = recoveringNode().receive(a, vector()).publish('mine').wait(3_000);
    expect(hasNameConflict(node.receive(a, rumor('Me', 2, 'not mine')))).toBe(true);
    expect(hasNameConflict(node.receive(a, rumor('Me', 1, 'not mine either')))).toBe(true);
  });

  test("rumors with the node's own name that arrive soon after first contact are not a name conflict", () => {
    const node = recoveringNode().wait(60_000).publish('mine').receive(a, vector('Me', 21));
    for (let id = 1; id <= 20; id++) node.wait(1_000).receive(a, rumor('Me', id, 'earlier'));
    expect(hasNameConflict(node)).toBe(false);
  });

  test("rumors with the node's own name that keep arriving for more than 30 s are a name conflict", () => {
    const node = recoveringNode().receive(a, vector()).publish('mine');
    for (let id = 2; id <= 40; id++) node.wait(1_000).receive(a, rumor('Me', id, 'not mine'));
    expect(hasNameConflict(node)).toBe(true);
  });
});

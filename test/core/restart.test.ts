import { describe, expect, test } from 'vitest';
import { rumor } from '../../src/core/protocol/packet.js';
import { NodeHarness, peer, vector } from './node-harness.js';

const a = peer(1);
const waiting = () => new NodeHarness({ peers: [a], settings: { idRecoveryTimeout: 200, coin: 0 } });

test('with configured peers the first own id waits for a Status', () => {
  const node = waiting();
  expect(node.node.isSettled).toBe(false);
  expect(node.receive(a, vector('Ann', 3)).node.isSettled).toBe(true);
});

test('or for 200 ms', () => {
  const node = waiting().wait(199);
  expect(node.node.isSettled).toBe(false);
  expect(node.wait(1).node.isSettled).toBe(true);
});

test('without configured peers it does not wait', () => {
  expect(new NodeHarness({ settings: { idRecoveryTimeout: 200 } }).node.isSettled).toBe(true);
});

test('a name that others know with higher ids goes on above them', () => {
  const node = waiting().receive(a, vector('Me', 4));
  expect(node.node.isSettled).toBe(false);
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'y'), rumor('Me', 3, 'z')).receive(a, vector('Me', 4));
  expect(node.wait(200).node.isSettled).toBe(true);
  expect(node.publish('new').log.at(-1)).toBe('Me 4 new');
});

test('a text issued under an id that was taken is published again above', () => {
  const node = new NodeHarness({ peers: [a], settings: { coin: 0 } }).publish('mine');
  node.takeSent();
  node.receive(a, vector('Me', 4));
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'y'), rumor('Me', 3, 'z'));
  expect(node.takeEvents('collision')).toHaveLength(1);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 z', 'Me 4 mine']);
});

test('so is one whose id turns out to be taken although nothing above it is', () => {
  const node = waiting().wait(200).publish('mine', 'more');
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'more')).wait(1_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 more', 'Me 3 mine']);
});

test('also where the first peer that answers lacks the last text of the earlier run', () => {
  const node = waiting()
    .receive(a, vector('Me', 2), rumor('Me', 1, 'x'))
    .receive(a, vector('Me', 2))
    .publish('mine');
  node
    .receive(a, vector('Me', 2))
    .receive(peer(2), rumor('Me', 2, 'last'))
    .wait(1_000);
  expect(node.log).toEqual(['Me 1 x', 'Me 2 mine', 'Me 3 mine']);
});

test('but no earlier text that has taken the id of a route rumor', () => {
  const node = new NodeHarness({
    peers: [a],
    settings: { idRecoveryTimeout: 200, coin: 0, routeRumorInterval: 60_000 },
  })
    .wait(200)
    .publish('mine');
  node.receive(a, rumor('Me', 1, 'earlier')).wait(1_000);
  expect(node.log).toEqual(['Me 2 mine', 'Me 1 earlier', 'Me 3 mine']);
});

test('nor one that came between two texts of this incarnation', () => {
  const node = waiting().wait(200).publish('mine');
  node
    .receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'earlier'))
    .publish('more')
    .wait(1_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 earlier', 'Me 3 more', 'Me 4 mine', 'Me 5 more']);
});

test('and a peer that claims ids of ours which it never sends does not keep it from that', () => {
  const node = waiting().wait(200).publish('mine');
  for (let i = 0; i < 100; i++)
    node.receive(a, vector('Me', 2 ** 32 - 1), rumor('Me', 1, 'x'), rumor('Me', 2, 'y')).wait(100);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 mine']);
});

test('a text is published again once, however often another one comes under its id', () => {
  const node = waiting().wait(200).publish('mine');
  for (let id = 1; id < 50; id++) node.receive(a, vector('Me', id + 1), rumor('Me', id, 'x')).wait(300);
  expect(node.log.filter((entry) => entry.endsWith(' mine'))).toHaveLength(2);
});

test('what was issued after the peers have had their say is not published again for a forged rumor', () => {
  const node = waiting().receive(a, vector()).wait(10_000).publish('mine');
  node.receive(a, rumor('Me', 2, 'forged')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 forged']);
  expect(node.publish('next').log.at(-1)).toBe('Me 3 next');
});

test('nor what was issued before, where a named peer had never heard of the name', () => {
  const node = waiting().wait(200).publish('mine').receive(a, vector());
  node.receive(a, rumor('Me', 2, 'forged')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 forged']);
});

test('but a peer that nobody named is not believed in that', () => {
  const node = waiting().wait(200).publish('mine').receive(peer(9), vector());
  node.receive(a, rumor('Me', 1, 'x')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 mine']);
});

test('a collision is counted', () => {
  const node = new NodeHarness().receive(a, rumor('Ann', 1, 'x'), rumor('Ann', 1, 'y'));
  expect(node.takeEvents('dropped')).toMatchObject([{ reason: 'collision', from: a }]);
});

test('a peer that claims what it never sends does not silence the node', () => {
  const node = waiting();
  for (let i = 0; i < 100; i++) node.receive(a, vector('Me', 2 ** 32 - 1)).wait(100);
  expect(node.node.isSettled).toBe(true);
  expect(node.publish('x').log).toEqual(['Me 1 x']);
});

describe('a rumor of the own name that was not issued here', () => {
  const isNews = (node: NodeHarness) => node.takeEvents('name-conflict').length > 0;

  test('is of a second node if it comes when peers have long had their say', () => {
    const node = waiting().receive(a, vector()).publish('mine').wait(3_000);
    expect(isNews(node.receive(a, rumor('Me', 2, 'not mine')))).toBe(true);
    expect(isNews(node.receive(a, rumor('Me', 1, 'not mine either')))).toBe(true);
  });

  test('is of an earlier incarnation if it comes soon after the first peer, however long the node was alone', () => {
    const node = waiting().wait(60_000).publish('mine').receive(a, vector('Me', 21));
    for (let id = 1; id <= 20; id++) node.wait(1_000).receive(a, rumor('Me', id, 'earlier'));
    expect(isNews(node)).toBe(false);
  });

  test('is of a second node if such ones never end', () => {
    const node = waiting().receive(a, vector()).publish('mine');
    for (let id = 2; id <= 40; id++) node.wait(1_000).receive(a, rumor('Me', id, 'not mine'));
    expect(isNews(node)).toBe(true);
  });
});

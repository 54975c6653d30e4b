import { describe, expect, test } from 'vitest';
import { rumor, status } from '../../src/core/protocol/packet.js';
import { coinsOf, NodeHarness, peer, rumorsOf, vector } from './node-harness.js';

const [a, b] = [peer(1), peer(2)];
/** What every Status of a reference node looks like: field 2 is there, even when it is empty. */
const reference = (...entries: readonly (string | number)[]) => ({ ...vector(...entries), route: '' });

describe('a reference node', () => {
  test('is one whose Status carries a route, even an empty one; a later Status without it makes it a course node again', () => {
    const node = new NodeHarness().receive(a, reference());
    expect(node.node.peerDialect(a)).toBe('reference');
    expect(node.receive(a, vector()).node.peerDialect(a)).toBe('course');
    expect(node.node.peerDialect(b)).toBe('course');
  });

  test.each([
    ['is not told of trailing route rumors, whose ids it would ask for ever', ['x', '', ''], 1],
    ['is told of a route rumor that a text came after', ['', 'x'], 2],
  ])('%s', (_what, texts, lastText) => {
    const node = new NodeHarness()
      .receive(a, reference())
      .receive(b, ...texts.map((text, at) => rumor('Ann', at + 1, text)));
    node.skip().receive(a, rumor('Ann', lastText, 'x'));
    expect(node.takeStatuses().at(-1)?.status.want).toEqual(vector('Ann', lastText + 1).want);
  });

  test('is in sync with us although it does not count trailing route rumors, and is sent none of them', () => {
    const node = new NodeHarness({ peers: [b] }).receive(b, rumor('Ann', 1, 'x'), rumor('Ann', 2, ''));
    node.skip();
    expect(node.receive(a, reference('Ann', 2)).takeSent()).toEqual([]);
    expect(node.takeEvents('in-sync')).toHaveLength(1);
  });

  test('may replace its route rumor by a text of the same id, which goes on its way', () => {
    const node = new NodeHarness({ peers: [a, b], settings: { coin: 0 } })
      .receive(a, reference())
      .receive(a, rumor('Ann', 1, ''));
    node.wait(2_000).skip();
    expect(node.receive(a, rumor('Ann', 1, 'x')).takeRumors()).toMatchObject([{ rumor: { id: 1, text: 'x' } }]);
  });
});

describe('a route rumor of a reference node', () => {
  const heard = () => new NodeHarness({ peers: [a, b] }).receive(a, reference());

  test('is acknowledged, does not use up its id and goes no further', () => {
    const node = heard().receive(a, rumor('Ann', 1, ''));
    expect(node.takeSent().map(({ packet, to }) => [packet.kind, to])).toEqual([['status', a]]);
    expect(node.node.nextId('Ann')).toBe(1);
  });

  test('leaves its id to a text, and later ones wait for that', () => {
    const node = heard().receive(a, rumor('Ann', 1, ''), rumor('Ann', 2, 'y'));
    expect(node.log).toEqual([]);
    expect(node.receive(a, rumor('Ann', 1, 'x')).log).toEqual(['Ann 1 x', 'Ann 2 y']);
  });

  test('that came before it could be told from others is replaced by the text, which all peers are told', () => {
    const node = new NodeHarness({ peers: [a, b, peer(3)] })
      .receive(a, rumor('Ann', 1, ''))
      .wait(5_000)
      .skip();
    const told = node.receive(a, rumor('Ann', 1, 'x')).takeRumors();
    expect(told.map(({ to }) => to)).toEqual([b, peer(3)]);
    expect(node.log).toEqual(['Ann 1 x']);
  });
});

describe('a Status with a route that is not empty', () => {
  const acknowledgment = status([], undefined, 0, 'Ann');

  test('is no vector: it draws nothing and no one is in sync by it', () => {
    const node = new NodeHarness({ peers: [b] }).receive(b, rumor('Bob', 1, 'x'));
    node.skip();
    expect(node.receive(a, acknowledgment).takeSent()).toEqual([]);
    expect(node.takeEvents('in-sync')).toEqual([]);
  });

  test('acknowledges the route rumor of that origin that is in flight: one coin', () => {
    const node = new NodeHarness({ peers: [a, b], settings: { coin: 0 } }).receive(b, rumor('Ann', 1, ''));
    expect(rumorsOf(node)).toEqual(['Ann 1 to 1']);
    expect(coinsOf(node.skip().receive(a, acknowledgment))).toEqual(['Ann 1']);
    expect(node.wait(5_000).takeEvents('coin')).toEqual([]);
  });
});

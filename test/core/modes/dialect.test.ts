// Tests interoperability with nodes that use the reference dialect (section D of docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { routeRumor, rumor, status } from '../../../src/core/protocol/packet.js';
import { rumorOrRoute } from '../../support/messages.js';
import { CourseHarness, coinsOf, courseVector, peer, rumorsOf } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
/** Builds a reference node's Status, which always contains field 2 (`route`), even if it is empty. */
const reference = (...entries: readonly (string | number)[]) => ({
  ...courseVector(...entries),
  dialect: 'reference' as const,
});

describe('the reference dialect', () => {
  test('a peer is identified as the reference implementation if its last Status packet has a route field, even an empty one', () => {
    const node = new CourseHarness().receive(a, reference());
    expect(node.node.peers.dialect(a)).toBe('reference');
    expect(node.receive(a, courseVector()).node.peers.dialect(a)).toBe('course');
    expect(node.node.peers.dialect(b)).toBe('course');
  });

  test.each([
    ['omits trailing route rumors', ['x', '', ''], 1],
    ['counts a route rumor that precedes a message', ['', 'x'], 2],
  ])('a Status packet sent to the reference implementation %s', (_what, texts, lastText) => {
    const node = new CourseHarness()
      .receive(a, reference())
      .receive(b, ...texts.map((text, at) => rumorOrRoute('Ann', at + 1, text)));
    node.clear().receive(a, rumor('Ann', lastText, 'x'));
    expect(node.takeStatuses().at(-1)?.status.want).toEqual(courseVector('Ann', lastText + 1).want);
  });

  test('a peer running the reference implementation is considered in sync if it lacks only the latest route rumors', () => {
    const node = new CourseHarness({ peers: [b] }).receive(b, rumor('Ann', 1, 'x'), routeRumor('Ann', 2));
    node.clear();
    expect(node.receive(a, reference('Ann', 2)).takeSent()).toEqual([]);
    expect(node.takeEvents('in-sync')).toHaveLength(1);
  });

  test('a node forwards a message that reuses the ID of a route rumor from the reference implementation', () => {
    const node = new CourseHarness({ peers: [a, b], settings: { coin: 0 } })
      .receive(a, reference())
      .receive(a, routeRumor('Ann', 1));
    node.wait(2_000).clear();
    expect(node.receive(a, rumor('Ann', 1, 'x')).takeRumors()).toMatchObject([
      { rumor: { id: 1, content: { payload: 'x' } } },
    ]);
  });
});

describe('route rumors from the reference implementation', () => {
  const withReferencePeer = () => new CourseHarness({ peers: [a, b] }).receive(a, reference());

  test('a route rumor from the reference implementation is acknowledged but neither stored nor forwarded', () => {
    const node = withReferencePeer().receive(a, routeRumor('Ann', 1));
    expect(node.takeSent().map(({ packet, to }) => [packet.kind, to])).toEqual([['status', a]]);
    expect(node.node.nextId('Ann')).toBe(1);
  });

  test('a node buffers later messages until the message that reuses the ID of a route rumor arrives', () => {
    const node = withReferencePeer().receive(a, routeRumor('Ann', 1), rumor('Ann', 2, 'y'));
    expect(node.log).toEqual([]);
    expect(node.receive(a, rumor('Ann', 1, 'x')).log).toEqual(['Ann 1 x', 'Ann 2 y']);
  });

  test('a message that replaces a stored route rumor is sent to all other peers', () => {
    const node = new CourseHarness({ peers: [a, b, peer(3)] }).receive(a, routeRumor('Ann', 1)).wait(5_000).clear();
    const sent = node.receive(a, rumor('Ann', 1, 'x')).takeRumors();
    expect(sent.map(({ to }) => to)).toEqual([b, peer(3)]);
    expect(node.log).toEqual(['Ann 1 x']);
  });
});

describe('a Status packet with a non-empty route field', () => {
  const acknowledgment = {
    kind: 'routeRumorAck',
    origin: 'Ann',
    status: status([], undefined, 0, 'reference'),
  } as const;

  test('a Status packet with a non-empty route field is not treated as a version vector', () => {
    const node = new CourseHarness({ peers: [b] }).receive(b, rumor('Bob', 1, 'x'));
    node.clear();
    expect(node.receive(a, acknowledgment).takeSent()).toEqual([]);
    expect(node.takeEvents('in-sync')).toEqual([]);
  });

  test("a Status packet that names an origin in its route field acknowledges that origin's route rumor", () => {
    const node = new CourseHarness({ peers: [a, b], settings: { coin: 0 } }).receive(b, routeRumor('Ann', 1));
    expect(rumorsOf(node)).toEqual(['Ann 1 to 1']);
    expect(coinsOf(node.clear().receive(a, acknowledgment))).toEqual(['Ann 1']);
    expect(node.wait(5_000).takeEvents('coin')).toEqual([]);
  });
});

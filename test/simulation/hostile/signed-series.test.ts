// Edge cases and attacks involving signed series, in which one signature covers several consecutive rumors, and their
// interaction with route rumors and restarts.

import { expect, test } from 'vitest';
import { type Rumor, rumor } from '../../../src/core/protocol/packet.js';
import { EmulatedSignatures } from '../../../src/testbed/engines/emulated/node-options.js';
import { dropsOf, NodeHarness, peer, publishRumors } from '../../core/node-harness.js';
import { MemoryNetwork } from '../../support/memory-network.js';

const [a, b] = [peer(1), peer(2)];
const keys = new EmulatedSignatures(1);
const { signatures } = keys.open('Ann');

const open = (name: string, seed = 1, isHistoryKnown = false) =>
  new NodeHarness({
    name,
    seed,
    peers: [a, b],
    signing: (of) => ({ ...keys.open(of), isHistoryKnown }),
    settings: { signatures: 1, coin: 0, sendWindow: 1_000 },
  });
const takeRumors = (node: NodeHarness): Rumor[] => node.takeRumors().map((sent) => sent.rumor);

test('a node accepts messages that share a signature even if their text resembles a signature or hash field', () => {
  const texts = [3, 29, 32, 61, 64, 100].flatMap((rest) => [
    `\u00aa\u0001@${'a'.repeat(rest)}`,
    `\u00a2\u0001 ${'a'.repeat(rest)}`,
  ]);
  const ann = open('Ann', 1, true);
  const node = open('Me').receive(a, ...publishRumors(ann, 'x', ...texts, 'y'), ...publishRumors(ann, 'z'));
  expect(dropsOf(node)).toEqual([]);
  expect(node.log).toEqual(['x', ...texts, 'y', 'z'].map((text, at) => `Ann ${at + 1} ${text}`));
});

test.each(['in one batch', 'one by one'])(
  'a node accepts at most 256 rumors under one signature (received %s)',
  (way) => {
    const series = Array.from({ length: 300 }, (_, at) => {
      const first = { runId: 1, previousId: 0, previousHash: new Uint8Array(0), key: signatures.key };
      return signatures.prepare(rumor('Ann', at + 1, 'x'), at === 0 ? first : undefined);
    });
    signatures.completeSeries(series);
    const node = open('Me');
    if (way === 'in one batch') node.receive(a, ...series);
    else for (const each of series) node.receive(a, each);
    expect(node.node.nextId('Ann')).toBe(257);
  },
);

test('a node reports equivocation if an origin signs both a route rumor and a message with the same ID', () => {
  const sign = (id: number, text: string, after?: Rumor): Rumor => {
    const previousHash = after === undefined ? new Uint8Array(0) : signatures.hash(after);
    return signatures.sign(rumor('Ann', id, text), {
      runId: 5,
      key: signatures.key,
      previousId: after?.id ?? 0,
      previousHash,
    });
  };
  const first = sign(1, 'x');
  const node = open('Me')
    .receive(a, first)
    .receive(a, sign(2, '', first))
    .receive(a, sign(3, 'y', first));
  node.receive(b, sign(2, 'second', first));
  expect(node.log).toEqual(['Ann 1 x', 'Ann 3 y']);
  expect([dropsOf(node), node.node.signing?.forkedOrigins]).toEqual([['forked'], ['Ann']]);
});

test('an origin that restarts and reuses the ID of a lost message for a route rumor is not reported for equivocation', () => {
  const [x, y, z] = publishRumors(open('Ann'), 'x', 'y', 'z') as [Rumor, Rumor, Rumor];
  const ann = open('Ann', 2).receive(a, x, y).clear();
  ann.run((node) => node.issueRoute());
  const [route] = takeRumors(ann) as [Rumor];
  expect(route.id).toBe(z.id);
  const later = takeRumors(ann.receive(b, z).publish('later')).filter(({ id }) => id > z.id);
  const node = open('Me')
    .receive(a, x, y)
    .receive(a, route)
    .receive(a, ...later);
  expect(node.node.signing?.forkedOrigins).toEqual([]);
  expect(node.log.at(-1)).toMatch(/later$/);
});

test('a node does not accept a buffered forged rumor when a message recovered from a peer replaces a route rumor', () => {
  const [earlier] = publishRumors(open('Ann'), 'x') as [Rumor];
  const ann = open('Ann', 2);
  ann.run((node) => node.issueRoute());
  ann.receive(b, signatures.prepare(rumor('Ann', 5, 'forged'), undefined)).publish('y');
  ann.receive(b, earlier); // This makes Ann republish her message, using IDs up to 4.
  expect(ann.log.slice(0, 2)).toEqual(['Ann 2 y', 'Ann 1 x']);
  expect(ann.log.filter((line) => line.endsWith('forged'))).toEqual([]);
});

test.each([0, 1])(
  'a node that restarts with signatures enabled does not reuse the IDs of its lost unsigned messages (start count: %i)',
  (start) => {
    const network = new MemoryNetwork(3);
    const all = [0, 1, 2, 3];
    const spawn = (index: number, settings: { readonly signatures?: number }, starts: number) =>
      network.spawn({ name: `n${index}`, index, peers: all.filter((each) => each !== index), settings, start: starts });
    const others = [1, 2, 3].map((index) => spawn(index, { signatures: 1 }, 0));
    const before = spawn(0, {}, 0);
    network.run(2_000);
    const plain = ['plain 1', 'plain 2', 'plain 3'].map((text) => before.publish(text).entry.text);
    network.run(2_000);
    before.stop();
    const after = spawn(0, { signatures: 1 }, start);
    expect(network.runUntil(() => after.node.isSettled, 10_000)).toBe(true);
    const signed = ['signed 1', 'signed 2', 'signed 3', 'signed 4', 'signed 5'].map(
      (text) => after.publish(text).entry.text,
    );
    network.run(10_000);
    for (const node of others) expect(node.texts()).toEqual([...plain, ...signed]);
  },
);

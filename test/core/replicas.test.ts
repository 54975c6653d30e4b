// Tests receipts and replica counts (X26 to X28 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { rangeDigest } from '../../src/core/delivery/receipt-issuer.js';
import { createContent } from '../../src/core/protocol/content.js';
import { PeersterError } from '../../src/core/protocol/errors.js';
import {
  ALL_ORIGINS,
  Capability,
  LISTED_ORIGINS,
  type MessageRange,
  type Packet,
  status,
  want,
} from '../../src/core/protocol/packet.js';
import { rumorOrRoute } from '../support/messages.js';
import { FakeDurableLog, rumorEntry } from './fake-durable-log.js';
import { dropsOf, NodeHarness, type NodeHarnessOptions, peer, vector } from './node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const CAPABILITIES = Capability.bundles | Capability.routes;
const range: MessageRange = {
  origin: 'Ann',
  firstId: 1,
  lastId: 3,
  digest: rangeDigest(createContent('x'), createContent('z')),
};

function receipt(holder?: string, ranges = [range]): Packet {
  const fields = { ranges, status: status([], LISTED_ORIGINS, CAPABILITIES) };
  return holder === undefined ? { kind: 'receiptRequest', ...fields } : { kind: 'receipt', holder, ...fields };
}

describe('ReceiptIssuer', () => {
  const open = (storage?: FakeDurableLog) =>
    new NodeHarness({ peers: [a], settings: { extensions: 1 }, ...(storage && { storage }) });
  const messages = (...texts: string[]) => texts.map((text, at) => rumorOrRoute('Ann', at + 1, text));
  const receiptsOf = (node: NodeHarness) =>
    node.takePackets('receipt').map(({ packet: { ranges, holder } }) => ({ ranges, holder }));

  test('a node without a disk confirms the messages that it has in memory', () => {
    const node = open().receive(a, ...messages('x', 'y', 'z'), receipt());
    expect(receiptsOf(node)).toEqual([{ ranges: [range], holder: 'Me' }]);
  });

  test('a node confirms messages only after they are durable', () => {
    const log = new FakeDurableLog();
    const node = open(log).receive(a, ...messages('x', 'y', 'z'), receipt());
    expect(receiptsOf(node)).toEqual([]);
    log.sync();
    expect(receiptsOf(node)).toHaveLength(1);
  });

  test('a node with a full disk confirms nothing until it has written the messages', () => {
    const log = new FakeDurableLog();
    log.full = new PeersterError('DISK_FAILED', 'full');
    const node = open(log).receive(a, ...messages('x', 'y', 'z'), receipt());
    expect([receiptsOf(node), dropsOf(node)]).toEqual([[], ['busy']]);
    log.full = undefined;
    log.sync();
    expect(receiptsOf(node.receive(a, receipt()))).toHaveLength(1);
  });

  test.each([
    ['too few messages', messages('x', 'y')],
    ['another message under the same ID', messages('old', 'y', 'z')],
    ['a route rumor in place of a message', messages('x', 'y', '')],
  ])('a node that has %s does not confirm', (_, rumors) => {
    expect(receiptsOf(open().receive(a, ...rumors, receipt()))).toEqual([]);
  });

  test.each([['skipped', { nextIds: new Map([['Ann', 3]]), entries: [rumorEntry('Ann', 3, 'z', a)] }]])(
    'a node that has %s part of a batch does not confirm it',
    (_, state) => {
      const node = open(new FakeDurableLog(state)).receive(a, receipt());
      expect([node.node.nextId('Ann'), receiptsOf(node)]).toEqual([4, []]);
    },
  );

  test('a node does not confirm a batch with a damaged record', () => {
    const node = open().receive(a, ...messages('x', 'y', 'z'));
    node.node.rumors.setDamaged('Ann', 2, true);
    expect(receiptsOf(node.receive(a, receipt()))).toEqual([]);
  });

  test('a node drops malformed receipts', () => {
    const node = open().receive(
      a,
      receipt(''),
      receipt(undefined, [{ ...range, firstId: 4 }]),
      receipt(
        undefined,
        Array.from({ length: 17 }, () => range),
      ),
    );
    expect(dropsOf(node)).toEqual(['bad-status', 'bad-status', 'bad-status']);
  });
});

describe('ReplicaTracker', () => {
  function open(options: NodeHarnessOptions = {}) {
    const node = new NodeHarness({ name: 'Ann', peers: [a, b], settings: { extensions: 1 }, ...options });
    return { node, replicas: node.publish('x', 'y', 'z').run((core) => core.replication.request(range)) };
  }

  test("a Peerster neighbor's acknowledgment does not count, but triggers a request for a receipt", () => {
    const { node, replicas } = open();
    node.clear().receive(a, status([want('Ann', 4)], ALL_ORIGINS, CAPABILITIES));
    expect(node.takeSent()).toMatchObject([
      { to: a, packet: { content: { kind: 'receiptRequest', ranges: [range] } } },
    ]);
    expect(replicas.count()).toBe(0);
  });

  test('receipts count once per name, and never for the own name or for other messages', () => {
    const { node, replicas } = open();
    node.receive(a, receipt('Bob')).receive(b, receipt('Bob'));
    node.receive(c, receipt('Ann'), receipt('Cat', [{ ...range, digest: 1 }]));
    expect(replicas.count()).toBe(1);
    node.receive(c, receipt('Cat'));
    expect(replicas.count()).toBe(2);
  });

  test('a neighbor stops counting when it restarts without the messages or stops renewing its receipt', () => {
    const { node, replicas } = open();
    node.receive(a, receipt('Bob')).receive(b, receipt('Cat'));
    node.receive(a, status([], ALL_ORIGINS, CAPABILITIES));
    expect(replicas.count()).toBe(1);
    node.wait(1_001);
    expect(replicas.count()).toBe(0);
  });

  test('course nodes count once per port and are never asked for receipts', () => {
    const { node, replicas } = open();
    for (const from of [a, { host: '10.0.0.2', port: a.port }, b]) node.receive(from, vector('Ann', 4));
    expect(replicas.count()).toBe(2);
    expect(node.wait(500).takePackets('receiptRequest')).toEqual([]);
  });
});

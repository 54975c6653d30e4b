// Tests that a collision of short IDs loses no message (M8, R17 and T7 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { RetryFilter } from '../../src/core/modes/retry-filter.js';
import { createContent } from '../../src/core/protocol/content.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  type ClusterFields,
  type PrivateMessage,
  privateMessage,
  RouteOutcome,
  routeAck,
  rumor,
} from '../../src/core/protocol/packet.js';
import { settings } from '../../src/core/protocol/settings.js';
import { DuplicateFilter } from '../../src/core/unicast/duplicate-filter.js';
import { encodeReceivedKeys, readReceivedKeys } from '../../src/node/storage/log/received-keys.js';
import { DROP, PASS } from '../../src/testbed/scenario/links/link-rule.js';
import { NodeHarness, peer, rumorFrom } from '../core/node-harness.js';
import { linksBetween } from '../support/graphs.js';
import { Simulator } from '../support/simulator.js';

/** Two request IDs whose messages get the same `id`. */
const COLLIDING = ['job-385568', 'job-385682'] as const;

const DISKS = {
  readLatency: 0,
  syncLatency: { min: 1, max: 1 },
  powerLoss: 0,
  bitFlips: 0,
  syncErrors: 0,
  capacity: Number.POSITIVE_INFINITY,
  retentionSize: 16_384,
};

/** Starts a line of three nodes with disks, in which node 0 sends to node 2. */
function startLine() {
  const delivered: PrivateMessage[] = [];
  const links = { areAcksLost: false };
  const network = new Simulator({
    links: linksBetween(3, [0, 1, 1, 2]),
    seed: 1,
    settings: settings({}),
    disks: DISKS,
    linkRule: (from, to) => (links.areAcksLost && from === 1 && to === 0 ? DROP : PASS),
    observer: {
      wants: (kind) => kind === 'private',
      onEvent: (_at, _node, event) => void (event.kind === 'private' && delivered.push(event.message)),
    },
  });
  network.publish(2, 'here');
  network.run(3_000);
  const send = (requestId?: string): void => {
    network.act(0, ({ services }) => services.sendPrivate('increment', network.node(2).name, requestId));
    network.run(500);
  };
  const restart = (node: number): void => {
    network.stopNode(node);
    network.startNode(node, 'lost');
    network.run(5_000);
  };
  return { network, links, delivered, send, restart };
}

describe('private messages with the same id and payload', () => {
  test.each(['no restart', 'a restart', 'retention and a restart'])('arrive once each, with %s in between', (event) => {
    const { network, delivered, send, restart } = startLine();
    for (const requestId of [...COLLIDING, ...COLLIDING]) {
      send(requestId);
      for (let count = 0; count < 50 && event.startsWith('retention'); count++) {
        network.publish(2, 'x'.repeat(1_000));
        network.run(500);
      }
      if (event !== 'no restart') restart(2);
    }
    network.run(60_000);
    expect(delivered.map(({ id }) => id)).toEqual([delivered[0]?.id, delivered[0]?.id]);
    expect(network.node(0).unconfirmedPrivateMessages.destinations).toEqual([]);
  });

  test('keep their extensions if the sender restarts before it sends them', () => {
    const { network, delivered, send, restart } = startLine();
    network.stopNode(2);
    for (const requestId of COLLIDING) send(requestId);
    restart(0);
    network.startNode(2, 'lost');
    network.run(60_000);
    expect(delivered).toHaveLength(2);
  });

  test('get random extensions without a request ID, which a restarted sender repeats', () => {
    const { network, links, delivered, send, restart } = startLine();
    links.areAcksLost = true;
    send();
    restart(0);
    links.areAcksLost = false;
    network.run(60_000);
    send();
    expect(delivered).toHaveLength(2);
    expect(new Set(delivered.map(({ idExtension = 0 }) => Math.floor(idExtension / 2 ** 32))).size).toBe(2);
  });
});

describe('DuplicateFilter', () => {
  test.each([
    [undefined, 9],
    [9, undefined],
  ])('recognizes a message with the extension %s when it returns with %s', (first, second) => {
    const filter = new DuplicateFilter();
    expect([filter.add('a', 1, first), filter.add('a', 1, second)]).toEqual([false, true]);
  });

  test('recognizes the second of two colliding messages after it has evicted the first', () => {
    const filter = new DuplicateFilter();
    for (const extension of [2 ** 40, 2 ** 41]) filter.add('a', 1, extension);
    for (let key = 2; key <= LIMITS.privateMessageIds; key++) filter.add('a', key, 2 ** 50);
    expect([filter.has('a', 1), filter.add('a', 1, 2 ** 41)]).toEqual([false, true]);
  });

  test('reads the snapshots of release 1.2, and writes snapshots that this release can read', () => {
    const filter = new DuplicateFilter();
    readReceivedKeys({ key: 'received/a', value: 'z,10' }, filter);
    expect([filter.add('a', 35, 9), filter.add('a', 36, 9), filter.add('a', 37, 9)]).toEqual([true, true, false]);
    const texts = encodeReceivedKeys(filter)[0]?.value?.split(',');
    expect(texts?.map((text) => Number.parseInt(text, 36))).toEqual([35, 36, 37]);
  });
});

describe('the acknowledgment of a private message', () => {
  const [a, b] = [peer(1), peer(2)];
  const startNode = (): NodeHarness =>
    new NodeHarness({ peers: [a, b] })
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .receive(b, rumorFrom('Bob', 1, 'x'))
      .clear();
  const takePackets = (node: NodeHarness, kind: string) =>
    node.takeSent().flatMap(({ packet }) => (packet.kind === kind ? [packet] : []));

  test.each([
    { extension: 'the same', expected: 'acknowledged' },
    { extension: 'no', expected: 'acknowledged' },
    { extension: 'another', expected: 'pending' },
  ])('leaves the message $expected if it has $extension extension', ({ extension, expected }) => {
    const node = startNode();
    const position = node.run(({ services }) => services.sendPrivate('hi', 'Ann'));
    const [{ route, idExtension }] = takePackets(node, 'private') as [PrivateMessage];
    const echoed = { 'the same': idExtension, another: 9 }[extension];
    node.receive(a, routeAck(route?.ackId ?? 0, RouteOutcome.delivered, echoed));
    expect(node.node.findReceipt(position)?.outcome).toBe(expected);
  });

  test('gets the extension from the destination, and keeps it at a relay', () => {
    const node = startNode();
    const messageTo = (name: string, ackId: number) => ({
      ...privateMessage('Ann', 7, 'hi', name, 5),
      route: { ackId, path: 0 },
      idExtension: 9,
    });
    node.receive(a, messageTo('Me', 1), messageTo('Bob', 2)).receive(b, routeAck(2, RouteOutcome.delivered, 9));
    expect(takePackets(node, 'routeAck')).toEqual([1, 2].map((id) => routeAck(id, RouteOutcome.delivered, 9)));
  });
});

describe('RetryFilter', () => {
  const messageOf = (requestId: string) =>
    rumor('a', 1, createContent('x'), undefined, { requestId, requestIndex: 0 } as ClusterFields);

  test('does not take a broadcast for a retry of another request with the same key', () => {
    const filter = new RetryFilter(7);
    expect(['one', 'two', 'two'].map((id) => filter.add(1, messageOf(id)))).toEqual([false, false, true]);
  });

  test('recognizes a retry by the stored key alone', () => {
    expect(new RetryFilter(7, [1]).add(1, messageOf('one'))).toBe(true);
  });
});

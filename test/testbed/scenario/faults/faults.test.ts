// Tests link selectors and the set of active faults.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import { ActiveFaults } from '../../../../src/testbed/scenario/faults/active-faults.js';
import type { Fault, LinkFault } from '../../../../src/testbed/scenario/faults/fault.js';
import type { LinkSelector } from '../../../../src/testbed/scenario/faults/link-selector.js';
import { type DatagramCorruptor, DROP, PASS } from '../../../../src/testbed/scenario/links/link-rule.js';

/** Payload size of a datagram that is 100 bytes long including its IP and UDP headers. */
const PAYLOAD_BYTES = 72;

const SEED = 3;
const NAMES = ['a1', 'a2', 'b1', 'b2', 'c'];
const faults = (...base: LinkFault[]) => new ActiveFaults(new Random(SEED), NAMES, base);
const everywhere = (fault: Fault): LinkFault => ({ on: { links: 'all' }, fault });
const LINK_FAILURE: Fault = { kind: 'linkFailure' };
const LOSS: Fault = { kind: 'loss', probability: 0.2 };
const delayed = (ms: number): Fault => ({ kind: 'delay', distribution: 'constant', ms });
const slow = (delay: number, packetsPerSecond = 0): Fault => ({
  kind: 'slow',
  delay,
  packetsPerSecond,
  queuePackets: 100,
});

/** Returns the directed links that a link failure with this selector blocks, formatted as `from>to`. */
function blockedLinks(on: LinkSelector): string[] {
  const active = faults();
  active.add({ on, fault: LINK_FAILURE });
  const pairs = NAMES.flatMap((a, from) => NAMES.map((b, to) => [a, b, from, to] as const));
  return pairs
    .filter(([, , from, to]) => from !== to && active.transitTime(from, to, 1, 0) === DROP)
    .map(([a, b]) => `${a}>${b}`);
}

describe('link selectors', () => {
  test.each<[string, LinkSelector, string]>([
    ['to and from a node', { links: 'of', groups: [['c']] }, 'a1>c a2>c b1>c b2>c c>a1 c>a2 c>b1 c>b2'],
    [
      'to nodes that match a pattern',
      { links: 'into', groups: [['a*']] },
      'a1>a2 a2>a1 b1>a1 b1>a2 b2>a1 b2>a2 c>a1 c>a2',
    ],
    ['from a node', { links: 'outOf', groups: [['c']] }, 'c>a1 c>a2 c>b1 c>b2'],
    ['from one node to another', { links: 'oneWay', groups: [['a1'], ['c']] }, 'a1>c'],
    [
      'between two groups',
      { links: 'between', groups: [['a?'], ['b1', 'c']] },
      'a1>b1 a1>c a2>b1 a2>c b1>a1 b1>a2 c>a1 c>a2',
    ],
    ['from one node to all nodes', { links: 'oneWay', groups: [['a1'], ['*']] }, 'a1>a2 a1>b1 a1>b2 a1>c'],
    ['across groups', { links: 'across', groups: [['a1'], ['b*']] }, 'a1>b1 a1>b2 b1>a1 b2>a1'],
    [
      'from a group to all other nodes',
      { links: 'oneWayAcross', groups: [['a1', 'b*'], ['*']] },
      'a1>a2 a1>c b1>a2 b1>c b2>a2 b2>c',
    ],
  ])('a selector for links %s matches exactly those links', (_name, on, links) => {
    expect(blockedLinks(on).join(' ')).toBe(links);
  });

  test('a link selector with a name pattern also applies to matching nodes that join later', () => {
    const active = faults();
    active.add({ on: { links: 'of', groups: [['b*']] }, fault: LINK_FAILURE });
    for (let more = 0; more < 100; more++) active.addNode(`b${more + 3}`);
    active.addNode('d');
    expect([
      active.transitTime(0, 104, 1, 0),
      active.transitTime(104, 0, 1, 0),
      active.transitTime(0, 105, 1, 0),
    ]).toEqual([DROP, DROP, PASS]);
  });

  test.each<[LinkSelector, string]>([
    [{ links: 'of', groups: [['x']] }, 'unknown node "x"; available nodes: a1, a2, b1, b2, c'],
    [{ links: 'of', groups: [[]] }, 'the node list is empty; specify at least one node'],
    [{ links: 'of', groups: [['x*']] }, 'no node matches "x*"'],
    [{ links: 'between', groups: [['c'], ['c']] }, 'cannot select a link from c to itself'],
    [{ links: 'across', groups: [['a1']] }, 'a partition requires at least two groups, got 1'],
    [{ links: 'across', groups: [['a1', 'c'], ['c']] }, '"c" appears twice in the partition'],
  ])('ActiveFaults.add rejects the selector %j with a helpful message', (on, message) => {
    expect(() => faults().add({ on, fault: LINK_FAILURE })).toThrow(message);
  });
});

describe('ActiveFaults', () => {
  test("faults on a link accumulate and can be healed individually, and healAll keeps the network's initial faults", () => {
    const active = faults(everywhere(delayed(10)));
    const first = active.add(everywhere(delayed(5)));
    const cut = active.add({ id: 'storm', on: { links: 'of', groups: [['c']] }, fault: LINK_FAILURE });
    expect([first, cut, active.list().map(({ id }) => id)]).toEqual([
      'delay-2',
      'storm',
      ['delay-1', 'delay-2', 'storm'],
    ]);
    expect([active.transitTime(0, 1, 1, 0), active.transitTime(0, 4, 1, 0)]).toEqual([15, DROP]);
    expect(active.affecting(0, 4).map(({ id }) => id)).toEqual(['delay-1', 'delay-2', 'storm']);
    active.remove('storm');
    expect([active.transitTime(0, 4, 1, 0), active.affecting(0, 4).length]).toEqual([15, 2]);
    expect(active.healAll()).toEqual(['delay-2']);
    expect(active.transitTime(0, 1, 1, 0)).toBe(10);
  });

  test('the effect of several faults does not depend on the order in which they were added', () => {
    const specs: LinkFault[] = [
      { id: 'delay', ...everywhere({ kind: 'delay', distribution: 'uniform', min: 1, max: 100 }) },
      { id: 'loss', ...everywhere(LOSS) },
      { id: 'band', ...everywhere({ kind: 'bandwidth', bytesPerSecond: 10_000, queueBytes: 2_000 }) },
    ];
    const run = (active: ActiveFaults) =>
      Array.from({ length: 1_000 }, (_, at) => active.transitTime(0, 1, 100, 5 * at));
    expect(run(faults(...specs))).toEqual(run(faults(...specs.toReversed())));
  });

  test('a new fault that reuses the ID of a healed fault does not drop the same datagrams as the old fault', () => {
    const active = faults();
    const losses = () => {
      active.add({ id: 'again', ...everywhere({ kind: 'loss', probability: 0.5 }) });
      const lost = Array.from({ length: 64 }, () => active.transitTime(0, 1, 1, 0));
      active.remove('again');
      return lost;
    };
    expect(losses()).not.toEqual(losses());
  });

  test('a bandwidth limit has a separate queue for each direction of each link', () => {
    const active = faults(everywhere({ kind: 'bandwidth', bytesPerSecond: 1_000, queueBytes: 10_000 }));
    expect([
      active.transitTime(0, 1, PAYLOAD_BYTES, 0),
      active.transitTime(0, 1, PAYLOAD_BYTES, 0),
      active.transitTime(1, 0, PAYLOAD_BYTES, 0),
      active.transitTime(0, 2, PAYLOAD_BYTES, 0),
    ]).toEqual([100, 200, 100, 100]);
  });

  test('two bandwidth limits apply in series, so only the slower limit builds up a queue', () => {
    const active = faults(everywhere({ kind: 'bandwidth', bytesPerSecond: 1_000, queueBytes: 10_000 }));
    active.add(everywhere({ kind: 'bandwidth', bytesPerSecond: 10_000, queueBytes: 10_000 }));
    expect([1, 2, 3].map(() => active.transitTime(0, 1, PAYLOAD_BYTES, 0))).toEqual([110, 210, 310]);
  });

  test('an MTU fault drops exactly the datagrams that exceed it together with their IP and UDP headers', () => {
    const active = faults(everywhere({ kind: 'mtu', bytes: 1_280 }));
    expect([0, 1_252, 1_253].map((bytes) => active.transitTime(0, 1, bytes, 0))).toEqual([0, 0, DROP]);
  });

  test('an empty queue accepts a datagram that is larger than the queue size', () => {
    const active = faults(everywhere({ kind: 'bandwidth', bytesPerSecond: 1_000, queueBytes: 50 }));
    expect([0, 0, 100].map((at) => active.transitTime(0, 1, PAYLOAD_BYTES, at))).toEqual([100, DROP, 100]);
  });

  test('a "slow" fault delays incoming packets, outgoing packets or both, depending on the selector', () => {
    const at = (links: 'of' | 'into' | 'outOf') => {
      const active = faults();
      active.add({ on: { links, groups: [['a*']] }, fault: slow(7) });
      return [
        active.transitTime(0, 4, 1, 0),
        active.transitTime(4, 0, 1, 0),
        active.transitTime(0, 1, 1, 0),
        active.transitTime(2, 3, 1, 0),
      ];
    };
    expect([at('of'), at('into'), at('outOf')]).toEqual([
      [7, 7, 14, 0],
      [0, 7, 7, 0],
      [7, 0, 7, 0],
    ]);
  });

  test('a "slow" fault limits the packet rate across all senders and drops packets when its queue is full', () => {
    const active = faults();
    active.add({
      on: { links: 'into', groups: [['c']] },
      fault: { kind: 'slow', delay: 0, packetsPerSecond: 10, queuePackets: 3 },
    });
    expect([0, 1, 2, 3].map((from) => active.transitTime(from, 4, 1, 0))).toEqual([100, 200, 300, DROP]);
    expect(active.transitTime(0, 4, 1, 150)).toBe(250);
  });

  test('a corruption fault flips one bit in a copy of the datagram and leaves the original unchanged', () => {
    const active = faults(everywhere({ kind: 'corruption', probability: 1 }));
    const bytes = Buffer.alloc(50); // Sockets and external programs provide datagrams as Buffers.
    const corrupt = active.changeOf(0, 1) as DatagramCorruptor;
    const arrived = corrupt(bytes);
    expect(bytes.every((byte) => byte === 0)).toBe(true);
    expect(arrived.reduce((bits, byte) => bits + byte.toString(2).replaceAll('0', '').length, 0)).toBe(1);
    expect(corrupt(new Uint8Array(0))).toHaveLength(0);
  });

  test.each<[LinkFault, string]>([
    [
      everywhere({ kind: 'loss', probability: 1.2 }),
      'invalid loss probability value 1.2: must be a fraction between 0 and 1',
    ],
    [everywhere(delayed(-1)), 'invalid delay ms value -1: must be a number of ms between 0'],
    [everywhere({ kind: 'delay', distribution: 'uniform', min: 30, max: 20 }), 'the minimum must come first'],
    [everywhere({ kind: 'corruption', probability: -1 }), 'invalid corruption probability value -1'],
    [
      everywhere({ kind: 'bandwidth', bytesPerSecond: 0, queueBytes: 1 }),
      'invalid bandwidth bytesPerSecond value 0: must be a whole number of bytes between 1',
    ],
    [everywhere({ kind: 'bandwidth', bytesPerSecond: 1, queueBytes: -1 }), 'invalid bandwidth queueBytes value -1'],
    [{ on: { links: 'across', groups: [['c'], ['*']] }, fault: slow(1) }, 'a "slow" fault applies to nodes'],
    [{ on: { links: 'outOf', groups: [['c']] }, fault: slow(1, 10) }, 'requires the "into" or "of" selector'],
    [{ id: 'loss-1', ...everywhere(LOSS) }, 'fault "loss-1" is already active; heal it first'],
  ])('ActiveFaults.add rejects %j with a helpful message and leaves the active faults unchanged', (spec, message) => {
    const active = faults(everywhere(LOSS));
    expect(() => active.add(spec)).toThrow(message);
    expect(active.list()).toHaveLength(1);
    expect(active.add(everywhere(slow(1)))).toBe('slow-1');
  });

  test('healing an unknown fault fails with a message that lists the active faults', () => {
    expect(() => faults(everywhere(LOSS)).remove('x')).toThrow('unknown fault "x"; active faults: loss-1');
    expect(() => faults().remove('x')).toThrow('no faults are active');
  });
});

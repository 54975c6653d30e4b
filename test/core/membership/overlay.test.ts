import { describe, expect, test } from 'vitest';
import { findRedundantLink } from '../../../src/core/membership/shedding.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import { type MemberRecord, memberUpdate } from '../../../src/core/protocol/member.js';
import {
  type Handshake,
  HandshakeFlag,
  HandshakeType,
  handshake,
  type Keepalive,
  KeepaliveType,
  keepalive,
  MIN_STAMP,
  SHORT_STAMP_RANGE,
} from '../../../src/core/protocol/member-link-packet.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { encodedSize } from '../../../src/wire/codec.js';
import { CourseHarness, dropsOf, NodeHarness, type NodeHarnessOptions, peer, peers, vector } from '../node-harness.js';

const [a, b, c] = peers(3) as [Peer, Peer, Peer];
const OWN_EPOCH = 'f'.repeat(16);
const HELLO = handshake(HandshakeType.hello, MIN_STAMP, MIN_STAMP);

function member(seedAddresses: readonly string[] = [], options: NodeHarnessOptions = {}): NodeHarness {
  return new NodeHarness({
    mode: clusterMode('red'),
    epoch: OWN_EPOCH,
    membership: { seedAddresses, tags: {}, isSeedNode: false },
    ...options,
  });
}

function identityOf({ port }: Peer): Pick<Handshake, 'name' | 'epoch' | 'address'> {
  return { name: `n${port}`, epoch: `${port}`.padStart(16, '0'), address: `${port}` };
}

function lastHandshake(node: NodeHarness): Handshake {
  return node.takePackets('handshake').at(-1)?.packet as Handshake;
}

function lastKeepalive(node: NodeHarness): Keepalive {
  return node.takePackets('keepalive').at(-1)?.packet as Keepalive;
}

/** Performs the dialer's part of a handshake, and returns the node's decision. */
function dial(node: NodeHarness, from: Peer, details: Partial<Handshake> = {}): Handshake {
  const { stamp } = lastHandshake(node.receive(from, HELLO));
  const request = handshake(HandshakeType.request, MIN_STAMP, stamp, { ...identityOf(from), ...details });
  return lastHandshake(node.receive(from, request));
}

/** Answers the node's latest hello from the address `from`, and then decides on its request. */
function answer(node: NodeHarness, from: Peer, type: number, details: Partial<Handshake> = {}): void {
  node.receive(from, handshake(HandshakeType.challenge, MIN_STAMP, lastHandshake(node).stamp)).wait(0);
  node.receive(from, handshake(type, MIN_STAMP, lastHandshake(node).stamp, { ...identityOf(from), ...details }));
}

function linked(options?: NodeHarnessOptions): NodeHarness {
  const node = member([], options);
  dial(node, a);
  return node;
}

function dialedPorts(node: NodeHarness): readonly number[] {
  return [...new Set(node.takePackets('handshake').map(({ to }) => to.port))];
}

describe('the link handshake', () => {
  test('keeps dialing an address from a Join call that has not responded for a minute', () => {
    const node = member();
    node.node.membership?.join([`${a.port}`]);
    node.wait(60_000).takeSent();
    expect(dialedPorts(node.wait(5_000))).toEqual([a.port]);
  });

  test('answers a hello with no more bytes, and learns no peer', () => {
    const node = member().receive(a, HELLO).wait(10_000);
    expect(node.takeSent().map(({ packet }) => encodedSize(packet))).toEqual([encodedSize(HELLO)]);
    expect(node.node.listPeers()).toEqual([]);
  });

  test.each([
    ['another address', b, 0],
    ['an expired challenge', a, 21_000],
  ])('challenges a request that echoes the stamp of %s', (_, from, delay) => {
    const node = member();
    const { stamp } = lastHandshake(node.receive(a, HELLO));
    node.wait(delay).receive(from, handshake(HandshakeType.request, MIN_STAMP, stamp, identityOf(from)));
    expect([lastHandshake(node).type, node.node.neighbors]).toEqual([HandshakeType.challenge, []]);
  });

  test('drops malformed link packets', () => {
    const request = handshake(HandshakeType.request, MIN_STAMP, MIN_STAMP, { ...identityOf(a), epoch: 'x' });
    const node = member().receive(a, { ...HELLO, stamp: 1 }, { ...HELLO, type: 8 }, request, keepalive(1, 1, 1, 3));
    expect([node.takeSent(), dropsOf(node)]).toEqual([[], new Array(4).fill('malformed')]);
  });

  test('validates the neighbor and sends it the version vector', () => {
    const node = member(['1']).wait(0);
    answer(node, a, HandshakeType.accept);
    // The poll asks for the node's earlier epochs.
    expect(node.takeStatuses()).toMatchObject([
      { to: a, status: { want: [{ identifier: node.node.name }, { identifier: node.node.origin }] } },
      { to: a, status: { scope: { kind: 'all' } } },
    ]);
    expect([node.node.peers.isValidated(a), node.node.membership?.hasJoined]).toEqual([true, true]);
  });

  test('links to the address that answers, and stops dialing the seed node', () => {
    const node = member(['1']).wait(0);
    answer(node, b, HandshakeType.accept);
    expect(node.node.neighbors).toEqual([b]);
    expect(dialedPorts(node.wait(2_000))).toEqual([]);
  });

  test('keeps one link to a member with two addresses', () => {
    const node = linked();
    dial(node, b, identityOf(a));
    expect(node.node.neighbors).toEqual([b]);
  });

  test('replaces the link of a neighbor that has restarted, even if the node is full', () => {
    const node = linked({ settings: { minNeighbors: 1, maxNeighbors: 2 } });
    dial(node, b);
    expect(dial(node, a, { epoch: 'a'.repeat(16) }).type).toBe(HandshakeType.accept);
    expect(node.node.neighbors).toEqual([b, a]);
  });

  test("ignores a delayed request from a neighbor's crashed epoch", () => {
    const node = member();
    const { stamp } = lastHandshake(node.receive(a, HELLO));
    const epoch = 'a'.repeat(16);
    dial(node.wait(100), a, { epoch });
    node.receive(a, handshake(HandshakeType.request, MIN_STAMP, stamp, identityOf(a)));
    expect(node.node.membership?.overlay.memberAt(a)?.epoch).toBe(epoch);
  });

  test('does not close a link whose acceptance was lost', () => {
    const node = member(['1']).wait(0);
    node.receive(a, handshake(HandshakeType.challenge, MIN_STAMP, lastHandshake(node).stamp)).wait(0);
    expect(node.receive(a, keepalive(7, 9, 0)).takePackets('keepalive')).toEqual([]);
  });

  test('stops dialing a configured peer that has answered from another address', () => {
    const node = member([], { peers: [a], settings: { linkTimeout: 60_000 } }).wait(100);
    answer(node, b, HandshakeType.accept);
    expect(dialedPorts(node.wait(10_000))).toEqual([]);
  });

  test('creates no link to itself, and stops dialing its own address', () => {
    const node = member(['1']).wait(0);
    answer(node, a, HandshakeType.accept, { epoch: OWN_EPOCH });
    expect([node.node.neighbors, dialedPorts(node.wait(10_000))]).toEqual([[], []]);
    expect(node.node.membership?.hasJoined).toBe(true);
  });

  test('reports once that a seed node does not run membership', () => {
    const [node, seedNode] = [member(['1']).wait(0), member([], { membership: undefined })];
    for (let round = 0; round < 3; round++)
      node.receive(a, lastHandshake(seedNode.receive(b, lastHandshake(node)))).wait(6_000);
    expect(node.takeEvents('join-refused')).toEqual([
      { kind: 'join-refused', reason: 'membership-disabled', address: '1' },
    ]);
    expect(seedNode.node.neighbors).toEqual([]);
  });

  test('is ignored in the course mode', () => {
    const node = new CourseHarness().receive(a, HELLO, keepalive(1, 1, 1));
    expect([node.takeSent(), dropsOf(node)]).toEqual([[], ['unknown-kind', 'unknown-kind']]);
  });
});

describe('an address check', () => {
  const { addressCheck, unreachable } = HandshakeFlag;

  /** Returns a node whose neighbor at `a` publishes `address`, and a function that advances the time by seconds. */
  function withNeighborAt(address: string): [NodeHarness, (seconds: number) => NodeHarness] {
    const node = linked({ settings: { minNeighbors: 1, linkTimeout: 60_000 } });
    const record: MemberRecord = {
      ...identityOf(a),
      address,
      uptime: 0,
      sequence: 1,
      tags: {},
      neighbors: [OWN_EPOCH],
      choosesNeighbors: true,
      departure: undefined,
    };
    node.receive(a, memberUpdate([record], [])).clear();
    return [node, (seconds) => node.wait(seconds * 1_000)];
  }

  test('identifies the listener and opens no link', () => {
    const node = member();
    expect(dial(node, a, { flags: addressCheck })).toMatchObject({ type: HandshakeType.redirect, epoch: OWN_EPOCH });
    expect(node.node.neighbors).toEqual([]);
  });

  test('is not sent to a neighbor whose packets come from its published address', () => {
    const [, wait] = withNeighborAt('1');
    expect(dialedPorts(wait(20))).toEqual([]);
  });

  test('causes no report if the neighbor answers at its published address', () => {
    const [node, wait] = withNeighborAt('2');
    answer(wait(4), b, HandshakeType.redirect, { ...identityOf(a), flags: addressCheck });
    node.clear();
    expect(dialedPorts(wait(40))).toEqual([]);
  });

  test('reports the observed address if another member answers at the published address', () => {
    const [node, wait] = withNeighborAt('2');
    answer(wait(4), b, HandshakeType.redirect, { flags: addressCheck });
    node.receive(a, handshake(HandshakeType.challenge, MIN_STAMP, lastHandshake(node.wait(0)).stamp)).wait(0);
    expect(lastHandshake(node)).toMatchObject({ flags: addressCheck | unreachable, recipientAddress: '1' });
  });

  test('is followed by a report if the published address is silent', () => {
    const [, wait] = withNeighborAt('2');
    expect(dialedPorts(wait(10))).toEqual([2, 1]);
  });

  test('counts as a report only if it comes from a neighbor, and only until the address changes', () => {
    const node = linked();
    for (const from of [a, b])
      dial(node, from, { flags: addressCheck | unreachable, recipientAddress: `via ${from.port}` });
    const listObserved = () => node.node.membership?.overlay.addressChecks.listReports().observed;
    expect(listObserved()).toEqual(['via 1']);
    node.run(({ membership }) => membership?.setAddress('via 1'));
    expect(listObserved()).toEqual([]);
  });

  test('that leads a node to publish its seed address makes the node a seed node', () => {
    const node = member(['1']).wait(1_000);
    node.run(({ membership }) => membership?.setAddress('1'));
    const { membership } = node.wait(10_000).node;
    expect([membership?.hasJoined, membership?.overlay.selection.hasReachedAllSeedNodes]).toEqual([true, true]);
  });

  test('of a seed node does not count as joining if the responder publishes the address of this node', () => {
    const node = member(['1']).wait(0);
    const address = node.node.membership?.address as string;
    node.run(({ membership }) => membership?.overlay.checkSeedAddress('1', b, () => {}));
    answer(node.wait(0), b, HandshakeType.redirect, { ...identityOf(c), address, flags: addressCheck });
    expect(node.node.membership?.hasJoined).toBe(false);
  });

  test('of a seed node makes the node dial an unknown responder at its published address', () => {
    const node = member(['1']).wait(0);
    answer(node, a, HandshakeType.accept);
    node.run(({ membership }) => membership?.overlay.checkSeedAddress('1', b, () => {}));
    answer(node.wait(0), b, HandshakeType.redirect, { ...identityOf(c), flags: addressCheck });
    expect(dialedPorts(node.wait(0))).toEqual([c.port]);
  });
});

describe('a full member', () => {
  test('redirects a joiner to its neighbors, but accepts an essential link', () => {
    const node = linked({ settings: { minNeighbors: 1, maxNeighbors: 2 } });
    dial(node, b);
    const { type, referrals } = dial(node, c);
    expect([type, [...referrals].sort()]).toEqual([HandshakeType.redirect, ['1', '2']]);
    expect(dial(node, c, { flags: HandshakeFlag.essential }).type).toBe(HandshakeType.accept);
  });

  test('can suggest an address of the joiner itself without ending the search', () => {
    const node = member(['1']).wait(0);
    answer(node, a, HandshakeType.redirect, { referrals: ['2', '3'] });
    answer(node.wait(0), b, HandshakeType.accept, { epoch: OWN_EPOCH });
    expect(dialedPorts(node.wait(400))).toEqual([c.port]);
  });

  test('is asked for an essential link if the suggested members do not respond', () => {
    const node = member(['1']).wait(0);
    answer(node, a, HandshakeType.redirect, { referrals: ['2', '3'] });
    expect(dialedPorts(node.wait(699))).toEqual([2, 3]);
    const hello = node
      .wait(1)
      .takePackets('handshake')
      .find(({ to }) => to === a)?.packet as Handshake;
    node.receive(a, handshake(HandshakeType.challenge, MIN_STAMP, hello.stamp)).wait(0);
    expect(lastHandshake(node).flags & HandshakeFlag.essential).not.toBe(0);
  });
});

describe('a link', () => {
  test.each([-60_000, -5_000, 0, 5_000, 60_000])('warns only about a large clock skew (%i ms)', (offsetMs) => {
    const node = linked();
    const times: number[] = [];
    for (let second = 1; second <= 20; second++) {
      const { stamp, time } = lastKeepalive(node.wait(1_000));
      if (time > 0) times.push(Math.ceil((time - VIRTUAL_EPOCH_MS) / 1_000));
      const theirs = second === 10 ? VIRTUAL_EPOCH_MS + node.now + offsetMs : 0;
      node.receive(a, keepalive(second, stamp, 0, KeepaliveType.plain, theirs));
    }
    expect(times).toEqual([1, 16]);
    expect(node.clockWarnings).toEqual(Math.abs(offsetMs) > 10_000 ? [{ neighbor: 'n1', offsetMs }] : []);
  });

  test('stays up while the neighbor echoes new stamps, with keepalives of at most 16 bytes without the time', () => {
    const node = linked();
    for (let second = 1; second <= 10; second++)
      node.receive(a, keepalive(second, lastKeepalive(node.wait(1_000)).stamp, 0));
    expect(node.node.neighbors).toEqual([a]);
    expect(encodedSize(keepalive(SHORT_STAMP_RANGE - 1, SHORT_STAMP_RANGE - 1, 2 ** 32 - 1))).toBe(16);
  });

  test('is pinged 24 times before it times out', () => {
    const node = linked().wait(2_499);
    const pings = node.takePackets('keepalive').filter(({ packet }) => packet.type === KeepaliveType.ping);
    expect([pings.length, node.node.neighbors]).toEqual([24, [a]]);
    expect(node.wait(1).node.neighbors).toEqual([]);
  });

  test('times out despite replayed keepalives', () => {
    const node = linked();
    const replayed = keepalive(100, lastKeepalive(node.wait(1_000)).stamp, 0);
    for (let step = 0; step < 5; step++) node.receive(a, replayed).wait(500);
    expect(node.node.neighbors).toEqual([]);
  });

  test('times out despite keepalives that were withheld and arrive one by one', () => {
    const node = linked().wait(2_000);
    const withheld = node.takePackets('keepalive').map(({ packet }, at) => keepalive(at + 1, packet.stamp, 0));
    // At first, these keepalives look like a growing queue. They stop counting when their echoes are 20 s old.
    for (const packet of withheld.slice(0, 15)) node.receive(a, packet).wait(2_000);
    expect(node.node.neighbors).toEqual([]);
  });

  test('survives a pause of this node', () => {
    const node = linked().wait(100);
    node.now += 60_000;
    expect(node.wait(1_000).node.neighbors).toEqual([a]);
  });

  test('is closed only by a packet that echoes a recent stamp', () => {
    const node = linked();
    const { stamp } = lastKeepalive(node.wait(1_000));
    const close = (echo: number) => keepalive(0, echo % SHORT_STAMP_RANGE, 0, KeepaliveType.close);
    expect(node.receive(a, close(stamp + 1_000)).node.neighbors).toEqual([a]);
    expect(node.receive(a, close(stamp)).node.neighbors).toEqual([]);
  });

  test('is closed when its peer is removed', () => {
    const node = linked();
    node.run((core) => core.removePeer(a));
    expect(lastKeepalive(node).type).toBe(KeepaliveType.close);
  });

  test('leaves a configured peer in the list, and dials it again', () => {
    const node = linked({ peers: [a] }).wait(2_500);
    expect([node.node.neighbors, node.node.peers.hasMemberLink(a), dialedPorts(node)]).toEqual([[a], false, [1]]);
  });
});

describe('a former neighbor', () => {
  test('a restarted member removes a discovered peer that replies to its gossip with a hello', () => {
    const node = member().meet(a);
    expect(node.node.listPeers()).toHaveLength(1);
    expect(node.receive(a, HELLO).node.listPeers()).toEqual([]);
  });

  test('a restarted member does not discover a former neighbor whose keepalive arrives before its gossip', () => {
    const node = member().receive(a, keepalive(7, 9, 0), vector());
    expect(node.node.listPeers()).toEqual([]);
  });

  test('does not become a peer again through gossip, unless it no longer runs membership', () => {
    const node = linked()
      .wait(4_000)
      .clear()
      .receive(a, vector(), rumor('Ann', 1, 'hi'));
    expect([node.node.neighbors, dropsOf(node)]).toEqual([[], ['unsolicited', 'unsolicited']]);
    const { stamp } = lastHandshake(node);
    node.receive(a, handshake(HandshakeType.disabled, stamp, stamp), vector());
    expect(node.node.neighbors).toEqual([a]);
  });

  test('of a previous epoch is removed from the peers if it refuses a new link', () => {
    const node = member([`${a.port}`])
      .wait(0)
      .receive(a, vector());
    expect(node.node.neighbors).toEqual([a]);
    answer(node, a, HandshakeType.redirect);
    expect(node.node.neighbors).toEqual([]);
  });

  test('of a previous epoch is told that the link is gone, and is removed from the peers', () => {
    const node = member().receive(a, vector(), keepalive(7, 9, 0));
    expect([lastKeepalive(node), node.node.neighbors]).toEqual([keepalive(0, 7, 0, KeepaliveType.close), []]);
  });
});

describe('a node whose only link ends', () => {
  test('dials the members that it could reach before, without waiting for failureDelay', () => {
    const others = peers(7).slice(1);
    const common = { uptime: 0, sequence: 1, tags: {}, choosesNeighbors: true, departure: undefined };
    const records = others.map((other) => ({ ...common, ...identityOf(other), neighbors: [identityOf(a).epoch] }));
    const hub = { ...common, ...identityOf(a), neighbors: [...records.map(({ epoch }) => epoch), OWN_EPOCH] };
    const node = linked({ settings: { minNeighbors: 1 } }).receive(a, memberUpdate([hub, ...records], []));
    node.receive(a, keepalive(0, lastKeepalive(node.wait(1_000)).stamp, 0, KeepaliveType.close));
    expect(dialedPorts(node.wait(900))).toEqual(expect.arrayContaining(others.map(({ port }) => port)));
  });
});

describe('an unreachable seed node', () => {
  test('is dialed at least every 5 seconds, at a low rate', () => {
    const node = member(['9']).wait(60_000).clear();
    for (let round = 0; round < 5; round++) {
      const hellos = node.wait(5_000).takePackets('handshake');
      expect(new Set(hellos.map(({ to }) => to))).toEqual(new Set([peer(9)]));
      expect(hellos.length).toBeLessThanOrEqual(20);
    }
  });
});

describe('findRedundantLink', () => {
  /** Returns the link that `own` sheds in a graph whose members and epochs are single letters. */
  function shed(own: string, edges: string): string | undefined {
    const neighborsOf = (epoch: string) =>
      edges.split(' ').flatMap((edge) => (edge.includes(epoch) ? edge.replace(epoch, '') : []));
    const recordOf = (epoch: string) => ({ epoch, neighbors: neighborsOf(epoch) }) as unknown as MemberRecord;
    const limits = settings({ minNeighbors: 1, maxNeighbors: 2 });
    return findRedundantLink({ self: recordOf(own), recordOf }, limits, neighborsOf(own), neighborsOf(own));
  }

  test('keeps bridges, and closes a link on a cycle', () => {
    expect(shed('m', 'ma mb mc ax by cz')).toBeUndefined();
    expect(shed('m', 'ma mb mc ax bc')).toBe('b');
  });

  test('lets only one of two overfull members break their common cycle', () => {
    const edges = 'ma mb mx na nb ny';
    expect([shed('m', edges), shed('n', edges)]).toEqual([undefined, 'a']);
  });
});

// Tests how a node treats discovered peers that have stopped or were killed (P10 to P13 in
// docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { Capability, LISTED_ORIGINS, status } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { Random } from '../../../src/core/protocol/random.js';
import type { Settings } from '../../../src/core/protocol/settings.js';
import { emulateEncryption } from '../../../src/testbed/engines/emulated/emulated-cipher.js';
import { DROP, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { cut } from '../../support/cut.js';
import { MemoryNetwork, type MemoryNode } from '../../support/memory-network.js';
import { FakeDurableLog } from '../fake-durable-log.js';
import {
  CourseHarness,
  courseVector,
  DEFAULT_CAPABILITIES,
  NodeHarness,
  peer,
  peers,
  rumorFrom,
  rumorsOf,
  vector,
} from '../node-harness.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const [a, b] = [peer(1), peer(2)];
const DRAINING = status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES | Capability.draining);
const STOPPED = { ...DRAINING, capabilities: DRAINING.capabilities | Capability.stopped };
const EVERY_SECOND = { antiEntropy: 1_000, antiEntropyJitter: 0 };

const isListed = ({ node }: NodeHarness, other: Peer): boolean => node.neighbors.indexOf(other) >= 0;
const recipientsOf = (node: NodeHarness): readonly number[] => node.takeSent().map(({ to }) => to.port);

describe('a peer that has finished its stop', () => {
  test('gets no rumors or searches until its next packet', () => {
    const node = new NodeHarness({ settings: EVERY_SECOND }).meet(a, b).receive(a, STOPPED).clear();
    node.publish('first').run(({ services }) => services.searches.start(['file'], 8));
    expect(new Set(recipientsOf(node))).toEqual(new Set([2]));
    expect(node.node.listPeers()).toMatchObject([{ peer: b }, { peer: a, reachability: 'unreachable' }]);
    node.receive(a, rumorFrom('Ann', 1, 'back')).clear();
    expect(rumorsOf(node.publish('second'))).toContain('Me 2 to 1');
  });

  test('gets no retransmissions of the rumors that it has not acknowledged', () => {
    const node = new NodeHarness().meet(a).publish(...Array.from({ length: 500 }, () => 'x'.repeat(100)));
    expect(recipientsOf(node.receive(a, STOPPED).clear().wait(MINUTE_MS))).toEqual([]);
  });

  test.each([
    ['arrives', STOPPED],
    ['is lost', DRAINING],
  ])('is forgotten ten minutes after its announcement if its last Status %s', (_, last) => {
    const node = new NodeHarness().meet(a).receive(a, DRAINING).wait(500).receive(a, last);
    expect(isListed(node.wait(10 * MINUTE_MS - 501), a)).toBe(true);
    expect(isListed(node.wait(1), a)).toBe(false);
  });

  test('is set aside after a restart of this node, and forgotten ten minutes later', () => {
    const storage = new FakeDurableLog({ peers: [b], stoppedPeers: [a], peerNames: new Map([[a, 'Ann']]) });
    const node = new NodeHarness({ storage, arePeersUnknown: true }).publish('hello');
    expect(node.node.listPeers()).toMatchObject([{ peer: b }, { peer: a, name: 'Ann' }]);
    storage.sync();
    expect(rumorsOf(node)).toEqual(['Me 1 to 2']);
    expect(Array.from(node.wait(10 * MINUTE_MS).node.neighbors)).toEqual([b]);
  });

  test('is not forgotten if a node at its address has sent a Status since', () => {
    const node = new NodeHarness({ settings: EVERY_SECOND }).meet(a).receive(a, STOPPED).receive(a, vector());
    expect(isListed(node.wait(HOUR_MS), a)).toBe(true);
  });

  test('is evicted from a full table before an idle peer', () => {
    const node = new NodeHarness().meet(a).wait(1);
    for (const other of peers(LIMITS.discoveredPeers).slice(1)) node.receive(other, vector());
    node.receive(b, STOPPED).receive(peer(2_000), vector());
    expect([isListed(node, a), isListed(node, b)]).toEqual([true, false]);
  });

  test('gets rumors and is never forgotten if it is configured, before or after its stop', () => {
    const node = new NodeHarness({ peers: [a] }).meet(b).receive(a, STOPPED).receive(b, STOPPED);
    node.run((core) => core.addPeer(b));
    expect(rumorsOf(node.wait(HOUR_MS).publish('hello'))).toEqual(['Me 1 to 1', 'Me 1 to 2']);
  });

  test('can be removed by hand', () => {
    const node = new NodeHarness({ settings: EVERY_SECOND }).meet(a).receive(a, STOPPED);
    expect(node.run((core) => core.removePeer(a))).toBe(true);
    expect([node.node.listPeers(), recipientsOf(node.clear().wait(MINUTE_MS))]).toEqual([[], []]);
  });
});

describe('a peer that has stopped answering', () => {
  test('gets no rumors after it has ignored a rumor and the polls that follow', () => {
    const node = new NodeHarness().meet(a).publish('first').wait(9_000);
    expect(rumorsOf(node.clear().publish('second'))).toEqual(['Me 2 to 1']);
    expect(rumorsOf(node.wait(1_500).clear().publish('third'))).toEqual([]);
  });

  test('gets no searches after it has ignored a search and the polls that follow', () => {
    const node = new NodeHarness().meet(a).wait(HOUR_MS);
    const countRequests = (keyword: string): number => {
      node.clear().run(({ services }) => services.searches.start([keyword], 8));
      return node.takePackets('searchRequest').length;
    };
    expect(countRequests('first')).toBe(1);
    node.wait(11_000);
    expect(countRequests('second')).toBe(0);
  });

  test('shares one Status ping per period with all others, and is never forgotten', { tags: ['slow'] }, () => {
    const node = new NodeHarness({ settings: EVERY_SECOND }).meet(...peers(100)).wait(25_000);
    const recipients = recipientsOf(node.clear().wait(110_000));
    expect([recipients.length, new Set(recipients).size]).toEqual([110, 100]);
    expect(node.wait(HOUR_MS).node.listPeers()).toHaveLength(100);
  });

  test('is forgotten if it has never proved its address', () => {
    const node = new NodeHarness({ settings: EVERY_SECOND, arePeersUnknown: true }).receive(a, vector());
    expect([isListed(node.wait(10_000), a), isListed(node.wait(10_000), a)]).toEqual([true, false]);
  });

  test('gets one Status ping per message if anti-entropy is disabled, and none from an idle node', () => {
    const node = new NodeHarness().meet(a, b).publish('first').wait(MINUTE_MS);
    expect(recipientsOf(node.clear().wait(HOUR_MS))).toEqual([]);
    expect(recipientsOf(node.publish('second').wait(HOUR_MS))).toEqual([1, 2]);
  });

  test('does not count as departed because this node was paused', () => {
    const node = new NodeHarness({ settings: EVERY_SECOND }).meet(a).publish('first');
    node.now += HOUR_MS;
    expect(rumorsOf(node.wait(0).clear().publish('second'))).toEqual(['Me 2 to 1']);
  });

  test('still gets rumors in the course mode', () => {
    const node = new CourseHarness().receive(a, courseVector()).publish('first').wait(HOUR_MS);
    expect(rumorsOf(node.clear().publish('second'))).toEqual(['Me 2 to 1']);
  });
});

describe('a hub with discovered peers', () => {
  function openStar(leafCount: number, settings: Partial<Settings> = {}, leafSettings = settings) {
    const network = new MemoryNetwork(1);
    const hub = network.spawn({ name: 'hub', index: 0, settings });
    const leaves = Array.from({ length: leafCount }, (_, at) =>
      network.spawn({ name: `leaf${at}`, index: 1 + at, peers: [0], settings: leafSettings }),
    );
    network.run(1_000);
    const reaches = (nodes: readonly MemoryNode[], text: string, withinMs: number): boolean => {
      hub.publish(text);
      network.run(withinMs);
      return nodes.every((node) => node.texts().includes(text));
    };
    return { network, hub, leaves, reaches };
  }

  test.each([
    [0, 0],
    [HOUR_MS, HOUR_MS],
    [1_000, 0],
  ])('reaches idle peers at once (anti-entropy: %i ms at the hub, %i ms at the peers)', (atHub, atLeaves) => {
    const { network, leaves, reaches } = openStar(3, { antiEntropy: atHub }, { antiEntropy: atLeaves });
    for (const text of ['first', 'second']) {
      network.run(20 * MINUTE_MS);
      expect(reaches(leaves, text, 5)).toBe(true);
    }
  });

  test('polls 300 idle peers less and less often, and reaches all of them at once', { tags: ['slow'] }, () => {
    const { network, hub, leaves, reaches } = openStar(300, {}, { antiEntropy: 0 });
    network.run(25 * MINUTE_MS);
    const before = hub.counters.byKind.status.packetsOut;
    network.run(20 * MINUTE_MS);
    // Anti-entropy accounts for one Status per second.
    expect((hub.counters.byKind.status.packetsOut - before) / 1_200).toBeLessThan(1.6);
    expect(reaches(leaves, 'hello', 5)).toBe(true);
  });

  test.each([0, 1_000, HOUR_MS])(
    'reaches a peer again after a partition of three hours (anti-entropy: %i ms)',
    (antiEntropy) => {
      const { network, leaves, reaches } = openStar(1, { antiEntropy }, { antiEntropy: 0 });
      const heal = network.rules.add(cut(new Set([0]), new Set([1])));
      expect(reaches(leaves, 'during', 3 * HOUR_MS)).toBe(false);
      heal();
      expect(reaches(leaves, 'after', 3_000)).toBe(true);
      expect(leaves[0]?.texts()).toEqual(['during', 'after']);
    },
  );

  test.each([0, 8])('finds a peer after a partition by a search without anti-entropy (budget: %i)', (budget) => {
    const { network, hub, leaves, reaches } = openStar(1, { antiEntropy: 0 });
    const heal = network.rules.add(cut(new Set([0]), new Set([1])));
    expect(reaches(leaves, 'during', MINUTE_MS)).toBe(false);
    heal();
    hub.command(({ services }) => services.searches.start(['file'], budget));
    network.run(3_000);
    expect(leaves[0]?.texts()).toContain('during');
  });

  test('finds each of 100 killed peers if it restarts without its peers', { tags: ['slow'] }, () => {
    const { network, leaves, reaches } = openStar(100);
    for (const leaf of leaves) leaf.stop();
    network.run(HOUR_MS);
    const restarted = leaves.map(({ address: { index } }) =>
      network.spawn({ name: `leaf${index - 1}`, index, start: 1 }),
    );
    expect(reaches(restarted, 'hello', 110_000)).toBe(true);
  });

  test('finds the peer that has stopped last within seconds, although 100 others have departed', () => {
    const { network, leaves, reaches } = openStar(101);
    for (const leaf of leaves) {
      leaf.command((node) => node.drain());
      network.run(10);
      leaf.stop();
    }
    network.run(3_000);
    expect(reaches([network.spawn({ name: 'leaf100', index: 101, start: 1 })], 'hello', 8_000)).toBe(true);
  });

  test('sends one hello per Status ping in an encrypted cluster, and finds a peer that restarts', () => {
    const network = new MemoryNetwork(1, {}, clusterMode('red'));
    const spawn = (index: number, configured: readonly number[], start = 0): MemoryNode => {
      const encryption = emulateEncryption(new Random(start, index));
      return network.spawn({ name: `n${index}`, index, peers: configured, start, encryption });
    };
    const hub = spawn(0, []);
    const leaves = Array.from({ length: 10 }, (_, at) => spawn(1 + at, [0]));
    hub.publish('hello');
    network.run(1_000);
    for (const leaf of leaves) leaf.stop();
    network.run(5 * MINUTE_MS);
    let count = 0;
    for (const { address } of leaves) network.attach(address, () => count++);
    network.run(100_000);
    expect(count).toBeLessThan(110);
    const restarted = spawn(1, [], 1);
    network.run(15_000);
    expect(restarted.texts()).toEqual(['hello']);
  });

  test.each<[string, (hub: MemoryNode) => unknown]>([
    ['is idle', () => {}],
    ['publishes', (hub) => hub.publish('news')],
    ['searches', (hub) => hub.command(({ services }) => services.searches.start(['file'], 8))],
    ['writes to the peer', (hub) => hub.command(({ services }) => services.sendPrivate('secret', 'leaf0'))],
    ['stops', (hub) => hub.command((node) => node.drain())],
  ])('leaves a node with another name at the address of a stopped peer alone if the hub %s', (_, act) => {
    const { network, hub, leaves } = openStar(1);
    const [leaf] = leaves as [MemoryNode];
    leaf.publish('route');
    network.run(1_000);
    leaf.command((node) => node.drain());
    network.run(10);
    leaf.stop();
    const other = network.spawn({ name: 'other', index: 1, start: 1 });
    act(hub);
    network.run(MINUTE_MS);
    expect([other.node.listPeers(), other.texts()]).toEqual([[], []]);
  });

  test.each([0, 3, 10])('leaves the successor of a peer alone that has stopped after %i ms', (ms) => {
    const { network } = openStar(0);
    const leaf = network.spawn({ name: 'leaf', index: 1, peers: [0] });
    leaf.publish('hello');
    network.run(ms);
    leaf.command((node) => node.drain());
    network.run(8_000);
    leaf.stop();
    const other = network.spawn({ name: 'other', index: 1, start: 1 });
    network.run(MINUTE_MS);
    expect(other.node.listPeers()).toEqual([]);
  });

  test('sends best-effort messages to a peer that is silent but has not stopped', () => {
    const { network, hub, leaves } = openStar(1);
    const [leaf] = leaves as [MemoryNode];
    leaf.publish('route');
    network.run(1_000);
    network.rules.add((from) => (from === leaf.address.index ? DROP : PASS));
    let received = 0;
    leaf.onEvent = ({ kind }) => void (received += kind === 'private' ? 1 : 0);
    for (let count = 0; count < 40; count++) {
      hub.command(({ services }) => services.sendBestEffort('beat', 'leaf0'));
      network.run(1_000);
    }
    expect(received).toBe(40);
  });

  test('delivers a private message to a stopped peer that has restarted without its peers', () => {
    const { network, hub, leaves } = openStar(1, { antiEntropy: 0 });
    const [leaf] = leaves as [MemoryNode];
    leaf.publish('route');
    network.run(1_000);
    leaf.command((node) => node.drain());
    network.run(10);
    leaf.stop();
    const restarted = network.spawn({ name: 'leaf0', index: 1, start: 1 });
    hub.command(({ services }) => services.sendPrivate('secret', 'leaf0'));
    network.run(1_000);
    expect(restarted.texts()).toContain('secret');
  });

  test('serves a new node that reuses the address of a stopped peer', () => {
    const { network, hub, leaves, reaches } = openStar(1);
    const [leaf] = leaves as [MemoryNode];
    leaf.command((node) => node.drain());
    network.run(10);
    leaf.stop();
    expect(hub.node.listPeers()).toMatchObject([{ reachability: 'unreachable' }]);
    const successor = network.spawn({ name: 'successor', index: 1, peers: [0], start: 1 });
    network.run(10);
    expect(reaches([successor], 'hello', 5)).toBe(true);
    network.run(11 * MINUTE_MS);
    expect(hub.node.listPeers()).toMatchObject([{ name: 'successor', reachability: 'reachable' }]);
  });
});

// Tests simple mode and the runtime for custom dissemination strategies, including messages between strategies.

import { describe, expect, test } from 'vitest';
import {
  customStrategyFactory,
  strategyFactoryFromFunction,
  strategyHash,
} from '../../../src/core/dissemination/custom-strategy.js';
import type { Strategy, StrategyContext, StrategyFactory } from '../../../src/core/dissemination/strategy.js';
import { toStrategyRumor } from '../../../src/core/dissemination/strategy-context.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { IP_UDP_HEADER_BYTES, LIMITS } from '../../../src/core/protocol/limits.js';
import { COURSE_MODE, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import {
  Capability,
  LISTED_ORIGINS,
  type Packet,
  type Rumor,
  rumor,
  simple,
  status,
  strategyCapabilityBits,
  strategyMessage,
} from '../../../src/core/protocol/packet.js';
import type { Settings } from '../../../src/core/protocol/settings.js';
import { datagramKind } from '../../../src/testbed/scenario/programs/courses/peerster.js';
import { encodedSize } from '../../../src/wire/codec.js';
import { withoutEnvelope } from '../../../src/wire/envelope.js';
import { MemoryNetwork, type MemoryNode, type MemoryPeer } from '../../support/memory-network.js';
import { CourseHarness, courseVector, dropsOf, NodeHarness, originOf, peers, rumorFrom } from '../node-harness.js';

describe('simple broadcast mode', () => {
  const [a, b, c] = peers(3) as [ReturnType<typeof peers>[0], ReturnType<typeof peers>[0], ReturnType<typeof peers>[0]];
  const simpleHarness = (settings = {}) => new CourseHarness({ simple: true, peers: [a, b, c], settings });

  test('a node in simple broadcast mode sends a published message to all peers, along with its name and address', () => {
    const sent = simpleHarness().publish('hi').takePackets('simple');
    expect(sent.map(({ to }) => to)).toEqual([a, b, c]);
    expect(sent.map((one) => one.packet)).toEqual(Array(3).fill(simple('Me', '10.0.0.1:5000', 'hi')));
  });

  test('a node in simple broadcast mode relays a message to all peers except the sender and rewrites the relay address', () => {
    const sent = simpleHarness()
      .receive(b, simple('Ann', '10.0.0.1:9', 'hi'))
      .takePackets('simple');
    expect(sent.map(({ to }) => to)).toEqual([a, c]);
    expect(sent.map((one) => one.packet)).toEqual(Array(2).fill(simple('Ann', '10.0.0.1:5000', 'hi')));
  });

  test('a node in simple broadcast mode reports its own message when it comes back, but does not relay or log it again', () => {
    const node = simpleHarness().publish('hi');
    node.clear();
    node.receive(b, simple('Me', '10.0.0.1:2', 'hi'));
    expect(node.takeSent()).toEqual([]);
    expect(node.takeEvents('simple')).toHaveLength(1);
    expect(node.log).toEqual(['Me 0 hi']);
  });

  test('a node in simple broadcast mode never sends a Status packet', () => {
    const node = simpleHarness({ antiEntropy: 100 });
    node
      .receive(b, rumor('Ann', 1, 'x'))
      .receive(b, courseVector('Ann', 5))
      .publish('hi');
    expect(node.wait(10_000).takeStatuses()).toEqual([]);
  });

  test("nodes in gossip mode and in simple broadcast mode drop each other's packets with the reason wrong-mode", () => {
    expect(dropsOf(simpleHarness().receive(b, rumor('Ann', 1, 'x'), courseVector()))).toEqual([
      'wrong-mode',
      'wrong-mode',
    ]);
    const gossiping = new NodeHarness({ peers: [a] }).receive(a, simple('Ann', '10.0.0.1:9', 'hi'));
    expect(dropsOf(gossiping)).toEqual(['wrong-mode']);
    expect(gossiping.takeSent()).toEqual([]);
    expect(gossiping.log).toEqual([]);
  });
});

const BYTES = Uint8Array.of(1, 2, 3);
const RUMOR = toStrategyRumor(rumor('n0', 1, 'hello'));

/** A strategy that never forwards rumors. */
const idle: StrategyFactory = () => ({});

/** A strategy that forwards each new rumor once to every neighbor except the sender. */
const flood: StrategyFactory = (node) => ({
  onRumor(each, from) {
    for (const peer of node.peers) if (peer !== from) node.send(each, peer);
  },
});

interface Ring {
  readonly network: MemoryNetwork;
  readonly nodes: readonly MemoryNode[];
}

/** Creates a ring with one node per strategy. A node whose strategy is undefined uses the mode's default strategy. */
function openRing(
  strategies: readonly (StrategyFactory | undefined)[],
  settings: Partial<Settings> = {},
  mode = PLAIN_MODE,
): Ring {
  const network = new MemoryNetwork(1, {}, mode);
  const size = strategies.length;
  const nodes = strategies.map((create, index) =>
    network.spawn({
      name: `n${index}`,
      index,
      peers: [...new Set([(index + 1) % size, (index + size - 1) % size])],
      settings: { idRecoveryTimeout: 0, ...settings },
      ...(create !== undefined && { strategy: strategyFactoryFromFunction(create) }),
    }),
  );
  return { network, nodes };
}

/** Returns a strategy that exposes each node's context in `views` and records all callbacks in `calls`. */
function spy(): { readonly create: StrategyFactory; readonly views: StrategyContext[]; readonly calls: unknown[][] } {
  const [views, calls]: [StrategyContext[], unknown[][]] = [[], []];
  const create = (node: StrategyContext): Strategy => {
    views.push(node);
    const recordCall =
      (name: string) =>
      (...values: unknown[]): void =>
        void calls.push([node.name, name, ...values]);
    return {
      onRumor: recordCall('rumor'),
      onDuplicate: recordCall('duplicate'),
      onMessage: recordCall('message'),
      onPeerRemoved: recordCall('removed'),
    };
  };
  return { create, views, calls };
}

const originAt = (nodes: readonly MemoryNode[], index: number): string => (nodes[index] as MemoryNode).node.origin;
const textsOf = ({ nodes }: Ring): readonly (readonly string[])[] => nodes.map((node) => node.texts());
const sent = ({ nodes }: Ring, kind: 'rumor' | 'strategy_message' | 'status'): number =>
  nodes.reduce((sum, { counters }) => sum + counters.byKind[kind].packetsOut, 0);

describe('custom strategies', () => {
  test("a custom strategy's timers run from node startup, before any rumor arrives", () => {
    const ticks: [string, number][] = [];
    const create: StrategyFactory = (node) => {
      node.every(100, () => ticks.push([node.name, node.now]));
      return {};
    };
    openRing([create, create]).network.run(250);
    expect(ticks).toEqual([
      ['n0', 100],
      ['n1', 100],
      ['n0', 200],
      ['n1', 200],
    ]);
  });

  test('anti-entropy delivers all rumors even if the strategy forwards none', () => {
    const ring = openRing([idle, idle, idle, idle]);
    ring.nodes[0]?.publish('hi');
    ring.nodes[0]?.publish('there');
    ring.network.run(20_000);
    expect(textsOf(ring)).toEqual(ring.nodes.map(() => ['hi', 'there']));
  });

  test('a node with a custom strategy does not repair missing rumors if anti-entropy is disabled', () => {
    const second: StrategyFactory = (node) => ({
      onRumor: (each) => {
        if (each.id > 1) for (const peer of node.peers) node.send(each, peer);
      },
    });
    const ring = openRing([second, second, second], { antiEntropy: 0 });
    ring.nodes[0]?.publish('hi');
    ring.nodes[0]?.publish('there');
    ring.network.run(20_000);
    expect(textsOf(ring)).toEqual([['hi', 'there'], [], []]);
  });

  test('a custom strategy is notified of rumors, duplicates and removed peers, and its state for a removed peer is deleted', () => {
    const { create, views, calls } = spy();
    const { network, nodes } = openRing([create, create]);
    const [first, second] = views as [StrategyContext, StrategyContext];
    const [peer] = first.peers as Iterable<Peer> as [Peer];
    const counts = first.perPeer(() => 0);
    counts.set(peer, 7);
    nodes[0]?.publish('hi');
    nodes[0]?.command(() => [
      first.send(toStrategyRumor(rumor(originAt(nodes, 0), 1, 'hi')), peer),
      first.send(toStrategyRumor(rumor(originAt(nodes, 0), 1, 'hi')), peer),
    ]);
    network.run(10);
    expect(calls.map((call) => call.slice(0, 2))).toEqual([
      ['n0', 'rumor'],
      ['n1', 'rumor'],
      ['n1', 'duplicate'],
    ]);
    expect([counts.get(peer), second.rumor(originAt(nodes, 0), 1)?.text, second.rumor(originAt(nodes, 0), 2)]).toEqual([
      7,
      'hi',
      undefined,
    ]);
    nodes[0]?.command((node) => node.removePeer(peer));
    expect([counts.get(peer), calls.at(-1)]).toEqual([0, ['n0', 'removed', peer]]);
  });

  test('a strategy with takesAnyOrder receives rumors in arrival order while the log stays in ID order', () => {
    const { create, views, calls } = spy();
    const [a, b] = peers(2) as [Peer, Peer];
    const strategy = customStrategyFactory({
      create,
      hash: 1,
      parameters: {},
      takesAnyOrder: true,
      run: (act) => act(),
    });
    const harness = new NodeHarness({ peers: [a, b], strategy });
    const [first, second, last] = [1, 2, LIMITS.reorderWindow + 9].map((id) => rumorFrom('Ann', id, `text ${id}`)) as [
      Rumor,
      Rumor,
      Rumor,
    ];
    harness.receive(a, last, second).receive(b, last).wait(5_000);
    expect([harness.log, views[0]?.rumor(originOf('Ann'), 2)]).toEqual([[], toStrategyRumor(second)]);
    harness.receive(b, first, second);
    expect(harness.log).toEqual(['Ann 1 text 1', 'Ann 2 text 2']);
    expect(calls.map(([, ...call]) => call)).toEqual([
      ['rumor', toStrategyRumor(last), a],
      ['rumor', toStrategyRumor(second), a],
      ['duplicate', toStrategyRumor(last), b],
      ['rumor', toStrategyRumor(first), b],
      ['duplicate', toStrategyRumor(second), b],
    ]);
  });

  test.each([
    [
      'an undefined peer',
      (node: StrategyContext) => node.send(RUMOR, node.randomPeer(node.peers.at(0)) as Peer),
      /randomPeer returns undefined if/,
    ],
    [
      'a name instead of a peer',
      (node: StrategyContext) => node.send(RUMOR, 'n1' as unknown as Peer),
      /an element of node\.peers.*the string "n1"$/,
    ],
    [
      'a string instead of a rumor',
      (node: StrategyContext) => node.send(RUMOR.text as unknown as typeof RUMOR, node.peers.at(0) as Peer),
      /must be a rumor.*"hello"$/,
    ],
    [
      'a string instead of bytes',
      (node: StrategyContext) => node.sendMessage('hi' as unknown as Uint8Array, node.peers.at(0) as Peer),
      /must be a Uint8Array/,
    ],
  ])('the strategy API throws immediately when it is passed %s', (_, act, message) => {
    const { create, views } = spy();
    openRing([create, idle]);
    expect(() => act(views[0] as StrategyContext)).toThrow(message);
  });

  test('onPeerAdded reports each new neighbor once, before its first message, and omits the initial neighbors', () => {
    const calls: string[] = [];
    const create: StrategyFactory = (node) => ({
      onPeerAdded(peer) {
        calls.push(`${node.name} added ${node.addressOf(peer)}, ${node.peers.length} peers`);
        node.sendMessage(BYTES, peer);
      },
      onMessage: (_content, from) => void calls.push(`${node.name} message from ${node.addressOf(from)}`),
    });
    const { network, nodes } = openRing([create, create, create, create]);
    network.run(100);
    expect(calls).toEqual([]);
    const [first, third] = [nodes[0] as MemoryNode, nodes[2] as MemoryNode];
    first.command((node) => [node.addPeer(third.address), node.addPeer(third.address)]);
    network.run(200);
    // n2 has discovered n0, so adding it as a configured peer changes nothing for the strategy.
    third.command((node) => node.addPeer(first.address));
    expect(calls.filter((call) => call.startsWith('n0'))).toEqual([
      'n0 added 10.0.0.2:5000, 3 peers',
      'n0 message from 10.0.0.2:5000',
    ]);
    expect(calls.filter((call) => call.startsWith('n2'))).toEqual([
      'n2 added 10.0.0.0:5000, 3 peers',
      'n2 message from 10.0.0.0:5000',
    ]);
  });

  test('a strategy cannot send to a removed peer or store state for it, even in onPeerRemoved', () => {
    const [views, seen]: [StrategyContext[], unknown[]] = [[], []];
    const create: StrategyFactory = (node) => {
      const values = node.perPeer(() => 0);
      views.push(node);
      return {
        onPeerRemoved(peer) {
          values.set(peer, 7);
          seen.push(
            node.peers.length,
            values.get(peer),
            node.send(toStrategyRumor(rumor(originAt(nodes, 0), 1, 'hi')), peer),
            node.sendMessage(BYTES, peer),
          );
        },
      };
    };
    const { nodes } = openRing([create, create]);
    nodes[0]?.publish('hi');
    const peer = views[0]?.peers.at(0) as Peer;
    nodes[0]?.command((node) => [node.removePeer(peer), node.removePeer(peer)]);
    expect(seen).toEqual([0, 0, false, false]);
  });

  test('a periodic strategy timer skips the calls that it missed while the node was paused', () => {
    const calls: number[] = [];
    const create: StrategyFactory = (strategy) => {
      strategy.every(100, () => calls.push(strategy.now));
      return {};
    };
    const node = new NodeHarness({ strategy: strategyFactoryFromFunction(create) });
    node.now = 1_050;
    node.run(() => {});
    node.wait(100);
    expect(calls).toEqual([1_050, 1_100]);
  });

  test('a strategy can cancel its timers, and invalid delays are rejected', () => {
    const { create, views } = spy();
    const { network, nodes } = openRing([create]);
    const fired: string[] = [];
    nodes[0]?.command(() => {
      const [node] = views as [StrategyContext];
      node.after(20, () => fired.push('once'));
      node.after(10, () => fired.push('never'))();
      const stop = node.every(30, () => fired.push('twice') && node.now >= 60 && stop());
    });
    network.run(1_000);
    expect(fired).toEqual(['once', 'twice', 'twice']);
    expect(() => views[0]?.after(Number.NaN, () => {})).toThrow(
      'invalid timer delay NaN: must be a finite, non-negative number of milliseconds',
    );
  });
});

describe('a flooding strategy', () => {
  test('flooding sends a rumor once to every neighbor except the sender', () => {
    const ring = openRing(Array.from({ length: 6 }, () => flood));
    ring.nodes[0]?.publish('hi');
    ring.network.run(5_000);
    expect(textsOf(ring)).toEqual(ring.nodes.map(() => ['hi']));
    expect(sent(ring, 'rumor'), 'the origin sends two rumors and every other node sends one').toBe(7);
  });

  test.each([false, true])(
    'flooding nodes and mongering nodes in one network do not cause a broadcast storm (extensions: %s)',
    (extensions) => {
      const ring = openRing([flood, flood, flood, undefined, undefined, undefined], { extensions }, COURSE_MODE);
      ring.nodes[0]?.publish('hi');
      ring.nodes[4]?.publish('there');
      ring.network.run(10_000);
      expect(textsOf(ring).map((texts) => texts.toSorted())).toEqual(ring.nodes.map(() => ['hi', 'there']));
      expect(
        sent(ring, 'rumor'),
        'two messages cross each of six links at most once per direction',
      ).toBeLessThanOrEqual(24);
    },
  );
});

describe('messages exchanged between custom strategies', () => {
  test("a custom strategy's first message to an unknown peer needs no extra round trip or datagram", () => {
    const { create, views, calls } = spy();
    const ring = openRing([create, create], { startupStatusPeers: 0, antiEntropy: 0 });
    const [first] = views as [StrategyContext];
    ring.nodes[0]?.command(() => first.sendMessage(BYTES, first.peers.at(0) as Peer));
    ring.network.run(10);
    expect(calls).toEqual([['n1', 'message', BYTES, ring.nodes[0]?.address]]);
    expect([sent(ring, 'strategy_message'), sent(ring, 'status')], 'the peer replies with its capabilities').toEqual([
      1, 1,
    ]);
  });

  test('a message for another strategy counts as a drop only if it has no greeting', () => {
    const [from] = peers(1) as [Peer];
    const node = new NodeHarness({ peers: [from] });
    expect(dropsOf(node.receive(from, strategyMessage(1, BYTES, status([], LISTED_ORIGINS))))).toEqual([]);
    expect(dropsOf(node.receive(from, strategyMessage(1, BYTES)))).toEqual(['wrong-mode']);
  });

  test("a custom strategy's messages after the first are queued, up to a limit, until the peer announces its capabilities", () => {
    const { create, views, calls } = spy();
    const { network, nodes } = openRing([create, create], { startupStatusPeers: 0, antiEntropy: 0 });
    const [first] = views as [StrategyContext];
    nodes[0]?.command(() => {
      const content = Buffer.from(BYTES);
      for (let count = 0; count < 1_000; count++)
        expect(first.sendMessage(content, first.peers.at(0) as Peer)).toBe(true);
      content.fill(0); // The strategy may reuse its buffer after sending.
    });
    network.run(10);
    const message = ['n1', 'message', BYTES, nodes[0]?.address];
    expect(calls).toEqual(Array.from({ length: 1 + LIMITS.pendingStrategyMessages }, () => message));
  });

  test("a custom strategy's messages are not sent to nodes that run a different strategy", () => {
    const { create, views, calls } = spy();
    const other: StrategyFactory = () => ({ onMessage: () => void calls.push(['other']) });
    const ring = openRing([create, other, undefined]);
    ring.network.run(100);
    const [first] = views as [StrategyContext];
    ring.nodes[0]?.command(() =>
      expect(Array.from(first.peers, (peer) => first.sendMessage(BYTES, peer))).toEqual([false, false]),
    );
    ring.network.run(100);
    expect([calls, sent(ring, 'strategy_message')]).toEqual([[], 0]);
  });

  test(`sendMessage rejects strategy messages larger than ${LIMITS.strategyMessageBytes} bytes`, () => {
    const { create, views } = spy();
    openRing([create, create]);
    const [first] = views as [StrategyContext];
    const send = (bytes: number) => () => first.sendMessage(new Uint8Array(bytes), first.peers.at(0) as Peer);
    expect(send(1_024)).not.toThrow();
    expect(send(1_025)).toThrow('strategy message is too large: 1025 bytes (limit: 1024)');
  });

  test.each([
    ['for another strategy', strategyMessage(1, BYTES), 'wrong-mode'],
    ['that exceed the size limit', strategyMessage(1, new Uint8Array(1_025)), 'oversize'],
  ])('a node drops messages from a custom strategy %s', (_, message, reason) => {
    const { create, calls } = spy();
    const { network, nodes } = openRing([create, undefined]);
    const drops: NodeEvent[] = [];
    for (const node of nodes) node.onEvent = (event) => event.kind === 'dropped' && drops.push(event);
    for (const { address } of nodes) network.sendPacket(message, network.peer(9), address);
    network.run(10);
    expect([calls, drops]).toMatchObject([[], [{ reason }, { reason }]]);
  });

  test('a spoofed message to a custom strategy triggers at most one reply, which never comes from the strategy itself', () => {
    const answer: StrategyFactory = (node) => ({
      onMessage(content, from) {
        const stored = node.rumor(originAt(nodes, 0), 1);
        if (stored !== undefined) node.send(stored, from);
        for (let copy = 0; copy < 10; copy++) node.sendMessage(content, from);
      },
    });
    const { network, nodes } = openRing([answer]);
    nodes[0]?.publish('x'.repeat(1_000));
    const victim = network.peer(9);
    const received: string[] = [];
    network.attach(victim, (bytes) => received.push(datagramKind(withoutEnvelope(bytes))));
    const message = strategyMessage(strategyHash(answer.toString()), BYTES);
    for (let time = 0; time < 100; time++) {
      network.sendPacket(message, victim, nodes[0]?.address as MemoryPeer);
      network.run(10);
    }
    expect(received.length).toBeGreaterThan(0);
    expect(received).not.toContain('strategy_message');
    expect(received.length).toBeLessThanOrEqual(100);
  });

  test("a custom strategy's message to a newly connected peer is queued until the peer answers a small, rate-limited Status packet", () => {
    const { create, views } = spy();
    const node = new NodeHarness({
      strategy: strategyFactoryFromFunction(create),
    });
    const [strategy] = views as [StrategyContext];
    const victims = peers(1_000).map(({ port }) => `${port}`);
    const sendToVictims = () =>
      [...victims, ...victims].forEach((victim) =>
        strategy.sendMessage(new Uint8Array(1_000), strategy.connect(victim) as Peer),
      );
    node.run(sendToVictims);
    const greetings = node.takeSent();
    expect(greetings).toHaveLength(LIMITS.unvalidatedGreetingRate);
    for (const { packet } of greetings) expect(encodedSize(packet) + IP_UDP_HEADER_BYTES).toBeLessThanOrEqual(100);
    const [{ packet, to }] = greetings as [{ packet: Extract<Packet, { kind: 'challenge' }>; to: Peer }];
    const capabilities = strategyCapabilityBits(strategyHash(create.toString())) | Capability.bundles;
    node.receive(to, {
      kind: 'challengeResponse',
      response: packet.challenge,
      status: status([], LISTED_ORIGINS, capabilities),
    });
    expect(node.takeSent().map((each) => [each.packet.kind, each.to])).toContainEqual(['strategyMessage', to]);
  });

  test("a node requests an unresponsive peer's capabilities only once per second, regardless of how many messages it sends", () => {
    const { create, views } = spy();
    const ring = openRing([create, undefined], { antiEntropy: 0, startupStatusPeers: 0 });
    ring.nodes[1]?.stop();
    const [first] = views as [StrategyContext];
    for (let round = 0; round < 5; round++) {
      ring.nodes[0]?.command(() => first.sendMessage(BYTES, first.peers.at(0) as Peer));
      ring.network.run(100);
    }
    expect(
      [sent(ring, 'status'), sent(ring, 'strategy_message')],
      'one greeting per second, which carries the first message',
    ).toEqual([0, 1]);
  });
});

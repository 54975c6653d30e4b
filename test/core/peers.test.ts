import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  ALL_ORIGINS,
  addressCheck,
  Capability,
  dataReply,
  dataRequest,
  rumor,
  searchRequest,
  status,
} from '../../src/core/protocol/packet.js';
import { encodedSize } from '../../src/wire/codec.js';
import { dropsOf, formatRumor, NodeHarness, peer, rumorsOf, SELF, vector } from './node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const addresses = (node: NodeHarness) =>
  node.node.listPeers().map((info) => `${info.peer.port}${info.configured ? ' configured' : ''}`);

test('the source of every valid packet joins the list, behind the configured peers', () => {
  const node = new NodeHarness({ peers: [c] })
    .receive(a, vector())
    .receive(b, rumor('Ann', 1, 'x'))
    .receive(a, vector());
  expect(addresses(node)).toEqual(['3 configured', '1', '2']);
  expect(node.takeEvents('peer-discovered').map((event) => event.peer)).toEqual([a, b]);
});

test('a learned peer is a peer: rumors go to it', () => {
  expect(rumorsOf(new NodeHarness().receive(a, vector()).publish('x'))).toEqual(['Me 1 to 1']);
});

test('a peer named twice is one peer, and our own address is none', () => {
  const node = new NodeHarness({ peers: [a, SELF, a] });
  expect(node.node.addPeer(SELF)).toBeUndefined();
  expect(addresses(node)).toEqual(['1 configured']);
});

test('a learned peer that is added is a configured one from then on', () => {
  const node = new NodeHarness({ peers: [c] }).receive(a, vector()).receive(b, vector());
  node.node.addPeer(b);
  expect(addresses(node)).toEqual(['3 configured', '2 configured', '1']);
});

test('a removed peer is sent nothing more, until it is heard from again', () => {
  const node = new NodeHarness({ peers: [a] }).publish('x');
  expect(node.node.removePeer(a)).toBe(true);
  expect(node.node.removePeer(a)).toBe(false);
  node.takeSent();
  expect(node.publish('y').wait(60_000).takeSent()).toEqual([]);
  expect(addresses(node.receive(a, vector()))).toEqual(['1']);
});

test('a full list drops the learned peer that was silent longest; configured ones stay', () => {
  const node = new NodeHarness({ peers: [c] });
  for (let i = 0; i < LIMITS.discoveredPeers; i++) node.receive(peer(10_000 + i), vector()).wait(1);
  node.receive(peer(10_000), vector()).wait(1).receive(a, vector());
  const list = addresses(node);
  expect(list).toHaveLength(LIMITS.discoveredPeers + 1);
  expect(list[0]).toBe('3 configured');
  expect(list).toContain('10000');
  expect(list).not.toContain('10001');
  expect(list).toContain('1');
});

test('the next ones to be dropped are those that are still there, learned and silent', () => {
  const node = new NodeHarness({ peers: [c] });
  for (let i = 0; i < LIMITS.discoveredPeers; i++) node.receive(peer(10_000 + i), vector()).wait(1);
  node.receive(a, vector()).wait(1).receive(peer(10_001), vector()).wait(1);
  node.node.addPeer(peer(10_002));
  node.node.removePeer(peer(10_003));
  node.takeEvents('peer-removed');
  for (let i = 0; i < 2 * LIMITS.discoveredPeers; i++) node.receive(peer(20_000 + i), vector()).wait(1);
  const dropped = node.takeEvents('peer-removed').map((event) => event.peer.port);
  const silent = Array.from({ length: LIMITS.discoveredPeers - 4 }, (_, i) => 10_004 + i);
  expect(dropped.slice(0, silent.length + 3)).toEqual([...silent, 1, 10_001, 20_000]);
  expect(addresses(node).slice(0, 2)).toEqual(['3 configured', '10002 configured']);
});

test('a long list knows its peers before and after changes', () => {
  const many = Array.from({ length: 200 }, (_, at) => peer(100 + at));
  const node = new NodeHarness({ peers: many }).receive(peer(150), vector()).receive(a, vector());
  expect([node.node.removePeer(peer(160)), node.node.removePeer(peer(160))]).toEqual([true, false]);
  for (const added of [peer(170), a, b]) node.node.addPeer(added);
  node.receive(peer(160), vector()).receive(peer(180), vector()).receive(b, vector());
  const configured = [...many.map(({ port }) => port).filter((port) => port !== 160), 1, 2];
  expect(addresses(node)).toEqual([...configured.map((port) => `${port} configured`), '160']);
});

test('a learned peer that has been silent for many periods is chosen ever more rarely, and a configured one as before', () => {
  const settings = { antiEntropy: 1_000, antiEntropyJitter: 0, peerIdlePeriods: 10 };
  const node = new NodeHarness({ peers: [b, c], settings }).receive(a, vector()).skip();
  const toLearned = (ms: number) => {
    const told = node.wait(ms).takeStatuses();
    return told.filter(({ to }) => to === a).length;
  };
  const [early, late] = [toLearned(10_000), (node.wait(990_000), node.takeSent(), toLearned(300_000))];
  expect(early).toBeGreaterThan(0);
  expect(late / 300).toBeLessThan(0.03);
});

test('a listing tells when a peer was last heard from and how it writes', () => {
  const node = new NodeHarness({ peers: [a, b] }).wait(70).receive(a, vector());
  node.receive(c, { ...vector(), route: '' });
  const facts = node.node.listPeers().map(({ heardAt, dialect }) => [heardAt, dialect]);
  expect(facts).toEqual([
    [70, 'course'],
    [undefined, undefined],
    [70, 'reference'],
  ]);
});

describe('strangers', () => {
  const [friend, stranger] = [peer(1), peer(2)];
  const bundles = status([], ALL_ORIGINS, Capability.bundles);

  /** An empty Status pays for one of these, and not for two. */
  const TEXT = 'x'.repeat(40);

  /** Holds Ann 1 to 20 from its friend, and knows nobody else. */
  function guarded(settings = {}, text = TEXT): NodeHarness {
    const node = new NodeHarness({ peers: [friend], settings: { coin: 0, amplificationLimit: 3, ...settings } });
    node.receive(friend, ...Array.from({ length: 20 }, (_, at) => rumor('Ann', at + 1, text)));
    return node.skip();
  }

  /** The same, a ms after the stranger has sent a rumor of its own. */
  function introduced(text = 'x'): NodeHarness {
    const node = guarded().receive(stranger, rumor('Zoe', 1, text));
    return node.wait(1).skip();
  }

  /** What goes to the stranger. */
  function sentTo(node: NodeHarness): readonly string[] {
    return node
      .takeSent()
      .flatMap(({ packet, to }) =>
        to !== stranger ? [] : packet.kind === 'rumor' ? formatRumor(packet) : packet.kind,
      );
  }

  describe('an address that has acknowledged nothing', () => {
    test('gets the first rumor that it lacks at once, and nothing twice', () => {
      const node = guarded().receive(stranger, vector());
      expect(sentTo(node)).toEqual(['Ann 1']);
      expect(sentTo(node.wait(60_000))).toEqual([]);
    });

    test('gets what it lacks in a run once it has acknowledged that rumor', () => {
      const node = guarded().receive(stranger, vector()).wait(1).skip();
      expect(sentTo(node.receive(stranger, vector('Ann', 2)))).toHaveLength(8);
    });

    test('gets one new rumor though its own was only acknowledged, and no second one', () => {
      const node = introduced('here I am');
      const sent = () => sentTo(node).filter((each) => each !== 'status');
      for (let id = 21; id <= 30; id++) node.receive(friend, rumor('Ann', id, TEXT)).wait(1);
      expect(sent()).toHaveLength(1);
      expect(sentTo(node.wait(60_000)).filter((each) => each !== 'status')).toEqual([]);
    });

    test.each([1, 50])(
      'makes one new text late for others at the most, however much it has sent: %i of them',
      (strangers) => {
        const node = guarded();
        for (let at = 0; at < strangers; at++) node.receive(peer(10 + at), rumor('Zoe', 1, 'x'.repeat(8_000)));
        const isLate = (id: number) => {
          const sent = rumorsOf(node.wait(1).skip().publish('x'));
          node.receive(friend, vector('Ann', 21, 'Zoe', 2, 'Me', id + 1));
          return !sent.includes(`Me ${id} to 1`);
        };
        expect(Array.from({ length: 200 }, (_, at) => at + 1).filter(isLate).length).toBeLessThanOrEqual(strangers);
      },
    );

    test('gets nothing once it had to make room for others, though a rumor of its is still waiting for an earlier one', () => {
      const node = guarded().receive(stranger, rumor('Zoe', 2, 'too early'));
      for (let other = 0; other < LIMITS.discoveredPeers; other++) node.receive(peer(10 + other), vector());
      node.skip();
      expect(sentTo(node.receive(friend, rumor('Zoe', 1, 'x')).wait(1))).toEqual([]);
      expect(node.node.nextId('Zoe')).toBe(3);
    });

    test('may acknowledge that rumor after another one has left', () => {
      const node = guarded().receive(stranger, vector()).wait(1).receive(stranger, vector()).wait(1).skip();
      expect(sentTo(node.receive(stranger, vector('Ann', 2))).length).toBeGreaterThan(1);
    });

    test('is not believed when it claims more than it was sent', () => {
      const node = guarded().receive(stranger, vector()).wait(1).skip();
      expect(sentTo(node.receive(stranger, vector('Ann', 15)))).toHaveLength(1);
    });

    test.each([
      [100, 1],
      [1_000, 19],
    ])('gets a rumor of %i characters when it has answered a Status that shows it: %i times', (characters, times) => {
      const node = guarded({}, 'x'.repeat(characters));
      const answer = () => sentTo(node.wait(1).receive(stranger, vector()));
      let questions = 0;
      for (let sent = answer(); !sent.includes('Ann 1'); sent = sent.flatMap(answer)) questions += sent.length;
      expect(questions).toBe(times);
    });

    test('is shown a new rumor that it may not get yet, so that it can ask for it', () => {
      const node = introduced();
      node.receive(friend, rumor('Ann', 21, 'x'.repeat(1_000)));
      expect(node.takeStatuses().filter(({ to }) => to === stranger)).toMatchObject([{ status: vector('Ann', 22) }]);
    });

    test('gets a block whole for each request, as long as there are few of them over all strangers', () => {
      const node = introduced();
      const block = dataReply('Ann', 'Zoe', 9, new Uint8Array(32), new Uint8Array(8_192));
      const request = dataRequest('Zoe', 'Ann', 9, new Uint8Array(32));
      const blocksFor = (requests: number) => {
        for (let at = 0; at < requests; at++) node.receive(stranger, request).receive(friend, block, block);
        return sentTo(node).length;
      };
      expect(blocksFor(1)).toBe(1);
      expect(blocksFor(1_000)).toBeLessThan(5 * LIMITS.unvalidatedBlockRate);
    });

    test('is acknowledged by as much of the vector as is small', () => {
      const node = guarded();
      for (let at = 0; at < 500; at++) node.receive(friend, rumor(`origin ${at}`, 1, 'x'));
      const [answer] = node
        .skip()
        .receive(stranger, rumor('Zoe', 1, 'x'))
        .takeStatuses();
      expect(answer?.status.want[0]).toEqual({ identifier: 'Zoe', nextId: 2 });
      expect(encodedSize(answer?.status ?? vector())).toBeLessThan(50);
    });

    test('may be a reference node: its route rumor takes an id only when it insists', () => {
      const node = guarded().receive(stranger, rumor('Zoe', 1, 'x'));
      const nextIds = Array.from({ length: 4 }, () =>
        node
          .wait(1)
          .receive(stranger, rumor('Zoe', 2, ''))
          .node.nextId('Zoe'),
      );
      expect(nextIds).toEqual([2, 2, 2, 3]);
    });

    test('is trusted once the user names it', () => {
      const node = guarded().receive(stranger, vector());
      node.run((core) => core.addPeer(stranger));
      expect(sentTo(node.wait(2_000).skip().receive(stranger, vector()))).toHaveLength(8);
    });

    test('cannot have the answers to its requests sent to others', () => {
      const node = guarded();
      node
        .receive(stranger, searchRequest('Ann', 9, ['*']))
        .receive(stranger, dataRequest('Ann', 'Me', 9, new Uint8Array(32)));
      expect(node.takeSent().filter(({ to }) => to !== stranger)).toEqual([]);
      expect(dropsOf(node)).toEqual(['no-route', 'no-route']);
    });

    test('is served like others once it has acknowledged the rumor that such a request draws', () => {
      const request = searchRequest('Ann', 9, ['*']);
      const node = guarded().receive(stranger, request);
      expect(sentTo(node)).toEqual(['Ann 20']);
      node.wait(1_000).receive(stranger, vector('Ann', 21)).skip();
      expect(node.receive(stranger, request).takeSent()).toMatchObject([
        { packet: { kind: 'searchRequest' }, to: friend },
      ]);
    });
  });

  describe('a stranger that reads extensions', () => {
    /** It is asked for a number when it holds all that there is, and answers. Then: what it gets when it claims to hold nothing. */
    function sentAfter(answer: (challenge: number) => number): readonly string[] {
      const node = guarded({ extensions: 1 }).receive(stranger, { ...bundles, want: vector('Ann', 21).want });
      const challenge = node.takeStatuses()[0]?.status.challenge ?? 0;
      expect(challenge).toBeGreaterThan(0);
      node.wait(1).receive(stranger, addressCheck(undefined, answer(challenge), Capability.bundles));
      return sentTo(node.wait(1).skip().receive(stranger, bundles));
    }

    test('is trusted once it has sent back the number that it was asked for', () => {
      expect(sentAfter((challenge) => challenge).filter((sent) => sent !== 'status')).toHaveLength(20);
    });

    test('is not trusted for another number', () => {
      expect(sentAfter((challenge) => (challenge % 1_000) + 1).length).toBeLessThanOrEqual(3);
    });
  });

  test('a node answers who asks whether it is there', () => {
    const node = new NodeHarness({ peers: [friend], settings: { extensions: 1 } }).receive(
      friend,
      addressCheck(7, undefined, Capability.bundles),
    );
    expect(node.takeStatuses()).toMatchObject([{ to: friend, status: { response: 7, want: [] } }]);
  });
});

test('copies are held by neighbors: neither by an address that has acknowledged nothing nor by a peer that was removed', () => {
  const node = new NodeHarness({ peers: [a], settings: { amplificationLimit: 3 } }).publish('x');
  const { replication } = node.node;
  node.receive(b, vector('Me', 2));
  expect(replication.holdersOf(1)).toBe(0);
  node.receive(a, vector('Me', 2));
  expect(replication.holdersOf(1)).toBe(1);
  node.run((core) => core.removePeer(a));
  expect(replication.holdersOf(1)).toBe(0);
});

// Tests how a node that has lost its log avoids reusing rumor IDs (I5 to I8 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import {
  historyPacket,
  LISTED_ORIGINS,
  rumor,
  STANDARD_CAPABILITIES,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { CourseHarness, courseVector, DEFAULT_CAPABILITIES, type NodeHarness, peer } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
const recoveringNode = () => new CourseHarness({ peers: [a], settings: { idRecoveryTimeout: 200, coin: 0 } });

test('a node with configured peers waits for a Status packet before it assigns its first rumor ID', () => {
  const node = recoveringNode();
  expect(node.node.isSettled).toBe(false);
  expect(node.receive(a, courseVector('Ann', 3)).node.isSettled).toBe(true);
});

test('a starting node stops waiting for a Status packet after idRecoveryTimeout', () => {
  const node = recoveringNode().wait(199);
  expect(node.node.isSettled).toBe(false);
  expect(node.wait(1).node.isSettled).toBe(true);
});

test('a node without configured peers can assign rumor IDs immediately', () => {
  expect(new CourseHarness({ settings: { idRecoveryTimeout: 200 } }).node.isSettled).toBe(true);
});

test('a restarted node continues from the highest rumor ID that its peers have seen', () => {
  const node = recoveringNode().receive(a, courseVector('Me', 4));
  expect(node.node.isSettled).toBe(false);
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'y'), rumor('Me', 3, 'z')).receive(a, courseVector('Me', 4));
  expect(node.wait(200).node.isSettled).toBe(true);
  expect(node.publish('new').log.at(-1)).toBe('Me 4 new');
});

test('a restarted node republishes a new message if a peer has higher rumor IDs from before the restart', () => {
  const node = new CourseHarness({ peers: [a], settings: { coin: 0 } }).publish('mine');
  node.takeSent();
  node.receive(a, courseVector('Me', 4));
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'y'), rumor('Me', 3, 'z'));
  expect(node.takeEvents('collision')).toHaveLength(1);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 z', 'Me 4 mine']);
});

test('a restarted node republishes a new message whose ID was used before the restart, even if no higher ID was used', () => {
  const node = recoveringNode().wait(200).publish('mine', 'more');
  node.receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'more')).wait(1_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 more', 'Me 3 mine']);
});

test('a restarted node republishes a message whose ID was already used, even if the first peer to reply lacks the old message', () => {
  const node = recoveringNode()
    .receive(a, courseVector('Me', 2), rumor('Me', 1, 'x'))
    .receive(a, courseVector('Me', 2))
    .publish('mine');
  node
    .receive(a, courseVector('Me', 2))
    .receive(peer(2), rumor('Me', 2, 'last'))
    .wait(1_000);
  expect(node.log).toEqual(['Me 1 x', 'Me 2 mine', 'Me 3 mine']);
});

test('a restarted node does not republish an old message that replaced a route rumor', () => {
  const node = new CourseHarness({
    peers: [a],
    settings: { idRecoveryTimeout: 200, coin: 0, routeRumorInterval: 60_000 },
  })
    .wait(200)
    .publish('mine');
  node.receive(a, rumor('Me', 1, 'earlier')).wait(1_000);
  expect(node.log).toEqual(['Me 2 mine', 'Me 1 earlier', 'Me 3 mine']);
});

describe('a node that starts with a route rumor and gets its first peer later', () => {
  const linkedNode = () => {
    const node = new CourseHarness({ settings: { idRecoveryTimeout: 200, coin: 0, routeRumorInterval: 60_000 } });
    node.wait(10_000).run((core) => core.addPeer(a));
    return node;
  };

  test('waits for its earlier rumors, and then publishes a message once', () => {
    const node = linkedNode();
    expect(node.takePackets('status')).toMatchObject([{ packet: { want: [want('Me', 2)] }, to: a }]);
    expect(node.receive(a, rumor('Me', 2, 'x'), rumor('Me', 3, 'y')).node.isSettled).toBe(false);
    expect(node.receive(a, courseVector('Me', 4)).node.isSettled).toBe(true);
    expect(node.publish('mine').wait(1_000).log).toEqual(['Me 2 x', 'Me 3 y', 'Me 4 mine']);
  });

  test('waits at most idRecoveryTimeout, and publishes no second route rumor', () => {
    const node = linkedNode();
    expect([199, 1].map((ms) => node.wait(ms).node.isSettled)).toEqual([false, true]);
    expect(node.publish('mine').log).toEqual(['Me 2 mine']);
  });
});

test('a restarted node does not republish an old message whose ID lies between the IDs of two new messages', () => {
  const node = recoveringNode().wait(200).publish('mine');
  node
    .receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'earlier'))
    .publish('more')
    .wait(1_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 earlier', 'Me 3 more', 'Me 4 mine', 'Me 5 more']);
});

test('a peer cannot stop a restarted node from republishing a message by advertising rumors that it never sends', () => {
  const node = recoveringNode().wait(200).publish('mine');
  for (let i = 0; i < 100; i++)
    node.receive(a, courseVector('Me', 2 ** 32 - 1), rumor('Me', 1, 'x'), rumor('Me', 2, 'y')).wait(100);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 mine']);
});

test('a restarted node republishes a message at most once, even after repeated ID collisions', () => {
  const node = recoveringNode().wait(200).publish('mine');
  for (let id = 1; id < 50; id++) node.receive(a, courseVector('Me', id + 1), rumor('Me', id, 'x')).wait(300);
  expect(node.log.filter((entry) => entry.endsWith(' mine'))).toHaveLength(2);
});

test("a rumor forged in a node's name does not make the node republish a message long after startup", () => {
  const node = recoveringNode().receive(a, courseVector()).wait(10_000).publish('mine');
  node.receive(a, rumor('Me', 2, 'forged')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 forged']);
  expect(node.publish('next').log.at(-1)).toBe('Me 3 next');
});

test("a rumor forged in a node's name does not make the node republish once a configured peer has confirmed that no IDs were in use", () => {
  const node = recoveringNode().wait(200).publish('mine').receive(a, courseVector());
  node.receive(a, rumor('Me', 2, 'forged')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 forged']);
});

test('a restarted node does not accept an empty Status packet from a discovered peer as proof that its rumor IDs are unused', () => {
  const node = recoveringNode().wait(200).publish('mine').receive(peer(9), courseVector());
  node.receive(a, rumor('Me', 1, 'x')).wait(10_000);
  expect(node.log).toEqual(['Me 1 mine', 'Me 2 mine']);
});

test('a rumor with a known ID and a different payload is dropped with reason collision', () => {
  const node = new CourseHarness().receive(a, rumor('Ann', 1, 'x'), rumor('Ann', 1, 'y'));
  expect(node.takeEvents('dropped')).toMatchObject([{ reason: 'collision', from: a }]);
});

test('a peer cannot prevent a node from publishing by advertising rumors that it never sends', () => {
  const node = recoveringNode();
  for (let i = 0; i < 100; i++) node.receive(a, courseVector('Me', 2 ** 32 - 1)).wait(100);
  expect(node.node.isSettled).toBe(true);
  expect(node.publish('x').log).toEqual(['Me 1 x']);
});

describe('a restarted node whose earlier rumors return slowly', () => {
  const COUNT = 20;

  /** Delivers one earlier rumor every three seconds, so that the recovery takes a minute. */
  function returnRumors(node: NodeHarness, firstId: number, beforeEach?: () => void): NodeHarness {
    for (let id = firstId; id <= COUNT; id++) {
      node.receive(a, courseVector('Me', COUNT + 1)).wait(3_000);
      beforeEach?.();
      node.receive(a, rumor('Me', id, 'earlier'));
    }
    return node.wait(200);
  }

  test('assigns no ID until it has all the rumors that its peer has reported', () => {
    const node = recoveringNode();
    returnRumors(node, 1, () => expect(node.node.isSettled).toBe(false));
    expect(node.node.isSettled).toBe(true);
    expect(node.publish('new').log.at(-1)).toBe(`Me ${COUNT + 1} new`);
  });

  test('republishes a message only after it has all the rumors that its peer has reported', () => {
    const node = returnRumors(recoveringNode().wait(200).publish('mine'), 2);
    expect(node.log.filter((entry) => entry.endsWith('mine'))).toEqual(['Me 1 mine', `Me ${COUNT + 1} mine`]);
  });

  test('republishes a message that it published after the recovery had stalled', () => {
    const node = recoveringNode()
      .receive(a, courseVector('Me', COUNT + 1))
      .wait(10_000)
      .publish('mine');
    expect(returnRumors(node, 2).log.at(-1)).toBe(`Me ${COUNT + 1} mine`);
  });

  test('keeps waiting during a pause that precedes the first Status', () => {
    const node = recoveringNode()
      .receive(a, rumor('Me', 1, 'earlier'))
      .wait(2_000);
    expect(node.node.isSettled).toBe(false);
    expect(node.receive(a, courseVector('Me', 2)).node.isSettled).toBe(true);
  });

  test('reports no name conflict', () => {
    expect(returnRumors(recoveringNode(), 1).takeEvents('name-conflict')).toEqual([]);
  });

  test('stops waiting if a running node with the same name stays ahead', () => {
    const node = recoveringNode();
    for (let id = 1; id <= 100; id++)
      node.receive(a, courseVector('Me', id + 5), rumor('Me', id, 'not mine')).wait(100);
    expect(node.node.isSettled).toBe(true);
  });
});

describe('a restarted node with extensions', () => {
  const extendedNode = () => new CourseHarness({ peers: [a, b], settings: { idRecoveryTimeout: 200, extensions: 1 } });
  const partialStatus = (name: string, nextId: number) =>
    status([want(name, nextId)], LISTED_ORIGINS, DEFAULT_CAPABILITIES);
  const offer = (firstId: number, nextId: number, holes?: { wantedId: number }) =>
    historyPacket('offer', [{ origin: 'Me', firstId, nextId, publishedAt: undefined, ...holes }], DEFAULT_CAPABILITIES);

  test('does not conclude from a partial Status that its IDs are unused', () => {
    const node = extendedNode().receive(a, partialStatus('Ann', 1));
    expect(node.node.isSettled).toBe(false);
    node
      .wait(200)
      .publish('mine')
      .receive(a, rumor('Me', 1, 'x'));
    expect(node.wait(200).log).toEqual(['Me 1 mine', 'Me 2 mine']);
  });

  test('accepts a report of earlier rumors long after a partial Status without its name', () => {
    const node = extendedNode().receive(a, partialStatus('Ann', 1)).wait(10_000);
    node.receive(a, courseVector('Me', 2)).publish('mine');
    expect(node.receive(a, rumor('Me', 1, 'x')).wait(200).log).toEqual(['Me 1 mine', 'Me 2 mine']);
  });

  test.each([
    ['reported', courseVector('Me', 3)],
    ['returned', rumor('Me', 1, 'x')],
  ])('ignores an empty Status from one peer after another peer has %s an earlier rumor', (_verb, evidence) => {
    const node = extendedNode().wait(200).publish('mine').receive(a, evidence).receive(b, courseVector());
    expect(node.receive(a, rumor('Me', 2, 'y')).wait(200).log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 mine']);
  });

  test('asks for its earlier rumors if they stop arriving after the first report', () => {
    const node = extendedNode().receive(a, rumor('Me', 1, 'x'), partialStatus('Me', 3));
    const queries = node.clear().wait(1_000).takePackets('history');
    expect(queries).toMatchObject([{ packet: { history: { kind: 'query', ranges: [{ firstId: 2 }] } } }]);
  });

  test('asks for its earlier rumors and keeps waiting if a peer first offers other origins', () => {
    const ranges = [{ origin: 'Ann', firstId: 5, nextId: 9, publishedAt: undefined }];
    const node = extendedNode().receive(a, historyPacket('offer', ranges, DEFAULT_CAPABILITIES));
    expect(node.takePackets('history').map(({ packet }) => packet.history)).toContainEqual(
      expect.objectContaining({ kind: 'query', ranges: [expect.objectContaining({ origin: 'Me' })] }),
    );
    expect(node.wait(500).node.isSettled).toBe(false);
  });

  test('polls a peer whose offer may end at a hole', () => {
    const node = extendedNode().receive(a, offer(1, 4, { wantedId: 1 }));
    expect(node.takePackets('poll')).toMatchObject([{ packet: { status: { want: [want('Me', 1)] } }, to: a }]);
  });

  test('stays unconfirmed if a late report shows more earlier rumors', () => {
    const node = extendedNode().wait(200).publish('mine').receive(a, courseVector('Me', 2)).wait(6_000);
    node.receive(b, courseVector('Me', 3), rumor('Me', 2, 'y'));
    expect(node.wait(200).log).toEqual(['Me 1 mine', 'Me 2 y', 'Me 3 mine']);
  });

  test('republishes after a gap, and not into it, if idRecoveryTimeout is 0', () => {
    const node = new CourseHarness({ peers: [a], settings: { extensions: 1 } }).publish('mine');
    const range = { origin: 'Me', firstId: 5, nextId: 5, publishedAt: undefined, wantedId: 2 };
    node.receive(a, offer(5, 5, { wantedId: 2 })).wait(10);
    node.receive(a, historyPacket('start', [range], DEFAULT_CAPABILITIES)).wait(10_000);
    expect(node.nextId('Me')).toBe(6);
  });

  test('keeps waiting for discarded earlier rumors after a late report', () => {
    const node = extendedNode().receive(a, courseVector('Me', 3)).wait(3_000);
    node.receive(a, rumor('Me', 1, 'x')).wait(3_000);
    node.receive(a, rumor('Me', 2, 'y'), offer(5, 9, { wantedId: 3 }), courseVector('Me', 9));
    expect(node.wait(300).node.isSettled).toBe(false);
  });

  test('stops waiting if a peer keeps discarding rumors of a running node with the same name', () => {
    const node = extendedNode().receive(a, courseVector('Me', 2));
    for (let id = 1; id <= 200; id++)
      node.receive(a, offer(id + 1, id + 5, { wantedId: id }), rumor('Me', id, 'not mine')).wait(100);
    expect(node.node.isSettled).toBe(true);
  });

  test('challenges an unknown peer whose first packet is a checkpoint', () => {
    const node = new CourseHarness({ settings: { extensions: 1, amplificationLimit: 10 } });
    node.receive(a, { kind: 'checkpoint', number: 1, entries: [] });
    expect(node.takePackets('challenge')).toHaveLength(1);
  });

  test('sends a checkpoint in time to a peer that restarts again while its earlier rumors are in flight', () => {
    const node = extendedNode().receive(a, courseVector());
    node.receive(b, rumor('Ann', 1, 'earlier'));
    const afterRestart = { ...courseVector(), capabilities: STANDARD_CAPABILITIES };
    node.receive(a, afterRestart).wait(1_700).clear();
    node.receive(a, afterRestart, { kind: 'capabilityQuery', status: afterRestart });
    node.wait(node.node.settings.idRecoveryTimeout / 2);
    expect(node.takePackets('checkpoint').map(({ to }) => to)).toContain(a);
  });

  test('sends a checkpoint at once to a peer that restarts with only some of its own rumors', () => {
    const vector = (nextId: number) => ({ ...courseVector('Ann', nextId), capabilities: DEFAULT_CAPABILITIES });
    const node = extendedNode().receive(a, { kind: 'introduction', name: 'Ann', wantsName: false, content: vector(1) });
    node.receive(a, rumor('Ann', 1, 'x'), rumor('Ann', 2, 'y'), vector(3)).wait(10_000);
    node.receive(a, vector(2)).wait(1_700).clear();
    expect(node.receive(a, vector(2)).takePackets('checkpoint')).toMatchObject([{ to: a }]);
  });

  test('keeps waiting for discarded earlier rumors although another peer has none', () => {
    const node = extendedNode().receive(a, offer(5, 9, { wantedId: 1 }));
    expect(node.receive(b, courseVector()).node.isSettled).toBe(false);
  });
});

describe('name conflict detection', () => {
  const hasNameConflict = (node: NodeHarness) => node.takeEvents('name-conflict').length > 0;

  test("a node reports a name conflict if it receives another node's rumor under its own name long after first hearing from a peer", () => {
    const node = recoveringNode().receive(a, courseVector()).publish('mine').wait(3_000);
    expect(hasNameConflict(node.receive(a, rumor('Me', 2, 'not mine')))).toBe(true);
    expect(hasNameConflict(node.receive(a, rumor('Me', 1, 'not mine either')))).toBe(true);
  });

  test('a node reports no name conflict for rumors under its own name that arrive soon after it first hears from a peer', () => {
    const node = recoveringNode().wait(60_000).publish('mine').receive(a, courseVector('Me', 21));
    for (let id = 1; id <= 20; id++) node.wait(1_000).receive(a, rumor('Me', id, 'earlier'));
    expect(hasNameConflict(node)).toBe(false);
  });

  test('a node reports a name conflict if unknown rumors under its own name keep arriving for more than 30 s', () => {
    const node = recoveringNode().receive(a, courseVector()).publish('mine');
    for (let id = 2; id <= 40; id++) node.wait(1_000).receive(a, rumor('Me', id, 'not mine'));
    expect(hasNameConflict(node)).toBe(true);
  });
});

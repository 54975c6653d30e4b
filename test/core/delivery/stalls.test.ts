import { describe, expect, test } from 'vitest';
import { STALL_TIMEOUT_MS, type Stall } from '../../../src/core/delivery/stall-detector.js';
import { historyPacket, type Packet, STANDARD_CAPABILITIES } from '../../../src/core/protocol/packet.js';
import { StallLogger } from '../../../src/node/logging/stall-logger.js';
import { CourseHarness, NodeHarness, originOf, peer, rumorFrom, vector } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
const SECONDS = STALL_TIMEOUT_MS / 1_000;

/** Delivers packets from peer `a` once per second. */
function repeat(harness: NodeHarness, seconds: number, packets: (second: number) => Packet[]): NodeHarness {
  for (let second = 0; second < seconds; second++) harness.receive(a, ...packets(second)).wait(1_000);
  return harness;
}

function stalled(): NodeHarness {
  return repeat(new NodeHarness({ peers: [a, b] }), SECONDS + 1, () => [vector('Ann', 4)]);
}

describe('stalled replication', () => {
  test('a node reports the origin and the peer once it has stayed behind without progress', () => {
    const harness = repeat(new NodeHarness({ peers: [a] }), SECONDS - 1, () => [vector('Ann', 4)]);
    expect(harness.node.listStalls()).toEqual([]);
    expect(repeat(harness, 2, () => [vector('Ann', 4)]).node.listStalls()).toEqual([
      { origin: originOf('Ann'), peer: a, nextId: 1, peerNextId: 4, since: 0, cause: 'not-received' },
    ]);
  });

  test('a stall ends with progress from any peer, with the loss of the lead, and with the removal of the peer', () => {
    expect(
      stalled()
        .receive(b, rumorFrom('Ann', 1, 'x'))
        .node.listStalls(),
    ).toEqual([]);
    expect(stalled().receive(a, vector('Ann', 1)).node.listStalls()).toEqual([]);
    expect(stalled().run((node) => node.removePeer(a) && node.listStalls())).toEqual([]);
    expect(stalled().wait(121_000).node.listStalls()).toEqual([]);
  });

  test('later rumors and traffic from other origins do not hide a stall', () => {
    const harness = repeat(new NodeHarness({ peers: [a] }), SECONDS + 1, (second) => [
      vector('Ann', second + 3, 'Bob', second + 2),
      rumorFrom('Ann', second + 2, 'x'),
      rumorFrom('Bob', second + 1, 'x'),
    ]);
    expect(harness.node.listStalls()).toMatchObject([{ origin: originOf('Ann'), nextId: 1 }]);
  });

  test('an origin on which the peer always stays slightly ahead does not hide a stall', () => {
    const harness = repeat(new NodeHarness({ peers: [a] }), SECONDS + 1, (second) => [
      vector('Ann', 4, 'Bob', second + 3),
      rumorFrom('Bob', second + 1, 'x'),
    ]);
    expect(harness.node.listStalls()).toMatchObject([{ origin: originOf('Ann'), cause: 'not-received' }]);
  });

  test('a peer that no longer lists an origin causes no stall', () => {
    const harness = new NodeHarness({ peers: [a] }).receive(a, vector('Ann', 4));
    expect(repeat(harness, SECONDS + 1, () => [vector()]).node.listStalls()).toEqual([]);
  });

  test('a rumor that is dropped as too far ahead is not reported as the cause', () => {
    const harness = stalled().receive(a, rumorFrom('Ann', 1_000_000, 'x'));
    expect(harness.takeEvents('dropped')).toMatchObject([{ reason: 'out-of-window' }]);
    expect(harness.node.listStalls()).toMatchObject([{ cause: 'not-received' }]);
  });

  test('an origin that waits behind a slow catch-up is not stalled', () => {
    const harness = repeat(new NodeHarness({ peers: [a] }), 3 * SECONDS, (second) => [
      vector('Ann', 1_000, 'Bob', 2),
      rumorFrom('Ann', second + 1, 'x'),
    ]);
    expect(harness.node.listStalls()).toEqual([]);
  });

  test('a peer that was ahead is reported as the cause when it becomes unreachable', () => {
    const harness = new NodeHarness({ peers: [a] }).receive(a, vector('Ann', 4)).publish('x').wait(STALL_TIMEOUT_MS);
    expect(harness.node.listStalls()).toMatchObject([{ origin: originOf('Ann'), cause: 'peer-unreachable' }]);
  });

  test('in the course mode, a node names discarded history as the cause if it may not skip on the word of a discovered peer', () => {
    const range = { origin: 'Ann', firstId: 5, nextId: 9, publishedAt: undefined };
    const harness = repeat(new CourseHarness({ settings: { extensions: 1 } }), SECONDS + 1, () => [
      historyPacket('offer', [range], STANDARD_CAPABILITIES),
    ]);
    expect(harness.node.listStalls()).toMatchObject([{ origin: 'Ann', peerNextId: 9, cause: 'history-unavailable' }]);
  });

  test('a peer that makes up origins fills only its own share of the sample', () => {
    const forged = Array.from({ length: 500 }, (_, at) => [`fake${at}`, 2]).flat();
    const harness = new NodeHarness({ peers: [a, b] });
    for (let second = 0; second <= SECONDS; second++)
      harness
        .receive(b, vector(...forged))
        .receive(a, vector('Ann', 2))
        .wait(1_000);
    const origins = harness.node.listStalls().map(({ origin }) => origin);
    expect(origins).toHaveLength(65);
    expect(origins).toContain(originOf('Ann'));
  });

  test('the log reports each stall once, limits the warnings per minute, and reports the end of a stall', () => {
    const [stall] = stalled().node.listStalls() as [Stall];
    let stalls = [stall];
    const lines: string[] = [];
    const logger = new StallLogger(
      () => stalls,
      (level, message) => void lines.push(`${level} ${message}`),
    );
    logger.check(20_000);
    logger.check(25_000);
    stalls = [];
    logger.check(30_000);
    expect(lines).toEqual([
      expect.stringMatching(
        /^warn replication of "Ann" has stalled: message 1 .* 20 s, although 10.0.0.1:1 .* cause: /,
      ),
      'info replication of "Ann" is no longer stalled',
    ]);
    stalls = Array.from({ length: 50 }, (_, at) => ({ ...stall, origin: `n${at}` }));
    logger.check(35_000);
    logger.check(40_000);
    expect(lines.filter((line) => line.startsWith('warn'))).toHaveLength(5);
    logger.check(100_000);
    expect(lines.filter((line) => line.startsWith('warn'))).toHaveLength(10);
  });
});

test('a catch-up that has timed out on an idle node does not cover a later message', () => {
  const node = new NodeHarness({ peers: [peer(1)] });
  const catchUp = node.node.observeCatchUp(0);
  node.now = 60_000;
  expect(catchUp.findEnd(node.now)).toBe(0);
  expect(catchUp.findEnd(node.publish('x').now)).toBe(0);
});

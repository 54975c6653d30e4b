// Conformance checks for dissemination: the coin flips of rumor mongering, anti-entropy, and broadcast in simple mode
// (sections G, A and S of docs/reference/protocol.md).
//
// The checks see heads only if the rumor reaches another peer. With seven peers, that has probability 1/2 for most
// nodes, 6/13 for a node that can draw the same peer again, and 5/12 for a node that skips the rumor's sender, which is
// allowed because the sender has the rumor (L8). The probabilities of false alarms in this file apply to one attempt,
// and assume 5/12 unless they mention a fair coin.
import { rumor, type Status, simple, status, want } from '../../../core/protocol/packet.js';
import { LONG_TEXT, SHORTEST_ACK_TIMEOUT_MS } from '../fixtures.js';
import {
  type Check,
  getNextId,
  type Harness,
  SCRIPTED_PEER_COUNT,
  type ScriptedPeer,
  SETTLE_TIME_MS,
} from '../harness/harness.js';
import { SyncedPeers } from '../harness/synced-peers.js';
import {
  createFailedPrerequisiteError,
  InconclusiveError,
  type Requirement,
  timingViolation,
  ViolationError,
} from '../requirement.js';

/** Maximum number of flips to wait for heads. A correct node shows none with a probability below 3 · 10^-6. */
const MAX_CONSECUTIVE_TAILS = 24;
/** Maximum plausible number of transmissions of one rumor. A fair coin exceeds it with probability 2^-40. */
const MAX_TRANSMISSIONS = 40;
/**
 * Period of silence after which the next rumor is sent, in milliseconds. Without a pause, a concurrent node could handle
 * the next rumor before the last acknowledgment, which would then be out of sync.
 */
const RUMOR_PAUSE_MS = 50;

/**
 * Parameters of the sequential test of the coin. After n flips, the coin is biased if the fraction of heads differs from
 * 1/2 by more than `maxDeviation` / √n. The test usually ends much earlier, as soon as `minFlips` flips are within
 * `fairDeviation` of 1/2. Summed over all sequences of flips, the probability of a false alarm is 2 · 10^-9 for a fair
 * coin, 6 · 10^-7 for 6/13 and 3.3 · 10^-4 for 5/12. The test detects 1/4 or 3/4 in about 99 of 100 attempts.
 */
const COIN_TEST = { minFlips: 100, maxFlips: 300, fairDeviation: 0.07, maxDeviation: 3.2 } as const;

/**
 * Checks the first coin flip of each rumor, one rumor at a time. The node has many peers, so that it hardly matters
 * whether the node can draw the same peer again or skips a peer that has the rumor (L8).
 */
const coinFlipCheck: Check = {
  requirements: {
    G12: 'A node must flip a fair coin when a rumor is acknowledged, and forward that rumor to another peer only on heads.',
  },
  setup: { configuredPeers: SCRIPTED_PEER_COUNT },
  async run(harness) {
    let vector = status([]);
    let lastId = 0;
    /** Sends the next rumor, and returns whether it reaches a second peer before the node is silent for `quiet` ms. */
    const flip = async (quiet: number): Promise<boolean> => {
      const id = ++lastId;
      const syncedPeers = new SyncedPeers(harness, vector);
      const first = await syncedPeers.spread(rumor('Ann', id, `text ${id}`));
      const copies = () => syncedPeers.deliveries.filter(({ rumor }) => rumor.origin === 'Ann' && rumor.id === id);
      const isEndless = () => copies().length > MAX_TRANSMISSIONS;
      await syncedPeers.waitUntilQuiet(quiet, harness.deadlines.reply, isEndless);
      if (isEndless())
        throw new ViolationError(
          'G12',
          'some coin flips to come up tails, so that mongering stops',
          `rumor ${id} was sent more than ${MAX_TRANSMISSIONS} times`,
        );
      vector = syncedPeers.vector();
      return copies().some(({ peer }) => peer !== first);
    };

    // A late copy may come from a node that wrongly flips again on timeout, which the check of one flip per rumor and
    // peer (G13) reports. Only prompt copies therefore count as evidence of too many heads. A late copy may also come
    // from a slow node, so all copies count when testing for too few heads.
    let promptHeads = 0;
    for (let flips = 1; flips <= COIN_TEST.maxFlips; flips++) {
      if (await flip(RUMOR_PAUSE_MS)) promptHeads++;
      if (flips < COIN_TEST.minFlips) continue;
      const allHeads = countRumorsWithSeveralRecipients(harness);
      const deviation = Math.max(promptHeads / flips - 0.5, 0.5 - allHeads / flips);
      if (deviation <= COIN_TEST.fairDeviation) break;
      if (deviation > COIN_TEST.maxDeviation / Math.sqrt(flips))
        throw timingViolation(
          'G12',
          'about half of the acknowledged rumors to be sent to another peer',
          harness.deadlines.profile.ack,
          `${promptHeads > flips / 2 ? promptHeads : allHeads} of ${flips} rumors were sent to another peer`,
        );
    }

    // The test above can pass on late copies alone. Those may come from a node that flips only on timeout, or that
    // forwards an earlier rumor on heads, so also require one rumor that is forwarded promptly.
    for (let tails = 0; !(await flip(getQuietPeriod(harness)));)
      if (++tails === MAX_CONSECUTIVE_TAILS)
        throw timingViolation(
          'G12',
          `at least one of ${MAX_CONSECUTIVE_TAILS} rumors to be sent to another peer as soon as that rumor is acknowledged`,
          harness.deadlines.profile.ack,
        );
  },
};

/** Returns how many of Ann's rumors the node has sent to more than one peer. */
function countRumorsWithSeveralRecipients({ peers }: Harness): number {
  const firstRecipients = new Map<number, ScriptedPeer>();
  const ids = new Set<number>();
  for (const peer of peers)
    for (const { id } of peer.rumors().filter(({ origin }) => origin === 'Ann')) {
      if (!firstRecipients.has(id)) firstRecipients.set(id, peer);
      if (firstRecipients.get(id) !== peer) ids.add(id);
    }
  return ids.size;
}

/**
 * Parameters of the check for early coin flips. A node that flips too early forwards about half of the rumors, and a
 * correct node forwards none, so chance causes no false alarm. Fewer than `minForwarded` early copies are tolerated,
 * because the node or the checker may stall. The check ends after half of the rumors if there has been no early copy.
 */
const EARLY_FLIP_TEST = { rumors: 24, minForwarded: 5 } as const;

/**
 * Checks that the node does not flip the coin while a rumor is unacknowledged. The recipient responds with a Status
 * that omits the rumor, and the other peers report that they have the rumor. Neither Status is an acknowledgment, which
 * must come from the recipient and include the rumor (G6).
 */
const earlyFlipCheck: Check = {
  requirements: {
    G13: 'A node must not flip the coin before the recipient has acknowledged the rumor or the timeout has expired.',
  },
  async run(harness) {
    const peers = getConfiguredPeers(harness);
    const timeout = Math.min(harness.deadlines.profile.ack, SHORTEST_ACK_TIMEOUT_MS);
    let vector = status([]);
    let forwarded = 0;
    for (let count = 1; count <= EARLY_FLIP_TEST.rumors / (forwarded === 0 ? 2 : 1); count++) {
      for (const peer of peers) peer.onPacket = undefined;
      const sent = rumor(`Ann${count}`, 1, `text ${count}`);
      const recipients = () => peers.filter((peer) => peer.rumors().some(({ origin }) => origin === sent.origin));
      harness.peer(0).send(sent);
      const recipient = await harness.waitFor(() => recipients()[0], harness.deadlines.afterAckTimeout);
      if (recipient === undefined) throw createFailedPrerequisiteError('G3');
      const withRumor = status([...vector.want, want(sent.origin, 2)]);
      for (const peer of peers) peer.send(peer === recipient ? vector : withRumor);
      await harness.wait(timeout / 10);
      if (recipients().length > 1 && ++forwarded === EARLY_FLIP_TEST.minForwarded)
        throw timingViolation(
          'G13',
          'a rumor to be sent to another peer only after a Status from its recipient covers the rumor, or after the timeout',
          timeout,
          `${forwarded} of ${count} unacknowledged rumors were sent to another peer within ${timeout / 10} ms`,
        );
      const syncedPeers = new SyncedPeers(harness, withRumor);
      for (const peer of recipients()) peer.send(withRumor);
      await syncedPeers.expectQuiet(RUMOR_PAUSE_MS);
      vector = syncedPeers.vector();
    }
  },
};

/**
 * Number of acknowledged rumors in the check that a node flips the coin only once per rumor and peer (G13). A node that
 * flips the coin again on timeout forwards about half of them.
 */
const ACKED_RUMOR_COUNT = 14;

const singleFlipCheck: Check = {
  requirements: {
    G13: 'A node must not flip the coin again when the timeout of an acknowledged rumor expires.',
  },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    for (let id = 1; id <= ACKED_RUMOR_COUNT; id++) await syncedPeers.spread(rumor('Ann', id, `text ${id}`));
    await syncedPeers.expectQuiet(getQuietPeriod(harness));
    await expectNoMoreRumors(harness, syncedPeers, 'G13');
  },
};

/**
 * Verifies that the node stays quiet past the acknowledgment timeout. The caller has acknowledged every rumor and
 * waited for the coin flips, so further rumors mean that the node missed the acknowledgments.
 */
async function expectNoMoreRumors(harness: Harness, syncedPeers: SyncedPeers, requirement: Requirement): Promise<void> {
  const before = syncedPeers.deliveries.length;
  await harness.wait(harness.deadlines.profile.ack * 1.5 + SETTLE_TIME_MS);
  const late = syncedPeers.deliveries.length - before;
  if (late >= MIN_LATE_RUMORS)
    throw timingViolation(
      requirement,
      'no acknowledged rumor to be forwarded when the acknowledgment timeout expires',
      harness.deadlines.profile.ack,
      `${late} rumors were forwarded`,
    );
}

/**
 * Returns the period of silence after which all coin flips are assumed to be done, in milliseconds. The period is well
 * below the acknowledgment timeout.
 */
function getQuietPeriod({ deadlines }: Harness): number {
  return Math.min(300, deadlines.profile.ack / 4);
}
/**
 * Minimum number of late rumors that counts as a violation. A single late rumor may be due to a delayed acknowledgment.
 * Chance causes no false alarm, because a correct node has no coin left to flip.
 */
const MIN_LATE_RUMORS = 2;

/**
 * Number of rumors to send in the check that one Status acknowledges all the rumors that it covers (G6). If a node
 * wrongly treats them as unacknowledged, it forwards about half of them.
 */
const BATCH_RUMOR_COUNT = 24;

const cumulativeAckCheck: Check = {
  requirements: { G6: 'A node must treat a Status as an acknowledgment of all rumors that it covers.' },
  // A node may stop sending to a peer that has 8 unacknowledged rumors (L2). With this many peers, the rumors usually
  // spread widely enough to stay within that limit.
  setup: { configuredPeers: SCRIPTED_PEER_COUNT },
  async run(harness) {
    const sender = harness.peer(0);
    for (let id = 1; id <= BATCH_RUMOR_COUNT; id++) sender.send(rumor('Ann', id, `text ${id}`));
    const coversAll = (reply: Status) => getNextId(reply, 'Ann') > BATCH_RUMOR_COUNT;
    if ((await harness.waitFor(() => sender.statuses().find(coversAll))) === undefined)
      throw harness.createMissingAckError(sender, 0);
    const arrived = () => harness.peers.reduce((sum, peer) => sum + peer.rumors().length, 0);
    await harness.waitFor(() => arrived() >= BATCH_RUMOR_COUNT, harness.deadlines.profile.ack / 2);
    if (arrived() < BATCH_RUMOR_COUNT / 2) throw createFailedPrerequisiteError('G3');
    const syncedPeers = new SyncedPeers(harness, status([want('Ann', BATCH_RUMOR_COUNT + 1)]));
    for (const peer of harness.peers) peer.send(syncedPeers.vector());
    await syncedPeers.expectQuiet(getQuietPeriod(harness));
    await expectNoMoreRumors(harness, syncedPeers, 'G6');
  },
};

/**
 * Number of rumors left unacknowledged to check that a node flips the coin on timeout (G7). A correct node fails an
 * attempt if none of them reaches another peer, which has probability (7/12)^16 < 2 · 10^-4.
 */
const UNACKED_RUMOR_COUNT = 16;

const ackTimeoutCheck: Check = {
  requirements: { G7: 'A node must flip the coin when the acknowledgment of a rumor times out.' },
  setup: { configuredPeers: SCRIPTED_PEER_COUNT },
  async run(harness) {
    for (let id = 1; id <= UNACKED_RUMOR_COUNT; id++) harness.peer(0).send(rumor('Ann', id, `text ${id}`));
    const listRumors = (peer: ScriptedPeer) => [...new Set(peer.rumors().map(({ origin, id }) => `${origin} ${id}`))];
    const sent = () => harness.peers.flatMap(listRumors);
    const wasForwarded = () => new Set(sent()).size < sent().length;
    // A node may send rumors one at a time, each after the previous rumor times out. Keep waiting while it makes
    // progress.
    for (let count = -1; !wasForwarded() && count < sent().length;) {
      count = sent().length;
      await harness.waitFor(() => sent().length > count, harness.deadlines.afterAckTimeout);
    }
    const expected = `at least one of ${UNACKED_RUMOR_COUNT} unacknowledged rumors to be sent to another peer`;
    if (!wasForwarded()) throw timingViolation('G7', expected, harness.deadlines.afterAckTimeout);
  },
};

const antiEntropyIntervalCheck: Check = {
  requirements: {
    A1: 'A node must send its Status to a random peer once per anti-entropy interval.',
    A2: 'A node must continue anti-entropy while it handles other traffic.',
  },
  setup: { configuredPeers: 1 },
  async run(harness) {
    const only = harness.peer(0);
    const { deadlines } = harness;
    await harness.expect(
      'A1',
      ['an unsolicited Status', status([])],
      () => only.statuses().length > 0,
      deadlines.afterPeriods(1),
    );
    harness.markPassed('A1');
    await harness.sendAndAwaitAck(only, rumor('Ann', 1, 'something else'));
    await harness.wait(deadlines.profile.ack / 4);
    const mark = only.received.length;
    await harness.expect(
      'A2',
      ['two more unsolicited Status packets', status([want('Ann', 2)])],
      () => only.statuses(mark).length >= 2,
      deadlines.afterPeriods(2),
    );
  },
};

const antiEntropyReplyCheck: Check = {
  requirements: { A3: 'A node must handle a reply to its anti-entropy Status like any other Status.' },
  setup: { configuredPeers: 1 },
  async run(harness) {
    const only = harness.peer(0);
    await harness.sendAndAwaitAck(only, rumor('Ann', 1, 'hello'));
    const mark = only.received.length;
    const { deadlines } = harness;
    if ((await harness.waitFor(() => only.statuses(mark)[0], deadlines.afterPeriods(1))) === undefined)
      throw new InconclusiveError('the node sent no anti-entropy Status');
    // A node may forward a rumor back to its sender (G3), and then does not resend it to that peer until the
    // acknowledgment times out (G8). Keep requesting the rumor until that timeout has passed.
    for (const end = harness.now + deadlines.afterAckTimeout; harness.now < end;) {
      // The Status names the origin, so that this check does not fail a node that mishandles an omitted origin (G9) or
      // an empty Status (G16).
      only.send(status([want('Ann', 1)]));
      if (await harness.waitFor(() => only.rumors(mark).length > 0, SHORTEST_ACK_TIMEOUT_MS / 2)) return;
    }
    const expected = ['the rumor that the peer reported as missing', rumor('Ann', 1, 'hello')] as const;
    throw timingViolation('A3', expected, deadlines.afterAckTimeout);
  },
};

const simpleBroadcastCheck: Check = {
  requirements: {
    S1: 'A node must send each client message to all peers in simple mode, with its own name and address.',
  },
  setup: { simple: true },
  async run(harness) {
    await harness.runClient({ text: 'hello' });
    for (const peer of getConfiguredPeers(harness)) {
      const expected = ['a SimpleMessage sent to every peer', simple(harness.name, harness.address, 'hello')] as const;
      const received = await harness.expect('S1', expected, () => peer.packetsOf('simple')[0]);
      const isCorrect =
        received.originalName === harness.name &&
        received.relayPeerAddr === harness.address &&
        received.contents === 'hello';
      if (!isCorrect) throw new ViolationError('S1', expected);
    }
  },
};

const simpleForwardingCheck: Check = {
  requirements: {
    S2: 'A node must forward a SimpleMessage to all peers except the sender, with relay_peer_addr set to its own address.',
    S3: 'A node must not forward a SimpleMessage that it originated.',
  },
  setup: { simple: true },
  async run(harness) {
    const [a, b, c] = getConfiguredPeers(harness);
    a.send(simple(harness.name, a.address, 'looped back'));
    a.send(simple('Ann', a.address, LONG_TEXT));
    for (const peer of [b, c]) {
      const forwarded = () => peer.packetsOf('simple').find(({ contents }) => contents === LONG_TEXT);
      const message = simple('Ann', harness.address, LONG_TEXT);
      const received = await harness.expect(
        'S2',
        ['the message forwarded to every peer except the sender', message],
        forwarded,
      );
      if (received.relayPeerAddr !== harness.address)
        throw new ViolationError('S2', ["the node's own address as relay_peer_addr", message], received.relayPeerAddr);
      if (received.originalName !== 'Ann')
        throw new ViolationError('S2', ['an unchanged original_name', message], received.originalName);
    }
    await harness.wait(SETTLE_TIME_MS);
    if (a.packetsOf('simple').some(({ contents }) => contents === LONG_TEXT))
      throw new ViolationError('S2', 'the message not to be sent back to its sender');
    harness.markPassed('S2');
    const isLooping = [a, b, c].some((peer) =>
      peer.packetsOf('simple').some(({ contents }) => contents === 'looped back'),
    );
    if (isLooping) throw new ViolationError('S3', 'the node not to forward its own message');
  },
};

const simpleNoGossipCheck: Check = {
  requirements: {
    S4: 'A node must not send Status packets or route rumors in simple mode, regardless of its other flags.',
  },
  setup: { simple: true, rtimer: 1 },
  async run(harness) {
    await harness.wait(harness.deadlines.profile.antiEntropy * 2 + 1_000);
    // A forwarded message shows that the node was running, so that its silence counts as evidence.
    const [a, b] = getConfiguredPeers(harness);
    a.send(simple('Ann', a.address, 'hello'));
    const forwarded = await harness.waitFor(() => b.packetsOf('simple')[0]);
    const others = getConfiguredPeers(harness).flatMap((peer) =>
      peer.packets().filter(({ kind }) => kind !== 'simple'),
    );
    if (others.length > 0) throw new ViolationError('S4', 'only SimpleMessage packets');
    if (forwarded === undefined) throw new InconclusiveError('the node does not forward simple messages');
  },
};

const simpleDropsRumorsCheck: Check = {
  requirements: { S5: 'A node must drop all packets except SimpleMessages in simple mode.' },
  setup: { simple: true },
  async run(harness) {
    const [a, b] = getConfiguredPeers(harness);
    a.send(rumor('Ann', 1, 'a rumor'));
    a.send(simple('Ann', a.address, 'hello'));
    const forwarded = await harness.waitFor(() => b.packetsOf('simple')[0]);
    if (forwarded === undefined) throw new InconclusiveError('the node does not forward simple messages');
    await harness.wait(SETTLE_TIME_MS);
    if (getConfiguredPeers(harness).some((peer) => peer.packets().some(({ kind }) => kind !== 'simple')))
      throw new ViolationError('S5', 'the node to drop the rumor');
  },
};

const gossipDropsSimpleCheck: Check = {
  requirements: { S5: 'A node must drop SimpleMessages outside simple mode.' },
  async run(harness) {
    const [a] = getConfiguredPeers(harness);
    a.send(simple('Ann', a.address, 'hello'));
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'x'));
    await harness.wait(SETTLE_TIME_MS);
    if (getConfiguredPeers(harness).some((peer) => peer.packetsOf('simple').length > 0))
      throw new ViolationError('S5', 'the node to drop the SimpleMessage');
  },
};

function getConfiguredPeers(harness: Harness): readonly [ScriptedPeer, ScriptedPeer, ScriptedPeer] {
  return [harness.peer(0), harness.peer(1), harness.peer(2)];
}

export const DISSEMINATION_CHECKS: readonly Check[] = [
  ...[antiEntropyIntervalCheck, antiEntropyReplyCheck],
  ...[coinFlipCheck, earlyFlipCheck, singleFlipCheck, cumulativeAckCheck, ackTimeoutCheck],
  ...[simpleBroadcastCheck, simpleForwardingCheck, simpleNoGossipCheck, simpleDropsRumorsCheck, gossipDropsSimpleCheck],
];

// Conformance checks for the basics of gossip: rumor IDs and origins, version vectors, peer discovery, and the
// responses to rumors and Status packets (sections G, I and P of docs/reference/protocol.md).

import { textOf } from '../../../core/protocol/content.js';
import { isRumor, type Rumor, routeRumor, rumor, type Status, status, want } from '../../../core/protocol/packet.js';
import { LONG_TEXT, SHORTEST_ACK_TIMEOUT_MS } from '../fixtures.js';
import { type Check, getNextId, type Harness, type ScriptedPeer } from '../harness/harness.js';
import { SyncedPeers } from '../harness/synced-peers.js';
import { createFailedPrerequisiteError, InconclusiveError, timingViolation, ViolationError } from '../requirement.js';

const rumorIdCheck: Check = {
  requirements: {
    G1: 'A node must assign consecutive IDs, starting at 1, to its client messages and route rumors.',
  },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const own = () => syncedPeers.deliveries.map(({ rumor }) => rumor).filter(({ origin }) => origin === harness.name);
    for (const text of ['first', 'second', 'third']) {
      await harness.runClient({ text });
      const published = () => own().find((each) => textOf(each) === text);
      // If the first message never appears, the bug may be in the client rather than the node, so the result is
      // inconclusive.
      const seen =
        text === 'first'
          ? await harness.waitFor(published)
          : await harness.expect('G1', `a rumor with the text "${text}"`, published);
      if (seen === undefined) throw new InconclusiveError("the node did not send the client's message as a rumor");
      const expectedId = 1 + Math.max(0, ...own().flatMap(({ id }) => (id < seen.id ? id : [])));
      if (seen.id !== expectedId)
        throw new ViolationError(
          'G1',
          [`ID ${expectedId} for "${text}"`, rumor(harness.name, expectedId, text)],
          `ID ${seen.id}`,
        );
    }
  },
};

const versionVectorCheck: Check = {
  requirements: {
    G2: 'A node must list the next expected ID of every known origin in its Status, and must not list unknown origins.',
  },
  async run(harness) {
    const a = harness.peer(0);
    const mark = a.received.length;
    for (const id of [1, 2, 3]) a.send(rumor('Ann', id, `text ${id}`));
    // Some nodes never acknowledge rumors and reveal their version vector only through anti-entropy, which can go to
    // any peer.
    const isAcknowledged = () =>
      harness.peers.some((peer) => peer.statuses().some((reply) => getNextId(reply, 'Ann') === 4));
    const expected = [
      'a Status with next ID 4 for the origin that sent rumors 1 to 3',
      status([want('Ann', 4)]),
    ] as const;
    await harness.expect('G2', expected, isAcknowledged).catch((error: Error) => {
      throw error instanceof ViolationError && a.statuses(mark).length === 0
        ? createFailedPrerequisiteError('G5')
        : error;
    });
    const unexpected = a
      .statuses(mark)
      .find((reply) => reply.want.some((each) => !['Ann', harness.name].includes(each.identifier)));
    if (unexpected !== undefined)
      throw new ViolationError('G2', 'a Status that lists only origins from which the node has rumors');
  },
};

/**
 * Checks that the node forwards a new rumor to a peer. The peers send no acknowledgments, so no coin flip can occur
 * before the acknowledgment timeout. The node may send some of the rumors back to their sender, but not all of them.
 */
const forwardingCheck: Check = {
  requirements: {
    G3: 'A node must forward each new rumor unchanged to one random peer. It must not always send the rumor back to the sender.',
  },
  async run(harness) {
    const peers = [0, 1, 2].map((number) => harness.peer(number));
    const receivers = new Set<unknown>();
    const isOnlySender = () => receivers.size === 1 && receivers.has(peers[0]);
    for (let id = 1; id <= (isOnlySender() ? MAX_DRAWS : MIN_FORWARDED_RUMORS); id++) {
      const sent = rumor('Ann', id, `${LONG_TEXT} ${id}`);
      harness.peer(0).send(sent);
      const recipients = () =>
        peers.filter((peer) => peer.rumors().some((each) => each.origin === 'Ann' && each.id === id));
      const expected = [`rumor ${id} forwarded to a peer`, sent] as const;
      receivers.add(await harness.expect('G3', expected, () => recipients()[0], harness.deadlines.afterAckTimeout));
      if (id > 1) continue;
      const observationMs = Math.min(harness.deadlines.profile.ack, SHORTEST_ACK_TIMEOUT_MS) / 3;
      await harness.wait(observationMs);
      if (recipients().length > 1)
        throw timingViolation('G3', 'a new rumor to be sent to only one peer', observationMs);
    }
    const texts = peers.flatMap((peer) => peer.rumors().flatMap((each) => (each.origin === 'Ann' ? textOf(each) : [])));
    if (!texts.every((text) => text.startsWith(LONG_TEXT)))
      throw new ViolationError('G3', 'each rumor to be forwarded with its text unchanged');
    if (isOnlySender())
      throw new ViolationError('G3', `at least one of ${MAX_DRAWS} rumors to be sent to a peer other than the sender`);
  },
};

/** Minimum number of rumors in the forwarding check. It is below the limit on rumors in flight to one peer (L2). */
const MIN_FORWARDED_RUMORS = 4;

const randomPeerCheck: Check = {
  requirements: { P6: 'A node must choose peers at random.' },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const drawn = new Set<unknown>();
    for (let id = 1; id <= MAX_DRAWS && drawn.size < 2; id++)
      drawn.add(await syncedPeers.spread(rumor('Ann', id, `text ${id}`)));
    if (drawn.size < 2)
      throw new ViolationError('P6', `the node not to send all ${MAX_DRAWS} rumors to the same peer first`);
  },
};

/**
 * Maximum number of rumors to send when testing that the node picks peers at random. A correct node fails an attempt if
 * it picks the same peer every time, which has a probability of at most 2^-19 in the check of random peer selection
 * (P6), 2^-20 in that of peer discovery (P1) and 3^-20 in that of forwarding (G3).
 */
const MAX_DRAWS = 20;

const orderingCheck: Check = {
  requirements: { G4: 'A node must not accept a rumor until it has all earlier rumors from the same origin.' },
  async run(harness) {
    const a = harness.peer(0);
    a.send(rumor('Ann', 3, 'out of order'));
    // Bob's rumor serves as a marker. A Status that acknowledges it must have been built after Ann's rumor arrived.
    const answer = await harness.sendAndAwaitAck(a, rumor('Bob', 1, 'marker rumor'));
    const expectation = [
      'a Status that does not acknowledge rumor 3 before rumors 1 and 2 have arrived',
      status([want('Bob', 2)]),
    ] as const;
    if (getNextId(answer, 'Ann') !== 1) throw new ViolationError('G4', expectation);
    const mark = a.received.length;
    for (const id of [1, 2, 3]) a.send(rumor('Ann', id, `text ${id}`));
    const inOrder = () => a.statuses(mark).some((reply) => getNextId(reply, 'Ann') === 4);
    await harness.expect('G4', 'a Status with next ID 4 after rumors 1, 2 and 3 arrive in order', inOrder);
  },
};

/**
 * Runs a sequence of requests that each expect a prompt Status reply, and tolerates a node that is still starting.
 *
 * A node may take up to `deadlines.reply` to process its first packet. If its anti-entropy timer fires in the meantime,
 * that Status is mistaken for the reply to the first request. The second request can then time out before the node has
 * finished starting. A sequence that fails during the startup period is therefore repeated once after that period, and
 * only the second result counts.
 */
async function tolerateSlowStart(harness: Harness, runSeries: () => Promise<void>): Promise<void> {
  const startupEnd = harness.now + harness.deadlines.reply;
  try {
    await runSeries();
  } catch (error) {
    if (!(error instanceof ViolationError) || harness.now >= startupEnd) throw error;
    await harness.wait(startupEnd - harness.now);
    await runSeries();
  }
}

/**
 * Maximum number of requests in a series. Anti-entropy is too unlikely to pick the requesting peer this often. Chance
 * can only make a faulty node pass a series, and cannot make a correct node fail.
 */
const MAX_SERIES_LENGTH = 24;

/**
 * Yields a series of requests, each with the deadline for its Status reply, in milliseconds.
 *
 * An anti-entropy Status can be mistaken for a reply, especially if the machine stalls. The series therefore starts
 * over with the first request until the node has sent more replies than anti-entropy can explain.
 */
function* createSeries<T>(harness: Harness, requests: readonly T[]): Generator<readonly [T, deadline: number]> {
  const { reply, promptReply } = harness.deadlines;
  const startedAt = harness.now;
  for (let replies = 0; replies < MAX_SERIES_LENGTH; replies++) {
    if (replies >= requests.length && replies > getMaxAntiEntropyStatuses(harness, startedAt)) return;
    yield [requests[replies % requests.length] as T, replies === 0 ? reply : promptReply];
  }
}

/** Returns the maximum number of Status packets that anti-entropy can have sent to one peer since the time `since`. */
function getMaxAntiEntropyStatuses({ now, deadlines }: Harness, since: number): number {
  return 1 + Math.ceil((now - since) / deadlines.profile.antiEntropy);
}

const acknowledgmentCheck: Check = {
  requirements: { G5: 'A node must acknowledge every rumor, including duplicates, by sending a Status to the sender.' },
  async run(harness) {
    const a = harness.peer(0);
    let highestId = 0;
    await tolerateSlowStart(harness, async () => {
      // Send three new rumors, then six duplicates.
      const ids = [1, 2, 3, 2, 1, 3, 2, 1, 3].map((offset) => highestId + offset);
      for (const [id, deadline] of createSeries(harness, ids)) {
        const mark = a.received.length;
        a.send(rumor('Ann', id, `text ${id}`));
        highestId = Math.max(highestId, id);
        const expected = ['a Status sent to the sender of the rumor', status([want('Ann', highestId + 1)])] as const;
        await harness.expect('G5', expected, () => a.statuses(mark).length > 0, deadline);
      }
    });
  },
};

const ANN_RUMORS = [1, 2, 3].map((id) => rumor('Ann', id, `text ${id}`));

/** Requests Ann's rumors with a Status, and acknowledges the node's own rumors, which the node may send first. */
function requestRumors(requester: ScriptedPeer, vector: Status['want']): void {
  requester.onPacket = (packet) =>
    isRumor(packet) &&
    packet.origin !== 'Ann' &&
    requester.send(status([...vector, want(packet.origin, packet.id + 1)]));
  requester.send(status(vector));
}

/**
 * Checks that the node sends missing rumors. Each case uses a fresh peer, so that no rumor is in flight to that peer.
 */
const missingRumorsCheck: Check = {
  requirements: {
    G9: "A node must compare version vectors in both directions and detect origins that the peer's Status omits.",
    G10: 'A node must send a peer the rumors that the peer is missing, starting with the lowest ID.',
    G16: 'A node must interpret an empty Status to mean that the peer has no rumors.',
  },
  async run(harness) {
    await new SyncedPeers(harness).preloadRumors(...ANN_RUMORS);
    const cases = [
      ['G16', [], 1],
      ['G16', [], 1], // Repeated because the first response could have been caused by a coin flip.
      ['G10', [want('Ann', 2)], 2],
      ['G9', [want('Bob', 4)], 1],
    ] as const;
    for (const [i, [requirement, vector, first]] of cases.entries()) {
      const requester = harness.peer(3 + i);
      requestRumors(requester, vector);
      const expected = [`rumor ${first} from Ann to be sent first`, ANN_RUMORS[first - 1] as Rumor] as const;
      const findAnnRumor = () => requester.rumors().find(({ origin }) => origin === 'Ann');
      const received = await harness.expect(requirement, expected, findAnnRumor);
      if (received.id !== first) throw new ViolationError('G10', expected, `rumor ${received.id}`);
      harness.markPassed(requirement);
    }
  },
};

/**
 * Checks that the node repairs packet loss. The recipient of a rumor keeps requesting it, because the node may ignore
 * requests until the acknowledgment times out (G8).
 */
const lostRumorCheck: Check = {
  requirements: {
    G10: 'A node must send a rumor again if its recipient still reports it as missing after the timeout.',
  },
  async run(harness) {
    const { afterAckTimeout } = harness.deadlines;
    const lost = rumor('Ann', 1, 'lost in transit');
    const countCopies = (peer: ScriptedPeer) => peer.rumors().filter(({ origin }) => origin === 'Ann').length;
    harness.peer(0).send(lost);
    const recipient = await harness.waitFor(() => harness.peers.find(countCopies), afterAckTimeout);
    if (recipient === undefined) throw createFailedPrerequisiteError('G3');
    for (const end = harness.now + afterAckTimeout; harness.now < end;) {
      // The Status covers the node's own rumors, so that the lost rumor is the only one that the peer is missing.
      const own = harness.peers.flatMap((peer) => peer.rumors()).filter(({ origin }) => origin === harness.name);
      const ownEntry = own.length === 0 ? [] : [want(harness.name, Math.max(...own.map(({ id }) => id)) + 1)];
      recipient.send(status([want('Ann', 1), ...ownEntry]));
      if (await harness.waitFor(() => countCopies(recipient) > 1, SHORTEST_ACK_TIMEOUT_MS / 2)) return;
    }
    throw timingViolation('G10', ['the lost rumor to be sent to the same peer again', lost], afterAckTimeout);
  },
};

const statusResponseCheck: Check = {
  requirements: {
    G11: "A node must reply with its own Status if a peer has all of the node's rumors, plus others.",
  },
  async run(harness) {
    const peers = [0, 0, 1, 2, 0, 1, 2].map((number) => harness.peer(number));
    // The Status must cover the node's route rumors, or else a correct node sends those rumors instead of its Status.
    const syncedPeers = new SyncedPeers(harness, status([want('Ann', 2)]));
    await tolerateSlowStart(harness, async () => {
      for (const [peer, deadline] of createSeries(harness, peers)) {
        const mark = peer.received.length;
        peer.send(syncedPeers.vector());
        await harness.expect(
          'G11',
          ['an empty Status in response', status([])],
          () => peer.statuses(mark).length > 0,
          deadline,
        );
        await harness.wait(STATUS_PAUSE_MS);
      }
    });
  },
};

/**
 * Checks that the node replies with its own Status to a peer that is ahead (G11), using version vectors that agree on
 * some origins. The check depends on no other requirement, because a node that fails to store the rumors is behind the
 * peer as well.
 */
const partlyBehindCheck: Check = {
  requirements: { G11: 'A node must also reply if the peer is ahead on only one of several origins.' },
  async run(harness) {
    const a = harness.peer(0);
    const syncedPeers = new SyncedPeers(harness, status([want('Ann', 2), want('Bob', 2)]));
    for (const origin of ['Ann', 'Bob']) await harness.announceRoute(a, rumor(origin, 1, 'hello'));
    await syncedPeers.waitUntilQuiet(STATUS_PAUSE_MS, harness.deadlines.reply);
    await tolerateSlowStart(harness, async () => {
      for (const [ahead, deadline] of createSeries(harness, ['Ann', 'Bob'])) {
        const mark = a.received.length;
        const entries = syncedPeers.vector().want;
        a.send(status(entries.map((entry) => (entry.identifier === ahead ? want(ahead, 3) : entry))));
        const expected = [`a Status that requests rumor 2 from ${ahead}`, syncedPeers.vector()] as const;
        await harness.expect('G11', expected, () => a.statuses(mark).length > 0, deadline);
        await harness.wait(STATUS_PAUSE_MS);
      }
    });
  },
};

/**
 * Pause between Status packets, in milliseconds. G15 lets a node wait 100 ms between two Status packets to the same
 * peer.
 */
const STATUS_PAUSE_MS = 120;
/** Number of Status packets sent to check that the node does not reply to a peer that is in sync with it (G14). */
const IN_SYNC_STATUS_COUNT = 8;

const inSyncCheck: Check = {
  requirements: { G14: 'A node must not reply to a Status from a peer that is in sync with it.' },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    await syncedPeers.preloadRumors(...ANN_RUMORS);
    const other = harness.peer(3);
    const mark = other.received.length;
    const startedAt = harness.now;
    for (let i = 0; i < IN_SYNC_STATUS_COUNT; i++) {
      other.send(syncedPeers.vector());
      await harness.wait(STATUS_PAUSE_MS / 3);
    }
    await harness.wait(STATUS_PAUSE_MS);
    const answers = other.statuses(mark).filter((reply) => getNextId(reply, 'Ann') === 4).length;
    if (answers > getMaxAntiEntropyStatuses(harness, startedAt))
      throw new ViolationError(
        'G14',
        'no reply to a Status from a peer that is in sync',
        `${answers} replies to ${IN_SYNC_STATUS_COUNT} Status packets`,
      );
  },
};

/**
 * Checks that the node forwards rumors to a peer that it has discovered. The node has only two peers: the discovered
 * peer and the sender of the rumors. The check sends several rumors because the node may send a rumor back to its
 * sender (G3).
 */
const peerDiscoveryCheck: Check = {
  requirements: { P1: 'A node must add the sender of a packet to its peers.' },
  setup: { configuredPeers: 1 },
  async run(harness) {
    const [configured, newcomer] = [harness.peer(0), harness.peer(3)];
    await harness.sendAndAwaitAck(newcomer, rumor('Bob', 1, 'here I am'));
    const reached = () => newcomer.rumors().some(({ origin }) => origin === 'Ann');
    for (let id = 1; id <= MAX_DRAWS && !reached(); id++)
      await harness.sendAndAwaitAck(configured, rumor('Ann', id, `text ${id}`));
    await harness.expect(
      'P1',
      [`at least one of ${MAX_DRAWS} rumors to be sent to a newly discovered peer`, rumor('Ann', 1, 'text 1')],
      reached,
      harness.deadlines.afterAckTimeout,
    );
  },
};

const peerListCheck: Check = {
  requirements: {
    P2: 'A node must list its configured peers first, in order, followed by its discovered peers.',
    P3: 'A node must exclude its own address from its peers.',
  },
  setup: { includesOwnAddress: true },
  async run(harness) {
    const line = await waitForPeersLine(harness);
    if (line.includes(harness.address))
      throw new ViolationError('P3', `a peer list without the node's own address, ${harness.address}`, line);
    harness.markPassed('P3');
    const wanted = [0, 1, 2, 3].map((number) => harness.peer(number).address).join(',');
    if (line !== `PEERS ${wanted}`) throw new ViolationError('P2', `PEERS ${wanted}`, line);
  },
};

/**
 * Introduces a fourth peer and returns the PEERS line that includes that peer. Whitespace in the line is normalized,
 * because other checks cover trailing spaces (O1) and the format of the PEERS line (O8).
 */
async function waitForPeersLine(harness: Harness): Promise<string> {
  const newcomer = harness.peer(3);
  await harness.sendAndAwaitAck(newcomer, rumor('Bob', 1, 'here I am'));
  const last = () => harness.lines().find((line) => line.startsWith('PEERS') && line.includes(newcomer.address));
  const line = await harness.waitFor(last);
  if (line === undefined) throw new InconclusiveError('the node printed no PEERS line that includes the new peer');
  return line.trimEnd().replaceAll(/, +/g, ',');
}

const MAX_UINT32 = 4_294_967_295;

const rumorValidationCheck: Check = {
  requirements: {
    I2: 'A node must drop a rumor if its origin is empty or longer than 255 bytes, or if its ID is 0 or 2³² − 1.',
    I4: 'A node must record a rumor in its version vector even if the text of the rumor is empty.',
  },
  setup: { hasUnusualInput: true },
  async run(harness) {
    const a = harness.peer(0);
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'hello'));
    a.send(routeRumor('Ann', 2));
    const isAcknowledged = () => a.statuses().some((reply) => getNextId(reply, 'Ann') === 3);
    await harness.expect(
      'I4',
      ['a Status that acknowledges the route rumor', status([want('Ann', 3)])],
      isAcknowledged,
    );
    harness.markPassed('I4');
    for (const origin of ['', 'n'.repeat(256)]) a.send(rumor(origin, 1, 'x'));
    for (const id of [0, MAX_UINT32]) a.send(rumor('Bob', id, 'x'));
    const reply = await harness.sendAndAwaitAck(a, rumor('Ann', 3, 'marker rumor'));
    const bad = reply.want.find(({ identifier }) => identifier !== 'Ann' && identifier !== harness.name);
    const expected = ['a Status that lists only the origin of the valid rumors', status([want('Ann', 4)])] as const;
    if (bad !== undefined) throw new ViolationError('I2', expected);
  },
};

const restartCheck: Check = {
  requirements: {
    I5: 'A node must continue after a restart with IDs higher than those that its peers have already seen from it.',
  },
  async run(harness) {
    const peers = [0, 1, 2].map((number) => harness.peer(number));
    peers[0]?.send(status([want(harness.name, EARLIER_NEXT_ID)]));
    for (let id = 1; id < EARLIER_NEXT_ID; id++)
      peers[0]?.send(rumor(harness.name, id, `text ${id} from before the restart`));
    await harness.sendAndAwaitAck(harness.peer(0), rumor('Ann', 1, 'marker rumor'));
    await harness.runClient({ text: 'after a restart' });
    const published = () => peers.flatMap((peer) => peer.rumors()).find((each) => textOf(each) === 'after a restart');
    const received = await harness.expect('I5', "a rumor with the client's message", published);
    if (received.id < EARLIER_NEXT_ID)
      throw new ViolationError(
        'I5',
        [`an ID of at least ${EARLIER_NEXT_ID}`, rumor(harness.name, EARLIER_NEXT_ID, 'after a restart')],
        `ID ${received.id}`,
      );
  },
};

/** Next ID that the peers expect from the node, based on the rumors that the node published before its restart. */
const EARLIER_NEXT_ID = 8;

const idCollisionCheck: Check = {
  requirements: {
    I6: 'A node must keep the original text if it receives another rumor with the same origin and ID but different text.',
  },
  async run(harness) {
    const [a, requester] = [harness.peer(0), harness.peer(3)];
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'the first text'));
    a.send(rumor('Ann', 1, 'another text'));
    await harness.sendAndAwaitAck(a, rumor('Ann', 2, 'the next rumor'));
    requestRumors(requester, [want('Ann', 1)]);
    const first = () => requester.rumors().find(({ origin, id }) => origin === 'Ann' && id === 1);
    const original = rumor('Ann', 1, 'the first text');
    const received = await harness.expect('I6', ['rumor 1 sent to a peer that is missing it', original], first);
    if (textOf(received) !== 'the first text')
      throw new ViolationError('I6', ['the first text', original], JSON.stringify(textOf(received)));
  },
};

export const GOSSIP_CHECKS: readonly Check[] = [
  ...[missingRumorsCheck, lostRumorCheck, statusResponseCheck, partlyBehindCheck, inSyncCheck],
  ...[rumorIdCheck, versionVectorCheck, forwardingCheck, randomPeerCheck, orderingCheck, acknowledgmentCheck],
  ...[peerDiscoveryCheck, peerListCheck],
  ...[rumorValidationCheck, restartCheck, idCollisionCheck],
];

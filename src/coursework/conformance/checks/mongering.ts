// How rumors get on: by the coin, by anti-entropy, and in simple mode to everybody.
import { rumor, type Status, simple, status, want } from '../../../core/protocol/packet.js';
import { LONG_TEXT } from '../fixtures.js';
import { type Check, type Harness, nextIdIn, type ScriptedPeer, SETTLING, SyncedPeers } from '../harness/harness.js';
import { hiddenBy, InconclusiveError, type Requirement, timingViolation, ViolationError } from '../requirement.js';

/** With a fair coin all throws are tails once in 2^24 attempts. */
const THROWS = 24;
/** A fair coin sends a rumor to two peers on average; twelve standard deviations more of all of them is no fair coin. */
const TOO_MANY = THROWS * 5;

const coin: Check = {
  requirements: {
    G12: 'flips a fair coin for a rumor that was acknowledged: heads, it goes to another peer; tails, it goes no further',
  },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const first: ScriptedPeer[] = [];
    for (let id = 1; id <= THROWS; id++) first.push(await syncedPeers.spread(rumor('Ann', id, `text ${id}`)));
    const tooMany = () => syncedPeers.deliveries.length > TOO_MANY;
    await syncedPeers.waitUntilQuiet(quietTime(harness), 2 * harness.deadlines.reply, tooMany);
    if (tooMany())
      throw new ViolationError(
        'G12',
        'tails now and then, so that a rumor comes to its end',
        `${syncedPeers.deliveries.length} rumors sent for ${THROWS}`,
      );
    const wentOn = syncedPeers.deliveries.some(({ peer, rumor: { id } }) => peer !== first[id - 1]);
    if (!wentOn)
      throw timingViolation(
        'G12',
        `heads now and then: some of ${THROWS} acknowledged rumors at another peer`,
        harness.deadlines.reply,
      );
  },
};

/** Half of them would be sent on again. */
const ACKNOWLEDGED = 14;

const once: Check = {
  requirements: { G13: 'flips the coin once: not again when the time for the acknowledgment is over' },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    for (let id = 1; id <= ACKNOWLEDGED; id++) await syncedPeers.spread(rumor('Ann', id, `text ${id}`));
    await syncedPeers.expectQuiet(quietTime(harness));
    await expectNoMoreRumors(harness, syncedPeers, 'G13');
  },
};

/** All coins have been flipped; what would follow are those of rumors that the node takes for not acknowledged. */
async function expectNoMoreRumors(harness: Harness, syncedPeers: SyncedPeers, requirement: Requirement): Promise<void> {
  const before = syncedPeers.deliveries.length;
  await harness.wait(harness.deadlines.profile.ack * 1.5 + SETTLING);
  const late = syncedPeers.deliveries.length - before;
  if (late >= SEVERAL)
    throw timingViolation(
      requirement,
      'that no acknowledged rumor is sent on at the end of the time',
      harness.deadlines.profile.ack,
      `${late} were`,
    );
}

/** Ms in which nothing comes when all coins have been flipped: well below what the node waits for an acknowledgment. */
function quietTime({ deadlines }: Harness): number {
  return Math.min(300, deadlines.profile.ack / 4);
}
/** One rumor may be late because an acknowledgment was. */
const SEVERAL = 2;

/** Of those that the node takes for not acknowledged half would be sent on. */
const TOGETHER = 24;
/** So many peers that at most times none has more than may be in flight to it (L2). */
const RECEIVERS = [1, 2, 3, 4];

const together: Check = {
  requirements: { G6: 'takes one Status for the acknowledgment of all rumors that it covers' },
  setup: { configuredPeers: 1 + RECEIVERS.length },
  async run(harness) {
    const sender = harness.peer(0);
    const receivers = RECEIVERS.map((number) => harness.peer(number));
    for (let id = 1; id <= TOGETHER; id++) sender.send(rumor('Ann', id, `text ${id}`));
    const holdsAll = (told: Status) => nextIdIn(told, 'Ann') > TOGETHER;
    if ((await harness.waitFor(() => sender.statuses().find(holdsAll))) === undefined)
      throw harness.unacknowledged(sender, 0);
    const arrived = () => receivers.reduce((sum, peer) => sum + peer.rumors().length, 0);
    await harness.waitFor(() => arrived() >= TOGETHER, harness.deadlines.profile.ack / 2);
    if (arrived() < TOGETHER / 2) throw hiddenBy('G3');
    const syncedPeers = new SyncedPeers(harness, status([want('Ann', TOGETHER + 1)]));
    for (const peer of receivers) peer.send(syncedPeers.vector());
    await syncedPeers.expectQuiet(quietTime(harness));
    await expectNoMoreRumors(harness, syncedPeers, 'G6');
  },
};

/** With a fair coin all throws are tails once in 2^12 attempts, and three attempts must agree. */
const UNANSWERED = 12;

const timeout: Check = {
  requirements: { G7: 'flips the coin for a rumor that nobody acknowledges in time' },
  async run(harness) {
    const [a, ...silent] = [0, 1, 2].map((number) => harness.peer(number));
    for (let id = 1; id <= UNANSWERED; id++) a?.send(rumor('Ann', id, `text ${id}`));
    const sent = () => [a, ...silent].flatMap((peer) => [...new Set(peer?.rumors().map(({ id }) => id))]);
    const wentOn = () => new Set(sent()).size < sent().length;
    // A node may send one rumor after the other, each when the time for the one before is over.
    for (let count = -1; !wentOn() && count < sent().length; ) {
      count = sent().length;
      await harness.waitFor(() => sent().length > count, harness.deadlines.afterAckTimeout);
    }
    const expected = `some of ${UNANSWERED} rumors that were not acknowledged at another peer`;
    if (!wentOn()) throw timingViolation('G7', expected, harness.deadlines.afterAckTimeout);
  },
};

const periods: Check = {
  requirements: {
    A1: 'sends its Status to a random peer every period, without being asked',
    A2: 'goes on with that, whatever else it does',
  },
  setup: { configuredPeers: 1 },
  async run(harness) {
    const only = harness.peer(0);
    const { deadlines } = harness;
    await harness.expect(
      'A1',
      ['a Status without being asked', status([])],
      () => only.statuses().length > 0,
      deadlines.afterPeriods(1),
    );
    harness.markKept('A1');
    await harness.sendUntilHeld(only, rumor('Ann', 1, 'something else'));
    await harness.wait(deadlines.profile.ack / 4);
    const mark = only.received.length;
    await harness.expect(
      'A2',
      ['two more Statuses without being asked', status([want('Ann', 2)])],
      () => only.statuses(mark).length >= 2,
      deadlines.afterPeriods(2),
    );
  },
};

const answered: Check = {
  requirements: { A3: 'takes an answer to such a Status as it takes every Status' },
  setup: { configuredPeers: 1 },
  async run(harness) {
    const only = harness.peer(0);
    await harness.sendUntilHeld(only, rumor('Ann', 1, 'held'));
    const mark = only.received.length;
    const { deadlines } = harness;
    if ((await harness.waitFor(() => only.statuses(mark)[0], deadlines.afterPeriods(1))) === undefined)
      throw new InconclusiveError('no Status came without being asked');
    only.send(status([]));
    await harness.expect(
      'A3',
      ['the rumor that the answer shows as lacking', rumor('Ann', 1, 'held')],
      () => only.rumors(mark).length > 0,
      deadlines.reply,
    );
  },
};

const own: Check = {
  requirements: { S1: "sends a client's text to all peers, with its name and address" },
  setup: { simple: true },
  async run(harness) {
    await harness.runClient({ text: 'simply' });
    for (const peer of firstThree(harness)) {
      const expected = ['a SimpleMessage at every peer', simple(harness.name, harness.address, 'simply')] as const;
      const came = await harness.expect('S1', expected, () => peer.packetsOf('simple')[0]);
      const isRight =
        came.originalName === harness.name && came.relayPeerAddr === harness.address && came.contents === 'simply';
      if (!isRight) throw new ViolationError('S1', expected);
    }
  },
};

const forwarding: Check = {
  requirements: {
    S2: 'sends a SimpleMessage on to all but its sender, with its own address as relay_peer_addr',
    S3: 'does not send on its own message that comes back',
  },
  setup: { simple: true },
  async run(harness) {
    const [a, b, c] = firstThree(harness);
    a.send(simple(harness.name, a.address, 'round the ring'));
    a.send(simple('Ann', a.address, LONG_TEXT));
    for (const peer of [b, c]) {
      const forwarded = () => peer.packetsOf('simple').find(({ contents }) => contents === LONG_TEXT);
      const message = simple('Ann', harness.address, LONG_TEXT);
      const came = await harness.expect('S2', ['the message at every peer but its sender', message], forwarded);
      if (came.relayPeerAddr !== harness.address)
        throw new ViolationError('S2', ["the node's own address as relay_peer_addr", message], came.relayPeerAddr);
      if (came.originalName !== 'Ann')
        throw new ViolationError('S2', ['the same original_name', message], came.originalName);
    }
    await harness.wait(SETTLING);
    if (a.packetsOf('simple').some(({ contents }) => contents === LONG_TEXT))
      throw new ViolationError('S2', 'that the message does not go back to its sender');
    harness.markKept('S2');
    const goesRound = [a, b, c].some((peer) =>
      peer.packetsOf('simple').some(({ contents }) => contents === 'round the ring'),
    );
    if (goesRound) throw new ViolationError('S3', 'that its own message is not sent on');
  },
};

const silence: Check = {
  requirements: { S4: 'sends no Status and no route rumor in simple mode, whatever it was told' },
  setup: { simple: true, rtimer: 1 },
  async run(harness) {
    await harness.wait(harness.deadlines.profile.antiEntropy * 2 + 1_000);
    const others = firstThree(harness).flatMap((peer) => peer.packets().filter(({ kind }) => kind !== 'simple'));
    if (others.length > 0) throw new ViolationError('S4', 'SimpleMessages and nothing else');
  },
};

const otherMode: Check = {
  requirements: { S5: 'drops all but SimpleMessages in simple mode' },
  setup: { simple: true },
  async run(harness) {
    const [a, b] = firstThree(harness);
    a.send(rumor('Ann', 1, 'a rumor'));
    a.send(simple('Ann', a.address, 'hello'));
    const forwarded = await harness.waitFor(() => b.packetsOf('simple')[0]);
    if (forwarded === undefined) throw new InconclusiveError('simple messages are not relayed');
    await harness.wait(SETTLING);
    if (firstThree(harness).some((peer) => peer.packets().some(({ kind }) => kind !== 'simple')))
      throw new ViolationError('S5', 'that a rumor is dropped');
  },
};

const gossipMode: Check = {
  requirements: { S5: 'drops SimpleMessages where it gossips' },
  async run(harness) {
    const [a] = firstThree(harness);
    a.send(simple('Ann', a.address, 'hello'));
    await harness.sendUntilHeld(a, rumor('Ann', 1, 'x'));
    await harness.wait(SETTLING);
    if (firstThree(harness).some((peer) => peer.packetsOf('simple').length > 0))
      throw new ViolationError('S5', 'that a SimpleMessage is dropped');
  },
};

function firstThree(harness: Harness): readonly [ScriptedPeer, ScriptedPeer, ScriptedPeer] {
  return [harness.peer(0), harness.peer(1), harness.peer(2)];
}

export const SPREADING_CHECKS: readonly Check[] = [
  ...[periods, answered],
  ...[coin, once, together, timeout],
  ...[own, forwarding, silence, otherMode, gossipMode],
];

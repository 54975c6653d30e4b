import { type PrivateMessage, privateMessage, rumor } from '../../../core/protocol/packet.js';
import { type Check, type Harness, type ScriptedPeer, SETTLING, SyncedPeers } from '../harness/harness.js';
import { InconclusiveError, timingViolation, ViolationError } from '../requirement.js';

/** Ms between two route rumors with `-rtimer=1`. */
const PERIOD = 1_000;

const routeRumors: Check = {
  requirements: {
    R1: 'gives each route rumor an id of its own',
    R2: 'sends a route rumor at its start and then every N seconds',
    B7: 'sends its route rumors at that period only',
  },
  setup: { rtimer: 1, configuredPeers: 3 },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const own = () => syncedPeers.deliveries.filter(({ rumor }) => rumor.origin === harness.name && rumor.text === '');
    const ids = () => [...new Set(own().map(({ rumor }) => rumor.id))].sort((one, other) => one - other);
    await harness.expect(
      'R2',
      'a route rumor after the start',
      () => ids().length > 0,
      PERIOD + harness.deadlines.reply,
    );
    const began = harness.now;
    const more = await harness.waitFor(() => ids().length > 2, 3 * harness.deadlines.reply);
    if (more === undefined && ids().length === 1 && own().length > 2)
      throw new ViolationError('R1', 'a new id in every route rumor', `${ids()[0]} each time`);
    if (more === undefined)
      throw timingViolation('R2', 'two more route rumors, one a second', PERIOD, `${ids().length} in all`);
    harness.markKept('R2');
    if (ids()[0] !== 1 || ids().some((id, i) => id !== i + 1))
      throw new ViolationError('R1', 'ids 1, 2, 3', `ids ${ids().join(', ')}`);
    harness.markKept('R1');
    await harness.wait(PERIOD);
    const most = 3 + (harness.now - began) / PERIOD;
    if (ids().length > most)
      throw timingViolation('B7', `at most ${Math.floor(most)} route rumors by now`, PERIOD, `${ids().length}`);
  },
};

const table: Check = {
  requirements: {
    R3: 'sends to an origin by the neighbor that delivered its newest rumor, and no older one changes that',
    M1: 'sends a private message to the neighbor that its table names',
    M2: 'takes 1 off the hop limit of what it sends on',
  },
  async run(harness) {
    const [a, b, c] = [harness.peer(0), harness.peer(1), harness.peer(2)];
    await sendRumorOfAnn(harness, a, 1);
    await expectForwarded(harness, 'M1', a, 'by the only way');
    await sendRumorOfAnn(harness, b, 2);
    await expectForwarded(harness, 'R3', b, 'by the newer way');
    c.send(rumor('Ann', 1, 'text 1'));
    await harness.sendUntilHeld(c, rumor('Bob', 1, 'x'));
    await expectForwarded(harness, 'R3', b, 'not by the older way');
  },
};

async function sendRumorOfAnn(harness: Harness, from: ScriptedPeer, id: number): Promise<void> {
  await harness.sendUntilHeld(from, rumor('Ann', id, `text ${id}`));
}

/** A peer sends a private message for Ann; it must come to `nextHop` with one hop less. */
async function expectForwarded(
  harness: Harness,
  requirement: 'R3' | 'M1',
  nextHop: ScriptedPeer,
  text: string,
): Promise<void> {
  harness.peer(4).send(privateMessage('Zoe', 0, text, 'Ann', 7));
  const onward = privateMessage('Zoe', 0, text, 'Ann', 6);
  const expected = [
    `the private message at ${nextHop.address}, from where the newest rumor of Ann came,`,
    onward,
  ] as const;
  const came = await harness.expect(requirement, expected, () => findPrivateMessage(nextHop, text));
  if (came.hopLimit !== 6)
    throw new ViolationError('M2', ['hop limit 6 where 7 came', onward], `hop limit ${came.hopLimit}`);
}

function findPrivateMessage(peer: ScriptedPeer, text: string): PrivateMessage | undefined {
  return peer.packets().find((packet): packet is PrivateMessage => packet.kind === 'private' && packet.text === text);
}

/** Has texts, numbers that are zero, and lines in it. */
export const HOP_LIMIT_CHECK: Check = {
  requirements: {
    M3: 'drops what is for somebody else and has no hops left',
    M6: 'takes what is for itself whatever hops are left, and does not send it on',
    R4: 'keeps no way to its own name',
  },
  async run(harness) {
    const [a, b] = [harness.peer(0), harness.peer(1)];
    await sendRumorOfAnn(harness, a, 1);
    a.send(rumor(harness.name, 5, 'from an earlier life'));
    b.send(privateMessage('Zoe', 0, 'no hops left', 'Ann', 0));
    b.send(privateMessage('Zoe', 0, 'for the node', harness.name, 0));
    b.send(privateMessage('Zoe', 0, 'with hops left', harness.name, 5));
    // With hop limit 1 some nodes of 2018 send nothing on.
    b.send(privateMessage('Zoe', 0, 'two hops left', 'Ann', 2));
    const last = await harness.waitFor(() => findPrivateMessage(a, 'two hops left'));
    if (last === undefined) throw new InconclusiveError('private messages are not relayed');
    await harness.wait(SETTLING);
    const everywhere = [0, 1, 2, 3, 4, 5].map((number) => harness.peer(number));
    const isSent = (text: string) => everywhere.some((peer) => findPrivateMessage(peer, text) !== undefined);
    if (isSent('no hops left'))
      throw new ViolationError('M3', 'that a private message with hop limit 0 is not sent on');
    if (last.hopLimit !== 1)
      throw new ViolationError(
        'M2',
        ['hop limit 1 where 2 came', privateMessage('Zoe', 0, 'two hops left', 'Ann', 1)],
        `hop limit ${last.hopLimit}`,
      );
    harness.markKept('M3');
    if (isSent('for the node') || isSent('with hops left'))
      throw new ViolationError('M6', 'that what is for the node itself is not sent on');
    const printed = () =>
      ['for the node', 'with hops left'].every((text) => harness.lines().some((line) => line.includes(text)));
    await harness.expect('M6', 'both texts printed', printed);
  },
};

const source: Check = {
  requirements: {
    M1: "sends a client's private message to the neighbor that has delivered a rumor of its destination",
    M2: 'sends its own private messages with hop limit 9, or 10 in 2018',
    M4: 'sends nothing without a route',
    M8: 'writes id 0 into its private messages',
  },
  async run(harness) {
    const [a, b, c] = [harness.peer(0), harness.peer(1), harness.peer(2)];
    await harness.tryClient({ text: 'to nobody', dest: 'Nobody' });
    await sendRumorOfAnn(harness, a, 1);
    await harness.runClient({ text: 'to Ann', dest: 'Ann' });
    const came = await harness.waitFor(() => findPrivateMessage(a, 'to Ann'));
    const right = privateMessage(harness.name, 0, 'to Ann', 'Ann', 9);
    const way = 'the private message of the client at the neighbor that has delivered a rumor of Ann';
    if (came === undefined) throw timingViolation('M1', [way, right], harness.deadlines.reply);
    if (!harness.deadlines.isSourceHopLimit(came.hopLimit))
      throw new ViolationError('M2', ['hop limit 9', right], `hop limit ${came.hopLimit}`);
    harness.markKept('M1', 'M2');
    if (came.id !== 0) throw new ViolationError('M8', ['id 0', right], `id ${came.id}`);
    harness.markKept('M8');
    if ([a, b, c].some((peer) => findPrivateMessage(peer, 'to nobody') !== undefined))
      throw new ViolationError('M4', 'that nothing is sent without a route');
  },
};

export const ROUTING_CHECKS: readonly Check[] = [routeRumors, table, HOP_LIMIT_CHECK, source];

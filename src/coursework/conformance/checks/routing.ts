// Conformance checks for route rumors, the routing table and private messages (sections R and M of
// docs/reference/protocol.md).

import { type PrivateMessage, privateMessage, rumor } from '../../../core/protocol/packet.js';
import { type Check, type Harness, type ScriptedPeer, SETTLE_TIME_MS } from '../harness/harness.js';
import { SyncedPeers } from '../harness/synced-peers.js';
import { InconclusiveError, timingViolation, ViolationError } from '../requirement.js';

/** Interval between route rumors with `-rtimer=1`, in milliseconds. */
const ROUTE_RUMOR_INTERVAL_MS = 1_000;

const routeRumorCheck: Check = {
  requirements: {
    R1: 'A node must assign a new ID to each route rumor.',
    R2: 'A node must send a route rumor at startup and then every -rtimer seconds.',
    B7: 'A node must not send route rumors more often than the configured interval.',
  },
  setup: { rtimer: 1, configuredPeers: 3 },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const own = () =>
      syncedPeers.deliveries.filter(({ rumor }) => rumor.origin === harness.name && rumor.kind === 'routeRumor');
    const ids = () => [...new Set(own().map(({ rumor }) => rumor.id))].sort((one, other) => one - other);
    await harness.expect(
      'R2',
      'a route rumor after startup',
      () => ids().length > 0,
      ROUTE_RUMOR_INTERVAL_MS + harness.deadlines.reply,
    );
    const startedAt = harness.now;
    const more = await harness.waitFor(() => ids().length > 2, 3 * harness.deadlines.reply);
    if (more === undefined && ids().length === 1 && own().length > 2)
      throw new ViolationError('R1', 'a new ID in every route rumor', `ID ${ids()[0]} every time`);
    if (more === undefined)
      throw timingViolation(
        'R2',
        'two more route rumors, one per second',
        ROUTE_RUMOR_INTERVAL_MS,
        `${ids().length} in total`,
      );
    harness.markPassed('R2');
    if (ids()[0] !== 1 || ids().some((id, i) => id !== i + 1))
      throw new ViolationError('R1', 'IDs 1, 2, 3', `IDs ${ids().join(', ')}`);
    harness.markPassed('R1');
    await harness.wait(ROUTE_RUMOR_INTERVAL_MS);
    const maxCount = 3 + (harness.now - startedAt) / ROUTE_RUMOR_INTERVAL_MS;
    if (ids().length > maxCount)
      throw timingViolation(
        'B7',
        `at most ${Math.floor(maxCount)} route rumors by now`,
        ROUTE_RUMOR_INTERVAL_MS,
        `${ids().length}`,
      );
  },
};

const routingTableCheck: Check = {
  requirements: {
    R3: "A node must route packets for an origin through the neighbor that delivered the origin's newest rumor. Older rumors must not change the route.",
    M1: 'A node must forward a private message to the next hop in its routing table.',
    M2: 'A node must decrement the hop limit of each packet that it forwards.',
  },
  async run(harness) {
    const [a, b, c] = [harness.peer(0), harness.peer(1), harness.peer(2)];
    await sendAnnRumor(harness, a, 1);
    await expectForwarded(harness, 'M1', a, 'via the only route');
    await sendAnnRumor(harness, b, 2);
    await expectForwarded(harness, 'R3', b, 'via the newer route');
    c.send(rumor('Ann', 1, 'text 1'));
    await harness.sendAndAwaitAck(c, rumor('Bob', 1, 'x'));
    await expectForwarded(harness, 'R3', b, 'not via the older route');
  },
};

async function sendAnnRumor(harness: Harness, from: ScriptedPeer, id: number): Promise<void> {
  await harness.announceRoute(from, rumor('Ann', id, `text ${id}`));
}

/**
 * Sends the node a private message for Ann, and verifies that the node forwards the message to `nextHop` with a
 * decremented hop limit.
 */
async function expectForwarded(
  harness: Harness,
  requirement: 'R3' | 'M1',
  nextHop: ScriptedPeer,
  text: string,
): Promise<void> {
  harness.peer(4).send(privateMessage('Zoe', 0, text, 'Ann', 7));
  const onward = privateMessage('Zoe', 0, text, 'Ann', 6);
  const expected = [
    `the private message forwarded to ${nextHop.address} (the peer that delivered Ann's newest rumor)`,
    onward,
  ] as const;
  const received = await harness.expect(requirement, expected, () => findPrivateMessage(nextHop, text));
  harness.markPassed('M1');
  if (received.hopLimit !== 6)
    throw new ViolationError('M2', ['the hop limit decremented from 7 to 6', onward], `hop limit ${received.hopLimit}`);
}

function findPrivateMessage(peer: ScriptedPeer, text: string): PrivateMessage | undefined {
  return peer.packets().find((packet): packet is PrivateMessage => packet.kind === 'private' && packet.text === text);
}

/** Returns whether the node has sent a private message with the given text to any peer. */
function isSent({ peers }: Harness, text: string): boolean {
  return peers.some((peer) => findPrivateMessage(peer, text) !== undefined);
}

/**
 * Sends the node two rumors with its own name. Either rumor could give the node a route to itself, depending on whether
 * it learns routes from out-of-order rumors.
 */
function offerRouteToSelf({ name }: Harness, from: ScriptedPeer): void {
  for (const id of [1, 5]) from.send(rumor(name, id, 'from before the restart'));
}

/** A node reveals a route to itself by printing the route, or by using it for a client's private message. */
const routeToSelfCheck: Check = {
  requirements: { R4: 'A node must not store a route to itself.' },
  async run(harness) {
    const a = harness.peer(0);
    offerRouteToSelf(harness, a);
    await sendAnnRumor(harness, a, 1);
    await harness.tryClient({ text: 'to itself', dest: harness.name });
    // The second message shows that the node uses its routes, and that a slow node has already processed the first
    // message.
    await harness.runClient({ text: 'to Ann', dest: 'Ann' });
    const usesRoutes = await harness.waitFor(() => isSent(harness, 'to Ann'));
    if (await harness.waitFor(() => isSent(harness, 'to itself'), SETTLE_TIME_MS))
      throw new ViolationError('R4', "the node not to send a client's message for its own name to a peer");
    const line = harness.lines().find((each) => each.startsWith(`DSDV ${harness.name} ${a.address}`));
    if (line !== undefined) throw new ViolationError('R4', "no DSDV line for the node's own name", line);
    if (!usesRoutes) throw new InconclusiveError("the node did not send the client's private message");
  },
};

/**
 * Checks hop limits. This check also runs if only passive requirements are selected, because it exercises many of them:
 * the node has to encode strings and zero-valued fields, and has to print output lines.
 */
export const HOP_LIMIT_CHECK: Check = {
  requirements: {
    M3: 'A node must drop a packet that is addressed to another node and has a hop limit of 0.',
    M6: 'A node must accept a packet that is addressed to it, regardless of the hop limit, and must not forward it.',
  },
  async run(harness) {
    const [a, b] = [harness.peer(0), harness.peer(1)];
    await sendAnnRumor(harness, a, 1);
    offerRouteToSelf(harness, a);
    b.send(privateMessage('Zoe', 0, 'no hops left', 'Ann', 0));
    b.send(privateMessage('Zoe', 0, 'for the node', harness.name, 0));
    b.send(privateMessage('Zoe', 0, 'with hops left', harness.name, 5));
    // Use a hop limit of 2, because some 2018 nodes do not forward a message with a hop limit of 1.
    b.send(privateMessage('Zoe', 0, 'two hops left', 'Ann', 2));
    const last = await harness.waitFor(() => findPrivateMessage(a, 'two hops left'));
    if (last === undefined) throw new InconclusiveError('the node does not forward private messages');
    await harness.wait(SETTLE_TIME_MS);
    if (isSent(harness, 'no hops left'))
      throw new ViolationError('M3', 'the node not to forward a private message with hop limit 0');
    harness.markPassed('M3');
    if (isSent(harness, 'for the node') || isSent(harness, 'with hops left'))
      throw new ViolationError('M6', 'the node not to forward messages that are addressed to it');
    const isPrinted = (text: string) => harness.lines().some((line) => line.includes(text));
    if (!(await harness.waitFor(() => isPrinted('with hops left'))))
      throw new InconclusiveError('the node does not print private messages (O13)');
    await harness.expect('M6', 'the private message with hop limit 0 to be printed', () => isPrinted('for the node'));
  },
};

const privateSendCheck: Check = {
  requirements: {
    M1: "A node must send a client's private message to the neighbor that delivered a rumor from the destination.",
    M2: 'A node must send its own private messages with a hop limit of 9 (or 10 in 2018).',
    M4: 'A node must not send a private message if it has no route to the destination.',
    M8: 'A node must set the ID of its private messages to 0.',
  },
  async run(harness) {
    const a = harness.peer(0);
    await sendAnnRumor(harness, a, 1);
    await harness.runClient({ text: 'to Ann', dest: 'Ann' });
    const received = await harness.waitFor(() => findPrivateMessage(a, 'to Ann'));
    const expectedPacket = privateMessage(harness.name, 0, 'to Ann', 'Ann', 9);
    const description = "the client's private message sent to the neighbor that delivered Ann's rumor";
    if (received === undefined) throw timingViolation('M1', [description, expectedPacket], harness.deadlines.reply);
    harness.markPassed('M1');
    if (!harness.deadlines.isSourceHopLimit(received.hopLimit))
      throw new ViolationError('M2', ['hop limit 9', expectedPacket], `hop limit ${received.hopLimit}`);
    harness.markPassed('M2');
    if (received.id !== 0) throw new ViolationError('M8', ['ID 0', expectedPacket], `ID ${received.id}`);
    harness.markPassed('M8');
    await harness.tryClient({ text: 'to Absent', dest: 'Absent' });
    await harness.wait(SETTLE_TIME_MS);
    if (isSent(harness, 'to Absent'))
      throw new ViolationError('M4', 'no message to be sent to a destination without a route');
  },
};

export const ROUTING_CHECKS: readonly Check[] = [
  routeRumorCheck,
  routingTableCheck,
  routeToSelfCheck,
  HOP_LIMIT_CHECK,
  privateSendCheck,
];

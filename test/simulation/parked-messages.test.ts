// Tests how private messages wait for an absent destination (R27 in docs/reference/extensions.md).

import { describe, expect, onTestFinished, test } from 'vitest';
import type { RouteRepairStep } from '../../src/core/protocol/events.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { searchPauseAfter } from '../../src/core/unicast/parked-messages.js';
import { checkDrainReport } from '../../src/node/control/drain-report.js';
import { DROP, PASS } from '../../src/testbed/scenario/links/link-rule.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';

const PER_DESTINATION = LIMITS.heldPackets / 4;
/** Time within which a message on a silent route is parked, in milliseconds. */
const PARKING_MS = 45_000;

/** Changes the limit on the total size of the parked messages, and returns a function that restores it. */
function setLimit(parkedMessageBytes: number): () => void {
  const before = LIMITS.parkedMessageBytes;
  Object.assign(LIMITS, { parkedMessageBytes });
  return () => void Object.assign(LIMITS, { parkedMessageBytes: before });
}

/** Starts a star around n1. The sender is n0, which has a route to every node. */
function startStar(size = 3) {
  const network = new MemoryNetwork(1);
  const nodes = Array.from({ length: size }, (_, index) =>
    network.spawn({ name: `n${index}`, index, peers: index === 1 ? [] : [1] }),
  );
  for (const each of nodes) each.publish('here');
  network.run(3_000);
  const sender = nodes[0] as MemoryNode;
  const steps: RouteRepairStep[] = [];
  sender.onEvent = (event) => void (event.kind === 'route-repair' && steps.push(event.step));
  return {
    network,
    nodes,
    sender,
    steps,
    send: (text: string, to = 2) => sender.command(({ services }) => services.sendPrivate(text, `n${to}`)),
    received: (at = 2) => nodes[at]?.texts().filter((text) => text !== 'here'),
    /** Returns a function that ends the outage. */
    isolate: (...cut: number[]) =>
      network.rules.add((from, to) => (cut.includes(from) || cut.includes(to) ? DROP : PASS)),
  };
}

describe('a private message to an absent destination', { tags: ['slow'] }, () => {
  test('arrives once and in order within 30 s after a partition has healed', () => {
    const { network, send, received, isolate, steps } = startStar();
    const heal = isolate(2);
    for (const text of ['one', 'two', 'three']) {
      send(text);
      network.run(100_000);
    }
    heal();
    network.run(31_000);
    expect(received()).toEqual(['one', 'two', 'three']);
    expect(steps.filter((step) => step === 'parked' || step === 'undelivered')).toEqual(['parked']);
  });

  test.each([2, 6, 10, 15, 20, 30])(
    'arrives within 10 s after an outage of %d s, without any sign of the return',
    (seconds) => {
      const { network, send, received, isolate } = startStar();
      const heal = isolate(2);
      send('once');
      network.run(seconds * 1_000);
      heal();
      network.run(10_000);
      expect(received()).toEqual(['once']);
    },
  );

  test.each(['a new rumor', 'a private message', 'another send'])(
    'follows %s without waiting for the backoff',
    (sign) => {
      const { network, nodes, send, received, isolate, steps } = startStar();
      const heal = isolate(2);
      send('old');
      network.run(200_000);
      steps.length = 0;
      network.runUntil(() => steps.includes('not-found'), 60_000);
      network.run(5_000);
      heal();
      if (sign === 'a new rumor') nodes[2]?.publish('here');
      else if (sign === 'another send') send('new');
      else nodes[2]?.command(({ services }) => services.sendPrivate('back', 'n0'));
      network.run(3_000);
      expect(received()?.filter((text) => text !== 'back')[0]).toBe('old');
    },
  );

  test('is not delivered again if only its acknowledgment was lost', () => {
    const { network, sender, send, received } = startStar();
    const heal = network.rules.add((from) => (from === 2 ? DROP : PASS));
    send('once');
    network.run(PARKING_MS);
    heal();
    network.run(31_000);
    expect([received(), sender.node.unconfirmedPrivateMessages.destinations]).toEqual([['once'], []]);
  });

  test.each([
    { lastHop: 'its sender', to: 1 },
    { lastHop: 'a relay', to: 2 },
  ])('is not repeated by $lastHop if the destination restarts right after its acknowledgment', ({ to }) => {
    const { network, nodes, sender, send, received } = startStar();
    send('once', to);
    network.runUntil(() => received(to)?.includes('once') === true, 1_000);
    network.run(1); // The destination sends its acknowledgment, but has not been asked for a report yet.
    nodes[to]?.stop();
    network.run(500);
    expect(sender.node.unconfirmedPrivateMessages.destinations).toEqual([]);
    const restarted = network.spawn({ name: `n${to}`, index: to, peers: [to - 1] });
    network.run(PARKING_MS);
    expect(restarted.texts()).not.toContain('once');
  });

  test('causes a search every 30 s, and ever fewer after an hour', () => {
    const { network, send, isolate, steps } = startStar();
    isolate(2);
    send('never');
    network.run(200_000);
    steps.length = 0;
    network.run(300_000);
    expect(steps.filter((step) => step === 'not-found')).toHaveLength(10);
    expect([1, 24].map((hours) => searchPauseAfter(hours * 3_600_000))).toEqual([30_000, 720_000]);
  });
});

describe('the limits of parked messages', { tags: ['slow'] }, () => {
  test('a full destination refuses further messages at once, until it has returned', () => {
    const { network, sender, send, received, isolate } = startStar();
    const heal = isolate(2);
    for (let count = 0; count < PER_DESTINATION; count++) send(`${count}`);
    network.run(PARKING_MS);
    expect(sender.node.services.hasRoomFor('n2')).toBe(true);
    expect(() => send('refused')).toThrow(expect.objectContaining({ code: 'NO_ROUTE' }));
    heal();
    network.run(10_000);
    send('last');
    network.run(1_000);
    expect(received()).toEqual([...Array.from({ length: PER_DESTINATION }, (_, count) => `${count}`), 'last']);
  });

  test('silent destinations that fill the buffer hold up another one only for one discovery', () => {
    const { network, sender, send, isolate } = startStar(7);
    const dead = [3, 4, 5, 6];
    isolate(...dead);
    for (const to of dead) for (let count = 0; count < PER_DESTINATION; count++) send('x', to);
    expect(sender.node.services.hasRoomFor('n2')).toBe(false);
    expect(network.runUntil(() => sender.node.services.hasRoomFor('n2'), 10_000)).toBe(true);
  });

  test('a full queue refuses messages to absent destinations, loses none, and does not slow a neighbor', () => {
    const { network, sender, send, received, isolate } = startStar(5);
    const heal = isolate(2, 3);
    onTestFinished(setLimit(500));
    send('waiting');
    network.run(PARKING_MS);
    expect(() => send('refused')).toThrow(expect.objectContaining({ code: 'NO_ROUTE' }));
    // One message tests a destination that has not responded lately.
    for (const to of [3, 4]) send('probe', to);
    expect(sender.node.services.hasRoomFor('n3')).toBe(false);
    network.run(100);
    for (const to of [1, 4]) for (let count = 0; count < PER_DESTINATION; count++) send('x', to);
    network.run(PARKING_MS);
    expect(() => send('refused', 3)).toThrow(expect.objectContaining({ code: 'NO_ROUTE' }));
    heal();
    network.run(31_000);
    expect([received(2), received(3), received(1)?.length]).toEqual([['waiting'], ['probe'], PER_DESTINATION]);
  });

  test('destinations that respond and then fall silent add one message each beyond twice the limit', () => {
    const { network, sender, send, received, isolate } = startStar(7);
    onTestFinished(setLimit(100_000));
    const accepted = [2, 3, 4, 5].map((to) => {
      send('probe', to);
      network.run(100);
      isolate(to);
      let count = 0;
      for (; sender.node.services.hasRoomFor(`n${to}`); count++) send('x', to);
      network.run(PARKING_MS);
      return count;
    });
    expect(accepted).toEqual([PER_DESTINATION, PER_DESTINATION, 1, 1]);
    for (const text of ['one', 'two']) {
      send(text, 6);
      network.run(100);
    }
    expect(received(6)).toEqual(['one', 'two']);
  });

  test('at three times the limit, a node refuses all messages instead of giving up an accepted message', () => {
    const { network, send, received, isolate, steps } = startStar(6);
    const heal = isolate(2, 3, 4);
    onTestFinished(setLimit(500));
    for (const to of [2, 3, 4]) {
      send('waiting', to);
      network.run(PARKING_MS);
    }
    expect(() => send('refused', 5)).toThrow('too many private messages are waiting for unreachable nodes');
    heal();
    network.run(31_000);
    send('accepted', 5);
    network.run(1_000);
    expect([2, 3, 4, 5].map((to) => received(to))).toEqual([['waiting'], ['waiting'], ['waiting'], ['accepted']]);
    expect(steps).not.toContain('undelivered');
  });

  test('the searches of a hub that is cut off cost the same number of datagrams for each destination', () => {
    const [few = 0, many = 0] = [10, 40].map((leaves) => {
      const { network, nodes } = startStar(leaves + 1);
      let count = 0;
      network.rules.add((from) => ((count += Number(from === 1)), DROP));
      for (const { node } of nodes.toSpliced(1, 1))
        nodes[1]?.command(({ services }) => services.sendPrivate('x', node.name));
      network.run(100_000);
      count = 0;
      network.run(120_000);
      return count / leaves;
    });
    expect(many).toBeLessThan(1.2 * few);
  });
});

describe('a stop with a parked message', { tags: ['slow'] }, () => {
  test.each([
    { hasReturned: true, remainingMessages: 0 },
    { hasReturned: false, remainingMessages: 1 },
  ])(
    'takes at most 1 s, and fails if it leaves the message ($remainingMessages)',
    ({ hasReturned, remainingMessages }) => {
      // One of the delays falls into the last round of a discovery, whose flood has already passed.
      for (const delayMs of [1_300, 4_000]) {
        const { network, sender, send, received, isolate, steps } = startStar();
        const heal = isolate(2);
        send('last');
        network.run(200_000);
        steps.length = 0;
        network.runUntil(() => steps.includes('no-route'), 60_000);
        network.run(delayMs);
        if (hasReturned) heal();
        network.run(1_100); // The relay hears from the destination again.
        sender.command((node) => node.drain());
        network.runUntil(() => sender.node.drainReport !== undefined, 1_000);
        expect(sender.node.drainReport).toMatchObject({
          remainingMessages,
          isFailure: !hasReturned,
          isExpected: false,
        });
        expect(received()).toEqual(hasReturned ? ['last'] : []);
      }
    },
  );

  test('names the destinations that remain, and not those that a client has given up', () => {
    const { network, sender, send, isolate } = startStar(5);
    isolate(2, 3, 4);
    for (const to of [2, 3]) send('parked', to);
    network.run(PARKING_MS);
    sender.command(({ services }) => services.giveUpPrivate('n3'));
    send('held', 4);
    sender.command((node) => node.drain());
    network.runUntil(() => sender.node.drainReport !== undefined, 60_000);
    expect(() => checkDrainReport(sender.node.drainReport)).toThrow(/to "n2", "n4" were not .*--data.*give-up/);
  });

  test.each(['a client has given the message up', 'the node is the last node'])('succeeds if %s', (reason) => {
    const { network, nodes, sender, send, isolate } = startStar();
    isolate(2);
    send('parked');
    network.run(PARKING_MS);
    if (reason.includes('client')) sender.command(({ services }) => services.giveUpPrivate('n2'));
    else nodes[1]?.command((node) => node.drain());
    network.run(10_000);
    sender.command((node) => node.drain());
    network.runUntil(() => sender.node.drainReport !== undefined, 10_000);
    expect(sender.node.drainReport?.isFailure).toBe(false);
  });
});

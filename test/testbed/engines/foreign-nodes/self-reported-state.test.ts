// Tests how the state of a node is derived from the messages that the node prints.

import { expect, test } from 'vitest';
import { type Rumor } from '../../../../src/core/protocol/packet.js';
import { UNKNOWN_SENDER } from '../../../../src/testbed/engines/foreign-nodes/inferred-state.js';
import {
  MessageTable,
  OutputInferredState,
} from '../../../../src/testbed/engines/foreign-nodes/self-reported-state.js';
import { textOf } from '../../../support/messages.js';

/**
 * Creates an inferred state for each named node. The nodes print `HAVE <payload>` for each message, and `accepted`
 * collects the resulting notifications.
 */
function createNodes(...names: readonly string[]) {
  const [table, accepted] = [new MessageTable(), [] as string[]];
  const start = (name: string, node: number) => {
    const onAccepted = (rumor: Rumor, { at, from }: { at: number; from: number }) =>
      void accepted.push(
        `${name}: ${rumor.id} of ${rumor.origin} "${textOf(rumor)}" at ${at} from ${from === UNKNOWN_SENDER ? 'unknown' : (names[from] ?? 'itself')}`,
      );
    return new OutputInferredState({ table, node, name, onAccepted }, /^HAVE (.*)/);
  };
  return { all: names.map(start) as [OutputInferredState, OutputInferredState, OutputInferredState], accepted, start };
}

const DATAGRAM = new Uint8Array(1);

test('a submitted message is attributed to its publisher even if another node prints it first, and duplicate payloads get a suffix', async () => {
  const { all, accepted } = createNodes('ann', 'bob');
  const [ann, bob] = all;
  const [first, second] = [ann.prepareMessage('hello', 10), bob.prepareMessage('hello', 20)];
  const published = ann.waitForPublished(first, new AbortController().signal);
  bob.addDatagram(DATAGRAM, 0, 30);
  bob.addLine(`HAVE ${first}`, 31);
  ann.addLine(`HAVE ${first}`, 32);
  ann.addLine(`HAVE ${first}`, 33);
  bob.addLine(`HAVE ${second}`, 34);
  expect(accepted).toEqual([
    'bob: 1 of ann "hello" at 31 from ann',
    'ann: 1 of ann "hello" at 10 from itself',
    'bob: 1 of bob "hello #2" at 20 from itself',
  ]);
  expect([await published, ann.nextId('ann'), ann.nextId('bob')]).toEqual([1, 2, 1]);
});

test('a message that no user submitted is attributed to the first node that prints it, and its senders are inferred', () => {
  const { all, accepted } = createNodes('ann', 'bob', 'cat');
  const [ann, bob, cat] = all;
  ann.addLine('2026 HAVE nothing', 1);
  ann.addLine('HAVE dan is down', 2);
  cat.addDatagram(DATAGRAM, 0, 3);
  cat.addDatagram(DATAGRAM, 1, 4);
  cat.addLine('HAVE dan is down', 5);
  bob.addLine('HAVE dan is down', 6);
  expect(accepted).toEqual([
    'ann: 1 of ann "dan is down" at 2 from itself',
    'cat: 1 of ann "dan is down" at 5 from ann',
    'bob: 1 of ann "dan is down" at 6 from unknown',
  ]);
});

test('a message that a node published before restarting counts as received from a neighbor, not as published again', () => {
  const { all, accepted, start } = createNodes('ann', 'bob');
  all[0].addLine('HAVE dan is down', 1);
  all[1].addLine('HAVE dan is down', 2);
  const restarted = start('ann', 0);
  restarted.addDatagram(DATAGRAM, 1, 8);
  restarted.addLine('HAVE dan is down', 9);
  expect(accepted.at(-1)).toBe('ann: 1 of ann "dan is down" at 9 from bob');
});

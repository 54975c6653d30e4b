// Tests the emulator's event queues, TimeQueue and ActionQueue.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ActionQueue } from '../../../../src/testbed/engines/emulated/virtual-time.js';
import { TimeQueue } from '../../../../src/testbed/engines/time-queue.js';

const item = fc.record({ time: fc.integer({ min: 0, max: 40 }), later: fc.option(fc.integer({ min: 0, max: 20 })) });

test('TimeQueue returns items by time and then by insertion order, including items added while draining', async () => {
  await fc.assert(
    fc.property(fc.array(item, { maxLength: 200 }), (items) => {
      const queue = new TimeQueue<string>();
      const put: { time: number; name: string }[] = [];
      const add = (time: number, name: string): void => {
        put.push({ time, name });
        queue.put(time, name);
      };
      items.forEach(({ time }, index) => add(time, `${index}`));
      const taken: string[] = [];
      for (let now = 0; queue.size > 0; now++) {
        expect(queue.next).toBeGreaterThanOrEqual(now);
        for (let name = queue.take(now); name !== undefined; name = queue.take(now)) {
          taken.push(name);
          const { later } = items[Number(name)] ?? {};
          if (typeof later === 'number') add(now + later, `after ${name}`);
        }
      }
      expect(taken).toEqual(put.toSorted((a, b) => a.time - b.time).map(({ name }) => name));
      expect([queue.next, queue.peek(), queue.take(100)]).toEqual([Number.POSITIVE_INFINITY, undefined, undefined]);
    }),
  );
});

test('TimeQueue accepts an earlier item while the items of a later time are being removed', () => {
  const queue = new TimeQueue<string>();
  for (const name of ['a', 'b', 'c']) queue.put(5, name);
  expect(queue.take(5)).toBe('a');
  queue.put(3, 'early');
  queue.put(5, 'd');
  expect([queue.next, queue.take(2)]).toEqual([3, undefined]);
  expect([1, 2, 3, 4, 5].map(() => queue.take(5))).toEqual(['early', 'b', 'c', 'd', undefined]);
});

test('ActionQueue runs actions by time and then by insertion order, skipping canceled actions', async () => {
  const schedule = fc.array(fc.record({ at: fc.nat(20), isOff: fc.boolean() }), { maxLength: 60 });
  await fc.assert(
    fc.property(schedule, (list) => {
      const actions = new ActionQueue();
      const done: number[] = [];
      const cancel = list.map(({ at }, index) => actions.add(at, () => done.push(index)));
      list.forEach(({ isOff: isCanceled }, index) => isCanceled && cancel[index]?.());
      for (let now = 0; now <= 20; now++) {
        actions.run(now);
        expect(actions.next).toBeGreaterThan(now);
      }
      const wanted = list
        .map(({ at, isOff: isCanceled }, index) => ({ at, isOff: isCanceled, index }))
        .filter(({ isOff: isCanceled }) => !isCanceled);
      expect(done).toEqual(wanted.toSorted((a, b) => a.at - b.at || a.index - b.index).map(({ index }) => index));
      expect(actions.next).toBe(Number.POSITIVE_INFINITY);
    }),
  );
});

test('ActionQueue lets an action schedule further actions, even for the current time', () => {
  const actions = new ActionQueue();
  const done: string[] = [];
  actions.add(5, () => {
    done.push('first');
    actions.add(5, () => done.push('second'));
    actions.add(6, () => done.push('later'));
  });
  actions.run(5);
  expect(done).toEqual(['first', 'second']);
  actions.run(6);
  expect(done).toEqual(['first', 'second', 'later']);
});

// Tests the rare cases of `RumorStore`: lost IDs, and gaps next to rumors that the log does not contain.

import { describe, expect, test } from 'vitest';
import { routeRumor, rumor } from '../../../src/core/protocol/packet.js';
import type { RestoredOrigin } from '../../../src/core/rumors/log.js';
import type { Origin } from '../../../src/core/rumors/origin.js';
import type { RumorStore } from '../../../src/core/rumors/rumor-store.js';
import { FakeDurableLog, rumorEntry } from '../fake-durable-log.js';
import { CourseHarness, courseVector, type NodeHarness, peer } from '../node-harness.js';

const a = peer(1);
const storeOf = ({ node }: NodeHarness) => node.rumors as RumorStore;
const open = (storage: FakeDurableLog) => storeOf(new CourseHarness({ name: 'Ann', storage }));

/** A log that keeps the latest snapshot of each origin across a restart. */
class LogWithSnapshots extends FakeDurableLog {
  private readonly snapshots = new Map<string, RestoredOrigin>();

  persistOrigin(snapshot: RestoredOrigin): void {
    this.snapshots.set(snapshot.name, snapshot);
  }

  override restart(changes: Parameters<FakeDurableLog['restart']>[0] = {}): FakeDurableLog {
    return super.restart({ origins: [...this.snapshots.values()], ...changes });
  }
}

describe('lost IDs', () => {
  const lostOwnIds = [{ from: 2, to: 3 }];

  test('a node keeps waiting for a lost message if a peer returns the placeholder', () => {
    const entries = [rumorEntry('Ann', 1, 'one'), rumorEntry('Ann', 3, 'three')];
    const store = open(new FakeDurableLog({ entries, lostOwnIds }));
    store.receive([routeRumor('Ann', 2)], a);
    expect(store.lostOwnIds).toEqual(lostOwnIds);
  });

  test('a node does not log a returned message again if a crash has left its ID in the list of lost IDs', () => {
    const entries = [rumorEntry('Ann', 1, 'one'), rumorEntry('Ann', 3, 'three'), rumorEntry('Ann', 2, 'two', a)];
    const storage = new FakeDurableLog({ entries, lostOwnIds });
    const store = open(storage);
    store.receive([rumor('Ann', 2, 'two')], a);
    expect([storage.lines, store.lostOwnIds]).toEqual([[], []]);
  });

  test('the IDs after a returned route rumor are still lost after a crash', () => {
    const storage = new LogWithSnapshots({ entries: [rumorEntry('Ann', 1, 'one')], nextOwnId: 8 });
    open(storage).receive([routeRumor('Ann', 4)], a);
    expect(open(storage.restart()).lostOwnIds).toContainEqual({ from: 5, to: 8 });
  });
});

describe('gaps', () => {
  test('a node still serves the route rumors before a gap after a crash', () => {
    const storage = new LogWithSnapshots();
    const store = open(storage);
    for (const each of [rumor('Bob', 1, 'one'), routeRumor('Bob', 2), routeRumor('Bob', 3)]) store.receive([each], a);
    store.skip(store.find('Bob') as Origin, 7, a);
    expect(open(storage.restart()).find('Bob')?.get(3)).toEqual(routeRumor('Bob', 3));
  });

  test('the eviction of a gap does not discard an earlier unsent message', () => {
    const harness = new CourseHarness({ name: 'Ann', peers: [a], settings: { maxLogEntries: 4 } });
    const store = storeOf(harness.receive(a, courseVector()).publish('mine'));
    const own = store.find('Ann') as Origin;
    store.skip(own, 5, a);
    for (let id = 1; id <= 8; id++) store.receive([rumor('Bob', id, 'x')], a);
    expect(own.get(1)).toMatchObject({ content: { payload: 'mine' } });
  });
});

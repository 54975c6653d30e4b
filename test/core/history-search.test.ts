// Tests the search among members with scripted answers (H9 in docs/reference/protocol.md).

import { expect, test } from 'vitest';
import type { NodeComponents } from '../../src/core/delivery/components.js';
import type { Overlay } from '../../src/core/membership/overlay.js';
import { HistorySearch } from '../../src/core/node/history-search.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { peer, peers } from './node-harness.js';

const MEMBERS = peers(10);

/** Returns a search for Ann's first rumor, and a function that lets each member answer one sweep with its start. */
function startSearch() {
  const ignore = (): void => undefined;
  const parts = {
    context: { now: 0, timers: { arm: ignore, armBy: ignore } },
    settings: DEFAULT_SETTINGS,
    rumors: { nextIdOf: () => 1 },
    vector: { capabilities: 0 },
    sendDirectly: ignore,
  };
  const overlay = {
    knowsAllMembers: true,
    listLinkCandidates: () => MEMBERS.map(({ port }) => ({ epoch: String(port) })),
    neighborOf: (epoch: string) => peer(Number(epoch)),
    release: ignore,
  };
  const searches = new HistorySearch(parts as unknown as NodeComponents, overlay as unknown as Overlay);
  const range = (firstId: number) => ({ origin: 'Ann', firstId, nextId: 1_000, publishedAt: undefined });
  const search = searches.start(range(1));
  const sweep = (): void => {
    searches.fire(0);
    for (const member of MEMBERS) searches.onOffer([range(10 * member.port)], member);
  };
  const conclude = (lowestId: number) =>
    searches.conclude(search, lowestId, new Map(MEMBERS.map((member) => [member, undefined])));
  return { search, sweep, conclude };
}

test('a search asks the members again if the best member has discarded more rumors since its answer', () => {
  const { search, sweep, conclude } = startSearch();
  sweep();
  expect(conclude(25)).toBe(false);
  sweep();
  expect(search.best?.firstId).toBe(20);
  expect(conclude(20)).toBe(true);
});

test('a search ends although every member keeps discarding rumors', () => {
  const { sweep, conclude } = startSearch();
  const outcomes = Array.from({ length: 3 }, () => {
    sweep();
    return conclude(500);
  });
  expect(outcomes).toEqual([false, false, true]);
});

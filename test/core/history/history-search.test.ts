// Tests the search among members with scripted answers (H9 in docs/reference/extensions.md).

import { expect, test, vi } from 'vitest';
import type { NodeComponents } from '../../../src/core/delivery/components.js';
import { HistorySearch } from '../../../src/core/history/history-search.js';
import type { Overlay } from '../../../src/core/membership/overlay.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { peer, peers } from '../node-harness.js';

const MEMBERS = peers(10);

/** Returns a search for Ann's first rumor. In each survey, the member with port N answers with the start 10 N. */
function startSearch() {
  const ignore = (): void => undefined;
  const context = { now: 0, timers: { arm: ignore, armBy: ignore } };
  const parts = {
    context,
    settings: DEFAULT_SETTINGS,
    rumors: { nextIdOf: () => 1 },
    peers: { longestLag: 0 },
    vector: { capabilities: 0 },
    sendDirectly: ignore,
  };
  const dialed: number[] = [];
  const overlay = {
    knowsAllMembers: true,
    firstLinkAt: 0,
    selection: { hasReachedAllAddresses: true },
    listLinkCandidates: () => MEMBERS.map(({ port }) => ({ name: `n${port}`, epoch: String(port) })),
    findLinkCandidate: (epoch: string) => ({ epoch }),
    neighborOf: (epoch: string) => peer(Number(epoch)),
    requestLink: ({ epoch }: { epoch: string }) => dialed.push(Number(epoch)),
    release: ignore,
  };
  const searches = new HistorySearch(parts as unknown as NodeComponents, overlay as unknown as Overlay, () => true);
  const range = (firstId: number) => ({ origin: 'Ann', firstId, nextId: 1_000, publishedAt: undefined });
  const search = searches.start(range(1));
  const survey = (): void => {
    searches.fire(context.now);
    for (const member of MEMBERS) searches.onOffer([range(10 * member.port)], member);
  };
  /** Calls `conclude` with the members at `ports` as neighbors. Each reports a history start of at least `lowestId`. */
  const conclude = (lowestId: number, ports: readonly number[]): boolean =>
    searches.conclude(search, lowestId, new Map(ports.map((port) => [peer(port), Math.max(lowestId, 10 * port)])));
  return { context, overlay, range, searches, dialed, survey, conclude };
}

test('a search dials the next member if the best member has discarded more rumors since its answer', () => {
  const { dialed, survey, conclude } = startSearch();
  survey();
  expect([conclude(25, [1]), dialed]).toEqual([false, [2]]);
  expect(conclude(20, [1, 2])).toBe(true);
});

test('a search dials the best member again if its member link has closed', () => {
  const { dialed, survey, conclude } = startSearch();
  survey();
  expect(conclude(10, [1, 5])).toBe(true);
  expect([conclude(50, [5]), dialed]).toEqual([false, [1]]);
});

test('a search does not dial a member again that has discarded more rumors, even if its member link has closed', () => {
  const { context, dialed, survey, conclude } = startSearch();
  survey();
  conclude(500, [1]);
  context.now += 1_000;
  expect([conclude(500, [10]), dialed]).toEqual([false, [2, 2]]);
});

test('a search still considers a member that has lost only the missing ID since its offer', () => {
  const { context, searches, dialed, survey, conclude } = startSearch();
  searches.fire(context.now);
  searches.onOffer([{ origin: 'Ann', firstId: 1, nextId: 1_000, publishedAt: undefined }], peer(1));
  expect(conclude(10, [1])).toBe(false);
  survey();
  expect([conclude(50, [5]), dialed]).toEqual([false, [1]]);
});

test('a search keeps dialing a live member that has offered older rumors', () => {
  const { context, dialed, survey, conclude } = startSearch();
  survey();
  conclude(50, [5]);
  context.now += 600_000;
  expect([conclude(50, [5]), dialed]).toEqual([false, [1, 1]]);
});

test('a search ends although every member keeps discarding rumors', () => {
  const { context, dialed, survey, conclude } = startSearch();
  survey();
  const outcomes = Array.from({ length: 4 }, () => {
    context.now += 1_000;
    return conclude(500, dialed);
  });
  expect(outcomes).toEqual([false, false, false, true]);
  expect(dialed).toEqual([1, 2, 3]);
});

test('a search ends although the best member fails after each of its answers', () => {
  const { overlay, survey, conclude } = startSearch();
  Object.assign(overlay, { findLinkCandidate: (epoch: string) => (epoch === '1' ? undefined : { epoch }) });
  const outcomes = Array.from({ length: 5 }, () => {
    survey();
    return conclude(20, [2]);
  });
  expect(outcomes).toEqual([false, false, false, false, true]);
});

test('a search dials a member that has failed after its answer and has then returned', () => {
  const { overlay, dialed, survey, conclude } = startSearch();
  survey();
  vi.spyOn(overlay, 'findLinkCandidate').mockReturnValueOnce(undefined as never);
  expect([conclude(20, [2]), dialed]).toEqual([false, []]);
  survey();
  expect([conclude(20, [2]), dialed]).toEqual([false, [1]]);
});

test('a survey asks a member again that has failed instead of answering and has then returned', () => {
  const { context, overlay, range, searches, dialed, survey, conclude } = startSearch();
  const all = overlay.listLinkCandidates();
  searches.fire(context.now);
  const outage = [
    vi.spyOn(overlay, 'listLinkCandidates').mockReturnValue(all.slice(1)),
    vi
      .spyOn(overlay, 'findLinkCandidate')
      .mockImplementation((epoch) => (epoch === '1' ? (undefined as never) : { epoch })),
  ];
  searches.fire((context.now += DEFAULT_SETTINGS.historyTimeout));
  searches.onOffer([range(20)], peer(2));
  for (const spy of outage) spy.mockRestore();
  survey();
  expect([conclude(20, [2]), dialed]).toEqual([false, [1]]);
});

test('a search asks the members once more if their answers are old', () => {
  const { context, survey, conclude } = startSearch();
  const outcomes = Array.from({ length: 2 }, () => {
    survey();
    context.now += DEFAULT_SETTINGS.historyTimeout;
    return conclude(10, [1]);
  });
  expect(outcomes).toEqual([false, true]);
});

test('a search waits a minute for a live member that does not answer, but only once', () => {
  const { context, searches, conclude } = startSearch();
  const isWaitingAfter = (ms: number): boolean => {
    searches.fire((context.now += ms));
    return searches.findUnanswered('Ann') !== undefined;
  };
  expect([0, 59_000, 1_000].map(isWaitingAfter)).toEqual([true, true, false]);
  expect(conclude(10, [])).toBe(true);
  searches.start({ origin: 'Ann', firstId: 20, nextId: 20, publishedAt: undefined });
  expect([0, DEFAULT_SETTINGS.historyTimeout].map(isWaitingAfter)).toEqual([true, false]);
});

test('a search ignores a member that is behind, and a range that describes another ID', () => {
  const { context, range, searches, dialed, survey, conclude } = startSearch();
  searches.fire(context.now);
  searches.onOffer([{ ...range(1), nextId: 1 }], peer(1));
  searches.onOffer([{ ...range(700), wantedId: 600 }], peer(2));
  survey();
  expect([conclude(50, [5]), dialed]).toEqual([false, [2]]);
});

test('a search waits for missing member records, but only for historyTimeout', () => {
  const { context, overlay, searches, survey, conclude } = startSearch();
  overlay.knowsAllMembers = false;
  survey();
  expect(conclude(10, [1])).toBe(false);
  searches.fire((context.now += DEFAULT_SETTINGS.historyTimeout));
  expect(conclude(10, [1])).toBe(true);
});

test('a search waits for an unreached address, but only for historyTimeout after the first member link', () => {
  const { context, overlay, searches, survey, conclude } = startSearch();
  overlay.selection.hasReachedAllAddresses = false;
  context.now = DEFAULT_SETTINGS.historyTimeout - 1;
  survey();
  expect(conclude(10, [1])).toBe(false);
  searches.fire(++context.now);
  expect(conclude(10, [1])).toBe(true);
});

test('a search pauses before it dials a different member', () => {
  const { context, dialed, survey, conclude } = startSearch();
  survey();
  conclude(50, [5]);
  expect([conclude(25, [1, 5]), dialed]).toEqual([false, [1]]);
  context.now += 1_000;
  expect([conclude(25, [1, 5]), dialed]).toEqual([false, [1, 2]]);
});

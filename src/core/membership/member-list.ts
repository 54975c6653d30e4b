// The member list that a node reports: one epoch and one state per name. Every change of the list emits one event.
//
// member-table.ts decides when a member changes. Entries that never became live, and epochs that lost their name to
// another epoch, are not listed.

import type { Member, MemberChangeReason, MemberState } from '../protocol/member.js';
import type { MembershipContext } from './link-state.js';
import type { MemberEntry, RecordStore } from './record-store.js';

/** The epoch that has a name, and the last change of its state. */
export interface Listing {
  readonly entry: MemberEntry;
  readonly reason: StateChange;
  /** Monotonic time of the change, in whole milliseconds. */
  readonly changedAt: number;
}

/** The state to which each change leads. */
const STATES = {
  joined: 'alive',
  recovered: 'alive',
  restarted: 'alive',
  unreachable: 'failed',
  left: 'left',
  'name-conflict': 'left',
} as const satisfies Partial<Record<MemberChangeReason, MemberState>>;

export type StateChange = keyof typeof STATES;

export function stateAfter(reason: StateChange): MemberState {
  return STATES[reason];
}

/** The listed members of one node, including the node itself. */
export class MemberList {
  private readonly byName = new Map<string, Listing>();
  private readonly counts: Record<MemberState, number> = { alive: 0, failed: 0, left: 0 };

  /** Lists this node without an event, because the host has not subscribed yet. */
  constructor(
    private readonly context: MembershipContext,
    private readonly store: RecordStore,
  ) {
    this.put(store.self, 'joined');
  }

  /** Returns one member per name, in ascending order of name. */
  list(): readonly Member[] {
    return [...this.byName.keys()].sort().map((name) => this.describe(this.byName.get(name) as Listing));
  }

  find(name: string): Member | undefined {
    const listing = this.byName.get(name);
    return listing && this.describe(listing);
  }

  count(state: MemberState): number {
    return this.counts[state];
  }

  /** Returns the entry that is listed under a name. */
  ownerOf(name: string): MemberEntry | undefined {
    return this.byName.get(name)?.entry;
  }

  /** Returns an entry's listing, or undefined if the entry is not listed. */
  listingOf(entry: MemberEntry): Listing | undefined {
    const listing = this.byName.get(entry.record.name);
    return listing?.entry === entry ? listing : undefined;
  }

  stateOf(entry: MemberEntry): MemberState | undefined {
    const listing = this.listingOf(entry);
    return listing && stateAfter(listing.reason);
  }

  /** Lists an entry in a new state, in place of any other epoch of its name. */
  change(entry: MemberEntry, reason: StateChange): void {
    this.emit(this.put(entry, reason), reason);
  }

  /** Reports new tags or a new address, if the entry is listed. */
  onUpdated(entry: MemberEntry): void {
    const listing = this.listingOf(entry);
    if (listing !== undefined) this.emit(listing, 'updated');
  }

  /** Removes an entry from the list, if it is listed. */
  forget(entry: MemberEntry): void {
    const listing = this.listingOf(entry);
    if (listing === undefined) return;
    this.byName.delete(entry.record.name);
    this.counts[stateAfter(listing.reason)]--;
    this.emit(listing, 'forgotten');
  }

  private put(entry: MemberEntry, reason: StateChange): Listing {
    const before = this.byName.get(entry.record.name);
    if (before !== undefined) this.counts[stateAfter(before.reason)]--;
    const listing = { entry, reason, changedAt: Math.floor(this.context.now) };
    this.byName.set(entry.record.name, listing);
    this.counts[stateAfter(reason)]++;
    return listing;
  }

  private emit(listing: Listing, reason: MemberChangeReason): void {
    const { outbox } = this.context;
    if (outbox.wants('member')) outbox.emit({ kind: 'member', member: this.describe(listing), reason });
  }

  private describe({ entry, reason, changedAt }: Listing): Member {
    const { name, epoch, address, tags } = entry.record;
    const state = stateAfter(reason);
    const vertices = state === 'alive' ? this.store.graph.edgesOf(entry.vertex) : [];
    const neighbors = vertices.map((vertex) => this.store.at(vertex).record.name).sort();
    return { name, epoch, address, state, reason, tags, neighbors, changedAt };
  }
}

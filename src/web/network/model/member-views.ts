// Each node's view of the cluster membership over time. `MemberTrace` stores the current views and a log of changes,
// and reconstructs earlier views by undoing changes.
//
// A cluster of n nodes has n² list entries, so the views are typed arrays and adding an event takes constant time. The
// server does not retain all events. `MemberTrace.load` fills in the missing entries from a node's member list.

import { lowerBound } from '../../../core/collections.js';
import { MemberChangeReason as Reason } from '../../../gen/web/peerster/v1/node_pb.js';

/** The state of a member in one node's list. `unlisted` means that the node has no entry for the member. */
export type ListedState = 'alive' | 'failed' | 'left' | 'unlisted';

/** The state to which each kind of change leads. */
export const STATE_AFTER: Readonly<Record<Reason, ListedState>> = {
  [Reason.UNSPECIFIED]: 'unlisted',
  [Reason.JOINED]: 'alive',
  [Reason.RECOVERED]: 'alive',
  [Reason.RESTARTED]: 'alive',
  [Reason.UPDATED]: 'alive',
  [Reason.UNREACHABLE]: 'failed',
  [Reason.LEFT]: 'left',
  [Reason.NAME_CONFLICT]: 'left',
  [Reason.FORGOTTEN]: 'unlisted',
};

/** The last change of a member in one node's list. Nodes are indexes. */
export interface Listing {
  readonly member: number;
  readonly reason: Reason;
  /** Network time of the change in milliseconds, or NaN if the time is unknown. */
  readonly at: number;
}

/** One node's member list. */
export class MemberView {
  constructor(
    private reasons = new Uint8Array(),
    private times = new Float64Array(),
    /** Whether the list has been fetched from the node. Otherwise, it contains only the members seen in events. */
    public isLoaded = false,
  ) {}

  /** The members for which the list has an entry. */
  get members(): readonly number[] {
    return [...this.reasons.keys()].filter((member) => this.reasonOf(member) !== Reason.UNSPECIFIED);
  }

  reasonOf(member: number): Reason {
    // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- `set` stores only values of the enum.
    return this.reasons[member] ?? Reason.UNSPECIFIED;
  }

  stateOf(member: number): ListedState {
    return STATE_AFTER[this.reasonOf(member)];
  }

  get(member: number): Listing {
    return { member, reason: this.reasonOf(member), at: this.times[member] ?? Number.NaN };
  }

  set({ member, reason, at }: Listing): void {
    if (member >= this.reasons.length) {
      const { reasons, times } = this;
      const length = Math.ceil(1.5 * (member + 1));
      (this.reasons = new Uint8Array(length)).set(reasons);
      (this.times = new Float64Array(length)).set(times);
    }
    this.reasons[member] = reason;
    this.times[member] = at;
  }

  /** Removes the entries that were set after the given time. */
  dropAfter(time: number): void {
    const { reasons, times } = this;
    for (let member = 0; member < times.length; member++)
      if ((times[member] as number) > time) reasons[member] = Reason.UNSPECIFIED;
  }

  copy(): MemberView {
    return new MemberView(this.reasons.slice(), this.times.slice(), this.isLoaded);
  }
}

/** The member list of each node, by node index. A node has no view until it reports a member or its list is loaded. */
export type MemberViews = readonly (MemberView | undefined)[];

/** One entry of the event list, which groups the reports of one member change from several nodes. */
export interface MemberReport {
  /** Network time at which the first node reported the change, in milliseconds. */
  readonly at: number;
  readonly reason: Reason;
  /** The member that changed. Only a report of joins has several members. */
  readonly members: number[];
  /** The nodes that reported the change. Empty for joins. */
  readonly observers: number[];
  /** Network time of the latest addition to this report, in milliseconds. */
  lastAt: number;
}

/** Maximum number of changes and of reports to retain. The oldest tenth is discarded when a limit is exceeded. */
const MAX_RETAINED = { changes: 100_000, reports: 5_000 };
/** Maximum pause between the changes that form one report, in milliseconds of network time. */
const REPORT_WINDOW_MS = 2_000;

interface LoggedChange {
  readonly at: number;
  readonly observer: number;
  readonly before: Listing;
}

/** The current member lists of all nodes, with the change log needed to reconstruct earlier lists. */
export class MemberTrace {
  views: (MemberView | undefined)[] = [];
  /** The retained reports, oldest first. */
  readonly reports: MemberReport[] = [];
  /** Network time of the last gap in the event stream, in milliseconds. */
  gapAt = Number.NEGATIVE_INFINITY;
  private changes: LoggedChange[] = [];
  private readonly lastReports = new Map<number, MemberReport>();
  private lastJoins: MemberReport | undefined;
  private readonly joined = new Set<number>();

  /** Records a change in the member list of `observer`. Changes must be added in chronological order. */
  add(observer: number, listing: Listing): void {
    if (listing.reason === Reason.UPDATED || listing.member === observer) return;
    this.apply(observer, listing);
    if (listing.reason === Reason.JOINED) this.reportJoin(listing);
    else if (listing.reason !== Reason.FORGOTTEN) this.report(observer, listing);
  }

  /** Empties the list of a node that has restarted without state. */
  clear(observer: number, at: number): void {
    for (const member of this.views[observer]?.members ?? [])
      this.apply(observer, { member, reason: Reason.UNSPECIFIED, at });
  }

  /** Completes a view with a list that was fetched from the node. Entries from events take precedence. */
  load(observer: number, listings: readonly Listing[]): void {
    const view = (this.views[observer] ??= new MemberView());
    for (const listing of listings) if (view.reasonOf(listing.member) === Reason.UNSPECIFIED) view.set(listing);
    view.isLoaded = true;
  }

  /** Discards all views, because events after the given time were missed and any entry may be out of date. */
  addGap(at: number): void {
    this.views = [];
    this.changes = [];
    this.gapAt = at;
  }

  /** Returns the views at the given time. Entries whose trace is no longer retained are unlisted. */
  at(time: number): MemberViews {
    const { changes } = this;
    const first = lowerBound(0, changes.length, (index) => (changes[index] as LoggedChange).at <= time);
    const views = this.views.map((view) => view?.copy());
    for (let index = changes.length - 1; index >= first; index--) {
      const { observer, before } = changes[index] as LoggedChange;
      views[observer]?.set(before);
    }
    for (const view of views) view?.dropAfter(time);
    return views;
  }

  private apply(observer: number, listing: Listing): void {
    const view = (this.views[observer] ??= new MemberView());
    const before = view.get(listing.member);
    // A member's first entry needs no change record, because `at` removes entries that are newer than the requested
    // time. This keeps the n² joins of a new cluster out of `changes`.
    if (before.reason !== Reason.UNSPECIFIED)
      append(this.changes, { at: listing.at, observer, before }, MAX_RETAINED.changes);
    view.set(listing);
  }

  /** Reports only the first join of each member, because a new node also sees all existing members join. */
  private reportJoin({ member, reason, at }: Listing): void {
    if (this.joined.has(member)) return;
    this.joined.add(member);
    if (this.lastJoins === undefined || at - this.lastJoins.lastAt > REPORT_WINDOW_MS) {
      this.lastJoins = { at, lastAt: at, reason, members: [], observers: [] };
      append(this.reports, this.lastJoins, MAX_RETAINED.reports);
    }
    this.lastJoins.members.push(member);
    this.lastJoins.lastAt = at;
  }

  private report(observer: number, { member, reason, at }: Listing): void {
    let report = this.lastReports.get(member);
    if (report?.reason !== reason || at - report.lastAt > REPORT_WINDOW_MS) {
      report = { at, lastAt: at, reason, members: [member], observers: [] };
      this.lastReports.set(member, report);
      append(this.reports, report, MAX_RETAINED.reports);
    }
    report.observers.push(observer);
    report.lastAt = at;
  }
}

function append<T>(items: T[], item: T, limit: number): void {
  if (items.push(item) > limit) items.splice(0, limit / 10);
}

// Compares a peer's version vector with this node's, in both directions and for every origin in either vector (G9 in
// docs/reference/protocol.md). `UnlistedOrigins` limits the CPU time that small Statuses can consume.

import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { DECLINED_ID, type Status, type StatusScope, type Want, want } from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';
import { indexOfOriginAfter } from '../rumors/version-vector.js';
import type { NodeComponents } from './components.js';
import type { DeclinedOrigins } from './declined-origins.js';
import { type MissingRange, sendableRange } from './statuses.js';

/** The differences between a peer's version vector and this node's version vector. */
export class VectorComparison {
  /** The origins that appear both in the peer's Status and in this node's origin table. */
  readonly listed: Origin[] = [];
  /** For the slot of each listed origin, the peer's next ID. */
  readonly nextIds: (number | undefined)[] = [];
  /** The origins for which the peer is missing rumors. Origins that appear in the peer's Status come first. */
  readonly behind: MissingRange[] = [];
  /** The origins for which the peer is missing rumors that this node has discarded, or undefined if there are none. */
  discarded: MissingRange[] | undefined = undefined;
  /** Index in `behind` of the first origin that the Status does not list. */
  readonly unlistedFrom: number;
  /** Total number of rumors that the peer is missing. */
  behindCount = 0;
  /** This node's version vector entries for the origins on which the peer is ahead. */
  readonly ahead: Want[] = [];
  /** The origins that the Status declines, if any. */
  declined: Set<Origin> | undefined;
  /** The unlisted origins that the peer may have removed, and must either request or decline. */
  offered: Origin[] | undefined;
  /** Whether only a sample of the origins that the Status omits was compared, to save CPU time. */
  readonly isSampled: boolean;

  /** @param unlisted The origins to compare even though the Status does not list them, or undefined for all origins. */
  constructor(
    private readonly parts: NodeComponents,
    readonly status: Status,
    private readonly from: Peer,
    unlisted: Unlisted | undefined,
    declinedEarlier: DeclinedOrigins | undefined,
  ) {
    const { origins } = parts.rumors;
    this.isSampled = unlisted?.isAll === false;
    for (const entry of status.want) this.compareListed(entry);
    this.unlistedFrom = this.behind.length;
    if (status.scope.kind === 'listed' || this.listed.length === origins.length) return;
    for (const origin of unlisted?.origins ?? origins) {
      if (this.nextIds[origin.slot] !== undefined || !isWithin(status.scope, origin.name)) continue;
      const mayBeRemoved = declinedEarlier?.hasToken(from) === true;
      if (mayBeRemoved && origin.isAdvertised && !declinedEarlier.covers(from, origin))
        (this.offered ??= []).push(origin);
      if (!(mayBeRemoved && origin.isSilent) && !declinedEarlier?.has(from, origin)) this.addBehind(origin, 1);
    }
  }

  /** Whether the comparison found no missing rumors on either side. */
  get isEqual(): boolean {
    return this.behind.length === 0 && this.ahead.length === 0;
  }

  private get mayDecline(): boolean {
    return this.status.scope.kind === 'listed' && this.parts.settings.extensions;
  }

  /** Compares one entry of the Status. If an origin is listed several times, its first entry applies. */
  private compareListed({ identifier: name, nextId }: Want): void {
    const { rumors } = this.parts;
    const origin = rumors.find(name);
    if (origin === undefined) {
      if (rumors.wantsOrigin(name, nextId, this.from)) this.ahead.push(want(name, rumors.nextIdOf(name)));
      return;
    }
    if (this.nextIds[origin.slot] !== undefined) return;
    if (nextId === DECLINED_ID && this.mayDecline) return void (this.declined ??= new Set()).add(origin);
    this.nextIds[origin.slot] = nextId;
    this.listed.push(origin);
    if (nextId > origin.nextId) this.ahead.push(origin.want);
    else if (nextId < origin.nextId) this.addBehind(origin, Math.max(nextId, 1));
  }

  private addBehind(origin: Origin, from: number): void {
    const sendable = sendableRange(this.parts, origin, from, this.from);
    if (from < sendable.from) return void (this.discarded ??= []).push({ origin, from });
    const count = sendable.to - from;
    if (count <= 0) return;
    this.behind.push({ origin, from });
    this.behindCount += count;
  }
}

function isWithin(scope: StatusScope, name: string): boolean {
  return scope.kind !== 'range' || (name > scope.after && (scope.upTo === undefined || name <= scope.upTo));
}

/**
 * Maximum number of origins for which every Status is compared with the entire version vector. With more origins,
 * `UnlistedOrigins` limits the work.
 */
export const MAX_FULLY_COMPARED_ORIGINS = 1_024;
/**
 * Number of origins to sample when a peer sends Statuses too often for each one to be compared with the entire version
 * vector. The origins that appear in the Status are always compared too.
 */
const ORIGIN_SAMPLE_SIZE = 512;
/**
 * Interval at which each peer is allowed one comparison with the entire version vector, in milliseconds. See
 * `UnlistedOrigins`.
 */
const BUDGET_PERIOD_MS = 250;
/** Number of full version vector comparisons that all discovered peers together may trigger per `BUDGET_PERIOD_MS`. */
const DISCOVERED_BUDGET_FACTOR = 4;

/**
 * Origins that do not appear in a peer's Status but must still be checked, because the peer may be missing their
 * rumors.
 */
interface Unlisted {
  readonly origins: readonly Origin[];
  readonly isAll: boolean;
}

interface ComparisonBudget {
  /** Number of origins that may still be compared in the period that started at `renewedAt` (in milliseconds). */
  left: number;
  renewedAt: number;
  /** Index of the origin at which the next partial comparison starts. */
  next: number;
}

function originsIn(sorted: readonly Origin[], after: string, upTo: string | undefined): readonly Origin[] {
  return sorted.slice(
    indexOfOriginAfter(sorted, after),
    upTo === undefined ? sorted.length : indexOfOriginAfter(sorted, upTo),
  );
}

/**
 * Limits the work of comparing origins that a Status does not list.
 *
 * A Status of a few bytes can force a comparison with every known origin, and a peer can repeat that Status at a high
 * rate. Each peer therefore has a budget, and all discovered peers also share a common budget. If a budget is
 * exhausted, only a sample of the origins is compared, and the sample changes with each Status.
 */
export class UnlistedOrigins {
  private readonly budgets = new Map<Peer, ComparisonBudget>();
  private readonly discoveredBudget: ComparisonBudget = { left: 0, renewedAt: Number.NEGATIVE_INFINITY, next: 0 };

  constructor(private readonly parts: NodeComponents) {}

  /** Returns the origins to compare, or undefined if all origins should be compared in order of first appearance. */
  choose(scope: StatusScope, from: Peer): Unlisted | undefined {
    const { rumors, context } = this.parts;
    const range = scope.kind === 'range' ? originsIn(rumors.sorted, scope.after, scope.upTo) : undefined;
    const count = range?.length ?? rumors.origins.length;
    const budget = this.renew(this.budgetOf(from), 1);
    if (this.spend(count, budget, from)) return range && { origins: range, isAll: true };
    const first = range === undefined ? budget.next : context.random.below(count);
    if (range === undefined) budget.next = (first + ORIGIN_SAMPLE_SIZE) % count;
    const at = (index: number): Origin => (range ?? rumors.origins)[index % count] as Origin;
    return { origins: Array.from({ length: ORIGIN_SAMPLE_SIZE }, (_, step) => at(first + step)), isAll: false };
  }

  /** Deducts `count` comparisons from the applicable budgets if they allow it. Returns whether they did. */
  private spend(count: number, budget: ComparisonBudget, from: Peer): boolean {
    const { peers } = this.parts;
    const budgets = peers.isChosen(from)
      ? [budget]
      : [budget, this.renew(this.discoveredBudget, DISCOVERED_BUDGET_FACTOR)];
    const isAllowed =
      count <= ORIGIN_SAMPLE_SIZE || (!peers.isUnvalidated(from) && budgets.every(({ left }) => count <= left));
    if (isAllowed) for (const each of budgets) each.left -= count;
    return isAllowed;
  }

  private budgetOf(peer: Peer): ComparisonBudget {
    let budget = this.budgets.get(peer);
    if (budget !== undefined) return budget;
    if (this.budgets.size >= LIMITS.discoveredPeers) this.budgets.clear();
    this.budgets.set(peer, (budget = { left: 0, renewedAt: Number.NEGATIVE_INFINITY, next: 0 }));
    return budget;
  }

  private renew(budget: ComparisonBudget, times: number): ComparisonBudget {
    const { now } = this.parts.context;
    if (now >= budget.renewedAt + BUDGET_PERIOD_MS)
      Object.assign(budget, { left: times * this.parts.rumors.origins.length, renewedAt: now });
    return budget;
  }
}

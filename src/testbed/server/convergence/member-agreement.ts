// Checks that the members of a cluster agree on what their member lists show. `MembershipMonitor` checks only which
// names are alive.
//
// The protocol guarantees that connected members learn each other's epochs, tags and addresses, so these must always
// match. It does not guarantee that a node reaches `minNeighbors`, that links stop changing under packet loss, or that
// every member learns of a departure. These are required only while the monitor reports a recent change, so that they
// cannot prevent convergence.

import type { Member } from '../../../core/protocol/member.js';
import type { Settings } from '../../../core/protocol/settings.js';
import { createTrueForAllIndexesCheck } from '../../engines/convergence.js';
import type { MembershipMonitor } from '../../recording/membership-monitor.js';
import { lossRateOf } from '../../scenario/faults/fault.js';
import { isSelfOrganizing } from '../../scenario/membership.js';
import type { HostedNetwork } from '../hosted-network.js';

/** The member list of one node. */
export interface MemberView {
  find(name: string): Member | undefined;
  readonly settings: Settings;
}

/** Finds differences between member lists. Each search resumes at the difference that the previous search found. */
export class MemberAgreement {
  private difference: string | undefined;
  /** Caches that last for one search. `departures` maps a node to the components and epochs in which it has left. */
  private readonly views = new Map<number, { readonly view: MemberView; readonly self: Member } | undefined>();
  private readonly departures = new Map<number, ReadonlySet<string>>();
  private readonly checks: readonly (() => boolean)[];

  /** @param viewOf Returns the member list of a node that is up, or undefined if the node does not respond. */
  constructor(
    private readonly hosted: HostedNetwork,
    private readonly monitor: MembershipMonitor,
    private readonly viewOf: (node: number) => MemberView | undefined,
  ) {
    const count = (): number => hosted.engine.names.length;
    const check = (size: () => number, describe: (index: number) => string | undefined) =>
      createTrueForAllIndexesCheck(size, (index) => (this.difference = describe(index)) === undefined);
    this.checks = [
      check(count, (node) => this.describeNode(node)),
      check(
        () => count() ** 2,
        (pair) => this.describePair(Math.floor(pair / count()), pair % count()),
      ),
    ];
  }

  /** Describes one difference, or returns undefined if there is none. */
  describeDifference(): string | undefined {
    this.views.clear();
    this.departures.clear();
    return this.checks.every((check) => check()) ? undefined : this.difference;
  }

  private describeNode(node: number): string | undefined {
    const own = this.read(node);
    if (own === undefined) return undefined;
    const { view, self } = own;
    if (self.state !== 'alive') return `${self.name} is shutting down`;
    const { engine } = this.hosted;
    const wanted = Math.min(view.settings.minNeighbors, view.settings.maxNeighbors);
    if (!isSelfOrganizing(engine) || !this.monitor.hasChangedRecently || self.neighbors.length >= wanted)
      return undefined;
    const hasCandidate = engine.names.some(
      (name, other) => !self.neighbors.includes(name) && this.canLink(node, other),
    );
    return hasCandidate ? `${self.name} has only ${self.neighbors.length} of ${wanted} neighbors` : undefined;
  }

  private canLink(node: number, other: number): boolean {
    const candidate = other === node ? undefined : this.read(other);
    if (candidate === undefined || !this.isConnected(node, other)) return false;
    const { faults } = this.hosted.network;
    const active = [...faults.affecting(node, other), ...faults.affecting(other, node)];
    return (
      candidate.self.neighbors.length < candidate.view.settings.maxNeighbors &&
      active.every(({ fault }) => lossRateOf(fault) < 1)
    );
  }

  private describePair(node: number, other: number): string | undefined {
    const { names } = this.hosted.engine;
    const listed = node === other ? undefined : this.read(node)?.view.find(names[other] as string);
    if (listed === undefined) return undefined;
    if (!this.isConnected(node, other))
      return this.hasMissedDeparture(node, other, listed)
        ? `${names[node]} has not learned that ${listed.name} has left`
        : undefined;
    const actual = this.read(other)?.self;
    const field = actual && findOutdatedField(listed, actual, this.monitor.hasChangedRecently);
    return field && `${names[node]} does not have the current ${field} of ${listed.name}`;
  }

  private hasMissedDeparture(node: number, other: number, { name, state, epoch }: Member): boolean {
    const { monitor, hosted } = this;
    if (state !== 'failed' || !monitor.hasChangedRecently) return false;
    let departures = this.departures.get(other);
    if (departures === undefined) {
      const keys = hosted.engine.names.flatMap((_, witness) => {
        const listed = this.read(witness)?.view.find(name);
        return listed?.state === 'left' ? [`${monitor.componentOf(witness)} ${listed.epoch}`] : [];
      });
      this.departures.set(other, (departures = new Set(keys)));
    }
    return departures.has(`${monitor.componentOf(node)} ${epoch}`);
  }

  private isConnected(node: number, other: number): boolean {
    return this.monitor.componentOf(node) === this.monitor.componentOf(other);
  }

  private read(node: number) {
    if (!this.views.has(node)) {
      const { engine } = this.hosted;
      const view = engine.state(node) === 'up' ? this.viewOf(node) : undefined;
      const self = view?.find(engine.names[node] as string);
      this.views.set(node, view && self && { view, self });
    }
    return this.views.get(node);
  }
}

function findOutdatedField(listed: Member, actual: Member, comparesNeighbors: boolean): string | undefined {
  if (listed.epoch !== actual.epoch) return 'epoch';
  if (listed.state !== actual.state) return 'state';
  if (listed.address !== actual.address) return 'address';
  const keys = Object.keys({ ...listed.tags, ...actual.tags });
  if (keys.some((key) => listed.tags[key] !== actual.tags[key])) return 'tags';
  return comparesNeighbors && listed.neighbors.join('\n') !== actual.neighbors.join('\n') ? 'neighbors' : undefined;
}

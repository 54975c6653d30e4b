// Keeps the address that a node reports correct while the node runs. A node without membership only follows the
// machine's interfaces and its peers. A member also warns if it cannot find a working address.
//
// The address that a member publishes has two sources, and the later change wins:
//
// - The machine. The choice at startup is repeated when the interfaces change or the node gets its first remote seed
//   node or peer, and a host name in --advertise is resolved again.
// - The neighbors. They report the source address that they observe if the published address does not work
//   (core/membership/address-checks.ts).
//
// Invariant: the neighbors replace an address from --advertise only if it is a loopback address.
//
// On 0.0.0.0, the machine's choice is the interface that leads to the first remote seed node or peer with a route, or
// else the first external interface. A node in the course mode keeps its first choice. After a change, another node can
// use the former address after about 20 seconds.

import type { AddressReports } from '../../core/membership/address-checks.js';
import type { Membership } from '../../core/membership/membership.js';
import { formatAddress } from '../../core/protocol/address.js';
import { type Address, isLoopback, isUnspecified, parseAddress } from '../../system/address.js';
import { escapeName } from '../../text/escape.js';
import { LogThrottle } from '../logging/log-throttle.js';
import type { UdpPeer } from './addresses/address-book.js';
import {
  chooseRoutedAddress,
  isRemote,
  localHosts,
  parseNumericAddress,
  resolveAdvertisedAddress,
  resolveHosts,
} from './addresses/hosts.js';
import type { AddressEnvironment } from './seed-node-checker.js';

const CHECK_INTERVAL_MS = 1_000;
/** Interval between lookups of a host name in --advertise, in milliseconds. */
const LOOKUP_INTERVAL_MS = 15_000;
/** Time for which a problem must last unchanged before it is logged, in milliseconds. It exceeds the dial backoff. */
const WARNING_DELAY_MS = 15_000;
/** Interval between repetitions of a warning, in milliseconds. */
const WARNING_INTERVAL_MS = 600_000;
/** Maximum number of members that a warning names. */
const MAX_NAMED_MEMBERS = 3;

const PROBLEMS = ['unreachable', 'shared', 'neighbors'] as const;
type Problem = (typeof PROBLEMS)[number];

const ADVICE = 'set --advertise to the address at which other machines reach this node';

interface LocalAddressOptions extends Pick<AddressEnvironment, 'bound' | 'control' | 'report'> {
  /** The value of --advertise, if any. */
  readonly configured?: Address | undefined;
  /** Returns the seed nodes and configured peers. The first remote one that has a route selects the interface. */
  readonly listPeers: () => readonly UdpPeer[];
  /** Called with the node's new address. */
  readonly onChange: (address: string) => void;
}

interface AddressMonitorOptions extends LocalAddressOptions, Pick<AddressEnvironment, 'step'> {
  /** The seed addresses at which other members have answered. */
  readonly sharedSeedAddresses: ReadonlySet<string>;
}

/** Monitors the published address of a member until the node closes. */
export function watchAddress(options: AddressMonitorOptions): void {
  const { control } = options;
  const monitor = new AddressMonitor(
    options,
    control.query(({ membership }) => membership as Membership),
  );
  checkPeriodically(() => monitor.check(), control.closing);
}

/** Keeps the address of a node without membership on the interface that leads to its peers, until the node closes. */
export function watchInterfaces(options: LocalAddressOptions): void {
  const local = new LocalAddress(options, true);
  checkPeriodically(() => void local.check(), options.control.closing);
}

function checkPeriodically(check: () => void, closing: AbortSignal): void {
  const timer = setInterval(check, CHECK_INTERVAL_MS).unref();
  closing.addEventListener('abort', () => clearInterval(timer), { once: true });
}

/**
 * Returns the observed address that should replace the published address, if any. More than half of the neighbors must
 * agree on it. If the published address is a loopback address, only those that report count. A port that only one
 * neighbor observes must be the bound port, because a NAT may have assigned any other port to that one flow.
 */
export function chooseObservedAddress(reports: AddressReports, published: Address, bound: Address): string | undefined {
  const voters = isLoopback(published.host) ? reports.observed.length : reports.neighborCount;
  return reports.observed.find((candidate) => {
    const address = parseNumericAddress(candidate, bound);
    // The zone of a link-local address names an interface of the neighbor's machine.
    if (address === undefined || isLoopback(address.host) || address.host.includes('%')) return false;
    const votes = reports.observed.filter((each) => each === candidate).length;
    return 2 * votes > voters && (votes > 1 || address.port === bound.port);
  });
}

/** The choice of an address that is based on the machine and on --advertise. */
class LocalAddress {
  current: Address;
  /** A summary of the inputs of the latest choice. */
  private circumstances: string | undefined;
  private isChoosing = false;

  constructor(
    private readonly options: LocalAddressOptions,
    /**
     * Whether every change of the remote peers repeats the choice. This is false for a member, because each DNS response
     * can reorder or replace its seed nodes, which would make its published address flap.
     */
    private readonly followsPeers = false,
  ) {
    this.current = parseAddress(options.control.info.gossipAddress, 'bind');
  }

  async check(): Promise<void> {
    if (this.isChoosing) return;
    const { configured, control, onChange, report } = this.options;
    this.isChoosing = true;
    const chosen = await (configured === undefined ? this.chooseInterface() : this.resolveAgain(configured));
    this.isChoosing = false;
    // An interface that is down usually comes back with the same address.
    if (chosen === undefined || isLoopback(chosen.host) || chosen.host === this.current.host) return;
    this.current = chosen;
    const address = formatAddress(chosen);
    report('info', 'the address of this node has changed', { previous: control.info.gossipAddress, address });
    onChange(address);
  }

  private async chooseInterface(): Promise<Address | undefined> {
    const { bound, listPeers } = this.options;
    if (!isUnspecified(bound.host)) return undefined;
    const hosts = localHosts();
    const others = listPeers();
    const remoteHosts = others.filter(isRemote).map(({ host }) => host);
    const hasRemote = remoteHosts.length > 0;
    if (!this.updateCircumstances([this.followsPeers ? remoteHosts : hasRemote, ...hosts].join(' '))) return undefined;
    // Without a remote peer, no route shows which interface is the right one. Keep the current address if the machine
    // still has it, unless it is a loopback address.
    if (!hasRemote && hosts.has(this.current.host) && !isLoopback(this.current.host)) return undefined;
    return chooseRoutedAddress(await resolveAdvertisedAddress(bound, undefined), others);
  }

  private async resolveAgain(configured: Address): Promise<Address | undefined> {
    const { bound, control, report } = this.options;
    const period = Math.floor(control.clock.now() / LOOKUP_INTERVAL_MS);
    if (configured.family !== 0 || !this.updateCircumstances(`${period}`)) return undefined;
    try {
      const hosts = await resolveHosts(configured, bound, control.closing);
      return hosts.includes(this.current.host) ? undefined : { ...this.current, host: hosts[0] };
    } catch (error) {
      report('info', `${(error as Error).message}; keeping the published address`);
      return undefined;
    }
  }

  /** Returns whether the circumstances differ from those of the previous choice. */
  private updateCircumstances(circumstances: string): boolean {
    const hasChanged = circumstances !== this.circumstances;
    this.circumstances = circumstances;
    return hasChanged;
  }
}

class AddressMonitor {
  private readonly local: LocalAddress;
  private readonly problems = new Map<Problem, { readonly message: string; readonly since: number }>();
  private readonly throttle: LogThrottle;

  constructor(
    private readonly options: AddressMonitorOptions,
    private readonly membership: Membership,
  ) {
    this.local = new LocalAddress({ ...options, onChange: (address) => this.publish(address) });
    this.throttle = new LogThrottle(PROBLEMS.length, () => options.control.clock.now(), WARNING_INTERVAL_MS);
  }

  check(): void {
    if (this.membership.isLeaving) return;
    void this.local.check();
    this.followNeighbors();
    this.checkSharing();
    this.checkNeighborCount();
  }

  private followNeighbors(): void {
    const { bound, configured, sharedSeedAddresses, report } = this.options;
    const { address, overlay } = this.membership;
    const reports = overlay.addressChecks.listReports();
    const [first] = reports.observed;
    if (first === undefined) return;
    const published = parseAddress(address, 'bind');
    const mayReplace = configured === undefined || isLoopback(this.local.current.host);
    const chosen = mayReplace ? chooseObservedAddress(reports, published, bound) : undefined;
    const problem = `neighbors cannot reach this node at its published address ${address}`;
    if (chosen !== undefined && !sharedSeedAddresses.has(chosen) && this.membership.listNamesAt(chosen).length === 0) {
      report('warn', `${problem}; publishing ${chosen} instead, where they see it; to avoid this, ${ADVICE}`);
      this.publish(chosen);
    } else if (
      (isLoopback(published.host) || 2 * reports.observed.length > reports.neighborCount) &&
      this.throttle.allows('unreachable')
    )
      report('warn', `${problem}, and see it at ${escapeName(first)}; ${ADVICE}`);
  }

  private checkSharing(): void {
    const { address, overlay } = this.membership;
    // A shared address does no harm in a fixed topology, whose members never dial published addresses. Such members
    // have no link candidates, so they log no warning.
    const names = this.membership.listNamesAt(address);
    const isShared = names.length > 0 && overlay.listLinkCandidates().length > 0;
    const message = `the published address ${address} is also published by ${formatMembers(names)}; ${ADVICE}`;
    this.warnIfLasting('shared', isShared ? message : undefined);
  }

  private checkNeighborCount(): void {
    const wanted = this.membership.overlay.listWantedNeighbors().map(({ name, address }) => `${name} at ${address}`);
    const message = `this node has fewer neighbors than minNeighbors because it cannot connect to ${formatMembers(wanted)}; check the --advertise of those members, and that firewalls allow UDP between all members`;
    this.warnIfLasting('neighbors', wanted.length > 0 ? message : undefined);
  }

  /** Logs a warning once it has been the same for `WARNING_DELAY_MS`. An undefined message ends the problem. */
  private warnIfLasting(problem: Problem, message: string | undefined): void {
    const now = this.options.control.clock.now();
    const known = this.problems.get(problem);
    if (message === undefined) this.problems.delete(problem);
    else if (known?.message !== message) this.problems.set(problem, { message, since: now });
    else if (now - known.since >= WARNING_DELAY_MS && this.throttle.allows(problem))
      this.options.report('warn', message);
  }

  private publish(address: string): void {
    const { control, step, onChange } = this.options;
    if (control.closing.aborted) return;
    step(() => {
      this.membership.setAddress(address);
      onChange(address);
    });
  }
}

function formatMembers(members: readonly string[]): string {
  const named = [...members].sort().slice(0, MAX_NAMED_MEMBERS).join(', ');
  return members.length > MAX_NAMED_MEMBERS ? `${named} and others` : named;
}

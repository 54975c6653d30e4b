// Decides whether this node may keep its name if another member has the same name (V11 in
// docs/reference/extensions.md).
//
// Two reachable epochs with one name are usually no conflict. The node has restarted, and its crashed epoch stays
// reachable until that epoch's neighbors notice the crash. A node therefore gives up its name only if the other epoch,
// the rival, outlasts a detection time. It can learn of the rival in two ways:
//
// - Members refuse the handshakes of a joiner. The joiner keeps dialing, and gives up if the refusals continue.
// - Both epochs are in the cluster already, for example because two groups have merged. After one detection time, each
//   publishes its uptime, which does not depend on wall clocks. The earlier starter then keeps publishing new records
//   to prove that it is running, because a crashed epoch can stay reachable for longer than a detection time. The later
//   starter leaves when it receives such a record.

import type { MembershipContext } from './link-state.js';
import type { MemberEntry } from './record-store.js';
import { startedLater } from './records.js';

/**
 * Number of detection times for which a joiner retries if its refusals are not firsthand. A crashed owner of the name
 * stays reachable for up to one more `linkTimeout` for each member on the path that crashes too.
 */
const SECONDHAND_DETECTION_TIMES = 3;
/** Number of records per `keepaliveInterval` with which a member proves to a rival that it is running. */
const PROOFS_PER_KEEPALIVE = 4;

/** Returns the approximate time from a member's crash until its failure is reported, in milliseconds. */
export function detectionTimeOf({ settings }: MembershipContext): number {
  return settings.linkTimeout + settings.failureDelay;
}

/** This node's claim to its name. Times are monotonic milliseconds. */
export class NameClaim {
  private readonly startedAt: number;
  private firstRefusalAt: number | undefined;
  /** Time at which the uptime in this node's record was measured. */
  private uptimeMeasuredAt = Number.NEGATIVE_INFINITY;
  /** Time of the last record that `defend` has published. */
  private defendedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly context: MembershipContext,
    private readonly self: MemberEntry,
    private readonly publishUptime: (uptime: number) => void,
  ) {
    this.startedAt = context.now;
  }

  onRefused(): void {
    this.firstRefusalAt ??= this.context.now;
  }

  onAccepted(): void {
    this.firstRefusalAt = undefined;
  }

  /**
   * Returns whether a refusal that arrives now is too late to be explained by a crashed owner of the name.
   *
   * @param isFirsthand Whether the refusal comes from the owner or from one of its neighbors.
   */
  isRefusalFinal(isFirsthand: boolean): boolean {
    const timeout = detectionTimeOf(this.context) * (isFirsthand ? 1 : SECONDHAND_DETECTION_TIMES);
    return this.firstRefusalAt !== undefined && this.context.now - this.firstRefusalAt >= timeout;
  }

  /** Publishes the next record against a live rival, if the record is due. Returns when to call this method again. */
  defend(rival: MemberEntry, now: number): number | 'every-batch' {
    if (this.wouldLoseTo(rival)) return 'every-batch'; // `isLostTo` ends the conflict at the rival's next record.
    const interval = this.context.settings.keepaliveInterval / PROOFS_PER_KEEPALIVE;
    const dueAt = Math.max(rival.since + detectionTimeOf(this.context), this.defendedAt + interval);
    if (now < dueAt) return dueAt;
    this.defendedAt = now;
    // The uptime is measured once per rival, so that both members compare the same two numbers.
    if (!this.hasMeasuredUptimeFor(rival)) this.uptimeMeasuredAt = now;
    this.publishUptime(Math.ceil(this.uptimeMeasuredAt - this.startedAt));
    return now + interval;
  }

  /** Returns whether this node must leave because of a record that has just arrived. */
  isLostTo(entry: MemberEntry): boolean {
    const { name, departure } = entry.record;
    return name === this.self.record.name && departure === undefined && entry.isLive && this.wouldLoseTo(entry);
  }

  private wouldLoseTo(rival: MemberEntry): boolean {
    return this.hasMeasuredUptimeFor(rival) && startedLater(this.self.record, rival.record);
  }

  /**
   * Returns whether this node's uptime was measured after the rival became reachable. An older value, which is 0 or
   * stems from an earlier conflict, is too low and could make this node lose to a member that started later.
   */
  private hasMeasuredUptimeFor(rival: MemberEntry): boolean {
    return this.uptimeMeasuredAt >= rival.since;
  }
}

// Checks each graceful stop against "What happens when a node stops?" in docs/concepts/delivery-guarantees.md. A stop is
// judged at the end of its drain, from what the logs really contain. The checker reads no packets, and has no model of
// what a node knows about its peers.
//
// - `delivery`: whatever the faults, the stop reports every message that only this node has, and saves what it says.
// - `handover`: whatever the faults, the stop fails if it abandons a message of its clients while a peer is staying.
// - `needless stop failure`: the stop fails only for a message of its clients, and only after a timeout unless the message
//   is parked.
//
// The duration depends on which packets arrive, so it is checked only next to an undisturbed neighbor, and on the last node.

import type { DrainReport } from '../../../src/core/broadcast/drain.js';
import { epochOf } from '../../../src/core/protocol/epoch.js';
import type { MessageLog } from '../../../src/core/rumors/log.js';
import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { Features } from './features.js';
import { type Copy, describe, hasCopy, hasSkipped, type Log, type Message, type Oracle } from './oracle.js';
import type { PrivateMessageChecker } from './private-messages.js';
import type { Reachability } from './reachability.js';
import { formatTime, type Report } from './report.js';
import type { Traffic } from './traffic.js';

/** Time without progress after which a stop may give up, in milliseconds. */
const MIN_STALL_MS = 5_000;
/** Maximum time for which the packets of a node can still arrive after its end, in milliseconds. */
const MAX_TRANSIT_MS = 1_000;
/** Time after its start for which a node waits for the peers of its previous process, in milliseconds. */
const PEER_RETURN_MS = 3_000;

/** A stop whose drain has not ended yet. */
interface Stop {
  readonly node: number;
  readonly startedAt: number;
  /** The node's own messages of which it had the only copy at the start. Retention must keep them during the stop. */
  readonly onlyCopies: readonly Copy[];
  /** Number of private messages that the node had given up before the start. */
  readonly givenUpCount: number;
  /** The neighbors that the node had been able to reach for a while. */
  readonly reachable: readonly number[];
  /** Number of log entries that were on disk at the start. */
  readonly savedCount: number;
  /** Whether the node must know that all of its peers have stopped. */
  isLast: boolean;
  /** The logs on which the stop may rely, because their nodes have run during the stop without stopping themselves. */
  readonly keepers: Set<Log>;
  /** The logs of restarted keepers as they were at the crash. They count while their last reports may be in transit. */
  readonly crashedKeepers: Log[];
}

export class StopChecker {
  private readonly stops = new Map<number, Stop>();
  /** The latest stop of each node that has ever begun one. */
  private readonly latest = new Map<number, Stop>();
  /** The time of each node's latest start. */
  private readonly startTimes = new Map<number, number>();

  constructor(
    private readonly network: EmulatedEngine,
    private readonly features: Features,
    private readonly reachability: Reachability,
    private readonly oracle: Oracle,
    private readonly privateMessages: PrivateMessageChecker,
    private readonly traffic: Traffic,
    private readonly report: Report,
  ) {}

  /** Call this method before `Oracle.onStarted`, which removes the entries that a power failure has lost. */
  onStarting(node: number): void {
    const log = this.oracle.logOf(node);
    for (const { keepers, crashedKeepers } of this.stops.values())
      if (keepers.has(log)) crashedKeepers.push({ ...log, entries: [...log.entries] });
  }

  /** Call this method after `Oracle.onStarted`. */
  onStarted(node: number): void {
    this.startTimes.set(node, this.network.now);
    for (const stop of this.stops.values()) {
      stop.keepers.add(this.oracle.logOf(node));
      stop.isLast = false;
    }
  }

  /** Records that a node is about to begin a graceful stop. */
  onStopping(node: number): void {
    const { network, oracle, reachability } = this;
    oracle.poll();
    const isKeeper = ({ node: other, live, crashedAt = Number.NEGATIVE_INFINITY }: Log): boolean =>
      other !== node && (live ? !reachability.stopping.has(other) : crashedAt >= network.now - MAX_TRANSIT_MS);
    const stop = {
      node,
      startedAt: network.now,
      onlyCopies: oracle.listRetained(node).filter(({ message, isOwn }) => isOwn && message.receivedAt.size === 1),
      givenUpCount: this.privateMessages.count(node).givenUp,
      reachable: reachability.listNeighbors(node, network.now),
      savedCount: this.countSaved(node),
      isLast: this.hasSeenAllPeersStop(node),
      keepers: new Set(oracle.allLogs.filter(isKeeper)),
      crashedKeepers: [],
    };
    this.stops.set(node, stop);
    this.latest.set(node, stop);
  }

  /** Checks the drains that have just ended. Call this method after `Oracle.poll`. */
  poll(): void {
    for (const stop of this.stops.values()) {
      const { node } = stop;
      const outcome = this.network.node(node).drainReport;
      if (outcome === undefined) continue;
      this.stops.delete(node);
      this.privateMessages.check(node);
      const privateCount = Math.max(0, this.privateMessages.count(node).unacknowledged - stop.givenUpCount);
      const kept = stop.onlyCopies.filter(({ message }) => !this.isSkipped(message));
      const copies = [...new Set([...kept, ...this.oracle.listRetained(node)])];
      this.checkCounts(stop, outcome, copies, privateCount);
      this.checkFailure(stop, outcome, copies, privateCount);
      this.checkLastStop(stop, outcome);
      this.checkHandover(stop, outcome, copies);
    }
  }

  /** Records that a node has exited at the end of its stop. */
  onStopped(node: number): void {
    const { oracle, report } = this;
    oracle.poll();
    this.poll();
    if (this.stops.delete(node)) report.fail('delivery', `the stop of n${node} has no outcome`);
    const log = oracle.logOf(node);
    const { durable, next } = log.live as MessageLog;
    log.live = undefined;
    if (durable === undefined || durable.full !== undefined) return;
    report.count('a stop saves the whole log');
    if (durable.persistedEnd < next && this.network.logDisks?.of(node)?.['failure'] === undefined)
      report.fail('delivery', `n${node} has stopped without saving its log or reporting a disk failure`);
  }

  /** Checks that a stop does not understate the messages that no keeper has. */
  private checkCounts(
    { node, keepers, crashedKeepers }: Stop,
    outcome: DrainReport,
    copies: readonly Copy[],
    privateCount: number,
  ): void {
    const { network, oracle, report } = this;
    const logs = [
      ...keepers,
      ...crashedKeepers.filter(({ crashedAt = 0 }) => crashedAt >= network.now - MAX_TRANSIT_MS),
    ];
    // A neighbor that restarts after retention has deleted its gaps no longer announces them (X31).
    const deleted = logs.map((log) => ({ ...log, entries: log.entries.slice(0, log.evictedCount) }));
    const stranded = copies
      .filter(({ message }) => oracle.isGuaranteed(message) && !logs.some((log) => hasCopy(log, message)))
      .filter(({ message }) => {
        const isDeleted = deleted.some((log) => hasSkipped(log, message));
        return !report.exempts('neighbor has deleted its gap', isDeleted);
      });
    const unsavedCount = selectUnsaved(stranded, this.countSaved(node)).length;
    const { remainingMessages: count, messagesOnDisk } = outcome;
    if (stranded.length > 0) report.count('a stop reports what it has not handed over');
    if (privateCount > 0) report.count('a stop reports its unacknowledged private messages');
    const lostCount = unsavedCount + Math.max(0, privateCount - this.privateMessages.countStored(node));
    if (count < stranded.length + privateCount || count - messagesOnDisk < lostCount)
      report.fail(
        'delivery',
        `the stop of n${node} reports ${count} messages (${messagesOnDisk} on disk), but it leaves ${privateCount} private ` +
          `messages and ${stranded.length} others (${unsavedCount} unsaved) ${stranded[0] ? describe(stranded[0].message) : ''}`,
      );
    // Without a report or a gap, a message that the node evicted while it was cut off would vanish silently. Retention
    // on a disk has already logged a warning about it.
    const { entries, live } = oracle.logOf(node);
    const unseen = entries.find(({ message }) => message && this.isUnseen(message))?.message;
    if (unseen !== undefined && live?.durable === undefined && count === 0)
      report.fail('delivery', `the stop of n${node} did not report the loss of ${describe(unseen)}`);
  }

  /** Checks the exit status in both directions. */
  private checkFailure(stop: Stop, outcome: DrainReport, copies: readonly Copy[], privateCount: number): void {
    const { network, report } = this;
    const { node, startedAt } = stop;
    const { origin, settings } = network.node(node);
    const own = copies.filter(({ message }) => message.epoch === epochOf(origin));
    // A message on the disk is not lost.
    const storedCount = this.privateMessages.countStored(node);
    const { held, parked, givenUp } = this.privateMessages.count(node);
    const isLost =
      privateCount > storedCount || selectUnsaved(own, this.countSaved(node)).some((each) => this.isUnseen(each));
    const isDefaultMode = !this.features.has('course mode');
    // A peer that has never begun a stop cannot have announced one.
    if (isDefaultMode && isLost && this.listPeers(node).some((peer) => !this.latest.has(peer))) {
      report.count('a stop fails if its rule requires it');
      if (!outcome.isFailure || outcome.isExpected)
        report.fail('handover', `the stop of n${node} succeeded, although it lost a message of its clients`);
    }
    if (!outcome.isFailure) return;
    report.count('a stop fails only if its rule allows it');
    const isLate = network.now >= startedAt + Math.min(MIN_STALL_MS, settings.drainTimeout);
    // The stop waits only briefly for a destination that was already absent.
    const hasLostParked = parked > 0 && held + parked > storedCount;
    if (
      !isDefaultMode ||
      !(
        givenUp > stop.givenUpCount ||
        hasLostParked ||
        (isLate && selectUnsaved(own, stop.savedCount).length + held > 0)
      )
    )
      report.fail('needless stop failure', `the stop of n${node} failed after ${formatTime(network.now - startedAt)}`);
  }

  /**
   * Checks that the last node succeeds, and waits no longer than a second and a few of the slowest round trips that it has
   * seen. A node that has just started may also wait for its former peers.
   */
  private checkLastStop({ node, startedAt, isLast, savedCount }: Stop, { isFailure }: DrainReport): void {
    if (!isLast) return;
    const { network, report, traffic } = this;
    report.count('the last stop succeeds promptly');
    const duration = network.now - startedAt;
    // The stop also waits for a slow write, and a lost challenge or response looks like a long round trip.
    const { durable, next } = network.node(node).log;
    const isTimed = (durable === undefined || savedCount === next) && !traffic.hasLostDatagram(node, 0);
    const maxWait = Math.max(MAX_TRANSIT_MS, (this.startTimes.get(node) ?? 0) + PEER_RETURN_MS - startedAt);
    if (isFailure || (isTimed && duration > maxWait + 10 * traffic.maxTransitMs(node, 0)))
      report.fail(
        'needless stop failure',
        `the last stop, of n${node}, ${isFailure ? 'failed' : 'ended'} after ${formatTime(duration)}`,
      );
  }

  /** Checks that a stop next to an undisturbed neighbor does not give up a broadcast early or needlessly. */
  private checkHandover(stop: Stop, outcome: DrainReport, copies: readonly Copy[]): void {
    const { network, oracle, reachability, report } = this;
    const { node, startedAt } = stop;
    const neighbors = stop.reachable.filter(
      (peer) => !this.latest.has(peer) && reachability.isUndisturbedSince(node, peer, startedAt),
    );
    const hasGaps = oracle.allLogs.some(({ entries }) => entries.some(({ gap }) => gap !== undefined));
    if (neighbors.length === 0 || hasGaps || !this.traffic.isCalmSince(node, startedAt)) return;
    report.count('a stop hands its messages to a running neighbor');
    const { held, parked, givenUp } = this.privateMessages.count(node);
    const broadcasts = outcome.remainingMessages - held - parked - (givenUp - stop.givenUpCount);
    // The handover may still time out, for example on a neighbor's full disk, but not after the messages have arrived.
    const hasAll = (peer: number): boolean => {
      const entries = oracle.logOf(peer).entries.filter(({ at }) => at < network.now - MAX_TRANSIT_MS);
      return copies.every(({ message }) => entries.some((entry) => entry.message === message));
    };
    const duration = network.now - startedAt;
    if (broadcasts > 0 && (duration < MIN_STALL_MS || neighbors.some(hasAll)))
      report.fail(
        'handover',
        `the stop of n${node} gave up ${broadcasts} broadcasts after ${formatTime(duration)}, although a neighbor is running`,
      );
  }

  /** Returns whether a node was a neighbor of each of its peers when that peer stopped, and cannot have missed it. */
  private hasSeenAllPeersStop(node: number): boolean {
    const { network, oracle, reachability, traffic } = this;
    const hasSeenStop = (peer: number): boolean => {
      const { reachable, startedAt: at } = this.latest.get(peer) ?? {};
      if (at === undefined || network.state(peer) !== 'down' || (oracle.logOf(peer).crashedAt ?? 0) > at) return false;
      return (
        reachable?.includes(node) === true && reachability.isActiveSince(node, at) && traffic.isCalmSince(node, at)
      );
    };
    return network.node(node).membership?.isJoining !== true && this.listPeers(node).every(hasSeenStop);
  }

  /** Returns the peers and the members that a node lists. */
  private listPeers(node: number): readonly number[] {
    const { membership } = this.network.node(node);
    const { peers } = this.network.node(node)['parts'];
    const members = membership?.list().map(({ name }) => this.network.find(name) as number) ?? [];
    return [...Array.from(peers.known, ({ port }) => port), ...members].filter((other) => other !== node);
  }

  /** Returns whether no other node has had a message or a gap in its place. */
  private isUnseen(message: Message): boolean {
    return message.receivedAt.size === 1 && this.oracle.isGuaranteed(message) && !this.isSkipped(message);
  }

  private isSkipped(message: Message): boolean {
    return this.oracle.allLogs.some((log) => hasSkipped(log, message));
  }

  /** Returns the number of a running node's log entries that are on disk. */
  private countSaved(node: number): number {
    return this.oracle.logOf(node).live?.durable?.persistedEnd ?? 0;
  }
}

/** Returns the messages of those copies that are not among the first `savedCount` entries of their log. */
function selectUnsaved(copies: readonly Copy[], savedCount: number): readonly Message[] {
  return copies.filter(({ position }) => position >= savedCount).map(({ message }) => message);
}

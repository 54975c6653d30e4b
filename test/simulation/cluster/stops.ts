// Checks each graceful stop against "What happens when a node stops?" in docs/concepts/delivery-guarantees.md:
//
// - `delivery`: the stop reports every message that no remaining neighbor has, and saves what it reports as saved.
// - `handover`: the stop waits, and then fails, if the rule requires that for a message that is left only in memory.
// - `needless stop failure`: the stop fails only if the rule allows it.
//
// Private messages count for all three properties. A stop is judged at the end of its drain, from the oracle's record of
// the logs and from the packets that have reached the node.
//
// A neighbor is *remaining* if it was not stopping when the stop began, has responded since, and has not announced its
// own stop. If it stops later, its own stop is checked for the messages that it has taken.

import type { DrainReport } from '../../../src/core/broadcast/drain.js';
import { epochOf } from '../../../src/core/protocol/epoch.js';
import type { Member } from '../../../src/core/protocol/member.js';
import {
  Capability,
  isStatusPacket,
  type Packet,
  statusOf,
  vectorOf,
  withoutIntroduction,
} from '../../../src/core/protocol/packet.js';
import type { MessageLog } from '../../../src/core/rumors/log.js';
import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { type Features, SEED_NODE } from './features.js';
import {
  type Copy,
  describe,
  hasCopy,
  hasPassed,
  hasSkipped,
  hasSkippedLater,
  type Log,
  type Message,
  type Oracle,
} from './oracle.js';
import type { PrivateMessageChecker } from './private-messages.js';
import { MIN_REACHABLE_MS, type Reachability } from './reachability.js';
import { formatTime, type Report } from './report.js';

/** Time without progress after which a stop may give up, in milliseconds. */
const MIN_STALL_MS = 5_000;
/** Time after its last packet for which a peer certainly counts as reachable, in milliseconds. */
const MIN_SILENCE_MS = 10_000;
/** Maximum time by which a packet can overtake another, in milliseconds. */
const MAX_REORDERING_MS = 1_000;

/** The Statuses, announcements and confirmations that one run of a node has received. */
interface Inbox {
  /** For each peer, the arrival time and the capabilities of its latest Status. */
  readonly statuses: Map<number, { readonly at: number; readonly capabilities: number }>;
  /** The time of each peer's latest removal. A removal clears the node's record of the peer's last packet. */
  readonly unlinkedAt: Map<number, number>;
  /** For each peer whose latest Status announces a stop, the length of the node's log when the announcement arrived. */
  readonly announcements: Map<number, number>;
  /** The latest state of each member that the node has reported, by name. */
  readonly members: Map<string, Member>;
  /** Whether the node has reported that a member has left. */
  hasSeenLeave: boolean;
  /** One more than the highest ID of this run that a peer without gaps has confirmed. */
  confirmedEnd: number;
  /** The highest next ID that any peer has reported for this run. The peer may have skipped the lower IDs. */
  reportedEnd: number;
}

/** A stop whose drain has not ended yet. */
interface Stop {
  readonly node: number;
  readonly startedAt: number;
  /** The time at which a responder last confirmed further messages of this run, or else the start. */
  progressAt: number;
  /** Length of the node's log at the start. */
  readonly entryCount: number;
  /** The node's own messages of which it had the only copy at the start. Retention must keep them during the stop. */
  readonly onlyCopies: readonly Copy[];
  /** Number of private messages that the node had given up before the start. */
  readonly givenUpCount: number;
  readonly peers: readonly number[];
  /** The neighbors that the node had been able to reach for a while. */
  readonly reachable: readonly number[];
  /** The logs of the nodes that have run, without stopping, at some time since the start. */
  readonly candidates: Set<Log>;
  /** The peers that have responded since the start, and have not announced a stop afterward. */
  readonly responders: Set<number>;
}

export class StopChecker {
  private readonly inboxes: Inbox[] = [];
  private readonly stops = new Map<number, Stop>();
  /** The time at which the latest stop of each node has ended, or Infinity while that stop is in progress. */
  private readonly stoppedAt = new Map<number, number>();
  /** The time at which the drain of each node's latest stop has ended. */
  private readonly drainedAt = new Map<number, number>();

  constructor(
    private readonly network: EmulatedEngine,
    private readonly features: Features,
    private readonly reachability: Reachability,
    private readonly oracle: Oracle,
    private readonly privateMessages: PrivateMessageChecker,
    private readonly report: Report,
  ) {
    network.observe({
      wants: (kind) => kind === 'member',
      onEvent: (_at, node, event) => {
        if (event.kind !== 'member' || event.member.name === network.names[node]) return;
        this.inboxOf(node).members.set(event.member.name, event.member);
        if (event.reason === 'left') this.inboxOf(node).hasSeenLeave = true;
      },
      onLinkChange: (at, a, b, isUp) => {
        if (isUp) return;
        this.inboxes[a]?.unlinkedAt.set(b, at);
        this.inboxes[b]?.unlinkedAt.set(a, at);
      },
    });
  }

  /** Call this method after `Oracle.onStarted`. */
  onStarted(node: number): void {
    this.inboxes[node] = {
      statuses: new Map(),
      unlinkedAt: new Map(),
      announcements: new Map(),
      members: new Map(),
      hasSeenLeave: false,
      confirmedEnd: 1,
      reportedEnd: 1,
    };
    for (const { candidates } of this.stops.values()) candidates.add(this.oracle.logOf(node));
  }

  /** Observes a packet just before a node handles it. */
  onReceived(node: number, packet: Packet, from: number): void {
    const inbox = this.inboxOf(node);
    const stop = this.stops.get(node);
    // `poll` sees the end of a drain only after the other packets of the same instant, which the outcome cannot reflect.
    if (stop !== undefined && this.network.node(node).drainReport !== undefined) return;
    if (isStatusPacket(packet)) {
      const { capabilities } = statusOf(packet);
      inbox.statuses.set(from, { at: this.network.now, capabilities });
      if ((capabilities & Capability.draining) === 0) {
        inbox.announcements.delete(from);
        if (withoutIntroduction(packet).kind === 'challengeResponse') stop?.responders.add(from);
      } else if (!inbox.announcements.has(from)) {
        inbox.announcements.set(from, this.oracle.logOf(node).entries.length);
        stop?.responders.delete(from);
      }
    }
    const nextId = findNextId(packet, this.network.node(node).origin) ?? 1;
    const { reportedEnd } = inbox;
    inbox.reportedEnd = Math.max(reportedEnd, nextId);
    // The next ID of a peer with gaps does not show which messages the peer has.
    const { capabilities = Capability.gaps } = inbox.statuses.get(from) ?? {};
    if ((capabilities & Capability.gaps) !== 0 || !this.network.areLinked(node, from)) return;
    if (nextId <= inbox.confirmedEnd) return;
    // Only the first confirmation of a message counts as progress. A peer with gaps may already have confirmed the
    // message, which `confirmedEnd` does not record.
    const mayBeConfirmed = ({ id, receivedAt }: Message): boolean =>
      id < inbox.confirmedEnd ||
      (id < reportedEnd && [...receivedAt.keys()].some((other) => other !== node && other !== from));
    const isNew = ({ message }: Copy): boolean => message.id < nextId && !mayBeConfirmed(message);
    if (stop?.responders.has(from) && stop.onlyCopies.some(isNew)) stop.progressAt = this.network.now;
    inbox.confirmedEnd = nextId;
  }

  /** Records that a node is about to begin a graceful stop. */
  onStopping(node: number): void {
    const { network, oracle, reachability } = this;
    oracle.poll();
    const isCandidate = (log: Log): boolean => log.live !== undefined && !reachability.stopping.has(log.node);
    this.stoppedAt.set(node, Number.POSITIVE_INFINITY);
    this.drainedAt.delete(node);
    this.stops.set(node, {
      node,
      startedAt: network.now,
      progressAt: network.now,
      entryCount: oracle.logOf(node).entries.length,
      onlyCopies: oracle.listRetained(node).filter(({ message, isOwn }) => isOwn && message.receivedAt.size === 1),
      givenUpCount: this.privateMessages.count(node).givenUp,
      peers: [...network.neighbors(node)],
      reachable: reachability.listNeighbors(node, network.now),
      candidates: new Set(oracle.allLogs.filter(isCandidate)),
      responders: new Set(),
    });
  }

  /** Checks the drains that have just ended. Call this method after `Oracle.poll`. */
  poll(): void {
    for (const stop of this.stops.values()) {
      const outcome = this.network.node(stop.node).drainReport;
      if (outcome === undefined) continue;
      this.stops.delete(stop.node);
      this.drainedAt.set(stop.node, this.network.now);
      this.privateMessages.check(stop.node);
      this.checkLosses(stop, outcome);
      this.checkFailure(stop, outcome);
    }
  }

  /** Records that a node has exited at the end of its stop. */
  onStopped(node: number): void {
    const { oracle, report } = this;
    oracle.poll();
    this.poll();
    if (this.stops.delete(node)) report.fail('delivery', `the stop of n${node} has no outcome`);
    this.stoppedAt.set(node, this.network.now);
    const log = oracle.logOf(node);
    const { durable, next } = log.live as MessageLog;
    log.live = undefined;
    if (durable === undefined || durable.full !== undefined) return;
    report.count('a stop saves the whole log');
    if (durable.persistedEnd < next && this.network.logDisks?.of(node)?.['failure'] === undefined)
      report.fail('delivery', `n${node} has stopped without saving its log or reporting a disk failure`);
  }

  /** Checks that a stop reports the messages that it has not handed over, and that it waits and fails for them. */
  private checkLosses(stop: Stop, outcome: DrainReport): void {
    const { oracle, report } = this;
    const { node } = stop;
    const hasStayingPeer = this.listStayingPeers(stop).length > 0;
    const isCourseMode = this.features.has('course mode');
    // If all of its peers have stopped, a node does not report the messages that other nodes had. It has no record of
    // which messages of its earlier runs they had.
    const isExcused = (message: Message): boolean =>
      !hasStayingPeer && !isCourseMode && (message.receivedAt.size > 1 || !this.isOfCurrentRun(node, message));
    const stranded = this.listStranded(stop).filter(
      ({ message }) => !report.exempts('all peers have stopped', isExcused(message)),
    );
    const unsaved = this.selectUnsaved(node, stranded);
    const privateCount = Math.max(0, this.privateMessages.count(node).unacknowledged - stop.givenUpCount);
    const { remainingMessages, messagesOnDisk } = outcome;
    if (stranded.length > 0) report.count('a stop reports what it has not handed over');
    if (privateCount > 0) report.count('a stop reports its unacknowledged private messages');
    if (
      remainingMessages < stranded.length + privateCount ||
      remainingMessages - messagesOnDisk < unsaved.length + privateCount
    ) {
      const example = stranded[0] === undefined ? '' : `, including ${describe(stranded[0].message)}`;
      report.fail(
        'delivery',
        `the stop of n${node} reports ${remainingMessages} messages (${messagesOnDisk} on disk), but it leaves ` +
          `${privateCount} private messages and ${stranded.length} others (${unsaved.length} unsaved)${example}`,
      );
    }
    // Without a report or a gap, a message that the node evicted while it was cut off would vanish silently. Retention
    // on a disk has already logged a warning about it.
    const { entries, live } = oracle.logOf(node);
    const isUnseen = (message: Message): boolean =>
      message.receivedAt.size === 1 &&
      oracle.isGuaranteed(message) &&
      !oracle.allLogs.some((log) => hasSkipped(log, message));
    const unseen = entries.find(({ message }) => message !== undefined && isUnseen(message))?.message;
    if (unseen !== undefined && live?.durable === undefined && remainingMessages === 0)
      report.fail('delivery', `the stop of n${node} did not report the loss of ${describe(unseen)}`);
    if (isCourseMode) return;
    if (hasStayingPeer && privateCount > 0 && !outcome.isFailure)
      report.fail('handover', `the stop of n${node} succeeded without ${privateCount} private messages`);
    this.checkHandover(stop, outcome, unsaved);
  }

  /** Checks that a stop has waited and failed as its rule requires, given the messages that it discards. */
  private checkHandover(stop: Stop, { isFailure }: DrainReport, discarded: readonly Message[]): void {
    const { network, oracle, report } = this;
    const { node, startedAt } = stop;
    // The node neither waits nor fails for a message that its neighbors have skipped.
    const acceptable = discarded.filter((message) => !oracle.allLogs.some((log) => hasSkipped(log, message)));
    const staying = this.listStayingPeers(stop);
    if (staying.length === 0) return;
    const recipients = this.listUndisturbed(stop).filter((peer) => staying.includes(peer));
    const lost =
      acceptable.find(({ receivedAt }) => receivedAt.size === 1) ??
      discarded.find((message) => recipients.some((peer) => !hasPassed(oracle.logOf(peer), message)));
    if (lost !== undefined) {
      report.count('a stop fails if its rule requires it');
      if (!isFailure) report.fail('handover', `the stop of n${node} succeeded without ${describe(lost)}`);
    }
    const { statuses, unlinkedAt } = this.inboxOf(node);
    // A member stops waiting for another member as soon as it reports that member as failed.
    const isAwaited = (peer: number): boolean =>
      !this.features.has('membership') &&
      (statuses.get(peer)?.at ?? Number.NEGATIVE_INFINITY) >
        Math.max(network.now - MIN_SILENCE_MS, unlinkedAt.get(peer) ?? 0);
    const awaited = lost ?? (staying.some(isAwaited) ? acceptable[0] : undefined);
    if (awaited === undefined) return;
    report.count('a stop waits for a silent peer');
    if (network.now < startedAt + MIN_STALL_MS)
      report.fail('handover', `n${node} waited only ${formatTime(network.now - startedAt)} for ${describe(awaited)}`);
  }

  /** Checks that a stop does not fail if its rule requires it to succeed. */
  private checkFailure(stop: Stop, { isFailure }: DrainReport): void {
    const reason = this.findReasonToSucceed(stop);
    if (reason === undefined) return;
    this.report.count('a stop fails only if its rule allows it');
    if (isFailure) this.report.fail('needless stop failure', `the stop of n${stop.node} failed, although ${reason}`);
  }

  private findReasonToSucceed(stop: Stop): string | undefined {
    const { network, oracle } = this;
    const { node, responders } = stop;
    if (this.features.has('course mode')) return 'it runs in the course mode';
    if (this.haveAllPeersStopped(node)) return 'all peers have announced their stop';
    const { held, givenUp } = this.privateMessages.count(node);
    if (held > 0 || givenUp > stop.givenUpCount) return undefined;
    // Unsent messages that the log has evicted are discarded when the drain ends, so `listRetained` omits them.
    const kept = stop.onlyCopies.filter(({ message }) => message.receivedAt.size === 1);
    const unsaved = this.selectUnsaved(node, [...kept, ...oracle.listRetained(node)]);
    if (unsaved.length === 0) return 'no message is left only in memory';
    const { confirmedEnd, statuses } = this.inboxOf(node);
    const isConfirmed = unsaved.every((message) => !this.isOfCurrentRun(node, message) || message.id < confirmedEnd);
    if (isConfirmed && responders.size === 0) return 'every message was confirmed and no neighbor responds';
    const hasAll = (peer: number): boolean => {
      const copies = oracle.listRetained(peer).filter(({ at }) => at <= network.now - MIN_REACHABLE_MS);
      const messages = new Set(copies.map(({ message }) => message));
      if (!unsaved.every((message) => messages.has(message))) return false;
      // A progress report lists only the IDs after an origin's last gap. The node waits for its other peers to confirm
      // the earlier IDs.
      const isOnlyPeer = [...stop.peers, ...statuses.keys()].every((other) => other === peer);
      return isOnlyPeer || !unsaved.some((message) => hasSkippedLater(oracle.logOf(peer), message));
    };
    const keeper = this.listUndisturbed(stop).find((peer) => responders.has(peer) && hasAll(peer));
    if (keeper !== undefined) return `its neighbor n${keeper} has long had every message`;
    const deadline = Math.min(
      stop.progressAt + MIN_STALL_MS,
      stop.startedAt + network.node(node).settings.drainTimeout,
    );
    return network.now < deadline ? 'the handover has not timed out' : undefined;
  }

  /**
   * Returns the copies that a stop must hand over, and that no remaining neighbor has. The stop does not owe a message
   * that it accepts after it has begun, unless the sender is draining and may therefore rely on the copy.
   */
  private listStranded({ node, startedAt, entryCount, onlyCopies, candidates, responders }: Stop): readonly Copy[] {
    const { oracle, report } = this;
    const { announcements, statuses } = this.inboxOf(node);
    const isOwed = ({ position, from, at }: Copy): boolean => {
      if (position < entryCount || from === undefined) return true;
      const isAnnounced = position >= (announcements.get(from) ?? Number.POSITIVE_INFINITY);
      return isAnnounced && at <= (this.drainedAt.get(from) ?? at);
    };
    const remaining = [...candidates].filter((log) => responders.has(log.node));
    // The node cannot notice in time if the neighbor that has taken a message crashes during the stop. The same holds for a
    // crash just before the stop, if the packets of the neighbor's next run overtake the last confirmation.
    const crashed = oracle.allLogs.filter(
      (log) => responders.has(log.node) && (log.crashedAt ?? Number.NEGATIVE_INFINITY) >= startedAt - MAX_REORDERING_MS,
    );
    // Retention may delete an only copy once a neighbor has reported a gap in its place.
    const kept = onlyCopies.filter(({ message }) => !oracle.allLogs.some((log) => hasSkipped(log, message)));
    return [...new Set([...kept, ...oracle.listRetained(node).filter(isOwed)])].filter(({ message }) => {
      if (!oracle.isGuaranteed(message)) return false;
      const isKeeper = (log: Log): boolean =>
        hasCopy(log, message) && (log.live !== undefined || !crashed.includes(log));
      if (remaining.some(isKeeper)) return false;
      // A neighbor that restarts after retention has deleted its gaps no longer announces them (X31). Its retention would
      // have deleted the message as well.
      const hasForgottenGap = (log: Log): boolean =>
        ((statuses.get(log.node)?.capabilities ?? 0) & Capability.gaps) === 0 &&
        hasSkipped({ ...log, entries: log.entries.slice(0, log.evictedCount) }, message);
      if (report.exempts('neighbor has deleted its gap', remaining.some(hasForgottenGap))) return false;
      const isLostInCrash = crashed.some((log) => message.receivedAt.has(log.node));
      return !report.exempts('neighbor crashed during a stop', isLostInCrash);
    });
  }

  /** Returns the messages of those copies that will not be on disk when a node exits. */
  private selectUnsaved(node: number, copies: readonly Copy[]): readonly Message[] {
    const { durable } = this.oracle.logOf(node).live as MessageLog;
    if (durable !== undefined && durable.full === undefined) return [];
    return copies.filter(({ position }) => position >= (durable?.persistedEnd ?? 0)).map(({ message }) => message);
  }

  /** Returns the active neighbors that a node has been able to reach since well before its stop. */
  private listUndisturbed({ node, startedAt, reachable }: Stop): readonly number[] {
    return reachable.filter((peer) => this.reachability.isUndisturbedSince(node, peer, startedAt));
  }

  /** Returns the peers that a node has no reason to count as stopped, whether or not they are running. */
  private listStayingPeers({ node, peers }: Stop): readonly number[] {
    const { features, network } = this;
    const { statuses, announcements, members, hasSeenLeave } = this.inboxOf(node);
    // A member's peers are the members that it lists. Its seed also counts, until some member announces a stop.
    const isStopAnnounced = hasSeenLeave || announcements.size > 0;
    const isListed = (peer: number): boolean =>
      peer === SEED_NODE ? !isStopAnnounced || members.has(`n${peer}`) : statuses.has(peer) && members.has(`n${peer}`);
    const known = features.has('self-organization')
      ? [SEED_NODE, ...peers].filter(isListed)
      : peers.filter((peer) => network.areLinked(node, peer));
    return known.filter((peer) => {
      const stoppedAt = this.stoppedAt.get(peer);
      if (stoppedAt === undefined) return true;
      if (peer === node || announcements.has(peer)) return false;
      // A member also learns of a stop from member records. It then takes the next packets for delayed ones.
      const heardAt = statuses.get(peer)?.at ?? Number.NEGATIVE_INFINITY;
      return !features.has('membership') || heardAt > stoppedAt + 2 * network.node(node).settings.linkTimeout;
    });
  }

  /** Returns whether a node has received the announcement of a stop from every node that could be its peer. */
  private haveAllPeersStopped(node: number): boolean {
    const { network } = this;
    const { announcements, members } = this.inboxOf(node);
    if (!this.features.has('membership')) return [...network.neighbors(node)].every((peer) => announcements.has(peer));
    // Only the latest report counts. After a member has left, its crashed earlier run can briefly be listed as alive again.
    return network.names.every((name, other) => {
      const member = members.get(name);
      return other === node || (member?.state === 'left' && member.epoch === epochOf(network.node(other).origin));
    });
  }

  private isOfCurrentRun(node: number, { epoch }: Message): boolean {
    return epoch === epochOf(this.network.node(node).origin);
  }

  private inboxOf(node: number): Inbox {
    return this.inboxes[node] as Inbox;
  }
}

/** Returns the next ID that a packet's sender states for an origin, or undefined if the packet states none. */
export function findNextId(packet: Packet, origin: string): number | undefined {
  if (isStatusPacket(packet))
    return vectorOf(withoutIntroduction(packet))?.want.find(({ identifier }) => identifier === origin)?.nextId;
  if (packet.kind !== 'tree' && packet.kind !== 'checkpointReport') return undefined;
  const entries = (packet.kind === 'checkpointReport' && packet.progress?.origins) || packet.entries;
  return entries.find((entry) => entry.origin === origin)?.nextId;
}

// Keeps a node's messages in order across its restarts in a cluster (T4 and T5 in docs/reference/protocol.md).
//
// The first message of an epoch names the previous epoch and its last ID. A receiver that is missing some of those
// messages holds the first message without acknowledging it, and polls its neighbors. The later messages of the epoch
// wait behind the first one like any other out-of-order rumors. If the polls bring no progress, the receiver skips the
// missing messages and reports a gap. A gap is irreversible, so only validated peers can cause one. Otherwise, a single
// datagram from any address could mute a running epoch by claiming that the epoch had ended at a very high ID.
//
// Invariant: a node that has accepted the first message of an epoch has accepted or skipped the messages that it names.

import type { NodeComponents } from '../delivery/components.js';
import type { Peer } from '../protocol/context.js';
import { joinOrigin, nodeNameOf } from '../protocol/epoch.js';
import type { GapReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type PreviousEpoch, type Rumor, type Want, want } from '../protocol/packet.js';
import type { RumorRun } from '../protocol/rumor-run.js';
import type { Timer } from '../protocol/timers.js';
import { CatchUpMonitor } from '../rumors/catch-up-monitor.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import type { OriginExpiry } from './origin-expiry.js';

/** The first message of an epoch, which is waiting for the end of the previous epoch. */
interface HeldMessage {
  readonly rumor: Rumor;
  readonly from: Peer;
  /** The origin of the previous epoch, and the message's description of that epoch. */
  readonly previous: string;
  readonly link: PreviousEpoch;
  /** This node's next ID for `previous` at the last poll. */
  nextId: number;
  /** Number of polls that a neighbor has answered since `nextId` last changed, or the node was last catching up. */
  polls: number;
  /** The value of `polls` when a neighbor last reported that it is ahead on `previous`. */
  offeredAtPoll: number;
  isPollAnswered: boolean;
}

/** The parts of `Broadcast` that `EpochOrder` uses. */
export interface EpochOrderHost {
  readonly receiver: { handle(run: RumorRun, from: Peer): void; ignore(rumor: Rumor, from: Peer): void };
  readonly isScanningTombstones: boolean;
  skipOrigin(origin: Origin, nextId: number, reason: GapReason, from: Peer): void;
}

/** Holds the first message of each epoch until the node has the previous epoch. Created on first use. */
export class EpochOrder implements Timer {
  /** The held messages by origin, oldest first. */
  private readonly held = new Map<string, HeldMessage>();
  private checkedVersion = -1;
  /** Exists only while messages are held. */
  private catchUp: CatchUpMonitor | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly host: EpochOrderHost,
    private readonly expiry: OriginExpiry | undefined,
  ) {}

  /** Holds a rumor if it must wait for the previous epoch. Returns whether the rumor is held. */
  hold(rumor: Rumor, link: PreviousEpoch, from: Peer): boolean {
    if (rumor.id < this.nextIdOf(rumor.origin)) return false;
    const { context, peers, rumors, vector } = this.parts;
    const previous = joinOrigin(nodeNameOf(rumor.origin), link.epoch);
    const nextId = this.nextIdOf(previous);
    if (nextId > link.lastId) return false;
    if (link.publishedAt > 0 && rumors.mayHaveForgotten(previous, link.publishedAt)) return false;
    this.host.receiver.ignore(rumor, from);
    const earlier = this.held.get(rumor.origin);
    if (earlier !== undefined && (peers.isValidated(earlier.from) || !peers.isValidated(from))) return true;
    if (earlier === undefined && this.held.size >= LIMITS.heldEpochs) {
      this.held.delete(this.held.keys().next().value as string);
      context.outbox.onLimit?.('heldEpochs');
    }
    this.held.set(rumor.origin, {
      rumor,
      from,
      previous,
      link,
      nextId,
      polls: 0,
      offeredAtPoll: 0,
      isPollAnswered: false,
    });
    if (!this.held.has(previous)) context.outbox.send(vector.withEntry(want(previous, nextId)), from);
    context.timers.armBy(this, context.now + POLL_INTERVAL_MS);
    return true;
  }

  /** Resumes the messages whose previous epochs are complete. */
  release(): void {
    const { rumors } = this.parts;
    while (this.held.size > 0 && this.checkedVersion !== rumors.version) {
      this.checkedVersion = rumors.version;
      for (const { rumor, from, previous, link } of [...this.held.values()]) {
        if (this.nextIdOf(previous) <= link.lastId) continue;
        this.held.delete(rumor.origin);
        this.host.receiver.handle([rumor], from);
      }
    }
  }

  /** Records the answer to a poll, which lists the neighbor's next ID for each origin that the poll asked about. */
  onPollReply(wants: readonly Want[], from: Peer): void {
    if (this.held.size === 0 || !this.parts.peers.isValidated(from)) return;
    const nextIds = new Map(wants.map(({ identifier, nextId }) => [identifier, nextId]));
    for (const message of this.held.values()) {
      const nextId = nextIds.get(message.previous);
      if (nextId === undefined) continue;
      message.isPollAnswered = true;
      if (nextId > this.nextIdOf(message.previous)) message.offeredAtPoll = message.polls;
    }
  }

  fire(now: number): void {
    // In a chain of held messages, only the oldest epoch is missing. The others wait for it.
    const waiting = [...this.held.values()].filter(({ previous }) => !this.held.has(previous));
    const isCatchingUp = (this.catchUp ??= new CatchUpMonitor(this.parts.rumors.log, this.parts.wallTime)).sample();
    for (const message of waiting) if (this.hasTimedOut(message, isCatchingUp)) this.giveUp(message);
    this.poll(waiting.filter(({ rumor }) => this.held.has(rumor.origin)));
    this.release();
    // If no message is waiting for a missing epoch, the remaining ones are forged and name each other.
    if (waiting.length === 0) this.held.clear();
    if (this.held.size > 0) this.parts.context.timers.arm(this, now + POLL_INTERVAL_MS);
    else this.catchUp = undefined;
  }

  /** Counts the last poll and returns whether the wait is over. Unanswered polls do not count. */
  private hasTimedOut(message: HeldMessage, isCatchingUp: boolean): boolean {
    const nextId = this.nextIdOf(message.previous);
    if (nextId !== message.nextId || isCatchingUp) Object.assign(message, { nextId, polls: 0, offeredAtPoll: 0 });
    else if (message.isPollAnswered) message.polls++;
    // A distant member may retain an epoch that the neighbors have removed.
    if (this.host.isScanningTombstones) message.offeredAtPoll = message.polls;
    message.isPollAnswered = false;
    return message.polls - message.offeredAtPoll >= MAX_POLLS_WITHOUT_OFFER || message.polls >= MAX_POLLS;
  }

  private giveUp({ rumor, from, previous, link }: HeldMessage): void {
    this.held.delete(rumor.origin);
    const { context, peers } = this.parts;
    if (!peers.isValidated(from)) context.outbox.emit({ kind: 'dropped', reason: 'unsolicited', from, bytes: 0 });
    else if (this.skip(previous, link, from)) this.host.receiver.handle([rumor], from);
  }

  /** Skips the unavailable end of a previous epoch. Returns false if the origin table has no room for the epoch. */
  private skip(name: string, { lastId, publishedAt }: PreviousEpoch, from: Peer): boolean {
    const origin = this.parts.rumors.getOrAddOrigin(name, from);
    if (origin === undefined) return false;
    // Without the time, the epoch would start to age again.
    if (publishedAt > 0) this.expiry?.record(origin, publishedAt);
    this.host.skipOrigin(origin, lastId + 1, 'unavailable', from);
    return true;
  }

  /** Asks the neighbors for their next IDs. An answer that is ahead makes the delivery layer request the rumors. */
  private poll(waiting: readonly HeldMessage[]): void {
    if (waiting.length === 0) return;
    const { context, peers, vector } = this.parts;
    const wants = waiting.slice(0, MAX_STATUS_ENTRIES).map(({ previous, nextId }) => want(previous, nextId));
    const poll = { kind: 'poll', status: vector.withEntries(wants) } as const;
    const polled = new Set(waiting.map(({ from }) => from).filter((peer) => peers.has(peer)));
    for (let at = 0; at < peers.count && polled.size < MAX_POLLED_PEERS; at++) polled.add(peers.at(at));
    for (const peer of polled) context.outbox.send(poll, peer);
  }

  private nextIdOf(origin: string): number {
    return this.parts.rumors.nextIdOf(origin);
  }
}

const POLL_INTERVAL_MS = 1_000;
/** Number of answered polls after which a node gives up if no neighbor has any of the missing messages. */
const MAX_POLLS_WITHOUT_OFFER = 5;
/** Number of answered polls without progress after which a node gives up although a neighbor reports the messages. */
const MAX_POLLS = 300;
const MAX_POLLED_PEERS = 64;

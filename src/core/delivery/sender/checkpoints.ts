// A `PeersterSender` learns what has arrived by asking. It follows its data with a checkpoint, which the neighbor
// answers at once with a report, as with POLL and STAT in SSCOP (ITU-T Q.2110). This file matches reports to
// checkpoints, and reacts when no report arrives. peerster-sender.ts has an example.
//
// A report repeats the number of its checkpoint, so it yields an exact round-trip time. A checkpoint is therefore never
// retransmitted. After a probe timeout, the sender sends a new checkpoint, and normally doubles the timeout, up to
// `ackTimeout`. A working path is in neither of these two states:
//
//   State        Begins                                  Ends                            Effect
//   interrupted  after `INTERRUPTION_PROBE_TIMEOUTS`     with any report                 Slow start begins again.
//                probe timeouts in a row
//   remeasuring  with the report that ends an            with the report for a           The round-trip estimate is
//                interruption                            checkpoint that was sent later  suspect, and then replaced.
//
// A path can be interrupted again while it is being remeasured. Neither state depends on `Sender.isSilent`, which is
// about the acknowledgment of rumors that were sent at once.
//
// The sender sends a checkpoint after a quarter of its window, or up to half of a small window. If it sends less, the
// checkpoint follows after half a round trip, but no sooner than after 20 ms. It also sends a checkpoint if an
// acknowledgment is overdue or if it needs a grant. On a path without recent losses, one checkpoint covers all data of
// an event-loop iteration. If possible, the checkpoint shares a datagram with its rumors.
//
// Read `send`, `resolve` and `probeTimeoutAt` first.

import type { SendSnapshot } from '../../peers/queue-limit.js';
import type { Checkpoint } from '../../protocol/packet.js';
import type { Peer } from '../../protocol/peer.js';
import type { NodeComponents } from '../components.js';
import type { PacketSequence } from './packet-sequence.js';
import type { RumorListing, RumorSequence } from './rumor-sequence.js';
import type { SendWindow } from './send-window.js';

const INTERRUPTION_PROBE_TIMEOUTS = 3;
/**
 * Number of probe timeouts without a backoff while member records are in flight. A late record can make other members
 * report a false failure.
 */
const QUICK_RECORD_PROBE_TIMEOUTS = 5;

interface UnansweredCheckpoint {
  readonly number: number;
  readonly sentAt: number;
  readonly listing: RumorListing;
  /** Number of transmissions of numbered packets before the checkpoint. The report says nothing about later ones. */
  readonly transmissionCount: number;
  /** The state from which the congestion controller estimates the queue on the path, if the report can show it. */
  readonly snapshot: SendSnapshot | undefined;
}

/** The parts of the sender that its checkpoints use. */
interface CheckpointOwner {
  readonly peer: Peer;
  readonly flightBytes: number;
  readonly probeTimeout: number;
  readonly ackTimeout: number;
}

/** The checkpoints of one sender. Times are monotonic milliseconds. */
export class Checkpoints {
  /** The checkpoints that await a report, oldest first. */
  readonly unanswered: UnansweredCheckpoint[] = [];
  /** Number of probe timeouts since the last report. */
  private probeTimeoutCount = 0;
  private isRemeasuring = false;
  private interruptionEndedAt = 0;

  constructor(
    private readonly parts: NodeComponents,
    private readonly sender: CheckpointOwner,
    private readonly window: SendWindow,
    private readonly rumors: RumorSequence,
    private readonly packets: PacketSequence,
  ) {}

  get isAwaitingReport(): boolean {
    return this.unanswered.length > 0;
  }

  private get isInterrupted(): boolean {
    return this.probeTimeoutCount >= INTERRUPTION_PROBE_TIMEOUTS;
  }

  // Sending.

  /** Whether a checkpoint was requested for now, an origin needs a report, or the window cannot open without one. */
  get isDue(): boolean {
    const { window } = this;
    if (this.parts.context.now >= window.checkpointAt || this.rumors.queue.listAskingCursors().length > 0) return true;
    // A full window should not wait for the usual delay of a checkpoint. If a report is already on its way, it will
    // open the window, and a further checkpoint would only make the window open in smaller pieces.
    const isFull = window.readyAt === Number.POSITIVE_INFINITY;
    return isFull && !this.isAwaitingReport && window.unlistedBytes + this.sender.flightBytes > 0;
  }

  /** Asks about the spans that no unanswered checkpoint lists and about the numbered packets, and requests grants. */
  send(number: number): void {
    const { now, outbox } = this.parts.context;
    const snapshot = this.window.onCheckpoint();
    const listing = this.rumors.takeListing();
    const { unresolved, transmissionCount } = this.packets;
    this.unanswered.push({ number, sentAt: now, listing, transmissionCount, snapshot });
    const { entries } = listing;
    const probeTimeout = Math.ceil(this.sender.probeTimeout);
    outbox.send(
      { kind: 'checkpoint', number, entries, probeTimeout, ...(unresolved && { packets: [unresolved] }) },
      this.sender.peer,
    );
  }

  // Reports.

  /** Returns the unanswered checkpoint that a report answers, or undefined if the report is stale or malformed. */
  findAnswered(report: Checkpoint): UnansweredCheckpoint | undefined {
    const checkpoint = this.unanswered.find(({ number }) => number === report.number);
    // A report must have one entry for each entry of its checkpoint, because the two are matched by position.
    return checkpoint?.listing.entries.length === report.entries.length ? checkpoint : undefined;
  }

  /** Applies a report to the rumors and packets that its checkpoint asked about. */
  resolve(checkpoint: UnansweredCheckpoint, report: Checkpoint): void {
    const { unanswered, rumors } = this;
    this.measureRoundTrip(checkpoint);
    // Earlier checkpoints that are still unanswered count as lost, so the next checkpoint lists their rumors again.
    const overtaken = unanswered.splice(0, unanswered.indexOf(checkpoint) + 1).slice(0, -1);
    for (const { listing } of overtaken) rumors.onUnanswered(listing);
    this.packets.onReport(report.packets ?? [], checkpoint.sentAt, checkpoint.transmissionCount);
    rumors.onReport(checkpoint.listing, report.entries, checkpoint.sentAt);
  }

  private measureRoundTrip({ sentAt, snapshot }: UnansweredCheckpoint): void {
    const { now, timers } = this.parts.context;
    const { rtt, congestion } = this.window;
    // A neighbor that was paused answers its old checkpoints when it resumes, so those samples have measured the pause.
    // The first checkpoint from after the interruption replaces the estimate (RFC 9002, section 5.2).
    if (this.isRemeasuring && sentAt >= this.interruptionEndedAt) {
      rtt.restart();
      this.isRemeasuring = false;
    }
    // If this node's own process was paused for 18 s, the report may have waited in the receive buffer for that long.
    // Such a sample would delay the repair of the next loss by about 20 s.
    if (sentAt < timers.resumedAt) return;
    rtt.addSample(now - sentAt);
    if (snapshot !== undefined) congestion.onSnapshotReported(snapshot, now);
  }

  /** Ends the backoff and any interruption, after a report for a checkpoint or for member records. */
  onPathConfirmed(): void {
    if (this.isInterrupted) {
      this.isRemeasuring = true;
      this.interruptionEndedAt = this.parts.context.now;
    }
    this.probeTimeoutCount = 0;
  }

  // Probe timeouts.

  /** Time at which the awaited report is overdue, or Infinity if no report is awaited. */
  get probeTimeoutAt(): number {
    // The neighbor reports member records without a checkpoint, so they also start the timeout.
    const records = this.packets.recordsInFlight[0];
    const askedAt = (this.unanswered.at(-1) ?? records)?.sentAt;
    if (askedAt === undefined) return Number.POSITIVE_INFINITY;
    const timeout = this.sender.probeTimeout;
    // Suppose that the neighbor was paused for 18 s, and has answered a checkpoint from before the pause. The estimate
    // then yields a timeout of 54 s, so the loss of the next checkpoint would stop the sender without this cap.
    if (this.isRemeasuring) return askedAt + Math.min(timeout, this.parts.settings.ackTimeout);
    // A best-effort message is dropped if the window stays full for a short time. After a backoff, the report that
    // opens the window would come too late for the message, even if the path already works again.
    if (this.packets.hasUnsent('bestEffort')) return askedAt + timeout;
    const doublings = Math.max(0, this.probeTimeoutCount - (records === undefined ? 0 : QUICK_RECORD_PROBE_TIMEOUTS));
    return askedAt + Math.min(timeout * 2 ** doublings, Math.max(timeout, this.sender.ackTimeout));
  }

  /** Makes another checkpoint due, because the last checkpoint or its report may have been lost. */
  onProbeTimeout(): void {
    const { now } = this.parts.context;
    this.probeTimeoutCount++;
    if (this.isInterrupted) this.window.congestion.onPersistentCongestion(now);
    this.packets.repeatRecords();
    this.window.requestCheckpoint(now);
  }
}

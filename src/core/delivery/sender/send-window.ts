// The window of a `PeersterSender`, which its rumors and numbered packets share. See "The sender" in docs/reference/glossary.md.

import { CongestionController } from '../../peers/congestion.js';
import type { SendSnapshot } from '../../peers/queue-limit.js';
import type { RoundTripTime } from '../../peers/round-trip-time.js';
import type { Context } from '../../protocol/context.js';

/** Minimum number of bytes between two checkpoints, unless that would leave fewer than two per window. */
const MIN_CHECKPOINT_BYTES = 6_000;
/** Minimum time after which a checkpoint follows data that does not fill the window, in milliseconds. */
export const CHECKPOINT_DELAY_MS = 20;
/** Number of bytes after which one kind of traffic yields, so that the priorities are evaluated again. */
export const TURN_BYTES = 16_384;

interface WindowOwner {
  /** Size of the rumors that were sent at once and that no checkpoint has listed. They occupy the window too. */
  readonly flightBytes: number;
  sendCheckpoint(): void;
}

/** Decides when a sender may send, and when a checkpoint must follow. Times are monotonic milliseconds. */
export class SendWindow {
  readonly congestion: CongestionController;
  /** Time at which the next checkpoint is due, or Infinity. */
  checkpointAt = Number.POSITIVE_INFINITY;
  /** Number of bytes that have been sent since the last checkpoint. */
  unlistedBytes = 0;
  private lastSentAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly context: Context,
    readonly rtt: RoundTripTime,
    private readonly sender: WindowOwner,
  ) {
    this.congestion = new CongestionController(rtt);
  }

  get usedBytes(): number {
    return this.sender.flightBytes + this.congestion.bytesInFlight;
  }

  /** Earliest time at which more may be sent, or Infinity while the window is full. */
  get readyAt(): number {
    return this.congestion.readyAt(this.sender.flightBytes);
  }

  get isOpen(): boolean {
    return this.readyAt <= this.context.now;
  }

  /** Charges sent data to the window, and requests the checkpoint that will list it. */
  onSent(bytes: number): void {
    const { now } = this.context;
    this.congestion.onSent(bytes, now);
    this.unlistedBytes += bytes;
    this.lastSentAt = now;
    const { window } = this.congestion;
    const isDue = this.unlistedBytes >= Math.max(Math.min(MIN_CHECKPOINT_BYTES, window / 2), window / 4);
    this.requestCheckpoint(isDue ? now : now + Math.max(CHECKPOINT_DELAY_MS, this.rtt.smoothed / 2));
    // The checkpoint normally waits for the end of the flush, because it would otherwise cut a bundle short and cost an
    // extra report. A lossy path gets it now, so that the whole window does not depend on one checkpoint.
    if (isDue && !this.rtt.isLossless(now)) this.sender.sendCheckpoint();
  }

  /** Makes a checkpoint due at `time` or earlier. */
  requestCheckpoint(time: number): void {
    this.checkpointAt = Math.min(this.checkpointAt, time);
  }

  /**
   * Records a checkpoint. Returns a snapshot if the checkpoint follows its data closely enough to meet the same queue.
   */
  onCheckpoint(): SendSnapshot | undefined {
    const { now } = this.context;
    const followsData = this.unlistedBytes > 0 && now - this.lastSentAt <= CHECKPOINT_DELAY_MS;
    this.unlistedBytes = 0;
    this.checkpointAt = Number.POSITIVE_INFINITY;
    return followsData ? this.congestion.takeSnapshot(this.lastSentAt, now) : undefined;
  }

  /**
   * Returns whether the checkpoint from `askedAt` proves the loss of missing data that was sent at `sentAt`. If the
   * checkpoint may have overtaken the data, requests another checkpoint instead.
   */
  confirmLoss(sentAt: number, askedAt: number): boolean {
    const provableAt = sentAt + this.rtt.reorderingWindow;
    if (askedAt < provableAt) this.requestCheckpoint(Math.min(provableAt, this.context.now + CHECKPOINT_DELAY_MS));
    return askedAt >= provableAt;
  }
}

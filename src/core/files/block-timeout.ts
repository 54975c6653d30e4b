// Computes the timeout of the block requests to one source. A short timeout repeats requests whose replies are merely
// queued on a slow path, and a long timeout leaves the download idle after a loss. Times are milliseconds.
//
// The timeout follows the round-trip time of the whole route, with exponential backoff (RFC 6298). The reply to a retry
// yields no round-trip sample, because it may answer an earlier attempt (Karn's algorithm). If a path is so slow that
// each request is retried before its reply arrives, there are no samples at all. The timeout therefore also stays above
// the longest time that the download has recently waited for a reply, up to `MAX_RESPONSE_DELAY_MS`.

import { MAX_RESPONSE_DELAY_MS, RoundTripTime } from '../peers/round-trip-time.js';
import type { BlockRequest } from './block-request.js';

/** Timeout of a block request until the round-trip time to the source has been measured. */
export const INITIAL_BLOCK_TIMEOUT_MS = 500;
/** Minimum timeout of a block request, which keeps jitter on fast routes from causing duplicate requests. */
export const MIN_BLOCK_TIMEOUT_MS = 30;
/** Limit of the backoff, so that a download resumes soon after an outage. Slower sources get their `replyTime`. */
export const MAX_BLOCK_TIMEOUT_MS = 5_000;
/**
 * Multiple of the longest wait within which the reply to a retry counts as prompt. On a slow path, a request is retried
 * after twice the longest wait (`replyTime`), so any reply arrives within that time of the last attempt. With a factor
 * of 2, all such replies would count as prompt, and the timeout would not grow when the path becomes slower.
 */
const PROMPT_FACTOR = 1.5;

export class BlockTimeout {
  /** The round-trip time of the whole route, or undefined before the first sample. */
  rtt: RoundTripTime | undefined;
  private backoffFactor = 1;
  /** The longest wait for a reply since the last round-trip sample. */
  private longestWait = 0;

  /** Time that a reply needs according to the earlier replies. No timeout is shorter. */
  get replyTime(): number {
    return Math.min(Math.max(this.rtt?.probeTimeout ?? 0, 2 * this.longestWait), MAX_RESPONSE_DELAY_MS);
  }

  /** The timeout of a request's first attempt. */
  get current(): number {
    return this.forRetry(0);
  }

  /** Returns the timeout of a request that has just failed `failures` times in a row at this source. */
  forRetry(failures: number): number {
    const backedOff = this.withoutBackoff * Math.max(this.backoffFactor, 2 ** Math.min(failures, 8));
    return Math.max(this.replyTime, Math.min(backedOff, MAX_BLOCK_TIMEOUT_MS));
  }

  private get withoutBackoff(): number {
    return this.rtt === undefined ? INITIAL_BLOCK_TIMEOUT_MS : Math.max(MIN_BLOCK_TIMEOUT_MS, this.rtt.probeTimeout);
  }

  backOff(): void {
    this.backoffFactor = Math.min(2 * this.backoffFactor, 64);
  }

  /** Records that the source has answered a request after a time of `waitMs` without any reply. */
  addWait({ attempts, sentAt }: BlockRequest, waitMs: number, now: number): void {
    // If a retry is answered in the usual time, the wait was caused by a loss and consists mostly of this node's own
    // timeout. Counting that wait would double the timeout with each loss.
    const usualTime = Math.max(this.rtt === undefined ? 0 : this.withoutBackoff, PROMPT_FACTOR * this.longestWait);
    const isPromptRetry = attempts > 1 && now - sentAt < usualTime;
    if (!isPromptRetry) this.longestWait = Math.max(this.longestWait, waitMs);
  }

  addRttSample(ms: number): void {
    this.backoffFactor = 1;
    this.longestWait = 0;
    (this.rtt ??= new RoundTripTime(INITIAL_BLOCK_TIMEOUT_MS)).addSample(ms);
  }
}

// Estimates whether a peer is reachable, without sending any packet for that purpose.
//
// There are two kinds of evidence:
// - Every node must acknowledge a rumor. A peer that sends nothing after a rumor was sent to it is unreachable. The
//   same holds for a Peerster node that ignores repeated progress queries.
// - An idle node does not answer a Status, but sends its own Status to one random peer per anti-entropy period. The
//   rate at which those arrive depends on the sender's settings and number of peers, so it has to be measured. As in
//   the phi accrual failure detector (Hayashibara et al. 2004), a peer is unreachable if its silence is very unlikely
//   at the measured rate.
//
// If a peer has been silent for long but its rate is not known well enough, its reachability is unknown.

import type { Settings } from '../protocol/settings.js';

export const REACHABILITIES = ['reachable', 'unreachable', 'unknown'] as const;

/** Whether a peer responds, as far as the existing traffic shows. */
export type Reachability = (typeof REACHABILITIES)[number];

/** Minimum time to wait for any packet after a rumor was sent. It covers several retransmissions. */
const MIN_RESPONSE_TIMEOUT_MS = 10_000;
/** Minimum silence after which an idle peer is unreachable. It allows for an overloaded machine. */
const MIN_SILENCE_MS = 30_000;
/** Bounds of the silence after which the last packet no longer shows that a peer is reachable. */
export const MIN_EVIDENCE_AGE_MS = 60_000;
const MAX_EVIDENCE_AGE_MS = 3_600_000;
/** Number of mean intervals between Statuses for which a peer must be silent. */
const SILENT_INTERVALS = 20;
/** Accepted probability of mistaking one silence for a failure while there are only a few samples. */
const FALSE_ALARM_PROBABILITY = 1e-4;
/** Number of samples at which the older half of a `StatusRate` is discarded. */
const MAX_SAMPLES = 64;

/**
 * The number of unsolicited Statuses since a start time, packed into one number to save memory:
 * `startSeconds * MAX_SAMPLES + count`.
 */
type StatusRate = number;

/** Returns a rate without samples. */
export function startRate(now: number): StatusRate {
  return Math.floor(now / 1_000) * MAX_SAMPLES;
}

/** Returns the rate after one more unsolicited Status. */
export function addSample(rate: StatusRate, now: number): StatusRate {
  return countOf(rate) + 1 < MAX_SAMPLES ? rate + 1 : startRate((startOf(rate) + now) / 2) + MAX_SAMPLES / 2;
}

function countOf(rate: StatusRate): number {
  return rate - Math.floor(rate / MAX_SAMPLES) * MAX_SAMPLES;
}

function startOf(rate: StatusRate): number {
  return Math.floor(rate / MAX_SAMPLES) * 1_000;
}

/** What a node has observed of one peer. Times are monotonic milliseconds. */
interface Evidence {
  readonly heardAt: number | undefined;
  /** Time since which the peer has owed a response to a rumor or to a repeated progress query, if it owes one. */
  readonly awaitedSince: number | undefined;
  readonly statusRate: StatusRate;
}

/** Returns the reachability of a peer of a node that has `peerCount` peers. */
export function estimateReachability(
  { heardAt, awaitedSince, statusRate: rate }: Evidence,
  now: number,
  peerCount: number,
  { ackTimeout, antiEntropy }: Settings,
): Reachability {
  if (awaitedSince !== undefined && now - awaitedSince >= Math.max(MIN_RESPONSE_TIMEOUT_MS, 3 * ackTimeout))
    return 'unreachable';
  if (heardAt === undefined) return 'unknown';
  const silence = now - heardAt;
  if (silence < MIN_SILENCE_MS) return 'reachable';
  const count = countOf(rate);
  const observed = heardAt - startOf(rate);
  const usualLimit = (SILENT_INTERVALS * observed) / Math.max(1, count);
  // Given `count` exponentially distributed intervals that add up to `observed`, this is the probability that the next
  // interval is longer than `silence`.
  const probability = (observed / (observed + silence)) ** count;
  // A peer sends its Status to one of its peers per period, so a peer with many peers is rarely heard. Until enough
  // samples show its real rate, allow for a peer that has as many peers as this node.
  const limit = Math.max(usualLimit, count < MAX_SAMPLES / 2 ? SILENT_INTERVALS * antiEntropy * peerCount : 0);
  if (silence > limit && probability < FALSE_ALARM_PROBABILITY) return 'unreachable';
  return silence > Math.min(Math.max(MIN_EVIDENCE_AGE_MS, limit), MAX_EVIDENCE_AGE_MS) ? 'unknown' : 'reachable';
}

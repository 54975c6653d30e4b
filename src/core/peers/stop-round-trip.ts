// Measures the round-trip time to peers while they stop gracefully (X30 in docs/reference/extensions.md).
//
// In a rolling restart, A stops and B stops right afterwards. Without disks, B must wait until A is back, or the log is
// lost. Reconnecting takes A several round trips, so B needs an estimate, and `Neighbor.rtt` often has no sample.
//
// A stopping node sends each peer a challenge, and repeats it once more when the response arrives (drain.ts). The time
// between the first and the last arrival of one challenge at B is therefore about one round trip.

import type { Peer } from '../protocol/peer.js';

/** Longest interval between two stops of one series, such as a rolling restart, in milliseconds. */
const MAX_STOP_INTERVAL_MS = 60_000;

export class StopRoundTrip {
  /** The longest round-trip time in the latest series of stops, in milliseconds. */
  longest = 0;
  private measuredAt = 0;
  /** The latest challenge of each stopping peer, and the time of its first arrival. */
  private readonly challenges = new WeakMap<Peer, { readonly challenge: number; readonly at: number }>();

  onChallenge(challenge: number, from: Peer, now: number): void {
    const first = this.challenges.get(from);
    if (first?.challenge !== challenge) return void this.challenges.set(from, { challenge, at: now });
    // Lost responses look like a long round trip. One unlucky stop must not slow down a stop an hour later.
    if (now - this.measuredAt > MAX_STOP_INTERVAL_MS) this.longest = 0;
    this.longest = Math.max(this.longest, now - first.at);
    this.measuredAt = now;
  }
}

import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';

/** The answers that a neighbor may still get, as of a time. */
interface TokenBucket {
  tokens: number;
  at: number;
}

/** A rate limit for each neighbor: so many answers a second, and at most `burst` at once (token buckets). */
export class RateLimiter {
  private readonly buckets = new Map<Peer, TokenBucket>();

  constructor(
    private readonly perSecond: number,
    private readonly burst: number,
  ) {}

  /** Whether one more is allowed now; it is counted then. */
  tryAcquire(peer: Peer, now: number): boolean {
    const bucket = this.buckets.get(peer) ?? this.addBucket(peer, now);
    bucket.tokens = Math.min(this.burst, bucket.tokens + ((now - bucket.at) * this.perSecond) / 1_000);
    bucket.at = now;
    if (bucket.tokens < 1) return false;
    bucket.tokens--;
    return true;
  }

  private addBucket(peer: Peer, at: number): TokenBucket {
    if (this.buckets.size >= LIMITS.rateLimitedPeers) this.buckets.delete(this.buckets.keys().next().value as Peer);
    const bucket = { tokens: this.burst, at };
    this.buckets.set(peer, bucket);
    return bucket;
  }
}

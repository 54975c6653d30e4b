import { setBounded } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';

/** The token bucket of one peer. `tokens` is the balance at time `at`, in milliseconds. */
interface TokenBucket {
  tokens: number;
  at: number;
}

/**
 * A token bucket rate limiter with one bucket per peer. Each bucket refills at `perSecond` tokens per second and stores
 * at most `burst` tokens. If there are too many buckets, the oldest bucket is evicted.
 */
export class RateLimiter {
  private readonly buckets = new Map<Peer, TokenBucket>();

  constructor(
    private readonly perSecond: number,
    private readonly burst: number,
  ) {}

  /** Takes one token from the peer's bucket. Returns false if no token is available. */
  tryAcquire(peer: Peer, now: number): boolean {
    const bucket = this.buckets.get(peer) ?? this.addBucket(peer, now);
    bucket.tokens = Math.min(this.burst, bucket.tokens + ((now - bucket.at) * this.perSecond) / 1_000);
    bucket.at = now;
    if (bucket.tokens < 1) return false;
    bucket.tokens--;
    return true;
  }

  private addBucket(peer: Peer, at: number): TokenBucket {
    const bucket = { tokens: this.burst, at };
    setBounded(this.buckets, peer, bucket, LIMITS.rateLimitedPeers);
    return bucket;
  }
}

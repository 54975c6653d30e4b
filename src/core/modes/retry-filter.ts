// Recognizes a message that a client has published twice, because it retried a request at a node that had lost its
// record of the first attempt (T7 in docs/reference/extensions.md).
//
// Both copies are ordinary rumors, which nodes store and forward. Each node hides the copy that it accepts second.

import { fingerprint, fingerprintBytes } from '../hashing/fingerprint.js';
import type { Content } from '../protocol/content.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { LIMITS } from '../protocol/limits.js';
import type { ClusterFields, MessageRumor } from '../protocol/packet.js';

/** Remembers the requests of at least the last `LIMITS.retryWindow` log entries. */
export class RetryFilter {
  /** Fingerprints in two generations. When `recent` is full, it replaces `older`. */
  private recent = new Set<number>();
  private older = new Set<number>();

  /**
   * @param seed Secret seed of the fingerprints, so that one origin cannot suppress the messages of another.
   * @param keys The keys from before a restart, which had the same seed.
   */
  constructor(
    private readonly seed: number,
    keys: readonly number[] = [],
  ) {
    for (const key of keys) this.add(key);
  }

  /** Returns the fingerprint of the node name, the request and the content of a message that has a request ID. */
  keyOf({ origin, content, cluster }: MessageRumor): number {
    const { requestId, requestIndex } = cluster as ClusterFields;
    const request = fingerprint(requestId, this.seed, requestIndex);
    return fingerprintContent(content, fingerprint(nodeNameOf(origin), request / 2 ** 32, request));
  }

  /** Records the key of a message. Returns whether an earlier message had the same key. */
  add(key: number): boolean {
    const isRetry = this.recent.has(key) || this.older.has(key);
    if (this.recent.size >= LIMITS.retryWindow) [this.older, this.recent] = [this.recent, new Set()];
    this.recent.add(key);
    return isRetry;
  }
}

/**
 * Hashes a content without copying it, seeded with an earlier hash. Logs store the result, so never change it.
 * test/node/storage/golden-directory.test.ts pins the value.
 */
export function fingerprintContent({ payload, attributes: { topic } }: Content, seed: number): number {
  const hash = topic === '' ? seed : fingerprint(`topic=${topic}`, seed / 2 ** 32, seed);
  return typeof payload === 'string'
    ? fingerprint(payload, hash / 2 ** 32, hash)
    : fingerprintBytes(payload, hash / 2 ** 32, hash);
}

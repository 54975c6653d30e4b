// Recognizes a message that a client has published twice, because it retried a request at a node that had lost its
// record of the first attempt (T7 in docs/reference/extensions.md).
//
// Both copies are ordinary rumors, which nodes store and forward. Each node hides the copy that it accepts second.
//
// A key has 53 bits and is compared with up to 131,072 others, so a false match would hide one message in 10¹¹, which a
// busy network publishes in weeks. The filter therefore also compares a second hash, the *check*. The log stores only keys,
// so the check is missing for the entries from before a restart, until they leave the window.

import { fingerprint, fingerprintBytes } from '../hashing/fingerprint.js';
import type { Content } from '../protocol/content.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { LIMITS } from '../protocol/limits.js';
import type { ClusterFields, MessageRumor } from '../protocol/packet.js';

const NO_CHECK = -1;

/** Remembers the requests of at least the last `LIMITS.retryWindow` log entries. */
export class RetryFilter {
  /** The checks by key, in two generations. When `recent` is full, it replaces `older`. */
  private recent = new Map<number, number>();
  private older = new Map<number, number>();

  /**
   * @param seed Secret seed of the fingerprints, so that one origin cannot suppress the messages of another.
   * @param keys The keys from before a restart, which had the same seed.
   */
  constructor(
    private readonly seed: number,
    keys: readonly number[] = [],
  ) {
    for (const key of keys) this.remember(key, NO_CHECK);
  }

  /** Returns the fingerprint of the node name, the request and the content of a message that has a request ID. */
  keyOf({ origin, content, cluster }: MessageRumor): number {
    const { requestId, requestIndex } = cluster as ClusterFields;
    const request = fingerprint(requestId, this.seed, requestIndex);
    return fingerprintContent(content, fingerprint(nodeNameOf(origin), request / 2 ** 32, request));
  }

  /** Records a message under the result of `keyOf`. Returns whether the message is a retry. */
  add(key: number, { cluster }: MessageRumor): boolean {
    const { requestId, requestIndex } = cluster as ClusterFields;
    // V8 stores an integer of 30 bits without an allocation.
    const check = fingerprint(requestId, requestIndex, ~this.seed) >>> 2;
    const known = this.recent.get(key) ?? this.older.get(key);
    this.remember(key, check);
    return known === check || known === NO_CHECK;
  }

  private remember(key: number, check: number): void {
    if (this.recent.size >= LIMITS.retryWindow) [this.older, this.recent] = [this.recent, new Map()];
    this.recent.set(key, check);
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

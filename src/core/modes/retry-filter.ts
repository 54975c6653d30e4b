// Recognizes a message that a client has published twice, because it retried a request at a node that had lost its
// record of the first attempt (T7 in docs/reference/protocol.md).
//
// Both copies are ordinary rumors, which nodes store and forward. Each node hides the copy that it accepts second.

import { fingerprint } from '../hashing/fingerprint.js';
import { contentKey } from '../protocol/content.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { LIMITS } from '../protocol/limits.js';
import type { MessageRumor } from '../protocol/packet.js';
import type { MessageLog } from '../rumors/log.js';

/** Remembers the requests of at least the last `LIMITS.retryWindow` log entries. */
export class RetryFilter {
  /** Fingerprints in two generations. When `recent` is full, it replaces `older`. */
  private recent = new Set<number>();
  private older = new Set<number>();

  /** @param seed Secret seed of the fingerprints, so that one origin cannot suppress the messages of another. */
  constructor(
    log: MessageLog,
    private readonly seed: number,
  ) {
    for (let position = Math.max(log.oldest, log.next - LIMITS.retryWindow); position < log.next; position++) {
      const entry = log.at(position);
      if (entry.kind !== 'gap' && entry.message.kind === 'rumor') this.add(entry.message);
    }
  }

  /** Records a message. Returns whether an earlier message had the same node name, request and content. */
  add({ origin, content, cluster }: MessageRumor): boolean {
    if (cluster === undefined || cluster.requestId === '') return false;
    const { requestId, requestIndex } = cluster;
    // The separator is an unpaired surrogate, which a decoded string cannot contain.
    const key = fingerprint(
      [nodeNameOf(origin), requestId, requestIndex, contentKey(content)].join('\uD800'),
      this.seed,
    );
    const isRetry = this.recent.has(key) || this.older.has(key);
    if (this.recent.size >= LIMITS.retryWindow) [this.older, this.recent] = [this.recent, new Set()];
    this.recent.add(key);
    return isRetry;
  }
}

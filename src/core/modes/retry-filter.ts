// Recognizes a message that a client has published twice, because it retried a request at a node that had lost its
// record of the first attempt (T7 in docs/reference/protocol.md).
//
// Both copies are ordinary rumors, which nodes store and forward. Each node hides the copy that it accepts second.

import { fingerprint, fingerprintBytes } from '../hashing/fingerprint.js';
import { ATTRIBUTE_NAMES, type Content, NO_ATTRIBUTES } from '../protocol/content.js';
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
    const request = fingerprint(requestId, this.seed, requestIndex);
    const key = fingerprintContent(content, fingerprint(nodeNameOf(origin), request / 2 ** 32, request));
    const isRetry = this.recent.has(key) || this.older.has(key);
    if (this.recent.size >= LIMITS.retryWindow) [this.older, this.recent] = [this.recent, new Set()];
    this.recent.add(key);
    return isRetry;
  }
}

/** Returns a 53-bit hash of a content, seeded with an earlier hash. The payload is not copied. */
export function fingerprintContent({ payload, attributes }: Content, seed: number): number {
  let hash = seed;
  if (attributes !== NO_ATTRIBUTES)
    for (const name of ATTRIBUTE_NAMES)
      if (attributes[name] !== '') hash = fingerprint(`${name}=${attributes[name]}`, hash / 2 ** 32, hash);
  return typeof payload === 'string'
    ? fingerprint(payload, hash / 2 ** 32, hash)
    : fingerprintBytes(payload, hash / 2 ** 32, hash);
}

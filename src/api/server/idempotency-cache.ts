// Caches results by request ID so that a retried request does not take effect twice.

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { CachedRequest } from '../../node/control/node-control.js';
import { apiError } from '../api-error.js';

interface CacheOptions<Result> {
  readonly capacity?: number;
  /** Name of a request's content in error messages. The default is "message". */
  readonly subject?: string;
  /** The map that holds the results, if they must outlive the cache object. */
  readonly entries?: Map<string, CachedRequest<Result>>;
}

/** Abbreviates a request ID that is within the limit in characters, but not in the UTF-16 units that packets count. */
export function fitRequestId(id: string): string {
  const max = LIMITS.requestIdLength;
  if (id.length <= max || id.length > 2 * max || Array.from(id).length > max) return id;
  const prefix = Array.from(id).slice(0, max / 4);
  return `${prefix.join('')}…${fingerprint(id).toString(36)}`;
}

/**
 * Caches responses by request ID, so that a retry receives the response of the first attempt, even while that attempt
 * is pending. Failures are not cached. When the cache is full, the oldest entry is evicted.
 */
export class IdempotencyCache<Result> {
  private readonly entries: Map<string, CachedRequest<Result>>;
  private readonly capacity: number;
  private readonly subject: string;

  constructor({ capacity = LIMITS.requestIds, subject = 'message', entries = new Map() }: CacheOptions<Result> = {}) {
    this.entries = entries;
    this.capacity = capacity;
    this.subject = subject;
  }

  /**
   * Returns the cached response for `id`, or calls `run` and caches its result. `request` is the fingerprint of the
   * request. Throws REQUEST_ID_REUSED if the ID was used for a different request, and INVALID_REQUEST if the ID is too
   * long.
   */
  getOrRun(id: string, request: number, run: () => Promise<Result>): Promise<Result> {
    if (id.length > LIMITS.requestIdLength) {
      const error = apiError(
        'INVALID_REQUEST',
        (term) => `${term('request_id')} must be at most ${LIMITS.requestIdLength} characters long`,
        { limit: String(LIMITS.requestIdLength) },
      );
      throw Object.assign(error, { limitName: 'requestIdLength' });
    }
    const cached = this.entries.get(id);
    if (cached === undefined) return this.remember(id, request, run());
    if (cached.request !== request)
      throw apiError(
        'REQUEST_ID_REUSED',
        (term) =>
          `${term('request_id')} "${id}" was already used for a different ${this.subject}; use a unique ID for each ${this.subject}`,
      );
    return cached.getResult();
  }

  /** Reports whether a request with this ID has succeeded or is still pending. */
  has(id: string): boolean {
    return this.entries.has(id);
  }

  /**
   * Adds a response to the cache so that retries receive it. This is used for requests that were accepted before a
   * restart, and for calls that failed after their message had been published. `request` is the fingerprint of the
   * request.
   */
  restore(id: string, request: number, getResult: () => Promise<Result>): void {
    this.entries.set(id, { request, getResult });
  }

  private remember(id: string, request: number, result: Promise<Result>): Promise<Result> {
    for (const oldest of this.entries.keys()) {
      if (this.entries.size < this.capacity) break;
      this.entries.delete(oldest);
    }
    const cached = { request, getResult: () => result };
    this.entries.set(id, cached);
    result.catch(() => {
      if (this.entries.get(id) === cached) this.entries.delete(id);
    });
    return result;
  }
}

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { apiError } from '../api-error.js';

interface CachedAnswer<Answer> {
  /** Fingerprint of the request. Storing the request itself could take 8 KiB per entry. */
  readonly request: number;
  readonly answer: () => Promise<Answer>;
}

/**
 * Caches responses by request ID, so that a retry receives the response of the first attempt, even while that attempt
 * is pending. Failures are not cached. When the cache is full, the oldest entry is evicted.
 */
export class IdempotencyCache<Answer> {
  private readonly answers = new Map<string, CachedAnswer<Answer>>();

  constructor(private readonly capacity: number = LIMITS.requestIds) {}

  /**
   * Returns the cached response for `id`, or calls `run` and caches its result. Throws REQUEST_ID_REUSED if the ID was
   * used for a different request, and INVALID_REQUEST if the ID is too long.
   */
  answer(id: string, request: string, act: () => Promise<Answer>): Promise<Answer> {
    if (id.length > LIMITS.requestIdLength)
      throw apiError(
        'INVALID_REQUEST',
        (say) => `${say('request_id')} must be at most ${LIMITS.requestIdLength} characters long`,
      );
    const cached = this.answers.get(id);
    if (cached === undefined) return this.remember(id, fingerprint(request), act());
    if (cached.request !== fingerprint(request))
      throw apiError(
        'REQUEST_ID_REUSED',
        (say) =>
          `${say('request_id')} "${id}" was already used for a different message; use a unique ID for each message`,
      );
    return cached.answer();
  }

  /** Reports whether a request with this ID has succeeded or is still pending. */
  has(id: string): boolean {
    return this.answers.has(id);
  }

  /**
   * Sets the response for retries of a request that was accepted before a restart, or whose message was published
   * although the call failed. `request` is the fingerprint of the request.
   */
  restore(id: string, request: number, answer: () => Promise<Answer>): void {
    this.answers.set(id, { request, answer });
  }

  private remember(id: string, request: number, answer: Promise<Answer>): Promise<Answer> {
    for (const oldest of this.answers.keys()) {
      if (this.answers.size < this.capacity) break;
      this.answers.delete(oldest);
    }
    const cached = { request, answer: () => answer };
    this.answers.set(id, cached);
    answer.catch(() => {
      if (this.answers.get(id) === cached) this.answers.delete(id);
    });
    return answer;
  }
}

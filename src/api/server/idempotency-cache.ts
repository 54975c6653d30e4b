import { fingerprint } from '../../core/hashing/fingerprint.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { apiError } from '../api-error.js';

interface CachedAnswer<Answer> {
  /** A fingerprint: a text itself would take its 8 KiB. */
  readonly request: number;
  readonly answer: () => Promise<Answer>;
}

/** Answers by request id, pending ones included: a repeated request gets the first answer. Failures are not kept. */
export class IdempotencyCache<Answer> {
  private readonly answers = new Map<string, CachedAnswer<Answer>>();

  constructor(private readonly capacity: number = LIMITS.requestIds) {}

  /** Throws REQUEST_ID_REUSED where the id came with another question, INVALID_REQUEST for an id too long to remember. */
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

  /** Whether a request of this id was answered, or is about to be. */
  has(id: string): boolean {
    return this.answers.has(id);
  }

  /** Sets what a repeat is answered: after an earlier run, or where the first call did not wait long enough. `request`: its fingerprint. */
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

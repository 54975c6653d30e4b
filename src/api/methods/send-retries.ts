// Recognizes the retries of send requests, so that a request publishes its messages only once.
//
// Suppose that a client sends a message with a request ID, and its connection breaks before the response arrives. The
// client cannot know whether the message was published, so it repeats the request, and gets the result of the first call.
// The results are in `NodeControl.sentRequests`. A node with a data directory also stores them with the messages, and
// restores them after a restart.

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { contentKey } from '../../core/protocol/content.js';
import { joinOrigin } from '../../core/protocol/epoch.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { type LogEntry, summarize } from '../../core/rumors/log-entry.js';
import type { MessageRequest, SendResult, StoredResponse } from '../../node/control/node-control.js';
import { loadEntry } from '../../node/log-reader.js';
import { splitOrigin } from '../../text/origin.js';
import { apiError } from '../api-error.js';
import { encodeResumeToken } from '../messages/resume-token.js';
import { IdempotencyCache } from '../server/idempotency-cache.js';
import type { ServiceContext } from '../service-context.js';
import type { PublishRequest } from './send-request.js';

/** A request ID, and the hash of the messages that were sent with it. */
export type RequestIdentity = Pick<MessageRequest, 'requestId' | 'fingerprint'>;

/** The results of a node's recent send requests, by request ID. */
export class SendRetries {
  private readonly results: IdempotencyCache<SendResult>;

  constructor(private readonly context: ServiceContext) {
    this.results = new IdempotencyCache({ entries: context.control.sentRequests });
    for (const stored of context.control.storage?.responses() ?? []) this.restore(stored);
  }

  /** Reports whether an earlier request with this ID has succeeded or is still pending. */
  isRetry(requestId: string): boolean {
    return this.results.has(requestId);
  }

  /** Throws INVALID_REQUEST if the request ID is empty, and MESSAGE_DISCARDED if this node does not have it. */
  checkIsRetry(requestId: string): void {
    if (requestId === '') throw invalidRequest('retry_only requires request_id');
    if (!this.isRetry(requestId))
      throw new PeersterError(
        'MESSAGE_DISCARDED',
        'this node has no record of the request_id, so it published nothing; check whether the earlier message has arrived',
      );
  }

  /** Returns the result of the first request with this ID, or calls `publish` if there was none. Throws REQUEST_ID_REUSED. */
  runOnce(request: PublishRequest, publish: (identity: RequestIdentity) => Promise<SendResult>): Promise<SendResult> {
    const identity = { requestId: request.requestId, fingerprint: hashMessages(request) };
    return this.results.getOrRun(identity.requestId, identity.fingerprint, () => publish(identity));
  }

  /** Makes the retries of a request that has failed after publishing call `finish` instead of publishing again. */
  finishOnRetry(identity: RequestIdentity, finish: () => Promise<SendResult>): void {
    this.results.restore(identity.requestId, identity.fingerprint, finish);
  }

  /** Adds a result from the data directory. It is built lazily, because there may be thousands, each with a disk read. */
  private restore(stored: StoredResponse): void {
    const { context } = this;
    const { id, position, index, count, epoch } = stored;
    const findReceipt = (entry?: LogEntry): SendResult['receipt'] =>
      id === 0 && position < context.log.next
        ? context.control.query((node) => node.findReceipt?.(position, entry))
        : undefined;
    // Retention may delete the message and its status before a retry comes.
    const receipt = findReceipt();
    this.finishOnRetry(stored, async () => {
      if (index + 1 < count) throw interruptedBatchError(index + 1, count);
      const entry = position < context.log.next ? await loadEntry(context, position) : undefined;
      const resumeToken = resumeTokenAfter(context, id, position, entry);
      return {
        response: { ...splitOrigin(joinOrigin(context.control.info.name, epoch)), id, resumeToken },
        receipt: receipt?.outcome === 'acknowledged' ? findReceipt(entry) : receipt,
      };
    });
  }
}

/**
 * Returns the hash that distinguishes a retry from another request with the same ID. Logs store the hash, so it must
 * not change.
 */
function hashMessages({ messages, destination }: PublishRequest): number {
  // The separator is an unpaired surrogate, which a valid message cannot contain.
  const text = messages.map(contentKey).join('\uD800');
  if (destination !== '') return fingerprint(`${destination}\0${text}`);
  // A rumor with a NUL character gets another seed, because it could otherwise have the hash of a private message.
  const isAmbiguous = messages.some(({ payload }) => typeof payload === 'string' && payload.includes('\0'));
  return fingerprint(text, Number(isAmbiguous));
}

/** Returns the error for the retry of a batch of which only the first `stored` messages survived a crash. */
function interruptedBatchError(stored: number, count: number): PeersterError {
  return apiError(
    'WRITE_FAILED',
    (term) =>
      `the node crashed while writing this batch and published only the first ${stored} of ${count} messages; send the remaining messages with a new ${term('request_id')}`,
    { index: String(stored) },
  );
}

/**
 * Returns the resume token after a message that was sent before a restart. If the message is no longer at
 * `position` because the log was damaged, the token points to the oldest entry instead.
 */
function resumeTokenAfter(context: ServiceContext, id: number, position: number, entry: LogEntry | undefined): string {
  const { log, incarnation, resumeTokenAt } = context;
  if (position >= log.next) return resumeTokenAt(log.oldest);
  const isMoved = entry !== undefined && summarize(entry).id !== id;
  return isMoved ? resumeTokenAt(log.oldest) : encodeResumeToken(log, incarnation, position + 1, entry);
}

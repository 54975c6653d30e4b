// NodeService handlers that read the message log: ListMessages, WatchRumors and AwaitRumors.
//
// A watcher's only state is its position in the log. Nothing is buffered per watcher, so a slow client falls behind
// without using memory, and fails with RESUME_TOKEN_EXPIRED once the log has discarded its position.

import { setImmediate } from 'node:timers/promises';
import type { CallContext } from 'nice-grpc-common';
import { invalidRequest } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';
import type {
  ListMessagesRequest,
  ListMessagesResponse,
  VersionVectorEntry,
  WatchRumorsRequest,
} from '../../gen/peerster/v1/node.js';
import { CaughtUpMarker } from '../../node/control/caught-up-marker.js';
import {
  awaitChange,
  awaitMessagesSaved,
  awaitVersionVector,
  type WaitOptions,
} from '../../node/control/change-notifier.js';
import { findFirstUnsavedIds, resolveOrigin } from '../../node/control/version-vector.js';
import { readLog } from '../../node/log-reader.js';
import { MAX_TIMER_DELAY_MS } from '../../node/udp/system-clock.js';
import { validateEpoch } from '../../text/origin.js';
import { textSize } from '../../wire/protobuf.js';
import { scheduleBeforeDeadline } from '../call-context.js';
import { toMilliseconds } from '../messages/durations.js';
import { toVersionVectorEntry } from '../messages/event-messages.js';
import { toEntryFilter } from '../messages/log-messages.js';
import { type PageSizeLimits, resolvePageSize } from '../messages/pages.js';
import {
  decodeResumeToken,
  resolveResumeToken,
  type StartPosition,
  tokenExpiredError,
} from '../messages/resume-token.js';
import type { NodeHandler, ReadonlyServiceContext } from '../service-context.js';

const PAGE_LIMITS: PageSizeLimits = { defaultSize: 100, maxSize: LIMITS.pageMessages };

/** Maximum number of entries to scan per page. A selective filter yields short pages instead of blocking the node. */
const MAX_SCANNED_ENTRIES = 65_536;

/**
 * Returns a page of the log. If the page would be empty and `wait_timeout` is set, waits for a matching message (long
 * polling). Throws INVALID_REQUEST, RESUME_TOKEN_EXPIRED or CLOSED.
 */
export const listMessages: NodeHandler<'listMessages', ReadonlyServiceContext> = async (context, request, call) => {
  const { control, notifier } = context;
  // A client that was just notified of a new message expects to find that message in the list. In virtual time, waiting
  // for the disk would change the run, so the calls that wait for a message also wait until it is saved.
  if (!control.clock.isVirtual) await awaitMessagesSaved(control);
  let page = readPage(context, request);
  if (request.waitTimeout === undefined) return page;
  if (request.newestFirst) throw invalidRequest('wait_timeout cannot be combined with newest_first');
  const hasMore = (): boolean => {
    page = readPage(context, { ...request, pageToken: page.resumeToken });
    return page.messages.length > 0 || page.nextPageToken !== '';
  };
  const wait = { ...toWaitOptions({}, call), timeout: toMilliseconds(request.waitTimeout, 'wait_timeout') };
  if (page.messages.length === 0 && page.nextPageToken === '') await awaitChange(control, notifier, hasMore, wait);
  return page;
};

function readPage(context: ReadonlyServiceContext, request: ListMessagesRequest): ListMessagesResponse {
  const { log, resumeTokenAt } = context;
  const { newestFirst, pageToken } = request;
  const filter = toEntryFilter(request.filter, context.isInCluster);
  const limits = {
    messages: resolvePageSize(request, PAGE_LIMITS),
    bytes: LIMITS.pageBytes,
    entries: MAX_SCANNED_ENTRIES,
  };
  const start =
    pageToken === '' ? (newestFirst ? log.end - 1 : log.oldest) : startAfter(pageToken, newestFirst, context);
  const { found, position, hasMore } = readLog(log, start, filter, limits, newestFirst);
  return {
    messages: found.map(context.toMessage),
    nextPageToken: hasMore ? resumeTokenAt(newestFirst ? position + 2 : position) : '',
    resumeToken: resumeTokenAt(newestFirst ? Math.max(0, start + 1) : position),
    explanation: '',
  };
}

/**
 * Returns the position that follows a page token's message in the direction of reading. When reading backward,
 * discarded entries are not an error; the listing just ends earlier.
 */
function startAfter(token: string, isBackward: boolean, { log, incarnation }: ReadonlyServiceContext): number {
  const { position, logReset } = decodeResumeToken(token, log, incarnation, 'page_token');
  if (!logReset && (isBackward || position >= log.oldest)) return isBackward ? position - 2 : position;
  throw tokenExpiredError(
    `page_token has expired: ${logReset ? 'the log was reset' : 'the next message is no longer in the log'}; omit the token to start over`,
    log,
  );
}

const PROGRESS_INTERVAL_MS = { default: 10_000, min: 100 };

/** Streams messages until the client ends the call. Throws CLOSED when the node closes. */
export const watchRumors: NodeHandler<'watchRumors', ReadonlyServiceContext> = async function* (
  context,
  request,
  { signal },
) {
  const interval = progressInterval(request);
  const start = resolveStart(context, request);
  const filter = toEntryFilter(request.filter, context.isInCluster);
  let position = start.position;
  const group = context.watchGroups.join(filter);
  const waiter = context.notifier.register(signal);
  let isProgressDue = false;
  const progressTimer = setInterval(() => {
    isProgressDue = true;
    waiter.wake();
  }, interval);
  const { clock } = context.control;
  const marker = request.reportCaughtUp ? new CaughtUpMarker(context.control, () => waiter.wake()) : undefined;
  try {
    const versionVector = request.resumeToken === '' && !request.fromBeginning ? visibleVersionVector(context) : [];
    yield {
      event: { $case: 'subscribed', value: { logReset: start.logReset, virtualTime: clock.isVirtual, versionVector } },
      resumeToken: context.resumeTokenAt(position),
    };
    while (!signal.aborted) {
      context.notifier.checkOpen();
      if (marker?.isDue(position)) {
        marker.close();
        yield { event: { $case: 'caughtUp', value: {} }, resumeToken: context.resumeTokenAt(position) };
        continue;
      }
      let response: Uint8Array | undefined;
      if (position < context.log.end) ({ response, next: position } = group.read(position));
      if (response !== undefined || isProgressDue) {
        yield response ?? {
          event: { $case: 'progress', value: { pendingMessage: '', stallDuration: undefined } },
          resumeToken: context.resumeTokenAt(position),
        };
        isProgressDue = false;
        progressTimer.refresh();
      } else if (position < context.log.end) await setImmediate();
      else if (!marker?.isDue(position)) await waiter.wait();
    }
  } finally {
    clearInterval(progressTimer);
    marker?.close();
    context.notifier.unregister(waiter);
    group.leave();
  }
};

function progressInterval(request: WatchRumorsRequest): number {
  if (request.progressInterval === undefined) return PROGRESS_INTERVAL_MS.default;
  const interval = toMilliseconds(request.progressInterval, 'progress_interval');
  if (interval < PROGRESS_INTERVAL_MS.min)
    throw invalidRequest(
      `invalid progress_interval of ${interval} ms: must be at least ${PROGRESS_INTERVAL_MS.min} ms`,
    );
  return Math.min(interval, MAX_TIMER_DELAY_MS);
}

/** Returns the version vector at `log.end`. It excludes unsaved entries, which a watch has yet to deliver. */
function visibleVersionVector({ control, log }: ReadonlyServiceContext): VersionVectorEntry[] {
  const firstUnsavedIds = findFirstUnsavedIds(log);
  return control
    .query((node) => node.vector())
    .map(({ identifier, nextId }) =>
      toVersionVectorEntry({ identifier, nextId: firstUnsavedIds.get(identifier) ?? nextId }),
    );
}

function resolveStart(
  { log, incarnation }: ReadonlyServiceContext,
  { resumeToken, fromBeginning }: WatchRumorsRequest,
): StartPosition {
  if (resumeToken !== '') return resolveResumeToken(resumeToken, log, incarnation);
  return { position: fromBeginning ? log.oldest : log.end, logReset: false };
}

/**
 * Waits until the node has every rumor in the requested version vector. Throws TIMED_OUT after the timeout or shortly
 * before the call's deadline, CLOSED, or INVALID_REQUEST.
 */
export const awaitRumors: NodeHandler<'awaitRumors', ReadonlyServiceContext> = async (context, request, call) => {
  checkVector(request.versionVector);
  const vector = request.versionVector;
  await awaitVersionVector(context.control, context.notifier, vector, toWaitOptions(request, call));
  return {
    versionVector: context.control.query((node) =>
      vector
        .map((each) => resolveOrigin(node, each))
        .map((origin) => toVersionVectorEntry({ identifier: origin, nextId: node.nextId(origin) })),
    ),
  };
};

/**
 * Returns wait options that expire after the request's timeout or shortly before the call's deadline, whichever comes
 * first. Throws INVALID_REQUEST if the timeout is invalid.
 */
export function toWaitOptions(
  { timeout }: { readonly timeout?: Duration | undefined },
  call: CallContext,
): WaitOptions {
  return {
    timeout: timeout === undefined ? Number.POSITIVE_INFINITY : toMilliseconds(timeout, 'timeout'),
    signal: call.signal,
    armDeadline: (expire) => scheduleBeforeDeadline(call, expire),
  };
}

function checkVector(origins: readonly VersionVectorEntry[]): void {
  for (const { origin, epoch = '', lastId } of origins) {
    validateEpoch(epoch);
    if (origin === '')
      throw invalidRequest(
        'every version_vector entry requires an origin (the name of the node whose rumors to wait for)',
      );
    if (textSize(origin) > LIMITS.nameBytes)
      throw invalidRequest(`invalid origin: a node name must be at most ${LIMITS.nameBytes} bytes long`);
    if (lastId === 0)
      throw invalidRequest(
        `invalid last_id 0 for "${origin}": rumor IDs start at 1; to wait for a private message, which has no ID, watch the destination node instead`,
      );
  }
}

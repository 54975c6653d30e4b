// The methods of a node for its messages: pages of its log, the stream of what it accepts, and the wait for rumors.
import { setImmediate } from 'node:timers/promises';
import type { CallContext } from 'nice-grpc-common';
import { invalidRequest } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { MessageLog } from '../../core/rumors/log.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';
import type {
  ListMessagesRequest,
  ListMessagesResponse,
  VersionVectorEntry,
  WatchRumorsRequest,
  WatchRumorsResponse,
} from '../../gen/peerster/v1/node.js';
import {
  awaitChange,
  awaitSavedForReaders,
  awaitVector,
  type Waiter,
  type WaitOptions,
} from '../../node/control/change-notifier.js';
import type { NodeClock } from '../../node/control/node-control.js';
import { MAX_TIMER_DELAY_MS } from '../../node/udp/system-clock.js';
import { textSize } from '../../wire/protobuf.js';
import { beforeDeadline } from '../call-context.js';
import { toMilliseconds } from '../messages/durations.js';
import { toVersionVectorEntry } from '../messages/event-messages.js';
import { type EntryFilter, matchesFilter, roughBytes, toEntryFilter } from '../messages/log-messages.js';
import { type PageBounds, pageSizeOf } from '../messages/pages.js';
import { decodeResumeToken, gone, readResumeToken, type StartPosition } from '../messages/resume-token.js';
import { type NodeMethod, type ReadonlyServiceContext, responseWith } from '../service-context.js';

const PAGE: PageBounds = { fallback: 100, most: LIMITS.pageMessages };

/** Entries looked at for one page: a filter that matches little gives short pages, not a busy node. */
const PAGE_SCAN = 65_536;

/** A page of the log; with `wait` once there is something for it. Throws INVALID_REQUEST, RESUME_TOKEN_EXPIRED, CLOSED. */
export const listMessages: NodeMethod<'listMessages', ReadonlyServiceContext> = async (context, request, call) => {
  const { control, notifier } = context;
  // Whoever has heard that a message was accepted finds it in the list, also while it is on its way to the disk.
  await awaitSavedForReaders(control);
  let page = pageOf(context, request);
  if (request.waitTimeout === undefined) return page;
  if (request.newestFirst) throw invalidRequest('wait_timeout cannot be combined with newest_first');
  const hasMore = (): boolean => {
    page = pageOf(context, { ...request, pageToken: page.resumeToken });
    return page.messages.length > 0 || page.nextPageToken !== '';
  };
  const wait = { ...waitOf({}, call), timeout: toMilliseconds(request.waitTimeout, 'wait_timeout') };
  if (page.messages.length === 0 && page.nextPageToken === '') await awaitChange(control, notifier, hasMore, wait);
  return page;
};

function pageOf(context: ReadonlyServiceContext, request: ListMessagesRequest): ListMessagesResponse {
  const { log, resumeTokenAt } = context;
  const { newestFirst, pageToken } = request;
  const filter = toEntryFilter(request.filter);
  const most = { messages: pageSizeOf(request, PAGE), bytes: LIMITS.pageBytes, entries: PAGE_SCAN };
  const start =
    pageToken === '' ? (newestFirst ? log.end - 1 : log.oldest) : startAfter(pageToken, newestFirst, context);
  const { found, position, hasMore } = readLog(log, start, filter, most, newestFirst);
  return {
    messages: found.map(context.messageAt),
    nextPageToken: hasMore ? resumeTokenAt(newestFirst ? position + 2 : position) : '',
    resumeToken: resumeTokenAt(newestFirst ? Math.max(0, start + 1) : position),
  };
}

/** Most of the log that is read at once. `entries`: that are looked at. */
interface Portion {
  readonly messages: number;
  readonly bytes: number;
  readonly entries: number;
}

/** The positions of entries that match, from one on, and where to read on: everything before it matches, or is among them. Throws RESUME_TOKEN_EXPIRED. */
function readLog(
  log: MessageLog,
  start: number,
  filter: EntryFilter,
  most: Portion,
  isBackward = false,
): { readonly found: readonly number[]; readonly position: number; readonly hasMore: boolean } {
  const seek = (from: number): number => (isBackward ? log.seekBack(from, filter.kind) : log.seek(from, filter.kind));
  const found: number[] = [];
  let bytes = 0;
  let position = seek(start);
  const hasMore = (): boolean => (isBackward ? position >= log.oldest : position < log.end);
  for (
    let looked = 0;
    hasMore() && looked < most.entries && found.length < most.messages && bytes < most.bytes;
    looked++
  ) {
    const entry = log.at(position);
    if (matchesFilter(entry, filter)) {
      found.push(position);
      bytes += roughBytes(entry);
    }
    position = seek(position + (isBackward ? -1 : 1));
  }
  return { found, position, hasMore: hasMore() };
}

/** The position after the message that a token names, in this direction. Backward, what is no longer kept would have come last: nothing follows. */
function startAfter(token: string, isBackward: boolean, { log, incarnation }: ReadonlyServiceContext): number {
  const { number, logReset } = decodeResumeToken(token, log, incarnation, 'page_token');
  if (!logReset && (isBackward || number >= log.oldest)) return isBackward ? number - 2 : number;
  throw gone(
    `page_token has expired: ${logReset ? 'the log was reset' : 'the next message is no longer in the log'}; omit the token to start over`,
    log,
  );
}

const PROGRESS_INTERVAL = { usual: 10_000, least: 100 };
/** Ms of its time that an emulated network runs for a watch after its last message: one that says no more would run for ever. */
const PATIENCE = 60_000;

/** The stream ends with the call. Throws CLOSED when the node closes. */
export const watchRumors: NodeMethod<'watchRumors', ReadonlyServiceContext> = async function* (
  context,
  request,
  { signal },
) {
  const interval = progressInterval(request);
  const start = startOf(context, request);
  const filter = toEntryFilter(request.filter);
  let position = start.number;
  const waiter = context.notifier.register(signal);
  let isProgressDue = false;
  const startTimer = (): NodeJS.Timeout =>
    setInterval(() => {
      isProgressDue = true;
      waiter.wake();
    }, interval);
  let progressTimer = startTimer();
  const { clock } = context.control;
  let readAt = clock.now();
  try {
    yield {
      event: { $case: 'subscribed', value: { logReset: start.logReset, virtualTime: clock.isVirtual } },
      resumeToken: context.resumeTokenAt(position),
    };
    while (!signal.aborted) {
      context.notifier.checkOpen();
      const { messages, next } = readOn(context, position, filter);
      position = next;
      if (messages !== undefined) readAt = clock.now();
      if (messages !== undefined || isProgressDue) {
        yield messages ?? { event: { $case: 'progress', value: {} }, resumeToken: context.resumeTokenAt(position) };
        isProgressDue = false;
        clearInterval(progressTimer);
        progressTimer = startTimer();
      } else if (position < context.log.end) await setImmediate();
      else await (request.advanceTime ? waitRunning(waiter, clock, readAt + PATIENCE - clock.now()) : waiter.wait());
    }
  } finally {
    clearInterval(progressTimer);
    context.notifier.unregister(waiter);
  }
};

/** Waits, and lets virtual time pass meanwhile, for so many ms at the most. */
async function waitRunning(waiter: Waiter, clock: NodeClock, ms: number): Promise<void> {
  const endRun = clock.beginWait();
  const callOff = clock.after(Math.max(0, ms), endRun);
  await waiter.wait();
  callOff();
  endRun();
}

function progressInterval(request: WatchRumorsRequest): number {
  if (request.progressInterval === undefined) return PROGRESS_INTERVAL.usual;
  const interval = toMilliseconds(request.progressInterval, 'progress_interval');
  if (interval < PROGRESS_INTERVAL.least)
    throw invalidRequest(`invalid progress_interval of ${interval} ms: must be at least ${PROGRESS_INTERVAL.least} ms`);
  return Math.min(interval, MAX_TIMER_DELAY_MS);
}

function startOf(
  { log, incarnation }: ReadonlyServiceContext,
  { resumeToken, fromBeginning }: WatchRumorsRequest,
): StartPosition {
  if (resumeToken !== '') return readResumeToken(resumeToken, log, incarnation);
  return { number: fromBeginning ? log.oldest : log.end, logReset: false };
}

/** Due entries from which on a reader gets several in one response. */
const CATCHING_UP = 16;
const ONE: Portion = { messages: 1, bytes: 1, entries: CATCHING_UP };
/** `entries`: before other calls get their turn. */
const BATCH: Portion = { messages: LIMITS.batchMessages, bytes: LIMITS.batchBytes, entries: 8_192 };

/**
 * The next response for a reader that has read all below `position`, and how far it has read then. Undefined where nothing has matched this time: there may
 * still be some due. A reader is nothing but its position: a slow one lags.
 */
function readOn(
  context: ReadonlyServiceContext,
  position: number,
  filter: EntryFilter,
): { messages: WatchRumorsResponse | Uint8Array | undefined; next: number } {
  const { log } = context;
  const isLate = log.end - position >= CATCHING_UP;
  const { found, position: next } = readLog(log, position, filter, isLate ? BATCH : ONE);
  const [first] = found;
  if (first === undefined) return { messages: undefined, next };
  return {
    messages: isLate
      ? responseWith(found.map(context.messageAt), context.resumeTokenAt(next))
      : context.responseAt(first),
    next,
  };
}

/** Returns once the node holds the vector. Throws TIMED_OUT at the timeout or just before the call's deadline, CLOSED, INVALID_REQUEST. */
export const awaitRumors: NodeMethod<'awaitRumors', ReadonlyServiceContext> = async (context, request, call) => {
  checkVector(request.versionVector);
  const vector = request.versionVector.map(({ origin, lastId }) => [origin, lastId + 1] as const);
  await awaitVector(context.control, context.notifier, vector, waitOf(request, call));
  return {
    versionVector: context.control.query((node) =>
      vector.map(([origin]) => toVersionVectorEntry({ identifier: origin, nextId: node.nextId(origin) })),
    ),
  };
};

/** As long as the request says, and until just before the deadline of its call. Throws INVALID_REQUEST. */
export function waitOf({ timeout }: { readonly timeout?: Duration | undefined }, call: CallContext): WaitOptions {
  return {
    timeout: timeout === undefined ? Number.POSITIVE_INFINITY : toMilliseconds(timeout, 'timeout'),
    signal: call.signal,
    armDeadline: (expire) => beforeDeadline(call, expire),
  };
}

function checkVector(origins: readonly VersionVectorEntry[]): void {
  for (const { origin, lastId } of origins) {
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

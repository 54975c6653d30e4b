// Adds an explanation to a wait for a private message, or to a download, that fails.
//
// A node without a route sends no packet, so the traffic alone does not show every private message and download. This
// interceptor therefore also records the SendMessage and DownloadFile calls.

import { ServerError } from 'nice-grpc-common';
import { WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import { hasReason } from '../../../api/error-reason.js';
import { type Hook, type Interceptor } from '../../../api/intercept.js';
import { toEntryFilter } from '../../../api/messages/log-messages.js';
import { createContent } from '../../../core/protocol/content.js';
import { type ErrorCode, PeersterError } from '../../../core/protocol/errors.js';
import type { MessageFilter } from '../../../gen/peerster/v1/node.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { matchesFilter } from '../../../node/log-reader.js';
import { formatPayload } from '../../../text/payload.js';
import { describeConflicts } from '../../checker/reused-ids.js';
import type { TracedDownload, TracedMessage } from '../../checker/unicast-tracer.js';
import {
  describeDownload,
  describeDownloads,
  descriptionOf,
  endedDownloads,
  findUndeliveredMessages,
  hasArrived,
  MAX_LISTED,
  quote,
  resolveName,
} from '../convergence/explain.js';
import type { HostedNetwork } from '../hosted-network.js';
import { resolveNodeIndex } from '../select-nodes.js';
import { findPendingRumor, reportStalls } from '../stalled-watch.js';

/** Maximum number of private messages to describe when a wait for a message times out. */
const MAX_LISTED_ON_TIMEOUT = 3;

/**
 * Intercepts the calls to a node, or to all nodes if `node` is undefined. It records private messages and downloads,
 * and explains why a download failed or why a wait for a message returned nothing or stalled.
 */
export function explainCalls(hosted: HostedNetwork, node: string | undefined): Interceptor {
  return {
    listMessages: explainEmptyWait(hosted, node),
    ...(hosted.engine.time.isVirtual && { watchRumors: explainStalledWatch(hosted, node) }),
    ...(node !== undefined && {
      sendMessage: recordMessage(hosted, node),
      downloadFile: recordDownload(hosted, node),
    }),
  };
}

/** Returns a predicate for the private messages that a reader of `node` with `filter` would receive. */
function toPrivateMessagePredicate(node: string | undefined, filter: MessageFilter | undefined) {
  // `toEntryFilter` throws for an invalid filter, which the node must report itself. The conversion is therefore inside
  // the predicate, which runs only after the node has accepted the request.
  return ({ origin, destination, text }: TracedMessage): boolean =>
    (node === undefined || destination === node) &&
    matchesFilter({ kind: 'private', origin, destination, content: createContent(text) }, toEntryFilter(filter, true));
}

const explainStalledWatch =
  (hosted: HostedNetwork, node: string | undefined): Hook<'watchRumors'> =>
  (request, call, next) => {
    const isAwaited = toPrivateMessagePredicate(node, request.filter);
    return reportStalls(hosted, request, next(request, call), async () => {
      const pending = findUndeliveredMessages(hosted, call, isAwaited, MAX_LISTED).find(
        ({ status }) => status === api.DeliveryStatus.DELIVERY_STATUS_IN_FLIGHT,
      );
      if (pending === undefined) return findPendingRumor(hosted, node, request.filter, call);
      return `a private message from ${pending.origin} is on its way to ${pending.destination}`;
    });
  };

const explainEmptyWait =
  (hosted: HostedNetwork, node: string | undefined): Hook<'listMessages'> =>
  async (request, call, next) => {
    const page = await next(request, call);
    const isEmptyWait = request.waitTimeout !== undefined && page.messages.length === 0 && page.nextPageToken === '';
    const mayExplain = hosted.tracer.messages.length > 0 || hosted.network.reusedIds.isReusePossible;
    if (!isEmptyWait || !mayExplain || call.trailer.has(WATCH_READY_TRAILER_KEY)) return page;
    const isAwaited = toPrivateMessagePredicate(node, request.filter);
    const undelivered = findUndeliveredMessages(hosted, call, isAwaited, MAX_LISTED_ON_TIMEOUT);
    const nodes = node === undefined ? undefined : [resolveNodeIndex(hosted.engine, node)];
    if (hosted.network.reusedIds.isReusePossible) await hosted.engine.refreshVectors();
    const conflicts = describeConflicts(hosted.network.reusedIds.find({ nodes }));
    const lines = undelivered.map(descriptionOf).concat(conflicts ?? []);
    return { ...page, explanation: lines.join('\n') };
  };

const recordMessage =
  (hosted: HostedNetwork, node: string): Hook<'sendMessage'> =>
  async (request, call, next) => {
    if (request.destination === '' || request.bestEffort) return next(request, call);
    const { destination, requestId } = request;
    const text = formatPayload(request.data?.length ? request.data : request.text);
    const forget = hosted.tracer.expectMessage(node, resolveName(hosted, destination), text, requestId);
    try {
      return await next(request, call);
    } catch (error) {
      if (!hasReason(error, 'NO_ROUTE', call) && !call.signal.aborted) forget();
      throw error;
    }
  };

const recordDownload = (hosted: HostedNetwork, node: string): Hook<'downloadFile'> =>
  async function* (request, call, next) {
    const download: TracedDownload = {
      node,
      metahash: request.metahash.toLowerCase(),
      name: quote(request.name),
      sources: request.sources.slice(0, MAX_LISTED).map((source) => resolveName(hosted, source)),
      startedAt: hosted.engine.time.now,
    };
    let hasStarted = false;
    try {
      for await (const response of next(request, call)) {
        if (!hasStarted) hosted.tracer.addDownload(download);
        hasStarted = true;
        yield response;
      }
      const deliveries = await describeDownloads(hosted, [download], call);
      if (deliveries.every(hasArrived)) endedDownloads.set(download, deliveries);
    } catch (error) {
      if (!hasStarted) throw error;
      const message = error instanceof ServerError ? error.details : (error as Error).message;
      if (OTHER_FAILURES.some((reason) => hasReason(error, reason, call)))
        endedDownloads.set(download, [
          describeDownload(download, '', { status: 'failed', path: [node], cause: message }),
        ]);
      if (!hasReason(error, 'SOURCES_UNRESPONSIVE', call)) throw error;
      const deliveries = await describeDownloads(hosted, [download], call);
      endedDownloads.set(download, deliveries);
      throw new PeersterError('SOURCES_UNRESPONSIVE', [message, ...deliveries.map(descriptionOf)].join('; '));
    }
  };

/** The errors that end a download for a reason other than the network. */
const OTHER_FAILURES: readonly ErrorCode[] = ['DOWNLOAD_CANCELED', 'CORRUPT_FILE', 'DISK_FAILED'];

// The Explain handler, and the explanations that the server adds when a wait for a private message or a download fails.
// Missing rumors are explained in run-until.ts.
//
// A node without a route sends no packet, so the traffic alone does not show every private message and download.
// `withExplanations` therefore also records the SendMessage and DownloadFile calls that pass through the server.

import { type CallContext, Metadata, ServerError } from 'nice-grpc-common';
import { WATCH_READY_TRAILER_KEY } from '../../../../clients/typescript/src/watch-metadata.js';
import { DEADLINE_METADATA_KEY } from '../../../api/call-context.js';
import { stringToEnum } from '../../../api/messages/enums.js';
import { toEntryFilter } from '../../../api/messages/log-messages.js';
import type { NodeRoute } from '../../../api/node-route.js';
import { createServiceClient } from '../../../api/rpc-method.js';
import { STATUS_DETAILS_KEY } from '../../../api/status.js';
import { createContent } from '../../../core/protocol/content.js';
import { type ErrorCode, invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { findEquivalentName } from '../../../core/protocol/names.js';
import {
  DownloadFileRequest,
  ListMessagesRequest,
  ListMessagesResponse,
  type MessageFilter,
  type NodeServiceClient,
  NodeServiceDefinition,
  SendMessageRequest,
  WatchRumorsRequest,
} from '../../../gen/peerster/v1/node.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { matchesFilter } from '../../../node/log-reader.js';
import { timeoutSignal } from '../../../system/system-clock.js';
import { ellipsize } from '../../../text/format.js';
import { formatPayload } from '../../../text/payload.js';
import { DeliveryObstacleFinder } from '../../checker/missing-rumors.js';
import { describeConflicts } from '../../checker/reused-ids.js';
import { type Diagnosis, type FileLookup, formatPath, UnicastDiagnoser } from '../../checker/undelivered.js';
import type { TracedDownload, TracedMessage } from '../../checker/unicast-tracer.js';
import type { HostedNetwork, NetworkHandler } from '../hosted-network.js';
import { resolveNodeIndex } from '../select-nodes.js';
import { findPendingRumor, reportStalls } from '../stalled-watch.js';
import { explainNetwork, explainRumor, waitForPublications } from './run-until.js';
import { Settlement } from './settlement.js';

/** Maximum number of private messages, and of downloads, in a response. The most recent ones are listed. */
const MAX_LISTED = 20;
/** Maximum number of private messages to describe when a wait for a message times out. */
const MAX_LISTED_ON_TIMEOUT = 3;
/** Maximum number of characters of a message's text in a description. */
const MAX_QUOTED_CHARACTERS = 40;
/** Maximum time to wait for a node's file list, in milliseconds of real time. */
const FILE_LOOKUP_TIMEOUT_MS = 2_000;

/** The final diagnosis of each download that has ended. Later changes to the network do not affect the diagnosis. */
const endedDownloads = new WeakMap<TracedDownload, readonly api.Delivery[]>();

/** Handles the Explain RPC. Throws UNKNOWN_NODE or INVALID_REQUEST. */
export const explain: NetworkHandler<'explain'> = async (hosted, { rumor, privateMessage, download }, call) => {
  if ([rumor, privateMessage, download].filter((subject) => subject !== undefined).length > 1)
    throw invalidRequest('specify at most one of "rumor", "private_message" and "download"');
  if (rumor !== undefined && !hosted.engine.time.isVirtual) await waitForPublications(hosted, [rumor], call.signal);
  if (privateMessage !== undefined) return explainMessages(hosted, privateMessage, call);
  if (download !== undefined) return explainDownloads(hosted, download, call);
  if (!hosted.engine.time.isVirtual) await hosted.engine.refreshVectors?.();
  if (rumor !== undefined) return explainRumor(hosted, rumor);
  const settlement = new Settlement(hosted);
  await settlement.refresh(call.signal);
  const deliveries = findUndeliveredMessages(hosted, call, () => true, MAX_LISTED);
  const downloads = [...hosted.tracer.downloads.values()].filter(
    (each) => !endedDownloads.get(each)?.every(hasArrived),
  );
  deliveries.push(...(await describeDownloads(hosted, downloads, call)).filter((each) => !hasArrived(each)));
  const rumors = explainNetwork(hosted, settlement);
  return { ...rumors, description: [rumors.description, ...deliveries.map(descriptionOf)].join('\n'), deliveries };
};

function explainMessages(
  hosted: HostedNetwork,
  query: api.PrivateMessageQuery,
  call: CallContext,
): api.ExplainResponse {
  const origin = query.origin && resolveName(hosted, query.origin);
  const destination = query.destination && resolveName(hosted, query.destination);
  const messages = hosted.tracer.messages.filter(
    (each) =>
      (origin === '' || each.origin === origin) &&
      (destination === '' || each.destination === destination) &&
      (query.text === '' || each.text === query.text),
  );
  // A message can be addressed to a name that no node has, so the names are validated only if nothing matches.
  if (messages.length === 0)
    for (const name of [origin, destination]) if (name !== '') resolveNodeIndex(hosted.engine, name);
  const diagnoser = createDiagnoser(hosted, call);
  const deliveries = messages.slice(-MAX_LISTED).map((each) => describeMessage(each, diagnoser.diagnoseMessage(each)));
  const subject = `${query.text && ` ${quote(query.text)}`}${origin && ` from ${origin}`}${destination && ` to ${destination}`}`;
  const response = toResponse(deliveries, `no private message${subject} has been sent recently`);
  return { ...response, converged: response.converged && messages.every((each) => diagnoser.hasArrived(each)) };
}

async function explainDownloads(
  hosted: HostedNetwork,
  query: api.DownloadQuery,
  call: CallContext,
): Promise<api.ExplainResponse> {
  const { engine, tracer } = hosted;
  const node = engine.names[resolveNodeIndex(engine, query.node)] as string;
  const metahash = query.metahash.toLowerCase();
  if (!/^([0-9a-f]{64})?$/.test(metahash))
    throw invalidRequest(`invalid metahash ${quote(query.metahash)}: must be 64 hex digits`);
  const downloads = [...tracer.downloads.values()].filter(
    (each) => each.node === node && (metahash === '' || each.metahash === metahash),
  );
  // A download that was started on the node's own UIPort is known only from its packets.
  const isUnrecorded = ![...tracer.downloads.values()].some((each) => each.node === node);
  const blocks = [...tracer.pendingBlocks(node), ...(metahash === '' ? [] : tracer.servedBlocks(node))];
  if (downloads.length === 0 && blocks.some(({ hash }) => isUnrecorded || hash === metahash))
    downloads.push({ node, metahash, name: 'a file', sources: [], startedAt: 0 });
  const deliveries = await describeDownloads(hosted, downloads, call);
  return toResponse(deliveries, `${node} has not started a download${metahash && ` of ${metahash}`} recently`);
}

function toResponse(deliveries: api.Delivery[], descriptionIfEmpty: string): api.ExplainResponse {
  const description = deliveries.map(descriptionOf).join('\n') || descriptionIfEmpty;
  const converged = deliveries.length > 0 && deliveries.every(hasArrived);
  return { converged, description, missing: [], missingRangeCount: 0n, deliveries };
}

function findUndeliveredMessages(
  hosted: HostedNetwork,
  call: CallContext,
  matches: (message: TracedMessage) => boolean,
  limit: number,
): api.Delivery[] {
  const diagnoser = createDiagnoser(hosted, call);
  return hosted.tracer.messages
    .filter((message) => matches(message) && !diagnoser.hasArrived(message))
    .slice(-limit)
    .map((message) => describeMessage(message, diagnoser.diagnoseMessage(message)));
}

function describeMessage({ origin, destination, text }: TracedMessage, diagnosis: Diagnosis): api.Delivery {
  const verb = diagnosis.status === 'arrived' ? 'arrived' : 'has not arrived';
  const summary = `private message ${quote(text)} from ${origin} to ${destination} ${verb}`;
  return { ...toDelivery(summary, diagnosis), origin, destination, text, metahash: '' };
}

async function describeDownloads(
  hosted: HostedNetwork,
  downloads: readonly TracedDownload[],
  call: CallContext,
): Promise<api.Delivery[]> {
  const diagnoser = createDiagnoser(hosted, call);
  const describe = async (download: TracedDownload) =>
    endedDownloads.get(download) ??
    [...(await diagnoser.diagnoseDownload(download))].map(([source, each]) => describeDownload(download, source, each));
  return (await Promise.all(downloads.slice(-MAX_LISTED).map(describe))).flat();
}

function describeDownload(
  { node, name, metahash }: TracedDownload,
  source: string,
  diagnosis: Diagnosis,
): api.Delivery {
  const verb = diagnosis.status === 'arrived' ? 'is complete' : 'is incomplete';
  const summary = `download of ${name} by ${node}${source && ` from ${source}`} ${verb}`;
  return { ...toDelivery(summary, diagnosis), origin: node, destination: source, text: '', metahash };
}

function toDelivery(summary: string, { status, path, cause, link, faultId = '' }: Diagnosis) {
  const description = `${summary}: ${cause}${path.length > 1 ? `; path: ${formatPath(path)}` : ''}`;
  return { status: stringToEnum(api.DeliveryStatus, status), description, path: [...path], link, faultId };
}

function hasArrived({ status }: api.Delivery): boolean {
  return status === api.DeliveryStatus.DELIVERY_STATUS_ARRIVED;
}

function descriptionOf({ description }: api.Delivery): string {
  return description;
}

function quote(text: string): string {
  return JSON.stringify(ellipsize(text, MAX_QUOTED_CHARACTERS));
}

/** Returns the name of the node that a user means, or `name` itself if there is no such node. */
function resolveName({ engine }: HostedNetwork, name: string): string {
  return engine.find(name) === undefined ? (findEquivalentName(name, engine.names) ?? name) : name;
}

function createDiagnoser(hosted: HostedNetwork, call: CallContext): UnicastDiagnoser {
  const { engine, network, tracer, nodeRoutes } = hosted;
  const findFile: FileLookup = async (name, metahash) => {
    const node = engine.find(name);
    if (node === undefined || metahash === '') return undefined;
    // Use separate headers and trailers, so that this internal call does not affect the client's response.
    const signal = AbortSignal.any([call.signal, timeoutSignal(FILE_LOOKUP_TIMEOUT_MS)]);
    const internalCall = { ...call, signal, header: Metadata(), trailer: Metadata() };
    const client = createServiceClient(NodeServiceDefinition, (path, requests) =>
      nodeRoutes.to(node).call(path, requests, internalCall),
    ) as NodeServiceClient;
    // The call fails if the node is not up, or if it is an external node that cannot list its files.
    return findStoredPart(client, metahash).catch(() => undefined);
  };
  const obstacles = new DeliveryObstacleFinder(network, (from, to) => network.faults.affecting(from, to));
  const hopLimitOf = (node: number) =>
    engine.control(node)?.query(({ settings }) => settings.hopLimit) ?? hosted.settings.hopLimit;
  return new UnicastDiagnoser(engine, tracer, obstacles, findFile, hopLimitOf);
}

async function findStoredPart(client: NodeServiceClient, metahash: string): Promise<'all' | 'some' | 'none'> {
  let [pageToken, isListed] = ['', false];
  do {
    const page = await client.listFiles({ pageToken, pageSize: 1_000 });
    const files = page.files.filter((file) => file.metahash === metahash);
    if (files.some(({ chunkCount, storedChunkCount }) => storedChunkCount === chunkCount)) return 'all';
    isListed ||= files.length > 0;
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return isListed ? 'some' : 'none';
}

/** A call to a node that is passing through the server. `node` is undefined if the call addresses all nodes. */
interface RoutedCall {
  readonly hosted: HostedNetwork;
  readonly node: string | undefined;
  readonly call: CallContext;
  /** Forwards the call to the node. `context` defaults to `call`. */
  readonly forward: (context?: CallContext) => AsyncIterable<Uint8Array>;
}

/**
 * Wraps the route to a node, or to all nodes if `node` is undefined. The wrapper records private messages,
 * downloads and shutdowns, and explains why a download failed or why a wait for a message returned nothing or stalled.
 */
export function withExplanations(
  hosted: HostedNetwork,
  node: string | undefined,
  route: Pick<NodeRoute, 'call'>,
): Pick<NodeRoute, 'call'> {
  return {
    call(path, bytes, call) {
      const routed: RoutedCall = { hosted, node, call, forward: (context = call) => route.call(path, bytes, context) };
      if (!(bytes instanceof Uint8Array)) return routed.forward();
      if (path.endsWith('/ListMessages')) return explainEmptyWait(routed, tryDecode(ListMessagesRequest, bytes));
      if (path.endsWith('/WatchRumors')) return explainStalledWatch(routed, tryDecode(WatchRumorsRequest, bytes));
      if (path.endsWith('/SendMessage')) return recordMessage(routed, tryDecode(SendMessageRequest, bytes));
      if (path.endsWith('/DownloadFile')) return recordDownload(routed, tryDecode(DownloadFileRequest, bytes));
      return path.endsWith('/Shutdown') ? recordShutdown(routed) : routed.forward();
    },
  };
}

/** Decodes a request. Returns undefined for a malformed request, which the node then rejects. */
export function tryDecode<T>(type: { decode(bytes: Uint8Array): T }, bytes: Uint8Array): T | undefined {
  try {
    return type.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Returns a predicate for the private messages that a reader of `node` with `filter` would receive. */
function toPrivateMessagePredicate(node: string | undefined, filter: MessageFilter | undefined) {
  // `toEntryFilter` throws for an invalid filter, which the node must report itself. The conversion is therefore inside
  // the predicate, which runs only after the node has accepted the request.
  return ({ origin, destination, text }: TracedMessage): boolean =>
    (node === undefined || destination === node) &&
    matchesFilter({ kind: 'private', origin, destination, content: createContent(text) }, toEntryFilter(filter, true));
}

function explainStalledWatch({ hosted, node, call, forward }: RoutedCall, request: WatchRumorsRequest | undefined) {
  if (request === undefined || !hosted.engine.time.isVirtual) return forward();
  const isAwaited = toPrivateMessagePredicate(node, request.filter);
  return reportStalls(hosted, request, forward(), async () => {
    const pending = findUndeliveredMessages(hosted, call, isAwaited, MAX_LISTED).find(
      ({ status }) => status === api.DeliveryStatus.DELIVERY_STATUS_IN_FLIGHT,
    );
    if (pending === undefined) return findPendingRumor(hosted, node, request.filter, call);
    return `a private message from ${pending.origin} is on its way to ${pending.destination}`;
  });
}

async function* explainEmptyWait(
  { hosted, node, call, forward }: RoutedCall,
  request: ListMessagesRequest | undefined,
) {
  if (request?.waitTimeout === undefined) return yield* forward();
  const isAwaited = toPrivateMessagePredicate(node, request.filter);
  for await (const bytes of forward()) {
    const mayExplain = hosted.tracer.messages.length > 0 || hosted.network.reusedIds.isReusePossible;
    const page =
      mayExplain && !call.trailer.has(WATCH_READY_TRAILER_KEY) ? ListMessagesResponse.decode(bytes) : undefined;
    if (page === undefined || page.messages.length > 0 || page.nextPageToken !== '') yield bytes;
    else {
      const undelivered = findUndeliveredMessages(hosted, call, isAwaited, MAX_LISTED_ON_TIMEOUT);
      const nodes = node === undefined ? undefined : [resolveNodeIndex(hosted.engine, node)];
      if (!hosted.engine.time.isVirtual && hosted.network.reusedIds.isReusePossible)
        await hosted.engine.refreshVectors?.();
      const conflicts = describeConflicts(hosted.network.reusedIds.find({ nodes }));
      const lines = undelivered.map(descriptionOf).concat(conflicts ?? []);
      yield ListMessagesResponse.encode({ ...page, explanation: lines.join('\n') }).finish();
    }
  }
}

async function* recordMessage({ hosted, node, call, forward }: RoutedCall, request: SendMessageRequest | undefined) {
  if (node === undefined || request === undefined || request.destination === '' || request.bestEffort)
    return yield* forward();
  const { destination, requestId } = request;
  const text = formatPayload(request.data?.length ? request.data : request.text);
  const forget = hosted.tracer.expectMessage(node, resolveName(hosted, destination), text, requestId);
  try {
    yield* forward();
  } catch (error) {
    if (!hasReason(error, 'NO_ROUTE', call) && !call.signal.aborted) forget();
    throw error;
  }
}

/** Maximum time for a node in another process to leave its cluster and exit after its handover, in milliseconds. */
const EXIT_TIMEOUT_MS = 5_000;

/** Records that a node is stopping. A real node responds to Shutdown before it has left its cluster and exited. */
async function* recordShutdown({ hosted, node, call, forward }: RoutedCall) {
  const { engine, stoppingNodes } = hosted;
  const index = node === undefined ? undefined : engine.find(resolveName(hosted, node));
  if (index === undefined) return yield* forward();
  if (engine.awaitPendingExits !== undefined) {
    // The node may have died without the engine noticing yet. `to` then throws an error with the cause.
    await engine.awaitPendingExits();
    hosted.nodeRoutes.to(index);
  }
  const control = engine.control(index);
  stoppingNodes.add(index);
  try {
    // A node stops even if the client cancels the call. For a node in another process, only the response shows whether
    // the node is stopping, so forward the call without the client's cancellation and deadline.
    yield* forward(control === undefined ? withoutCancellation(call) : call);
  } catch (error) {
    // Keep expecting the exit if the node stops despite the error.
    const isDraining = control?.query((each) => each.isDraining) === true;
    if (!isDraining && !hasReason(error, 'HANDOVER_FAILED', call)) stoppingNodes.delete(index);
    throw error;
  } finally {
    // Only the exit status shows whether the process has crashed. If the call returned earlier, a restart or the end of
    // the test would hide that status.
    const hasStopped = (): boolean => !stoppingNodes.has(index);
    if (control === undefined && !hasStopped()) await engine.time.until(hasStopped, EXIT_TIMEOUT_MS);
  }
}

/** Returns a copy of a call's context that has no deadline and is never canceled. */
function withoutCancellation(call: CallContext): CallContext {
  const metadata = Metadata(call.metadata);
  metadata.delete(DEADLINE_METADATA_KEY);
  return { ...call, metadata, signal: new AbortController().signal };
}

async function* recordDownload({ hosted, node, call, forward }: RoutedCall, request: DownloadFileRequest | undefined) {
  if (node === undefined || request === undefined) return yield* forward();
  const download: TracedDownload = {
    node,
    metahash: request.metahash.toLowerCase(),
    name: quote(request.name),
    sources: request.sources.slice(0, MAX_LISTED).map((source) => resolveName(hosted, source)),
    startedAt: hosted.engine.time.now,
  };
  let hasStarted = false;
  try {
    for await (const response of forward()) {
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
}

/** The errors that end a download for a reason other than the network. */
const OTHER_FAILURES: readonly ErrorCode[] = ['DOWNLOAD_CANCELED', 'CORRUPT_FILE', 'DISK_FAILED'];

/** Reports whether a call failed with `reason`. The reason of a node in another process is in the call's trailers. */
export function hasReason(error: unknown, reason: ErrorCode, { trailer }: CallContext): boolean {
  if (error instanceof PeersterError) return error.code === reason;
  const details = trailer.get(STATUS_DETAILS_KEY);
  return error instanceof ServerError && details !== undefined && new TextDecoder().decode(details).includes(reason);
}

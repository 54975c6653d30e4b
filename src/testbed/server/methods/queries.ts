// Read-only NetworkService handlers for nodes, links, output lines, rumors, failures, reports and replays.

import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { stringToEnum } from '../../../api/messages/enums.js';
import {
  decodePageToken,
  encodePageToken,
  type PageRequest,
  type PageSizeLimits,
  paginate,
  resolvePageSize,
} from '../../../api/messages/pages.js';
import { type Content, toPublicContent } from '../../../core/protocol/content.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { toVisible } from '../../../node/log-reader.js';
import { splitOrigin } from '../../../text/origin.js';
import { VERSION } from '../../../version.js';
import { formatSeconds } from '../../checker/format.js';
import { summarizeViolation } from '../../checker/result.js';
import type { Engine } from '../../engines/engine.js';
import type { NetworkReport } from '../../recording/network-report.js';
import { NO_NODE, type RumorRecord } from '../../recording/recorder.js';
import type { HostedNetwork, NetworkHandler } from '../hosted-network.js';
import { toLinkMessages, toNetworkNodeMessage, toResultMessage } from '../network-messages.js';
import { isNotableLine, replaceSenderAddress } from '../output-line-store.js';
import { resolveNodeIndex } from '../select-nodes.js';

/** Returns a page of the nodes that have not been removed. Throws INVALID_REQUEST for a bad page size or token. */
export function listNodes(hosted: HostedNetwork, request: PageRequest): api.ListNodesResponse {
  const { engine, name } = hosted;
  const { nodes, nextPageToken } = pageOfNodes(engine, request, resolvePageSize(request), `nodes of ${name}`);
  return { nodes: nodes.map((node) => toNetworkNodeMessage(hosted, node)), nextPageToken };
}

/**
 * Returns the indexes of up to `size` nodes that have not been removed. The page token contains the next index, which
 * is stable because indexes are never reused.
 */
function pageOfNodes(
  engine: Engine,
  request: PageRequest,
  size: number,
  listKey: string,
): { readonly nodes: number[]; readonly nextPageToken: string } {
  const nodes: number[] = [];
  let [node = 0] = decodePageToken(request, listKey);
  for (; node < engine.names.length && nodes.length < size; node++)
    if (engine.state(node) !== 'removed') nodes.push(node);
  return { nodes, nextPageToken: node < engine.names.length ? encodePageToken(listKey, node) : '' };
}

/**
 * Returns a page of links, each listed under its lower node index. The page token contains that index and the number of
 * the node's links that were already returned.
 */
export function listLinks({ engine, name }: HostedNetwork, request: PageRequest): api.ListLinksResponse {
  const size = resolvePageSize(request);
  const links: api.NetworkLink[] = [];
  const listKey = `links of ${name}`;
  const [first = 0, skipped = 0] = decodePageToken(request, listKey);
  for (let node = first; node < engine.names.length; node++) {
    if (engine.state(node) === 'removed') continue;
    const all = toLinkMessages(engine, node);
    const from = node === first ? skipped : 0;
    const page = all.slice(from, from + size - links.length);
    for (const link of page) links.push(link);
    if (from + page.length < all.length)
      return { links, nextPageToken: encodePageToken(listKey, node, from + page.length) };
  }
  return { links, nextPageToken: '' };
}

/** Returns a node's recent output lines. Throws UNKNOWN_NODE, or INVALID_STATE if the network does not store lines. */
export const listOutputLines: NetworkHandler<'listOutputLines'> = async (
  { engine, lines },
  { node: name, limit, notable },
) => {
  const node = resolveNodeIndex(engine, name);
  const all = (await engine.printed(node))?.map(({ text }) => text) ?? lines.linesOf(node, notable);
  const chosen = notable ? all.filter(isNotableLine).map((line) => replaceSenderAddress(line, engine)) : all;
  return { lines: limit === 0 ? [...chosen] : chosen.slice(-limit) };
};

const RUMOR_PAGE_LIMITS: PageSizeLimits = { defaultSize: 100, maxSize: 1_000 };
const NODE_PAGE_LIMITS: PageSizeLimits = { defaultSize: 10_000, maxSize: 10_000 };
/** Maximum number of log entries to scan for the content of a rumor. */
const MAX_SCANNED_ENTRIES = 10_000;

/**
 * Returns a page of rumors, newest first. The page token contains the number of older rumors that remain, so new rumors
 * do not shift the pages. Throws INVALID_REQUEST for a bad page size or token.
 */
export const listRumors: NetworkHandler<'listRumors'> = ({ engine, name, network }, request) => {
  const { published } = network.recorder.deliveryTable;
  const listKey = `rumors of ${name}`;
  const [end = published.length] = decodePageToken(request, listKey);
  const begin = Math.max(0, end - resolvePageSize(request, RUMOR_PAGE_LIMITS));
  const rumors = published.slice(begin, end).toReversed();
  return {
    rumors: rumors.map((rumor) => toMessage(engine, rumor)),
    nextPageToken: begin === 0 ? '' : encodePageToken(listKey, begin),
  };
};

/**
 * Returns one page of nodes with details of how a rumor reached each of them. Throws INVALID_REQUEST if the rumor is
 * unknown or the page size or token is invalid.
 */
export const getRumor: NetworkHandler<'getRumor'> = ({ engine, name, network, latestOrigins }, request) => {
  const rumor = network.recorder.deliveryTable.get(latestOrigins.resolve(request), request.id);
  const listKey = `nodes of ${name} with rumor ${request.id} of ${request.origin}`;
  const { nodes, nextPageToken } = pageOfNodes(engine, request, resolvePageSize(request, NODE_PAGE_LIMITS), listKey);
  const [hops, earliest] = [rumor.hops(), network.earliestArrivals(rumor)];
  const arrivals = nodes.map((node): api.RumorArrival => {
    const isStored = rumor.isStoredAt(node);
    const earliestAt = earliest[node] ?? Number.POSITIVE_INFINITY;
    return {
      node: engine.names[node] as string,
      sender: isStored ? (engine.names[rumor.deliveredBy(node)] ?? '') : '',
      time: isStored ? toDuration(rumor.firstAcceptedAt(node)) : undefined,
      hopCount: (isStored && hops[node]) || 0, // An unknown hop count is reported as 0.
      earliestTime: Number.isFinite(earliestAt) ? toDuration(earliestAt) : undefined,
    };
  });
  return { rumor: toMessage(engine, rumor), arrivals, nextPageToken };
};

function toMessage(engine: Engine, rumor: RumorRecord): api.NetworkRumor {
  const { origin, id, source, publishedAt } = rumor;
  const publishTime = source === NO_NODE ? undefined : toDuration(publishedAt);
  let replicaCount = 0;
  for (let node = 0; node < engine.names.length; node++)
    if (rumor.isStoredAt(node) && engine.state(node) === 'up') replicaCount++;
  return {
    ...splitOrigin(origin),
    id,
    node: engine.names[source] ?? '',
    ...toPublicContent(findContent(engine, rumor)),
    publishTime,
    replicaCount,
  };
}

/**
 * Returns the content of a rumor from the log of its publisher or, if the publisher is not up or has lost the rumor, of
 * another node. Returns undefined if that node runs in another process, or no longer has the rumor among the recent
 * entries in its memory.
 */
function findContent(engine: Engine, rumor: RumorRecord): Content | undefined {
  const { origin, id, source } = rumor;
  if (source === NO_NODE) return undefined;
  const hasRumor = (node: number): boolean => engine.state(node) === 'up' && rumor.isStoredAt(node);
  const node = hasRumor(source) ? source : engine.names.findIndex((_, other) => hasRumor(other));
  if (node < 0) return undefined;
  return engine.control(node)?.query(({ log }) => {
    for (let position = log.end - 1; position >= Math.max(log.oldest, log.end - MAX_SCANNED_ENTRIES); position--) {
      const stored = log.read(position, 'inspection');
      if (stored === undefined) break;
      const entry = toVisible(stored, position);
      if (entry?.kind === 'rumor' && entry.id === id && entry.origin === origin) return entry.content;
    }
    return undefined;
  });
}

/** An exit quotes the node's last output, so its description can have several kilobytes. */
const FAILURE_PAGE_LIMITS: PageSizeLimits = { defaultSize: 100, maxSize: 100 };

/** Returns a page of the unexpected exits and violations. Throws INVALID_REQUEST for a bad page size or token. */
export const listNodeFailures: NetworkHandler<'listNodeFailures'> = async ({ network, engine, name }, request) => {
  await engine.awaitPendingExits?.();
  const exits = network.evidence.exits.map(({ node, at, description }) => ({
    node: engine.names[node] as string,
    kind: api.NodeFailureKind.NODE_FAILURE_KIND_EXIT,
    description: `at ${formatSeconds(at)}, ${description}`,
  }));
  // An error in a custom strategy would end a node that has its own process. Nodes that share a process keep running,
  // so list the error as an exit. Otherwise, a test would pass although its strategy has failed.
  if (network.strategyError !== undefined)
    exits.push({
      node: '*',
      kind: api.NodeFailureKind.NODE_FAILURE_KIND_EXIT,
      description: `the custom strategy of the nodes ("*") failed: ${network.strategyError.message}`,
    });
  const violations = (await network.listConclusiveViolations()).map((violation) => ({
    node: violation.node,
    kind: api.NodeFailureKind.NODE_FAILURE_KIND_VIOLATION,
    description: `protocol violation ${summarizeViolation(violation)}`,
  }));
  const failures = [...exits, ...violations];
  const { page, nextPageToken } = paginate(failures, request, `failures of ${name}`, FAILURE_PAGE_LIMITS);
  return { failures: [...page], nextPageToken };
};

/** Returns the report of the run so far, or the report at its end if the run has ended. */
export const getReport: NetworkHandler<'getReport'> = async (hosted, { failures }) => {
  await hosted.engine.awaitPendingExits?.();
  return hosted.end !== undefined && failures.length === 0 ? hosted.end.report() : measureReport(hosted, failures);
};

/** Evaluates a network at the current time, and returns the report both as a protobuf message and as JSON. */
export async function measureReport(
  { network, digest }: HostedNetwork,
  failures: readonly string[] = [],
): Promise<api.GetReportResponse> {
  const hex = digest?.hex() ?? '';
  const { report, result } = await network.evaluate(failures);
  return {
    report: toReportMessage(report),
    json: JSON.stringify({ version: VERSION, ...report, graph: network.measureGraph(), result }),
    result: toResultMessage(result),
    digest: hex,
  };
}

function toReportMessage(report: NetworkReport): api.NetworkReport {
  const { perDelivery, lowerBounds, membership, stable } = report;
  return {
    version: VERSION,
    seed: BigInt(report.seed),
    engine: stringToEnum(api.NetworkEngine, report.engine),
    time: toDuration(report.durationMs),
    upNodeCount: report.nodes,
    rumorCount: BigInt(report.rumors),
    deliveryCount: BigInt(report.deliveries),
    coverage: report.coverage.map(({ fraction, ms }) => ({
      fraction,
      time: ms === undefined ? undefined : toDuration(ms),
    })),
    residue: report.residue,
    packets: report.traffic.map(({ kind, packets, bytes }) => ({
      kind,
      packetCount: BigInt(packets),
      totalBytes: BigInt(bytes),
    })),
    lostPacketCount: BigInt(report.packetsLost),
    packetsPerDelivery: perDelivery.packets,
    bytesPerDelivery: perDelivery.bytes,
    bytesWithHeadersPerDelivery: perDelivery.bytesWithHeaders,
    redundancy: report.redundancy,
    maxHops: report.maxHops || 0,
    lowerBoundPayloads: BigInt(lowerBounds.payloads),
    lowerBoundHops: lowerBounds.hops,
    lowerBoundTime: toDuration(lowerBounds.ms),
    rumorsPerDelivery: perDelivery.rumors,
    maxPacketsPerNode: BigInt(report.load.packets?.max ?? 0),
    stable: stable && {
      pairCount: BigInt(stable.pairs),
      deliveredFraction: stable.delivered,
      medianLatency: Number.isFinite(stable.median) ? toDuration(stable.median) : undefined,
    },
    membership: membership && {
      detectionTime: membership.detectionTime === undefined ? undefined : toDuration(membership.detectionTime),
      detectionCount: BigInt(membership.detections),
      undetectedCount: BigInt(membership.undetected),
      falseFailureCount: BigInt(membership.falseFailures),
      missingCount: BigInt(membership.missing),
    },
  };
}

/**
 * Returns the request and commands that reproduce the run so far. Throws UNSUPPORTED or INVALID_STATE if the network
 * cannot be replayed.
 */
export const getReplay: NetworkHandler<'getReplay'> = ({ engine, commands: commandLog, digest }) => {
  const { request, commands } = commandLog.read();
  return {
    replay: {
      network: { ...request, seed: BigInt(engine.seed), recording: undefined },
      actions: commands.map(({ at, command }) => ({ at: toDuration(at), action: command })),
      endTime: toDuration(engine.time.now),
      digest: digest?.hex() ?? '',
    },
    omitted: [...commandLog.omitted],
  };
};

// The methods that only read: nodes, links, lines, rumors, the report and the replay of a network.

import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { toEnum } from '../../../api/messages/enums.js';
import {
  type PageBounds,
  type PageRequest,
  pageSizeOf,
  readPageToken,
  writePageToken,
} from '../../../api/messages/pages.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { VERSION } from '../../../version.js';
import type { Engine } from '../../engines/engine.js';
import type { NetworkReport } from '../../recording/network-report.js';
import { NO_NODE, type RumorRecord } from '../../recording/recorder.js';
import { isNotable, nameNeighbor } from '../kept-lines.js';
import { toLinkMessages, toNodeMessage, toResultMessage } from '../network-messages.js';
import { nodeNumber } from '../select-nodes.js';
import type { NetworkMethod, ServedNetwork } from '../served-network.js';

/** A page of the nodes that are not gone. Throws INVALID_REQUEST. */
export function listNodes({ engine, name }: ServedNetwork, request: PageRequest): api.ListNodesResponse {
  const { nodes, nextPageToken } = pageOfNodes(engine, request, pageSizeOf(request), `nodes of ${name}`);
  return { nodes: nodes.map((node) => toNodeMessage(engine, node)), nextPageToken };
}

/** A page of `size` of the nodes that are not gone, by their numbers, which they keep. The token has the number of the next one. */
function pageOfNodes(
  engine: Engine,
  request: PageRequest,
  size: number,
  what: string,
): { readonly nodes: number[]; readonly nextPageToken: string } {
  const nodes: number[] = [];
  let [node = 0] = readPageToken(request, what);
  for (; node < engine.names.length && nodes.length < size; node++)
    if (engine.state(node) !== 'removed') nodes.push(node);
  return { nodes, nextPageToken: node < engine.names.length ? writePageToken(what, node) : '' };
}

/** A page of the links, each listed at its lower node. The token has that node and the number of its links already listed. */
export function listLinks({ engine, name }: ServedNetwork, request: PageRequest): api.ListLinksResponse {
  const size = pageSizeOf(request);
  const links: api.NetworkLink[] = [];
  const what = `links of ${name}`;
  const [first = 0, skipped = 0] = readPageToken(request, what);
  for (let node = first; node < engine.names.length; node++) {
    if (engine.state(node) === 'removed') continue;
    const all = toLinkMessages(engine, node);
    const from = node === first ? skipped : 0;
    const page = all.slice(from, from + size - links.length);
    for (const link of page) links.push(link);
    if (from + page.length < all.length)
      return { links, nextPageToken: writePageToken(what, node, from + page.length) };
  }
  return { links, nextPageToken: '' };
}

/** Throws UNKNOWN_NODE, INVALID_STATE. */
export const listOutputLines: NetworkMethod<'listOutputLines'> = async (
  { engine, lines },
  { node: name, limit, notable },
) => {
  const node = nodeNumber(engine, name);
  const all = (await engine.printed(node))?.map(({ text }) => text) ?? lines.of(node, notable);
  const chosen = notable ? all.filter(isNotable).map((line) => nameNeighbor(line, engine)) : all;
  return { lines: limit === 0 ? [...chosen] : chosen.slice(-limit) };
};

const PAGE: PageBounds = { fallback: 100, most: 1_000 };
const NODE_PAGE: PageBounds = { fallback: 10_000, most: 10_000 };
/** Messages of a node that are searched for the text of a rumor. */
const MOST_SEARCHED = 10_000;

/** A page of the rumors, newest first. The token has the number of rumors that are left, counted from the first. Throws INVALID_REQUEST. */
export const listRumors: NetworkMethod<'listRumors'> = ({ engine, name, network }, request) => {
  const { published } = network.recorder.deliveryTable;
  const what = `rumors of ${name}`;
  const [end = published.length] = readPageToken(request, what);
  const begin = Math.max(0, end - pageSizeOf(request, PAGE));
  const rumors = published.slice(begin, end).toReversed();
  return {
    rumors: rumors.map((rumor) => toMessage(engine, rumor)),
    nextPageToken: begin === 0 ? '' : writePageToken(what, begin),
  };
};

/** How a rumor spread, to a page of the nodes. Throws INVALID_REQUEST, also for an unknown rumor. */
export const getRumor: NetworkMethod<'getRumor'> = ({ engine, name, network }, request) => {
  const rumor = network.recorder.deliveryTable.get(request.origin, request.id);
  const what = `nodes of ${name} with rumor ${request.id} of ${request.origin}`;
  const { nodes, nextPageToken } = pageOfNodes(engine, request, pageSizeOf(request, NODE_PAGE), what);
  const [hops, earliest] = [rumor.hops(), network.earliestArrivals(rumor)];
  const arrivals = nodes.map((node): api.RumorArrival => {
    const isHeld = rumor.isStoredAt(node);
    const earliestAt = earliest[node] ?? Number.POSITIVE_INFINITY;
    return {
      node: engine.names[node] as string,
      sender: isHeld ? (engine.names[rumor.deliveredBy(node)] ?? '') : '',
      time: isHeld ? toDuration(rumor.acceptedAt(node)) : undefined,
      hopCount: hops[node] || 0, // also where it is not known
      earliestTime: Number.isFinite(earliestAt) ? toDuration(earliestAt) : undefined,
    };
  });
  return { rumor: toMessage(engine, rumor), arrivals, nextPageToken };
};

function toMessage(engine: Engine, rumor: RumorRecord): api.NetworkRumor {
  const { origin, id, source, publishedAt } = rumor;
  const publishTime = source === NO_NODE ? undefined : toDuration(publishedAt);
  let holders = 0;
  for (let node = 0; node < engine.names.length; node++)
    if (rumor.isStoredAt(node) && engine.state(node) === 'up') holders++;
  return {
    origin,
    id,
    node: engine.names[source] ?? '',
    text: textOf(engine, rumor),
    publishTime,
    replicaCount: holders,
  };
}

/** Empty where the source is down, is a process, or has forgotten the text. */
function textOf(engine: Engine, { origin, id, source }: RumorRecord): string {
  if (source === NO_NODE || engine.state(source) !== 'up') return '';
  return (
    engine.control(source)?.query(({ log }) => {
      for (let position = log.end - 1; position >= Math.max(log.oldest, log.end - MOST_SEARCHED); position--) {
        const entry = log.at(position);
        if (entry.id === id && entry.origin === origin && entry.kind === 'rumor') return entry.text;
      }
      return '';
    }) ?? ''
  );
}

/** The report of a network, as a message and as JSON. */
export const getReport: NetworkMethod<'getReport'> = async ({ network, digest }, { failures }) => {
  const { report, result } = await network.evaluate(failures);
  return {
    report: toReportMessage(report),
    json: JSON.stringify({ version: VERSION, ...report, result }),
    result: toResultMessage(result),
    digest: digest?.hex() ?? '',
  };
};

function toReportMessage(report: NetworkReport): api.NetworkReport {
  const { perDelivery, lowerBounds } = report;
  return {
    version: VERSION,
    seed: BigInt(report.seed),
    engine: toEnum(api.NetworkEngine, report.engine),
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
  };
}

/** What makes the run of a network so far. Throws UNSUPPORTED and INVALID_STATE where there is no replay. */
export const getReplay: NetworkMethod<'getReplay'> = ({ engine, commands: history, digest }) => {
  const { request, commands } = history.read();
  return {
    replay: {
      network: { ...request, seed: BigInt(engine.seed) },
      actions: commands.map(({ at, command }) => ({ at: toDuration(at), action: command })),
      endTime: toDuration(engine.time.now),
      digest: digest?.hex() ?? '',
    },
    omitted: [...history.omitted],
  };
};

// Explains what happened to a private message or a download, from the hops that `UnicastTracer` has recorded.
//
// A packet can take several paths, because nodes may retransmit it and repair routes. The explanation follows the copy
// that reached the destination or, if there is none, the latest transmission whose outcome is known.

import { formatPercent } from '../../text/format.js';
import type { Engine } from '../engines/engine.js';
import type { ActiveFault } from '../scenario/faults/active-faults.js';
import { isSelfOrganizing } from '../scenario/membership.js';
import { type DeliveryObstacleFinder, formatFaults, formatObstacle, linkLoss } from './missing-rumors.js';
import {
  type Exchange,
  type Flow,
  type Hop,
  isOnLink,
  isProcessing,
  type PendingBlock,
  type TracedDownload,
  type TracedMessage,
  type UnicastTracer,
} from './unicast-tracer.js';

export type DeliveryStatus =
  | 'arrived'
  | 'in-flight'
  | 'no-route'
  | 'routing-loop'
  | 'hop-limit'
  | 'link-failure'
  | 'packet-loss'
  | 'node-down'
  | 'node-paused'
  | 'file-not-found'
  | 'failed';

/** What happened to a packet. */
export interface Diagnosis {
  readonly status: DeliveryStatus;
  /** Names of the nodes that the packet reached, starting with its origin. */
  readonly path: readonly string[];
  /** The cause, as a clause that can follow a colon. */
  readonly cause: string;
  /** The link on which the packet was lost. */
  readonly link?: { readonly a: string; readonly b: string };
  readonly faultId?: string | undefined;
}

/** Returns how much of a file a node stores, or undefined if the node cannot report its files. */
export type FileLookup = (node: string, metahash: string) => Promise<'all' | 'some' | 'none' | undefined>;

/** Time after the last block for which a download without outstanding requests counts as active, in milliseconds. */
const ACTIVE_TIME_MS = 1_000;
/** Time after the round trip of a node's last packet during which another packet counts as queued, in milliseconds. */
const MAX_QUEUED_TIME_MS = 1_000;

/** Diagnoses private messages and downloads in the current state of a network. */
export class UnicastDiagnoser {
  constructor(
    private readonly engine: Engine,
    private readonly tracer: UnicastTracer,
    private readonly obstacles: DeliveryObstacleFinder,
    private readonly findFile: FileLookup,
    private readonly hopLimitOf: (node: number) => number,
  ) {}

  hasArrived({ hops, destination }: TracedMessage): boolean {
    return this.findArrival(hops, destination) !== undefined;
  }

  diagnoseMessage({ origin, destination, hops, previous }: TracedMessage): Diagnosis {
    const latest = this.follow(hops, origin, destination, 'the message');
    const last = latest.status === 'no-route' ? this.engine.find(latest.path.at(-1) as string) : undefined;
    if (
      last !== undefined &&
      this.engine.state(last) === 'up' &&
      this.engine.instance(last).core?.hasQueuedPrivateMessages
    )
      return {
        status: 'in-flight',
        path: latest.path,
        cause: `the message is probably queued at ${this.nameOf(last)}`,
      };
    if (latest.status !== 'in-flight' || previous.length === 0) return latest;
    const earlier = this.follow(previous, origin, destination, 'the message');
    return earlier.status === 'in-flight'
      ? latest
      : { ...earlier, cause: `${earlier.cause}; a retransmission is in flight` };
  }

  /** Returns one diagnosis per source. The only key is an empty string if the diagnosis concerns no specific source. */
  async diagnoseDownload(download: TracedDownload): Promise<ReadonlyMap<string, Diagnosis>> {
    const { node, metahash, sources, startedAt } = download;
    const isComplete = (await this.findFile(node, metahash)) === 'all';
    const otherFiles = new Set([...this.tracer.downloads.values()].map((each) => each.metahash));
    otherFiles.delete(metahash);
    const isRelevant = (block: PendingBlock) =>
      lastSentAt(block) >= startedAt - (this.engine.clockError ?? 0) &&
      !otherFiles.has(block.hash) &&
      (sources.length === 0 || sources.includes(block.source));
    const served = this.tracer.servedBlocks(node).filter(isRelevant);
    if (isComplete) {
      const last = served.at(-1);
      const path = last === undefined ? [node] : this.pathOfExchange(last);
      return new Map([[last?.source ?? '', { status: 'arrived', path, cause: `${node} has the whole file` }]]);
    }
    const stopped = this.diagnoseStopped(node, [node]);
    if (stopped !== undefined) return new Map([['', stopped]]);
    const pending = this.tracer.pendingBlocks(node).filter(isRelevant);
    const diagnoses = new Map<string, Diagnosis>();
    for (const source of new Set([...sources, ...[...pending, ...served].map((block) => block.source)])) {
      const blocks = pending.filter((block) => block.source === source).sort((a, b) => lastSentAt(a) - lastSentAt(b));
      const block = blocks.find(({ hash }) => hash === metahash) ?? blocks.at(-1);
      const last = served.find((each) => each.source === source);
      diagnoses.set(
        source,
        block === undefined ? this.diagnoseIdle(node, source, last) : await this.diagnoseBlock(block, download),
      );
    }
    if (diagnoses.size > 0) return diagnoses;
    const cause = `${node} has sent no request, so it has no route to a node that has the file`;
    return new Map([['', { status: 'no-route', path: [node], cause }]]);
  }

  /** Diagnoses a source to which no request is outstanding. `last` is the last block that the source delivered. */
  private diagnoseIdle(node: string, source: string, last: PendingBlock | undefined): Diagnosis {
    const arrivesAt = last?.latest.reply.at(-1)?.arrivesAt ?? Number.NEGATIVE_INFINITY;
    if (last === undefined || this.engine.time.now - arrivesAt > ACTIVE_TIME_MS)
      return this.diagnoseNoRoute([node], source);
    return { status: 'in-flight', path: this.pathOfExchange(last), cause: 'blocks are arriving' };
  }

  /** Diagnoses the latest request for a block or, while that request is in flight, the request before it. */
  private async diagnoseBlock(block: PendingBlock, download: TracedDownload): Promise<Diagnosis> {
    const latest = await this.diagnoseExchange(block, block.latest, download);
    if (latest.status !== 'in-flight' || block.previous === undefined) return latest;
    return this.diagnoseExchange(block, block.previous, download);
  }

  private async diagnoseExchange(
    block: PendingBlock,
    exchange: Exchange,
    download: TracedDownload,
  ): Promise<Diagnosis> {
    const { node, source } = block;
    const { metahash, startedAt } = download;
    const { requests, replies } = flowsOf(block);
    const request = this.follow(exchange.request, node, source, 'the request');
    // The reply may belong to an earlier request, so the latest request need not have reached the source.
    const path = exchange.reply.length > 0 ? this.pathOfArrived(exchange.request, requests) : request.path;
    const lacksFile = (cause: string): Diagnosis => ({ status: 'file-not-found', path, cause });
    if (exchange.isEmpty) return lacksFile(`${source} replied that it does not have the requested block`);
    if (exchange.reply.length > 0) {
      const reply = this.withLastDeparture(this.follow(exchange.reply, source, node, 'the reply'), replies, startedAt);
      // If the node was paused when the reply arrived, the block is still pending. Report the reply as in flight.
      const status = reply.status === 'arrived' ? 'in-flight' : reply.status;
      return { ...reply, status, path: [...path, ...reply.path.slice(reply.path[0] === source ? 1 : 0)] };
    }
    const arrival = this.findArrival(exchange.request, source);
    if (arrival === undefined) return this.withLastDeparture(request, requests, startedAt);
    if (isProcessing(arrival, this.engine.time))
      return { status: 'in-flight', path, cause: `${source} is handling the request` };
    const stored = await this.findFile(source, metahash);
    if (stored === 'all') return this.withLastDeparture(this.diagnoseNoRoute(path, node), replies, startedAt);
    if (stored === 'some') return lacksFile(`${source} has only part of the file`);
    if (stored === 'none') return lacksFile(`${source} does not have the file`);
    return (
      this.diagnoseStopped(source, path) ??
      lacksFile(`${source} received the request and did not reply, so it probably does not have the file`)
    );
  }

  /**
   * Corrects a `no-route` diagnosis if the node has sent a packet of the same flow since the time `since`. A node does
   * not forward a duplicate while the first copy is unacknowledged, so its silence does not prove a missing route.
   */
  private withLastDeparture(diagnosis: Diagnosis, flow: Flow, since: number): Diagnosis {
    const { status, path } = diagnosis;
    const from = path.at(-1) as string;
    const hop = status === 'no-route' ? this.tracer.lastDeparture(flow, from) : undefined;
    if (hop === undefined || hop.sentAt < since) return diagnosis;
    // The hop shows a route only while both of its nodes are running and linked.
    const isLinked = isSelfOrganizing(this.engine) || this.engine.areLinked(hop.from, hop.to);
    if (!isLinked || [hop.from, hop.to].some((node) => this.engine.state(node) !== 'up')) return diagnosis;
    const [subject, to] = [flow.kind === 'dataReply' ? 'the reply' : 'the request', this.nameOf(hop.to)];
    if (hop.fate === 'dropped')
      return { ...diagnoseLoss(hop, `${subject} was lost`, from, to), path, link: { a: from, b: to } };
    // The next packet may wait for the acknowledgment of this hop, which needs about as long as the hop to return.
    const acknowledgedAt = hop.arrivesAt + (hop.arrivesAt - hop.sentAt);
    if (this.engine.time.now - acknowledgedAt > MAX_QUEUED_TIME_MS) return diagnosis;
    return { status: 'in-flight', path, cause: `${subject} is probably queued at ${from}` };
  }

  private pathOfExchange(block: PendingBlock): readonly string[] {
    const { requests, replies } = flowsOf(block);
    const { request, reply } = block.latest;
    return [...this.pathOfArrived(request, requests), ...this.pathOfArrived(reply, replies).slice(1)];
  }

  /** Returns the path of a packet that has arrived. Uses the flow's latest packet if `hops` lacks the arrival. */
  private pathOfArrived(hops: readonly Hop[], flow: Flow): readonly string[] {
    const { origin, destination } = flow;
    const arrival = this.findArrival(hops, destination) ?? this.tracer.lastArrival(flow, destination);
    const relays = traceBack(hops, arrival).slice(0, -1);
    return [origin, ...relays.map(({ to }) => this.nameOf(to)), destination];
  }

  /** Follows a packet to the place where it ended. `subject` names the packet in the cause. */
  private follow(hops: readonly Hop[], origin: string, destination: string, subject: string): Diagnosis {
    const arrival = this.findArrival(hops, destination);
    const last = arrival ?? farthestOf(hops);
    if (last === undefined) return this.diagnoseNoRoute([origin], destination);
    const [from, to] = [this.nameOf(last.from), this.nameOf(last.to)];
    const before = traceBack(hops, last).map((hop) => this.nameOf(hop.from));
    const path = [...before, to];
    const corruption = formatCorruption(traceBack(hops, last).flatMap(({ faults }) => faults));
    if (arrival !== undefined) return { status: 'arrived', path, cause: `${to} received ${subject}${corruption}` };
    if (last.fate === 'dropped' || last.fate === 'unlinked')
      return { ...diagnoseLoss(last, `${subject} was lost`, from, to), path: before, link: { a: from, b: to } };
    if (last.fate === 'buffered')
      return { status: 'node-paused', path: before, cause: `${subject} is waiting for ${to}, which is paused` };
    if (last.fate === 'receiver-down')
      return { status: 'node-down', path: before, cause: `${from} sent ${subject} to ${to}, which was down` };
    const hasEnded = !isProcessing(last, this.engine.time);
    const loopStart = path.findIndex((name, index) => path.includes(name, index + 1));
    // A packet that has returned to a node once may be on a detour. It has looped if it stops or returns again.
    if (loopStart >= 0 && (hasEnded || new Set(path).size < path.length - 1)) {
      const loop = path.slice(loopStart, path.indexOf(path[loopStart] as string, loopStart + 1) + 1);
      const cause = `the routes to ${destination} formed a loop (${formatPath(loop)})`;
      return this.withObstacle({ status: 'routing-loop', path, cause }, destination);
    }
    if (!hasEnded) return { status: 'in-flight', path: before, cause: `${subject} is in flight from ${from} to ${to}` };
    if (last.hopLimit === 0)
      return {
        status: 'hop-limit',
        path,
        cause: `${subject} reached its hop limit at ${to}; raise the hopLimit setting`,
      };
    const noRoute = this.diagnoseNoRoute(path, destination);
    return corruption === ''
      ? noRoute
      : { ...noRoute, cause: `${noRoute.cause}; ${to} received ${subject}${corruption}` };
  }

  /** Diagnoses a packet that the last node of `path` has not sent. */
  private diagnoseNoRoute(path: readonly string[], destination: string): Diagnosis {
    const name = path.at(-1) as string;
    const node = this.engine.find(name);
    const isExternal = node !== undefined && this.engine.instance(node).external !== undefined;
    const cause = `${name} ${isExternal ? 'sent nothing, so it probably ' : ''}had no route to ${destination}`;
    return this.withObstacle({ status: 'no-route', path, cause }, destination);
  }

  /** Adds to a routing failure what currently prevents the last node of the path from finding a working route. */
  private withObstacle(diagnosis: Diagnosis, destination: string): Diagnosis {
    const { path, cause } = diagnosis;
    const add = (reason: string): Diagnosis => ({ ...diagnosis, cause: `${cause}; ${reason}` });
    const name = path.at(-1) as string;
    const [from, to] = [this.engine.find(name), this.engine.find(destination)];
    if (from === undefined || to === undefined) return add('the network has no such node');
    const stopped = this.diagnoseStopped(destination, path) ?? this.diagnoseStopped(name, path);
    if (stopped !== undefined) return add(stopped.cause);
    const between = this.obstacles.findBetween(from, to);
    if (typeof between === 'number') {
      const hopLimit = this.hopLimitOf(from);
      const reason = `the shortest path has ${between} hops, and the hopLimit setting is ${hopLimit}`;
      return between > hopLimit ? { ...add(reason), status: 'hop-limit' } : diagnosis;
    }
    const [obstacle] = between;
    if (obstacle === undefined || (obstacle.kind === 'no-path' && obstacle.unavailableNodes.length === 0))
      return add(`no path leads from ${name} to ${destination}`);
    const faultId = 'faults' in obstacle ? obstacle.faults[0] : undefined;
    return { ...add(formatObstacle(obstacle, (node) => this.nameOf(node))), faultId };
  }

  private diagnoseStopped(name: string, path: readonly string[]): Diagnosis | undefined {
    const node = this.engine.find(name);
    const state = node === undefined ? 'removed' : this.engine.state(node);
    if (state === 'up') return undefined;
    const cause = `${name} ${state === 'removed' ? 'has been' : 'is'} ${state}`;
    return { status: state === 'paused' ? 'node-paused' : 'node-down', path, cause };
  }

  private findArrival(hops: readonly Hop[], destination: string): Hop | undefined {
    return hops.find(
      (hop) => hop.fate === 'received' && !isOnLink(hop, this.engine.time) && this.nameOf(hop.to) === destination,
    );
  }

  private nameOf(node: number): string {
    return this.engine.names[node] as string;
  }
}

function flowsOf({ node, source }: PendingBlock): { readonly requests: Flow; readonly replies: Flow } {
  return {
    requests: { kind: 'dataRequest', origin: node, destination: source },
    replies: { kind: 'dataReply', origin: source, destination: node },
  };
}

function lastSentAt({ latest }: PendingBlock): number {
  return latest.request[0]?.sentAt ?? Number.NEGATIVE_INFINITY;
}

/** Returns the hop with the lowest hop limit, and the latest such hop if there are several. */
function farthestOf(hops: readonly Hop[]): Hop | undefined {
  return hops.toSorted((a, b) => b.hopLimit - a.hopLimit || a.sentAt - b.sentAt).at(-1);
}

/** Returns the hops that led to `last`, in order and including `last`. */
function traceBack(hops: readonly Hop[], last: Hop | undefined): readonly Hop[] {
  if (last === undefined) return [];
  const incoming = hops.filter(({ to, hopLimit }) => to === last.from && hopLimit > last.hopLimit);
  const received = incoming.filter(({ fate }) => fate === 'received');
  return [...traceBack(hops, farthestOf(received.length > 0 ? received : incoming) ?? last.predecessor), last];
}

function diagnoseLoss({ fate, faults: active }: Hop, lost: string, from: string, to: string): Omit<Diagnosis, 'path'> {
  if (fate === 'unlinked')
    return { status: 'link-failure', cause: `${lost} because the link from ${from} to ${to} had been removed` };
  const { lossRate, faults } = linkLoss(active);
  if (lossRate >= 1) {
    const cutting = active.filter((fault) => linkLoss([fault]).lossRate >= 1).map(({ id }) => id);
    const cause = `${lost} because the link from ${from} to ${to} was down${formatFaults(cutting)}`;
    return { status: 'link-failure', cause, faultId: cutting[0] };
  }
  // Faults without a loss rate can drop packets too, for example a bandwidth limit with a full queue.
  const suspects = lossRate > 0 ? faults : active.filter(({ fault }) => fault.kind !== 'delay').map(({ id }) => id);
  const rate = lossRate > 0 ? `, which dropped ${formatPercent(lossRate)} of the packets` : '';
  const cause = `${lost} on the link from ${from} to ${to}${rate}${formatFaults(suspects)}`;
  return { status: 'packet-loss', cause, faultId: suspects[0] };
}

function formatCorruption(faults: readonly ActiveFault[]): string {
  const ids = new Set(faults.filter(({ fault }) => fault.kind === 'corruption').map(({ id }) => id));
  return ids.size === 0 ? '' : `, possibly corrupted${formatFaults([...ids])}`;
}

/** Number of nodes to show at each end of a long path. */
const PATH_END_NODES = 6;

export function formatPath(path: readonly string[]): string {
  const omitted = path.length - 2 * PATH_END_NODES;
  if (omitted <= 1) return path.join(' -> ');
  return [...path.slice(0, PATH_END_NODES), `(${omitted} more)`, ...path.slice(-PATH_END_NODES)].join(' -> ');
}

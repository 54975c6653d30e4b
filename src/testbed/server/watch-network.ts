// The WatchNetwork handler. It streams either the individual events that match a filter, in order, or per-interval
// totals for networks that produce more events than a client can read.

import { setImmediate } from 'node:timers/promises';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { apiError } from '../../api/api-error.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import { toEventKinds } from '../../api/messages/event-messages.js';
import { encodeResumeToken, resolveResumeToken, type StartPosition } from '../../api/messages/resume-token.js';
import { nodeNameOf } from '../../core/protocol/epoch.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { EventKind } from '../../core/protocol/events.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import { Waiter } from '../../node/control/change-notifier.js';
import type { Engine } from '../engines/engine.js';
import { NO_NODE } from '../recording/recorder.js';
import { DROP } from '../scenario/links/link-rule.js';
import type { HostedNetwork, NetworkHandler } from './hosted-network.js';
import type { NetworkEventEntry } from './network-event-log.js';
import { resolveNodeIndex } from './select-nodes.js';

/** Maximum number of events in one response. */
const MAX_EVENTS_PER_RESPONSE = 128;
/** Maximum number of events to scan before yielding to other calls. */
const MAX_EVENTS_SCANNED = 8_192;

/** Streams events or aggregates until the call ends. Throws CLOSED when the network is deleted. */
export const watchNetwork: NetworkHandler<'watchNetwork'> = async function* (hosted, request, { signal }) {
  const filter = readEventFilter(hosted.engine, request.filter);
  const interval = readInterval(request);
  const waiter = new Waiter();
  const wake = (): void => waiter.wake();
  for (const source of [signal, hosted.closing]) source.addEventListener('abort', wake, { once: true });
  try {
    if (interval === undefined) yield* streamEvents(hosted, request, filter, waiter, signal);
    else yield* streamAggregates(hosted, filter, interval, waiter, signal);
  } finally {
    for (const source of [signal, hosted.closing]) source.removeEventListener('abort', wake);
  }
};

function readInterval(request: api.WatchNetworkRequest): number | undefined {
  const { aggregateInterval, resumeToken, fromBeginning, filter } = request;
  if (aggregateInterval === undefined) return undefined;
  const interval = Math.floor(toMilliseconds(aggregateInterval, 'aggregate_interval'));
  if (interval < 1) throw apiError('INVALID_REQUEST', (term) => `${term('aggregate_interval')} must be at least 1 ms`);
  if (resumeToken !== '' || fromBeginning)
    throw apiError(
      'INVALID_REQUEST',
      (term) =>
        `${term('aggregate_interval')} cannot be combined with ${term('resume_token or from_beginning')}, because aggregation starts at the current time`,
    );
  if (filter !== undefined && (filter.origin !== '' || filter.kinds.length + filter.traceKinds.length > 0))
    throw apiError('INVALID_REQUEST', (term) => `${term('aggregate_interval')} can be filtered only by node`);
  return interval;
}

async function* streamEvents(
  hosted: HostedNetwork,
  request: api.WatchNetworkRequest,
  filter: EventFilter,
  waiter: Waiter,
  signal: AbortSignal,
): AsyncGenerator<api.WatchNetworkResponse> {
  const { eventLog, incarnation } = hosted;
  const { position: first, logReset } = readStart(hosted, request);
  eventLog.start([...filter.tracedKinds]);
  let position = first;
  const backlogEnd = eventLog.end;
  let isCatchingUp = request.fromBeginning;
  const response = (event: api.WatchNetworkResponse['event']): api.WatchNetworkResponse => ({
    event,
    resumeToken: encodeResumeToken(eventLog, incarnation, position),
  });
  const stopListening = eventLog.listen(() => waiter.wake());
  try {
    yield response({
      $case: 'subscribed',
      value: { logReset, virtualTime: hosted.engine.time.isVirtual, versionVector: [] },
    });
    while (!signal.aborted) {
      hosted.checkOpen();
      const missed = eventLog.oldest - position;
      position = Math.max(position, eventLog.oldest);
      // Read before yielding, because new events overwrite the oldest events while the stream waits for its client.
      const batch = readEvents(hosted, position, filter);
      if (missed > 0) yield response({ $case: 'missedEventCount', value: BigInt(missed) });
      position = batch.position;
      if (batch.events.length > 0) yield response({ $case: 'batch', value: { events: batch.events } });
      else if (position < eventLog.end) await setImmediate();
      else if (!isCatchingUp) await waiter.wait();
      if (!isCatchingUp || position < backlogEnd) continue;
      isCatchingUp = false;
      yield response({ $case: 'batch', value: { events: [] } });
    }
  } finally {
    stopListening();
  }
}

function readStart(
  { eventLog, incarnation }: HostedNetwork,
  { resumeToken, fromBeginning }: api.WatchNetworkRequest,
): StartPosition {
  if (resumeToken !== '') return resolveResumeToken(resumeToken, eventLog, incarnation);
  return { position: fromBeginning ? eventLog.oldest : eventLog.end, logReset: false };
}

function readEvents(
  { eventLog }: HostedNetwork,
  start: number,
  filter: EventFilter,
): { events: api.NetworkEvent[]; position: number } {
  const events: api.NetworkEvent[] = [];
  let position = start;
  for (
    const last = Math.min(eventLog.end, start + MAX_EVENTS_SCANNED);
    position < last && events.length < MAX_EVENTS_PER_RESPONSE;
    position++
  ) {
    const entry = eventLog.at(position);
    const { at, node } = entry;
    if (filter.matches(entry))
      events.push({
        offset: BigInt(position + 1),
        time: toDuration(at),
        node: eventLog.nameOf(node),
        payload: entry.payload(),
      });
  }
  return { events, position };
}

async function* streamAggregates(
  hosted: HostedNetwork,
  filter: EventFilter,
  interval: number,
  waiter: Waiter,
  signal: AbortSignal,
): AsyncGenerator<api.WatchNetworkResponse> {
  const aggregator = new Aggregator(hosted, filter.nodes, interval, () => waiter.wake());
  const resumeToken = encodeResumeToken(hosted.eventLog, hosted.incarnation, hosted.eventLog.end);
  try {
    yield {
      event: {
        $case: 'subscribed',
        value: { logReset: false, virtualTime: hosted.engine.time.isVirtual, versionVector: [] },
      },
      resumeToken,
    };
    while (!signal.aborted) {
      hosted.checkOpen();
      const { aggregates: finished, missed } = aggregator.take();
      for (const value of finished) yield { event: { $case: 'aggregate', value }, resumeToken };
      if (missed > 0) yield { event: { $case: 'missedEventCount', value: BigInt(missed) }, resumeToken };
      await waiter.wait();
    }
  } finally {
    aggregator.stop();
  }
}

/** Maximum number of aggregates to buffer for a slow client. Further aggregates are dropped and counted. */
const MAX_BUFFERED_AGGREGATES = 1_024;

/** Aggregates events over fixed intervals of network time. Intervals without events are skipped. */
class Aggregator {
  private readonly engine: Engine;
  private current: IntervalTotals | undefined;
  private upNodeCount: number;
  private finished: api.NetworkAggregate[] = [];
  private missed = 0;
  private cancelTimer: (() => void) | undefined;
  private readonly startedAt: number;
  private readonly stopObserving: () => void;

  /**
   * @param nodes Indexes of the nodes whose events are counted. An empty set selects all nodes.
   * @param interval Length of an interval, in milliseconds.
   * @param onFinished Callback for each completed interval. It runs inside the engine and must not change the network.
   */
  constructor(
    { engine, network }: HostedNetwork,
    private readonly nodes: ReadonlySet<number>,
    private readonly interval: number,
    private readonly onFinished: () => void,
  ) {
    this.engine = engine;
    this.startedAt = engine.time.now;
    this.upNodeCount = engine.counts.up;
    this.stopObserving = engine.observe({
      onPacket: (at, from, to, kind, bytes, delay) => this.totalsAt(at, from, to)?.packet(kind, bytes, delay === DROP),
      onAccepted: (at, node, origin, id, from) => {
        // A restarted node reports a rumor again if it reloads the rumor from disk or fetches it from a peer.
        const { recorder } = network;
        const firstAt = recorder.deliveryTable.find(origin, id)?.firstAcceptedAt(node) ?? Infinity;
        if (firstAt >= recorder.startedAt(node)) this.countAccepted(this.totalsAt(at, node), from);
      },
      onLinkChange: (at, a, b) => this.countChange(this.totalsAt(at, a, b)),
      onNodeChange: (at, node) => {
        this.countChange(this.totalsAt(at, node));
        this.upNodeCount = engine.counts.up;
      },
    });
  }

  /** Removes and returns the completed aggregates, together with the number of later aggregates that were dropped. */
  take(): { readonly aggregates: readonly api.NetworkAggregate[]; readonly missed: number } {
    const taken = { aggregates: this.finished, missed: this.missed };
    this.finished = [];
    this.missed = 0;
    return taken;
  }

  stop(): void {
    this.stopObserving();
    this.cancelTimer?.();
  }

  private countAccepted(totals: IntervalTotals | undefined, from: number): void {
    if (totals === undefined) return;
    if (from === NO_NODE) totals.published++;
    else totals.deliveries++;
  }

  private countChange(totals: IntervalTotals | undefined): void {
    if (totals !== undefined) totals.changes++;
  }

  /** Returns the totals of the interval that contains `at`, or undefined if neither node is selected. */
  private totalsAt(at: number, node: number, otherNode = node): IntervalTotals | undefined {
    if (this.nodes.size > 0 && !this.nodes.has(node) && !this.nodes.has(otherNode)) return undefined;
    if (this.current === undefined || at >= this.current.end) this.startInterval(at);
    return this.current;
  }

  private startInterval(at: number): void {
    this.finishInterval();
    const intervalStart = this.startedAt + Math.floor((at - this.startedAt) / this.interval) * this.interval;
    this.current = new IntervalTotals(intervalStart, intervalStart + this.interval);
    this.cancelTimer = this.engine.time.at(intervalStart + this.interval, () => this.finishInterval());
  }

  private finishInterval(): void {
    this.cancelTimer?.();
    if (this.current === undefined) return;
    if (this.finished.length < MAX_BUFFERED_AGGREGATES) this.finished.push(this.current.toMessage(this.upNodeCount));
    else this.missed++;
    this.current = undefined;
    this.onFinished();
  }
}

/** Event counts for one interval of network time. */
class IntervalTotals {
  published = 0;
  deliveries = 0;
  changes = 0;
  lost = 0;
  private readonly byKind = new Map<string, { packets: number; bytes: number }>();

  /** The bounds of the interval are in milliseconds of network time. */
  constructor(
    readonly begin: number,
    readonly end: number,
  ) {}

  packet(kind: string, bytes: number, isLost: boolean): void {
    let total = this.byKind.get(kind);
    if (total === undefined) this.byKind.set(kind, (total = { packets: 0, bytes: 0 }));
    total.packets++;
    total.bytes += bytes;
    if (isLost) this.lost++;
  }

  toMessage(upNodeCount: number): api.NetworkAggregate {
    const packets = [...this.byKind].map(([kind, { packets, bytes }]) => ({
      kind,
      packetCount: BigInt(packets),
      totalBytes: BigInt(bytes),
    }));
    return {
      startTime: toDuration(this.begin),
      endTime: toDuration(this.end),
      packets,
      publishedCount: BigInt(this.published),
      deliveryCount: BigInt(this.deliveries),
      changeCount: BigInt(this.changes),
      upNodeCount,
      lostPacketCount: BigInt(this.lost),
    };
  }
}

const KINDS = Object.values(api.NetworkEventKind).filter((kind) => Number(kind) > 0) as readonly api.NetworkEventKind[];

/** A parsed NetworkEventFilter. */
interface EventFilter {
  readonly tracedKinds: ReadonlySet<EventKind>;
  /** Indexes of the selected nodes. An empty set selects all nodes. */
  readonly nodes: ReadonlySet<number>;
  matches(entry: NetworkEventEntry): boolean;
}

/** Parses an event filter. Throws UNKNOWN_NODE, or INVALID_REQUEST for unknown or inconsistent event kinds. */
export function readEventFilter(engine: Engine, filter: api.NetworkEventFilter | undefined): EventFilter {
  const nodes = new Set(filter?.nodes.map((name) => resolveNodeIndex(engine, name)));
  const traced = new Set(filter === undefined || filter.traceKinds.length === 0 ? [] : toEventKinds(filter.traceKinds));
  const kinds = readKinds(filter?.kinds ?? [], traced.size > 0);
  const origin = filter?.origin ?? '';
  const matches = (entry: NetworkEventEntry): boolean =>
    kinds.has(entry.kind) &&
    (entry.event === undefined || traced.has(entry.event.kind)) &&
    (nodes.size === 0 || [entry.node, entry.other].some((node) => node !== undefined && nodes.has(node))) &&
    (origin === '' || nodeNameOf(originOf(entry) ?? '') === origin);
  return { tracedKinds: traced, nodes, matches };
}

function readKinds(requested: readonly api.NetworkEventKind[], isTraced: boolean): ReadonlySet<api.NetworkEventKind> {
  const trace = api.NetworkEventKind.NETWORK_EVENT_KIND_TRACE;
  const move = api.NetworkEventKind.NETWORK_EVENT_KIND_MOVE;
  if (requested.length === 0) return new Set(KINDS.filter((kind) => kind !== move && (kind !== trace || isTraced)));
  const unknown = requested.find((kind) => !KINDS.includes(kind));
  if (unknown !== undefined) throw invalidRequest(`invalid filter.kinds value ${unknown}: must be a NetworkEventKind`);
  if (requested.includes(trace) !== isTraced)
    throw invalidRequest(
      'to watch traces, set filter.trace_kinds and either include NETWORK_EVENT_KIND_TRACE in filter.kinds or leave filter.kinds empty',
    );
  return new Set(requested);
}

function originOf({ origin, event }: NetworkEventEntry): string | undefined {
  if (event === undefined) return origin;
  return 'rumor' in event
    ? event.rumor.origin
    : event.kind === 'private' || event.kind === 'simple'
      ? 'origin' in event.message
        ? event.message.origin
        : event.message.originalName
      : undefined;
}

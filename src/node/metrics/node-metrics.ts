// The Prometheus metrics of a node and its process.

import { collectDefaultMetrics } from 'prom-client';
import { STALL_CAUSES } from '../../core/delivery/stall-detector.js';
import { REACHABILITIES } from '../../core/peers/reachability.js';
import { DROP_REASONS } from '../../core/protocol/events.js';
import type { LimitName } from '../../core/protocol/limits.js';
import { MEMBER_CHANGE_REASONS, MEMBER_STATES } from '../../core/protocol/member.js';
import type { LogEntryKind } from '../../core/rumors/log-entry.js';
import { VERSION } from '../../version.js';
import { ALL_COUNTER_LABELS, type PacketCounters } from '../../wire/packet-counters.js';
import type { NodeControl } from '../control/node-control.js';
import { findReadinessProblem } from '../control/readiness.js';
import { LIMIT_EFFECTS, type LimitMonitor } from '../limit-monitor.js';
import { LogFollower } from '../log-reader.js';
import type { MetricRegistry, Sample } from './metric-registry.js';

/**
 * Registers the metrics of a node. No metric is labeled by origin, peer or file, because remote nodes control those
 * values and could create an unbounded number of time series.
 */
export function addNodeMetrics(metrics: MetricRegistry, control: NodeControl): void {
  addIdentity(metrics, control);
  addTraffic(metrics, control);
  addMessages(metrics, control);
  addPeerMetrics(metrics, control);
  addMemberMetrics(metrics, control);
  addBacklog(metrics, control);
  addStalls(metrics, control);
  addLog(metrics, control);
  addLimitMetrics(metrics, control.limits);
}

/** Registers the counter of reached limits. Every series starts at zero, so that `rate()` sees the first increase. */
export function addLimitMetrics(metrics: MetricRegistry, limits: LimitMonitor | undefined): void {
  const names = Object.keys(LIMIT_EFFECTS) as LimitName[];
  metrics.counter(
    {
      name: 'peerster_limit_reached_total',
      help: 'Total number of calls, connections, packets, messages or lines that were refused, dropped or evicted, by limit.',
      labelNames: ['limit'],
    },
    () => names.map((limit) => ({ labels: { limit }, value: limits?.countOf(limit) ?? 0 })),
  );
}

function addIdentity(metrics: MetricRegistry, control: NodeControl): void {
  metrics.gauge(
    {
      name: 'peerster_node_info',
      help: 'Information about the node. The value is always 1, and the labels contain the node name and the log incarnation.',
      labelNames: ['name', 'incarnation'],
    },
    () => [{ labels: { name: control.info.name, incarnation: control.info.incarnation }, value: 1 }],
  );
  metrics.gauge(
    {
      name: 'peerster_ready',
      help: 'Whether the node is ready. The value is 0 while the node is recovering its rumor IDs, joining its cluster, fetching the history or shutting down, and 1 otherwise.',
    },
    () => (control.query(findReadinessProblem) === undefined && !control.closing.aborted ? 1 : 0),
  );
}

/**
 * Traffic metrics that are labeled by packet kind. Each entry has the metric name, the help text and the counter field.
 */
const TRAFFIC = [
  ['datagrams_received_total', 'Total number of datagrams received and decoded, by packet kind.', 'packetsIn'],
  ['datagrams_sent_total', 'Total number of datagrams sent, by packet kind.', 'packetsOut'],
  ['received_bytes_total', 'Total bytes received, excluding IP and UDP headers, by packet kind.', 'bytesIn'],
  ['sent_bytes_total', 'Total bytes sent, excluding IP and UDP headers, by packet kind.', 'bytesOut'],
] as const;

function addTraffic(metrics: MetricRegistry, control: NodeControl): void {
  const { counters } = control;
  for (const [name, help, column] of TRAFFIC)
    metrics.counter({ name: `peerster_${name}`, help, labelNames: ['kind'] }, () => byKind(counters, column));
  const drops = {
    name: 'peerster_packets_dropped_total',
    help: 'Total number of incoming datagrams, incoming packets and best-effort messages that the node dropped, by reason.',
    labelNames: ['reason'],
  };
  metrics.counter(drops, () => DROP_REASONS.map((reason) => ({ labels: { reason }, value: counters.drops[reason] })));
  metrics.counter(
    { name: 'peerster_send_errors_total', help: 'Total number of datagrams that the operating system failed to send.' },
    () => control.sendErrorCount,
  );
  metrics.counter(
    {
      name: 'peerster_host_receive_buffer_errors_total',
      help: 'Total number of UDP datagrams lost to receive buffer overflows since the node started. Includes all sockets on the host. Available only on Linux.',
    },
    () => control.receiveBufferErrorCount() ?? [],
  );
  metrics.counter(
    {
      name: 'peerster_retransmissions_total',
      help: 'Total number of rumors retransmitted because a peer had not acknowledged them.',
    },
    () => control.query(({ retransmissionCount }) => retransmissionCount),
  );
}

function byKind({ byKind: counters }: PacketCounters, column: (typeof TRAFFIC)[number][2]): readonly Sample[] {
  return ALL_COUNTER_LABELS.map((kind) => ({ labels: { kind }, value: counters[kind][column] }));
}

const ENTRY_KINDS: readonly LogEntryKind[] = ['rumor', 'simple', 'private'];

function addMessages(metrics: MetricRegistry, control: NodeControl): void {
  const countAccepted = metrics.manualCounter({
    name: 'peerster_messages_accepted_total',
    help: 'Total number of messages appended to the log, by kind and source ("client" if published on this node, otherwise "peer").',
    labelNames: ['kind', 'source'],
  });
  for (const kind of ENTRY_KINDS) for (const source of ['client', 'peer']) countAccepted({ kind, source }, 0);
  const log = control.query((node) => node.log);
  const follower = new LogFollower(log, log.end, (entry) => {
    if (entry.kind === 'message')
      countAccepted({ kind: entry.message.kind, source: entry.receivedFrom === undefined ? 'client' : 'peer' });
  });
  // Unsaved entries are always in memory, so counting them needs no disk read.
  control.onChange(() => follower.advanceTo(log.next));
  const countReceived = metrics.manualCounter({
    name: 'peerster_rumors_received_total',
    help: 'Total number of rumors received, including duplicates and excluding route rumors.',
  });
  control.onEvent(
    new Set(['rumor']),
    (event) => event.kind === 'rumor' && event.rumor.kind === 'rumor' && countReceived(),
  );
  addGaps(metrics, control);
}

function addGaps(metrics: MetricRegistry, control: NodeControl): void {
  const countSkipped = metrics.manualCounter({
    name: 'peerster_rumors_skipped_total',
    help: 'Total number of rumor IDs that the node has skipped and reported as gaps.',
  });
  control.onEvent(
    new Set(['gap']),
    (event) => event.kind === 'gap' && countSkipped({}, event.lastId - event.firstId + 1),
  );
}

function addPeerMetrics(metrics: MetricRegistry, control: NodeControl): void {
  metrics.gauge(
    {
      name: 'peerster_peers',
      help: 'Number of peers, by kind (configured or discovered) and state (reachable, unreachable or unknown).',
      labelNames: ['kind', 'state'],
    },
    () => countPeers(control),
  );
  metrics.gauge(
    {
      name: 'peerster_last_receive_timestamp_seconds',
      help: 'Unix time of the last datagram received from any current peer, or 0 if there was none.',
    },
    () =>
      Math.max(
        0,
        ...control
          .query((node) => node.listPeers())
          .map(({ heardAt }) => (heardAt === undefined ? 0 : control.wallTime(heardAt))),
      ) / 1_000,
  );
  metrics.gauge({ name: 'peerster_routes', help: 'Number of destinations in the routing table.' }, () =>
    control.query(({ routes }) => routes.list().length),
  );
  metrics.gauge({ name: 'peerster_origins', help: 'Number of origins in the version vector.' }, () =>
    control.query((node) => node.vector().length),
  );
}

function countPeers(control: NodeControl): readonly Sample[] {
  const peers = control.query((node) => node.listPeers(control.clock.now()));
  return ['configured', 'discovered'].flatMap((kind) => {
    const ofKind = peers.filter(({ configured }) => configured === (kind === 'configured'));
    return REACHABILITIES.map((state) => ({
      labels: { kind, state },
      value: ofKind.filter(({ reachability }) => reachability === state).length,
    }));
  });
}

/** Registers the membership metrics. The labeled metrics have no samples if the node runs without membership. */
function addMemberMetrics(metrics: MetricRegistry, control: NodeControl): void {
  const { membership, name } = control.query((node) => node);
  metrics.gauge(
    {
      name: 'peerster_members',
      help: 'Number of cluster members including this node, by state (alive, failed or left).',
      labelNames: ['state'],
    },
    () => (membership ? MEMBER_STATES.map((state) => ({ labels: { state }, value: membership.count(state) })) : []),
  );
  metrics.gauge(
    { name: 'peerster_member_neighbors', help: 'Number of members to which this node has a working link.' },
    () => membership?.find(name)?.neighbors.length ?? 0,
  );
  const countChange = metrics.manualCounter({
    name: 'peerster_member_changes_total',
    help: 'Total number of changes to cluster members that this node has seen, by reason.',
    labelNames: ['reason'],
  });
  if (membership === undefined) return;
  for (const reason of MEMBER_CHANGE_REASONS) countChange({ reason }, 0);
  control.onEvent(new Set(['member']), (event) => event.kind === 'member' && countChange({ reason: event.reason }));
}

function addBacklog(metrics: MetricRegistry, control: NodeControl): void {
  metrics.gauge(
    { name: 'peerster_backlog_messages', help: "Number of the node's own messages that no reachable neighbor has." },
    () => control.query(({ backlogCount }) => backlogCount),
  );
  metrics.gauge(
    { name: 'peerster_backlog_full', help: '1 while publishers wait because the backlog is full, otherwise 0.' },
    () => control.query(({ hasFullBacklog }) => Number(hasFullBacklog)),
  );
}

function addStalls(metrics: MetricRegistry, control: NodeControl): void {
  metrics.gauge(
    {
      name: 'peerster_stalled_origins',
      help: 'Number of origins on which the node stays behind a peer without progress, by likely cause.',
      labelNames: ['cause'],
    },
    () => {
      const stalls = control.query((node) => node.listStalls(control.clock.now()));
      return Object.keys(STALL_CAUSES).map((cause) => ({
        labels: { cause },
        value: stalls.filter((stall) => stall.cause === cause).length,
      }));
    },
  );
}

function addLog(metrics: MetricRegistry, control: NodeControl): void {
  const log = control.query((node) => node.log);
  metrics.gauge(
    {
      name: 'peerster_version_vector_rumors',
      help: 'Number of rumors that the version vector covers, summed over all origins. A node with a lower value than other nodes is missing rumors.',
    },
    () => control.query((node) => node.vector().reduce((sum, { nextId }) => sum + nextId - 1, 0)),
  );
  metrics.gauge(
    { name: 'peerster_log_next_offset', help: 'Log offset that will be assigned to the next message.' },
    () => log.end + 1,
  );
  metrics.gauge(
    { name: 'peerster_log_oldest_offset', help: 'Offset of the oldest message that the log retains.' },
    () => log.oldest + 1,
  );
  metrics.gauge(
    {
      name: 'peerster_log_memory_bytes',
      help: 'Approximate size of the message payloads that the log retains for clients, in bytes. With a data directory, most are on disk.',
    },
    () => log.bytes,
  );
  const { storage, logDisk } = control;
  if (storage === undefined || logDisk === undefined) return;
  metrics.gauge({ name: 'peerster_log_disk_bytes', help: 'Size of the log on disk, in bytes.' }, () => storage.bytes);
  metrics.counter(
    {
      name: 'peerster_log_damaged_records_total',
      help: 'Total number of damaged records that the node has found in its log.',
    },
    () => storage.damagedRecords.found,
  );
  metrics.gauge(
    {
      name: 'peerster_log_unrepaired_records',
      help: 'Number of damaged messages for which no other node has supplied a copy.',
    },
    () => storage.damagedRecords.unrepaired,
  );
  const observeSync = metrics.durationHistogram({
    name: 'peerster_log_sync_duration_seconds',
    help: 'Latency of syncing the log to disk, in seconds. By default, publishing a message waits for a sync.',
    buckets: SYNC_BUCKETS_SECONDS,
  });
  logDisk.onSync = (ms) => observeSync(ms / 1_000);
}

/**
 * Histogram buckets for sync latency, in seconds. A fast SSD takes about 0.1 ms, and a busy hard disk can take a
 * second.
 */
const SYNC_BUCKETS_SECONDS = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5,
];

/**
 * Default prom-client gauges that are removed because they misuse the `_total` suffix and are of no use to operators.
 */
const MISNAMED_METRICS = [
  'nodejs_active_handles_total',
  'nodejs_active_requests_total',
  'nodejs_active_resources_total',
];

/**
 * Registers the build version and the standard process metrics: CPU, memory, open files, event-loop delay and garbage
 * collection.
 */
export function addProcessMetrics(metrics: MetricRegistry): void {
  collectDefaultMetrics({ register: metrics.registry });
  for (const name of MISNAMED_METRICS) metrics.registry.removeSingleMetric(name);
  const description = {
    name: 'peerster_build_info',
    help: 'Build information. The value is always 1, and the label contains the Peerster version.',
    labelNames: ['version'],
  };
  metrics.gauge(description, () => [{ labels: { version: VERSION }, value: 1 }]);
}

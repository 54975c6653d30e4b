// The Prometheus metrics of a node and its process.
import { collectDefaultMetrics } from 'prom-client';
import { DROP_REASONS } from '../../core/protocol/events.js';
import type { EntryKind } from '../../core/rumors/log.js';
import { VERSION } from '../../version.js';
import { COUNTED_KINDS, type PacketCounters } from '../../wire/packet-counters.js';
import type { NodeControl } from '../control/node-control.js';
import type { MetricRegistry, Sample } from './metric-registry.js';

/**
 * Adds the metrics of a node. None has a label with an origin, a peer or a file: anybody on the network can invent those, and each would be a
 * series of its own for ever.
 */
export function addNodeMetrics(metrics: MetricRegistry, control: NodeControl): void {
  addIdentity(metrics, control);
  addTraffic(metrics, control);
  addMessages(metrics, control);
  addNeighborhood(metrics, control);
  addLog(metrics, control);
}

function addIdentity(metrics: MetricRegistry, control: NodeControl): void {
  const { name, incarnation } = control.info;
  metrics.gauge(
    {
      name: 'peerster_node_info',
      help: 'Always 1; the labels have the name of the node and its incarnation, within which numbers of messages hold.',
      labelNames: ['name', 'incarnation'],
    },
    () => [{ labels: { name, incarnation }, value: 1 }],
  );
  metrics.gauge({ name: 'peerster_ready', help: 'Whether the node may issue ids of its own: 1 or 0.' }, () =>
    control.query(({ isSettled }) => (isSettled && !control.closing.aborted ? 1 : 0)),
  );
}

/** Metrics by kind: the name, what it counts, and its column of the counters. */
const TRAFFIC = [
  ['datagrams_received_total', 'Datagrams that came and could be read, by what they carried.', 'packetsIn'],
  ['datagrams_sent_total', 'Datagrams sent, by what they carried.', 'packetsOut'],
  ['received_bytes_total', 'Bytes of datagrams that came, without headers, by what they carried.', 'bytesIn'],
  ['sent_bytes_total', 'Bytes of datagrams sent, without headers, by what they carried.', 'bytesOut'],
] as const;

function addTraffic(metrics: MetricRegistry, control: NodeControl): void {
  const { counters } = control;
  for (const [name, help, column] of TRAFFIC)
    metrics.counter({ name: `peerster_${name}`, help, labelNames: ['kind'] }, () => byKind(counters, column));
  const drops = {
    name: 'peerster_packets_dropped_total',
    help: 'Datagrams and packets that changed nothing, by the reason.',
    labelNames: ['reason'],
  };
  metrics.counter(drops, () => DROP_REASONS.map((reason) => ({ labels: { reason }, value: counters.drops[reason] })));
  metrics.counter(
    { name: 'peerster_send_errors_total', help: 'Datagrams that the system refused to send.' },
    () => control.sendErrors,
  );
  metrics.counter(
    {
      name: 'peerster_host_receive_buffer_errors_total',
      help: 'Datagrams that this machine lost since the node started because a receive buffer was full, over all its sockets.',
    },
    () => control.receiveBufferErrors() ?? [],
  );
  metrics.counter(
    { name: 'peerster_retransmissions_total', help: 'Rumors sent to a peer again before it had acknowledged them.' },
    () => control.query(({ retransmissionCount }) => retransmissionCount),
  );
}

function byKind({ byKind: counters }: PacketCounters, column: (typeof TRAFFIC)[number][2]): readonly Sample[] {
  return COUNTED_KINDS.map((kind) => ({ labels: { kind }, value: counters[kind][column] }));
}

const ENTRY_KINDS: readonly EntryKind[] = ['rumor', 'simple', 'private'];

function addMessages(metrics: MetricRegistry, control: NodeControl): void {
  const countAccepted = metrics.events({
    name: 'peerster_messages_accepted_total',
    help: 'Messages that the node accepted, by kind and source: "client" for those published here, "peer" for those that came.',
    labelNames: ['kind', 'source'],
  });
  for (const kind of ENTRY_KINDS) for (const source of ['client', 'peer']) countAccepted({ kind, source }, 0);
  const log = control.query((node) => node.log);
  let counted = log.end;
  control.onChange(() => {
    for (counted = Math.max(counted, log.oldest); counted < log.end; counted++) {
      const { kind, receivedFrom } = log.at(counted);
      countAccepted({ kind, source: receivedFrom === undefined ? 'client' : 'peer' });
    }
  });
  const countReceived = metrics.events({
    name: 'peerster_rumors_received_total',
    help: 'Rumors with a text that came, also those that the node held already.',
  });
  control.onEvent(new Set(['rumor']), (event) => event.kind === 'rumor' && event.rumor.text !== '' && countReceived());
}

function addNeighborhood(metrics: MetricRegistry, control: NodeControl): void {
  metrics.gauge(
    {
      name: 'peerster_peers',
      help: 'Peers: configured or learned ones, heard recently or silent for far longer than anti-entropy explains.',
      labelNames: ['kind', 'state'],
    },
    () => countPeers(control),
  );
  metrics.gauge(
    {
      name: 'peerster_last_receive_timestamp_seconds',
      help: 'When the last datagram of any peer came, in seconds since 1970; 0: none has.',
    },
    () =>
      Math.max(
        0,
        ...control
          .query((node) => node.listPeers())
          .map(({ heardAt }) => (heardAt === undefined ? 0 : control.wallTime(heardAt))),
      ) / 1_000,
  );
  metrics.gauge({ name: 'peerster_routes', help: 'Nodes that this one knows the way to.' }, () =>
    control.query(({ routes }) => routes.list().length),
  );
  metrics.gauge({ name: 'peerster_origins', help: 'Nodes of which this one holds rumors.' }, () =>
    control.query((node) => node.vector().length),
  );
}

function countPeers(control: NodeControl): readonly Sample[] {
  const peers = control.query((node) => node.listPeers());
  const activeSince = control.clock.now() - unresponsiveTimeout(control, peers.length);
  return ['configured', 'discovered'].flatMap((kind) => {
    const ofKind = peers.filter(({ configured }) => configured === (kind === 'configured'));
    const active = ofKind.filter(({ heardAt = Number.NEGATIVE_INFINITY }) => heardAt >= activeSince).length;
    return [
      { labels: { kind, state: 'active' }, value: active },
      { labels: { kind, state: 'unresponsive' }, value: ofKind.length - active },
    ];
  });
}

/** Ms: a machine may be busy for a while. */
const MIN_UNRESPONSIVE_TIMEOUT_MS = 30_000;

/**
 * Ms of silence after which a peer counts as silent. A peer with as many neighbors as this node sends it a Status once in so many periods of
 * anti-entropy on average; of 22,000 such peers one is silent for ten times as long.
 */
function unresponsiveTimeout(control: NodeControl, peers: number): number {
  const { antiEntropy } = control.query(({ settings }) => settings);
  return Math.max(MIN_UNRESPONSIVE_TIMEOUT_MS, 10 * (antiEntropy || 1_000) * peers);
}

function addLog(metrics: MetricRegistry, control: NodeControl): void {
  const log = control.query((node) => node.log);
  metrics.gauge(
    {
      name: 'peerster_version_vector_rumors',
      help: 'Rumors up to which the vector of the node reaches, over all origins. A node with less than others lacks something.',
    },
    () => control.query((node) => node.vector().reduce((sum, { nextId }) => sum + nextId - 1, 0)),
  );
  metrics.gauge(
    { name: 'peerster_log_next_offset', help: 'Number that the next message will have in the log.' },
    () => log.end + 1,
  );
  metrics.gauge(
    { name: 'peerster_log_oldest_offset', help: 'Number of the oldest message that can still be read.' },
    () => log.oldest + 1,
  );
  metrics.gauge(
    { name: 'peerster_log_memory_bytes', help: 'Size of the texts of the log in memory.' },
    () => log.bytes,
  );
  const { storage, logDisk } = control;
  if (storage === undefined || logDisk === undefined) return;
  metrics.gauge({ name: 'peerster_log_disk_bytes', help: 'Size of the log on disk.' }, () => storage.bytes);
  const noteSync = metrics.durations({
    name: 'peerster_log_sync_duration_seconds',
    help: 'Duration of the syncs of the log to disk. Who sends a message waits for one.',
    buckets: SYNC_BUCKETS,
  });
  logDisk.onSync = (ms) => noteSync(ms / 1_000);
}

/** Seconds: a good solid-state disk takes a tenth of a millisecond, a busy rotating one a second. */
const SYNC_BUCKETS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];

/** Gauges of the library whose names end as those of counters do; nobody who runs a node needs them. */
const MISNAMED = ['nodejs_active_handles_total', 'nodejs_active_requests_total', 'nodejs_active_resources_total'];

/** Adds the program's version and what its process takes: processor, memory, open files, the delay of the event loop, garbage collection. */
export function addProcessMetrics(metrics: MetricRegistry): void {
  collectDefaultMetrics({ register: metrics.registry });
  for (const name of MISNAMED) metrics.registry.removeSingleMetric(name);
  const description = {
    name: 'peerster_build_info',
    help: 'Always 1; the label has the version of the program.',
    labelNames: ['version'],
  };
  metrics.gauge(description, () => [{ labels: { version: VERSION }, value: 1 }]);
}

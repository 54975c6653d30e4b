// Prometheus metrics of the network server, which cover its networks, their nodes and their traffic.

import { CallMetrics } from '../../api/metrics/call-metrics.js';
import { type MetricsAddress, type MetricsServer, serveMetrics } from '../../api/metrics/metrics-server.js';
import type { CallObserver } from '../../api/rpc-method.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { MetricRegistry, type Sample } from '../../node/metrics/metric-registry.js';
import { addLimitMetrics, addProcessMetrics } from '../../node/metrics/node-metrics.js';
import { ENGINE_KINDS, type EngineKind } from '../scenario/scenario-node.js';
import type { HostedNetwork } from './hosted-network.js';
import type { MemoryBudget } from './memory/memory-budget.js';

/** Cumulative counters of a network. */
interface NetworkCounters {
  /** Elapsed network time, in seconds. */
  readonly seconds: number;
  readonly datagrams: number;
  readonly lost: number;
  readonly deliveries: number;
}

const ZERO_COUNTERS: NetworkCounters = { seconds: 0, datagrams: 0, lost: 0, deliveries: 0 };

/** The name, help text and source field of each counter metric. */
const COUNTERS = [
  [
    'network_time_seconds_total',
    'Total time elapsed in all networks, in seconds. Emulated networks count virtual time.',
    'seconds',
  ],
  ['network_datagrams_sent_total', 'Total number of datagrams sent by the nodes of all networks.', 'datagrams'],
  ['network_datagrams_lost_total', 'Total number of datagrams lost on the links of all networks.', 'lost'],
  [
    'network_deliveries_total',
    'Total number of rumors delivered to nodes other than their origin, in all networks.',
    'deliveries',
  ],
] as const;

/**
 * Metrics for all networks of a server, aggregated by engine. There are no per-network or per-node series, because
 * tests create thousands of networks and a network can have 100,000 nodes. Use GetReport for a single network.
 */
class NetworkMetrics {
  /** The open networks, with their counter values at the last reading. */
  private readonly networks = new Map<HostedNetwork, NetworkCounters>();
  private readonly totals = new Map<EngineKind, NetworkCounters>(ENGINE_KINDS.map((kind) => [kind, ZERO_COUNTERS]));

  constructor(metrics: MetricRegistry) {
    const describe = (name: string, help: string, ...labelNames: string[]) => ({
      name: `peerster_${name}`,
      help,
      labelNames: ['engine', ...labelNames],
    });
    metrics.gauge(describe('networks', 'Number of networks on the server.'), () => this.sum(() => 1));
    metrics.gauge(
      describe(
        'network_nodes',
        'Number of nodes in all networks, excluding removed nodes, by state (up or down).',
        'state',
      ),
      () => [
        ...this.sum(({ engine }) => engine.counts.up, { state: 'up' }),
        ...this.sum(({ engine }) => engine.counts.nodes - engine.counts.up, { state: 'down' }),
      ],
    );
    metrics.gauge(describe('network_links', 'Number of links in all networks.'), () =>
      this.sum(({ engine }) => engine.counts.links),
    );
    for (const [name, help, field] of COUNTERS) metrics.counter(describe(name, help), () => this.count(field));
  }

  /** Includes a new network in the metrics until the network closes. */
  readonly add = (network: HostedNetwork): void => {
    this.networks.set(network, ZERO_COUNTERS);
    network.closing.addEventListener('abort', () => {
      this.read(network);
      this.networks.delete(network);
    });
  };

  private sum(valueOf: (network: HostedNetwork) => number, labels: Sample['labels'] = {}): readonly Sample[] {
    const all = [...this.networks.keys()];
    return ENGINE_KINDS.map((kind) => ({
      labels: { engine: kind, ...labels },
      value: all.filter(({ engine }) => engine.kind === kind).reduce((sum, network) => sum + valueOf(network), 0),
    }));
  }

  private count(field: keyof NetworkCounters): readonly Sample[] {
    for (const network of this.networks.keys()) this.read(network);
    return [...this.totals].map(([engine, progress]) => ({ labels: { engine }, value: progress[field] }));
  }

  /**
   * Adds the increase in a network's counters since the last reading to the totals. If a counter has decreased, the
   * network's recorder was reset.
   */
  private read(network: HostedNetwork): void {
    const [before, now] = [this.networks.get(network) ?? ZERO_COUNTERS, readCounters(network)];
    const total = this.totals.get(network.engine.kind) ?? ZERO_COUNTERS;
    const grow = (field: keyof NetworkCounters): number =>
      total[field] + now[field] - (now[field] < before[field] ? 0 : before[field]);
    this.networks.set(network, now);
    this.totals.set(network.engine.kind, {
      seconds: grow('seconds'),
      datagrams: grow('datagrams'),
      lost: grow('lost'),
      deliveries: grow('deliveries'),
    });
  }
}

function readCounters({ engine, network: { recorder } }: HostedNetwork): NetworkCounters {
  const { load, deliveries } = recorder;
  const datagrams = load.traffic().reduce((sum, { packets }) => sum + packets, 0);
  return { seconds: engine.time.now / 1_000, datagrams, lost: load.lost, deliveries };
}

function addBudgetMetrics(metrics: MetricRegistry, budget: MemoryBudget): void {
  const describe = (name: string, help: string, ...labelNames: string[]) => ({
    name: `peerster_memory_${name}`,
    help,
    labelNames,
  });
  metrics.gauge(describe('budget_bytes', 'Memory budget that all networks share.'), () => [
    { labels: {}, value: budget.limitBytes },
  ]);
  metrics.gauge(describe('reserved_bytes', 'Estimated memory that the networks have reserved.'), () => [
    { labels: {}, value: budget.reservedBytes },
  ]);
  metrics.counter(
    describe(
      'budget_exceeded_total',
      'Total number of requests refused and networks stopped for lack of memory.',
      'action',
    ),
    () => Object.entries(budget.counts).map(([action, value]) => ({ labels: { action }, value })),
  );
}

/** The metrics server of a network server, with the hooks that feed its metrics. */
export interface NetworkMetricsServer extends MetricsServer {
  readonly calls: CallObserver;
  /** Callback to invoke for each new network. */
  readonly onNetwork: (network: HostedNetwork) => void;
}

/**
 * Serves the metrics and health probes of a network server, which is ready until `shutdownSignal` is aborted. Throws
 * INVALID_ADDRESS if the port cannot be bound.
 */
export async function serveNetworkMetrics(
  address: MetricsAddress,
  budget: MemoryBudget,
  shutdownSignal: AbortSignal,
  limits: LimitMonitor | undefined,
): Promise<NetworkMetricsServer> {
  const metrics = new MetricRegistry();
  const networks = new NetworkMetrics(metrics);
  addBudgetMetrics(metrics, budget);
  addProcessMetrics(metrics);
  addLimitMetrics(metrics, limits);
  const calls = new CallMetrics(metrics);
  const server = await serveMetrics(
    address,
    metrics,
    {
      livenessProblem: () => Promise.resolve(undefined), // Responding at all proves that the event loop is running.
      readinessProblem: () => (shutdownSignal.aborted ? 'the server is shutting down' : undefined),
    },
    limits,
  );
  return { ...server, calls, onNetwork: networks.add };
}

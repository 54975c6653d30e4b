// The entry point of the network server (`peerster network serve`). Serves the API, the web UI and metrics.

import { setMaxListeners } from 'node:events';
import { serveWeb } from '../../api/gateway/web-server.js';
import type { MetricsAddress } from '../../api/metrics/metrics-server.js';
import type { BindOptions, PortLabels } from '../../api/server/bind.js';
import { HEARTBEAT, type Heartbeats, NODE_HEARTBEATS } from '../../api/server/heartbeats.js';
import { type GrpcServer, type ListeningServer, listen } from '../../api/server/listen.js';
import type { PortAccess } from '../../api/server/port-access.js';
import { createReflectionMethods } from '../../api/server/reflection.js';
import type { InternalErrorHandler } from '../../api/status.js';
import { RunEventLoopResponse, WatchNetworkResponse } from '../../gen/peerster/v1alpha/network.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import type { ProgramPolicy } from '../launchers/api/program-messages.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import { ENGINE_KINDS } from '../scenario/scenario-node.js';
import { offerLoopSocket } from './event-loop/loop-socket.js';
import { HostedNetwork } from './hosted-network.js';
import { MemoryBudget } from './memory/memory-budget.js';
import { openProcessHeap } from './memory/process-heap.js';
import type { NetworkMetricsServer } from './network-metrics.js';
import { NetworkRegistry } from './network-registry.js';
import { createNetworkApi, NETWORK_SERVER_SERVICES } from './network-service.js';
import type { ShrinkSupport } from './shrink-support.js';

/** The heartbeats of the methods that a network server serves. */
export const NETWORK_HEARTBEATS: Heartbeats = {
  ...NODE_HEARTBEATS,
  WatchNetwork: (previous) =>
    WatchNetworkResponse.encode({ ...WatchNetworkResponse.decode(previous), event: HEARTBEAT }).finish(),
  RunEventLoop: () => RunEventLoopResponse.encode(RunEventLoopResponse.create({ outcome: HEARTBEAT })).finish(),
};

interface ServeNetworksOptions extends BindOptions {
  /** Callback for unexpected exceptions in handlers. The client receives the status INTERNAL. */
  readonly onInternalError?: InternalErrorHandler;
  /** Monitor that logs and counts the limits that the server reaches. */
  readonly limits?: LimitMonitor;
  /** Policy for external programs and custom strategies. */
  readonly programs?: ProgramPolicy;
  /** A running network to host from the start, and its name. */
  readonly network?: readonly [name: string, network: ScenarioRunner];
  /** Number of output lines that `network` retains per node. Default: 0. */
  readonly maxOutputLines?: number;
  /** Name of the generator that has produced the links of `network`, for example `ring`. */
  readonly topology?: string;
  /** Path of the web UI's HTML file. If set, the port also serves the web UI and the HTTP gateway. */
  readonly page?: string;
  /** Additional origins under which a reverse proxy publishes the web UI. */
  readonly origins?: readonly string[] | undefined;
  /** Address for Prometheus metrics and health probes. If unset, they are not served. */
  readonly metrics?: MetricsAddress | undefined;
  /** Lets `peerster network shrink` select the random faults of the networks. */
  readonly shrinking?: ShrinkSupport;
}

export interface NetworkServer extends GrpcServer {
  /** URL of the web UI, or undefined if the web UI is not served. */
  readonly pageUrl: string | undefined;
  /** URL of the metrics endpoint, or undefined if metrics are not served. */
  readonly metricsUrl: string | undefined;
  /** The port's access control, or undefined if the server does not authenticate clients. */
  readonly access: PortAccess | undefined;
}

/** Names of the network server's port and flags, for error messages. */
export const NETWORK_PORT_LABELS: PortLabels = {
  port: 'network port',
  command: 'peerster network serve',
  hostFlag: '--host',
  portFlag: '--port',
  tlsFlag: '--tls',
  insecureFlag: '--insecure',
};

/**
 * Starts a server with NetworkService, the API of every node, the health service and reflection. Closing the server
 * closes its networks. Throws INVALID_ADDRESS if the address cannot be bound or is not allowed.
 */
export async function serveNetworks(options: ServeNetworksOptions): Promise<NetworkServer> {
  const shutdown = new AbortController();
  setMaxListeners(0, shutdown.signal); // Every waiting call may add a listener, so disable the listener limit.
  const budget = new MemoryBudget(openProcessHeap(), options.limits, options.onNotice);
  const metrics = await serveMetrics(options, budget, shutdown.signal);
  const onNetwork = (hosted: HostedNetwork): void => {
    metrics?.onNetwork(hosted);
    options.shrinking?.add(hosted);
  };
  const networks = new NetworkRegistry(options.programs, ENGINE_KINDS, onNetwork, budget);
  const { network, maxOutputLines, topology } = options;
  const end = async (): Promise<void> => {
    await networks.close();
    await metrics?.close();
  };
  const methods = [
    ...createNetworkApi(networks, shutdown.signal, offerLoopSocket),
    ...createReflectionMethods(NETWORK_SERVER_SERVICES),
  ];
  const listening = { labels: NETWORK_PORT_LABELS, ...options, shutdown, calls: metrics?.calls };
  const open = async (): Promise<ListeningServer> => {
    if (network !== undefined)
      await networks.add(network[0], (name, _signal, memory) =>
        Promise.resolve(new HostedNetwork(name, network[1], { memory, maxOutputLines, topology })),
      );
    return listen(listening, methods, NETWORK_HEARTBEATS); // Open the port last, so that the first client already finds the network.
  };
  const server = await open().catch(async (error: unknown) => {
    await end();
    throw error;
  });
  const web =
    options.page === undefined
      ? undefined
      : await serveWeb(server, { page: options.page, port: server.port, origins: options.origins });
  const close = async (): Promise<void> => {
    await Promise.all([networks.close(), server.close(), web?.close()]);
    await end();
  };
  return { address: server.address, pageUrl: web?.url, metricsUrl: metrics?.url, access: server.access, close };
}

/** Starts the metrics server if an address is given. The Prometheus library is loaded only in that case. */
async function serveMetrics(
  { metrics: address, limits }: ServeNetworksOptions,
  budget: MemoryBudget,
  shutdownSignal: AbortSignal,
): Promise<NetworkMetricsServer | undefined> {
  if (address === undefined) return undefined;
  const { serveNetworkMetrics } = await import('./network-metrics.js');
  return serveNetworkMetrics(address, budget, shutdownSignal, limits);
}

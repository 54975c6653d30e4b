// The entry point of the network server (`peerster network serve`). Restores saved networks, then serves the API, the
// web UI and metrics.

import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc-common';
import type { PortAccess } from '../../api/access/port-access.js';
import { SCOPE_KEY } from '../../api/access/scope.js';
import { createCallContext } from '../../api/call-context.js';
import { serveWeb } from '../../api/gateway/web-server.js';
import type { MetricsAddress } from '../../api/metrics/metrics-server.js';
import type { BindOptions, PortLabels } from '../../api/server/bind.js';
import { type GrpcServer, type ListeningServer, listen } from '../../api/server/listen.js';
import { reflectionMethods } from '../../api/server/reflection.js';
import type { OnInternalError } from '../../api/status.js';
import { CreateNetworkRequest } from '../../gen/peerster/v1alpha/network.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import { ENGINE_KINDS } from '../scenario/scenario-node.js';
import { keepNetwork, restoreNetwork } from './kept-networks.js';
import { createNetwork } from './methods/create-network.js';
import { NetworkDirectory, takeNetworkDirectory } from './network-directory.js';
import type { NetworkMetricsServer } from './network-metrics.js';
import { apiOf, networkService, SERVICES } from './network-service.js';
import { Networks } from './networks.js';
import type { ProgramPolicy } from './program-messages.js';
import { ServedNetwork } from './served-network.js';

interface ServeNetworksOptions extends BindOptions {
  /** Callback for unexpected exceptions in handlers. The client receives the status INTERNAL. */
  readonly onInternalError?: OnInternalError;
  /** Policy for external programs and custom strategies. */
  readonly programs?: ProgramPolicy;
  /** Directory in which `local` and `processes` networks are persisted. If unset, all networks end with the server. */
  readonly dataDirectory?: string | undefined;
  /** A running network to host from the start, and its name. */
  readonly network?: readonly [name: string, network: ScenarioRunner];
  /** Path of the web UI's HTML file. If set, the port also serves the web UI and the HTTP gateway. */
  readonly page?: string;
  /** Additional origins under which a reverse proxy publishes the web UI. */
  readonly origins?: readonly string[] | undefined;
  /** Address for Prometheus metrics and health probes. If unset, they are not served. */
  readonly metrics?: MetricsAddress | undefined;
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
export const NETWORK_PORT: PortLabels = {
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
  const ending = new AbortController();
  setMaxListeners(0, ending.signal); // Every waiting call may add a listener, so disable the listener limit.
  const metrics = await serveMetrics(options.metrics, ending.signal);
  const networks = new Networks(options.programs, ENGINE_KINDS, metrics?.onNetwork, options.dataDirectory);
  const { network, dataDirectory } = options;
  let giveBack = (): void => {};
  const end = async (): Promise<void> => {
    await networks.close();
    await metrics?.close();
    giveBack();
  };
  const methods = [...apiOf(networks, ending.signal), ...reflectionMethods(SERVICES)];
  const listening = { labels: NETWORK_PORT, ...options, ending, calls: metrics?.calls };
  const open = async (): Promise<ListeningServer> => {
    if (dataDirectory !== undefined) giveBack = await takeNetworkDirectory(dataDirectory);
    await restoreNetworks(networks, options, ending.signal);
    if (network !== undefined)
      await networks.add(network[0], (name) => Promise.resolve(new ServedNetwork(name, network[1])));
    return listen(listening, methods); // Open the port last, so that the first client already finds all networks.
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
  address: MetricsAddress | undefined,
  ending: AbortSignal,
): Promise<NetworkMetricsServer | undefined> {
  if (address === undefined) return undefined;
  const { serveNetworkMetrics } = await import('./network-metrics.js');
  return serveNetworkMetrics(address, ending);
}

/** Restores one network. On failure, the network is closed but its directory is preserved. */
async function restoreFrom(
  directory: NetworkDirectory,
  networks: Networks,
  service: ReturnType<typeof networkService>,
  call: CallContext,
): Promise<void> {
  const saved = directory.read();
  const served = await createNetwork(networks, CreateNetworkRequest.fromJSON(saved.request), call, directory);
  try {
    await restoreNetwork(served, saved, service, call);
    keepNetwork(served, directory);
  } catch (error) {
    served.directory = undefined;
    await networks.remove(served.name);
    throw error;
  }
}

/** Restores all saved networks. A failure is reported through `onNotice` and leaves that directory untouched. */
async function restoreNetworks(networks: Networks, options: ServeNetworksOptions, signal: AbortSignal): Promise<void> {
  const { dataDirectory, tls, tokenFile, onAdvice = () => {} } = options;
  if (dataDirectory === undefined) return;
  const asksWhoCalls = tls !== undefined || tokenFile !== undefined;
  const call = createCallContext({ headers: asksWhoCalls ? [[SCOPE_KEY, 'admin']] : [], signal });
  const service = networkService(networks);
  for (const directory of NetworkDirectory.all(dataDirectory))
    try {
      await restoreFrom(directory, networks, service, call);
    } catch (error) {
      networks.lost.set(directory.path, (error as Error).message);
      onAdvice(`cannot restore the network in ${directory.path}: ${(error as Error).message}`);
    }
}

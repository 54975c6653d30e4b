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
  /** Called with unexpected errors of methods, for which the caller gets INTERNAL. */
  readonly onInternalError?: OnInternalError;
  /** The external programs that nodes may run. */
  readonly programs?: ProgramPolicy;
  /** A directory from which networks with real sockets come back, and in which they are kept. Unset: all end with the server. */
  readonly dataDirectory?: string | undefined;
  /** A network that exists from the start. */
  readonly network?: readonly [name: string, network: ScenarioRunner];
  /** The web page, an HTML file, to be served on the same port with the API for browsers; without it the port speaks gRPC only. */
  readonly page?: string;
  /** See WebOptions. */
  readonly origins?: readonly string[] | undefined;
  /** Where Prometheus and probes ask; undefined: nowhere. */
  readonly metrics?: MetricsAddress | undefined;
}

export interface NetworkServer extends GrpcServer {
  /** `http://ip:port`; undefined without a page. */
  readonly pageUrl: string | undefined;
  /** `http://ip:port/metrics`; undefined where there are none. */
  readonly metricsUrl: string | undefined;
  /** Undefined where everybody may call everything. */
  readonly access: PortAccess | undefined;
}

/** The names of the port and its flags. */
export const NETWORK_PORT: PortLabels = {
  port: 'network port',
  command: 'peerster network serve',
  hostFlag: '--host',
  portFlag: '--port',
  tlsFlag: '--tls',
  insecureFlag: '--insecure',
};

/**
 * Serves NetworkService and the API of every node of every network, with health and reflection. Closing the server closes the networks. Throws
 * INVALID_ADDRESS where it cannot or must not bind.
 */
export async function serveNetworks(options: ServeNetworksOptions): Promise<NetworkServer> {
  const ending = new AbortController();
  setMaxListeners(0, ending.signal); // each call that waits may listen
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
    return listen(listening, methods); // whoever finds the port open finds them, and the page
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

/** Its libraries are loaded only for who wants metrics. */
async function serveMetrics(
  address: MetricsAddress | undefined,
  ending: AbortSignal,
): Promise<NetworkMetricsServer | undefined> {
  if (address === undefined) return undefined;
  const { serveNetworkMetrics } = await import('./network-metrics.js');
  return serveNetworkMetrics(address, ending);
}

/** Where it throws, nothing is left of the network but its directory. */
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

/** Brings back the networks that an earlier server had. One that fails stays as it is in its directory, and the server's user is told why. */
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

// Helpers that start a network server and connect clients to it.

import { type Channel, type Client, createChannel, createClientFactory, Metadata } from 'nice-grpc';
import { errorDetailsClientMiddleware } from 'nice-grpc-error-details';
import { onTestFinished } from 'vitest';
import { NodeServiceDefinition } from '../../../src/gen/peerster/v1/node.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  ExternalProgram,
  NetworkEngine,
  NetworkServiceDefinition,
  ProgramInterface,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { ROOT } from '../../architecture/sources.js';

/** The default engine for these tests. */
const ENGINE = NetworkEngine.NETWORK_ENGINE_EMULATED;

type NetworkClient = Client<typeof NetworkServiceDefinition>;
export type NodeClient = Client<typeof NodeServiceDefinition>;

export interface TestServer {
  readonly address: string;
  /** URL of the metrics endpoint, or undefined unless the `metrics` option is set. */
  readonly metricsUrl: string | undefined;
  readonly channel: Channel;
  readonly networks: NetworkClient;
  /** Returns a NodeService client that sends the given metadata with every call. */
  readonly nodes: (metadata?: Readonly<Record<string, string>>) => NodeClient;
  /** Returns a client for the named node of the server's only network. */
  readonly node: (name: string) => NodeClient;
  /** Exceptions that the server reported as internal errors. */
  readonly internalErrors: unknown[];
  readonly close: () => Promise<void>;
}

type ServerOptions = Partial<Parameters<typeof serveNetworks>[0]>;

/** Starts a network server on a free port and connects clients. Everything closes when the test ends. */
export async function startTestServer(options?: ServerOptions): Promise<TestServer> {
  const server = await openTestServer(options);
  onTestFinished(async () => {
    server.channel.close();
    await server.close();
  });
  return server;
}

/** Starts a test server and creates one network with the named topology. */
export async function startTestNetwork(
  name: string,
  nodes: number,
  overrides: DeepPartial<CreateNetworkRequest> = {},
): Promise<TestServer> {
  const server = await startTestServer();
  await server.networks.createNetwork(networkRequest(name, nodes, overrides));
  return server;
}

/** Starts a test server without automatic cleanup. The caller must close the server and its channel. */
export async function openTestServer(options: ServerOptions = {}): Promise<TestServer> {
  const internalErrors: unknown[] = [];
  const onInternalError = (_message: string, error: unknown) => void internalErrors.push(error);
  const server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false, onInternalError, ...options });
  const channel = createChannel(server.address);
  const factory = createClientFactory().use(errorDetailsClientMiddleware);
  const nodes = (metadata: Readonly<Record<string, string>> = {}): NodeClient =>
    factory
      .use((call, options) => call.next(call.request, { ...options, metadata: Metadata({ ...metadata }) }) as never)
      .create(NodeServiceDefinition, channel);
  return {
    address: server.address,
    metricsUrl: server.metricsUrl,
    channel,
    networks: factory.create(NetworkServiceDefinition, channel),
    nodes,
    node: (name) => nodes({ 'peerster-node': name }),
    internalErrors,
    close: () => server.close(),
  };
}

/** Returns a CreateNetwork request for an emulated network with the named topology and a fixed seed. */
export function networkRequest(
  name: string,
  nodes: number,
  overrides: DeepPartial<CreateNetworkRequest> = {},
): DeepPartial<CreateNetworkRequest> {
  return { engine: ENGINE, seed: 7n, shape: { $case: 'topology', value: { name, nodes } }, ...overrides };
}

/** An external program that implements a stdio node. */
export const STDIO_NODE = {
  node: 'node node.mjs',
  directory: `${ROOT}test/fixtures/stdio-node`,
  programInterface: ProgramInterface.PROGRAM_INTERFACE_STDIO,
};

/** Returns a request for a line of two external nodes. The server chooses the engine that suits the program. */
export function externalLineRequest(
  program: DeepPartial<ExternalProgram>,
  overrides: DeepPartial<CreateNetworkRequest> = {},
): DeepPartial<CreateNetworkRequest> {
  const engine = NetworkEngine.NETWORK_ENGINE_UNSPECIFIED;
  return networkRequest('line', 2, { engine, program: ExternalProgram.fromPartial(program), ...overrides });
}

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

/** Where the networks of these tests live. */
const ENGINE = NetworkEngine.NETWORK_ENGINE_EMULATED;

type NetworkClient = Client<typeof NetworkServiceDefinition>;
export type NodeClient = Client<typeof NodeServiceDefinition>;

export interface TestServer {
  readonly address: string;
  /** Undefined without the option `metrics`. */
  readonly metricsUrl: string | undefined;
  readonly channel: Channel;
  readonly networks: NetworkClient;
  /** Every call carries this metadata. */
  readonly nodes: (metadata?: Readonly<Record<string, string>>) => NodeClient;
  /** The client of a node of the one network. */
  readonly node: (name: string) => NodeClient;
  /** What the server reported as faults. */
  readonly faults: unknown[];
  readonly close: () => Promise<void>;
}

type ServerOptions = Partial<Parameters<typeof serveNetworks>[0]>;

/** A server of networks on a free port, and clients of it. All is closed at the end of the test. */
export async function startTestServer(options?: ServerOptions): Promise<TestServer> {
  const server = await openTestServer(options);
  onTestFinished(async () => {
    server.channel.close();
    await server.close();
  });
  return server;
}

/** The same with a network of a named topology. */
export async function startTestNetwork(
  name: string,
  nodes: number,
  more: Partial<CreateNetworkRequest> = {},
): Promise<TestServer> {
  const server = await startTestServer();
  await server.networks.createNetwork(networkRequest(name, nodes, more));
  return server;
}

/** The same for several tests, which close it and its channel. */
export async function openTestServer(options: ServerOptions = {}): Promise<TestServer> {
  const faults: unknown[] = [];
  const onInternalError = (_message: string, error: unknown) => void faults.push(error);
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
    faults,
    close: () => server.close(),
  };
}

/** What a test asks for of a network of a named topology. */
export function networkRequest(
  name: string,
  nodes: number,
  more: Partial<CreateNetworkRequest> = {},
): Partial<CreateNetworkRequest> {
  return { engine: ENGINE, seed: 7n, shape: { $case: 'topology', value: { name, nodes } }, ...more };
}

/** A program that answers over stdio. */
export const STDIO_NODE = {
  node: 'node node.mjs',
  directory: `${ROOT}test/fixtures/stdio-node`,
  programInterface: ProgramInterface.PROGRAM_INTERFACE_STDIO,
};

/** A line of two nodes that are programs, on the engine for these. */
export function lineOf(
  program: DeepPartial<ExternalProgram>,
  more: Partial<CreateNetworkRequest> = {},
): Partial<CreateNetworkRequest> {
  const engine = NetworkEngine.NETWORK_ENGINE_UNSPECIFIED;
  return networkRequest('line', 2, { engine, program: ExternalProgram.fromPartial(program), ...more });
}

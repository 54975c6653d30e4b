import {
  type Channel,
  type ClientMiddleware,
  type CompatServiceDefinition,
  createChannel,
  createClientFactory,
  Metadata,
} from 'nice-grpc';
import { type NodeServiceClient, NodeServiceDefinition } from '../../../src/gen/peerster/v1/node.js';
import { type NetworkServiceClient, NetworkServiceDefinition } from '../../../src/gen/peerster/v1alpha/network.js';
import { type Credentials, type GrpcCredentials, KEEP_ALIVE, toGrpcCredentials } from './credentials.js';
import { explaining } from './errors.js';

/** A node's API. `node` has one method per method of NodeService. */
export interface Connection {
  readonly address: string;
  readonly node: NodeServiceClient;
  close(): void;
}

/** A server of networks with their nodes, or of one node. */
export interface ServerConnection {
  readonly address: string;
  readonly networks: NetworkServiceClient;
  /** The API of a node: of the one that is named, or of the only one. */
  node(selection: NodeSelection): NodeServiceClient;
  close(): void | Promise<void>;
}

/** Which node is meant. */
export interface NodeSelection {
  /** Its name, where the address is the port of a network. */
  readonly node?: string | undefined;
  /** Its network, where the port leads to several. */
  readonly network?: string | undefined;
}

export interface ConnectOptions extends NodeSelection, Credentials {}

/** A connection that was cut is made again within a second, however long the node was away. */
const CHANNEL = {
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.enable_http_proxy': 0,
  ...KEEP_ALIVE,
};

/**
 * Connects to the UIPort of a node, `host:port`, or to a node by its name through the port of its network. Returns at once; a call to a
 * node that is not there fails with UNAVAILABLE. Throws CallError for credentials that cannot be used.
 */
export function connect(address: string, options: ConnectOptions = {}): Connection {
  const { channel, metadata } = open(address, options);
  return {
    address,
    node: clientOf(NodeServiceDefinition, channel, { ...metadata, ...toMetadata(options) }),
    close: () => channel.close(),
  };
}

/** Connects to a server, whose errors are explained. Returns at once, as `connect` does. */
export function connectToServer(address: string, credentials: Credentials = {}): ServerConnection {
  const { channel, metadata } = open(address, credentials);
  return {
    address,
    networks: clientOf(NetworkServiceDefinition, channel, metadata, explaining),
    node: (selection) =>
      clientOf(NodeServiceDefinition, channel, { ...metadata, ...toMetadata(selection) }, explaining),
    close: () => channel.close(),
  };
}

/** A client of one service, whose errors are explained. Returns at once, as `connect` does. */
export function connectToService<Service extends CompatServiceDefinition>(
  service: Service,
  address: string,
  credentials: Credentials,
) {
  const { channel, metadata } = open(address, credentials);
  return { client: clientOf(service, channel, metadata, explaining), close: () => channel.close() };
}

function open(
  address: string,
  credentials: Credentials,
): { readonly channel: Channel; readonly metadata: GrpcCredentials['metadata'] } {
  const { channel, options, metadata } = toGrpcCredentials(credentials);
  return { channel: createChannel(address, channel, { ...CHANNEL, ...options }), metadata };
}

function toMetadata({ node, network }: NodeSelection): Readonly<Record<string, string>> {
  if (node === undefined) return {};
  const names = { 'peerster-node': node, ...(network !== undefined && { 'peerster-network': network }) };
  return Object.fromEntries(Object.entries(names).map(([key, value]) => [key, encodeURIComponent(value)])); // metadata is ASCII
}

/** A client over a channel, whose calls all have this metadata. `around`: stands around every call. */
function clientOf<Service extends CompatServiceDefinition>(
  service: Service,
  channel: Channel,
  added: Readonly<Record<string, string>>,
  around?: ClientMiddleware,
) {
  const plain = createClientFactory();
  const factory = around === undefined ? plain : plain.use(around);
  if (Object.keys(added).length === 0) return factory.create(service, channel);
  const adding = factory.use((call, options) => {
    const metadata = Metadata(options.metadata);
    for (const [key, value] of Object.entries(added)) metadata.set(key, value);
    return call.next(call.request as never, { ...options, metadata });
  });
  return adding.create(service, channel);
}

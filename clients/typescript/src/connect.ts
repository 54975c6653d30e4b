// gRPC channels and generated clients. Importing this module loads gRPC; lazy-connection.ts defers that cost.

import {
  type Channel,
  type ClientMiddleware,
  type CompatServiceDefinition,
  createClientFactory,
  Metadata,
} from 'nice-grpc';
import { type NodeServiceClient, NodeServiceDefinition } from '../../../src/gen/peerster/v1/node.js';
import { type NetworkServiceClient, NetworkServiceDefinition } from '../../../src/gen/peerster/v1alpha/network.js';
import { openChannel } from './channel.js';
import type { Credentials } from './credentials.js';
import { errorMiddleware } from './errors.js';
import type { ExitMonitor } from './exits.js';

// The client loads its deferred code only through this module. Jest can fail to link concurrent imports of
// different modules that share a dependency.
export { readToken, withEnvironment } from './credentials.js';

/** A connection to the API of one node. */
export interface Connection {
  /** Address of the API, as `host:port`. */
  readonly address: string;
  /** Generated NodeService client. */
  readonly node: NodeServiceClient;
  /** The node's name and network, if `address` is that of a network server. */
  readonly target?: NodeTarget | undefined;
  /** Returns PEERSTER_TLS and PEERSTER_TOKEN_FILE for another process. */
  readonly credentialVariables?: (() => Record<string, string>) | undefined;
  /** The default of the watches' option `advanceTime`. */
  readonly advanceTime?: boolean | undefined;
  /** Set by a background read and by `Node.env`. The nodes of a network share this object. */
  readonly realTime?: { isUsed: boolean } | undefined;
  /** Aborts with `CLIENT_CLOSED` when the connection is closed. */
  readonly closed?: AbortSignal | undefined;
  /** The functions to call after this client has restarted a node. */
  readonly restartListeners?: Set<() => void> | undefined;
  /** Returns the monitor of the server's process, if this client has started that process. */
  readonly monitor?: (() => ExitMonitor) | undefined;
  /** Closes the connection. */
  close(): void;
}

/** A connection to a network server or to a standalone node. */
export interface ServerConnection {
  /** Address of the API, as `host:port`. Empty for a network in this process. */
  readonly address: string;
  /** Returns the credentials in use. Those from the environment are included after the first call. */
  readonly credentials?: () => Credentials;
  /** Returns PEERSTER_TLS and PEERSTER_TOKEN_FILE for another process. */
  readonly credentialVariables?: (() => Record<string, string>) | undefined;
  /** The default of the watches' option `advanceTime`. */
  readonly advanceTime?: boolean | undefined;
  /** Set by a background read and by `Node.env`. The nodes of a network share this object. */
  readonly realTime?: { isUsed: boolean } | undefined;
  /** Generated NetworkService client. */
  readonly networks: NetworkServiceClient;
  /** Returns a generated NodeService client for the target node, or for the standalone node if the target is empty. */
  node(target: NodeTarget): NodeServiceClient;
  /** Aborts with `CLIENT_CLOSED` when the connection is closed. */
  readonly closed?: AbortSignal | undefined;
  /** The functions to call after this client has restarted a node. */
  readonly restartListeners?: Set<() => void> | undefined;
  /** Returns the monitor of the server's process, if this client has started that process. */
  readonly monitor?: (() => ExitMonitor) | undefined;
  /** Closes the connection. */
  close(): void | Promise<void>;
}

/** Identifies a node on a network server. */
export interface NodeTarget {
  /** Name of the node. Required if the address is that of a network server. */
  readonly node?: string | undefined;
  /** Name of the node's network. Required if the server has more than one network. */
  readonly network?: string | undefined;
}

/** Options for `Node.connect`. */
export interface ConnectOptions extends NodeTarget, Credentials {}

/**
 * Connects to a node's UIPort, or to a named node through its network server. Returns without waiting for the
 * connection. Calls fail with unconverted gRPC errors, for example UNAVAILABLE if the node is unreachable.
 *
 * @throws {PeersterError} `INVALID_CREDENTIALS`.
 */
export function connect(address: string, options: ConnectOptions = {}): Connection {
  const { channel, metadata } = openChannel(address, options);
  return {
    address,
    node: createClient(NodeServiceDefinition, channel, { ...metadata, ...toMetadata(options) }),
    close: () => channel.close(),
  };
}

/** Connects to a server without waiting for the connection. Calls fail with PeersterError. */
export function connectToServer(address: string, credentials: Credentials = {}): ServerConnection {
  const { channel, metadata } = openChannel(address, credentials);
  return {
    address,
    networks: createClient(NetworkServiceDefinition, channel, metadata, errorMiddleware),
    node: (target) =>
      createClient(NodeServiceDefinition, channel, { ...metadata, ...toMetadata(target) }, errorMiddleware),
    close: () => channel.close(),
  };
}

/** Connects to one gRPC service without waiting for the connection. Calls fail with PeersterError. */
export function connectToService<Service extends CompatServiceDefinition>(
  service: Service,
  address: string,
  credentials: Credentials,
) {
  const { channel, metadata } = openChannel(address, credentials);
  return { client: createClient(service, channel, metadata, errorMiddleware), close: () => channel.close() };
}

/** Returns the routing metadata for a node. Names are percent-encoded because gRPC metadata must be ASCII. */
function toMetadata({ node, network }: NodeTarget): Readonly<Record<string, string>> {
  if (node === undefined) return {};
  const names = { 'peerster-node': node, ...(network !== undefined && { 'peerster-network': network }) };
  return Object.fromEntries(Object.entries(names).map(([key, value]) => [key, encodeURIComponent(value)]));
}

/** Creates a client that adds `extraMetadata` to every call. */
function createClient<Service extends CompatServiceDefinition>(
  service: Service,
  channel: Channel,
  extraMetadata: Readonly<Record<string, string>>,
  middleware?: ClientMiddleware,
) {
  const baseFactory = createClientFactory();
  const factory = middleware === undefined ? baseFactory : baseFactory.use(middleware);
  if (Object.keys(extraMetadata).length === 0) return factory.create(service, channel);
  const factoryWithMetadata = factory.use((call, options) => {
    const metadata = Metadata(options.metadata);
    for (const [key, value] of Object.entries(extraMetadata)) metadata.set(key, value);
    return call.next(call.request as never, { ...options, metadata });
  });
  return factoryWithMetadata.create(service, channel);
}

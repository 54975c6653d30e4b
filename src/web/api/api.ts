// The web UI's client for the Peerster API, and helpers that classify its errors. The same `Api` class serves both
// backends: a server reached over HTTP (http-api.ts) and the emulator in a web worker (playground/emulator-api.ts).

import { type Client, Code, ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { readAll } from '../../../clients/typescript/src/values.js';
import { NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { type NetworkLink, type NetworkNode, NetworkService } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { omitApiNames } from './api-names.js';

/** Identifies a node within a network. For a standalone node, callers pass undefined instead of a `NodeRef`. */
export interface NodeRef {
  readonly network: string;
  readonly node: string;
}

/** Typed clients for the backend of the web UI, which is either a server or the in-browser emulator. */
export class Api {
  readonly networks: Client<typeof NetworkService>;
  /** Whether the backend can run nodes on real sockets. False for the in-browser emulator. */
  readonly hasSockets: boolean;
  /** Whether the backend hosts networks. False for a standalone node. */
  readonly hasNetworks: boolean;

  constructor(
    private readonly transport: Transport,
    /** Uploads and downloads files. Undefined if the backend does not support file transfers. */
    readonly files: FileTransfer | undefined,
    { hasSockets = true, hasNetworks = true }: { readonly hasSockets?: boolean; readonly hasNetworks?: boolean } = {},
  ) {
    this.hasSockets = hasSockets;
    this.hasNetworks = hasNetworks;
    this.networks = createClient(NetworkService, transport);
  }

  /** URL of the strategy editor. The editor is part of the playground, which is served as playground.html. */
  get strategyEditorUrl(): string {
    return this.hasSockets ? 'playground.html#strategy' : '#strategy';
  }

  /** Returns a NetworkService client without the admin scope. The server does not run code that this client sends. */
  unprivilegedNetworks(): Client<typeof NetworkService> {
    return createClient(NetworkService, withHeaders(this.transport, { 'peerster-scope': 'write' }));
  }

  /** Returns a client for a node of a network, or for the standalone node if `name` is undefined. */
  node(name: NodeRef | undefined): Client<typeof NodeService> {
    return createClient(NodeService, name === undefined ? this.transport : withNode(this.transport, name));
  }
}

/** Page size for listing nodes and links. */
const LIST_PAGE_SIZE = 10_000;

/** Returns all nodes of a network. GetNetwork truncates its list of nodes in large networks. */
export function listAllNodes({ networks }: Api, network: string, signal?: AbortSignal): Promise<NetworkNode[]> {
  return readAll(
    (page) => networks.listNodes({ network, pageSize: LIST_PAGE_SIZE, ...page }, signal && { signal }),
    'nodes',
  );
}

/** Returns all links of a network. GetNetwork truncates its list of links in large networks. */
export function listAllLinks({ networks }: Api, network: string, signal?: AbortSignal): Promise<NetworkLink[]> {
  return readAll(
    (page) => networks.listLinks({ network, pageSize: LIST_PAGE_SIZE, ...page }, signal && { signal }),
    'links',
  );
}

/** Transfers files between the user's computer and a node. */
export interface FileTransfer {
  /**
   * Uploads a file to a node, which then shares the file.
   *
   * @param onProgress Called with the uploaded fraction, from 0 to 1.
   * @param signal Cancels the upload. A canceled upload is not shared.
   * @throws ConnectError if the upload fails or is canceled.
   */
  upload(
    file: File,
    to: NodeRef | undefined,
    onProgress: (fraction: number) => void,
    signal?: AbortSignal,
  ): Promise<void>;
  /** Saves a node's file to the user's computer. Rejects if the file cannot be read. */
  save(metahash: string, name: string, at: NodeRef | undefined): Promise<void>;
}

/** Wraps a transport so that every call carries the headers that route it to the given node. */
function withNode(transport: Transport, { network, node }: NodeRef): Transport {
  // Header values must be ASCII.
  return withHeaders(transport, {
    'peerster-network': encodeURIComponent(network),
    'peerster-node': encodeURIComponent(node),
  });
}

function withHeaders(transport: Transport, added: Readonly<Record<string, string>>): Transport {
  const addHeaders = (headers: ConstructorParameters<typeof Headers>[0]): Headers => {
    const all = new Headers(headers);
    for (const [name, value] of Object.entries(added)) all.set(name, value);
    return all;
  };
  return {
    unary: (method, signal, timeout, headers, ...rest) =>
      transport.unary(method, signal, timeout, addHeaders(headers), ...rest),
    stream: (method, signal, timeout, headers, ...rest) =>
      transport.stream(method, signal, timeout, addHeaders(headers), ...rest),
  };
}

/**
 * State of the connection that watches a network or a node.
 *
 * - `lost`: the connection failed, and the UI is reconnecting.
 * - `ended`: the network or node is unavailable, for example because it was deleted. It may come back later.
 * - `replaced`: a different network now has the same name, so all cached state is invalid.
 */
export type ConnectionState =
  { readonly kind: 'connecting' | 'live' | 'replaced' } | { readonly kind: 'lost' | 'ended'; readonly reason: string };

/** Returns a user-facing message for an error. Uses the server's own message if the server responded. */
export function describeError(error: unknown): string {
  const { rawMessage, code } = ConnectError.from(error);
  if (code === Code.Unauthenticated && rawMessage.includes('bearer token'))
    return `${rawMessage.split(';', 1)[0]}. To log in, open ${location.origin}${location.pathname}?token=TOKEN with a valid token`;
  return isConnectionError(error) && code !== Code.Unavailable
    ? noResponseError().rawMessage
    : omitApiNames(rawMessage);
}

/** Reports whether an error indicates a connection failure, in which case a retry may succeed. */
export function isConnectionError(error: unknown): boolean {
  const { code, cause } = ConnectError.from(error);
  return code === Code.Unavailable || cause instanceof TypeError;
}

/** Reports whether retrying is pointless because the resource does not exist or access is denied. */
export function isPermanentError(error: unknown): boolean {
  const { code } = ConnectError.from(error);
  return code === Code.NotFound || code === Code.PermissionDenied;
}

/** Creates the error that is reported when the server does not respond. */
export function noResponseError(): ConnectError {
  return new ConnectError('the server is not responding', Code.Unavailable);
}

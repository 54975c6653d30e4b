import { type Client, Code, ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { NetworkService } from '../../gen/web/peerster/v1alpha/network_pb.js';

/** A node of a network by its names; none where the server is a single node. */
export interface NodeName {
  readonly network: string;
  readonly node: string;
}

/** The API behind the page: that of a server, or of the emulator in the page itself. */
export class Api {
  readonly networks: Client<typeof NetworkService>;
  /** Whether nodes can be on real sockets: the emulator in the page has none. */
  readonly hasSockets: boolean;
  /** Whether there are networks: a single node has none. */
  readonly hasNetworks: boolean;

  constructor(
    private readonly transport: Transport,
    /** Undefined: the user's files cannot be shared. */
    readonly files: FileTransfer | undefined,
    { hasSockets = true, hasNetworks = true }: { readonly hasSockets?: boolean; readonly hasNetworks?: boolean } = {},
  ) {
    this.hasSockets = hasSockets;
    this.hasNetworks = hasNetworks;
    this.networks = createClient(NetworkService, transport);
  }

  /** Where users write dissemination strategies: in the page in one file, which a server has beside this one. */
  get strategyEditor(): string {
    return this.hasSockets ? 'playground.html#strategy' : '#strategy';
  }

  node(name: NodeName | undefined): Client<typeof NodeService> {
    return createClient(NodeService, name === undefined ? this.transport : withNode(this.transport, name));
  }
}

/** Shares files of the user, and returns links to those of a node. */
export interface FileTransfer {
  /** Rejects with a ConnectError. `signal`: ends it; nothing is shared then. */
  upload(
    file: File,
    to: NodeName | undefined,
    onProgress: (share: number) => void,
    signal?: AbortSignal,
  ): Promise<void>;
  linkTo(metahash: string, name: string, at: NodeName | undefined): string;
}

/** Names the node in the headers of each call. */
function withNode(transport: Transport, { network, node }: NodeName): Transport {
  const named = (headers: ConstructorParameters<typeof Headers>[0]): Headers => {
    const all = new Headers(headers);
    all.set('peerster-network', encodeURIComponent(network)); // headers are ASCII
    all.set('peerster-node', encodeURIComponent(node));
    return all;
  };
  return {
    unary: (method, signal, timeout, headers, ...rest) =>
      transport.unary(method, signal, timeout, named(headers), ...rest),
    stream: (method, signal, timeout, headers, ...rest) =>
      transport.stream(method, signal, timeout, named(headers), ...rest),
  };
}

/**
 * The state of a connection that follows a network or a node. `lost`: the page tries to connect again. `ended`: what it follows is not there, but may
 * come back. `replaced`: something else has its name now, so that nothing that is known holds any more.
 */
export type ConnectionState =
  | { readonly kind: 'connecting' | 'live' | 'replaced' }
  | { readonly kind: 'lost' | 'ended'; readonly why: string };

/** An error for people: the server's own words, which say what to do. */
export function describeError(error: unknown): string {
  const { rawMessage, code } = ConnectError.from(error);
  return isLost(error) && code !== Code.Unavailable ? noAnswer().rawMessage : rawMessage;
}

/** Whether the connection is lost: the same call may succeed later. */
export function isLost(error: unknown): boolean {
  const { code, cause } = ConnectError.from(error);
  return code === Code.Unavailable || cause instanceof TypeError;
}

/** Whether a later call will not succeed either: there is no such thing, or this page may not ask for it. */
export function isFinal(error: unknown): boolean {
  const { code } = ConnectError.from(error);
  return code === Code.NotFound || code === Code.PermissionDenied;
}

/** The error of a call that nobody answers. */
export function noAnswer(): ConnectError {
  return new ConnectError('the server is not responding', Code.Unavailable);
}

// Routing of API calls to nodes. The network server, and a server whose node can be replaced, forward each call to a
// node that runs either in this process or behind another port.
import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc-common';
import { HealthDefinition } from '../gen/grpc/health/v1/health.js';
import { NodeServiceDefinition } from '../gen/peerster/v1/node.js';
import { decodePercentEncoding } from '../text/percent-encoding.js';
import { createHealthService } from './health-service.js';
import { bindService, listMethodInfos, type RequestBytes, type RpcMethod, type ServiceHandlers } from './rpc-method.js';
import { closedError } from './status.js';

/** A channel to the API of one node. Methods are identified by path, and messages are passed in encoded form. */
export interface NodeRoute {
  /** Calls a method. Throws a PeersterError, or a ServerError whose details are already in the context's trailers. */
  call(path: string, requests: RequestBytes, context: CallContext): AsyncIterable<Uint8Array>;
  /** Terminates all calls on this route. */
  close(): void;
}

/** Credentials for calling a node in another process: a certificate directory, a bearer token, or both. */
export interface RouteCredentials {
  readonly tls?: string | undefined;
  readonly token?: string | undefined;
}

/**
 * Creates the methods of NodeService and of the health service. The health service reports on NodeService and
 * `otherServices` until `shutdownSignal` is aborted.
 */
export function createNodeMethods(
  service: ServiceHandlers<typeof NodeServiceDefinition>,
  shutdownSignal: AbortSignal,
  node?: Parameters<typeof createHealthService>[2],
  otherServices: readonly string[] = [],
): RpcMethod[] {
  const health = createHealthService([NodeServiceDefinition.fullName, ...otherServices], shutdownSignal, node);
  return [...bindService(NodeServiceDefinition, service), ...bindService(HealthDefinition, health)];
}

/**
 * Creates NodeService and health methods that forward each call to the route that `routeFor` selects. If `routeFor`
 * throws, the call fails with that error.
 */
export function createRoutedMethods(
  routeFor: (path: string, call: CallContext) => Pick<NodeRoute, 'call'>,
): RpcMethod[] {
  return [...listMethodInfos(NodeServiceDefinition), ...listMethodInfos(HealthDefinition)].map((shape) => ({
    ...shape,
    call: (requests, context) => routeFor(shape.path, context).call(shape.path, requests, context),
  }));
}

/** Metadata key that names the node to which a call is addressed. */
export const NODE_METADATA_KEY = 'peerster-node';
/** Metadata key that names the network of a call. It is optional if the server has only one network. */
export const NETWORK_METADATA_KEY = 'peerster-network';

/** Returns the decoded name of the node to which a call is addressed, or undefined if the call names no node. */
export function readNodeName({ metadata }: CallContext): string | undefined {
  const encoded = metadata.get(NODE_METADATA_KEY);
  return encoded && decodePercentEncoding(encoded);
}

/** A route to a node in this process. */
export class LocalNodeRoute implements NodeRoute {
  private readonly closeController = new AbortController();
  private readonly methods: ReadonlyMap<string, RpcMethod>;

  /**
   * @param closing Signal that is aborted when the node closes.
   * @param serve Creates the node's methods, which must stop when the given signal is aborted.
   * @param createError Creates the error with which the pending calls fail when the route closes.
   */
  constructor(
    closing: AbortSignal,
    serve: (shutdownSignal: AbortSignal) => readonly RpcMethod[],
    private readonly createError = closedError,
  ) {
    const shutdownSignal = this.closeController.signal;
    setMaxListeners(0, shutdownSignal); // Every waiting call may add a listener, so disable the listener limit.
    this.methods = new Map(serve(shutdownSignal).map((method) => [method.path, method]));
    // A route lasts only as long as its node. A restarted node gets a new route.
    const close = (): void => this.close();
    closing.addEventListener('abort', close);
    // The `signal` option of `addEventListener` would leak, because Node.js can garbage collect its removal callback.
    shutdownSignal.addEventListener('abort', () => closing.removeEventListener('abort', close));
  }

  call(path: string, requests: RequestBytes, context: CallContext): AsyncIterable<Uint8Array> {
    return (this.methods.get(path) as RpcMethod).call(requests, context);
  }

  close(): void {
    this.closeController.abort(this.createError());
  }
}

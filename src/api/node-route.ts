// Where calls for a node go. A server of networks, and a node that may be replaced, answer for nodes that are elsewhere: in this process, or behind a port.
import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc-common';
import { HealthDefinition } from '../gen/grpc/health/v1/health.js';
import { NodeServiceDefinition } from '../gen/peerster/v1/node.js';
import { healthService } from './health-service.js';
import { type Handlers, type Method, methodsOf, type RequestBytes, shapesOf } from './method.js';
import { closedError } from './status.js';

/** A route to the API of one node. Methods are named by their paths, and messages are bytes. */
export interface NodeRoute {
  /** Throws ServerErrors whose details are in the context's trailer already, and PeersterErrors. */
  call(path: string, requests: RequestBytes, context: CallContext): AsyncIterable<Uint8Array>;
  /** Ends all calls. */
  close(): void;
}

/** How a node in another process is called where it asks who calls: a directory of certificates, a token. */
export interface RouteCredentials {
  readonly tls?: string | undefined;
  readonly token?: string | undefined;
}

/** NodeService, and grpc.health.v1 of it and of `others`, until `ending` is aborted. */
export function nodeMethods(
  service: Handlers<typeof NodeServiceDefinition>,
  ending: AbortSignal,
  node?: Parameters<typeof healthService>[2],
  others: readonly string[] = [],
): Method[] {
  const health = healthService([NodeServiceDefinition.fullName, ...others], ending, node);
  return [...methodsOf(NodeServiceDefinition, service), ...methodsOf(HealthDefinition, health)];
}

/** All methods of a node, its health included. `routeFor`: returns where a call goes, or throws what its caller gets. */
export function routedMethods(routeFor: (path: string, call: CallContext) => Pick<NodeRoute, 'call'>): Method[] {
  return [...shapesOf(NodeServiceDefinition), ...shapesOf(HealthDefinition)].map((shape) => ({
    ...shape,
    call: (requests, context) => routeFor(shape.path, context).call(shape.path, requests, context),
  }));
}

/** Metadata with the node of a call. */
export const NODE_METADATA = 'peerster-node';

/** A route to a node whose API is served in this process. */
export class LocalNodeRoute implements NodeRoute {
  private readonly closeController = new AbortController();
  private readonly methods: ReadonlyMap<string, Method>;

  /** `closing`: aborted when the node ends. `serve`: makes its methods, which work until `ending`. */
  constructor(closing: AbortSignal, serve: (ending: AbortSignal) => readonly Method[]) {
    const ending = this.closeController.signal;
    setMaxListeners(0, ending); // each call that waits may listen
    this.methods = new Map(serve(ending).map((method) => [method.path, method]));
    closing.addEventListener('abort', () => this.close(), { once: true, signal: ending }); // a node that restarts gets a new route
  }

  call(path: string, requests: RequestBytes, context: CallContext): AsyncIterable<Uint8Array> {
    return (this.methods.get(path) as Method).call(requests, context);
  }

  close(): void {
    this.closeController.abort(closedError());
  }
}

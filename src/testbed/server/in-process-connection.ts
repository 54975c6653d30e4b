// An in-process connection for the TypeScript client. It uses no port, but has the same methods, messages, errors and
// cancellation behavior as a gRPC connection.
import { type CallContext, ClientError, ServerError } from 'nice-grpc-common';
import type { ServerConnection } from '../../../clients/typescript/src/connect.js';
import { fromGrpcError } from '../../../clients/typescript/src/errors.js';
import { createLazyConnection } from '../../../clients/typescript/src/lazy-connection.js';
import { createCallContext } from '../../api/call-context.js';
import { createServiceClient, type RpcMethod } from '../../api/rpc-method.js';
import { type NodeServiceClient, NodeServiceDefinition } from '../../gen/peerster/v1/node.js';
import { type NetworkServiceClient, NetworkServiceDefinition } from '../../gen/peerster/v1alpha/network.js';
import { NetworkRegistry } from './network-registry.js';
import { createInProcessApi } from './network-service.js';

/** Returns a connection that hosts emulated networks in this process. Closing the connection closes the networks. */
export function connectInProcess(): ServerConnection {
  return createLazyConnection('', async () => connectToRegistry(createRegistry()));
}

function createRegistry(): NetworkRegistry {
  return new NetworkRegistry({
    allowsPrograms: false,
    // Custom strategies are safe here, because they come from the program that owns this process.
    allowsStrategies: true,
    advice: 'start a server with startNetwork from peerster/testing',
  });
}

/** Returns a connection to the networks of a registry. Closing the connection closes the networks. */
export function connectToRegistry(networks: NetworkRegistry): ServerConnection {
  const methods = createInProcessApi(networks);
  return {
    address: '',
    networks: createServiceClient(NetworkServiceDefinition, createTransport(methods)) as NetworkServiceClient,
    node: ({ node = '', network = '' }) => {
      const headers = { 'peerster-node': encodeURIComponent(node), 'peerster-network': encodeURIComponent(network) };
      return createServiceClient(NodeServiceDefinition, createTransport(methods, headers)) as NodeServiceClient;
    },
    close: () => networks.close(),
  };
}

/** Returns a transport that calls `methods` with gRPC's error and cancellation behavior, and sends `headers`. */
function createTransport(
  methods: ReadonlyMap<string, RpcMethod>,
  headers: Readonly<Record<string, string>> = {},
): Parameters<typeof createServiceClient>[1] {
  return async function* call(path, requests, options) {
    const { signal } = options;
    signal?.throwIfAborted();
    const controller = new AbortController(); // Cancels the handler when the consumer stops reading.
    const context = createCallContext({
      headers: Object.entries(headers),
      signal: signal === undefined ? controller.signal : AbortSignal.any([signal, controller.signal]),
    });
    for (const [key, values] of options.metadata ?? [])
      if (!context.metadata.has(key)) context.metadata.set(key, values);
    try {
      yield* (methods.get(path) as RpcMethod).call(requests, context);
    } catch (error) {
      throw signal?.aborted === true ? signal.reason : await toClientError(error, path, context);
    } finally {
      controller.abort();
      options.onTrailer?.(context.trailer);
    }
  };
}

async function toClientError(error: unknown, path: string, { trailer }: CallContext): Promise<unknown> {
  return error instanceof ServerError
    ? fromGrpcError(new ClientError(path, error.code, error.details), trailer)
    : error;
}

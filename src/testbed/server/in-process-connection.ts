// An in-process connection for the TypeScript client. It uses no port, but has the same methods, messages, errors and
// cancellation behavior as a gRPC connection.
import { type CallContext, ClientError, ServerError } from 'nice-grpc-common';
import type { ServerConnection } from '../../../clients/typescript/src/connect.js';
import { fromGrpcError } from '../../../clients/typescript/src/errors.js';
import { createLazyConnection } from '../../../clients/typescript/src/lazy-connection.js';
import { WATCH_METADATA_KEY } from '../../../clients/typescript/src/watch-metadata.js';
import { createCallContext } from '../../api/call-context.js';
import { createServiceClient, type RpcMethod } from '../../api/rpc-method.js';
import { type NodeServiceClient, NodeServiceDefinition } from '../../gen/peerster/v1/node.js';
import { type NetworkServiceClient, NetworkServiceDefinition } from '../../gen/peerster/v1alpha/network.js';
import { Waiter } from '../../node/control/change-notifier.js';
import { NetworkRegistry } from './network-registry.js';
import { createInProcessApi } from './network-service.js';

/** Maximum size of the responses that a watch has received but not read. It stands in for gRPC's flow control window. */
const MAX_READ_AHEAD_BYTES = 1 << 20;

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
      const method = methods.get(path) as RpcMethod;
      const responses = method.call(requests, context);
      yield* method.responseStream && context.metadata.has(WATCH_METADATA_KEY)
        ? readAhead(responses, context.signal)
        : responses;
    } catch (error) {
      throw signal?.aborted === true ? signal.reason : await toClientError(error, path, context);
    } finally {
      controller.abort();
      options.onTrailer?.(context.trailer);
    }
  };
}

/**
 * Receives responses before the consumer asks for them, as gRPC does, so that they outlast their node. Stops receiving
 * when `signal` is aborted.
 */
async function* readAhead(responses: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const queue: Uint8Array[] = [];
  const [arrival, capacity] = [new Waiter(), new Waiter()];
  let queuedBytes = 0;
  let hasEnded = false;
  signal.addEventListener('abort', () => capacity.wake(), { once: true });
  const receive = async (): Promise<void> => {
    for await (const response of responses) {
      queue.push(response);
      queuedBytes += response.length;
      arrival.wake();
      while (queuedBytes >= MAX_READ_AHEAD_BYTES && !signal.aborted) await capacity.wait();
      if (signal.aborted) return;
    }
  };
  const received = receive().finally(() => {
    hasEnded = true;
    arrival.wake();
  });
  received.catch(() => {}); // The consumer receives the error after the queued responses.
  while (!signal.aborted && (queue.length > 0 || !hasEnded)) {
    const response = queue.shift();
    if (response === undefined) await arrival.wait();
    else {
      queuedBytes -= response.length;
      capacity.wake();
      yield response;
    }
  }
  await received;
}

async function toClientError(error: unknown, path: string, { trailer }: CallContext): Promise<unknown> {
  return error instanceof ServerError
    ? fromGrpcError(new ClientError(path, error.code, error.details), trailer)
    : error;
}

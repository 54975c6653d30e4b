// The API in this process without a port, for the TypeScript client: the same methods, messages, errors and signals.
import { type CallContext, ClientError, ServerError } from 'nice-grpc-common';
import type { ServerConnection } from '../../../clients/typescript/src/connect.js';
import { fromGrpcError } from '../../../clients/typescript/src/errors.js';
import { createLazyConnection } from '../../../clients/typescript/src/lazy-connection.js';
import { createCallContext } from '../../api/call-context.js';
import { clientOf, type Method } from '../../api/method.js';
import { type NodeServiceClient, NodeServiceDefinition } from '../../gen/peerster/v1/node.js';
import { type NetworkServiceClient, NetworkServiceDefinition } from '../../gen/peerster/v1alpha/network.js';
import { localApiOf } from './network-service.js';
import { Networks } from './networks.js';

/** A connection to emulated networks of this process, which end with it. */
export function connectLocally(): ServerConnection {
  return createLazyConnection('', async () => openLocally());
}

function openLocally(): ServerConnection {
  const networks = new Networks({
    allowsPrograms: false,
    allowsStrategies: true, // they are of whoever runs this process
    advice: 'start a server with startNetwork from peerster/testing',
  });
  const methods = localApiOf(networks);
  return {
    address: '',
    networks: clientOf(NetworkServiceDefinition, callTo(methods)) as NetworkServiceClient,
    node: ({ node = '', network = '' }) => {
      const headers = { 'peerster-node': encodeURIComponent(node), 'peerster-network': encodeURIComponent(network) };
      return clientOf(NodeServiceDefinition, callTo(methods, headers)) as NodeServiceClient;
    },
    close: () => networks.close(),
  };
}

/** Calls methods as gRPC does, with the same errors and signals. `headers`: metadata of every call. */
function callTo(
  methods: ReadonlyMap<string, Method>,
  headers: Readonly<Record<string, string>> = {},
): Parameters<typeof clientOf>[1] {
  return async function* call(path, requests, { signal }) {
    signal?.throwIfAborted();
    const left = new AbortController(); // the method ends with its reader
    const context = createCallContext({
      headers: Object.entries(headers),
      signal: signal === undefined ? left.signal : AbortSignal.any([signal, left.signal]),
    });
    try {
      yield* (methods.get(path) as Method).call(requests, context);
    } catch (error) {
      throw signal?.aborted === true ? signal.reason : await explain(error, path, context);
    } finally {
      left.abort();
    }
  };
}

async function explain(error: unknown, path: string, { trailer }: CallContext): Promise<unknown> {
  return error instanceof ServerError
    ? fromGrpcError(new ClientError(path, error.code, error.details), trailer)
    : error;
}

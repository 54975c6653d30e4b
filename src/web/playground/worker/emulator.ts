// The server side of the playground. It runs the testbed's API handlers in a web worker and receives calls through
// message ports (see ../ports.ts).

import { type CallContext, ServerError, Status } from 'nice-grpc-common';
import { createCallContext } from '../../../api/call-context.js';
import type { RpcMethod } from '../../../api/rpc-method.js';
import { NetworkRegistry } from '../../../testbed/server/network-registry.js';
import { createInProcessApi } from '../../../testbed/server/network-service.js';
import { type CallFailure, type Port, type PortCall, readStreamFromPort, writeStreamToPort } from '../ports.js';

/** Starts serving the API for emulated networks and their nodes. Call this in a web worker. */
export function startEmulator(page: Pick<Port, 'addEventListener'>): void {
  const networks = new NetworkRegistry({ allowsPrograms: false, advice: 'run the file with "peerster network run"' });
  serveCalls(
    page,
    createInProcessApi(networks, { onInternalError: (message, error) => console.error(message, error) }),
  );
}

/** Dispatches each `PortCall` that arrives on `page` to its method and writes the responses to the call's port. */
export function serveCalls(page: Pick<Port, 'addEventListener'>, methods: ReadonlyMap<string, RpcMethod>): void {
  page.addEventListener('message', ({ data }) => {
    const call = data as PortCall;
    handleCall(call, methods.get(call.path) as RpcMethod);
  });
}

function handleCall({ headers, timeout, request, responses }: PortCall, method: RpcMethod): void {
  const canceled = new AbortController();
  const context = createCallContext({ headers, timeout, signal: canceled.signal });
  const requests =
    request instanceof Uint8Array
      ? request
      : readStreamFromPort(request, canceled.signal, () => new Error('the request stream failed on the client'));
  writeStreamToPort(responses, {
    messages: method.call(requests, context),
    toFailure: (error) => toFailure(error, context),
    onLeave: () => canceled.abort(),
  });
}

function toFailure(error: unknown, { trailer }: CallContext): CallFailure {
  if (!(error instanceof ServerError)) return { code: Status.INTERNAL, message: String(error), status: undefined };
  const status = trailer.get('grpc-status-details-bin');
  return { code: error.code, message: error.details, status: status instanceof Uint8Array ? status : undefined };
}

// A Connect transport that sends RPCs to the emulator worker. ports.ts defines the message protocol, and
// worker/emulator.ts implements the server side.

import {
  type DescMessage,
  type DescMethodStreaming,
  type DescMethodUnary,
  fromBinary,
  toBinary,
} from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import {
  Code,
  ConnectError,
  createContextValues,
  type StreamRequest,
  type StreamResponse,
  type Transport,
  type UnaryRequest,
  type UnaryResponse,
} from '@connectrpc/connect';
import { createMethodUrl, runStreamingCall, runUnaryCall } from '@connectrpc/connect/protocol';
import { findTrailerError } from '@connectrpc/connect/protocol-grpc';
import { type CallFailure, type PortCall, readStreamFromPort, writeStreamToPort } from './ports.js';

/** A worker or message port that accepts calls. */
interface CallReceiver {
  postMessage(call: PortCall, transfer: MessagePort[]): void;
}

/** Connect transport for the emulator worker. Supports unary calls and streaming in both directions. */
export class WorkerTransport implements Transport {
  /** @param workerFailed Aborted with a ConnectError if the worker fails, which cancels all calls. */
  constructor(
    private readonly worker: CallReceiver,
    private readonly workerFailed: AbortSignal,
  ) {}

  unary: Transport['unary'] = (method, signal, timeout, headers, message, contextValues) =>
    runUnaryCall({
      ...this.callOptions(signal, timeout),
      req: {
        stream: false,
        method,
        message,
        ...describeCall(method, headers),
        contextValues: contextValues ?? createContextValues(),
      },
      next: (request) => this.callUnary(request, timeout),
    });

  stream: Transport['stream'] = (method, signal, timeout, headers, message, contextValues) =>
    runStreamingCall({
      ...this.callOptions(signal, timeout),
      req: {
        stream: true,
        method,
        message,
        ...describeCall(method, headers),
        contextValues: contextValues ?? createContextValues(),
      },
      next: (request) => this.callStream(request, timeout),
    });

  private callOptions(
    signal: AbortSignal | undefined,
    timeout: number | undefined,
  ): { signal: AbortSignal; timeoutMs?: number } {
    const ending = signal === undefined ? this.workerFailed : AbortSignal.any([signal, this.workerFailed]);
    return { signal: ending, ...(timeout !== undefined && timeout > 0 && { timeoutMs: timeout }) };
  }

  private async callUnary<I extends DescMessage, O extends DescMessage>(
    request: UnaryRequest<I, O>,
    timeout: number | undefined,
  ): Promise<UnaryResponse<I, O>> {
    const { method, service, message } = request;
    for await (const response of this.call(request, toBinary(method.input, message), timeout))
      return {
        stream: false,
        service,
        method,
        header: new Headers(),
        trailer: new Headers(),
        message: fromBinary(method.output, response),
      };
    throw new ConnectError('the emulator returned no response', Code.Internal);
  }

  private async callStream<I extends DescMessage, O extends DescMessage>(
    request: StreamRequest<I, O>,
    timeout: number | undefined,
  ): Promise<StreamResponse<I, O>> {
    const { method, service, message } = request;
    const requests = map(message, (each) => toBinary(method.input, each));
    const failed = new AbortController();
    const sent =
      method.methodKind === 'server_streaming'
        ? ((await requests.next()).value as Uint8Array)
        : sendStream(failIfAborted(requests, request.signal), failed);
    const ending = { ...request, signal: AbortSignal.any([request.signal, failed.signal]) };
    const responses = map(this.call(ending, sent, timeout), (response) => fromBinary(method.output, response));
    return { stream: true, service, method, header: new Headers(), trailer: new Headers(), message: responses };
  }

  /** Sends a call to the worker and returns its encoded responses. */
  private call(
    { url, header, signal }: UnaryRequest | StreamRequest,
    request: Uint8Array | MessagePort,
    timeout: number | undefined,
  ): AsyncIterable<Uint8Array> {
    const { port1, port2 } = new MessageChannel();
    const call: PortCall = { path: url, headers: [...header], timeout, request, responses: port2 };
    this.worker.postMessage(call, request instanceof Uint8Array ? [port2] : [port2, request]);
    return readStreamFromPort(port1, signal, (failure) => toConnectError(failure as CallFailure));
  }
}

function describeCall<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O> | DescMethodStreaming<I, O>,
  headers: HeadersInit | undefined,
): Pick<UnaryRequest<I, O>, 'service' | 'requestMethod' | 'url' | 'header'> {
  return {
    service: method.parent,
    requestMethod: 'POST',
    url: createMethodUrl('', method),
    header: new Headers(headers),
  };
}

/**
 * Serves a request stream and returns the port from which the worker reads it. Aborts `failed` if the stream throws.
 */
function sendStream(requests: AsyncIterable<Uint8Array>, failed: AbortController): MessagePort {
  const { port1, port2 } = new MessageChannel();
  writeStreamToPort(port1, { messages: requests, toFailure: (error) => failed.abort(error), onLeave: () => {} });
  return port2;
}

/**
 * Throws at the end of the stream if the call was canceled, so that a partial upload is not mistaken for a complete
 * file.
 */
async function* failIfAborted(requests: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  yield* requests;
  signal.throwIfAborted();
}

/** Converts a failure to the same ConnectError that an HTTP transport would produce, including the error details. */
function toConnectError({ code, message, status }: CallFailure): ConnectError {
  const trailer = new Headers({ 'grpc-status': String(code), 'grpc-message': encodeURIComponent(message) });
  if (status !== undefined) trailer.set('grpc-status-details-bin', base64Encode(status));
  // The cast is safe because a failure always has a nonzero status code.
  return findTrailerError(trailer) as ConnectError;
}

async function* map<In, Out>(items: AsyncIterable<In>, transform: (item: In) => Out): AsyncGenerator<Out, void> {
  for await (const item of items) yield transform(item);
}

// A transport-independent representation of RPC methods, shared by gRPC, the HTTP gateway and in-process clients.
//
// An `RpcMethod` takes and returns encoded messages. `bindService` creates methods from handlers, which are plain
// functions on decoded messages. `instrumentMethod` adds call metrics and converts exceptions to gRPC statuses.

import { type CallContext, type CallOptions, Status } from 'nice-grpc-common';
import { invalidRequest } from '../core/protocol/errors.js';
import type { LimitMonitor } from '../node/limit-monitor.js';
import { emitWarning, type InternalErrorHandler, toServerError } from './status.js';

/** An encoded request, or a stream of encoded requests for a client-streaming method. */
export type RequestBytes = Uint8Array | AsyncIterable<Uint8Array>;

/** The path of a method, and whether its requests and responses are streamed. */
export interface RpcMethodInfo {
  /** Method path, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

/** An RPC method that operates on encoded messages. A unary method yields exactly one response. */
export interface RpcMethod extends RpcMethodInfo {
  readonly call: (requests: RequestBytes, context: CallContext) => AsyncIterable<Uint8Array>;
}

/** Returns the only response of a unary call. The stream is read to its end so that the trailers are complete. */
export async function readUnaryResponse<Item>(responses: AsyncIterable<Item>): Promise<Item> {
  let response: Item | undefined;
  for await (const each of responses) response = each;
  return response as Item;
}

interface MethodDefinition {
  readonly name: string;
  readonly requestType: unknown;
  readonly requestStream: boolean;
  readonly responseType: unknown;
  readonly responseStream: boolean;
}

/** A service definition generated from a `.proto` file. */
interface ServiceDefinition {
  readonly fullName: string;
  readonly methods: Readonly<Record<string, MethodDefinition>>;
}

type MessageOf<Type> = Type extends { decode(input: Uint8Array): infer Message } ? Message : never;
type RequestOf<Method extends MethodDefinition> = Method['requestStream'] extends true
  ? AsyncIterable<MessageOf<Method['requestType']>>
  : MessageOf<Method['requestType']>;
/** The return type of a handler. Streams may yield encoded bytes, so that a broadcast response is encoded only once. */
type ResponseOf<Method extends MethodDefinition> = Method['responseStream'] extends true
  ? AsyncIterable<MessageOf<Method['responseType']> | Uint8Array>
  : MessageOf<Method['responseType']> | Promise<MessageOf<Method['responseType']>>;

/** The handlers that implement the methods of a service. Handlers report failures by throwing a PeersterError. */
export type ServiceHandlers<Service extends ServiceDefinition> = {
  readonly [Name in keyof Service['methods']]: (
    request: RequestOf<Service['methods'][Name]>,
    call: CallContext,
  ) => ResponseOf<Service['methods'][Name]>;
};

/** Returns the path and the streaming flags of each method of a service. */
export function listMethodInfos({ fullName, methods }: ServiceDefinition): RpcMethodInfo[] {
  return Object.values(methods).map(({ name, requestStream, responseStream }) => ({
    path: `/${fullName}/${name}`,
    requestStream,
    responseStream,
  }));
}

/** Creates the methods of a service from its definition and its handlers. */
export function bindService<Service extends ServiceDefinition>(
  service: Service,
  handlers: ServiceHandlers<Service>,
): RpcMethod[] {
  const shapes = listMethodInfos(service);
  return Object.entries(service.methods).map(([key, definition], index) =>
    toMethod(shapes[index] as RpcMethodInfo, definition, (request, call) => handlers[key]?.(request as never, call)),
  );
}

/** The generated codec of a protobuf message type. */
interface MessageType {
  fromPartial(message: unknown): unknown;
  decode(bytes: Uint8Array): unknown;
  encode(message: unknown): { finish(): Uint8Array };
}

function toMethod(
  shape: RpcMethodInfo,
  { requestType, responseType }: MethodDefinition,
  handle: (request: unknown, call: CallContext) => unknown,
): RpcMethod {
  const decode = (bytes: Uint8Array): unknown => decodeRequest(requestType as MessageType, bytes);
  const encode = (response: unknown): Uint8Array =>
    response instanceof Uint8Array ? response : (responseType as MessageType).encode(response).finish();
  return {
    ...shape,
    async *call(requests, call) {
      const response = handle(requests instanceof Uint8Array ? decode(requests) : mapStream(requests, decode), call);
      if (!shape.responseStream) yield encode(await response);
      else for await (const each of response as AsyncIterable<unknown>) yield encode(each);
    },
  };
}

/** Decodes a request. Throws INVALID_REQUEST if it is malformed. */
export function decodeRequest<Request>(type: { decode(bytes: Uint8Array): Request }, bytes: Uint8Array): Request {
  try {
    return type.decode(bytes);
  } catch (error) {
    throw invalidRequest(`cannot decode the request message: ${(error as Error).message}`);
  }
}

export async function* mapStream<In, Out>(
  items: AsyncIterable<In>,
  convert: (item: In) => Out,
): AsyncGenerator<Out, void> {
  for await (const item of items) yield convert(item);
}

/**
 * Creates a client with the same interface as a nice-grpc client, including support for partial request messages. The
 * client passes encoded requests to `call`.
 */
export function createServiceClient(
  { fullName, methods }: ServiceDefinition,
  call: (path: string, requests: RequestBytes, options: CallOptions) => AsyncIterable<Uint8Array>,
): object {
  const calls = Object.entries(methods).map(([key, definition]) => {
    const [requestType, responseType] = [definition.requestType, definition.responseType] as [MessageType, MessageType];
    const encode = (request: unknown): Uint8Array => requestType.encode(requestType.fromPartial(request)).finish();
    const start = (request: unknown, options: CallOptions = {}): AsyncGenerator<unknown, void> => {
      const requests = definition.requestStream
        ? mapStream(request as AsyncIterable<unknown>, encode)
        : encode(request);
      return mapStream(call(`/${fullName}/${definition.name}`, requests, options), (bytes) =>
        responseType.decode(bytes),
      );
    };
    return [
      key,
      definition.responseStream ? start : (...args: Parameters<typeof start>) => readUnaryResponse(start(...args)),
    ];
  });
  return Object.fromEntries(calls);
}

/** Observes API calls on all transports, for example to record metrics. */
export interface CallObserver {
  /** Registers a method when the server starts. */
  add(method: RpcMethodInfo): void;
  /** Records the start of a call. Returns a function to call exactly once, with the final status. */
  begin(method: RpcMethodInfo): (status: Status) => void;
}

export interface InstrumentationOptions {
  /** Callback for exceptions that are not a `PeersterError`. The client receives the status INTERNAL. */
  readonly onInternalError?: InternalErrorHandler | undefined;
  /** Observer that is notified of every call. */
  readonly calls?: CallObserver | undefined;
  /** Monitor that logs and counts the calls that exceed a limit. */
  readonly limits?: LimitMonitor | undefined;
}

/**
 * Wraps a method to report its calls to the observer and to convert its exceptions to gRPC statuses, with error details
 * in the trailers.
 */
export function instrumentMethod(
  method: RpcMethod,
  { onInternalError = emitWarning, calls, limits }: InstrumentationOptions,
): RpcMethod {
  calls?.add(method);
  return {
    ...method,
    async *call(requests, context) {
      const end = calls?.begin(method);
      // The call is reported as canceled if the consumer stops iterating before the stream ends.
      let status = Status.CANCELLED;
      try {
        for await (const response of method.call(requests, context)) yield response;
        if (!context.signal.aborted) status = Status.OK;
      } catch (error) {
        limits?.recordError(error);
        const serverError = toServerError(error, context, onInternalError);
        status = serverError.code;
        throw serverError;
      } finally {
        end?.(status);
      }
    },
  };
}

/** Returns the method name in a gRPC path such as `/peerster.v1.NodeService/SendMessage`. */
export function methodName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

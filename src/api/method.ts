// The methods of an API, one list for whoever calls: gRPC clients, browsers, `curl`, this process. A method takes and returns encoded messages. Behind it
// stands a handler, a plain function of the decoded ones; what that throws becomes a status here, and the call is counted here.
import { type CallContext, type CallOptions, Status } from 'nice-grpc-common';
import { invalidRequest } from '../core/protocol/errors.js';
import { answerError, emitWarning, type OnInternalError } from './status.js';

/** The request of a call, or a stream of them. */
export type RequestBytes = Uint8Array | AsyncIterable<Uint8Array>;

export interface MethodShape {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

/** A method of the API. Whoever wants its only response takes `single` of them. */
export interface Method extends MethodShape {
  readonly call: (requests: RequestBytes, context: CallContext) => AsyncIterable<Uint8Array>;
}

/** The response of a method that has no stream of them. It is read to its end, which the trailer follows. */
export async function single<Item>(responses: AsyncIterable<Item>): Promise<Item> {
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

/** A service as it is generated from its `.proto`. */
interface ServiceDefinition {
  readonly fullName: string;
  readonly methods: Readonly<Record<string, MethodDefinition>>;
}

type MessageOf<Type> = Type extends { decode(input: Uint8Array): infer Message } ? Message : never;
type RequestOf<Method extends MethodDefinition> = Method['requestStream'] extends true
  ? AsyncIterable<MessageOf<Method['requestType']>>
  : MessageOf<Method['requestType']>;
/** An item of a stream may be encoded already: one that goes to many readers is encoded once. */
type ResponseOf<Method extends MethodDefinition> = Method['responseStream'] extends true
  ? AsyncIterable<MessageOf<Method['responseType']> | Uint8Array>
  : MessageOf<Method['responseType']> | Promise<MessageOf<Method['responseType']>>;

/** What carries out the methods of a service. Handlers throw PeersterErrors. */
export type Handlers<Service extends ServiceDefinition> = {
  readonly [Name in keyof Service['methods']]: (
    request: RequestOf<Service['methods'][Name]>,
    call: CallContext,
  ) => ResponseOf<Service['methods'][Name]>;
};

/** The shapes of a service's methods. */
export function shapesOf({ fullName, methods }: ServiceDefinition): MethodShape[] {
  return Object.values(methods).map(({ name, requestStream, responseStream }) => ({
    path: `/${fullName}/${name}`,
    requestStream,
    responseStream,
  }));
}

/** The methods of a service with their handlers. */
export function methodsOf<Service extends ServiceDefinition>(service: Service, handlers: Handlers<Service>): Method[] {
  const shapes = shapesOf(service);
  return Object.entries(service.methods).map(([key, definition], index) =>
    toMethod(shapes[index] as MethodShape, definition, (request, call) => handlers[key]?.(request as never, call)),
  );
}

/** What is generated for a message. */
interface MessageType {
  fromPartial(message: unknown): unknown;
  decode(bytes: Uint8Array): unknown;
  encode(message: unknown): { finish(): Uint8Array };
}

function toMethod(
  shape: MethodShape,
  { requestType, responseType }: MethodDefinition,
  handle: (request: unknown, call: CallContext) => unknown,
): Method {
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

function decodeRequest(type: MessageType, bytes: Uint8Array): unknown {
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

/** A client of a service, used as that of gRPC: it takes messages or parts of them. `call`: where its calls go. */
export function clientOf(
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
    return [key, definition.responseStream ? start : (...given: Parameters<typeof start>) => single(start(...given))];
  });
  return Object.fromEntries(calls);
}

/** Counts the calls of an API, however they come. */
export interface CallObserver {
  /** A method is served. */
  add(method: MethodShape): void;
  /** A call begins. Returns what is to be called once with its status, when it ends. */
  begin(method: MethodShape): (status: Status) => void;
}

export interface AnswerOptions {
  /** Called with what a method threw that is no `PeersterError`; the caller gets INTERNAL. */
  readonly onInternalError?: OnInternalError | undefined;
  /** Called for each call. */
  readonly calls?: CallObserver | undefined;
}

/** A method as its callers have it: its calls are counted, and what it throws becomes a status with its details in the trailer. */
export function answered(method: Method, { onInternalError = emitWarning, calls }: AnswerOptions): Method {
  calls?.add(method);
  return {
    ...method,
    async *call(requests, context) {
      const end = calls?.begin(method);
      let status = Status.CANCELLED; // the reader may leave at any response
      try {
        for await (const response of method.call(requests, context)) yield response;
        if (!context.signal.aborted) status = Status.OK;
      } catch (error) {
        const answer = answerError(error, context, onInternalError);
        status = answer.code;
        throw answer;
      } finally {
        end?.(status);
      }
    },
  };
}

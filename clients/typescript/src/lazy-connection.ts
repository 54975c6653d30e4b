// Connections that open on first use, so that a program that only emulates networks never loads gRPC. A lazy
// connection also tracks its calls and cancels them when it is closed.

import { type CallOptions, Metadata, Status } from 'nice-grpc-common';
import {
  NodeServiceDefinition,
  SendMessageRequest,
  type SendMessageResponse,
} from '../../../src/gen/peerster/v1/node.js';
import { NetworkServiceDefinition } from '../../../src/gen/peerster/v1alpha/network.js';
import type { ServerConnection } from './connect.js';
import { CLIENT_CLOSED, explainTimeout, PeersterError, requireRealNextTick } from './errors.js';
import { handlerContext, type Invocation, reportState, runningLoops } from './handler-calls.js';
import { type LoadedCredentials, prepareCredentialVariables } from './node-variables.js';
import { requireWellFormed } from './options.js';
import { WATCH_METADATA_KEY, WATCH_READY_TRAILER_KEY } from './watch-metadata.js';

const SEND_MESSAGE_PATH = `/${NodeServiceDefinition.fullName}/SendMessage`;
/** Abort reason of every finished call. Without a reason, `abort` would capture a stack trace for each call. */
const CALL_ENDED = new DOMException('the call has ended', 'AbortError');

/**
 * Returns a lazy connection to a node or a network server at `host:port`. Unset credentials come from the environment.
 */
export function connectLazily(
  address: string,
  credentials: LoadedCredentials = {},
  monitor?: ServerConnection['monitor'],
): ServerConnection {
  let resolved = credentials;
  const connection = createLazyConnection(
    address,
    async () => {
      const { connectToServer, withEnvironment } = await import('./connect.js');
      resolved = withEnvironment(credentials);
      return connectToServer(address, resolved);
    },
    monitor,
  );
  return { ...connection, credentials: () => resolved, credentialVariables: prepareCredentialVariables(credentials) };
}

/** Returns a connection that calls `connect` on first use. */
export function createLazyConnection(
  address: string,
  connect: () => Promise<ServerConnection>,
  monitor?: ServerConnection['monitor'],
): ServerConnection {
  const open = once(connect);
  const calls = new ActiveCalls(monitor);
  const findHandler = () => handlerContext.getStore()?.(networks);
  const findLoops = () => [...runningLoops].filter((loop) => loop.networks === networks);
  const networks: ServerConnection['networks'] = createLazyClient(
    NetworkServiceDefinition,
    { calls, findHandler, findLoops },
    async () => (await open()).networks,
  );
  return {
    address,
    networks,
    closed: calls.closing.signal,
    restartListeners: new Set(),
    realTime: { isUsed: false },
    monitor,
    node: (target) =>
      createLazyClient(NodeServiceDefinition, { calls, findHandler, findLoops, node: target.node }, async () => {
        requireWellFormed(target.node, 'node name');
        return (await open()).node(target);
      }),
    close: async () => {
      calls.close();
      // Ignore a failure to connect. The calls that needed the connection have already reported it.
      const connection = await open().catch(() => undefined);
      await connection?.close();
    },
  };
}

interface ServiceDefinition {
  readonly fullName: string;
  readonly methods: Readonly<Record<string, MethodDefinition>>;
}
interface MethodDefinition {
  readonly name: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly requestType: { fromPartial(message: never): unknown; encode(message: never): { finish(): Uint8Array } };
  readonly responseType: { decode(bytes: Uint8Array): unknown };
}
interface Route {
  readonly calls: ActiveCalls;
  /** Returns the event loop handler on whose behalf the current call is made, if any. */
  readonly findHandler: () => Invocation | undefined;
  /** Returns the running event loops of the connection. */
  readonly findLoops: () => readonly { flush(): Promise<void> }[];
  readonly node?: string | undefined;
}
type Method = (request: unknown, options?: CallOptions) => unknown;

/** Returns a client that calls `create` on first use and forwards every call to the result. */
function createLazyClient<Client extends object>(
  { fullName, methods }: ServiceDefinition,
  { calls, findHandler, findLoops, node = '' }: Route,
  create: () => Promise<Client>,
): Client {
  const client = once(create);
  const lazyMethods = Object.entries(methods).map(([key, definition]): [string, Method] => {
    const { name, requestStream, responseStream, requestType, responseType } = definition;
    const path = `/${fullName}/${name}`;
    const endsByItself = !requestStream && (!responseStream || name === 'DownloadFile' || name === 'SearchFiles');
    async function* stream(request: unknown, options: CallOptions = {}): AsyncGenerator {
      requireWellFormed(requestStream ? undefined : request);
      const handler = endsByItself ? findHandler() : undefined;
      if (handler === undefined) return yield* callDirectly(request, options);
      options.signal?.throwIfAborted();
      const bytes = requestType.encode(requestType.fromPartial(request as never) as never).finish();
      const watch = options.metadata?.get(WATCH_METADATA_KEY);
      const call = { method: path, node: encodeURIComponent(node), request: bytes, watch };
      const { responses, error, watchReady } = await handler.call(call, watch ? options.signal : undefined);
      if (watchReady) options.onTrailer?.(Metadata({ [WATCH_READY_TRAILER_KEY]: 'true' }));
      for (const response of responses) yield responseType.decode(response);
      if (error !== undefined) throw error;
      return undefined;
    }
    const callDirectly = (request: unknown, options: CallOptions = {}) =>
      calls.track(options, async function* start(trackedOptions) {
        for (const loop of findLoops()) await loop.flush();
        const method = ((await client()) as Readonly<Record<string, Method>>)[key] as Method;
        return responseStream
          ? yield* method(request, trackedOptions) as AsyncIterable<unknown>
          : method(request, trackedOptions);
      });
    const unary: Method = async (request, options) => {
      try {
        return (await stream(request, options).next()).value;
      } catch (error) {
        throw explainTimeout(error, path, options?.signal);
      }
    };
    const send: Method = (request, options) => {
      const call = () => unary(request, options) as Promise<SendMessageResponse>;
      const handler = options?.signal?.aborted ? undefined : findHandler();
      return handler?.send(node, SendMessageRequest.fromPartial(request as SendMessageRequest), call) ?? call();
    };
    if (path === SEND_MESSAGE_PATH) return [key, send];
    return [key, responseStream ? (endsByItself ? stream : callDirectly) : unary];
  });
  return Object.fromEntries(lazyMethods) as Client;
}

function once<T>(create: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => (result ??= create());
}

/**
 * The calls in progress on one connection. Closing a gRPC channel does not cancel its streams, which would keep their
 * readers and the process waiting.
 */
class ActiveCalls {
  readonly closing = new AbortController();
  private readonly controllers = new Set<AbortController>();

  constructor(private readonly findMonitor: ServerConnection['monitor']) {}

  /** Fails all current and future calls with the reason `CLIENT_CLOSED`. */
  close(): void {
    this.closing.abort(closedError());
    for (const call of this.controllers) call.abort();
  }

  /** Runs a call. `start` receives `options` with a signal that also aborts when the connection closes. */
  async *track(options: CallOptions, start: (options: CallOptions) => AsyncGenerator): AsyncGenerator {
    if (this.closing.signal.aborted) throw closedError();
    requireRealNextTick();
    const { signal } = options;
    const monitor = this.findMonitor?.();
    const call = new AbortController();
    this.controllers.add(call);
    const cancel = (): void => call.abort(signal?.reason);
    signal?.addEventListener('abort', cancel);
    if (signal?.aborted) cancel();
    const onTrailer = (trailer: Metadata): void => {
      reportState(trailer);
      options.onTrailer?.(trailer);
    };
    try {
      return yield* start({ ...options, onTrailer, signal: call.signal });
    } catch (error) {
      if (this.closing.signal.aborted) throw closedError();
      if (signal?.aborted) throw error instanceof PeersterError ? error : signal.reason;
      throw monitor === undefined ? error : await monitor.explain(error);
    } finally {
      this.controllers.delete(call);
      // The `signal` option of `addEventListener` would leak, because Node.js can garbage collect its removal callback.
      signal?.removeEventListener('abort', cancel);
      call.abort(CALL_ENDED);
    }
  }
}

function closedError(): PeersterError {
  return new PeersterError(Status.CANCELLED, CLIENT_CLOSED, 'the client is closed');
}

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { logVerbosity, ServerInterceptingCall, type ServerInterceptor, setLogVerbosity } from '@grpc/grpc-js';
import {
  type CallContext,
  type ChannelOptions,
  createServer,
  type Server as GrpcListener,
  type MethodDefinition,
} from 'nice-grpc';
import { formatAddress } from '../../core/protocol/address.js';
import type { ErrorCode } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { processMemory } from '../../node/process-memory.js';
import type { PortAccess } from '../access/port-access.js';
import { DEADLINE_KEY } from '../call-context.js';
import { type AnswerOptions, answered, type CallObserver, type Method, type RequestBytes, single } from '../method.js';
import { closedError } from '../status.js';
import { STATUS } from '../status-codes.js';
import { type BindOptions, checkBindHost, toBindError } from './bind.js';
import { ConnectionLimit } from './connection-limit.js';
import type { SharedPort } from './shared-port.js';

interface ListenOptions extends BindOptions, AnswerOptions {
  /** Aborted when the server begins to close: by its own `close`, or by the node that it serves. */
  readonly ending: AbortController;
}

export interface GrpcServer {
  /** `ip:port`, with the real port. */
  readonly address: string;
  /** Ends open streams with UNAVAILABLE, refuses new calls, and resolves once every connection is gone, within 0.2 s. */
  close(): Promise<void>;
}

/** Milliseconds for calls to end by themselves, before they are cut off. */
export const GRACE = 150;
/** Milliseconds of silence after which a connection is tested: else the watch of a caller whose machine has failed would stay open for ever. */
export const PING_AFTER = 60_000;

/**
 * Limits of one connection. A caller whose machine has failed, or who reads nothing at all, does not answer the pings; one that has had no call
 * for ten minutes is asked to connect again when it needs to. Answers that nobody reads may take a sixteenth of the memory, at most 64 MB,
 * before further calls are refused.
 */
function connectionLimits(): ChannelOptions {
  return {
    'grpc.keepalive_time_ms': PING_AFTER,
    'grpc.keepalive_timeout_ms': 20_000,
    'grpc.max_connection_idle_ms': 600_000,
    'grpc.max_concurrent_streams': LIMITS.callsPerConnection,
    'grpc-node.max_session_memory': Math.ceil(Math.min(64, processMemory() / 16 / 1_000_000)),
  };
}

/** A gRPC server whose methods and port can be used in other ways, too. */
export interface ListeningServer extends GrpcServer, BoundPort {
  readonly host: string;
  readonly methods: readonly Method[];
  /** Those of the gRPC server. */
  readonly connections: ConnectionLimit;
  /** Undefined where everybody may call everything. */
  readonly access: PortAccess | undefined;
  /** Undefined where the gRPC server has the port for itself. */
  readonly sharedPort: SharedPort | undefined;
}

/**
 * A gRPC server with these methods. Throws INVALID_ADDRESS where it cannot or must not bind, and INVALID_SETTING for certificates and
 * tokens that cannot be used.
 */
export async function listen(options: ListenOptions, handled: readonly Method[]): Promise<ListeningServer> {
  const { port: wanted, ending, calls } = options;
  const host = checkBindHost(options);
  const access = await openAccess(options);
  const server = createServer({ interceptors: [confirmStreamEnds, passDeadline], ...connectionLimits() });
  const methods = handled.map((method) => answered(method, options));
  for (const method of methods)
    server.add({ call: inBytes(method) }, { call: method.responseStream ? method.call : respondOnce(method) } as never);
  const bound = await findListeners(() => bindQuietly(server, formatAddress({ host, port: wanted }))).catch(
    (error: Error) => {
      throw toBindError(error, options, host);
    },
  );
  const connections = new ConnectionLimit(LIMITS.apiConnections);
  for (const listener of bound.listeners) connections.watchGrpc(listener);
  const sharedPort = access?.protect({ ...bound, connections });
  if (access !== undefined && calls !== undefined) access.control.onRefused = observeRefusals(methods, calls);
  let closing: Promise<void> | undefined;
  return {
    ...bound,
    host,
    methods,
    connections,
    access,
    sharedPort,
    address: formatAddress({ host, port: bound.port }),
    close: () => (closing ??= close(server, ending)),
  };
}

/** Ports that are being opened. */
let binding = 0;

/** The library writes a line of its own where it cannot bind. To test the port first would open it twice, and clients may be waiting for it. */
async function bindQuietly(server: GrpcListener, address: string): Promise<number> {
  const usual = process.env['GRPC_NODE_VERBOSITY'] ?? process.env['GRPC_VERBOSITY'] ?? 'ERROR';
  if (binding++ === 0) setLogVerbosity(logVerbosity.NONE);
  try {
    return await server.listen(address);
  } finally {
    if (--binding === 0)
      setLogVerbosity(logVerbosity[usual.toUpperCase() as keyof typeof logVerbosity] ?? logVerbosity.ERROR);
  }
}

/** A method as the gRPC library has it: its messages stay as they are. */
function inBytes({
  path,
  requestStream,
  responseStream,
}: Method): MethodDefinition<Uint8Array, Uint8Array, Uint8Array, Uint8Array> {
  const keep = (bytes: Uint8Array): Uint8Array => bytes;
  const codec = {
    requestSerialize: keep,
    requestDeserialize: keep,
    responseSerialize: keep,
    responseDeserialize: keep,
  };
  return { path, requestStream, responseStream, ...codec, options: {} };
}

/** The gRPC library wants the response itself of a method that has only one. */
function respondOnce({ call }: Method) {
  return (requests: RequestBytes, context: CallContext): Promise<Uint8Array> => single(call(requests, context));
}

/** Counts the calls that are refused before a method sees them. Those of unknown methods are nobody's: strangers could make up any number. */
function observeRefusals(methods: readonly Method[], calls: CallObserver): (path: string, code: ErrorCode) => void {
  return (path, code) => {
    const method = methods.find((each) => each.path === path);
    if (method !== undefined) calls.begin(method)(STATUS[code]);
  };
}

/** What asks for certificates and tokens is loaded only where there are any. */
async function openAccess(options: ListenOptions): Promise<PortAccess | undefined> {
  if (options.tls === undefined && options.tokenFile === undefined) return undefined;
  const { openPortAccess } = await import('../access/port-access.js');
  return openPortAccess(options);
}

async function close(server: GrpcListener, ending: AbortController): Promise<void> {
  ending.abort(closedError());
  await Promise.race([server.shutdown(), setTimeout(GRACE, undefined, { ref: false })]);
  server.forceShutdown();
}

/** Node.js reports here each server that begins to listen, from 20.16 and 22.3 on. */
const LISTENING = 'tracing:net.server.listen:asyncStart';

/** A port, and the servers that listen there: one for each address of the host. */
interface BoundPort {
  readonly port: number;
  /** Empty where this version of Node.js does not report them. */
  readonly listeners: readonly Server[];
}

/** Calls what binds a port and returns that with its servers, which the gRPC libraries keep to themselves. */
async function findListeners(bind: () => Promise<number>): Promise<BoundPort> {
  const servers: Server[] = [];
  const note = (message: unknown): void => void servers.push((message as { readonly server: Server }).server);
  subscribe(LISTENING, note);
  try {
    const port = await bind();
    // Others may have begun to listen meanwhile.
    return { port, listeners: servers.filter((server) => (server.address() as AddressInfo | null)?.port === port) };
  } finally {
    unsubscribe(LISTENING, note);
  }
}

/** Hands the deadline of a call to its handler: nice-grpc's context has none. Calls without one do not pay for it. */
const passDeadline: ServerInterceptor = (_method, call) => {
  const deadline = Number(call.getDeadline());
  if (deadline === Number.POSITIVE_INFINITY) return call as ServerInterceptingCall;
  return new ServerInterceptingCall(call, {
    start: (next) =>
      next({
        onReceiveMetadata: (metadata, pass) => {
          metadata.set(DEADLINE_KEY, String(deadline));
          pass(metadata);
        },
      }),
  });
};

/**
 * Hands on the end of a stream of requests only where the client has ended it in order. A connection that breaks ends its streams too; and some
 * clients, grpc-js among them, cancel a call by ending its stream and resetting it right afterward.
 *
 * HTTP/2 keeps the order of what a client sends, so two round trips show it: the client answers the first ping after the step in which it ended the
 * stream, together with the reset at the latest, and the second one after that. The library itself shows only the end.
 */
const confirmStreamEnds: ServerInterceptor = (method, call) => {
  if (!method.requestStream || method.responseStream) return call as ServerInterceptingCall;
  const { stream } = call as unknown as { readonly stream: ServerHttp2Stream };
  return new ServerInterceptingCall(call, {
    start: (next) => next({ onReceiveHalfClose: (pass) => confirmEnd(stream, pass) }),
  });
};

/** Calls `pass` unless the stream is canceled: then the library tells that. */
function confirmEnd(stream: ServerHttp2Stream, pass: () => void): void {
  const { session } = stream;
  if (stream.closed || session === undefined) return;
  const trips = roundTrips.get(session) ?? new RoundTrips(session);
  roundTrips.set(session, trips);
  trips.after(() => trips.after(() => !stream.closed && pass()));
}

const roundTrips = new WeakMap<Http2Session, RoundTrips>();

/** The pings of a connection, one at a time: it allows few. */
class RoundTrips {
  private waiting: (() => void)[] = [];
  private isPinging = false;

  constructor(private readonly session: Http2Session) {}

  /** Calls `act` after a round trip that begins now or later; never where the connection breaks. */
  after(act: () => void): void {
    this.waiting.push(act);
    if (!this.isPinging) this.ping();
  }

  private ping(): void {
    if (this.session.destroyed) return;
    const acts = this.waiting.splice(0);
    this.isPinging = true;
    this.session.ping((error) => {
      this.isPinging = false;
      if (error === null) for (const act of acts) act();
      if (this.waiting.length > 0 && !this.isPinging) this.ping();
    });
  }
}

// Limits the connections of a server and the streams of each connection, in a way that callers can understand.
//
// A connection is busy while it has a call in progress, and idle otherwise. The limit applies to busy connections. The
// server keeps accepting connections at the limit and fails their calls with RESOURCE_EXHAUSTED, because a client
// cannot distinguish a closed connection from a server that is not running. To bound the number of file descriptors,
// only a fixed number of spare connections may be open. Beyond that number, the connection that has been idle the
// longest is closed, so a client that leaks connections cannot lock out other clients. If many connections have never
// been busy, the oldest of them is closed instead.
//
// A call is anonymous if it needs no credentials, like a health check or a page, or is refused for lack of them. Such a
// call never makes its connection busy. It has a short deadline, and all anonymous calls share one fixed limit.

import type { IncomingMessage, RequestListener, Server } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Socket, Server as TcpServer } from 'node:net';
import { limitError, type PeersterError } from '../../core/protocol/errors.js';
import { LIMITS, type LimitName } from '../../core/protocol/limits.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { isRequestTooLarge } from '../../system/patches/grpc-call.js';
import { interceptStreams, onSessionWithSocket } from '../../system/patches/server-events.js';
import { isPublic } from '../access/method-scopes.js';
import { type Connection, DispatchGuard } from './dispatch-guard.js';
import { endCall } from './grpc-streams.js';
import { rejectRequest } from './http-handler.js';

interface ConnectionLimitOptions {
  /** Maximum number of busy connections. */
  readonly max: number;
  /** Number of connections that may be open in addition to `max`. */
  readonly spare: number;
  readonly limits?: LimitMonitor | undefined;
  /** Name under which to record evictions. Defaults to `spareConnections`. */
  readonly name?: LimitName;
}

/** The calls in progress on one connection. */
interface Usage {
  calls: number;
  /** Number of calls with a streaming response, which are included in `calls`. */
  streams: number;
  /** The anonymous calls, which are not included in `calls`. */
  readonly anonymous: Set<Call>;
}

/** A gRPC stream or an HTTP response. */
interface Call {
  once(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

/** Time within which an anonymous caller must complete its request, in milliseconds. */
const ANONYMOUS_TIMEOUT_MS = 3_000;

/** Enforces the connection limit across all gRPC and HTTP servers that it watches, and guards their dispatch. */
export class ConnectionLimit {
  readonly guard: DispatchGuard;
  private readonly open = new Map<Connection, Usage>();
  /** Connections without a call in progress, starting with the least recently used. */
  private readonly idle = new Set<Connection>();
  /** The idle connections that have never been busy, oldest first. */
  private readonly unused = new Set<Connection>();
  /** The socket of each HTTP/2 session. `session.socket` is a proxy that cannot be destroyed. */
  private readonly sockets = new WeakMap<Connection, Socket>();
  private anonymousCount = 0;

  constructor(private readonly options: ConnectionLimitOptions) {
    this.guard = new DispatchGuard((connection) => this.evict(connection), options.limits);
  }

  /**
   * Applies the limit to a gRPC server. The server's `stream` listeners must already be registered.
   *
   * @param streamingPaths Paths of the methods that have a streaming response.
   */
  watchGrpc(listener: TcpServer, streamingPaths: ReadonlySet<string> = new Set()): void {
    this.guard.watch(listener);
    onSessionWithSocket(listener, (session, socket) => {
      this.sockets.set(session, socket);
      this.add(session);
    });
    interceptStreams(listener, (stream, { ':path': path = '' }) => {
      if (isPublic(path)) return this.admitAnonymous(stream);
      if (stream.session === undefined) return true;
      const error = this.beginCall(stream.session, stream, streamingPaths.has(path));
      if (error !== undefined) endCall(stream, error);
      else stream.once('close', () => isRequestTooLarge(stream) && this.options.limits?.record('requestBytes'));
      return error === undefined;
    });
  }

  /** Applies the limits to an anonymous gRPC call. Returns false if they have ended the call. */
  admitAnonymous(stream: ServerHttp2Stream): boolean {
    const deadline = setTimeout(() => stream.destroy(), ANONYMOUS_TIMEOUT_MS).unref();
    stream.once('close', () => clearTimeout(deadline));
    return stream.session !== undefined && this.beginAnonymous(stream.session, stream);
  }

  /** Applies the limit to an HTTP server. The server's `request` listeners must already be registered. */
  watchHttp(server: Server, isAnonymous: (request: IncomingMessage) => boolean): void {
    this.guard.watch(server);
    const accept = server.listeners('request') as RequestListener[];
    server.on('connection', (socket: Socket) => this.add(socket));
    // Node.js would respond to an unknown expectation itself, and queue any number of such responses.
    server.on('checkExpectation', (request: IncomingMessage) => request.socket.destroy());
    server.removeAllListeners('request').on('request', (request, response) => {
      if (isAnonymous(request)) {
        if (!this.beginAnonymous(request.socket, response)) return;
        const deadline = setTimeout(() => request.complete || request.destroy(), ANONYMOUS_TIMEOUT_MS).unref();
        request.once('close', () => clearTimeout(deadline));
      } else {
        const error = this.beginCall(request.socket, response, false);
        if (error !== undefined) return rejectRequest(response, 429, error.message);
      }
      for (const each of accept) each.call(server, request, response);
    });
  }

  add(connection: Connection): void {
    const { max, spare, limits, name = 'spareConnections' } = this.options;
    this.open.set(connection, { calls: 0, streams: 0, anonymous: new Set() });
    this.unused.add(connection);
    this.idle.add(connection);
    connection.once('close', () => this.remove(connection));
    // Prefer to evict a connection that has never been busy, so that a flood of them does not displace clients
    // that are between two calls. If there are only a few, they may belong to clients that are just connecting, so
    // evict the least recently used idle connection instead.
    const [idlest] = this.unused.size > 1 + spare / 2 ? this.unused : this.idle;
    if (this.open.size <= max + spare || idlest === undefined) return;
    this.evict(idlest);
    limits?.record(name);
  }

  /** Stops tracking a connection that has closed or has been handed over to the gRPC or HTTP server. */
  remove(connection: Connection): void {
    this.anonymousCount -= this.open.get(connection)?.anonymous.size ?? 0;
    this.open.delete(connection);
    this.idle.delete(connection);
    this.unused.delete(connection);
  }

  private evict(connection: Connection): void {
    this.remove(connection);
    // A destroyed session can keep its socket open, whereas a session always ends with its socket.
    (this.sockets.get(connection) ?? connection).destroy();
  }

  /** Counts an anonymous call until it emits `close`. Returns false if the limit has ended the call. */
  private beginAnonymous(connection: Connection, call: Call): boolean {
    const calls = this.open.get(connection)?.anonymous.add(call);
    if (calls === undefined) return false;
    call.once('close', () => {
      if (calls.delete(call) && this.open.has(connection)) this.anonymousCount--;
    });
    if (++this.anonymousCount > LIMITS.anonymousCalls) this.endAnonymousCalls();
    return calls.has(call);
  }

  /** Ends the anonymous calls of the connection that has the most, so that a flood cannot displace a health probe. */
  private endAnonymousCalls(): void {
    const [connection, { calls, anonymous }] = [...this.open].reduce((a, b) =>
      b[1].anonymous.size > a[1].anonymous.size ? b : a,
    );
    // A proxy may carry authorized calls on the same connection, so close the connection only if it has none.
    if (calls > 0) for (const each of anonymous) each.destroy();
    this.anonymousCount -= anonymous.size;
    anonymous.clear();
    if (calls === 0) this.evict(connection);
    this.options.limits?.record('anonymousCalls');
  }

  /** Marks a connection as busy until `call` emits `close`, or returns the error with which to refuse the call. */
  private beginCall(connection: Connection, call: Call, isStreaming: boolean): PeersterError | undefined {
    const usage = this.open.get(connection);
    if (usage === undefined) return undefined;
    const error = this.check(usage, isStreaming);
    if (error !== undefined) {
      this.options.limits?.recordError(error);
      return error;
    }
    this.idle.delete(connection);
    this.unused.delete(connection);
    usage.streams += Number(isStreaming);
    if (++usage.calls === LIMITS.callsPerConnection) this.options.limits?.record('callsPerConnection');
    call.once('close', () => {
      usage.streams -= Number(isStreaming);
      if (--usage.calls === 0 && this.open.has(connection)) this.idle.add(connection);
    });
    return undefined;
  }

  private check({ calls, streams }: Usage, isStreaming: boolean): PeersterError | undefined {
    const { max } = this.options;
    if (calls === 0 && this.open.size - this.idle.size >= max) {
      const advice =
        'close unused watches, share one connection between calls, or restart the server with a higher --max-connections';
      const message = `too many connections are in use (limit: ${max}); ${advice}`;
      return limitError('TOO_MANY_CONNECTIONS', 'apiConnections', message, max);
    }
    if (!isStreaming || streams < LIMITS.streamsPerConnection) return undefined;
    return limitError(
      'TOO_MANY_STREAMS',
      'streamsPerConnection',
      `too many streaming calls on this connection (limit: ${LIMITS.streamsPerConnection}); close unused watches, or open another connection`,
    );
  }
}

// Serves gRPC and HTTP/1.1, with or without TLS, on one TCP port. The first bytes of a plaintext connection select the
// protocol. On a TLS connection, ALPN selects the protocol.

import type { Server as HttpServer } from 'node:http';
import type { Server, Socket } from 'node:net';
import type { Server as SecureServer, TLSSocket } from 'node:tls';
import { enableTimeouts, takeOverConnections } from '../../system/patches/server-events.js';
import type { ConnectionLimit } from './connection-limit.js';

/**
 * Start of the HTTP/2 connection preface, which every gRPC client sends. No HTTP/1.1 method starts with these bytes.
 */
const HTTP2_PREFIX = 'PRI';
/** First byte of every TLS connection, the content type of a handshake record. */
const TLS_PREFIX = '\x16';
/** Maximum wait for the first bytes of a new connection, in milliseconds. It equals the clients' connect timeout. */
const DETECTION_TIMEOUT_MS = 20_000;

export interface SharedPortOptions {
  /** The gRPC server's listeners, one for each bound address. */
  readonly listeners: readonly Server[];
  readonly connections: ConnectionLimit;
  /** TLS server for connections that start with a TLS handshake. Undefined if TLS is disabled. */
  readonly secure?: SecureServer | undefined;
}

/** Takes over the listeners of a gRPC server, and dispatches each connection to the gRPC, HTTP/1.1 or TLS server. */
export class SharedPort {
  private http: HttpServer | undefined;
  private readonly acceptGrpc: (socket: Socket) => void;
  /** Connections whose protocol has not been detected yet. */
  private readonly undecided = new Set<Socket>();
  /** Raw sockets that were passed to the TLS server, keyed by their local and remote addresses. */
  private readonly handshakes = new Map<string, Socket>();

  constructor(private readonly options: SharedPortOptions) {
    // All listeners belong to one gRPC server, so the first listener can serve the connections of the others.
    [this.acceptGrpc] = options.listeners.map(takeOverConnections) as [(socket: Socket) => void];
    for (const listener of options.listeners) this.share(listener);
    if (options.secure === undefined) return;
    options.connections.guard.watch(options.secure);
    options.secure.on('secureConnection', (socket) => this.onSecured(socket));
  }

  get servesHttp(): boolean {
    return this.http !== undefined;
  }

  /** Dispatches all future connections that do not use HTTP/2 to `http`. */
  serveHttp(http: HttpServer): void {
    enableTimeouts(http);
    this.http = http;
  }

  /**
   * Accepts connections from an additional listener, and dispatches each one to the gRPC, HTTP/1.1 or TLS server
   * according to its first bytes.
   */
  share(listener: Server): void {
    listener.on('connection', (socket: Socket) => this.accept(socket));
  }

  /** Closes the connections that have not been dispatched to a server yet. */
  close(): void {
    for (const socket of this.undecided) socket.destroy();
  }

  private accept(socket: Socket): void {
    this.undecided.add(socket);
    this.options.connections.add(socket);
    socket.once('close', () => this.undecided.delete(socket));
    peekPrefix(socket, (start) => this.options.connections.guard.run(socket, () => this.route(socket, start)));
  }

  private route(socket: Socket, start: string): void {
    if (start.startsWith(TLS_PREFIX) && this.options.secure !== undefined)
      return this.secure(socket, this.options.secure);
    this.decide(socket);
    this.dispatch(socket, start === HTTP2_PREFIX);
  }

  private decide(socket: Socket): void {
    this.undecided.delete(socket);
    this.options.connections.remove(socket);
  }

  private dispatch(socket: Socket, isHttp2: boolean): void {
    if (isHttp2 || this.http === undefined) this.acceptGrpc(socket);
    else this.http.emit('connection', socket);
  }

  private secure(socket: Socket, server: SecureServer): void {
    const ends = connectionKey(socket);
    this.handshakes.set(ends, socket);
    socket.once('close', () => this.handshakes.delete(ends));
    server.emit('connection', socket);
  }

  private onSecured(socket: TLSSocket): void {
    // A connection that the client has already reset has no address, so the connection limit would count it twice and
    // evict another connection. Closing it inside OpenSSL's handshake callback can crash Node.js.
    if (socket.remoteAddress === undefined) return void setImmediate(() => socket.destroy());
    const raw = this.handshakes.get(connectionKey(socket));
    if (raw !== undefined) this.decide(raw);
    this.dispatch(socket, socket.alpnProtocol === 'h2');
  }
}

/** Returns a key that identifies an open connection by its local and remote addresses and ports. */
function connectionKey({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/**
 * Calls `onPrefix` with the first bytes of a connection, as soon as they identify the protocol. The bytes are pushed
 * back onto the socket. The connection is closed on a timeout or an error.
 */
function peekPrefix(socket: Socket, onPrefix: (start: string) => void): void {
  const close = (): void => void socket.destroy();
  socket.setTimeout(DETECTION_TIMEOUT_MS, close);
  socket.on('error', close);
  let start = Buffer.alloc(0);
  const read = (): void => {
    start = Buffer.concat([start, (socket.read() as Buffer | null) ?? Buffer.alloc(0)]);
    const text = start.toString('latin1', 0, HTTP2_PREFIX.length);
    if (text !== HTTP2_PREFIX && HTTP2_PREFIX.startsWith(text)) return void socket.once('readable', read);
    socket.unshift(start);
    socket.setTimeout(0).off('timeout', close).off('error', close);
    onPrefix(text);
  };
  socket.once('readable', read);
}

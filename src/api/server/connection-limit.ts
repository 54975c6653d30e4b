// Limits the number of open connections to the API server.

import type { Server } from 'node:http';
import type { Http2Server, Http2Session } from 'node:http2';
import type { Socket, Server as TcpServer } from 'node:net';

type Connection = Socket | Http2Session;

/**
 * Limits the number of open connections of a server. At the limit, a new connection evicts the connection that has been
 * idle the longest, so that a client that leaks connections cannot lock out other clients. If every connection has an
 * active call, the new connection is closed instead.
 */
export class ConnectionLimit {
  /** Number of active calls on each open connection. */
  private readonly calls = new Map<Connection, number>();
  /** Connections without an active call, starting with the least recently used. */
  private readonly idle = new Set<Connection>();

  constructor(private readonly maxConnections: number) {}

  /** Applies the limit to the HTTP/2 sessions of a gRPC server. */
  watchGrpc(listener: TcpServer): void {
    const server = listener as Http2Server;
    server.on('session', (session) => this.add(session));
    server.on('stream', (stream) => stream.session && this.onCall(stream.session, stream));
  }

  watchHttp(server: Server): void {
    server.on('connection', (socket: Socket) => this.add(socket));
    server.on('request', ({ socket }, response) => this.onCall(socket, response));
  }

  add(connection: Connection): void {
    this.calls.set(connection, 0);
    this.idle.add(connection);
    connection.once('close', () => this.remove(connection));
    const [idlest] = this.idle;
    if (this.calls.size <= this.maxConnections || idlest === undefined) return;
    this.remove(idlest);
    idlest.destroy();
  }

  /** Stops tracking a connection that has closed or has been handed over to the gRPC or HTTP server. */
  remove(connection: Connection): void {
    this.calls.delete(connection);
    this.idle.delete(connection);
  }

  /** Marks a connection as busy until `call` emits `close`. */
  private onCall(connection: Connection, call: { once(event: 'close', listener: () => void): unknown }): void {
    this.change(connection, 1);
    call.once('close', () => this.change(connection, -1));
  }

  private change(connection: Connection, by: 1 | -1): void {
    const calls = this.calls.get(connection);
    if (calls === undefined) return;
    this.calls.set(connection, calls + by);
    if (calls + by === 0) this.idle.add(connection);
    else this.idle.delete(connection);
  }
}

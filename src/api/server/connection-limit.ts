import type { Server } from 'node:http';
import type { Http2Server, Http2Session } from 'node:http2';
import type { Socket, Server as TcpServer } from 'node:net';

type Connection = Socket | Http2Session;

/**
 * The open connections of a server, up to a limit. One more closes the one that has had no call for the longest time, as web servers do, so that a
 * client that leaves its connections open locks nobody out. Where each has an open call, the new one is closed.
 */
export class ConnectionLimit {
  /** With the number of their open calls. */
  private readonly calls = new Map<Connection, number>();
  /** Those without a call, in the order of their last ones. */
  private readonly idle = new Set<Connection>();

  constructor(private readonly most: number) {}

  /** Counts the connections of a gRPC server. */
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
    if (this.calls.size <= this.most || idlest === undefined) return;
    this.remove(idlest);
    idlest.destroy();
  }

  /** Counts a connection no longer: it is closed, or has become one of another kind. */
  remove(connection: Connection): void {
    this.calls.delete(connection);
    this.idle.delete(connection);
  }

  /** `call`: says when it is over. */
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

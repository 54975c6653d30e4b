import type { Server as HttpServer } from 'node:http';
import type { Server, Socket } from 'node:net';
import type { Server as SecureServer, TLSSocket } from 'node:tls';
import type { ConnectionLimit } from './connection-limit.js';

/** The first characters of every HTTP/2 connection, and so of every gRPC client's: no method of HTTP/1.1 begins like this. */
const HTTP2 = 'PRI';
/** The first byte of every TLS connection. */
const TLS = '\x16';
/** ms for a new connection to show its protocol. */
const SILENCE_LIMIT = 10_000;

type Accept = (this: Server, socket: Socket) => void;

export interface SharedPortOptions {
  /** The servers of a gRPC port, one for each of its addresses. */
  readonly listeners: readonly Server[];
  readonly connections: ConnectionLimit;
  /** Encrypts the connections of clients that begin with TLS. */
  readonly secure?: SecureServer | undefined;
}

/** The port of a gRPC server on which an HTTP/1.1 server may answer, too, and both over TLS: the first bytes of each connection decide. */
export class SharedPort {
  private http: HttpServer | undefined;
  private readonly acceptGrpc: (socket: Socket) => void;
  /** Connections that have not shown their protocol yet. */
  private readonly undecided = new Set<Socket>();
  /** Those of them that agree on a key, by the addresses of both ends. */
  private readonly handshakes = new Map<string, Socket>();

  constructor(private readonly options: SharedPortOptions) {
    const [first] = options.listeners as readonly [Server];
    const accept = first.listeners('connection') as Accept[];
    this.acceptGrpc = (socket) => accept.forEach((each) => each.call(first, socket));
    for (const listener of options.listeners) {
      listener.removeAllListeners('connection');
      this.share(listener);
    }
    options.secure?.on('secureConnection', (socket) => this.onSecured(socket));
  }

  get speaksHttp(): boolean {
    return this.http !== undefined;
  }

  /** From now on connections that do not speak HTTP/2 are for this server. */
  serveHttp(http: HttpServer): void {
    http.emit('listening'); // only then does it keep track of its connections and their time limits
    this.http = http;
  }

  /** Takes the connections of another server, too. */
  share(listener: Server): void {
    listener.on('connection', (socket: Socket) => this.accept(socket));
  }

  /** Closes the connections that no server has yet. */
  close(): void {
    for (const socket of this.undecided) socket.destroy();
  }

  private accept(socket: Socket): void {
    this.undecided.add(socket);
    this.options.connections.add(socket);
    socket.once('close', () => this.undecided.delete(socket));
    readStart(socket, (start) => {
      if (start.startsWith(TLS) && this.options.secure !== undefined) return this.secure(socket, this.options.secure);
      this.decide(socket);
      this.handOver(socket, start === HTTP2);
    });
  }

  private decide(socket: Socket): void {
    this.undecided.delete(socket);
    this.options.connections.remove(socket);
  }

  private handOver(socket: Socket, isHttp2: boolean): void {
    if (isHttp2 || this.http === undefined) this.acceptGrpc(socket);
    else this.http.emit('connection', socket);
  }

  private secure(socket: Socket, server: SecureServer): void {
    const ends = endsOf(socket);
    this.handshakes.set(ends, socket);
    socket.once('close', () => this.handshakes.delete(ends));
    server.emit('connection', socket);
  }

  private onSecured(socket: TLSSocket): void {
    const raw = this.handshakes.get(endsOf(socket));
    if (raw !== undefined) this.decide(raw);
    this.handOver(socket, socket.alpnProtocol === 'h2');
  }
}

/** The addresses and ports of both ends, which identify an open connection. */
function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** Calls `decide` with the first characters once they show the protocol; they can be read again. A connection that stays silent or breaks is closed. */
function readStart(socket: Socket, decide: (start: string) => void): void {
  const close = (): void => void socket.destroy();
  socket.setTimeout(SILENCE_LIMIT, close);
  socket.on('error', close);
  let start = Buffer.alloc(0);
  const read = (): void => {
    start = Buffer.concat([start, (socket.read() as Buffer | null) ?? Buffer.alloc(0)]);
    const text = start.toString('latin1', 0, HTTP2.length);
    if (text !== HTTP2 && HTTP2.startsWith(text)) return void socket.once('readable', read);
    socket.unshift(start);
    socket.setTimeout(0).off('timeout', close).off('error', close);
    decide(text);
  };
  socket.once('readable', read);
}

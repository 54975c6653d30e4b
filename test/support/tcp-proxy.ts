import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** A TCP proxy that lets tests break open connections and redirect new ones. */
export class TcpProxy {
  private readonly sockets = new Set<Socket>();
  private readonly server: Server;

  /** Time for which each new connection waits before it is forwarded, in milliseconds. */
  delayMs = 0;

  /** @param target Address (`ip:port`) to which new connections are forwarded. */
  constructor(public target: string) {
    this.server = createServer((client) => {
      if (this.delayMs === 0) this.forward(client);
      else setTimeout(() => this.forward(client), this.delayMs);
    });
  }

  async start(host = '127.0.0.1'): Promise<string> {
    await once(this.server.listen(0, host), 'listening');
    return `${host}:${(this.server.address() as AddressInfo).port}`;
  }

  /** Closes all open connections. The proxy continues to accept new connections. */
  disconnectAll(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.server.close();
    this.disconnectAll();
  }

  private forward(client: Socket): void {
    const [host, port] = this.target.split(':') as [string, string];
    const server = connect(Number(port), host);
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.sockets.add(socket);
      socket.pipe(other).on('error', () => {});
      socket.on('close', () => {
        this.sockets.delete(socket);
        other.destroy();
      });
    }
  }
}

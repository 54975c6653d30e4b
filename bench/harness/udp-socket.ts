import { createSocket, type Socket } from 'node:dgram';

/** Binds a UDP socket with a 4 MiB receive buffer to a free port of 127.0.0.1. The socket skips DNS lookups. */
export function openUdpSocket(): Promise<Socket> {
  return new Promise((resolve) => {
    const socket = createSocket({
      type: 'udp4',
      recvBufferSize: 4 << 20,
      lookup: (host, _options, done) => done(null, host, 4),
    });
    socket.bind(0, '127.0.0.1', () => resolve(socket));
  });
}

// The baseline for the gossip benchmark: two UDP sockets in one process that echo datagrams to each other.
//
// The loop keeps `window` datagrams of `size` bytes in flight. It reports the CPU microseconds per datagram.

import type { Socket } from 'node:dgram';
import { handleRequests } from '../harness/handle-requests.js';
import { openUdpSocket } from '../harness/udp-socket.js';

handleRequests({
  async run({ size = 130, window = 64, ms }: { size?: number; window?: number; ms: number }) {
    const [a, b] = await Promise.all([openUdpSocket(), openUdpSocket()]);
    const payload = Buffer.alloc(size, 1);
    let packets = 0;
    const join = (from: Socket, port: number): void => {
      from.on('message', () => {
        packets++;
        from.send(payload, port, '127.0.0.1');
      });
    };
    join(a, b.address().port);
    join(b, a.address().port);
    const cpu = process.cpuUsage();
    for (let i = 0; i < window; i++) a.send(payload, b.address().port, '127.0.0.1');
    await new Promise((resolve) => setTimeout(resolve, ms));
    const { user, system } = process.cpuUsage(cpu);
    return { cpu: (user + system) / packets };
  },
});

// Measures the timing accuracy of the UDP proxy and of the machine's timers for the `links` benchmark.

import type { Socket } from 'node:dgram';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../src/core/protocol/random.js';
import { UdpProxy } from '../../src/testbed/engines/sockets/proxy/udp-proxy.js';
import { loss, uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import { DROP, type LinkRule } from '../../src/testbed/scenario/links/link-rule.js';
import type { SocketAddress } from '../../src/testbed/scenario/programs/courses/course.js';
import { LinkRules } from '../../test/support/link-rules.js';
import { handleRequests } from '../harness/handle-requests.js';
import { openUdpSocket } from '../harness/udp-socket.js';

interface LinkParams {
  readonly packets: number;
  /** Datagrams per second. */
  readonly rate: number;
  readonly loss: number;
  /** Range of the link delay, in milliseconds. */
  readonly delay: { readonly min: number; readonly max: number };
}

const DATAGRAM_BYTES = 100;
const SLEEP_CELL = new Int32Array(new SharedArrayBuffer(4));

handleRequests({
  /** Sends datagrams over one link. Returns their lateness in milliseconds and the fraction that was dropped. */
  async relay({ packets, rate, loss: lossProbability, delay: range }: LinkParams) {
    const random = new Random(1);
    const rules = new LinkRules(loss(lossProbability, random.fork('loss')), uniformDelay(range, random.fork('delay')));
    const due = new Map<number, number>();
    const recordDueTime: LinkRule = (from, to, bytes, now) => {
      const transitMs = rules.transitTime(from, to, bytes, now);
      if (transitMs !== DROP) due.set(passed, now + transitMs);
      passed++;
      return transitMs;
    };
    let passed = 0;
    const proxy = new UdpProxy({ behavior: new LinkRules(recordDueTime), clock: () => performance.now() });
    proxy.link(0, 1);
    const [sender, receiver] = await Promise.all([attachSocket(proxy, 0), attachSocket(proxy, 1)]);
    const late: number[] = [];
    receiver.on('message', (bytes: Buffer) =>
      late.push(performance.now() - (due.get(bytes.readUInt32LE(1)) as number)),
    );
    await send(sender, (proxy.addressOf(1, 0) as SocketAddress).port, packets, rate, () => passed);
    await sleep(range.max + 100);
    for (const socket of [sender, receiver]) socket.close();
    proxy.close();
    return { ...lateness(late), lost: (passed - due.size) / passed, arrived: late.length / due.size };
  },

  /** Measures how late an idle process wakes from a 1 ms sleep, which is the best accuracy this machine can achieve. */
  async sleeper({ sleeps }: { readonly sleeps: number }) {
    const late = Array.from({ length: sleeps }, () => {
      const due = performance.now() + 1;
      Atomics.wait(SLEEP_CELL, 0, 0, 1);
      return performance.now() - due;
    });
    return lateness(late);
  },
});

async function attachSocket(proxy: UdpProxy, node: number): Promise<Socket> {
  const socket = await openUdpSocket();
  proxy.attach(node, { host: '127.0.0.1', port: socket.address().port });
  return socket;
}

/**
 * Sends numbered datagrams at `rate` per second. At most 200 datagrams are in flight to the proxy, so that its socket
 * buffer cannot overflow.
 */
async function send(socket: Socket, port: number, packets: number, rate: number, passed: () => number): Promise<void> {
  const startedAt = performance.now();
  for (let sent = 0; sent < packets; await sleep(1)) {
    const due = Math.min(packets, Math.floor(((performance.now() - startedAt) / 1_000) * rate), passed() + 200);
    for (; sent < due; sent++) {
      const datagram = Buffer.alloc(DATAGRAM_BYTES);
      datagram[0] = 0x12; // The first byte of a rumor packet.
      datagram.writeUInt32LE(sent, 1);
      socket.send(datagram, port, '127.0.0.1');
    }
  }
}

function lateness(late: readonly number[]): { median: number; p99: number; within: number } {
  const sorted = late.toSorted((a, b) => a - b);
  const at = (fraction: number) => sorted[Math.floor(fraction * (sorted.length - 1))] as number;
  return { median: at(0.5), p99: at(0.99), within: sorted.filter((ms) => ms <= 2).length / sorted.length };
}

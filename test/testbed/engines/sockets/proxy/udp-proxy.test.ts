import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ALL_ORIGINS, isRumor, rumor, simple, status } from '../../../../../src/core/protocol/packet.js';
import { Random } from '../../../../../src/core/protocol/random.js';
import { type NetworkObserver, NetworkObservers } from '../../../../../src/testbed/engines/network-observer.js';
import { UdpProxy } from '../../../../../src/testbed/engines/sockets/proxy/udp-proxy.js';
import { uniformDelay } from '../../../../../src/testbed/scenario/faults/fault.js';
import { DROP, type LinkBehavior, PASS } from '../../../../../src/testbed/scenario/links/link-rule.js';
import type { Course, SocketAddress } from '../../../../../src/testbed/scenario/programs/courses/course.js';
import { COURSE_2018 } from '../../../../../src/testbed/scenario/programs/courses/peerster.js';
import { COURSE_SINCE_2021 } from '../../../../../src/testbed/scenario/programs/courses/since-2021.js';
import { bundle, decode, encode } from '../../../../../src/wire/codec.js';
import { LinkRules } from '../../../../support/link-rules.js';

interface Arrival {
  readonly bytes: Uint8Array;
  readonly port: number;
  readonly at: number;
}

/** A UDP socket that stands in for a node and records the datagrams that it receives. */
class Stub {
  readonly arrivals: Arrival[] = [];
  private wake: (() => void) | undefined;

  private constructor(private readonly socket: Socket) {
    socket.on('message', (bytes, { port }) => {
      this.arrivals.push({ bytes, port, at: performance.now() });
      this.wake?.();
    });
  }

  static async open(): Promise<Stub> {
    const socket = createSocket({ type: 'udp4', recvBufferSize: 4 << 20 });
    socket.bind(0, '127.0.0.1');
    await once(socket, 'listening');
    onTestFinished(() => void socket.close());
    return new Stub(socket);
  }

  get address() {
    return { host: '127.0.0.1', port: this.socket.address().port };
  }

  send(bytes: Uint8Array, to: { port: number }): void {
    this.socket.send(bytes, to.port, '127.0.0.1');
  }

  /** Resolves when at least `count` datagrams have arrived. */
  async arrived(count: number): Promise<readonly Arrival[]> {
    while (this.arrivals.length < count) await new Promise<void>((resolve) => (this.wake = resolve));
    return this.arrivals;
  }
}

/** Creates a proxy with three fully connected stub nodes. */
async function openProxy(behavior: LinkBehavior, packet?: NetworkObserver['onPacket'], course: Course = COURSE_2018) {
  const networkObservers = new NetworkObservers();
  if (packet !== undefined) networkObservers.add({ onPacket: packet });
  const proxy = new UdpProxy({ behavior, clock: () => performance.now(), networkObservers, format: course.datagrams });
  onTestFinished(() => proxy.close());
  for (const [a, b] of [
    [0, 1],
    [0, 2],
    [1, 2],
  ] as const)
    proxy.link(a, b);
  const stubs = await Promise.all([Stub.open(), Stub.open(), Stub.open()]);
  for (const [node, stub] of stubs.entries()) proxy.attach(node, stub.address);
  return { proxy, a: stubs[0], b: stubs[1], c: stubs[2] };
}

const toAddressString = ({ host, port }: SocketAddress) => `${host}:${port}`;
const address = (proxy: UdpProxy, node: number, seenBy: number) => proxy.addressOf(node, seenBy) as SocketAddress;
const datagram = (id: number) => encode(rumor('a', id, 'x'.repeat(100)), 'course');
const idOf = (bytes: Uint8Array) => {
  const packet = decode(bytes, 'course');
  return typeof packet !== 'string' && isRumor(packet) ? packet.id : undefined;
};

describe('UdpProxy with a protocol that identifies nodes by address', () => {
  test("UdpProxy uses one address per node and rewrites the node's packets, even if the node uses a second socket or has crashed", async () => {
    const crash = (): void => proxy.attach(0, undefined);
    const { proxy, a, b, c } = await openProxy(new LinkRules(() => 20), crash, COURSE_SINCE_2021);
    const [known, own] = [
      [0, 1, 2].map((node) => toAddressString(address(proxy, node, (node + 1) % 3))),
      [a, b, c].map((stub) => toAddressString(stub.address)),
    ];
    expect(toAddressString(address(proxy, 0, 2))).toBe(known[0]);
    const packet = (from: unknown, to: unknown) => ({
      Header: { Source: from, RelayedBy: from, Destination: to },
      Msg: { Type: 'status', Payload: { [`${known[2]}`]: 1 } },
    });
    const other = await Stub.open();
    other.send(Buffer.from(JSON.stringify(packet(own[0], known[1]))), address(proxy, 1, 0));
    const [arrival] = await b.arrived(1);
    expect(JSON.parse(String(arrival?.bytes))).toEqual(packet(known[0], own[1]));
  });
});

describe('UdpProxy', () => {
  test('the proxy reports the source port of a node that sends from a second socket', async () => {
    const { proxy, a } = await openProxy(new LinkRules());
    const other = await Stub.open();
    other.send(datagram(1), address(proxy, 1, 0));
    await expect.poll(() => proxy.strayPortOf(0)).toBe(other.address.port);
    a.send(datagram(1), address(proxy, 1, 0));
    expect(proxy.strayPortOf(1)).toBeUndefined();
  });

  test("the proxy forwards a datagram unchanged from the sender's proxy port", async () => {
    const { proxy, a, b } = await openProxy(new LinkRules());
    a.send(datagram(1), address(proxy, 1, 0));
    const [arrival] = await b.arrived(1);
    expect(arrival?.bytes).toEqual(Buffer.from(datagram(1)));
    expect(arrival?.port).toBe(address(proxy, 0, 1).port);
  });

  test("a reply to a datagram's source address reaches the original sender", async () => {
    const { proxy, a, b } = await openProxy(new LinkRules());
    a.send(datagram(1), address(proxy, 1, 0));
    const [arrival] = await b.arrived(1);
    b.send(datagram(2), { port: arrival?.port ?? 0 });
    const [answer] = await a.arrived(1);
    expect([idOf(answer?.bytes ?? datagram(0)), answer?.port]).toEqual([2, address(proxy, 1, 0).port]);
  });

  test("the proxy replaces the relay address in a SimpleMessage with the relay's proxy port", async () => {
    const { proxy, a, b } = await openProxy(new LinkRules());
    a.send(encode(simple('origin', `127.0.0.1:${a.address.port}`, 'hello'), 'course'), address(proxy, 1, 0));
    const [arrival] = await b.arrived(1);
    const port = address(proxy, 0, 1);
    expect(decode(arrival?.bytes ?? datagram(0), 'course')).toEqual(
      simple('origin', `${port.host}:${port.port}`, 'hello'),
    );
  });

  test('the proxy forwards a malformed datagram unchanged', async () => {
    const { proxy, a, b } = await openProxy(new LinkRules());
    const garbage = Uint8Array.of(0x0a, 0xff, 0xff, 1, 2, 3);
    a.send(garbage, address(proxy, 1, 0));
    expect((await b.arrived(1))[0]?.bytes).toEqual(Buffer.from(garbage));
  });

  test('the proxy drops datagrams from a node that is not an endpoint of the link', async () => {
    const { proxy, a, b, c } = await openProxy(new LinkRules());
    c.send(datagram(666), address(proxy, 1, 0));
    a.send(datagram(1), address(proxy, 1, 0));
    await b.arrived(1);
    a.send(datagram(2), address(proxy, 1, 0));
    expect((await b.arrived(2)).map(({ bytes }) => idOf(bytes))).toEqual([1, 2]);
  });

  test('the proxy delivers every delayed datagram, and none before its delay has elapsed', async () => {
    const leaving: { at: number; delay: number }[] = [];
    const { proxy, a, b } = await openProxy(
      new LinkRules(uniformDelay({ min: 5, max: 60 }, new Random(4))),
      (at, _from, _to, _kind, _bytes, ms) => leaving.push({ at, delay: ms }),
    );
    for (let id = 1; id <= 200; id++) a.send(datagram(id), address(proxy, 1, 0));
    for (const { bytes, at } of await b.arrived(200)) {
      const left = leaving[(idOf(bytes) ?? 0) - 1] ?? { at: 0, delay: Number.NaN };
      expect(at - left.at).toBeGreaterThanOrEqual(left.delay);
    }
    expect(new Set(leaving.map((one) => one.delay)).size).toBeGreaterThan(30);
  });

  test('an observer receives the kind, size, delay and rumor count of each sent datagram', async () => {
    const seen: unknown[] = [];
    const rules = new LinkRules(() => 3);
    const { proxy, a, b, c } = await openProxy(rules, (_at, from, to, kind, bytes, delay, rumors) =>
      seen.push([from, to, kind, bytes, delay, rumors]),
    );
    const packets = [rumor('a', 1, 'text'), simple('a', '127.0.0.1:1', 'text'), status([]), status([], ALL_ORIGINS, 1)];
    const datagrams = [
      ...packets.map((packet) => encode(packet, 'course')),
      encode(bundle([rumor('a', 1, 'x'), rumor('a', 2, 'y')]), 'course'),
    ];
    for (const bytes of datagrams) a.send(bytes, address(proxy, 1, 0));
    await b.arrived(datagrams.length);
    const kinds = ['rumor', 'simple', 'status', 'status', 'bundle'];
    const rumors = [1, 1, 0, 0, 2];
    expect(seen).toEqual(datagrams.map((bytes, index) => [0, 1, kinds[index], bytes.length, 3, rumors[index]]));
    rules.add(() => DROP);
    c.send(Uint8Array.of(0xff), address(proxy, 1, 2));
    await until(() => seen.length > datagrams.length);
    expect(seen.at(-1)).toEqual([2, 1, 'unknown', 1, DROP, 0]);
  });

  test('the proxy delays and corrupts each copy of a duplicated datagram independently', async () => {
    const delays = [2, 1];
    const behavior = {
      transitTime: () => delays.shift() ?? PASS,
      extraCopies: () => 1,
      changeOf: () => (delays.length === 0 ? (bytes: Uint8Array) => Uint8Array.of(bytes.length) : undefined),
    };
    const { proxy, a, b } = await openProxy(behavior);
    a.send(datagram(1), address(proxy, 1, 0));
    const arrivals = await b.arrived(2);
    expect(arrivals.map(({ bytes }) => [...bytes])).toEqual([[datagram(1).length], [...datagram(1)]]);
  });

  test('removing and recreating a link drops the datagrams in flight', async () => {
    let sent = 0;
    const { proxy, a, b } = await openProxy(
      new LinkRules((_from, _to, bytes) => (bytes === 1 ? 20 : 40)),
      () => sent++,
    );
    a.send(Uint8Array.of(1), address(proxy, 1, 0));
    await until(() => sent === 1);
    proxy.unlink(0, 1);
    expect(proxy.addressOf(1, 0)).toBeUndefined();
    proxy.link(0, 1);
    a.send(datagram(2), address(proxy, 1, 0));
    expect((await b.arrived(1)).map(({ bytes }) => idOf(bytes))).toEqual([2]);
  });

  test('removing a link releases its proxy port', async () => {
    const { proxy } = await openProxy(new LinkRules());
    const { host, port } = address(proxy, 1, 0);
    proxy.unlink(0, 1);
    const socket = createSocket('udp4').bind(port, host);
    await once(socket, 'listening');
    socket.close();
  });

  test("the proxy buffers a node's datagrams until the node's address is known", async () => {
    const { proxy, a, b, c } = await openProxy(new LinkRules());
    proxy.attach(0, undefined);
    a.send(datagram(1), address(proxy, 1, 0));
    c.send(datagram(2), address(proxy, 1, 0));
    await new Promise((resolve) => setImmediate(resolve));
    proxy.attach(0, a.address);
    expect((await b.arrived(1)).map(({ bytes }) => idOf(bytes))).toEqual([1]);
  });

  test('nodeOf maps a proxy address to the node that it represents', async () => {
    const { proxy, a } = await openProxy(new LinkRules());
    expect([proxy.nodeOf(address(proxy, 2, 0)), proxy.nodeOf(address(proxy, 1, 2)), proxy.nodeOf(a.address)]).toEqual([
      2,
      1,
      undefined,
    ]);
  });

  test('the proxy drops datagrams for a detached node and resumes delivery at its new address', async () => {
    let sent = 0;
    const { proxy, a, b } = await openProxy(new LinkRules(), () => sent++);
    proxy.attach(1, undefined);
    a.send(datagram(1), address(proxy, 1, 0));
    await until(() => sent === 1);
    const again = await Stub.open();
    proxy.attach(1, again.address);
    a.send(datagram(2), address(proxy, 1, 0));
    expect((await again.arrived(1)).map(({ bytes }) => idOf(bytes))).toEqual([2]);
    expect(b.arrivals).toEqual([]);
  });
});

/** Polls until the condition is true. */
async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}

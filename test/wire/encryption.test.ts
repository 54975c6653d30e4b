// Tests of encrypted clusters with the real cipher, in virtual time.

import { createDecipheriv, createHmac, hkdfSync } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import type { Peer } from '../../src/core/protocol/context.js';
import type { DropReason } from '../../src/core/protocol/events.js';
import { LIMITS, type LimitName } from '../../src/core/protocol/limits.js';
import { clusterMode, type NodeMode } from '../../src/core/protocol/node-mode.js';
import { privateMessage, rumor, status } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { Timers } from '../../src/core/protocol/timers.js';
import { NODE_CIPHER_SUITE } from '../../src/node/cipher-suite.js';
import { datagramKind } from '../../src/testbed/scenario/programs/courses/peerster.js';
import { encryptedKindOf } from '../../src/wire/cluster-header.js';
import { decode, encode, type WirePacket } from '../../src/wire/codec.js';
import { EncryptionLayer } from '../../src/wire/encryption/encryption-layer.js';
import type { EncryptedKind } from '../../src/wire/encryption/format.js';
import { HelloLimiter } from '../../src/wire/encryption/hello-limiter.js';
import { withEnvelope } from '../../src/wire/envelope.js';
import { explain } from '../../src/wire/explain.js';
import { describeDatagram, formatExplanation } from '../../src/wire/explain-text.js';
import { MemoryNetwork, type MemoryNode, type MemoryPeer } from '../support/memory-network.js';

const [OLD, NEW] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
const OUTSIDER = 9;

interface Captured {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
  readonly kind: EncryptedKind | undefined;
}

/** A network in which the test sees every datagram and can withhold it. */
class TappedNetwork extends MemoryNetwork {
  readonly captured: Captured[] = [];
  /** The running station at each address. A new station at the same address is a restart. */
  readonly stations = new Map<number, Station>();
  /** Returns whether a datagram passes. */
  tap: (datagram: Captured) => boolean = () => true;

  override send(bytes: Uint8Array, from: MemoryPeer, to: MemoryPeer): void {
    const datagram = { bytes, from: from.index, to: to.index, kind: encryptedKindOf(bytes) };
    this.captured.push(datagram);
    if (this.tap(datagram)) super.send(bytes, from, to);
  }

  /** Sends a datagram from any address without capturing it. */
  inject(bytes: Uint8Array, from: number, to: number): void {
    super.send(bytes, this.peer(from), this.peer(to));
  }

  ofKind(kind: EncryptedKind): Captured[] {
    return this.captured.filter((datagram) => datagram.kind === kind);
  }
}

interface StationOptions {
  readonly keys?: readonly Uint8Array[];
  readonly mode?: NodeMode;
  readonly maxDatagramsPerKey?: number;
  /** The address that the station believes it has. */
  readonly address?: string;
  readonly keepaliveInterval?: number;
}

/** An encryption layer without a node, which exchanges texts. */
class Station {
  readonly received: string[] = [];
  readonly senders = new Set<number>();
  readonly drops: DropReason[] = [];
  readonly limits: LimitName[] = [];
  readonly layer: EncryptionLayer;
  private readonly timers = new Timers();

  constructor(
    private readonly network: TappedNetwork,
    public index: number,
    options: StationOptions = {},
  ) {
    const context = {
      timers: this.timers,
      settings: { keepaliveInterval: options.keepaliveInterval ?? 1_000 },
      get now() {
        return network.now;
      },
      outbox: {
        emit: ({ reason }: { reason: DropReason }) => this.drops.push(reason),
        onLimit: (name: LimitName) => this.limits.push(name),
      },
    };
    this.layer = new EncryptionLayer(context as unknown as ConstructorParameters<typeof EncryptionLayer>[0], {
      keys: [OLD],
      mode: clusterMode('red'),
      address: `${network.peer(index).host}:5000`,
      crypto: NODE_CIPHER_SUITE,
      transmit: (bytes, to) => network.send(bytes, network.peer(this.index), to as MemoryPeer),
      ...options,
    });
    this.listen(index);
    this.tick();
  }

  listen(index: number): void {
    this.network.stations.set(index, this);
    this.network.attach(this.network.peer(index), (bytes, from) => {
      const plaintext = this.layer.receive(bytes, from);
      if (plaintext === undefined || plaintext.length === 0) return;
      this.received.push(Buffer.from(plaintext).toString());
      this.senders.add(from.index);
    });
  }

  send(text: string, to: number | Peer): void {
    this.layer.send(status([]), Buffer.from(text), typeof to === 'number' ? this.network.peer(to) : to);
  }

  private tick(): void {
    if (this.network.stations.get(this.index) !== this) return;
    this.timers.fire(this.network.now);
    this.network.queue.put(this.network.now + 50, () => this.tick());
  }
}

/** Returns two stations that have exchanged one text in each direction and are now idle. */
function connected(options?: StationOptions) {
  const network = new TappedNetwork(1);
  const [a, b] = [new Station(network, 0, options), new Station(network, 1, options)];
  a.send('ping', 1);
  network.run(50);
  b.send('pong', 0);
  network.run(2_000);
  expect([a.received.splice(0), b.received.splice(0)]).toEqual([['pong'], ['ping']]);
  return { network, a, b };
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, index) => String(index));

/** Sends `count` numbers in both directions, one every `intervalMs`. */
function exchange(network: TappedNetwork, a: Station, b: Station, count: number, intervalMs: number): void {
  for (const text of numbers(count)) {
    a.send(text, b.index);
    b.send(text, a.index);
    network.run(intervalMs);
  }
}

describe('EncryptionLayer', () => {
  test('follows the specified key derivation and datagram layout', () => {
    const { network } = connected();
    const [hello, reply, data] = (['hello', 'helloReply', 'data'] as const).map((kind) =>
      Buffer.from((network.ofKind(kind)[0] as Captured).bytes),
    ) as [Buffer, Buffer, Buffer];
    const derive = (salt: Buffer, info: string) => Buffer.from(hkdfSync('sha256', OLD, salt, info, 32));
    const mac = createHmac('sha256', derive(Buffer.alloc(0), 'peerster hello red')).update(hello.subarray(0, -16));
    expect(hello.subarray(-16)).toEqual(mac.digest().subarray(0, 16));
    const key = derive(Buffer.concat([hello.subarray(6, 30), reply.subarray(2, 26)]), 'peerster initiator red');
    const decipher = createDecipheriv('aes-256-gcm', key, Buffer.concat([Buffer.alloc(8), data.subarray(6, 10)]));
    decipher.setAAD(data.subarray(0, 10)).setAuthTag(data.subarray(-16));
    expect(Buffer.concat([decipher.update(data.subarray(10, -16)), decipher.final()]).toString()).toBe('ping');
    expect(data.length).toBe('ping'.length + 26);
  });

  test('delivers each packet once when both peers open at the same time, and then sends only packets', () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    exchange(network, a, b, 1, 1_000);
    network.captured.length = 0;
    exchange(network, a, b, 400, 1_000);
    expect([a.received, b.received]).toEqual([0, 1].map(() => ['0', ...numbers(400)]));
    expect(network.captured.filter(({ kind }) => kind !== 'data')).toEqual([]);
  });

  test('keeps one session with a peer that never sends a packet', () => {
    const { network, a, b } = connected();
    for (const text of numbers(40)) {
      a.send(text, 1);
      network.run(Number(text) * 100);
    }
    expect([b.received, network.ofKind('hello').length]).toEqual([numbers(40), 1]);
  });

  test.each([200, 1_000, 5_000])('adds no datagram to keepalives that are %i ms apart', (keepaliveInterval) => {
    const { network, a, b } = connected({ keepaliveInterval });
    const alternate = (rounds: number): void => {
      for (const text of numbers(2 * rounds)) {
        const [from, to] = Number(text) % 2 === 0 ? [a, b] : [b, a];
        from.send(text, to.index);
        network.run(keepaliveInterval / 2);
      }
    };
    alternate(2);
    const before = network.ofKind('data').length;
    alternate(10);
    expect([network.ofKind('data').length - before, network.ofKind('hello').length]).toEqual([20, 1]);
  });

  test('keeps one session with a silent peer if keepaliveInterval exceeds the lifetime of an idle session', () => {
    const { network, a, b } = connected({ keepaliveInterval: 3_600_000 });
    for (const text of numbers(10)) {
      a.send(text, 1);
      network.run(20_000);
    }
    expect([b.received, network.ofKind('hello').length]).toEqual([numbers(10), 1]);
  });

  test('loses no packet after any idle time', () => {
    const { network, a, b } = connected();
    for (const idleMs of [119_000, 179_000, 179_990, 181_000]) {
      network.run(idleMs);
      a.send(String(idleMs), 1);
      expect(network.runUntil(() => b.received.at(-1) === String(idleMs), 10)).toBe(true);
    }
  });

  test('reaches a restarted peer before a member link times out, and resends what the peer could not decrypt', () => {
    const { network, a, b } = connected();
    exchange(network, a, b, 3, 1_000);
    const restarted = new Station(network, 1);
    a.send('keepalive', 1);
    // The last datagram from the peer is already 1 s old.
    network.run(750);
    expect([restarted.received, restarted.drops]).toEqual([['keepalive'], ['no-session']]);
  });

  test.each<WirePacket>([
    { ...privateMessage('A', 1, 'once', 'B', 9), bestEffort: true },
    { kind: 'fragment', id: 1, index: 0, count: 1, data: new Uint8Array(1) },
  ])('does not repeat a best-effort message to a peer that restarts after receiving it (packet: $kind)', (packet) => {
    const { network, a, b } = connected();
    a.layer.send(packet, Buffer.from('once'), network.peer(1));
    network.run(50);
    const restarted = new Station(network, 1);
    a.send('keepalive', 1);
    network.run(2_000);
    expect([b.received, restarted.received]).toEqual([['once'], ['keepalive']]);
  });

  test('reaches a restarted peer under 30% packet loss', { tags: ['slow'] }, () => {
    let inTime = 0;
    for (let seed = 1; seed <= 40; seed++) {
      const network = new TappedNetwork(seed);
      const a = new Station(network, 0);
      exchange(network, a, new Station(network, 1), 1, 1_000);
      network.conditions = { ...network.conditions, loss: 0.3 };
      const restarted = new Station(network, 1);
      const start = network.now;
      while (restarted.received.length === 0 && network.now < start + 10_000) {
        a.send('retry', 1);
        network.run(250);
      }
      expect(restarted.received, `seed ${seed}`).not.toEqual([]);
      if (network.now - start <= 1_500) inTime++;
    }
    expect(inTime).toBeGreaterThanOrEqual(30);
  });

  test('completes a handshake over a path with a round trip of 2 s', () => {
    const network = new TappedNetwork(1, { delay: { min: 1_000, max: 1_000 } });
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    a.send('far', 1);
    network.run(6_000);
    expect(b.received).toEqual(['far']);
  });

  test('stops sending hellos to a peer that does not answer', () => {
    const network = new TappedNetwork(1);
    new Station(network, 0).send('anyone?', 1);
    network.run(60_000);
    expect(network.captured.length).toBe(7);
  });

  test('accepts reordered datagrams once, and rejects datagrams that are older than the replay window', () => {
    const { network, a, b } = connected();
    network.tap = () => false;
    network.captured.length = 0;
    for (const text of numbers(2_200)) a.send(text, 1);
    for (const { bytes } of [...network.captured.toReversed(), ...network.captured]) network.inject(bytes, 0, 1);
    network.run(5);
    expect(b.received.length).toBeGreaterThanOrEqual(2_016);
    expect(b.received.length).toBeLessThanOrEqual(2_048);
    expect(b.received).toEqual(numbers(2_200).toReversed().slice(0, b.received.length));
  });

  test('replaces a key before its counter is exhausted, without losing a packet', () => {
    const { network, a, b } = connected({ maxDatagramsPerKey: 40 });
    exchange(network, a, b, 300, 2);
    expect([a.received, b.received]).toEqual([numbers(300), numbers(300)]);
    expect(network.ofKind('confirmation').length).toBeGreaterThan(7);
  });

  test('stops using an exhausted key if the handshake fails', () => {
    const { network, a, b } = connected({ maxDatagramsPerKey: 40 });
    network.tap = ({ kind }) => kind !== 'hello';
    for (const text of numbers(100)) a.send(text, 1);
    network.run(10);
    expect(b.received.length).toBeLessThan(40);
  });

  test('bounds the packets that wait for a handshake, and the number of peers', { tags: ['slow'] }, () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    for (const text of numbers(LIMITS.handshakePackets + 1)) a.send(text, 1);
    network.run(10);
    expect([b.received, a.limits]).toEqual([numbers(LIMITS.handshakePackets + 1).slice(1), ['handshakePackets']]);
    network.tap = ({ to }) => to === 1;
    for (let port = 0; port < LIMITS.encryptedPeers; port++) a.send('x', { host: '192.0.2.1', port });
    a.send('still connected', 1);
    network.run(1);
    expect([b.received.at(-1), a.limits.slice(1)]).toEqual(['still connected', ['encryptedPeers']]);
  });

  test('accepts a peer at a new address only after a handshake from that address', () => {
    const { network, a, b } = connected();
    a.listen((a.index = 5));
    a.send('early', 1);
    network.run(100);
    expect([b.received, b.drops]).toEqual([[], ['no-session']]);
    network.run(1_000);
    a.send('moved', 1);
    network.run(10);
    expect([b.received, [...b.senders]]).toEqual([['moved'], [0, 5]]);
    // A host with several addresses can send from any address that has completed a handshake.
    a.index = 0;
    a.send('back', 1);
    network.run(10);
    expect(b.received).toEqual(['moved', 'back']);
  });
});

describe('key rotation', () => {
  test('loses and duplicates no packet in any phase, and ends with the new key', () => {
    const { network, a, b } = connected();
    for (const keys of [[OLD, NEW], [NEW, OLD], [NEW]])
      for (const station of [a, b]) {
        a.send('in transit', 1);
        station.layer.setKeys(keys);
        exchange(network, a, b, 100, 5);
        expect([a.received.splice(0), b.received.splice(0)]).toEqual([numbers(100), ['in transit', ...numbers(100)]]);
      }
    expect([a.drops, b.drops, network.ofKind('confirmation').length]).toEqual([[], [], 3]);
  });

  test('moves an idle session to the new key before the peer removes the old key', () => {
    const { network, a, b } = connected({ keys: [OLD, NEW] });
    a.layer.setKeys([NEW, OLD]);
    network.run(100);
    b.layer.setKeys([NEW]);
    a.send('after', 1);
    network.run(1);
    expect(b.received).toEqual(['after']);
  });

  test('ends the sessions of a removed key', () => {
    const { network, a, b } = connected();
    b.layer.setKeys([NEW]);
    exchange(network, a, b, 5, 1_000);
    expect([a.received, b.received]).toEqual([[], []]);
    expect(new Set(b.drops)).toEqual(new Set(['no-session', 'wrong-key']));
  });

  test('recovers when a peer has lost only the session that this node sends in', () => {
    const { network, a, b } = connected({ keys: [OLD, NEW] });
    a.layer.setKeys([NEW, OLD]);
    network.run(100);
    b.layer.setKeys([OLD]);
    b.layer.setKeys([OLD, NEW]);
    exchange(network, a, b, 5, 1_000);
    expect(b.received.at(-1)).toBe('4');
  });
});

describe('an outsider', () => {
  /** Expects that the only datagrams since `start` are replies that are no larger than a hello. */
  function expectOnlyHelloReplies(network: TappedNetwork, start: number): void {
    const helloBytes = (network.ofKind('hello')[0] as Captured).bytes.length;
    const replies = network.captured.slice(start);
    expect(replies.filter(({ kind, bytes }) => kind !== 'helloReply' || bytes.length > helloBytes)).toEqual([]);
  }

  test.for(['at once', 'after the session ended', 'after a restart', 'much later'])(
    'achieves nothing by replaying or reflecting datagrams %s',
    (when) => {
      const { network, ...peers } = connected({ mode: clusterMode('r') });
      const stations = [peers.a, peers.b, new Station(network, 2, { mode: clusterMode('r') })];
      const captured = [...network.captured];
      if (when === 'after a restart')
        stations.push(...[0, 1].map((at) => new Station(network, at, { mode: clusterMode('r') })));
      if (when === 'much later') network.run(200_000);
      if (when === 'after the session ended') {
        network.tap = () => false;
        for (const keys of [[NEW], [OLD]]) for (const { layer } of stations) layer.setKeys(keys);
        network.run(7_000);
      }
      const start = network.captured.length;
      for (const { bytes } of captured)
        for (const to of [0, 1, 2]) for (const from of [0, 1, 2, OUTSIDER]) network.inject(bytes, from, to);
      network.run(5_000);
      expect(stations.flatMap(({ received }) => received)).toEqual([]);
      expectOnlyHelloReplies(network, start);
    },
  );

  test('gets no reply to an altered, truncated, extended or forged datagram', () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    const random = new Random(1);
    const withheld: Captured[] = [];
    network.tap = (datagram) => withheld.push(datagram) === 0;
    a.send('secret', 1);
    // Attack each step before the genuine datagram arrives, while the receiver is waiting for it.
    for (const kind of ['hello', 'helloReply', 'confirmation', 'acknowledgment', 'data']) {
      const { bytes, from, to, kind: actual } = withheld.pop() as Captured;
      for (const [at, byte] of bytes.entries()) {
        network.inject(bytes.with(at, byte ^ (1 << random.below(8))), from, to);
        network.inject(bytes.subarray(0, at), from, to);
        network.inject(
          bytes.map((each, index) => (index < at ? each : each ^ (1 + random.below(255)))),
          from,
          to,
        );
      }
      network.inject(Uint8Array.from([...bytes, 0]), from, to);
      network.run(2);
      expect([actual, withheld, b.received]).toEqual([kind, [], []]);
      network.inject(bytes, from, to);
      network.run(2);
    }
    expect(b.received).toEqual(['secret']);
  });

  test('does not become a peer by racing copies and forwarding the replies', () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    network.tap = ({ bytes, from, to }) => {
      if (from === 0) network.inject(bytes, OUTSIDER, 1);
      if (to === OUTSIDER) network.inject(bytes, 1, 0);
      return true;
    };
    exchange(network, a, b, 20, 100);
    expect([b.received, [...b.senders]]).toEqual([numbers(20), [0]]);
    expect(network.captured.filter(({ to, kind }) => to === OUTSIDER && kind !== 'helloReply')).toEqual([]);
  });

  test('causes no key derivation with a forged confirmation that has a valid cookie', () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1, { keys: [NEW, OLD] })];
    network.tap = ({ kind }) => kind !== 'confirmation';
    a.send('secret', 1);
    network.run(20);
    const { bytes } = network.ofKind('confirmation')[0] as Captured;
    const deriveKey = vi.spyOn(NODE_CIPHER_SUITE, 'deriveKey');
    // The flag, the counter, the tag and the MAC follow the cookie.
    for (let at = 66; at < bytes.length; at++) network.inject(bytes.with(at, (bytes[at] as number) ^ 1), 0, 1);
    network.run(20);
    expect([b.drops, deriveKey.mock.calls.length]).toEqual([new Array(37).fill('forged'), 0]);
    network.inject(bytes, 0, 1);
    network.run(20);
    expect([b.received, deriveKey.mock.calls.length]).toEqual([['secret'], 2]);
    deriveKey.mockRestore();
  });

  test.each<[string, (index: number) => number]>([
    ['one address', () => OUTSIDER],
    ["the member's address", () => 0],
    ['many addresses', (index) => OUTSIDER + index],
  ])('gets few replies and blocks no handshake by replaying a hello from %s', (_, sourceOf) => {
    const { network, b } = connected();
    const { bytes } = network.ofKind('hello')[0] as Captured;
    const restarted = new Station(network, 0);
    const start = network.ofKind('helloReply').length;
    for (let index = 0; index < 2_000; index++) {
      network.inject(bytes, sourceOf(index), 1);
      if (index === 1_000) restarted.send('again', 1);
      if (index % 10 === 0) network.run(1);
    }
    expect(b.received).toEqual(['again']);
    expect(network.ofKind('helloReply').length - start).toBeLessThanOrEqual(16);
  });

  test('gets no reply to an old hello, while an initiator that has retried for as long still connects', () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    network.tap = ({ kind }) => kind !== 'helloReply';
    for (let second = 0; second < 40; second++) {
      a.send('waiting', 1);
      network.run(1_000);
    }
    network.inject((network.ofKind('hello')[0] as Captured).bytes, OUTSIDER, 1);
    network.tap = () => true;
    network.run(600);
    expect([b.drops, b.received.at(-1)]).toEqual([['replayed'], 'waiting']);
  });

  test('cannot displace the initiator by racing copies from many ports, or grow the table of hellos', () => {
    const limiter = new HelloLimiter();
    const answered = numbers(100).filter((port) => limiter.allows('first', { host: 'outsider', port: +port }, 0));
    const member = { host: 'member', port: 1 };
    expect([answered.length, limiter.allows('first', member, 0)]).toEqual([4, true]);
    expect(numbers(LIMITS.recentHellos).every((nonce) => limiter.allows(nonce, member, 0))).toBe(true);
    // Only the oldest hello has been forgotten.
    expect([limiter.allows('0', member, 0), limiter.allows('first', member, 0)]).toEqual([false, true]);
  });

  test('cannot connect a node to itself by reflecting its datagrams', () => {
    const network = new TappedNetwork(1);
    const a = new Station(network, 0);
    network.attach(network.peer(OUTSIDER), (bytes) => network.inject(bytes, OUTSIDER, 0));
    a.send('echo', OUTSIDER);
    network.run(3_000);
    expect([a.received, new Set(a.drops)]).toEqual([[], new Set(['own-address'])]);
  });

  test('cannot use a withheld confirmation after its cookie has expired', () => {
    const network = new TappedNetwork(1);
    const [a, b] = [new Station(network, 0), new Station(network, 1)];
    network.tap = ({ kind }) => kind !== 'confirmation';
    a.send('late', 1);
    network.run(20_010);
    network.inject((network.ofKind('confirmation')[0] as Captured).bytes, 0, 1);
    network.run(10);
    expect([network.ofKind('acknowledgment'), b.drops]).toEqual([[], ['no-session']]);
  });

  test('is reported with a reason that names the mismatch', () => {
    const network = new TappedNetwork(1);
    const a = new Station(network, 0);
    new Station(network, 1, { keys: [NEW] }).send('x', 0);
    new Station(network, 2, { mode: clusterMode('blue') }).send('x', 0);
    network.inject(withEnvelope(encode(status([]), 'course'), clusterMode('red')), 3, 0);
    network.inject(encode(status([]), 'course'), 3, 0);
    network.run(10);
    expect(a.drops).toEqual(['wrong-key', 'wrong-cluster', 'unencrypted', 'wrong-cluster']);
    expect(network.captured.filter(({ from }) => from === 0)).toEqual([]);
  });
});

describe('an encrypted cluster', () => {
  function startCluster() {
    const network = new TappedNetwork(1, { delay: { min: 1, max: 5 } }, clusterMode('red'));
    const encryption = { keys: [OLD], crypto: NODE_CIPHER_SUITE };
    const strategy = BUILT_IN_STRATEGIES.tree;
    const nodes = [0, 1, 2, 3].map((index) =>
      network.spawn({
        name: `member-${index}`,
        index,
        strategy,
        encryption,
        membership: { seedAddresses: index === 0 ? [] : ['0'], tags: {}, isSeedNode: index === 0 },
      }),
    );
    return { network, nodes, first: nodes[0] as MemoryNode };
  }

  test('reveals no name or payload, respects the datagram size, and counts the true sizes', { tags: ['slow'] }, () => {
    const { network, nodes, first } = startCluster();
    const text = 'confidential '.repeat(300);
    first.publish(text);
    expect(network.runUntil(() => nodes.every((node) => node.texts().includes(text)), 5_000)).toBe(true);
    const traffic = Buffer.concat(network.captured.map(({ bytes }) => bytes));
    expect([traffic.includes('member-'), traffic.includes('confidential')]).toEqual([false, false]);
    expect(Math.max(...network.captured.map(({ bytes }) => bytes.length))).toBeLessThanOrEqual(1_200);
    const counted = nodes.flatMap(({ counters }) => Object.values(counters.byKind));
    expect(counted.reduce((sum, { bytesOut }) => sum + bytesOut, 0)).toBe(traffic.length);
    expect(first.endpoint.sizeOf(status([]))).toBe(2 + 26);
  });

  test('gives an outsider no peer entry and no message', () => {
    const { network, first } = startCluster();
    network.run(3_000);
    const peers = [...first.node.neighbors];
    const forged = encode(rumor('mallory', 1, 'forged'), 'course');
    for (const bytes of [
      forged,
      withEnvelope(forged, clusterMode('red')),
      ...network.captured.map((each) => each.bytes),
    ])
      network.inject(bytes, OUTSIDER, 0);
    network.run(3_000);
    expect([[...first.node.neighbors], first.texts()]).toEqual([peers, []]);
    expect(network.captured.filter(({ to, kind }) => to === OUTSIDER && kind !== 'helloReply')).toEqual([]);
  });

  test('delivers every message and reports no failure while the key is rotated under load', { tags: ['slow'] }, () => {
    const { network, nodes } = startCluster();
    network.run(3_000);
    const changes: unknown[] = [];
    for (const node of nodes) node.onEvent = (event) => void (event.kind === 'member' && changes.push(event));
    let published = 0;
    for (const keys of [[OLD, NEW], [NEW, OLD], [NEW]])
      for (const rotating of nodes) {
        for (const node of nodes) node.publish(`message ${published++}`);
        network.run(1);
        rotating.command(() => rotating.endpoint.setKeys(keys));
        for (let round = 0; round < 3; round++) {
          for (const node of nodes) node.publish(`message ${published++}`);
          network.run(round * 300);
        }
      }
    network.run(100);
    expect([changes, nodes.map(({ node }) => node.membership?.list().length)]).toEqual([[], [4, 4, 4, 4]]);
    expect(nodes.map((node) => node.texts().length)).toEqual(nodes.map(() => published));
    expect(nodes.map(({ counters }) => counters.drops['no-session'] + counters.drops['wrong-key'])).toEqual([
      0, 0, 0, 0,
    ]);
  });

  test('is reported by a node without a key, which cannot be given one later', () => {
    const { network } = connected();
    const plain = new MemoryNetwork(1, {}, clusterMode('red')).spawn({ name: 'plain', index: 0 });
    for (const { bytes } of network.captured) plain.endpoint.onDatagram(bytes, network.peer(1), 0);
    expect(plain.counters.drops['no-key']).toBe(network.captured.length);
    expect(() => plain.endpoint.setKeys([OLD])).toThrow('started without a key');
  });

  test('has datagrams that the testbed and peerster decode recognize', () => {
    const datagrams = connected()
      .network.captured.slice(0, 5)
      .map(({ bytes }) => bytes);
    expect(datagrams.map(datagramKind)).toEqual(['encryption', 'encryption', 'encryption', 'encryption', 'encrypted']);
    expect(new Set(datagrams.map((bytes) => decode(bytes, 'course')))).toEqual(new Set(['no-key']));
    const [hello, reply, , , data] = datagrams as [Uint8Array, Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    expect(formatExplanation(explain(hello, 'course')).join('\n')).toMatch(/"red".*\n.*step 1 of 3: hello/);
    expect(describeDatagram(data)).toMatch(/^encrypted packet of 4 bytes \(session [0-9a-f]{8}, counter 1\)$/);
    expect(describeDatagram(reply.subarray(0, 9))).toMatch(/^malformed: an encrypted datagram/);
  });
});

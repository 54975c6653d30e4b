// An in-memory model of the Go nodes that students write in the EPFL course (CS-438), for interoperability tests.

import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  isRumor,
  isStatusPacket,
  type Packet,
  type Rumor,
  routeRumor,
  type Status,
  status,
  statusOf,
  type Want,
  want,
} from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { decode, encode } from '../../src/wire/codec.js';
import type { MemoryNetwork, MemoryPeer } from './memory-network.js';
import { rumorOrRoute, textOf } from './messages.js';

interface GoNodeOptions {
  readonly name: string;
  readonly index: number;
  readonly peers?: readonly number[];
  /**
   * Whether to imitate the course's reference node, which writes field 2 in every Status, uses that field to
   * acknowledge route rumors, and does not store route rumors.
   */
  readonly reference?: boolean;
  /** Interval between route rumors, in milliseconds. The default, 0, disables route rumors. */
  readonly routeEvery?: number;
}

interface RumorInFlight {
  readonly rumor: Rumor;
  readonly to: MemoryPeer;
}

/**
 * A minimal node that implements only the basic gossip protocol, with no extensions or rate limits. The node sends each
 * rumor in its own datagram, acknowledges a rumor with its full version vector, and responds to a Status with the first
 * missing rumor.
 */
export class GoNode {
  readonly address: MemoryPeer;
  readonly texts: string[] = [];
  readonly sentCounts = { rumors: 0, statuses: 0, tooLarge: 0 };
  private readonly rumors = new Map<string, Rumor[]>();
  private readonly peers: MemoryPeer[];
  private readonly random: Random;
  private inFlight: RumorInFlight[] = [];

  constructor(
    private readonly network: MemoryNetwork,
    private readonly options: GoNodeOptions,
  ) {
    this.address = network.peer(options.index);
    this.peers = (options.peers ?? []).map((index) => network.peer(index));
    this.random = new Random(network.seed, options.index + 1).fork('go');
    network.attach(this.address, (bytes, from) => this.receive(bytes, from));
    this.repeat(1_000, () => this.sendStatus(this.pickPeer(undefined)));
    if (options.routeEvery) this.repeat(options.routeEvery, () => this.sendRouteRumors());
  }

  get sent(): number {
    return this.sentCounts.rumors + this.sentCounts.statuses;
  }

  publish(text: string): void {
    const next = rumorOrRoute(this.options.name, this.nextId(this.options.name), text);
    this.storeRumor(next);
    this.monger(next, this.pickPeer(undefined));
  }

  /** Stores rumors without sending any packets, as if the node had received them earlier. */
  preload(...rumors: readonly Rumor[]): void {
    for (const one of rumors) this.storeRumor(one);
  }

  nextId(origin: string): number {
    return (this.rumors.get(origin)?.length ?? 0) + 1;
  }

  private receive(bytes: Uint8Array, from: MemoryPeer): void {
    const packet = decode(bytes, 'course');
    if (typeof packet === 'string' || packet.kind === 'bundle') return;
    if (!this.peers.includes(from)) this.peers.push(from);
    if (isRumor(packet)) this.receiveRumor(packet, from);
    if (isStatusPacket(packet) && packet.kind !== 'routeRumorAck') this.receiveStatus(statusOf(packet), from);
  }

  private receiveRumor(one: Rumor, from: MemoryPeer): void {
    if (this.options.reference && one.kind === 'routeRumor')
      return this.send(
        { kind: 'routeRumorAck', origin: one.origin, status: status([], undefined, 0, 'reference') },
        from,
      );
    const isNew = one.id === this.nextId(one.origin);
    if (isNew) this.storeRumor(one);
    this.sendStatus(from);
    if (isNew) this.monger(one, this.pickPeer(from));
  }

  private receiveStatus(received: Status, from: MemoryPeer): void {
    const nextIds = new Map(received.want.map(({ identifier, nextId }) => [identifier, Math.max(nextId, 1)]));
    const acknowledged = this.inFlight.filter(
      (one) => one.to === from && one.rumor.id < (nextIds.get(one.rumor.origin) ?? 1),
    );
    this.inFlight = this.inFlight.filter((one) => !acknowledged.includes(one));
    const missing = this.firstMissing(nextIds);
    if (missing !== undefined) this.monger(missing, from);
    else if (received.want.some(({ identifier, nextId }) => nextId > this.nextId(identifier))) this.sendStatus(from);
    else for (const one of acknowledged) this.flipCoin(one);
  }

  private firstMissing(nextIds: ReadonlyMap<string, number>): Rumor | undefined {
    for (const [origin, rumors] of this.rumors) {
      const missing = rumors[(nextIds.get(origin) ?? 1) - 1];
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  private flipCoin({ rumor: one, to }: RumorInFlight): void {
    if (this.random.chance(0.5)) this.monger(one, this.pickPeer(to));
  }

  private monger(one: Rumor, to: MemoryPeer | undefined): void {
    if (to === undefined) return;
    const entry = { rumor: one, to };
    this.inFlight.push(entry);
    this.send(one, to);
    this.network.queue.put(this.network.now + 1_000, () => {
      if (!this.inFlight.includes(entry)) return;
      this.inFlight = this.inFlight.filter((other) => other !== entry);
      this.flipCoin(entry);
    });
  }

  private sendStatus(to: MemoryPeer | undefined): void {
    if (to === undefined) return;
    const wants: Want[] = [...this.rumors].map(([origin, rumors]) => want(origin, rumors.length + 1));
    this.send(status(wants, undefined, 0, this.options.reference ? 'reference' : 'course'), to);
  }

  /** Sends a route rumor to every peer. The rumor carries the next ID but does not consume it. */
  private sendRouteRumors(): void {
    for (const peer of this.peers) this.send(routeRumor(this.options.name, this.nextId(this.options.name)), peer);
  }

  private storeRumor(one: Rumor): void {
    const known = this.rumors.get(one.origin);
    if (known === undefined) this.rumors.set(one.origin, [one]);
    else known.push(one);
    if (one.kind === 'rumor') this.texts.push(textOf(one));
  }

  private pickPeer(except: MemoryPeer | undefined): MemoryPeer | undefined {
    const others = this.peers.filter((peer) => peer !== except);
    return others[this.random.below(Math.max(1, others.length))];
  }

  private send(packet: Packet, to: MemoryPeer): void {
    const bytes = encode(packet, 'course');
    if (bytes.length > LIMITS.datagramBytes) return void this.sentCounts.tooLarge++;
    if (isRumor(packet)) this.sentCounts.rumors++;
    else this.sentCounts.statuses++;
    this.network.send(bytes, this.address, to);
  }

  private repeat(ms: number, act: () => void): void {
    this.network.queue.put(this.network.now + ms, () => {
      act();
      this.repeat(ms, act);
    });
  }
}

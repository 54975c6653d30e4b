import type { DisseminationFactory } from '../../src/core/dissemination/built-in-strategies.js';
import { Node, type NodeOptions } from '../../src/core/node.js';
import type { Outbox, Peer } from '../../src/core/protocol/context.js';
import type { EventKind, NodeEvent } from '../../src/core/protocol/events.js';
import { type Packet, type Rumor, type Status, status, type Want, want } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { type SettingName, settings } from '../../src/core/protocol/settings.js';
import type { OpenedLog } from '../../src/core/rumors/log.js';
import { encodedSize } from '../../src/wire/codec.js';

interface SentPacket<P extends Packet = Packet> {
  readonly packet: P;
  readonly to: Peer;
}

export interface NodeHarnessOptions {
  readonly name?: string;
  readonly peers?: readonly Peer[];
  readonly simple?: boolean;
  readonly strategy?: DisseminationFactory;
  readonly seed?: number;
  readonly settings?: Partial<Record<SettingName, number>>;
  /** Bytes that the node may take. */
  readonly memory?: number;
  readonly signing?: NodeOptions['signing'];
  readonly fileHost?: NodeOptions['fileHost'];
  readonly storage?: OpenedLog;
}

/** Ports 1 to `count` of one host. The same object for the same port, as a host would intern them. */
export function peers(count: number): readonly Peer[] {
  return Array.from({ length: count }, (_, index) => peer(index + 1));
}

const interned = new Map<number, Peer>();
export function peer(port: number): Peer {
  const known = interned.get(port) ?? { host: '10.0.0.1', port };
  interned.set(port, known);
  return known;
}

export const SELF = peer(5_000);

/** `vector('Ann', 3, 'Bob', 2)` is what a node tells that holds Ann 1 and 2 and Bob 1. */
export function vector(...entries: readonly (string | number)[]): Status {
  const wants: Want[] = [];
  for (let at = 0; at < entries.length; at += 2) wants.push(want(entries[at] as string, entries[at + 1] as number));
  return status(wants);
}

/**
 * One node of the core, its clock in the hands of the test and everything it says written down. By default it speaks the plain wire
 * and does nothing of its own accord: no anti-entropy, no waiting for a past. It trusts every address.
 */
export class NodeHarness {
  readonly node: Node;
  now = 0;
  private sent: SentPacket[] = [];
  private events: NodeEvent[] = [];

  constructor(options: NodeHarnessOptions = {}) {
    const outbox: Outbox = {
      send: (packet, to) => void this.sent.push({ packet, to }),
      sizeOf: encodedSize,
      wants: () => true,
      emit: (event) => void this.events.push(event),
    };
    this.node = new Node({
      name: options.name ?? 'Me',
      settings: settings({
        antiEntropy: 0,
        idRecoveryTimeout: 0,
        extensions: 0,
        amplificationLimit: 0,
        ...options.settings,
      }),
      random: new Random(options.seed ?? 1),
      fileHost: options.fileHost,
      outbox,
      simple: options.simple ?? false,
      strategy: options.strategy,
      address: '10.0.0.1:5000',
      peers: options.peers ?? [],
      isSelf: (candidate) => candidate === SELF,
      connections: { address: '5000', addressOf: ({ port }) => `${port}`, open: (port) => peer(Number(port)) },
      now: 0,
      memory: options.memory,
      signing: options.signing,
      storage: options.storage,
    });
    this.sent = [];
  }

  /** One datagram's worth of step, or several packets in one turn. */
  receive(from: Peer, ...packets: readonly Packet[]): this {
    this.node.at(this.now);
    for (const packet of packets) this.node.receive(packet, from);
    this.node.endTurn();
    return this;
  }

  /** Runs a command as a step. */
  run<T>(command: (node: Node) => T): T {
    const value = command(this.node.at(this.now));
    this.node.endTurn();
    return value;
  }

  publish(...texts: readonly string[]): this {
    this.node.at(this.now);
    for (const text of texts) this.node.publish(text);
    this.node.endTurn();
    return this;
  }

  /** Lets time pass, waking the node whenever it asked to be woken. */
  wait(ms: number): this {
    const until = this.now + ms;
    for (let due = this.node.nextDeadline; due <= until; due = this.node.nextDeadline) {
      this.now = Math.max(this.now, due);
      this.node.at(this.now).endTurn();
    }
    this.now = until;
    this.node.at(until).endTurn();
    return this;
  }

  /** What was sent since the last call, in order. */
  takeSent(): readonly SentPacket[] {
    const { sent } = this;
    this.sent = [];
    return sent;
  }

  /** Leaves what was sent and told so far out of what is taken next. */
  skip(): this {
    this.sent = [];
    this.events = [];
    return this;
  }

  takeRumors(): readonly { readonly rumor: Rumor; readonly to: Peer }[] {
    return this.takeSent().flatMap(({ packet, to }) => (packet.kind === 'rumor' ? [{ rumor: packet, to }] : []));
  }

  takeStatuses(): readonly { readonly status: Status; readonly to: Peer }[] {
    return this.takeSent().flatMap(({ packet, to }) => (packet.kind === 'status' ? [{ status: packet, to }] : []));
  }

  /** Those of one kind, of all that was sent since the last call. */
  takePackets<K extends Packet['kind']>(kind: K): readonly SentPacket<Extract<Packet, { kind: K }>>[] {
    return this.takeSent().filter(
      (sent): sent is SentPacket<Extract<Packet, { kind: K }>> => sent.packet.kind === kind,
    );
  }

  /** Events of these kinds since the last call with any kinds. */
  takeEvents<K extends EventKind>(...kinds: readonly K[]): readonly Extract<NodeEvent, { kind: K }>[] {
    const { events } = this;
    this.events = [];
    return events.filter((event): event is Extract<NodeEvent, { kind: K }> =>
      (kinds as readonly string[]).includes(event.kind),
    );
  }

  /** The log as `origin id text`. */
  get log(): readonly string[] {
    const entries: string[] = [];
    for (let at = this.node.log.oldest; at < this.node.log.end; at++) {
      const { origin, id, text } = this.node.log.at(at);
      entries.push(`${origin} ${id} ${text}`);
    }
    return entries;
  }
}

/** `Ann 1` for a rumor, so that lists of them read well in a failure. */
export function formatRumor(rumor: Rumor): string {
  return `${rumor.origin} ${rumor.id}`;
}

/** `Ann 1 to 2` for each rumor that was sent since the last call, with the port of the peer. */
export function rumorsOf(node: NodeHarness): readonly string[] {
  return node.takeRumors().map(({ rumor, to }) => `${formatRumor(rumor)} to ${to.port}`);
}

/** `Ann 1` for each rumor for which a coin was flipped since the last call. */
export function coinsOf(node: NodeHarness): readonly string[] {
  return node.takeEvents('coin').map(({ rumor }) => formatRumor(rumor));
}

/** Why packets were dropped since the last call. */
export function dropsOf(node: NodeHarness): readonly string[] {
  return node.takeEvents('dropped').map(({ reason }) => reason);
}

/** Publishes texts in one turn, and returns the rumors that leave for it. */
export function publishRumors(node: NodeHarness, ...texts: readonly string[]): Rumor[] {
  node.skip().publish(...texts);
  return node.takeRumors().map((sent) => sent.rumor);
}

// Test harness that runs a single core `Node` with a manual clock and records its packets and events.

import type { DisseminationFactory } from '../../src/core/dissemination/built-in-strategies.js';
import { Node, type NodeOptions } from '../../src/core/node.js';
import type { ClockWarning, Outbox, Peer } from '../../src/core/protocol/context.js';
import type { EventKind, NodeEvent } from '../../src/core/protocol/events.js';
import { COURSE_MODE, type NodeMode } from '../../src/core/protocol/node-mode.js';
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
import { Random, type SecureRandom } from '../../src/core/protocol/random.js';
import { type SettingName, type SettingValue, settings } from '../../src/core/protocol/settings.js';
import { VIRTUAL_EPOCH_MS } from '../../src/core/protocol/virtual-epoch.js';
import type { OpenedLog } from '../../src/core/rumors/log.js';
import { encodedSize } from '../../src/wire/codec.js';
import { entryAt } from '../support/messages.js';

interface SentPacket<P extends Packet = Packet> {
  readonly packet: P;
  readonly to: Peer;
}

export interface NodeHarnessOptions {
  readonly name?: string;
  readonly peers?: readonly Peer[];
  readonly simple?: boolean;
  readonly mode?: NodeMode | undefined;
  readonly strategy?: DisseminationFactory;
  readonly seed?: number;
  readonly clockOffsetMs?: number;
  readonly settings?: Partial<Record<SettingName, SettingValue>>;
  /** Memory budget of the node, in bytes. */
  readonly memory?: number | undefined;
  readonly fileHost?: NodeOptions['fileHost'];
  readonly epoch?: string | undefined;
  readonly secureRandom?: SecureRandom;
  readonly storage?: OpenedLog;
  readonly membership?: NodeOptions['membership'];
}

/**
 * Returns peers with ports 1 to `count`. Peers are interned, as in a real host, so they can be compared by identity.
 */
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

/**
 * Builds a Status from pairs of an origin and its next ID. For example, `vector('Ann', 3, 'Bob', 2)` describes a node
 * that has Ann's rumors 1 and 2 and Bob's rumor 1.
 */
export function vector(...entries: readonly (string | number)[]): Status {
  const wants: Want[] = [];
  for (let at = 0; at < entries.length; at += 2) wants.push(want(entries[at] as string, entries[at + 1] as number));
  return status(wants);
}

/** Returns a source whose first two words form `epoch`, which is the first value that a cluster node draws. */
function startingWithEpoch(epoch: string): SecureRandom {
  const words = [epoch.slice(0, 8), epoch.slice(8)].map((digits) => Number.parseInt(digits, 16));
  const rest = new Random(0).fork(epoch);
  return { next: () => words.shift() ?? rest.next(), below: (n) => rest.below(n) };
}

/**
 * Runs one node with a manual clock and records all packets and events.
 *
 * Extensions, anti-entropy, the ID recovery delay and the amplification limit are disabled by default, so the node acts
 * only in response to the test.
 */
export class NodeHarness {
  readonly node: Node;
  now = 0;
  /** Amount by which the node's wall clock is ahead, in milliseconds. A test may step the clock at any time. */
  clockOffsetMs: number;
  readonly clockWarnings: ClockWarning[] = [];
  /** The limits that the node has reported. */
  readonly limits = new Set<string>();
  private sent: SentPacket[] = [];
  private events: NodeEvent[] = [];

  constructor(options: NodeHarnessOptions = {}) {
    this.clockOffsetMs = options.clockOffsetMs ?? 0;
    const outbox: Outbox = {
      onLimit: (name) => void this.limits.add(name),
      onClockWarning: (warning) => void this.clockWarnings.push(warning),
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
      secureRandom: options.secureRandom ?? (options.epoch === undefined ? 'seeded' : startingWithEpoch(options.epoch)),
      fileHost: options.fileHost,
      outbox,
      simple: options.simple ?? false,
      mode: options.mode ?? COURSE_MODE,
      strategy: options.strategy,
      address: '10.0.0.1:5000',
      peers: options.peers ?? [],
      isSelf: (candidate) => candidate === SELF,
      connections: { address: '5000', addressOf: ({ port }) => `${port}`, open: (port) => peer(Number(port)) },
      now: 0,
      toWall: (at) => VIRTUAL_EPOCH_MS + at + this.clockOffsetMs,
      memory: options.memory,
      storage: options.storage,
      membership: options.membership,
    });
    this.sent = [];
  }

  /** Delivers one or more packets from a peer in a single event-loop iteration. */
  receive(from: Peer, ...packets: readonly Packet[]): this {
    this.node.advanceTo(this.now);
    for (const packet of packets) this.node.receive(packet, from);
    this.node.endIteration();
    return this;
  }

  /** Runs a command in its own event-loop iteration and returns the result. */
  run<T>(command: (node: Node) => T): T {
    const value = command(this.node.advanceTo(this.now));
    this.node.endIteration();
    return value;
  }

  /** Returns whether an origin has been replaced by a tombstone, by offering its first rumor again. */
  hasRemoved(origin: string, from: Peer): boolean {
    const events = this.clear().receive(from, routeRumor(origin, 1)).takeEvents('dropped');
    return events.some(({ reason }) => reason === 'duplicate');
  }

  publish(...texts: readonly string[]): this {
    this.node.advanceTo(this.now);
    for (const text of texts) this.node.publish(text);
    this.node.endIteration();
    return this;
  }

  /** Advances the clock by `ms` milliseconds and wakes the node at each of its deadlines. */
  wait(ms: number): this {
    const until = this.now + ms;
    for (let due = this.node.nextDeadline; due <= until; due = this.node.nextDeadline) {
      this.now = Math.max(this.now, due);
      this.node.advanceTo(this.now).endIteration();
    }
    this.now = until;
    this.node.advanceTo(until).endIteration();
    return this;
  }

  /** Returns the packets sent since the last call, in order. */
  takeSent(): readonly SentPacket[] {
    const { sent } = this;
    this.sent = [];
    return sent;
  }

  /** Discards all packets and events that have been recorded so far. */
  clear(): this {
    this.sent = [];
    this.events = [];
    return this;
  }

  takeRumors(): readonly { readonly rumor: Rumor; readonly to: Peer }[] {
    return this.takeSent().flatMap(({ packet, to }) => (isRumor(packet) ? [{ rumor: packet, to }] : []));
  }

  /** Returns the Statuses that a course node would see in the packets sent since the last call. */
  takeStatuses(): readonly { readonly status: Status; readonly to: Peer }[] {
    return this.takeSent().flatMap(({ packet, to }) =>
      isStatusPacket(packet) ? [{ status: statusOf(packet), to }] : [],
    );
  }

  /** Returns the packets of one kind sent since the last call, without introductions, and discards all others. */
  takePackets<K extends Packet['kind']>(kind: K): readonly SentPacket<Packet & { kind: K }>[] {
    return this.takeSent()
      .map(({ packet, to }): SentPacket => ({ packet: packet.kind === 'introduction' ? packet.content : packet, to }))
      .filter((sent): sent is SentPacket<Packet & { kind: K }> => sent.packet.kind === kind);
  }

  /** Returns the events of the given kinds since the last call and discards all other events. */
  takeEvents<K extends EventKind>(...kinds: readonly K[]): readonly Extract<NodeEvent, { kind: K }>[] {
    const { events } = this;
    this.events = [];
    return events.filter((event): event is Extract<NodeEvent, { kind: K }> =>
      (kinds as readonly string[]).includes(event.kind),
    );
  }

  /** The log entries, each formatted as `origin id text`. */
  get log(): readonly string[] {
    const entries: string[] = [];
    for (let at = this.node.log.oldest; at < this.node.log.end; at++) {
      const { origin, id, text } = entryAt(this.node.log, at);
      entries.push(`${origin} ${id} ${text}`);
    }
    return entries;
  }
}

/** Formats a rumor as `Ann 1` to make assertion failures readable. */
export function formatRumor(rumor: Rumor): string {
  return `${rumor.origin} ${rumor.id}`;
}

/** Returns the rumors sent since the last call, formatted as `Ann 1 to 2`, where 2 is the recipient's port. */
export function rumorsOf(node: NodeHarness): readonly string[] {
  return node.takeRumors().map(({ rumor, to }) => `${formatRumor(rumor)} to ${to.port}`);
}

/** Returns the rumors that caused a coin flip since the last call, formatted as `Ann 1`. */
export function coinsOf(node: NodeHarness): readonly string[] {
  return node.takeEvents('coin').map(({ rumor }) => formatRumor(rumor));
}

/** Returns the reasons for all packets dropped since the last call. */
export function dropsOf(node: NodeHarness): readonly string[] {
  return node.takeEvents('dropped').map(({ reason }) => reason);
}

// Test harness that runs a single core `Node` with a manual clock and records its packets and events.
//
// `NodeHarness` runs a plain node with the tree strategy, as `peerster node` does. `rumorFrom` and `vector` build the
// packets of its peers. `CourseHarness`, `rumor` and `courseVector` are their counterparts in the course mode. A test
// of behavior that each mode implements separately runs once for each element of `MODES`.

import {
  BUILT_IN_STRATEGIES,
  type DisseminationFactory,
  defaultStrategy,
} from '../../src/core/dissemination/built-in-strategies.js';
import { Node, type NodeOptions } from '../../src/core/node.js';
import type { Content } from '../../src/core/protocol/content.js';
import type { ClockWarning, Outbox, Peer } from '../../src/core/protocol/context.js';
import { joinOrigin, nodeNameOf } from '../../src/core/protocol/epoch.js';
import type { EventKind, NodeEvent } from '../../src/core/protocol/events.js';
import { COURSE_MODE, type NodeMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import {
  ALL_ORIGINS,
  Capability,
  type CheckpointEntry,
  type ClusterFields,
  isRumor,
  isStatusPacket,
  LISTED_ORIGINS,
  type MessageRumor,
  type Packet,
  type RouteRumor,
  type Rumor,
  routeRumor,
  rumor,
  STANDARD_CAPABILITIES,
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
import { auditor } from '../support/auditor.js';
import { entryAt } from '../support/messages.js';

interface SentPacket<P extends Packet = Packet> {
  readonly packet: P;
  readonly to: Peer;
}

export interface NodeHarnessOptions {
  readonly name?: string;
  readonly peers?: readonly Peer[];
  /** Whether the node starts without having met its configured peers (see `NodeHarness.meet`). */
  readonly arePeersUnknown?: boolean;
  readonly simple?: boolean;
  readonly mode?: NodeMode | undefined;
  readonly strategy?: DisseminationFactory;
  readonly seed?: number;
  readonly clockOffsetMs?: number;
  readonly settings?: Partial<Record<SettingName, SettingValue>>;
  /** Memory budget of the node, in bytes. */
  readonly memory?: number | undefined;
  readonly fileHost?: NodeOptions['fileHost'];
  /** The default is the epoch of `originOf`. A test that restarts a node must give it a new epoch each time. */
  readonly epoch?: string | undefined;
  readonly secureRandom?: NodeOptions['secureRandom'];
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

const DEFAULT_EPOCH = 'e'.repeat(16);

/** Returns the origin under which the named node publishes in the default mode. */
export function originOf(name: string): string {
  return joinOrigin(name, DEFAULT_EPOCH);
}

/** The capabilities that a node announces by default. */
export const DEFAULT_CAPABILITIES = STANDARD_CAPABILITIES | Capability.trees;

const PUBLISHED_AT_START: ClusterFields = {
  publishedAt: VIRTUAL_EPOCH_MS,
  requestId: '',
  requestIndex: 0,
  previous: undefined,
};

/** Builds a message that the named node has published in the default mode. */
export function rumorFrom(name: string, id: number, content: Content | string, raw?: Uint8Array): MessageRumor {
  return rumor(originOf(name), id, content, raw, PUBLISHED_AT_START);
}

/** Builds a route rumor that the named node has published in the default mode. */
export function routeRumorFrom(name: string, id: number): RouteRumor {
  return routeRumor(originOf(name), id, undefined, PUBLISHED_AT_START);
}

/**
 * Builds a default node's Status from pairs of a node name and a next ID. For example, `vector('Ann', 3, 'Bob', 2)`
 * describes a node that has Ann's rumors 1 and 2 and Bob's rumor 1.
 */
export function vector(...entries: readonly (string | number)[]): Status {
  const wants = courseVector(...entries).want.map(({ identifier, nextId }) => want(originOf(identifier), nextId));
  return status(wants, ALL_ORIGINS, DEFAULT_CAPABILITIES);
}

/** Like `vector`, but builds a course node's Status, which has neither epochs nor capabilities. */
export function courseVector(...entries: readonly (string | number)[]): Status {
  const wants: Want[] = [];
  for (let at = 0; at < entries.length; at += 2) wants.push(want(entries[at] as string, entries[at + 1] as number));
  return status(wants);
}

/** Returns a source whose first two words form `epoch`, which is the first value that a node draws. */
function startingWithEpoch(epoch: string): SecureRandom {
  const words = [epoch.slice(0, 8), epoch.slice(8)].map((digits) => Number.parseInt(digits, 16));
  const rest = new Random(0).fork(epoch);
  return { next: () => words.shift() ?? rest.next(), below: (n) => rest.below(n) };
}

/**
 * Runs one node in the default mode with a manual clock, and records all packets and events.
 *
 * Only anti-entropy is disabled by default, so that the node acts only in response to the test. The node has already
 * met its configured peers, because the tree strategy would otherwise serve them by mongering.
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
    const { mode = PLAIN_MODE } = options;
    const epoch = mode.kind === 'course' ? undefined : (options.epoch ?? DEFAULT_EPOCH);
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
      settings: settings({ antiEntropy: 0, ...options.settings }, mode),
      random: new Random(options.seed ?? 1),
      secureRandom: options.secureRandom ?? (epoch === undefined ? 'seeded' : startingWithEpoch(epoch)),
      fileHost: options.fileHost,
      outbox,
      auditor,
      simple: options.simple ?? false,
      mode,
      strategy: options.strategy ?? BUILT_IN_STRATEGIES[defaultStrategy(mode)],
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
    if (!options.arePeersUnknown && !options.simple) this.meet(...this.node.neighbors);
    this.sent = [];
  }

  /**
   * Lets peers announce their capabilities and answer the node's address challenge, as default nodes do on first
   * contact. The exchange is not recorded.
   */
  meet(...others: readonly Peer[]): this {
    const { sent, events } = this;
    const greeting = status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES);
    for (const other of others)
      for (const { packet } of this.clear().receive(other, greeting).takePackets('challenge'))
        this.receive(other, { kind: 'challengeResponse', response: packet.challenge, status: greeting });
    [this.sent, this.events] = [sent, events];
    return this;
  }

  /**
   * Acts as a peer that sends the Status `request` and answers the node's checkpoints until the node stops sending.
   * Returns the rumors that the peer can accept, in order, and discards all other packets.
   */
  fetch(from: Peer, request: Status): readonly Rumor[] {
    const nextIds = new Map(request.want.map(({ identifier, nextId }) => [identifier, nextId]));
    const accepted: Rumor[] = [];
    const report = ({ origin, ranges }: CheckpointEntry): CheckpointEntry => {
      const nextId = nextIds.get(origin) ?? 1;
      return { origin, nextId, ranges: ranges.filter(({ to }) => to > nextId), isRefused: false };
    };
    for (this.receive(from, request); this.sent.length > 0;)
      for (const { packet } of this.takeSent().filter(({ to }) => to === from)) {
        if (packet.kind === 'checkpoint')
          this.receive(from, { kind: 'checkpointReport', number: packet.number, entries: packet.entries.map(report) });
        if (!isRumor(packet) || packet.id !== (nextIds.get(packet.origin) ?? 1)) continue;
        nextIds.set(packet.origin, packet.id + 1);
        accepted.push(packet);
      }
    return accepted;
  }

  /** Returns the ID of the next rumor that the node expects from the named node. */
  nextId(name: string): number {
    return this.node.nextId(originOf(name));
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

  /** Returns whether an origin has been replaced by a tombstone, by sending its first rumor again. */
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

  /** The log entries, each formatted as `name id text`. */
  get log(): readonly string[] {
    const entries: string[] = [];
    for (let at = this.node.log.oldest; at < this.node.log.end; at++) {
      const { origin, id, text } = entryAt(this.node.log, at);
      entries.push(`${nodeNameOf(origin)} ${id} ${text}`);
    }
    return entries;
  }
}

/**
 * Runs one node in the course mode, with rumor mongering.
 *
 * Extensions, the ID recovery delay and the amplification limit are also disabled by default, so the node behaves like
 * a course node.
 */
export class CourseHarness extends NodeHarness {
  constructor(options: NodeHarnessOptions = {}) {
    const settings = { idRecoveryTimeout: 0, extensions: false, amplificationLimit: 0, ...options.settings };
    super({ ...options, mode: COURSE_MODE, arePeersUnknown: true, settings });
  }

  override nextId(name: string): number {
    return this.node.nextId(name);
  }
}

/** The harness of one mode, and the builders for the packets of its peers. */
export interface TestMode {
  readonly name: string;
  readonly mode: NodeMode;
  readonly Harness: typeof NodeHarness;
  readonly originOf: typeof originOf;
  readonly rumorFrom: typeof rumorFrom;
  readonly vector: typeof vector;
}

export const DEFAULT: TestMode = {
  name: 'default',
  mode: PLAIN_MODE,
  Harness: NodeHarness,
  originOf,
  rumorFrom,
  vector,
};
export const COURSE: TestMode = {
  name: 'course',
  mode: COURSE_MODE,
  Harness: CourseHarness,
  originOf: (name) => name,
  rumorFrom: rumor,
  vector: courseVector,
};
export const MODES = [DEFAULT, COURSE];

/** Formats a rumor as `Ann 1` to make assertion failures readable. */
export function formatRumor({ origin, id }: Rumor): string {
  return `${nodeNameOf(origin)} ${id}`;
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

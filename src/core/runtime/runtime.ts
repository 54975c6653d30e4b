// The state that all components of a node share, and the outbox through which they send.
//
// Invariant: every packet is sent through `NodeRuntime`, which delays packets that depend on data that is not durable
// yet. `send` also enforces the amplification limit.

import type { NodeComponents } from '../delivery/components.js';
import { StallDetector } from '../delivery/stall-detector.js';
import type { DisseminationFactory } from '../dissemination/built-in-strategies.js';
import type { FileHost } from '../files/file-host.js';
import type { MembershipOptions } from '../membership/membership.js';
import type { Mode } from '../mode.js';
import { type PeerListener, Peers } from '../peers/peers.js';
import type {
  ClockWarning,
  Connections,
  Context,
  ExpiredAddress,
  GuardedOutbox,
  NameChange,
  Outbox,
  PacketQueues,
  Peer,
  PeerList,
} from '../protocol/context.js';
import type { EventKind, NodeEvent } from '../protocol/events.js';
import type { LimitName } from '../protocol/limits.js';
import { isMemberLinkPacket } from '../protocol/member-link-packet.js';
import { memoryLimits } from '../protocol/memory-limits.js';
import type { NodeMode } from '../protocol/node-mode.js';
import { Capability, isStatusPacket, type Packet, STANDARD_CAPABILITIES } from '../protocol/packet.js';
import type { Random, SecureRandom } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import { Timers } from '../protocol/timers.js';
import { VIRTUAL_EPOCH_MS } from '../protocol/virtual-epoch.js';
import type { OpenedLog } from '../rumors/log.js';
import type { VolatileSegments } from '../rumors/log-segments.js';
import type { OriginListener } from '../rumors/origin-table.js';
import { RumorStore } from '../rumors/rumor-store.js';
import { LocalVersionVector } from '../rumors/version-vector.js';
import { DurabilityGate } from './durability-gate.js';
import { checkPacketInvariants } from './packet-invariants.js';

/** Runs a function that checks invariants of the named node, and handles its `InvariantError`. */
export type Auditor = (node: string, check: () => void) => void;

/** The configuration of a `Node` and the services that its host provides. */
export interface NodeOptions {
  readonly name: string;
  readonly settings: Settings;
  readonly random: Random;
  /**
   * The source of values that must be unpredictable or unique across restarts. A real host must pass a
   * cryptographically secure source. A simulation passes `seeded` to derive the values from `random`, which must then
   * differ between the starts of a node.
   */
  readonly secureRandom: SecureRandom | 'seeded';
  readonly outbox: Outbox;
  /** Whether the node runs in simple mode instead of gossiping. */
  readonly simple: boolean;
  /** This node's gossip address as `ip:port`, which is used as the relay address in simple mode. */
  readonly address: string;
  /** Whether the system has just chosen the port, so that no peer can be looking for the node there. Default: false. */
  readonly isAddressNew?: boolean | undefined;
  readonly peers: PeerList;
  readonly mode: NodeMode;
  /** Converts monotonic time to Unix time, in milliseconds. Used only in the default mode. Defaults to virtual time. */
  readonly toWall?: ((at: number) => number) | undefined;
  /** Whether the node tracks stalled replication and its catch-up after the start. Default: true. */
  readonly detectsStalls?: boolean | undefined;
  /** Returns whether a peer's address is this node's own address. */
  readonly isSelf: (peer: Peer) => boolean;
  /** Start time on the host's monotonic clock, in milliseconds. */
  readonly now: number;
  /** Opens the file storage for the named node. Called once, when the node first uses file sharing. */
  readonly fileHost?: ((name: string) => FileHost) | undefined;
  /** Memory budget of the node, in bytes. If unset, the default `LIMITS` apply. */
  readonly memory?: number | undefined;
  /** The dissemination strategy. Defaults to the tree, or to rumor mongering in the course mode. */
  readonly strategy?: DisseminationFactory | undefined;
  /** Returns the capabilities of a peer that has not announced them yet, if the host has that information. */
  readonly capabilitiesOf?: NodeComponents['capabilitiesOf'];
  readonly connections?: Connections | undefined;
  /** Enables membership and failure detection. Requires the default mode and `connections`. */
  readonly membership?: MembershipOptions | undefined;
  /** The persistent log and the state restored from it. If unset, the node stores its messages only in memory. */
  readonly storage?: OpenedLog | undefined;
  /** Keeps the older entries of a log without `storage` in encoded form. If unset, they stay objects. */
  readonly segments?: VolatileSegments | undefined;
  /** Checks each outgoing packet, and the state after each iteration. Only Peerster's own tests set this option. */
  readonly auditor?: Auditor | undefined;
}

/** The context, outbox and shared state that all components of a node receive. */
export class NodeRuntime implements Context, NodeComponents, GuardedOutbox {
  readonly timers = new Timers();
  readonly name: string;
  now: number;
  readonly random: Random;
  /** The host's secure source, or undefined in a simulation. */
  private readonly secureSource: SecureRandom | undefined;
  readonly settings: Settings;
  /** `open` sets this field and the next three. */
  mode!: Mode;
  peers!: Peers;
  rumors!: RumorStore;
  vector!: LocalVersionVector;
  /** `Node` sets this field, because the senders depend on the runtime. */
  queues!: PacketQueues;
  readonly stalls: StallDetector | undefined;
  readonly capabilitiesOf: NodeComponents['capabilitiesOf'];
  readonly connections: Connections | undefined;
  readonly auditor: Auditor | undefined;
  private readonly host: Outbox;
  private readonly toWall: (at: number) => number;
  private readonly startedAt: number;
  /** Delays outgoing packets until the data that they depend on is durable. Undefined if the log is not persistent. */
  private gate: DurabilityGate | undefined;

  constructor(options: NodeOptions) {
    this.name = options.name;
    this.now = this.startedAt = options.now;
    this.toWall = options.toWall ?? toVirtualWall;
    this.random = options.random;
    this.secureSource = options.secureRandom === 'seeded' ? undefined : options.secureRandom;
    this.host = options.outbox;
    this.auditor = options.auditor;
    this.settings = options.settings;
    this.capabilitiesOf = options.capabilitiesOf;
    this.connections = options.connections;
    this.stalls = options.detectsStalls === false ? undefined : new StallDetector(this);
  }

  /** Creates the tables of peers and origins, which depend on the mode, and restores them from storage. */
  open(
    mode: Mode,
    strategy: DisseminationFactory,
    options: NodeOptions,
    listener: PeerListener & OriginListener,
  ): void {
    const { settings, storage } = options;
    const { capabilities = 0, takesAnyOrder = false } = strategy;
    this.mode = mode;
    this.peers = new Peers(this, settings, options.isSelf, options.peers, listener, options.capabilitiesOf, mode);
    this.rumors = new RumorStore(
      this,
      this.peers,
      memoryLimits(options.memory, settings),
      takesAnyOrder,
      listener,
      mode,
    );
    this.vector = new LocalVersionVector(this.rumors, settings.extensions ? STANDARD_CAPABILITIES | capabilities : 0);
    if (options.segments !== undefined) this.rumors.log.keepIn(options.segments);
    if (storage === undefined) return;
    this.gate = new DurabilityGate(mode.origin, options.outbox, storage.log);
    this.peers.restore(storage.restored.peers, storage.restored.stoppedPeers ?? [], storage.restored.peerNames);
    this.rumors.restore(storage.restored, storage.log, this.gate);
    this.vector.setStateBit(Capability.gaps, storage.restored.gaps.length > 0);
  }

  get origin(): string {
    return this.mode.origin;
  }

  get wallTime(): number {
    return Math.floor(this.toWall(this.now));
  }

  get wallStartTime(): number {
    return this.toWall(this.startedAt);
  }

  secureRandom(purpose: string): SecureRandom {
    return this.secureSource ?? this.random.fork(purpose);
  }

  get context(): this {
    return this;
  }

  get outbox(): this {
    return this;
  }

  send(outgoing: Packet, to: Peer): boolean {
    const packet = isStatusPacket(outgoing) ? this.peers.withName(outgoing, to) : outgoing;
    const isAllowed = isMemberLinkPacket(packet) || this.peers.charge(packet, to) || isOwnRequest(this.name, packet);
    if (isAllowed) this.sendDirectly(packet, to);
    if (isAllowed) this.peers.onSent(packet, to);
    return isAllowed;
  }

  sendDirectly(packet: Packet, to: Peer): void {
    // A route can still lead to a stopped peer. Only a Status can name its recipient, so a ping replaces any other
    // packet, which counts as lost. The packet would otherwise introduce this node to a new owner of the address. A peer that
    // is merely silent gets the packet, because only the direction from that peer may have failed.
    const isStopped = this.peers.departedNameOf(to) !== undefined && this.peers.hasStopped(to);
    if (isStopped && !isStatusPacket(packet) && !isMemberLinkPacket(packet))
      return void this.send({ kind: 'poll', status: this.vector.withEntries([]) }, to);
    // Only tests have an auditor. A closure that captured `packet` and `to` would make V8 allocate on every send, even
    // without an auditor. `bind` allocates only if the call happens.
    this.auditor?.(this.name, checkPacketInvariants.bind(undefined, this, packet, to));
    (this.gate ?? this.host).send(packet, to);
  }

  get overheadBytes(): number | undefined {
    return this.host.overheadBytes;
  }

  sizeOf(packet: Packet): number {
    return this.host.sizeOf(packet);
  }

  wants(kind: EventKind): boolean {
    return this.host.wants(kind);
  }

  emit(event: NodeEvent): void {
    this.host.emit(event);
  }

  onLimit(name: LimitName): void {
    this.host.onLimit?.(name);
  }

  onClockWarning(warning: ClockWarning): void {
    this.host.onClockWarning?.(warning);
  }

  onNameChange(change: NameChange): void {
    this.host.onNameChange?.(change);
  }

  onAddressExpired(lost: ExpiredAddress): void {
    this.host.onAddressExpired?.(lost);
  }
}

/**
 * Returns whether a packet is a request that this node's user initiated. Such requests are exempt from the
 * amplification limit. A packet that forges this node's name cannot exploit the exemption, because
 * `RouteRepair.forward` does not send it to unvalidated peers.
 */
function isOwnRequest(name: string, packet: Packet): boolean {
  return (
    (packet.kind === 'private' || packet.kind === 'dataRequest' || packet.kind === 'searchRequest') &&
    packet.origin === name
  );
}

function toVirtualWall(at: number): number {
  return VIRTUAL_EPOCH_MS + at;
}

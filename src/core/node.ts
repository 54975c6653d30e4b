// The gossip node: a deterministic state machine that wires the core components together and dispatches packets.
//
// A node is synchronous and does no I/O. Its host supplies the time, the random number generator and an outbox. The
// host calls `advanceTo(now)` before each input, calls `endIteration` at the end of each event-loop iteration, and
// wakes the node at `nextDeadline`.
//
// A node may have run before under the same name. In a cluster, each run publishes under a new epoch, so its IDs cannot
// be in use. Any other node starts unsettled and assigns its first rumor ID only after its peers have reported which
// IDs are in use (see `SequenceRecovery`). In simple mode, a node has no IDs and only floods messages to its neighbors.
//
// Invariant: every packet is sent through `NodeRuntime.send`, which enforces the amplification limit and delays packets
// that depend on data that is not durable yet.
//
// Most components are created on first use, because most nodes of a large emulated network are idle.

import type { NodeComponents } from './delivery/components.js';
import type { Delivery } from './delivery/delivery.js';
import { ReplicaTracker } from './delivery/replica-tracker.js';
import { type Stall, StallDetector } from './delivery/stall-detector.js';
import { AntiEntropy } from './dissemination/anti-entropy.js';
import { BUILT_IN_STRATEGIES, type DisseminationFactory } from './dissemination/built-in-strategies.js';
import type { Dissemination } from './dissemination/dissemination.js';
import { Reconciliation } from './dissemination/reconciliation.js';
import { SimpleMode } from './dissemination/simple-mode.js';
import type { FileHost } from './files/file-host.js';
import type { FileSharing } from './files/files.js';
import { Membership, type MembershipOptions } from './membership/membership.js';
import { DurabilityGate } from './node/durability-gate.js';
import { History } from './node/history.js';
import { Join } from './node/join.js';
import { RumorReceiver } from './node/rumor-receiver.js';
import { challengeIfUnvalidated, respondToStatus } from './node/status-responder.js';
import { UnicastServices } from './node/unicast-services.js';
import type { Neighbor } from './peers/neighbor.js';
import { type PeerInfo, Peers, type RemovalListener } from './peers/peers.js';
import { type Content, createContent } from './protocol/content.js';
import type { Connections, Context, GuardedOutbox, Outbox, Peer, PeerList } from './protocol/context.js';
import { drawEpoch, epochOf, joinOrigin, validateClusterNodeName } from './protocol/epoch.js';
import { invalidSetting, PeersterError } from './protocol/errors.js';
import type { DropReason, EventKind, GapReason, NodeEvent } from './protocol/events.js';
import { LIMITS, type LimitName } from './protocol/limits.js';
import { declineLink, isLinkPacket, type LinkPacket } from './protocol/link-packet.js';
import { memoryLimits } from './protocol/memory-limits.js';
import {
  Capability,
  type ClusterFields,
  type Dialect,
  type Fingerprints,
  isRumor,
  isStatusPacket,
  type Packet,
  type PreviousEpoch,
  type RouteControlPacket,
  type Rumor,
  STANDARD_CAPABILITIES,
  type Status,
  type StatusPacket,
  statusOf,
  type Want,
  withoutIntroduction,
} from './protocol/packet.js';
import type { Random, SecureRandom } from './protocol/random.js';
import type { Settings } from './protocol/settings.js';
import { Timers } from './protocol/timers.js';
import { hasValidEpochs, validateAttributes, validatePacket, validatePayload } from './protocol/validation.js';
import { VIRTUAL_EPOCH_MS } from './protocol/virtual-epoch.js';
import { EpochIndex } from './rumors/epoch-index.js';
import type { DataLossScope, DurableLog, MessageLog, OpenedLog, RestoredOrigin, RestoredState } from './rumors/log.js';
import type { Origin } from './rumors/origin.js';
import { type OriginListener, RumorStore } from './rumors/rumor-store.js';
import { SequenceRecovery } from './rumors/sequence-recovery.js';
import { LocalVersionVector } from './rumors/version-vector.js';
import { RouteDiscovery } from './unicast/route-discovery.js';
import { RouteRumorTimer, type RoutingTable } from './unicast/routing-table.js';

export type { PeerInfo } from './peers/peers.js';

/**
 * A gossip node without I/O. The host drives it with packets, commands and the current time.
 *
 * @example
 * ```ts
 * node.advanceTo(now).receive(packet, from);
 * node.endIteration();
 * scheduleWakeUp(node.nextDeadline);
 * ```
 */
export class Node {
  readonly simple: boolean;
  private readonly parts: NodeRuntime;
  /**
   * Finds out which rumor IDs this node used before a restart, so that it does not reuse them. Undefined once that is
   * known, and in a cluster.
   */
  sequenceRecovery: SequenceRecovery | undefined;
  /** Time at which the first Status arrived from any peer, in milliseconds, or undefined if none has arrived. */
  firstStatusAt: number | undefined;
  /** The dissemination strategy, or undefined until it is first needed. Custom strategies are created at startup. */
  dissemination: Dissemination | undefined;
  private antiEntropy: AntiEntropy | undefined;
  /** Created when this node first sends or receives a version vector fingerprint. */
  private vectorReconciliation: Reconciliation | undefined;
  private replicaTracker: ReplicaTracker | undefined;
  private readonly simpleMode: SimpleMode | undefined;
  private rumorReceiver: RumorReceiver | undefined;
  /** Created when the node first exchanges history starts with a peer, or joins without the full history. */
  private catchUp: { readonly history: History; readonly join: Join | undefined } | undefined;
  private unicastServices: UnicastServices | undefined;
  private routeDiscovery: RouteDiscovery | undefined;
  private routeRumors: RouteRumorTimer | undefined;
  private readonly strategyFactory: DisseminationFactory;
  private readonly fileHost: NodeOptions['fileHost'];
  /** The node's view of its cluster, or undefined if membership is disabled. Other nodes do not have the field. */
  declare readonly membership: Membership | undefined;

  constructor(options: NodeOptions) {
    const { settings, simple } = options;
    this.simple = simple;
    this.strategyFactory = options.strategy ?? BUILT_IN_STRATEGIES.mongering;
    this.parts = new NodeRuntime(options, this.strategyFactory, this);
    this.simpleMode = simple ? new SimpleMode(this.parts, this.parts.peers, this.log, options.address) : undefined;
    this.fileHost = options.fileHost;
    const mustWait = !simple && this.parts.peers.count > 0;
    if (options.cluster === undefined)
      this.sequenceRecovery = new SequenceRecovery(
        this.parts,
        this.parts.rumors,
        {
          mustWait,
          nextOwnId: options.storage?.restored.nextOwnId ?? 1,
          mayHaveLostData: options.storage?.restored.mayHaveLostData ?? false,
        },
        this,
      );
    if (!simple && settings.joinHistory < LIMITS.maxRumorId && this.parts.rumors.origins.length === 0) this.startJoin();
    if (!simple) this.startAntiEntropy();
    if (!simple && this.strategyFactory.isEager) this.dissemination = this.strategyFactory.create(this.parts);
    if (!simple && settings.routeRumorInterval > 0) this.startRouteRumors(settings.routeRumorInterval);
    if (options.membership !== undefined) this.membership = this.createMembership(options.membership);
    this.membership?.overlay.rejoin(options.storage?.restored.members ?? []);
  }

  get name(): string {
    return this.parts.name;
  }

  /** The origin of the rumors that this node publishes: its name, joined with its epoch in a cluster. */
  get origin(): string {
    return this.parts.origin;
  }

  /** Name of the dissemination strategy, or an empty string if the strategy was passed as a function. */
  get strategyName(): string {
    return this.simple ? BUILT_IN_STRATEGIES.simple.name : (this.strategyFactory.name ?? '');
  }

  /** The node's clock, randomness and outbox, which the wire layer shares. */
  get context(): Context & { readonly settings: Settings } {
    return this.parts;
  }

  get settings(): Settings {
    return this.parts.settings;
  }

  /** Name of the node's cluster, or undefined if the node is compatible with the EPFL course. */
  get cluster(): string | undefined {
    return this.parts.cluster;
  }

  /** The log of all messages that this node has accepted, in order. */
  get log(): MessageLog {
    return this.parts.rumors.log;
  }

  /**
   * Whether the node has finished waiting for its peers after startup and may assign rumor IDs (I5 in
   * docs/reference/protocol.md).
   */
  get isSettled(): boolean {
    return this.sequenceRecovery?.isSettled ?? true;
  }

  /**
   * Whether newly assigned rumor IDs are guaranteed not to change. This is true once all neighbors have reported which
   * IDs a previous run of this node used, or have had enough time to do so.
   */
  get areIdsFinal(): boolean {
    return (
      this.isSettled &&
      (this.sequenceRecovery?.isFinal !== false || this.replication.reportCount >= this.neighbors.length)
    );
  }

  /** Tracks which neighbors have stored this node's rumors. Tracking starts with the first access. */
  get replication(): ReplicaTracker {
    this.replicaTracker ??= new ReplicaTracker(this.parts, this);
    return this.replicaTracker;
  }

  /** Counter that changes whenever the replica counts may have changed. */
  get replicationVersion(): number {
    return this.replicaTracker?.version ?? 0;
  }

  /**
   * Whose messages may have been lost from the log and are being requested from peers: those of all origins, or only
   * this node's. Undefined if no messages have been lost.
   */
  get losses(): DataLossScope | undefined {
    return this.parts.rumors.losses;
  }

  /** Monotonic time at which the host must next wake the node, in milliseconds, or Infinity if no timer is armed. */
  get nextDeadline(): number {
    return this.parts.timers.next();
  }

  /** Number of times that a rumor was resent to a peer that had not acknowledged it yet. */
  get retransmissionCount(): number {
    return this.dissemination?.delivery.retransmissionCount ?? 0;
  }

  /** Monotonic time of the next anti-entropy round, in milliseconds, or Infinity if anti-entropy is disabled. */
  get nextAntiEntropy(): number {
    return this.parts.timers.deadlineOf(this.antiEntropy);
  }

  /** Returns the origins on which this node stays behind a peer without progress, as of the monotonic time `now`. */
  listStalls(now = this.parts.now): readonly Stall[] {
    return this.parts.stalls?.list(now) ?? [];
  }

  /** Sets the node's clock to `now` (monotonic milliseconds) and fires all timers that are due. */
  advanceTo(now: number): this {
    this.parts.now = now;
    this.parts.timers.fire(now);
    return this;
  }

  /**
   * Processes a packet from a peer. Invalid packets are dropped with a `dropped` event.
   *
   * @param bytes Size of the datagram. Pass 0 for all but the first packet of a datagram.
   */
  receive(packet: Packet, from: Peer, bytes = this.parts.sizeOf(packet)): void {
    if (isLinkPacket(packet)) return this.receiveLinkPacket(packet, from);
    const reason = validatePacket(packet);
    if (reason !== undefined) return this.drop(reason, from);
    if (!hasValidEpochs(packet, this.cluster !== undefined)) return this.drop('bad-epoch', from);
    // Member records travel only over links, so they must not make their sender a peer.
    if (packet.kind === 'members')
      return this.membership === undefined ? this.drop('wrong-mode', from) : this.membership.onUpdate(packet, from);
    if (this.membership?.overlay.isStray(from) === true) return this.drop('unsolicited', from);
    this.parts.peers.onPacket(from, packet, bytes);
    this.routeRumors?.onPacketReceived();
    if ((packet.kind === 'simple') !== this.simple) return this.drop('wrong-mode', from);
    if (this.log.durable?.isBacklogFull === true && this.wouldAppend(packet)) {
      if (isRumor(packet)) this.parts.stalls?.onDropped(packet, 'busy');
      return this.drop('busy', from);
    }
    if (isRumor(packet))
      return this.mayBeDeclined(packet, from) ? this.drop('busy', from) : this.receiver.receive(packet, from);
    if (isStatusPacket(packet)) return this.receiveStatus(packet, from);
    switch (packet.kind) {
      case 'tree':
        this.parts.stalls?.onReport(packet, from);
        return this.strategy.onTreeStatus?.(packet, from);
      case 'strategyMessage':
        if (!this.dissemination?.onStrategyMessage?.(packet, from) && packet.greeting === undefined)
          this.drop('wrong-mode', from);
        return;
      case 'simple':
        return this.simpleMode?.receive(packet, from);
      case 'private':
      case 'dataRequest':
      case 'dataReply':
      case 'searchReply':
        if (packet.route !== undefined) this.onRouteRepairUsed(from);
        return this.services.receive(packet, from);
      case 'searchRequest':
        return this.services.receive(packet, from);
      case 'routeRequest':
      case 'routeReply':
      case 'routeAck':
        return this.receiveRouteControl(packet, from);
    }
  }

  /**
   * Returns whether a packet would add a message to the log. Such packets are dropped while the log's write backlog is
   * full. They are not acknowledged either, because a Status would make the sender retransmit immediately.
   */
  private wouldAppend(packet: Packet): boolean {
    if (isRumor(packet)) return packet.id >= this.nextId(packet.origin);
    return packet.kind === 'simple' || (packet.kind === 'private' && packet.destination === this.name);
  }

  /** Returns whether a rumor must be ignored because this joining node has yet to decide which rumors it wants. */
  private mayBeDeclined({ origin }: Rumor, from: Peer): boolean {
    const { catchUp } = this;
    return catchUp?.join !== undefined && (catchUp.join.holdsRumorsFrom(from) || catchUp.history.isDeclining(origin));
  }

  /** Ends an event-loop iteration. Releases the rumors that were waiting, and sends the batched acknowledgments. */
  endIteration(): void {
    this.rumorReceiver?.epochOrder?.release();
    this.catchUp?.history.release();
    this.dissemination?.endIteration?.();
    this.dissemination?.delivery.endIteration();
  }

  /**
   * Publishes a message to all nodes. Call this method only when `isSettled` is true.
   *
   * @param message A text, or the result of `createContent`.
   * @param request The client request, which travels with the message in a cluster so that nodes recognize a retry.
   * @returns The position of the message in the log.
   * @throws PeersterError with code INVALID_TEXT, TEXT_TOO_LONG or IDS_EXHAUSTED, DISK_FAILED if the disk is full,
   *   INVALID_REQUEST for an invalid topic, or INVALID_STATE for a topic or a binary payload outside a cluster.
   */
  publish(message: string | Content, request?: PublishedRequest): number {
    const content = typeof message === 'string' ? createContent(message) : message;
    validateAttributes(content, this.cluster !== undefined);
    validatePayload(content);
    this.log.checkDiskSpace();
    const { outbox } = this.parts;
    if (outbox.wants('client')) outbox.emit({ kind: 'client', content, destination: undefined });
    const position = this.log.next;
    if (this.simpleMode === undefined) this.issue(content, request);
    else this.simpleMode.publish(content);
    return position;
  }

  /** The node's shared files and downloads. Throws UNSUPPORTED if the node has no file storage. */
  get files(): FileSharing {
    return this.services.files;
  }

  /** The routing table, which maps each known destination to its next hop. */
  get routes(): RoutingTable {
    return this.receiver.routes;
  }

  /** Returns the version vector, with the origins in order of first appearance. */
  vector(): readonly Want[] {
    return this.parts.vector.all().want;
  }

  /** Counter that increases whenever the version vector changes. */
  get vectorVersion(): number {
    return this.parts.rumors.version;
  }

  /**
   * Returns the ID of the next rumor that this node expects from an origin, even if the origin has been evicted or has
   * expired. The result is 1 for an unknown origin.
   */
  nextId(origin: string): number {
    return this.parts.rumors.nextIdOf(origin);
  }

  /** Returns the origin of the named node's latest known epoch, or the name itself if no epoch is known. */
  latestOriginOf(name: string): string {
    return this.parts.rumors.findLatest(name)?.name ?? name;
  }

  /** Returns whether a peer has announced a capability. */
  peerHasCapability(peer: Peer, capability: number): boolean {
    return this.parts.peers.hasCapability(peer, capability);
  }

  /** Returns whether an address belongs to a peer that is exempt from the amplification limit. */
  isValidated(peer: Peer): boolean {
    return this.parts.peers.isValidated(peer);
  }

  /** Returns whether a peer is the other end of a link between members. */
  isLinked(peer: Peer): boolean {
    return this.parts.peers.isLinked(peer);
  }

  /** Returns whether a discovered peer has not yet proved that it receives packets at its address. */
  isUnvalidated(peer: Peer): boolean {
    return this.parts.peers.isUnvalidated(peer);
  }

  /**
   * Returns the state of each origin that must be persisted separately, because it could not be rebuilt from the log
   * after a restart. This applies if the origin's newest rumors are route rumors or have been evicted.
   */
  listOriginsBeyondLog(): readonly RestoredOrigin[] {
    return this.parts.rumors.origins
      .filter(({ name, nextId, nextMessageId }) => name !== this.origin && nextId > nextMessageId)
      .map((origin) => this.describeOrigin(origin));
  }

  private describeOrigin(origin: Origin): RestoredOrigin {
    const { name, nextId, nextHop } = origin;
    return { name, nextId, nextHop, publishedAt: this.parts.rumors.expiry?.publishedAt(origin) };
  }

  /** Returns the peer's packet dialect. The dialect is `course` until a Status shows otherwise. */
  peerDialect(peer: Peer): Dialect {
    return this.parts.peers.dialect(peer);
  }

  /**
   * Adds a configured peer, or promotes a discovered peer.
   *
   * @returns Information about the peer, or undefined if the address is this node's own.
   * @throws PeersterError with code TOO_MANY_PEERS if the limit of configured peers has been reached.
   */
  addPeer(peer: Peer): PeerInfo | undefined {
    this.catchUp?.join?.onPeerAdded();
    this.membership?.overlay.wake();
    return this.parts.peers.add(peer);
  }

  removePeer(peer: Peer): boolean {
    return this.parts.peers.remove(peer);
  }

  /** All neighbors, with configured peers first. The caller must not modify the list. */
  get neighbors(): PeerList {
    return this.parts.peers.all;
  }

  /** Describes the peers at monotonic time `now`. The default is the time of the last step, which is old if idle. */
  listPeers(now = this.parts.now): readonly PeerInfo[] {
    return this.parts.peers.describe(now);
  }

  /**
   * Called when the node has finished waiting for its peers after startup and may publish. Publishes the first route
   * rumor if route rumors are enabled.
   */
  onSettled(): void {
    if (this.routeRumors !== undefined) this.issueRoute();
  }

  /**
   * Publishes a route rumor. Does nothing if the node is still recovering its next ID, has run out of IDs or has a full
   * disk.
   */
  issueRoute(): void {
    if (!this.isSettled || this.nextId(this.origin) > LIMITS.maxRumorId || this.log.durable?.full !== undefined) return;
    this.issue(undefined);
  }

  /** Creates this node's next rumor and starts disseminating it. Without content, it is a route rumor. */
  private issue(content: Content | undefined, request?: PublishedRequest): void {
    const rumor = this.parts.rumors.issue(content, this.parts.clusterFieldsFor(content, request));
    this.sequenceRecovery?.onIssued(rumor.id);
    this.delivery.onAccepted();
    this.strategy.onPublished(rumor);
  }

  /** Called when a peer is removed explicitly or evicted from the full peer table. */
  onPeerRemoved(peer: Peer, neighbor: Neighbor | undefined): void {
    if (neighbor !== undefined) this.dissemination?.delivery.removeNeighbor(neighbor);
    this.replicaTracker?.removePeer(peer);
    this.dissemination?.onPeerRemoved?.(peer, neighbor);
    this.membership?.overlay.onPeerRemoved(peer);
  }

  /** Replaces origins with tombstones and frees their slots. Their messages stay in the log. */
  removeOrigins(names: readonly string[]): void {
    const origins = names.flatMap((name) => this.parts.rumors.find(name) ?? []);
    if (origins.length === 0) return;
    const { durable } = this.log;
    for (const origin of origins) {
      this.dissemination?.delivery.removeOrigin(origin);
      this.dissemination?.onOriginRemoved?.(origin);
      durable?.persistOrigin?.({ ...this.describeOrigin(origin), nextHop: undefined, isRemoved: true });
    }
    for (const name of this.parts.rumors.remove(origins)) durable?.forgetOrigin?.(name);
  }

  /**
   * Gives up on an origin's missing rumors below `nextId`, and records the gap in the log. The skipped rumors are never
   * delivered, even if they arrive later. Does nothing if no such rumor is missing.
   *
   * @param from The peer whose packet led to the decision.
   */
  skipOrigin(origin: Origin, nextId: number, reason: GapReason, from: Peer): void {
    if (nextId <= origin.nextId) return;
    if (origin.name === this.origin) this.sequenceRecovery?.onSkipping();
    this.parts.rumors.skip(origin, nextId, reason, from);
    this.receiver.releaseBuffered(origin.name);
  }

  /** The reliable-delivery layer beneath the dissemination strategy. */
  get delivery(): Delivery {
    return this.strategy.delivery;
  }

  /** The dissemination strategy, which is created on first access. */
  get strategy(): Dissemination {
    this.dissemination ??= this.strategyFactory.create(this.parts);
    return this.dissemination;
  }

  /** The component that compares large version vectors by exchanging hashes. It is created on first access. */
  get reconciliation(): Reconciliation {
    this.vectorReconciliation ??= new Reconciliation(this.parts);
    return this.vectorReconciliation;
  }

  private createMembership(options: MembershipOptions): Membership {
    const { connections, cluster } = this.parts;
    if (cluster === undefined) throw invalidSetting('membership requires a cluster name');
    if (connections === undefined)
      throw new PeersterError('UNSUPPORTED', 'cannot enable membership: this node cannot contact new peers');
    return new Membership(this.parts, connections, options, {
      peers: this.parts.peers,
      capabilities: this.parts.vector.capabilities,
      onLinked: (peer) => {
        this.catchUp?.join?.onPeerAdded();
        this.antiEntropy?.sendVector(peer);
      },
    });
  }

  private receiveLinkPacket(packet: LinkPacket, from: Peer): void {
    if (this.cluster === undefined) return this.drop('unknown-kind', from);
    const reason = validatePacket(packet) ?? this.membership?.overlay.receive(packet, from);
    if (reason !== undefined) return this.drop(reason, from);
    const reply = this.membership === undefined ? declineLink(packet) : undefined;
    if (reply !== undefined) this.parts.send(reply, from);
  }

  private get history(): History {
    this.catchUp ??= { history: new History(this.parts, this), join: undefined };
    return this.catchUp.history;
  }

  private startJoin(): void {
    const { history } = this;
    this.catchUp = { history, join: new Join(this.parts, history) };
  }

  private get receiver(): RumorReceiver {
    this.rumorReceiver ??= new RumorReceiver(this.parts, this);
    return this.rumorReceiver;
  }

  /** The services for private messages, search and file sharing, which are created on first access. */
  get services(): UnicastServices {
    this.unicastServices ??= new UnicastServices(this.parts, this.routes, this.discovery, this.fileHost, this.simple);
    return this.unicastServices;
  }

  /** Route discovery is separate from `services` because a flood reaches many nodes that need nothing else. */
  private get discovery(): RouteDiscovery {
    this.routeDiscovery ??= new RouteDiscovery(this.parts);
    return this.routeDiscovery;
  }

  private receiveRouteControl(packet: RouteControlPacket, from: Peer): void {
    if (!this.settings.extensions) return this.drop('unknown-kind', from);
    this.onRouteRepairUsed(from);
    if (packet.kind === 'routeAck') return this.unicastServices?.router.onAck(packet, from);
    const reason =
      packet.kind === 'routeRequest' ? this.discovery.onRequest(packet, from) : this.discovery.onReply(packet, from);
    if (reason !== undefined) this.drop(reason, from);
  }

  /** Records that a peer supports route repair, and validates its address so that it can be part of a path. */
  private onRouteRepairUsed(peer: Peer): void {
    this.parts.peers.addCapability(peer, Capability.bundles | Capability.routes);
    challengeIfUnvalidated(this.parts, peer);
  }

  /**
   * Starts anti-entropy and immediately sends a Status to the first peers. Their replies show whether this node's name
   * has been used before.
   */
  private startAntiEntropy(): void {
    this.antiEntropy = new AntiEntropy(this.parts, this);
    for (let at = 0; at < Math.min(this.settings.startupStatusPeers, this.parts.peers.count); at++)
      this.antiEntropy.sendVector(this.parts.peers.at(at));
  }

  private startRouteRumors(period: number): void {
    this.routeRumors = new RouteRumorTimer(this.parts, period, this);
    this.issueRoute();
  }

  private receiveStatus(received: StatusPacket, from: Peer): void {
    const { peers, stalls } = this.parts;
    const packet = withoutIntroduction(received);
    const status = statusOf(packet);
    stalls?.onReport(packet, from);
    const deferred =
      packet.kind === 'challengeResponse' ? peers.releaseDeferredStatus(packet.response, from) : undefined;
    // If the peer has just answered an address challenge, reply to its original Status before marking it as validated.
    // The tree strategy would otherwise assume that recent rumors are already in transit to the peer.
    if (deferred !== undefined) this.strategy.onStatus(deferred, from);
    peers.updateFromStatus(received, from);
    respondToStatus(this.parts, packet, from);
    this.routeDiscovery?.onStatus(from);
    this.catchUp?.join?.onStatus(packet, from);
    if (packet.kind === 'pollReply') this.rumorReceiver?.epochOrder?.onPollReply(status.want, from);
    const isExtended = this.settings.extensions;
    if (isExtended && packet.kind === 'history') return this.history.receive(packet.history, from);
    if (isExtended && packet.kind === 'receiptRequest') return this.replication.issuer.onRequest(packet.ranges, from);
    if (isExtended && packet.kind === 'receipt')
      return this.replicaTracker?.onReceipt(packet.ranges, packet.holder, from);
    this.firstStatusAt ??= this.parts.now;
    if (this.parts.wants('status')) this.parts.emit({ kind: 'status', status, from });
    if (packet.kind === 'routeRumorAck') return this.strategy.onRouteRumorAck(packet.origin, from);
    if (packet.kind === 'fingerprints') return this.compare(status, from, packet.fingerprints);
    if (packet.kind === 'challenge' || packet.kind === 'poll') return;
    // The entries of a reply count as a partial version vector.
    const isReply = packet.kind === 'challengeResponse' || packet.kind === 'pollReply';
    if (!isReply || status.want.length > 0) this.compare(status, from);
  }

  /** Compares a peer's version vector with this node's. `Reconciliation` takes over if the fingerprints differ. */
  private compare(status: Status, from: Peer, fingerprints?: Fingerprints): void {
    const { peers } = this.parts;
    this.sequenceRecovery?.onStatus(status, peers.isTrusted(from));
    this.replicaTracker?.onStatus(status, from);
    if (this.sequenceRecovery?.isDone) this.sequenceRecovery = undefined;
    const isReconciling = fingerprints !== undefined && peers.hasCapability(from, Capability.bundles);
    if (isReconciling && !this.reconciliation.compare(fingerprints, from)) return;
    if (status.want.length === 0 && this.parts.rumors.version === 0) this.emitInSync(from);
    else this.strategy.onStatus(status, from);
  }

  /** Reports that this node and the peer are in sync because neither has any rumors. */
  private emitInSync(peer: Peer): void {
    const { outbox } = this.parts;
    this.parts.peers.markSynced(peer);
    if (outbox.wants('in-sync')) outbox.emit({ kind: 'in-sync', with: peer });
  }

  /** Emits a `dropped` event. The event is emitted without checking `wants`, because the host always counts drops. */
  private drop(reason: DropReason, from: Peer): void {
    const { outbox } = this.parts;
    outbox.emit({ kind: 'dropped', reason, from, bytes: 0 });
  }
}

/** Identifies a message within the client request that published it. */
export interface PublishedRequest {
  readonly requestId: string;
  /** Index of the message in the request. */
  readonly index: number;
}

/** The configuration of a `Node` and the services that its host provides. */
export interface NodeOptions {
  readonly name: string;
  readonly settings: Settings;
  readonly random: Random;
  /**
   * The source of values that must be unpredictable or unique across runs. A real host must pass a cryptographically
   * secure source. A simulation passes `seeded` to derive the values from `random`, which must then differ between the
   * runs of a node.
   */
  readonly secureRandom: SecureRandom | 'seeded';
  readonly outbox: Outbox;
  /** Whether the node runs in simple mode instead of gossiping. */
  readonly simple: boolean;
  /** This node's gossip address as `ip:port`, which is used as the relay address in simple mode. */
  readonly address: string;
  readonly peers: PeerList;
  /** Name of the node's cluster. If unset, the node stays compatible with the EPFL course (CS-438). */
  readonly cluster?: string | undefined;
  /** Converts monotonic time to Unix time, in milliseconds. Used only in a cluster. Defaults to virtual time. */
  readonly toWall?: ((at: number) => number) | undefined;
  /** Whether the node tracks stalled replication for `listStalls`. Default: true. */
  readonly detectsStalls?: boolean | undefined;
  /** Returns whether a peer's address is this node's own address. */
  readonly isSelf: (peer: Peer) => boolean;
  /** Start time on the host's monotonic clock, in milliseconds. */
  readonly now: number;
  /** Opens the file storage for the named node. Called once, when the node first uses file sharing. */
  readonly fileHost?: ((name: string) => FileHost) | undefined;
  /** Memory budget of the node, in bytes. If unset, the default `LIMITS` apply. */
  readonly memory?: number | undefined;
  /** The dissemination strategy. Defaults to rumor mongering. */
  readonly strategy?: DisseminationFactory | undefined;
  /** Returns the capabilities of a peer that has not announced them yet, if the host has that information. */
  readonly capabilitiesOf?: NodeComponents['capabilitiesOf'];
  readonly connections?: Connections | undefined;
  /** Enables membership and failure detection. Requires `cluster` and `connections`. */
  readonly membership?: MembershipOptions | undefined;
  /** The persistent log and the state restored from it. If unset, the node stores its messages only in memory. */
  readonly storage?: OpenedLog | undefined;
}

/** The identity and the wall clock of one run of a cluster node. */
interface ClusterIdentity {
  readonly cluster: string;
  readonly origin: string;
  readonly toWall: (at: number) => number;
  /** Time at which the node started, in Unix milliseconds. */
  readonly startTime: number;
  /** The origin of the node's last message on disk. Undefined once the node has published a message in this run. */
  previousOrigin: string | undefined;
}

function clusterIdentityOf(
  { cluster, name, now, storage, toWall = toVirtualWall }: NodeOptions,
  context: Pick<Context, 'secureRandom'>,
): ClusterIdentity | undefined {
  if (cluster === undefined) return undefined;
  validateClusterNodeName(name);
  return {
    cluster,
    origin: joinOrigin(name, drawEpoch(context.secureRandom(`epoch at ${now}`))),
    toWall,
    startTime: toWall(now),
    previousOrigin: storage?.restored.lastOwnOrigin,
  };
}

function toVirtualWall(at: number): number {
  return VIRTUAL_EPOCH_MS + at;
}

/** The context, outbox and shared state that all components of a node receive. */
class NodeRuntime implements Context, NodeComponents, GuardedOutbox {
  readonly timers = new Timers();
  readonly name: string;
  now: number;
  readonly random: Random;
  /** The host's secure source. Emulated nodes do not have the field, which keeps large networks small. */
  declare private readonly secureSource: SecureRandom | undefined;
  readonly settings: Settings;
  /** The state that exists only in a cluster. One field keeps the nodes of large emulated networks small. */
  private readonly identity: ClusterIdentity | undefined;
  readonly peers: Peers;
  readonly rumors: RumorStore;
  readonly vector: LocalVersionVector;
  readonly stalls: StallDetector | undefined;
  readonly capabilitiesOf: NodeComponents['capabilitiesOf'];
  readonly connections: Connections | undefined;
  private readonly host: Outbox;
  /** Delays outgoing packets until the data that they depend on is durable. Undefined if the log is not persistent. */
  private readonly gate: DurabilityGate | undefined;

  constructor(
    options: NodeOptions,
    { capabilities = 0, takesAnyOrder = false }: DisseminationFactory,
    listener: RemovalListener & OriginListener,
  ) {
    this.name = options.name;
    this.now = options.now;
    this.random = options.random;
    if (options.secureRandom !== 'seeded') this.secureSource = options.secureRandom;
    this.identity = clusterIdentityOf(options, this);
    const { storage } = options;
    this.host = options.outbox;
    this.gate = storage && new DurabilityGate(this.origin, options.outbox, storage.log);
    this.settings = options.settings;
    this.capabilitiesOf = options.capabilitiesOf;
    this.connections = options.connections;
    this.stalls = options.detectsStalls === false ? undefined : new StallDetector(this);
    this.peers = new Peers(
      this,
      options.settings,
      options.isSelf,
      options.peers,
      listener,
      options.capabilitiesOf,
      options.cluster === undefined ? 0 : STANDARD_CAPABILITIES,
    );
    this.rumors = new RumorStore(
      this,
      this.peers,
      memoryLimits(options.memory, options.settings),
      takesAnyOrder,
      listener,
      this.identity && new EpochIndex(this),
    );
    const { originExpiry } = options.settings;
    if (options.cluster !== undefined && originExpiry > 0) this.rumors.startExpiry(this, originExpiry);
    const { extensions } = options.settings;
    this.vector = new LocalVersionVector(this.rumors, extensions ? STANDARD_CAPABILITIES | capabilities : 0);
    if (storage !== undefined && this.gate !== undefined) this.restore(storage.restored, this.gate);
  }

  get cluster(): string | undefined {
    return this.identity?.cluster;
  }

  get origin(): string {
    return this.identity?.origin ?? this.name;
  }

  get wallTime(): number {
    return Math.floor(this.identity?.toWall(this.now) ?? 0);
  }

  get wallStartTime(): number {
    return this.identity?.startTime ?? 0;
  }

  secureRandom(purpose: string): SecureRandom {
    return this.secureSource ?? this.random.fork(purpose);
  }

  /** Returns the cluster fields of this node's next rumor, or undefined outside a cluster. */
  clusterFieldsFor(content: Content | undefined, request: PublishedRequest | undefined): ClusterFields | undefined {
    const { identity } = this;
    if (identity === undefined) return undefined;
    const previous = content === undefined ? undefined : this.takePreviousEpoch(identity);
    return {
      publishedAt: this.wallTime,
      requestId: request?.requestId ?? '',
      requestIndex: request?.index ?? 0,
      previous,
    };
  }

  /** Describes the epoch of the node's last message before the restart. Only the first call can return an epoch. */
  private takePreviousEpoch(identity: ClusterIdentity): PreviousEpoch | undefined {
    const origin = identity.previousOrigin === undefined ? undefined : this.rumors.find(identity.previousOrigin);
    identity.previousOrigin = undefined;
    if (origin === undefined || origin.name === this.origin) return undefined;
    const lastId = Math.max(origin.nextMessageId, origin.firstRecentId) - 1;
    const publishedAt = this.rumors.publishedAtOf(origin);
    return lastId === 0 ? undefined : { epoch: epochOf(origin.name), lastId, publishedAt };
  }

  get context(): this {
    return this;
  }

  get outbox(): this {
    return this;
  }

  private restore(restored: RestoredState, log: DurableLog): void {
    this.peers.restore(restored.peers);
    this.rumors.restore(restored, log);
  }

  send(outgoing: Packet, to: Peer): boolean {
    const packet = isStatusPacket(outgoing) ? this.peers.withName(outgoing, to) : outgoing;
    const isAllowed = isLinkPacket(packet) || this.peers.charge(packet, to) || isOwnRequest(this.name, packet);
    if (isAllowed) (this.gate ?? this.host).send(packet, to);
    if (isAllowed && isRumor(packet)) this.peers.onRumorSent(to);
    return isAllowed;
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

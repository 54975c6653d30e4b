import { AntiEntropy, Reconciliation } from './dissemination/anti-entropy.js';
import { BUILT_IN_STRATEGIES, type DisseminationFactory } from './dissemination/built-in-strategies.js';
import type { Dissemination, Parts } from './dissemination/dissemination.js';
import { Replication } from './dissemination/replication.js';
import { SimpleMode } from './dissemination/simple-mode.js';
import type { FileHost } from './files/file-host.js';
import type { Files } from './files/files.js';
import { RumorReceiver } from './node/rumor-receiver.js';
import { SaveGate } from './node/save-gate.js';
import { UnicastServices } from './node/unicast-services.js';
import { type PeerInfo, Peers } from './peers/peers.js';
import type { Connections, Context, GuardedOutbox, Outbox, Peer, PeerList } from './protocol/context.js';
import { invalidSetting, PeersterError } from './protocol/errors.js';
import type { DropReason, EventKind, NodeEvent } from './protocol/events.js';
import { LIMITS } from './protocol/limits.js';
import { memoryLimits } from './protocol/memory-limits.js';
import {
  addressCheck,
  Capability,
  type Dialect,
  type Packet,
  type Status,
  type Want,
  want,
} from './protocol/packet.js';
import type { Random } from './protocol/random.js';
import { checkSettingsOfSimpleMode, type Settings } from './protocol/settings.js';
import { Timers } from './protocol/timers.js';
import { checkText, validatePacket } from './protocol/validity.js';
import type { DurableLog, Log, Losses, OpenedLog, Published, RestoredOrigin, RestoredState } from './rumors/log.js';
import type { Origin } from './rumors/origin.js';
import { Rumors, type Withheld } from './rumors/rumors.js';
import { SequenceRecovery } from './rumors/sequence-recovery.js';
import { RumorSigner, type SigningOptions } from './rumors/signatures.js';
import { Vector } from './rumors/vector.js';
import { RouteRumors, type RoutingTable } from './unicast/routing-table.js';

export type { PeerInfo } from './peers/peers.js';
export type { Published } from './rumors/log.js';

/**
 * A gossip node: the wiring of its parts and one dispatch. Synchronous, without I/O, clock or dice: a host calls `at(now)` before
 * anything else in a step, `endTurn` at the end of a turn, and wakes it at `nextDeadline`.
 *
 * A node may have been here before, under the same name. So it begins unsettled, and issues its first own id once peers have shown which ids are free
 * (`SequenceRecovery`). In simple mode it has no ids: texts go to every neighbor, and nothing else does.
 *
 * Must hold: everything leaves through `NodeParts.send`, so that no stranger gets more than it may, and nothing that a crash could take back.
 *
 * May surprise: most parts are made when they are first needed. Of a million nodes, most are idle.
 */
export class Node {
  readonly simple: boolean;
  private readonly parts: NodeParts;
  /** Finds out whether the node was here before; undefined once that is known. */
  sequenceRecovery: SequenceRecovery | undefined;
  /** Ms of the first Status of a peer; undefined: none came. */
  metAt: number | undefined = undefined;
  /** Made when there is something to spread, but for a user's strategy: of a large network, most nodes are idle. */
  dissemination: Dissemination | undefined = undefined;
  /** Made when a vector is too large to be sent again and again. */
  private vectorReconciliation: Reconciliation | undefined = undefined;
  private knownReplication: Replication | undefined = undefined;
  private readonly simpleMode: SimpleMode | undefined;
  private rumorReceiver: RumorReceiver | undefined = undefined;
  private unicastServices: UnicastServices | undefined = undefined;
  private routeRumors: RouteRumors | undefined = undefined;
  private readonly strategyFactory: DisseminationFactory;
  private readonly fileHost: NodeOptions['fileHost'];
  private readonly signer: RumorSigner | undefined = undefined;

  constructor(options: NodeOptions) {
    const { settings, simple } = options;
    this.simple = simple;
    this.strategyFactory = options.strategy ?? BUILT_IN_STRATEGIES.mongering;
    this.parts = new NodeParts(options, this.strategyFactory, this);
    this.simpleMode = simple ? new SimpleMode(this.parts, this.parts.peers, this.log, options.address) : undefined;
    this.fileHost = options.fileHost;
    if (simple) checkSettingsOfSimpleMode(settings);
    if (settings.signatures === 1) this.signer = this.makeSigner(options);
    const mustWait = !simple && this.parts.peers.count > 0;
    this.sequenceRecovery = new SequenceRecovery(
      this.parts,
      this.parts.rumors,
      {
        mustWait,
        nextOwnId: options.storage?.restored.nextOwnId ?? 1,
        isDoubtful: options.storage?.restored.isDoubtful ?? false,
      },
      this,
    );
    if (!simple) this.startAntiEntropy();
    if (!simple && this.strategyFactory.isMadeAtStart) this.dissemination = this.strategyFactory.create(this.parts);
    if (!simple && settings.routeRumorInterval > 0) this.startRouteRumors(settings.routeRumorInterval);
  }

  get name(): string {
    return this.parts.name;
  }

  /** The name of its dissemination strategy. Empty: it has none. */
  get strategyName(): string {
    return this.simple ? BUILT_IN_STRATEGIES.simple.name : (this.strategyFactory.name ?? '');
  }

  get settings(): Settings {
    return this.parts.settings;
  }

  /** Everything accepted, numbered. */
  get log(): Log {
    return this.parts.rumors.log;
  }

  /** Whether an own id may be issued already (I5 in docs/protocol.md). */
  get isSettled(): boolean {
    return this.sequenceRecovery?.isSettled ?? true;
  }

  /** Whether own ids that are issued now are free for certain: all neighbors have said which they know, or had the time for it. */
  get areIdsFinal(): boolean {
    return (
      this.isSettled &&
      (this.sequenceRecovery?.isFinal !== false || this.replication.holdersOf(0) >= this.neighbors.length)
    );
  }

  /** Which neighbors hold own rumors; noted from the first call on. */
  get replication(): Replication {
    this.knownReplication ??= new Replication(this.parts, this);
    return this.knownReplication;
  }

  /** Changes whenever more or fewer neighbors are known to hold own rumors. */
  get replicationVersion(): number {
    return this.knownReplication?.version ?? 0;
  }

  /** Whose texts peers are asked for because the log has lost them. */
  get losses(): Losses | undefined {
    return this.parts.rumors.losses;
  }

  /** Monotonic ms of the next wake-up; Infinity for none. */
  get nextDeadline(): number {
    return this.parts.timers.next();
  }

  /** Rumors that were sent to a peer again before it had acknowledged them. */
  get retransmissionCount(): number {
    return this.dissemination?.retransmissionCount ?? 0;
  }

  /** Monotonic ms at which it tells a random peer what it holds; Infinity for never. */
  get nextAntiEntropy(): number {
    return this.parts.timers.deadlineOf((timer) => timer instanceof AntiEntropy);
  }

  /** Sets the time and fires what is due. */
  at(now: number): this {
    this.parts.now = now;
    this.parts.timers.fire(now);
    return this;
  }

  /** `bytes`: of the datagram; 0 for a packet that is not the first one in it. */
  receive(packet: Packet, from: Peer, bytes = this.parts.sizeOf(packet)): void {
    const reason = validatePacket(packet);
    if (reason !== undefined) return this.drop(reason, from);
    this.parts.peers.hear(from, packet, bytes);
    this.routeRumors?.onHeard();
    if ((packet.kind === 'simple') !== this.simple) return this.drop('wrong-mode', from);
    if (this.log.durable?.isOverfull === true && this.isNews(packet)) return this.drop('busy', from);
    if (packet.kind === 'rumor') return this.receiver.receive(packet, from);
    this.checkSignatures();
    switch (packet.kind) {
      case 'status':
        return this.receiveStatus(packet, from);
      case 'tree':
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
      case 'searchRequest':
      case 'searchReply':
        return this.services.receive(packet, from);
    }
  }

  /** Whether the log would keep a packet. Not answered, its sender does not send it again at once. */
  private isNews(packet: Packet): boolean {
    if (packet.kind === 'rumor') return packet.id >= this.nextId(packet.origin);
    return packet.kind === 'simple' || (packet.kind === 'private' && packet.destination === this.name);
  }

  /** Ends a turn: acknowledges what came in it. */
  endTurn(): void {
    this.checkSignatures();
    this.dissemination?.endTurn();
    this.signer?.endTurn();
  }

  /** Publishes a text. Throws INVALID_TEXT, TEXT_TOO_LONG, IDS_EXHAUSTED, and DISK_FAILED while the disk of the log is full. To be called only once `isSettled`. */
  publish(text: string): Published {
    checkText(text);
    this.log.checkRoom();
    const { outbox } = this.parts;
    if (outbox.wants('client')) outbox.emit({ kind: 'client', text, destination: undefined });
    if (this.simpleMode !== undefined) return this.entryAt(this.simpleMode.publish(text));
    return this.entryAt(this.issue(text));
  }

  /** What this node has of files, and gets. Throws UNSUPPORTED where it has no disk. */
  get files(): Files {
    return this.services.files;
  }

  /** An origin that some peer is not sent, and why; undefined while there is none. */
  get withheld(): Withheld | undefined {
    return this.parts.rumors.withheld;
  }

  /** Undefined where this node does not sign. */
  get signing(): { readonly key: Uint8Array; readonly forkedOrigins: readonly string[] } | undefined {
    return this.signer && { key: this.signer.options.signatures.key, forkedOrigins: this.signer.chains.forked };
  }

  /** Which neighbor packets for a node go to. */
  get routes(): RoutingTable {
    return this.receiver.routes;
  }

  /** The vector, in order of first appearance. */
  vector(): readonly Want[] {
    return this.parts.vector.all().want;
  }

  /** Changes whenever the vector does. */
  get vectorVersion(): number {
    return this.parts.rumors.version;
  }

  /** The last contiguous id held of an origin, plus one. */
  nextId(origin: string): number {
    return this.parts.rumors.find(origin)?.nextId ?? 1;
  }

  /** Whether a peer has announced a capability. */
  peerCan(peer: Peer, capability: number): boolean {
    return this.parts.peers.can(peer, capability);
  }

  /** Whether nothing shows yet that a learned peer is at its address. */
  isStranger(peer: Peer): boolean {
    return this.parts.peers.isStranger(peer);
  }

  /**
   * What is known of origins and not to be seen in the log: their newest rumors have no text, or the log may lose what shows their key.
   * `isKeyNoted`: whether the key of a name is kept beside the log already.
   */
  listOriginsBeyondLog(isKeyNoted: (name: string) => boolean): readonly RestoredOrigin[] {
    const chains = this.signer?.chains;
    const isLacking = (origin: Origin): boolean =>
      chains !== undefined &&
      (chains.hasLostKey(origin) || (chains.keyOf(origin.name) !== undefined && !isKeyNoted(origin.name)));
    return this.parts.rumors.listBeyondLog(isLacking).map(({ name, storedNextId, nextHop }) => ({
      name,
      nextId: storedNextId,
      nextHop,
      key: chains?.keyOf(name),
      nextHash: chains?.nextHashOf(name),
    }));
  }

  /** How a peer writes its packets, as far as it has shown. */
  peerDialect(peer: Peer): Dialect {
    return this.parts.peers.dialect(peer);
  }

  /** Configured from now on. Throws TOO_MANY_PEERS. One's own address is no peer: undefined. */
  addPeer(peer: Peer): PeerInfo | undefined {
    return this.parts.peers.add(peer);
  }

  removePeer(peer: Peer): boolean {
    return this.parts.peers.remove(peer);
  }

  /** The neighbors, configured ones first; not to be changed by the caller. */
  get neighbors(): PeerList {
    return this.parts.peers.all;
  }

  listPeers(): readonly PeerInfo[] {
    return this.parts.peers.describe();
  }

  /** The first own id may be issued. */
  onSettled(): void {
    if (this.routeRumors !== undefined) this.issueRoute();
  }

  /** Shows others the way here. */
  issueRoute(): void {
    if (!this.isSettled || this.nextId(this.name) > LIMITS.maxRumorId || this.log.durable?.full !== undefined) return;
    this.issue('');
  }

  /** Issues the next own rumor and begins to spread it. Returns its position in the log. */
  private issue(text: string): number {
    this.checkSignatures(); // rumors of an earlier incarnation may be among those that have just come
    const { rumor, position } = this.parts.rumors.issue(text, this.signer);
    this.sequenceRecovery?.onIssued(rumor.id);
    this.strategy.onOwn(rumor);
    return position;
  }

  /** Accepts the signed rumors that have come in this turn, as far as they are genuine. */
  private checkSignatures(): void {
    if (this.signer !== undefined) this.rumorReceiver?.settle();
  }

  /** A peer was removed, or had to make room for another. */
  onRemoved(peer: Peer): void {
    this.dissemination?.onRemoved(peer);
    this.knownReplication?.forget(peer);
  }

  /** How rumors spread. */
  get strategy(): Dissemination {
    this.dissemination ??= this.strategyFactory.create(this.parts);
    return this.dissemination;
  }

  /** How large vectors are compared. */
  get reconciliation(): Reconciliation {
    this.vectorReconciliation ??= new Reconciliation(this.parts);
    return this.vectorReconciliation;
  }

  private makeSigner({ name, signing, storage }: NodeOptions): RumorSigner {
    if (signing === undefined)
      throw new PeersterError('UNSUPPORTED', 'cannot enable signatures: this node has no signing key');
    if (this.parts.rumors.areSpreadInAnyOrder)
      throw invalidSetting(
        'signatures=1 requires in-order delivery, but the dissemination strategy accepts rumors in any order',
      );
    const signer = new RumorSigner(name, this.parts.random, this.parts.rumors, signing(name));
    for (const origin of storage?.restored.origins ?? [])
      signer.chains.restore(origin, this.parts.rumors.find(origin.name)?.lastText);
    return signer;
  }

  private get receiver(): RumorReceiver {
    this.rumorReceiver ??= new RumorReceiver(this.parts, this, this.signer);
    return this.rumorReceiver;
  }

  /** What goes to one node by its name. */
  get services(): UnicastServices {
    this.unicastServices ??= new UnicastServices(this.parts, this.routes, this.fileHost, this.simple);
    return this.unicastServices;
  }

  /** Anti-entropy begins, and a peer is told at once that this node is there: its answer shows whether the name was here before. */
  private startAntiEntropy(): void {
    const antiEntropy = new AntiEntropy(this.parts, this);
    for (let at = 0; at < Math.min(this.settings.startupStatusPeers, this.parts.peers.count); at++)
      antiEntropy.sendVector(this.parts.peers.at(at));
  }

  private startRouteRumors(period: number): void {
    this.routeRumors = new RouteRumors(this.parts, period, this);
    this.issueRoute();
  }

  private receiveStatus(status: Status, from: Peer): void {
    const { peers } = this.parts;
    const unanswered = peers.unansweredBefore(status, from);
    if (unanswered !== undefined) this.strategy.onStatus(unanswered, from); // while it has no place in trees: nothing is on its way to it yet
    peers.recognize(status, from);
    this.checkAddress(status, from);
    this.compare(status, from);
  }

  private compare(status: Status, from: Peer): void {
    const { outbox } = this.parts;
    this.metAt ??= this.parts.now;
    if (outbox.wants('status')) outbox.emit({ kind: 'status', status, from });
    if (status.challenge !== undefined || (status.response !== undefined && status.want.length === 0)) return; // it speaks of no origin
    if (!status.route) this.sequenceRecovery?.onStatus(status, this.parts.peers.isNamed(from));
    if (!status.route) this.knownReplication?.onStatus(status, from);
    if (this.sequenceRecovery?.isDone) this.sequenceRecovery = undefined;
    if (this.differs(status, from)) return;
    if (status.want.length === 0 && this.parts.rumors.version === 0) this.emitInSync(from);
    else this.strategy.onStatus(status, from);
  }

  /** Whether a Status has fingerprints that differ from this node's: these have their own answer. */
  private differs({ fingerprints }: Status, from: Peer): boolean {
    if (fingerprints === undefined || !this.parts.peers.can(from, Capability.bundles)) return false;
    return !this.reconciliation.compare(fingerprints, from);
  }

  /**
   * Answers a question for this node's address, and for what it holds of the origins that are listed with it. Asks a stranger that reads it for its own
   * address: one that has just been sent a rumor shows it by the acknowledgment too.
   */
  private checkAddress(status: Status, from: Peer): void {
    const { peers, outbox, vector } = this.parts;
    if (status.challenge !== undefined && vector.capabilities !== 0) outbox.send(this.answerTo(status), from);
    const question =
      peers.isStranger(from) && peers.can(from, Capability.bundles) ? peers.challengeFor(from) : undefined;
    if (question !== undefined) outbox.send(addressCheck(question, undefined, vector.capabilities), from);
  }

  private answerTo({ challenge, want: asked, scope }: Status): Status {
    const held =
      scope.kind === 'listed' ? asked.map(({ identifier }) => want(identifier, this.nextId(identifier))) : [];
    return { ...addressCheck(undefined, challenge, this.parts.vector.capabilities), want: held };
  }

  /** Neither side holds anything: nothing to compare. */
  private emitInSync(peer: Peer): void {
    const { outbox } = this.parts;
    this.parts.peers.isBack(peer);
    if (outbox.wants('in-sync')) outbox.emit({ kind: 'in-sync', with: peer });
  }

  private entryAt(position: number): Published {
    return { entry: this.log.at(position), position };
  }

  /** Told whether or not anybody wants it: the endpoint counts what is dropped. */
  private drop(reason: DropReason, from: Peer): void {
    const { outbox } = this.parts;
    outbox.emit({ kind: 'dropped', reason, from, bytes: 0 });
  }
}

export interface NodeOptions {
  readonly name: string;
  readonly settings: Settings;
  readonly random: Random;
  readonly outbox: Outbox;
  /** Simple mode instead of mongering. */
  readonly simple: boolean;
  /** How this node writes its own address into SimpleMessages, `ip:port`. */
  readonly address: string;
  readonly peers: PeerList;
  /** Whether a peer is this node itself. */
  readonly isSelf: (peer: Peer) => boolean;
  /** Monotonic ms. */
  readonly now: number;
  /** The disk, or what stands for it, of the node of this name. Called once, when the node first has to do with files. */
  readonly fileHost?: ((name: string) => FileHost) | undefined;
  /** Bytes that the node may take; unset: it keeps as much as LIMITS say. */
  readonly memory?: number | undefined;
  /** How rumors spread; mongering unless told otherwise. */
  readonly strategy?: DisseminationFactory | undefined;
  /** What a peer can do that has not shown it yet, where the host knows. */
  readonly capabilitiesOf?: Parts['capabilitiesOf'];
  readonly connections?: Connections | undefined;
  /** The signatures of the node of this name. Called once, where `signatures` is set. */
  readonly signing?: ((name: string) => SigningOptions) | undefined;
  /** What outlives the node; unset: nothing does. */
  readonly storage?: OpenedLog | undefined;
}

/**
 * What every node has, and what all its parts are given: context, timers, the way out and the rest are one object, because a network of a million
 * nodes has a million of each.
 */
class NodeParts extends Timers implements Context, Parts, GuardedOutbox {
  readonly name: string;
  now: number;
  readonly random: Random;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly rumors: Rumors;
  readonly vector: Vector;
  readonly capabilitiesOf: Parts['capabilitiesOf'];
  readonly connections: Connections | undefined;
  private readonly host: Outbox;
  /** Where the log is on a disk, all packets pass it. */
  private readonly gate: SaveGate | undefined;

  constructor(
    options: NodeOptions,
    { capabilities = 0, takesAnyOrder = false }: DisseminationFactory,
    listener: { onRemoved(peer: Peer): void },
  ) {
    super();
    this.name = options.name;
    this.now = options.now;
    this.random = options.random;
    const { storage } = options;
    this.host = options.outbox;
    this.gate = storage && new SaveGate(options.name, options.outbox, storage.log);
    this.settings = options.settings;
    this.capabilitiesOf = options.capabilitiesOf;
    this.connections = options.connections;
    this.peers = new Peers(this, options.settings, options.isSelf, options.peers, listener, options.capabilitiesOf);
    this.rumors = new Rumors(this, this.peers, memoryLimits(options.memory), takesAnyOrder);
    const { extensions, signatures } = options.settings;
    this.vector = new Vector(
      this.rumors,
      extensions === 0 ? 0 : Capability.bundles | capabilities | (signatures * Capability.signatures),
    );
    if (storage !== undefined && this.gate !== undefined) this.restore(storage.restored, this.gate);
  }

  get context(): this {
    return this;
  }

  get timers(): this {
    return this;
  }

  get outbox(): this {
    return this;
  }

  private restore(restored: RestoredState, log: DurableLog): void {
    this.peers.restore(restored.peers);
    this.rumors.restore(restored, log);
  }

  send(packet: Packet, to: Peer): boolean {
    const isAllowed = this.peers.charge(packet, to) || isRequestOf(this.name, packet);
    if (isAllowed) (this.gate ?? this.host).send(packet, to);
    return isAllowed;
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
}

/** Whether the user of the node of this name has caused the packet. `UnicastServices` holds back what others write in its name. */
function isRequestOf(name: string, packet: Packet): boolean {
  return (
    (packet.kind === 'private' || packet.kind === 'dataRequest' || packet.kind === 'searchRequest') &&
    packet.origin === name
  );
}

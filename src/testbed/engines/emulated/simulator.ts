// Nodes, links and datagrams in virtual time. An event is a datagram that arrives, a node that wakes, or a disk that answers. Events are taken by their times, those
// of one time in the order in which they were caused, and nothing else makes time pass. Each is a turn of one node, as is each command of a caller: something
// happens to the node, what it has to say leaves, and it asks to be woken.
//
// Nodes are those of `peerster node`, whose core has no clock of its own, or external programs. Packets are immutable, so they travel as objects. They are bytes
// where somebody looks at datagrams, as programs do: the run is the same.
//
// Must hold: the next deadline of a node that is up is on the queue. One that is not up has no turns: what happens to it waits, or is lost.
import { withAnother } from '../../../core/collections.js';
import type { Node } from '../../../core/node.js';
import type { Outbox, Peer } from '../../../core/protocol/context.js';
import type { EventKind, NodeEvent } from '../../../core/protocol/events.js';
import type { Packet } from '../../../core/protocol/packet.js';
import { type Bundle, countRumors, encode, encodedSize } from '../../../wire/codec.js';
import { DecodeCache } from '../../../wire/decode-cache.js';
import { BundlingQueue, isDataPacket, receiveDatagram } from '../../../wire/endpoint.js';
import { counterLabelOf, type PacketCounters } from '../../../wire/packet-counters.js';
import type { DatagramFormat } from '../../scenario/courses/course.js';
import { datagramKind } from '../../scenario/courses/peerster.js';
import { DROP, exactMs, type LinkBehavior } from '../../scenario/links/link-rule.js';
import { courseOfAll } from '../../scenario/programs/external-program.js';
import type { Digest } from '../digest.js';
import { type DatagramObserver, NetworkObservers } from '../network-observer.js';
import type { EngineOptions } from '../options.js';
import type { Datagram, DatagramInTransit, EmulatedNode, Step } from './emulated-node.js';
import { EmulatedNodes, encodeDatagram, NEVER } from './emulated-node.js';
import { Invariants } from './invariants.js';
import { LinkTable } from './links.js';
import { LogDisks } from './log-disks.js';
import type { OpenedPrograms } from './program-nodes.js';
import { TimingWheel } from './timing-wheel.js';

/** A wake-up is only the number of its node: half of all events are such, and an object for each would take a tenth of the time. */
type SimulatedEvent = number | DatagramInTransit | (() => void);

/** Ms that a datagram takes where programs take part, which know whole ms: two that answer each other at once would never let time pass. */
const LEAST_PROGRAM_TIME = 1;
/** Datagrams of some hundred bytes in a UDP socket's default buffer on Linux: 208 KiB, 768 bytes or more for each. */
const MOST_WAITING = 256;

/** With the rest where some nodes are external programs. */
export interface EmulatedOptions extends EngineOptions, Partial<OpenedPrograms> {}

/** A node of this program does by itself what has fallen due. */
const fireTimers = (_core: Node, { program }: EmulatedNode): void => program?.fireTimers();

/** The same options and the same commands at the same times give the same run. */
export abstract class Simulator implements Outbox {
  /** Virtual ms, exact to a µs. */
  now = 0;
  /** Deliveries and wake-ups that nodes have handled. */
  events = 0;
  /** The last run ended at its most events, and this ms has more of them. */
  isInterrupted = false;
  readonly observers = new NetworkObservers();
  readonly logDisks: LogDisks | undefined;
  protected readonly nodes: EmulatedNodes;
  protected readonly links: LinkTable;
  protected readonly invariants: Invariants | undefined;
  private readonly queue = new TimingWheel<SimulatedEvent>();
  /** The node whose turn it is, and what it has sent in this turn. */
  protected current = 0;
  private readonly outgoing = new BundlingQueue();
  private readonly sizes = new RecentSizes();
  private readonly decoded = new DecodeCache();
  private readonly digest: Digest | undefined;
  /** As those of the proxy between real sockets. Where there are any, datagrams are bytes. */
  protected readonly datagramObservers: DatagramObserver[] = [];
  private readonly format: DatagramFormat;
  private readonly behavior: LinkBehavior;
  readonly hasPrograms: boolean;

  constructor(protected readonly options: EmulatedOptions) {
    const { seed, settings, links, audit, storage, programs } = options;
    this.behavior = options.behavior;
    this.hasPrograms = options.createProgramNodes !== undefined;
    this.nodes = new EmulatedNodes(settings);
    this.links = new LinkTable(links);
    this.logDisks = storage && new LogDisks(storage, seed, this);
    this.digest = audit?.digest;
    this.invariants = audit?.invariants === true ? new Invariants() : undefined;
    this.format = courseOfAll(programs).datagrams;
  }

  abstract shutDown(node: number): void;

  /** A node has learned a peer from a datagram. */
  protected abstract onPeerDiscovered(node: number, peer: Peer): void;

  get names(): readonly string[] {
    return this.nodes.names;
  }

  /** A node of this program, only to be read. */
  node(index: number): Node {
    return this.nodes.at(index).core;
  }

  /** The address of a node: always the same object. */
  peer(index: number): Peer {
    return this.nodes.peers[index] as Peer;
  }

  /** There are events at this very time. */
  get isDue(): boolean {
    return this.queue.next <= this.now;
  }

  /** No event is to come. */
  get isQuiet(): boolean {
    return this.queue.size === 0;
  }

  /**
   * Lets time pass until the condition holds after all events of a ms, or `limit` ms are over. It stops after `mostEvents` events, maybe
   * within a ms. Returns whether the condition holds.
   */
  runUntil(condition: () => boolean, limit: number, mostEvents = Number.POSITIVE_INFINITY): boolean {
    const end = exactMs(this.now + limit);
    const lastEvent = this.events + mostEvents;
    for (;;) {
      this.playDue(lastEvent);
      if (this.isInterrupted) return false;
      if (condition()) return true;
      if (this.now >= end) return false;
      this.now = Math.min(this.queue.next, end);
    }
  }

  /** Plays the events of this ms, also those that they cause in it, up to a number of events. */
  private playDue(lastEvent: number): void {
    this.isInterrupted = true;
    for (let event = this.queue.take(this.now); event !== undefined; event = this.queue.take(this.now)) {
      if (typeof event === 'number') this.wakeIfDue(event);
      else if (typeof event === 'function') event();
      else if (event.cuts === this.links.cutsOf(event.from, event.to)) this.arrive(event);
      if (this.events >= lastEvent) return;
    }
    this.isInterrupted = false;
  }

  /** A datagram comes to its node. At a paused one as many wait as a socket would hold. */
  protected arrive(arrival: DatagramInTransit): void {
    const { to, from, datagram, sent, bytes } = arrival;
    const node = this.nodes.at(to);
    if (node.state === 'paused' && node.datagrams.length < MOST_WAITING)
      node.datagrams = withAnother(node.datagrams, arrival);
    if (node.state === 'up') this.deliver(to, from, datagram, bytes, sent);
  }

  /** Hands a datagram to a node now. `sent`: as it left. */
  deliver(to: number, from: number, datagram: Datagram, bytes: number, sent = datagram): void {
    const node = this.nodes.at(to);
    const { core, program } = node;
    this.events++;
    for (const observer of this.datagramObservers)
      observer.arrived?.(this.now, from, to, datagram as Uint8Array, sent as Uint8Array, datagram !== sent);
    if (datagram === sent) countPacket(node.counters, 'countIn', datagram, bytes);
    this.current = to;
    const peer = this.peer(from);
    const packet = program === undefined && datagram instanceof Uint8Array ? this.read(datagram, peer, core) : datagram;
    if (packet === undefined) return;
    const { vectorVersion } = core;
    core.at(this.now);
    if (program === undefined) receiveDatagram(core, packet as Packet | Bundle, peer, bytes);
    else program.receive(packet as Uint8Array, peer);
    this.endTurn(to, node, vectorVersion);
  }

  private read(bytes: Uint8Array, from: Peer, node: Node): Packet | Bundle | undefined {
    const packet = this.decoded.read(bytes, node.peerDialect(from));
    if (typeof packet !== 'string') return packet;
    this.emit({ kind: 'dropped', reason: packet, from, bytes: bytes.length });
    return undefined;
  }

  /** What the queue has for a node may be outdated, and its deadline later by now. */
  private wakeIfDue(index: number): void {
    const node = this.nodes.at(index);
    if (node.wakeTime !== this.now) return;
    node.wakeTime = NEVER;
    if (node.state !== 'up') return;
    this.current = index;
    if (node.core.nextDeadline > this.now) this.wakeAt(node, node.core.nextDeadline);
    else this.wake(index);
  }

  protected wake(index: number): void {
    this.events++;
    this.turn(index, fireTimers);
  }

  /** Something else than a datagram happens to a node. */
  protected turn<T>(index: number, happen: (core: Node, node: EmulatedNode) => T): T {
    const node = this.nodes.at(index);
    const { core } = node;
    const { vectorVersion } = core;
    this.current = index;
    try {
      return happen(core.at(this.now), node);
    } finally {
      this.endTurn(index, node, vectorVersion); // what fell due before leaves, whatever becomes of a command
    }
  }

  private endTurn(index: number, node: EmulatedNode, versionBefore: number): void {
    this.flush(node);
    this.logDisks?.flush(index);
    if (node.core.vectorVersion > versionBefore) this.reportAccepted(index);
    this.invariants?.check(this, index);
    node.control?.onTurnEnd();
  }

  /** What the node has to say leaves, and it is woken when it has more to do. */
  protected flush(node: EmulatedNode): void {
    const { core } = node;
    core.endTurn();
    this.outgoing.flush(core, this.transmitPacket);
    this.wakeAt(node, core.nextDeadline);
  }

  private wakeAt(node: EmulatedNode, deadline: number): void {
    if (deadline === Number.POSITIVE_INFINITY) return;
    const at = deadline <= this.now ? this.now : this.roundUp(deadline);
    if (node.wakeTime !== NEVER && node.wakeTime <= at) return;
    if (node.replacedTime !== at || at === this.now) this.queue.put(at, this.current);
    if (node.wakeTime !== NEVER) node.replacedTime = node.wakeTime;
    node.wakeTime = at;
  }

  /** Nodes wake in whole ms while nothing in the network has other times: most share one then. */
  private roundUp(deadline: number): number {
    if (Number.isInteger(this.now)) return Math.ceil(deadline);
    const at = exactMs(deadline);
    return at < deadline ? exactMs(at + 0.001) : at; // never before it is due: the node would be woken for nothing, without end
  }

  /** A disk answers a node after so many ms, or once it is up again with its memory. */
  schedule(index: number, ms: number, answer: Step): void {
    this.queue.put(exactMs(this.now + ms), () => {
      const node = this.nodes.at(index);
      if (node.state !== 'up') node.answers = withAnother(node.answers, answer);
      else this.turn(index, answer);
      if (node.state === 'up' && this.logDisks?.hasFailed(index) === true) this.shutDown(index);
    });
  }

  /** Of a node: blocks of files and requests for them leave at once, everything else at the end of the turn. */
  send(packet: Packet, to: Peer): void {
    if (isDataPacket(packet)) this.transmitPacket(packet, to);
    else this.outgoing.add(packet, to);
  }

  sizeOf(packet: Packet | Bundle): number {
    return this.sizes.of(packet);
  }

  private readonly transmitPacket = (packet: Packet | Bundle, to: Peer): void => {
    if (this.datagramObservers.length === 0) return this.transmit(packet, to, this.sizeOf(packet));
    const bytes = encode(packet, packet.kind === 'private' ? this.node(this.current).peerDialect(to) : 'course');
    this.transmit(bytes, to, bytes.length);
  };

  /** A datagram leaves the node whose turn it is. `bytes`: its size without headers. */
  transmit(datagram: Datagram, { port: to }: Peer, bytes: number): void {
    const { now, current: from } = this;
    const { core, counters } = this.nodes.at(from);
    for (const observer of this.datagramObservers) observer.sent?.(now, from, to, datagram as Uint8Array);
    countPacket(counters, 'countOut', datagram, bytes);
    this.invariants?.checkPacket(core, datagram, now);
    for (let copies = 1 + this.behavior.extraCopies(from, to, now); copies > 0; copies--)
      this.sendCopy(datagram, to, bytes);
  }

  private sendCopy(datagram: Datagram, to: number, bytes: number): void {
    const { now, current: from, links, observers, behavior } = this;
    const time = links.carries(from, to) ? behavior.transitTime(from, to, bytes, now) : DROP;
    const delay = this.hasPrograms ? Math.max(LEAST_PROGRAM_TIME, Math.ceil(time)) : time;
    this.digest?.packet(now, from, to, delay, encodeDatagram(datagram));
    if (observers.wantsPackets) {
      const isBytes = datagram instanceof Uint8Array;
      const kind = isBytes ? this.format.kindOf(datagram) : counterLabelOf(datagram);
      observers.onPacket(
        now,
        from,
        to,
        kind,
        bytes,
        delay,
        isBytes ? this.format.rumorsIn(datagram) : countRumors(datagram),
      );
    }
    if (delay === DROP) return;
    const change = behavior.changeOf(from, to, now);
    const arriving = change === undefined ? datagram : change(encodeDatagram(datagram));
    this.queue.put(exactMs(now + delay), {
      to,
      from,
      datagram: arriving,
      sent: datagram,
      bytes,
      cuts: links.cutsOf(from, to),
    });
  }

  /** Notes something that belongs to the run in its digest. */
  note(what: string): void {
    this.digest?.note(this.now, what);
  }

  wants(kind: EventKind): boolean {
    if (this.digest !== undefined || kind === 'peer-discovered' || this.observers.wants(kind)) return true;
    return (
      (kind === 'client' && this.invariants !== undefined) || this.nodes.at(this.current).control?.wants(kind) === true
    );
  }

  /** Of the node whose turn it is. */
  emit(event: NodeEvent): void {
    const { now, current, observers } = this;
    const { counters, control } = this.nodes.at(current);
    this.digest?.event(now, current, event);
    if (event.kind === 'dropped') counters?.countDrop(event.reason);
    if (event.kind === 'peer-discovered') this.onPeerDiscovered(current, event.peer);
    if (event.kind === 'client')
      this.invariants?.onPublish(this.nodes.names[current] as string, event.text, event.destination);
    if (observers.wants(event.kind)) observers.onEvent(now, current, event);
    control?.emit(event);
  }

  /** Reports the texts that a node has accepted since the last time. They are read from its log, so that no events are made for them. */
  protected reportAccepted(index: number): void {
    const node = this.nodes.at(index);
    const { log } = node.core;
    for (
      let position = Math.max(node.reported, log.oldest);
      this.observers.wantsAccepted && position < log.next;
      position++
    ) {
      const { kind, origin, id, receivedFrom, at } = log.at(position);
      if (kind === 'rumor') this.observers.onAccepted(at, index, origin, id, receivedFrom?.port ?? -1);
    }
    node.reported = log.next;
  }
}

/** More than the lengths of vectors that are on their way at one time, unless many origins begin at once. */
const STATUS_PLACES = 16;

/**
 * The sizes of the packets that were measured last. A rumor is the same object in the whole network, as is a vector that several nodes have. While a new
 * origin spreads, vectors with and without it take turns: so the place of a Status depends on its length. All other packets share the last place.
 */
class RecentSizes {
  private readonly places = Array.from({ length: STATUS_PLACES + 1 }, () => ({
    packet: undefined as object | undefined,
    bytes: 0,
  }));

  of(packet: Packet | Bundle): number {
    const place = this.places[packet.kind === 'status' ? packet.want.length % STATUS_PLACES : STATUS_PLACES]!;
    if (packet !== place.packet) place.bytes = encodedSize(packet);
    place.packet = packet;
    return place.bytes;
  }
}

function countPacket(
  counters: PacketCounters | undefined,
  way: 'countIn' | 'countOut',
  datagram: Datagram,
  bytes: number,
): void {
  if (counters === undefined) return;
  const kind = datagram instanceof Uint8Array ? datagramKind(datagram) : counterLabelOf(datagram);
  if (kind !== 'unknown') counters[way](kind, bytes); // what no node would understand
}

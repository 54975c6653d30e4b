import { Node, type NodeOptions } from '../core/node.js';
import type { Outbox, Peer } from '../core/protocol/context.js';
import type { DropReason, EventKind, NodeEvent } from '../core/protocol/events.js';
import { Capability, type Packet, type Rumor, type TreeStatus } from '../core/protocol/packet.js';
import {
  type Bundle,
  bundle,
  decode,
  encode,
  encodedSize,
  hasOnlyMessage,
  rumorSizeInBundle,
  unbundle,
} from './codec.js';
import { countedKind, type PacketCounters } from './packet-counters.js';

/**
 * A node that speaks bytes. A host calls any number of `onDatagram`, `act` and `wake`, and `flush` at the end of the turn: only
 * then do packets leave, so that many datagrams share one answer. Until then they wait in the `SendQueue`, which puts rumors for one peer into one
 * datagram where the peer reads that. Blocks of files do not wait.
 */
export class Endpoint implements Outbox {
  readonly node: Node;
  private readonly sendQueue: SendQueue;

  constructor(private readonly options: EndpointOptions) {
    this.sendQueue = new SendQueue(options.host, options.counters);
    this.node = new Node({ ...options, outbox: this });
  }

  /** Reads a datagram. What is not understood is counted and changes nothing. `bytes` must not change afterward: a rumor is passed on in them. */
  onDatagram(bytes: Uint8Array, from: Peer, now: number): void {
    if (this.options.isSelf(from)) return this.drop('own-address', from, bytes.length);
    const packet = decode(bytes, this.node.peerDialect(from));
    if (typeof packet === 'string') return this.drop(packet, from, bytes.length);
    this.options.counters.countIn(countedKind(packet), bytes.length);
    if (packet.kind === 'rumor') this.sendQueue.noteReceived(packet, bytes);
    this.node.at(now);
    receiveDatagram(this.node, packet, from, bytes.length);
  }

  /** Runs a command as one step of the node. */
  act<T>(now: number, command: (node: Node) => T): T {
    return command(this.node.at(now));
  }

  wake(now: number): void {
    this.node.at(now);
  }

  /** Ends the turn: answers what came in it, sends what is to leave, and asks to be woken. */
  flush(): void {
    this.node.endTurn();
    this.sendQueue.flush(this.node);
    this.options.host.wakeAt(this.node.nextDeadline);
  }

  /** Of the node: a packet leaves with the end of the turn. */
  send(packet: Packet, to: Peer): void {
    this.sendQueue.add(packet, to);
  }

  sizeOf(packet: Packet): number {
    return encodedSize(packet);
  }

  wants(kind: EventKind): boolean {
    return this.options.wants(kind);
  }

  emit(event: NodeEvent): void {
    if (event.kind === 'dropped') this.options.counters.countDrop(event.reason);
    if (this.options.wants(event.kind)) this.options.emit(event);
  }

  private drop(reason: DropReason, from: Peer, bytes: number): void {
    this.emit({ kind: 'dropped', reason, from, bytes });
  }
}

/** Hands a node what a datagram holds. `bytes`: of all of it, which count for the first packet. */
export function receiveDatagram(node: Node, datagram: Packet | Bundle, from: Peer, bytes: number): void {
  if (datagram.kind !== 'bundle' && datagram.kind !== 'strategyMessage') return node.receive(datagram, from, bytes);
  for (const [at, packet] of unbundle(datagram).entries()) node.receive(packet, from, at === 0 ? bytes : 0);
}

/** What an endpoint needs of its host. */
interface EndpointHost extends DatagramSender {
  /** Asks for `wake` at this monotonic ms (Infinity: never). Replaces the last one asked for; waking up too early is harmless. */
  wakeAt(deadline: number): void;
}

interface EndpointOptions extends Omit<NodeOptions, 'outbox'> {
  readonly host: EndpointHost;
  readonly counters: PacketCounters;
  /** Whether anybody listens to events of this kind. */
  readonly wants: (kind: EventKind) => boolean;
  readonly emit: (event: NodeEvent) => void;
}

interface DatagramSender {
  /** Sends a datagram. The host may keep the bytes, and must not change them: they may go to several peers. */
  send(datagram: Uint8Array, to: Peer): void;
}

/** What leaves at the end of a turn: the packets in the order in which the core sent them, and after them the rumors that share a datagram. */
export class TurnQueue {
  /** Not shortened when they are sent, which would cost more than filling them. */
  private readonly packets: Packet[] = [];
  private readonly peers: Peer[] = [];
  private count = 0;

  add(packet: Packet, to: Peer): void {
    this.packets[this.count] = packet;
    this.peers[this.count++] = to;
  }

  flush(node: Node, send: (datagram: Packet | Bundle, to: Peer) => void): void {
    const { packets, peers, count } = this;
    this.count = 0;
    if (count === 1) return send(packets[0] as Packet, peers[0] as Peer);
    let left = 0;
    for (let at = 0; at < count; at++) {
      const packet = packets[at] as Packet;
      const to = peers[at] as Peer;
      const mayShare = packet.kind === 'tree' || (packet.kind === 'rumor' && node.peerCan(to, Capability.bundles));
      if (!mayShare) send(packet, to);
      else {
        packets[left] = packet;
        peers[left++] = to;
      }
    }
    if (areApart(peers, left)) for (let at = 0; at < left; at++) send(packets[at] as Packet, peers[at] as Peer);
    else sendTogether(packets.slice(0, left) as (Rumor | TreeStatus)[], peers, node.settings.maxBundleBytes, send);
  }
}

/** Whether it is plain that each of these packets is for another peer, as mostly: then none can share a datagram. */
function areApart(peers: readonly Peer[], count: number): boolean {
  if (count > FEW_PACKETS) return false;
  for (let at = 1; at < count; at++) if (peers.lastIndexOf(peers[at] as Peer, at - 1) >= 0) return false;
  return true;
}

const FEW_PACKETS = 8;

/** The same as datagrams. */
export class SendQueue {
  private readonly queue = new TurnQueue();
  /** The last packet that was written, or rumor that came, and its bytes: a packet that goes to many, or a vector that has not changed, is written once. */
  private lastPacket: Packet | undefined;
  private lastPacketBytes: Uint8Array = new Uint8Array(0);
  private lastStatus: Packet | undefined;
  private lastStatusBytes: Uint8Array = new Uint8Array(0);

  constructor(
    private readonly host: DatagramSender,
    private readonly counters: PacketCounters,
  ) {}

  /**
   * Blocks of files and requests for them leave at once. They share no datagram, and whoever has asked for many can work on one while the
   * next is made.
   */
  add(packet: Packet, to: Peer): void {
    if (isDataPacket(packet)) this.send(packet, encode(packet, 'course'), to);
    else this.queue.add(packet, to);
  }

  /** Keeps the datagram of the last rumor that came, to pass it on without writing it again. Not where it has more than the rumor: that would go on, too. */
  noteReceived(rumor: Rumor, datagram: Uint8Array): void {
    if (!hasOnlyMessage(datagram)) return;
    this.lastPacket = rumor;
    this.lastPacketBytes = datagram;
  }

  /** Sends everything. */
  flush(node: Node): void {
    this.queue.flush(node, (datagram, to) => this.send(datagram, this.bytesOf(datagram, to, node), to));
  }

  private send(packet: Packet | Bundle, bytes: Uint8Array, to: Peer): void {
    this.counters.countOut(countedKind(packet), bytes.length);
    this.host.send(bytes, to);
  }

  private bytesOf(packet: Packet | Bundle, to: Peer, node: Node): Uint8Array {
    if (packet.kind === 'bundle') return encode(packet, 'course');
    if (packet.kind === 'private') return encode(packet, node.peerDialect(to));
    if (packet.kind === 'status') {
      if (packet !== this.lastStatus) this.lastStatusBytes = encode(packet, 'course');
      this.lastStatus = packet;
      return this.lastStatusBytes;
    }
    if (packet !== this.lastPacket) this.lastPacketBytes = encode(packet, 'course');
    this.lastPacket = packet;
    return this.lastPacketBytes;
  }
}

/** What does not wait for the end of the turn. */
export function isDataPacket({ kind }: Packet): boolean {
  return kind === 'dataRequest' || kind === 'dataReply';
}

/** What leaves for one peer in one turn and may share datagrams. */
export interface Batch {
  readonly rumors: Rumor[];
  /** The first one may share a datagram with rumors. */
  readonly trees: TreeStatus[];
}

/** Sends packets that may share datagrams, peer by peer. */
function sendTogether(
  packets: readonly (Rumor | TreeStatus)[],
  peers: readonly Peer[],
  most: number,
  send: (datagram: Packet | Bundle, to: Peer) => void,
): void {
  const batches = new Map<Peer, Batch>();
  for (const [at, packet] of packets.entries()) addToBatch(batches, packet, peers[at] as Peer);
  for (const [to, batch] of batches) sendBatch(batch, most, (datagram) => send(datagram, to));
}

function addToBatch(batches: Map<Peer, Batch>, packet: Rumor | TreeStatus, to: Peer): void {
  let batch = batches.get(to);
  if (batch === undefined) batches.set(to, (batch = { rumors: [], trees: [] }));
  if (packet.kind === 'tree') batch.trees.push(packet);
  else batch.rumors.push(packet);
}

/** Hands over the datagrams of a batch, each of about `most` bytes. One that would hold a single thing is a plain one. */
export function sendBatch({ rumors, trees }: Batch, most: number, send: (datagram: Packet | Bundle) => void): void {
  if (rumors.length + trees.length === 1) return send((rumors[0] ?? trees[0]) as Packet); // as mostly: nothing is to be measured
  let from = 0;
  let bytes = 0;
  for (let at = 0; at < rumors.length; at++) {
    const size = rumorSizeInBundle(rumors[at] as Rumor);
    if (at > from && bytes + size > most) {
      send(together(rumors.slice(from, at), undefined));
      from = at;
      bytes = 0;
    }
    bytes += size;
  }
  const rest = from === 0 ? rumors : rumors.slice(from);
  const [tree, ...more] = trees;
  const isTreeAlone = tree !== undefined && (rest.length === 0 || bytes + encodedSize(tree) > most);
  if (rest.length > 0) send(together(rest, isTreeAlone ? undefined : tree));
  if (isTreeAlone) send(tree);
  more.forEach(send);
}

function together(rumors: readonly Rumor[], tree: TreeStatus | undefined): Packet | Bundle {
  return rumors.length === 1 && tree === undefined ? (rumors[0] as Rumor) : bundle(rumors, tree);
}

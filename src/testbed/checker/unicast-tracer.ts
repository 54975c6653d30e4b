// Records the hops of private messages and of the requests and replies of downloads, from which undelivered.ts explains
// why a packet has not arrived.
//
// The tracer observes only what nodes send, because every engine reports that. Whether a packet arrived follows from
// its transit time and from the changes to nodes and links in the meantime. The tracer does not depend on how nodes
// route, acknowledge or retransmit packets, so it also works for external nodes.
//
// Best-effort messages are not recorded, because nothing waits for them and their loss needs no explanation.
//
// Invariants:
// 1. Every collection is bounded, and all collections stay empty in a network without unicast traffic.
// 2. The hops of a packet are unique by sender, receiver and hop limit. A retransmission replaces the hops that
//    followed from the earlier transmission, unless that transmission reached the destination.

import { setBounded } from '../../core/collections.js';
import { toHex } from '../../core/hashing/hash.js';
import { type DataReply, type DataRequest, isBestEffort, type PrivateMessage } from '../../core/protocol/packet.js';
import { formatPayload } from '../../text/payload.js';
import { decode, type WirePacket } from '../../wire/codec.js';
import { type Fragment, Reassembler } from '../../wire/fragments.js';
import type { Engine } from '../engines/engine.js';
import type { NetworkObserver, SentPacket } from '../engines/network-observer.js';
import type { Time } from '../engines/time.js';
import type { ActiveFault, ActiveFaults } from '../scenario/faults/active-faults.js';
import { DROP } from '../scenario/links/link-rule.js';
import { isSelfOrganizing } from '../scenario/membership.js';

/** Maximum numbers of private messages and downloads to retain. The oldest records are discarded first. */
const MAX_MESSAGES = 1_000;
const MAX_DOWNLOADS = 1_000;
/** Maximum number of requested blocks that have not arrived yet. */
const MAX_PENDING_BLOCKS = 4_096;
/** Maximum number of sources for which the requests for one block are retained. */
const MAX_SOURCES_PER_BLOCK = 8;
/** Maximum number of hops to retain per packet. Relays cap the hop limit at 255, and the rest allows for detours. */
const MAX_HOPS = 300;
/** Maximum number of entries in each of the maps `arrivals` and `departures`. An entry covers one flow at one node. */
const MAX_FLOW_NODES = 10_000;
/** Time that a node on real sockets may take to forward or answer a packet, in milliseconds. */
const PROCESSING_TIME_MS = 250;

/** One transmission of a packet over a link. Nodes are identified by index, and times are in milliseconds. */
export interface Hop {
  readonly from: number;
  readonly to: number;
  /** The hop limit with which the packet was sent. */
  readonly hopLimit: number;
  readonly sentAt: number;
  arrivesAt: number;
  /** The packet's fate at `arrivesAt`. `buffered` means that the packet waits in the socket of a paused node. */
  fate: 'received' | 'dropped' | 'unlinked' | 'receiver-down' | 'buffered';
  /** The faults that were active on the link when the packet was sent. */
  readonly faults: readonly ActiveFault[];
  /**
   * The latest hop of the same flow to `from`. It completes the path if this packet's earlier hops were discarded after
   * a retransmission or after the block arrived.
   */
  readonly predecessor: Hop | undefined;
}

/** Identifies the packets of one kind from one origin to one destination. */
export type Flow = Pick<PrivateMessage | DataRequest | DataReply, 'kind' | 'origin' | 'destination'>;

export interface TracedMessage {
  readonly origin: string;
  readonly destination: string;
  /** The text, or a summary of a binary payload. */
  readonly text: string;
  /** The idempotency key of the SendMessage call, or an empty string. */
  readonly requestId: string;
  /** Time of the SendMessage call in milliseconds. Undefined if the record began with a packet, which may be a late copy. */
  readonly calledAt?: number;
  /** The ID in the packet, or 0 if no hop has carried an ID. */
  id: number;
  hops: readonly Hop[];
  /** The hops as they were before the latest retransmission. Empty if there was none. */
  previous: readonly Hop[];
  /** The transmissions that were in transit when the last one began, including those that `hops` omits as redundant. */
  copies: readonly Hop[];
}

/** One request for a block, and the reply. */
export interface Exchange {
  request: readonly Hop[];
  reply: readonly Hop[];
  /** Whether the reply had no data, which is how nodes of the 2019 course report a missing block. */
  isEmpty: boolean;
}

/** A block that a node has requested from a source and has not received. */
export interface PendingBlock {
  readonly node: string;
  readonly source: string;
  /** The block's hash, in hex. */
  readonly hash: string;
  latest: Exchange;
  previous: Exchange | undefined;
}

/** A download that was started through the network's API. */
export interface TracedDownload {
  readonly node: string;
  readonly metahash: string;
  readonly name: string;
  /** The sources that the caller named. Empty if the node uses its search results. */
  readonly sources: readonly string[];
  readonly startedAt: number;
}

/** Records the paths of the unicast packets in one network. */
export class UnicastTracer implements NetworkObserver {
  /** The most recent private messages, oldest first. */
  readonly messages: TracedMessage[] = [];
  /** The nodes that have sent or relayed a private message. */
  readonly senders = new Set<number>();
  /** Time at which a node last began to send a new private message, in milliseconds. */
  lastMessageAt = Number.NEGATIVE_INFINITY;
  /** The latest download of each file at each node, oldest first. */
  readonly downloads = new Map<string, TracedDownload>();
  /** The requests for each missing block, one per source, keyed by the block's hash and the downloading node. */
  private readonly pending = new Map<string, PendingBlock[]>();
  /** The block that arrived last, for each pair of a downloading node and a source. */
  private readonly served = new Map<string, PendingBlock>();
  /** For each flow and node, the latest hop to the node and the latest hop from the node. Both maps use `flowKey`. */
  private readonly arrivals = new Map<string, Hop>();
  private readonly departures = new Map<string, Hop>();

  /** Reassemble all sent fragments, and only those that were not dropped, for each link. */
  private readonly sentFragments = new Reassembler<string>();
  private readonly passedFragments = new Reassembler<string>();
  /** For each link, the transit time of the packet that is being sent, once the receiver can complete the packet. */
  private readonly fragmentDelays = new Map<string, number>();

  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
  ) {}

  /**
   * Records a private message before its origin sends it, because an origin without a route sends no packet. Returns a
   * function that removes the record, for a call that the node rejects.
   */
  expectMessage(origin: string, destination: string, text: string, requestId: string): () => void {
    const isRetry = (each: TracedMessage) => each.requestId === requestId && each.origin === origin;
    if (requestId !== '' && this.messages.some(isRetry)) return () => {};
    const message = this.addMessage({ origin, destination, text, requestId, id: 0, calledAt: this.engine.time.now });
    return () => {
      const index = this.messages.indexOf(message);
      if (index >= 0 && message.hops.length === 0) this.messages.splice(index, 1);
    };
  }

  addDownload(download: TracedDownload): void {
    setNewest(this.downloads, `${download.metahash} ${download.node}`, download, MAX_DOWNLOADS);
  }

  /** Returns the blocks that `node` has requested and not received. */
  pendingBlocks(node: string): readonly PendingBlock[] {
    // A duplicate request can still be in transit when the block arrives, and its next hop then starts a new record.
    // Such a record has no hop from `node`, and its block is not pending.
    const isOwn = ({ from }: Hop): boolean => this.engine.names[from] === node;
    return [...this.pending.values()].flat().filter((block) => block.node === node && block.latest.request.some(isOwn));
  }

  /** Returns the last block that `node` received from each of its sources. */
  servedBlocks(node: string): readonly PendingBlock[] {
    return [...this.served.values()].filter((block) => block.node === node);
  }

  /** Returns the latest hop of a flow that `node` has received or is about to receive. */
  lastArrival(flow: Flow, node: string): Hop | undefined {
    return this.arrivals.get(flowKey(flow, node));
  }

  /** Returns the latest hop over which `node` has sent a packet of a flow, even if the packet was lost. */
  lastDeparture(flow: Flow, node: string): Hop | undefined {
    return this.departures.get(flowKey(flow, node));
  }

  onPacket(
    at: number,
    from: number,
    to: number,
    kind: string,
    _bytes: number,
    delay: number,
    _rumors: number,
    sent?: SentPacket,
  ): void {
    if (kind !== 'private' && kind !== 'data_request' && kind !== 'data_reply' && kind !== 'fragment') return;
    const packet = sent instanceof Uint8Array ? this.decode(sent) : sent;
    if (packet?.kind === 'fragment') this.onFragment(at, from, to, delay, packet);
    else this.onHop(at, from, to, delay, packet);
  }

  /** Records a hop when the last fragment of a packet is sent. The hop succeeds if the receiver has all fragments. */
  private onFragment(at: number, from: number, to: number, delay: number, fragment: Fragment): void {
    const link = `${from} ${to}`;
    if (delay !== DROP && this.passedFragments.add(fragment, link, at) instanceof Uint8Array)
      this.fragmentDelays.set(link, delay);
    const whole = this.sentFragments.add(fragment, link, at);
    if (!(whole instanceof Uint8Array)) return;
    this.onHop(at, from, to, this.fragmentDelays.get(link) ?? DROP, this.decode(whole));
    this.fragmentDelays.delete(link);
  }

  private onHop(at: number, from: number, to: number, delay: number, packet: WirePacket | undefined): void {
    if (packet?.kind !== 'private' && packet?.kind !== 'dataRequest' && packet?.kind !== 'dataReply') return;
    if (isBestEffort(packet)) return;
    const [sender, receiver] = [this.engine.names[from] as string, this.engine.names[to] as string];
    const arrival = this.lastArrival(packet, sender);
    const hop: Hop = {
      from,
      to,
      hopLimit: packet.hopLimit,
      sentAt: at,
      arrivesAt: delay === DROP ? at : at + delay,
      fate:
        delay !== DROP
          ? this.fateAt(to)
          : isSelfOrganizing(this.engine) || this.engine.areLinked(from, to)
            ? 'dropped'
            : 'unlinked',
      faults: this.faults.affecting(from, to),
      predecessor: arrival !== undefined && arrival.hopLimit > packet.hopLimit ? arrival : undefined,
    };
    setNewest(this.departures, flowKey(packet, sender), hop, MAX_FLOW_NODES);
    if (hop.fate === 'received') setNewest(this.arrivals, flowKey(packet, receiver), hop, MAX_FLOW_NODES);
    if (packet.kind === 'private') this.onMessage(packet, hop);
    else if (packet.kind === 'dataRequest') this.onRequest(packet, hop);
    else this.onReply(packet, hop);
  }

  onNodeChange(at: number, node: number): void {
    for (const hop of this.allHops()) {
      if (hop.to !== node || hop.fate === 'dropped' || hop.fate === 'unlinked') continue;
      if (hop.arrivesAt <= at && hop.fate !== 'buffered') continue;
      hop.fate = this.fateAt(node);
      hop.arrivesAt = Math.max(hop.arrivesAt, at);
    }
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    if (isUp) return;
    for (const hop of this.allHops())
      if (hop.arrivesAt > at && ((hop.from === a && hop.to === b) || (hop.from === b && hop.to === a)))
        hop.fate = 'unlinked';
  }

  private fateAt(receiver: number): Hop['fate'] {
    const state = this.engine.state(receiver);
    return state === 'up' ? 'received' : state === 'paused' ? 'buffered' : 'receiver-down';
  }

  private *allHops(): Iterable<Hop> {
    for (const { hops, copies } of this.messages) yield* new Set([...hops, ...copies]);
    for (const blocks of this.pending.values())
      for (const { latest } of blocks) yield* [...latest.request, ...latest.reply];
  }

  /** Decodes a datagram. A private message can be valid in both dialects, so its destination decides. */
  private decode(bytes: Uint8Array): Exclude<SentPacket, Uint8Array> | undefined {
    const packet = decode(bytes, 'course');
    if (typeof packet === 'object' && (packet.kind !== 'private' || this.engine.find(packet.destination) !== undefined))
      return packet;
    const other = decode(bytes, 'reference');
    if (typeof other === 'object' && other.kind === 'private' && this.engine.find(other.destination) !== undefined)
      return other;
    return typeof packet === 'object' ? packet : undefined;
  }

  private onMessage(packet: PrivateMessage, hop: Hop): void {
    const { origin, destination, id } = packet;
    const text = formatPayload(packet.data ?? packet.text);
    const message =
      this.findMessage({ ...packet, text }, hop) ?? this.addMessage({ origin, destination, text, requestId: '', id });
    message.id ||= id;
    message.copies = [...message.copies.filter((copy) => isInTransit(copy, this.engine.time)), hop].slice(-MAX_HOPS);
    this.senders.add(hop.from);
    const isDelivered = ({ to, fate }: Hop) =>
      this.engine.names[to] === destination && (fate === 'received' || fate === 'buffered');
    const isRetransmission = message.hops.some((earlier) => isRepeatedBy(earlier, hop));
    if (isRetransmission && message.hops.some(isDelivered)) return;
    if (isRetransmission) message.previous = message.hops;
    message.hops = withHop(message.hops, hop);
  }

  /**
   * Returns the message to which a hop belongs, or undefined for a new message. Course nodes use no IDs, and a relay
   * assigns a new ID to a message that has none. If the ID does not identify the message, the hop belongs to the
   * message with the same text that has just reached the hop's sender.
   */
  private findMessage({ origin, destination, text, id }: PrivateMessage, hop: Hop): TracedMessage | undefined {
    const candidates = this.messages.filter(
      (each) => each.origin === origin && each.destination === destination && each.text === text,
    );
    const isFromOrigin = this.engine.names[hop.from] === origin;
    // Attached nodes report their packets independently, so a relay's hop can be known before the origin's hop.
    const unsent = candidates.findLast(({ hops }) => hops.every(({ from }) => this.engine.names[from] !== origin));
    const identified = id === 0 ? undefined : candidates.find((each) => each.id === id);
    if (identified !== undefined || (id !== 0 && isFromOrigin)) return identified ?? unsent;
    const waitOf = ({ hops }: TracedMessage): number => {
      const last = hops.at(-1);
      const isWaiting = last?.to === hop.from && last.fate === 'received' && last.hopLimit > hop.hopLimit;
      return isWaiting ? Math.abs(hop.sentAt - last.arrivesAt) : Number.POSITIVE_INFINITY;
    };
    const [waiting] = candidates.filter((each) => Number.isFinite(waitOf(each))).sort((a, b) => waitOf(a) - waitOf(b));
    if (waiting !== undefined) return waiting;
    if (!isFromOrigin) return candidates.at(-1);
    // A fault that duplicates packets causes several reports with the same time.
    return unsent ?? candidates.findLast(({ hops }) => hops[0]?.sentAt === hop.sentAt);
  }

  private addMessage(fields: Omit<TracedMessage, 'hops' | 'previous' | 'copies'>): TracedMessage {
    const message = { ...fields, hops: [], previous: [], copies: [] };
    const origin = this.engine.find(message.origin);
    if (origin !== undefined) this.senders.add(origin);
    this.lastMessageAt = this.engine.time.now;
    if (this.messages.push(message) > MAX_MESSAGES) this.messages.shift();
    return message;
  }

  private onRequest({ origin: node, destination: source, hashValue, more }: DataRequest, hop: Hop): void {
    const isFromOrigin = this.engine.names[hop.from] === node;
    for (const hash of [hashValue, ...more].map(toHex)) {
      const served = this.findServed(node, source, hash, hop);
      if (served !== undefined) {
        served.latest.request = withHop(served.latest.request, hop);
        continue;
      }
      const key = `${hash} ${node}`;
      const blocks = this.pending.get(key) ?? [];
      let block = blocks.find((each) => each.source === source);
      if (block === undefined) {
        block = { node, source, hash, latest: newExchange(), previous: undefined };
        setNewest(this.pending, key, [...blocks.slice(1 - MAX_SOURCES_PER_BLOCK), block], MAX_PENDING_BLOCKS);
      } else if (isFromOrigin && block.latest.request.some((first) => isRepeatedBy(first, hop))) {
        block.previous = block.latest;
        block.latest = newExchange();
        setNewest(this.pending, key, blocks, MAX_PENDING_BLOCKS);
      }
      block.latest.request = withHop(block.latest.request, hop);
    }
  }

  /**
   * Returns the last block received from `source` if it has this hash and `hop` was sent before the block arrived. Such
   * a hop is a duplicate, or an attached node has reported it late.
   */
  private findServed(node: string, source: string, hash: string, hop: Hop): PendingBlock | undefined {
    const block = this.served.get(`${node}\n${source}`);
    const isEarlier = block?.hash === hash && block.latest.reply.some(({ arrivesAt }) => hop.sentAt < arrivesAt);
    return isEarlier ? block : undefined;
  }

  private onReply(reply: DataReply, hop: Hop): void {
    const { origin: source, destination: node } = reply;
    for (const { hashValue, data } of [reply, ...reply.more]) {
      const hash = toHex(hashValue);
      const key = `${hash} ${node}`;
      const block =
        this.pending.get(key)?.find((each) => each.source === source) ?? this.findServed(node, source, hash, hop);
      if (block === undefined) continue;
      block.latest.reply = withHop(block.latest.reply, hop);
      block.latest.isEmpty = data.length === 0;
      if (data.length === 0 || hop.fate !== 'received' || this.engine.names[hop.to] !== node) continue;
      this.pending.delete(key);
      setNewest(this.served, `${node}\n${source}`, block, MAX_DOWNLOADS);
    }
  }
}

/** Reports whether a packet is in transit. Even on a link without delay, it arrives only when the simulator runs. */
export function isOnLink({ arrivesAt }: Pick<Hop, 'arrivesAt'>, { now, isDue = false }: Time): boolean {
  return now < arrivesAt || (now === arrivesAt && isDue);
}

/** Reports whether a packet is still on its link, or arrived too recently for the receiver to have reacted. */
export function isProcessing(hop: Pick<Hop, 'arrivesAt'>, time: Time): boolean {
  return time.isVirtual ? isOnLink(hop, time) : time.now < hop.arrivesAt + PROCESSING_TIME_MS;
}

/** Reports whether a running node is about to process a packet. */
export function isInTransit(hop: Hop, time: Time): boolean {
  return hop.fate === 'received' && isProcessing(hop, time);
}

function flowKey({ kind, origin, destination }: Flow, node: string): string {
  return `${kind}\n${origin}\n${destination}\n${node}`;
}

function newExchange(): Exchange {
  return { request: [], reply: [], isEmpty: false };
}

/** Reports whether `hop` sends a packet again, rather than forwarding a packet that has looped back to its sender. */
function isRepeatedBy(first: Hop, hop: Hop): boolean {
  return first.from === hop.from && first.hopLimit <= hop.hopLimit && first.sentAt < hop.sentAt;
}

/** Returns the hops of a packet after it has been sent over `hop`. */
function withHop(hops: readonly Hop[], hop: Hop): readonly Hop[] {
  const isRetransmission = hops.some((earlier) => isRepeatedBy(earlier, hop));
  const isSameHop = ({ from, to, hopLimit }: Hop): boolean =>
    from === hop.from && to === hop.to && hopLimit === hop.hopLimit;
  // Suppose that A's packet reached the relay B and was lost after B. B does not forward A's retransmission while it
  // still has the first copy. Keep the earlier hops, because a path that ends at B would blame a missing route instead
  // of the loss.
  const wasLostLater = hops.some(({ hopLimit, fate }) => hopLimit < hop.hopLimit && fate !== 'received');
  if (wasLostLater && hops.some((earlier) => isSameHop(earlier) && earlier.fate === 'received')) return hops;
  const kept = isRetransmission
    ? hops.filter(({ hopLimit, sentAt }) => hopLimit > hop.hopLimit || sentAt >= hop.sentAt)
    : hops;
  // If a fault duplicated the packet, keep the copy that was not lost.
  const copy = kept.find(isSameHop);
  if (copy !== undefined && copy.fate !== 'dropped') return kept;
  return [...kept.filter((each) => each !== copy).slice(0, MAX_HOPS - 1), hop];
}

/** Stores an entry as the newest one, and discards the oldest entry if the map has more than `limit` entries. */
function setNewest<T>(map: Map<string, T>, key: string, value: T, limit: number): void {
  map.delete(key);
  setBounded(map, key, value, limit);
}

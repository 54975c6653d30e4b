// Finds the send that belongs to a delivery.
//
// A rumor has an origin and an ID. A private message has no ID that its recipient can see, so it is identified by its
// ends and its payload. Applications often repeat a payload, for example in heartbeats. In an emulated network, the
// arrival times of the packets tell such messages apart. On real sockets, their order decides.

import type { NodeEvent } from '../../../core/protocol/events.js';
import type { PrivateMessage } from '../../../core/protocol/packet.js';
import { DROP } from '../../scenario/links/link-rule.js';
import { hashPayload, type Preview } from './preview.js';

/** Number of messages in each of the index's two generations. */
const GENERATION_SIZE = 10_000;
/** Maximum number of identical private messages among which a delivery is searched. */
const MAX_IDENTICAL = 128;
/** Maximum number of arrivals that are retained per message. */
const MAX_ARRIVALS = 32;
/** Difference below which two network times are equal, in milliseconds. */
const EPSILON_MS = 0.002;

/** A message of an application or a test. Nodes are identified by name, and times are in milliseconds. */
export class SentMessage {
  /** The number that links the send to its deliveries, or 0 if the trace has not seen the send. */
  number = 0;
  sentAt = 0;
  topic = '';
  /** Undefined for private and simple messages. `hash` is the result of `hashContent`, and is set if the ID is reused. */
  rumor: { readonly origin: string; readonly id: number; readonly hash?: number } | undefined;
  /** The idempotency key of a private message, or an empty string. */
  requestId = '';
  /** The error of the call that sent a private message. */
  failure: string | undefined;
  /** The nodes whose applications have received the message. */
  readonly receivers: string[] = [];
  /** The entry of a delivered private message in the log of its destination. */
  logEntry: { readonly offset: bigint; readonly at: number } | undefined;
  /** The packets of a private message. Undefined until an emulated node transmits the message. */
  transit: Transit | undefined;
  /** The ID that an emulated node has given a best-effort message. Identical messages may be waiting for a route. */
  bestEffortId: number | undefined;
  /** Whether an emulated node has reported that it dropped a best-effort message. */
  isDropped = false;

  constructor(
    readonly kind: 'broadcast' | 'private' | 'best-effort',
    readonly origin: string,
    /** Empty for a broadcast. */
    readonly destination: string,
    readonly payload: Preview,
  ) {}
}

interface Transit {
  readonly packetId: number;
  /** The nodes that a packet has reached or is about to reach. */
  readonly arrivals: { readonly node: string; readonly at: number }[];
  /** The latest link that dropped a packet. */
  lostOn?: readonly [from: string, to: string];
}

/** The circumstances in which a node accepted a private message. */
interface Acceptance {
  readonly at: number;
  /** The offset in the node's log, or 0 for a best-effort message. */
  readonly offset: bigint;
  /** Time of the node's latest start. */
  readonly startedAt: number;
}

/** The recent messages of a network. */
export class SentMessageIndex {
  private current = new Map<string, SentMessage[]>();
  private previous = new Map<string, SentMessage[]>();
  private size = 0;

  add(message: SentMessage): void {
    const { rumor, origin, destination, payload } = message;
    const key = rumor ? `${rumor.id} ${rumor.origin}` : toKey(origin, destination, payload.hash);
    const identical = this.get(key);
    if (identical.push(message) > MAX_IDENTICAL) identical.shift();
    // If the key was only in `previous`, its whole list moves to `current`. Count all of those messages, because
    // `current` could otherwise grow far beyond `GENERATION_SIZE`.
    this.size += this.current.has(key) ? 1 : identical.length;
    this.current.set(key, identical);
    if (this.size < GENERATION_SIZE) return;
    [this.previous, this.current, this.size] = [this.current, new Map(), 0];
  }

  findRumor(origin: string, id: number, hash: number): SentMessage | undefined {
    return this.get(`${id} ${origin}`).findLast(({ payload }) => payload.hash === hash);
  }

  hasRumor(origin: string, id: number): boolean {
    return this.get(`${id} ${origin}`).length > 0;
  }

  /** Returns the private messages with these ends and this payload, oldest first. */
  listIdentical(origin: string, destination: string, hash: number): SentMessage[] {
    return this.get(toKey(origin, destination, hash));
  }

  /** Records the ID that an emulated node gives a best-effort message, or the drop of such a message. */
  onEvent(at: number, node: string, event: NodeEvent): void {
    if (event.kind === 'client' && event.bestEffortId !== undefined) {
      const message = this.listIdentical(node, event.destination ?? '', hashPayload(event.content.payload)).find(
        (each) => each.kind === 'best-effort' && each.sentAt === at && each.bestEffortId === undefined && !each.failure,
      );
      if (message !== undefined) message.bestEffortId = event.bestEffortId;
    } else if (event.kind === 'dropped' && event.message?.origin === node) {
      const { destination, data, text, id } = event.message;
      for (const message of this.listIdentical(node, destination, hashPayload(data ?? text)))
        if (message.bestEffortId === id) message.isDropped = true;
    }
  }

  /** Attributes a packet that an emulated node sends to its message. `delay` is the transit time, or DROP. */
  onPacket(at: number, from: string, to: string, delay: number, packet: PrivateMessage): void {
    const { origin, destination, id } = packet;
    const identical = this.listIdentical(origin, destination, hashPayload(packet.data ?? packet.text));
    const isWaiting = ({ transit, failure, kind, sentAt }: SentMessage): boolean =>
      from === origin
        ? transit === undefined && failure === undefined && (kind === 'private' || sentAt === at)
        : transit?.arrivals.some((each) => each.node === from && Math.abs(each.at - at) < EPSILON_MS) === true;
    const message =
      (id === 0 ? undefined : identical.findLast((each) => (each.bestEffortId ?? each.transit?.packetId) === id)) ??
      identical.find(isWaiting) ??
      identical.at(-1);
    if (message === undefined) return;
    const transit = (message.transit ??= { packetId: id, arrivals: [] });
    if (delay === DROP) transit.lostOn = [from, to];
    else if (transit.arrivals.push({ node: to, at: at + delay }) > MAX_ARRIVALS) transit.arrivals.shift();
  }

  private get(key: string): SentMessage[] {
    return this.current.get(key) ?? this.previous.get(key) ?? [];
  }
}

/** Chooses the message that a node has accepted among identical messages, which are sorted by age. */
export function chooseAccepted(identical: readonly SentMessage[], acceptance: Acceptance): SentMessage | undefined {
  if (identical.length <= 1) return identical[0];
  const { at, startedAt } = acceptance;
  const arrivedSince =
    (start: number) =>
    ({ transit, destination }: SentMessage): boolean =>
      transit?.arrivals.some((each) => each.node === destination && each.at >= start && each.at < at + EPSILON_MS) ===
      true;
  const isPunctual = arrivedSince(at - EPSILON_MS);
  const pending = identical.filter(({ receivers }) => receivers.length === 0);
  const unobserved = pending.filter((each) => !each.transit?.lostOn && each.failure === undefined);
  if (identical[0]?.kind === 'private')
    return (
      identical.find((each) => isSameLogEntry(each, acceptance)) ??
      pending.find(arrivedSince(startedAt)) ??
      unobserved[0] ??
      identical.at(-1)
    );
  return (
    pending.find(isPunctual) ??
    identical.find(isPunctual) ??
    pending.find(arrivedSince(startedAt)) ?? // A paused node accepts its packets later.
    unobserved.findLast(({ sentAt }) => sentAt <= at + 1) ??
    identical.at(-1)
  );
}

/** Reports whether a node has read a delivered message from its log again. A disk stores whole milliseconds. */
export function isSameLogEntry({ logEntry }: SentMessage, { offset, at }: Acceptance): boolean {
  return logEntry?.offset === offset && Math.abs(logEntry.at - at) < 2;
}

/** Splits the hash, because small integers are converted to text much faster. */
function toKey(origin: string, destination: string, hash: number): string {
  return `${origin}\n${destination}\n${hash % 2 ** 30} ${Math.floor(hash / 2 ** 30)}`;
}

// Translates between the core's packets (the 2018 protocol) and the JSON packets that the EPFL course has used since
// 2021. The adapter sits between the core and its UDP socket, so the core needs no changes. Messages without a 2018
// equivalent, including all file-sharing messages, go only to `onPacket`.
//
// | Core | Since 2021 |
// | --- | --- |
// | rumor | `rumor` that wraps a `chat`, or that wraps the message that the payload encodes as JSON |
// | route rumor | `rumor` that wraps an `empty` message |
// | private message | `chat` that is addressed to one node |
// | Status (next ID per origin) | `ack` in response to a rumor, otherwise `status` (last ID per origin) |
//
// JSON numbers are parsed losslessly, because they can exceed 2^53 and Go nodes reject a packet whose numbers have
// changed.

import { randomUUID } from 'node:crypto';
import { LosslessNumber, parse, stringify } from 'lossless-json';
import { formatAddress } from '../../core/protocol/address.js';
import { textOf } from '../../core/protocol/content.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import {
  isRumor,
  isStatusPacket,
  type Packet,
  privateMessage,
  routeRumor,
  rumor,
  status,
  statusOf,
  want,
} from '../../core/protocol/packet.js';
import { createPeer, type UdpPeer } from '../../node/udp/addresses/address-book.js';
import type { DatagramTransport, OnDatagram, UdpSocket } from '../../node/udp/udp-socket.js';
import { isUnspecified, parseAddress } from '../../system/address.js';
import { processMemory } from '../../system/process-memory.js';
import { decode, encode } from '../../wire/codec.js';
import {
  extractJsonRumors,
  type JsonHeader,
  type JsonMessage,
  type JsonPacket,
  parseJsonPacket,
  unwrapPrivateMessage,
} from '../../wire/json-packets.js';
import { AddressValidator } from './address-validator.js';
import { COURSE_LIMITS, isShortString, type LimitReporter, WorkBudget } from './limits.js';

/** Initial TTL of outgoing packets. Until 2023, nodes decremented the TTL at each hop. */
const INITIAL_TTL = 64;
/** Time for which a packet waits until the amplification limit allows it, in milliseconds. */
const HOLD_MS = 2_000;
/** First byte of a Status in the core's encoding: the tag of field 3 of GossipPacket. */
const STATUS_TAG = 0x1a;
/** Approximate memory use of a parsed JSON value or object key, excluding its contents, in bytes. */
const VALUE_OVERHEAD_BYTES = 64;
/** Minimum length of a string that V8 may represent as a concatenation or as a slice of another string. */
const MIN_INDIRECT_STRING_LENGTH = 13;

/** An outgoing packet that exceeds the amplification limit. */
interface HeldPacket {
  readonly packet: JsonPacket;
  readonly bytes: Buffer;
  readonly nextHop: string;
  /** Estimated memory use, in bytes. */
  readonly size: number;
  /** Timer that drops the packet after `HOLD_MS`. */
  timer?: NodeJS.Timeout;
}

/**
 * Wraps a UDP socket so that the core exchanges JSON packets with other nodes. The adapter also records recent packets
 * for the HTTP API.
 */
export class JsonSocketAdapter implements DatagramTransport {
  /** The node's address as `ip:port`, which identifies the node to other nodes. */
  readonly address: string;
  readonly received: BoundedList<JsonPacket>;
  readonly sent: BoundedList<JsonPacket>;
  readonly validator: AddressValidator;
  /**
   * Callback for each incoming packet, called before the core receives the packet. If the callback throws, the packet
   * is dropped as malformed.
   */
  onPacket: (packet: JsonPacket) => void = () => {};
  private toCore: OnDatagram = () => {};
  /**
   * Headers of the rumor packets that have not been acknowledged yet, keyed by the address of the relaying neighbor.
   */
  private readonly unacknowledged = new Map<string, Pick<JsonHeader, 'PacketID' | 'Source'>[]>();
  private unacknowledgedCount = 0;
  /**
   * Packets that wait for their next hop to be validated. A real neighbor acknowledges the first rumor of a burst
   * within one round trip. If the rest of the burst were dropped, the neighbor would have to wait for the ack timeout.
   */
  private readonly held = new Set<HeldPacket>();
  private heldBytes = 0;
  private readonly statusBytes = new WorkBudget(COURSE_LIMITS.statusBytesPerSecond);

  constructor(
    private readonly socket: UdpSocket,
    private readonly limits: LimitReporter,
  ) {
    this.address = formatAddress(socket.address);
    this.received = new BoundedList(limits);
    this.sent = new BoundedList(limits);
    this.validator = new AddressValidator(limits);
    if (!isUnspecified(socket.address.host)) this.validator.trust(this.address);
  }

  receive(onDatagram: OnDatagram): void {
    this.toCore = onDatagram;
    this.socket.receive((bytes, host, port) => {
      try {
        const packet = parseJsonPacket(bytes, parseJson);
        if (packet === undefined)
          throw invalidRequest(`not a JSON packet with at most ${COURSE_LIMITS.jsonDepth} levels of nesting`);
        checkFields(packet.Header, ['PacketID', 'Source', 'RelayedBy', 'Destination']);
        this.validator.onReceived(packet, bytes.length, host, port); // Also checks that the addresses are valid.
        this.received.add(packet);
        this.sendHeld(packet.Header);
        this.onPacket(packet);
        if (packet.Header.Destination === this.address) this.deliverToCore(packet);
      } catch (error) {
        // Only INVALID_REQUEST messages are logged. Other errors can quote the packet, whose content the sender
        // controls.
        const reason =
          error instanceof PeersterError && error.code === 'INVALID_REQUEST'
            ? error.message
            : 'invalid address or payload';
        // The testbed introduces a new peer with an empty datagram, which must not be logged as a malformed packet.
        if (bytes.length > 0)
          this.limits.reached('malformed', `dropped a datagram from ${formatAddress({ host, port })}: ${reason}`);
        // Pass an empty datagram to the core so that the core counts the drop.
        onDatagram(new Uint8Array(0), host, port);
      }
    });
  }

  /** Translates a datagram from the core into JSON and sends the result. */
  send(bytes: Uint8Array, to: UdpPeer): void {
    const address = formatAddress(to);
    // Check the limits before translating, because a small datagram can make the core send many large packets.
    if (bytes[0] === STATUS_TAG && !this.chargeStatus(bytes)) return;
    if (bytes[0] !== STATUS_TAG && this.isHoldFull && !this.validator.allows(bytes.length, address))
      return this.reportAmplification(address);
    const packet = decode(bytes, 'course');
    if (typeof packet === 'string') return;
    if (isRumor(packet)) {
      const { origin: Origin, id: Sequence } = packet;
      this.sendMessage(
        { Type: 'rumor', Payload: { Rumors: [{ Origin, Sequence, Msg: textToMessage(textOf(packet)) }] } },
        address,
      );
    }
    if (packet.kind === 'private') this.sendMessage(textToMessage(packet.text), packet.destination, address);
    if (!isStatusPacket(packet)) return;
    const Status = Object.fromEntries(statusOf(packet).want.map(({ identifier, nextId }) => [identifier, nextId - 1]));
    const headers = this.takeUnacknowledged(address);
    for (const [at, { PacketID, Source }] of headers.entries())
      if (at === 0 || this.chargeStatus(bytes))
        this.sendMessage({ Type: 'ack', Payload: { AckedPacketID: PacketID, Status } }, Source);
    if (headers.length === 0) this.sendMessage({ Type: 'status', Payload: Status }, address);
  }

  /**
   * Wraps a message in a new packet and sends the packet to `nextHop`. A packet that exceeds the amplification limit is
   * delayed or dropped. Throws INVALID_ADDRESS if `nextHop` is invalid.
   */
  sendMessage(Msg: JsonMessage, Destination: string, nextHop = Destination): void {
    const Timestamp = BigInt(Date.now()) * 1_000_000n;
    const { address } = this;
    const Header = {
      PacketID: randomUUID(),
      Timestamp,
      Source: address,
      RelayedBy: address,
      Destination,
      TTL: INITIAL_TTL,
    };
    const packet = { Header, Msg };
    const bytes = Buffer.from(formatJson(packet));
    if (this.validator.charge(packet, bytes.length, nextHop)) this.sendPacket(packet, nextHop, bytes);
    else this.hold({ packet, bytes, nextHop, size: bytes.length + estimateBytes(packet) });
  }

  /**
   * Sends a packet to `nextHop` and records it in `sent`. The amplification limit does not apply, because relaying
   * sends one packet per received packet. Throws INVALID_ADDRESS if `nextHop` is invalid.
   */
  sendPacket(packet: JsonPacket, nextHop: string, bytes: Buffer = Buffer.from(formatJson(packet))): void {
    const { host, port } = parseAddress(nextHop, 'peer');
    this.socket.send(bytes, createPeer(host, port, this.socket.address.family === 6 ? 6 : 4));
    this.sent.add(packet);
  }

  private get isHoldFull(): boolean {
    return this.heldBytes >= COURSE_LIMITS.heldBytes;
  }

  private hold(entry: HeldPacket): void {
    if (this.isHoldFull) return this.reportAmplification(entry.nextHop);
    this.held.add(entry);
    this.heldBytes += entry.size;
    entry.timer = setTimeout(() => {
      this.release(entry);
      this.reportAmplification(entry.nextHop);
    }, HOLD_MS).unref();
  }

  private release(entry: HeldPacket): void {
    clearTimeout(entry.timer);
    this.held.delete(entry);
    this.heldBytes -= entry.size;
  }

  /** Sends the held packets that the amplification limit allows after a packet with this header has arrived. */
  private sendHeld({ Source, RelayedBy }: JsonHeader): void {
    for (const entry of this.held) {
      const { packet, bytes, nextHop } = entry;
      if ((nextHop !== Source && nextHop !== RelayedBy) || !this.validator.charge(packet, bytes.length, nextHop))
        continue;
      this.release(entry);
      this.sendPacket(packet, nextHop, bytes);
    }
  }

  private reportAmplification(address: string): void {
    this.limits.reached(
      'amplification',
      `dropped a packet for the unvalidated address ${address}; if it is a real neighbor, add it with /messaging/peers`,
    );
  }

  private chargeStatus({ length }: Uint8Array): boolean {
    if (this.statusBytes.trySpend(length)) return true;
    this.limits.reached('statusBytesPerSecond', 'sending too many version vectors; dropped a Status or an ack');
    return false;
  }

  private addUnacknowledged({ PacketID, Source, RelayedBy }: JsonHeader): void {
    if (this.unacknowledgedCount >= COURSE_LIMITS.pendingAcks) {
      this.takeUnacknowledged(this.unacknowledged.keys().next().value as string);
      this.limits.reached('pendingAcks', 'too many rumor packets await an ack; the oldest will not be acknowledged');
    }
    const headers = this.unacknowledged.get(RelayedBy) ?? [];
    headers.push({ PacketID, Source });
    this.unacknowledged.set(RelayedBy, headers);
    this.unacknowledgedCount++;
  }

  private takeUnacknowledged(neighbor: string): readonly Pick<JsonHeader, 'PacketID' | 'Source'>[] {
    const headers = this.unacknowledged.get(neighbor) ?? [];
    this.unacknowledged.delete(neighbor);
    this.unacknowledgedCount -= headers.length;
    return headers;
  }

  /**
   * Translates an incoming message and delivers it to the core. A Status is attributed to the packet's source. Rumors
   * and private messages are attributed to the relaying neighbor, which is the next hop toward their origin.
   */
  private deliverToCore({ Header, Msg }: JsonPacket): void {
    const { Source, RelayedBy } = Header;
    const deliver = (packet: Packet, from = Source): void => {
      const { host, port } = parseAddress(from, 'peer');
      this.toCore(encode(packet, 'course'), host, port);
    };
    if (Msg.Type === 'status') deliver(toStatusPacket(Msg.Payload));
    if (Msg.Type === 'ack') deliver(toStatusPacket(Msg.Payload?.['Status']));
    const deliverPrivate = (origin: string, id: number, message: JsonMessage | undefined): void => {
      if (message?.Type === 'chat')
        deliver(privateMessage(origin, id, messageToText(message), this.address, 1), RelayedBy);
    };
    deliverPrivate(Source, 0, Msg);
    if (Msg.Type === 'rumor') this.addUnacknowledged(Header);
    for (const { Origin, Sequence, Msg: message } of extractJsonRumors({ Msg })) {
      {
        const text = messageToText(message);
        deliver(text === '' ? routeRumor(Origin, Sequence) : rumor(Origin, Sequence, text), RelayedBy);
      }
      deliverPrivate(Origin, Sequence, unwrapPrivateMessage(message, this.address));
    }
  }
}

/** Throws INVALID_REQUEST unless each given field of a remote value is a string that is short enough to store. */
export function checkFields<T>(value: T, fields: readonly (keyof T & string)[]): void {
  for (const field of fields)
    if (!isShortString(value[field]))
      throw invalidRequest(`${field} must be a string of at most ${COURSE_LIMITS.fieldLength} characters`);
}

function toStatusPacket(lastIds: unknown): Packet {
  return status(
    Object.entries((lastIds ?? {}) as Record<string, number>).map(([origin, lastId]) => want(origin, lastId + 1)),
  );
}

/** Converts a rumor's payload to a JSON message. This is the inverse of `messageToText`. */
export function textToMessage(text: string): JsonMessage {
  if (text === '') return { Type: 'empty', Payload: {} };
  try {
    if (text.startsWith('{"Type":')) return parseJson(text) as JsonMessage;
  } catch {
    // The payload only resembles a JSON message, so treat it as chat text.
  }
  return { Type: 'chat', Payload: { Message: text } };
}

/**
 * Converts a JSON message to a rumor payload. A plain chat message is converted to its text, so that it is readable in
 * message listings. An `empty` message becomes an empty string, and any other message is serialized as JSON.
 */
export function messageToText({ Type, Payload }: JsonMessage): string {
  if (Type === 'empty') return '';
  const text = formatJson({ Type, Payload });
  const chat = Payload?.Message;
  return typeof chat === 'string' && formatJson(textToMessage(chat)) === text ? chat : text;
}

/**
 * Parses JSON without losing numeric precision.
 *
 * @throws SyntaxError if the text is not valid JSON, or another error if the value is nested too deeply.
 */
export function parseJson(text: string): unknown {
  const value = parse(text, null, (digits) =>
    String(Number(digits)) === digits ? Number(digits) : new LosslessNumber(flatten(digits)),
  );
  return compact(value, COURSE_LIMITS.jsonDepth);
}

/** Flattens the strings of a parsed value in place. Throws INVALID_REQUEST if it has more than `depth` levels. */
function compact(value: unknown, depth: number): unknown {
  if (typeof value === 'string') return flatten(value);
  if (typeof value !== 'object' || value === null || value instanceof LosslessNumber) return value;
  if (depth === 0) throw invalidRequest(`JSON must have at most ${COURSE_LIMITS.jsonDepth} levels of nesting`);
  const fields = value as Record<string, unknown>;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value))
    fields[key] = compact(fields[key], depth - 1);
  return value;
}

/**
 * Copies a string into contiguous memory. The parser builds strings one character at a time, which V8 stores as a tree
 * with 32 bytes per character. The parser's numbers are slices, which keep the whole datagram in memory.
 */
function flatten(text: string): string {
  return text.length < MIN_INDIRECT_STRING_LENGTH ? text : (JSON.parse(JSON.stringify(text)) as string);
}

export function formatJson(value: unknown): string {
  return stringify(value) ?? 'null';
}

/** Estimates the memory use of a parsed JSON value, in bytes. It can far exceed the length of the JSON text. */
function estimateBytes(value: unknown): number {
  if (typeof value === 'string') return VALUE_OVERHEAD_BYTES + 2 * value.length;
  if (typeof value !== 'object' || value === null) return VALUE_OVERHEAD_BYTES / 4;
  const parts: readonly unknown[] = Array.isArray(value) ? value : [...Object.keys(value), ...Object.values(value)];
  return parts.reduce<number>(
    (sum, part) => sum + estimateBytes(part),
    (Array.isArray(value) ? 3 : 1) * VALUE_OVERHEAD_BYTES,
  );
}

/**
 * An append-only list of JSON values that uses at most about `maxBytes` of memory. Items are evicted in generations:
 * when the items added since the last eviction reach half of the limit, all older items are removed.
 */
export class BoundedList<T> extends Array<T> {
  static override readonly [Symbol.species] = Array;
  private newBytes = 0;
  private oldCount = 0;

  constructor(
    private readonly limits: LimitReporter,
    private readonly maxBytes = Math.min(COURSE_LIMITS.historyBytes, processMemory() / 16),
  ) {
    super();
  }

  add(item: T): void {
    this.push(item);
    this.newBytes += estimateBytes(item);
    if (this.newBytes < this.maxBytes / 2) return;
    if (this.oldCount > 0)
      this.limits.reached('historyBytes', 'a list of packets or messages is full; discarded its older half');
    this.splice(0, this.oldCount);
    this.oldCount = this.length;
    this.newBytes = 0;
  }
}

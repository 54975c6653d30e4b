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
import { type Packet, privateMessage, rumor, status, want } from '../../core/protocol/packet.js';
import { parseAddress } from '../../node/udp/addresses/address.js';
import { createPeer, type UdpPeer } from '../../node/udp/addresses/address-book.js';
import type { DatagramTransport, OnDatagram, UdpSocket } from '../../node/udp/udp-socket.js';
import { decode, encode } from '../../wire/codec.js';
import {
  extractJsonRumors,
  type JsonHeader,
  type JsonMessage,
  type JsonPacket,
  parseJsonPacket,
  unwrapPrivateMessage,
} from '../../wire/json-packets.js';

/** Initial TTL of outgoing packets. Until 2023, nodes decremented the TTL at each hop. */
const INITIAL_TTL = 64;
/** Total size of the items, in characters of JSON, that a `BoundedList` accumulates before it evicts older items. */
const GENERATION_SIZE_CHARS = 25_000_000;

/**
 * Wraps a UDP socket so that the core exchanges JSON packets with other nodes. The adapter also records recent packets
 * for the HTTP API.
 */
export class JsonSocketAdapter implements DatagramTransport {
  /** The node's address as `ip:port`, which identifies the node to other nodes. */
  readonly address: string;
  readonly received = new BoundedList<JsonPacket>();
  readonly sent = new BoundedList<JsonPacket>();
  /**
   * Callback for each incoming packet, called before the core receives the packet. If the callback throws, the packet
   * is dropped as malformed.
   */
  onPacket: (packet: JsonPacket) => void = () => {};
  private toCore: OnDatagram = () => {};
  /**
   * Headers of the rumor packets that have not been acknowledged yet, keyed by the address of the relaying neighbor.
   */
  private readonly unacknowledged = new Map<string, JsonHeader[]>();

  constructor(private readonly socket: UdpSocket) {
    this.address = formatAddress(socket.address);
  }

  receive(onDatagram: OnDatagram): void {
    this.toCore = onDatagram;
    this.socket.receive((bytes, host, port) => {
      try {
        const packet = parseJsonPacket(bytes, parseJson);
        if (packet === undefined || !isValidHeader(packet.Header)) throw new TypeError('malformed packet');
        this.received.add(packet, bytes.length);
        this.onPacket(packet);
        if (packet.Header.Destination === this.address) this.deliverToCore(packet);
      } catch {
        // Pass an empty datagram to the core so that the core counts the drop.
        onDatagram(new Uint8Array(0), host, port);
      }
    });
  }

  /** Translates a datagram from the core into JSON and sends the result. */
  send(bytes: Uint8Array, to: UdpPeer): void {
    const packet = decode(bytes, 'course');
    const address = formatAddress(to);
    if (typeof packet === 'string') return;
    if (packet.kind === 'rumor') {
      const { origin: Origin, id: Sequence, text } = packet;
      this.sendMessage(
        { Type: 'rumor', Payload: { Rumors: [{ Origin, Sequence, Msg: textToMessage(text) }] } },
        address,
      );
    }
    if (packet.kind === 'private') this.sendMessage(textToMessage(packet.text), packet.destination, address);
    if (packet.kind !== 'status') return;
    const Status = Object.fromEntries(packet.want.map(({ identifier, nextId }) => [identifier, nextId - 1]));
    const headers = this.unacknowledged.get(address) ?? [];
    this.unacknowledged.delete(address);
    for (const { PacketID, Source } of headers)
      this.sendMessage({ Type: 'ack', Payload: { AckedPacketID: PacketID, Status } }, Source);
    if (headers.length === 0) this.sendMessage({ Type: 'status', Payload: Status }, address);
  }

  /**
   * Wraps a message in a new packet and sends the packet to `nextHop`. Throws INVALID_ADDRESS if `nextHop` is invalid.
   */
  sendMessage(Msg: JsonMessage, Destination: string, nextHop = Destination): void {
    const Timestamp = BigInt(Date.now()) * 1_000_000n;
    const { address } = this;
    this.sendPacket(
      {
        Header: {
          PacketID: randomUUID(),
          Timestamp,
          Source: address,
          RelayedBy: address,
          Destination,
          TTL: INITIAL_TTL,
        },
        Msg,
      },
      nextHop,
    );
  }

  /**
   * Serializes a packet, sends it to `nextHop` and records it in `sent`. Throws INVALID_ADDRESS if `nextHop` is
   * invalid.
   */
  sendPacket(packet: JsonPacket, nextHop: string): void {
    const { host, port } = parseAddress(nextHop, 'peer');
    const bytes = Buffer.from(formatJson(packet));
    this.socket.send(bytes, createPeer(host, port, this.socket.address.family === 6 ? 6 : 4));
    this.sent.add(packet, bytes.length);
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
    if (Msg.Type === 'rumor')
      this.unacknowledged.set(RelayedBy, [...(this.unacknowledged.get(RelayedBy) ?? []), Header]);
    for (const { Origin, Sequence, Msg: message } of extractJsonRumors({ Msg })) {
      deliver(rumor(Origin, Sequence, messageToText(message)), RelayedBy);
      deliverPrivate(Origin, Sequence, unwrapPrivateMessage(message, this.address));
    }
  }
}

/**
 * Returns whether a header has the fields needed to acknowledge and forward the packet. Throws INVALID_ADDRESS if
 * `Source` or `RelayedBy` is not a valid address.
 */
function isValidHeader({ PacketID, Source, RelayedBy, Destination }: JsonHeader): boolean {
  for (const address of [Source, RelayedBy]) parseAddress(address, 'peer');
  return typeof PacketID === 'string' && typeof Destination === 'string';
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

/** Parses JSON without losing numeric precision. Throws SyntaxError if the text is not valid JSON. */
export function parseJson(text: string): unknown {
  return parse(text, null, (digits) =>
    String(Number(digits)) === digits ? Number(digits) : new LosslessNumber(digits),
  );
}

export function formatJson(value: unknown): string {
  return stringify(value) ?? 'null';
}

/**
 * An append-only list with bounded memory use. Items are evicted in generations: when the items added since the last
 * eviction reach `GENERATION_SIZE_CHARS`, all older items are removed.
 */
export class BoundedList<T> extends Array<T> {
  static override readonly [Symbol.species] = Array;
  private characters = 0;
  private oldCount = 0;

  /**
   * Appends an item. Pass `size`, the length of the item's JSON, if it is known, to avoid serializing the item again.
   */
  add(item: T, size = formatJson(item).length): void {
    this.push(item);
    this.characters += size;
    if (this.characters < GENERATION_SIZE_CHARS) return;
    this.splice(0, this.oldCount);
    this.oldCount = this.length;
    this.characters = 0;
  }
}

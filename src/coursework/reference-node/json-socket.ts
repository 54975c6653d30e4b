// How a node of this program gossips as those of the course since 2021 do. Its core stays as it is, and speaks the packets of 2018; this stands between the core
// and its socket, and writes them as JSON, and the other way round. What has no place in those packets, as all about files, goes to `onPacket` only.
//
// | core | since 2021 |
// | --- | --- |
// | rumor with a text | `rumor` with a `chat`; a text that is a message in JSON is that message |
// | route rumor | `rumor` with `empty` |
// | private message | a `chat` for one node |
// | Status: the next id of each origin | `ack` where it answers a rumor, else `status`: the last id of each |
//
// Numbers keep their digits: they go beyond 2^53, and Go nodes refuse a packet in which one has changed.
import { randomUUID } from 'node:crypto';
import { LosslessNumber, parse, stringify } from 'lossless-json';
import { formatAddress } from '../../core/protocol/address.js';
import { type Packet, privateMessage, rumor, status, want } from '../../core/protocol/packet.js';
import { parseAddress } from '../../node/udp/addresses/address.js';
import { peerAt, type UdpPeer } from '../../node/udp/addresses/address-book.js';
import type { DatagramPath, OnDatagram, UdpSocket } from '../../node/udp/udp-socket.js';
import { decode, encode } from '../../wire/codec.js';
import {
  extractJsonRumors,
  type JsonHeader,
  type JsonMessage,
  type JsonPacket,
  parseJsonPacket,
  unwrapPrivateMessage,
} from '../../wire/json-packets.js';

/** Nodes until 2023 take 1 off at each hop. */
const MOST_HOPS = 64;
/** Characters of the packets or messages that come to a list before older ones go. */
const MOST_CHARACTERS = 25_000_000;

export class JsonSocket implements DatagramPath {
  /** `ip:port`, by which other nodes know this one. */
  readonly address: string;
  readonly received = new RecentList<JsonPacket>();
  readonly sent = new RecentList<JsonPacket>();
  /** Called with each packet, before the core. Throws anything for one that cannot be understood. */
  onPacket: (packet: JsonPacket) => void = () => {};
  private toCore: OnDatagram = () => {};
  /** Headers of packets with rumors that are not acknowledged yet, by the node that they came from. */
  private readonly unacknowledged = new Map<string, JsonHeader[]>();

  constructor(private readonly socket: UdpSocket) {
    this.address = formatAddress(socket.address);
  }

  receive(onDatagram: OnDatagram): void {
    this.toCore = onDatagram;
    this.socket.receive((bytes, host, port) => {
      try {
        const packet = parseJsonPacket(bytes, parseJson);
        if (packet === undefined || !isWhole(packet.Header)) throw new TypeError('malformed packet');
        this.received.add(packet, bytes.length);
        this.onPacket(packet);
        if (packet.Header.Destination === this.address) this.handToCore(packet);
      } catch {
        onDatagram(new Uint8Array(0), host, port); // counted there as dropped
      }
    });
  }

  /** Sends a packet of the core. */
  send(bytes: Uint8Array, to: UdpPeer): void {
    const packet = decode(bytes, 'course');
    const address = formatAddress(to);
    if (typeof packet === 'string') return;
    if (packet.kind === 'rumor') {
      const { origin: Origin, id: Sequence, text } = packet;
      this.sendMessage({ Type: 'rumor', Payload: { Rumors: [{ Origin, Sequence, Msg: messageOf(text) }] } }, address);
    }
    if (packet.kind === 'private') this.sendMessage(messageOf(packet.text), packet.destination, address);
    if (packet.kind !== 'status') return;
    const Status = Object.fromEntries(packet.want.map(({ identifier, nextId }) => [identifier, nextId - 1]));
    const headers = this.unacknowledged.get(address) ?? [];
    this.unacknowledged.delete(address);
    for (const { PacketID, Source } of headers)
      this.sendMessage({ Type: 'ack', Payload: { AckedPacketID: PacketID, Status } }, Source);
    if (headers.length === 0) this.sendMessage({ Type: 'status', Payload: Status }, address);
  }

  /** Makes a packet for a node and sends it to the next one on the way there. Throws INVALID_ADDRESS. */
  sendMessage(Msg: JsonMessage, Destination: string, nextHop = Destination): void {
    const Timestamp = BigInt(Date.now()) * 1_000_000n;
    const { address } = this;
    this.sendPacket(
      {
        Header: { PacketID: randomUUID(), Timestamp, Source: address, RelayedBy: address, Destination, TTL: MOST_HOPS },
        Msg,
      },
      nextHop,
    );
  }

  /** Throws INVALID_ADDRESS. */
  sendPacket(packet: JsonPacket, nextHop: string): void {
    const { host, port } = parseAddress(nextHop, 'peer');
    const bytes = Buffer.from(formatJson(packet));
    this.socket.send(bytes, peerAt(host, port, this.socket.address.family === 6 ? 6 : 4));
    this.sent.add(packet, bytes.length);
  }

  /** Hands it a text, or a message about rumors. A Status is that of the node that made the packet; all else comes from who passed it on: that is the way to its origin. */
  private handToCore({ Header, Msg }: JsonPacket): void {
    const { Source, RelayedBy } = Header;
    const hand = (packet: Packet, from = Source): void => {
      const { host, port } = parseAddress(from, 'peer');
      this.toCore(encode(packet, 'course'), host, port);
    };
    if (Msg.Type === 'status') hand(statusOf(Msg.Payload));
    if (Msg.Type === 'ack') hand(statusOf(Msg.Payload?.['Status']));
    const handPrivate = (origin: string, id: number, message: JsonMessage | undefined): void => {
      if (message?.Type === 'chat') hand(privateMessage(origin, id, textOf(message), this.address, 1), RelayedBy);
    };
    handPrivate(Source, 0, Msg);
    if (Msg.Type === 'rumor')
      this.unacknowledged.set(RelayedBy, [...(this.unacknowledged.get(RelayedBy) ?? []), Header]);
    for (const { Origin, Sequence, Msg: message } of extractJsonRumors({ Msg })) {
      hand(rumor(Origin, Sequence, textOf(message)), RelayedBy);
      handPrivate(Origin, Sequence, unwrapPrivateMessage(message, this.address));
    }
  }
}

/** Whether a packet can be acknowledged and passed on. Throws INVALID_ADDRESS. */
function isWhole({ PacketID, Source, RelayedBy, Destination }: JsonHeader): boolean {
  for (const address of [Source, RelayedBy]) parseAddress(address, 'peer');
  return typeof PacketID === 'string' && typeof Destination === 'string';
}

function statusOf(lastIds: unknown): Packet {
  return status(
    Object.entries((lastIds ?? {}) as Record<string, number>).map(([origin, lastId]) => want(origin, lastId + 1)),
  );
}

/** The message that a text of a rumor stands for. */
export function messageOf(text: string): JsonMessage {
  if (text === '') return { Type: 'empty', Payload: {} };
  try {
    if (text.startsWith('{"Type":')) return parseJson(text) as JsonMessage;
  } catch {
    // It only looks like one.
  }
  return { Type: 'chat', Payload: { Message: text } };
}

/** The text by which the core spreads a message. That of a chat is its own, so that people can read it in lists of messages. */
export function textOf({ Type, Payload }: JsonMessage): string {
  if (Type === 'empty') return '';
  const text = formatJson({ Type, Payload });
  const chat = Payload?.Message;
  return typeof chat === 'string' && formatJson(messageOf(chat)) === text ? chat : text;
}

/** Throws SyntaxError. */
export function parseJson(text: string): unknown {
  return parse(text, null, (digits) =>
    String(Number(digits)) === digits ? Number(digits) : new LosslessNumber(digits),
  );
}

export function formatJson(value: unknown): string {
  return stringify(value) ?? 'null';
}

/** Packets or messages, the newest ones last: as many as reach a bound, and those after them. */
export class RecentList<T> extends Array<T> {
  static override readonly [Symbol.species] = Array;
  private characters = 0;
  private oldCount = 0;

  /** `size`: of its JSON, where that is known. */
  add(item: T, size = formatJson(item).length): void {
    this.push(item);
    this.characters += size;
    if (this.characters < MOST_CHARACTERS) return;
    this.splice(0, this.oldCount);
    this.oldCount = this.length;
    this.characters = 0;
  }
}

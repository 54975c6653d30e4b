// A node as the course asks for since 2021 (docs/course-since-2021.md): packets for one node go along a table of next hops, rumors by the core of this program, and
// every message that is for this node is processed once. What is for files goes to `JsonFiles`.

import { BUILT_IN_STRATEGIES } from '../../core/dissemination/built-in-strategies.js';
import { Mongering } from '../../core/dissemination/mongering.js';
import { formatAddress } from '../../core/protocol/address.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { openUdpNode } from '../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../node/udp/udp-node.js';
import {
  type JsonMessage,
  type JsonPacket,
  type PrivatePayload,
  unwrapPrivateMessage,
} from '../../wire/json-packets.js';
import { type FileOptions, JsonFiles } from './json-files.js';
import { formatJson, JsonSocket, messageOf, RecentList, textOf } from './json-socket.js';

/** Named as the flags of the course's program. Times in ms; 0: never. */
export interface JsonNodeOptions extends FileOptions {
  readonly nodeaddr: string;
  readonly antientropy: number;
  readonly heartbeat: number;
  readonly acktimeout: number;
  readonly continuemongering: number;
}

/** With these the core answers as nodes of the course do. They have no window: with a small one, texts would wait for a neighbor that is gone. */
const PLAIN = {
  extensions: 0,
  sendWindow: 64,
  idRecoveryTimeout: 0,
  minStatusReplyInterval: 0,
  amplificationLimit: 0,
  startupStatusPeers: 0,
};
/** The longest wait of the core, ms. */
const LONGEST_WAIT = 3_600_000;

/** The types that the course's tests know: any other one in a list of messages would end them. */
const LISTED = /^(chat|rumor|status|ack|empty|private|datarequest|datareply|searchrequest|searchreply)$/;

export class JsonNode {
  readonly files: JsonFiles;
  readonly processed = new RecentList<JsonMessage>();
  /** Called with each packet as its message is processed. */
  readonly watchers = new Set<(packet: JsonPacket) => void>();
  /** The next hop by destination. A neighbor is its own. */
  readonly routes = new Map<string, string>();
  /** `ip:port`, which is also its name. */
  readonly address: string;

  private constructor(
    /** The node of this program that spreads the rumors. */
    readonly core: UdpNode,
    readonly socket: JsonSocket,
    options: JsonNodeOptions,
  ) {
    this.address = socket.address;
    this.routes.set(this.address, this.address);
    this.files = new JsonFiles(this, options);
    socket.onPacket = (packet) =>
      packet.Header.Destination === this.address ? this.process(packet) : this.relay(packet);
    core.onEvent(new Set(['client', 'rumor', 'released']), (event) => {
      if (event.kind === 'client' && event.destination === undefined) this.processText(event.text, this.address);
      if (event.kind === 'released' || (event.kind === 'rumor' && event.isNew))
        this.accept(event.rumor, formatAddress(event.from));
    });
    if (options.heartbeat === 0) return;
    this.announce();
    const heartbeat = setInterval(() => this.announce(), options.heartbeat);
    core.closing.addEventListener('abort', () => clearInterval(heartbeat), { once: true });
  }

  /** Throws INVALID_ADDRESS, INVALID_SETTING and DISK_FAILED. */
  static async open(options: JsonNodeOptions): Promise<JsonNode> {
    let socket: JsonSocket | undefined;
    const core = await openUdpNode({
      gossipAddress: options.nodeaddr,
      isNamedByAddress: true,
      strategy: { ...BUILT_IN_STRATEGIES.mongering, create: (parts) => new Mongering(parts, undefined, true) },
      settings: {
        ...PLAIN,
        antiEntropy: Math.min(options.antientropy, LONGEST_WAIT),
        ackTimeout: Math.min(options.acktimeout || LONGEST_WAIT, LONGEST_WAIT),
        coin: options.continuemongering,
      },
      wrapSocket: (udp) => (socket = new JsonSocket(udp)),
    });
    return new JsonNode(core, socket as unknown as JsonSocket, options);
  }

  get neighbors(): readonly string[] {
    return [...this.routes.keys()].filter((node) => this.routes.get(node) === node && node !== this.address);
  }

  /** Throws INVALID_ADDRESS. */
  async addPeers(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) if (address !== this.address) await this.setRoute(address, address);
  }

  /** An empty next hop removes the entry. Throws INVALID_ADDRESS. */
  async setRoute(destination: string, nextHop: string): Promise<void> {
    const peer = await this.core.resolve(destination);
    if (nextHop === '') this.routes.delete(destination);
    else this.routes.set(destination, nextHop);
    this.core.command((node) => (destination === nextHop ? void node.addPeer(peer) : void node.removePeer(peer)));
  }

  /** `nextHop`: that of the table, unless told otherwise. Throws NO_ROUTE, CLOSED. */
  unicast(destination: string, message: JsonMessage, nextHop = this.routes.get(destination)): void {
    this.core.closing.throwIfAborted();
    if (nextHop === undefined)
      throw new PeersterError(
        'NO_ROUTE',
        `no route to ${destination}: it is not a peer, and no rumor from it has been received yet`,
      );
    this.socket.sendMessage(message, destination, nextHop);
  }

  /** Makes a message the next rumor of this node. Throws INVALID_REQUEST, TEXT_TOO_LONG, CLOSED. */
  broadcast(message: JsonMessage): void {
    const { Recipients, Msg } = (message.Payload ?? {}) as Partial<PrivatePayload>;
    const isWhole = message.Type !== 'private' || (typeof Recipients === 'object' && typeof Msg?.Type === 'string');
    if (typeof message.Type !== 'string' || !isWhole)
      throw invalidRequest(
        'invalid message: expected an object such as {"Type":"chat","Payload":{"Message":"hi"}}; a private message requires Recipients and Msg in its payload',
      );
    if (message.Type === 'empty') return this.announce();
    this.core.command((node) => node.publish(textOf(message)));
  }

  async close(): Promise<void> {
    this.core.close();
    await this.core.closed;
  }

  private announce(): void {
    this.core.command((node) => node.issueRoute());
    this.processText('', this.address);
  }

  private relay({ Header, Msg }: JsonPacket): void {
    const nextHop = this.routes.get(Header.Destination);
    // 0 ends the way of a packet that was relayed. Many nodes begin with it, from which Go counts down to 2^64 - 1.
    const left = Header.TTL === undefined ? undefined : BigInt(formatJson(Header.TTL));
    if (nextHop === undefined || (left === 0n && Header.RelayedBy !== Header.Source)) return;
    const TTL = left === undefined ? {} : { TTL: BigInt.asUintN(64, left - 1n) };
    this.socket.sendPacket({ Header: { ...Header, ...TTL, RelayedBy: this.address }, Msg }, nextHop);
  }

  /** A rumor that was the next one of its origin. */
  private accept({ origin, text }: { readonly origin: string; readonly text: string }, from: string): void {
    if (origin === this.address) return;
    if (this.routes.get(origin) !== origin) this.routes.set(origin, from);
    try {
      this.processText(text, origin);
    } catch {
      // It cannot be understood, and is passed on all the same.
    }
  }

  /** Processes the message of a rumor. */
  private processText(text: string, source: string): void {
    const Header = { PacketID: '', Timestamp: 0, Source: source, RelayedBy: source, Destination: this.address };
    this.process({ Header, Msg: messageOf(text) });
  }

  /** Processes a message, and what is inside of a private one for this node. */
  private process(packet: JsonPacket): void {
    const { Header, Msg } = packet;
    if (LISTED.test(Msg.Type)) this.processed.add(Msg);
    for (const watcher of this.watchers) watcher(packet);
    this.files.process(packet);
    const inner = unwrapPrivateMessage(Msg, this.address);
    if (inner !== undefined) this.process({ Header, Msg: inner });
  }
}

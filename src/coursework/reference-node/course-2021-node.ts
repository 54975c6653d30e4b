// The reference node for the protocol that the EPFL course has used since 2021. See docs/guides/epfl-course-2021.md.
//
// Peerster's core disseminates the rumors, and `JsonSocketAdapter` translates the core's packets to and from the
// course's JSON format. This file adds what the core does not cover: a routing table for unicast packets, heartbeats,
// and the processing of each message that is addressed to this node. `DataSharingService` handles the file-sharing
// messages.

import { BUILT_IN_STRATEGIES } from '../../core/dissemination/built-in-strategies.js';
import { Mongering } from '../../core/dissemination/mongering.js';
import { formatAddress } from '../../core/protocol/address.js';
import { textOf } from '../../core/protocol/content.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { withBackpressure } from '../../node/control/backpressure.js';
import type { DiagnosticReporter } from '../../node/logging/logger.js';
import { openUdpNode } from '../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../node/udp/udp-node.js';
import { MAX_TIMER_DELAY_MS } from '../../system/system-clock.js';
import {
  type JsonMessage,
  type JsonPacket,
  type PrivatePayload,
  unwrapPrivateMessage,
} from '../../wire/json-packets.js';
import { type DataSharingOptions, DataSharingService } from './data-sharing.js';
import { BoundedList, formatJson, JsonSocketAdapter, messageToText, textToMessage } from './json-socket.js';
import { COURSE_LIMITS, LimitReporter, RecentIds, WorkBudget } from './limits.js';

/**
 * Options for `Course2021Node`. The property names match the command-line flags of the EPFL course's node. Durations
 * are in milliseconds, and 0 disables the corresponding timer.
 */
export interface Course2021NodeOptions extends DataSharingOptions {
  readonly nodeaddr: string;
  readonly antientropy: number;
  readonly heartbeat: number;
  readonly acktimeout: number;
  readonly continuemongering: number;
  /** Called with diagnostics that are not part of the course's output, such as warnings that a limit was reached. */
  readonly onDiagnostic?: DiagnosticReporter | undefined;
}

/**
 * Settings that make the core behave like a node of the EPFL course. The send window is large because those nodes have
 * no flow control, and a small window would stall messages behind an unreachable neighbor. `AddressValidator`
 * replaces the core's amplification limit.
 */
const COURSE_SETTINGS = {
  extensions: false,
  sendWindow: 64,
  idRecoveryTimeout: 0,
  minStatusReplyInterval: 0,
  amplificationLimit: 0,
  startupStatusPeers: 0,
};
/** Maximum timer duration that the core accepts, in milliseconds. */
const MAX_TIMER_MS = 3_600_000;
/** Time for which the node counts how often it has relayed a packet, in milliseconds. */
const RELAY_WINDOW_MS = 5_000;

/**
 * Matches the message types that the course's tests recognize. The tests abort if a node reports that it has processed
 * a message of any other type.
 */
const KNOWN_MESSAGE_TYPES = /^(chat|rumor|status|ack|empty|private|datarequest|datareply|searchrequest|searchreply)$/;

/** A node that implements the JSON protocol that the EPFL course has used since 2021. */
export class Course2021Node {
  readonly files: DataSharingService;
  readonly processed: BoundedList<JsonMessage>;
  /** Callbacks that receive each packet when its message is processed. */
  readonly watchers = new Set<(packet: JsonPacket) => void>();
  /** Routing table, which maps each destination to its next hop. A neighbor is its own next hop. */
  readonly routes = new Map<string, string>();
  /** The node's address as `ip:port`, which also serves as its name. */
  readonly address: string;
  private readonly relayed = new RecentIds(RELAY_WINDOW_MS);
  private readonly rumorRequests = new WorkBudget(COURSE_LIMITS.rumorRequestsPerSecond);

  private constructor(
    /** The embedded Peerster node that disseminates rumors. */
    readonly core: UdpNode,
    readonly socket: JsonSocketAdapter,
    readonly limits: LimitReporter,
    options: Course2021NodeOptions,
  ) {
    this.address = socket.address;
    this.processed = new BoundedList(limits);
    this.routes.set(this.address, this.address);
    this.files = new DataSharingService(this, options);
    socket.onPacket = (packet) =>
      packet.Header.Destination === this.address ? this.process(packet) : this.relay(packet);
    core.onEvent(new Set(['client', 'rumor', 'released', 'dropped']), (event) => {
      if (event.kind === 'dropped' && event.reason === 'origins-full')
        limits.reached(event.reason, 'the table of origins is full; dropped a rumor from a new origin');
      if (event.kind === 'dropped' && event.reason === 'out-of-window')
        limits.reached(event.reason, 'dropped a rumor whose sequence number is too far ahead');
      if (event.kind === 'client' && event.destination === undefined) this.processText(textOf(event), this.address);
      if (event.kind === 'released' || (event.kind === 'rumor' && event.isNew))
        this.accept({ origin: event.rumor.origin, text: textOf(event.rumor) }, formatAddress(event.from));
    });
    if (options.heartbeat === 0) return;
    this.sendHeartbeat();
    const heartbeat = setInterval(() => this.sendHeartbeat(), Math.min(options.heartbeat, MAX_TIMER_DELAY_MS));
    core.closing.addEventListener('abort', () => clearInterval(heartbeat), { once: true });
  }

  /**
   * Starts a node that listens on `options.nodeaddr`.
   *
   * @throws PeersterError with code INVALID_ADDRESS, INVALID_SETTING or DISK_FAILED.
   */
  static async open(options: Course2021NodeOptions): Promise<Course2021Node> {
    let socket: JsonSocketAdapter | undefined;
    const limits = new LimitReporter(options.onDiagnostic ?? (() => {}));
    const core = await openUdpNode({
      onDiagnostic: options.onDiagnostic,
      gossipAddress: options.nodeaddr,
      isNamedByAddress: true,
      course: true,
      strategy: { ...BUILT_IN_STRATEGIES.mongering, create: (parts) => new Mongering(parts, { isPersistent: true }) },
      settings: {
        ...COURSE_SETTINGS,
        antiEntropy: Math.min(options.antientropy, MAX_TIMER_MS),
        ackTimeout: Math.min(options.acktimeout || MAX_TIMER_MS, MAX_TIMER_MS),
        coin: options.continuemongering,
      },
      wrapSocket: (udp) => (socket = new JsonSocketAdapter(udp, limits)),
    });
    return new Course2021Node(core, socket as unknown as JsonSocketAdapter, limits, options);
  }

  get neighbors(): readonly string[] {
    return [...this.routes.keys()].filter((node) => this.routes.get(node) === node && node !== this.address);
  }

  /**
   * Adds the given addresses as neighbors, ignoring the node's own address. Throws INVALID_ADDRESS if an address is
   * invalid.
   */
  async addPeers(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) if (address !== this.address) await this.setRoute(address, address);
  }

  /**
   * Sets the next hop for a destination. An empty `nextHop` removes the route. Throws INVALID_ADDRESS if the
   * destination or the next hop is invalid.
   */
  async setRoute(destination: string, nextHop: string): Promise<void> {
    const peer = await this.core.resolve(destination);
    if (nextHop !== '') this.socket.validator.trust(nextHop);
    // If a neighbor is given by host name, the core sends to its resolved address. Trust that address too, or the
    // amplification limit would apply to the neighbor.
    if (nextHop === destination) this.socket.validator.trust(formatAddress(peer));
    if (nextHop === '') this.routes.delete(destination);
    else this.routes.set(destination, nextHop);
    this.core.command((node) => (destination === nextHop ? void node.addPeer(peer) : void node.removePeer(peer)));
  }

  /**
   * Sends a message to one node.
   *
   * @param nextHop Neighbor to send the packet to. Defaults to the routing table's entry for `destination`.
   * @throws PeersterError with code NO_ROUTE if there is no next hop, or CLOSED if the node has stopped.
   */
  unicast(destination: string, message: JsonMessage, nextHop = this.routes.get(destination)): void {
    this.core.closing.throwIfAborted();
    if (nextHop === undefined)
      throw new PeersterError(
        'NO_ROUTE',
        `no route to ${destination}: it is not a peer, and no rumor from it has been received yet`,
      );
    this.socket.sendMessage(message, destination, nextHop);
  }

  /**
   * Publishes a message as this node's next rumor. Waits while too many earlier rumors have reached no neighbor.
   *
   * @throws PeersterError with code INVALID_REQUEST, TEXT_TOO_LONG or CLOSED.
   */
  async broadcast(message: JsonMessage): Promise<void> {
    const { Recipients, Msg } = (message.Payload ?? {}) as Partial<PrivatePayload>;
    const isValidPayload =
      message.Type !== 'private' || (typeof Recipients === 'object' && typeof Msg?.Type === 'string');
    if (typeof message.Type !== 'string' || !isValidPayload)
      throw invalidRequest(
        'invalid message: expected an object such as {"Type":"chat","Payload":{"Message":"hi"}}; a private message requires Recipients and Msg in its payload',
      );
    if (message.Type === 'empty') return this.sendHeartbeat();
    const text = messageToText(message);
    await withBackpressure(this.core, () => this.core.command((node) => node.publish(text)));
  }

  async close(): Promise<void> {
    this.core.close();
    await this.core.closed;
  }

  private sendHeartbeat(): void {
    this.core.command((node) => node.issueRoute());
    this.processText('', this.address);
  }

  private relay({ Header, Msg }: JsonPacket): void {
    const nextHop = this.routes.get(Header.Destination);
    // Drop a packet with TTL 0 only if it has already been relayed. Many nodes create packets with TTL 0 and expect
    // them to be forwarded, because decrementing an unsigned 0 in Go wraps around to 2^64 - 1.
    const left = Header.TTL === undefined ? undefined : BigInt(formatJson(Header.TTL));
    if (nextHop === undefined || (left === 0n && Header.RelayedBy !== Header.Source)) return;
    // The TTL cannot stop a routing loop, because the sender chooses it and nodes have ignored it since 2023.
    const count = this.relayed.add(Header.PacketID);
    if (count === undefined) return this.limits.reached('recentIds', 'relaying too many packets; dropped a packet');
    if (count > COURSE_LIMITS.relaysPerPacket)
      return this.limits.reached('relaysPerPacket', 'dropped a packet that is in a routing loop');
    const TTL = left === undefined ? {} : { TTL: BigInt.asUintN(64, left - 1n) };
    this.socket.sendPacket({ Header: { ...Header, ...TTL, RelayedBy: this.address }, Msg }, nextHop);
  }

  /** Updates the route to the origin of a new, in-order rumor and processes the rumor's message. */
  private accept({ origin, text }: { readonly origin: string; readonly text: string }, from: string): void {
    if (origin === this.address) return;
    if (this.routes.get(origin) !== origin) this.routes.set(origin, from);
    this.processText(text, origin);
  }

  /** Converts a rumor's payload to a message and processes the message as if `source` had sent it directly. */
  private processText(text: string, source: string): void {
    const Header = { PacketID: '', Timestamp: 0, Source: source, RelayedBy: source, Destination: this.address };
    try {
      this.process({ Header, Msg: textToMessage(text) }, source !== this.address);
    } catch {
      // Ignore a malformed message, because an error would interrupt the core while it publishes or forwards the rumor.
    }
  }

  /**
   * Processes a packet's message. If the message is a private message for this node, the wrapped message is processed
   * too.
   */
  private process(packet: JsonPacket, isRemoteRumor = false): void {
    const { Header, Msg } = packet;
    if (KNOWN_MESSAGE_TYPES.test(Msg.Type)) this.processed.add(Msg);
    for (const watcher of this.watchers) watcher(packet);
    const isRumorRequest = isRemoteRumor && (Msg.Type === 'datarequest' || Msg.Type === 'searchrequest');
    if (isRumorRequest && !this.rumorRequests.trySpend(1))
      return this.limits.reached('rumorRequestsPerSecond', 'too many rumors contain requests; ignored a request');
    this.files.process(packet);
    const inner = unwrapPrivateMessage(Msg, this.address);
    if (inner !== undefined) this.process({ Header, Msg: inner }, isRemoteRumor);
  }
}

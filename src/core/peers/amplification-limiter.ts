// Address validation and the anti-amplification limit, modeled on QUIC (RFC 9000, section 8). See P7 and P8 in
// docs/reference/protocol.md.
//
// An attacker can spoof a victim's address to direct a node's replies at the victim. An unvalidated peer therefore
// receives at most `amplificationLimit` times the bytes that it has sent. The peer becomes validated by acknowledging a
// rumor or by echoing a challenge. An empty Status earns enough budget for a short rumor, or for a Status that lists
// one origin that the peer is missing. The peer replies to that Status too, which earns more budget.
//
// There are two exceptions, each with a rate limit that all unvalidated peers share. A file block may be sent in reply
// to a request, because a peer that only downloads never acknowledges a rumor. A small greeting may be sent to an
// address that a custom strategy connects to.
//
// A new kind of packet needs a case in the amplification tests in test/simulation/hostile.

import type { Context, Peer } from '../protocol/context.js';
import { FRAGMENT_DATA_BYTES, IP_UDP_HEADER_BYTES, LIMITS, SAFE_PACKET_BYTES } from '../protocol/limits.js';
import {
  Capability,
  isRumor,
  isStatusPacket,
  MIN_CHALLENGE,
  type Packet,
  type Rumor,
  type Status,
  type StatusContent,
  statusOf,
  withoutIntroduction,
} from '../protocol/packet.js';
import { NO_PEER } from '../protocol/peer.js';
import type { SecureRandom } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import { RateLimiter } from './rate-limiter.js';

/** The send budget and validation state of one unvalidated peer. */
interface PeerBudget {
  /** Remaining send budget, in bytes, including IP and UDP headers. */
  bytes: number;
  /** Time of the last datagram from the peer, in milliseconds. */
  heardAt: number;
  /** Number of Statuses sent to the peer that it has not answered yet. */
  unansweredStatuses: number;
  /** Whether a rumor has been sent to the peer since its last datagram. Every node must acknowledge a rumor. */
  awaitsAck: boolean;
  /**
   * Number of file blocks that may still be sent to the peer in excess of its budget. Each datagram that requests a
   * block allows one more.
   */
  requests: number;
  /**
   * The peer's first Status, if it is small. Once the peer has proved its address, this node sends the rumors that were
   * missing from this Status.
   *
   * A later Status would not do. A peer that has lost its log may reuse an ID in the meantime, which would hide that it
   * is missing the old message with that ID.
   */
  status: Status | undefined;
  /** The last rumors sent to the peer. Several are stored because more may be sent before the first is acknowledged. */
  readonly rumors: Rumor[];
  /** The random number that the peer must echo to prove its address, or 0 if none has been chosen yet. */
  challenge: number;
  /** Time at which the last challenge was sent, in milliseconds, or -Infinity if none was sent. */
  challengedAt: number;
}

/** Tracks a node's unvalidated peers and limits the traffic that is sent to them. */
export class AmplificationLimiter {
  private readonly budgets = new Map<Peer, PeerBudget>();
  private readonly blocks = new RateLimiter(
    LIMITS.unvalidatedBlockRate,
    LIMITS.unvalidatedBlockRate * BLOCK_BURST_SECONDS,
  );
  private readonly greetings = new RateLimiter(LIMITS.unvalidatedGreetingRate, LIMITS.unvalidatedGreetingRate);
  private random: SecureRandom | undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly peers: { hasCapability(peer: Peer, capability: number): boolean },
  ) {}

  has(peer: Peer): boolean {
    return this.budgets.has(peer);
  }

  add(peer: Peer): void {
    this.budgets.set(peer, {
      bytes: 0,
      heardAt: 0,
      unansweredStatuses: 0,
      awaitsAck: false,
      requests: 0,
      status: undefined,
      rumors: [],
      challenge: 0,
      challengedAt: Number.NEGATIVE_INFINITY,
    });
  }

  /**
   * Allows one small datagram (a greeting) to an unvalidated peer, even if the peer has not sent anything. All
   * greetings share one rate limit, so an attacker cannot multiply the traffic by advertising many addresses of the
   * same victim.
   */
  allowGreeting(peer: Peer): void {
    const budget = this.budgets.get(peer);
    if (budget === undefined || budget.bytes >= GREETING_BYTES || !this.greetings.tryAcquire(NO_PEER, this.context.now))
      return;
    budget.bytes = GREETING_BYTES;
  }

  get count(): number {
    return this.budgets.size;
  }

  /** Stops tracking a peer that was validated or removed. Returns whether the peer was unvalidated. */
  delete(peer: Peer): boolean {
    return this.budgets.delete(peer);
  }

  /**
   * Credits a received packet to the sender's budget. `bytes` is the size of the datagram, or 0 for all but the first
   * packet of a datagram.
   */
  onPacket(packet: Packet, bytes: number, from: Peer): void {
    const budget = this.budgets.get(from);
    if (budget === undefined || bytes === 0) return;
    budget.bytes = Math.min(
      budget.bytes + this.settings.amplificationLimit * (bytes + IP_UDP_HEADER_BYTES),
      LIMITS.datagramBytes + IP_UDP_HEADER_BYTES,
    );
    const isAnswer = isStatusPacket(packet) && this.context.now - budget.heardAt < this.settings.ackTimeout;
    budget.unansweredStatuses = isAnswer ? Math.max(0, budget.unansweredStatuses - 1) : 0;
    budget.heardAt = this.context.now;
    budget.awaitsAck = false;
    if (packet.kind === 'dataRequest') budget.requests++;
    if (!isStatusPacket(packet) || bytes > MAX_DEFERRED_STATUS_BYTES) return;
    const { kind } = withoutIntroduction(packet);
    if (kind !== 'challengeResponse' && kind !== 'pollReply' && kind !== 'routeRumorAck')
      budget.status ??= statusOf(packet);
  }

  /**
   * Checks whether `response` echoes the challenge that was sent to the peer. If so, lifts the amplification limit and
   * returns the peer's first Status, whose reply was deferred. Otherwise returns undefined.
   */
  releaseDeferredStatus(response: number, from: Peer): Status | undefined {
    const budget = this.budgets.get(from);
    if (budget === undefined || response !== budget.challenge) return undefined;
    budget.bytes = Number.POSITIVE_INFINITY;
    return budget.status;
  }

  /**
   * Returns whether the peer's amplification budget will be large enough for a packet after the peer has replied to all
   * outstanding Statuses.
   */
  willAfford(packet: Packet, peer: Peer): boolean {
    const budget = this.budgets.get(peer);
    if (budget === undefined) return true;
    const answers =
      budget.unansweredStatuses * this.settings.amplificationLimit * (MIN_REPLY_BYTES + IP_UDP_HEADER_BYTES);
    return budget.bytes + answers >= this.costOf(packet, peer);
  }

  /** Returns an upper bound on the bytes that a packet takes on the network, with the headers of all its datagrams. */
  private costOf(packet: Packet, to: Peer): number {
    const bytes = this.context.outbox.sizeOf(packet);
    if (bytes <= SAFE_PACKET_BYTES || !this.peers.hasCapability(to, Capability.fragments))
      return bytes + IP_UDP_HEADER_BYTES;
    return bytes + Math.ceil(bytes / FRAGMENT_DATA_BYTES) * (MAX_FRAGMENT_HEADER_BYTES + IP_UDP_HEADER_BYTES);
  }

  /** Returns the maximum size of the next datagram to a peer, in bytes. The result is Infinity for a validated peer. */
  sendBudgetFor(peer: Peer): number {
    const budget = this.budgets.get(peer);
    return budget === undefined ? Number.POSITIVE_INFINITY : Math.max(0, budget.bytes - IP_UDP_HEADER_BYTES);
  }

  /**
   * Returns whether the peer may be chosen as a gossip target. An unvalidated peer is skipped until it has acknowledged
   * the previous rumor. Otherwise, one large spoofed datagram could divert many rumors to a fake peer and delay their
   * delivery to real peers.
   */
  isWorthTrying(peer: Peer): boolean {
    return this.budgets.get(peer)?.awaitsAck !== true && this.sendBudgetFor(peer) >= MAX_STATUS_PING_BYTES;
  }

  /**
   * Deducts a packet from the recipient's budget. Returns false if the budget is too low, in which case the packet must
   * not be sent.
   */
  charge(packet: Packet, to: Peer): boolean {
    const budget = this.budgets.get(to);
    if (budget === undefined) return true;
    const bytes = this.costOf(packet, to);
    if (bytes <= budget.bytes) budget.bytes -= bytes;
    else if (!this.isRequestedBlock(packet, budget)) return false;
    budget.awaitsAck ||= isRumor(packet);
    if (isRumor(packet) && budget.rumors.push(packet) > MAX_TRACKED_RUMORS) budget.rumors.shift();
    if (isStatusPacket(packet)) budget.unansweredStatuses++;
    if (packet.kind === 'challenge' || packet.kind === 'poll') budget.challengedAt = this.context.now;
    return true;
  }

  /**
   * Returns whether a packet is a file block that the peer requested, which may be sent in excess of the budget. If so,
   * marks one request as answered.
   */
  private isRequestedBlock(packet: Packet, budget: PeerBudget): boolean {
    if (packet.kind !== 'dataReply' || packet.more.length > 0 || budget.requests === 0) return false;
    if (!this.blocks.tryAcquire(NO_PEER, this.context.now)) return false;
    budget.requests--;
    return true;
  }

  /**
   * Returns the nonzero challenge to send to a peer. The value is the same on every attempt, so that a late response
   * still counts. Returns undefined if the peer is validated or was challenged less than `ackTimeout` ago.
   */
  challengeFor(peer: Peer): number | undefined {
    const { now } = this.context;
    const budget = this.budgets.get(peer);
    if (budget === undefined || now - budget.challengedAt < this.settings.ackTimeout) return undefined;
    this.random ??= this.context.secureRandom('challenges');
    if (budget.challenge === 0) budget.challenge = Math.max(MIN_CHALLENGE, 1 + this.random.below(MAX_CHALLENGE));
    return budget.challenge;
  }

  /**
   * Returns whether a Status proves that the peer receives packets at its address. The Status must echo the challenge
   * or acknowledge a recently sent rumor. The acknowledged ID must match exactly, because an attacker who cannot see
   * the packets could otherwise just report a very high ID. An attacker can still guess the ID of a rumor that it has
   * requested. See docs/concepts/threat-model.md.
   */
  isAcknowledgedBy(packet: StatusContent, from: Peer): boolean {
    const budget = this.budgets.get(from);
    if (budget === undefined) return false;
    const { rumors, challenge } = budget;
    if (packet.kind === 'challengeResponse') return packet.response === challenge;
    if (packet.kind === 'pollReply') return false;
    if (packet.kind === 'routeRumorAck')
      return rumors.some(({ origin, kind }) => packet.origin === origin && kind === 'routeRumor');
    const { want } = statusOf(packet);
    return rumors.some(({ origin, id }) =>
      want.some(({ identifier, nextId }) => identifier === origin && nextId === id + 1),
    );
  }
}

/**
 * Maximum size of a Status ping (a Status that lists one origin), in bytes. At this size, even the smallest reply adds
 * more to the amplification budget than the ping used.
 */
export const MAX_STATUS_PING_BYTES = 44;

/** Maximum size of the first datagram to an address that was learned from another node, in bytes, including headers. */
const GREETING_BYTES = 100;

/** Maximum size of a fragment's datagram without its data, in bytes, including an envelope. */
const MAX_FRAGMENT_HEADER_BYTES = 60;

/** Size of the smallest possible reply, which is an empty Status, in bytes. */
const MIN_REPLY_BYTES = 2;

/**
 * Maximum size of a Status that is stored until validation, in bytes. A datagram of this size is not fragmented on
 * common links.
 */
const MAX_DEFERRED_STATUS_BYTES = 1_200;

/** Number of recently sent rumors whose acknowledgment can validate a peer. */
const MAX_TRACKED_RUMORS = 8;

/** Burst size of the block rate limit, in seconds. At `unvalidatedBlockRate`, one burst covers a 2 MiB file. */
const BLOCK_BURST_SECONDS = 4;

/** Maximum challenge value, which is the largest unsigned 32-bit integer. */
const MAX_CHALLENGE = 2 ** 32 - 1;

import type { Context, Peer } from '../protocol/context.js';
import { HEADER_BYTES, LIMITS } from '../protocol/limits.js';
import type { Packet, Rumor, Status } from '../protocol/packet.js';
import { NO_PEER } from '../protocol/peer.js';
import type { Random } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import { RateLimiter } from './rate-limiter.js';

/** What one stranger may still be sent, and what it can acknowledge. */
interface Allowance {
  /** That its datagrams have paid for, headers included. */
  bytes: number;
  /** Ms at which its last datagram came. */
  heardAt: number;
  /** Statuses sent to it since then, or before, that it has not answered. */
  questions: number;
  /** Whether it was sent a rumor since then, which every node answers. */
  owesAnswer: boolean;
  /** Blocks that it has asked for, each in a datagram, and that have not gone beyond these bytes. */
  requests: number;
  /**
   * The first one that came, if it is small: it is answered once the stranger is validated. A node that has lost its memory may have used an id again since, and
   * must hear of the text that others have there.
   */
  status: Status | undefined;
  /** The last rumors that were sent to it: others may have left before the first is acknowledged. */
  readonly rumors: Rumor[];
  /** The number that it was asked to send back, and the ms at which it was asked last; 0 and −∞ before that. */
  challenge: number;
  askedAt: number;
}

/**
 * The peers whose addresses are not validated: learned ones that have acknowledged nothing yet. Anybody can write another's address into a
 * datagram, and the answers then hit that one. So a stranger gets at most `amplificationLimit` times the bytes that came from it (the anti-amplification limit
 * of QUIC: RFC 9000, section 8). An empty Status pays for a short rumor, which it acknowledges, or for a Status with one origin that it lacks. It answers that
 * one too, which pays for more.
 *
 * One thing goes beyond that: the block that a request names. A peer that only downloads acknowledges nothing. All strangers together have a limit of these.
 */
export class Strangers {
  private readonly allowances = new Map<Peer, Allowance>();
  private readonly blocks = new RateLimiter(LIMITS.unvalidatedBlockRate, LIMITS.unvalidatedBlockRate * BURST);
  private readonly greetings = new RateLimiter(LIMITS.unvalidatedGreetingRate, LIMITS.unvalidatedGreetingRate);
  private random: Random | undefined = undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
  ) {}

  has(peer: Peer): boolean {
    return this.allowances.has(peer);
  }

  add(peer: Peer): void {
    this.allowances.set(peer, {
      bytes: 0,
      heardAt: 0,
      questions: 0,
      owesAnswer: false,
      requests: 0,
      status: undefined,
      rumors: [],
      challenge: 0,
      askedAt: Number.NEGATIVE_INFINITY,
    });
  }

  /**
   * Somebody has told of a stranger, which so can be sent a small datagram though none has come from it. Whoever tells of one victim under many addresses
   * gets no more than all greetings of a second.
   */
  allowGreeting(peer: Peer): void {
    const allowance = this.allowances.get(peer);
    if (
      allowance === undefined ||
      allowance.bytes >= GREETING_BYTES ||
      !this.greetings.tryAcquire(NO_PEER, this.context.now)
    )
      return;
    allowance.bytes = GREETING_BYTES;
  }

  get count(): number {
    return this.allowances.size;
  }

  /** It is validated, or a peer no longer. Returns whether it was a stranger. */
  delete(peer: Peer): boolean {
    return this.allowances.delete(peer);
  }

  /** A packet came from a peer. `bytes`: of its datagram; 0 where another packet of that has come before. */
  onHeard(packet: Packet, bytes: number, from: Peer): void {
    const allowance = this.allowances.get(from);
    if (allowance === undefined || bytes === 0) return;
    allowance.bytes = Math.min(
      allowance.bytes + this.settings.amplificationLimit * (bytes + HEADER_BYTES),
      LIMITS.datagramBytes + HEADER_BYTES,
    );
    const isAnswer = packet.kind === 'status' && this.context.now - allowance.heardAt < this.settings.ackTimeout;
    allowance.questions = isAnswer ? Math.max(0, allowance.questions - 1) : 0;
    allowance.heardAt = this.context.now;
    allowance.owesAnswer = false;
    if (packet.kind === 'dataRequest') allowance.requests++;
    if (packet.kind === 'status' && packet.response === undefined && bytes <= SMALL_STATUS_BYTES)
      allowance.status ??= packet;
  }

  /** If a Status answers the question for its address, nothing limits a stranger any more, and its first Status is returned. */
  openBy(answer: Status, from: Peer): Status | undefined {
    const allowance = this.allowances.get(from);
    if (allowance === undefined || answer.response === undefined || !this.isAcknowledgedBy(answer, from))
      return undefined;
    allowance.bytes = Number.POSITIVE_INFINITY;
    return allowance.status;
  }

  /** Whether a stranger will have paid for a packet once it has answered all that it was asked. */
  willPayFor(packet: Packet, peer: Peer): boolean {
    const allowance = this.allowances.get(peer);
    if (allowance === undefined) return true;
    const answers = allowance.questions * this.settings.amplificationLimit * (LEAST_ANSWER_BYTES + HEADER_BYTES);
    return allowance.bytes + answers >= this.context.outbox.sizeOf(packet) + HEADER_BYTES;
  }

  /** Bytes that the next datagram to a peer may have; Infinity for one that is no stranger. */
  roomFor(peer: Peer): number {
    const allowance = this.allowances.get(peer);
    return allowance === undefined ? Number.POSITIVE_INFINITY : Math.max(0, allowance.bytes - HEADER_BYTES);
  }

  /** Whether a peer may be sent something unasked. Not while it leaves a rumor unanswered, or one large datagram would make many texts late for others. */
  isWorthTrying(peer: Peer): boolean {
    return this.allowances.get(peer)?.owesAnswer !== true && this.roomFor(peer) >= QUESTION_BYTES;
  }

  /** Takes what a packet costs from the allowance of its receiver. Returns false where that is too little: the packet must not go then. */
  charge(packet: Packet, to: Peer): boolean {
    const allowance = this.allowances.get(to);
    if (allowance === undefined) return true;
    const bytes = this.context.outbox.sizeOf(packet) + HEADER_BYTES;
    if (bytes <= allowance.bytes) allowance.bytes -= bytes;
    else if (!this.isAskedBlock(packet, allowance)) return false;
    allowance.owesAnswer ||= packet.kind === 'rumor';
    if (packet.kind === 'rumor' && allowance.rumors.push(packet) > REMEMBERED_RUMORS) allowance.rumors.shift();
    if (packet.kind === 'status') allowance.questions++;
    if (packet.kind === 'status' && packet.challenge !== undefined) allowance.askedAt = this.context.now;
    return true;
  }

  /** Whether a packet is a block that a stranger has asked for by its hash, and may go though it is larger than what was paid for. */
  private isAskedBlock(packet: Packet, allowance: Allowance): boolean {
    if (packet.kind !== 'dataReply' || packet.more.length > 0 || allowance.requests === 0) return false;
    if (!this.blocks.tryAcquire(NO_PEER, this.context.now)) return false;
    allowance.requests--;
    return true;
  }

  /**
   * The number that a peer is to be asked to send back now: from 1, and the same each time, so that a late answer counts. Undefined for one
   * that is no stranger or has just been asked.
   */
  challengeFor(peer: Peer): number | undefined {
    const { now } = this.context;
    const allowance = this.allowances.get(peer);
    if (allowance === undefined || now - allowance.askedAt < this.settings.ackTimeout) return undefined;
    this.random ??= this.context.random.fork('challenges');
    if (allowance.challenge === 0) allowance.challenge = 1 + this.random.below(LAST_CHALLENGE);
    return allowance.challenge;
  }

  /**
   * Whether a Status shows that something arrived at the peer: it has the number that was asked back, or acknowledges a rumor. A vector
   * that claims more than that rumor is no sign: whoever sees no answers would claim as much as there may be.
   */
  isAcknowledgedBy({ response, route, want }: Status, from: Peer): boolean {
    const allowance = this.allowances.get(from);
    if (allowance === undefined) return false;
    const { rumors, challenge } = allowance;
    if (response !== undefined) return response === challenge;
    if (route) return rumors.some(({ origin, text }) => route === origin && text === '');
    return rumors.some(({ origin, id }) =>
      want.some(({ identifier, nextId }) => identifier === origin && nextId === id + 1),
    );
  }
}

/** Of a Status with one origin, at the most: an answer pays for more than that, whatever it says. */
export const QUESTION_BYTES = 44;

/** The first datagram to a peer of which a node was only told, with its headers. */
const GREETING_BYTES = 100;

/** An empty Status. */
const LEAST_ANSWER_BYTES = 2;

/** Bytes of a Status that is kept: one datagram of every link. */
const SMALL_STATUS_BYTES = 1_200;

/** Of the last rumors sent to a stranger. */
const REMEMBERED_RUMORS = 8;

/** Seconds whose blocks may go at once: with `unvalidatedBlockRate` that is a file of 2 MiB. */
const BURST = 4;

/** The largest uint32. */
const LAST_CHALLENGE = 2 ** 32 - 1;

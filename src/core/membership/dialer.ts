// The initiating side of the link handshake (J2 in docs/reference/extensions.md).
//
//   dialer     hello      ->   listener     The listener stores nothing.
//              <-  challenge                The dialer now knows that packets pass in both directions.
//              request    ->                The listener knows it too, and decides.
//              <-  accept, redirect or nameInUse
//
// Only the dialer retransmits. A node that cannot receive never gets past the hello, so it changes no state elsewhere.

import { LONG_ROUND_TRIP_MS } from '../peers/neighbor.js';
import type { Peer } from '../protocol/context.js';
import { type Handshake, HandshakeFlag, HandshakeType, handshake } from '../protocol/member-link-packet.js';
import type { MembershipContext } from './link-state.js';
import type { Stamps } from './stamps.js';

/** An address that this node wants to reach, and the outcome of its attempts. */
export interface Contact {
  readonly address: string;
  /** The epoch of the member that is believed to be at the address. */
  epoch: string | undefined;
  /** If set, only a member with this name may accept the request. */
  readonly name?: string;
  /** Earliest time of the next attempt, in milliseconds. */
  retryAt: number;
  /** Whether the last attempt went unanswered, or was answered by a node without membership. */
  outcome: 'silent' | 'disabled' | undefined;
}

export function contactAt(address: string, epoch?: string): Contact {
  return { address, epoch, retryAt: 0, outcome: undefined };
}

/** The purpose of a handshake. */
export interface DialPlan {
  readonly contact: Contact;
  /** The `HandshakeFlag` bits of the request. */
  readonly flags: number;
  /** Number of redirects that have led from the contact to the dialed peer. */
  readonly redirects: number;
  /** Whether the hello is repeated rapidly. An address that is probably down gets only two hellos. */
  readonly isUrgent: boolean;
}

/** A handshake in progress. Times are in milliseconds. */
export interface Dial extends DialPlan {
  peer: Peer;
  /** The offset of this node's stamps for `peer`. */
  offset: number;
  /** The stamp of the listener's latest challenge, or undefined if none has arrived. */
  challenge: number | undefined;
  /** The stamp of the first request, or undefined if none has been sent. */
  requestStamp: number | undefined;
  expiresAt: number;
  sendAt: number;
  retryInterval: number;
}

/** The services that a `Dialer` requires. */
export interface DialerHost {
  /** Returns a handshake packet that identifies this node. */
  introduce(type: number, stamp: number, echo: number, details: Partial<Handshake> & { flags: number }): Handshake;
  /** Called when the dialer no longer uses a peer. */
  release(peer: Peer): void;
}

/** The handshakes that this node has started. */
export class Dialer {
  /** Time for which each half of a handshake may take unless the listener is slow, in milliseconds. */
  readonly timeout: number;
  /** The round-trip time of the latest hello that was answered, in milliseconds. */
  roundTrip = 0;
  private readonly dials = new Map<Peer, Dial>();

  constructor(
    private readonly context: MembershipContext,
    private readonly stamps: Stamps,
    private readonly host: DialerHost,
  ) {
    this.timeout = Math.min(Math.max(context.settings.linkTimeout, MIN_DIAL_TIMEOUT_MS), MAX_DIAL_TIMEOUT_MS);
  }

  find(peer: Peer): Dial | undefined {
    return this.dials.get(peer);
  }

  /** Returns whether a handshake is in progress for another contact with the same address. */
  isBusyWithOther(contact: Contact): boolean {
    return [...this.dials.values()].some(
      (dial) => dial.contact !== contact && dial.contact.address === contact.address,
    );
  }

  /** Number of handshakes whose listener has responded. */
  get answeredCount(): number {
    let count = 0;
    for (const { challenge } of this.dials.values()) if (challenge !== undefined) count++;
    return count;
  }

  /** Starts a handshake, or changes the purpose of the handshake with the peer. `runDueWork` sends the packet. */
  start(peer: Peer, plan: DialPlan): void {
    const { now } = this.context;
    const previous = this.dials.get(peer);
    plan.contact.retryAt = now + this.timeout;
    this.dials.set(peer, {
      ...plan,
      flags: plan.flags | (previous?.flags ?? 0),
      peer,
      offset: previous?.offset ?? this.stamps.offsetFor(peer),
      challenge: previous?.challenge,
      requestStamp: undefined,
      expiresAt: now + this.timeout,
      sendAt: now,
      retryInterval: plan.isUrgent ? MIN_RETRY_INTERVAL_MS : this.timeout / 2,
    });
  }

  /**
   * Returns the handshake that a packet answers. A host with several addresses may answer a hello from another address
   * than the one that was dialed.
   */
  match({ type, echo }: Handshake, from: Peer): Dial | undefined {
    const isEchoed = ({ offset }: Dial): boolean => this.stamps.ageOf(echo, offset) <= MAX_HANDSHAKE_AGE_MS;
    const dial = this.dials.get(from);
    // Suppose that a full member redirects this node, and that no referral is left. The node then dials that member
    // again with the `essential` flag. A late copy of the redirect would end the new handshake, and the node might
    // never join a cluster of full members. A redirect therefore counts only if it echoes a request of this handshake.
    if (type === HandshakeType.redirect && (dial?.requestStamp === undefined || echo < dial.requestStamp))
      return undefined;
    if (dial !== undefined && isEchoed(dial)) return dial;
    if (type !== HandshakeType.challenge && type !== HandshakeType.disabled) return undefined;
    return [...this.dials.values()].find((each) => each.challenge === undefined && isEchoed(each));
  }

  /** Continues a handshake with the address from which its challenge has arrived. */
  onChallenge(dial: Dial, { stamp, echo }: Handshake, from: Peer): void {
    const { now } = this.context;
    const isFirst = dial.challenge === undefined;
    dial.challenge = stamp;
    if (!isFirst) return;
    this.roundTrip = this.stamps.ageOf(echo, dial.offset);
    if (from !== dial.peer) {
      this.end(dial);
      dial.peer = from;
      dial.offset = this.stamps.offsetFor(from);
      this.dials.set(from, dial);
    }
    // A challenge that took long suggests that the dialed member is overloaded. The usual timeout could end the
    // handshake before that member answers, and rapid retries would add to its load, so both grow with the delay.
    const lag = this.roundTrip > LONG_ROUND_TRIP_MS ? this.roundTrip : 0;
    dial.expiresAt = dial.contact.retryAt = now + this.timeout + 2 * lag;
    dial.sendAt = now;
    dial.retryInterval = Math.max(MIN_RETRY_INTERVAL_MS, lag / 2);
  }

  end({ peer }: Dial): void {
    this.dials.delete(peer);
    this.host.release(peer);
  }

  endFor(contact: Contact): void {
    for (const dial of this.dials.values()) if (dial.contact === contact) this.end(dial);
  }

  endAll(): void {
    for (const dial of this.dials.values()) this.end(dial);
  }

  /** Ends the handshakes that have timed out. */
  expire(): void {
    for (const dial of this.dials.values()) {
      if (this.context.now < dial.expiresAt) continue;
      dial.contact.outcome ??= 'silent';
      this.end(dial);
    }
  }

  /** Sends the packets that are due. Returns the time of the next call. */
  runDueWork(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const dial of this.dials.values()) {
      if (this.context.now >= dial.sendAt) this.send(dial);
      next = Math.min(next, dial.sendAt, dial.expiresAt);
    }
    return next;
  }

  private send(dial: Dial): void {
    const { challenge, flags, retryInterval } = dial;
    const stamp = dial.offset + this.stamps.tick;
    if (challenge !== undefined) dial.requestStamp ??= stamp;
    const recipientAddress = (flags & HandshakeFlag.addressCheck) === 0 ? '' : dial.contact.address;
    const recipientName = dial.contact.name ?? '';
    const packet =
      challenge === undefined
        ? handshake(HandshakeType.hello, stamp, stamp)
        : this.host.introduce(HandshakeType.request, stamp, challenge, { flags, recipientAddress, recipientName });
    this.context.outbox.send(packet, dial.peer);
    dial.sendAt = this.context.now + retryInterval;
    if (retryInterval < MAX_RETRY_INTERVAL_MS) dial.retryInterval = Math.min(2 * retryInterval, MAX_RETRY_INTERVAL_MS);
  }
}

/** Time for which the stamps of a handshake are valid, in milliseconds. It allows for a long receive queue. */
export const MAX_HANDSHAKE_AGE_MS = 20_000;

/** The bounds of `Dialer.timeout`, in milliseconds. Between them, the timeout equals `linkTimeout`. */
const MIN_DIAL_TIMEOUT_MS = 2_500;
const MAX_DIAL_TIMEOUT_MS = 5_000;

/** The bounds of the exponential backoff between the packets of an urgent handshake, in milliseconds. */
const MIN_RETRY_INTERVAL_MS = 100;
const MAX_RETRY_INTERVAL_MS = 400;

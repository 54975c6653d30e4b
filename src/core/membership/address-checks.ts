// Address checks (J14 and J15 in docs/reference/extensions.md). An address check is a handshake that asks which member
// is at an address, and opens no link.
//
// A member cannot test its own published address, because the result depends on where the packet comes from. Its
// neighbors test the address instead, if the member's packets arrive from a different one. A neighbor whose check fails
// reports the source address that it observes. The member's host decides which address to publish.
//
// Invariant: a link whose source address equals the neighbor's published address causes no address checks.

import type { Peer } from '../protocol/context.js';
import { type Handshake, HandshakeFlag, HandshakeType } from '../protocol/member-link-packet.js';
import { type Contact, contactAt, Dialer, type DialerHost, type DialPlan } from './dialer.js';
import type { LinkState, MembershipContext } from './link-state.js';
import type { MemberLink, MemberLinks } from './links.js';
import type { Stamps } from './stamps.js';

/** Interval between scans of the links, in milliseconds. */
const SCAN_INTERVAL_MS = 1_000;
/** Time that a neighbor has to correct its address by itself before the first check, in milliseconds. */
const FIRST_CHECK_DELAY_MS = 2_000;
/** Interval between checks of an address that did not work, and of an address that worked, in milliseconds. */
const FAILED_CHECK_INTERVAL_MS = 30_000;
const PASSED_CHECK_INTERVAL_MS = 300_000;
/** Time for which a neighbor's report counts, in milliseconds. One repetition of the report may be lost. */
const REPORT_EXPIRY_MS = 2.5 * FAILED_CHECK_INTERVAL_MS;

/** Receives the reply to an address check, or undefined if the check has timed out. */
type AddressCheckListener = (reply: Handshake | undefined) => void;

/** The neighbors' findings about this node's published address. */
export interface AddressReports {
  /** For each neighbor that cannot reach the published address, the address at which it does reach this node. */
  readonly observed: readonly string[];
  readonly neighborCount: number;
}

/** Sends and answers address checks. */
export class AddressChecks {
  /** Separate from the overlay's dialer, so that an address check never replaces a handshake with the same peer. */
  private readonly dialer: Dialer;
  private readonly listeners = new Map<Contact, AddressCheckListener>();
  /** The next check of each neighbor's published address. */
  private readonly checks = new WeakMap<MemberLink, { readonly address: string; dueAt: number }>();
  /** Each neighbor's latest report, with the address that this node published at the time. */
  private readonly reports = new WeakMap<MemberLink, { published: string; observed: string; expiresAt: number }>();
  private scanAt = 0;

  constructor(
    private readonly context: MembershipContext,
    private readonly table: LinkState,
    private readonly stamps: Stamps,
    private readonly links: MemberLinks,
    private readonly host: DialerHost,
  ) {
    this.dialer = new Dialer(context, stamps, host);
  }

  isChecking(peer: Peer): boolean {
    return this.dialer.find(peer) !== undefined;
  }

  /** Starts a check of `address`, whose packets are sent to `peer`. `runDueWork` sends the first packet. */
  start(peer: Peer, address: string, plan: Partial<DialPlan>, listener?: AddressCheckListener): void {
    const contact = contactAt(address);
    const flags = HandshakeFlag.addressCheck | (plan.flags ?? 0);
    this.dialer.start(peer, { contact, redirects: 0, isUrgent: true, ...plan, flags });
    if (listener !== undefined) this.listeners.set(contact, listener);
  }

  /** Answers an address check whose sender has proved its address. */
  answer({ epoch, flags, stamp, recipientAddress }: Handshake, from: Peer, offset: number): void {
    const { context, table } = this;
    const link = this.links.find(from);
    if ((flags & HandshakeFlag.unreachable) !== 0 && link?.epoch === epoch && recipientAddress !== table.self.address)
      this.reports.set(link, {
        published: table.self.address,
        observed: recipientAddress,
        expiresAt: context.now + REPORT_EXPIRY_MS,
      });
    const local = table.connections.isLocal?.(recipientAddress) === true ? HandshakeFlag.local : 0;
    const details = { flags: HandshakeFlag.addressCheck | local };
    context.outbox.send(this.host.introduce(HandshakeType.redirect, offset + this.stamps.tick, stamp, details), from);
  }

  /** Processes a challenge or a decision. Returns whether the packet belongs to an address check. */
  onReply(packet: Handshake, from: Peer): boolean {
    const isChallenge = packet.type === HandshakeType.challenge;
    const dial =
      isChallenge || (packet.flags & HandshakeFlag.addressCheck) !== 0 ? this.dialer.match(packet, from) : undefined;
    if (dial === undefined) return false;
    if (isChallenge) this.dialer.onChallenge(dial, packet, from);
    else {
      this.dialer.end(dial);
      this.finish(dial.contact, packet);
    }
    return true;
  }

  listReports(): AddressReports {
    const observed = [...this.links.all].flatMap((link) => {
      const report = this.reports.get(link);
      return report?.published === this.table.self.address && this.context.now < report.expiresAt
        ? [report.observed]
        : [];
    });
    return { observed, neighborCount: this.links.count };
  }

  /** Starts the checks and sends the packets that are due. Returns the time at which a running check needs a call. */
  runDueWork(): number {
    const { now } = this.context;
    this.dialer.expire();
    for (const contact of this.listeners.keys()) if (now >= contact.retryAt) this.finish(contact, undefined);
    if (now >= this.scanAt && this.table.self.choosesNeighbors) {
      this.scanAt = now + SCAN_INTERVAL_MS;
      for (const link of this.links.all) this.checkNeighbor(link);
    }
    return this.dialer.runDueWork();
  }

  private finish(contact: Contact, reply: Handshake | undefined): void {
    const listener = this.listeners.get(contact);
    this.listeners.delete(contact);
    listener?.(reply);
  }

  /** Checks a neighbor's published address if a check is due, and reports a failure to the neighbor. */
  private checkNeighbor(link: MemberLink): void {
    const { context, table } = this;
    const record = table.recordOf(link.epoch);
    const source = table.connections.addressOf(link.peer);
    if (record?.choosesNeighbors !== true || record.address === source) return;
    const { address } = record;
    const check = this.checks.get(link);
    if (check?.address !== address) {
      this.checks.set(link, { address, dueAt: context.now + FIRST_CHECK_DELAY_MS });
      return;
    }
    if (context.now < check.dueAt) return;
    const peer = address === table.self.address ? undefined : table.connections.open(address);
    // Several neighbors may publish the same address. A second check would replace the handshake of the running check,
    // so this check stays due until that one has ended.
    if (peer !== undefined && this.isChecking(peer)) return;
    check.dueAt = context.now + FAILED_CHECK_INTERVAL_MS;
    const onResult: AddressCheckListener = (reply) => {
      if (reply?.epoch === link.epoch) check.dueAt = context.now + PASSED_CHECK_INTERVAL_MS;
      else if (this.links.find(link.peer) === link && table.recordOf(link.epoch)?.address === address)
        this.start(link.peer, source, { flags: HandshakeFlag.unreachable });
    };
    if (peer === undefined) onResult(undefined);
    else this.start(peer, address, {}, onResult);
  }
}

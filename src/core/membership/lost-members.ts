// The addresses at which members were lost, and the order in which to dial them (V13 in docs/reference/extensions.md).
//
// A lost member may be on the other side of a partition, so its address is dialed until one of these things happens:
//
// - A member with the same name or the same address becomes alive.
// - The member leaves, or is forced to leave.
// - `lostAddressExpiry` passes. The address may by then belong to a node of an unrelated cluster.
//
// The stored addresses carry the time at which their members were last seen, so a restart does not extend the expiry.
// A stored address that has expired at startup is reconsidered if the clock is set back, because the clock may be wrong.

import { setBounded } from '../collections.js';
import { LIMITS } from '../protocol/limits.js';
import type { MemberRecord, RejoinAddress } from '../protocol/member.js';
import { type Contact, contactAt } from './dialer.js';
import type { MembershipContext } from './link-state.js';

type Identity = Pick<RejoinAddress, 'name' | 'epoch'>;

interface LostAddress extends RejoinAddress {
  readonly contact: Contact;
  /** False for an address from `join` at which no member has responded. */
  readonly isStored: boolean;
  // Monotonic times, in milliseconds.
  readonly addedAt: number;
  readonly expiresAt: number;
  dueAt: number;
}

/** The addresses of failed members, of neighbors that timed out, and of the members known before the restart. */
export class LostMembers {
  /** The entries by address, with the most recent loss last. */
  private readonly lost = new Map<string, LostAddress>();
  /** The members that were reachable when this node last had any, except those that have been lost since. */
  private lastReachable: readonly RejoinAddress[] = [];
  /** The stored addresses that were too old at startup according to the wall clock. They are not dialed. */
  private tooOld: readonly RejoinAddress[] = [];
  private isNewestTurn = false;

  constructor(
    private readonly context: MembershipContext,
    private readonly onExpired: (address: RejoinAddress) => void,
  ) {}

  get isEmpty(): boolean {
    return this.lost.size === 0;
  }

  /** Adds an address as the most recent loss. Without `member`, the address keeps any member that was lost there. */
  add(contact: Contact, member?: Identity, seenAt = this.context.wallTime): void {
    const { now, wallTime, settings, outbox } = this.context;
    const { address } = contact;
    const previous = this.lost.get(address);
    const { name, epoch } = member ?? previous ?? {};
    const isStored = member !== undefined || previous?.isStored === true;
    const expiresAt = now + settings.lostAddressExpiry - Math.max(0, wallTime - seenAt);
    this.removeExpired();
    this.lost.delete(address);
    this.lastReachable = this.lastReachable.filter((each) => each.address !== address);
    if (this.lost.size >= LIMITS.lostAddresses) outbox.onLimit?.('lostAddresses');
    const entry = { address, name, epoch, seenAt, contact, isStored, addedAt: now, expiresAt, dueAt: now };
    setBounded(this.lost, address, entry, LIMITS.lostAddresses);
  }

  /** Adds the addresses that `listForNextStart` returned before the restart. */
  restore(addresses: readonly RejoinAddress[]): void {
    const latest = this.roundUp(this.context.wallTime);
    const sorted = [...addresses].sort((a, b) => (a.seenAt ?? latest) - (b.seenAt ?? latest));
    for (const each of sorted) this.add(contactAt(each.address), each, Math.min(each.seenAt ?? latest, latest));
    this.removeExpired();
    this.tooOld = [...this.tooOld, ...sorted.filter((each) => this.isTooOld(each))];
  }

  onAlive({ name, address }: MemberRecord): void {
    this.remove((entry) => entry.name === name || entry.address === address);
  }

  onDeparted(epoch: string): void {
    this.remove((entry) => entry.epoch === epoch || entry.contact?.epoch === epoch);
  }

  /** Returns the most recently lost address of a name. */
  find(name: string): RejoinAddress | undefined {
    this.removeExpired();
    return [...this.lost.values()].reverse().find((entry) => entry.name === name);
  }

  /**
   * Returns a contact to dial now, and postpones its next turn. Calls alternate between the most recent loss and the
   * address that has been due the longest, so that neither old nor new crashes can keep a partition from healing.
   */
  next(canDial: (contact: Contact) => boolean): Contact | undefined {
    const { now } = this.context;
    this.reconsider();
    this.removeExpired();
    const due = [...this.lost.values()].filter(({ dueAt, contact }) => now >= dueAt && canDial(contact));
    if (due.length === 0) return undefined;
    this.isNewestTurn = !this.isNewestTurn;
    const entry = due.reduce((best, each) => (this.isNewestTurn || each.dueAt < best.dueAt ? each : best));
    entry.dueAt = now + redialDelayOf(now - entry.addedAt);
    return entry.contact;
  }

  /**
   * Returns the addresses to store for the next start: nearby members and recent losses. If all other members have
   * left, their addresses are kept until they expire, because the whole cluster may be restarting.
   */
  listForNextStart(reachable: readonly MemberRecord[]): readonly RejoinAddress[] {
    const { wallTime } = this.context;
    this.removeExpired();
    if (reachable.length > 0) this.lastReachable = reachable.slice(0, MAX_STORED_ADDRESSES);
    const seenAt = this.roundUp(wallTime);
    const nearby = this.lastReachable
      .map(({ address, name, epoch, seenAt: before = seenAt }) => ({ address, name, epoch, seenAt: before }))
      .filter((each) => !this.isTooOld(each));
    this.lastReachable = nearby;
    const lost = [...this.lost.values()]
      .filter((entry) => entry.isStored)
      .filter((entry) => !reachable.some(({ name, address }) => name === entry.name || address === entry.address))
      .slice(-MAX_STORED_ADDRESSES);
    return [...nearby, ...lost.map(({ address, name, epoch, seenAt }) => ({ address, name, epoch, seenAt }))];
  }

  /** Rounds up a Unix time in milliseconds, so that the stored addresses of a stable cluster rarely change. */
  private roundUp(time: number): number {
    const step = Math.ceil(this.context.settings.lostAddressExpiry * STORED_TIME_FRACTION);
    return Math.ceil(time / step) * step;
  }

  private removeExpired(): void {
    for (const entry of this.lost.values()) {
      if (this.context.now < entry.expiresAt) continue;
      this.lost.delete(entry.address);
      this.onExpired(entry);
    }
  }

  private isTooOld({ seenAt }: RejoinAddress): boolean {
    const { wallTime, settings } = this.context;
    return seenAt !== undefined && wallTime - seenAt >= settings.lostAddressExpiry;
  }

  /** Restores the stored addresses that are no longer too old, because the clock has been set back. */
  private reconsider(): void {
    const recent = this.tooOld.filter((each) => !this.isTooOld(each));
    if (recent.length === 0) return;
    this.tooOld = this.tooOld.filter((each) => !recent.includes(each));
    this.restore(recent.filter(({ address }) => !this.lost.has(address)));
  }

  private remove(isObsolete: (entry: RejoinAddress & Partial<LostAddress>) => boolean): void {
    this.tooOld = this.tooOld.filter((each) => !isObsolete(each));
    for (const entry of this.lost.values()) if (isObsolete(entry)) this.lost.delete(entry.address);
  }
}

/** Returns the time until the next attempt at an address that has been silent for `silenceMs`, in milliseconds. */
export function redialDelayOf(silenceMs: number): number {
  return Math.min(silenceMs * BACKOFF_FRACTION, MAX_BACKOFF_MS);
}

/**
 * Interval between attempts at one address, as a fraction of the time since the loss. The backoff is thus exponential,
 * and prolongs a partition by at most this fraction.
 */
const BACKOFF_FRACTION = 0.1;

/** Upper bound on the backoff of one address, in milliseconds. Serf reconnects at the same interval. */
const MAX_BACKOFF_MS = 30_000;

/** Maximum number of reachable members, and also of lost members, that a node stores for its next start. */
const MAX_STORED_ADDRESSES = 16;

/** Resolution of the stored time at which a reachable member was seen, as a fraction of `lostAddressExpiry`. */
const STORED_TIME_FRACTION = 1 / 64;

// The neighbors that have stopped gracefully, and when to dial them again (J11 in docs/reference/extensions.md).
//
// Suppose that B has joined A with a Join call, and then restarts without a disk. B has no address to dial, so the two
// find each other only if A dials B. The address may have passed to an unrelated node in the meantime, so the request
// names B, and the dialing ends after `RESTART_WINDOW_MS`.

import { setBounded } from '../collections.js';
import { RESTART_WINDOW_MS } from '../peers/departures.js';
import { LIMITS } from '../protocol/limits.js';
import { type Contact, contactAt, type Dialer } from './dialer.js';
import type { MembershipContext } from './link-state.js';
import { redialDelayOf } from './lost-members.js';

/** Minimum interval between two handshakes with a stopped neighbor, in milliseconds. */
const MIN_REDIAL_INTERVAL_MS = 500;

/** A neighbor that has stopped. Times are monotonic milliseconds. */
export interface StoppedNeighbor {
  readonly contact: Contact;
  /** The epoch that has stopped. */
  readonly epoch: string;
  /** Whether the link was fixed. The new link must be fixed too, so that a fixed topology stays as it is. */
  readonly isFixed: boolean;
  readonly stoppedAt: number;
  dueAt: number;
}

export class StoppedNeighbors {
  private readonly byAddress = new Map<string, StoppedNeighbor>();

  constructor(
    private readonly context: MembershipContext,
    private readonly dialer: Dialer,
  ) {}

  add(address: string, { name, epoch, isFixed }: { name: string; epoch: string; isFixed: boolean }): void {
    const { now } = this.context;
    const contact = { ...contactAt(address), name };
    const neighbor = { contact, epoch, isFixed, stoppedAt: now, dueAt: now + MIN_REDIAL_INTERVAL_MS };
    setBounded(this.byAddress, address, neighbor, LIMITS.lostAddresses);
  }

  /** Stops dialing the matching neighbors, and ends their handshakes. */
  remove(matches: (contact: Contact) => boolean): void {
    for (const { contact } of this.byAddress.values()) {
      if (!matches(contact)) continue;
      this.byAddress.delete(contact.address);
      this.dialer.endFor(contact);
    }
  }

  makeAllDue(): void {
    for (const neighbor of this.byAddress.values()) neighbor.dueAt = 0;
  }

  /** Returns the neighbors to dial now, and postpones their next turns. Forgets those that have returned or expired. */
  takeDue(hasReturned: (neighbor: StoppedNeighbor) => boolean): readonly StoppedNeighbor[] {
    const { now } = this.context;
    const due: StoppedNeighbor[] = [];
    for (const [address, neighbor] of this.byAddress) {
      if (now < neighbor.dueAt) continue;
      const downtime = now - neighbor.stoppedAt;
      neighbor.dueAt = now + Math.max(Math.ceil(redialDelayOf(downtime)), MIN_REDIAL_INTERVAL_MS);
      if (downtime >= RESTART_WINDOW_MS || hasReturned(neighbor)) this.byAddress.delete(address);
      else due.push(neighbor);
    }
    return due;
  }

  /** Time at which the next neighbor is due, or Infinity if there is none. */
  get nextDueAt(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { dueAt } of this.byAddress.values()) next = Math.min(next, dueAt);
    return next;
  }
}

// Keeps a node's own best-effort messages until they have a next hop (docs/reference/extensions.md, M11), as an IP
// stack keeps datagrams during address resolution (RFC 4861, section 7.2.2). A node that has just started has no
// routes, so it would otherwise always lose its first messages.

import type { Context } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import type { PrivateMessage } from '../protocol/packet.js';
import { NO_PEER } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';

/** Maximum wait for a route. It covers the round trips of a join, or two rounds of a route discovery. */
export const MAX_ROUTE_WAIT_MS = 1_000;
/** Maximum number of waiting messages. The oldest makes room, so that an absent node does not block the others. */
const MAX_MESSAGES = 256;
/** Interval between attempts. The queue polls because almost any kind of packet can establish a route. */
const RETRY_INTERVAL_MS = 10;

export class UnroutedQueue implements Timer {
  /** Oldest first. */
  private readonly waiting: { readonly message: PrivateMessage; readonly deadline: number }[] = [];

  constructor(
    private readonly context: Context,
    /** Passes a message to its next hop, or returns the reason why that is impossible. */
    private readonly transmit: (message: PrivateMessage) => DropReason | undefined,
  ) {}

  has(destination: string): boolean {
    return this.waiting.some(({ message }) => message.destination === destination);
  }

  add(message: PrivateMessage): void {
    const { now, timers } = this.context;
    const oldest = this.waiting.length >= MAX_MESSAGES ? this.waiting.shift() : undefined;
    if (oldest !== undefined) this.drop(oldest.message, 'busy');
    this.waiting.push({ message, deadline: now + MAX_ROUTE_WAIT_MS });
    timers.armBy(this, now + RETRY_INTERVAL_MS);
  }

  fire(now: number): void {
    const unreachable = new Set<string>();
    for (const entry of this.waiting.splice(0)) {
      const { message, deadline } = entry;
      const isExpired = now >= deadline;
      const reason = isExpired || unreachable.has(message.destination) ? 'no-route' : this.transmit(message);
      if (reason === 'no-route' && !isExpired) {
        unreachable.add(message.destination);
        this.waiting.push(entry);
      } else if (reason !== undefined) this.drop(message, reason);
    }
    if (this.waiting.length > 0) this.context.timers.armBy(this, now + RETRY_INTERVAL_MS);
  }

  private drop(message: PrivateMessage, reason: DropReason): void {
    this.context.outbox.emit({ kind: 'dropped', reason, from: NO_PEER, bytes: 0, message });
  }
}

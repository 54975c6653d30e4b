// Private messages (docs/reference/protocol.md, M). A private message is routed hop by hop to one node. Between
// Peerster nodes, route repair retransmits it. The sender and the recipient both append the message to their logs.

import { fingerprint } from '../hashing/fingerprint.js';
import { createContent } from '../protocol/content.js';
import type { Context, Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import type { MemberState } from '../protocol/member.js';
import { type PrivateMessage, privateMessage } from '../protocol/packet.js';
import type { SecureRandom } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import type { DurableLog, MessageLog } from '../rumors/log.js';

interface MessageRouter {
  /** Returns whether another message to `destination` can be held until it is acknowledged. */
  hasRoomFor(destination: string): boolean;
  /** Sends a message of this node as soon as `log` has persisted it. */
  sendMessage(message: PrivateMessage, log: DurableLog | undefined): void;
  /** Returns whether a route to `destination` is known. */
  hasRoute(destination: string): boolean;
  /** Returns the state of a member, or undefined if `destination` is not a member. */
  memberStateOf(destination: string): MemberState | undefined;
}

/** Sends and receives the private messages of one node. */
export class PrivateMessenger {
  private duplicates: DuplicateFilter | undefined;
  private idRandom: SecureRandom | undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly router: MessageRouter,
    private readonly log: MessageLog,
  ) {}

  /**
   * Sends a private message and returns its log position. Throws NO_ROUTE if no route to the destination is known, or
   * if the destination is a member that has failed or left. Throws BACKLOG_FULL if too many earlier messages are
   * unacknowledged.
   */
  send(text: string, destination: string): number {
    const { outbox, name } = this.context;
    if (outbox.wants('client')) outbox.emit({ kind: 'client', content: createContent(text), destination });
    this.idRandom ??= this.context.secureRandom('private');
    const id = 1 + this.idRandom.below(MAX_ID);
    const state = this.router.memberStateOf(destination);
    if (state === 'failed' || state === 'left' || !this.router.hasRoute(destination))
      throw noRoute(destination, name, state);
    if (!this.router.hasRoomFor(destination)) throw privateBacklogError(destination);
    const position = this.record(name, text, destination, undefined);
    this.router.sendMessage(privateMessage(name, id, text, destination, this.settings.hopLimit), this.log.durable);
    return position;
  }

  /**
   * Handles a private message that is addressed to this node. Returns the drop reason if the message is a duplicate.
   */
  receive(message: PrivateMessage, from: Peer): DropReason | undefined {
    const { outbox, name } = this.context;
    this.duplicates ??= new DuplicateFilter();
    if (this.duplicates.isDuplicate(message)) return 'duplicate';
    if (outbox.wants('private')) outbox.emit({ kind: 'private', message, from });
    this.record(message.origin, message.text, name, from);
    return undefined;
  }

  private record(origin: string, text: string, destination: string, via: Peer | undefined): number {
    const message = { kind: 'private', origin, content: createContent(text), destination } as const;
    return this.log.append({ kind: 'message', message, receivedFrom: via, at: this.context.now });
  }
}

/** Upper bound of the random private message IDs. An ID only has to differ from recent IDs, even across a restart. */
const MAX_ID = 2 ** 32 - 1;

/** Why there is no route to a member, by its state. */
const MEMBER_REASONS: Readonly<Record<MemberState, string>> = {
  alive: 'the member has just become unreachable; retry in a few seconds',
  failed: 'the member has failed; retry when it is alive again',
  left: 'the member has left the cluster; retry after it has rejoined',
};

/** Returns the error for a private message that the node has no room to hold. */
export function privateBacklogError(destination: string): PeersterError {
  return new PeersterError(
    'BACKLOG_FULL',
    `nothing was sent to "${destination}" because too many earlier private messages are still on their way; retry later, or send more slowly`,
    { destination, retryAfterSeconds: '1' },
  );
}

function noRoute(destination: string, ownName: string, state: MemberState | undefined): PeersterError {
  if (state !== undefined && destination !== ownName)
    return new PeersterError('NO_ROUTE', `no route to "${destination}": ${MEMBER_REASONS[state]}`, {
      destination,
      memberState: state,
    });
  const reason =
    destination === ownName
      ? 'the destination is this node'
      : 'no node with that name was found within the hop limit; check the name and that the node is connected (a course node must first publish a message or run with -rtimer)';
  return new PeersterError('NO_ROUTE', `no route to "${destination}": ${reason}`, { destination });
}

/**
 * Detects private messages that were retransmitted or duplicated. Only Peerster nodes assign IDs, so messages with ID 0
 * are never treated as duplicates.
 */
export class DuplicateFilter {
  private readonly seen = new Set<number>();

  /** Returns whether a message was received recently, and records the message if it was not. */
  isDuplicate({ origin, id, text }: PrivateMessage): boolean {
    if (id === 0) return false;
    const key = fingerprint(`${id}:${origin}:${text}`);
    if (this.seen.has(key)) return true;
    this.seen.add(key);
    if (this.seen.size > LIMITS.privateMessageIds) this.seen.delete(this.seen.keys().next().value as number);
    return false;
  }
}

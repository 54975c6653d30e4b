// The options and results of the methods of `EmbeddedNode`.

import { type AttributeName, type AttributeSource } from '../core/protocol/content.js';
import type { Member } from '../core/protocol/member.js';
import type { LogEntryKind, SkippedRange } from '../core/rumors/log-entry.js';

/** Options for {@link EmbeddedNode.send}. */
export interface EmbeddedSendOptions extends AttributeSource {
  /** Name of the destination node of a private message. Default: publish a rumor to all nodes. */
  readonly destination?: string | undefined;
  /**
   * Sends the private message like a datagram, which can be lost, repeated or reordered. The call never waits, and
   * succeeds even if the node has to drop the message. No node stores the message. Requires `destination`. Default: false.
   */
  readonly bestEffort?: boolean | undefined;
  /**
   * Topic of the rumor: up to 255 ASCII letters, digits and `._-/:`. Not supported in the course mode. Default: no
   * topic.
   */
  readonly topic?: string | undefined;
}

/** Options for {@link EmbeddedNode.watch}. */
export interface EmbeddedWatchOptions {
  /** Start of the watch: the next new message, the oldest message, or a message's offset. Default: `now`. */
  readonly from?: 'now' | 'beginning' | number | undefined;
  /** Yields only the rumors with this topic, and gaps, which may hide such rumors. Not supported in the course mode. */
  readonly topic?: string | undefined;
  /** Ends the watch without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** Options for {@link EmbeddedNode.awaitRumors} and {@link EmbeddedNode.awaitMessage}. */
export interface EmbeddedWaitOptions {
  /** Maximum wait, in milliseconds. Default: no limit. */
  readonly timeout?: number | undefined;
  /** Cancels the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Options for {@link EmbeddedNode.search}. */
export interface SearchOptions {
  /** Maximum number of nodes to reach in one round. By default, the search expands until it has two full matches. */
  readonly budget?: number | undefined;
  /** Cancels the search. */
  readonly signal?: AbortSignal | undefined;
}

/** A message in the log of an embedded node. */
export interface Message extends OptionalAttributes {
  /** Position in the log, starting at 1. Zero for a best-effort message. */
  readonly offset: number;
  /** Whether this is a private message that was sent with `bestEffort`. Such a message is not in the log. */
  readonly bestEffort: boolean;
  /**
   * Whether the entry is a rumor, a simple message, a private message or a gap. `truncated` is a notice that retention
   * has deleted the entries up to `offset`. It has no origin and no text.
   */
  readonly kind: LogEntryKind | 'truncated';
  /** Name of the node that published the message. */
  readonly origin: string;
  /** The epoch in which the origin published the rumor. IDs restart at 1 in each epoch. Not set in the course mode. */
  readonly epoch: string | undefined;
  /** The origin's sequential ID, starting at 1. Zero for simple and private messages. The last ID of a gap. */
  readonly id: number;
  /** The payload of a text message. Empty for a binary message and for a gap. */
  readonly text: string;
  /** The payload of a binary message. Undefined for other entries. */
  readonly data: Uint8Array | undefined;
  /** The topic of the message. Undefined if it has none. */
  readonly topic: string | undefined;
  /** The rumors of `origin` that the node has skipped and will never deliver. Set only if `kind` is `gap`. */
  readonly gap: SkippedRange | undefined;
  /** Name of the destination node of a private message. Undefined for other kinds. */
  readonly destination: string | undefined;
  /** `ip:port` of the peer that first delivered the message. Undefined if this node published it. */
  readonly receivedFrom: string | undefined;
  /** Time at which this node accepted the message. */
  readonly time: Date;
}

/** An entry in the peer list. */
export interface PeerSummary {
  /** The peer's gossip address, as `ip:port`. */
  readonly address: string;
  /** The name that the peer has announced. Undefined if the name is unknown. */
  readonly name: string | undefined;
  /** True if the user added the peer, false if the node discovered it from an incoming packet. */
  readonly configured: boolean;
  /** Time of the last packet from the peer. Undefined if there was none. */
  readonly lastHeard: Date | undefined;
  /** Whether the peer responds, as far as the node's traffic shows. Only silent discovered peers are polled. */
  readonly reachability: 'reachable' | 'unreachable' | 'unknown';
}

/** An entry in the member list. */
export interface MemberSummary extends Omit<Member, 'changedAt'> {
  /** Time at which this node saw the member enter its current state. */
  readonly changeTime: Date;
}

/** An entry in the routing table. */
export interface RouteSummary {
  /** Name of the destination node. */
  readonly destination: string;
  /** `ip:port` of the peer to which packets for the destination are sent. */
  readonly nextHop: string;
}

export type OptionalAttributes = Readonly<Record<AttributeName, string | undefined>>;

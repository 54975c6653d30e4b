// The members of a cluster as plain values: the records that members exchange, and the view that a node reports.

import { invalidRequest, limitError } from './errors.js';
import { LIMITS } from './limits.js';
import { utf8Length } from './utf8.js';

export const MEMBER_STATES = ['alive', 'failed', 'left'] as const;
export type MemberState = (typeof MEMBER_STATES)[number];

/**
 * Why a member changed.
 *
 * - `joined`: a member with a new name is alive.
 * - `recovered`: a failed member is reachable again, with the same epoch.
 * - `restarted`: a new epoch has replaced the previous epoch of the name.
 * - `updated`: the tags or the address changed.
 * - `unreachable`: the member failed, because no path has led to it for `failureDelay`.
 * - `left`: the member left gracefully.
 * - `name-conflict`: the member left because another member has its name.
 * - `forgotten`: the failed or departed member was removed from the list.
 */
export const MEMBER_CHANGE_REASONS = [
  'joined',
  'recovered',
  'restarted',
  'updated',
  'unreachable',
  'left',
  'name-conflict',
  'forgotten',
] as const;
export type MemberChangeReason = (typeof MEMBER_CHANGE_REASONS)[number];

/** Why a node could not join. `name-in-use` is final: the node has left, and its host should stop it. */
export type JoinRefusalReason = 'name-in-use' | 'membership-disabled';

/** Key-value pairs that describe a member. Use `Object.hasOwn` to look up a key that a user has supplied. */
export type Tags = Readonly<Record<string, string>>;

/** A snapshot of one member, as seen by one node. */
export interface Member {
  readonly name: string;
  readonly epoch: string;
  /** The member's gossip address, in the format of `Connections`. */
  readonly address: string;
  readonly state: MemberState;
  /** The reason for the last change of `state` or `epoch`. */
  readonly reason: MemberChangeReason;
  readonly tags: Tags;
  /** Names of the member's neighbors, in ascending order. Empty unless the member is alive. */
  readonly neighbors: readonly string[];
  /** Monotonic time of the last change of `state` or `epoch`, in milliseconds. */
  readonly changedAt: number;
}

/** The statement that a member publishes about itself. Records are immutable, and emulated nodes share them. */
export interface MemberRecord {
  readonly name: string;
  /** Identifies the member. Epochs are random, so no two starts of any nodes draw the same epoch. */
  readonly epoch: string;
  /**
   * Time for which the member had been running when it last detected another member with its name, in milliseconds, or
   * 0 if it never has. Decides name conflicts.
   */
  readonly uptime: number;
  /** Version of the record, starting at 1. A record replaces the records of its epoch that have lower numbers. */
  readonly sequence: number;
  readonly address: string;
  readonly tags: Tags;
  /** Epochs of the members to which this member has a member link, in ascending order. Empty if the member has left. */
  readonly neighbors: readonly string[];
  /** Whether the member chooses its own neighbors. If false, it has fixed peers only and must not be dialed. */
  readonly choosesNeighbors: boolean;
  /** Set if the member is handing over its messages before it leaves. */
  readonly isDraining?: true | undefined;
  /** Why the member has left, or undefined if it has not. */
  readonly departure: 'left' | 'name-conflict' | undefined;
}

/** An address through which a node can rejoin its cluster after a restart. */
export interface RejoinAddress {
  readonly address: string;
  readonly name?: string | undefined;
  readonly epoch?: string | undefined;
  /** Time at which the member was last reachable, in Unix milliseconds according to this node's clock. */
  readonly seenAt?: number | undefined;
}

/** Number of equal ranges into which a summary divides the epochs. Must divide 256. */
export const SUMMARY_RANGES = 128;

/** The packet with which the two ends of a member link synchronize their member tables. */
export interface MemberUpdate {
  readonly kind: 'members';
  readonly records: readonly MemberRecord[];
  /** The hash of the sender's records in each of the `SUMMARY_RANGES` ranges, or an empty list. */
  readonly summary: readonly number[];
}

export function memberUpdate(records: readonly MemberRecord[], summary: readonly number[]): MemberUpdate {
  return { kind: 'members', records, summary };
}

/** Returns the size of tags as `LIMITS.tagBytes` counts it: the UTF-8 length of `key=value,` for every tag. */
export function sizeOfTags(tags: Tags): number {
  return Object.entries(tags).reduce((sum, [key, value]) => sum + utf8Length(key) + utf8Length(value) + 2, 0);
}

/** Returns why a tag is invalid, or undefined if it is valid. Tags appear in line-oriented output. */
export function findTagError(key: string, value: string): string | undefined {
  if (!/^[A-Za-z0-9][\w./-]*$/.test(key))
    return 'the key must start with an ASCII letter or digit, and contain only those and ".", "_", "-" or "/"';
  if (typeof value !== 'string') return 'the value must be a string';
  if (/[\p{Cc}\p{Cs}\u2028\u2029]/u.test(value))
    return 'the value must be well-formed Unicode without control characters or line breaks';
  return undefined;
}

/**
 * Validates tags and returns a frozen copy.
 *
 * @throws PeersterError with code INVALID_REQUEST if a tag is malformed or the tags exceed `LIMITS.tagBytes`.
 */
export function validateTags(tags: Tags): Tags {
  const entries = Object.entries(tags).sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [key, value] of entries) {
    const problem = findTagError(key, value);
    if (problem !== undefined) throw invalidRequest(`invalid tag ${JSON.stringify(key.slice(0, 80))}: ${problem}`);
  }
  const bytes = sizeOfTags(tags);
  if (bytes > LIMITS.tagBytes)
    throw limitError(
      'INVALID_REQUEST',
      'tagBytes',
      `tags are too large: ${bytes} bytes (limit: ${LIMITS.tagBytes}); remove or shorten some tags`,
    );
  return Object.freeze(Object.fromEntries(entries));
}

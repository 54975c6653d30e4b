// Decides without reading log entries whether they may match a reader's filter.
//
// Each entry has three keys, for its kind, its node and its topic. Remote nodes choose names and topics, so these are
// hashed into a fixed number of keys. A reader must therefore still check each entry that it reads.

import { fingerprint } from '../hashing/fingerprint.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { ENTRY_KINDS, type LogEntryKind } from './log-entry.js';

/** The criteria of a reader. The kind `rumor` and any topic also select gaps. */
export interface LogSelection {
  readonly kind?: LogEntryKind | undefined;
  /** A node name, which selects all epochs of the node. */
  readonly origin?: string | undefined;
  readonly topic?: string | undefined;
}

/** Number of keys for topics. With 100 busy topics, about 2% of the other topics share a key with one of them. */
const TOPIC_KEYS = 4_096;
const NODE_KEYS = 16_384;
const GAP_KEY = keyOfKind('gap');

/** The key of a damaged record whose topic is unknown. It matches every topic. */
export const ANY_TOPIC_KEY = TOPIC_KEYS - 1;

export function keyOfTopic(topic: string): number {
  return topic === '' ? 0 : 1 + (fingerprint(topic) % (ANY_TOPIC_KEY - 1));
}

export function keyOfNode(origin: string): number {
  return TOPIC_KEYS + (fingerprint(nodeNameOf(origin)) % NODE_KEYS);
}

export function keyOfKind(kind: LogEntryKind): number {
  return TOPIC_KEYS + NODE_KEYS + ENTRY_KINDS.indexOf(kind);
}

/** A `LogSelection` in terms of keys. */
export class Selector {
  private readonly kind: LogEntryKind | undefined;
  private readonly selectsGaps: boolean;
  private readonly nodeKey: number | undefined;
  private readonly topicKey: number | undefined;

  constructor({ kind, origin, topic }: LogSelection) {
    this.kind = kind;
    this.selectsGaps = kind !== 'private' && kind !== 'simple';
    this.nodeKey = origin === undefined ? undefined : keyOfNode(origin);
    this.topicKey = topic === undefined ? undefined : keyOfTopic(topic);
  }

  matches(kind: LogEntryKind, nodeKey: number, topicKey: number): boolean {
    if (nodeKey !== (this.nodeKey ?? nodeKey)) return false;
    if (kind === 'gap') return this.selectsGaps;
    return kind === (this.kind ?? kind) && (topicKey === (this.topicKey ?? topicKey) || topicKey === ANY_TOPIC_KEY);
  }

  /** Returns a position that follows all matches, given the position after the last entry with each key. */
  endOfMatches(endOf: (key: number) => number): number {
    const bound = (key: number | undefined): number => (key === undefined ? Number.POSITIVE_INFINITY : endOf(key));
    const messages = Math.min(
      bound(this.kind && keyOfKind(this.kind)),
      Math.max(bound(this.topicKey), endOf(ANY_TOPIC_KEY)),
    );
    const gaps = this.selectsGaps ? endOf(GAP_KEY) : 0;
    return Math.min(bound(this.nodeKey), Math.max(messages, gaps));
  }
}

/** A summary of the entries that retention has deleted. */
export class DeletedKeys {
  constructor(
    /** The position below which the deleted entries may have had any key. */
    readonly unknownEnd = 0,
    /** The position after the last deleted entry with each key. */
    readonly ends = new Map<number, number>(),
  ) {}

  endOfMatches(selector: Selector): number {
    return selector.endOfMatches((key) => Math.max(this.unknownEnd, this.ends.get(key) ?? 0));
  }
}

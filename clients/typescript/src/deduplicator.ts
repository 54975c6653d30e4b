// Reset entries, and the deduplication of the rumors that follow them.
//
// A log has the rumors of each origin and epoch in ID order, without duplicates. A watch has therefore delivered every
// matching rumor between the first and the last ID that it has read from a log, except for gaps. These ID ranges are
// recorded, and a rumor in a later log is dropped only if a range contains its ID. The highest ID alone would not be
// enough, because a later log can have rumors that an earlier log had skipped or evicted.

import {
  type Gap,
  MessageKind,
  NodeMessage,
  type Subscribed,
  type VersionVectorEntry,
} from '../../../src/gen/peerster/v1/node.js';

/** Returns the entries that report a reset and a truncation, if any. `resumeToken` marks the beginning of the log. */
export function createNotices(
  { logReset, truncated }: Partial<Pick<Subscribed, 'logReset' | 'truncated'>>,
  resumeToken = '',
): NodeMessage[] {
  const kinds = [
    ...(logReset ? [MessageKind.MESSAGE_KIND_RESET] : []),
    ...(truncated ? [MessageKind.MESSAGE_KIND_TRUNCATED] : []),
  ];
  return kinds.map((kind) => NodeMessage.fromPartial({ kind, resumeToken }));
}

/** An inclusive range of rumor IDs. */
interface IdRange {
  readonly first: number;
  last: number;
}

/** The IDs that a watch has read from one origin and epoch at one node. */
class Sequence {
  private earlier: IdRange[] = [];
  private current: IdRange[] = [];
  /** The range that the next rumor extends. Undefined at the start of a log and after a gap. */
  private open: IdRange | undefined;
  /** The highest ID that was delivered or reported in a gap. */
  private lastId = 0;
  private earlierLastId = 0;

  startNewLog(): void {
    const { current } = this;
    const isCovered = ({ first, last }: IdRange): boolean =>
      current.some((range) => range.first <= first && last <= range.last);
    this.earlier = [...current, ...this.earlier.filter((range) => !isCovered(range))];
    this.current = [];
    this.open = undefined;
    this.earlierLastId = this.lastId;
  }

  /** Records a range of IDs. If a range is open, extends that range instead. */
  record(first: number, last: number): void {
    if (this.open === undefined) this.current.push((this.open = { first, last }));
    this.open.last = Math.max(this.open.last, last);
    this.lastId = Math.max(this.lastId, last);
  }

  isInEarlierLog(id: number): boolean {
    return this.earlier.some(({ first, last }) => first <= id && id <= last);
  }

  /** Removes the IDs that earlier logs have covered from a gap, and returns whether any ID remains. */
  addGap(gap: Gap): boolean {
    gap.firstId = Math.max(gap.firstId, this.earlierLastId + 1);
    this.open = undefined;
    this.lastId = Math.max(this.lastId, gap.lastId);
    return gap.firstId <= gap.lastId;
  }
}

/**
 * Recognizes rumors that a watch reads again after a log reset. Only an origin, an epoch and an ID together identify a
 * rumor, so all other messages count as new. In the course mode, there are no epochs, and a restarted node can reuse an
 * ID.
 */
export class Deduplicator {
  /** The sequences by node, and then by epoch and origin. The node name is empty except in a network-wide watch. */
  private readonly nodes = new Map<string, Map<string, Sequence>>();
  /** Whether the IDs below the first ID of a new sequence precede the start of the watch, and so count as seen. */
  private startsMidLog: boolean;

  constructor(isFromBeginning: boolean) {
    this.startsMidLog = !isFromBeginning;
  }

  /** Records that a node has started a new log. */
  startNewLog(node = ''): void {
    this.startsMidLog = false;
    for (const sequence of this.sequencesOf(node).values()) sequence.startNewLog();
  }

  /** Marks every rumor that a version vector covers as seen. */
  markSeen(vector: readonly VersionVectorEntry[]): void {
    for (const entry of vector) this.sequenceOf('', keyOf(entry)).record(1, entry.lastId);
  }

  /** Records an entry and returns whether the watch must deliver it. */
  add(message: NodeMessage): boolean {
    const { kind, node, id, gap } = message;
    if (kind === MessageKind.MESSAGE_KIND_RESET) this.startNewLog(node);
    if (!message.epoch) return true;
    if (gap !== undefined) return this.sequenceOf(node, keyOf(message)).addGap(gap);
    if (kind !== MessageKind.MESSAGE_KIND_RUMOR) return true;
    const sequence = this.sequenceOf(node, keyOf(message));
    sequence.record(id, id);
    return !sequence.isInEarlierLog(id);
  }

  private sequenceOf(node: string, key: string): Sequence {
    const sequences = this.sequencesOf(node);
    let sequence = sequences.get(key);
    if (sequence !== undefined) return sequence;
    sequences.set(key, (sequence = new Sequence()));
    if (this.startsMidLog) sequence.record(1, 0);
    return sequence;
  }

  private sequencesOf(node: string): Map<string, Sequence> {
    let sequences = this.nodes.get(node);
    if (sequences === undefined) this.nodes.set(node, (sequences = new Map()));
    return sequences;
  }
}

function keyOf({ epoch, origin }: Pick<NodeMessage, 'epoch' | 'origin'>): string {
  return `${epoch ?? ''}\n${origin}`;
}

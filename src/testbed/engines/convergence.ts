// Convergence detection. A network has converged when every running node has every message that any running node has.
//
// The check may run after every event of a large network, so it is incremental. `ConvergenceTarget` tracks the highest
// available message ID of each origin, and the check resumes at the node that failed it last.

import type { Engine } from './engine.js';

interface OriginMessages {
  readonly origin: string;
  /** IDs of the origin's messages, in ascending order. Any skipped IDs belong to route rumors. */
  readonly ids: number[];
  /** Highest message ID that any running node has. `replica` identifies a node that has this message. */
  lastAvailableId: number;
  replica: number;
  /** The value of `nodeChanges` when `lastAvailableId` was last verified. */
  checkedAt: number;
}

/**
 * The set of messages that every running node must have for the network to be converged. Route rumors are excluded
 * because the newest route rumor is always still spreading. Messages that exist only on crashed or removed nodes are
 * excluded because no node can send them.
 */
export class ConvergenceTarget {
  private readonly byOrigin = new Map<string, OriginMessages>();
  /** Number of node state changes so far. A change invalidates the cached `lastAvailableId` of every origin. */
  private nodeChanges = 0;
  /**
   * The origin of the message that was most recently found to be missing. This origin is checked first, because other
   * nodes are likely to be missing its messages too.
   */
  private lastMissing: OriginMessages | undefined;

  /**
   * Starts observing the engine. Messages that nodes accepted earlier are ignored, so create the target before
   * publishing.
   */
  constructor(private readonly engine: Engine) {
    engine.observe({
      onAccepted: (_at, node, origin, id) => this.record(node, origin, id),
      onNodeChange: () => void this.nodeChanges++,
    });
  }

  /** Returns whether the node is missing a message that a running node has. */
  isMissingAt(node: number): boolean {
    if (this.lastMissing !== undefined && this.isBehind(node, this.lastMissing)) return true;
    for (const messages of this.byOrigin.values()) {
      if (!this.isBehind(node, messages)) continue;
      this.lastMissing = messages;
      return true;
    }
    return false;
  }

  private isBehind(node: number, messages: OriginMessages): boolean {
    const nextId = this.engine.nextId(node, messages.origin);
    return nextId <= lastId(messages) && nextId <= this.findLastAvailableId(messages);
  }

  /** Returns, for each origin, the ID that follows the last message available on a running node. */
  nextIds(): Map<string, number> {
    const nextIds = new Map<string, number>();
    for (const [origin, messages] of this.byOrigin) {
      const availableId = this.findLastAvailableId(messages);
      if (availableId > 0) nextIds.set(origin, availableId + 1);
    }
    return nextIds;
  }

  private record(node: number, origin: string, id: number): void {
    let messages = this.byOrigin.get(origin);
    if (messages === undefined)
      this.byOrigin.set(
        origin,
        (messages = { origin, ids: [], lastAvailableId: 0, replica: node, checkedAt: this.nodeChanges }),
      );
    if (id > lastId(messages)) messages.ids.push(id);
    if (id <= messages.lastAvailableId) return;
    messages.lastAvailableId = id;
    messages.replica = node;
  }

  private findLastAvailableId(messages: OriginMessages): number {
    if (messages.checkedAt === this.nodeChanges) return messages.lastAvailableId;
    const { engine } = this;
    if (!isRunning(engine, messages.replica) || engine.nextId(messages.replica, messages.origin) <= lastId(messages))
      this.findReplica(messages);
    else messages.lastAvailableId = lastId(messages);
    messages.checkedAt = this.nodeChanges;
    return messages.lastAvailableId;
  }

  private findReplica(messages: OriginMessages): void {
    let highestId = 0;
    for (let node = 0; node < this.engine.names.length && highestId < lastId(messages); node++) {
      const availableId = isRunning(this.engine, node) ? this.engine.nextId(node, messages.origin) - 1 : 0;
      if (availableId <= highestId) continue;
      highestId = availableId;
      messages.replica = node;
    }
    messages.lastAvailableId = messages.ids.findLast((id) => id <= highestId) ?? 0;
  }
}

function lastId({ ids }: OriginMessages): number {
  return ids.at(-1) ?? 0;
}

/** Returns whether a node is up or paused. */
export function isRunning(engine: Engine, node: number): boolean {
  const state = engine.state(node);
  return state === 'up' || state === 'paused';
}

/**
 * Returns a function that reports whether all running nodes have every message in `target`.
 *
 * @param isIncluded Selects the nodes that must have the messages. The default is all running nodes.
 */
export function makeConvergenceCheck(
  engine: Engine,
  target: ConvergenceTarget,
  isIncluded: typeof isRunning = isRunning,
): () => boolean {
  return createTrueForAllIndexesCheck(
    () => engine.names.length,
    (node) => !isIncluded(engine, node) || !target.isMissingAt(node),
  );
}

/**
 * Returns a function that reports whether `predicate` is true for all indexes below `count()`. Repeated calls are cheap
 * because each call resumes at the index that failed in the previous call.
 */
export function createTrueForAllIndexesCheck(
  count: () => number,
  predicate: (index: number) => boolean,
): () => boolean {
  let index = 0;
  return () => {
    const all = count();
    for (let checked = 0; checked < all; checked++) {
      if (!predicate(index)) return false;
      index = index + 1 < all ? index + 1 : 0;
    }
    return true;
  };
}

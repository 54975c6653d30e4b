// Convergence detection. A network has converged when every running node has every message that any running node has.
//
// The check may run after every event of a large network, so it is incremental. `ConvergenceTarget` tracks the highest
// available message ID of each origin, and the check resumes at the node that failed it last.

import type { Engine } from './engine.js';

interface OriginTexts {
  readonly origin: string;
  /** IDs of the origin's messages, in ascending order. Gaps are route rumors. */
  readonly ids: number[];
  /** Highest message ID that a running node has. `replica` is such a node. */
  lastHeld: number;
  holder: number;
  /** The value of `nodeChanges` when `lastAvailableId` was last verified. */
  checkedAt: number;
}

/**
 * The set of messages that every running node must have for the network to be converged. Route rumors are excluded
 * because the newest route rumor is always still spreading. Messages that exist only on crashed or removed nodes are
 * excluded because no node can send them.
 */
export class ConvergenceTarget {
  private readonly byOrigin = new Map<string, OriginTexts>();
  /** Number of node state changes so far. A change invalidates the cached `lastAvailableId` of every origin. */
  private nodeChanges = 0;
  /**
   * The origin that a node was last found to be behind on. It is checked first because other nodes are likely behind on
   * it too.
   */
  private lastMissing: OriginTexts | undefined;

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
    if (this.lastMissing !== undefined && this.lacks(node, this.lastMissing)) return true;
    for (const texts of this.byOrigin.values()) {
      if (!this.lacks(node, texts)) continue;
      this.lastMissing = texts;
      return true;
    }
    return false;
  }

  private lacks(node: number, texts: OriginTexts): boolean {
    const nextId = this.engine.nextId(node, texts.origin);
    return nextId <= lastId(texts) && nextId <= this.lastHeldOf(texts);
  }

  /** Returns, for each origin, the ID that follows the last message available on a running node. */
  nextIds(): Map<string, number> {
    const nextIds = new Map<string, number>();
    for (const [origin, texts] of this.byOrigin) {
      const held = this.lastHeldOf(texts);
      if (held > 0) nextIds.set(origin, held + 1);
    }
    return nextIds;
  }

  private record(node: number, origin: string, id: number): void {
    let texts = this.byOrigin.get(origin);
    if (texts === undefined)
      this.byOrigin.set(origin, (texts = { origin, ids: [], lastHeld: 0, holder: node, checkedAt: this.nodeChanges }));
    if (id > lastId(texts)) texts.ids.push(id);
    if (id <= texts.lastHeld) return;
    texts.lastHeld = id;
    texts.holder = node;
  }

  private lastHeldOf(texts: OriginTexts): number {
    if (texts.checkedAt === this.nodeChanges) return texts.lastHeld;
    const { engine } = this;
    if (!isRunning(engine, texts.holder) || engine.nextId(texts.holder, texts.origin) <= lastId(texts))
      this.findHolder(texts);
    else texts.lastHeld = lastId(texts);
    texts.checkedAt = this.nodeChanges;
    return texts.lastHeld;
  }

  private findHolder(texts: OriginTexts): void {
    let most = 0;
    for (let node = 0; node < this.engine.names.length && most < lastId(texts); node++) {
      const held = isRunning(this.engine, node) ? this.engine.nextId(node, texts.origin) - 1 : 0;
      if (held <= most) continue;
      most = held;
      texts.holder = node;
    }
    texts.lastHeld = texts.ids.findLast((id) => id <= most) ?? 0;
  }
}

function lastId({ ids }: OriginTexts): number {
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
  counts: typeof isRunning = isRunning,
): () => boolean {
  return checkOfAll(
    () => engine.names.length,
    (node) => !counts(engine, node) || !target.isMissingAt(node),
  );
}

/**
 * Returns a function that reports whether `predicate` is true for all indexes below `count()`. Repeated calls are cheap
 * because each call resumes at the index that failed in the previous call.
 */
export function checkOfAll(count: () => number, holds: (index: number) => boolean): () => boolean {
  let index = 0;
  return () => {
    const all = count();
    for (let checked = 0; checked < all; checked++) {
      if (!holds(index)) return false;
      index = index + 1 < all ? index + 1 : 0;
    }
    return true;
  };
}

import type { Engine } from './engine.js';

interface OriginTexts {
  readonly origin: string;
  /** Their ids, ascending. The ids between them are those of route rumors. */
  readonly ids: number[];
  /** The last one that a running node holds, and one such node. */
  lastHeld: number;
  holder: number;
  /** The value of `nodeChanges` at which that was found. */
  checkedAt: number;
}

/**
 * The texts that a network converges on, as its nodes accept them. Route rumors do not count: there is always a newest one that is not
 * everywhere yet. Nor do texts that only nodes hold that are down or gone: no node could send them.
 */
export class ConvergenceTarget {
  private readonly byOrigin = new Map<string, OriginTexts>();
  /** How often nodes came and went. */
  private nodeChanges = 0;
  /** Of which a node last lacked a text: mostly others lack the same. */
  private lastMissing: OriginTexts | undefined;

  /** To be created before anything is published. */
  constructor(private readonly engine: Engine) {
    engine.observe({
      onAccepted: (_at, node, origin, id) => this.record(node, origin, id),
      onNodeChange: () => void this.nodeChanges++,
    });
  }

  /** Whether a node lacks a text that a running one holds. */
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

  /** By origin, the id after the last text that a running node holds. */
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

/** Whether a node is up or paused. */
export function isRunning(engine: Engine, node: number): boolean {
  const state = engine.state(node);
  return state === 'up' || state === 'paused';
}

/** Returns a check for convergence: whether all running nodes hold every text that any of them holds. `counts`: leaves out some of them. */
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
 * Returns a check whether something holds of all indices below `count`. Cheap to call again and again: it remembers one of which it does not hold, and looks
 * at no other until it does.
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

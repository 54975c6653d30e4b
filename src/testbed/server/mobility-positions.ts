// Reports the positions of the nodes that a network file's `mobility` moves. The resulting link changes are part of the
// timeline, so nothing in this file affects the run.

import { toDuration } from '../../../clients/typescript/src/durations.js';
import type { Engine } from '../engines/engine.js';
import { PathPosition, type Point } from '../scenario/mobility/geometry.js';
import type { MovementPath } from '../scenario/mobility/plan-mobility.js';
import type { NetworkEventLog } from './network-event-log.js';

/** Maximum interval between the events of a traveling node, for watchers that have missed the start of its journey. */
const REPEAT_INTERVAL_MS = 5_000;

/** The part of `HostedNetwork` that `MobilityPositions` uses. */
interface PositionHost {
  readonly engine: Engine;
  readonly eventLog: NetworkEventLog;
  readonly closing: AbortSignal;
}

/** Records a move event for each leg of each path, at the time when the leg begins. */
export class MobilityPositions {
  readonly range: number;
  private readonly until: number;
  private readonly paths = new Map<number, PathPosition>();

  /** @param start Network time at which the paths begin, in milliseconds. */
  constructor(
    private readonly hosted: PositionHost,
    paths: readonly MovementPath[],
    { range, until }: { readonly range: number; readonly until: number },
    private readonly start: number,
  ) {
    this.range = range;
    this.until = until;
    for (const { node: name, waypoints } of paths) {
      const node = hosted.engine.find(name) as number;
      this.paths.set(node, new PathPosition(waypoints));
      // The page assumes that a node has waited at the start of its first leg, which covers the warm-up.
      this.scheduleLeg(node, 0);
    }
  }

  /** Returns the current position of a node, or undefined if the node is absent, has no path or has been removed. */
  positionOf(node: number): Point | undefined {
    const { engine } = this.hosted;
    return engine.state(node) === 'removed' ? undefined : this.advance(node, engine.time.now - this.start);
  }

  /** Returns the position of a node at a time of its path, in milliseconds. */
  private advance(node: number, time: number): Point | undefined {
    const path = this.paths.get(node);
    path?.advanceTo(Math.max(0, Math.min(time, this.until)));
    return path?.isPresent === true ? { x: path.x, y: path.y } : undefined;
  }

  private scheduleLeg(node: number, time: number, wasAbsent = false): void {
    const { engine, closing } = this.hosted;
    engine.time.at(this.start + time, () => void (closing.aborted || this.recordLeg(node, time, wasAbsent)));
  }

  private recordLeg(node: number, dueTime: number, wasAbsent: boolean): void {
    const { engine, eventLog } = this.hosted;
    if (engine.state(node) === 'removed') return;
    const time = Math.max(dueTime, engine.time.now - this.start);
    const start = this.advance(node, time);
    const next = time < this.until ? this.paths.get(node)?.nextWaypoint : undefined;
    const isLeaving = next !== undefined && Number.isNaN(next.x);
    const isTraveling = start !== undefined && next !== undefined && (next.x !== start.x || next.y !== start.y);
    const leg =
      isTraveling && !isLeaving
        ? { end: { x: next.x, y: next.y }, duration: toDuration(next.at - time) }
        : { end: isLeaving ? undefined : start, duration: toDuration(0) };
    // Without this event, a watcher that has missed the absence would assume that the vehicle has waited at the start.
    if (wasAbsent)
      eventLog.recordMove(engine.time.now, node, { start: undefined, end: start, duration: toDuration(0) });
    eventLog.recordMove(engine.time.now, node, { start, ...leg });
    if (next !== undefined)
      this.scheduleLeg(
        node,
        Math.min(next.at, this.until, isTraveling ? time + REPEAT_INTERVAL_MS : Infinity),
        leg.end === undefined,
      );
  }
}

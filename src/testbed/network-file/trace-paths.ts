// Collects the waypoints that the readers of movement files find.

import { invalidRequest } from '../../core/protocol/errors.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';
import { endTimeOf } from '../scenario/mobility/geometry.js';
import { tooManyWaypointsError } from '../scenario/mobility/plan-mobility.js';

/** Collects the waypoints of all nodes, and enforces their order and their limits. */
export class Paths {
  readonly byNode = new Map<string, number[]>();
  private count = 0;

  /** @param canJump Whether the previous waypoint of the node may have the same time. */
  add(node: string, at: number, x: number, y: number, canJump = false): void {
    let waypoints = this.byNode.get(node);
    if (waypoints === undefined) this.byNode.set(node, (waypoints = []));
    else if (canJump ? at < endTimeOf(waypoints) : at <= endTimeOf(waypoints))
      throw invalidRequest(
        `${node} has a position at ${at} ms after a position at ${endTimeOf(waypoints)} ms; sort the ${canJump ? 'positions' : 'lines'} of each node by time`,
      );
    if (waypoints.push(at, x, y) / 3 > INPUT_LIMITS.nodeWaypoints.max) throw tooManyWaypointsError(node);
    if (++this.count > INPUT_LIMITS.waypoints.max) throw tooManyWaypointsError();
  }

  /** Subtracts `start` from all times. */
  shift(start: number): void {
    for (const waypoints of start === 0 ? [] : this.byNode.values())
      for (let offset = 0; offset < waypoints.length; offset += 3) (waypoints[offset] as number) -= start;
  }
}

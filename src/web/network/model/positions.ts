// The positions of the nodes over time, in a network that has a radio range or mobility.

import { lowerBound } from '../../../core/collections.js';
import type { Point } from '../../../testbed/scenario/mobility/geometry.js';

/** A straight move at constant speed. Times are in milliseconds of network time. */
interface Move {
  readonly at: number;
  /** The position before the move, or undefined if the node had not been placed. */
  readonly start: Point | undefined;
  /** The destination, or undefined if the node no longer has a position. */
  readonly end: Point | undefined;
  readonly duration: number;
}

/** Maximum number of moves to retain for each node. The older half is discarded when the limit is exceeded. */
const MAX_RETAINED_MOVES = 2_000;

/** Records the moves of each node, and interpolates its position at any time. */
export class PositionTrace {
  private readonly moves = new Map<number, Move[]>();
  /** The positions in the server's latest snapshot. They apply to the nodes whose moves the server has discarded. */
  private readonly reported = new Map<number, Point>();

  setReported(node: number, position: Point): void {
    this.reported.set(node, position);
  }

  add(node: number, move: Move): void {
    const moves = this.moves.get(node) ?? [];
    this.moves.set(node, moves);
    if (moves.push(move) > MAX_RETAINED_MOVES) moves.splice(0, MAX_RETAINED_MOVES / 2);
  }

  /** Discards all moves after events were missed, because a missed move may have replaced them. */
  onMissed(): void {
    this.moves.clear();
  }

  /** Returns the position of a node at a time, or undefined if the node had no position then. */
  at(node: number, time: number): Point | undefined {
    const moves = this.moves.get(node);
    if (moves === undefined) return this.reported.get(node);
    const move = moves[lowerBound(0, moves.length, (index) => (moves[index] as Move).at <= time) - 1];
    if (move === undefined) return moves[0]?.start;
    const { at, end, start = end, duration } = move;
    if (time >= at + duration || start === undefined || end === undefined) return end;
    const progress = (time - at) / duration;
    return { x: start.x + (end.x - start.x) * progress, y: start.y + (end.y - start.y) * progress };
  }
}

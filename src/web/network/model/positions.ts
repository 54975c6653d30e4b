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

/** Maximum number of moves to retain. The older half of the period is discarded when the limit is exceeded. */
export const MAX_RETAINED_MOVES = 200_000;

/** Records the moves of each node, and interpolates its position at any time from `knownSince` on. */
export class PositionTrace {
  /** Network time before which moves were discarded or missed, in milliseconds. */
  knownSince = 0;
  private readonly moves = new Map<number, Move[]>();
  private count = 0;
  /** The positions in the server's latest snapshot. They apply to the nodes whose moves the server has discarded. */
  private readonly reported = new Map<number, Point | undefined>();

  setReported(node: number, position: Point | undefined): void {
    this.reported.set(node, position);
  }

  add(node: number, move: Move): void {
    const moves = this.moves.get(node) ?? [];
    this.moves.set(node, moves);
    moves.push(move);
    if (++this.count <= MAX_RETAINED_MOVES) return;
    this.knownSince = (this.knownSince + move.at) / 2;
    for (const each of this.moves.values()) this.count -= each.splice(0, indexAt(each, this.knownSince)).length;
  }

  /** Discards all moves, because a move that was missed before the given time may have replaced them. */
  restartAt(time: number): void {
    this.moves.clear();
    this.count = 0;
    this.knownSince = time;
  }

  /** Returns the position of a node at a time, or undefined if the node had no position then. */
  at(node: number, time: number): Point | undefined {
    const moves = this.moves.get(node);
    if (moves === undefined) return this.reported.get(node);
    const move = moves[indexAt(moves, time)];
    if (move === undefined) return moves[0]?.start;
    const { at, end, start = end, duration } = move;
    if (time >= at + duration || start === undefined || end === undefined) return end;
    const progress = (time - at) / duration;
    return { x: start.x + (end.x - start.x) * progress, y: start.y + (end.y - start.y) * progress };
  }
}

/** Returns the index of the last move that began at or before a time, or -1 if there is none. */
function indexAt(moves: readonly Move[], time: number): number {
  return lowerBound(0, moves.length, (index) => (moves[index] as Move).at <= time) - 1;
}

// The geometry of nodes that move in a plane. Only basic arithmetic is used, so the results are identical on every
// platform.

/** A position. Coordinates can use any unit, as long as all distances use the same unit. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/**
 * The path of a node: the time in milliseconds, x and y of each waypoint, in time order. The list is flat because a trace
 * has millions of waypoints.
 *
 * The node moves between waypoints in a straight line at constant speed, and stands still before the first and after the
 * last waypoint. Two waypoints with the same time are a jump. If the coordinates of a waypoint are NaN, the node is absent
 * between the previous and the next waypoint.
 */
export type Waypoints = readonly number[];

/** Returns the time of the last waypoint, or 0 if the path is empty. */
export function endTimeOf(waypoints: Waypoints): number {
  return waypoints[waypoints.length - 3] ?? 0;
}

export function distance(a: Point, b: Point): number {
  return Math.sqrt(squaredDistance(a, b));
}

export function isWithin(a: Point, b: Point, range: number): boolean {
  return squaredDistance(a, b) <= range * range;
}

function squaredDistance(a: Point, b: Point): number {
  const x = b.x - a.x;
  const y = b.y - a.y;
  return x * x + y * y;
}

/** Interpolates the position of a node along its path as time advances. */
export class PathPosition {
  x = Number.NaN;
  y = Number.NaN;
  /** Offset of the next waypoint in `waypoints`. */
  private next = 0;

  constructor(readonly waypoints: Waypoints) {}

  /** Whether the node has a position. An absent node is not within range of any node. */
  get isPresent(): boolean {
    return !Number.isNaN(this.x);
  }

  /** The waypoint that the node is heading for, or undefined at the end of the path. */
  get nextWaypoint(): (Point & { readonly at: number }) | undefined {
    const [at, x, y] = this.waypoints.slice(this.next, this.next + 3);
    return at === undefined ? undefined : { at, x: x as number, y: y as number };
  }

  advanceTo(time: number): void {
    const { waypoints } = this;
    while (this.next < waypoints.length && (waypoints[this.next] as number) <= time) this.next += 3;
    const behind = Math.max(0, this.next - 3);
    const since = waypoints[behind] as number;
    this.x = waypoints[behind + 1] as number;
    this.y = waypoints[behind + 2] as number;
    if (time <= since || this.next === waypoints.length) return;
    const progress = (time - since) / ((waypoints[behind + 3] as number) - since);
    this.x += ((waypoints[behind + 4] as number) - this.x) * progress;
    this.y += ((waypoints[behind + 5] as number) - this.y) * progress;
  }
}

/** Sorts nodes into square cells as wide as the radio range, so that finding neighbors does not scan all nodes. */
export class RangeGrid {
  private readonly cells = new Map<number, Set<number>>();
  private readonly cellByNode = new Map<number, number>();

  constructor(private readonly range: number) {}

  /** Adds a node, or updates its position. Removes the node if the position is undefined. */
  set(node: number, position: Point | undefined): void {
    const cell = position && this.cellOf(position);
    const previous = this.cellByNode.get(node);
    if (cell === previous) return;
    if (previous !== undefined) {
      const others = this.cells.get(previous) as Set<number>;
      others.delete(node);
      if (others.size === 0) this.cells.delete(previous);
    }
    if (cell === undefined) return void this.cellByNode.delete(node);
    this.cellByNode.set(node, cell);
    this.cells.set(cell, (this.cells.get(cell) ?? new Set<number>()).add(node));
  }

  /** Returns the nodes in the nine cells around a position, which include all nodes that are within range. */
  around(position: Point): number[] {
    const nodes: number[] = [];
    for (let near = 0; near < 9; near++) {
      const cell = this.cells.get(this.cellOf(position, (near % 3) - 1, Math.floor(near / 3) - 1));
      if (cell !== undefined) for (const node of cell) nodes.push(node);
    }
    return nodes;
  }

  /** Returns a small integer, which is a fast key. Cells that are 2^15 columns or rows apart share a key. */
  private cellOf({ x, y }: Point, columnOffset = 0, rowOffset = 0): number {
    const column = ((Math.floor(x / this.range) | 0) + columnOffset) & 0x7fff;
    return (column << 15) | (((Math.floor(y / this.range) | 0) + rowOffset) & 0x7fff);
  }
}

// Finds the pairs of nodes that come within range of each other or leave the range, as time advances.
//
// Searching a grid at every step is too slow for long traces. The tracker therefore keeps a Verlet list: the pairs that
// are within the range plus a margin. No other pair can come within range until a node has moved by half of the margin,
// so a step compares only the listed pairs. Nodes before their first or after their last waypoint cost nothing.

import { invalidRequest } from '../../../core/protocol/errors.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import { endTimeOf, isWithin, PathPosition, RangeGrid, type Waypoints } from './geometry.js';

/** The margin as a fraction of the range. */
const MARGIN = 1;

class TrackedNode extends PathPosition {
  /** The position at which the pairs were last listed. */
  readonly listed = { x: Number.NaN, y: Number.NaN };
  readonly contacts = new Set<TrackedNode>();
  isMoving = true;
  readonly start = this.waypoints[0] as number;
  readonly end = endTimeOf(this.waypoints);

  constructor(
    waypoints: Waypoints,
    readonly index: number,
  ) {
    super(waypoints);
  }
}

/** Two nodes, of which `a` has the lower index. */
interface Pair {
  readonly a: TrackedNode;
  readonly b: TrackedNode;
  isLinked: boolean;
}

export class RangeTracker {
  private readonly nodes: readonly TrackedNode[];
  /** The nodes that have not reached their first waypoint, latest first. */
  private readonly waiting: TrackedNode[];
  private moving: TrackedNode[];
  private pairs: Pair[] = [];
  private readonly grid: RangeGrid;
  private linkCount = 0;

  constructor(
    paths: readonly Waypoints[],
    private readonly range: number,
  ) {
    this.nodes = paths.map((waypoints, index) => new TrackedNode(waypoints, index));
    this.moving = [...this.nodes];
    this.waiting = this.nodes.filter((node) => node.start > 0).sort((a, b) => b.start - a.start);
    this.grid = new RangeGrid(range * (1 + MARGIN));
  }

  /**
   * Returns the pairs whose link has changed since the previous call, ordered by their indexes. The first call must be
   * for time 0. Throws INVALID_REQUEST if too many pairs are linked.
   */
  advanceTo(time: number): readonly Readonly<Pair>[] {
    const { waiting, moving, range } = this;
    let isOutdated = time === 0;
    for (let node = waiting.at(-1); node !== undefined && node.start <= time; node = waiting.at(-1)) {
      waiting.pop();
      if (!node.isMoving) moving.push(node);
      node.isMoving = isOutdated = true;
    }
    for (const node of moving) {
      node.advanceTo(time);
      isOutdated ||= node.isPresent && !isWithin(node, node.listed, (range * MARGIN) / 2);
    }
    if (isOutdated) this.listPairs(time);
    const changed = this.pairs.filter(({ a, b, isLinked }) => isWithin(a, b, range) !== isLinked);
    for (const pair of changed) {
      pair.isLinked = !pair.isLinked;
      pair.a.contacts[pair.isLinked ? 'add' : 'delete'](pair.b);
      pair.b.contacts[pair.isLinked ? 'add' : 'delete'](pair.a);
      this.linkCount += pair.isLinked ? 1 : -1;
    }
    checkLinkCount(this.linkCount);
    return changed.sort((one, other) => one.a.index - other.a.index || one.b.index - other.b.index);
  }

  /** Lists the linked pairs and the nearby pairs in which at least one node is moving. */
  private listPairs(time: number): void {
    const { grid, moving, nodes, range } = this;
    for (const node of moving) {
      node.listed.x = node.x;
      node.listed.y = node.y;
      grid.set(node.index, node.isPresent ? node : undefined);
    }
    const pairs: Pair[] = [];
    let inRange = 0;
    const add = (node: TrackedNode, other: TrackedNode, isLinked: boolean): void => {
      if (other.index > node.index) pairs.push({ a: node, b: other, isLinked });
      else if (!other.isMoving) pairs.push({ a: other, b: node, isLinked });
      else return;
      if (isWithin(node, other, range)) checkLinkCount(++inRange);
    };
    for (const node of moving) {
      for (const other of node.contacts) add(node, other, true);
      for (const index of node.isPresent ? grid.around(node) : []) {
        const other = nodes[index] as TrackedNode;
        if (isWithin(node, other, range * (1 + MARGIN)) && !node.contacts.has(other)) add(node, other, false);
      }
    }
    this.pairs = pairs;
    this.moving = moving.filter((node) => (node.isMoving = node.start <= time && time < node.end));
  }
}

function checkLinkCount(count: number): void {
  const { max } = INPUT_LIMITS.mobilityContacts;
  if (count > max) throw invalidRequest(`mobility links more than ${max} pairs of nodes at once; reduce "range"`);
}

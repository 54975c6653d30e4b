// The layout of a network that has a radio range. Nodes are drawn at their positions, and dragging a node moves it on
// the server.

import { describeError } from '../../api/api.js';
import { moveNode } from '../commands.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { LINK_LENGTH } from './force-layout.js';

/** Length of the radio range, in layout units. A typical link is shorter than the range. */
export const RADIO_RANGE_LENGTH = 1.5 * LINK_LENGTH;

/** Converts between the positions of the nodes and the layout, whose y axis points down. */
export class RadioLayout {
  /** The nodes that the last call of `place` has put into the rows below the others. */
  unplaced: readonly number[] = [];
  /** The pointer's position for each node whose drag the model does not reflect yet, in layout units. */
  private readonly dragged = new Map<number, Point>();
  private readonly scale: number;

  constructor(
    private readonly session: NetworkSession,
    range: number,
  ) {
    this.scale = RADIO_RANGE_LENGTH / range;
  }

  /** Returns the interleaved x and y coordinates at a time. Nodes that have no position wait in rows below the others. */
  place(time: number): Float32Array<ArrayBuffer> {
    const { positions, changes } = this.session.model;
    const points = changes.states.map((_, node) => {
      const position = positions.at(node, time);
      return this.dragged.get(node) ?? (position && { x: position.x * this.scale, y: -position.y * this.scale });
    });
    this.unplaced = points.flatMap((point, node) => (point === undefined ? node : []));
    const placed = points.filter((point) => point !== undefined);
    const left = placed.reduce((min, { x }) => Math.min(min, x), placed[0]?.x ?? 0);
    const top = placed.reduce((max, { y }) => Math.max(max, y), placed[0]?.y ?? 0) + RADIO_RANGE_LENGTH;
    const columns = Math.ceil(2 * Math.sqrt(this.unplaced.length));
    let waiting = 0;
    const nextSpot = (index: number): number[] => [
      left + LINK_LENGTH * (index % columns),
      top + LINK_LENGTH * Math.floor(index / columns),
    ];
    return Float32Array.from(points.flatMap((point) => (point ? [point.x, point.y] : nextSpot(waiting++))));
  }

  /** Moves a node to a layout position. One request per node is in flight, and the next one takes the latest position. */
  drag(node: number, position: Point): void {
    const isSending = this.dragged.has(node);
    this.dragged.set(node, position);
    if (!isSending) void this.send(node);
  }

  private async send(node: number): Promise<void> {
    const { session, dragged, scale } = this;
    try {
      for (let sent: Point | undefined; sent !== dragged.get(node);) {
        sent = dragged.get(node) as Point;
        await moveNode(session, node, { x: sent.x / scale, y: -sent.y / scale });
      }
    } catch (error) {
      session.statusText.value = describeError(error);
    }
    dragged.delete(node);
  }
}

// The layout of a self-organizing cluster. Its links are random and keep changing, so a force-directed layout would
// reveal no structure and never settle. The positions depend only on the number of nodes.

import { LINK_LENGTH } from '../graph/force-layout.js';

/** Maximum number of nodes on a circle, where no link passes behind a node. Larger clusters fill a disk. */
export const MAX_CIRCLE_NODES = 36;
const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5));

/** Returns the interleaved x and y coordinates of `count` nodes. The first node is at the top or in the center. */
export function placeClusterNodes(count: number): Float32Array<ArrayBuffer> {
  const positions = new Float32Array(2 * count);
  for (let node = 0; node < count; node++) {
    // The disk is a sunflower spiral, which gives each node the same area.
    const [radius, angle] =
      count <= MAX_CIRCLE_NODES
        ? [Math.max(1, count / (2 * Math.PI)), (2 * Math.PI * node) / count]
        : [Math.sqrt(node === 0 ? 0 : (node + 1) / Math.PI), node * GOLDEN_ANGLE];
    positions.set([LINK_LENGTH * radius * Math.sin(angle), -LINK_LENGTH * radius * Math.cos(angle)], 2 * node);
  }
  return positions;
}

/** The label of a node that belongs to no component. */
export const EXCLUDED = -1;

/**
 * Finds the connected components of an undirected graph whose nodes are numbered from 0.
 *
 * @param forEachNeighbor Calls `visit` with each neighbor of a node.
 * @param isIncluded Selects the nodes that count. A path cannot lead through any other node.
 * @returns For each node, the lowest node of its component, or `EXCLUDED`.
 */
export function labelComponents(
  nodeCount: number,
  forEachNeighbor: (node: number, visit: (neighbor: number) => void) => void,
  isIncluded: (node: number) => boolean = () => true,
): Int32Array {
  const labels = new Int32Array(nodeCount).fill(EXCLUDED);
  const waiting: number[] = [];
  let first = 0;
  const visit = (node: number): void => {
    if (labels[node] !== EXCLUDED || !isIncluded(node)) return;
    labels[node] = first;
    waiting.push(node);
  };
  for (; first < nodeCount; first++) {
    visit(first);
    for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) forEachNeighbor(node, visit);
  }
  return labels;
}

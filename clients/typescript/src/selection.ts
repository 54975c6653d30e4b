import type { DeepPartial, NodeSelection } from '../../../src/gen/peerster/v1alpha/network.js';

/**
 * A node, a node name, or an array of these. A name can also be a range such as `n3..n7` (in the order in which the
 * nodes were added) or a pattern such as `n*`. `*` selects all nodes.
 */
export type NodeSelector = NodeOrName | readonly NodeOrName[];

/** A node or its name. */
export type NodeOrName = string | { readonly name: string };

/** Returns the name of a node, or the argument itself if it is a string. */
export function nameOf(node: NodeOrName): string {
  return typeof node === 'string' ? node : node.name;
}

/** Converts selectors to the API's NodeSelection message. */
export function selectNodes(...selectors: readonly NodeSelector[]): DeepPartial<NodeSelection> {
  const names = selectors.flat().map(nameOf);
  return names.length === 1 && names[0] === '*' ? { all: true } : { names };
}

import type { DeepPartial, NodeSelection } from '../../../src/gen/peerster/v1alpha/network.js';
import { invalidRequestError } from './errors.js';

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

/** Like {@link selectNodes}, but throws `INVALID_REQUEST` if the selection is empty. */
export function requireNodes(...selectors: readonly NodeSelector[]): DeepPartial<NodeSelection> {
  if (selectors.flat().length === 0)
    throw invalidRequestError('no nodes are selected; name at least one node, or pass "*" for all nodes');
  return selectNodes(...selectors);
}

/** Any number of node selectors, optionally followed by an options object. */
export type NodeArguments<Options> = NodeSelector[] | [...nodes: NodeSelector[], options: Options];

/** Separates node selectors from a trailing options object. */
export function splitArguments<Options extends object>(args: NodeArguments<Options>): [NodeSelector[], Options] {
  const last = args.at(-1);
  const hasOptions = typeof last === 'object' && !Array.isArray(last) && !('name' in last);
  return [(hasOptions ? args.slice(0, -1) : args) as NodeSelector[], (hasOptions ? last : {}) as Options];
}

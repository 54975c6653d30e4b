// The arguments and handlers that the subcommands for nodes and links share.

import { selectNodes } from '../../../../clients/typescript/src/selection.js';
import { formatNames } from '../../../testbed/scenario/node-patterns.js';
import { Argument } from '../../parser/declarations.js';
import type { HandlerContext, HandlerOutput, NetworkCommandHandler } from './call-server.js';

export const NODES_ARGUMENT = [
  new Argument('<nodes...>', 'node names, ranges (n3..n7) or patterns (n*); "*" selects all nodes').completes('nodes'),
] as const;

export const LINK_ARGUMENTS = [
  new Argument('<node>', 'node at one end of the link').completes('nodes'),
  new Argument('<peer>', 'node at the other end'),
] as const;

export const MAX_LISTED_NODES = 20;

type NodesMethod = 'crashNodes' | 'pauseNodes' | 'resumeNodes' | 'removeNodes';

/** Returns a handler that calls `method` for the given nodes and prints the names of the affected nodes. */
export function createNodesHandler(method: NodesMethod, pastTense: string) {
  return async ({ networks, network }: HandlerContext, words: readonly string[]): Promise<HandlerOutput> => {
    const { names } = await networks[method]({ network, nodes: selectNodes(words) });
    return [names, names.length === 0 ? 'nothing to do' : `${pastTense}: ${formatNames(names, MAX_LISTED_NODES)}`];
  };
}

/** Returns a handler that calls `method` for the link between two nodes. */
export function createLinkHandler(method: 'addLinks' | 'removeLinks', pastTense: string): NetworkCommandHandler {
  return async ({ networks, network }, [a = '', b = '']) => {
    await networks[method]({ network, links: [{ a, b }] });
    return [{ a, b }, `${pastTense}: ${a} and ${b}`];
  };
}

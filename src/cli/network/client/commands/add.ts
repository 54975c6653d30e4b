// `peerster network add`: adds nodes to a network.

import { formatNames } from '../../../../testbed/scenario/node-patterns.js';
import { UsageError } from '../../../io.js';
import { Argument, Option } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { MAX_LISTED_NODES } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';
import { splitNames } from '../values.js';

export const networkAddParser = clientSubcommand({
  name: 'add',
  summary: 'add nodes to a network',
  args: [new Argument('[names...]', 'names of the new nodes (default: one node with a generated name, such as n11)')],
  options: [
    new Option('--neighbors <nodes>', 'link each new node to these nodes, for example n1,n2').completes('nodes'),
  ],
  examples: ['add late --neighbors n1,n2', 'add ann bob'],
  run: add,
});

/** Adds the named nodes, or one node that the server names. */
async function add(
  { networks, network, flags }: HandlerContext<{ readonly neighbors?: string }>,
  words: readonly string[],
): Promise<HandlerOutput> {
  if (words.includes('')) throw new UsageError('a node name must not be empty; check for an unset shell variable');
  // Other commands read such a word as several nodes. It must not become the name of a single node.
  const selection = words.find((word) => /[,*?]|\.\./.test(word));
  if (selection !== undefined)
    throw new UsageError(
      `invalid node name "${selection}": must not be a list, range or pattern; give each new name as its own argument`,
    );
  const neighbors = flags.neighbors === undefined ? [] : splitNames(flags.neighbors);
  const requested = (words.length === 0 ? [''] : words).map((name) => ({ name, neighbors }));
  const names = (await networks.addNodes({ network, nodes: requested })).nodes.map(({ name }) => name);
  return [names, `added: ${formatNames(names, MAX_LISTED_NODES)}`];
}

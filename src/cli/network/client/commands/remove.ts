// `peerster network remove`: removes nodes permanently.

import { createNodesHandler, NODES_ARGUMENT } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkRemoveParser = clientSubcommand({
  name: 'remove',
  summary: 'remove nodes permanently',
  args: NODES_ARGUMENT,
  examples: ['remove n3', 'remove n3..n7'],
  run: createNodesHandler('removeNodes', 'removed'),
});

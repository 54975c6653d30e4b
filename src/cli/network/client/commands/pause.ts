// `peerster network pause`: pauses nodes until they are resumed.

import { createNodesHandler, NODES_ARGUMENT } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkPauseParser = clientSubcommand({
  name: 'pause',
  summary: 'pause nodes until they are resumed',
  args: NODES_ARGUMENT,
  examples: ['pause n3'],
  run: createNodesHandler('pauseNodes', 'paused'),
});

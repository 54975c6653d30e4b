// `peerster network crash`: stops nodes abruptly, simulating a crash.

import { createNodesHandler, NODES_ARGUMENT } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkCrashParser = clientSubcommand({
  name: 'crash',
  summary: 'stop nodes abruptly, simulating a crash',
  args: NODES_ARGUMENT,
  examples: ['crash n3', 'crash n3..n7'],
  run: createNodesHandler('crashNodes', 'crashed'),
});

// `peerster network link`: links two nodes, which makes them peers.

import { createLinkHandler, LINK_ARGUMENTS } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkLinkParser = clientSubcommand({
  name: 'link',
  summary: 'link two nodes, which makes them peers',
  args: LINK_ARGUMENTS,
  examples: ['link n1 n5'],
  run: createLinkHandler('addLinks', 'linked'),
});

// `peerster network unlink`: removes the link between two nodes.

import { createLinkHandler, LINK_ARGUMENTS } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkUnlinkParser = clientSubcommand({
  name: 'unlink',
  summary: 'remove the link between two nodes',
  args: LINK_ARGUMENTS,
  examples: ['unlink n1 n2'],
  run: createLinkHandler('removeLinks', 'unlinked'),
});

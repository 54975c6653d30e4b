// `peerster network delete`: deletes a network and all its nodes.

import { UsageError } from '../../../io.js';
import { Argument } from '../../../parser/declarations.js';
import type { HandlerContext } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';

export const networkDeleteParser = clientSubcommand({
  name: 'delete',
  summary: 'delete a network and all its nodes',
  args: [
    new Argument('[network]', 'network to delete; required if the server has more than one')
      .nonEmpty()
      .completes('networks'),
  ],
  examples: ['delete', 'delete net2'],
  run: remove,
});

/** Deletes a network, or cancels its creation if it is still being set up. */
async function remove(
  { networks, network, flags, io }: HandlerContext,
  [name = network]: readonly string[],
): Promise<void> {
  // `network` comes from --network or from PEERSTER_NETWORK. The argument may override the variable, as any option
  // does, but an argument that contradicts --network makes it unclear which network to delete.
  if (![name, '', io.env['PEERSTER_NETWORK']].includes(network))
    throw new UsageError(`both "${name}" and --network ${network} select the network to delete; specify only one`);
  await networks.deleteNetwork({ network: name });
  if (!flags.json) io.out(`deleted${name === '' ? '' : ` ${name}`}\n`);
}

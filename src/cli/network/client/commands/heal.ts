// `peerster network heal`: removes active faults and partitions.

import { Argument } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';

export const networkHealParser = clientSubcommand({
  name: 'heal',
  summary: 'remove active faults and partitions',
  args: [new Argument('[ids...]', 'IDs of the faults to heal (default: all)')],
  examples: ['heal', 'heal deaf'],
  run: heal,
});

/** Heals the faults with the given IDs, or all faults if no IDs are given. */
async function heal({ networks, network }: HandlerContext, words: readonly string[]): Promise<HandlerOutput> {
  const { ids } = await networks.healFaults({ network, ids: [...words] });
  return [ids, ids.length === 0 ? 'no active faults to heal' : `healed: ${ids.join(', ')}`];
}

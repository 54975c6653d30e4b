// `peerster network advance`: runs a network for a given duration.

import { toDuration } from '../../../../../clients/typescript/src/durations.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { Argument } from '../../../parser/declarations.js';
import { parseDurationMs } from '../../../parser/values.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';
import { formatMs } from '../values.js';

export const networkAdvanceParser = clientSubcommand({
  name: 'advance',
  summary: 'run a network for a given duration',
  args: [new Argument('<duration>', 'duration with a unit, for example 500ms or 2s')],
  examples: ['advance 2s'],
  run: advance,
});

/** Runs a network for the given duration and returns the new network time. */
async function advance(
  { networks, network, io }: HandlerContext,
  [duration = '']: readonly string[],
): Promise<HandlerOutput> {
  const response = await networks.advance(
    { network, duration: toDuration(parseDurationMs(duration, 'duration')) },
    { signal: io.stopSignal() },
  );
  return [api.AdvanceResponse.toJSON(response), `network time: ${formatMs(response.time)}`];
}

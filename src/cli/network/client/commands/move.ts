// `peerster network move`: moves a node in a network that has a radio range.

import { fromDuration } from '../../../../../clients/typescript/src/durations.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { formatNumber } from '../../../../text/format.js';
import { Argument, Option } from '../../../parser/declarations.js';
import { readNumber } from '../../../parser/values.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';

export const networkMoveParser = clientSubcommand({
  name: 'move',
  summary: 'move a node in a network that has a radio range',
  args: [
    new Argument('<node>', 'node to move').completes('nodes'),
    new Argument('<x>', 'first coordinate of the destination, in the unit of --radio-range'),
    new Argument('<y>', 'second coordinate of the destination'),
  ],
  options: [
    new Option(
      '--speed <distance>',
      'travel this distance per second of network time; the command does not wait for the arrival (default: place the node at once)',
    ).argParser((text) => readNumber(text, '--speed')),
  ],
  examples: ['move n1 0 0', 'move n1 300 -400 --speed 50'],
  run: move,
});

/** Places a node, or starts its journey and prints the travel time. */
async function move(
  { networks, network, flags: { speed = 0 } }: HandlerContext<{ readonly speed?: number }>,
  [node = '', x = '', y = '']: readonly string[],
): Promise<HandlerOutput> {
  const destination = { x: readNumber(x, '<x>'), y: readNumber(y, '<y>') };
  const response = await networks.moveNode({ network, node, ...destination, speed });
  // Round up, so that advancing by the printed time reaches the arrival.
  const travelMs = Math.ceil(fromDuration(response.duration));
  const text = travelMs === 0 ? `is at (${x}, ${y})` : `arrives at (${x}, ${y}) in ${formatNumber(travelMs)} ms`;
  return [api.MoveNodeResponse.toJSON(response), `${node} ${text}`];
}

// `peerster network restart`: restarts nodes, first crashing any that are running.

import { selectNodes } from '../../../../../clients/typescript/src/selection.js';
import { enumToString, stringToEnum } from '../../../../api/messages/enums.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { formatNames } from '../../../../testbed/scenario/node-patterns.js';
import { Option } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { MAX_LISTED_NODES, NODES_ARGUMENT } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkRestartParser = clientSubcommand({
  name: 'restart',
  summary: 'restart nodes, first crashing any that are running',
  args: NODES_ARGUMENT,
  options: [
    new Option('--memory <mode>', 'whether the nodes keep or lose their state')
      .choices(['kept', 'lost'])
      .default('lost'),
  ],
  examples: ['restart n3', 'restart n3 --memory kept'],
  run: restart,
});

async function restart(
  { networks, network, flags }: HandlerContext<{ readonly memory: 'kept' | 'lost' }>,
  words: readonly string[],
): Promise<HandlerOutput> {
  const { nodes } = await networks.restartNodes({
    network,
    nodes: selectNodes(words),
    memory: stringToEnum(api.NodeMemory, flags.memory),
  });
  const restarted = nodes.map(({ name, state }) => `${name} (${enumToString(api.NodeState, state)})`);
  return [
    nodes.map(({ name }) => name),
    `restarted (memory ${flags.memory}): ${formatNames(restarted, MAX_LISTED_NODES)}`,
  ];
}

// `peerster network partition`: partitions a network into groups of nodes.

import * as faults from '../../../../../clients/typescript/src/faults.js';
import { Argument, Option } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { addFault, type CommonFaultFlags, FAULT_OPTIONS } from '../faults.js';
import { clientSubcommand } from '../subcommand.js';
import { splitNames } from '../values.js';

export const networkPartitionParser = clientSubcommand({
  name: 'partition',
  summary: 'partition a network into groups of nodes',
  args: [
    new Argument(
      '<groups...>',
      'groups of nodes to isolate from each other, each written as a,b or n1..n5; the remaining nodes form one more group',
    ).completes('nodes'),
  ],
  options: [
    new Option('--one-way', 'block traffic in one direction only, from each group to the groups listed after it'),
    ...FAULT_OPTIONS,
  ],
  examples: ['partition n1..n5', 'partition n1 n2', 'partition n1,n2 n3,n4 --for 10s'],
  run: partition,
});

/** Partitions groups of nodes from each other. The remaining nodes form one more group. */
function partition(
  context: HandlerContext<CommonFaultFlags & { readonly oneWay?: boolean }>,
  words: readonly string[],
): Promise<HandlerOutput> {
  return addFault(context, faults.partition(...words.map(splitNames), { oneWay: context.flags.oneWay === true }));
}

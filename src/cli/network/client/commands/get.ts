// `peerster network get`: describes a network.

import { pagesOf } from '../../../../../clients/typescript/src/values.js';
import { enumToString } from '../../../../api/messages/enums.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { formatCount, formatNumber } from '../../../../text/format.js';
import { formatJsonMessage, printList } from '../../../output/format-values.js';
import { Option } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';
import { formatMs } from '../values.js';

export const networkGetParser = clientSubcommand({
  name: 'get',
  summary: 'describe a network',
  options: [new Option('--nodes', 'list the nodes of the network instead')],
  examples: ['get', 'get --network net2 --nodes'],
  run: get,
});

const PAGE_SIZE = 10_000;

/** Describes a network, or lists its nodes if --nodes is set. */
async function get({
  networks,
  network,
  flags,
  io,
}: HandlerContext<{ readonly nodes?: boolean }>): Promise<HandlerOutput> {
  if (flags.nodes) return listNodes({ networks, network, flags, io });
  const response = await networks.getNetwork({ network });
  const summary = response.network as api.Network;
  const lines = [
    `${summary.name}: ${enumToString(api.NetworkEngine, summary.engine)}, ${summary.course ? 'course mode, ' : ''}${summary.cluster && `cluster ${summary.cluster}, `}strategy ${summary.strategy}, seed ${summary.seed}, time ${formatMs(summary.time)}${formatSpeed(summary.speed)}`,
    `${formatNumber(summary.upNodeCount)} of ${formatCount(summary.nodeCount, 'node')} up, ${formatCount(Number(summary.linkCount), 'link')}, ${formatCount(summary.scheduledActionCount, 'scheduled action')}${summary.radioRange === undefined ? '' : `, radio range ${summary.radioRange}`}`,
    ...(summary.failure === '' ? [] : [`failed: ${summary.failure}`]),
    ...response.faults.map((fault) => `fault ${fault.id}: ${fault.description}`),
  ];
  return [api.GetNetworkResponse.toJSON(response), lines.join('\n')];
}

/**
 * Formats the speed of a network, given as a multiple of real time. A speed of 0 means that time advances only during
 * API calls, and is not shown.
 */
function formatSpeed(speed: number): string {
  if (speed === 0) return '';
  return speed === 1 ? ', running in real time' : `, running at ${speed}x real time`;
}

async function listNodes({ networks, network, flags, io }: HandlerContext): Promise<undefined> {
  const all: api.NetworkNode[] = [];
  for await (const response of pagesOf((page) => networks.listNodes({ network, pageSize: PAGE_SIZE, ...page }))) {
    if (flags.json) io.out(formatJsonMessage(api.ListNodesResponse, response));
    else all.push(...response.nodes);
  }
  if (flags.json) return;
  const hasPositions = all.some(({ position }) => position !== undefined);
  const rows = all.map(({ name, state, linkCount, gossipAddress, uiAddress, position }) => [
    name,
    enumToString(api.NodeState, state),
    String(linkCount),
    gossipAddress || '-',
    uiAddress || '-',
    ...(hasPositions ? [formatPosition(position)] : []),
  ]);
  await printList(
    ['NAME', 'STATE', 'LINKS', 'GOSSIP ADDRESS', 'UIPORT', ...(hasPositions ? ['POSITION'] : [])],
    rows,
    'no nodes yet; add some with peerster network add',
    io,
  );
}

function formatPosition(position: api.Position | undefined): string {
  return position === undefined ? '-' : `(${Number(position.x.toPrecision(7))}, ${Number(position.y.toPrecision(7))})`;
}

// `peerster network list`: lists networks.

import { readAll } from '../../../../../clients/typescript/src/values.js';
import { enumToString } from '../../../../api/messages/enums.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { formatNumber } from '../../../../text/format.js';
import { formatJsonMessage, printList } from '../../../output/format-values.js';
import type { HandlerContext } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';
import { formatMs } from '../values.js';

export const networkListParser = clientSubcommand({
  name: 'list',
  summary: 'list networks',
  network: false,
  examples: ['list', 'list --json | jq -r .name'],
  run: list,
});

/** Prints all networks on the server. */
async function list({ networks, flags, io }: HandlerContext): Promise<void> {
  const all = await readAll((page) => networks.listNetworks(page), 'networks');
  if (flags.json) return io.out(all.map((each) => formatJsonMessage(api.Network, each)).join(''));
  const rows = all.map((each) => [
    each.name,
    enumToString(api.NetworkEngine, each.engine),
    `${formatNumber(each.upNodeCount)} of ${formatNumber(each.nodeCount)} up`,
    formatNumber(Number(each.linkCount)),
    formatMs(each.time),
    String(each.activeFaultCount),
    String(each.seed),
  ]);
  const hint = 'no networks yet; create one with peerster network create --topology ring --nodes 10';
  await printList(['NAME', 'ENGINE', 'NODES', 'LINKS', 'TIME', 'FAULTS', 'SEED'], rows, hint, io);
}

// The `restartFlags` of the ready line, with which a client restarts a node without parsing the node's flags.

import { formatAddress } from '../../core/protocol/address.js';
import type { UdpNode } from '../../node/udp/udp-node.js';
import type { NodeArguments } from './flags.js';

/** The TCP ports that a node has bound. A port is undefined if its server does not run. */
interface BoundPorts {
  readonly ui: number;
  readonly gui: number | undefined;
  readonly metrics: number | undefined;
}

/** Returns the flags that give a later process the same name and ports, if they are appended to the node's own flags. */
export function formatRestartFlags(options: NodeArguments, node: UdpNode, ports: BoundPorts): string[] {
  // Only the port changes, so that a wildcard or a host name keeps its meaning.
  const gossipHost = options.gossipAddress.replace(/[^:]*$/, '');
  const flags = [
    `--name=${node.info.name}`,
    `--gossip-addr=${gossipHost}${node.boundAddress.split(':').at(-1)}`,
    `--ui-port=${ports.ui}`,
  ];
  if (ports.gui !== undefined) flags.push(`--gui-port=${ports.gui}`);
  if (options.metrics !== undefined && ports.metrics !== undefined)
    flags.push(`--metrics=${formatAddress({ host: options.metrics.host, port: ports.metrics })}`);
  return flags;
}

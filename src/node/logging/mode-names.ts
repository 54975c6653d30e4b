// Describes a node's mode in messages. The argument is the internal cluster name, which is undefined in the course mode.

import { isNamedCluster } from '../../core/protocol/cluster.js';

/** Returns a phrase that can follow "the node is in". */
export function describeMode(cluster: string | undefined): string {
  if (cluster === undefined) return 'the course mode';
  return isNamedCluster(cluster) ? `cluster "${cluster}"` : 'the default mode without a cluster';
}

/** Returns a phrase that can follow "start the node", and that moves a node from the mode `from` to the mode `to`. */
export function describeModeChange(from: string | undefined, to: string | undefined): string {
  if (to === undefined) return isNamedCluster(from) ? 'with --course instead of its cluster options' : 'with --course';
  if (isNamedCluster(to))
    return from === undefined ? `with --cluster=${to} and without --course` : `with --cluster=${to}`;
  return from === undefined
    ? 'without --course (which -gossipAddr implies, unlike --gossip-addr)'
    : 'without cluster options';
}

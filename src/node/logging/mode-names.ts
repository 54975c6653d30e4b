// Describes a node's mode in messages.

import type { NodeMode } from '../../core/protocol/node-mode.js';

/** Returns a phrase that can follow "the node is in". */
export function describeMode(mode: NodeMode): string {
  if (mode.kind === 'course') return 'the course mode';
  return mode.kind === 'cluster' ? `cluster "${mode.name}"` : 'the default mode without a cluster';
}

/** Returns a phrase that can follow "start the node", and that moves a node from the mode `from` to the mode `to`. */
export function describeModeChange(from: NodeMode, to: NodeMode): string {
  switch (to.kind) {
    case 'course':
      return from.kind === 'cluster' ? 'with --course instead of its cluster options' : 'with --course';
    case 'cluster':
      return `with --cluster=${to.name}${from.kind === 'course' ? ' and without --course' : ''}`;
    case 'plain':
      return from.kind === 'course'
        ? 'without --course (which -gossipAddr implies, unlike --gossip-addr)'
        : 'without cluster options';
  }
}

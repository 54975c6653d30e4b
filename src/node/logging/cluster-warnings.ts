// Warns about datagrams that a node drops because the sender's cluster name, key or protocol version differs from its own.

import { formatAddress } from '../../core/protocol/address.js';
import { CLUSTER_PROTOCOL_VERSION, type ClusterHeader, versionOfFormat } from '../../core/protocol/cluster.js';
import type { DropReason, NodeEvent } from '../../core/protocol/events.js';
import type { NodeMode } from '../../core/protocol/node-mode.js';
import { hasOtherVersion } from '../../wire/cluster-header.js';
import { decodeClusterName, encodeClusterName } from '../../wire/cluster-name.js';
import { EncryptedFormat } from '../../wire/encryption/format.js';
import { DEFAULT_CLUSTER } from '../option-checks.js';
import { LogThrottle } from './log-throttle.js';
import type { DiagnosticReporter } from './logger.js';
import { describeMode } from './mode-names.js';

/** Maximum number of senders to warn about per minute. */
const MAX_WARNED_SENDERS = 8;

const KEY_MISMATCHES: Readonly<Partial<Record<DropReason, string>>> = {
  'wrong-key':
    'the sender has a different cluster key, or the datagrams were altered; give both nodes the same --cluster-key',
  unencrypted: 'this node encrypts its traffic but the sender has no cluster key; start the sender with --cluster-key',
  'no-key': 'the sender encrypts its traffic but this node has no cluster key; start this node with --cluster-key',
};

/** Returns a listener for `dropped` events that logs cluster mismatches without flooding the log. */
export function createClusterWarner(
  mode: NodeMode,
  report: DiagnosticReporter,
  now: () => number,
  hasKey = false,
): (event: NodeEvent) => void {
  const throttle = new LogThrottle(MAX_WARNED_SENDERS, now);
  return (event) => {
    if (event.kind !== 'dropped') return;
    const keyMismatch = KEY_MISMATCHES[event.reason];
    if (keyMismatch === undefined && event.reason !== 'wrong-cluster' && event.header === undefined) return;
    const peer = formatAddress(event.from);
    if (!throttle.allows(peer)) return;
    report('warn', `dropping datagrams from ${peer}: ${keyMismatch ?? describeMismatch(mode, event.header, hasKey)}`, {
      peer,
      reason: event.reason,
    });
  };
}

function describeMismatch(own: NodeMode, header: ClusterHeader | undefined, hasKey: boolean): string {
  const needsKey = hasKey || header?.format === EncryptedFormat.hello;
  const sender = decodeClusterName(header?.cluster);
  if (header === undefined || header.cluster !== encodeClusterName(own))
    return `the sender is in ${describeMode(sender)} but this node is in ${describeMode(own)}; ${suggestRemedy(own, sender, needsKey)}, or remove this node's address from the sender's peers`;
  if (hasOtherVersion(header, own)) return `the sender ${describeOtherVersion(header)}`;
  return `the sender uses datagram format ${header.format}, which this version does not support; upgrade this node`;
}

/** Suggests how two nodes in different modes can gossip with each other. */
function suggestRemedy(own: NodeMode, sender: NodeMode, needsKey: boolean): string {
  if (own.kind === 'cluster' && sender.kind === 'cluster')
    return `give both nodes the same --cluster${needsKey ? ' and --cluster-key' : ''}`;
  if (own.kind === 'cluster') return `start the sender ${describeJoining(sender, own.name, needsKey)}`;
  if (sender.kind === 'cluster') return `start this node ${describeJoining(own, sender.name, needsKey)}`;
  return 'start both nodes with --course or neither (-gossipAddr implies --course, unlike --gossip-addr)';
}

function describeJoining(from: NodeMode, cluster: string, needsKey: boolean): string {
  const name = cluster === DEFAULT_CLUSTER ? '' : ` --cluster=${cluster}`;
  const flags = `${name}${from.kind === 'course' ? ' and without --course' : ''}`;
  return needsKey
    ? `with --cluster-key=FILE${flags} (both nodes need the same key)`
    : `with --join=SEED${flags} (the first member is its own seed)`;
}

/** Describes a peer's unsupported protocol version. The caller supplies the subject of the sentence. */
export function describeOtherVersion({ format }: ClusterHeader): string {
  return `uses cluster protocol version ${versionOfFormat(format)}, but this node supports only version ${CLUSTER_PROTOCOL_VERSION}; upgrade this node`;
}

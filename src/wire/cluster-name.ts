// Converts between a node's mode and the cluster name that datagrams and data directories carry. See "Clusters" in
// docs/reference/extensions.md.

import { COURSE_MODE, clusterMode, type NodeMode, PLAIN_MODE } from '../core/protocol/node-mode.js';

/** Maximum length of a cluster name. Every datagram carries the name. */
export const MAX_CLUSTER_NAME_BYTES = 32;

/** The encoded name of plain nodes. Users cannot choose this name, so plain nodes stay apart from every cluster. */
const PLAIN_CLUSTER = '_';

/** Matches an encoded cluster name. Names are ASCII so that two names that look the same are the same. */
export const CLUSTER_NAME_PATTERN = new RegExp(
  `^(${PLAIN_CLUSTER}|[A-Za-z0-9][A-Za-z0-9._-]{0,${MAX_CLUSTER_NAME_BYTES - 1}})$`,
);

/** Returns whether users may give a cluster this name. */
export function isClusterName(name: string): boolean {
  return name !== PLAIN_CLUSTER && CLUSTER_NAME_PATTERN.test(name);
}

/** Returns the name that a node in `mode` writes, or undefined in the course mode, whose formats have no such field. */
export function encodeClusterName(mode: NodeMode): string | undefined {
  if (mode.kind === 'course') return undefined;
  return mode.kind === 'plain' ? PLAIN_CLUSTER : mode.name;
}

/** Returns the mode of the node that wrote a cluster name, or that omitted the field. */
export function decodeClusterName(name: string | undefined): NodeMode {
  if (name === undefined) return COURSE_MODE;
  return name === PLAIN_CLUSTER ? PLAIN_MODE : clusterMode(name);
}

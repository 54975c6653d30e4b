// Presents a node's version vector to clients, which refer to origins by node name and, optionally, by epoch.

import { joinOrigin, nodeNameOf } from '../../core/protocol/epoch.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { Want } from '../../core/protocol/packet.js';
import { escapeName } from '../../text/escape.js';
import type { NodeView } from './node-control.js';

/** A client's reference to the rumors of an origin up to and including `lastId`. */
export interface RequestedRumors {
  /** The name of the node that published the rumors. */
  readonly origin: string;
  readonly epoch?: string | undefined;
  readonly lastId: number;
}

/**
 * Returns the version vector. In the default mode, earlier epochs come first, so that a map by name keeps the latest
 * one.
 */
export function listVersionVector(node: NodeView): readonly Want[] {
  const isLatest = ({ identifier }: Want): boolean =>
    resolveOrigin(node, { origin: nodeNameOf(identifier) }) === identifier;
  const vector = node.vector();
  return [...vector.filter((entry) => !isLatest(entry)), ...vector.filter(isLatest)];
}

/** Returns the origin that a client refers to. Without an epoch, this is the node's latest known epoch. */
export function resolveOrigin(node: NodeView, { origin, epoch = '' }: Omit<RequestedRumors, 'lastId'>): string {
  return epoch === '' ? (node.latestOriginOf?.(origin) ?? origin) : joinOrigin(origin, epoch);
}

/** Returns whether a node has accepted one of the requested rumors but has not saved it yet. */
export function hasUnsavedRumors(node: NodeView, vector: readonly RequestedRumors[]): boolean {
  const firstIds = node.log.findFirstUnsavedIds();
  return vector.some((each) => (firstIds.get(resolveOrigin(node, each)) ?? Number.POSITIVE_INFINITY) <= each.lastId);
}

/** Throws MESSAGE_SKIPPED if a node has skipped the last requested rumor of an entry. */
export function checkNotSkipped(node: NodeView, vector: readonly RequestedRumors[]): void {
  const skipped = vector.find((each) => node.hasSkipped?.(resolveOrigin(node, each), each.lastId));
  if (skipped === undefined) return;
  throw new PeersterError(
    'MESSAGE_SKIPPED',
    `the node has skipped message ${skipped.lastId} from ${escapeName(skipped.origin)} because no reachable peer still had it; to let nodes catch up after longer absences, raise the retention limits of the peers`,
  );
}

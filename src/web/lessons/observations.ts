// What a lesson can observe in the model of its network. Steps and verdicts are derived from these observations.

import type { NetworkModel } from '../network/model/network-model.js';
import type { TrackedRumor } from '../network/model/rumors.js';
import type { NetworkSession } from '../network/session.js';

/**
 * Lists what has been done to a network, oldest first, for example `['fault', 'west2 published', 'heal', 'n1 crashed']`.
 * Links are omitted if the nodes choose their own neighbors.
 */
export function listActions({
  changes,
  rumors,
  nodes,
  isSelfOrganizing,
  lastEventAt,
}: NetworkModel): readonly string[] {
  const changed = changes.changes.flatMap((change) => {
    const { at } = change;
    if (change.kind === 'node') return { at, action: `${nodes.nameOf(change.node)} ${change.change}` };
    if (change.kind === 'fault') return { at, action: change.isActive ? 'fault' : 'heal' };
    return isSelfOrganizing ? [] : { at, action: 'link' };
  });
  // After a reload, the model can have a rumor before it has the events that preceded the rumor.
  const published = rumors.newest.flatMap(({ source, publishedAt: at }) =>
    source !== undefined && at <= lastEventAt ? { at, action: `${nodes.nameOf(source)} published` } : [],
  );
  return [...changed, ...published].sort((a, b) => a.at - b.at).map(({ action }) => action);
}

/** Returns the first rumor that a node published. */
export function rumorFrom({ rumors, nodes }: NetworkModel, name: string): TrackedRumor | undefined {
  return rumors.newest.findLast(({ source, isComplete }) => isComplete && source === nodes.find(name));
}

/** Returns the names of the nodes that have a node's first rumor at the displayed time. */
export function listHolders(model: NetworkModel, name: string): readonly string[] {
  const rumor = rumorFrom(model, name);
  return model.nodes.names.filter((_, node) => rumor?.isStoredAt(node, model.now));
}

/** Reports whether every running node has a rumor at the displayed time, and has not lost it in a later restart. */
export function isFullyDelivered(rumor: TrackedRumor | undefined, { changes: { states }, now }: NetworkModel): boolean {
  const isStored = (node: number) => rumor?.isStoredAt(node, now) === true && rumor.isStoredAt(node);
  return rumor !== undefined && states.every((state, node) => state !== 'up' || isStored(node));
}

/** Network time without events after which a rumor is considered to have stopped spreading, in milliseconds. */
const QUIET_PERIOD_MS = 600;

/** Reports whether a node has published a rumor and the network has since become quiet. */
export function hasStopped({ model, watcher }: Pick<NetworkSession, 'model' | 'watcher'>, name: string): boolean {
  const quietAt = model.lastEventAt + QUIET_PERIOD_MS;
  return rumorFrom(model, name) !== undefined && watcher.hasEventsUntil(quietAt) && model.now >= quietAt;
}

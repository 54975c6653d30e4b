// The exchanges between neighbors that keep no state. A node immediately answers an address challenge by
// echoing its value, a poll with the requested version vector entries, and a capability query with a Status (X11 and
// X25 in docs/reference/extensions.md).

import type { NodeComponents } from '../delivery/components.js';
import type { Peer } from '../protocol/context.js';
import { Capability, type Status, type StatusContent, want } from '../protocol/packet.js';

/** Answers a challenge, a poll or a capability query. The sender of any packet is challenged if it is unvalidated. */
export function respondToStatus(parts: NodeComponents, packet: StatusContent, from: Peer): void {
  const { outbox } = parts.context;
  if (parts.settings.extensions && packet.kind === 'challenge')
    outbox.send({ kind: 'challengeResponse', response: packet.challenge, status: lookUp(parts, packet.status) }, from);
  if (parts.settings.extensions && packet.kind === 'poll')
    outbox.send({ kind: 'pollReply', status: answerPoll(parts, packet.status) }, from);
  challengeIfUnvalidated(parts, from);
  if (parts.settings.extensions && packet.kind === 'capabilityQuery') outbox.send(parts.vector.withEntries([]), from);
}

/** Sends an address challenge to a peer if it is unvalidated and supports extensions. */
export function challengeIfUnvalidated({ context, peers, vector }: NodeComponents, peer: Peer): void {
  if (!peers.isUnvalidated(peer) || !peers.hasCapability(peer, Capability.bundles)) return;
  const challenge = peers.challengeFor(peer);
  if (challenge !== undefined)
    context.outbox.send({ kind: 'challenge', challenge, status: vector.withEntries([]) }, peer);
}

/**
 * Returns the entries that a poll asks for. A node that has no record of its earlier epochs asks for them with a poll
 * of two entries, its name and its current origin. The answer then also lists the retained epochs of that name (T19).
 */
function answerPoll(parts: NodeComponents, poll: Status): Status {
  const answer = lookUp(parts, poll);
  const name = answer.want.length === 2 ? answer.want[0]?.identifier : undefined;
  const epochs = name === undefined ? undefined : parts.mode.listRetainedEpochs?.(name);
  return epochs?.length ? parts.vector.withEntries([...answer.want, ...epochs.map((epoch) => epoch.want)]) : answer;
}

/** Returns this node's version vector entries for the origins that a partial Status lists. */
function lookUp({ rumors, vector }: NodeComponents, { want: requested, scope }: Status): Status {
  const entries = (scope.kind === 'listed' ? requested : []).map((entry) => {
    const origin = rumors.find(entry.identifier);
    // Report ID 1 even if a tombstone records a higher next ID. The peer would otherwise expect rumors that this node
    // can no longer send.
    if (origin === undefined) return want(entry.identifier, 1);
    // Suppose that the peer defers a rumor until it has IDs 5..9 of the previous epoch, and that this node has
    // discarded all messages of that epoch. The peer does not skip IDs while a neighbor appears to be ahead (T5), so
    // the true next ID would keep it waiting. Repeat the peer's own entry instead.
    const isDiscarded = !origin.hasMessages && entry.nextId < origin.firstRetainedId;
    return isDiscarded ? entry : origin.want;
  });
  return vector.withEntries(entries);
}

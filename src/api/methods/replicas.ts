// The waits of a send with `min_replicas`, which succeeds once that many nodes have stored its messages. The count
// includes this node. The other replicas are neighbors that have confirmed the messages (see
// core/delivery/replica-tracker.ts).
//
// A send can fail before or after its messages are published, and the error must tell the client whether to retry.
// `MessageSender.sendReplicated` in send.ts calls these functions, and publishes before the last one:
//
//   Function                 Published  Errors
//   checkMinReplicas         No         INVALID_REQUEST, TOO_FEW_PEERS: waiting would not help.
//   awaitReadyToReplicate    No         REPLICAS_UNAVAILABLE, TIMED_OUT, CLOSED: a retry is safe.
//   awaitReplicas            Yes        TIMED_OUT: a retry with the same request ID continues to wait.
//                                       MESSAGE_DISCARDED: a retry cannot succeed. CLOSED: the node is stopping.
//
// The only other replica of a private message is its destination. `MessageSender.sendConfirmed` calls
// `checkConfirmable`, publishes, and calls `awaitAcknowledgment`, which fails like `awaitReplicas`.

import type { ReplicaRequest } from '../../core/delivery/progress-tracker.js';
import type { Node } from '../../core/node.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { MessageRange } from '../../core/protocol/packet.js';
import type { Receipt } from '../../core/unicast/sent-messages.js';
import { awaitChange, type WaitOptions } from '../../node/control/change-notifier.js';
import type { NodeControl } from '../../node/control/node-control.js';
import { apiError, type ErrorMessageBuilder } from '../api-error.js';
import type { ServiceContext } from '../service-context.js';

/**
 * Validates the `min_replicas` of a broadcast. Throws TOO_FEW_PEERS if waiting cannot give the node enough neighbors, and
 * INVALID_REQUEST in simple mode.
 */
export function checkMinReplicas(control: NodeControl, minReplicas: number): void {
  const { simple, neighbors, maxNeighborCount, mode } = control.query((node) => node);
  if (simple) throw notReplicatedError('simple messages');
  if (minReplicas <= maxNeighborCount + 1) return;
  const [neighborhood, remedy] =
    mode.kind === 'cluster'
      ? [`at most ${maxNeighborCount} neighbors`, 'raise the minNeighbors and maxNeighbors settings']
      : ['its neighbors', 'add peers'];
  const buildMessage: ErrorMessageBuilder = (term) =>
    `${term('min_replicas')} is ${minReplicas}, but the maximum is ${maxNeighborCount + 1} (this node and ${neighborhood}); request fewer replicas, or ${remedy}`;
  throw apiError('TOO_FEW_PEERS', buildMessage, { peerCount: String(neighbors.length) });
}

/** Returns whether the node may publish a message that needs `minReplicas` replicas. */
export function isReadyToReplicate(node: Node, minReplicas: number): boolean {
  // Suppose that a node in the course mode has restarted without its log, and publishes under the ID 1 before ID
  // recovery has ended. A course node that has the older message 1 would count as a replica of the new message.
  //
  // A joining member has no neighbors yet. It waits for them, so that a call that fails without them publishes nothing.
  return node.areIdsFinal && !lacksNeighbors(node, minReplicas);
}

/** Waits until `isReadyToReplicate` is true. Throws if the wait times out or the node starts to drain. */
export async function awaitReadyToReplicate(
  { control, notifier }: ServiceContext,
  minReplicas: number,
  wait: WaitOptions,
): Promise<void> {
  // A request without a range asks each neighbor for a Status, which shows the IDs that this node has used.
  const statusRequest = control.command((node) => node.progress.requestReplicas());
  let isReady = false;
  const check = (node: Node): boolean => {
    isReady = isReadyToReplicate(node, minReplicas);
    return isReady || node.isDraining;
  };
  await awaitChange(control, notifier, () => control.query(check), wait).finally(() => statusRequest.cancel());
  if (isReady) return;
  control.query((node) => node.checkAccepting());
  if (control.query((node) => lacksNeighbors(node, minReplicas)))
    throw control.query((node) => replicasUnavailableError(node, minReplicas));
  const buildMessage: ErrorMessageBuilder = (term) =>
    `the message was not published because too few neighbors responded; it is safe to retry with the same ${term('request_id')}`;
  throw apiError('TIMED_OUT', buildMessage, { replicaCount: '0', id: '0' });
}

/**
 * Asks the neighbors to confirm a range of published messages, and waits until `minReplicas` nodes have stored them.
 * Throws if the wait times out or cannot succeed, or if the node starts to drain.
 */
export async function awaitReplicas(
  { control, notifier }: ServiceContext,
  range: MessageRange,
  minReplicas: number,
  wait: WaitOptions,
): Promise<void> {
  const replicas = control.command((node) => node.progress.requestReplicas(range));
  const neededNeighbors = minReplicas - 1;
  let isReplicated = false;
  let isFutile = false;
  const check = (node: Node): boolean => {
    isReplicated = replicas.count() >= neededNeighbors;
    isFutile = replicas.isFutile(neededNeighbors);
    return isReplicated || isFutile || node.isDraining;
  };
  await awaitChange(control, notifier, () => control.query(check), wait).finally(() => replicas.cancel());
  if (isReplicated) return;
  if (isFutile) throw discardedError(range, replicas, minReplicas);
  const replicaCount = 1 + replicas.count();
  const metadata = { replicaCount: String(replicaCount), id: String(range.lastId) };
  // A drain is reported even if retention has deleted the messages here. It ends the wait before the neighbors have had
  // time to confirm, so they may well have the messages.
  if (control.query((node) => node.isDraining))
    throw new PeersterError(
      'CLOSED',
      `the node is stopping; it has published the message and is handing it over, but only ${replicaCount} of ${minReplicas} nodes have stored it so far`,
      metadata,
    );
  // The wait has timed out. If retention has deleted the messages, this node can no longer send them to a neighbor.
  // TIMED_OUT would advise a retry, which would time out with the same advice.
  if (!replicas.isRetained()) throw discardedError(range, replicas, minReplicas);
  const buildMessage: ErrorMessageBuilder = (term) =>
    `${replicaCount} of ${minReplicas} nodes have stored the message so far; retry with the same ${term('request_id')} to keep waiting`;
  throw apiError('TIMED_OUT', buildMessage, metadata);
}

/** Validates the `min_replicas` of a private message. Throws INVALID_REQUEST if the destination cannot satisfy it. */
export function checkConfirmable(control: NodeControl, minReplicas: number): void {
  const { simple, mode, settings } = control.query((node) => node);
  if (simple) throw notReplicatedError('simple messages');
  // In the course mode, a relay acknowledges a message on behalf of a course node, which may never receive it.
  if (mode.kind === 'course' || !settings.extensions)
    throw apiError(
      'INVALID_REQUEST',
      (term) =>
        `${term('min_replicas')} cannot be used with private messages in the course mode or without extensions, because their destination may not acknowledge them`,
    );
  if (minReplicas > 2)
    throw apiError(
      'INVALID_REQUEST',
      (term) =>
        `${term('min_replicas')} is ${minReplicas}, but only this node and the destination store a private message; use 2 to wait for the destination`,
    );
}

/**
 * Waits until the destination has acknowledged a private message. Throws if the wait times out or cannot succeed, or if
 * the node starts to drain.
 *
 * @param receipt Undefined if the node no longer has the status of the message.
 */
export async function awaitAcknowledgment(
  { control, notifier }: ServiceContext,
  destination: string,
  receipt: Pick<Receipt, 'outcome'> | undefined,
  wait: WaitOptions,
): Promise<void> {
  const isOver = (node: Node): boolean => receipt?.outcome !== 'pending' || node.isDraining;
  if (!control.query(isOver)) {
    const removeWaiter = control.query(({ services }) => services.addWaiter(destination));
    await awaitChange(control, notifier, () => control.query(isOver), wait).finally(removeWaiter);
  }
  if (receipt?.outcome === 'acknowledged') return;
  if (receipt?.outcome !== 'pending') throw unacknowledgedError(destination, receipt);
  const metadata = { replicaCount: '1', destination };
  const state = `"${destination}" has not acknowledged the message yet`;
  if (control.query((node) => node.isDraining))
    throw new PeersterError('CLOSED', `the node is stopping, and ${state}`, metadata);
  const buildMessage: ErrorMessageBuilder = (term) =>
    `${state}, and this node keeps trying to deliver it; retry with the same ${term('request_id')} to keep waiting`;
  throw apiError('TIMED_OUT', buildMessage, metadata);
}

/** Returns the error for a private message that was given up, or whose status is lost if `receipt` is undefined. */
export function unacknowledgedError(destination: string, receipt: Pick<Receipt, 'outcome'> | undefined): PeersterError {
  return new PeersterError(
    'MESSAGE_DISCARDED',
    `the message may have reached "${destination}", but this node ${receipt === undefined ? 'no longer has its status' : 'has given up waiting for an acknowledgment'}; do not retry this request, and check whether the destination has the message`,
    { replicaCount: '1', destination },
  );
}

/** Returns the error for `min_replicas` on a kind of message that no other node stores or confirms. */
export function notReplicatedError(kind: string): PeersterError {
  return apiError(
    'INVALID_REQUEST',
    (term) => `${term('min_replicas')} cannot be used with ${kind}, which are not replicated`,
  );
}

/** Returns whether a node with a cluster name has too few neighbors for `minReplicas` at the moment. */
function lacksNeighbors({ mode, neighbors }: Node, minReplicas: number): boolean {
  return mode.kind === 'cluster' && neighbors.length + 1 < minReplicas;
}

function discardedError(
  { firstId, lastId }: MessageRange,
  replicas: ReplicaRequest,
  minReplicas: number,
): PeersterError {
  const isRetained = replicas.isRetained();
  const replicaCount = Number(isRetained) + replicas.count();
  const [subject, part] = firstId === lastId ? ['message', 'it'] : ['batch', 'some of its messages'];
  const cause = isRetained
    ? `too many neighbors have deleted or skipped ${part}`
    : `this node no longer stores ${part}`;
  return new PeersterError(
    'MESSAGE_DISCARDED',
    `the ${subject} was published and may have been delivered, but ${cause}, and ${replicaCount} of ${minReplicas} replicas are confirmed; do not retry this request, and raise the retention limits if this happens often`,
    { replicaCount: String(replicaCount), id: String(lastId) },
  );
}

function replicasUnavailableError({ neighbors, membership, settings }: Node, minReplicas: number): PeersterError {
  const needed = minReplicas - 1;
  const remedy =
    membership !== undefined && needed > settings.minNeighbors
      ? `raise the minNeighbors setting (${settings.minNeighbors}) to ${needed}`
      : 'check that enough nodes are running and reachable';
  const buildMessage: ErrorMessageBuilder = (term) =>
    `nothing was published because ${term('min_replicas')} is ${minReplicas}, but this node and its neighbors can store only ${neighbors.length + 1} at the moment; retry later, or ${remedy}`;
  return apiError('REPLICAS_UNAVAILABLE', buildMessage, { peerCount: String(neighbors.length) });
}

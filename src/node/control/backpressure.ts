// Makes publishers wait while the node's backlog is full (see core/delivery/backlog.ts), or its disk is behind. The
// first message of an epoch also waits for the node's earlier epochs (see core/modes/earlier-epochs.ts).

import type { Node } from '../../core/node.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { privateBacklogError } from '../../core/unicast/private-messages.js';
import type { WaitOptions } from './change-notifier.js';
import type { NodeControl } from './node-control.js';

/** Time after which a refused publisher should try again, in seconds. */
const RETRY_AFTER_SECONDS = 1;

/**
 * Calls `publish` as soon as the backlog is below its limit. The check and the call happen at the same instant, so
 * concurrent publishers cannot exceed the limit together. In an emulated network, virtual time advances during the wait.
 *
 * @param wait The conditions that end the wait early. By default, the wait has no time limit. A timeout during the wait
 *   for earlier epochs is no error, because that wait only improves the order.
 * @param destination The recipient of a private message, which waits for earlier private messages instead of the
 *   backlog.
 * @throws BACKLOG_FULL if the wait times out or is canceled, CLOSED if the node is stopping, or the error of `publish`.
 */
export async function withBackpressure<T>(
  control: Pick<NodeControl, 'clock' | 'command' | 'query' | 'until'>,
  publish: () => T,
  { timeout = Number.POSITIVE_INFINITY, signal, armDeadline }: Partial<WaitOptions> = {},
  destination?: string,
): Promise<T> {
  // A draining node ends the wait too, so that `publish` refuses the message at once.
  const mayProceed = (node: Node): boolean => node.isDraining || (!node.isWaitingForDisk && hasRoom(node, destination));
  const awaitsEarlierEpochs = (node: Node): boolean =>
    destination === undefined && node.isMissingEarlierEpochs && !node.isDraining;
  const isReady = (node: Node): boolean => mayProceed(node) && !awaitsEarlierEpochs(node);
  if (control.query(isReady)) return publish();
  if (control.query(awaitsEarlierEpochs)) control.command((node) => node.fetchEarlierEpochs());
  const { clock } = control;
  const expired = new AbortController();
  const expire = (): void => {
    clock.requestPause?.();
    expired.abort();
  };
  const ended = signal === undefined ? expired.signal : AbortSignal.any([expired.signal, signal]);
  const watch = control.command(({ progress }) => progress.watch('own'));
  const cleanups = [clock.after(timeout, expire), armDeadline?.(expire), clock.beginWait(), () => watch.cancel()];
  try {
    while (!control.query(isReady)) await control.until(isReady, ended);
  } catch (error) {
    if (!ended.aborted || error !== ended.reason) throw error;
    if (signal?.aborted === true || !control.query(mayProceed))
      throw control.query((node) => backlogFullError(node, destination));
  } finally {
    for (const cleanup of cleanups) cleanup?.();
  }
  return publish();
}

function hasRoom(node: Node, destination: string | undefined): boolean {
  return destination === undefined ? !node.hasFullBacklog : node.services.hasRoomFor(destination);
}

function backlogFullError(node: Node, destination: string | undefined): PeersterError {
  const { backlogCount, isWaitingForDisk, isMissingEarlierEpochs } = node;
  if (destination !== undefined && !isWaitingForDisk) return privateBacklogError(destination);
  const networkCause = isMissingEarlierEpochs
    ? 'this node was still asking its peers for its earlier messages'
    : `no neighbor has received this node's last ${backlogCount} messages yet`;
  const cause = isWaitingForDisk ? "this node's disk is not keeping up" : networkCause;
  return new PeersterError(
    'BACKLOG_FULL',
    `nothing was published because ${cause}; retry later, or publish more slowly`,
    { backlogCount: String(backlogCount), retryAfterSeconds: String(RETRY_AFTER_SECONDS) },
  );
}

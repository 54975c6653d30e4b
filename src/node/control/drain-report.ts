// The outcome of a graceful stop and its wording, which the log, the API and the library share.

import type { DrainReport } from '../../core/broadcast/drain.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { ReadonlyNodeControl } from './node-control.js';

/** Returns whether a graceful stop has ended its handover. The node then accepts no more messages. */
export function hasDrained(control: ReadonlyNodeControl): boolean {
  return control.query(({ drainReport }) => drainReport !== undefined);
}

/**
 * Exit status of a node that has stopped on request, but whose handover has failed. BSD calls it EX_UNAVAILABLE.
 * Node.js does not use this status, so the status cannot result from a crash.
 */
export const HANDOVER_FAILED_STATUS = 69;

/** Returns whether a graceful stop has given up messages that may be lost, and must therefore warn or fail. */
export function mayHaveLostMessages(report: DrainReport): boolean {
  return report.remainingMessages > report.messagesOnDisk && !report.isExpected;
}

/** Describes the messages that a graceful stop has not handed over. */
export function describeRemainingMessages(report: DrainReport): string {
  const count = report.remainingMessages;
  return `stopped with ${count} ${count === 1 ? 'message' : 'messages'} that no remaining neighbor has confirmed; ${describeOutcome(report)}${describeDestinations(report)}`;
}

/** Keeps the error within the size limit of gRPC's metadata. */
const MAX_LISTED_DESTINATIONS = 10;

function describeDestinations({ destinations }: DrainReport): string {
  if (destinations === undefined) return '';
  const names = destinations.slice(0, MAX_LISTED_DESTINATIONS).map((name) => `"${name}"`);
  const rest = destinations.length > names.length ? ` and ${destinations.length - names.length} more` : '';
  return `; private messages to ${names.join(', ')}${rest} were not acknowledged; use a data directory (--data) to keep such messages, or run "peerster give-up NODE" before the stop to drop them`;
}

function describeOutcome({ remainingMessages, messagesOnDisk }: DrainReport): string {
  if (messagesOnDisk === 0) return 'unconfirmed messages are lost unless another node has them';
  if (messagesOnDisk === remainingMessages)
    return 'unconfirmed messages are on disk, and the node offers them again after a restart';
  return `the node has ${messagesOnDisk} of them on disk to offer again after a restart; the rest (${remainingMessages - messagesOnDisk}) are lost unless another node has them`;
}

/** Throws HANDOVER_FAILED if a graceful stop has failed. */
export function checkDrainReport(report: DrainReport | undefined): void {
  if (report?.isFailure !== true) return;
  throw new PeersterError(
    'HANDOVER_FAILED',
    `${describeRemainingMessages(report)}; sending an unconfirmed message again can create a duplicate, so first check which messages the other nodes have; to prevent this failure, check that the node can reach its peers, use min_replicas=2 or --data for broadcasts, and use best_effort for private messages that may be lost`,
    { remainingMessages: String(report.remainingMessages) },
  );
}

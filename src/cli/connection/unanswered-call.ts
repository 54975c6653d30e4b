// Recognizes and describes a call that the server has not answered.

import { Status } from 'nice-grpc';
import { PeersterError } from '../../../clients/typescript/src/errors.js';

/** Reports whether a call got no response. An error with a reason is a response, for example from a draining node. */
export function isUnanswered(error: unknown): boolean {
  if (!(error instanceof PeersterError) || error.reason !== '') return false;
  return error.code === Status.UNAVAILABLE || error.code === Status.DEADLINE_EXCEEDED;
}

/** Describes an unanswered call to a server that may still be running, so the advice is not to start one. */
export function describeUnanswered(target: 'node' | 'network server', address: string, { message }: Error): string {
  return `the ${target} at ${address} does not answer (${message}); check whether its process is frozen or has just stopped, or a firewall drops its packets`;
}
